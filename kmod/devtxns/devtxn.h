/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Transactions of devices. The broker makes the transactional id, so that it is the
 * coordinator and no client can end or fence the transaction. Opens of devices join it;
 * their batches get the transaction's producer id and its sequence numbers, one row for
 * each partition, whichever open writes.
 *
 * A transaction is ended in a work of its own, which waits for all writes, then for the
 * coordinator: whoever asked for the end may be killed meanwhile. What makes the result of
 * a write uncertain, or makes it fail, keeps the transaction from being committed.
 *
 * A transaction belongs to one run of its broker. After a restart nothing can be written
 * to it, and the broker aborts it.
 *
 * Lifetime: kref. The descriptor, each open that has joined and the work hold one.
 *
 * Locks: kbr_devtxn_part.lock (one write at a time) is outer to the locks of txn/, forward/ and
 * the broker layer. So is kbr_devtxn.lock, which is within the former and held for moments only.
 * The open's writer.lock is outer to both.
 */
#ifndef _KBR_DEVTXNS_DEVTXN_H
#define _KBR_DEVTXNS_DEVTXN_H

#include <linux/hashtable.h>
#include <linux/kref.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/rcupdate.h>
#include <linux/sched.h>
#include <linux/types.h>
#include <linux/uidgid.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "txn/txn.h"
#include "txn/txn_own.h"

struct kbr_broker;

/* How long a transaction may be open unless its program says otherwise, ms */
#define KBR_DEVTXN_TIMEOUT_MS	60000

enum kbr_devtxn_step {
	KBR_DEVTXN_OPEN,
	KBR_DEVTXN_ENDING,	/* the work has it */
	KBR_DEVTXN_COMMITTED,
	KBR_DEVTXN_ABORTED,
	KBR_DEVTXN_UNKNOWN,	/* the broker stopped while it was being committed */
};

/**
 * struct kbr_devtxn - a transaction of devices
 * @ref: kref
 * @rcu: to free it
 * @broker: its broker, a reference
 * @id: transactional id
 * @who: its producer; points to @id
 * @coord: what the coordinator has, a reference
 * @uid: who began it, and is charged for it
 * @pid: likewise: thread group id in the initial pid namespace
 * @comm: its name
 * @node: in the list of all (devtxn.c)
 * @lock: guards @step, @commit, @begun, @parts and @members
 * @step: enum kbr_devtxn_step (READ_ONCE)
 * @commit: how it is to end
 * @begun: the coordinator has partitions of it, or will have
 * @err: why it cannot be committed, 0 it can (READ_ONCE)
 * @parts: &struct kbr_devtxn_part, by the address of the partition
 * @members: opens that have joined
 * @wait: woken when @step or @err changes
 * @work: ends it
 * @turn: in the list of those whose @work cannot run yet (devtxn.c)
 * @charged: @work is charged to @uid
 */
struct kbr_devtxn {
	struct kref ref;
	struct rcu_head rcu;
	struct kbr_broker *broker;
	char id[KBR_TXN_OWN_ID_SIZE];
	struct kbr_txn_who who;
	struct kbr_txn *coord;
	kuid_t uid;
	pid_t pid;
	char comm[TASK_COMM_LEN];
	struct list_head node;
	struct mutex lock;
	enum kbr_devtxn_step step;
	bool commit;
	bool begun;
	int err;
	DECLARE_HASHTABLE(parts, 5);
	struct list_head members;
	wait_queue_head_t wait;
	struct work_struct work;
	struct list_head turn;
	bool charged;
};

/**
 * struct kbr_devtxn_member - an open that has joined, or not
 * @txn: a reference, or NULL (under the open's lock; freed under RCU)
 * @node: in kbr_devtxn.members
 * @pending: bytes of the open's unfinished line
 */
struct kbr_devtxn_member {
	struct kbr_devtxn *txn;
	struct list_head node;
	const size_t *pending;
};

/**
 * kbr_devtxn_begin() - begin a transaction
 * @timeout_ms: how long it may be open from its first write on; 0: the default
 * @txn: out: a reference for the descriptor, see kbr_devtxn_close()
 *
 * Context: process; sleeps, interruptible.
 * Return: 0; -EINVAL @timeout_ms is beyond transaction.max.timeout.ms; -EOPNOTSUPP not all brokers of
 * the cluster support transactions; -ENFILE too many are open, of all users or of this one;
 * -EHOSTDOWN this broker coordinates none; -ETIMEDOUT; -EINTR; -ENODEV; -ENOSPC and others: the
 * coordinator cannot write.
 */
int kbr_devtxn_begin(struct kbr_broker *broker, u32 timeout_ms, struct kbr_devtxn **txn);
/** kbr_devtxn_close() - the last close of the descriptor: abort it unless it has ended; does not wait */
void kbr_devtxn_close(struct kbr_devtxn *txn);
void kbr_devtxn_put(struct kbr_devtxn *txn);

/**
 * kbr_devtxn_join() - an open takes part in @txn from now on
 * @member: free
 *
 * Return: 0; -ECANCELED it has ended or cannot be committed.
 */
int kbr_devtxn_join(struct kbr_devtxn *txn, struct kbr_devtxn_member *member);
/** kbr_devtxn_leave() - an open no longer takes part; what it wrote still does. May be free */
void kbr_devtxn_leave(struct kbr_devtxn_member *member);
/** kbr_devtxn_move() - the open of @from continues as that of @to, which has @to->pending */
void kbr_devtxn_move(struct kbr_devtxn_member *from, struct kbr_devtxn_member *to);

/** kbr_devtxn_fail() - it can no longer be committed: a write has failed with @err. Any context but interrupts */
void kbr_devtxn_fail(struct kbr_devtxn *txn, int err);
/**
 * kbr_devtxn_end() - commit or abort, and wait until readers know
 *
 * Context: process; only a fatal signal ends the wait, not the work.
 * Return: 0; -EBUSY commit: an open that has joined holds an unfinished line; -ECANCELED commit: it was
 * aborted; -EALREADY abort: it was committed; -ENODEV, -ETIMEDOUT it may have been committed; -EINTR.
 */
int kbr_devtxn_end(struct kbr_devtxn *txn, bool commit);
/** kbr_devtxn_look() - 0 it can be written to; 1 it was committed; -ECANCELED it was or will be aborted */
int kbr_devtxn_look(struct kbr_devtxn *txn);

/**
 * kbr_devtxn_find_owner() - which process has begun the transaction of @id?
 * @comm: out: its name
 *
 * Return: its thread group id; 0: no device of this broker has it.
 */
pid_t kbr_devtxn_find_owner(struct kbr_broker *broker, const struct kbr_str *id,
			    char comm[TASK_COMM_LEN]);

/** kbr_devtxn_errno() - what the coordinator's answer @code means for a caller of the functions above */
int kbr_devtxn_errno(const struct kbr_broker *broker, const struct kbr_txn_progress *progress, s16 code);
void kbr_devtxn_work(struct work_struct *work);

/** kbr_devtxns_init() - before the first open; 0 or -ENOMEM */
int kbr_devtxns_init(void);
/** kbr_devtxns_exit() - after the last release; waits for the works */
void kbr_devtxns_exit(void);

#endif /* _KBR_DEVTXNS_DEVTXN_H */
