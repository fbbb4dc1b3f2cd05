// SPDX-License-Identifier: GPL-2.0-only
/*
 * A device group in a group that has clients of the consumer group protocol, too. It divides among
 * its members only the partitions that the group's assignor gave to the devices (groups/group_devices.h):
 *
 *	OURS -> LEAVING		the assignor wants the partition for a client
 *	LEAVING -> THEIRS	its owner has released it, and its position is on disk
 *	THEIRS -> OURS		the client has given it up, and its last commit is final
 *
 * All transitions happen in the work kbr_devgroup.commit, which the group and the members queue.
 */
#include "base/clock.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_mixed.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_pending.h"
#include "groups/group_internal.h"
#include "groups/group_offsets.h"
#include "groups/group_truncation.h"

/* Minimum and maximum interval for polling whether a disk write or a client's transaction is done, in ms */
#define KBR_MIXED_AGAIN_MIN_MS	4U
#define KBR_MIXED_AGAIN_MAX_MS	250U

/*
 * The caller holds the group's lock, which the release of a device group also takes, so the put here must not drop
 * the last reference. It cannot: the queued work holds another one, and needs that lock to finish.
 */
static void kbr_devgroup_mixed_wake(struct kbr_devset *devset)
{
	struct kbr_devgroup *dg = container_of(devset, struct kbr_devgroup, devset);

	if (kref_get_unless_zero(&dg->ref) && mod_delayed_work(dg->topic->broker->work_wq, &dg->commit, 0))
		kbr_devgroup_put(dg);
}

void kbr_devgroup_mixed_settled(struct kbr_devgroup *dg)
{
	if (unlikely(dg->sharing))
		kbr_devgroup_linger(dg, 0);
}

void kbr_devgroup_mixed_init(struct kbr_devgroup *dg)
{
	INIT_LIST_HEAD(&dg->devset.node);
	dg->devset.topic = dg->topic;
	dg->devset.wake = kbr_devgroup_mixed_wake;
	dg->settled = kbr_devgroup_mixed_settled;
}

/*
 * Decide which partitions the devices may read immediately. This runs when the first device joins, or when the devices
 * have just become a member of a group with Kafka clients (@linked).
 */
static void kbr_mixed_devices_begin(struct kbr_devgroup *dg, bool linked)
{
	const struct kbr_str topic = { .at = dg->topic->name, .len = strlen(dg->topic->name) };
	unsigned int i;

	kbr_group_settle_locked(dg->group);
	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		/* Devices may keep reading the partitions that an earlier coordinator assigned. */
		if (linked)
			sp->share = kbr_devset_share_locked(&dg->devset, i);
		if (kbr_group_unstable_locked(dg->group, &topic, i))
			sp->share = KBR_DEVSET_THEIRS;
		dg->sharing |= sp->share != KBR_DEVSET_OURS;
	}
}

int kbr_devgroup_mixed_join(struct kbr_devgroup *dg, unsigned int devices)
{
	int ret;

	mutex_lock(&dg->lock);
	kbr_group_lock(dg->group);
	ret = dg->ended ? -ENODEV : kbr_devset_take_locked(dg->group, &dg->devset, kbr_clock_mono_ms());
	if (ret > 0 || (!ret && !dg->members_count))
		kbr_mixed_devices_begin(dg, ret);
	dg->sharing |= !!dg->devset.member;
	if (ret >= 0 && devices)
		kbr_devsets_count_locked(dg->group, devices);
	kbr_group_unlock(dg->group);
	mutex_unlock(&dg->lock);
	return min(ret, 0);
}

/**
 * struct kbr_mixed_devices_round - state of one pass over all partitions
 * @written: all counted positions are on disk, or can never be written
 * @gathering: nodes may have members and partitions that are not known yet
 * @changed: the devices have gained or lost partitions
 * @again: the pass waits for something that causes no wakeup, so it must be repeated
 */
struct kbr_mixed_devices_round {
	bool written;
	bool gathering;
	bool changed;
	bool again;
};

/*
 * Hand each LEAVING partition to the Kafka clients once its device has released it and its offset is on disk. Report
 * the other partitions as still held by the devices.
 */
