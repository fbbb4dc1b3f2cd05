/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Work memory that is kept from one batch to the next.
 */
#ifndef _KBR_CODEC_COMPRESS_SCRATCH_H
#define _KBR_CODEC_COMPRESS_SCRATCH_H

#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/slab.h>
#include <linux/types.h>

/* Scratch memory larger than this is freed before the next batch */
#define KBR_SCRATCH_KEPT	(4u << 20)

/** struct kbr_scratch - a reusable buffer; zero it before its first use */
struct kbr_scratch {
	void *data;
	size_t size;
};

static inline void kbr_scratch_release(struct kbr_scratch *scratch)
{
	kvfree(scratch->data);
	scratch->data = NULL;
	scratch->size = 0;
}

/** kbr_scratch_trim() - free an oversized buffer before the next batch */
static inline void kbr_scratch_trim(struct kbr_scratch *scratch)
{
	if (scratch->size > KBR_SCRATCH_KEPT)
		kbr_scratch_release(scratch);
}

/**
 * kbr_scratch_reserve() - make room for @size bytes; the contents are lost if the buffer grows
 *
 * Context: may sleep. Memory is charged to the caller (GFP_KERNEL_ACCOUNT).
 * Return: 0; -ENOMEM.
 */
static inline int kbr_scratch_reserve(struct kbr_scratch *scratch, size_t size)
{
	if (size <= scratch->size)
		return 0;
	/* Batch sizes vary a little, so grow geometrically to avoid frequent allocations. */
	size = max_t(size_t, size, min_t(size_t, 2 * scratch->size, KBR_SCRATCH_KEPT));
	kbr_scratch_release(scratch);
	scratch->data = kvmalloc(size, GFP_KERNEL_ACCOUNT);
	if (!scratch->data)
		return -ENOMEM;
	scratch->size = size;
	return 0;
}

#endif /* _KBR_CODEC_COMPRESS_SCRATCH_H */
