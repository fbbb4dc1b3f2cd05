/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Each processor keeps the memory in which it expanded the last batch, because most kernels clear what
 * they allocate, and that takes longer than a small batch. One caller at a time borrows a spare buffer,
 * and may sleep with it; others allocate meanwhile. It still has the bytes of its last user.
 */
#ifndef _KBR_BASE_SPARE_H
#define _KBR_BASE_SPARE_H

#include <linux/types.h>

enum kbr_spare_use { KBR_SPARE_RECORDS, KBR_SPARE_GZIP, KBR_SPARE_ZSTD, KBR_SPARE_USES };

/**
 * struct kbr_spare - one buffer of one processor
 * @busy: bit 0 locks the rest
 * @data: the buffer, or NULL
 * @size: its bytes, at most KBR_UNPACKED_SMALL
 * @state: what a borrower has set up in @data for the next one; NULL in a new buffer
 */
struct kbr_spare {
	unsigned long busy;
	void *data;
	size_t size;
	void *state;
};

/**
 * kbr_spare_alloc() - @size bytes, whose contents are undefined
 * @spare: out: where they are borrowed; NULL: they are allocated, and charged to the caller
 *
 * Context: may sleep. Return: memory for kbr_spare_free(); NULL if there is none.
 */
void *kbr_spare_alloc(enum kbr_spare_use use, size_t size, struct kbr_spare **spare);
void kbr_spare_free(void *data, struct kbr_spare *spare);
/** kbr_spares_drain() - free all buffers that are not borrowed now */
void kbr_spares_drain(void);

#endif /* _KBR_BASE_SPARE_H */
