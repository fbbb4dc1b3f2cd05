/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Log compaction, one batch at a time: which records stay, and the batch that
 * holds them. A pass over a log calls kbr_clean_keys() for the batches that it
 * has not compacted yet, and then kbr_clean_batch() for those of all segments
 * that it rewrites.
 *
 * A rewritten batch matches the output of Kafka's cleaner: it keeps its offsets, its producer fields and its
 * codec (it is stored uncompressed only if the kernel lacks the compressor). A batch with tombstones gets a
 * delete horizon (KBR_BATCH_DELETE_HORIZON), the time from which they may be removed. The base timestamp holds
 * that time.
 */
#ifndef _KBR_CODEC_CLEAN_H
#define _KBR_CODEC_CLEAN_H

#include <linux/types.h>
#include "codec/batch.h"
#include "codec/compress/scratch.h"

/**
 * struct kbr_clean_rules - the parameters of a compaction pass
 * @newest: returns true if the pass found no record with this key after @offset; may sleep
 * @context: for @newest
 * @mapped_end: the key map covers the offsets below this one; later records are kept, and a batch that
 *	extends beyond it gets no delete horizon
 * @now: ms; delete horizons up to this time have passed
 * @delete_retention: ms from @now to a new delete horizon
 * @tombstones_below: tombstones and transaction markers from this offset on stay,
 *	whatever their delete horizon
 */
struct kbr_clean_rules {
	bool (*newest)(void *context, const u8 *key, u32 len, s64 offset);
	void *context;
	s64 mapped_end;
	s64 now;
	s64 delete_retention;
	s64 tombstones_below;
};

/*
 * Keep the batch even if no record is left: it is the last batch of its producer or of its segment, or it ends
 * at the high watermark.
 */
#define KBR_CLEAN_MUST_STAY	0x1
/*
 * No reader needs the batch. Either it holds data of an aborted transaction, which is removed at once, or it is
 * the marker of a transaction without data, which expires like a tombstone.
 */
#define KBR_CLEAN_UNNEEDED	0x2

/**
 * enum kbr_clean_result - the outcome of compacting a batch
 * @KBR_CLEAN_SAME: nothing changes; the caller copies its own bytes
 * @KBR_CLEAN_REWRITTEN: the buffer has the batch that replaces it
 * @KBR_CLEAN_EMPTIED: the buffer has a replacement batch without records
 * @KBR_CLEAN_GONE: the whole batch is removed
 */
enum kbr_clean_result {
	KBR_CLEAN_SAME,
	KBR_CLEAN_REWRITTEN,
	KBR_CLEAN_EMPTIED,
	KBR_CLEAN_GONE,
};

/**
 * struct kbr_clean_buffer - a replacement batch, and the memory for building it
 * @batch: header of the replacement
 * @data: the whole replacement, @batch.size bytes
 * @expanded: counter to which the uncompressed size of compressed records is added
 * @out: memory of @data
 * @plain: the replacement's records before they are compressed
 * @work: memory of the compressor
 * @kept: bitmap of the records that stay in the batch
 *
 * Zero the struct before its first use. A compressed batch needs at most about twice KBR_UNPACKED_BYTES_MAX,
 * and an uncompressed one at most its own size or KBR_BATCH_BYTES_MAX. Areas larger than KBR_SCRATCH_KEPT are
 * freed before the next batch.
 */
struct kbr_clean_buffer {
	struct kbr_batch batch;
	const u8 *data;
	u64 expanded;
	struct kbr_scratch out;
	struct kbr_scratch plain;
	struct kbr_scratch work;
	struct kbr_scratch kept;
};

void kbr_clean_buffer_release(struct kbr_clean_buffer *buffer);

/**
 * kbr_clean_keys() - pass the keys of the batch at @buf to @put, to build the key map
 * @batch: its decoded header
 * @buf: the whole batch
 * @put: called for each record with a key, in offset order; a non-zero result ends the walk
 * @context: for @put
 * @expanded: counter to which the uncompressed size of compressed records is added
 *
 * The caller skips batches of aborted transactions.
 *
 * Context: as kbr_clean_batch().
 * Return: 0; what @put returned; an error as kbr_clean_batch().
 */
int kbr_clean_keys(const struct kbr_batch *batch, const void *buf,
		   int (*put)(void *context, const u8 *key, u32 len, s64 offset), void *context,
		   u64 *expanded);

/**
 * kbr_clean_batch() - remove superseded records and expired tombstones from a batch
 * @rules: of the pass
 * @batch: the decoded header
 * @buf: the whole batch
 * @flags: KBR_CLEAN_MUST_STAY, KBR_CLEAN_UNNEEDED
 * @buffer: out: the replacement batch, if there is one
 * @result: out: whether the batch was kept, rewritten or removed
 *
 * The batch's checksum is verified first, so that damage is neither copied nor hidden by a new checksum.
 *
 * Context: may sleep, also to wait until another large compressed batch is released, so the caller must not
 * hold one. Memory is charged to the caller (GFP_KERNEL_ACCOUNT).
 * Return: 0; -EBADMSG damaged; -EFBIG expands to more than KBR_UNPACKED_BYTES_MAX;
 * -EOPNOTSUPP unknown codec; -ENOMEM.
 */
int kbr_clean_batch(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
		    const void *buf, unsigned int flags, struct kbr_clean_buffer *buffer,
		    enum kbr_clean_result *result);

#endif /* _KBR_CODEC_CLEAN_H */
