// SPDX-License-Identifier: GPL-2.0-only
/* Limits the workers that wait for a mutex; see turnstile.h. */
#include <linux/cpumask.h>
#include <linux/sched.h>

#include "base/turnstile.h"

void kbr_turnstile_init(struct kbr_turnstile *turnstile)
{
	init_waitqueue_head(&turnstile->wait);
	turnstile->inside = 0;
	turnstile->refused = false;
}

static bool kbr_turnstile_ask(struct kbr_turnstile *turnstile, bool enter)
{
	bool room;

	spin_lock_irq(&turnstile->wait.lock);
	room = turnstile->inside < num_online_cpus();
	if (room)
		turnstile->inside += enter;
	else
		turnstile->refused = true;
	spin_unlock_irq(&turnstile->wait.lock);
	return room;
}

bool kbr_turnstile_enter(struct kbr_turnstile *turnstile)
{
	return kbr_turnstile_ask(turnstile, true);
}

bool kbr_turnstile_has_room(struct kbr_turnstile *turnstile)
{
	return kbr_turnstile_ask(turnstile, false);
}

void kbr_turnstile_leave(struct kbr_turnstile *turnstile)
{
	bool refused;

	spin_lock_irq(&turnstile->wait.lock);
	turnstile->inside--;
	refused = turnstile->refused;
	turnstile->refused = false;
	spin_unlock_irq(&turnstile->wait.lock);
	/* Refused callers stay in the wait queue until their work items run, so one wake-up is enough. */
	if (refused)
		wake_up_all(&turnstile->wait);
}
