// SPDX-License-Identifier: GPL-2.0-only
/*
 * ShareFetch and ShareAcknowledge, versions 1 and 2.
 *
 * A request applies its acknowledgements and waits until they are stored. Only then does a ShareFetch acquire records,
 * so no acquisition lock times out during that wait. It responds as soon as it has acquired any record, with whole
 * batches from the page cache.
 */
#include <linux/slab.h>

#include "base/error.h"
#include "broker/cluster.h"
#include "broker/replica.h"
#include "groups/group_config.h"
#include "server/admin.h"
#include "server/server.h"
#include "share/holder.h"

/* First version with renewal and acquire modes */
#define KBR_SHARE_FETCH_RENEWS		2
/* Longest wait until acknowledgements are stored, ms; Kafka's share.coordinator.write.timeout.ms */
#define KBR_SHARE_FETCH_STORE_MS	5000
/* Most ranges of acquired offsets for one partition in a response */
#define KBR_SHARE_FETCH_RANGES		128

enum kbr_acquire_mode { KBR_ACQUIRE_BATCHES, KBR_ACQUIRE_RECORDS };

/**
 * struct kbr_share_request - the state of a ShareFetch or ShareAcknowledge request
 * @session: the session that the request has entered, or NULL
 * @code: top-level Kafka error
 * @why: message for @code, or NULL
 * @epoch: session epoch that the client sent
 * @fetches: the request is a ShareFetch
 * @renews: the acknowledgements may renew locks
 * @mode: enum kbr_acquire_mode
 * @records: records that may still be acquired
 * @bytes: batch bytes that still fit in the response
 * @deadline: end of the wait for records
 * @wants: the session has a partition to fetch
 * @urgent: the response has records or a new error
 * @hints: the response names another leader
 * @entries: wait queue entries, for the session and for each topic
 * @config: the group's configs
 * @ranges: acquired offsets of the current partition
 */
struct kbr_share_request {
	struct kbr_share_session *session;
	s16 code;
	const char *why;
	s32 epoch;
	bool fetches;
	bool renews;
	u8 mode;
	s32 records;
	s64 bytes;
	ktime_t deadline;
	bool wants;
	bool urgent;
	bool hints;
	struct kbr_waiter_entry *entries;
	struct kbr_group_config config;
	struct kbr_share_range ranges[KBR_SHARE_FETCH_RANGES];
};

/* ---- the response ---- */

static void kbr_share_reply_begin(struct kbr_request *req)
{
	const struct kbr_share_request *sr = req->priv;
	struct kbr_wire_writer *w = &req->reply;

	kbr_put_s32(w, 0);	/* throttle_time_ms */
	kbr_put_error(w, sr->code, sr->why);
	if (sr->fetches || req->header.version >= KBR_SHARE_FETCH_RENEWS)
		kbr_put_s32(w, sr->code ? 0 : sr->config.lock_ms);
}

static noinline enum kbr_request_state kbr_share_reply_end(struct kbr_request *req)
{
	const struct kbr_share_request *sr = req->priv;
	struct kbr_cluster_info info;

	if (sr->hints) {
		kbr_cluster_describe(kbr_request_broker(req), &info);
		kbr_admin_put_brokers(req, &info, false);
	} else {
		kbr_put_count(&req->reply, 0);
	}
	kbr_put_tags(&req->reply);
	return KBR_REQUEST_DONE;
}

static void kbr_share_reply_error(struct kbr_request *req, int err)
{
	bool stops = kbr_broker_state(kbr_request_broker(req)) != KBR_BROKER_RUNNING;
	struct kbr_wire_writer *w = &req->reply;

	/* A queue also ends when the broker stops, but then the next leader has its jobs. */
	if (err == -ENODEV)
		err = stops ? -EREMOTE : -EIDRM;
	kbr_put_s16(w, kbr_error_to_kafka(err));
	kbr_put_string(w, err == -ENOMEM ? "the broker has no memory for the group; see group.memory.max.bytes" : NULL);
}

static void kbr_share_reply_leader(struct kbr_request *req, const struct kbr_session_topic *st, s32 index, bool moved)
{
	struct kbr_partition *part = moved && st->holder ? kbr_topic_partition(st->topic, index) : NULL;
	struct kbr_share_request *sr = req->priv;
	struct kbr_replica_state now;
	bool known = part && kbr_replica_get(part, &now, NULL) && now.leader >= 0;

	sr->hints |= known;
	kbr_put_s32(&req->reply, known ? now.leader : -1);
	kbr_put_s32(&req->reply, known ? now.leader_epoch : -1);
	kbr_put_tags(&req->reply);
}

