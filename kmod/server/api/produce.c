// SPDX-License-Identifier: GPL-2.0-only
/*
 * Produce, versions 3 to 13: appends one batch to each partition, in the order
 * of the request. The response is written while the batches are appended; if a
 * batch does not reach the disk later, its entry in the response is corrected.
 *
 * A request waits for two things. Before it appends a batch, it waits until the broker is below log.unsynced.bytes.max,
 * and for its turn at the partition. Later requests wait, too, or batches would be reordered. Afterwards it waits for
 * its acks, one partition after the other, since the response needs all of them anyway. Meanwhile later requests
 * continue, and share the next sync. With flush.policy=sync, acks=1 is treated as acks=all.
 *
 * A transaction's first batch in a partition also waits for the transaction's coordinator. From version 12 on, the
 * coordinator adds the partition to the transaction, together with the request's following partitions, so that they
 * cost only one record and one sync.
 *
 * In a cluster, a batch that is out of order waits with the appended ones, but for a proof that
 * this broker still leads. Without one, its error is corrected to NOT_LEADER_OR_FOLLOWER.
 */
#include <linux/ktime.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/error.h"
#include "base/unpack_turn.h"
#include "broker/mode.h"
#include "broker/partition.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "broker/replica_proof.h"
#include "codec/compress/unpack.h"
#include "remote/forward.h"
#include "server/admin.h"
#include "server/server.h"
#include "server/txn_request.h"
#include "txn/txn_own.h"

/* First version whose response names the current leader; our own brokers produce with an older version */
#define KBR_PRODUCE_HINTS	10
/* First version that knows TRANSACTION_ABORTABLE */
#define KBR_PRODUCE_ABORTABLE	11
/* First version that adds its partitions to the transaction */
#define KBR_PRODUCE_ADDS	12
/* Most partitions added to a transaction in one call */
#define KBR_PRODUCE_ADD_MAX	256
/* First version that names topics by their ids */
#define KBR_PRODUCE_BY_ID	13
/* Timeout for a request whose timeout_ms is 0, and the shortest one with acks=1, ms */
#define KBR_PRODUCE_DEFAULT_MS	5000
/* Initial capacity of kbr_produce_state.pending */
#define KBR_PRODUCE_PENDING	2
/* Most batches that get an error message and a leader hint if they fail after the append; each costs a memmove() */
#define KBR_PRODUCE_LATE_TEXTS	16
/* Most verifications with the transaction's coordinator for one batch */
#define KBR_PRODUCE_VERIFY_MAX	3
/* A request's zstd batches may decompress to KBR_PRODUCE_EXPANDED bytes plus KBR_PRODUCE_RATIO times its size. */
#define KBR_PRODUCE_EXPANDED	(2ull * KBR_UNPACKED_BYTES_MAX)
#define KBR_PRODUCE_RATIO	2048ull

/**
 * struct kbr_produce_pending - one batch that was appended and is not acknowledged yet
 * @topic: a reference, unless the entry before has the same topic
 * @part: its partition
 * @last_offset: offset of the batch's last record
 * @challenge: if not 0, the batch was refused as out of order, and waits for this proof instead
 * @failures: the partition's count of failed syncs at the append, to detect a sync that fails later
 * @at: where the partition's error is in the reply
 */
struct kbr_produce_pending {
	struct kbr_topic *topic;
	struct kbr_partition *part;
	s64 last_offset;
	u64 challenge;
	u32 failures;
	size_t at;
};

/**
 * struct kbr_produce_added - partitions that were added to a transaction, or could not be
 * @set: the partitions, a reference, or NULL
 * @producer_id: the transaction's producer id
 * @producer_epoch: the transaction's producer epoch
 * @code: the Kafka error for all these partitions if they could not be added, else 0
 */
struct kbr_produce_added {
	struct kbr_txn_set *set;
	s64 producer_id;
	s16 producer_epoch;
	s16 code;
};

/**
 * struct kbr_produce_state - the state of a Produce request
 * @acks: the requested acks
 * @transactional_id: the producer's transactional id, or null
 * @refusal: errno with which all partitions are refused, or 0
 * @deadline: when the request times out
 * @proof_deadline: when it stops waiting for proofs of leadership
 * @topics: topics not yet begun
 * @partitions: partitions of the current topic not yet begun
 * @begun: a topic is open in the request and the reply
 * @key: the current topic's name or id
 * @topic: the current topic; a reference, or NULL
 * @topic_err: errno if the current topic cannot be written to
 * @index: the current partition
 * @index_err: errno if another broker sent a mismatching topic id for the current partition
 * @produce: the append to the current partition
 * @again: @produce is validated and must be retried: it waits for unsynced bytes to drop, for other writers of the
 *	partition, or for the transaction coordinator
 * @asking: the partition must be verified with the transaction's coordinator before the append
 * @asked: number of verifications for the current batch
 * @progress: state of the call to the coordinator
 * @txn_code: the Kafka error with which the coordinator has refused the current batch, or 0
 * @adding: partitions that @progress adds to the transaction, a reference, or NULL
 * @added: result of the last finished addition
 * @failed: a partition was refused
 * @hints: the response names the current leader of a partition
 * @entry: wait queue entry
 * @pending: appended batches that wait for their commit
 * @pending_done: index of the first entry of @pending whose outcome is unknown
 * @pending_ahead: no entry of @pending before this index still waits for its commit
 * @pending_synced: number of entries of @pending for which a sync was requested
 * @pending_count: entries of @pending in use
 * @pending_room: entries allocated for @pending
 * @late: number of error messages inserted into the reply for failures after the append
 * @expanded: total decompressed size of the request's zstd batches
 * @moved: bytes that late messages and hints have inserted; to be added to kbr_produce_pending.at
 */
