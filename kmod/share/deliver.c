// SPDX-License-Identifier: GPL-2.0-only
/*
 * Hands out jobs: whole stored batches for Kafka's clients, and copies of single records for workers.
 *
 * The log is read without the queue's lock. Afterwards the reader acquires what is still available of
 * what it has read, so no offset is acquired that is not delivered.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/kbroker.h>
#include <linux/slab.h>

#include "base/kunit.h"
#include "broker/partition_txn.h"
#include "share/queue.h"
#include "storage/segment.h"
#include "storage/txn_skip.h"

/* Batches that one call looks at */
#define KBR_SHARE_STEPS_MAX	2048

/* The next offset that can be delivered, or KBR_SHARE_NEVER */
static s64 kbr_share_part_peek(struct kbr_queue *queue, struct kbr_share_part *sp, u16 *deliveries)
{
	s64 offset;

	if (sp->paused || sp->unpinned || !kbr_share_part_live(queue, sp))
		return KBR_SHARE_NEVER;
	offset = kbr_share_table_peek(&sp->table, 0, deliveries);
	if (offset < (queue->config.committed ? kbr_partition_stable(sp->part) : kbr_partition_hw(sp->part)))
		return offset;
	return KBR_SHARE_NEVER;
}

bool kbr_share_part_ready(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u16 deliveries;

	return kbr_share_part_peek(queue, sp, &deliveries) != KBR_SHARE_NEVER;
}

bool kbr_queue_ready(struct kbr_queue *queue)
{
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each(&queue->parts, i, sp)
		if (kbr_share_part_ready(queue, sp))
			return true;
	return false;
}

void kbr_share_part_trim(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u64 lost = kbr_share_table_trim(&sp->table, kbr_log_start(&sp->part->log));

	if (likely(!lost))
		return;
	pr_warn_ratelimited("%s: %s-%u: %llu jobs were deleted before share group %*pE had finished them\n",
			    queue->topic->broker->name, queue->topic->name, sp->part->index, lost,
			    queue->group.len, queue->group.at);
	kbr_share_part_changed(queue, sp, false);
}

static void kbr_share_part_skip(struct kbr_queue *queue, struct kbr_share_part *sp, s64 first, s64 end)
{
	if (first >= end)
		return;
	kbr_share_table_skip(&sp->table, first, end);
	kbr_share_part_changed(queue, sp, true);
}

/* Take the lock again after a read; false if the table is another one, or must not be used. */
static bool kbr_share_part_relock(struct kbr_queue *queue, struct kbr_share_part *sp, u64 token)
{
	kbr_queue_lock(queue);
	return sp->token == token && kbr_share_part_live(queue, sp) && !kbr_queue_gone(queue);
}

/* A read has failed. Unless retention or compaction was faster, the other partitions go on alone for a while. */
static void kbr_share_part_unreadable(struct kbr_queue *queue, struct kbr_share_part *sp, int err)
{
	if (err == -ERANGE || err == -ESTALE) {
		kbr_share_part_trim(queue, sp);
		return;
	}
	sp->paused = true;
	sp->read_err = err == -ENODATA ? 0 : err;
}

/* Map batches, and for a reader of committed records list the aborted ones; 0, -ENODATA none, or an error. */
static int kbr_share_map(struct kbr_partition *part, struct kbr_log_pos *pos, size_t max, bool committed,
			 struct kbr_log_slice *slice, struct kbr_aborted_list *aborted)
{
	struct kbr_partition_bounds bounds;
	int ret;

	do {
		ret = committed ? kbr_partition_map_committed(part, pos, max, slice, &bounds) :
				  kbr_partition_map(part, pos, max, slice, &bounds);
		if (ret <= 0)
			return ret ?: -ENODATA;
		ret = committed ? kbr_partition_aborted(part, pos->offset, slice, aborted) : 0;
		if (ret)
			kbr_log_unmap(slice);
		max /= 2;
	} while (ret == -E2BIG && max);
	if (!ret && aborted->count)
		kbr_aborted_list_sort(aborted);
	return ret;
}

static bool kbr_share_has_jobs(const struct kbr_batch *header, const struct kbr_aborted_list *aborted)
{
	return header->records_count && !(header->attributes & KBR_BATCH_CONTROL) &&
	       !(aborted->count && kbr_aborted_list_find(aborted, header));
}

/* ---- for Kafka's clients ---- */

