/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Device transactions. The broker generates the transactional id, so that it is the coordinator and no client can
 * end or fence the transaction. Open devices join the transaction. Their batches get its producer id and sequence
 * numbers, with one sequence per partition, whichever open writes.
 *
 * A work item ends the transaction, because the process that asked for the end may be killed meanwhile. The work waits
 * for all writes, and then for the coordinator. A write that fails, or whose result is uncertain, prevents the commit.
 *
 * A transaction belongs to one run of its broker. After a restart it accepts no writes, and the broker aborts it.
 *
 * Lifetime: kref. The descriptor, each open that has joined and the work hold one reference each.
 *
 * Lock order: the open's writer.lock, kbr_devtxn_part.lock (one write at a time), kbr_devtxn.lock (held only
 * briefly), and then the locks of devgroups/, txn/, remote/ and the broker layer.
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

#include "devgroups/devgroup.h"
#include "txn/txn.h"
#include "txn/txn_own.h"

struct kbr_broker;

/* How long a transaction may be open unless its program says otherwise, ms */
#define KBR_DEVTXN_TIMEOUT_MS	60000

enum kbr_devtxn_step {
	KBR_DEVTXN_OPEN,
	KBR_DEVTXN_ENDING,	/* the work is committing or aborting the transaction */
	KBR_DEVTXN_COMMITTED,
	KBR_DEVTXN_ABORTED,
	KBR_DEVTXN_UNKNOWN,	/* the outcome is unknown, because the broker stopped during the commit */
};

/**
 * struct kbr_devtxn - a device transaction
 * @ref: kref
 * @rcu: for kfree_rcu()
 * @broker: its broker, a reference
 * @id: transactional id
 * @who: the producer; points to @id
 * @coord: the coordinator's state for @id, a reference
 * @uid: the user who began the transaction, and is charged for it
 * @pid: the process that began it: thread group id in the initial pid namespace
 * @comm: that process's name
 * @node: in the global list of device transactions (devtxn.c)
 * @lock: guards @step, @commit, @begun, @parts and @members
 * @step: enum kbr_devtxn_step (READ_ONCE)
 * @commit: the requested end: commit, or else abort
 * @begun: a partition was added at the coordinator, or is being added
 * @err: the error that prevents a commit, or 0 (READ_ONCE)
 * @parts: &struct kbr_devtxn_part, by the address of the partition
 * @members: the open device files that have joined
 * @positions: &struct kbr_devgroup_spans, from the beginning of the commit until its end (@work)
 * @seal_err: the result of the first kbr_devtxn_seal_locked()
 * @wait: woken when @step or @err changes
 * @work: commits or aborts the transaction
 * @turn: in the list of transactions whose @work waits for the per-user limit (devtxn.c)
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
	struct list_head positions;
	int seal_err;
	wait_queue_head_t wait;
	struct work_struct work;
	struct list_head turn;
	bool charged;
};

/**
 * struct kbr_devtxn_member - an open file's membership in a device transaction
 * @txn: a reference, or NULL (under the open's lock; freed under RCU)
 * @node: in kbr_devtxn.members
 * @pending: bytes written to the open file that do not form a complete line (record) yet
 * @reader: the member of a group whose position is part of @txn, or NULL (kbr_devtxn.lock)
 * @link: lets @reader fail the transaction
 */
struct kbr_devtxn_member {
	struct kbr_devtxn *txn;
	struct list_head node;
	const size_t *pending;
	struct kbr_devgroup_member *reader;
	struct kbr_devgroup_txn link;
};

/**
 * kbr_devtxn_begin() - begin a transaction
 * @timeout_ms: the transaction's timeout, counted from its first write; 0 for the default
 * @txn: out: a reference for the descriptor, see kbr_devtxn_close()
 *
 * Context: process; sleeps, interruptible.
 * Return: 0; -EINVAL @timeout_ms is beyond transaction.max.timeout.ms; -ENFILE too many are open,
 * of all users or of this one; -EHOSTDOWN this broker coordinates no partition; -ETIMEDOUT;
 * -EINTR; -ENODEV; -ENOSPC and others: the coordinator cannot write.
 */
int kbr_devtxn_begin(struct kbr_broker *broker, u32 timeout_ms, struct kbr_devtxn **txn);
/** kbr_devtxn_close() - on the descriptor's last close, abort @txn unless it has ended; does not wait */
void kbr_devtxn_close(struct kbr_devtxn *txn);
void kbr_devtxn_put(struct kbr_devtxn *txn);

/**
 * kbr_devtxn_join() - add an open device file to @txn
 * @member: must not be in a transaction
 *
 * Return: 0; -ECANCELED if @txn has ended or cannot be committed.
 */
int kbr_devtxn_join(struct kbr_devtxn *txn, struct kbr_devtxn_member *member);
/** kbr_devtxn_leave() - remove an open from its transaction, if any; its earlier writes stay in the transaction */
void kbr_devtxn_leave(struct kbr_devtxn_member *member);
/** kbr_devtxn_move() - transfer the membership from @from to @to, whose @pending must be set */
void kbr_devtxn_move(struct kbr_devtxn_member *from, struct kbr_devtxn_member *to);

/** kbr_devtxn_fail() - forbid the commit, because a write has failed with @err; not from interrupt context */
void kbr_devtxn_fail(struct kbr_devtxn *txn, int err);
/**
 * kbr_devtxn_end() - commit or abort, and wait until the outcome is visible to readers
 *
 * Context: process; only a fatal signal ends the wait, not the work.
 * Return: 0; -EBUSY commit: an open that has joined holds an unfinished line; -ECANCELED commit: it was
 * aborted; -EALREADY abort: it was committed; -ENODEV, -ETIMEDOUT it may have been committed; -EINTR.
 */
int kbr_devtxn_end(struct kbr_devtxn *txn, bool commit);
/** kbr_devtxn_look() - return 0 if @txn is open or ending, 1 if committed, -ECANCELED if it can no longer commit */
int kbr_devtxn_look(struct kbr_devtxn *txn);

/**
 * kbr_devtxn_find_owner() - which process has begun the transaction of @id?
 * @comm: out: the process's name
 *
 * Return: its thread group id; 0 if no device transaction of this broker uses @id.
 */
pid_t kbr_devtxn_find_owner(struct kbr_broker *broker, const struct kbr_str *id,
			    char comm[TASK_COMM_LEN]);

/** kbr_devtxn_errno() - convert the coordinator's Kafka error @code to the errno of the functions above */
int kbr_devtxn_errno(const struct kbr_broker *broker, const struct kbr_txn_progress *progress, s16 code);
void kbr_devtxn_work(struct work_struct *work);

/** kbr_devtxns_init() - set up the workqueue, before the first open; 0 or -ENOMEM */
int kbr_devtxns_init(void);
/** kbr_devtxns_exit() - wait for the remaining work and destroy the workqueue, after the last release */
void kbr_devtxns_exit(void);

#endif /* _KBR_DEVTXNS_DEVTXN_H */
