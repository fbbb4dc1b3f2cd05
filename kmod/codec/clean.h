/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Log compaction, one batch at a time: which records stay, and the batch that
 * holds them. A pass over a log calls kbr_clean_keys() for the batches that it
 * has not compacted yet, and then kbr_clean_batch() for those of all segments
 * that it rewrites.
 *
 * A rewritten batch is what Kafka's cleaner writes: it keeps its offsets, its
 * producer's fields and its codec (it is stored uncompressed only if the kernel
 * lacks the compressor). A batch with tombstones gets a delete horizon
 * (KBR_BATCH_DELETE_HORIZON), which is the time from which they may go; its base
 * timestamp holds it.
 */
#ifndef _KBR_CODEC_CLEAN_H
#define _KBR_CODEC_CLEAN_H

#include <linux/types.h>
#include "codec/batch.h"
#include "codec/compress/scratch.h"

/**
 * struct kbr_clean_rules - what a pass knows of the log
 * @newest: whether no later record with this key was found, that is, the pass
 *	found none at all or the last one at @offset or before; may sleep
 * @context: for @newest
 * @mapped_end: the pass has looked for keys up to here, exclusive; later records
 *	stay, and a batch that reaches beyond gets no delete horizon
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
 * The batch stays without records if need be: it is the last one of its producer
 * or of its segment, or the one that ends at the high watermark.
 */
#define KBR_CLEAN_MUST_STAY	0x1
/*
 * No reader needs the batch: it is data of an aborted transaction, which goes at
 * once, or the marker of a transaction without data, which goes as a tombstone does.
 */
#define KBR_CLEAN_UNNEEDED	0x2

/**
 * enum kbr_clean_result - what became of a batch
 * @KBR_CLEAN_SAME: nothing changes; the caller copies its own bytes
 * @KBR_CLEAN_REWRITTEN: the buffer has the batch that replaces it
 * @KBR_CLEAN_EMPTIED: the same, and it has no records
 * @KBR_CLEAN_GONE: nothing is left of it
 */
enum kbr_clean_result {
	KBR_CLEAN_SAME,
	KBR_CLEAN_REWRITTEN,
	KBR_CLEAN_EMPTIED,
	KBR_CLEAN_GONE,
};

/**
 * struct kbr_clean_buffer - the batch that replaces another, and memory to make it
 * @batch: its header
 * @data: its bytes, @batch.size of them
 * @expanded: raised by the bytes that compressed records have expanded to
 * @out: memory of @data
 * @plain: its records before they are compressed
 * @work: memory of the compressor
 * @kept: a bit for each record
 *
 * Begins as zeros. A compressed batch takes about twice KBR_UNPACKED_BYTES_MAX at
 * most, another one its own size or KBR_BATCH_BYTES_MAX at most. No more than
 * KBR_SCRATCH_KEPT of each area is left for the next batch.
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
 * kbr_clean_keys() - the keys of the batch at @buf, for the pass's map
 * @batch: its decoded header
 * @buf: the whole batch
 * @put: called for each record with a key, in the order of their offsets; what is
 *	not 0 ends the walk
 * @context: for @put
 * @expanded: raised by the bytes that compressed records have expanded to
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
 * @buffer: what replaces it
 * @result: what became of it
 *
 * The checksum of the batch is compared first, so that damage is neither copied
 * nor hidden below a new checksum.
 *
 * Context: may sleep, also until another large compressed batch was released: the
 * caller has none. Memory is charged to the caller (GFP_KERNEL_ACCOUNT).
 * Return: 0; -EBADMSG damaged; -EFBIG expands to more than KBR_UNPACKED_BYTES_MAX;
 * -EOPNOTSUPP unknown codec; -ENOMEM.
 */
int kbr_clean_batch(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
		    const void *buf, unsigned int flags, struct kbr_clean_buffer *buffer,
		    enum kbr_clean_result *result);

#endif /* _KBR_CODEC_CLEAN_H */
