// SPDX-License-Identifier: GPL-2.0-only
/* Begins and ends device transactions; see devtxn.h. */
#include <linux/cred.h>
#include <linux/delay.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/string.h>

#include "base/client_memory.h"
#include "base/limits.h"
#include "base/offload.h"
#include "base/user_limit.h"
#include "broker/broker.h"
#include "codec/kafka_error.h"
#include "devtxns/devtxn.h"
#include "devtxns/devtxn_read.h"
#include "devtxns/devtxn_write.h"
#include "txn/txn_set.h"
#include "txn/txn_wait.h"

/* How long the coordinator may take to begin a transaction, ms */
#define KBR_DEVTXN_BEGIN_MS	30000
/* How long the coordinator may take to store the decision to commit or abort, ms */
#define KBR_DEVTXN_END_MS	60000
/* How long to wait for the markers to reach all partitions, whose leaders may be down, ms */
#define KBR_DEVTXN_MARKERS_MS	10000
/* Delay before a retry if the coordinator could not write, or this broker coordinated no partition, ms */
#define KBR_DEVTXN_AGAIN_MS	100

/* The most transactions that are being ended at once. Each may sleep for long, so one user gets only a quarter. */
#define KBR_DEVTXN_ENDS_MAX	256

static struct workqueue_struct *kbr_devtxns_wq;
static struct kbr_user_limit kbr_devtxns_limit = KBR_USER_LIMIT_INIT(kbr_devtxns_limit);
static DEFINE_SPINLOCK(kbr_devtxns_lock);
static LIST_HEAD(kbr_devtxns);
static struct kbr_user_limit kbr_devtxns_ends = KBR_USER_LIMIT_INIT(kbr_devtxns_ends);
static LIST_HEAD(kbr_devtxns_waiting);

/* ---- lifetime ---- */

static void kbr_devtxn_release(struct kref *ref)
{
	struct kbr_devtxn *txn = container_of(ref, struct kbr_devtxn, ref);

	spin_lock(&kbr_devtxns_lock);
	list_del(&txn->node);
	spin_unlock(&kbr_devtxns_lock);
	kbr_devtxn_free_parts(txn);
	kbr_txn_put(txn->coord);
	kbr_user_limit_put(&kbr_devtxns_limit, txn->uid);
	kbr_broker_put(txn->broker);
	mutex_destroy(&txn->lock);
	kfree_rcu(txn, rcu);
}

void kbr_devtxn_put(struct kbr_devtxn *txn)
{
	if (txn)
		kref_put(&txn->ref, kbr_devtxn_release);
}

/* ---- begin ---- */

/**
 * struct kbr_devtxn_init - an InitProducerId request to the local coordinator
 * @call: see txn_wait.h
 * @txn: the transaction that needs a producer
 * @timeout_ms: the transaction's timeout
 * @holder: the client that is charged for the id's memory
 * @producer: out: the producer id and epoch
 */
struct kbr_devtxn_init {
	struct kbr_txn_call call;
	struct kbr_devtxn *txn;
	s32 timeout_ms;
	u16 holder;
	struct kbr_txn_producer producer;
};

static s16 kbr_devtxn_try_init(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	struct kbr_devtxn_init *init = container_of(call, struct kbr_devtxn_init, call);
	struct kbr_devtxn *txn = init->txn;
	s16 code, ignored;
	int err;

	if (!txn->who.id.len) {
		err = kbr_txn_own_take(broker, txn->id);
		/* Wait until this broker leads a partition of __transaction_state and has loaded it. */
		if (err == -EAGAIN || err == -EHOSTDOWN) {
			call->progress.head = kbr_txns_wait_head(broker);
			return KBR_TXN_WAIT;
		}
		if (err) {
			call->progress.err = err;
			return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		}
		txn->who.id.len = strlen(txn->id);
	}
	call->progress.holder = init->holder;
	code = kbr_txn_init(broker, &call->progress, &txn->who, init->timeout_ms, &init->producer);
	if (!code)
		txn->coord = kbr_txn_find(broker, &txn->who.id, &ignored);
	return code;
}