/* Acquire records of one partition within the request's limits. Return: as kbr_share_holder_fetch(). */
static int kbr_share_request_acquire(struct kbr_request *req, const struct kbr_session_topic *st,
				     struct kbr_session_part *sp, struct kbr_share_fetch *fetch)
{
	struct kbr_share_request *sr = req->priv;
	int ret = st->err;

	sr->wants = true;
	/* Remote records take memory. A later refusal would cost them a delivery attempt. */
	if (!ret && (sr->records <= 0 || sr->bytes <= 0 ||
		     (READ_ONCE(st->topic->config.log.tiered) && !kbr_conn_may_grow(req->conn))))
		return 0;
	*fetch = (struct kbr_share_fetch) {
		.records_max = sr->records,
		.whole = sr->mode == KBR_ACQUIRE_BATCHES,
		.bytes_max = sr->bytes,
		.first = !req->slices_count,
		.ranges = sr->ranges,
		.room = ARRAY_SIZE(sr->ranges),
	};
	ret = ret ?: kbr_share_holder_fetch(st->holder, sp->index, fetch);
	/* A repeated error does not end the wait, or clients that keep the partition in their session would spin. */
	sr->urgent |= ret && ret != sp->err;
	sp->news |= ret || sp->err;
	sp->err = min(ret, 0);
	if (ret > 0) {
		sp->served = true;
		sr->records -= ret;
		sr->bytes -= fetch->slice.len;
	}
	return ret;
}

/* Fetch and write one partition. Return: false if there was nothing to report for it. */
static bool kbr_share_reply_part(struct kbr_request *req, const struct kbr_session_topic *st,
				 struct kbr_session_part *sp)
{
	const struct kbr_share_request *sr = req->priv;
	int ack_err = sp->acked ? sp->ack_err ?: st->store_err : 0;
	bool fetches = sr->fetches && sp->wanted && sr->epoch != KBR_SHARE_EPOCH_CLOSE;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_share_fetch fetch;
	int ret = fetches ? kbr_share_request_acquire(req, st, sp, &fetch) : 0;
	u32 i, count = ret > 0 ? fetch.count : 0;

	if (!sp->acked && !(fetches && sp->news))
		return false;
	kbr_put_s32(w, sp->index);
	if (sr->fetches)
		kbr_share_reply_error(req, ret);
	kbr_share_reply_error(req, ack_err);
	kbr_share_reply_leader(req, st, sp->index, ret == -EREMOTE || ack_err == -EREMOTE);
	if (sr->fetches) {
		kbr_put_bytes_length(w, ret > 0 ? fetch.slice.len : 0);
		if (ret > 0 && kbr_request_add_slice(req, st->topic, &fetch.slice))
			w->err = -ENOMEM;
		kbr_put_count(w, count);
	}
	for (i = 0; i < count; i++) {
		kbr_put_s64(w, sr->ranges[i].first);
		kbr_put_s64(w, sr->ranges[i].last);
		kbr_put_s16(w, sr->ranges[i].deliveries);
		kbr_put_tags(w);
	}
	kbr_put_tags(w);
	return true;
}

/* Fetch and write the partitions of one topic. Return: false if the topic was left out of the response. */
static bool kbr_share_reply_topic(struct kbr_request *req, const struct kbr_session_topic *st)
{
	struct kbr_wire_writer *w = &req->reply;
	size_t count_at, begin = w->len;
	struct kbr_session_part *sp;
	s32 count = 0;

	kbr_put_uuid(w, st->id);
	count_at = kbr_put_open_count(w);
	list_for_each_entry(sp, &st->parts, turn) {
		if (kbr_request_is_futile(req))
			break;
		count += kbr_share_reply_part(req, st, sp);
	}
	kbr_wire_writer_patch_count(w, count_at, count);
	kbr_put_tags(w);
	if (!count)
		w->len = begin;
	return count;
}

/* ---- waiting ---- */

/*
 * Park @req on its session's wait queue. The caller must join any other wait queues before it checks its wait
 * condition, or a wake-up could be lost.
 */
static void kbr_share_request_park(struct kbr_request *req, ktime_t deadline)
{
	struct kbr_share_request *sr = req->priv;

	kbr_waiter_drop(&req->waiter);
	kbr_request_park(req, sr->entries, ktime_ms_delta(deadline, ktime_get()) + 1);
	kbr_waiter_add_head(&req->waiter, &sr->session->changed);
}

