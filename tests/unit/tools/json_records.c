// SPDX-License-Identifier: GPL-2.0-only
/*
 * json_records BYTES: read JSON as "produce --input json" does, that many bytes at a time, and print
 * each record as "consume --json" does, with its line as its offset. Objects can have 4,096 bytes.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "kbroker.h"
#include "records/json_record.h"

struct kb_state kb;
static struct kb_json_reader reader;

static bool print(void *arg, const struct kb_rec *rec, const char *text, size_t len)
{
	struct kb_rec shown = *rec;
	struct kb_json js;

	(void)text;
	(void)len;
	shown.offset = (int64_t)reader.split.line;
	kb_json_init(&js, arg, false);
	kb_rec_json(&js, &shown);
	kb_json_finish(&js);
	return true;
}

int main(int argc, char **argv)
{
	size_t size = argc == 2 ? strtoul(argv[1], NULL, 10) : 4096, len;
	char buf[size];

	kb_json_reader_init(&reader, 4096, print, stdout);
	while ((len = fread(buf, 1, size, stdin)) && kb_split_feed(&reader.split, buf, len))
		;
	if (!kb_split_end(&reader.split))
		fprintf(stderr, "line %" PRIu64 ": %s\n", reader.split.line, reader.split.why);
	kb_split_release(&reader.split);
	return reader.split.stopped;
}
