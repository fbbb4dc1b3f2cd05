// SPDX-License-Identifier: GPL-2.0-only
/* Limits how many large batches are decompressed at once; see unpack_turn.h. */
#include <linux/atomic.h>
#include <linux/sched.h>
#include <linux/semaphore.h>

#include "base/limits.h"
#include "base/unpack_turn.h"

static struct semaphore kbr_unpack_large = __SEMAPHORE_INITIALIZER(kbr_unpack_large,
								   KBR_UNPACKED_LARGE_MAX);
static atomic_t kbr_unpack_waiting;

bool kbr_unpack_turn_begin(void)
{
	/* A process needs no turn: its cgroup pays for the memory, and could throttle it while it holds one. */
	if (!(current->flags & PF_KTHREAD))
		return false;
	atomic_inc(&kbr_unpack_waiting);
	down(&kbr_unpack_large);
	atomic_dec(&kbr_unpack_waiting);
	return true;
}

void kbr_unpack_turn_end(void)
{
	up(&kbr_unpack_large);
}

bool kbr_unpack_turn_is_crowded(void)
{
	return atomic_read(&kbr_unpack_waiting) >= KBR_UNPACKED_WAITING_MAX;
}
