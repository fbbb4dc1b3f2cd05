// SPDX-License-Identifier: GPL-2.0-or-later
/* The choice of records by key and headers; see filter.h. */
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "records/filter.h"

int kb_filter_init(struct kb_filter *filter)
{
	const char *text, *value;
	size_t i, len;

	for (i = 0; (text = kb_opt_nth("key", i)); i++) {
		filter->keys = kb_realloc(filter->keys, (i + 1) * sizeof(*filter->keys));
		filter->keys[filter->keys_count++] = (struct kb_bytes){ text, strlen(text) };
	}
	for (i = 0; (text = kb_opt_nth("header", i)); i++) {
		len = strcspn(text, "=");
		if (!len)
			return kb_usage("--header: '%s' has no name", text);
		value = text[len] ? text + len + 1 : NULL;
		filter->headers = kb_realloc(filter->headers, 2 * (i + 1) * sizeof(*filter->headers));
		filter->headers[2 * i] = (struct kb_bytes){ text, len };
		filter->headers[2 * i + 1] = (struct kb_bytes){ value, value ? strlen(value) : 0 };
		filter->headers_count++;
	}
	return KB_OK;
}

void kb_filter_release(struct kb_filter *filter)
{
	free(filter->keys);
	free(filter->headers);
}

static bool bytes_match(const struct kb_bytes *wanted, const struct kb_bytes *got)
{
	return !wanted->data || (got->data && got->len == wanted->len && !memcmp(got->data, wanted->data, got->len));
}

bool kb_filter_key_matches(const struct kb_filter *filter, const struct kb_rec *rec)
{
	size_t i;

	for (i = 0; i < filter->keys_count; i++)
		if (bytes_match(&filter->keys[i], &rec->key))
			return true;
	return !filter->keys_count;
}

static bool has_header(const struct kb_rec *rec, const struct kb_bytes *name, const struct kb_bytes *value)
{
	size_t i;

	for (i = 0; i < rec->headers_count; i++)
		if (bytes_match(name, &rec->headers[2 * i]) && bytes_match(value, &rec->headers[2 * i + 1]))
			return true;
	return false;
}

bool kb_filter_headers_match(const struct kb_filter *filter, const struct kb_rec *rec)
{
	size_t i;

	for (i = 0; i < filter->headers_count; i++)
		if (!has_header(rec, &filter->headers[2 * i], &filter->headers[2 * i + 1]))
			return false;
	return true;
}
