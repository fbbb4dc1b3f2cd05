// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes of io_uring and aio that wait for their acks without a thread. Each has a wait queue entry that completes it,
 * and a timer for delivery.timeout.ms.
 *
 * The wake-up and the timeout may race. The first to set KBR_ASYNC_DONE completes the request, and the last to drop its
 * reference frees the struct. Until then the request holds the file and has entered the open,
 * which keeps the topic and the partition alive.
 */
#include <linux/slab.h>

#include "chardev/async.h"
#include "chardev/open.h"
#include "chardev/pause.h"

static struct workqueue_struct *kbr_async_wq;

void kbr_async_put(struct kbr_async *async)
{
	if (!refcount_dec_and_test(&async->ref))
		return;
	kbr_write_end(&async->write);
	kfree(async);
}

/* Run the work in @delay jiffies. Each pending run holds a reference. */
static void kbr_async_queue(struct kbr_async *async, unsigned long delay)
{
	refcount_inc(&async->ref);
	if (mod_delayed_work(kbr_async_wq, &async->work, delay))
		kbr_async_put(async);
}

/* Return 1 if the records are committed, 0 if not yet, or the write's error. Any context. */
static int kbr_async_fate(const struct kbr_async *async)
{
	const struct kbr_write *write = &async->write;

	if (write->forwarded)
		return kbr_forwarded_fate(write->forwarded);
	return kbr_partition_acked(write->part, write->last, write->failures);
}

/** kbr_async_acked() - complete an acknowledged request that the caller has claimed; wait queue lock held */
void kbr_async_acked(struct kbr_async *async)
{
	struct kiocb *iocb = async->iocb;
	ssize_t ret = async->ret;

	kbr_write_count(&async->write);
	list_del_init(&async->wait.entry);
	kbr_open_exit(async->open);
	if (cancel_delayed_work(&async->work))
		kbr_async_put(async);
	kbr_async_put(async);
	iocb->ki_complete(iocb, ret);
}

/* The wait queue callback; runs with the queue's lock when the high watermark moves. */
static int kbr_async_wake(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_async *async = container_of(wait, struct kbr_async, wait);
	int fate = kbr_async_fate(async);

	/* Leave errors to the work: the unfinished line must be dropped first, which may sleep. */
	if (fate < 0)
		kbr_async_queue(async, 0);
	else if (fate && kbr_async_claim(async))
		kbr_async_acked(async);
	return 0;
}

/* Complete the request after a timeout or an error. */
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
		kbr_open_exit(async->open);
		iocb->ki_complete(iocb, ret);
	}
	kbr_async_put(async);
}

/** kbr_async_alloc() - allocate, before the append, the state for waiting without a thread; a reference or NULL */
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

/**
 * kbr_async_start() - complete the request when the acks are met
 * @async: its reference passes to the wait queue
 * @write: the appended or forwarded write; its reference passes to @async
 * @ret: the request's result on success
 *
 * Context: process, no lock held. Return: -EIOCBQUEUED, or the request's result if that is already known.
 */
ssize_t kbr_async_start(struct kbr_async *async, const struct kbr_write *write, ssize_t ret)
{
	/* A forwarded write has its own timeout. */
	s64 timeout_ms = write->forwarded ? INT_MAX :
			 READ_ONCE(kbr_open_topic(async->open)->config.delivery_timeout_ms);
	struct wait_queue_head *queue = &write->part->wait;
	struct kbr_open *open = async->open;
	int fate;

	async->write = *write;
	async->ret = ret;
	/* Hold the queue's lock, so that no wake-up completes the request before it is set up. */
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
		return -EIOCBQUEUED;	/* the request may already be completed, and the file closed */
	if (fate < 0)
		kbr_writer_drop_pending(open, write);
	else
		kbr_write_count(write);
	kbr_async_put(async);
	return fate < 0 ? fate : ret;
}

/** kbr_async_init() - create the workqueue, before the first open; 0 or -ENOMEM */
int kbr_async_init(void)
{
	kbr_async_wq = alloc_workqueue("kbroker-dev", WQ_UNBOUND, 0);
	return kbr_async_wq ? 0 : -ENOMEM;
}

/** kbr_async_exit() - destroy the workqueue after the last release; waits for work that is still finishing */
void kbr_async_exit(void)
{
	destroy_workqueue(kbr_async_wq);
}
