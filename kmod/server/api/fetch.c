// SPDX-License-Identifier: GPL-2.0-only
/*
 * Fetch, versions 4 to 18. The response holds whole batches from many
 * partitions, sent from the page cache.
 *
 * The response is built partition by partition. If it then has fewer bytes than the client asked for, it is discarded,
 * and the request waits until more records have arrived or its deadline has passed. A request in a session checks only
 * the partitions that are "due"; see kbr_fetch_choose().
 *
 * With read_committed, a consumer gets the records below the last stable offset, and a list of the aborted transactions
 * among them, which it filters out itself. fetch_follower.c has what only followers need.
 */
#include <linux/ktime.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "base/error.h"
#include "broker/cluster.h"
#include "broker/mode.h"
#include "broker/partition_read.h"
#include "broker/partition_txn.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/replica_defer.h"
#include "broker/replica_isr.h"
#include "broker/replica_proof.h"
#include "server/admin.h"
#include "server/api/fetch_follower.h"

/* First version that identifies topics by id; our own brokers fetch with an older version */
#define KBR_FETCH_BY_ID		13
/* First version in which replica_id has moved to a tagged field */
#define KBR_FETCH_NO_REPLICA	15
/* First version whose response has the addresses of the leaders that it hints at */
#define KBR_FETCH_ENDPOINTS	16

/* Most attempts of a read_committed read, which is retried after a compaction or with too many aborted transactions */
#define KBR_FETCH_TRIES		20

/* The records for a client's next Fetch are read ahead if they take at most 1/KBR_FETCH_AHEAD_SHARE of the RAM. */
#define KBR_FETCH_AHEAD_SHARE	16

/* Special session epochs: open a new session, or fetch without one */
#define KBR_SESSION_EPOCH_NEW	0
#define KBR_SESSION_EPOCH_NONE	(-1)

/* ---- reading ---- */

/* Does the request come from another broker, as a follower or on behalf of processes that read its /dev files? */
static bool kbr_fetch_is_peer(const struct kbr_request *req)
{
	return kbr_fetch_is_replica(req) || kbr_request_peer(req, NULL) >= 0;
}

/* Return the error for a missing topic. A client without read permission does not learn that it is missing. */
static int kbr_fetch_miss(const struct kbr_request *req, const struct kbr_fetch_part *fp)
{
	const struct kbr_client client = kbr_request_client(req);
	const struct kbr_str name = { .at = fp->name, .len = strlen(fp->name) };

	if (fp->by_id)
		return -EIDRM;
	return kbr_client_may_miss(&client, &name, KBR_ACL_READ) ? -ENOENT : -EACCES;
}

/* Check access and resolve @fp->part, which may have been created since the last request. Return: 0 or -errno. */
static int kbr_fetch_find(struct kbr_request *req, struct kbr_fetch_part *fp)
{
	int err = 0;

	if (!fp->topic)
		return kbr_fetch_miss(req, fp);
	/* Another broker authorizes its own readers. Authorize a client first, so that no other error leaks data. */
	if (!kbr_fetch_is_peer(req))
		err = kbr_request_use_topic(req, fp->topic, KBR_MAY_CONSUME);
	if (err)
		return err;
	if (!fp->part && fp->index >= 0)
		fp->part = kbr_topic_partition(fp->topic, fp->index);
	if (!fp->part)
		return -ENOENT;
	/* If the ids differ, the topic was recreated and one of the two brokers does not know yet. */
	return fp->has_id ? kbr_topic_check_id(fp->topic, fp->id) : 0;
}

/*
 * Check that the last batch which the client read is in this log. If not, the client has read records of an old leader
 * that were truncated, and gets the point of divergence instead of records.
 */
static int kbr_fetch_check_last(struct kbr_fetch_part *fp)
{
	s32 found;
	s64 end;
	int err;

	/* The log has forgotten the epochs of remote records. */
	if (fp->last_epoch < 0 || kbr_log_is_remote(&fp->part->log, fp->offset))
		return 0;
	err = kbr_partition_epoch_end(fp->part, fp->last_epoch, &found, &end);
	if (err)
		return err;
	/* Deleted records cannot be compared, so the client falls back to auto.offset.reset. */
	if (found < 0 || fp->offset < kbr_log_floor(&fp->part->log))
		return -ERANGE;
	if (found >= fp->last_epoch && end >= fp->offset)
		return 0;
	fp->diverges = true;
	fp->diverging_epoch = found;
	fp->diverging_end = end;
	return 0;
}

/* Check a consumer's epochs. Only clients with version 11 or later know about fetching from followers. */
static int kbr_fetch_check(struct kbr_request *req, struct kbr_fetch_part *fp)
{
	int err = kbr_partition_check_epoch(fp->part, fp->leader_epoch);

	if (!err && req->header.version < 11)
		err = kbr_replica_check_leader(fp->part);
	/* Without epochs, a client takes OFFSET_OUT_OF_RANGE from a former leader for the truth. */
	if (!err && fp->leader_epoch < 0 && !kbr_fetch_is_peer(req) &&
	    fp->offset > kbr_log_end(&fp->part->log) && kbr_replica_may_be_behind(fp->part))
		err = -EREMOTE;
	return err ?: kbr_fetch_check_last(fp);
}

/* Should a nearer replica serve this consumer? Then the response names that replica instead of carrying records. */
static bool kbr_fetch_elsewhere(const struct kbr_fetch_state *state, struct kbr_fetch_part *fp)
{
	fp->nearest = unlikely(state->rack) ?
		      kbr_replica_nearest(fp->part, state->rack, fp->offset) : -1;
	return fp->nearest >= 0;
}

/* Report the end offsets that consumers may see, to a broker that fetches for readers of its /dev files. */
static void kbr_fetch_bound_readers(struct kbr_fetch_part *fp)
{
	fp->now.hw = kbr_replica_readers_end(fp->part);
	fp->now.stable = kbr_replica_readers_stable(fp->part);
}

