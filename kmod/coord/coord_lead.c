// SPDX-License-Identifier: GPL-2.0-only
/*
 * A broker of a cluster coordinates the objects in the partitions that it leads. A new leader loads the partition once
 * its high watermark covers all that earlier leaders have committed. When the broker is no longer the leader, the
 * coordinator drops the objects and sends waiting clients to the new one.
 */
#include "broker/broker.h"
#include "broker/partition.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "codec/kafka_error.h"
#include "coord/coord.h"
#include "coord/coord_lead.h"
#include "coord/coord_load.h"

/* Shortest and longest delay before a new leader retries a partition that it could not load yet */
#define KBR_COORD_AGAIN_MIN_MS	20U
#define KBR_COORD_AGAIN_MAX_MS	1000U

/* Return the leader epoch in which this broker leads @part, or -1 if it is not the leader. */
static s32 kbr_coord_leads(struct kbr_partition *part)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;

	if (!kbr_replica_get(part, &state, &role) || role != KBROKER_REPLICA_ROLE_LEADER)
		return -1;
	return state.leader_epoch;
}

bool kbr_coord_is_here(struct kbr_coord *coord, u32 index)
{
	/* pairs with the release in kbr_coord_take() */
	return smp_load_acquire(&coord->parts[index].where) == KBR_COORD_HERE;
}

s16 kbr_coord_check_here(struct kbr_coord *coord, u32 index)
{
	if (kbr_coord_stopped(coord))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	/* pairs with the release in kbr_coord_take() */
	switch (smp_load_acquire(&coord->parts[index].where)) {
	case KBR_COORD_HERE:
		return 0;
	case KBR_COORD_COMING:
		return KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	default:
		return KBR_KAFKA_NOT_COORDINATOR;
	}
}

bool kbr_coord_is_taking_over(struct kbr_coord *coord)
{
	struct kbr_topic *topic = kbr_coord_get_topic(coord);
	bool some = false;
	u32 i;

	/* Skip partitions that are unreadable or lack replicas: they stay COMING, and must not block the others. */
	for (i = 0; topic && !some && i < coord->partitions; i++)
		some = READ_ONCE(coord->parts[i].where) == KBR_COORD_COMING && !READ_ONCE(coord->parts[i].err) &&
		       kbr_replica_can_commit(kbr_topic_partition(topic, i));
	kbr_topic_put(topic);
	return some;
}

/* Load partition @index, which this broker leads in @epoch. Return false to retry later. */
static bool kbr_coord_take(struct kbr_coord *coord, u32 index, s32 epoch)
{
	struct kbr_partition *part = kbr_topic_partition(coord->topic, index);

	/* The previous leader may have committed records above this leader's high watermark, so wait for it. */
	if (kbr_partition_state(part) != KBR_PARTITION_LEADER ||
	    kbr_partition_hw(part) < kbr_replica_epoch_start(part))
		return false;
	if (kbr_coord_load_one(coord, index) || kbr_coord_leads(part) != epoch)
		return false;
	coord->ops->loaded(coord, index, index + 1);
	/* The release publishes the loaded objects to callers that see HERE. */
	smp_store_release(&coord->parts[index].where, KBR_COORD_HERE);
	wake_up_all(&coord->wait);
	return true;
}

/* Load or drop partition @index if its leadership has changed. Return false to retry later. */
static bool kbr_coord_move(struct kbr_coord *coord, u32 index)
{
	s32 epoch = kbr_coord_leads(kbr_topic_partition(coord->topic, index));
	struct kbr_coord_part *part = &coord->parts[index];

	if (part->epoch == epoch && part->where != KBR_COORD_COMING)
		return true;
	WRITE_ONCE(part->where, epoch < 0 ? KBR_COORD_AWAY : KBR_COORD_COMING);
	/* Drop the objects of the previous leadership, or of an incomplete load. */
	coord->ops->forget(coord, index);
	/* Set the epoch after the drop: a transaction of the old leadership must not write a marker with it. */
	WRITE_ONCE(part->epoch, epoch);
	return epoch < 0 || kbr_coord_take(coord, index, epoch);
}

void kbr_coord_move_work(struct work_struct *work)
{
	struct kbr_coord *coord = container_of(to_delayed_work(work), struct kbr_coord, move);
	bool again = false;
	u32 i;

	for (i = 0; i < coord->partitions && !kbr_coord_stopped(coord); i++)
		again |= !kbr_coord_move(coord, i);
	if (!again || kbr_coord_stopped(coord))
		return;
	queue_delayed_work(coord->wq, &coord->move, msecs_to_jiffies(coord->again_ms));
	coord->again_ms = min(2 * coord->again_ms, KBR_COORD_AGAIN_MAX_MS);
}

void kbr_coord_move_now(struct kbr_coord *coord)
{
	WRITE_ONCE(coord->again_ms, KBR_COORD_AGAIN_MIN_MS);
	mod_delayed_work(coord->wq, &coord->move, 0);
}

void kbr_coord_moved(struct kbr_coord *coord, const struct kbr_partition *part)
{
	if (strcmp(part->topic->name, coord->ops->topic))
		return;
	/* The daemon completes a topic before it sends its partitions, unless that has failed. */
	if (unlikely(READ_ONCE(coord->state) == KBR_COORD_MAKING) && !READ_ONCE(coord->err))
		kbr_coord_topic_told(coord, coord->ops->topic, 0);
	/* Changes before READY can be ignored, because the load checks all partitions when it sets READY. */
	if (smp_load_acquire(&coord->state) == KBR_COORD_READY)
		kbr_coord_move_now(coord);
}

int kbr_coord_leadership(struct kbr_coord *coord, u32 index, s32 *id, s32 *epoch)
{
	struct kbr_topic *topic = kbr_coord_get_topic(coord);
	struct kbr_replica_state state;
	bool known, full;

	if (!topic)
		return -EAGAIN;
	known = kbr_replica_get(kbr_topic_partition(topic, index), &state, NULL);
	full = !known && READ_ONCE(kbr_topic_partition(topic, index)->error) == -ENOSPC;
	kbr_topic_put(topic);
	if (!known || state.leader < 0)
		return full ? -ENOSPC : -EAGAIN;
	*id = state.leader;
	*epoch = state.leader_epoch;
	return 0;
}
