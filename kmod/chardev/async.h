/* SPDX-License-Identifier: GPL-2.0-only */
/* An io_uring or aio write that waits for its acks; see async.c. */
#ifndef _KBR_CHARDEV_ASYNC_H
#define _KBR_CHARDEV_ASYNC_H

#include <linux/bitops.h>
#include <linux/refcount.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "chardev/writer.h"

#define KBR_ASYNC_DONE	0

/**
 * struct kbr_async - one write that was appended and not yet acknowledged
 * @ref: one reference for the wait queue, and one for each time that @work is queued
 * @wait: in the partition's wait queue
 * @work: handles the timeout and errors
 * @open: the open device that was written to
 * @iocb: the request
 * @write: where the records were appended
 * @ret: the request's result on success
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

/** kbr_async_claim() - claim the right to complete the request; true only for the first caller */
static inline bool kbr_async_claim(struct kbr_async *async)
{
	return !test_and_set_bit(KBR_ASYNC_DONE, &async->flags);
}

int kbr_async_init(void);
void kbr_async_exit(void);
struct kbr_async *kbr_async_alloc(struct kbr_open *open, struct kiocb *iocb);
ssize_t kbr_async_start(struct kbr_async *async, const struct kbr_write *write, ssize_t ret);
/** kbr_async_put() - drop a reference; this frees an @async that was never started */
void kbr_async_put(struct kbr_async *async);
void kbr_async_acked(struct kbr_async *async);

#endif /* _KBR_CHARDEV_ASYNC_H */