/**
 * struct kbr_share_fetching - a fetch under way
 * @fetch: the request and its result
 * @holder: its holder
 * @sp: its partition
 * @acquired: offsets so far
 * @most: offsets that it may acquire
 * @suspect: its jobs have failed so often that they are delivered apart from others
 */
struct kbr_share_fetching {
	struct kbr_share_fetch *fetch;
	struct kbr_share_holder *holder;
	struct kbr_share_part *sp;
	u32 acquired;
	u32 most;
	bool suspect;
};

/* As in Kafka, a job that keeps failing comes with fewer and fewer others, and the last time alone. */
static bool kbr_share_fetch_admits(struct kbr_share_fetching *f, u16 deliveries)
{
	u32 limit = f->holder->queue->config.rules.delivery_limit, often = max(2u, DIV_ROUND_UP(limit, 2));

	if (f->acquired && f->suspect)
		return deliveries + 1 == f->fetch->ranges[0].deliveries && f->acquired < f->most;
	if (f->acquired)
		return deliveries < often && (f->acquired < f->most || f->fetch->whole);
	f->suspect = deliveries >= often;
	if (f->suspect && deliveries + 1 >= limit)
		f->most = 1;
	else if (f->suspect)
		f->most = min(f->most, f->sp->table.in[KBR_JOB_AVAILABLE]) >> min(deliveries - often + 1, 31u);
	return true;
}

/* Acquire the available offsets from @offset up to @end; false if the fetch is complete. */
static bool kbr_share_fetch_acquire(struct kbr_share_fetching *f, s64 offset, s64 end)
{
	struct kbr_queue *queue = f->holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, f->holder->id, queue->config.lock_ms);
	struct kbr_share_fetch *fetch = f->fetch;
	struct kbr_share_range *range;
	u16 deliveries;

	for (; (offset = kbr_share_table_peek(&f->sp->table, offset, &deliveries)) < end; offset++) {
		if (!kbr_share_fetch_admits(f, deliveries))
			return false;
		deliveries += deliveries < KBR_SHARE_DELIVERIES_MAX;
		range = fetch->count ? &fetch->ranges[fetch->count - 1] : NULL;
		if (range && range->last + 1 == offset && range->deliveries == deliveries)
			range->last++;
		else if (fetch->count < fetch->room)
			fetch->ranges[fetch->count++] = (struct kbr_share_range) { offset, offset, deliveries };
		else
			return false;
		kbr_share_part_reserve(queue, f->sp, 1);
		kbr_share_table_acquire(&f->sp->table, offset, &by);
		f->acquired++;
	}
	return f->acquired < f->most && offset < fetch->slice.next;
}

/* Acquire jobs from the mapped batches at @pos, and trim the slice to them. Takes the lock. */
static int kbr_share_fetch_walk(struct kbr_share_fetching *f, struct kbr_log_pos *pos, u64 token,
				const struct kbr_aborted_list *aborted)
{
	struct kbr_log_slice *slice = &f->fetch->slice;
	u32 at = slice->pos, end = at + slice->len, steps = 0, before;
	struct kbr_queue *queue = f->holder->queue;
	struct kbr_batch header;
	bool more = true;
	s64 next;
	int err;

	for (;; kbr_queue_unlock(queue)) {
		err = kbr_segment_header(slice->file, at, end, &header);
		if (!kbr_share_part_relock(queue, f->sp, token))
			return 0;
		if (err)
			return f->acquired ?: err;
		before = f->acquired;
		next = kbr_batch_last_offset(&header) + 1;
		if (kbr_share_has_jobs(&header, aborted)) {
			kbr_share_part_skip(queue, f->sp, pos->offset, header.base_offset);
			more = kbr_share_fetch_acquire(f, max(pos->offset, header.base_offset), next);
		} else {
			kbr_share_part_skip(queue, f->sp, pos->offset, next);
		}
		at += header.size;
		if (!f->acquired)
			slice->pos = at;
		else if (f->acquired > before)
			slice->len = at - slice->pos;
		pos->offset = next;
		pos->batch = next;
		pos->file_pos = at;
		if (!more || at == end || ++steps == KBR_SHARE_STEPS_MAX)
			break;
	}
	f->sp->pos = *pos;
	f->sp->read_err = 0;
	kbr_queue_arm(queue, f->sp->table.due);
	return f->acquired;
}

