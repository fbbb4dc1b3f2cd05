// SPDX-License-Identifier: GPL-2.0-only
/* The cache of answers from remote storage; see tier.h. */
#include <linux/kref.h>
#include <linux/mm.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/broker.h"
#include "broker/replica.h"
#include "broker/tier.h"

/* The most chunks of one partition, the most jobs among them, and how many of those run at once */
#define KBR_TIER_CHUNKS_MAX	64
#define KBR_TIER_JOBS_MAX	16
#define KBR_TIER_TAKEN_MAX	2
/* The answers take at most this part of the RAM, within these bounds. */
#define KBR_TIER_RAM_PART	16
#define KBR_TIER_BYTES_MIN	(16ul << 20)
#define KBR_TIER_BYTES_MAX	(256ul << 20)
/* A reader is fast if it gets through an answer at this many bytes per ms. */
#define KBR_TIER_FAST_RATE	(16 << 10)
/* A job waits for room for at most this many ms. It then runs if it is urgent, or is dropped. */
#define KBR_TIER_ROOM_MS	1000
/* An answer no longer holds up other jobs once it has not been read for this many ms. */
#define KBR_TIER_IDLE_MS	10000
/* A partition counts as failing while a job has had no answer for this many ms. */
#define KBR_TIER_LATE_MS	10000
/* Answers are dropped after this many ms. Errors go sooner, so that a repair is noticed. */
#define KBR_TIER_UNREAD_MS	300000
#define KBR_TIER_KEEP_MS	30000
#define KBR_TIER_ERROR_MS	2000
/* How long a broker's stop waits for the service to close the file, ms */
#define KBR_TIER_CLOSE_MS	2000

enum kbr_chunk_step { KBR_CHUNK_QUEUED, KBR_CHUNK_TAKEN, KBR_CHUNK_DONE };

/**
 * struct kbr_chunk - a job, and later its answer; only one with EAGAIN becomes a job again
 * @file: lets slices read @data
 * @ref: held by the lists, and by each slice
 * @node: in the list of kbr_tier that belongs to @step
 * @sibling: in kbr_partition.chunks
 * @part: the partition; a reference on its topic. NULL in a slice's own copy, which @data follows
 * @step: enum kbr_chunk_step
 * @urgent: a reader has nothing else to read
 * @unread: it has records, and the last read did not reach their end (READ_ONCE)
 * @want: the bytes that its reader takes at once; @job may ask for more
 * @asked_ms: when it was first queued; all times are monotonic
 * @since_ms: when it was last queued, answered or read
 * @began_ms: when it was first read, or 0
 * @passed_ms: when a reader then came to its end offset, or 0
 * @job: the question
 * @answer: the result
 * @hint: position in @data of the batch at which the last read began (READ_ONCE)
 * @len: bytes of @data
 * @data: the batches
 */
struct kbr_chunk {
	struct kbr_file file;
	struct kref ref;
	struct list_head node;
	struct list_head sibling;
	struct kbr_partition *part;
	u8 step;
	bool urgent, unread;
	u32 want;
	s64 asked_ms, since_ms, began_ms, passed_ms;
	struct kbroker_tier_job job;
	struct kbroker_tier_answer answer;
	u32 hint;
	u32 len;
	u8 *data;
};

static struct kbr_tier *kbr_tier_of(const struct kbr_partition *part)
{
	return &part->topic->broker->tier;
}

static long kbr_tier_budget(void)
{
	return clamp(totalram_pages() / KBR_TIER_RAM_PART, KBR_TIER_BYTES_MIN >> PAGE_SHIFT,
		     KBR_TIER_BYTES_MAX >> PAGE_SHIFT) << PAGE_SHIFT;
}

static void kbr_chunk_release(struct kref *ref)
{
	struct kbr_chunk *chunk = container_of(ref, struct kbr_chunk, ref);

	kvfree(chunk->part ? chunk->data : NULL);
	kbr_topic_put(chunk->part ? chunk->part->topic : NULL);
	kvfree(chunk);
}

