// SPDX-License-Identifier: GPL-2.0-only
/* The responses of S3. No part of a listing passes for all of it, and an error is safe to print. */
#include <ctype.h>
#include <string.h>

#include "backup/store/s3_text.h"
#include "tests/fuzz/fuzz.h"

static int visit(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	FUZZ_HOLDS(*key && strlen(key) < KB_S3_TEXT_SIZE && size <= INT64_MAX);
	FUZZ_HOLDS(about.modified_ms >= 0);
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *xml = (const char *)data, *at;
	char token[KB_S3_TEXT_SIZE];
	struct kb_s3_error error;

	kb_s3_error_parse(xml, size, &error);
	for (at = error.message; *at; at++)
		FUZZ_HOLDS(isprint(*at));
	if (kb_s3_page_check(xml, size, token))
		return 0;
	FUZZ_HOLDS(memmem(xml, size, "<IsTruncated", strlen("<IsTruncated")));
	kb_s3_page_visit(xml, size, visit, NULL);
	while (isspace(data[size - 1]))
		size--;
	while (size--)
		if (data[size] == '>' || data[size] == '<')
			FUZZ_HOLDS(kb_s3_page_check(xml, size, token));
	return 0;
}
