// SPDX-License-Identifier: GPL-2.0-only
/* Creates and frees the worker of an open queue, and moves it to a restarted broker. */
#include <linux/slab.h>

#include "auth/access.h"
#include "chardev/pause.h"
#include "chardev/queue_worker.h"

bool kbr_jobs_is_admin(const struct kbr_topic *topic, const struct cred *cred)
{
	return kbr_access_is_root(cred) || uid_eq(cred->fsuid, READ_ONCE(topic->broker->uid));
}

/* Make a worker for @open in @topic. Returns it, or an ERR_PTR() as kbr_jobs_open(). */
struct kbr_open_queue *kbr_jobs_create(struct kbr_open *open, struct kbr_topic *topic,
				       const struct kbr_str *name, bool words)
{
	u8 flags = (kbr_jobs_is_admin(topic, current_cred()) ? KBR_SHARE_MAY_CREATE : 0) |
		   (kbr_process_may_write(current_cred(), topic) ? KBR_SHARE_WRITER : 0);
	struct kbr_open_queue *queue;
	int err;

	/* A leader of 0.7.0 creates dead-letter topics only for an administrator or this owner. */
	if (uid_eq(current_fsuid(), READ_ONCE(topic->uid)) && !str_has_prefix(topic->name, "dlq."))
		flags |= KBR_SHARE_OWNER;
	queue = kzalloc(struct_size(queue, answer, words ? KBR_JOBS_ANSWER_MAX + 1 : 0), GFP_KERNEL_ACCOUNT);
	if (!queue)
		return ERR_PTR(-ENOMEM);
	err = kbr_worker_open(&queue->worker, topic, name, &open->handle, flags);
	if (err) {
		kfree(queue);
		return ERR_PTR(err == -ENODEV ? -ENXIO : err);
	}
	queue->mode = words ? KBROKER_WORKER_EXPLICIT : 0;
	queue->worker.rewinds = words;
	return queue;
}

/** kbr_jobs_free() - close the worker @queue, which may be NULL */
void kbr_jobs_free(struct kbr_open_queue *queue)
{
	if (!queue)
		return;
	kbr_worker_close(&queue->worker);
	if (queue->node)
		kbr_devnode_put_group(queue->node);
	kfree(queue);
}

/** kbr_jobs_prepare() - S8: open the queue again after a restart; -EACCES, or as kbr_jobs_open() */
int kbr_jobs_prepare(struct kbr_open *open, struct kbr_topic *topic)
{
	struct kbr_worker *old = &open->queue->worker;
	struct kbr_open_queue *queue;
	u32 i;

	if (!kbr_process_may_group(open->reopen.cred, topic->broker, &old->queue->group))
		return -EACCES;
	queue = kbr_jobs_create(open, topic, &old->queue->group, old->rewinds);
	if (IS_ERR(queue))
		return PTR_ERR(queue);
	open->reopen.queue = queue;
	/* No call changes the held jobs of a queue that is gone, so this needs no lock. */
	for (i = 0; i < old->count; i++) {
		struct kbr_worker_job *job = &old->held[i];
		struct kbr_share_part *sp = xa_load(&old->queue->parts, job->partition);

		/* Unread jobs can be dropped only from the end, so none may follow a lost one. */
		if (!job->holder || (i > READ_ONCE(old->read) && !job[-1].holder) || !sp ||
		    xa_load(&sp->last_holders, job->offset) != xa_mk_value(old->holder->id) ||
		    job->offset >= kbr_pause_intact(sp->part, topic) ||
		    !kbr_share_holder_reclaim(queue->worker.holder, job->partition, job->offset,
					      /* The old broker has stopped. */
					      job->attempt, data_race(old->lock_ms)))
			job->holder = 0;
		else
			job->holder = queue->worker.holder->id;
	}
	return 0;
}

/** kbr_jobs_move() - exchange the open's worker with the prepared one; reader lock held */
void kbr_jobs_move(struct kbr_open *open)
{
	struct kbr_open_queue *queue = open->reopen.queue, *old = open->queue;

	kbr_worker_succeed(&queue->worker, &old->worker, open->reader.done);
	swap(queue->node, old->node);
	queue->mode = old->mode;
	queue->pending = old->pending;
	memcpy(queue->answer, old->answer, old->pending);
	WRITE_ONCE(open->queue, queue);
	open->reopen.queue = old;
	if (open->reopen.read && queue->mode == KBROKER_WORKER_READ_ACCEPTS)
		kbr_worker_accept(&queue->worker);
}
