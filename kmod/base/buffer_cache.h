/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A cache of buffers: the memory of large frames is kept for the next ones.
 *
 * On most kernels the page allocator zeroes new memory, and that costs as much as
 * receiving the frame. A buffer that is used again still has the bytes of its last user, so one
 * that held a secret must be freed with kvfree_sensitive() instead.
 *
 * Each processor has its own slots. The owner of a cache makes it with alloc_percpu().
 */
#ifndef _KBR_BASE_BUFFER_CACHE_H
#define _KBR_BASE_BUFFER_CACHE_H

#include <linux/percpu.h>
#include <linux/types.h>

/* Buffers of 16 KiB, 32 KiB and so on up to 2 MiB are kept, two of each size: under 8 MiB for each processor. */
#define KBR_BUFFER_CACHE_SHIFT_MIN	14
#define KBR_BUFFER_CACHE_SHIFT_MAX	21
#define KBR_BUFFER_CACHE_SLOTS		2

/**
 * struct kbr_buffer_cache - one processor's free buffers
 * @buf: by size; NULL: the slot is empty (xchg(), cmpxchg())
 */
struct kbr_buffer_cache {
	void *buf[KBR_BUFFER_CACHE_SHIFT_MAX - KBR_BUFFER_CACHE_SHIFT_MIN + 1][KBR_BUFFER_CACHE_SLOTS];
};

/**
 * kbr_buffer_cache_alloc() - a buffer of at least @size bytes, whose contents are undefined
 * @cache: where to look first
 *
 * Context: may sleep. Return: memory for kbr_buffer_cache_free() or kvfree(); NULL if there is none.
 */
void *kbr_buffer_cache_alloc(struct kbr_buffer_cache __percpu *cache, size_t size);

/**
 * kbr_buffer_cache_free() - keep a buffer if a slot is empty, and free it otherwise
 * @cache: where to keep it
 * @buf: the buffer, or NULL
 * @size: the size that was passed to kbr_buffer_cache_alloc(); 0 for other memory that kvfree() takes
 */
void kbr_buffer_cache_free(struct kbr_buffer_cache __percpu *cache, void *buf, size_t size);

/** kbr_buffer_cache_drain() - free all buffers that are kept; others may use @cache meanwhile */
void kbr_buffer_cache_drain(struct kbr_buffer_cache __percpu *cache);

#endif /* _KBR_BASE_BUFFER_CACHE_H */