/* One try, with the lock. Return: as kbr_share_holder_fetch(); -EAGAIN the batches had nothing available. */
static int kbr_share_part_fetch(struct kbr_share_holder *holder, struct kbr_share_part *sp,
				struct kbr_share_fetch *fetch)
{
	struct kbr_share_fetching f = { .fetch = fetch, .holder = holder, .sp = sp, .most = fetch->records_max };
	struct kbr_queue *queue = holder->queue;
	bool committed = queue->config.committed;
	struct kbr_aborted_list aborted = {};
	struct kbr_log_pos pos = sp->pos;
	u64 token = sp->token;
	u16 deliveries;
	int ret;

	fetch->count = 0;
	pos.offset = kbr_share_part_peek(queue, sp, &deliveries);
	if (pos.offset == KBR_SHARE_NEVER)
		return sp->paused ? sp->read_err : 0;
	kbr_queue_unlock(queue);
	ret = kbr_share_map(sp->part, &pos, fetch->bytes_max, committed, &fetch->slice, &aborted);
	if (!ret) {
		if (fetch->first || fetch->slice.len <= fetch->bytes_max) {
			ret = kbr_share_fetch_walk(&f, &pos, token, &aborted) ?: -EAGAIN;
			kbr_queue_unlock(queue);
		}
		if (ret <= 0)
			kbr_log_unmap(&fetch->slice);
	}
	kvfree(aborted.txn);
	if (kbr_share_part_relock(queue, sp, token) && ret < 0 && ret != -EAGAIN)
		kbr_share_part_unreadable(queue, sp, ret);
	return ret < 0 ? -EAGAIN : ret;
}

int kbr_share_holder_fetch(struct kbr_share_holder *holder, s32 partition, struct kbr_share_fetch *fetch)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp;
	int ret, tries = 8;

	kbr_queue_lock(queue);
	do {
		sp = kbr_share_part_find(queue, partition);
		ret = IS_ERR(sp) ? PTR_ERR(sp) : kbr_share_part_fetch(holder, sp, fetch);
	} while (ret == -EAGAIN && --tries);
	if (ret == -EAGAIN)
		kbr_queue_wake(queue);
	kbr_queue_unlock(queue);
	if (ret <= 0)
		fetch->count = 0;
	return ret == -EAGAIN || ret == -EINPROGRESS ? 0 : ret;
}
KBR_EXPORT_IF_KUNIT(kbr_share_holder_fetch);

/* ---- single batches ---- */

void kbr_share_batch_free(struct kbr_share_batch *batch)
{
	if (IS_ERR_OR_NULL(batch))
		return;
	kbr_unpacked_release(&batch->records);
	kvfree(batch);
}

static int kbr_share_batch_unpack(struct kbr_share_batch *batch, size_t len, const struct kbr_aborted_list *aborted)
{
	int err;

	if (kbr_batch_decode(&batch->header, batch->data, len) || batch->header.size != len ||
	    kbr_batch_last_offset(&batch->header) < batch->from || kbr_batch_check_crc(batch->data, len))
		return -EBADMSG;
	batch->jobs = kbr_share_has_jobs(&batch->header, aborted);
	if (!batch->jobs)
		return 0;
	err = kbr_unpack(&batch->header, batch->data, KBR_UNPACKED_BYTES_MAX, &batch->records);
	if (!err && batch->records.owned) {
		err = kbr_unpacked_keep(&batch->records);
		batch->bytes += batch->records.len;
	}
	batch->from = min(batch->from, batch->header.base_offset);
	return err;
}

struct kbr_share_batch *kbr_share_batch_read(struct kbr_partition *part, struct kbr_log_pos *pos, bool committed)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_share_batch *batch = NULL;
	struct kbr_aborted_list aborted = {};
	int idx = srcu_read_lock(&broker->io);
	struct kbr_log_slice slice;
	int err;

	err = kbr_share_map(part, pos, 1, committed, &slice, &aborted);
	if (!err) {
		batch = kvmalloc(struct_size(batch, data, slice.len), GFP_KERNEL_ACCOUNT);
		if (batch) {
			memset(batch, 0, sizeof(*batch));
			batch->from = pos->offset;
			batch->bytes = struct_size(batch, data, slice.len);
			batch->wanted = KBR_SHARE_NEVER;
			*pos = slice.next_pos;
		}
		err = !batch ? -ENOMEM : kbr_file_read(slice.file, batch->data, slice.len, slice.pos) == slice.len ? 0 : -EIO;
		kbr_log_unmap(&slice);
	}
	srcu_read_unlock(&broker->io, idx);
	err = err ?: kbr_share_batch_unpack(batch, slice.len, &aborted);
	kvfree(aborted.txn);
	if (!err)
		return batch;
	kbr_share_batch_free(batch);
	return ERR_PTR(err);
}