/* Like kbr_partition_map_committed(), and collect the aborted transactions of the mapped records in @aborted. */
static int kbr_fetch_map_committed(struct kbr_fetch_part *fp, size_t max,
				   struct kbr_log_slice *slice, struct kbr_aborted_list *aborted)
{
	unsigned int tries = KBR_FETCH_TRIES;
	int ret, err;

	do {
		ret = kbr_partition_map_committed(fp->part, &fp->pos, max, slice, &fp->now);
		if (ret != 1)
			return ret;
		err = kbr_partition_aborted(fp->part, fp->offset, slice, aborted);
		if (!err)
			return 1;
		kbr_log_unmap(slice);
		/* Retry if compaction replaced the records; with fewer records if the list was too long. */
		if (err == -E2BIG)
			max = slice->len / 2;
	} while ((err == -ESTALE || err == -E2BIG) && --tries);
	return err == -ESTALE ? -EIO : err;
}

/* Map the records of @fp within the size limits. Return: 1 if @slice was mapped, 0 if there is none, or -errno. */
static int kbr_fetch_map(struct kbr_request *req, struct kbr_fetch_answer *answer,
			 struct kbr_fetch_part *fp, struct kbr_log_slice *slice)
{
	/* Lagging partitions chosen to catch up (@fp->turn) come first in the response, and share one max_bytes. */
	s64 share = fp->max_bytes - (fp->turn ? (s64)req->slices_bytes : 0);
	s64 max = min_t(s64, max(share, 0LL), answer->left);
	struct kbr_fetch_state *state = req->priv;
	int ret;

	if (state->refused)
		return -EPERM;
	ret = kbr_fetch_find(req, fp);
	if (!ret && kbr_fetch_watches(state))
		kbr_watch_look(&state->session->watch, &fp->watched, fp->part);
	if (!ret)
		ret = kbr_fetch_is_replica(req) ? kbr_fetch_check_replica(fp) : kbr_fetch_check(req, fp);
	if (ret)
		return ret;
	if (!kbr_fetch_is_replica(req))
		kbr_replica_note_consumer(fp->part);
	kbr_waiter_mark(&fp->mark, fp->part);
	if (answer->left <= 0 && (req->slices_bytes || state->owes))
		return kbr_partition_get_bounds(fp->part, &fp->now);
	fp->pos.offset = fp->offset;
	fp->pos.by_host = req->conn->by_host;
	if (kbr_fetch_is_replica(req))
		ret = kbr_fetch_map_replica(req, fp, max, slice);
	else if (fp->diverges || kbr_fetch_elsewhere(state, fp))
		ret = kbr_partition_get_bounds(fp->part, &fp->now);
	else if (state->committed)
		ret = kbr_fetch_map_committed(fp, max, slice, &answer->aborted);
	else
		ret = kbr_partition_map(fp->part, &fp->pos, max, slice, &fp->now);
	if (ret == 1 && unlikely(!slice->seg) && !kbr_conn_may_grow(req->conn)) {
		kbr_log_unmap(slice);
		return -EINPROGRESS;
	}
	if (ret == 1 && slice->len > max && req->slices_bytes) {
		/* Only the response's first batch may exceed the limits, which guarantees the consumer's progress. */
		kbr_log_unmap(slice);
		answer->have += max;
		return 0;
	}
	return ret;
}

/* ---- the response ---- */

/* Finish the current topic, if any: patch its partition count, and write its tagged fields. */
static void kbr_fetch_end_topic(struct kbr_request *req, const struct kbr_fetch_answer *answer)
{
	if (!answer->topic)
		return;
	kbr_wire_writer_patch_count(&req->reply, answer->partitions_at, answer->partitions);
	kbr_put_tags(&req->reply);
}

static void kbr_fetch_answer_topic(struct kbr_request *req, struct kbr_fetch_answer *answer,
				   const struct kbr_fetch_part *fp)
{
	struct kbr_wire_writer *w = &req->reply;

	if (answer->topic && !strcmp(answer->topic, fp->name))
		return;
	kbr_fetch_end_topic(req, answer);
	answer->topic = fp->name;
	answer->topics++;
	if (fp->by_id)
		kbr_put_uuid(w, fp->id);
	else
		kbr_put_string(w, fp->name);
	answer->partitions_at = kbr_put_open_count(w);
	answer->partitions = 0;
}

/* Write a partition's tagged fields: diverging epoch, current leader, compaction, tiers, age. */
static void kbr_fetch_answer_tags(struct kbr_request *req, struct kbr_fetch_answer *answer,
				  const struct kbr_fetch_part *fp, int ret, s64 age_ms)
{
	struct kbr_wire_writer *w = &req->reply;
	bool cleaned = fp->cleaned_now >= 0, tiered;
	struct kbr_replica_state now;
	bool other;

	if (!w->flexible)
		return;
	other = (ret == -EREMOTE || ret == -ESTALE) && kbr_replica_get(fp->part, &now, NULL);
	tiered = (ret >= 0 || ret == -ERANGE) && kbr_fetch_is_replica(req) &&
		 READ_ONCE(fp->part->log.tier.active);
	kbr_put_uvarint(w, fp->diverges + other + cleaned + tiered + !!answer->producers_len +
			   !!age_ms);
	if (fp->diverges) {
		kbr_put_tag(w, KBR_TAG_FETCH_DIVERGING_EPOCH, sizeof(s32) + sizeof(s64) + 1);
		kbr_put_s32(w, fp->diverging_epoch);
		kbr_put_s64(w, fp->diverging_end);
		kbr_put_tags(w);
	}
	if (other) {
		answer->hints = true;
		kbr_put_tag(w, KBR_TAG_FETCH_CURRENT_LEADER, 2 * sizeof(s32) + 1);
		kbr_put_s32(w, now.leader);
		kbr_put_s32(w, now.leader_epoch);
		kbr_put_tags(w);
	}
	if (cleaned) {
		kbr_put_tag(w, KBR_TAG_FETCH_CLEANED, sizeof(s64));
		kbr_put_s64(w, fp->cleaned_now);
	}
	if (unlikely(tiered))
		kbr_fetch_answer_tier(w, fp);
	if (unlikely(answer->producers_len)) {
		kbr_put_tag(w, KBR_TAG_FETCH_PRODUCERS, answer->producers_len);
		kbr_put_raw(w, answer->producers, answer->producers_len);
	}
	if (unlikely(age_ms)) {
		kbr_put_tag(w, KBR_TAG_FETCH_AGE, sizeof(s64));
		kbr_put_s64(w, age_ms);
	}
}

