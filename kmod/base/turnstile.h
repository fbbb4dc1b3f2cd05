/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A turnstile in front of a mutex that many work items want. It admits as many of them as there are
 * processors; the others give up their workers, and are queued again when one has left.
 *
 * Without a turnstile, each of these work items puts a worker thread to sleep when the mutex's holder is preempted.
 * Once woken, each thread competes for a CPU with all the others, which go on to newer work items. So some items wait
 * for hundreds of ms while the rest is served at once. Items that wait in the workqueue instead run in order.
 *
 * The order is not strict: a new item can overtake items that were woken but have not run yet, and an item that is
 * refused again goes to the back. All waiters are woken, so a waiter that gives up need not wake the next one.
 */
#ifndef _KBR_BASE_TURNSTILE_H
#define _KBR_BASE_TURNSTILE_H

#include <linux/types.h>
#include <linux/wait.h>

/**
 * struct kbr_turnstile - limits the work items that contend for a mutex to the number of CPUs
 * @wait: wait queue of the refused callers; its lock protects the other members
 * @inside: number of callers that were admitted and have not left
 * @refused: a caller was refused since @wait was last woken
 */
struct kbr_turnstile {
	wait_queue_head_t wait;
	unsigned int inside;
	bool refused;
};

void kbr_turnstile_init(struct kbr_turnstile *turnstile);

/**
 * kbr_turnstile_enter() - ask to be admitted
 *
 * Context: process; does not sleep.
 * Return: true: call kbr_turnstile_leave() later. False: join @turnstile->wait, and ask once more
 * before giving up the worker.
 */
bool kbr_turnstile_enter(struct kbr_turnstile *turnstile);

/** kbr_turnstile_has_room() - is a slot free? This is the wait condition for @turnstile->wait; it takes no slot */
bool kbr_turnstile_has_room(struct kbr_turnstile *turnstile);

/** kbr_turnstile_leave() - release the slot from kbr_turnstile_enter(), and wake all callers that were refused one */
void kbr_turnstile_leave(struct kbr_turnstile *turnstile);

#endif /* _KBR_BASE_TURNSTILE_H */
