// SPDX-License-Identifier: GPL-2.0-only
/* The files with the settings of S3. No value can add a line to a request, and a refusal has its line. */
#include <string.h>

#include "backup/store/s3_text.h"
#include "common/text.h"
#include "tests/fuzz/fuzz.h"

static void visit(void *arg, const struct kb_ini_line *line)
{
	unsigned int *last = arg;

	FUZZ_HOLDS(line->number > *last);
	FUZZ_HOLDS(!strpbrk(line->value, "\r\n") && !strpbrk(line->name, "\r\n=") && !strpbrk(line->section, "\r\n]"));
	*last = line->number;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned int last = 0, bad_line = 0;
	char *text = malloc(size + 1);

	memcpy(text, data, size);
	size = kt_bom_remove(text, size);
	text = realloc(text, size + 1);
	if (kb_s3_ini_parse(text, size, visit, &last, &bad_line))
		FUZZ_HOLDS(bad_line > last);
	free(text);
	return 0;
}