/* Write the aborted transactions, or null unless the isolation level is read_committed. */
static void kbr_fetch_answer_aborted(struct kbr_request *req, const struct kbr_aborted_list *aborted)
{
	const struct kbr_fetch_state *state = req->priv;
	struct kbr_wire_writer *w = &req->reply;
	size_t i;

	kbr_put_count(w, state->committed ? (s32)aborted->count : -1);
	for (i = 0; state->committed && i < aborted->count; i++) {
		kbr_put_s64(w, aborted->txn[i].producer);
		kbr_put_s64(w, aborted->txn[i].first);
		kbr_put_tags(w);
	}
}

/* Write one partition; @ret and @slice as from kbr_fetch_map(). */
static int kbr_fetch_answer_partition(struct kbr_request *req, struct kbr_fetch_answer *answer,
				      struct kbr_fetch_part *fp, int ret,
				      struct kbr_log_slice *slice)
{
	struct kbr_wire_writer *w = &req->reply;
	s64 age_ms = 0;
	int err = 0;

	kbr_fetch_answer_topic(req, answer, fp);
	answer->partitions++;
	kbr_put_s32(w, fp->index);
	kbr_put_s16(w, kbr_error_to_kafka(ret));
	kbr_put_s64(w, fp->now.hw);
	kbr_put_s64(w, fp->now.stable);
	if (req->header.version >= 5)
		kbr_put_s64(w, fp->now.start);
	kbr_fetch_answer_aborted(req, &answer->aborted);
	if (req->header.version >= 11)
		kbr_put_s32(w, ret < 0 ? -1 : fp->nearest);
	kbr_put_bytes_length(w, ret == 1 ? slice->len : 0);
	if (ret == 1) {
		fp->served = true;
		if (kbr_fetch_is_replica(req) && unlikely(fp->offset < fp->now.hw))
			age_ms = kbr_fetch_age_ms(fp, slice);
		err = kbr_request_add_slice(req, fp->topic, slice);
	}
	kbr_fetch_answer_tags(req, answer, fp, ret, age_ms);
	return err;
}

/*
 * Must the session's next request check @fp even if the partition does not change? Yes if the client is behind, or if
 * this response includes @fp. The response may be lost, and the next request must record which high watermark a
 * follower was sent.
 */
static bool kbr_fetch_again(const struct kbr_fetch_state *state, const struct kbr_fetch_part *fp, int ret)
{
	if (ret || fp->diverges || fp->now.hw != fp->told.hw || fp->now.start != fp->told.start)
		return true;
	if (state->replica >= 0)
		return fp->throttled || fp->cleaned_now != fp->cleaned_told ||
		       fp->now.mark != fp->told.mark || kbr_log_end(&fp->part->log) > fp->offset;
	return fp->offset != (state->committed ? fp->now.stable : fp->now.hw) || fp->now.stable != fp->told.stable ||
	       fp->nearest >= 0 || READ_ONCE(fp->topic->condemned);
}

static int kbr_fetch_partition(struct kbr_request *req, struct kbr_fetch_answer *answer,
			       struct kbr_fetch_part *fp)
{
	struct kbr_fetch_state *state = req->priv;
	bool watches = kbr_fetch_watches(state), deferred;
	struct kbr_log_slice slice;
	int ret;