/* This may sleep, like the last put of a topic. */
static void kbr_chunk_close(struct kbr_file *file)
{
	kref_put(&container_of(file, struct kbr_chunk, file)->ref, kbr_chunk_release);
}

static ssize_t kbr_chunk_read(struct kbr_file *file, void *buf, size_t len, loff_t pos)
{
	const struct kbr_chunk *chunk = container_of(file, struct kbr_chunk, file);

	if (pos >= chunk->len)
		return 0;
	len = min_t(size_t, len, chunk->len - pos);
	memcpy(buf, chunk->data + pos, len);
	return len;
}

static ssize_t kbr_chunk_read_iter(struct kbr_file *file, struct iov_iter *to, loff_t pos)
{
	const struct kbr_chunk *chunk = container_of(file, struct kbr_chunk, file);

	return pos < chunk->len ? copy_to_iter(chunk->data + pos, chunk->len - pos, to) : 0;
}

static const struct kbr_file_ops kbr_chunk_ops = {
	.close = kbr_chunk_close,
	.read = kbr_chunk_read,
	.read_iter = kbr_chunk_read_iter,
};

void kbr_tier_wake(struct kbr_partition *part)
{
	kbr_partition_wake(part);
	wake_up_all(&part->topic->wait);
}

/* Take @chunk out of the cache. The caller passes @dead to kbr_tier_unlock(). */
static void kbr_chunk_drop_locked(struct kbr_chunk *chunk, struct list_head *dead)
{
	kbr_tier_of(chunk->part)->bytes -= chunk->len;
	list_del(&chunk->sibling);
	list_move_tail(&chunk->node, dead);
}

/* Release the lock, and then the chunks in @dead. The readers of unanswered ones ask again. */
static void kbr_tier_unlock(struct kbr_tier *tier, struct list_head *dead)
	__releases(&tier->lock)
{
	struct kbr_chunk *chunk, *next;

	spin_unlock(&tier->lock);
	list_for_each_entry_safe(chunk, next, dead, node) {
		if (chunk->step != KBR_CHUNK_DONE)
			kbr_tier_wake(chunk->part);
		kbr_chunk_close(&chunk->file);
	}
}

static bool kbr_chunk_has_records(const struct kbr_chunk *chunk)
{
	return chunk->step == KBR_CHUNK_DONE && chunk->job.kind == KBROKER_TIER_RECORDS &&
	       !chunk->answer.error;
}

/* Does @chunk no longer serve any reader? A new leader epoch may have other records. */
static bool kbr_chunk_is_stale(const struct kbr_chunk *chunk, s64 now_ms)
{
	struct kbr_partition *part = chunk->part;

	if (kbr_topic_gone(part->topic) || !kbr_replica_leads(part) ||
	    chunk->job.leader_epoch != kbr_partition_leader_epoch(part))
		return true;
	if (chunk->step == KBR_CHUNK_DONE)
		return now_ms - (chunk->began_ms ?: chunk->since_ms) >
		       (chunk->answer.error ? KBR_TIER_ERROR_MS :
			READ_ONCE(chunk->unread) ? KBR_TIER_UNREAD_MS : KBR_TIER_KEEP_MS);
	return chunk->job.kind == KBROKER_TIER_TIME ? !kbr_log_has_remote(&part->log) :
	       !kbr_log_is_remote(&part->log, chunk->job.key);
}

/* Find the chunk for @key. Otherwise *@pending counts the partition's unanswered jobs. */
static struct kbr_chunk *kbr_tier_find_locked(struct kbr_partition *part, u32 kind, s64 key,
					      unsigned int *pending)
{
	struct kbr_chunk *chunk, *found = NULL;

	*pending = 0;
	list_for_each_entry(chunk, &part->chunks, sibling) {
		if (kind == KBROKER_TIER_RECORDS && kbr_chunk_has_records(chunk) &&
		    chunk->answer.first <= key && key < chunk->answer.end)
			return chunk;
		if (chunk->job.kind == kind && chunk->job.key == key)
			found = chunk;
		*pending += chunk->step != KBR_CHUNK_DONE;
	}
	return found;
}

