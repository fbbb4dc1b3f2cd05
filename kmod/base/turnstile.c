// SPDX-License-Identifier: GPL-2.0-only
/* Limits the workers that wait for a mutex; see turnstile.h. */
#include <linux/cpumask.h>
#include <linux/sched.h>

#include "base/kunit.h"
#include "base/turnstile.h"

void kbr_turnstile_init(struct kbr_turnstile *turnstile)
{
	init_waitqueue_head(&turnstile->wait);
	turnstile->inside = 0;
	turnstile->refused = false;
}

bool kbr_turnstile_enter(struct kbr_turnstile *turnstile)
{
	bool admitted;

	spin_lock_irq(&turnstile->wait.lock);
	admitted = turnstile->inside < num_online_cpus();
	if (admitted)
		turnstile->inside++;
	else
		turnstile->refused = true;
	spin_unlock_irq(&turnstile->wait.lock);
	return admitted;
}
KBR_EXPORT_IF_KUNIT(kbr_turnstile_enter);

void kbr_turnstile_leave(struct kbr_turnstile *turnstile)
{
	bool refused;

	spin_lock_irq(&turnstile->wait.lock);
	turnstile->inside--;
	refused = turnstile->refused;
	turnstile->refused = false;
	spin_unlock_irq(&turnstile->wait.lock);
	/* They stay in the queue until their works have run: once is enough. */
	if (refused)
		wake_up_all(&turnstile->wait);
}
KBR_EXPORT_IF_KUNIT(kbr_turnstile_leave);