int kbr_devtxn_errno(const struct kbr_broker *broker, const struct kbr_txn_progress *progress, s16 code)
{
	switch (code) {
	case KBR_KAFKA_NONE:
		return 0;
	case KBR_KAFKA_PRODUCER_FENCED:
	case KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING:
	case KBR_KAFKA_INVALID_TXN_STATE:
	case KBR_KAFKA_CONCURRENT_TRANSACTIONS:
	case KBR_KAFKA_TRANSACTION_ABORTABLE:
	case KBR_KAFKA_NOT_COORDINATOR:
		return -ECANCELED;
	case KBR_KAFKA_INVALID_TRANSACTION_TIMEOUT:
		return -EINVAL;
	case KBR_KAFKA_UNKNOWN_TOPIC:
		return -ENODEV;
	case KBR_KAFKA_POLICY_VIOLATION:
		return -E2BIG;
	default:
		if (progress->err)
			return progress->err;
		/* The coordinator is moving or has stopped. Test the state: it stops before broker->dead is set. */
		return READ_ONCE(broker->state) == KBR_BROKER_RUNNING ? -ECANCELED : -ENODEV;
	}
}

/* Get an id and its producer; -ECANCELED: this broker has ceased to coordinate the id meanwhile. */
static int kbr_devtxn_try_producer(struct kbr_devtxn *txn, s32 timeout_ms, unsigned long deadline)
{
	struct kbr_devtxn_init init = {
		.call.try = kbr_devtxn_try_init,
		.txn = txn,
		.timeout_ms = timeout_ms,
		.holder = kbr_holder_of_current(),
	};
	s16 code;
	int err;

	txn->who = (struct kbr_txn_who) {
		.id.at = txn->id,
		.producer_id = -1,
		.producer_epoch = -1,
	};
	/* Poll, because nothing signals when this broker has caught up with a partition and can ask to lead it. */
	do {
		err = kbr_txn_call_wait(txn->broker, &init.call, TASK_INTERRUPTIBLE,
					KBR_DEVTXN_AGAIN_MS, &code);
	} while (err == -ETIMEDOUT && time_before(jiffies, deadline));
	if (!err)
		err = kbr_devtxn_errno(txn->broker, &init.call.progress, code);
	kbr_txn_progress_drop(&init.call.progress);
	if (!txn->who.id.len)
		return err == -ETIMEDOUT ? -EHOSTDOWN : err;
	/* Do not reuse an id that was refused or is still ending a transaction; it would delay the next try. */
	if (err && err != -ETIMEDOUT && err != -ECANCELED)
		kbr_txn_own_return(txn->broker, txn->id);
	if (err)
		return err;
	txn->who.producer_id = init.producer.id;
	txn->who.producer_epoch = init.producer.epoch;
	return txn->coord ? 0 : -ECANCELED;
}

/* Get a producer for @txn, however often the partitions of __transaction_state move meanwhile. */
static int kbr_devtxn_take_producer(struct kbr_devtxn *txn, u32 timeout_ms)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(KBR_DEVTXN_BEGIN_MS);
	int err;

	if (!timeout_ms)
		timeout_ms = min_t(u32, KBR_DEVTXN_TIMEOUT_MS,
				   READ_ONCE(txn->broker->config.txn_timeout_ms_max));
	while ((err = kbr_devtxn_try_producer(txn, timeout_ms, deadline)) == -ECANCELED) {
		if (time_after(jiffies, deadline))
			return -EHOSTDOWN;
		if (msleep_interruptible(KBR_DEVTXN_AGAIN_MS))
			return -EINTR;
	}
	return err;
}

