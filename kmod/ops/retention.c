// SPDX-License-Identifier: GPL-2.0-only
/*
 * Applies retention to partitions, as far as the holds of groups allow.
 *
 * The groups of retention.hold.groups hold records (share/positions.h), and without a retention
 * time every group with a position does (share/holds.h). The periodic check assumes that they need
 * all records. Only if that keeps an expired segment does the leader ask the coordinators, in
 * kbr_broker.held. Followers take the leader's log start.
 */
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/partition_lag.h"
#include "broker/replica.h"
#include "ops/retention.h"
#include "share/holds.h"
#include "share/positions.h"

/* The positions of groups can move back, so they are used for this long only, ms */
#define KBR_RETENTION_POSITIONS_MS	500

/**
 * struct kbr_release - a pass over the partitions of a topic
 * @listed: the positions of the groups of retention.hold.groups
 * @listed_err: the error of asking for them
 * @holds: the lowest positions of all groups
 * @asked: @holds is valid, and not just empty
 * @until_ms: monotonic time until which both are valid
 * @state: the highest enum kbroker_hold_state so far
 * @group: the group that causes @state
 * @failed: a coordinator has not answered, so the other topics do not wait for it again
 */
struct kbr_release {
	struct kbr_positions listed;
	int listed_err;
	struct kbr_holds holds;
	bool asked;
	s64 until_ms;
	u8 state;
	char group[KBR_GROUP_NAME_MAX + 1];
	bool failed;
};

static int kbr_retention_release(struct kbr_partition *part, struct kbr_log_holds *holds,
				 s64 now_ms, bool at_once)
{
	struct kbr_broker *broker = part->topic->broker;
	/*
	 * Remove only synced segments, because no later sync covers a removed one. If a crash
	 * brought it back torn, the log would end there, before records that were synced since.
	 */
	s64 hw = min(kbr_partition_hw(part), kbr_log_synced(&part->log));
	s64 start = kbr_log_start(&part->log), floor = kbr_log_floor(&part->log);
	int removed, tries = 2;

	do {
		removed = kbr_log_release(&part->log, hw, holds, now_ms, at_once);
	} while (removed == -ENOSPC && --tries && kbr_reserve_spend(broker));
	/* Wake the fetch sessions, so that they report the new log start. */
	if (kbr_log_start(&part->log) != start || kbr_log_floor(&part->log) != floor)
		kbr_partition_wake(part);
	if (removed > 0 || kbr_log_floor(&part->log) != floor)
		atomic_set(&broker->checkpoints_due, 1);
	if (removed < 0)
		pr_warn_ratelimited("%s: %s-%u: retention failed (%d); trying again\n",
				    broker->name, part->topic->name, part->index, removed);
	return min(removed, 0);
}

/* Can all groups be asked for their positions? A node that does not know its level assumes so. */
static bool kbr_retention_asks_all(const struct kbr_broker *broker)
{
	return !kbr_cluster_level(broker) || kbr_cluster_has_level(broker, 11);
}

int kbr_retention_apply(struct kbr_partition *part, s64 now_ms, bool at_once)
{
	struct kbr_log_holds holds = {
		.limited = READ_ONCE(part->topic->config.log.hold) ? 0 : S64_MAX,
		.unlimited = kbr_retention_asks_all(part->topic->broker) ? 0 : S64_MAX,
	};
	int err = kbr_retention_release(part, &holds, now_ms, at_once);

	WRITE_ONCE(part->overdue, !!holds.overdue);
	return err;
}

/* Has @hold an old record to read? After a group's last record there may be only markers. */
static bool kbr_retention_is_behind(struct kbr_partition *part, const struct kbr_hold *hold)
{
	struct kbr_partition_lag lag;

	return hold->offset < kbr_partition_hw(part) &&
	       !kbr_partition_get_lag(part, hold->offset, false, &lag) &&
	       (lag.ms < 0 || lag.ms > READ_ONCE(part->topic->config.log.retention_ms));
}

static void kbr_retention_note(struct kbr_release *pass, u8 state, const char *group)
{
	if (state <= pass->state)
		return;
	pass->state = state;
	strscpy(pass->group, group, sizeof(pass->group));
}

static void kbr_retention_report_overtaken(struct kbr_partition *part, const char *group)
{
	struct kbr_topic *topic = part->topic;
	char *name = kstrdup(group, GFP_KERNEL);

	pr_warn_ratelimited("%s: %s-%u: the hold of group %*pE has ended; deleted unread records\n",
			    topic->broker->name, topic->name, part->index, (int)strlen(group),
			    group);
	down_write(&topic->broker->topics_sem);
	swap(topic->hold.overtaken, name);
	topic->hold.overtaken_ms = kbr_clock_mono_ms();
	up_write(&topic->broker->topics_sem);
	kfree(name);
}