struct kbr_produce_state {
	s16 acks;
	struct kbr_str transactional_id;
	int refusal;
	ktime_t deadline;
	ktime_t proof_deadline;
	s32 topics;
	s32 partitions;
	bool begun;
	struct kbr_topic_key key;
	struct kbr_topic *topic;
	int topic_err;
	s32 index;
	int index_err;
	struct kbr_produce produce;
	bool again;
	bool asking;
	unsigned int asked;
	struct kbr_txn_progress progress;
	s16 txn_code;
	struct kbr_txn_set *adding;
	struct kbr_produce_added added;
	bool failed;
	bool hints;
	struct kbr_waiter_entry entry;
	struct kbr_produce_pending *pending;
	unsigned int pending_done;
	unsigned int pending_ahead;
	unsigned int pending_synced;
	unsigned int pending_count;
	unsigned int pending_room;
	unsigned int late;
	u64 expanded;
	size_t moved;
};

/**
 * struct kbr_produce_result - the result for one partition
 * @err: 0 or a negative errno
 * @record: index of the invalid record, or -1
 * @why: error message, or NULL
 */
struct kbr_produce_result {
	int err;
	s32 record;
	const char *why;
};

/* ---- the response ---- */

/* If another broker leads @part, insert a leader hint into the empty tagged fields at @at. Return: the bytes added. */
static size_t kbr_produce_hint(struct kbr_request *req, struct kbr_partition *part, size_t at)
{
	struct kbr_produce_state *state = req->priv;
	struct kbr_replica_state now;
	struct {
		u8 tag, len;
		__be32 leader, epoch;
		u8 tags;
	} __packed hint = { .tag = KBR_TAG_PRODUCE_CURRENT_LEADER, .len = 2 * sizeof(s32) + 1 };

	if (req->header.version < KBR_PRODUCE_HINTS || !part ||
	    !kbr_replica_get(part, &now, NULL) || now.leader < 0 ||
	    now.leader == READ_ONCE(part->topic->broker->id))
		return 0;
	hint.leader = cpu_to_be32(now.leader);
	hint.epoch = cpu_to_be32(now.leader_epoch);
	kbr_wire_writer_patch_s8(&req->reply, at, 1);
	kbr_wire_writer_insert(&req->reply, at + 1, &hint, sizeof(hint));
	state->hints = true;
	return sizeof(hint);
}

/* File systems have errnos that Kafka has no code for, and producers drop a batch at those. */
static s16 kbr_produce_code(int err)
{
	s16 code = kbr_error_to_kafka(err);

	return code == KBR_KAFKA_UNKNOWN ? KBR_KAFKA_STORAGE_ERROR : code;
}

/* Write one partition's result. Return: the position of its error code, for kbr_produce_correct(). */
static size_t kbr_produce_answer(struct kbr_request *req, const struct kbr_produce_state *state,
				 const struct kbr_produce_result *result,
				 struct kbr_partition *part)
{
	const struct kbr_produce *p = &state->produce;
	struct kbr_wire_writer *w = &req->reply;
	bool good = !result->err;
	bool full = result->err == -ENOSPC && req->conn->peer_id >= 0;
	s64 mark = result->why ? KBR_FORWARD_HELD : KBR_FORWARD_FULL;
	int err = good && p->origin.found ? -EALREADY : result->err;
	size_t at;

	kbr_put_s32(w, state->index);
	at = w->len;
	kbr_put_s16(w, state->txn_code ?: kbr_produce_code(err));
	kbr_put_s64(w, good ? p->base_offset : full ? mark : -1);
	kbr_put_s64(w, good ? p->log_append_time : -1);
	if (req->header.version >= 5)
		kbr_put_s64(w, good ? kbr_log_floor(&part->log) : -1);
	if (req->header.version >= 8) {
		kbr_put_count(w, result->record >= 0);
		if (result->record >= 0) {
			kbr_put_s32(w, result->record);
			kbr_put_string(w, result->why);
			kbr_put_tags(w);
		}
		kbr_put_string(w, result->why);
	}
	kbr_put_tags(w);
	if (unlikely(result->err == -EREMOTE))
		kbr_produce_hint(req, part, w->len - 1);
	return at;
}

