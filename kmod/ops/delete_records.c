// SPDX-License-Identifier: GPL-2.0-only
/*
 * Deletes the oldest records of a partition (KIP-107). The leader does it, and
 * followers learn the new log start from it. In a cluster any broker accepts
 * the request and forwards it to the leader as a DeleteRecords request.
 */
#include <linux/delay.h>
#include <linux/jiffies.h>
#include <linux/slab.h>
#include <linux/srcu.h>
#include <linux/kbroker_netlink.h>

#include "base/error.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/topic.h"
#include "codec/kafka_error.h"
#include "codec/proto/proto.h"
#include "control/op.h"
#include "ops/delete_records.h"
#include "ops/topic_ops.h"
#include "ops/retention.h"
#include "remote/call.h"

/* Timeout for connecting and sending a request to the other broker, ms */
#define KBR_DELETE_CONNECT_MS	1000
/* Timeout for the leader's disk and for finding a leader, and the pause between retries, ms */
#define KBR_DELETE_MS		30000
#define KBR_DELETE_AGAIN_MS	100
/*
 * The leader waits for its followers until this many ms after the request. The wait holds up the
 * ordered queue, and so the removal of a dead follower from the in-sync set.
 */
#define KBR_DELETE_FOLLOW_MS	1000
/* The first DeleteRecords version that can carry the topic id */
#define KBR_DELETE_VERSION	2

/**
 * struct kbr_delete_task - the operation that deletes the records of one partition
 * @task: runs on the ordered queue only if this broker leads, so that two brokers cannot wait for each other's queue
 * @topic: the topic's name
 * @id: the topic's UUID, to detect a recreated topic
 * @partition: the partition's index
 * @offset: the new log start offset; -1: the high watermark
 * @until: the end of the wait for the followers, in jiffies
 */
struct kbr_delete_task {
	struct kbr_task task;
	char topic[KBR_TOPIC_NAME_MAX + 1];
	u8 id[16];
	u32 partition;
	s64 offset;
	unsigned long until;
};

static struct kbr_delete_task *kbr_delete_task_of(struct kbr_task *task)
{
	return container_of(task, struct kbr_delete_task, task);
}

static void kbr_delete_task_free(struct kbr_task *task)
{
	kfree(kbr_delete_task_of(task));
}

/* Has the log of @part failed, while another replica is in sync and can take over? */
static bool kbr_delete_has_successor(struct kbr_partition *part)
{
	struct kbr_replica_state state;

	return !kbr_partition_serves(part) && kbr_replica_get(part, &state, NULL) &&
	       state.isr.count > kbr_id_set_has(&state.isr, READ_ONCE(part->topic->broker->id));
}

bool kbr_topic_deletes_elsewhere(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replica_state state;

	if (!kbr_cluster_is_member(broker))
		return false;
	/* Damaged records are given up here only if no other replica can lead. */
	return kbr_partition_check_leader(part) || kbr_delete_has_successor(part) ||
	       (kbr_replica_get(part, &state, NULL) && state.leader >= 0 &&
		state.leader != READ_ONCE(broker->id));
}

/* ---- at the leader ---- */

static int kbr_delete_check_here(struct kbr_partition *part, s64 offset, s64 hw,
				 struct kbr_refusal *why)
{
	if (kbr_partition_check_leader(part) || kbr_topic_deletes_elsewhere(part))
		return kbr_refuse(why, -EREMOTE, 0, "this broker no longer leads %s-%u; try again",
				  part->topic->name, part->index);
	if (offset <= hw || !kbr_partition_opened(part))
		return 0;
	return kbr_refuse(why, -ERANGE, 0,
			  "offset %lld is above the high watermark of %s-%u, which is %lld",
			  (long long)offset, part->topic->name, part->index, (long long)hw);
}

/* Is @part synced and committed up to @end? A repair may have truncated the log below @end. */
static bool kbr_delete_is_synced(const struct kbr_partition *part, s64 end)
{
	s64 hw = min(end, kbr_partition_synced_hw(part));

	return kbr_log_synced(&part->log) >= min(end, kbr_log_end(&part->log)) &&
	       kbr_partition_hw(part) >= hw;
}