bool kbr_tier_is_busy(struct kbr_partition *part, u32 kind, s64 key)
{
	struct kbr_tier *tier = kbr_tier_of(part);
	struct kbr_chunk *chunk;
	unsigned int pending;
	bool busy;

	spin_lock(&tier->lock);
	chunk = kbr_tier_find_locked(part, kind, key, &pending);
	busy = chunk ? chunk->step != KBR_CHUNK_DONE : pending >= KBR_TIER_JOBS_MAX;
	spin_unlock(&tier->lock);
	return busy;
}

void kbr_tier_urge(struct kbr_partition *part, s64 offset)
{
	struct kbr_tier *tier = kbr_tier_of(part);
	struct kbr_chunk *chunk;
	unsigned int pending;

	spin_lock(&tier->lock);
	chunk = kbr_tier_find_locked(part, KBROKER_TIER_RECORDS, offset, &pending);
	if (chunk)
		chunk->urgent = true;
	spin_unlock(&tier->lock);
	wake_up(&tier->wait);
}

bool kbr_tier_is_late(struct kbr_partition *part)
{
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk;
	bool late = false;

	spin_lock(&kbr_tier_of(part)->lock);
	list_for_each_entry(chunk, &part->chunks, sibling)
		if (chunk->step != KBR_CHUNK_DONE || chunk->answer.error == EAGAIN)
			late |= now_ms - chunk->asked_ms >= KBR_TIER_LATE_MS &&
				!kbr_chunk_is_stale(chunk, now_ms);
	spin_unlock(&kbr_tier_of(part)->lock);
	return late;
}

/* A reader has come to @offset. If it read the previous chunk fast, return twice its size. */
static u32 kbr_tier_pace_locked(struct kbr_partition *part, s64 offset, s64 now_ms)
{
	struct kbr_chunk *chunk;

	list_for_each_entry_reverse(chunk, &part->chunks, sibling) {
		if (!chunk->len || !chunk->began_ms || chunk->answer.end != offset)
			continue;
		WRITE_ONCE(chunk->unread, false);
		chunk->passed_ms = chunk->passed_ms ?: now_ms;
		if ((chunk->passed_ms - chunk->began_ms) * KBR_TIER_FAST_RATE < chunk->len)
			return min(2 * chunk->len, KBROKER_TIER_CHUNK_BYTES);
	}
	return 0;
}

/* Drop the stale chunks of @part. Returns the number of the others, and the oldest answer. */
static unsigned int kbr_tier_sweep_locked(struct kbr_partition *part, struct kbr_chunk **oldest,
					  struct list_head *dead)
{
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk, *next;
	unsigned int count = 0;

	*oldest = NULL;
	list_for_each_entry_safe(chunk, next, &part->chunks, sibling) {
		if (kbr_chunk_is_stale(chunk, now_ms)) {
			kbr_chunk_drop_locked(chunk, dead);
			continue;
		}
		count++;
		if (chunk->step == KBR_CHUNK_DONE && !*oldest)
			*oldest = chunk;
	}
	return count;
}

static void kbr_chunk_queue_locked(struct kbr_tier *tier, struct kbr_chunk *chunk)
{
	chunk->job.id = ++tier->last_id;
	chunk->step = KBR_CHUNK_QUEUED;
	chunk->since_ms = kbr_clock_mono_ms();
	list_move_tail(&chunk->node, &tier->queued);
	wake_up(&tier->wait);
}

