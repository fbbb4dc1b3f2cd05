// SPDX-License-Identifier: GPL-2.0-or-later
/* The choice of a store by its location, and the causes of failures. */
#include <ctype.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "backup/store/store.h"
#include "kbroker.h"

static __thread char cause[1024];

int kb_store_fail(int err, const char *fmt, ...)
{
	char text[sizeof(cause)];
	va_list ap;

	/* An argument can be the previous cause. */
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	strcpy(cause, text);
	return err;
}

const char *kb_store_error(void)
{
	return cause;
}

void kb_store_warn_expiry(const struct kb_store *place)
{
	const struct kb_expiry *expiry = place->expiry;
	char span[24];

	if (!expiry || !(expiry->backups_ms || expiry->history_ms))
		return;
	kb_warn_hint("remove the rule; 'kbroker backup prune' and retention delete objects safely",
		     "a lifecycle rule deletes objects in %s after %s, even if they are still needed",
		     place->location,
		     kb_human_span(expiry->backups_ms ?: expiry->history_ms, span));
}

/* The length of "scheme" in "scheme://...", or 0 for a path */
static size_t scheme_length(const char *location)
{
	size_t n = 0;

	while (isalnum((unsigned char)location[n]))
		n++;
	return strncmp(location + n, "://", 3) ? 0 : n;
}

int kb_store_open_plain(const char *location, bool create, struct kb_store **store)
{
	size_t scheme = scheme_length(location);

	if (!location[0])
		return kb_usage("the location of the backups is empty");
	if (!scheme)
		return kb_store_open_dir(location, create, store);
	if (scheme == 2 && !strncasecmp(location, "s3", 2))
		return kb_store_open_s3(location, store);
	/* The rest of a URL can have a password. */
	return kb_usage("backups cannot be kept at %.*s://; "
			"specify a directory, or s3://BUCKET/PREFIX",
			(int)scheme, location);
}

int kb_store_open(const char *location, bool create, struct kb_store **store)
{
	const char *key_file = kb_opt_get("key-file");

	return key_file ? kb_store_open_encrypted(location, create, key_file, store) :
	       kb_store_open_plain(location, create, store);
}
