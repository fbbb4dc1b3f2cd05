/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An object with a branch ends with a table of its blocks, so that a part of it can be read and
 * verified. README.rst has the format.
 */
#ifndef KBROKER_TOOL_TIER_TABLE_H
#define KBROKER_TOOL_TIER_TABLE_H

#include "tier/index.h"

/* Only a block with a single batch is larger. */
#define KB_TIER_BLOCK_BYTES	(128u << 10)
#define KB_TIER_BLOCKS_MAX	65
#define KB_TIER_ENTRY_LEN	24
#define KB_TIER_TABLE_MAX	(KB_TIER_BLOCKS_MAX * KB_TIER_ENTRY_LEN)

/**
 * struct kb_tier_block - whole batches; they begin where those of the previous block end
 * @end: the offset after them
 * @newest_ms: their largest timestamp, or 0
 * @stop: the position after them in the object
 * @crc: their CRC-32C
 */
struct kb_tier_block {
	int64_t end;
	int64_t newest_ms;
	uint32_t stop;
	uint32_t crc;
};

/**
 * struct kb_tier_table - the blocks of an object
 * @count: number of @blocks
 * @blocks: in ascending order
 */
struct kb_tier_table {
	size_t count;
	struct kb_tier_block blocks[KB_TIER_BLOCKS_MAX];
};

/**
 * struct kb_tier_span - consecutive blocks
 * @from: the place of the first one in their table
 * @to: the place after the last one
 */
struct kb_tier_span {
	size_t from;
	size_t to;
};

/** kb_tier_block_at() - the position at which block @i begins, or the table if there is none */
static inline size_t kb_tier_block_at(const struct kb_tier_table *table, size_t i)
{
	return i ? table->blocks[i - 1].stop : 0;
}

/* table.c: no I/O */

struct kbr_batch;

/** kb_tier_table_add() - add the next batch, which is at @data */
void kb_tier_table_add(struct kb_tier_table *table, const struct kbr_batch *batch,
		       const uint8_t *data);
/** kb_tier_table_encode() - write the table of at least one batch; returns its length */
size_t kb_tier_table_encode(const struct kb_tier_table *table, uint8_t *to);
/** kb_tier_table_decode() - read the table at @data; false if it cannot be that of @object */
bool kb_tier_table_decode(struct kb_tier_table *table, const struct kb_tier_object *object,
			  const uint8_t *data);
/**
 * kb_tier_table_span() - choose the block that has @offset, and as many as fit into @bytes with it
 * @offset: one of the object's
 * @end: no block is taken for the offsets from here on
 */
struct kb_tier_span kb_tier_table_span(const struct kb_tier_table *table, int64_t offset,
				       int64_t end, size_t bytes);

/* object.c: these fail like kb_tier_object_read() */

/** kb_tier_table_read() - read the table of an object with a branch, and verify it */
int kb_tier_table_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		       struct kb_tier_table *table);
/** kb_tier_span_read() - read blocks to the beginning of @buffer, and verify them */
int kb_tier_span_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
		      const struct kb_tier_table *table, struct kb_tier_span span,
		      struct kb_buffer *buffer);

/* table_cache.c: the tables that the process has used last */

/** kb_tier_table_recall() - copy the table of @object from the cache, if it is there */
bool kb_tier_table_recall(const struct kb_tier_object *object, struct kb_tier_table *table);
/** kb_tier_table_remember() - put a verified table into the cache */
void kb_tier_table_remember(const struct kb_tier_object *object, const struct kb_tier_table *table);

#endif /* KBROKER_TOOL_TIER_TABLE_H */