/* Queue a job for @want bytes, or @more if there is room, unless @part has it or has too many. */
static int kbr_tier_ask(struct kbr_partition *part, u32 kind, s64 key, u32 want, u32 more)
{
	struct kbr_chunk *chunk = kzalloc(sizeof(*chunk), GFP_KERNEL), *oldest;
	struct kbr_tier *tier = kbr_tier_of(part);
	unsigned int count, pending;
	LIST_HEAD(dead);

	if (!chunk)
		return -ENOMEM;
	spin_lock(&tier->lock);
	count = kbr_tier_sweep_locked(part, &oldest, &dead);
	if (tier->stopped || kbr_tier_find_locked(part, kind, key, &pending) ||
	    pending >= KBR_TIER_JOBS_MAX) {
		kbr_tier_unlock(tier, &dead);
		kfree(chunk);
		return 0;
	}
	if (count >= KBR_TIER_CHUNKS_MAX)
		kbr_chunk_drop_locked(oldest, &dead);
	chunk->file.ops = &kbr_chunk_ops;
	kref_init(&chunk->ref);
	kbr_topic_get(part->topic);
	chunk->part = part;
	chunk->want = want;
	chunk->asked_ms = kbr_clock_mono_ms();
	chunk->job = (struct kbroker_tier_job) {
		.partition = part->index,
		.leader_epoch = kbr_partition_leader_epoch(part),
		.kind = kind,
		.max_bytes = max(want, more),
		.key = key,
	};
	memcpy(chunk->job.topic_id, part->topic->id, sizeof(chunk->job.topic_id));
	list_add_tail(&chunk->sibling, &part->chunks);
	INIT_LIST_HEAD(&chunk->node);
	kbr_chunk_queue_locked(tier, chunk);
	kbr_tier_unlock(tier, &dead);
	return 0;
}

/* May the answer to a search be wrong by now? @start is the log's start. */
static bool kbr_chunk_is_outrun(const struct kbr_chunk *chunk, s64 start)
{
	if (chunk->job.kind != KBROKER_TIER_TIME || chunk->step != KBR_CHUNK_DONE ||
	    chunk->answer.error)
		return false;
	if (chunk->answer.first >= 0 && chunk->answer.first < kbr_log_floor(&chunk->part->log))
		return true;
	return chunk->job.end < start &&
	       (chunk->answer.first < 0 || chunk->job.key == KBROKER_TIER_NEWEST);
}

/* Return the answer for @key with a reference, or an error of kbr_tier_map(). */
static struct kbr_chunk *kbr_tier_get(struct kbr_partition *part, u32 kind, s64 key, s64 start,
				      u32 want)
{
	struct kbr_tier *tier = kbr_tier_of(part);
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk, *oldest;
	unsigned int pending, more = 0;
	int err = -EINPROGRESS;
	LIST_HEAD(dead);

	if (kbr_topic_gone(part->topic))
		return ERR_PTR(-ENODATA);
	if (!kbr_replica_leads(part))
		return ERR_PTR(-EREMOTE);
	spin_lock(&tier->lock);
	kbr_tier_sweep_locked(part, &oldest, &dead);
	chunk = kbr_tier_find_locked(part, kind, key, &pending);
	if (chunk && kbr_chunk_is_outrun(chunk, start)) {
		kbr_chunk_drop_locked(chunk, &dead);
		chunk = NULL;
	}
	if (chunk && chunk->step == KBR_CHUNK_DONE && !tier->stopped) {
		if (chunk->answer.error == EAGAIN)
			kbr_chunk_queue_locked(tier, chunk);
		else
			err = -chunk->answer.error;
	}
	if (want && (!chunk || !chunk->began_ms))
		more = kbr_tier_pace_locked(part, key, now_ms);
	if (!err) {
		kref_get(&chunk->ref);
		chunk->began_ms = chunk->began_ms ?: now_ms;
		chunk->since_ms = now_ms;
		list_move_tail(&chunk->node, &tier->done);
	}
	kbr_tier_unlock(tier, &dead);
	if (!chunk && pending < KBR_TIER_JOBS_MAX)
		err = kbr_tier_ask(part, kind, key, want, more) ?: err;
	/* Download a fast reader's next records while it reads these. */
	else if (!err && more && chunk->answer.end < start)
		kbr_tier_ask(part, kind, chunk->answer.end, want, max(more, chunk->job.max_bytes));
	return err ? ERR_PTR(err) : chunk;
}

