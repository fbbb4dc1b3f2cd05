/* SPDX-License-Identifier: GPL-2.0-only */
/* A write of io_uring or aio that waits for its acks; see async.c. */
#ifndef _KBR_CHARDEV_ASYNC_H
#define _KBR_CHARDEV_ASYNC_H

#include <linux/bitops.h>
#include <linux/refcount.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "base/kunit.h"
#include "chardev/open.h"

#define KBR_ASYNC_DONE	0

/**
 * struct kbr_async - one write that was appended and not yet acknowledged
 * @ref: the wait queue has one, and @work one for each time that it is queued
 * @wait: in the partition's wait queue
 * @work: deadline, and where errors are dealt with
 * @open: the open
 * @iocb: the request
 * @write: where the records went
 * @ret: what the request returns when all is well
 * @flags: KBR_ASYNC_DONE
 */
struct kbr_async {
	refcount_t ref;
	wait_queue_entry_t wait;
	struct delayed_work work;
	struct kbr_open *open;
	struct kiocb *iocb;
	struct kbr_write write;
	ssize_t ret;
	unsigned long flags;
};

/** kbr_async_claim() - may the caller complete the request? True once */
static inline bool kbr_async_claim(struct kbr_async *async)
{
	return !test_and_set_bit(KBR_ASYNC_DONE, &async->flags);
}

#ifdef KBR_WITH_KUNIT
void kbr_async_acked(struct kbr_async *async);
#endif

#endif /* _KBR_CHARDEV_ASYNC_H */
