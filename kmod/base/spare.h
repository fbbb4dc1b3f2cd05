/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Each processor keeps the buffer into which it last decompressed a batch, because most kernels zero new memory, which
 * takes longer than decompressing a small batch. One caller at a time borrows a spare buffer, and may sleep with it;
 * others allocate meanwhile. A spare buffer is not cleared between users.
 */
#ifndef _KBR_BASE_SPARE_H
#define _KBR_BASE_SPARE_H

#include <linux/types.h>

enum kbr_spare_use { KBR_SPARE_RECORDS, KBR_SPARE_GZIP, KBR_SPARE_ZSTD, KBR_SPARE_USES };

/**
 * struct kbr_spare - one buffer of one processor
 * @busy: bit 0 is a lock for the other members
 * @data: the buffer, or NULL
 * @size: size of @data, at most KBR_UNPACKED_SMALL
 * @state: data that a borrower has set up in @data for the next one; NULL in a new buffer
 */
struct kbr_spare {
	unsigned long busy;
	void *data;
	size_t size;
	void *state;
};

/**
 * kbr_spare_alloc() - borrow or allocate @size bytes, whose contents are undefined
 * @spare: out: the borrowed buffer; NULL if the memory was allocated and charged to the caller
 *
 * Context: may sleep. Return: memory for kbr_spare_free(); NULL if there is none.
 */
void *kbr_spare_alloc(enum kbr_spare_use use, size_t size, struct kbr_spare **spare);
void kbr_spare_free(void *data, struct kbr_spare *spare);
/** kbr_spares_drain() - free all buffers that are not borrowed now */
void kbr_spares_drain(void);

#endif /* _KBR_BASE_SPARE_H */