int kbr_share_batch_seek(struct kbr_share_batch *batch, s64 offset)
{
	int ret;

	if (!batch || offset < batch->from || offset > kbr_batch_last_offset(&batch->header))
		return -ERANGE;
	if (offset < batch->wanted) {
		if (batch->jobs)
			kbr_record_iter_init(&batch->it, &batch->header, batch->records.data, batch->records.len);
		batch->rec.offset = -1;
	}
	batch->wanted = KBR_SHARE_NEVER;
	while (batch->rec.offset < offset) {
		ret = batch->jobs ? kbr_record_next(&batch->it, &batch->rec) : 0;
		if (ret < 0)
			return ret;
		if (!ret)
			batch->rec.offset = kbr_batch_last_offset(&batch->header) + 1;
	}
	batch->wanted = offset;
	return 0;
}

/* Keep @batch, which may be NULL, in @slot for the next worker; false if there is no room for it. */
static bool kbr_share_batch_keep(struct kbr_queue *queue, struct kbr_share_batch **slot, struct kbr_share_batch *batch)
{
	ssize_t more = (batch ? batch->bytes : 0) - (*slot ? (*slot)->bytes : 0);
	struct kbr_broker *broker = queue->topic->broker;

	/* Half of the memory is left for what cannot be read again. */
	if (more > 0 && atomic64_read(&broker->shares->bytes) + more > READ_ONCE(broker->config.group_memory_max) / 2)
		return false;
	if (more && !kbr_shares_charge(broker, queue->payer, more))
		return false;
	kbr_share_batch_free(*slot);
	*slot = batch;
	return true;
}

void kbr_share_part_drop_batches(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	kbr_share_batch_keep(queue, &sp->batches[0], NULL);
	kbr_share_batch_keep(queue, &sp->batches[1], NULL);
}

/* ---- for workers ---- */

/* A job in a worker's buffer, or on its way to a guest; headers, key and value follow, each with its length. */
struct kbr_job_head {
	__be32 partition;
	__be32 leader_epoch;
	__be16 attempt;
	__be64 offset;
	__be64 timestamp;
	__be32 headers_count;
} __packed;

static int kbr_job_put(struct kbr_wire_writer *w, u32 partition, const struct kbr_share_batch *batch, u16 attempt)
{
	const struct kbr_record *rec = &batch->rec;
	const struct kbr_job_head head = {
		cpu_to_be32(partition), cpu_to_be32(batch->header.leader_epoch), cpu_to_be16(attempt),
		cpu_to_be64(rec->offset), cpu_to_be64(rec->timestamp), cpu_to_be32(rec->headers_count),
	};
	size_t len = w->len;
	int err;

	kbr_put_raw(w, &head, sizeof(head));
	kbr_put_bytes(w, rec->headers, rec->headers_len);
	kbr_put_bytes(w, rec->key, rec->key_len);
	kbr_put_bytes(w, rec->value, rec->value_len);
	if (likely(!w->err))
		return 0;
	err = w->err == -EMSGSIZE ? -EFBIG : w->err;
	w->err = 0;
	w->len = len;
	return err;
}

static const u8 *kbr_job_get_bytes(struct kbr_wire_reader *r, u32 *len)
{
	const struct kbr_str bytes = kbr_get_nullable_bytes(r);

	*len = max(bytes.len, 0);
	return bytes.len < 0 ? NULL : (const u8 *)bytes.at;
}

bool kbr_job_get(struct kbr_wire_reader *r, struct kbr_job *job)
{
	const struct kbr_job_head *head = (const void *)r->at;
	struct kbr_record *rec = &job->rec;

	if (kbr_wire_reader_left(r) < sizeof(*head))
		return false;
	r->at += sizeof(*head);
	job->partition = be32_to_cpu(head->partition);
	job->leader_epoch = be32_to_cpu(head->leader_epoch);
	job->attempt = be16_to_cpu(head->attempt);
	rec->offset = be64_to_cpu(head->offset);
	rec->timestamp = be64_to_cpu(head->timestamp);
	rec->headers_count = be32_to_cpu(head->headers_count);
	rec->headers = kbr_job_get_bytes(r, &rec->headers_len);
	rec->key = kbr_job_get_bytes(r, &rec->key_len);
	rec->value = kbr_job_get_bytes(r, &rec->value_len);
	return !r->bad;
}
KBR_EXPORT_IF_KUNIT(kbr_job_get);

