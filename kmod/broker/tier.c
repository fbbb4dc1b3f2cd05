// SPDX-License-Identifier: GPL-2.0-only
/* The cache of answers from remote storage; see tier.h. */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/kref.h>
#include <linux/mm.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/broker.h"
#include "broker/replica.h"
#include "broker/tier.h"

/* The most chunks of one partition, and how many of them the service may work on at once */
#define KBR_TIER_CHUNKS_MAX	16
#define KBR_TIER_TAKEN_MAX	2
/* The service gets no job while the answers take this part of the RAM, within these bounds. */
#define KBR_TIER_RAM_PART	16
#define KBR_TIER_BYTES_MIN	(16ul << 20)
#define KBR_TIER_BYTES_MAX	(256ul << 20)
/* One response keeps at most this part of those bytes in use, or one answer. */
#define KBR_TIER_PIN_PART	4
/* An answer makes room for others only after its reader has had this many ms to use it. */
#define KBR_TIER_SAFE_MS	2000
/* Answers are dropped after this many ms, and errors sooner, so that a repair is noticed. */
#define KBR_TIER_KEEP_MS	30000
#define KBR_TIER_ERROR_MS	2000
/* How long a broker's stop waits for the service to close the file, ms */
#define KBR_TIER_CLOSE_MS	2000

enum kbr_chunk_step { KBR_CHUNK_QUEUED, KBR_CHUNK_TAKEN, KBR_CHUNK_DONE };

/**
 * struct kbr_chunk - a job, and later its answer, which does not change any more
 * @file: lets slices read @data
 * @ref: held by the lists, and by each slice
 * @node: in the list of kbr_tier that belongs to @step
 * @sibling: in kbr_partition.chunks
 * @part: the partition; a reference on its topic
 * @step: enum kbr_chunk_step
 * @used: a reader has had records from it
 * @spent: a reader has had its last batch (READ_ONCE)
 * @since_ms: when it was answered (monotonic)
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
	bool used;
	bool spent;
	s64 since_ms;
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
	struct kbr_tier *tier = kbr_tier_of(chunk->part);

	kvfree(chunk->data);
	atomic_long_sub(chunk->len, &tier->bytes);
	if (chunk->len)
		wake_up(&tier->wait);
	kbr_topic_put(chunk->part->topic);
	kfree(chunk);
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
		return now_ms - chunk->since_ms >
		       (chunk->answer.error ? KBR_TIER_ERROR_MS : KBR_TIER_KEEP_MS);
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
	busy = chunk ? chunk->step != KBR_CHUNK_DONE : pending >= KBR_TIER_CHUNKS_MAX;
	spin_unlock(&tier->lock);
	return busy;
}

/* A reader has come to @offset, so it has finished the chunk that ends there. */
static void kbr_tier_pass_locked(struct kbr_partition *part, s64 offset, struct list_head *dead)
{
	struct kbr_chunk *chunk, *next;

	list_for_each_entry_safe(chunk, next, &part->chunks, sibling)
		if (kbr_chunk_has_records(chunk) && chunk->used && chunk->answer.end == offset)
			kbr_chunk_drop_locked(chunk, dead);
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

/* Queue a job for @key, unless there is one, or @part has too many. Returns 0 or -ENOMEM. */
static int kbr_tier_ask(struct kbr_partition *part, u32 kind, s64 key)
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
	    pending >= KBR_TIER_CHUNKS_MAX) {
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
	chunk->job = (struct kbroker_tier_job) {
		.id = ++tier->last_id,
		.partition = part->index,
		.leader_epoch = kbr_partition_leader_epoch(part),
		.kind = kind,
		.key = key,
	};
	memcpy(chunk->job.topic_id, part->topic->id, sizeof(chunk->job.topic_id));
	list_add_tail(&chunk->sibling, &part->chunks);
	list_add_tail(&chunk->node, &tier->queued);
	kbr_tier_unlock(tier, &dead);
	wake_up(&tier->wait);
	return 0;
}

/* May the answer to a search be wrong by now? @start is the log's start. */
static bool kbr_chunk_is_outrun(const struct kbr_chunk *chunk, s64 start)
{
	if (chunk->job.kind != KBROKER_TIER_TIME || chunk->step != KBR_CHUNK_DONE ||
	    chunk->answer.error)
		return false;
	return chunk->answer.first < 0 ? chunk->job.end < start :
					 chunk->answer.first < kbr_log_floor(&chunk->part->log);
}

