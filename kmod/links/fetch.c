// SPDX-License-Identifier: GPL-2.0-only
/*
 * Fetch requests of a link, and the handling of their responses. A leader is trusted no more than a client: the whole
 * response is checked against the schema before any of it takes effect, and each batch is validated again when it is
 * appended.
 *
 * A request lists only the partitions that have changed since the previous request. A partition that the leader
 * refuses is removed from the session for a while, because its error would make every Fetch return at once.
 *
 * After a few records, the next Fetch waits for their sync. One request then reports that sync and
 * gets all that the leader has appended meanwhile.
 */
#include <linux/mm.h>

#include "base/clock.h"
#include "base/error.h"
#include "broker/broker_checkpoint.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/replica_defer.h"
#include "broker/replica_follow.h"
#include "broker/replica_throttle.h"
#include "codec/kafka_error.h"
#include "codec/proto/fetched.h"
#include "codec/proto/proto.h"
#include "links/fetcher.h"

/* Every LOOK_MS, the next LOOK_PARTS partitions are checked, so that a missed notification stalls no replica. */
#define KBR_LINK_LOOK_MS	1000
#define KBR_LINK_LOOK_PARTS	100U
/* Limit for the partition list of one Fetch, bytes; it keeps the request below the leader's size limit */
#define KBR_LINK_PARTS_BYTES	(KBR_REQUEST_BYTES_MAX / 2)
/* Up to this many truncations are batched, so that the checkpoint files are saved at most once for all of them. */
#define KBR_LINK_CUTS_MAX	256
/* After a response of up to SYNC_BYTES, the next Fetch waits up to SYNC_MS for its sync. */
#define KBR_LINK_SYNC_BYTES	(256U << 10)
#define KBR_LINK_SYNC_MS	5
/* No Fetch waits for this long after records with flush.policy=async, which wait for no disk. */
#define KBR_LINK_EAGER_MS	1000

/**
 * struct kbr_link_cuts - a batch of logs that a Fetch response requires to be truncated or restarted
 * @count: entries of @cut
 * @cut: the partitions, each with a reference on its topic
 * @cut.planned: the truncation is registered in advance, so checkpoint files describe the log as already truncated
 * @cut.fetched: the leader's response for the partition
 */
struct kbr_link_cuts {
	unsigned int count;
	struct {
		struct kbr_partition *part;
		bool planned;
		struct kbr_fetched_part fetched;
	} *cut;
};

static const struct kbr_broker_config *kbr_link_config(const struct kbr_link *link)
{
	return &link->fetcher->broker->config;
}

/* If the partition catches up faster than the replication throttle allows, pause it and return true. */
static bool kbr_link_part_throttled(struct kbr_link *link, struct kbr_link_part *lp)
{
	s64 ms = kbr_replica_throttle_ms(lp->part, READ_ONCE(link->fetcher->broker->id), false);

	if (likely(!ms))
		return false;
	kbr_link_part_wait(lp, min_t(s64, ms, MSEC_PER_SEC));
	return true;
}

/* Read the replica's position into @pos, and return true if the next Fetch must list the partition. */
static bool kbr_link_part_changed(struct kbr_link *link, struct kbr_link_part *lp,
				  struct kbr_replica_position *pos)
{
	bool deferred = lp->defers;

	/* kbr_link_wake_parts() queues the partition again when its pause ends. */
	if (lp->backoff.waits)
		return false;
	if (kbr_replica_get_position(lp->part, pos) || pos->leader != link->peer ||
	    kbr_link_part_throttled(link, lp))
		return false;
	/* The leader's DeleteRecords takes a reported start for a saved one. */
	if (unlikely(lp->save))
		pos->start = min(pos->start, lp->start);
	lp->defers = kbr_replica_allow_defer(lp->part, pos->end);
	return !lp->in_session || pos->end != lp->offset || pos->start != lp->start ||
	       pos->synced != lp->synced || pos->leader_epoch != lp->epoch ||
	       pos->partition_epoch != lp->partition_epoch || pos->cleaned != lp->cleaned ||
	       pos->history != lp->history || pos->last_epoch != lp->last_epoch ||
	       (deferred && !lp->defers);
}

