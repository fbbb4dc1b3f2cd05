// SPDX-License-Identifier: GPL-2.0-only
/* Holders of jobs, and their acknowledgements; see holder.h. */
#include <linux/kbroker.h>
#include <linux/slab.h>

#include "base/kunit.h"
#include "share/queue.h"

/* A holder with its part of the queue's table */
#define KBR_SHARE_HOLDER_BYTES	(2 * (ssize_t)sizeof(struct kbr_share_holder))

/* The group may have been reset or deleted while the queue had no holders: check the claims. */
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
KBR_EXPORT_IF_KUNIT(kbr_share_holder_open);

static void kbr_share_holder_release_locked(struct kbr_share_holder *holder)
{
	struct kbr_queue *queue = holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, holder->id, 0);
	struct kbr_share_part *sp;
	unsigned long i;

	/* The broker's stop is no failure of a job. */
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
KBR_EXPORT_IF_KUNIT(kbr_share_holder_close);

static int kbr_share_part_ack(struct kbr_share_holder *holder, struct kbr_share_part *sp,
			      const struct kbr_share_ack *acks, u32 count, s64 from, u32 lock_ms)
{
	struct kbr_queue *queue = holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, holder->id, lock_ms);
	u32 acquired = sp->table.in[KBR_JOB_ACQUIRED];
	bool ready = kbr_share_part_ready(queue, sp);
	int err = kbr_share_table_ack(&sp->table, acks, count, from, &by);

	/* A renewal changes nothing that is stored. */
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
KBR_EXPORT_IF_KUNIT(kbr_share_holder_ack);

int kbr_share_holder_apply(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *ack,
			   u32 lock_ms)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp = kbr_share_part_find(queue, partition);
	int err;
	u32 at;

	if (ack->type != KBROKER_ACK_REDRIVE)
		return IS_ERR(sp) || kbr_share_part_ack(holder, sp, ack, 1, 0, lock_ms) ? -ENOLCK : 0;
	if (IS_ERR(sp))
		return -EAGAIN;
	if (ack->first < kbr_log_start(&sp->part->log) || ack->first >= kbr_log_end(&sp->part->log))
		return -ERANGE;
	/* A dead letter can be read before its job is finished. */
	at = kbr_share_table_find(&sp->table, ack->first);
	if (at < sp->table.count && sp->table.jobs[at].offset == ack->first && sp->table.jobs[at].state >= KBR_JOB_REJECTED)
		return -EAGAIN;
	kbr_share_part_reserve(queue, sp, 1);
	err = kbr_share_table_redrive(&sp->table, ack->first);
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
KBR_EXPORT_IF_KUNIT(kbr_share_holder_stored);

wait_queue_head_t *kbr_share_holder_jobs_head(struct kbr_share_holder *holder)
{
	return &holder->queue->jobs;
}

wait_queue_head_t *kbr_share_holder_stored_head(struct kbr_share_holder *holder)
{
	return &holder->queue->stored;
}
