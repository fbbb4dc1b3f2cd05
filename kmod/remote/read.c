// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reads of partitions that have no replica on this broker; see read.h. The
 * fetcher has the connections: it takes requests and brings the responses.
 *
 * A response is shared by all readers that need its records, and is freed as soon as they have copied them.
 */
#include <linux/jiffies.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "base/backoff.h"
#include "broker/broker.h"
#include "broker/replica.h"
#include "codec/batch.h"
#include "control/fetcher_ops.h"
#include "remote/read.h"
#include "storage/txn_skip.h"

/* Memory limit for a broker's chunks; above it, the oldest unread chunks are dropped */
#define KBR_REMOTE_BYTES_MAX	(16u << 20)
/* The first and the longest pause after a leader has refused a read, ms; it doubles with each refusal */
#define KBR_REMOTE_RETRY_MS	20
#define KBR_REMOTE_RETRY_MS_MAX	1000

/**
 * struct kbr_remote - the pending remote reads of one partition
 * @node: in kbr_remotes.active while there are @wants
 * @part: the partition
 * @wants: the waiting wants, oldest first
 * @stable: the last stable offset that the leader last reported; -1 if unknown
 * @backoff: when a leader that refused may be asked again
 */
struct kbr_remote {
	struct list_head node;
	struct kbr_partition *part;
	struct list_head wants;
	s64 stable;
	struct kbr_backoff backoff;
};

static struct kbr_remotes *kbr_remotes_of(const struct kbr_partition *part)
{
	return part->topic->broker->remotes;
}

/* ---- chunks ---- */

static void kbr_remote_put_locked(struct kbr_remotes *rs, struct kbr_remote_chunk *chunk,
				  struct list_head *dead)
{
	lockdep_assert_held(&rs->lock);
	if (!chunk || --chunk->refs)
		return;
	rs->bytes -= chunk->bytes;
	list_add(&chunk->node, dead);
}

static void kbr_remote_free_chunks(struct list_head *dead)
{
	struct kbr_remote_chunk *chunk, *next;

	list_for_each_entry_safe(chunk, next, dead, node) {
		kvfree(chunk->aborted.txn);
		kvfree(chunk);
	}
}

void kbr_remote_put_chunk(struct kbr_remote_chunk *chunk)
{
	struct kbr_remotes *rs = chunk->broker->remotes;
	LIST_HEAD(dead);

	spin_lock(&rs->lock);
	kbr_remote_put_locked(rs, chunk, &dead);
	spin_unlock(&rs->lock);
	kbr_remote_free_chunks(&dead);
}

/* ---- wants ---- */

/* Make @want idle and drop its chunk. A chunk without references moves to @dead, for the caller to free. */
static void kbr_remote_drop_locked(struct kbr_remotes *rs, struct kbr_remote_want *want,
				   struct list_head *dead)
{
	struct kbr_remote *remote = want->part->replicas->remote;

	lockdep_assert_held(&rs->lock);
	list_del_init(&want->node);
	if (remote && list_empty(&remote->wants))
		list_del_init(&remote->node);
	kbr_remote_put_locked(rs, want->chunk, dead);
	want->chunk = NULL;
	want->asked_by = 0;
	WRITE_ONCE(want->step, KBR_REMOTE_IDLE);
}

/* Complete @want with @err or @chunk, so that its reader finds the result. */
static void kbr_remote_ready_locked(struct kbr_remotes *rs, struct kbr_remote_want *want, int err,
				    struct kbr_remote_chunk *chunk)
{
	LIST_HEAD(dead);

	kbr_remote_drop_locked(rs, want, &dead);
	WRITE_ONCE(want->err, err);
	if (chunk) {
		chunk->refs++;
		want->chunk = chunk;
		list_add_tail(&want->node, &rs->ready);
	}
	WRITE_ONCE(want->step, KBR_REMOTE_READY);
}

/* Drop the oldest unread chunks until the memory limit is met, but keep @chunk, which has just arrived. */
static void kbr_remote_shrink_locked(struct kbr_remotes *rs, const struct kbr_remote_chunk *chunk,
				     struct list_head *dead)
{
	struct kbr_remote_want *want;

