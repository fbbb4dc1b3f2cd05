// SPDX-License-Identifier: GPL-2.0-only
/*
 * A log that has lost its end uses those offsets again, in a new leader epoch. A group that had
 * read the lost records must go on where that epoch begins, or it would skip the new ones.
 *
 * So a commit stores the "next epoch": the one after that of the record before its offset. The
 * offset is valid up to where this or a later epoch begins. Each lookup compares the two, so that
 * nothing has to be written before producers return.
 *
 * The epoch comes from the coordinator's own replica, because some clients send outdated ones. A
 * commit without it is lowered only by a rescue, whose epochs are far above all earlier ones.
 */
#include "broker/cluster.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "broker/replica_defer.h"
#include "codec/hold.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_offsets.h"
#include "groups/group_truncation.h"
#include "groups/group_txn.h"

u32 kbr_group_next_epoch(const struct kbr_group *group, struct kbr_partition *part, s64 offset)
{
	s32 epoch;

	/* A mirror fetches the same records again. */
	if (READ_ONCE(part->topic->config.mirror))
		return 0;
	epoch = kbr_replica_read_epoch(part, offset);
	/* The present epoch may be outdated here, but that only makes a hold keep more. */
	if (epoch < 0 && kbr_group_is_hold(&group->name))
		epoch = kbr_partition_leader_epoch(part);
	return epoch + 1U;
}

/* Where the epochs from @epoch on begin in @part; S64_MAX if this broker cannot tell */
static s64 kbr_group_epoch_start(struct kbr_partition *part, s64 epoch)
{
	s64 hw = kbr_partition_hw(part), end;
	bool leads = kbr_partition_state(part) == KBR_PARTITION_LEADER;
	s32 found;

	if (!epoch || epoch > kbr_partition_leader_epoch(part) ||
	    kbr_partition_epoch_end(part, epoch - 1, &found, &end) || end < 0)
		return S64_MAX;
	/* Another replica may have the records that a follower or a failed log lacks. */
	return end < hw || (leads && !part->replicas) ||
	       (leads && epoch <= READ_ONCE(part->replicas->state.unclean_epoch)) ? end : S64_MAX;
}

/* If @part was rescued since @entry was committed, an epoch that the rescue has skipped; else 0 */
static s64 kbr_group_rescue_epoch(struct kbr_group *group, const struct kbr_group_entry *entry,
				  struct kbr_partition *part)
{
	s64 then, now = kbr_partition_leader_epoch(part);

	if (likely(now < KBR_RESCUE_EPOCHS) || !part->replicas || group->state == KBR_GROUP_DEAD)
		return 0;
	then = kbr_partition_epoch_at(kbr_group_log_part(group), entry->record);
	/* A rescue raises the epochs of all partitions, so also that of the group's log. */
	now = min_t(s64, now, kbr_partition_leader_epoch(kbr_group_log_part(group)));
	return then < 0 || now - then < KBR_RESCUE_EPOCHS ? 0 : then + KBR_RESCUE_EPOCHS;
}

/* Where that rescue has cut @part, or S64_MAX */
static s64 kbr_group_rescued_end(struct kbr_group *group, const struct kbr_group_entry *entry,
				 struct kbr_partition *part)
{
	s64 epoch = kbr_group_rescue_epoch(group, entry, part);

	if (!epoch)
		return S64_MAX;
	return min(kbr_group_epoch_start(part, epoch), READ_ONCE(part->replicas->rescued_end));
}

bool kbr_group_unsettled_locked(struct kbr_group *group, const struct kbr_str *name, s32 partition)
{
	const struct kbr_group_entry *entry = kbr_group_entry_find(group, name, partition);
	struct kbr_broker *broker = group->groups->broker;
	struct kbr_topic *topic = entry ? kbr_topic_lookup(broker, entry->topic->text) : NULL;
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, partition) : NULL;
	bool waits = part && kbr_group_rescue_epoch(group, entry, part) &&
		     !kbr_replica_leads(part) &&
		     kbr_group_rescued_end(group, entry, part) == S64_MAX;

	kbr_topic_put(topic);
	return waits;
}

bool kbr_group_unstable_locked(struct kbr_group *group, const struct kbr_str *name, s32 partition)
{
	return kbr_group_unsettled_locked(group, name, partition) ||
	       kbr_group_txn_unstable_locked(group, name, partition);
}

s64 kbr_group_entry_offset_locked(struct kbr_group *group, const struct kbr_group_entry *entry)
{
	struct kbr_topic *topic = kbr_topic_lookup(group->groups->broker, entry->topic->text);
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, entry->partition) : NULL;
	s64 offset = entry->offset;

	lockdep_assert_held(&group->lock);
	if (part && !READ_ONCE(topic->condemned))
		offset = min3(offset, kbr_group_epoch_start(part, entry->next_epoch),
			      kbr_group_rescued_end(group, entry, part));
	kbr_topic_put(topic);
	return offset;
}