	fp->served = false;
	fp->nearest = -1;
	fp->throttled = false;
	fp->waits = false;
	if (!kbr_fetch_is_replica(req))
		fp->diverges = false;
	fp->now = KBR_PARTITION_NO_BOUNDS;
	fp->cleaned_now = -1;
	answer->aborted.count = 0;
	ret = kbr_fetch_map(req, answer, fp, &slice);
	if (ret >= 0 && unlikely(kbr_fetch_lacks_producers(req, fp)) &&
	    !kbr_fetch_find_producers(answer, fp)) {
		if (ret)
			kbr_log_unmap(&slice);
		ret = 0;
		fp->throttled = true;
	}
	/* A tiny transaction marker can expose many records, so count the log's old bytes as new for the wake-up. */
	if (state->committed && fp->now.stable < fp->now.hw)
		fp->mark.size = 0;
	if (ret >= 0 && !fp->diverges && fp->cleaned >= 0 && kbr_fetch_is_replica(req))
		fp->cleaned_now = kbr_replica_tombstones_below(fp->part);
	/* A follower is ahead of the high watermark, and must be woken even if only the watermark advances. */
	fp->watch = kbr_fetch_is_replica(req) ? fp->now.hw : max(fp->now.hw, fp->offset);
	/* While a high watermark is deferred, any wake-up counts, such as that of a stop. */
	deferred = !ret && fp->defers && kbr_fetch_defer_hw(state, fp);
	if (deferred)
		fp->watch = fp->told.hw;
	/* Remote records are on their way. Any wake-up of the partition may bring them. */
	if (unlikely(ret == -EINPROGRESS)) {
		if (!answer->missed || kbr_tier_is_late(answer->missed->part))
			answer->missed = fp;
		fp->watch = -1;
		fp->mark.size = 0;
		ret = 0;
	}
	if (watches) {
		fp->again = fp->turn_end || (!fp->waits && kbr_fetch_again(state, fp, ret));
		if (!kbr_fetch_is_replica(req))
			kbr_watch_expect_bytes(&fp->watched, fp->watch, &fp->mark);
		else if (fp->throttled)
			kbr_watch_expect(&fp->watched, S64_MAX, fp->waits ? fp->offset + fp->slack : S64_MAX, S64_MAX);
		else
			kbr_watch_expect(&fp->watched, fp->offset, fp->watch, fp->now.mark);
	}
	/* A proof of leadership waits for the follower's next Fetch. */
	if (ret >= 0 && state->replica >= 0 && kbr_replica_awaits_fetch(fp->part, state->replica)) {
		fp->again = true;
		answer->now = true;
	}
	if (ret < 0) {
		/* Forget the reported offsets, so that the first response after the error sends them again. */
		if (ret != -ERANGE || !kbr_fetch_is_peer(req))
			fp->now = KBR_PARTITION_NO_BOUNDS;
		else if (!kbr_fetch_is_replica(req))
			kbr_fetch_bound_readers(fp);
		answer->now = true;
	} else if (ret) {
		/* Records behind an open transaction become readable when its marker advances the high watermark. */
		fp->watch = state->committed ? fp->now.hw : slice.next;
		answer->left -= slice.len;
		answer->have += slice.len;
		if (slice.next < (state->committed ? fp->now.stable : fp->now.hw) ||
		    kbr_fetch_is_replica(req)) {
			/* A limit or the segment's end cut the records short, so count the partition as full. */
			answer->have += max_t(s64, fp->max_bytes - (s64)slice.len, 0);
			fp->watch = S64_MAX;
		}
	} else if (fp->throttled) {
		/* New records must not wake the request while the partition is throttled. */
		fp->watch = S64_MAX;
		fp->now = fp->told;
		fp->cleaned_now = fp->cleaned_told;
		return 0;
	} else if (fp->diverges || fp->nearest >= 0 || answer->producers_len ||
		   (kbr_fetch_is_replica(req) &&
		    ((fp->now.hw > fp->told.hw && !deferred) || fp->now.start > fp->told.start ||
		     fp->now.mark > fp->told.mark))) {
		answer->now = true;
	} else if (!answer->all && fp->now.hw == fp->told.hw && fp->now.start == fp->told.start &&
		   fp->now.stable == fp->told.stable && fp->cleaned_now == fp->cleaned_told) {
		return 0;
	}
	return kbr_fetch_answer_partition(req, answer, fp, ret, &slice);
}

/* Write the whole response from the current state of the partitions. */
static int kbr_fetch_answer(struct kbr_request *req, struct kbr_fetch_answer *answer)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_fetch_part *fp;
	int err = 0;

	*answer = (struct kbr_fetch_answer) {
		.all = !state->session,
		.left = state->max_bytes,
	};
	state->throttled_ms = S64_MAX;
	if (kbr_fetch_is_replica(req) && !state->refused && (state->session || state->want_session))
		state->throttled_ms = kbr_fetch_turn_plan(state->parts, state->replica);
	kbr_put_s32(w, 0);	/* throttle_time_ms */
	if (req->header.version >= 7) {
		kbr_put_s16(w, kbr_error_to_kafka(state->err));
		answer->session_at = w->len;
		kbr_put_s32(w, state->session ? state->session->id : 0);
	}
	answer->topics_at = kbr_put_open_count(w);
	list_for_each_entry(fp, &state->parts->due, due) {
		if (state->err)
			break;
		err = kbr_fetch_partition(req, answer, fp);
		if (unlikely(answer->producers)) {
			kvfree(answer->producers);
			answer->producers = NULL;
			answer->producers_len = 0;
		}
		if (!err && kbr_request_is_futile(req))
			err = -ECANCELED;
		if (err)
			break;
	}
	kvfree(answer->aborted.txn);
	if (err)
		return err;
	/* One download keeps the client busy. The others wait for room in the cache. */
	if (unlikely(answer->missed) && (!req->slices_held || answer->have < state->min_bytes))
		kbr_tier_urge(answer->missed->part, answer->missed->offset);
	kbr_fetch_end_topic(req, answer);
	kbr_wire_writer_patch_count(w, answer->topics_at, answer->topics);
	if (answer->hints && req->header.version >= KBR_FETCH_ENDPOINTS)
		kbr_admin_put_endpoints(req);
	else
		kbr_put_tags(w);
	return 0;
}

/* Discard a response that has fewer than min_bytes. */
static void kbr_fetch_discard(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;

	kbr_request_drop_slices(req);
	req->reply.len = state->reply_at;
}

/*
 * The response is about to be sent: start reading all its records from disk. If a partition has more records, also
 * arrange read-ahead for the client's next Fetch. The read-ahead includes the following batch header, which that Fetch
 * reads to find where its data ends.
 */
static void kbr_fetch_read_ahead(struct kbr_request *req)
{
	u64 room = ((u64)totalram_pages() << PAGE_SHIFT) / KBR_FETCH_AHEAD_SHARE;
	const struct kbr_fetch_state *state = req->priv;
	struct kbr_reply_slice *reply = req->slices;
	const struct kbr_fetch_part *fp;
	unsigned int behind = 0;
	size_t ahead;

	list_for_each_entry(fp, &state->parts->due, due)
		behind += fp->offset < fp->now.hw;
	list_for_each_entry(fp, &state->parts->due, due) {
		if (!fp->served)
			continue;
		kbr_conn_read_ahead(req->conn, reply->slice.file, reply->slice.pos,
				    reply->slice.len);
		ahead = clamp_t(s64, fp->max_bytes, reply->slice.len, 2 * reply->slice.len) + KBR_BATCH_HEADER_LEN;
		if (reply->slice.next < fp->now.hw && (u64)ahead * behind <= room)
			reply->ahead = ahead;
		reply++;
		cond_resched();
	}
}

