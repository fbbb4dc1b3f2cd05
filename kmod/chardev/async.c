// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes of io_uring and aio that wait for their acks without a thread. Each
 * has a wait queue entry that completes it, and a timer for
 * delivery.timeout.ms.
 *
 * The wake-up and the deadline may come at the same moment. Whoever sets
 * KBR_ASYNC_DONE first completes the request; the last of them to let go frees
 * the struct. Until the request is completed it holds the file, so the open,
 * the topic and the partition are there.
 */
#include <linux/slab.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "base/kunit.h"
#include "chardev/async.h"
#include "chardev/open.h"

static struct workqueue_struct *kbr_async_wq;

void kbr_async_put(struct kbr_async *async)
{
	if (!refcount_dec_and_test(&async->ref))
		return;
	kbr_write_end(&async->write);
	kfree(async);
}

/* Have the work run in @delay jiffies. Each time that it is queued has a reference. */
static void kbr_async_queue(struct kbr_async *async, unsigned long delay)
{
	refcount_inc(&async->ref);
	if (mod_delayed_work(kbr_async_wq, &async->work, delay))
		kbr_async_put(async);
}

/* 1 committed, 0 not yet, or what became of the records. Any context. */
static int kbr_async_fate(const struct kbr_async *async)
{
	const struct kbr_write *write = &async->write;

	if (write->forwarded)
		return kbr_forwarded_fate(write->forwarded);
	return kbr_partition_acked(write->part, write->last, write->failures);
}

/**
 * kbr_async_acked() - the acks are met: complete the request
 * @async: claimed by the caller, and in the wait queue
 *
 * Context: the wait queue's lock.
 */
KBR_VISIBLE_IF_KUNIT void kbr_async_acked(struct kbr_async *async)
{
	struct kiocb *iocb = async->iocb;
	ssize_t ret = async->ret;

	kbr_write_count(&async->write);
	list_del_init(&async->wait.entry);
	if (cancel_delayed_work(&async->work))
		kbr_async_put(async);
	kbr_async_put(async);
	iocb->ki_complete(iocb, ret);
}
KBR_EXPORT_IF_KUNIT(kbr_async_acked);

/* Called with the wait queue's lock, from whatever moved the high watermark. */
static int kbr_async_wake(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_async *async = container_of(wait, struct kbr_async, wait);
	int fate = kbr_async_fate(async);

	/* An unfinished line has to go before an error is returned, which may sleep. */
	if (fate < 0)
		kbr_async_queue(async, 0);
	else if (fate && kbr_async_claim(async))
		kbr_async_acked(async);
	return 0;
}

/* The deadline, or an error. */
static void kbr_async_work(struct work_struct *work)
{
	struct kbr_async *async = container_of(to_delayed_work(work), struct kbr_async, work);
	struct kiocb *iocb = async->iocb;
	ssize_t ret = async->ret;
	int fate;

	if (kbr_async_claim(async)) {
		remove_wait_queue(&async->write.part->wait, &async->wait);
		kbr_async_put(async);
		fate = kbr_async_fate(async);
		if (fate <= 0) {
			ret = fate ?: -ETIMEDOUT;
			kbr_writer_drop_pending(async->open, &async->write);
		} else {
			kbr_write_count(&async->write);
		}
		iocb->ki_complete(iocb, ret);
	}
	kbr_async_put(async);
}

/**
 * kbr_async_alloc() - what a write needs to wait without a thread; before its append
 * @open: the open
 * @iocb: the request
 *
 * Return: it with a reference, or NULL.
 */
struct kbr_async *kbr_async_alloc(struct kbr_open *open, struct kiocb *iocb)
{
	struct kbr_async *async = kzalloc(sizeof(*async), GFP_KERNEL_ACCOUNT);

	if (!async)
		return NULL;
	refcount_set(&async->ref, 1);
	async->open = open;
	async->iocb = iocb;
	init_waitqueue_func_entry(&async->wait, kbr_async_wake);
	INIT_DELAYED_WORK(&async->work, kbr_async_work);
	return async;
}
KBR_EXPORT_IF_KUNIT(kbr_async_alloc);

/**
 * kbr_async_start() - complete the request when the acks are met
 * @async: taken over: the reference is the wait queue's from then on
 * @write: the write, appended or forwarded; taken over
 * @ret: what the request returns then
 *
 * Context: process, no lock held. Return: -EIOCBQUEUED; or, if its fate is
 * known already, what the request returns.
 */
ssize_t kbr_async_start(struct kbr_async *async, const struct kbr_write *write, ssize_t ret)
{
	/* What was forwarded ends by itself. */
	s64 timeout_ms = write->forwarded ? INT_MAX :
			 READ_ONCE(kbr_open_topic(async->open)->config.delivery_timeout_ms);
	struct wait_queue_head *queue = &write->part->wait;
	struct kbr_open *open = async->open;
	int fate;

	async->write = *write;
	async->ret = ret;
	/* With the lock no wake-up ends it before all is set up. */
	spin_lock_irq(&queue->lock);
	__add_wait_queue(queue, &async->wait);
	smp_mb();	/* pairs with wq_has_sleeper() where the high watermark moves */
	fate = kbr_async_fate(async);
	if (fate)
		__remove_wait_queue(queue, &async->wait);
	else
		kbr_async_queue(async, msecs_to_jiffies(min_t(s64, timeout_ms, INT_MAX)));
	spin_unlock_irq(&queue->lock);
	if (!fate)
		return -EIOCBQUEUED;	/* by now it may be completed, and the file closed */
	if (fate < 0)
		kbr_writer_drop_pending(open, write);
	else
		kbr_write_count(write);
	kbr_async_put(async);
	return fate < 0 ? fate : ret;
}
KBR_EXPORT_IF_KUNIT(kbr_async_start);

/** kbr_async_init() - before the first open; 0 or -ENOMEM */
int kbr_async_init(void)
{
	kbr_async_wq = alloc_workqueue("kbroker-dev", WQ_UNBOUND, 0);
	return kbr_async_wq ? 0 : -ENOMEM;
}

/** kbr_async_exit() - after the last release; waits for work that has just ended its write */
void kbr_async_exit(void)
{
	destroy_workqueue(kbr_async_wq);
}