int kbr_devtxn_begin(struct kbr_broker *broker, u32 timeout_ms, struct kbr_devtxn **begun)
{
	struct kbr_devtxn *txn;
	int err;

	if (timeout_ms > READ_ONCE(broker->config.txn_timeout_ms_max))
		return -EINVAL;
	txn = kzalloc(sizeof(*txn), GFP_KERNEL_ACCOUNT);
	if (!txn)
		return -ENOMEM;
	txn->uid = kbr_user_charged(current_fsuid());
	err = kbr_user_limit_take(&kbr_devtxns_limit, txn->uid, KBR_DEVTXNS_MAX);
	if (err) {
		kfree(txn);
		return err == -EUSERS ? -ENFILE : err;
	}
	kref_init(&txn->ref);
	kbr_broker_get(broker);
	txn->broker = broker;
	txn->pid = task_tgid_nr(current);
	get_task_comm(txn->comm, current);
	mutex_init(&txn->lock);
	hash_init(txn->parts);
	INIT_LIST_HEAD(&txn->members);
	INIT_LIST_HEAD(&txn->positions);
	init_waitqueue_head(&txn->wait);
	INIT_WORK(&txn->work, kbr_devtxn_work);
	spin_lock(&kbr_devtxns_lock);
	list_add(&txn->node, &kbr_devtxns);
	spin_unlock(&kbr_devtxns_lock);
	err = kbr_devtxn_take_producer(txn, timeout_ms);
	if (err) {
		kbr_devtxn_put(txn);
		return err;
	}
	*begun = txn;
	return 0;
}

/* ---- opens ---- */

static void kbr_devtxn_add_locked(struct kbr_devtxn *txn, struct kbr_devtxn_member *member)
{
	lockdep_assert_held(&txn->lock);
	kref_get(&txn->ref);
	list_add(&member->node, &txn->members);
	WRITE_ONCE(member->txn, txn);
}

int kbr_devtxn_join(struct kbr_devtxn *txn, struct kbr_devtxn_member *member)
{
	int err = -ECANCELED;

	mutex_lock(&txn->lock);
	if (txn->step == KBR_DEVTXN_OPEN && !READ_ONCE(txn->err)) {
		kbr_devtxn_add_locked(txn, member);
		err = 0;
	}
	mutex_unlock(&txn->lock);
	return err;
}

void kbr_devtxn_leave(struct kbr_devtxn_member *member)
{
	struct kbr_devtxn *txn = member->txn;

	if (!txn)
		return;
	mutex_lock(&txn->lock);
	list_del(&member->node);
	WRITE_ONCE(member->txn, NULL);
	mutex_unlock(&txn->lock);
	kbr_devtxn_put(txn);
}

void kbr_devtxn_move(struct kbr_devtxn_member *from, struct kbr_devtxn_member *to)
{
	struct kbr_devtxn *txn = from->txn;

	if (!txn)
		return;
	mutex_lock(&txn->lock);
	kbr_devtxn_add_locked(txn, to);
	mutex_unlock(&txn->lock);
	kbr_devtxn_leave(from);
}

/* ---- commit and abort ---- */

void kbr_devtxn_fail(struct kbr_devtxn *txn, int err)
{
	if (!cmpxchg(&txn->err, 0, err))
		wake_up_all(&txn->wait);
}

/**
 * struct kbr_devtxn_ending - the request to end a transaction
 * @call: see txn_wait.h
 * @txn: the transaction
 * @commit: commit, or else abort
 */
struct kbr_devtxn_ending {
	struct kbr_txn_call call;
	const struct kbr_devtxn *txn;
	bool commit;
};

static s16 kbr_devtxn_try_end(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	const struct kbr_devtxn_ending *ending = container_of(call, struct kbr_devtxn_ending, call);

	return kbr_txn_end(broker, &call->progress, &ending->txn->who, ending->commit);
}

/* Send EndTxn to the coordinator. @code is its response, and @decided is set if it has appended a decision. */
static int kbr_devtxn_ask_end(const struct kbr_devtxn *txn, bool commit, unsigned int ms,
			      s16 *code, bool *decided)
{
	struct kbr_devtxn_ending ending = {
		.call.try = kbr_devtxn_try_end,
		.txn = txn,
		.commit = commit,
	};
	int err = kbr_txn_call_wait(txn->broker, &ending.call, TASK_IDLE, ms, code);

	*decided = ending.call.progress.change;
	kbr_txn_progress_drop(&ending.call.progress);
	return err;
}

