// SPDX-License-Identifier: GPL-2.0-only
/* Positions that wait for the end of a device transaction; see devgroup_pending.h. */
#include <linux/minmax.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "codec/kafka_error.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_pending.h"
#include "groups/group_offsets.h"

struct kbr_str kbr_devgroup_name(const struct kbr_devgroup *dg)
{
	if (!dg->local)
		return kbr_group_name(dg->group);
	return (struct kbr_str) { .at = dg->local->group, .len = strlen(dg->local->group) };
}

void kbr_devgroup_pending_put(struct kbr_wire_writer *w, const struct kbr_devgroup_spans *spans,
			      s32 epoch, const struct kbr_group_producer *producer)
{
	const struct kbr_str name = kbr_devgroup_name(spans->dg);
	unsigned int i;

	kbr_put_str(w, &name);
	kbr_put_uuid(w, spans->dg->topic->id);
	kbr_put_s32(w, epoch);
	kbr_put_s64(w, producer->id);
	kbr_put_s16(w, producer->epoch);
	kbr_put_s64(w, producer->guard);
	kbr_put_count(w, spans->count);
	for (i = 0; i < spans->count; i++) {
		kbr_put_s32(w, spans->at[i].sp->part->index);
		kbr_put_s64(w, spans->at[i].grant);
		kbr_put_s64(w, spans->at[i].from);
		kbr_put_s64(w, spans->at[i].to);
	}
}

/* Is an offset of @sp part of a transaction that has not ended? The group is locked. */
static bool kbr_pending_is_unstable(const struct kbr_devgroup_part *sp)
{
	const char *name = sp->dg->topic->name;
	const struct kbr_str topic = { .at = name, .len = strlen(name) };

	return kbr_group_txn_unstable_locked(sp->dg->group, &topic, sp->part->index);
}

bool kbr_devgroup_pending_follow(struct kbr_devgroup *dg)
{
	bool waits = false;
	unsigned int i;

	lockdep_assert_held(&dg->commit_lock);
	if (likely(!dg->has_pending))
		return false;
	mutex_lock(&dg->lock);
	kbr_group_lock(dg->group);
	kbr_group_settle_locked(dg->group);
	for (i = 0; i < dg->count && !dg->ended; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (!sp->pending)
			continue;
		if (kbr_pending_is_unstable(sp)) {
			waits = true;
			continue;
		}
		sp->pending = 0;
		sp->stored = kbr_devgroup_part_committed(sp);
		/*
		 * An owner that reads has counted its committed records already. Without members,
		 * an administrator may have reset the offset, and the log is right.
		 */
		if (sp->stored > READ_ONCE(sp->counted) || !dg->members_count)
			WRITE_ONCE(sp->counted, sp->stored);
		else if (sp->stored < READ_ONCE(sp->counted))
			kbr_devgroup_part_dirty(sp);
	}
	kbr_group_unlock(dg->group);
	dg->has_pending = waits;
	if (!dg->ended)
		kbr_devgroup_settle(dg);
	mutex_unlock(&dg->lock);
	return waits;
}

/* Read the next partition of a request into @offset, and mark it as pending. false refuses it. */
static bool kbr_pending_admit_locked(struct kbr_devgroup *dg, s32 node, struct kbr_wire_reader *r,
				     bool repeated, struct kbr_group_offset *offset)
{
	u32 index = kbr_get_s32(r);
	struct kbr_devgroup_part *sp = index < dg->count ? dg->parts[index] : NULL;
	u64 grant = kbr_get_s64(r);
	s64 from = kbr_get_s64(r), to = kbr_get_s64(r);
	bool newest;

	if (!sp || !sp->owner || sp->owner->away || sp->grant != grant || to <= max(from, 0LL) ||
	    (dg->lead && kbr_devgroup_node_id(sp->owner) != node))
		return false;
	/* The first request, which only got its guard, may have left its own mark. */
	newest = sp->pending ? from >= sp->pending || (repeated && to == sp->pending) :
			       !kbr_pending_is_unstable(sp);
	newest &= from >= max(READ_ONCE(sp->counted), kbr_devgroup_part_committed(sp));
	/* A refused sender gives the partition up, and the log then decides the position too. */
	sp->pending = max(sp->pending, to);
	dg->has_pending = true;
	if (!newest)
		return false;
	WRITE_ONCE(sp->counted, from);
	sp->lasting = true;
	kbr_devgroup_offset_init(offset, sp, to);
	return true;
}

static s16 kbr_pending_append(struct kbr_devgroup *dg, s32 node, struct kbr_wire_reader *r,
			      struct kbr_group_producer *producer, struct kbr_group_wait *wait)
{
	s32 count = kbr_get_count(r), i;
	struct kbr_group_offset *offsets;
	s16 code = 0;

	if (count <= 0 || count > READ_ONCE(dg->count) || producer->id < 0 || producer->epoch < 0)
		return KBR_KAFKA_INVALID_REQUEST;
	offsets = kvcalloc(count, sizeof(*offsets), GFP_KERNEL);
	if (!offsets)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	mutex_lock(&dg->commit_lock);
	/* Positions that were counted before the transaction go first. */
	kbr_devgroup_append(dg);
	mutex_lock(&dg->lock);
	kbr_group_lock(dg->group);
	for (i = 0; i < count && !code; i++)
		if (dg->ended ||
		    !kbr_pending_admit_locked(dg, node, r, producer->guard, &offsets[i]))
			code = KBR_KAFKA_ILLEGAL_GENERATION;
	kbr_group_unlock(dg->group);
	mutex_unlock(&dg->lock);
	if (!code)
		kbr_group_commit_txn(dg->group, NULL, producer, offsets, count, kbr_clock_now_ms(),
				     wait);
	for (i = 0; i < count && !code; i++)
		code = wait->err == -ENOTCONN ? KBR_KAFKA_INVALID_TXN_STATE : offsets[i].code;
	/* This unmarks the positions that were not appended. The commit work does the rest. */
	if (kbr_devgroup_pending_follow(dg) || kbr_devgroup_unwritten(dg))
		kbr_devgroup_linger(dg, 0);
	mutex_unlock(&dg->commit_lock);
	kvfree(offsets);
	return code;
}

s16 kbr_devgroup_pending_store(struct kbr_broker *broker, s32 from, struct kbr_wire_reader *r,
			       u64 *guard, struct kbr_group_wait *wait)
{
	const struct kbr_str name = kbr_get_string(r);
	struct kbr_group_producer producer = { };
	struct kbr_group *group;
	struct kbr_devgroup *dg;
	u8 topic_id[16];
	s32 epoch;
	s16 code;

	kbr_get_uuid(r, topic_id);
	epoch = kbr_get_s32(r);
	producer.id = kbr_get_s64(r);
	producer.epoch = kbr_get_s16(r);
	producer.guard = kbr_get_s64(r);
	*guard = 0;
	group = kbr_group_find_for(broker, &name, false, KBR_HOLDER_NONE, &code);
	if (!group)
		return code;
	kbr_group_lock(group);
	dg = kbr_devgroup_find_id_locked(group, topic_id);
	kbr_group_unlock(group);
	/* A guard is valid only for the coordinator that has issued it. */
	if (!dg || (dg->lead && dg->lead->epoch != epoch))
		code = KBR_KAFKA_NOT_COORDINATOR;
	else
		code = kbr_pending_append(dg, from, r, &producer, wait);
	if (wait->err == -ENOTCONN)
		*guard = producer.guard;
	if (dg)
		kbr_devgroup_put(dg);
	kbr_group_put(group);
	return code;
}
