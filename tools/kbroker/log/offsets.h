/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A broker's checkpoint files, which have an offset for each log. */
#ifndef KBROKER_TOOL_LOG_OFFSETS_H
#define KBROKER_TOOL_LOG_OFFSETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KB_METADATA_TOPIC	"__cluster_metadata"
#define KB_METADATA_LOG		KB_METADATA_TOPIC "-0"
#define KB_STARTS_COPY		"log-start-copy-checkpoint"

/*
 * Among the log starts, the usual row of a tiered partition has its local start. Its log start is
 * in another row, whose partition number is higher by this much.
 */
#define KB_TIERED_ROW		1000000000

enum kb_checkpoint {
	KB_RECOVERY_POINTS,
	KB_LOG_STARTS,
	KB_CLEANED,
	KB_WATERMARKS,
	KB_CHECKPOINTS,
};

extern const char *const kb_checkpoint_files[KB_CHECKPOINTS];

struct kb_offset_row {
	const char *topic;
	int32_t partition;
	int64_t offset;
};

/**
 * struct kb_offset_table - a checkpoint file
 * @error: errno if a start ignores the file, which then has no rows; EBADMSG: it is damaged
 * @replaces: errno of the log starts' own file, if the rows are from its copy
 * @summed: it has a checksum, which is optional; Kafka writes none
 * @text: holds the names
 * @rows: sorted by topic and partition
 * @count: number of @rows
 */
struct kb_offset_table {
	int error;
	int replaces;
	bool summed;
	char *text;
	struct kb_offset_row *rows;
	size_t count;
};

void kb_offset_table_read(const char *dir, enum kb_checkpoint which, struct kb_offset_table *table);
/** kb_offset_table_row() - the row of a log, or NULL */
const struct kb_offset_row *kb_offset_table_row(const struct kb_offset_table *table,
						const char *topic, int32_t index);
/** kb_offset_table_find() - the offset of a log; 0 if it has none */
int64_t kb_offset_table_find(const struct kb_offset_table *table, const char *topic, int32_t index);
/** kb_offset_table_print() - the text of a file with @rows and a checksum, to be freed */
char *kb_offset_table_print(const struct kb_offset_row *rows, size_t count);
void kb_offset_table_release(struct kb_offset_table *table);

#endif /* KBROKER_TOOL_LOG_OFFSETS_H */