static const char *kbr_produce_late_text(const struct kbr_produce_pending *pending, int err)
{
	if (pending->challenge)
		return "the batch seems to be out of order, but another broker may be the leader by now";
	switch (err) {
	case -ETIMEDOUT:
		return "the records were appended but are not on disk yet";
	case -ENODEV:
		return "the records were appended but the topic is being deleted";
	case -EREMOTE:
		return "the records were appended but this broker no longer leads the partition";
	default:
		return "the records were appended but could not be written to disk";
	}
}

/* The batch of @pending has failed with @err after its result was written: overwrite that. */
static void kbr_produce_correct(struct kbr_request *req, const struct kbr_produce_pending *pending,
				int err)
{
	struct kbr_produce_state *state = req->priv;
	const char *why = kbr_produce_late_text(pending, err);
	struct kbr_wire_writer *w = &req->reply;
	size_t at = pending->at + state->moved;
	size_t len = strlen(why);

	kbr_wire_writer_patch_s16(w, at, kbr_error_to_kafka(err));
	kbr_wire_writer_patch_s64(w, at + 2, -1);
	kbr_wire_writer_patch_s64(w, at + 10, -1);
	if (req->header.version >= 5)
		kbr_wire_writer_patch_s64(w, at + 18, -1);
	if (req->header.version < 8 || state->late == KBR_PRODUCE_LATE_TEXTS)
		return;
	/* Replace the null error_message, which follows the empty record_errors array. */
	if (w->flexible) {
		/* The length fits in a one-byte varint, since the messages are shorter than 127 bytes. */
		kbr_wire_writer_patch_s8(w, at + 27, len + 1);
		kbr_wire_writer_insert(w, at + 28, why, len);
		if (err == -EREMOTE)
			len += kbr_produce_hint(req, pending->part, at + 28 + len);
	} else {
		kbr_wire_writer_patch_s16(w, at + 30, len);
		kbr_wire_writer_insert(w, at + 32, why, len);
	}
	state->moved += len;
	state->late++;
}

/* ---- one partition ---- */

#define KBR_PRODUCE_TEXT_SIZE	192

/* If a group's hold makes @topic refuse writes, say so in @text. Return: @text or NULL. */
static const char *kbr_produce_hold_text(struct kbr_topic *topic, char *text)
{
	bool held;

	down_read(&topic->broker->topics_sem);
	held = topic->hold.state == KBROKER_HOLD_STATE_REFUSING && topic->hold.group;
	if (held)
		snprintf(text, KBR_PRODUCE_TEXT_SIZE,
			 "the disk is low, and group %.100s has not finished the topic's old records",
			 topic->hold.group);
	up_read(&topic->broker->topics_sem);
	return held ? text : NULL;
}

/* Limit decompression, so that small, highly compressed requests cannot occupy the workers that followers also need. */
static noinline int kbr_produce_check_expansion(const struct kbr_request *req, const struct kbr_batch *batch,
						const void *buf, const char **why)
{
	struct kbr_produce_state *state = req->priv;

	if (kbr_request_peer(req, NULL) >= 0)
		return 0;
	*why = "too many batches that expand to more than 1 MiB are waiting; try again";
	if (kbr_unpack_turn_is_crowded() && kbr_unpacked_size(batch, buf) > KBR_UNPACKED_SMALL)
		return -ETIMEDOUT;
	if (kbr_batch_codec(batch) != KBR_CODEC_ZSTD)
		return 0;
	*why = "the batches of this request are too large in total when decompressed; send this one again";
	state->expanded += kbr_unpacked_size(batch, buf);
	return state->expanded > KBR_PRODUCE_EXPANDED + KBR_PRODUCE_RATIO * req->frame_len ? -ETIMEDOUT : 0;
}

/*
 * Check the batch rules that apply only to Produce, not to every append. If a checksummed field breaks a rule but the
 * CRC is wrong, return 0, so that the append reports the batch as corrupt instead.
 */