/*
 * Store the response's offsets in the fetch session, so that the next one omits unchanged partitions. Create the
 * session if the client asked for one.
 */
static void kbr_fetch_told(struct kbr_request *req, const struct kbr_fetch_answer *answer)
{
	struct kbr_fetch_state *state = req->priv;
	bool watches = kbr_fetch_watches(state);
	struct kbr_fetch_part *fp, *next;
	unsigned int slice = 0;
	LIST_HEAD(served);
	LIST_HEAD(due);

	if (!state->session && !state->want_session)
		return;
	list_for_each_entry_safe(fp, next, &state->parts->due, due) {
		fp->told = fp->now;
		fp->cleaned_told = fp->cleaned_now;
		if (fp->served) {
			if (fp->turn)
				kbr_fetch_turn_taken(state->parts, fp, req->slices[slice].slice.next);
			fp->pos = req->slices[slice++].slice.next_pos;
			/* Move a served partition to the end, so that the others get their share next time. */
			list_move_tail(&fp->node, &served);
			list_move_tail(&fp->due, &due);
		} else if (watches && !fp->again) {
			list_del_init(&fp->due);
		}
	}
	list_splice_tail(&served, &state->parts->list);
	list_splice_tail(&due, &state->parts->due);
	if (state->want_session) {
		state->session = kbr_fetch_session_create(req->conn->server, &state->own,
							  state->refused ? -1 : state->replica);
		if (!state->session)
			return;
		state->session->topic_ids = state->by_id;
		kbr_wire_writer_patch_s32(&req->reply, answer->session_at, state->session->id);
	}
	/* Release the session now: its next request may arrive before this response is sent. */
	kbr_fetch_session_end(state->session);
	state->session = NULL;
	state->parts = &state->own;
}

/* ---- waiting ---- */

/* Has any partition changed since the response was written? */
static bool kbr_fetch_behind(const struct kbr_fetch_state *state)
{
	const struct kbr_fetch_part *fp;

	list_for_each_entry(fp, &state->parts->list, node) {
		if (kbr_partition_hw(fp->part) > fp->watch || kbr_topic_gone(fp->topic))
			return true;
		if (state->replica >= 0 && ((!fp->throttled && kbr_log_end(&fp->part->log) > fp->offset) ||
					    kbr_partition_state(fp->part) != KBR_PARTITION_LEADER))
			return true;
	}
	return false;
}

/* Park the request on each partition's wait queue until @bytes more have arrived. Return: false without memory. */
static bool kbr_fetch_wait(struct kbr_request *req, s64 bytes)
{
	struct kbr_fetch_state *state = req->priv;
	unsigned int count = state->parts->count;
	struct kbr_fetch_part *fp;
	s64 ms = ktime_ms_delta(state->deadline, kbr_clock_mono_ns());

	/* The request's partitions stay the same, so allocate their wait queue entries only for the first wait. */
	if (!state->entries) {
		state->entries = kvcalloc(count, sizeof(*state->entries), GFP_KERNEL);
		if (!state->entries)
			return false;
		req->pinned += count * sizeof(*state->entries);
	}
	kbr_request_park(req, state->entries, max_t(s64, min(ms, state->throttled_ms), 0) + 1);
	kbr_waiter_need_bytes(&req->waiter, bytes);
	list_for_each_entry(fp, &state->parts->list, node) {
		if (kbr_fetch_is_replica(req))
			kbr_waiter_add_replica(&req->waiter, fp->part,
					       fp->throttled ? S64_MAX : fp->offset, fp->watch);
		else
			kbr_waiter_add_bytes(&req->waiter, fp->part, fp->watch, &fp->mark);
	}
	return true;
}

/* Add the session's partitions that have changed to the list that this request checks (the "due" list). */
static void kbr_fetch_take_news(struct kbr_fetch_state *state)
{
	struct kbr_watch_entry *entry;

	if (!kbr_fetch_watches(state))
		return;
	while ((entry = kbr_watch_take(&state->session->watch)))
		kbr_fetch_parts_due(state->parts, container_of(entry, struct kbr_fetch_part, watched));
}

/* Park the request until the watched partitions have @bytes more, including bytes that have arrived meanwhile. */
static void kbr_fetch_watch(struct kbr_request *req, s32 bytes)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_part *fp, *next;
	s64 ms = ktime_ms_delta(state->deadline, kbr_clock_mono_ns());

	list_for_each_entry_safe(fp, next, &state->parts->due, due)
		if (!fp->again)
			list_del_init(&fp->due);
	kbr_request_park(req, NULL, max_t(s64, min(ms, state->throttled_ms), 0) + 1);
	kbr_watch_wake(&state->session->watch, &req->waiter, bytes);
}

/*
 * Respond if there is enough data or the request cannot wait. Otherwise add the waiters, and check once more for
 * records that arrived before that; then either respond or park.
 */
static enum kbr_request_state kbr_fetch_run(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_answer answer;
	bool waits = false;

	for (;;) {
		if (kbr_fetch_answer(req, &answer))
			return KBR_REQUEST_CLOSE;
		if (answer.now || !state->parts->count || answer.have >= state->min_bytes ||
		    ktime_compare(kbr_clock_mono_ns(), state->deadline) >= 0)
			break;
		if (kbr_fetch_watches(state)) {
			kbr_fetch_discard(req);
			kbr_fetch_watch(req, state->min_bytes - answer.have);
			return KBR_REQUEST_PARKED;
		}
		if (!waits && !kbr_fetch_wait(req, state->min_bytes - answer.have))
			break;
		if (waits || !kbr_fetch_behind(state)) {
			kbr_fetch_discard(req);
			return KBR_REQUEST_PARKED;
		}
		kbr_fetch_discard(req);
		waits = true;
	}
	kbr_waiter_drop(&req->waiter);
	kbr_fetch_charge(req);
	kbr_fetch_read_ahead(req);
	kbr_fetch_told(req, &answer);
	return KBR_REQUEST_DONE;
}