int kbr_tier_map(struct kbr_partition *part, s64 offset, size_t max, struct kbr_log_slice *slice)
{
	/* Leave room for the service to round up, so that the answer usually fits into one read. */
	size_t want = max - min_t(size_t, max / 2, KBROKER_TIER_BLOCK_BYTES);
	struct kbr_chunk *chunk;
	struct kbr_batch batch;
	u32 at;

	chunk = kbr_tier_get(part, KBROKER_TIER_RECORDS, offset, kbr_log_start(&part->log),
			     clamp_t(size_t, want, 1, KBROKER_TIER_CHUNK_BYTES));
	if (IS_ERR(chunk))
		return PTR_ERR(chunk);
	/* kbr_tier_answer() has checked the headers, and that a batch ends above @offset. */
	at = READ_ONCE(chunk->hint);
	if (kbr_batch_decode(&batch, chunk->data + at, chunk->len - at) ||
	    batch.base_offset > offset)
		at = 0;
	*slice = (struct kbr_log_slice) { .file = &chunk->file, .pos = at };
	for (; !kbr_batch_decode(&batch, chunk->data + at, chunk->len - at); at += batch.size) {
		if (kbr_batch_last_offset(&batch) < offset) {
			slice->pos = at + batch.size;
			continue;
		}
		if (slice->len && slice->len + batch.size > max)
			break;
		slice->len += batch.size;
		slice->next = kbr_batch_last_offset(&batch) + 1;
	}
	WRITE_ONCE(chunk->hint, slice->pos);
	WRITE_ONCE(chunk->unread, at < chunk->len || slice->len > max);
	/* Jobs may have waited for this room. */
	if (at == chunk->len)
		wake_up(&kbr_tier_of(part)->wait);
	slice->next_pos.offset = slice->next;
	return 1;
}

struct kvec kbr_tier_memory(const struct kbr_log_slice *slice)
{
	const struct kbr_chunk *chunk = container_of(slice->file, struct kbr_chunk, file);

	return (struct kvec) { chunk->data, chunk->len };
}

size_t kbr_tier_hold(struct kbr_log_slice *slice)
{
	struct kbr_chunk *chunk = container_of(slice->file, struct kbr_chunk, file), *copy;
	size_t size = sizeof(*copy) + slice->len;

	copy = size < chunk->len / 4 ? kvmalloc(size, GFP_KERNEL) : NULL;
	if (!copy)
		return chunk->len;
	*copy = (struct kbr_chunk) { .file = chunk->file, .ref = KREF_INIT(1), .len = slice->len };
	copy->data = memcpy((u8 *)copy + sizeof(*copy), chunk->data + slice->pos, slice->len);
	kbr_chunk_close(slice->file);
	slice->file = &copy->file;
	slice->pos = 0;
	return copy->len;
}

int kbr_tier_find_time(struct kbr_partition *part, s64 timestamp, s64 start, s64 *offset,
		       s64 *found)
{
	struct kbr_chunk *chunk = kbr_tier_get(part, KBROKER_TIER_TIME, timestamp, start, 0);

	if (IS_ERR(chunk))
		return PTR_ERR(chunk);
	*offset = chunk->answer.first;
	*found = *offset < 0 ? -1 : chunk->answer.timestamp;
	kbr_chunk_close(&chunk->file);
	return 0;
}

/* ---- the service's side ---- */

/* The service works on few jobs of one partition, so that a slow one leaves threads to others. */
static bool kbr_tier_has_turn_locked(const struct kbr_partition *part)
{
	const struct kbr_chunk *chunk;
	unsigned int taken = 0;

	list_for_each_entry(chunk, &part->chunks, sibling)
		taken += chunk->step == KBR_CHUNK_TAKEN;
	return taken < KBR_TIER_TAKEN_MAX;
}