static int kbr_produce_check(const struct kbr_request *req, const struct kbr_produce *p,
			     const char **why)
{
	struct kbr_batch batch;
	const u8 *buf = p->buf;

	*why = "each partition needs exactly one record batch";
	if (!p->len)
		return -EINVAL;
	if (p->len > offsetof(struct kbr_batch_wire, magic) &&
	    buf[offsetof(struct kbr_batch_wire, magic)] != KBR_BATCH_MAGIC) {
		*why = kbr_batch_fault_text(KBR_FAULT_MAGIC);
		return -EINVAL;
	}
	if (kbr_batch_decode(&batch, p->buf, p->len) || batch.size > p->len)
		return 0;
	if (batch.size < p->len)
		return -EINVAL;
	if (batch.attributes & KBR_BATCH_TRANSACTIONAL && !p->transactional) {
		*why = "a batch of a transaction needs a transactional id in the request";
		return kbr_batch_check_crc(p->buf, batch.size) ? 0 : -EKEYREJECTED;
	}
	if (kbr_batch_codec(&batch) == KBR_CODEC_ZSTD && req->header.version < 7) {
		*why = "zstd compression needs Produce version 7 or later";
		return kbr_batch_check_crc(p->buf, batch.size) ? 0 : -EOPNOTSUPP;
	}
	return kbr_batch_codec(&batch) == KBR_CODEC_NONE ? 0 : kbr_produce_check_expansion(req, &batch, buf, why);
}

/* Report malformed records as INVALID_RECORD, which clients do not retry, because resending would not help. */
static int kbr_produce_fault_errno(int err, enum kbr_batch_fault fault)
{
	switch (fault) {
	case KBR_FAULT_UNPACK:
	case KBR_FAULT_RECORD:
	case KBR_FAULT_TRAILING:
		return -EINVAL;
	default:
		return err;
	}
}

/* Reserve an entry of @state->pending before the append, so that tracking the batch cannot fail afterwards. */
static int kbr_produce_reserve(struct kbr_request *req, struct kbr_produce_state *state,
			       const struct kbr_partition *part)
{
	bool may_wait = state->produce.defer_sync || (state->acks && part->replicas);
	unsigned int room = max_t(unsigned int, 2 * state->pending_room, KBR_PRODUCE_PENDING);
	struct kbr_produce_pending *more;

	if (!may_wait || state->pending_count < state->pending_room)
		return 0;
	more = kvmalloc_array(room, sizeof(*more), GFP_KERNEL);
	if (!more)
		return -ENOMEM;
	if (state->pending_count)
		memcpy(more, state->pending, state->pending_count * sizeof(*more));
	kvfree(state->pending);
	state->pending = more;
	req->pinned += (room - state->pending_room) * sizeof(*more);
	state->pending_room = room;
	return 0;
}

/* Record the latency of an acknowledged batch. */
static void kbr_produce_count(const struct kbr_request *req, struct kbr_topic *topic, ktime_t now)
{
	kbr_latency_add(&topic->latency[KBR_API_PRODUCE],
			ktime_to_ns(ktime_sub(now, req->received)));
}

/**
 * struct kbr_produce_ahead - partitions of a request that are added to its transaction together
 * @left: partitions and topics that may still be read
 * @count: entries of @items in use
 * @items: the partitions
 * @topics: a reference to each item's topic, which keeps the item's name valid
 */
struct kbr_produce_ahead {
	s32 left;
	u32 count;
	struct kbr_txn_item items[KBR_PRODUCE_ADD_MAX];
	struct kbr_topic *topics[KBR_PRODUCE_ADD_MAX];
};

/* Add partition @index to @ahead if it exists. @topic is NULL if the client may not write to it. */
static void kbr_produce_ahead_add(struct kbr_produce_ahead *ahead, struct kbr_topic *topic, s32 index)
{
	if (!topic || index < 0 || !kbr_topic_partition(topic, index))
		return;
	kbr_topic_get(topic);
	ahead->topics[ahead->count] = topic;
	ahead->items[ahead->count++] = (struct kbr_txn_item) {
		.topic = { .at = topic->name, .len = strlen(topic->name) },
		.partition = index,
	};
}

/* Add the remaining @partitions of @topic at @r to @ahead, as far as @ahead->left allows. */
static void kbr_produce_ahead_read(struct kbr_produce_ahead *ahead, struct kbr_wire_reader *r,
				   struct kbr_topic *topic, s32 partitions)
{
	for (; partitions > 0 && ahead->left > 0; partitions--, ahead->left--) {
		kbr_produce_ahead_add(ahead, topic, kbr_get_s32(r));
		kbr_get_nullable_bytes(r);
		kbr_get_tags(r);
	}
	kbr_get_tags(r);
}

/* Collect the current partition and the request's following ones, to add to the transaction. NULL without memory. */
static struct kbr_txn_set *kbr_produce_look_ahead(struct kbr_request *req)
{
	struct kbr_produce_ahead *ahead = kvmalloc(sizeof(*ahead), GFP_KERNEL);
	struct kbr_produce_state *state = req->priv;
	s32 topics = state->topics;
	struct kbr_wire_reader r = req->body;
	struct kbr_topic_key key;
	struct kbr_topic *topic;
	struct kbr_txn_set *set;
	int err;