	while (rs->bytes > KBR_REMOTE_BYTES_MAX && !list_empty(&rs->ready)) {
		want = list_first_entry(&rs->ready, struct kbr_remote_want, node);
		if (want->chunk == chunk)
			break;
		kbr_remote_drop_locked(rs, want, dead);
		/* Fetch again only when the reader asks; an immediate fetch would evict the next reader's chunk. */
		WRITE_ONCE(want->step, KBR_REMOTE_READY);
	}
}

void kbr_remote_want_init(struct kbr_remote_want *want, struct kbr_partition *part)
{
	memset(want, 0, sizeof(*want));
	INIT_LIST_HEAD(&want->node);
	want->part = part;
}

/* The leader of @part and its epoch as they are known here; the leader may be -1. */
static s32 kbr_remote_leader(const struct kbr_partition *part, s32 *epoch)
{
	struct kbr_replicas *reps = part->replicas;
	s32 leader;

	spin_lock(&reps->lock);
	leader = reps->state.leader;
	*epoch = reps->state.leader_epoch;
	spin_unlock(&reps->lock);
	return leader;
}

static void kbr_remote_kick(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	s32 leader, epoch;

	leader = kbr_remote_leader(part, &epoch);
	if (leader >= 0 && leader != READ_ONCE(broker->id))
		kbr_fetcher_wake(broker, KBR_LINK_FOR_READS, leader);
}

/* Create the &struct kbr_remote of @part, unless it exists. Returns 0 or -ENOMEM. */
static int kbr_remote_make(struct kbr_partition *part)
{
	struct kbr_remotes *rs = kbr_remotes_of(part);
	struct kbr_remote *made;

	if (READ_ONCE(part->replicas->remote))
		return 0;
	made = kzalloc(sizeof(*made), GFP_KERNEL_ACCOUNT);
	if (!made)
		return -ENOMEM;
	INIT_LIST_HEAD(&made->node);
	INIT_LIST_HEAD(&made->wants);
	made->part = part;
	made->stable = -1;
	spin_lock(&rs->lock);
	if (!part->replicas->remote) {
		WRITE_ONCE(part->replicas->remote, made);
		made = NULL;
	}
	spin_unlock(&rs->lock);
	kfree(made);
	return 0;
}

static void kbr_remote_queue_locked(struct kbr_remotes *rs, struct kbr_remote_want *want,
				    s64 offset, struct list_head *dead)
{
	struct kbr_remote *remote = want->part->replicas->remote;

	kbr_remote_drop_locked(rs, want, dead);
	WRITE_ONCE(want->offset, offset);
	list_add_tail(&want->node, &remote->wants);
	if (list_empty(&remote->node))
		list_add_tail(&remote->node, &rs->active);
	WRITE_ONCE(want->step, KBR_REMOTE_WAITING);
}

/* Return the result that has already arrived for @offset, as kbr_remote_read() does, but request nothing. */
static int kbr_remote_look_locked(struct kbr_remotes *rs, struct kbr_remote_want *want, s64 offset,
				  struct kbr_remote_chunk **chunk,
				  struct kbr_remote_bounds *bounds, struct list_head *dead)
{
	int err = want->err;

	if (want->step != KBR_REMOTE_READY)
		return 0;
	if (want->chunk && want->chunk->first <= offset && offset < want->chunk->end) {
		want->chunk->refs++;
		*chunk = want->chunk;
		return 1;
	}
	if (!err || want->offset != offset)
		return 0;
	*bounds = want->bounds;
	kbr_remote_drop_locked(rs, want, dead);
	return err;
}

int kbr_remote_read(struct kbr_remote_want *want, s64 offset, struct kbr_remote_chunk **chunk,
		    struct kbr_remote_bounds *bounds)
{
	struct kbr_remotes *rs = kbr_remotes_of(want->part);
	bool queries = false;
	LIST_HEAD(dead);
	int ret;

