// SPDX-License-Identifier: GPL-2.0-only
/*
 * A group's coordinator is the leader of the partition of __consumer_offsets that the group's name hashes to
 * (coord/coord_lead.c).
 */
#include "broker/cluster.h"
#include "coord/coord_lead.h"
#include "groups/group_internal.h"
#include "groups/group_lead.h"

/* At most this many groups are removed from the table per acquisition of its lock. */
#define KBR_GROUPS_FORGET_MAX	32

s16 kbr_groups_check_here(struct kbr_groups *groups, const struct kbr_str *name)
{
	return kbr_coord_check_here(&groups->coord,
				    kbr_group_partition(name, groups->coord.partitions));
}

/* Move a batch of partition @index's groups from the table to @gone, and return their number. */
static unsigned int kbr_groups_take_out(struct kbr_groups *groups, u32 index,
					struct kbr_group *gone[KBR_GROUPS_FORGET_MAX])
{
	struct rb_node *node, *next;
	struct kbr_group *group;
	unsigned int count = 0;

	down_write(&groups->coord.lock);
	for (node = rb_first(&groups->tree); node && count < KBR_GROUPS_FORGET_MAX; node = next) {
		next = rb_next(node);
		group = rb_entry(node, struct kbr_group, node);
		if (group->partition != index)
			continue;
		rb_erase(node, &groups->tree);
		groups->count--;
		gone[count++] = group;
	}
	up_write(&groups->coord.lock);
	return count;
}

void kbr_groups_forget(struct kbr_coord *coord, u32 index)
{
	struct kbr_groups *groups = container_of(coord, struct kbr_groups, coord);
	struct kbr_group *gone[KBR_GROUPS_FORGET_MAX];
	unsigned int count, i;

	do {
		count = kbr_groups_take_out(groups, index, gone);
		for (i = 0; i < count; i++)
			kbr_group_end(gone[i], KBR_KAFKA_NOT_COORDINATOR);
		cond_resched();
	} while (count == KBR_GROUPS_FORGET_MAX);
}

bool kbr_groups_concerns(const struct kbr_partition *part)
{
	return kbr_groups_of(part->topic->broker) &&
	       !strcmp(part->topic->name, KBR_OFFSETS_TOPIC);
}

void kbr_groups_moved(struct kbr_partition *part)
{
	if (kbr_groups_concerns(part))
		kbr_coord_moved(&part->topic->broker->groups->coord, part);
}

s32 kbr_groups_partition(struct kbr_broker *broker, const struct kbr_str *name)
{
	return kbr_group_partition(name, broker->groups->coord.partitions);
}

bool kbr_groups_is_offline(struct kbr_broker *broker, const struct kbr_str *name)
{
	return !kbr_cluster_is_member(broker) && !kbr_groups_ready(broker, false) &&
	       READ_ONCE(broker->groups->coord.parts[kbr_groups_partition(broker, name)].err);
}

int kbr_groups_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id)
{
	int err = kbr_groups_ready(broker, false);
	s32 epoch;

	*id = READ_ONCE(broker->id);
	if (err || !kbr_cluster_is_member(broker))
		return err;
	return kbr_groups_leadership(broker, name, id, &epoch);
}

int kbr_groups_leadership(struct kbr_broker *broker, const struct kbr_str *name, s32 *id,
			  s32 *epoch)
{
	struct kbr_coord *coord;

	if (kbr_groups_ready(broker, false))
		return -EAGAIN;
	coord = &broker->groups->coord;
	return kbr_coord_leadership(coord, kbr_group_partition(name, coord->partitions), id, epoch);
}