/* At least the bytes of @rec in the record format */
static size_t kbr_job_bytes(const struct kbr_record *rec)
{
	return ALIGN(sizeof(struct kbroker_record) + rec->key_len + rec->value_len + rec->headers_len +
		     rec->headers_count * sizeof(struct kbroker_header), KBROKER_JOB_ALIGN);
}

/*
 * Read the batch at @offset into the partition's slot or, if it is of no use to others or has no room
 * there, into @own. Drops the lock. Return: false if the table must not be used any longer.
 */
static bool kbr_share_part_read(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
				struct kbr_share_batch **own)
{
	bool committed = queue->config.committed, retry = offset < sp->table.next;
	struct kbr_log_pos pos = sp->pos;
	struct kbr_share_batch *batch;
	u64 token = sp->token;

	kbr_queue_unlock(queue);
	kbr_share_batch_free(*own);
	pos.offset = offset;
	batch = kbr_share_batch_read(sp->part, &pos, committed);
	*own = IS_ERR(batch) ? NULL : batch;
	if (!kbr_share_part_relock(queue, sp, token))
		return false;
	if (IS_ERR(batch)) {
		/* A reader that is being killed fails for a reason of its own. */
		if (!fatal_signal_pending(current))
			kbr_share_part_unreadable(queue, sp, PTR_ERR(batch));
		return true;
	}
	sp->read_err = 0;
	if (!retry)
		sp->pos = pos;
	if (batch->header.records_count > 1 && kbr_share_batch_keep(queue, &sp->batches[retry], batch))
		*own = NULL;
	return true;
}

static int kbr_share_part_take(struct kbr_queue *queue, struct kbr_share_part *sp, u32 id,
			       const struct kbr_share_take *take, struct kbr_wire_writer *w)
{
	struct kbr_share_batch *own = NULL, *batch;
	size_t bytes = 0, begin = w->len;
	struct kbr_share_actor by;
	u32 taken = 0, steps = 0;
	int err = -EAGAIN;
	u16 deliveries;
	s64 offset;

	kbr_share_part_trim(queue, sp);
	while (taken < take->jobs_max && steps++ < KBR_SHARE_STEPS_MAX && !fatal_signal_pending(current)) {
		offset = kbr_share_part_peek(queue, sp, &deliveries);
		if (offset == KBR_SHARE_NEVER || (taken && deliveries))
			break;
		batch = own ?: sp->batches[offset < sp->table.next];
		switch (kbr_share_batch_seek(batch, offset)) {
		case 0:
			break;
		case -ERANGE:
			if (kbr_share_part_read(queue, sp, offset, &own) && xa_load(&queue->holders, id))
				continue;
			w->len = begin;
			taken = 0;
			goto out;
		default:
			kbr_share_part_unreadable(queue, sp, -EBADMSG);
			continue;
		}
		if (batch->rec.offset > offset) {
			kbr_share_part_skip(queue, sp, offset, batch->rec.offset);
			continue;
		}
		bytes += kbr_job_bytes(&batch->rec);
		if (taken && bytes > take->bytes_max)
			break;
		err = kbr_job_put(w, sp->part->index, batch, deliveries + 1);
		if (err && (err != -EFBIG || taken))
			break;
		by = kbr_queue_actor(queue, id, take->lock_ms);
		kbr_share_part_reserve(queue, sp, 1);
		kbr_share_table_acquire(&sp->table, offset, &by);
		if (err) {
			/* It is too large for a guest. That counts as a failure, so that the others go on. */
			kbr_share_table_ack(&sp->table, &(struct kbr_share_ack) { offset, offset, NULL, KBR_SHARE_RELEASE },
					    1, 0, &by);
			kbr_share_part_changed(queue, sp, false);
			err = -EAGAIN;
			break;
		}
		taken++;
		if (deliveries)
			break;
	}
	kbr_queue_arm(queue, sp->table.due);
out:
	kbr_share_batch_free(own);
	return taken ?: err ?: -EAGAIN;
}

int kbr_queue_take(struct kbr_queue *queue, u32 id, const struct kbr_share_take *take, struct kbr_wire_writer *w)
{
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each_start(&queue->parts, i, sp, queue->turn + 1)
		if (kbr_share_part_ready(queue, sp))
			goto found;
	xa_for_each_range(&queue->parts, i, sp, 0, queue->turn)
		if (kbr_share_part_ready(queue, sp))
			goto found;
	return 0;
found:
	queue->turn = i;
	return kbr_share_part_take(queue, sp, id, take, w);
}
KBR_EXPORT_IF_KUNIT(kbr_queue_take);