/* Sync the log and wait: segments are removed only once they, and the log up to the producer snapshot, are synced. */
static void kbr_delete_sync(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 end = kbr_log_end(&part->log);
	int idx;

	if (kbr_delete_is_synced(part, end))
		return;
	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic) && kbr_partition_serves(part))
		kbr_log_request_sync(&part->log, 1);
	srcu_read_unlock(&broker->io, idx);
	/* Give up if the broker stops: its final sync comes only after this operation. */
	wait_event_timeout(part->wait, kbr_delete_is_synced(part, end) ||
			   kbr_topic_gone(part->topic) || !kbr_partition_serves(part),
			   msecs_to_jiffies(KBR_DELETE_MS));
}

/* Remove the segment files before the operation ends, because a full disk may be the reason for the request. */
static void kbr_delete_files(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	int idx = srcu_read_lock(&broker->io);

	/*
	 * A failure is logged, and upkeep retries. With the time 0 no record counts as expired, so only the requested
	 * records are removed.
	 */
	if (kbr_partition_opened(part) &&
	    (kbr_partition_serves(part) || kbr_log_awaits_replay(&part->log))) {
		kbr_retention_apply(part, 0, true);
		/* The file system frees the space once the removal is synced, and the checkpoint may need it. */
		kbr_dir_sync(broker->dir, part->log.name);
		kbr_log_checkpoint(&part->log);
	}
	srcu_read_unlock(&broker->io, idx);
}

static int kbr_delete_here(struct kbr_partition *part, s64 offset, struct kbr_refusal *why)
{
	struct kbr_broker *broker = part->topic->broker;
	s64 hw = kbr_partition_hw(part);
	int err;

	/* The request may cover records whose writer did not wait for their sync. */
	if ((offset < 0 || offset > hw) && kbr_partition_synced_hw(part) > hw)
		kbr_delete_sync(part);
	err = kbr_delete_check_here(part, offset, kbr_partition_hw(part), why);
	if (!err)
		err = kbr_partition_delete_records(part, offset);
	if (err)
		return err;
	kbr_delete_sync(part);
	kbr_delete_files(part);
	kbr_partition_raise(part);
	/* Save the log start before reporting success, so that the records stay deleted after a crash. */
	err = kbr_broker_save_starts(broker);
	if (err == -ENOSPC) {
		/* The removed segments keep their space until their deferred close has run. */
		msleep(KBR_DELETE_AGAIN_MS);
		err = kbr_broker_save_starts(broker);
	}
	if (err == -ENOSPC && kbr_reserve_spend(broker))
		err = kbr_broker_save_starts(broker);
	if (err)
		return kbr_refuse(why, err, 0,
				  "%s-%u begins at offset %lld now, but this could not be saved: after a crash it may begin earlier",
				  part->topic->name, part->index,
				  (long long)kbr_log_floor(&part->log));
	/* If the sync has failed, the next leader may never learn of the new start. */
	if (kbr_topic_deletes_elsewhere(part))
		return kbr_refuse(why, offset < 0 ? -ETIMEDOUT : -EREMOTE, 0,
				  "%s-%u lost its leader during the request; check its log start offset",
				  part->topic->name, part->index);
	return 0;
}

/* Has an in-sync follower yet to save the log start? After a crash it would serve the records. */
static bool kbr_delete_is_pending(struct kbr_partition *part)
{
	struct kbr_replicas *reps = part->replicas;
	bool pending = false;
	unsigned int i;

	if (!reps || kbr_topic_gone(part->topic))
		return false;
	spin_lock(&reps->lock);
	for (i = 0; i < reps->followers; i++)
		pending |= kbr_id_set_has(&reps->state.isr, reps->progress[i].id) &&
			   reps->progress[i].start < kbr_log_floor(&part->log);
	spin_unlock(&reps->lock);
	return pending;
}

/* ---- at another broker ---- */

static void kbr_delete_put_request(struct kbr_wire_writer *w, const struct kbr_partition *part,
				   s64 offset)
{
	kbr_put_count(w, 1);
	kbr_put_string(w, part->topic->name);
	kbr_put_count(w, 1);
	kbr_put_s32(w, (s32)part->index);
	kbr_put_s64(w, offset);
	kbr_put_uvarint(w, 1);
	kbr_put_identity(w, part->topic->id, -1);
	kbr_put_tags(w);
	kbr_put_s32(w, KBR_DELETE_MS);
	kbr_put_tags(w);
}

