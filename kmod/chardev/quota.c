// SPDX-License-Identifier: GPL-2.0-only
/*
 * Enforces the cgroup quotas of the callers of an open device: Q1 to Q9 of the ABI.
 *
 * A throttled caller gets no wake-up when quotas change, its topic is deleted or it moves to another cgroup. It checks
 * again after KBR_OPEN_LOOK_MS at the latest.
 */
#include <linux/math64.h>
#include <linux/sched/signal.h>

#include "chardev/quota.h"
#include "kbr_workqueue.h"

/* The longest time between two quota checks of a throttled caller, ms */
#define KBR_OPEN_LOOK_MS	1000u
/* The shortest time between two wake-ups of poll(), ms */
#define KBR_OPEN_REMIND_MS	100u

/* Convert jiffies to ticks of KBR_OPEN_REMIND_MS; the wake-ups of poll() are aligned to these ticks. */
static u64 kbr_open_tick(u64 at_jiffies)
{
	return div_u64(at_jiffies, msecs_to_jiffies(KBR_OPEN_REMIND_MS));
}

static void kbr_open_remind_work(struct work_struct *work)
{
	struct kbr_open *open = container_of(to_delayed_work(work), struct kbr_open, remind);

	wake_up_all(&open->wait);
}

/** kbr_open_init_quota() - prepare a new open */
void kbr_open_init_quota(struct kbr_open *open)
{
	spin_lock_init(&open->cgroup.lock);
	INIT_DELAYED_WORK(&open->remind, kbr_open_remind_work);
}

/** kbr_open_end_quota() - cancel the reminder, and forget the broker's quotas */
void kbr_open_end_quota(struct kbr_open *open)
{
	if (open->cgroup.generation)
		cancel_delayed_work_sync(&open->remind);
	open->cgroup.generation = 0;
	open->remind_tick = 0;
}

/**
 * kbr_open_charge() - count @bytes, which may be 0, for the caller's cgroups
 * @open: the open
 * @kind: KBR_QUOTA_PRODUCE or KBR_QUOTA_FETCH
 * @bytes: the bytes that a call has written or read
 *
 * Context: process; any lock. Return: milliseconds until the caller may go on; 0: at once.
 */
u32 kbr_open_charge(struct kbr_open *open, enum kbr_quota_kind kind, size_t bytes)
{
	struct kbr_topic *topic = kbr_open_topic(open);
	u32 ms = kbr_cgroup_quota_charge(&topic->broker->quotas->cgroups, &open->cgroup, kind, bytes);

	if (ms && bytes)
		kbr_quotas_count(topic->broker->quotas, kind, ms);
	return kbr_topic_gone(topic) ? 0 : ms;
}

/* Wake poll() in about @ms, unless that is planned for sooner. */
static void kbr_open_remind(struct kbr_open *open, u32 ms)
{
	u64 now = get_jiffies_64(), planned = READ_ONCE(open->remind_tick);
	u64 tick = kbr_open_tick(now + msecs_to_jiffies(min(ms, KBR_OPEN_LOOK_MS - KBR_OPEN_REMIND_MS))) + 1;

	if (planned > kbr_open_tick(now) && planned <= tick)
		return;
	WRITE_ONCE(open->remind_tick, tick);
	mod_delayed_work(system_dfl_wq, &open->remind, tick * msecs_to_jiffies(KBR_OPEN_REMIND_MS) - now);
}

/** kbr_open_poll_quota() - true if the caller is throttled, and then poll() gets a later wake-up; any lock */
bool kbr_open_poll_quota(struct kbr_open *open, enum kbr_quota_kind kind)
{
	u32 ms = kbr_open_charge(open, kind, 0);

	if (ms)
		kbr_open_remind(open, ms);
	return ms;
}

/**
 * kbr_open_wait_quota() - wait until the caller may go on, or the topic is gone
 * @open: the open
 * @kind: KBR_QUOTA_PRODUCE or KBR_QUOTA_FETCH
 * @nonblock: do not sleep
 *
 * Context: no lock held. Return: 0; -EAGAIN; -ERESTARTSYS.
 */
int kbr_open_wait_quota(struct kbr_open *open, enum kbr_quota_kind kind, bool nonblock)
{
	u32 ms;

	if (nonblock)
		return kbr_open_poll_quota(open, kind) ? -EAGAIN : 0;
	while ((ms = kbr_open_charge(open, kind, 0))) {
		if (signal_pending(current))
			return -ERESTARTSYS;
		schedule_timeout_interruptible(msecs_to_jiffies(min(ms, KBR_OPEN_LOOK_MS)));
	}
	return 0;
}
