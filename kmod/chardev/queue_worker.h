/* SPDX-License-Identifier: GPL-2.0-only */
/* The part of an open device that is a worker of a queue. */
#ifndef _KBR_CHARDEV_QUEUE_WORKER_H
#define _KBR_CHARDEV_QUEUE_WORKER_H

#include "chardev/open.h"
#include "share/worker.h"

/* Bytes of an answer that are kept: the longest reason, and ample room for the words before it */
#define KBR_JOBS_ANSWER_MAX	(KBROKER_REASON_MAX + 128)

/**
 * struct kbr_open_queue - the part of an open that is a worker
 * @worker: the worker's state in the queue (reader lock)
 * @node: the queue's node, a reference
 * @mode: 0, KBROKER_WORKER_EXPLICIT or KBROKER_WORKER_READ_ACCEPTS (reader lock; READ_ONCE)
 * @pending: bytes of an unfinished answer in @answer (reader lock; READ_ONCE)
 * @answer: the text of an answer and a NUL; only an open for writing has room for it (reader lock)
 */
struct kbr_open_queue {
	struct kbr_worker worker;
	struct kbr_devnode_group *node;
	u32 mode;
	u32 pending;
	char answer[];
};

void kbr_jobs_free(struct kbr_open_queue *queue);
int kbr_jobs_prepare(struct kbr_open *open, struct kbr_topic *topic);
void kbr_jobs_move(struct kbr_open *open);
bool kbr_jobs_is_admin(const struct kbr_topic *topic, const struct cred *cred);
struct kbr_open_queue *kbr_jobs_create(struct kbr_open *open, struct kbr_topic *topic,
				       const struct kbr_str *name, bool words);

#endif /* _KBR_CHARDEV_QUEUE_WORKER_H */