int kbr_tier_take(struct kbr_tier *tier, struct kbroker_tier_job *job)
{
	long budget = kbr_tier_budget(), unread = 0, coming = 0;
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk, *next;
	LIST_HEAD(dead);
	int ret = 0;

	spin_lock(&tier->lock);
	list_for_each_entry(chunk, &tier->done, node)
		if (READ_ONCE(chunk->unread) && now_ms - chunk->since_ms < KBR_TIER_IDLE_MS)
			unread += chunk->len;
	list_for_each_entry(chunk, &tier->taken, node)
		coming += chunk->want ? chunk->job.max_bytes + tier->surplus : 0;
	list_for_each_entry_safe(chunk, next, &tier->queued, node) {
		bool overdue = now_ms - chunk->since_ms >= KBR_TIER_ROOM_MS;
		bool tight = chunk->want && unread + coming >= budget / 2;

		if (kbr_chunk_is_stale(chunk, 0) || (tight && overdue && !chunk->urgent)) {
			kbr_chunk_drop_locked(chunk, &dead);
			continue;
		}
		if (!kbr_tier_has_turn_locked(chunk->part))
			continue;
		ret = !tight || (chunk->urgent && (unread < budget || overdue)) ? 1 : -EBUSY;
		if (ret < 0)
			continue;
		if (tight)
			chunk->job.max_bytes = chunk->want;
		chunk->step = KBR_CHUNK_TAKEN;
		list_move_tail(&chunk->node, &tier->taken);
		chunk->job.start = kbr_log_floor(&chunk->part->log);
		chunk->job.end = kbr_log_start(&chunk->part->log);
		*job = chunk->job;
		break;
	}
	kbr_tier_unlock(tier, &dead);
	return ret;
}

/* Are these whole batches with ascending offsets, which end at @end? */
static bool kbr_tier_is_whole(const u8 *data, size_t len, s64 end)
{
	struct kbr_batch batch;
	s64 next = 0;
	size_t at;

	for (at = 0; at < len; at += batch.size) {
		if (kbr_batch_decode(&batch, data + at, len - at) || batch.size > len - at ||
		    batch.base_offset < next || kbr_batch_last_offset(&batch) >= end)
			return false;
		next = kbr_batch_last_offset(&batch) + 1;
		cond_resched();
	}
	return len && next == end;
}

/* Does @answer fit @job? @whole is the verdict on its @len bytes of batches. */
static bool kbr_tier_fits(const struct kbroker_tier_job *job,
			  const struct kbroker_tier_answer *answer, size_t len, bool whole)
{
	if (answer->reserved)
		return false;
	if (answer->error)
		return !len && (answer->error == EAGAIN || answer->error == EBADMSG);
	if (job->kind == KBROKER_TIER_TIME)
		return !len && (answer->first == -1 ||
				(answer->first >= job->start && answer->first < job->end));
	return whole && answer->first <= job->key && job->key < answer->end &&
	       answer->end <= job->end;
}

/* Drop answers until the cache has room for @len bytes: first those that were read to their end. */
static void kbr_tier_make_room_locked(struct kbr_tier *tier, long len, struct list_head *dead)
{
	long most = kbr_tier_budget() - len;
	struct kbr_chunk *chunk, *next;
	int unread;

	for (unread = 0; unread < 2; unread++)
		list_for_each_entry_safe(chunk, next, &tier->done, node)
			if (tier->bytes > most && chunk->len && READ_ONCE(chunk->unread) <= unread)
				kbr_chunk_drop_locked(chunk, dead);
}

/* Store the answer in @chunk, and drop the queued jobs that it serves as well. */
static void kbr_chunk_complete_locked(struct kbr_chunk *chunk,
				      const struct kbroker_tier_answer *answer,
				      struct list_head *dead)
{
	struct kbr_tier *tier = kbr_tier_of(chunk->part);
	struct kbr_chunk *other, *next;

	if (chunk->len) {
		kbr_tier_make_room_locked(tier, chunk->len, dead);
		tier->surplus = chunk->len - min(chunk->len, chunk->job.max_bytes);
		chunk->unread = true;
	}
	chunk->answer = *answer;
	chunk->step = KBR_CHUNK_DONE;
	chunk->since_ms = kbr_clock_mono_ms();
	list_move_tail(&chunk->node, &tier->done);
	tier->bytes += chunk->len;
	list_for_each_entry_safe(other, next, &chunk->part->chunks, sibling)
		if (kbr_chunk_has_records(chunk) && other->step == KBR_CHUNK_QUEUED &&
		    other->job.kind == KBROKER_TIER_RECORDS && answer->first <= other->job.key &&
		    other->job.key < answer->end)
			kbr_chunk_drop_locked(other, dead);
}

