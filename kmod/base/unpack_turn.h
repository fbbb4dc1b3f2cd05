/* SPDX-License-Identifier: GPL-2.0-only */
/* Bounds the memory in which the kernel threads of all brokers expand large batches. */
#ifndef _KBR_BASE_UNPACK_TURN_H
#define _KBR_BASE_UNPACK_TURN_H

#include <linux/types.h>

/**
 * kbr_unpack_turn_begin() - wait for one of the limited slots for decompressing large batches; may sleep
 *
 * Return: true if a slot was taken, which kbr_unpack_turn_end() releases; false if the caller needs none.
 */
bool kbr_unpack_turn_begin(void);
void kbr_unpack_turn_end(void);
/** kbr_unpack_turn_is_crowded() - are too many workers waiting to decompress large batches for another to block? */
bool kbr_unpack_turn_is_crowded(void);

#endif /* _KBR_BASE_UNPACK_TURN_H */