	if (kbr_topic_gone(want->part->topic))
		return -ENODATA;
	ret = kbr_remote_make(want->part);
	if (ret)
		return ret;
	spin_lock(&rs->lock);
	ret = kbr_remote_look_locked(rs, want, offset, chunk, bounds, &dead);
	queries = !ret && (want->step != KBR_REMOTE_WAITING || want->offset != offset);
	if (queries)
		kbr_remote_queue_locked(rs, want, offset, &dead);
	spin_unlock(&rs->lock);
	kbr_remote_free_chunks(&dead);
	if (queries)
		kbr_remote_kick(want->part);
	return ret;
}

void kbr_remote_ahead(struct kbr_remote_want *want, s64 offset)
{
	struct kbr_remotes *rs = kbr_remotes_of(want->part);
	LIST_HEAD(dead);

	spin_lock(&rs->lock);
	kbr_remote_queue_locked(rs, want, offset, &dead);
	spin_unlock(&rs->lock);
	kbr_remote_free_chunks(&dead);
	kbr_remote_kick(want->part);
}

void kbr_remote_cancel(struct kbr_remote_want *want)
{
	struct kbr_remotes *rs = kbr_remotes_of(want->part);
	LIST_HEAD(dead);

	spin_lock(&rs->lock);
	kbr_remote_drop_locked(rs, want, &dead);
	spin_unlock(&rs->lock);
	kbr_remote_free_chunks(&dead);
}

/* Send a query of @kind to the leader and wait for the result, which is left in @want. */
static int kbr_remote_wait(struct kbr_remote_want *want, enum kbr_remote_kind kind, s64 offset)
{
	struct kbr_partition *part = want->part;
	s64 timeout = READ_ONCE(part->topic->config.delivery_timeout_ms);
	long left;
	int err;

	err = kbr_remote_make(part);
	if (err)
		return err;
	want->kind = kind;
	kbr_remote_ahead(want, offset);
	left = wait_event_interruptible_timeout(part->wait,
						READ_ONCE(want->step) == KBR_REMOTE_READY ||
						kbr_topic_gone(part->topic) ||
						kbr_replica_leads(part),
						msecs_to_jiffies(min_t(s64, timeout, INT_MAX)));
	/* After the cancel, which takes the lock, no response handler uses @want or can find it. */
	err = READ_ONCE(want->step) == KBR_REMOTE_READY;
	kbr_remote_cancel(want);
	if (err)
		return want->err;
	if (kbr_topic_gone(part->topic))
		return -ENODEV;
	if (kbr_replica_leads(part))
		return -ESTALE;
	return left < 0 ? -EINTR : -ETIMEDOUT;
}

int kbr_remote_get_bounds(struct kbr_partition *part, struct kbr_remote_bounds *bounds)
{
	struct kbr_remote_want want;
	int err;

	kbr_remote_want_init(&want, part);
	err = kbr_remote_wait(&want, KBR_REMOTE_BOUNDS, S64_MAX);
	*bounds = want.bounds;
	return err;
}

int kbr_remote_find_time(struct kbr_partition *part, s64 timestamp, s64 *offset, s64 *found)
{
	struct kbr_remote_want want;
	int err;

	kbr_remote_want_init(&want, part);
	err = kbr_remote_wait(&want, KBR_REMOTE_TIME, timestamp);
	*offset = want.offset;
	*found = want.found;
	return err;
}

/* ---- requests ---- */

/* Is @leader the current leader of the partition, and does its topic still exist? Sets @epoch. */
static bool kbr_remote_is_at(const struct kbr_remote *remote, s32 leader, s32 *epoch)
{
	return kbr_remote_leader(remote->part, epoch) == leader &&
	       !kbr_topic_gone(remote->part->topic);
}

bool kbr_remote_waits(struct kbr_broker *broker, s32 leader)
{
	struct kbr_remotes *rs = broker->remotes;
	struct kbr_remote *remote;
	bool waits = false;
	s32 epoch;

	spin_lock(&rs->lock);
	list_for_each_entry(remote, &rs->active, node) {
		waits = kbr_remote_is_at(remote, leader, &epoch);
		if (waits)
			break;
	}
	spin_unlock(&rs->lock);
	return waits;
}

/* Does @want wait for new records at the end of the log, judging by the last known stable offset? */
static bool kbr_remote_at_end(const struct kbr_remote *remote, const struct kbr_remote_want *want)
{
	return want->kind == KBR_REMOTE_RECORDS && want->offset >= remote->stable;
}

