// SPDX-License-Identifier: GPL-2.0-only
/* Holders, which own the records that a share group's consumer has acquired, and their acknowledgements. */
#include <linux/kbroker.h>
#include <linux/slab.h>

#include "share/queue.h"

/* Memory charged per holder: the struct, and an allowance for its entry in kbr_queue.holders */
#define KBR_SHARE_HOLDER_BYTES	(2 * (ssize_t)sizeof(struct kbr_share_holder))

/*
 * An unused queue gets a consumer again. The group may have been reset or deleted meanwhile, so check with the
 * coordinator that each partition's state is still valid.
 */
static void kbr_queue_revive(struct kbr_queue *queue)
{
	struct kbr_share_part *sp;
	unsigned long i;

	queue->end_at = KBR_SHARE_NEVER;
	xa_for_each(&queue->parts, i, sp) {
		kbr_backoff_reset(&sp->backoff);
		sp->store_err = 0;
		sp->call_at = 0;
		if (sp->loaded)
			kbr_share_part_sync(queue, sp);
	}
	kbr_queue_arm(queue, 0);
}

struct kbr_share_holder *kbr_share_holder_create(struct kbr_queue *queue, u32 id, const struct kbr_share_who *who,
						 u16 payer)
{
	struct kbr_share_holder *holder = kzalloc(sizeof(*holder), GFP_KERNEL_ACCOUNT);
	bool first = xa_empty(&queue->holders);
	int err = -ENOMEM;

	if (!holder || !kbr_shares_charge(queue->topic->broker, payer, KBR_SHARE_HOLDER_BYTES))
		goto out_free;
	do {
		holder->id = id ?: ++queue->next_id ?: 1;
		err = xa_insert(&queue->holders, holder->id, holder, GFP_KERNEL_ACCOUNT);
	} while (err == -EBUSY && !id);
	if (err) {
		kbr_shares_charge(queue->topic->broker, payer, -KBR_SHARE_HOLDER_BYTES);
		goto out_free;
	}
	kref_get(&queue->ref);
	holder->queue = queue;
	holder->who = *who;
	holder->payer = payer;
	holder->lease = KBR_SHARE_NEVER;
	INIT_LIST_HEAD(&holder->waiting);
	init_waitqueue_head(&holder->stored);
	if (first)
		kbr_queue_revive(queue);
	return holder;

out_free:
	kfree(holder);
	return ERR_PTR(err);
}

struct kbr_share_holder *kbr_share_holder_open(struct kbr_topic *topic, const struct kbr_str *group,
					       const struct kbr_share_who *who, u16 payer)
{
	struct kbr_queue *queue = kbr_queue_enter(topic, group, payer);
	struct kbr_share_holder *holder;

	if (IS_ERR(queue))
		return ERR_CAST(queue);
	holder = kbr_share_holder_create(queue, 0, who, payer);
	kbr_queue_exit(queue);
	return holder;
}

static void kbr_share_holder_release_locked(struct kbr_share_holder *holder)
{
	struct kbr_queue *queue = holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, holder->id, 0);
	struct kbr_share_part *sp;
	unsigned long i;

	/* Releasing a job counts as a failed delivery, which must not happen just because the broker stops. */
	if (kbr_queue_gone(queue))
		return;
	xa_for_each(&queue->parts, i, sp) {
		if (kbr_share_table_release(&sp->table, &by)) {
			kbr_share_part_changed(queue, sp, false);
			holder->acked = queue->changes;
		}
	}
}

void kbr_share_holder_release(struct kbr_share_holder *holder)
{
	kbr_queue_lock(holder->queue);
	kbr_share_holder_release_locked(holder);
	kbr_queue_unlock(holder->queue);
}

void kbr_share_holder_destroy(struct kbr_share_holder *holder)
{
	struct kbr_queue *queue = holder->queue;

	kbr_share_holder_release_locked(holder);
	list_del(&holder->waiting);
	xa_erase(&queue->holders, holder->id);
	if (xa_empty(&queue->holders))
		kbr_queue_arm(queue, 0);
	kbr_shares_charge(queue->topic->broker, holder->payer, -KBR_SHARE_HOLDER_BYTES);
	kfree(holder);
	kbr_queue_put(queue);
}

