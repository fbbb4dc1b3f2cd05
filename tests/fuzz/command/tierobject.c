// SPDX-License-Identifier: GPL-2.0-only
/*
 * An object of a tier. The first byte chooses its format, the second is its end, and the rest is
 * the object. All checksums are made to fit. What a read accepts has the promised batches, and its
 * blocks are the same when they are read one by one.
 */
#include <endian.h>
#include <errno.h>
#include <string.h>

#include "codec/batch.h"
#include "codec/crc32c.h"
#include "kbroker.h"
#include "tests/fuzz/fuzz.h"
#include "tier/table.h"

#define HAS_BRANCH	0x1
/* A large batch with offset 0 goes first, so that the table has several entries. */
#define IS_PADDED	0x2
#define PAD_BYTES	KB_TIER_BLOCK_BYTES

struct kb_state kb;

static struct kb_tier_object object;
static uint8_t *stored;

/* A buffer without spare room lets the sanitizer see each byte too many. */
void kb_buffer_reserve(struct kb_buffer *buffer, size_t size)
{
	free(buffer->data);
	*buffer = (struct kb_buffer) { .data = malloc(size), .room = size };
}

static int get_range(struct kb_store *store, const char *key, uint64_t offset, size_t len,
		     void *buf, uint64_t *size)
{
	(void)store;
	(void)key;
	FUZZ_HOLDS(offset + len <= object.bytes);
	memcpy(buf, stored + offset, len);
	*size = object.bytes;
	return 0;
}

static int get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	*len = object.bytes;
	FUZZ_HOLDS(room == *len);
	return get_range(store, key, 0, room, buf, &(uint64_t) { 0 });
}

static const struct kb_store_ops ops = { .get = get, .get_range = get_range };
static struct kb_store memory = { .ops = &ops, .location = "memory" };
static const struct kb_tier_folder folder = { .store = &memory };

static void fit_checksums(void)
{
	size_t at = object.branch.id ? kb_tier_batch_bytes(&object) : 0;
	struct kb_tier_table table;

	if (object.branch.id && kb_tier_table_decode(&table, &object, stored + at))
		for (size_t i = 0; i < table.count; i++) {
			size_t from = kb_tier_block_at(&table, i);
			size_t len = table.blocks[i].stop - from;
			uint32_t crc = htobe32(kbr_crc32c(0, stored + from, len));

			memcpy(stored + at + (i + 1) * KB_TIER_ENTRY_LEN - sizeof(crc), &crc,
			       sizeof(crc));
		}
	kb_digest(stored + at, object.bytes - at, object.digest);
}

static void check_batches(const uint8_t *data, size_t len, int64_t first, int64_t end)
{
	struct kb_tier_clip clip = kb_tier_clip(data, len, first, end);
	int64_t middle = first + (end - first) / 2;

	FUZZ_HOLDS(!clip.at && clip.len == len && clip.end == end && clip.cut == end);
	clip = kb_tier_clip(data, len, first, middle);
	FUZZ_HOLDS(clip.len < len && clip.end <= clip.cut && clip.cut <= middle);
}

/* Returns whether all can be read. */
static bool check_blocks(struct kb_buffer *buffer)
{
	struct kb_tier_table table;
	bool whole = true;

	if (kb_tier_table_read(&folder, &object, &table))
		return false;
	for (size_t i = 0; i < table.count; i++) {
		int64_t first = i ? table.blocks[i - 1].end : object.first;
		struct kb_tier_span span = kb_tier_table_span(&table, first, object.end, 0);

		FUZZ_HOLDS(span.from == i && span.to == i + 1);
		if (kb_tier_span_read(&folder, &object, &table, span, buffer))
			whole = false;
		else
			check_batches(buffer->data, buffer->room, first, table.blocks[i].end);
	}
	return whole;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t pad = size && data[0] & IS_PADDED ? PAD_BYTES : 0;
	struct kb_buffer buffer = { 0 };
	int err;

	if (size < 2 || !data[1])
		return 0;
	object = (struct kb_tier_object) {
		.branch = { data[0] & HAS_BRANCH ? KB_TIER_BRANCH_BIT : 0 },
		.end = data[1], .bytes = pad + size - 2,
	};
	stored = calloc(1, object.bytes ?: 1);
	if (pad)
		kbr_batch_encode_header(&(struct kbr_batch) { .size = pad }, stored);
	memcpy(stored + pad, data + 2, size - 2);
	fit_checksums();
	err = kb_tier_object_read(&folder, &object, &buffer);
	FUZZ_HOLDS(!err || err == -EBADMSG || err == -ENOKEY);
	if (!err)
		check_batches(buffer.data, kb_tier_batch_bytes(&object), object.first, object.end);
	if (object.branch.id)
		FUZZ_HOLDS(check_blocks(&buffer) == !err);
	free(buffer.data);
	free(stored);
	return 0;
}