/* Return the answer for @key with a reference, or an error of kbr_tier_map(). */
static struct kbr_chunk *kbr_tier_get(struct kbr_partition *part, u32 kind, s64 key, s64 start)
{
	struct kbr_tier *tier = kbr_tier_of(part);
	struct kbr_chunk *chunk, *oldest;
	bool fresh = false, ask;
	unsigned int pending;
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
	ask = !chunk && pending < KBR_TIER_CHUNKS_MAX;
	if (chunk && chunk->step == KBR_CHUNK_DONE)
		err = -chunk->answer.error;
	if (!err) {
		kref_get(&chunk->ref);
		fresh = !chunk->used;
		chunk->used = true;
	}
	if (kind == KBROKER_TIER_RECORDS && (ask || fresh))
		kbr_tier_pass_locked(part, key, &dead);
	kbr_tier_unlock(tier, &dead);
	if (ask)
		err = kbr_tier_ask(part, kind, key) ?: err;
	/* Download the next records while these are being read, unless others need the memory. */
	if (fresh && kind == KBROKER_TIER_RECORDS && chunk->answer.end < start &&
	    atomic_long_read(&tier->bytes) <= kbr_tier_budget() / 2)
		kbr_tier_ask(part, kind, chunk->answer.end);
	return err ? ERR_PTR(err) : chunk;
}

int kbr_tier_map(struct kbr_partition *part, s64 offset, size_t max, struct kbr_log_slice *slice)
{
	struct kbr_chunk *chunk;
	struct kbr_batch batch;
	u32 at;

	chunk = kbr_tier_get(part, KBROKER_TIER_RECORDS, offset, kbr_log_start(&part->log));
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
	if (at == chunk->len && max)
		WRITE_ONCE(chunk->spent, true);
	slice->next_pos.offset = slice->next;
	return 1;
}

bool kbr_tier_may_pin(size_t *pinned, const struct kbr_log_slice *slice)
{
	size_t bytes = *pinned + container_of(slice->file, struct kbr_chunk, file)->len;

	if (*pinned && bytes > kbr_tier_budget() / KBR_TIER_PIN_PART)
		return false;
	*pinned = bytes;
	return true;
}

int kbr_tier_find_time(struct kbr_partition *part, s64 timestamp, s64 start, s64 *offset,
		       s64 *found)
{
	struct kbr_chunk *chunk = kbr_tier_get(part, KBROKER_TIER_TIME, timestamp, start);

	if (IS_ERR(chunk))
		return PTR_ERR(chunk);
	*offset = chunk->answer.first;
	*found = chunk->answer.timestamp;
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

/* Drop old and spent answers while the cache is full. Returns false if it stays full. */
static bool kbr_tier_make_room_locked(struct kbr_tier *tier, struct list_head *dead)
{
	long excess = atomic_long_read(&tier->bytes) - kbr_tier_budget();
	s64 now_ms = kbr_clock_mono_ms();
	struct kbr_chunk *chunk, *next;

	list_for_each_entry_safe(chunk, next, &tier->done, node) {
		if (excess < 0)
			break;
		if (now_ms - chunk->since_ms < KBR_TIER_SAFE_MS && !READ_ONCE(chunk->spent))
			continue;
		/* Dropping a chunk that a response still uses would free nothing. */
		if (!chunk->len || kref_read(&chunk->ref) > 1)
			continue;
		excess -= chunk->len;
		kbr_chunk_drop_locked(chunk, dead);
	}
	return excess < 0;
}

int kbr_tier_take(struct kbr_tier *tier, struct kbroker_tier_job *job)
{
	struct kbr_chunk *chunk, *next;
	LIST_HEAD(dead);
	int ret = 0;

	spin_lock(&tier->lock);
	list_for_each_entry_safe(chunk, next, &tier->queued, node) {
		if (kbr_chunk_is_stale(chunk, 0)) {
			kbr_chunk_drop_locked(chunk, &dead);
			continue;
		}
		if (!kbr_tier_has_turn_locked(chunk->part))
			continue;
		ret = kbr_tier_make_room_locked(tier, &dead) ? 1 : -EBUSY;
		if (ret < 0)
			break;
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

/* Store the answer in @chunk, and drop the queued jobs that it serves as well. */
static void kbr_chunk_complete_locked(struct kbr_chunk *chunk,
				      const struct kbroker_tier_answer *answer,
				      struct list_head *dead)
{
	struct kbr_tier *tier = kbr_tier_of(chunk->part);
	struct kbr_chunk *other, *next;

	chunk->answer = *answer;
	chunk->step = KBR_CHUNK_DONE;
	chunk->since_ms = kbr_clock_mono_ms();
	list_move_tail(&chunk->node, &tier->done);
	atomic_long_add(chunk->len, &tier->bytes);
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
		if (!err && answer->error == EAGAIN) {
			kbr_chunk_drop_locked(chunk, &dead);
			break;
		}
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
	if (answer->error)
		pr_err_ratelimited("%s: %s-%u: offsets %lld to %lld are missing or damaged in the remote storage\n",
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
