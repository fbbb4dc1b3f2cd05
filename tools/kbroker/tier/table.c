// SPDX-License-Identifier: GPL-2.0-or-later
/* The table of an object's blocks; see table.h. */
#include <endian.h>
#include <string.h>
#include <sys/param.h>

#include "codec/batch.h"
#include "codec/crc32c.h"
#include "tier/table.h"

_Static_assert(sizeof(struct kb_tier_block) == KB_TIER_ENTRY_LEN, "an entry has no padding");

/*
 * Two neighbours together are larger than a block, so this has room for all. The length follows
 * from the size alone, and so reveals nothing about the batches of an encrypted object.
 */
static size_t table_len(size_t object_bytes)
{
	size_t entries = object_bytes / (KB_TIER_BLOCK_BYTES / 2) + 1;

	return MIN(entries, KB_TIER_BLOCKS_MAX) * KB_TIER_ENTRY_LEN;
}

size_t kb_tier_batch_bytes(const struct kb_tier_object *object)
{
	size_t len = object->branch.id ? table_len(object->bytes) : 0;

	return object->bytes - MIN(len, object->bytes);
}

/* Converts to the byte order of the store, and back. */
static struct kb_tier_block big_endian(struct kb_tier_block block)
{
	return (struct kb_tier_block) {
		(int64_t)htobe64(block.end), (int64_t)htobe64(block.newest_ms),
		htobe32(block.stop), htobe32(block.crc),
	};
}

void kb_tier_table_add(struct kb_tier_table *table, const struct kbr_batch *batch,
		       const uint8_t *data)
{
	size_t count = table->count, stop = kb_tier_block_at(table, count) + batch->size;
	bool begins = !count || (stop - kb_tier_block_at(table, count - 1) > KB_TIER_BLOCK_BYTES &&
				 count < KB_TIER_BLOCKS_MAX);
	struct kb_tier_block *block;

	if (begins)
		table->blocks[table->count++] = (struct kb_tier_block) { 0 };
	block = &table->blocks[table->count - 1];
	block->end = kbr_batch_last_offset(batch) + 1;
	block->newest_ms = MAX(block->newest_ms, batch->max_timestamp);
	block->stop = (uint32_t)stop;
	block->crc = kbr_crc32c(block->crc, data, batch->size);
}

size_t kb_tier_table_encode(const struct kb_tier_table *table, uint8_t *to)
{
	size_t bytes = kb_tier_block_at(table, table->count);
	/* The table itself can take the object over the size at which it needs another entry. */
	size_t len = table_len(bytes + table_len(bytes));

	memset(to, 0, len);
	for (size_t i = 0; i < table->count; i++) {
		struct kb_tier_block entry = big_endian(table->blocks[i]);

		memcpy(to + i * sizeof(entry), &entry, sizeof(entry));
	}
	return len;
}

bool kb_tier_table_decode(struct kb_tier_table *table, const struct kb_tier_object *object,
			  const uint8_t *data)
{
	size_t bytes = kb_tier_batch_bytes(object);
	size_t entries = (object->bytes - bytes) / KB_TIER_ENTRY_LEN;
	struct kb_tier_block last = { .end = object->first }, block;

	for (table->count = 0; table->count < entries && last.stop < bytes; last = block) {
		memcpy(&block, data + table->count * sizeof(block), sizeof(block));
		block = big_endian(block);
		if (block.end <= last.end || block.stop <= last.stop)
			return false;
		table->blocks[table->count++] = block;
	}
	return last.stop == bytes && last.end == object->end;
}

struct kb_tier_span kb_tier_table_span(const struct kb_tier_table *table, int64_t offset,
				       int64_t end, size_t bytes)
{
	const struct kb_tier_block *blocks = table->blocks;
	size_t from = 0, to;

	while (blocks[from].end <= offset)
		from++;
	for (to = from + 1; to < table->count && blocks[to - 1].end < end; to++)
		if (blocks[to].stop - kb_tier_block_at(table, from) > bytes)
			break;
	return (struct kb_tier_span) { from, to };
}
