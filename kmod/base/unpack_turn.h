/* SPDX-License-Identifier: GPL-2.0-only */
/* Bounds the memory in which the kernel threads of all brokers expand large batches. */
#ifndef _KBR_BASE_UNPACK_TURN_H
#define _KBR_BASE_UNPACK_TURN_H

#include <linux/types.h>

/** kbr_unpack_turn_begin() - wait for a turn; false: the caller needs none. May sleep */
bool kbr_unpack_turn_begin(void);
void kbr_unpack_turn_end(void);
/** kbr_unpack_turn_is_crowded() - do so many wait that a client's request must not take another worker to wait? */
bool kbr_unpack_turn_is_crowded(void);

#endif /* _KBR_BASE_UNPACK_TURN_H */