/* Park the request on its pending acknowledgements. Return: true if some are not stored yet. */
static bool kbr_share_request_stores(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;
	struct kbr_session_topic *st;
	bool waits = false;
	int ret;

	kbr_share_request_park(req, ktime_add_ms(req->received, KBR_SHARE_FETCH_STORE_MS));
	list_for_each_entry(st, &sr->session->topics, turn) {
		if (st->store_err != -ETIMEDOUT)
			continue;
		kbr_waiter_add_head(&req->waiter, kbr_share_holder_stored_head(st->holder));
		ret = kbr_share_holder_stored(st->holder);
		if (ret)
			st->store_err = ret == -ESTALE ? -EREMOTE : min(ret, 0);
		waits |= !ret;
		cond_resched();
	}
	return waits;
}

static enum kbr_request_state kbr_share_request_run_locked(struct kbr_request *req, bool expired)
{
	struct kbr_share_request *sr = req->priv;
	size_t count_at, begin = req->reply.len;
	struct kbr_session_topic *st;
	s32 count = 0;
	bool waits;

	lockdep_assert_held(&sr->session->lock);
	if (req->settled && kbr_share_request_stores(req) && !expired)
		return KBR_REQUEST_PARKED;
	req->settled = false;
	/* Acquire no records for a departing client: they would be released unread, and lose a delivery attempt. */
	if (READ_ONCE(sr->session->ended) || req->conn->state != KBR_CONN_OPEN ||
	    READ_ONCE(req->conn->flags) & (BIT(KBR_CONN_FINISHED) | BIT(KBR_CONN_GONE)))
		sr->records = 0;
	waits = !expired && sr->records > 0 && ktime_before(ktime_get(), sr->deadline);
	if (waits)
		kbr_share_request_park(req, sr->deadline);
	kbr_share_reply_begin(req);
	count_at = kbr_put_open_count(&req->reply);
	list_for_each_entry(st, &sr->session->topics, turn) {
		if (list_empty(&st->parts) || kbr_request_is_futile(req))
			continue;
		if (sr->fetches)
			kbr_share_session_resolve(sr->session, st, req);
		if (waits && !st->err)
			kbr_waiter_add_head(&req->waiter, kbr_share_holder_jobs_head(st->holder));
		count += kbr_share_reply_topic(req, st);
	}
	if (waits && sr->wants && !sr->urgent && !kbr_request_is_futile(req)) {
		req->reply.len = begin;
		return KBR_REQUEST_PARKED;
	}
	kbr_wire_writer_patch_count(&req->reply, count_at, count);
	return kbr_share_reply_end(req);
}

static enum kbr_request_state kbr_share_request_resume(struct kbr_request *req, bool expired)
{
	enum kbr_request_state state = KBR_REQUEST_DONE;
	struct kbr_share_request *sr = req->priv;

	/* The wait for records does not count as request latency. */
	if (req->state == KBR_REQUEST_PARKED && !req->settled)
		req->began = ktime_get();
	if (!sr->code) {
		mutex_lock(&sr->session->lock);
		if (sr->session->req == req)
			state = kbr_share_request_run_locked(req, expired);
		else
			sr->code = KBR_KAFKA_INVALID_SHARE_SESSION_EPOCH;
		mutex_unlock(&sr->session->lock);
	}
	if (!sr->code)
		return state;
	kbr_share_reply_begin(req);
	kbr_put_count(&req->reply, 0);
	return kbr_share_reply_end(req);
}

/* ---- the request ---- */

static s16 kbr_share_request_invalid(struct kbr_share_request *sr, const char *why)
{
	sr->why = why;
	return KBR_KAFKA_INVALID_REQUEST;
}

static int kbr_share_request_get_ack(struct kbr_request *req, struct kbr_share_ack *ack)
{
	const struct kbr_share_request *sr = req->priv;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_str types;
	u8 highest = 0;
	s32 i;

	ack->first = kbr_get_s64(r);
	ack->last = kbr_get_s64(r);
	types = kbr_get_bytes(r);	/* the same on the wire as an array of s8 */
	kbr_get_tags(r);
	if (ack->first < 0 || ack->first > ack->last || (types.len != 1 && types.len - 1 != ack->last - ack->first))
		return -EPROTO;
	for (i = 0; i < types.len; i++)
		highest = max_t(u8, highest, types.at[i]);
	if (highest > (sr->renews ? KBR_SHARE_RENEW : KBR_SHARE_REJECT))
		return -EPROTO;
	ack->type = highest;
	ack->types = types.len > 1 ? (const u8 *)types.at : NULL;
	return highest == KBR_SHARE_RENEW && !sr->config.renew ? -ENOLCK : 0;
}

