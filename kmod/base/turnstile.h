/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A turnstile in front of a mutex that many work items want. It admits as many of them as there are
 * processors; the others give up their workers, and are queued again when one has left.
 *
 * Without it, a holder that is preempted puts a worker to sleep for each of these works. Once awake,
 * such a worker waits for the time slices of all the others, and those go on with newer works. So some
 * works wait for hundreds of ms while the rest is served at once. The workqueue itself keeps the order.
 *
 * The order is not strict: a newcomer can pass those that are woken and have not run yet, and one that
 * is refused again goes to the back. All are woken, so that none has to pass on a turn that it drops.
 */
#ifndef _KBR_BASE_TURNSTILE_H
#define _KBR_BASE_TURNSTILE_H

#include <linux/types.h>
#include <linux/wait.h>

/**
 * struct kbr_turnstile - see the head of this file
 * @wait: of those that were refused; its lock guards the rest
 * @inside: how many were admitted and have not left
 * @refused: some were refused since @wait was last woken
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

/** kbr_turnstile_has_room() - the condition for a process that sleeps in @turnstile->wait; admits nobody */
bool kbr_turnstile_has_room(struct kbr_turnstile *turnstile);

/** kbr_turnstile_leave() - make room, and wake all that were refused */
void kbr_turnstile_leave(struct kbr_turnstile *turnstile);

#endif /* _KBR_BASE_TURNSTILE_H */