/* Delete the expired records of @part that the groups in @all and the listed ones do not hold. */
static void kbr_retention_release_part(struct kbr_release *pass, struct kbr_partition *part,
				       const struct kbr_part_holds *all)
{
	const struct kbr_hold *limited = &all->lowest[KBR_HOLD_LIMITED];
	const struct kbr_hold *recent = &all->lowest[KBR_HOLD_RECENT];
	const struct kbr_hold *unlimited = &all->lowest[KBR_HOLD_UNLIMITED];
	const struct kbr_hold *first = recent->offset < limited->offset ? recent : limited;
	struct kbr_log_holds holds = {
		.limited = pass->listed_err ? 0 : kbr_positions_finished(&pass->listed, part),
		.unlimited = unlimited->offset,
	};
	bool behind = kbr_retention_is_behind(part, first);
	struct kbr_broker *broker = part->topic->broker;
	s64 floor = kbr_log_floor(&part->log);
	int idx;

	if (all->space < KBR_DISK_LOW)
		holds.limited = min(holds.limited, limited->offset);
	if (all->space < KBR_DISK_CRITICAL)
		holds.unlimited = min(holds.unlimited, recent->offset);
	/* The topic's retention time may be deleted at any moment. */
	if (!pass->asked && kbr_retention_asks_all(broker))
		holds.unlimited = 0;
	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic) && kbr_partition_opened(part) &&
	    (kbr_partition_serves(part) || kbr_log_awaits_replay(&part->log)))
		kbr_retention_release(part, &holds, READ_ONCE(broker->expiry_ms), all->space);
	srcu_read_unlock(&broker->io, idx);
	if (behind && kbr_log_floor(&part->log) > max(floor, first->offset))
		kbr_retention_report_overtaken(part, first->group);
	/* On a low disk, a recent hold must not hide an unlimited one that follows it. */
	if ((unlimited->offset < holds.overdue || (all->space && recent->offset < holds.overdue)) &&
	    kbr_retention_is_behind(part, unlimited))
		kbr_retention_note(pass, all->space ? KBROKER_HOLD_STATE_REFUSING :
				   KBROKER_HOLD_STATE_UNLIMITED, unlimited->group);
	else if (first->offset < holds.overdue && behind)
		kbr_retention_note(pass, KBROKER_HOLD_STATE_LIMITED, first->group);
}

/* Get the positions in @part and the partitions after it, unless @pass has current ones. */
static int kbr_retention_ask(struct kbr_release *pass, struct kbr_partition *part)
{
	struct kbr_topic *topic = part->topic;

	if (kbr_clock_mono_ms() < pass->until_ms &&
	    part->index < pass->holds.first + pass->holds.count)
		return 0;
	kbr_positions_drop(&pass->listed);
	pass->listed_err = READ_ONCE(topic->config.log.hold) ?
			   kbr_positions_ask(&pass->listed, topic) : 0;
	kbr_holds_init(&pass->holds, topic, part->index);
	pass->asked = READ_ONCE(topic->config.log.chosen_ms) == KBR_RETENTION_UNSET &&
		      kbr_retention_asks_all(topic->broker);
	pass->failed = pass->failed || (pass->asked && kbr_holds_ask(&pass->holds, topic));
	pass->until_ms = kbr_clock_mono_ms() + KBR_RETENTION_POSITIONS_MS;
	return pass->asked && pass->failed ? -EAGAIN : 0;
}

static void kbr_retention_publish(struct kbr_topic *topic, const struct kbr_release *pass)
{
	char *group;

	if (pass->state == topic->hold.state && !strcmp(pass->group, topic->hold.group ?: ""))
		return;
	if (pass->state == KBROKER_HOLD_STATE_REFUSING)
		pr_warn_ratelimited("%s: %s: rejecting writes: the disk is low, and group %*pE is behind\n",
				    topic->broker->name, topic->name, (int)strlen(pass->group),
				    pass->group);
	group = *pass->group ? kstrdup(pass->group, GFP_KERNEL) : NULL;
	down_write(&topic->broker->topics_sem);
	swap(topic->hold.group, group);
	WRITE_ONCE(topic->hold.state, pass->state);
	up_write(&topic->broker->topics_sem);
	kfree(group);
}

static void kbr_retention_release_topic(struct kbr_release *pass, struct kbr_topic *topic)
{
	struct kbr_partition *part;
	unsigned int i;

	pass->until_ms = 0;
	pass->state = KBROKER_HOLD_STATE_NONE;
	pass->group[0] = '\0';
	for (i = 0; (part = kbr_topic_partition(topic, i)) && !kbr_topic_gone(topic); i++) {
		/* A log that needs room for its replay cannot follow a leader. */
		if (!READ_ONCE(part->overdue) ||
		    !(kbr_replica_leads(part) || kbr_log_awaits_replay(&part->log)))
			continue;
		if (kbr_retention_ask(pass, part)) {
			kbr_retention_note(pass, KBROKER_HOLD_STATE_UNKNOWN, "");
			break;
		}
		kbr_retention_release_part(pass, part, &pass->holds.part[i - pass->holds.first]);
		cond_resched();
	}
	kbr_positions_drop(&pass->listed);
	kbr_retention_publish(topic, pass);
}

void kbr_retention_held_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, held);
	struct kbr_release *pass = kvzalloc(sizeof(*pass), GFP_KERNEL);
	struct kbr_topic *topic;

	if (!pass)
		return;
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		if (xchg(&topic->hold.due, 0))
			kbr_retention_release_topic(pass, topic);
		cond_resched();
	}
	kvfree(pass);
}
