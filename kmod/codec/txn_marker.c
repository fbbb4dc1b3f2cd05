// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Transaction markers; see txn_marker.h. */
#include <asm/byteorder.h>
#include <linux/errno.h>

#include "codec/txn_marker.h"

/* Types of control records */
#define KBR_CONTROL_ABORT	0
#define KBR_CONTROL_COMMIT	1

/** struct kbr_control_key - key of a control record */
struct kbr_control_key {
	__be16 version;
	__be16 type;
} __packed;

/** struct kbr_control_value - value of a marker */
struct kbr_control_value {
	__be16 version;
	__be32 coordinator_epoch;
} __packed;

size_t kbr_txn_marker_build(void *buf, const struct kbr_txn_marker *marker, s64 now_ms,
			    struct kbr_batch *batch)
{
	const struct kbr_control_key key = {
		.type = cpu_to_be16(marker->commit ? KBR_CONTROL_COMMIT : KBR_CONTROL_ABORT),
	};
	const struct kbr_control_value value = {
		.coordinator_epoch = cpu_to_be32(marker->coordinator_epoch),
	};
	const struct kbr_record rec = {
		.timestamp = now_ms,
		.key = (const void *)&key,
		.key_len = sizeof(key),
		.value = (const void *)&value,
		.value_len = sizeof(value),
	};
	struct kbr_batch_builder bld;

	kbr_batch_builder_init(&bld, buf, KBR_TXN_MARKER_BYTES);
	/* This cannot fail, because KBR_TXN_MARKER_BYTES has room for the record. */
	kbr_batch_builder_add(&bld, &rec);
	kbr_batch_builder_close(&bld, batch);
	batch->attributes |= KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL;
	batch->producer_id = marker->producer_id;
	batch->producer_epoch = marker->producer_epoch;
	kbr_batch_encode_header(batch, buf);
	kbr_batch_seal(buf, batch->size);
	return batch->size;
}

int kbr_txn_marker_of(const struct kbr_batch *batch, const struct kbr_record *rec,
		      struct kbr_txn_marker *marker)
{
	const struct kbr_control_value *value = (const void *)rec->value;
	const struct kbr_control_key *key = (const void *)rec->key;
	u16 type;

	if (batch->producer_id < 0 || !key || rec->key_len < sizeof(*key))
		return 0;
	type = be16_to_cpu(key->type);
	if (type != KBR_CONTROL_ABORT && type != KBR_CONTROL_COMMIT)
		return 0;
	*marker = (struct kbr_txn_marker) {
		.producer_id = batch->producer_id,
		.producer_epoch = batch->producer_epoch,
		.coordinator_epoch = value && rec->value_len >= sizeof(*value) ?
				     (s32)be32_to_cpu(value->coordinator_epoch) : -1,
		.commit = type == KBR_CONTROL_COMMIT,
	};
	return 1;
}

int kbr_txn_marker_parse(const struct kbr_batch *batch, const void *buf,
			 struct kbr_txn_marker *marker)
{
	struct kbr_record_iter it;
	struct kbr_record rec;
	int ret;

	if (!batch->records_count || batch->producer_id < 0)
		return 0;
	/* Markers are never compressed. */
	if (kbr_batch_codec(batch) != KBR_CODEC_NONE || batch->size < KBR_BATCH_HEADER_LEN)
		return -EBADMSG;
	kbr_record_iter_init(&it, batch, buf + KBR_BATCH_HEADER_LEN,
			     batch->size - KBR_BATCH_HEADER_LEN);
	ret = kbr_record_next(&it, &rec);
	return ret > 0 ? kbr_txn_marker_of(batch, &rec, marker) : ret;
}
