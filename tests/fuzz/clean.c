// SPDX-License-Identifier: GPL-2.0-only
/*
 * Compaction of arbitrary batches below a right checksum. The first byte selects the rules
 * and which keys are superseded.
 */
#include <errno.h>
#include <linux/limits.h>
#include <string.h>
#include <asm/byteorder.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/clean.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "fuzz.h"

#define NOW	1800000000000

/* Any answer will do, if it is always the same */
static bool newest(void *context, const u8 *key, u32 len, s64 offset)
{
	const u8 *bits = context;

	return *bits >> ((len ? key[len - 1] : 0) + offset) % 4 & 1;
}

static int put(void *context, const u8 *key, u32 len, s64 offset)
{
	s64 *last = context;

	/* every byte of the key may be read */
	FUZZ_HOLDS(!len || !memcmp(key, key, len));
	FUZZ_HOLDS(offset > *last);
	*last = offset;
	return 0;
}

/* The new batch can be read to its end, and lies where the old one did */
static void check(const struct kbr_batch *old, const struct kbr_clean_buffer *buffer)
{
	const struct kbr_batch *b = &buffer->batch;
	struct kbr_record_iter it;
	struct kbr_record rec;
	struct kbr_unpacked u;

	FUZZ_HOLDS(!kbr_batch_check_crc(buffer->data, b->size));
	FUZZ_HOLDS(b->base_offset == old->base_offset);
	FUZZ_HOLDS(b->last_offset_delta == old->last_offset_delta);
	FUZZ_HOLDS(b->producer_id == old->producer_id && b->base_sequence == old->base_sequence);
	FUZZ_HOLDS(b->records_count <= old->records_count);
	FUZZ_HOLDS(!kbr_unpack(b, buffer->data, KBR_UNPACKED_BYTES_MAX, &u));
	kbr_record_iter_init(&it, b, u.data, u.len);
	while (kbr_record_next(&it, &rec) == 1)
		;
	FUZZ_HOLDS(!it.left && it.pos == it.end);
	kbr_unpacked_release(&u);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kbr_clean_buffer buffer = { 0 }, again = { 0 };
	struct kbr_clean_rules rules = {
		.newest = newest, .context = (void *)data, .mapped_end = S64_MAX, .now = NOW,
		.delete_retention = 1000, .tombstones_below = S64_MAX,
	};
	enum kbr_clean_result result;
	struct kbr_batch_wire *wire;
	struct kbr_batch batch;
	unsigned int flags;
	s64 last = -1;
	u8 *buf;
	int ret;

	if (size < 1 + KBR_BATCH_HEADER_LEN)
		return 0;
	flags = data[0] >> 4 & (KBR_CLEAN_MUST_STAY | KBR_CLEAN_UNNEEDED);
	if (data[0] & 0x40)
		rules.now = 0;
	if (data[0] & 0x80)
		rules.delete_retention = S64_MAX;
	size--;
	buf = malloc(size);
	memcpy(buf, data + 1, size);
	wire = (void *)buf;
	wire->length = cpu_to_be32(size - KBR_BATCH_PREFIX_LEN);
	kbr_batch_seal(buf, size);
	if (!kbr_batch_decode(&batch, buf, size)) {
		ret = kbr_clean_keys(&batch, buf, put, &last, &buffer.expanded);
		FUZZ_HOLDS(!ret || ret == -EBADMSG || ret == -EFBIG || ret == -EOPNOTSUPP);
		ret = kbr_clean_batch(&rules, &batch, buf, flags, &buffer, &result);
		FUZZ_HOLDS(!ret || ret == -EBADMSG || ret == -EFBIG || ret == -EOPNOTSUPP);
		if (!ret && (result == KBR_CLEAN_REWRITTEN || result == KBR_CLEAN_EMPTIED)) {
			check(&batch, &buffer);
			/* there is nothing left to do */
			FUZZ_HOLDS(!kbr_clean_batch(&rules, &buffer.batch, buffer.data, flags, &again,
						    &result));
			FUZZ_HOLDS(result == KBR_CLEAN_SAME);
		}
	}
	kbr_clean_buffer_release(&buffer);
	kbr_clean_buffer_release(&again);
	free(buf);
	return 0;
}