/* Can a request of @kind serve @want? */
static bool kbr_remote_is_of(const struct kbr_remote_want *want, enum kbr_remote_kind kind)
{
	bool time = want->kind == KBR_REMOTE_TIME;

	return kind == KBR_REMOTE_TIME ? time : !time;
}

/* Does @remote have a want of @kind that is not requested yet, and is it free of backoff? */
static bool kbr_remote_is_due(const struct kbr_remote *remote, enum kbr_remote_kind kind)
{
	const struct kbr_remote_want *want;

	if (kbr_backoff_holds(&remote->backoff))
		return false;
	list_for_each_entry(want, &remote->wants, node)
		if (!want->asked_by && kbr_remote_is_of(want, kind))
			return true;
	return false;
}

/*
 * Pick the want whose offset the next request uses. Wants that the leader can answer at once go first. Among the
 * wants at the end of the log the lowest offset wins, since its records also serve the others. Wants at the end are
 * picked even if an earlier request already covers them.
 */
static struct kbr_remote_want *kbr_remote_pick(const struct kbr_remote *remote,
					       enum kbr_remote_kind kind)
{
	struct kbr_remote_want *want, *lowest = NULL;

	list_for_each_entry(want, &remote->wants, node) {
		if (!kbr_remote_is_of(want, kind))
			continue;
		if (kbr_remote_at_end(remote, want)) {
			if (!lowest || want->offset < lowest->offset)
				lowest = want;
		} else if (!want->asked_by) {
			return want;
		}
	}
	return lowest;
}

/* Add the partition to @request at the offset of @picked, and mark all wants that this covers. */
static void kbr_remote_add_locked(struct kbr_remote *remote, struct kbr_remote_request *request,
				  const struct kbr_remote_want *picked, s32 epoch)
{
	bool at_end = kbr_remote_at_end(remote, picked);
	struct kbr_remote_want *want;

	list_for_each_entry(want, &remote->wants, node)
		if (want->kind == picked->kind &&
		    (want->offset == picked->offset ||
		     (at_end && kbr_remote_at_end(remote, want))))
			want->asked_by = request->number;
	remote->backoff.waits = false;
	kbr_topic_get(remote->part->topic);
	request->queries[request->count++] = (struct kbr_remote_query) {
		.topic = remote->part->topic,
		.part = remote->part,
		.leader_epoch = epoch,
		.offset = picked->offset,
	};
}

/* Fill @request with the wants of its kind at its leader, if at least one of them is due. */
static void kbr_remote_fill_locked(struct kbr_remotes *rs, struct kbr_remote_request *request)
{
	struct kbr_remote_want *want;
	struct kbr_remote *remote;
	bool due = false;
	s32 epoch;

	list_for_each_entry(remote, &rs->active, node) {
		due = kbr_remote_is_at(remote, request->leader, &epoch) &&
		      kbr_remote_is_due(remote, request->kind);
		if (due)
			break;
	}
	if (!due)
		return;
	if (!++rs->sequence)
		rs->sequence++;
	request->number = rs->sequence;
	list_for_each_entry(remote, &rs->active, node) {
		if (request->count == request->room) {
			/* The request is full. For fairness, start the next request with the partitions left out. */
			list_rotate_to_front(&remote->node, &rs->active);
			break;
		}
		if (!kbr_remote_is_at(remote, request->leader, &epoch) ||
		    kbr_backoff_holds(&remote->backoff))
			continue;
		want = kbr_remote_pick(remote, request->kind);
		if (want)
			kbr_remote_add_locked(remote, request, want, epoch);
	}
}

/*
 * Return the number of partitions for the next request to @leader, or 0 if no request is due. The request must
 * include all partitions that wait at the end of their log, or requests would displace each other endlessly.
 */