	if (!ahead)
		return NULL;
	ahead->left = KBR_PRODUCE_ADD_MAX - 1;
	ahead->count = 0;
	kbr_produce_ahead_add(ahead, state->topic, state->index);
	kbr_produce_ahead_read(ahead, &r, state->topic, state->partitions);
	for (; topics > 0 && ahead->left > 0; topics--, ahead->left--) {
		kbr_get_topic_key(req, &r, KBR_PRODUCE_BY_ID, &key);
		topic = kbr_request_topic_by_key(req, &key, KBR_MAY_PRODUCE, &err);
		kbr_produce_ahead_read(ahead, &r, topic, kbr_get_count(&r));
		kbr_topic_put(topic);
	}
	set = kbr_txn_set_add(NULL, ahead->items, ahead->count);
	while (ahead->count)
		kbr_topic_put(ahead->topics[--ahead->count]);
	kvfree(ahead);
	return set;
}

/* Record in @state->added that the pending addition of partitions to the transaction ended with @code. */
static void kbr_produce_end_adding(struct kbr_produce_state *state, s16 code)
{
	const struct kbr_batch *batch = &state->produce.verdict.batch;

	kbr_txn_set_put(state->added.set);
	state->added = (struct kbr_produce_added) {
		.set = state->adding,
		.producer_id = batch->producer_id,
		.producer_epoch = batch->producer_epoch,
		.code = code,
	};
	state->adding = NULL;
}

/* Ask the coordinator to add @item to the transaction, or to verify that it belongs. Return: as kbr_txn_verify(). */
static s16 kbr_produce_ask(struct kbr_request *req, const struct kbr_txn_who *who,
			   const struct kbr_txn_item *item)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_produce_state *state = req->priv;
	const struct kbr_produce_added *added = &state->added;
	s16 code;

	if (req->header.version < KBR_PRODUCE_ADDS)
		return kbr_txn_verify(broker, &state->progress, who, item);
	if (added->producer_id == who->producer_id && added->producer_epoch == who->producer_epoch &&
	    kbr_txn_set_find(added->set, item) >= 0)
		return added->code ?: kbr_txn_verify(broker, &state->progress, who, item);
	if (!state->adding)
		state->adding = kbr_produce_look_ahead(req);
	if (!state->adding)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	code = kbr_txn_enter(broker, &state->progress, who, state->adding);
	if (code == KBR_TXN_WAIT)
		return code;
	kbr_produce_end_adding(state, code);
	return code;
}

/*
 * A batch starts a transaction in @part: verify that the coordinator knows this. Otherwise no marker would ever end the
 * transaction, and read_committed consumers would wait forever. Return: -EAGAIN while the call is pending.
 */
static int kbr_produce_verify(struct kbr_request *req, const struct kbr_partition *part)
{
	struct kbr_produce_state *state = req->priv;
	const struct kbr_batch *batch = &state->produce.verdict.batch;
	const struct kbr_txn_who who = {
		.id = state->transactional_id,
		.producer_id = batch->producer_id,
		.producer_epoch = batch->producer_epoch,
	};
	const struct kbr_txn_item item = {
		.topic = { .at = part->topic->name, .len = strlen(part->topic->name) },
		.partition = part->index,
	};
	/* Clients of all versions retry NOT_ENOUGH_REPLICAS. */
	const s16 retry = kbr_error_to_kafka(-ENOLINK);
	s16 code = kbr_produce_ask(req, &who, &item);

	code = kbr_txn_request_relay(req, code, KBR_PRODUCE_ABORTABLE, retry);
	if (code == KBR_TXN_WAIT)
		return -EAGAIN;
	if (!code || code == retry)
		return kbr_error_from_kafka(code);
	/* A broker that forwards a device's write would retry a code that has no errno. */
	if (!kbr_txn_is_own(&who.id))
		state->txn_code = code;
	return -EUNATCH;
}

/* Append the batch, after verifying its transaction with the coordinator if the partition demands that. */
static int kbr_produce_append_batch(struct kbr_request *req, struct kbr_partition *part)
{
	struct kbr_produce_state *state = req->priv;
	struct kbr_produce *p = &state->produce;
	int err;

	for (;;) {
		if (state->asking) {
			err = kbr_produce_verify(req, part);
			if (err)
				return err;
			state->asking = false;
		}
		err = kbr_partition_produce(part, p);
		/* Verify again if a batch or marker of this producer came between verification and append. */
		if (err != -ENOTCONN || state->asked++ == KBR_PRODUCE_VERIFY_MAX)
			return err == -ENOTCONN ? -ENOLINK : err;
		state->asking = true;
		/* The batch is validated, so the retry can skip that. */
		p->trusted = true;
	}
}

