/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Spare buffers: the memory of large frames is kept for the next ones.
 *
 * The page allocator clears what it hands out on most kernels, and that costs as much as
 * receiving the frame. A buffer that is used again still has the bytes of its last user, so one
 * that held a secret must be freed with kvfree_sensitive() instead.
 */
#ifndef _KBR_BASE_SPARE_H
#define _KBR_BASE_SPARE_H

#include <linux/types.h>

/* Buffers of 16 KiB, 32 KiB and so on up to 2 MiB are kept, two of each size: under 8 MiB in all. */
#define KBR_SPARE_SHIFT_MIN	14
#define KBR_SPARE_SHIFT_MAX	21
#define KBR_SPARE_SLOTS		2

/**
 * struct kbr_spares - buffers that nobody uses; zero it to begin
 * @buf: by size; NULL: the slot is empty (xchg(), cmpxchg())
 */
struct kbr_spares {
	void *buf[KBR_SPARE_SHIFT_MAX - KBR_SPARE_SHIFT_MIN + 1][KBR_SPARE_SLOTS];
};

/**
 * kbr_spare_alloc() - a buffer of at least @size bytes, whose contents are undefined
 * @spares: where to look first
 * @size: bytes
 *
 * Context: may sleep. Return: memory for kbr_spare_free() or kvfree(); NULL if there is none.
 */
void *kbr_spare_alloc(struct kbr_spares *spares, size_t size);

/**
 * kbr_spare_free() - keep a buffer if a slot is empty, and free it otherwise
 * @spares: where to keep it
 * @buf: the buffer, or NULL
 * @size: what kbr_spare_alloc() was asked for; 0 for other memory that kvfree() takes
 */
void kbr_spare_free(struct kbr_spares *spares, void *buf, size_t size);

/** kbr_spares_drain() - free all buffers that are kept; others may use @spares meanwhile */
void kbr_spares_drain(struct kbr_spares *spares);

#endif /* _KBR_BASE_SPARE_H */
