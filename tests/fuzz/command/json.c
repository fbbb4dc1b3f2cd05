// SPDX-License-Identifier: GPL-2.0-only
/*
 * The input of "produce --input json". The result does not depend on how the bytes arrive, a
 * refusal has a reason, and each record comes back from its line of "consume --json".
 */
#include <kbroker/error.h>
#include <string.h>

#include "kbroker.h"
#include "records/json_record.h"
#include "tests/fuzz/fuzz.h"

struct kb_state kb;

/* error.c needs it for devices alone. */
const char *kbroker_strerror(int err)
{
	abort();
}

static bool print(void *out, const struct kb_rec *rec, const char *text, size_t len)
{
	struct kb_rec shown = *rec;
	struct kb_json js;

	if (shown.timestamp == KB_JSON_NO_TIME)
		shown.timestamp = -1;
	kb_json_init(&js, out, false);
	kb_rec_json(&js, &shown);
	kb_json_finish(&js);
	return true;
}

/* Return: the records as lines, to be freed. @bad_line: 0 if nothing is wrong */
static char *read_all(const char *data, size_t size, size_t step, size_t max, uint64_t *bad_line)
{
	struct kb_json_reader reader;
	size_t at, len;
	char *lines;
	FILE *out = open_memstream(&lines, &len);

	kb_json_reader_init(&reader, max, print, out);
	for (at = 0; at < size; at += step)
		if (!kb_split_feed(&reader.split, data + at, size - at < step ? size - at : step))
			break;
	FUZZ_HOLDS(reader.split.room <= max);
	FUZZ_HOLDS(kb_split_end(&reader.split) == !reader.split.why);
	FUZZ_HOLDS(!reader.split.why || reader.split.line);
	*bad_line = reader.split.why ? reader.split.line : 0;
	kb_split_release(&reader.split);
	fclose(out);
	return lines;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint64_t line, other_line;
	char *whole = read_all((const char *)data, size, size, 2048, &line);
	char *pieces = read_all((const char *)data, size, 1 + size % 7, 2048, &other_line), *again;

	FUZZ_HOLDS(line == other_line && !strcmp(whole, pieces));
	again = read_all(whole, strlen(whole), 4096, 1 << 16, &line);
	FUZZ_HOLDS(!line && !strcmp(whole, again));
	kb_looks_like_dump((const char *)data, size);
	free(whole);
	free(pieces);
	free(again);
	return 0;
}
