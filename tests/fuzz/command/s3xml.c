// SPDX-License-Identifier: GPL-2.0-only
/* The responses of S3. No part of a listing passes for all of it, and an error is safe to print. */
#include <ctype.h>
#include <string.h>

#include "backup/store/s3_text.h"
#include "backup/store/xml.h"
#include "kbroker.h"
#include "tests/fuzz/fuzz.h"

struct kb_state kb;

static int visit(void *count, const char *key, uint64_t size, struct kb_listed about)
{
	FUZZ_HOLDS(*key && strlen(key) < KB_S3_TEXT_SIZE && size <= INT64_MAX);
	FUZZ_HOLDS(about.modified_ms >= 0);
	++*(size_t *)count;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *xml = (const char *)data, *at;
	char token[KB_S3_TEXT_SIZE], other[KB_S3_TEXT_SIZE];
	struct kb_s3_error error;
	size_t objects = 0;

	FUZZ_HOLDS(kb_xml_load() == KB_OK);
	kb_s3_error_parse(xml, size, &error);
	for (at = error.message; *at; at++)
		FUZZ_HOLDS(isprint(*at));
	if (kb_s3_page_check(xml, size, token))
		return 0;
	/* XML in UTF-16 has zero bytes. */
	FUZZ_HOLDS(memmem(xml, size, "<IsTruncated", strlen("<IsTruncated")) ||
		   memchr(xml, 0, size));
	FUZZ_HOLDS(!kb_s3_page_visit(xml, size, visit, &objects));
	/* Only what follows the outermost element, such as a comment, can be cut off. */
	while (size--) {
		size_t count = 0;

		if ((data[size] != '>' && data[size] != '<') || kb_s3_page_check(xml, size, other))
			continue;
		FUZZ_HOLDS(!kb_s3_page_visit(xml, size, visit, &count));
		FUZZ_HOLDS(count == objects && !strcmp(token, other));
		FUZZ_HOLDS(memmem(xml, size, "</ListBucketResult", strlen("</ListBucketResult")) ||
			   memchr(xml, 0, size));
	}
	return 0;
}