void kbr_share_holder_close(struct kbr_share_holder *holder)
{
	struct kbr_queue *queue = holder->queue;

	kref_get(&queue->ref);
	kbr_queue_lock(queue);
	kbr_share_holder_destroy(holder);
	kbr_queue_exit(queue);
}

static int kbr_share_part_ack(struct kbr_share_holder *holder, struct kbr_share_part *sp,
			      const struct kbr_share_ack *acks, u32 count, s64 from, u32 lock_ms)
{
	struct kbr_queue *queue = holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, holder->id, lock_ms);
	u32 acquired = sp->table.in[KBR_JOB_ACQUIRED];
	bool ready = kbr_share_part_ready(queue, sp);
	int err = kbr_share_table_ack(&sp->table, acks, count, from, &by);

	/* If no job left the acquired state, only locks were renewed, and nothing needs to be stored. */
	if (acquired != sp->table.in[KBR_JOB_ACQUIRED])
		kbr_share_part_changed(queue, sp, ready);
	else
		kbr_queue_arm(queue, sp->table.due);
	if (!err)
		holder->acked = queue->changes;
	return err;
}

int kbr_share_holder_ack(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *acks,
			 u32 count)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp;
	int err;

	kbr_queue_lock(queue);
	sp = kbr_share_part_find(queue, partition);
	if (IS_ERR(sp))
		err = PTR_ERR(sp) == -EINPROGRESS ? -ENOLCK : PTR_ERR(sp);
	else
		err = kbr_share_part_ack(holder, sp, acks, count, kbr_share_table_start(&sp->table),
					 queue->config.lock_ms);
	kbr_queue_unlock(queue);
	return err;
}

void kbr_share_part_explain(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset, const struct kbr_str *text)
{
	struct kbr_share_job *job = kbr_share_table_job(&sp->table, offset);
	size_t bytes = struct_size(job->reason, text, text->len);

	if (!job || !kbr_share_job_dying(job))
		return;
	kbr_share_part_shrink(queue, sp, U32_MAX);
	if (!kbr_shares_allow(queue->topic->broker, queue->payer,
			      queue->entries * KBR_SHARE_LEAVE_BYTES))
		return;
	job->reason = kmalloc(bytes, GFP_KERNEL_ACCOUNT);
	if (job->reason && kbr_shares_charge(queue->topic->broker, queue->payer, bytes)) {
		job->reason->len = text->len;
		memcpy(job->reason->text, text->at, text->len);
	} else {
		kfree(job->reason);
		job->reason = NULL;
	}
}

/* Apply a worker's @ack to those of its jobs that @holder still holds. Returns -ENOLCK if it has lost any. */
static int kbr_share_part_answer(struct kbr_share_holder *holder, struct kbr_share_part *sp,
				 const struct kbr_share_ack *ack, u32 lock_ms)
{
	int err = kbr_share_part_ack(holder, sp, ack, 1, 0, lock_ms), i;
	struct kbr_share_ack one = *ack;

	if (!err && ack->reason.len > 0)
		kbr_share_part_explain(holder->queue, sp, ack->first, &ack->reason);
	/* An administrator may have taken one job out of a range. The worker forgets all of them. */
	for (i = 0; err == -ENOLCK && i < KBROKER_WORKER_JOBS_MAX && i <= ack->last - ack->first; i++) {
		one.first = ack->first + i;
		one.last = one.first;
		kbr_share_part_ack(holder, sp, &one, 1, 0, lock_ms);
	}
	return err ? -ENOLCK : 0;
}