static void kbr_link_put_part(struct kbr_link *link, struct kbr_link_part *lp,
			      const struct kbr_replica_position *pos)
{
	/*
	 * In these cases the follower ignores the responses to earlier requests. A leader sends each high watermark
	 * only once in a session, so it must be asked to repeat it.
	 */
	bool refresh = !lp->in_session || pos->end < lp->offset || pos->leader_epoch != lp->epoch;
	struct kbr_wire_writer *w = &link->out;

	kbr_put_s32(w, (s32)lp->part->index);
	kbr_put_s32(w, pos->leader_epoch);
	kbr_put_s64(w, pos->end);
	kbr_put_s32(w, pos->last_epoch);
	kbr_put_s64(w, pos->start);
	kbr_put_s32(w, READ_ONCE(kbr_link_config(link)->replica_fetch_bytes_max));
	kbr_put_uvarint(w, 2 + (pos->cleaned >= 0) + refresh + lp->defers + (pos->history >= 0));
	kbr_put_tag(w, KBR_TAG_FETCH_SYNCED, sizeof(s64));
	kbr_put_s64(w, pos->synced);
	kbr_put_identity(w, lp->part->topic->id, pos->partition_epoch);
	if (pos->cleaned >= 0) {
		kbr_put_tag(w, KBR_TAG_FETCH_CLEANED, sizeof(s64));
		kbr_put_s64(w, pos->cleaned);
	}
	if (refresh) {
		kbr_put_tag(w, KBR_TAG_FETCH_REFRESH, 0);
		lp->since = link->correlation;
	}
	if (lp->defers)
		kbr_put_tag(w, KBR_TAG_FETCH_DEFER, 0);
	if (pos->history >= 0) {
		kbr_put_tag(w, KBR_TAG_FETCH_HISTORY, sizeof(s32) + 1);
		kbr_put_s32(w, pos->history);
		kbr_put_s8(w, pos->end == kbr_log_start(&lp->part->log));
	}
	if (!lp->in_session) {
		lp->in_session = true;
		link->listed++;
		kbr_link_keep_gone(link, lp->part);
	}
	lp->offset = pos->end;
	lp->start = pos->start;
	lp->synced = pos->synced;
	lp->cleaned = pos->cleaned;
	lp->history = pos->history;
	lp->last_epoch = pos->last_epoch;
	lp->epoch = pos->leader_epoch;
	lp->partition_epoch = pos->partition_epoch;
}

static void kbr_link_forget_session(struct kbr_link *link)
{
	struct kbr_link_part *lp;

	lockdep_assert_held(&link->lock);
	list_for_each_entry(lp, &link->parts, node)
		lp->in_session = false;
	link->listed = 0;
	kbr_link_drop_gone(link);
}

/* Queue partitions for the next Fetch to check: all for a new session, else those unpaused or due a periodic check. */
static void kbr_link_gather_news(struct kbr_link *link)
{
	unsigned int some = link->count;
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_link_part *lp;

	kbr_link_wake_parts(link);
	if (link->session_epoch) {
		if (now_ms - link->looked < KBR_LINK_LOOK_MS)
			return;
		some = min(some, KBR_LINK_LOOK_PARTS);
	} else {
		kbr_link_forget_session(link);
	}
	link->looked = now_ms;
	while (some--) {
		lp = list_first_entry(&link->parts, struct kbr_link_part, node);
		list_move_tail(&lp->node, &link->parts);
		kbr_link_part_news(lp);
	}
}

