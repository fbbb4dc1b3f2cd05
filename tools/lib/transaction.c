// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * Transactions of producers. The producer's device joins the transaction, so the transaction's
 * descriptor belongs to the caller alone, and its last close() aborts.
 */
#include <errno.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <kbroker/transaction.h>

#include "lib.h"
#include "producer.h"

/* Call with @out->busy. */
static void kbl_transaction_set(struct kbl_outlet *out, bool in_transaction)
{
	kbl_lock(&out->fd_lock);
	out->in_transaction = in_transaction;
	kbl_unlock(&out->fd_lock);
}

static void kbl_transaction_leave(struct kbl_outlet *out)
{
	kbl_lock(&out->busy);
	kbl_transaction_set(out, false);
	/* If this fails, the next write tries again. */
	kbl_outlet_leave(out);
	kbl_unlock(&out->busy);
}

/* Waits a moment for a broker that is away. */
static int kbl_transaction_wait(const struct kbroker_producer *p)
{
	if (__atomic_load_n(&p->impatient, __ATOMIC_RELAXED))
		return -ENODEV;
	return poll(NULL, 0, KBL_COMEBACK_MS) ? -EINTR : 0;
}

static int kbl_transaction_ask(struct kbroker_producer *p, unsigned long cmd, void *arg)
{
	struct kbl_outlet *out = &p->outlet;
	int ret;

	for (;;) {
		ret = kbl_outlet_open(out, false);
		/* The ioctl would wait through a restart, where nothing could end that wait. */
		if (!ret && out->waits && kbl_device_paused(out->fd))
			ret = -EAGAIN;
		if (ret == -EAGAIN) {
			ret = kbl_transaction_wait(p);
			if (!ret)
				continue;
		}
		if (ret)
			return ret;
		ret = ioctl(out->fd, cmd, arg);
		if (ret >= 0)
			return ret;
		ret = -errno;
		if (ret == -EBUSY && out->joined)
			ret = kbl_outlet_leave(out);
		else if (ret == -ENODEV && out->waits)
			ret = kbl_transaction_wait(p);
		if (ret && (ret != -EINTR || out->waits))
			return ret;
	}
}

/* Flushes, and begins or joins a transaction with the ioctl @cmd. Returns its result. */
static int kbl_transaction_enter(struct kbroker_producer *p, unsigned long cmd, void *arg)
{
	struct kbl_outlet *out = &p->outlet;
	int ret = kbroker_producer_flush(p, -1);

	if (ret)
		return ret;
	kbl_lock(&out->busy);
	ret = kbl_transaction_ask(p, cmd, arg);
	if (ret >= 0) {
		out->joined = true;
		kbl_transaction_set(out, true);
	}
	kbl_unlock(&out->busy);
	return ret;
}

int kbroker_producer_begin(struct kbroker_producer *p, uint32_t timeout_ms)
{
	struct kbroker_txn txn = { .timeout_ms = timeout_ms };

	return kbl_transaction_enter(p, KBROKER_IOC_TXN_BEGIN, &txn);
}

int kbroker_producer_join(struct kbroker_producer *p, int transaction)
{
	__s32 number = transaction;
	int err;

	if (transaction >= 0)
		return kbl_transaction_enter(p, KBROKER_IOC_TXN_JOIN, &number);
	err = kbroker_producer_flush(p, -1);
	if (!err)
		kbl_transaction_leave(&p->outlet);
	return err;
}

int kbroker_producer_commit(struct kbroker_producer *p, int transaction)
{
	int err = 0;

	/* A record that failed keeps the transaction from being committed. */
	if (p)
		kbroker_producer_flush(p, -1);
	if (ioctl(transaction, KBROKER_IOC_TXN_COMMIT))
		err = -errno;
	if (p)
		kbl_transaction_leave(&p->outlet);
	return err;
}

int kbroker_producer_abort(struct kbroker_producer *p, int transaction)
{
	int err = ioctl(transaction, KBROKER_IOC_TXN_ABORT) ? -errno : 0;

	if (p && p->outlet.in_transaction) {
		/* The waiting records fail now, as the caller wants. */
		kbroker_producer_flush(p, -1);
		kbl_transaction_leave(&p->outlet);
		kbroker_producer_resume(p);
	}
	return err;
}