/* Validate and append the current batch. Return: 0 if its result is written, or -EAGAIN to retry after a wait. */
static int kbr_produce_partition(struct kbr_request *req, bool expired)
{
	struct kbr_produce_state *state = req->priv;
	struct kbr_produce_result result = { .record = -1 };
	struct kbr_produce *p = &state->produce;
	struct kbr_partition *part = NULL;
	char text[KBR_PRODUCE_TEXT_SIZE];
	size_t at;

	result.err = state->topic_err ?: state->index_err;
	if (!result.err) {
		part = state->index < 0 ? NULL : kbr_topic_partition(state->topic, state->index);
		result.err = part ? 0 : -ENOENT;
	}
	if (!result.err && !state->again)
		result.err = kbr_produce_check(req, p, &result.why);
	if (!result.err) {
		result.why = NULL;
		result.err = kbr_produce_reserve(req, state, part);
	}
	/* Contention must not fail a batch: after the timeout, bypass the writers' queue and block on the lock. */
	p->takes_turn = !expired;
	if (!result.err)
		result.err = kbr_produce_append_batch(req, part);
	/* A broker that forwards a /dev file's write gives up on -ENOLINK, so return an error that it retries. */
	if (result.err == -ENOLINK && state->asked && kbr_txn_is_own(&state->transactional_id))
		result.err = -EHOSTDOWN;
	if (result.err == -EAGAIN) {
		/* The batch is validated, so the retry can skip that. */
		state->again = true;
		p->trusted = true;
		if (!expired)
			return -EAGAIN;
		if (state->adding)
			kbr_produce_end_adding(state, KBR_KAFKA_TIMED_OUT);
		result.err = state->asking ? -ENOLINK : -ETIMEDOUT;
		result.why = state->asking ? "the transaction's coordinator does not answer" :
			     "the disk is too slow: too many records are waiting to be written";
	} else if (unlikely(result.err == -ESRCH)) {
		/* This batch might overtake one that was refused; see refused.h. */
		req->last = true;
		result.err = -ETIMEDOUT;
		result.why = "an earlier batch was refused; reconnect, and resend from the oldest batch";
	} else if (unlikely(result.err == -EROFS) && part && !part->topic->internal) {
		result.why = "the topic is a mirror, which accepts no records from producers until it is promoted";
	} else if (unlikely(result.err == -ENOSPC) && part) {
		result.why = kbr_produce_hold_text(part->topic, text);
	} else if (result.err && p->fault) {
		result.err = kbr_produce_fault_errno(result.err, p->fault);
		result.why = kbr_batch_fault_text(p->fault);
		result.record = p->verdict.record;
	}
	at = kbr_produce_answer(req, state, &result, part);
	if (result.err) {
		state->failed = true;
		kbr_refused_add(&req->conn->refused, &state->key, state->index);
	}
	if (p->challenge)
		state->proof_deadline = ktime_add_ms(ktime_get(), KBR_PROOF_WAIT_MS);
	if (result.err ? p->challenge && state->acks : p->defer_sync) {
		if (!state->pending_count || state->pending[state->pending_count - 1].topic != state->topic)
			kbr_topic_get(state->topic);
		state->pending[state->pending_count++] = (struct kbr_produce_pending) {
			.topic = state->topic,
			.part = part,
			.last_offset = p->last_offset,
			.challenge = p->challenge,
			.failures = p->failures,
			.at = at,
		};
	} else if (!result.err) {
		kbr_produce_count(req, state->topic, ktime_get());
	}
	return 0;
}

/* ---- the request ---- */

/* Request a sync for all batches appended since the last call, so that they are synced together. */
static void kbr_produce_sync(struct kbr_produce_state *state)
{
	const struct kbr_produce p = {
		.acks = KBR_ACKS_ALL,
		.transactional = state->transactional_id.len >= 0,
	};

	for (; state->pending_synced < state->pending_count; state->pending_synced++)
		kbr_partition_request_sync(state->pending[state->pending_synced].part, &p);
}

static void kbr_produce_end_topic(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;

	if (!state->begun)
		return;
	state->begun = false;
	kbr_get_tags(&req->body);
	kbr_put_tags(&req->reply);
}

/* Read the next topic of the request, and check that the client may write to it. */
static void kbr_produce_next_topic(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;

	kbr_produce_end_topic(req);
	state->begun = true;
	kbr_topic_put(state->topic);
	state->topic = NULL;
	state->topics--;
	kbr_get_topic_key(req, &req->body, KBR_PRODUCE_BY_ID, &state->key);
	state->partitions = kbr_get_count(&req->body);
	kbr_put_topic_key(&req->reply, &state->key);
	kbr_put_count(&req->reply, state->partitions);
	state->topic_err = state->refusal;
	if (!state->topic_err)
		state->topic = kbr_request_topic_by_key(req, &state->key, KBR_MAY_PRODUCE,
							&state->topic_err);
}

static void kbr_produce_end_asking(struct kbr_produce_state *state)
{
	state->asking = false;
	state->asked = 0;
	state->txn_code = 0;
	kbr_txn_progress_drop(&state->progress);
	kbr_txn_set_put(state->adding);
	state->adding = NULL;
}