/* Encode the changed partitions that fit, and leave the rest for the next Fetch. Returns the number encoded. */
static unsigned int kbr_link_put_parts(struct kbr_link *link)
{
	const struct kbr_topic *topic = NULL;
	struct kbr_wire_writer *w = &link->out;
	size_t most = w->len + KBR_LINK_PARTS_BYTES;
	size_t topics_at = kbr_put_open_count(w), at = 0;
	struct kbr_replica_position pos;
	s32 topics = 0, parts = 0;
	struct kbr_link_part *lp;
	unsigned int all = 0;

	kbr_link_gather_news(link);
	while (w->len < most && (lp = kbr_link_take_news(link))) {
		cond_resched();
		if (!kbr_link_part_changed(link, lp, &pos))
			continue;
		if (lp->part->topic != topic) {
			if (topic) {
				kbr_wire_writer_patch_count(w, at, parts);
				kbr_put_tags(w);
			}
			topic = lp->part->topic;
			kbr_put_string(w, topic->name);
			at = kbr_put_open_count(w);
			topics++;
			parts = 0;
		}
		kbr_link_put_part(link, lp, &pos);
		parts++;
		all++;
	}
	if (topic) {
		kbr_wire_writer_patch_count(w, at, parts);
		kbr_put_tags(w);
	}
	kbr_wire_writer_patch_count(w, topics_at, topics);
	return all;
}

bool kbr_link_put_fetch(struct kbr_link *link, bool always)
{
	const struct kbr_broker_config *config = kbr_link_config(link);
	struct kbr_wire_writer *w = &link->out;
	s32 correlation = link->correlation;
	unsigned int count;
	size_t at;

	mutex_lock(&link->lock);
	if (test_and_clear_bit(KBR_LINK_RESET, &link->flags))
		link->session_epoch = 0;
	/* Start a new session only with no response outstanding, and send nothing more until its id is known. */
	if (link->in_flight && (link->opening || !link->session_epoch)) {
		mutex_unlock(&link->lock);
		return false;
	}
	at = kbr_link_begin_request(link, KBR_API_FETCH, KBR_FETCHED_VERSION);
	kbr_put_s32(w, link->fetcher->broker->id);
	kbr_put_s32(w, READ_ONCE(config->replica_fetch_wait_ms));
	kbr_put_s32(w, READ_ONCE(config->replica_fetch_bytes_min));
	kbr_put_s32(w, READ_ONCE(config->replica_fetch_response_max));
	kbr_put_s8(w, 0);
	kbr_put_s32(w, link->session);
	kbr_put_s32(w, link->session_epoch);
	count = kbr_link_put_parts(link);
	if (!count && (!always || !link->session_epoch)) {
		/* No partition has changed, or there is none to fetch: take the request back. */
		mutex_unlock(&link->lock);
		w->len = at;
		link->correlation = correlation;
		return false;
	}
	kbr_link_put_forgotten(link);
	mutex_unlock(&link->lock);
	kbr_put_string(w, "");	/* rack */
	kbr_put_uvarint(w, link->allowed > 1);
	if (link->allowed > 1) {
		kbr_put_tag(w, KBR_TAG_FETCH_LINK, 2);
		kbr_put_s8(w, link->number);
		kbr_put_s8(w, READ_ONCE(link->first->spread.count));
	}
	kbr_link_end_request(link, at);
	link->opening = !link->session_epoch;
	if (link->session_epoch)
		link->session_epoch = link->session_epoch == S32_MAX ? 1 : link->session_epoch + 1;
	link->stats.fetches++;
	return true;
}

/* ---- responses ---- */

static struct kbr_replica_diverging kbr_link_diverging(const struct kbr_fetched_part *fetched)
{
	return (struct kbr_replica_diverging) {
		.epoch = fetched->diverging_epoch,
		.end = fetched->diverging_end,
		.start = fetched->start,
	};
}