/* Read the @count acknowledgements of a partition, and apply all of them or none. */
static int kbr_share_request_ack(struct kbr_request *req, struct kbr_session_topic *st, s32 index, s32 count)
{
	int ret, err = st->err ?: count > KBR_SHARE_JOBS_MAX ? -EPROTO : 0;
	struct kbr_share_ack *acks, skipped;
	s32 i;

	if (!count)
		return err;
	acks = err ? NULL : kvcalloc(count, sizeof(*acks), GFP_KERNEL);
	if (!err && !acks)
		err = -ENOMEM;
	for (i = 0; i < count; i++) {
		ret = kbr_share_request_get_ack(req, acks ? &acks[i] : &skipped);
		err = err ?: ret;
	}
	err = err ?: kbr_share_holder_ack(st->holder, index, acks, count);
	kvfree(acks);
	if (!err) {
		st->store_err = -ETIMEDOUT;
		req->settled = true;
		req->ordered = true;
	}
	return err;
}

static s16 kbr_share_request_get_topic(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_session_topic *st;
	struct kbr_session_part *sp;
	s32 parts, count;
	u8 id[16];
	int err;

	kbr_get_uuid(r, id);
	st = kbr_share_session_topic(sr->session, id, true);
	if (!st)
		return KBR_KAFKA_SHARE_SESSION_LIMIT_REACHED;
	kbr_share_session_resolve(sr->session, st, req);
	parts = kbr_get_count(r);
	kbr_request_for_each(req, parts) {
		sp = kbr_share_session_part(sr->session, st, kbr_get_s32(r), true);
		if (!sp)
			return KBR_KAFKA_SHARE_SESSION_LIMIT_REACHED;
		count = kbr_get_count(r);
		if (count && sr->epoch == KBR_SHARE_EPOCH_OPEN)
			return kbr_share_request_invalid(sr, "a request that opens a session cannot acknowledge");
		err = kbr_share_request_ack(req, st, sp->index, count);
		sp->ack_err = sp->ack_err ?: err;
		sp->acked |= count || !sr->fetches;
		sp->wanted |= sr->fetches;
		kbr_get_tags(r);
	}
	kbr_get_tags(r);
	return 0;
}

static void kbr_share_request_get_forgotten(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_session_topic *st;
	struct kbr_session_part *sp;
	s32 parts, index;
	u8 id[16];

	kbr_get_uuid(r, id);
	st = kbr_share_session_topic(sr->session, id, false);
	parts = kbr_get_count(r);
	kbr_request_for_each(req, parts) {
		index = kbr_get_s32(r);
		sp = st ? kbr_share_session_part(sr->session, st, index, false) : NULL;
		if (sp)
			sp->wanted = false;
	}
	kbr_get_tags(r);
}

static s16 kbr_share_request_apply_locked(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;
	s32 count = kbr_get_count(&req->body);
	s16 code;

	lockdep_assert_held(&sr->session->lock);
	if (sr->session->req != req)
		return KBR_KAFKA_INVALID_SHARE_SESSION_EPOCH;
	kbr_request_for_each(req, count) {
		code = kbr_share_request_get_topic(req);
		if (code)
			return code;
	}
	count = sr->fetches ? kbr_get_count(&req->body) : 0;
	kbr_request_for_each(req, count)
		kbr_share_request_get_forgotten(req);
	count = sr->session->topics_count + 1;
	sr->entries = kvcalloc(count, sizeof(*sr->entries), GFP_KERNEL);
	req->pinned += count * sizeof(*sr->entries);
	return sr->entries ? 0 : KBR_KAFKA_SHARE_SESSION_LIMIT_REACHED;
}