static void kbr_produce_next_partition(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;
	int acks = state->topic ? kbr_topic_acks(state->topic, state->acks) : state->acks;
	struct kbr_str records;

	state->partitions--;
	state->index = kbr_get_s32(&req->body);
	records = kbr_get_nullable_bytes(&req->body);
	state->index_err = kbr_request_check_identity(req, state->topic);
	state->again = false;
	if (unlikely(state->asked))
		kbr_produce_end_asking(state);
	state->produce = (struct kbr_produce) {
		.buf = (void *)records.at,
		.len = max(records.len, 0),
		.acks = acks,
		.nowait = true,
		.defer_sync = acks == KBR_ACKS_ALL,
		.transactional = state->transactional_id.len >= 0,
		.txn_owner = kbr_txn_request_owner(&state->transactional_id),
		.from_zero = req->header.version >= KBR_PRODUCE_ADDS,
		.mirror = req->conn->peer_id >= 0 && kbr_forward_is_mirror(records.at, max(records.len, 0)),
		/*
		 * After a refused batch, accept only producers that the partition knows, so that no batch overtakes the
		 * refused one (refused.h). Brokers are exempt: they do not pipeline such batches.
		 */
		.known_only = req->conn->peer_id < 0 && kbr_refused_has(&req->conn->refused, &state->key, state->index),
	};
	if (req->conn->peer_id >= 0)
		kbr_forward_take_origin(&state->produce);
}

static bool kbr_produce_expired(const struct kbr_produce_state *state)
{
	return ktime_compare(ktime_get(), state->deadline) >= 0;
}

static void kbr_produce_park(struct kbr_request *req, ktime_t deadline)
{
	struct kbr_produce_state *state = req->priv;
	s64 left = ktime_ms_delta(deadline, ktime_get());

	kbr_request_park(req, &state->entry, max(left, 0LL) + 1);
}

/*
 * Return the queue that a blocked append waits on: for the transaction coordinator, for other writers of the partition,
 * or for the broker to fall below log.unsynced.bytes.max.
 */
static wait_queue_head_t *kbr_produce_head(struct kbr_request *req)
{
	const struct kbr_produce_state *state = req->priv;

	if (state->asking)
		return state->progress.head;
	return state->produce.turn ?: &kbr_request_broker(req)->unsynced_wait;
}

/* Append the remaining batches. Return: true when done, false if the request is parked. */
static bool kbr_produce_append(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;
	wait_queue_head_t *head;
	int err;

	while (state->again || state->partitions || state->topics) {
		/* Decompression is slow, so stop as soon as the response is no longer wanted. */
		if (kbr_request_is_futile(req))
			break;
		if (!state->again && !state->partitions) {
			kbr_produce_next_topic(req);
			continue;
		}
		if (!state->again)
			kbr_produce_next_partition(req);
		err = kbr_produce_partition(req, state->again && kbr_produce_expired(state));
		while (err) {
			/* Sync the request's earlier batches: they count against log.unsynced.bytes.max. */
			kbr_produce_sync(state);
			kbr_produce_park(req, state->deadline);
			head = kbr_produce_head(req);
			req->in_line = head == state->produce.turn;
			kbr_waiter_add_head(&req->waiter, head);
			err = kbr_produce_partition(req, kbr_produce_expired(state));
			if (err && head == kbr_produce_head(req))
				return false;
			kbr_waiter_drop(&req->waiter);
		}
		state->again = false;
	}
	return true;
}

/* An appended batch was lost, and the partition may have forgotten its producer. Treat the batch as refused. */
static void kbr_produce_note_lost(struct kbr_request *req, const struct kbr_produce_pending *pending)
{
	struct kbr_topic_key key = {
		.by_id = req->header.version >= KBR_PRODUCE_BY_ID,
		.name = { .at = pending->topic->name, .len = strlen(pending->topic->name) },
	};

	memcpy(key.id, pending->topic->id, sizeof(key.id));
	kbr_refused_add(&req->conn->refused, &key, pending->part->index);
}

/* Return 1 if the result that was written for @pending stands, 0 if it must wait, or an error. */
static int kbr_produce_fate(const struct kbr_produce_state *state,
			    const struct kbr_produce_pending *pending)
{
	if (unlikely(pending->challenge))
		return kbr_replica_proven(pending->part, pending->challenge);
	return kbr_partition_stored(pending->part, pending->last_offset, pending->failures,
				    state->transactional_id.len >= 0);
}

/*
 * Return the batch to wait for while @first has no outcome. All commits come before any proof,
 * because a request cannot wait again after the shorter deadline of a proof has expired.
 */
static struct kbr_produce_pending *kbr_produce_awaited(struct kbr_produce_state *state,
						       struct kbr_produce_pending *first)
{
	for (; state->pending_ahead < state->pending_count; state->pending_ahead++) {
		struct kbr_produce_pending *pending = &state->pending[state->pending_ahead];

		if (!pending->challenge && !kbr_produce_fate(state, pending))
			return pending;
	}
	return first;
}