/* Truncate a diverging log. A truncation that changes nothing is an error, or the follower would loop forever. */
static int kbr_link_truncate(struct kbr_link_part *lp, const struct kbr_fetched_part *fetched,
			     s64 end)
{
	struct kbr_replica_diverging diverging = kbr_link_diverging(fetched);
	s32 epoch = kbr_log_last_epoch(&lp->part->log);
	s64 start = kbr_log_start(&lp->part->log);
	int err;

	err = kbr_replica_truncate(lp->part, lp->epoch, &diverging);
	if (err || kbr_log_end(&lp->part->log) != end || kbr_log_start(&lp->part->log) != start ||
	    kbr_log_last_epoch(&lp->part->log) != epoch)
		return err;
	return -EBADMSG;
}

/* Append the complete batches of the response that continue the local log, which ends at @end. */
static int kbr_link_append(struct kbr_link *link, struct kbr_link_part *lp,
			   const struct kbr_fetched_part *fetched, s64 end)
{
	struct kbr_str records = fetched->records;
	s64 len;
	int err;

	kbr_fetched_trim(&records, end);
	len = max(records.len, 0);
	err = kbr_replica_append(lp->part, (void *)records.at, len, lp->epoch, fetched->hw,
				 fetched->start, fetched->age_ms);
	if (err)
		return err;
	link->stats.bytes += len;
	if (len && READ_ONCE(lp->part->topic->config.flush_async))
		kbr_backoff_wait(&link->eager, KBR_LINK_EAGER_MS);
	kbr_replica_throttle_take(lp->part, READ_ONCE(link->fetcher->broker->id), false, len);
	/* Records that do not advance the log are an error, because a retry would get the same bytes. */
	return len && len == fetched->records.len && kbr_log_end(&lp->part->log) == end ? -EBADMSG : 0;
}

/* Does the response require the local log to be truncated, or restarted at the leader's start offset? */
static bool kbr_link_is_cut(const struct kbr_fetched_part *fetched)
{
	return fetched->diverges || kbr_error_from_kafka(fetched->code) == -ERANGE;
}

/* Does the response still apply to the local log, whose current position is @pos? */
static bool kbr_link_is_timely(const struct kbr_link *link, const struct kbr_link_part *lp,
			       const struct kbr_fetched_part *fetched,
			       const struct kbr_replica_position *pos)
{
	/* The leader or its epoch has changed since the request was sent. */
	if (pos->leader_epoch != lp->epoch || pos->leader != link->peer)
		return false;
	/* Ignore the response if the log was truncated meanwhile: two Fetches in flight can report one divergence. */
	return pos->end == lp->offset || (pos->end > lp->offset && !kbr_link_is_cut(fetched));
}

/* Append to the log, which ends at @end, or truncate or restart it, as the response says. */
static int kbr_link_apply(struct kbr_link *link, struct kbr_link_part *lp,
			  const struct kbr_fetched_part *fetched, s64 end)
{
	int err = 0;

	if (fetched->code)
		return kbr_replica_restart(lp->part, lp->epoch, fetched->start);
	if (fetched->diverges)
		return kbr_link_truncate(lp, fetched, end);
	if (fetched->cleaned >= 0)
		kbr_replica_note_cleaned(lp->part, lp->epoch, fetched->cleaned);
	if (unlikely(fetched->producers.len))
		err = kbr_replica_adopt_producers(lp->part, lp->epoch, fetched);
	err = err ?: kbr_link_append(link, lp, fetched, end);
	/* With -ESTALE the role has changed, and the code that changed it notifies the fetcher. */
	return err == -ESTALE ? 0 : err;
}

/* Carry out the response, unless it is outdated (H1 in replication.pml). */
static int kbr_link_obey(struct kbr_link *link, struct kbr_link_part *lp,
			 const struct kbr_fetched_part *fetched)
{
	struct kbr_replica_position pos;
	int refused = kbr_error_from_kafka(fetched->code);
	int err;

	err = kbr_replica_get_position(lp->part, &pos);
	if (err)
		return err;
	if (!kbr_link_is_timely(link, lp, fetched, &pos))
		return 0;
	if (refused && (refused != -ERANGE || fetched->start <= pos.end))
		return refused;
	/* The floor must not move along with the start, but it can rise only after the start. */
	err = kbr_replica_follow_tier(lp->part, lp->epoch, fetched);
	if (err)
		return err;
	err = kbr_link_apply(link, lp, fetched, pos.end);
	err = kbr_replica_follow_tier(lp->part, lp->epoch, fetched) ?: err;
	if (unlikely(kbr_log_floor(&lp->part->log) > pos.start) &&
	    (fetched->tiered || !kbr_link_is_cut(fetched))) {
		lp->save = link->saves + 1;
		queue_work(link->fetcher->wq, &link->save);
	}
	return err;
}