static unsigned int kbr_remote_count(struct kbr_remotes *rs, s32 leader)
{
	struct kbr_remote *remote;
	unsigned int count = 0;
	bool due = false;
	s32 epoch;

	spin_lock(&rs->lock);
	list_for_each_entry(remote, &rs->active, node) {
		if (!kbr_remote_is_at(remote, leader, &epoch))
			continue;
		count++;
		due = due || kbr_remote_is_due(remote, KBR_REMOTE_TIME) ||
		      kbr_remote_is_due(remote, KBR_REMOTE_RECORDS);
	}
	spin_unlock(&rs->lock);
	return due ? min_t(unsigned int, count, KBR_REMOTE_PARTS_MAX) : 0;
}

struct kbr_remote_request *kbr_remote_next(struct kbr_broker *broker, s32 leader)
{
	struct kbr_remotes *rs = broker->remotes;
	unsigned int room = kbr_remote_count(rs, leader);
	struct kbr_remote_request *request;

	if (!room)
		return NULL;
	request = kvzalloc(struct_size(request, queries, room), GFP_KERNEL);
	if (!request)
		return NULL;
	INIT_LIST_HEAD(&request->node);
	request->leader = leader;
	request->room = room;
	spin_lock(&rs->lock);
	request->kind = KBR_REMOTE_TIME;
	kbr_remote_fill_locked(rs, request);
	if (!request->count) {
		request->kind = KBR_REMOTE_RECORDS;
		kbr_remote_fill_locked(rs, request);
	}
	spin_unlock(&rs->lock);
	if (request->count)
		return request;
	kvfree(request);
	return NULL;
}

long kbr_remote_next_retry(struct kbr_broker *broker, s32 leader)
{
	struct kbr_remotes *rs = broker->remotes;
	struct kbr_remote *remote;
	long first = -1;
	s32 epoch;

	spin_lock(&rs->lock);
	list_for_each_entry(remote, &rs->active, node)
		if (kbr_remote_is_at(remote, leader, &epoch))
			first = kbr_backoff_sooner(&remote->backoff, first);
	spin_unlock(&rs->lock);
	return first;
}

/* ---- responses ---- */

/* Are the partition's leader and leader epoch still those that @request was sent for? */
static bool kbr_remote_is_current(const struct kbr_remote_request *request,
				  const struct kbr_remote_query *query)
{
	s32 epoch;

	return kbr_remote_leader(query->part, &epoch) == request->leader &&
	       epoch == query->leader_epoch;
}

/* Back off after a failed read of the partition. */
static void kbr_remote_refused_locked(struct kbr_remote *remote)
{
	kbr_backoff_wait(&remote->backoff, kbr_backoff_fail(&remote->backoff, KBR_REMOTE_RETRY_MS,
							    KBR_REMOTE_RETRY_MS_MAX));
}

/* Complete with @err, which may be 0, all wants of @kind at the offset of @query. */
static void kbr_remote_tell_locked(struct kbr_remotes *rs, const struct kbr_remote_query *query,
				   enum kbr_remote_kind kind, int err,
				   const struct kbr_remote_bounds *bounds)
{
	struct kbr_remote *remote = query->part->replicas->remote;
	struct kbr_remote_want *want, *next;

	list_for_each_entry_safe(want, next, &remote->wants, node) {
		if (want->kind != kind || want->offset != query->offset)
			continue;
		want->bounds = *bounds;
		kbr_remote_ready_locked(rs, want, err, NULL);
	}
	remote->backoff.failures = 0;
}

static void kbr_remote_wake(struct kbr_partition *part)
{
	kbr_partition_wake(part);
	wake_up_all(&part->topic->wait);
}

/* Handle an error in the leader's response for @query. */
static void kbr_remote_answer_error(const struct kbr_remote_request *request,
				    const struct kbr_remote_query *query, int err,
				    const struct kbr_remote_bounds *bounds)
{
	struct kbr_remotes *rs = kbr_remotes_of(query->part);

	spin_lock(&rs->lock);
	if (!kbr_remote_is_current(request, query))
		goto out;
	if (err == -ERANGE && bounds->start >= 0 && bounds->hw >= bounds->start) {
		query->part->replicas->remote->stable = bounds->stable;
		if (query->offset == S64_MAX)
			kbr_remote_tell_locked(rs, query, KBR_REMOTE_BOUNDS, 0, bounds);
		else
			kbr_remote_tell_locked(rs, query, KBR_REMOTE_RECORDS, err, bounds);
	} else if (err == -EBADMSG) {
		kbr_remote_tell_locked(rs, query, KBR_REMOTE_RECORDS, err, bounds);
	} else {
		kbr_remote_refused_locked(query->part->replicas->remote);
	}
out:
	spin_unlock(&rs->lock);
	kbr_remote_wake(query->part);
}