/* End the transaction at the coordinator and return its final step. @over is set if the id is reusable at once. */
static enum kbr_devtxn_step kbr_devtxn_finish(struct kbr_devtxn *txn, bool commit, bool *over)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(KBR_DEVTXN_END_MS);
	bool decided;
	s16 code;
	int err;

	for (;;) {
		err = kbr_devtxn_ask_end(txn, commit, KBR_DEVTXN_END_MS, &code, &decided);
		/* Retry only while the coordinator cannot write, for example because its disk is full. */
		if (err || decided || code != KBR_KAFKA_COORDINATOR_NOT_AVAILABLE ||
		    READ_ONCE(txn->broker->dead) || time_after(jiffies, deadline))
			break;
		msleep(KBR_DEVTXN_AGAIN_MS);
	}
	if (!err && !code) {
		/* The caller expects readers to see the outcome. A repeated EndTxn waits for the markers. */
		*over = !kbr_devtxn_ask_end(txn, commit, KBR_DEVTXN_MARKERS_MS, &code, &decided);
		return commit ? KBR_DEVTXN_COMMITTED : KBR_DEVTXN_ABORTED;
	}
	*over = !err;
	if (!commit || (!err && !decided))
		return KBR_DEVTXN_ABORTED;	/* the coordinator aborts it at its timeout, at the latest */
	WRITE_ONCE(txn->err, err ?: -ENODEV);
	return KBR_DEVTXN_UNKNOWN;
}

/* Queue the work of each waiting transaction that the per-user limit allows. Each finished work calls this again. */
static void kbr_devtxns_begin_ends(void)
{
	struct kbr_devtxn *txn, *next;
	int err;

	lockdep_assert_held(&kbr_devtxns_lock);
	list_for_each_entry_safe(txn, next, &kbr_devtxns_waiting, turn) {
		err = kbr_user_limit_take(&kbr_devtxns_ends, txn->uid, KBR_DEVTXN_ENDS_MAX);
		if (err == -EUSERS)
			continue;
		txn->charged = !err;
		list_del(&txn->turn);
		queue_work(kbr_devtxns_wq, &txn->work);
	}
}

void kbr_devtxn_work(struct work_struct *work)
{
	struct kbr_devtxn *txn = container_of(work, struct kbr_devtxn, work);
	enum kbr_devtxn_step step;
	bool commit, over = true;

	kbr_devtxn_store_positions(txn);
	commit = txn->commit && !kbr_devtxn_settle(txn) && !READ_ONCE(txn->err);
	step = commit ? KBR_DEVTXN_COMMITTED : KBR_DEVTXN_ABORTED;
	/* @txn->begun is final: only this work adds partitions to an ENDING transaction. */
	if (txn->begun)
		step = kbr_devtxn_finish(txn, commit, &over);
	kbr_devtxn_end_positions(txn, step == KBR_DEVTXN_COMMITTED);
	if (over && step != KBR_DEVTXN_UNKNOWN)
		kbr_txn_own_return(txn->broker, txn->id);
	mutex_lock(&txn->lock);
	WRITE_ONCE(txn->step, step);
	mutex_unlock(&txn->lock);
	wake_up_all(&txn->wait);
	spin_lock(&kbr_devtxns_lock);
	if (txn->charged)
		kbr_user_limit_put(&kbr_devtxns_ends, txn->uid);
	kbr_devtxns_begin_ends();
	spin_unlock(&kbr_devtxns_lock);
	kbr_devtxn_put(txn);
}

static void kbr_devtxn_end_locked(struct kbr_devtxn *txn, bool commit)
{
	lockdep_assert_held(&txn->lock);
	WRITE_ONCE(txn->step, KBR_DEVTXN_ENDING);
	txn->commit = commit;
	txn->seal_err = kbr_devtxn_seal_locked(txn);
	kref_get(&txn->ref);
	spin_lock(&kbr_devtxns_lock);
	list_add_tail(&txn->turn, &kbr_devtxns_waiting);
	kbr_devtxns_begin_ends();
	spin_unlock(&kbr_devtxns_lock);
}

