/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Decompression of batches: gzip (RFC 1952), snappy (bare and xerial-framed),
 * LZ4 frames and Zstandard. pack.h compresses.
 */
#ifndef _KBR_CODEC_COMPRESS_UNPACK_H
#define _KBR_CODEC_COMPRESS_UNPACK_H

#include <linux/types.h>
#include "codec/batch.h"

/**
 * struct kbr_unpacked - the uncompressed records of one batch
 * @data: the records; points into the batch itself if the batch is not compressed
 * @len: bytes
 * @owned: the buffer to free, or NULL
 * @spare: the per-CPU buffer (base/spare.h) from which @owned is borrowed, or NULL
 * @large: the buffer occupies one of the KBR_UNPACKED_LARGE_MAX slots for large batches
 */
struct kbr_unpacked {
	const u8 *data;
	size_t len;
	void *owned;
	struct kbr_spare *spare;
	bool large;
};

/**
 * kbr_unpack() - the uncompressed records of the whole batch at @buf
 * @batch: its decoded header
 * @buf: the whole batch, batch->size bytes
 * @max: most bytes it may expand to (<= KBR_UNPACKED_BYTES_MAX)
 * @out: result; release with kbr_unpacked_release()
 *
 * Context: may sleep, also to wait until another large batch is released, so the caller must not hold one.
 * Memory is borrowed (base/spare.h), or charged to the caller.
 * Return: 0; -EBADMSG damaged; -EFBIG beyond @max; -EOPNOTSUPP unknown codec;
 * -ENOMEM.
 */
int kbr_unpack(const struct kbr_batch *batch, const void *buf, size_t max, struct kbr_unpacked *out);
/** kbr_unpacked_size() - the buffer size that kbr_unpack() needs; 0 if the batch is uncompressed or invalid */
size_t kbr_unpacked_size(const struct kbr_batch *batch, const void *buf);
void kbr_unpacked_release(struct kbr_unpacked *out);
/**
 * kbr_unpacked_keep() - prepare @out for being held long: release its large-batch slot, and copy a small buffer
 *
 * The copy is charged to the calling process, and changes @out->data. Return: 0; -ENOMEM, and @out is released.
 */
int kbr_unpacked_keep(struct kbr_unpacked *out);

/**
 * kbr_snappy_decode() - one bare snappy block
 * Return: bytes written to @dst; -EBADMSG; -EFBIG if more than @dst_size.
 */
ssize_t kbr_snappy_decode(const u8 *src, size_t src_len, u8 *dst, size_t dst_size);
/** kbr_snappy_length() - uncompressed length that the block at @src announces, or -EBADMSG */
ssize_t kbr_snappy_length(const u8 *src, size_t src_len);

#endif /* _KBR_CODEC_COMPRESS_UNPACK_H */