int kbr_tier_answer(struct kbr_tier *tier, const struct kbroker_tier_answer *answer, u8 *data,
		    size_t len)
{
	bool whole = kbr_tier_is_whole(data, len, answer->end);
	struct kbroker_tier_answer refused = { .error = EBADMSG };
	struct kbr_partition *part = NULL;
	struct kbr_chunk *chunk;
	int err = -ENOENT;
	LIST_HEAD(dead);

	spin_lock(&tier->lock);
	list_for_each_entry(chunk, &tier->taken, node) {
		if (chunk->job.id != answer->id)
			continue;
		err = kbr_tier_fits(&chunk->job, answer, len, whole) ? 0 : -EINVAL;
		if (err) {
			/* A new job would get the same answer, so the readers get an error. */
			refused.first = chunk->job.key;
			if (chunk->job.kind == KBROKER_TIER_TIME)
				refused.first = chunk->job.start;
			refused.end = refused.first + 1;
			answer = &refused;
		} else {
			swap(chunk->data, data);
			chunk->len = len;
		}
		kbr_chunk_complete_locked(chunk, answer, &dead);
		part = chunk->part;
		kbr_topic_get(part->topic);
		break;
	}
	kbr_tier_unlock(tier, &dead);
	kvfree(data);
	/* The partition's next job may have waited for its turn. */
	wake_up(&tier->wait);
	if (!part)
		return err;
	if (answer->error == EBADMSG)
		pr_err_ratelimited("%s: %s-%u: offsets %lld to %lld are missing or corrupt in the remote storage\n",
				   part->topic->broker->name, part->topic->name, part->index,
				   answer->first, max(answer->end, 1LL) - 1);
	kbr_tier_wake(part);
	kbr_topic_put(part->topic);
	return err;
}

/* Drop the chunks of @list: all, or only the stale ones. */
static void kbr_tier_drop_from(struct kbr_tier *tier, struct list_head *list, bool all)
{
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk, *next;
	LIST_HEAD(dead);

	spin_lock(&tier->lock);
	list_for_each_entry_safe(chunk, next, list, node)
		if (all || kbr_chunk_is_stale(chunk, now_ms))
			kbr_chunk_drop_locked(chunk, &dead);
	kbr_tier_unlock(tier, &dead);
}

void kbr_tier_abandon(struct kbr_tier *tier)
{
	kbr_tier_drop_from(tier, &tier->taken, true);
}

void kbr_tier_tidy(struct kbr_tier *tier)
{
	kbr_tier_drop_from(tier, &tier->queued, false);
	kbr_tier_drop_from(tier, &tier->taken, false);
	kbr_tier_drop_from(tier, &tier->done, false);
}

void kbr_tier_stop(struct kbr_tier *tier)
{
	spin_lock(&tier->lock);
	WRITE_ONCE(tier->stopped, true);
	spin_unlock(&tier->lock);
	/* Chunks move through the lists in this order, so none is missed. */
	kbr_tier_drop_from(tier, &tier->queued, true);
	kbr_tier_drop_from(tier, &tier->taken, true);
	kbr_tier_drop_from(tier, &tier->done, true);
	wake_up_all(&tier->wait);
	wait_event_timeout(tier->wait, !READ_ONCE(tier->open), msecs_to_jiffies(KBR_TIER_CLOSE_MS));
}

void kbr_tier_init(struct kbr_tier *tier)
{
	spin_lock_init(&tier->lock);
	INIT_LIST_HEAD(&tier->queued);
	INIT_LIST_HEAD(&tier->taken);
	INIT_LIST_HEAD(&tier->done);
	init_waitqueue_head(&tier->wait);
}