void kbr_devtxn_close(struct kbr_devtxn *txn)
{
	mutex_lock(&txn->lock);
	if (txn->step == KBR_DEVTXN_OPEN)
		kbr_devtxn_end_locked(txn, false);
	mutex_unlock(&txn->lock);
	kbr_devtxn_put(txn);
}

static bool kbr_devtxn_has_pending_locked(const struct kbr_devtxn *txn)
{
	const struct kbr_devtxn_member *member;

	list_for_each_entry(member, &txn->members, node)
		if (READ_ONCE(*member->pending))
			return true;
	return false;
}

int kbr_devtxn_end(struct kbr_devtxn *txn, bool commit)
{
	if (mutex_lock_killable(&txn->lock))
		return -EINTR;
	if (txn->step == KBR_DEVTXN_OPEN) {
		if (commit && !READ_ONCE(txn->err) && kbr_devtxn_has_pending_locked(txn)) {
			mutex_unlock(&txn->lock);
			return -EBUSY;
		}
		kbr_devtxn_end_locked(txn, commit);
	}
	mutex_unlock(&txn->lock);
	if (wait_event_killable(txn->wait, READ_ONCE(txn->step) > KBR_DEVTXN_ENDING))
		return -EINTR;
	switch (READ_ONCE(txn->step)) {
	case KBR_DEVTXN_COMMITTED:
		return commit ? 0 : -EALREADY;
	case KBR_DEVTXN_ABORTED:
		return commit ? -ECANCELED : 0;
	default:
		return READ_ONCE(txn->err);
	}
}

/* Has the coordinator aborted the transaction, after a timeout or at an administrator's request? */
static int kbr_devtxn_is_fenced(void *arg)
{
	const struct kbr_devtxn *txn = arg;
	struct kbr_txn_info info;
	bool known = kbr_txn_describe(txn->coord, &info);

	kbr_txn_set_put(info.set);
	return !known || info.producer_id != txn->who.producer_id ||
	       info.producer_epoch != txn->who.producer_epoch;
}

int kbr_devtxn_look(struct kbr_devtxn *txn)
{
	switch (READ_ONCE(txn->step)) {
	case KBR_DEVTXN_OPEN:
		if (!READ_ONCE(txn->err) && kbr_call_unlimited(kbr_devtxn_is_fenced, txn))
			kbr_devtxn_fail(txn, -ETIMEDOUT);
		return READ_ONCE(txn->err) ? -ECANCELED : 0;
	case KBR_DEVTXN_ENDING:
		return 0;
	case KBR_DEVTXN_COMMITTED:
		return 1;
	default:
		return -ECANCELED;
	}
}

/* ---- the list of all transactions ---- */

pid_t kbr_devtxn_find_owner(struct kbr_broker *broker, const struct kbr_str *id,
			    char comm[TASK_COMM_LEN])
{
	struct kbr_devtxn *txn;
	pid_t pid = 0;

	spin_lock(&kbr_devtxns_lock);
	list_for_each_entry(txn, &kbr_devtxns, node) {
		/* Ids are reused, so take the first match, which is the newest. */
		if (txn->broker != broker || READ_ONCE(txn->step) > KBR_DEVTXN_ENDING ||
		    id->len != (s32)strlen(txn->id) || memcmp(id->at, txn->id, id->len))
			continue;
		pid = txn->pid;
		memcpy(comm, txn->comm, TASK_COMM_LEN);
		break;
	}
	spin_unlock(&kbr_devtxns_lock);
	return pid;
}

int kbr_devtxns_init(void)
{
	kbr_devtxns_wq = alloc_workqueue("kbroker-txn", WQ_UNBOUND, KBR_DEVTXN_ENDS_MAX);
	return kbr_devtxns_wq ? 0 : -ENOMEM;
}

void kbr_devtxns_exit(void)
{
	destroy_workqueue(kbr_devtxns_wq);
	/* Wait for the pending kfree_rcu() calls. */
	rcu_barrier();
}