/* Return the size of the leading complete, ordered batches below @hw, and their offset range in @first and @end. */
static size_t kbr_remote_whole(const u8 *records, size_t len, s64 hw, s64 *first, s64 *end)
{
	struct kbr_batch batch;
	size_t at = 0;

	*end = -1;
	len = min_t(size_t, len, KBR_BATCH_BYTES_MAX);
	while (!kbr_batch_decode(&batch, records + at, len - at) && batch.size <= len - at &&
	       kbr_batch_last_offset(&batch) < hw && batch.base_offset >= *end) {
		if (!at)
			*first = batch.base_offset;
		*end = kbr_batch_last_offset(&batch) + 1;
		at += batch.size;
	}
	return at;
}

/* Does any reader wait for an offset from @first up to @end? */
static bool kbr_remote_is_wanted(struct kbr_partition *part, s64 first, s64 end)
{
	struct kbr_remotes *rs = kbr_remotes_of(part);
	struct kbr_remote_want *want;
	bool wanted = false;

	spin_lock(&rs->lock);
	list_for_each_entry(want, &part->replicas->remote->wants, node)
		if (want->kind == KBR_REMOTE_RECORDS && want->offset >= first &&
		    want->offset < end)
			wanted = true;
	spin_unlock(&rs->lock);
	return wanted;
}

/* Give @chunk to all wants whose offset it covers, and drop the caller's reference. */
static void kbr_remote_give(struct kbr_partition *part, struct kbr_remote_chunk *chunk)
{
	struct kbr_remotes *rs = kbr_remotes_of(part);
	struct kbr_remote *remote = part->replicas->remote;
	struct kbr_remote_want *want, *next;
	LIST_HEAD(dead);

	spin_lock(&rs->lock);
	rs->bytes += chunk->bytes;
	list_for_each_entry_safe(want, next, &remote->wants, node)
		if (want->kind == KBR_REMOTE_RECORDS && want->offset >= chunk->first &&
		    want->offset < chunk->end)
			kbr_remote_ready_locked(rs, want, 0, chunk);
	kbr_remote_shrink_locked(rs, chunk, &dead);
	kbr_remote_put_locked(rs, chunk, &dead);
	spin_unlock(&rs->lock);
	kbr_remote_free_chunks(&dead);
	kbr_remote_wake(part);
}

static struct kbr_remote_chunk *kbr_remote_copy(struct kbr_broker *broker, const u8 *records,
						size_t len, s64 first, s64 end)
{
	struct kbr_remote_chunk *chunk = kvmalloc(struct_size(chunk, data, len), GFP_KERNEL);

	if (!chunk)
		return NULL;
	INIT_LIST_HEAD(&chunk->node);
	chunk->broker = broker;
	chunk->refs = 1;
	chunk->first = first;
	chunk->end = end;
	chunk->len = len;
	chunk->bytes = len;
	chunk->aborted = (struct kbr_aborted_list) {};
	memcpy(chunk->data, records, len);
	return chunk;
}

/* Attach @aborted to @chunk, so that readers of committed records can skip those transactions. */
static void kbr_remote_note_aborted(struct kbr_remote_chunk *chunk, struct kbr_aborted_list *aborted)
{
	if (likely(!aborted->count))
		return;
	kbr_aborted_list_sort(aborted);
	kbr_aborted_list_end(aborted, chunk->data, chunk->len);
	swap(chunk->aborted, *aborted);
	chunk->bytes += chunk->aborted.room * sizeof(*chunk->aborted.txn);
}