/* Return the error code of the only partition in a validated DeleteRecords response. */
static s16 kbr_delete_get_code(struct kbr_wire_reader *r)
{
	kbr_get_s32(r);		/* throttle_time_ms */
	if (kbr_get_count(r) != 1)
		return KBR_KAFKA_UNKNOWN;
	kbr_get_string(r);
	if (kbr_get_count(r) != 1)
		return KBR_KAFKA_UNKNOWN;
	kbr_get_s32(r);		/* partition_index */
	kbr_get_s64(r);		/* low_watermark */
	return kbr_get_s16(r);
}

/* Send one request to @peer. Return: 0 with its error code in *@code, or an error of kbr_call_wait(). */
static int kbr_delete_ask(struct kbr_partition *part, s32 peer, s64 offset, s16 *code)
{
	struct kbr_call *call = kbr_call_new(peer, KBR_API_DELETE_RECORDS, KBR_DELETE_VERSION);
	struct kbr_wire_reader r;
	int err;

	if (!call)
		return -ENOMEM;
	kbr_delete_put_request(&call->body, part, offset);
	err = kbr_call_wait(part->topic->broker, call, KBR_DELETE_CONNECT_MS, KBR_DELETE_MS);
	if (!err) {
		kbr_wire_reader_init(&r, call->answer, call->len, call->body.flexible);
		if (kbr_message_check(&r, kbr_api_find(KBR_API_DELETE_RECORDS)->response,
				      KBR_DELETE_VERSION))
			err = -EPROTO;
		else
			*code = kbr_delete_get_code(&r);
	}
	kbr_call_put(call);
	return err;
}

/* This broker has become the leader meanwhile: start the deletion again as a local operation, and wait for it. */
static int kbr_delete_after_all(struct kbr_partition *part, s64 offset, struct kbr_refusal *why)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_op *op;
	u32 id;
	int err;

	err = kbr_topic_delete_records(broker, part->topic->name, part->index, offset, &id, why);
	op = err ? NULL : kbr_op_lookup(broker->knet, id);
	if (!op)
		return err;
	err = kbr_op_wait(op, KBR_DELETE_MS);
	if (err)
		*why = op->why;
	kbr_op_put(op);
	return err;
}

/* Convert the outcome of the request to @peer. Return: 0; -EAGAIN retry, perhaps with a new leader; -errno. */
static int kbr_delete_asked(const struct kbr_partition *part, s32 peer, s64 offset, int err, s16 code,
			    struct kbr_refusal *why)
{
	const char *topic = part->topic->name;
	/* A deletion up to the high watermark is not idempotent: a retry could delete newer records. */
	bool perhaps = offset < 0 && (err == -ECONNRESET || err == -ETIMEDOUT ||
				      code == KBR_KAFKA_TIMED_OUT);

	if (perhaps)
		return kbr_refuse(why, -ECONNRESET, 0,
				  "broker %d, the leader of %s-%u, did not confirm the deletion; check the log start offset",
				  peer, topic, part->index);
	if (code == KBR_KAFKA_NOT_CONTROLLER || code == KBR_KAFKA_TIMED_OUT)
		err = -EAGAIN;		/* the leader is stopping or overloaded */
	switch (err ?: kbr_error_from_kafka(code)) {
	case 0:
		return 0;
	case -ERANGE:
		return kbr_refuse(why, -ERANGE, 0,
				  "offset %lld is above the high watermark of %s-%u on its leader, broker %d",
				  (long long)offset, topic, part->index, peer);
	case -ENOENT:		/* one of the two brokers has not learned of the topic's creation or deletion yet */
		return kbr_refuse(why, -EAGAIN, 0, "broker %d, the leader of %s-%u, does not have the topic",
				  peer, topic, part->index);
	case -EREMOTE:
	case -EAGAIN:
	case -EHOSTDOWN:
	case -EHOSTUNREACH:
	case -ECONNRESET:
	case -ETIMEDOUT:
		return kbr_refuse(why, -EAGAIN, 0, "broker %d, the leader of %s-%u, cannot be reached",
				  peer, topic, part->index);
	default:
		return kbr_refuse(why, err ?: kbr_error_from_kafka(code), 0,
				  "broker %d, the leader of %s-%u, failed to delete the records", peer, topic,
				  part->index);
	}
}