void kbr_link_save_work(struct work_struct *work)
{
	struct kbr_link *link = container_of(work, struct kbr_link, save);
	struct kbr_link_part *lp;

	mutex_lock(&link->lock);
	link->saves++;
	mutex_unlock(&link->lock);
	/* After an error the next checkpoint saves them. */
	kbr_broker_save_starts(link->fetcher->broker);
	mutex_lock(&link->lock);
	list_for_each_entry(lp, &link->parts, node) {
		if (lp->save != link->saves)
			continue;
		lp->save = 0;
		kbr_replica_tell_leader(lp->part);
	}
	mutex_unlock(&link->lock);
}

/* Pause the partition after an error; briefly at first, since a new leader may not know of its election yet. */
static void kbr_link_part_refused(struct kbr_link *link, struct kbr_link_part *lp)
{
	u32 most = READ_ONCE(kbr_link_config(link)->replica_fetch_backoff_ms);

	kbr_link_part_wait(lp, kbr_backoff_fail(&lp->backoff, KBR_LINK_RETRY_MS, most));
	/* The leader closes a session that has no partitions, so the next Fetch must start a new session. */
	if (!link->listed)
		link->session_epoch = 0;
}

/* Was Fetch @correlation sent since @lp last joined the session, was truncated or changed its leader epoch? */
static bool kbr_link_part_asked(const struct kbr_link_part *lp, s32 correlation)
{
	return lp->in_session && (s32)((u32)correlation - (u32)lp->since) >= 0;
}

static void kbr_link_take_part_locked(struct kbr_link *link, struct kbr_partition *part,
				      const struct kbr_fetched_part *fetched, s32 correlation)
{
	struct kbr_link_part *lp = kbr_link_find_locked(link, part);

	/* Ignore a partition that this link no longer follows, or that the request did not ask for. */
	if (lp)
		kbr_link_part_news(lp);
	if (lp && kbr_link_part_asked(lp, correlation)) {
		lp->error = kbr_link_obey(link, lp, fetched);
		if (lp->error)
			kbr_link_part_refused(link, lp);
		else
			lp->backoff.failures = 0;
	}
}

/* Register all truncations in @cuts before doing any, so that one save of the checkpoint files covers them all. */
static void kbr_link_plan_cuts(struct kbr_link *link, struct kbr_link_cuts *cuts, s32 correlation)
{
	struct kbr_replica_diverging diverging;
	struct kbr_replica_position pos;
	unsigned int i;

	lockdep_assert_held(&link->lock);
	for (i = 0; i < cuts->count; i++) {
		const struct kbr_fetched_part *fetched = &cuts->cut[i].fetched;
		struct kbr_partition *part = cuts->cut[i].part;
		struct kbr_link_part *lp = kbr_link_find_locked(link, part);

		if (!lp || !kbr_link_part_asked(lp, correlation) ||
		    kbr_replica_get_position(part, &pos) ||
		    !kbr_link_is_timely(link, lp, fetched, &pos) ||
		    (!fetched->diverges && fetched->start <= pos.end))
			continue;
		diverging = kbr_link_diverging(fetched);
		kbr_replica_plan_cut(part, lp->epoch, fetched->diverges ? &diverging : NULL,
				     fetched->start);
		cuts->cut[i].planned = true;
	}
}