static int kbr_share_part_redrive(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset)
{
	const struct kbr_share_job *job = kbr_share_table_job(&sp->table, offset);

	if (offset < kbr_log_floor(&sp->part->log) || offset >= kbr_log_end(&sp->part->log))
		return -ERANGE;
	/*
	 * A user may read a dead letter and ask to redeliver its record while the failed job is still in the table.
	 * That request must be retried once the job has left the table.
	 */
	if (job && kbr_share_job_dying(job))
		return -EAGAIN;
	kbr_share_part_reserve(queue, sp, 1);
	return kbr_share_table_redrive(&sp->table, offset);
}

/* Cancel, skip or revoke the jobs in the range of @ack. */
static int kbr_share_part_withdraw(struct kbr_queue *queue, struct kbr_share_part *sp, const struct kbr_share_ack *ack)
{
	s64 end = kbr_partition_hw(sp->part), gap;
	bool revoke = ack->type == KBR_SHARE_REVOKE;

	if (ack->first < 0 || ack->first > ack->last)
		return -EINVAL;
	if (ack->first >= end)
		return -ERANGE;
	end = min(end - 1, ack->last) + 1;
	kbr_share_part_trim(queue, sp);
	/* A single job may be for later although the group has not come to it, so a revocation has to enter it. */
	gap = (!revoke ? ack->first : ack->first == ack->last ? end : 0) - sp->table.next;
	if (gap > 0 && gap <= sp->table.waiting_max + sp->table.limit && !kbr_share_part_reserve(queue, sp, gap)) {
		kbr_share_part_shrink(queue, sp, 1);
		return -ENOMEM;
	}
	if (!revoke)
		return kbr_share_table_cancel(&sp->table, ack->first, end, ack->type == KBR_SHARE_CANCEL);
	/* Cancelling the empty range behind the job enters all offsets before that range. */
	if (gap > 0 && kbr_share_table_cancel(&sp->table, end, end, false) == -ENOBUFS)
		return -ENOBUFS;
	if (ack->delay_ms)
		return kbr_share_table_postpone(&sp->table, ack->first, end,
						queue->now + ack->delay_ms);
	return kbr_share_table_revoke(&sp->table, ack->first, end);
}

int kbr_share_holder_apply(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *ack,
			   u32 lock_ms)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp = kbr_share_part_find(queue, partition);
	int err;

	if (!kbr_share_ack_is_admin(ack->type))
		return IS_ERR(sp) ? -ENOLCK : kbr_share_part_answer(holder, sp, ack, lock_ms);
	if (IS_ERR(sp))
		return -EAGAIN;
	err = ack->type == KBR_SHARE_REDRIVE ? kbr_share_part_redrive(queue, sp, ack->first) :
					       kbr_share_part_withdraw(queue, sp, ack);
	if (!err)
		kbr_share_part_changed(queue, sp, false);
	holder->acked = queue->changes;
	return err;
}

int kbr_share_holder_stored_locked(struct kbr_share_holder *holder)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp;
	bool waits = false;
	unsigned long i;

	if (kbr_queue_gone(queue))
		return -ENODEV;
	xa_for_each(&queue->parts, i, sp) {
		if (sp->dirty && sp->dirty <= holder->acked) {
			sp->call_at = 0;
			kbr_share_part_sync(queue, sp);
		}
		waits |= (sp->sent ?: sp->dirty ?: U64_MAX) <= holder->acked;
	}
	if (waits)
		list_move_tail(&holder->waiting, &queue->waiting);
	if (waits || !holder->lost)
		return !waits;
	holder->lost = false;
	return -ESTALE;
}

int kbr_share_holder_stored(struct kbr_share_holder *holder)
{
	int ret;

	kbr_queue_lock(holder->queue);
	ret = kbr_share_holder_stored_locked(holder);
	kbr_queue_unlock(holder->queue);
	return ret;
}

wait_queue_head_t *kbr_share_holder_jobs_head(struct kbr_share_holder *holder)
{
	return &holder->queue->jobs;
}

wait_queue_head_t *kbr_share_holder_stored_head(struct kbr_share_holder *holder)
{
	return &holder->stored;
}
