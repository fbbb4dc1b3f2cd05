/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Random delays before locks, so that narrow windows open. With KBR_JITTER=1, Kbuild includes this
 * file before each source; other builds have nothing of it.
 *
 * The module parameter "jitter" is a seed, and 0 turns the delays off. With the time, the seed chooses
 * one in eight of the places that take a lock. Those wait often, the others seldom: if all waited, no
 * thread would overtake another. Nothing shared is written here, so no order is added
 * that hides a race. A task that calls itself "slow" waits long at every other lock, so that another
 * can make a whole call meanwhile.
 */
#ifndef KBR_TESTS_JITTER_H
#define KBR_TESTS_JITTER_H

#include <linux/delay.h>
#include <linux/hash.h>
#include <linux/moduleparam.h>
#include <linux/mutex.h>
#include <linux/rwsem.h>
#include <linux/sched.h>
#include <linux/sched/clock.h>
#include <linux/spinlock.h>
#include <linux/string.h>

extern unsigned int kbr_jitter_seed;
void kbr_jitter(bool may_sleep);

#ifdef KBR_JITTER_MAIN
unsigned int kbr_jitter_seed;
module_param_named(jitter, kbr_jitter_seed, uint, 0644);
MODULE_PARM_DESC(jitter, "Seed of random delays before locks (0: none)");

noinline void kbr_jitter(bool may_sleep)
{
	u32 seed = READ_ONCE(kbr_jitter_seed);
	u32 place = _RET_IP_ - (unsigned long)kbr_jitter;
	u64 now = local_clock();
	u32 dice, us;

	if (!seed)
		return;
	/* Other places are chosen four times a second. */
	place = hash_32(hash_32(place, 32) ^ hash_32(seed + (now >> 28), 32), 32);
	dice = hash_64(now ^ place, 32);
	if (may_sleep && dice >> 31 && !strcmp(current->comm, "slow"))
		usleep_range(4000, 8000);
	if (dice >> (place >> 29 ? 25 : 31))
		return;
	us = 1U << (dice >> 8) % 6;
	if (may_sleep)
		usleep_range(128 * us, 256 * us);
	else
		udelay(us);
}
#endif

/* These three are macros, which the functions expand while they still exist. */
static __always_inline void kbr_plain_mutex_lock(struct mutex *lock)
{
	mutex_lock(lock);
}

static __always_inline int kbr_plain_mutex_lock_interruptible(struct mutex *lock)
{
	return mutex_lock_interruptible(lock);
}

static __always_inline int kbr_plain_mutex_lock_killable(struct mutex *lock)
{
	return mutex_lock_killable(lock);
}

#undef mutex_lock
#undef mutex_lock_interruptible
#undef mutex_lock_killable
#define mutex_lock(lock)		(kbr_jitter(true), kbr_plain_mutex_lock(lock))
#define mutex_lock_interruptible(lock)	(kbr_jitter(true), kbr_plain_mutex_lock_interruptible(lock))
#define mutex_lock_killable(lock)	(kbr_jitter(true), kbr_plain_mutex_lock_killable(lock))
#define down_read(lock)			(kbr_jitter(true), down_read(lock))
#define down_write(lock)		(kbr_jitter(true), down_write(lock))
#define spin_lock(lock)			(kbr_jitter(false), spin_lock(lock))
#define spin_lock_irq(lock)		(kbr_jitter(false), spin_lock_irq(lock))

#endif