/* Truncate the logs in @cuts, and empty @cuts. */
static void kbr_link_take_cuts(struct kbr_link *link, struct kbr_link_cuts *cuts, s32 correlation)
{
	unsigned int i;

	/* The lock blocks role changes, since the checkpoints may already describe the logs as truncated. */
	mutex_lock(&link->lock);
	if (cuts->count > 1)
		kbr_link_plan_cuts(link, cuts, correlation);
	for (i = 0; i < cuts->count; i++) {
		kbr_link_take_part_locked(link, cuts->cut[i].part, &cuts->cut[i].fetched, correlation);
		if (cuts->cut[i].planned)
			kbr_replica_end_plan(cuts->cut[i].part);
		cond_resched();
	}
	mutex_unlock(&link->lock);
	for (i = 0; i < cuts->count; i++)
		kbr_topic_put(cuts->cut[i].part->topic);
	cuts->count = 0;
}

/* Add @part to the batch of truncations. Returns false without memory; the caller then truncates it separately. */
static bool kbr_link_keep_cut(struct kbr_link_cuts *cuts, struct kbr_partition *part,
			      const struct kbr_fetched_part *fetched)
{
	if (!cuts->cut)
		cuts->cut = kvmalloc_array(KBR_LINK_CUTS_MAX, sizeof(*cuts->cut), GFP_KERNEL);
	if (!cuts->cut)
		return false;
	kbr_topic_get(part->topic);
	cuts->cut[cuts->count].part = part;
	cuts->cut[cuts->count].planned = false;
	cuts->cut[cuts->count++].fetched = *fetched;
	return true;
}

static void kbr_link_take_part(struct kbr_link *link, struct kbr_partition *part,
			       const struct kbr_fetched_part *fetched, struct kbr_link_cuts *cuts,
			       s32 correlation)
{
	if (kbr_link_is_cut(fetched) && kbr_link_keep_cut(cuts, part, fetched)) {
		if (cuts->count == KBR_LINK_CUTS_MAX)
			kbr_link_take_cuts(link, cuts, correlation);
		return;
	}
	mutex_lock(&link->lock);
	kbr_link_take_part_locked(link, part, fetched, correlation);
	mutex_unlock(&link->lock);
	cond_resched();
}

static void kbr_link_take_topics(struct kbr_link *link, struct kbr_wire_reader *r, s32 correlation)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_link_cuts cuts = {};
	struct kbr_fetched_part fetched;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	struct kbr_str text;
	s32 topics, parts;

	for (topics = kbr_get_count(r); topics > 0; topics--) {
		text = kbr_get_string(r);
		topic = kbr_str_copy(&text, name, sizeof(name)) ? NULL :
			kbr_topic_lookup(link->fetcher->broker, name);
		for (parts = kbr_get_count(r); parts > 0; parts--) {
			kbr_fetched_get_part(r, &fetched);
			part = topic && fetched.index >= 0 ?
			       kbr_topic_partition(topic, fetched.index) : NULL;
			if (part && !READ_ONCE(link->fetcher->dead))
				kbr_link_take_part(link, part, &fetched, &cuts, correlation);
		}
		kbr_get_tags(r);
		kbr_topic_put(topic);
	}
	if (cuts.count)
		kbr_link_take_cuts(link, &cuts, correlation);
	kvfree(cuts.cut);
}