/* ---- the request ---- */

/* Forget what earlier responses have reported for @fp, so that the next response has all its offsets. */
static void kbr_fetch_forget_told(struct kbr_fetch_part *fp)
{
	fp->told = KBR_PARTITION_NO_BOUNDS;
	fp->cleaned_told = -1;
}

static struct kbr_fetch_part *kbr_fetch_part_new(const char *name, s32 index)
{
	size_t size = strlen(name) + 1;
	struct kbr_fetch_part *fp = kzalloc(struct_size(fp, name, size), GFP_KERNEL);

	if (!fp)
		return NULL;
	memcpy(fp->name, name, size);
	fp->index = index;
	fp->cleaned = -1;
	kbr_fetch_forget_told(fp);
	return fp;
}

static struct kbr_topic *kbr_fetch_lookup(struct kbr_request *req, const struct kbr_fetch_part *fp)
{
	struct kbr_broker *broker = kbr_request_broker(req);

	return kbr_topic_unless_condemned(fp->by_id ? kbr_topic_lookup_id(broker, fp->id) :
						      kbr_topic_lookup(broker, fp->name));
}

/* For the partitions that this request checks, look the topic up again if it was missing or has been deleted. */
static void kbr_fetch_find_topics(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_part *fp, *last = NULL;

	list_for_each_entry(fp, &state->parts->due, due) {
		if (!fp->topic || kbr_topic_gone(fp->topic) || READ_ONCE(fp->topic->condemned)) {
			kbr_watch_del(&fp->watched);
			kbr_topic_put(fp->topic);
			fp->part = NULL;
			/* A new topic of the same name starts without a cached position or reported bounds. */
			fp->pos = (struct kbr_log_pos) {};
			kbr_fetch_forget_told(fp);
			/* Partitions of one topic mostly come one after the other. */
			if (last && last->topic && !strcmp(last->name, fp->name)) {
				kbr_topic_get(last->topic);
				fp->topic = last->topic;
			} else {
				fp->topic = kbr_fetch_lookup(req, fp);
			}
			cond_resched();
		}
		last = fp;
	}
}

/* Find or add the state of a partition that the request lists, and queue the partition to be checked. */
static struct kbr_fetch_part *kbr_fetch_take(struct kbr_request *req,
					     const struct kbr_topic_key *key, const char *name,
					     s32 index)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_part *fp = kbr_fetch_parts_find(state->parts, name, index);
	/* A follower's session may hold all partitions that this broker leads, added over several requests. */
	unsigned int most = kbr_fetch_is_replica(req) && !state->refused ?
			    KBR_SESSION_PARTITIONS_MAX : KBR_FETCH_PARTITIONS_MAX;

	if (fp) {
		kbr_fetch_parts_due(state->parts, fp);
		return fp;
	}
	if (state->parts->count >= most)
		return ERR_PTR(-E2BIG);
	fp = kbr_fetch_part_new(name, index);
	if (!fp)
		return ERR_PTR(-ENOMEM);
	fp->by_id = key->by_id;
	memcpy(fp->id, key->id, sizeof(fp->id));
	if (!state->session) {
		kbr_fetch_parts_add(&state->own, fp);
		req->pinned += struct_size(fp, name, strlen(name) + 1);
	} else if (kbr_fetch_session_add(state->session, fp)) {
		kfree(fp);
		return ERR_PTR(-EBADF);
	}
	return fp;
}

static void kbr_fetch_parse_tags(struct kbr_wire_reader *r, struct kbr_fetch_part *fp)
{
	struct kbr_wire_reader field;
	u32 count;

	fp->synced = -1;
	fp->cleaned = -1;
	fp->has_id = false;
	fp->defers = false;
	fp->history = 0;
	fp->empty = false;
	for (count = kbr_get_tag_count(r); count; count--) {
		switch (kbr_get_tag(r, &field)) {
		case KBR_TAG_FETCH_SYNCED:
			fp->synced = kbr_get_s64(&field);
			break;
		case KBR_TAG_FETCH_CLEANED:
			fp->cleaned = kbr_get_s64(&field);
			if (field.bad)
				fp->cleaned = -1;
			break;
		case KBR_TAG_FETCH_REFRESH:
			kbr_fetch_forget_told(fp);
			break;
		case KBR_TAG_FETCH_DEFER:
			fp->defers = true;
			break;
		case KBR_TAG_FETCH_HISTORY:
			fp->history = kbr_get_s32(&field);
			fp->empty = kbr_get_s8(&field);
			break;
		case KBR_TAG_IDENTITY:
			if (fp->by_id)
				break;
			kbr_get_uuid(&field, fp->id);
			fp->partition_epoch = kbr_get_s32(&field);
			fp->has_id = !field.bad;
			break;
		}
	}
}

static int kbr_fetch_parse_partition(struct kbr_request *req, const struct kbr_topic_key *key,
				     const char *name)
{
	struct kbr_wire_reader *r = &req->body;
	struct kbr_fetch_part *fp;

	fp = kbr_fetch_take(req, key, name, kbr_get_s32(r));
	if (IS_ERR(fp))
		return PTR_ERR(fp);
	fp->leader_epoch = req->header.version >= 9 ? kbr_get_s32(r) : -1;
	fp->offset = kbr_get_s64(r);
	fp->last_epoch = req->header.version >= 12 ? kbr_get_s32(r) : -1;
	fp->log_start = req->header.version >= 5 ? kbr_get_s64(r) : -1;
	fp->max_bytes = kbr_get_s32(r);
	kbr_fetch_parse_tags(r, fp);
	return 0;
}

