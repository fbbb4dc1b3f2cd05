// SPDX-License-Identifier: GPL-2.0-only
/*
 * Asks coordinators how far their groups have come in a topic; see positions.h.
 *
 * KBR_SHARE_OP_POSITIONS has no arguments. For each partition that the coordinator knows, the response has the position
 * (s64, 0 if there is none), and the epoch (s32) and start (s64) of its struct kbr_share_origin.
 */
#include <linux/slab.h>

#include "broker/partition_read.h"
#include "codec/kafka_error.h"
#include "control/config_set.h"
#include "groups/group_lead.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"
#include "share/positions.h"
#include "share/queue.h"

#define KBR_POSITION_BYTES	20

/* ---- at the coordinator ---- */

static void kbr_positions_put(struct kbr_group *group, const struct kbr_topic *topic, s32 partition,
			      struct kbr_wire_writer *w)
{
	const struct kbr_str name = { .at = topic->name, .len = strlen(topic->name) };
	const struct kbr_share_entry *entry = NULL;
	struct kbr_group_offset committed;
	struct kbr_share_summary sum;

	if (!kbr_share_group_check_locked(group))
		entry = kbr_share_entry_find(group, topic->id, partition);
	if (!entry || kbr_share_state_check(&entry->value.state, &sum))
		sum = (struct kbr_share_summary) { .origin.epoch = -1 };
	if (!group->share && kbr_group_offset_locked(group, &name, partition, &committed)) {
		sum.start = committed.offset;
		sum.origin.epoch = committed.next_epoch - 1;
		sum.origin.start = committed.offset;
	}
	kbr_put_s64(w, sum.start);
	kbr_put_s32(w, sum.origin.epoch);
	kbr_put_s64(w, sum.origin.start);
}

int kbr_share_serve_positions(struct kbr_share_served *call)
{
	struct kbr_topic *topic = kbr_topic_unless_condemned(kbr_topic_lookup_id(call->broker, call->topic_id));
	struct kbr_group *group;
	s16 code;
	u32 i;

	if (!topic)
		return -ENOENT;
	group = kbr_group_find(call->broker, &call->group, false, &code);
	if (group) {
		kbr_group_lock(group);
		for (i = 0; i < kbr_topic_partitions(topic); i++)
			kbr_positions_put(group, topic, i, call->answer);
		/* A share group's states in memory may be ahead of the disk, so the response waits for it. */
		if (group->share)
			code = kbr_share_log_finish_locked(group, 0, call->wait);
		if (!code && group->share && !kbr_share_entry_find(group, topic->id, 0))
			code = KBR_KAFKA_GROUP_ID_NOT_FOUND;
		kbr_group_unlock(group);
		kbr_group_put(group);
	}
	kbr_topic_put(topic);
	return code == KBR_KAFKA_GROUP_ID_NOT_FOUND ? -ENOENT : code ? -EAGAIN : 0;
}

/* ---- at the leader ---- */

static int kbr_positions_send(struct kbr_positions *positions, struct kbr_topic *topic,
			      struct kbr_str group)
{
	struct kbr_share_call *call;
	s32 id;

	if (positions->count == ARRAY_SIZE(positions->call))
		return -E2BIG;
	call = kbr_share_call_new(KBR_SHARE_OP_POSITIONS, &group, topic->id);
	if (!call)
		return -ENOMEM;
	positions->call[positions->count++] = call;
	return kbr_groups_coordinator(topic->broker, &group, &id) ?: kbr_share_call_send(topic->broker, id, call);
}

int kbr_positions_probe(struct kbr_topic *topic, const struct kbr_str *group)
{
	struct kbr_positions positions = {};
	int err = kbr_positions_send(&positions, topic, *group) ? -EAGAIN :
		  kbr_share_call_wait(positions.call[0]);

	kbr_positions_drop(&positions);
	return err;
}

int kbr_positions_ask(struct kbr_positions *positions, struct kbr_topic *topic)
{
	char *names, *rest;
	unsigned int i;
	int err;

	kbr_positions_drop(positions);
	down_read(&topic->broker->topics_sem);
	names = kstrdup(kbr_config_set_get(&topic->config_set, KBR_HOLD_GROUPS), GFP_KERNEL);
	up_read(&topic->broker->topics_sem);
	err = names && *names ? 0 : -ENOENT;
	for (rest = names; !err && rest;) {
		const char *name = strsep(&rest, ",");

		err = kbr_positions_send(positions, topic, (struct kbr_str) { name, strlen(name) });
	}
	kfree(names);
	for (i = 0; !err && i < positions->count; i++)
		err = kbr_share_call_wait(positions->call[i]);
	return err;
}

s64 kbr_share_common_end(struct kbr_partition *part, const struct kbr_share_origin *origin)
{
	s64 log_end = kbr_log_end(&part->log), end = -1;
	s32 found = -1;

	if (origin->epoch < 0)
		return log_end;
	kbr_partition_epoch_end(part, origin->epoch, &found, &end);
	return found == origin->epoch ? end : min(end < 0 ? log_end : end, origin->start);
}

s64 kbr_positions_finished(const struct kbr_positions *positions, struct kbr_partition *part)
{
	size_t at = part->index * KBR_POSITION_BYTES;
	struct kbr_share_origin origin;
	s64 finished = S64_MAX, offset;
	struct kbr_wire_reader r;
	unsigned int i;

	for (i = 0; i < positions->count; i++) {
		if (kbr_wire_reader_left(&positions->call[i]->answer) < at + KBR_POSITION_BYTES)
			return 0;
		kbr_wire_reader_init(&r, positions->call[i]->buf + at, KBR_POSITION_BYTES, false);
		offset = kbr_get_s64(&r);
		origin.epoch = kbr_get_s32(&r);
		origin.start = kbr_get_s64(&r);
		/* If the log was cut, only the records before the cut are finished. */
		finished = min3(finished, offset, kbr_share_common_end(part, &origin));
	}
	return finished;
}

void kbr_positions_drop(struct kbr_positions *positions)
{
	while (positions->count)
		kbr_share_call_put(positions->call[--positions->count]);
}