int kbr_link_take_fetch(struct kbr_link *link, void *buf, size_t len)
{
	s32 oldest = link->correlation - (s32)link->in_flight + 1;
	u64 before = link->stats.bytes;
	struct kbr_fetched_head head;
	struct kbr_wire_reader r;

	if (kbr_fetched_open(&r, buf, len, &head) || !link->in_flight || head.correlation != oldest)
		return -EPROTO;
	link->in_flight--;
	link->moved = ktime_get();
	if (head.code) {
		/* After a session error, start a new session. Return any other error. */
		link->session = 0;
		link->session_epoch = 0;
		link->opening = false;
		if (head.code == KBR_KAFKA_FETCH_SESSION_ID_NOT_FOUND ||
		    head.code == KBR_KAFKA_INVALID_FETCH_SESSION_EPOCH)
			return 0;
		return kbr_error_from_kafka(head.code);
	}
	if (link->opening) {
		link->opening = false;
		link->session = max(head.session, 0);
		link->session_epoch = head.session > 0;
	} else if (head.session != link->session) {
		/* The leader has closed the session, or responded for a different session: start a new one. */
		link->session = 0;
		link->session_epoch = 0;
	}
	kbr_link_take_topics(link, &r, head.correlation);
	if (link->stats.bytes != before && len <= KBR_LINK_SYNC_BYTES &&
	    !kbr_backoff_holds(&link->eager))
		kbr_backoff_wait(&link->syncing, KBR_LINK_SYNC_MS);
	return 0;
}

/* Must the next Fetch wait, either for unsent bytes or for an outstanding response? */
static bool kbr_link_fetch_held(const struct kbr_link *link)
{
	if (link->out.len)
		return true;
	return link->in_flight && (link->opening || !link->session_epoch ||
				   link->in_flight >= KBR_LINK_FETCHES_MAX);
}

/* Return the jiffies until a delayed Fetch or a paused partition is due, or -1 for no timer. */
static long kbr_link_fetch_retry(struct kbr_link *link)
{
	struct kbr_link_part *lp;
	long first = -1;

	/* No Fetch can be sent now, so no timer is needed: connecting or the next response runs the work. */
	if (link->state != KBR_LINK_READY || kbr_link_fetch_held(link))
		return -1;
	if (!link->in_flight && link->syncing.waits)
		return kbr_backoff_sooner(&link->syncing, -1);
	mutex_lock(&link->lock);
	list_for_each_entry(lp, &link->waiting, waiting)
		first = kbr_backoff_sooner(&lp->backoff, first);
	mutex_unlock(&link->lock);
	return first;
}

/* Append a Fetch request if one is due. */
static bool kbr_link_fetch(struct kbr_link *link)
{
	kbr_fetcher_spread(link);
	if (!link->in_flight) {
		if (!test_bit(KBR_LINK_NEWS, &link->flags) && kbr_backoff_holds(&link->syncing))
			return false;
		kbr_backoff_reset(&link->syncing);
		clear_bit(KBR_LINK_NEWS, &link->flags);
		/* Clear the bit before reading link->news; kbr_fetcher_synced() writes in the opposite order. */
		smp_mb__after_atomic();
		return kbr_link_put_fetch(link, true);
	}
	if (kbr_link_fetch_held(link) || (!test_and_clear_bit(KBR_LINK_NEWS, &link->flags) &&
					  kbr_link_fetch_retry(link)))
		return false;
	kbr_backoff_reset(&link->syncing);
	/* A Fetch is waiting at the leader for records. A second request makes the leader respond to the first. */
	return kbr_link_put_fetch(link, false);
}

static bool kbr_link_fetch_wanted(struct kbr_link *link)
{
	return READ_ONCE(link->count);
}

static void kbr_link_fetch_closed(struct kbr_link *link)
{
	link->session = 0;
	link->session_epoch = 0;
	link->opening = false;
	mutex_lock(&link->lock);
	kbr_link_forget_session(link);
	mutex_unlock(&link->lock);
}

static void kbr_link_fetch_report(struct kbr_link *link)
{
	link->stats.connected = link->state == KBR_LINK_READY;
	link->stats.followed = READ_ONCE(link->count);
	kbr_cluster_peer_report(link->fetcher->broker, link->peer, link->number, &link->stats);
}

const struct kbr_link_ops kbr_fetch_ops = {
	.what = "fetching from",
	.steady = true,
	.wanted = kbr_link_fetch_wanted,
	.put = kbr_link_fetch,
	.take = kbr_link_take_fetch,
	.next_retry = kbr_link_fetch_retry,
	.closed = kbr_link_fetch_closed,
	.report = kbr_link_fetch_report,
};