/* Read the limits, which only ShareFetch has. Return: whether all of them are 0. */
static bool kbr_share_request_get_limits(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;
	struct kbr_wire_reader *r = &req->body;
	s64 allowed = kbr_request_fetch_max(req);
	s32 wait_ms = kbr_get_s32(r);
	s32 bytes_min = kbr_get_s32(r);
	s32 bytes = kbr_get_s32(r);
	s32 records = kbr_get_s32(r);

	kbr_get_s32(r);		/* batch_size: each job has its own lock */
	if (req->header.version >= KBR_SHARE_FETCH_RENEWS)
		sr->mode = kbr_get_s8(r);
	sr->deadline = ktime_add_ms(req->received, clamp(wait_ms, 0, KBR_REQUEST_TIMEOUT_MS_MAX));
	sr->records = allowed && bytes > 0 ? records : 0;
	allowed = min_t(s64, allowed, READ_ONCE(kbr_request_broker(req)->config.fetch_bytes_max));
	sr->bytes = clamp_t(s64, bytes, 0, allowed);
	return !(wait_ms | bytes_min | bytes | records);
}

static s16 kbr_share_request_enter(struct kbr_request *req)
{
	const struct kbr_client client = kbr_request_client(req);
	struct kbr_str group = kbr_get_nullable_string(&req->body);
	struct kbr_str member = kbr_get_nullable_string(&req->body);
	struct kbr_share_request *sr = req->priv;
	bool only_acks;

	sr->fetches = req->header.key == KBR_API_SHARE_FETCH;
	sr->epoch = kbr_get_s32(&req->body);
	only_acks = !sr->fetches || kbr_share_request_get_limits(req);
	sr->renews = req->header.version >= KBR_SHARE_FETCH_RENEWS && kbr_get_bool(&req->body);
	if (group.len < 1 || group.len > KBR_GROUP_NAME_MAX)
		return kbr_share_request_invalid(sr, "the group id must have 1 to 249 bytes");
	if (!kbr_client_may_group(&client, &group, KBR_ACL_READ))
		return KBR_KAFKA_GROUP_AUTHORIZATION;
	if (member.len < 1 || member.len > KBR_SHARE_SESSION_MEMBER_MAX)
		return kbr_share_request_invalid(sr, "the member id must have 1 to 36 bytes");
	if (sr->mode > KBR_ACQUIRE_RECORDS)
		return kbr_share_request_invalid(sr, "the acquire mode is unknown");
	if (sr->renews && !only_acks)
		return kbr_share_request_invalid(sr, "a request that renews locks cannot fetch or wait");
	if (!sr->fetches && sr->epoch == KBR_SHARE_EPOCH_OPEN)
		return KBR_KAFKA_INVALID_SHARE_SESSION_EPOCH;
	kbr_group_config_get(client.broker, &group, 0, &sr->config);
	return kbr_share_session_enter(req, &group, &member, sr->epoch, &sr->session);
}

static enum kbr_request_state kbr_share_request_start(struct kbr_request *req)
{
	struct kbr_share_request *sr = kzalloc(sizeof(*sr), GFP_KERNEL);

	if (!sr)
		return KBR_REQUEST_CLOSE;
	req->priv = sr;
	req->pinned = sizeof(*sr);
	sr->code = kbr_share_request_enter(req);
	if (!sr->code) {
		mutex_lock(&sr->session->lock);
		sr->code = kbr_share_request_apply_locked(req);
		mutex_unlock(&sr->session->lock);
	}
	kbr_request_drop_frame(req);
	/* After an error, end the session: the client could not know which of its partitions were added. */
	if (sr->code && sr->session) {
		kbr_share_session_leave(sr->session, req, true);
		sr->session = NULL;
		req->settled = false;
	}
	if (sr->code != KBR_KAFKA_SHARE_SESSION_LIMIT_REACHED)
		return kbr_share_request_resume(req, false);
	/* Delay this error until max_wait_ms has passed, because clients retry without a pause. */
	sr->why = "the broker has reached group.share.max.share.sessions sessions, or they have too many partitions";
	kbr_request_park(req, NULL, ktime_ms_delta(sr->deadline, ktime_get()));
	return KBR_REQUEST_PARKED;
}

static void kbr_share_request_drop(struct kbr_request *req)
{
	struct kbr_share_request *sr = req->priv;

	if (!sr)
		return;
	kbr_waiter_drop(&req->waiter);
	if (sr->session)
		kbr_share_session_leave(sr->session, req, sr->epoch == KBR_SHARE_EPOCH_CLOSE);
	kvfree(sr->entries);
	kfree(sr);
	req->priv = NULL;
}

const struct kbr_handler kbr_handle_share_fetch = {
	.start = kbr_share_request_start,
	.resume = kbr_share_request_resume,
	.drop = kbr_share_request_drop,
};