static void kbr_mixed_devices_give(struct kbr_devgroup *dg, struct kbr_mixed_devices_round *round)
{
	struct kbr_group_parts held;
	struct kbr_group_part *part;
	s64 now = kbr_clock_mono_ms();
	unsigned int i;

	if (kbr_topic_gone(dg->topic) ||
	    (!dg->members_count && round->written && !round->gathering && !dg->has_pending)) {
		kbr_devset_leave_locked(dg->group, &dg->devset, false, now);
		for (i = 0; i < dg->count; i++)
			dg->parts[i]->share = KBR_DEVSET_THEIRS;
		return;
	}
	if (!kbr_group_parts_alloc(NULL, &held, dg->count)) {
		round->again = true;
		return;
	}
	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (sp->share == KBR_DEVSET_LEAVING && !sp->owner && !round->gathering) {
			if (!sp->pending && (sp->stored == sp->counted || round->written))
				sp->share = KBR_DEVSET_THEIRS;
			else
				round->again = true;
		}
		if (sp->share == KBR_DEVSET_THEIRS)
			continue;
		part = &held.at[held.count++];
		*part = (struct kbr_group_part) { .partition = i };
		memcpy(part->topic, dg->topic->id, sizeof(part->topic));
	}
	if (!kbr_devset_advance_locked(dg->group, &dg->devset, round->gathering ? -1 : dg->devset.devices,
				       &held, now))
		round->again = true;
	kbr_group_parts_free(&held);
}

/* Update whether devices or clients own partition @index, to match the device set's current assignment. */
static void kbr_mixed_devices_follow(struct kbr_devgroup *dg, unsigned int index, struct kbr_mixed_devices_round *round)
{
	bool ours = kbr_devset_share_locked(&dg->devset, index) == KBR_DEVSET_OURS;
	struct kbr_devgroup_part *sp = dg->parts[index];

	if (ours ? sp->share == KBR_DEVSET_OURS : sp->share != KBR_DEVSET_OURS)
		return;
	if (ours && sp->share == KBR_DEVSET_THEIRS) {
		if (sp->owner || !kbr_devset_settled_locked(dg->group, &dg->devset, index)) {
			round->again = true;
			return;
		}
		kbr_devgroup_part_load_locked(sp);
	}
	sp->share = ours ? KBR_DEVSET_OURS : KBR_DEVSET_LEAVING;
	round->changed = true;
}

unsigned int kbr_devgroup_mixed_step(struct kbr_devgroup *dg)
{
	struct kbr_mixed_devices_round round = {};
	struct kbr_group *group = dg->group;
	unsigned int known, i;
	bool follow;

	round.again = kbr_devgroup_pending_follow(dg);
	mutex_lock(&dg->lock);
	round.gathering = dg->lead && kbr_devgroup_lead_waits(dg);
	round.written = !kbr_devgroup_unwritten(dg);
	known = dg->count;
	round.again |= !dg->ended && kbr_devgroup_grow(dg);
	round.changed = dg->count != known;
	kbr_group_lock(group);
	if (unlikely(dg->sharing || dg->devset.member) && !dg->ended && group->state != KBR_GROUP_DEAD) {
		kbr_group_settle_locked(group);
		if (dg->devset.member)
			kbr_mixed_devices_give(dg, &round);
		follow = dg->devset.member || (group->kind == KBR_GROUP_DEVICE && !kbr_topic_gone(dg->topic));
		dg->sharing = dg->devset.member;
		for (i = 0; i < dg->count; i++) {
			if (follow)
				kbr_mixed_devices_follow(dg, i, &round);
			dg->sharing |= dg->parts[i]->share != KBR_DEVSET_OURS;
		}
	}
	kbr_group_unlock(group);
	if (round.changed && !dg->ended)
		kbr_devgroup_balance(dg);
	mutex_unlock(&dg->lock);
	dg->share_ms = !round.again ? 0 :
		       clamp(2 * dg->share_ms, KBR_MIXED_AGAIN_MIN_MS, KBR_MIXED_AGAIN_MAX_MS);
	return dg->share_ms;
}