void kbr_remote_answer_records(const struct kbr_remote_request *request,
			       const struct kbr_remote_query *query, int err,
			       const struct kbr_remote_bounds *bounds,
			       const struct kbr_str *records, struct kbr_aborted_list *aborted)
{
	struct kbr_remotes *rs = kbr_remotes_of(query->part);
	struct kbr_remote_chunk *chunk = NULL;
	size_t len = max(records->len, 0), whole;
	const u8 *data = (const u8 *)records->at;
	s64 first = query->offset, end;
	bool bad;

	if (err) {
		kbr_remote_answer_error(request, query, err, bounds);
		return;
	}
	whole = kbr_remote_whole(data, len, bounds->hw, &first, &end);
	/* The first batch may begin above the requested offset, if the records in between were removed. */
	first = min(first, query->offset);
	bad = len && end <= query->offset;
	if (!bad && whole && kbr_remote_is_wanted(query->part, first, end)) {
		chunk = kbr_remote_copy(query->topic->broker, data, whole, first, end);
		bad = !chunk;
	}
	spin_lock(&rs->lock);
	if (bad) {
		kbr_remote_refused_locked(query->part->replicas->remote);
	} else if (kbr_remote_is_current(request, query)) {
		query->part->replicas->remote->stable = bounds->stable;
		query->part->replicas->remote->backoff.failures = 0;
	}
	spin_unlock(&rs->lock);
	if (!chunk)
		return;
	kbr_remote_note_aborted(chunk, aborted);
	kbr_remote_give(query->part, chunk);
}

void kbr_remote_answer_time(const struct kbr_remote_request *request,
			    const struct kbr_remote_query *query, int err, s64 offset, s64 found)
{
	struct kbr_remotes *rs = kbr_remotes_of(query->part);
	struct kbr_remote *remote = query->part->replicas->remote;
	struct kbr_remote_want *want, *next;

	spin_lock(&rs->lock);
	if (!kbr_remote_is_current(request, query))
		goto out;
	if (err && err != -EBADMSG) {
		kbr_remote_refused_locked(remote);
		goto out;
	}
	list_for_each_entry_safe(want, next, &remote->wants, node) {
		if (want->kind != KBR_REMOTE_TIME || want->offset != query->offset)
			continue;
		WRITE_ONCE(want->offset, offset);
		want->found = found;
		kbr_remote_ready_locked(rs, want, err, NULL);
	}
	remote->backoff.failures = 0;
out:
	spin_unlock(&rs->lock);
	kbr_remote_wake(query->part);
}

void kbr_remote_end(struct kbr_broker *broker, struct kbr_remote_request *request)
{
	struct kbr_remotes *rs = broker->remotes;
	struct kbr_remote_want *want;
	struct kbr_remote *remote;
	unsigned int i;

	spin_lock(&rs->lock);
	for (i = 0; i < request->count; i++) {
		remote = request->queries[i].part->replicas->remote;
		list_for_each_entry(want, &remote->wants, node)
			if (want->asked_by == request->number)
				want->asked_by = 0;
	}
	spin_unlock(&rs->lock);
	for (i = 0; i < request->count; i++)
		kbr_topic_put(request->queries[i].topic);
	kvfree(request);
}

/* ---- leader changes, setup and teardown ---- */

void kbr_remote_moved(struct kbr_partition *part)
{
	struct kbr_remotes *rs = kbr_remotes_of(part);
	struct kbr_remote_want *want;
	struct kbr_remote *remote;
	bool wanted = false;

	spin_lock(&rs->lock);
	remote = part->replicas->remote;
	if (remote) {
		remote->stable = -1;
		kbr_backoff_reset(&remote->backoff);
		/* Ask the new leader without waiting for the old leader's responses. */
		list_for_each_entry(want, &remote->wants, node)
			want->asked_by = 0;
		wanted = !list_empty(&remote->wants);
	}
	spin_unlock(&rs->lock);
	if (wanted)
		kbr_remote_kick(part);
}

void kbr_remote_init(struct kbr_broker *broker)
{
	spin_lock_init(&broker->remotes->lock);
	INIT_LIST_HEAD(&broker->remotes->active);
	INIT_LIST_HEAD(&broker->remotes->ready);
}

void kbr_remote_free(struct kbr_replicas *reps)
{
	kfree(reps->remote);
	reps->remote = NULL;
}
