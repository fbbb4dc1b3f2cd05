// SPDX-License-Identifier: GPL-2.0-or-later
/* A broker's checkpoint files; see offsets.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "codec/crc32c.h"
#include "log/array.h"
#include "log/dir.h"
#include "log/offsets.h"

#define ROW	"%s %" PRId32 " %" PRId64 "\n"
/* The row with this partition of the metadata log counts the writes of the log starts. */
#define SERIAL	2

const char *const kb_checkpoint_files[KB_CHECKPOINTS] = {
	[KB_RECOVERY_POINTS]	= "recovery-point-offset-checkpoint",
	[KB_LOG_STARTS]		= "log-start-offset-checkpoint",
	[KB_CLEANED]		= "cleaner-offset-checkpoint",
	[KB_WATERMARKS]		= "replication-offset-checkpoint",
};

static uint32_t sum_of(const struct kb_offset_row *rows, size_t count)
{
	uint32_t crc = 0;
	char *line;

	for (; count--; rows++) {
		line = kb_asprintf(ROW, rows->topic, rows->partition, rows->offset);
		crc = kbr_crc32c(crc, line, strlen(line));
		free(line);
	}
	return crc;
}

static bool is_number(const char *word, int64_t *number)
{
	char *end;

	if (!word)
		return false;
	errno = 0;
	*number = strtoll(word, &end, 10);
	return !errno && !*end;
}

static char *next_word(char **rest)
{
	*rest += strspn(*rest, " \t\r\n");
	/* A last word without a line's end may have lost digits. */
	return strpbrk(*rest, " \t\r\n") ? strsep(rest, " \t\r\n") : NULL;
}

static bool parse(struct kb_offset_table *table)
{
	int64_t version, count, partition, offset;
	char *rest = table->text, *topic;

	if (!is_number(next_word(&rest), &version) || version ||
	    !is_number(next_word(&rest), &count) || count < 0)
		return false;
	while (count--) {
		topic = next_word(&rest);
		if (!topic || !is_number(next_word(&rest), &partition) || partition < 0 ||
		    partition > INT32_MAX || !is_number(next_word(&rest), &offset))
			return false;
		table->summed = table->count && !strcmp(topic, KB_METADATA_TOPIC) &&
				partition != SERIAL;
		if (!table->summed)
			*kb_push(table->rows, table->count) =
				(struct kb_offset_row){ topic, (int32_t)partition, offset };
		else if (count || offset != sum_of(table->rows, table->count))
			return false;
	}
	return !next_word(&rest);
}

static int by_log(const void *left, const void *right)
{
	const struct kb_offset_row *a = left, *b = right;

	return strcmp(a->topic, b->topic) ?: a->partition - b->partition;
}

static void read_table(const char *dir, const char *name, struct kb_offset_table *table)
{
	size_t len;

	memset(table, 0, sizeof(*table));
	table->text = kb_file_read_in(dir, name, &len);
	table->error = !table->text ? errno : parse(table) ? 0 : EBADMSG;
	if (table->error) {
		table->count = 0;
		table->summed = false;
	}
	if (table->count)
		qsort(table->rows, table->count, sizeof(*table->rows), by_log);
}

/* A checkpoint without a checksum, as Kafka writes it, leaves the copy of the starts outdated. */
static bool trusts_copy(const char *dir, const struct kb_offset_table *starts)
{
	struct kb_offset_table points;
	bool trusts;

	if (starts->count)
		return starts->summed;
	read_table(dir, kb_checkpoint_files[KB_RECOVERY_POINTS], &points);
	trusts = points.summed || !points.count;
	kb_offset_table_release(&points);
	return trusts;
}

void kb_offset_table_read(const char *dir, enum kb_checkpoint which, struct kb_offset_table *table)
{
	struct kb_offset_table copy;

	if (which != KB_LOG_STARTS) {
		read_table(dir, kb_checkpoint_files[which], table);
		return;
	}
	/* A running broker writes the copy last. */
	read_table(dir, KB_STARTS_COPY, &copy);
	read_table(dir, kb_checkpoint_files[which], table);
	if (kb_offset_table_find(&copy, KB_METADATA_TOPIC, SERIAL) >
	    kb_offset_table_find(table, KB_METADATA_TOPIC, SERIAL) && trusts_copy(dir, table)) {
		copy.replaces = table->error ?: ESTALE;
		kb_offset_table_release(table);
		*table = copy;
	} else {
		kb_offset_table_release(&copy);
	}
}

const struct kb_offset_row *kb_offset_table_row(const struct kb_offset_table *table,
						const char *topic, int32_t index)
{
	const struct kb_offset_row key = { topic, index };

	if (!table->count || index < 0)
		return NULL;
	return bsearch(&key, table->rows, table->count, sizeof(key), by_log);
}

int64_t kb_offset_table_find(const struct kb_offset_table *table, const char *topic, int32_t index)
{
	const struct kb_offset_row *row = kb_offset_table_row(table, topic, index);

	return row && row->offset > 0 ? row->offset : 0;
}

char *kb_offset_table_print(const struct kb_offset_row *rows, size_t count)
{
	size_t len, i;
	char *text;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		abort();
	fprintf(out, "0\n%zu\n", count + 1);
	for (i = 0; i < count; i++)
		fprintf(out, ROW, rows[i].topic, rows[i].partition, rows[i].offset);
	fprintf(out, ROW, KB_METADATA_TOPIC, 1, (int64_t)sum_of(rows, count));
	if (fclose(out))
		abort();
	return text;
}

void kb_offset_table_release(struct kb_offset_table *table)
{
	free(table->text);
	free(table->rows);
}
