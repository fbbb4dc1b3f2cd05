// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Returns the uncompressed records of a batch, whatever its codec. The formats
 * are in gzip.c, snappy.c, lz4_frame.c and zstd_frame.c.
 */
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/limits.h"
#include "codec/compress/unpack.h"
#include "codec/compress/unpack_internal.h"

static const struct kbr_unpacker *kbr_unpacker_find(enum kbr_codec codec)
{
	switch (codec) {
	case KBR_CODEC_GZIP:
		return &kbr_gzip_unpacker;
	case KBR_CODEC_SNAPPY:
		return &kbr_snappy_unpacker;
	case KBR_CODEC_LZ4:
		return &kbr_lz4_unpacker;
	case KBR_CODEC_ZSTD:
		return &kbr_zstd_unpacker;
	default:
		return NULL;
	}
}

int kbr_unpack(const struct kbr_batch *batch, const void *buf, size_t max, struct kbr_unpacked *out)
{
	const u8 *src = buf + KBR_BATCH_HEADER_LEN;
	size_t len = batch->size - KBR_BATCH_HEADER_LEN;
	enum kbr_codec codec = kbr_batch_codec(batch);
	const struct kbr_unpacker *unpacker;
	ssize_t size, written;
	u8 *dst;

	if (codec == KBR_CODEC_NONE) {
		*out = (struct kbr_unpacked) { .data = src, .len = len };
		return 0;
	}
	unpacker = kbr_unpacker_find(codec);
	if (!unpacker)
		return -EOPNOTSUPP;
	max = min_t(size_t, max, KBR_UNPACKED_BYTES_MAX);
	size = unpacker->size(src, len, max);
	if (size < 0)
		return size;

	/* Large batches take turns: decompression is CPU-bound, so more concurrency would only use more memory. */
	out->large = size > KBR_UNPACKED_SMALL && kbr_lib_begin_large();
	/* Allocate at least one byte, because the libraries need a valid address. */
	dst = kbr_lib_alloc(max_t(size_t, size, 1), &out->spare);
	out->owned = dst;
	written = dst ? unpacker->expand(src, len, dst, size) : -ENOMEM;
	if (written < 0) {
		kbr_unpacked_release(out);
		return written;
	}
	out->data = dst;
	out->len = written;
	return 0;
}

size_t kbr_unpacked_size(const struct kbr_batch *batch, const void *buf)
{
	const struct kbr_unpacker *unpacker = kbr_unpacker_find(kbr_batch_codec(batch));
	ssize_t size;

	if (!unpacker)
		return 0;
	size = unpacker->size(buf + KBR_BATCH_HEADER_LEN, batch->size - KBR_BATCH_HEADER_LEN, KBR_UNPACKED_BYTES_MAX);
	return size < 0 ? 0 : size;
}

int kbr_unpacked_keep(struct kbr_unpacked *out)
{
	size_t len = out->len;
	u8 *copy;

	if (out->large)
		kbr_lib_end_large();
	out->large = false;
	if (!out->owned || len > KBR_UNPACKED_SMALL)
		return 0;
	/* The buffer may be borrowed, or much larger than the records. */
	copy = kvmalloc(max_t(size_t, len, 1), GFP_KERNEL_ACCOUNT);
	if (copy)
		memcpy(copy, out->data, len);
	kbr_unpacked_release(out);
	if (!copy)
		return -ENOMEM;
	*out = (struct kbr_unpacked) { .data = copy, .len = len, .owned = copy };
	return 0;
}

/** kbr_unpacked_release() - free what kbr_unpack() allocated; @out is then empty */
void kbr_unpacked_release(struct kbr_unpacked *out)
{
	if (out->owned)
		kbr_lib_free(out->owned, out->spare);
	if (out->large)
		kbr_lib_end_large();
	*out = (struct kbr_unpacked) { };
}