/* Wait for each pending batch in turn. Return: true when done, false if the request is parked. */
static bool kbr_produce_settle(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;
	ktime_t now = ktime_get();

	for (; state->pending_done < state->pending_count; state->pending_done++) {
		struct kbr_produce_pending *pending = &state->pending[state->pending_done];
		int fate;

		while (!(fate = kbr_produce_fate(state, pending))) {
			struct kbr_produce_pending *next = kbr_produce_awaited(state, pending);
			ktime_t deadline = state->deadline;
			s64 last = next->last_offset;

			if (next->challenge)
				deadline = min(deadline, state->proof_deadline);
			if (!ktime_before(now, deadline))
				break;
			kbr_produce_park(req, deadline);
			if (next->challenge)
				kbr_waiter_add_head(&req->waiter, &next->part->wait);
			else
				kbr_waiter_add_partition(&req->waiter, next->part, last);
			/* Check again, in case the commit happened before the waiter was added. */
			if (!kbr_produce_fate(state, next))
				return false;
			kbr_waiter_drop(&req->waiter);
		}
		if (fate < 0)
			kbr_produce_note_lost(req, pending);
		if (!fate)
			fate = pending->challenge ? -EREMOTE : -ETIMEDOUT;
		if (fate < 0)
			kbr_produce_correct(req, pending, fate);
		else if (!pending->challenge)
			kbr_produce_count(req, pending->topic, now);
	}
	return true;
}

static enum kbr_request_state kbr_produce_run(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;

	if (!req->settled) {
		if (!kbr_produce_append(req))
			return KBR_REQUEST_PARKED;
		kbr_produce_end_topic(req);
		kbr_put_s32(&req->reply, 0);	/* throttle_time_ms */
		kbr_produce_sync(state);
		kbr_request_drop_frame(req);
		req->settled = true;
	}
	if (!kbr_produce_settle(req))
		return KBR_REQUEST_PARKED;
	if (unlikely(state->hints))
		kbr_admin_put_endpoints(req);
	else
		kbr_put_tags(&req->reply);
	if (state->acks)
		return KBR_REQUEST_DONE;
	/* With acks=0 there is no response, so closing the connection is the only way to report an error. */
	return state->failed ? KBR_REQUEST_CLOSE : KBR_REQUEST_NO_REPLY;
}

static enum kbr_request_state kbr_produce_start(struct kbr_request *req)
{
	struct kbr_produce_state *state = kzalloc(sizeof(*state), GFP_KERNEL);
	s32 timeout_ms;

	if (!state)
		return KBR_REQUEST_CLOSE;
	req->priv = state;
	req->pinned = sizeof(*state);
	state->transactional_id = kbr_get_nullable_string(&req->body);
	state->acks = kbr_get_s16(&req->body);
	timeout_ms = kbr_get_s32(&req->body);
	/* Kafka ignores the timeout with acks=1, so clients may send one that no disk can meet. */
	if (state->acks == KBR_ACKS_LEADER)
		timeout_ms = max(timeout_ms, KBR_PRODUCE_DEFAULT_MS);
	state->deadline = ktime_add_ms(req->received, timeout_ms > 0 ? timeout_ms : KBR_PRODUCE_DEFAULT_MS);
	if (state->acks != KBR_ACKS_NONE && state->acks != KBR_ACKS_LEADER &&
	    state->acks != KBR_ACKS_ALL)
		state->refusal = -EDOM;
	else if (state->transactional_id.len >= 0 &&
		 !kbr_txn_request_may(req, &state->transactional_id))
		/* This authorization error is fatal to clients; they would retry other errors. */
		state->refusal = -EKEYREJECTED;
	state->topics = kbr_get_count(&req->body);
	kbr_put_count(&req->reply, state->topics);
	return kbr_produce_run(req);
}

static enum kbr_request_state kbr_produce_resume(struct kbr_request *req, bool expired)
{
	struct kbr_produce_state *state = req->priv;

	kbr_waiter_drop(&req->waiter);
	if (expired)
		state->deadline = 0;
	return kbr_produce_run(req);
}

static void kbr_produce_drop(struct kbr_request *req)
{
	struct kbr_produce_state *state = req->priv;
	unsigned int i;

	if (!state)
		return;
	kbr_waiter_drop(&req->waiter);
	for (i = 0; i < state->pending_count; i++)
		if (!i || state->pending[i].topic != state->pending[i - 1].topic)
			kbr_topic_put(state->pending[i].topic);
	kvfree(state->pending);
	kbr_produce_end_asking(state);
	kbr_txn_set_put(state->added.set);
	kbr_topic_put(state->topic);
	kfree(state);
	req->priv = NULL;
}

const struct kbr_handler kbr_handle_produce = {
	.start = kbr_produce_start,
	.resume = kbr_produce_resume,
	.drop = kbr_produce_drop,
	.lasting = true,
};