/* Read a topic, and store in @text the key for its partitions: the name, or the id as text. */
static int kbr_fetch_get_name(struct kbr_request *req, struct kbr_topic_key *key,
			      char text[KBR_TOPIC_NAME_MAX + 1])
{
	kbr_get_topic_key(req, &req->body, KBR_FETCH_BY_ID, key);
	if (!key->by_id)
		return kbr_str_copy(&key->name, text, KBR_TOPIC_NAME_MAX + 1);
	kbr_uuid_print(key->id, text);
	return 0;
}

static int kbr_fetch_parse_topics(struct kbr_request *req)
{
	struct kbr_wire_reader *r = &req->body;
	s32 topics = kbr_get_count(r), count;
	char text[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic_key key;
	int err;

	while (topics--) {
		/* An impossible name fails the request, so that no overlong name is copied for each partition. */
		err = kbr_fetch_get_name(req, &key, text);
		count = kbr_get_count(r);
		while (!err && count--)
			err = kbr_fetch_parse_partition(req, &key, text);
		kbr_get_tags(r);
		if (!err && kbr_request_is_futile(req))
			err = -ECANCELED;
		if (err)
			return err;
	}
	return 0;
}

/* Read forgotten_topics_data, and remove those partitions from the session, if there is one. */
static int kbr_fetch_parse_forgotten(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_wire_reader *r = &req->body;
	s32 topics = kbr_get_count(r), count;
	char text[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic_key key;
	struct kbr_fetch_part *fp;
	bool known;
	s32 index;

	while (topics--) {
		known = !kbr_fetch_get_name(req, &key, text);
		count = kbr_get_count(r);
		while (count--) {
			index = kbr_get_s32(r);
			fp = known && state->session ?
			     kbr_fetch_parts_find(state->parts, text, index) : NULL;
			if (fp)
				kbr_fetch_session_del(state->session, fp);
		}
		kbr_get_tags(r);
	}
	return 0;
}

/* Read a consumer's rack if rack-aware replica selection is on, so that responses can redirect it. */
static int kbr_fetch_parse_rack(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_fetch_state *state = req->priv;
	struct kbr_str rack = kbr_get_string(&req->body);
	char text[KBROKER_RACK_MAX + 1];

	if (kbr_fetch_is_replica(req) || !READ_ONCE(broker->config.replica_nearest) ||
	    !kbr_cluster_is_member(broker))
		return 0;
	/* A rack that is too long to copy cannot match any broker's rack. */
	if (!rack.len || kbr_str_copy(&rack, text, sizeof(text)))
		return 0;
	state->rack = kstrdup(text, GFP_KERNEL);
	return state->rack ? 0 : -ENOMEM;
}

/* Read the tagged fields at the end of the request, which only followers send. */
static void kbr_fetch_parse_follower(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;
	struct kbr_wire_reader field;
	u32 count, tag;

	for (count = kbr_get_tag_count(&req->body); count; count--) {
		tag = kbr_get_tag(&req->body, &field);
		/* Our followers use an older version, so this replica is none of them. */
		if (tag == KBR_TAG_FETCH_REPLICA_STATE &&
		    req->header.version >= KBR_FETCH_NO_REPLICA) {
			state->replica = kbr_get_s32(&field);
			state->refused = kbr_fetch_is_replica(req);
		}
		/* A follower may fetch over several connections ("links"). */
		if (tag == KBR_TAG_FETCH_LINK && state->want_session && kbr_fetch_is_replica(req)) {
			state->own.link = (u8)kbr_get_s8(&field) % KBR_FETCH_LINKS_MAX;
			state->own.links = kbr_get_s8(&field);
		}
	}
}

/* Resume fetch session @id. With @epoch 0 or -1, close the session instead; 0 also asks for a new session. */
static void kbr_fetch_join(struct kbr_request *req, s32 id, s32 epoch)
{
	struct kbr_server *server = req->conn->server;
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_session *session;

	if (epoch == KBR_SESSION_EPOCH_NEW || epoch == KBR_SESSION_EPOCH_NONE) {
		if (id)
			kbr_fetch_session_close(server, id);
		state->want_session = epoch == KBR_SESSION_EPOCH_NEW;
		return;
	}
	session = kbr_fetch_session_begin(server, id, epoch);
	if (IS_ERR(session)) {
		state->err = PTR_ERR(session);
		return;
	}
	if (session->topic_ids != state->by_id) {
		/* This error makes the client open a new session. */
		kbr_fetch_session_end(session);
		state->err = -EPROTOTYPE;
		return;
	}
	state->session = session;
	state->parts = &session->parts;
}

/* Close the request's session, because it is empty or cannot grow, and continue without one. */
static void kbr_fetch_leave(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;
	s32 id = state->session->id;

	kbr_fetch_session_end(state->session);
	kbr_fetch_session_close(req->conn->server, id);
	state->session = NULL;
	state->parts = &state->own;
}

/* Are the consumer's connection, rights, version and isolation unchanged? Then idle partitions need no new check. */
static bool kbr_fetch_keeps_view(const struct kbr_request *req)
{
	const struct kbr_fetch_state *state = req->priv;
	const struct kbr_fetch_view view = {
		.conn = req->conn->id,
		.cred = req->conn->cred,
		/* Pairs with kbr_acls_outdate(): later access checks see ACLs of at least this generation. */
		.rights = smp_load_acquire(&kbr_request_broker(req)->acls->generation),
		.version = req->header.version,
		.committed = state->committed,
	};
	bool same = !memcmp(&state->session->view, &view, sizeof(view));

	state->session->view = view;
	return same;
}

/*
 * Choose the "due" partitions, which the request checks: the listed ones, the changed ones, and those kept by
 * kbr_fetch_again(). Periodically all are due, because a follower's lag is judged by time, and because no partition is
 * woken when a consumer's nearest replica changes.
 */
static void kbr_fetch_choose(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_session *session = state->session;
	s64 now_ms = kbr_clock_mono_ms(), pause_ms;
	struct kbr_fetch_part *fp, *next;
	bool some = kbr_fetch_watches(state);
	LIST_HEAD(served);

	if (!session)
		return;
	kbr_fetch_take_news(state);
	if (some && !kbr_fetch_is_replica(req)) {
		some = kbr_fetch_keeps_view(req);
		/* Changed partitions come before the partitions that were served last time. */
		list_for_each_entry_safe(fp, next, &state->parts->due, due)
			if (fp->served)
				list_move_tail(&fp->due, &served);
		list_splice_tail(&served, &state->parts->due);
	}
	/* Check all partitions well within replica.lag.time.max.ms, so that an active follower never seems to lag. */
	pause_ms = min_t(s64, KBR_SESSION_LOOK_MS,
			 READ_ONCE(broker->config.replica_lag_time_max_ms) / 4);
	if (some && now_ms - session->looked < pause_ms)
		return;
	list_for_each_entry(fp, &state->parts->list, node)
		list_move_tail(&fp->due, &state->parts->due);
	session->looked = now_ms;
}

static void kbr_fetch_note_all(struct kbr_request *req)
{
	const struct kbr_fetch_state *state = req->priv;
	struct kbr_fetch_part *fp;
	s64 now_ms;

	if (!kbr_fetch_is_replica(req) || state->refused)
		return;
	now_ms = kbr_clock_mono_ms();
	list_for_each_entry(fp, &state->parts->due, due) {
		kbr_fetch_note(req, fp, kbr_fetch_find(req, fp), now_ms);
		cond_resched();
	}
}

static int kbr_fetch_parse(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_fetch_state *state = req->priv;
	struct kbr_wire_reader *r = &req->body;
	s64 allowed = kbr_request_fetch_max(req);
	s32 max_wait_ms, id, epoch;
	int err;

	state->by_id = req->header.version >= KBR_FETCH_BY_ID;
	state->replica = req->header.version < KBR_FETCH_NO_REPLICA ? kbr_get_s32(r) : -1;
	if (state->replica >= 0) {
		state->refused = kbr_request_peer(req, &state->replica_epoch) != state->replica;
		req->began = 0;
	}
	max_wait_ms = kbr_get_s32(r);
	state->deadline = ktime_add_ms(kbr_clock_mono_ns(), max(max_wait_ms, 0));
	state->min_bytes = kbr_get_s32(r);
	state->max_bytes = min_t(s64, max(kbr_get_s32(r), 0),
				 READ_ONCE(broker->config.fetch_bytes_max));
	state->max_bytes = min_t(s64, state->max_bytes, allowed);
	state->owes = !allowed;
	state->min_bytes = min(state->min_bytes, state->max_bytes);
	state->committed = kbr_get_s8(r) == KBR_ISOLATION_COMMITTED;
	if (req->header.version >= 7) {
		id = kbr_get_s32(r);
		epoch = kbr_get_s32(r);
		kbr_fetch_join(req, id, epoch);
		if (state->err)
			return 0;
	}
	err = kbr_fetch_parse_topics(req);
	if (!err && req->header.version >= 7)
		err = kbr_fetch_parse_forgotten(req);
	if (!err && req->header.version >= 11)
		err = kbr_fetch_parse_rack(req);
	if (!err)
		kbr_fetch_parse_follower(req);
	if (err == -EBADF) {
		/* The session cannot grow any more. The error makes the client send a full request. */
		state->err = err;
		kbr_fetch_leave(req);
		return 0;
	}
	if (err)
		return err;
	if (state->session && !state->parts->count)
		kbr_fetch_leave(req);
	kbr_fetch_choose(req);
	kbr_fetch_find_topics(req);
	kbr_fetch_note_all(req);
	return 0;
}

static enum kbr_request_state kbr_fetch_start(struct kbr_request *req)
{
	struct kbr_fetch_state *state = kzalloc(sizeof(*state), GFP_KERNEL);

	if (!state)
		return KBR_REQUEST_CLOSE;
	kbr_fetch_parts_init(&state->own);
	state->parts = &state->own;
	state->reply_at = req->reply.len;
	req->priv = state;
	req->pinned = sizeof(*state);
	if (kbr_fetch_parse(req))
		return KBR_REQUEST_CLOSE;
	/* The request is fully parsed and may wait for a long time, so free its frame. */
	kbr_request_drop_frame(req);
	return kbr_fetch_run(req);
}

static enum kbr_request_state kbr_fetch_resume(struct kbr_request *req, bool expired)
{
	struct kbr_fetch_state *state = req->priv;

	kbr_waiter_drop(&req->waiter);
	/* A follower skips the periodic check of all partitions, since its progress is recorded once per request. */
	if (kbr_fetch_is_replica(req))
		kbr_fetch_take_news(state);
	else
		kbr_fetch_choose(req);
	/* The wait for records does not count as request latency. */
	if (req->began)
		req->began = ktime_get();
	if (expired)
		state->deadline = 0;
	return kbr_fetch_run(req);
}

static void kbr_fetch_drop(struct kbr_request *req)
{
	struct kbr_fetch_state *state = req->priv;

	if (!state)
		return;
	kbr_waiter_drop(&req->waiter);
	if (state->session)
		kbr_fetch_session_end(state->session);
	kbr_fetch_parts_free(&state->own);
	kvfree(state->entries);
	kfree(state->rack);
	kfree(state);
	req->priv = NULL;
}

const struct kbr_handler kbr_handle_fetch = {
	.start = kbr_fetch_start,
	.resume = kbr_fetch_resume,
	.drop = kbr_fetch_drop,
	.looks = true,
};