/* Make one attempt at the current leader. Return: -EAGAIN if a retry may succeed. */
static int kbr_delete_try(struct kbr_partition *part, s64 offset, struct kbr_refusal *why)
{
	struct kbr_replica_state state;
	s16 code = 0;
	int err;

	if (!kbr_topic_deletes_elsewhere(part))
		return kbr_delete_after_all(part, offset, why);
	if (!kbr_replica_get(part, &state, NULL) || state.leader < 0 ||
	    state.leader == READ_ONCE(part->topic->broker->id))
		return kbr_refuse(why, -EAGAIN, 0, "%s-%u has no leader", part->topic->name,
				  part->index);
	err = kbr_delete_ask(part, state.leader, offset, &code);
	return kbr_delete_asked(part, state.leader, offset, err, code, why);
}

static int kbr_delete_there(struct kbr_partition *part, s64 offset, struct kbr_refusal *why)
{
	unsigned long end = jiffies + msecs_to_jiffies(KBR_DELETE_MS);
	int err;

	while ((err = kbr_delete_try(part, offset, why)) == -EAGAIN &&
	       !kbr_topic_gone(part->topic) && time_before(jiffies, end))
		msleep(KBR_DELETE_AGAIN_MS);
	return err;
}

/* ---- the operation ---- */

static int kbr_delete_run(struct kbr_task *task)
{
	struct kbr_delete_task *todo = kbr_delete_task_of(task);
	struct kbr_refusal *why = &task->op->why;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err = -ENOENT;

	topic = kbr_topic_lookup(task->broker, todo->topic);
	part = topic && !memcmp(topic->id, todo->id, sizeof(todo->id)) ?
	       kbr_topic_partition(topic, todo->partition) : NULL;
	if (part)
		err = task->wq ? kbr_delete_there(part, todo->offset, why) :
				 kbr_delete_here(part, todo->offset, why);
	/* Poll, so that no Fetch has to look for this rare waiter. */
	while (!err && kbr_delete_is_pending(part) && time_before(jiffies, todo->until))
		schedule_timeout_idle(1);
	kbr_topic_put(topic);
	return err;
}

/* Validate the request. *@there is set if it must be forwarded to another broker. */
static int kbr_delete_check(struct kbr_topic *topic, u32 partition, s64 offset, bool *there,
			    struct kbr_refusal *why)
{
	unsigned int count = kbr_topic_partitions(topic);
	struct kbr_partition *part;
	int err;

	err = kbr_topic_check_own(topic->name, why);
	if (err)
		return err;
	if (partition >= count)
		return kbr_refuse(why, -ENOENT, 0, "topic %.80s has partitions 0 to %u, but no partition %u",
				  topic->name, count - 1, partition);
	if (offset < -1)
		return kbr_refuse(why, -EINVAL, 0,
				  "the offset must not be negative, except -1 for the high watermark");
	part = kbr_topic_partition(topic, partition);
	*there = kbr_topic_deletes_elsewhere(part);
	return *there ? 0 : kbr_delete_check_here(part, offset, kbr_partition_synced_hw(part), why);
}

int kbr_topic_delete_records(struct kbr_broker *broker, const char *name, u32 partition,
			     s64 offset, u32 *op_id, struct kbr_refusal *why)
{
	struct kbr_delete_task *todo;
	struct kbr_topic *topic;
	bool there = false;
	u8 id[16];
	int err;

	topic = kbr_topic_lookup(broker, name);
	if (!topic)
		return kbr_refuse(why, -ENOENT, 0, "topic %.80s does not exist", name);
	err = kbr_delete_check(topic, partition, offset, &there, why);
	memcpy(id, topic->id, sizeof(id));
	kbr_topic_put(topic);
	if (err)
		return err;
	todo = kzalloc(sizeof(*todo), GFP_KERNEL);
	if (!todo)
		return -ENOMEM;
	todo->task.wq = there ? broker->work_wq : NULL;
	todo->task.run = kbr_delete_run;
	todo->task.free = kbr_delete_task_free;
	strscpy(todo->topic, name, sizeof(todo->topic));
	memcpy(todo->id, id, sizeof(id));
	todo->partition = partition;
	todo->offset = offset;
	todo->until = jiffies + msecs_to_jiffies(KBR_DELETE_FOLLOW_MS);
	err = kbr_broker_queue(broker, &todo->task, KBR_OP_DELETE_RECORDS, name, op_id, why);
	if (err)
		kfree(todo);
	return err;
}
