// SPDX-License-Identifier: GPL-2.0-only
/* Writes in a device transaction; see devtxn_write.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "broker/broker.h"
#include "codec/kafka_error.h"
#include "devtxns/devtxn_write.h"
#include "remote/forward_keep.h"
#include "txn/txn_set.h"

/* How long the coordinator may take, ms */
#define KBR_DEVTXN_ASK_MS	30000

/* ---- partitions ---- */

static struct kbr_devtxn_part *kbr_devtxn_alloc_part(struct kbr_devtxn *txn,
						     struct kbr_partition *part);

static struct kbr_devtxn_part *kbr_devtxn_find_part(struct kbr_devtxn *txn,
						    const struct kbr_partition *part)
{
	struct kbr_devtxn_part *at;

	hash_for_each_possible(txn->parts, at, node, (unsigned long)part)
		if (at->part == part)
			return at;
	return NULL;
}

/* Find or create the state of @txn for @part. Returns an ERR_PTR on failure. */
static struct kbr_devtxn_part *kbr_devtxn_get_part(struct kbr_devtxn *txn,
						   struct kbr_partition *part)
{
	struct kbr_devtxn_part *at;

	mutex_lock(&txn->lock);
	if (txn->step != KBR_DEVTXN_OPEN || part->topic->broker != txn->broker)
		at = ERR_PTR(-ECANCELED);
	else
		at = kbr_devtxn_find_part(txn, part) ?: kbr_devtxn_alloc_part(txn, part);
	mutex_unlock(&txn->lock);
	return at;
}

static struct kbr_txn_item kbr_devtxn_item(const struct kbr_partition *part)
{
	return (struct kbr_txn_item) {
		.topic = { .at = part->topic->name, .len = strlen(part->topic->name) },
		.partition = part->index,
	};
}

static s16 kbr_devtxn_try_add(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	const struct kbr_devtxn_part *at = container_of(call, struct kbr_devtxn_part, add);
	struct kbr_txn_item item = kbr_devtxn_item(at->part);
	s16 code = KBR_KAFKA_INVALID_TXN_STATE;
	struct kbr_devtxn *txn = at->txn;

	mutex_lock(&txn->lock);
	/* During an abort, an add would begin a new transaction that never ends. A commit waits for the add. */
	if (txn->step == KBR_DEVTXN_OPEN || txn->commit) {
		code = kbr_txn_add(broker, &call->progress, &txn->who, &item, 1);
		txn->begun |= !code || call->progress.change;
	}
	mutex_unlock(&txn->lock);
	return code;
}

static struct kbr_devtxn_part *kbr_devtxn_alloc_part(struct kbr_devtxn *txn,
						     struct kbr_partition *part)
{
	struct kbr_devtxn_part *at = kzalloc(sizeof(*at), GFP_KERNEL_ACCOUNT);

	lockdep_assert_held(&txn->lock);
	if (!at)
		return ERR_PTR(-ENOMEM);
	at->forward.account = kbr_forwarded_create(NULL, false);
	if (!at->forward.account) {
		kfree(at);
		return ERR_PTR(-ENOMEM);
	}
	at->forward.id = txn->id;
	at->txn = txn;
	at->part = part;
	at->add.try = kbr_devtxn_try_add;
	mutex_init(&at->lock);
	kbr_topic_get(part->topic);
	hash_add(txn->parts, &at->node, (unsigned long)part);
	return at;
}

void kbr_devtxn_free_parts(struct kbr_devtxn *txn)
{
	struct kbr_devtxn_part *at;
	struct hlist_node *next;
	unsigned int i;

	hash_for_each_safe(txn->parts, i, next, at, node) {
		kbr_txn_progress_drop(&at->add.progress);
		kbr_forwarded_put(at->forward.account);
		kbr_topic_put(at->part->topic);
		mutex_destroy(&at->lock);
		kfree(at);
	}
}

/* ---- writes ---- */

static int kbr_devtxn_lock_part(struct kbr_devtxn_part *at, const struct kbr_produce *p, bool nowait)
{
	if (mutex_trylock(&at->lock))
		return 0;
	if (nowait)
		return -EAGAIN;
	if (!p->final)
		return mutex_lock_interruptible(&at->lock);
	mutex_lock(&at->lock);
	return 0;
}

/* Run @call at the coordinator. After -EAGAIN or -EINTR the call stays pending, and the next write resumes it. */
static int kbr_devtxn_ask(struct kbr_broker *broker, struct kbr_txn_call *call, bool final,
			  bool nowait)
{
	s16 code;
	int err;

	err = kbr_txn_call_wait(broker, call, final ? TASK_KILLABLE : TASK_INTERRUPTIBLE,
				nowait ? 0 : KBR_DEVTXN_ASK_MS, &code);
	if (err == -ETIMEDOUT && nowait)
		return -EAGAIN;
	if (err == -EINTR)
		return err;
	if (!err)
		err = kbr_devtxn_errno(broker, &call->progress, code);
	kbr_txn_progress_drop(&call->progress);
	return err;
}

/**
 * struct kbr_devtxn_adding - the request to add several partitions
 * @call: see txn_wait.h
 * @txn: the transaction
 * @items: the partitions
 * @count: entries of @items
 */
struct kbr_devtxn_adding {
	struct kbr_txn_call call;
	struct kbr_devtxn *txn;
	struct kbr_txn_item *items;
	u32 count;
};

static s16 kbr_devtxn_try_add_parts(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	struct kbr_devtxn_adding *add = container_of(call, struct kbr_devtxn_adding, call);
	s16 code = KBR_KAFKA_INVALID_TXN_STATE;
	struct kbr_devtxn *txn = add->txn;

	mutex_lock(&txn->lock);
	/* A commit does not wait for this request, since that holds no partition's lock. */
	if (txn->step == KBR_DEVTXN_OPEN && !READ_ONCE(txn->err)) {
		code = kbr_txn_add(broker, &call->progress, &txn->who, add->items, add->count);
		txn->begun |= !code || call->progress.change;
	}
	mutex_unlock(&txn->lock);
	return code;
}

int kbr_devtxn_add_parts(struct kbr_devtxn *txn, struct kbr_partition **parts, u32 count)
{
	struct kbr_devtxn_adding add = { .call.try = kbr_devtxn_try_add_parts, .txn = txn };
	int err;
	u32 i;

	add.items = kvmalloc_array(count, sizeof(*add.items), GFP_KERNEL_ACCOUNT);
	if (!add.items)
		return -ENOMEM;
	mutex_lock(&txn->lock);
	for (i = 0; i < count; i++)
		if (parts[i]->topic->broker == txn->broker && !kbr_devtxn_find_part(txn, parts[i]))
			add.items[add.count++] = kbr_devtxn_item(parts[i]);
	mutex_unlock(&txn->lock);
	err = add.count > 1 ? kbr_devtxn_ask(txn->broker, &add.call, false, false) : 0;
	kbr_txn_progress_drop(&add.call.progress);
	kvfree(add.items);
	return err;
}

/*
 * Stamp the batches of @p with the producer and its sequence numbers. This recomputes the checksum, so batches from
 * user space are verified first, unless @again says that they were stamped before.
 */
static int kbr_devtxn_stamp(struct kbr_devtxn_part *at, struct kbr_produce *p, bool again)
{
	const struct kbr_txn_who *who = &at->txn->who;
	s32 sequence = at->sequence;
	struct kbr_batch batch;
	size_t pos;
	void *buf;

	for (pos = 0; pos < p->len; pos += batch.size) {
		buf = p->buf + pos;
		if (kbr_batch_decode(&batch, buf, p->len - pos) || batch.size > p->len - pos)
			return -EBADMSG;
		if (!again && !p->trusted && kbr_batch_check_crc(buf, batch.size))
			return -EBADMSG;
		if (!again && (batch.producer_id >= 0 ||
			       batch.attributes & (KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL)))
			return -EINVAL;
		if (again)
			batch.attributes &= ~KBR_BATCH_APPEND_TIME;
		batch.attributes |= KBR_BATCH_TRANSACTIONAL;
		batch.producer_id = who->producer_id;
		batch.producer_epoch = who->producer_epoch;
		batch.base_sequence = sequence;
		kbr_batch_encode_header(&batch, buf);
		kbr_batch_seal(buf, batch.size);
		if (p->trusted)
			p->verdict.batch = batch;
		sequence = ((u32)sequence + batch.last_offset_delta + 1) & S32_MAX;
	}
	at->next = sequence;
	return 0;
}

int kbr_devtxn_write_begin(struct kbr_devtxn *txn, struct kbr_partition *part,
			   struct kbr_produce *p, bool nowait, struct kbr_devtxn_part **begun)
{
	struct kbr_devtxn_part *at = kbr_devtxn_get_part(txn, part);
	int err;

	if (IS_ERR(at))
		return PTR_ERR(at);
	err = kbr_devtxn_lock_part(at, p, nowait);
	if (err)
		return err;
	if (READ_ONCE(txn->step) != KBR_DEVTXN_OPEN || READ_ONCE(txn->err))
		err = -ECANCELED;
	if (!err && !at->added) {
		err = kbr_devtxn_ask(txn->broker, &at->add, p->final, nowait);
		at->added = !err;
	}
	if (!err)
		err = kbr_devtxn_stamp(at, p, false);
	if (err) {
		mutex_unlock(&at->lock);
		return err;
	}
	p->transactional = true;
	p->txn = &at->forward;
	*begun = at;
	return 0;
}

/**
 * struct kbr_devtxn_question - does a partition belong to the transaction?
 * @call: see txn_wait.h
 * @at: the partition
 */
struct kbr_devtxn_question {
	struct kbr_txn_call call;
	const struct kbr_devtxn_part *at;
};

static s16 kbr_devtxn_try_verify(struct kbr_broker *broker, struct kbr_txn_call *call)
{
	const struct kbr_devtxn_part *at = container_of(call, struct kbr_devtxn_question, call)->at;
	const struct kbr_txn_item item = kbr_devtxn_item(at->part);

	return kbr_txn_verify(broker, &call->progress, &at->txn->who, &item);
}

static int kbr_devtxn_verify(const struct kbr_devtxn_part *at, bool final)
{
	struct kbr_devtxn_question question = { .call.try = kbr_devtxn_try_verify, .at = at };
	int err = kbr_devtxn_ask(at->txn->broker, &question.call, final, false);

	/* After a signal the query still holds its message, so drop it here. */
	kbr_txn_progress_drop(&question.call.progress);
	return err;
}

int kbr_devtxn_write_again(struct kbr_devtxn_part *at, struct kbr_produce *p)
{
	return kbr_devtxn_verify(at, p->final) ?: kbr_devtxn_stamp(at, p, true);
}

int kbr_devtxn_add_verified(struct kbr_devtxn *txn, struct kbr_partition *part)
{
	struct kbr_devtxn_part *at;

	/* No device writes to @part, so only the caller uses @at. */
	mutex_lock(&txn->lock);
	at = kbr_devtxn_find_part(txn, part) ?: kbr_devtxn_alloc_part(txn, part);
	mutex_unlock(&txn->lock);
	if (IS_ERR(at))
		return PTR_ERR(at);
	return kbr_devtxn_ask(txn->broker, &at->add, true, false) ?: kbr_devtxn_verify(at, true);
}

/* Record a local append, and fail the transaction if a failed sync has lost the previous append. */
static void kbr_devtxn_note_append(struct kbr_devtxn_part *at, const struct kbr_produce *p)
{
	if (at->end && at->failures != p->failures &&
	    kbr_partition_lost(at->part, at->end - 1, at->failures))
		kbr_devtxn_fail(at->txn, -EIO);
	at->end = p->last_offset + 1;
	at->failures = p->failures;
}

void kbr_devtxn_write_end(struct kbr_devtxn_part *at, const struct kbr_produce *p, int err,
			  bool appended)
{
	if (!err)
		at->sequence = at->next;
	if (!err && appended)
		kbr_devtxn_note_append(at, p);
	mutex_unlock(&at->lock);
}

/* ---- for others ---- */

int kbr_devtxn_verify_here(const struct kbr_partition *part, const char *id,
			   const struct kbr_batch *batch)
{
	const struct kbr_txn_item item = kbr_devtxn_item(part);
	const struct kbr_txn_who who = {
		.id = { .at = id, .len = strlen(id) },
		.producer_id = batch->producer_id,
		.producer_epoch = batch->producer_epoch,
	};

	return kbr_txn_verify_here(part->topic->broker, &who, &item) ? -EUNATCH : 0;
}

static int kbr_devtxn_settle_part(struct kbr_devtxn_part *at)
{
	s64 timeout_ms = READ_ONCE(at->part->topic->config.delivery_timeout_ms);
	u32 failures;
	s64 end;
	int err;

	/* Taking the lock waits for a write in progress. */
	mutex_lock(&at->lock);
	end = at->end;
	failures = at->failures;
	mutex_unlock(&at->lock);
	err = kbr_forwarded_wait(at->part, at->forward.account);
	if (!err && end)
		err = kbr_partition_wait_acks(at->part, end - 1, failures, timeout_ms);
	/* The decision must not be on disk before the records are. */
	if (!err && end && READ_ONCE(at->part->topic->config.flush_async))
		err = kbr_partition_sync(at->part, end, failures);
	err = err ?: kbr_forwarded_sync(at->part, at->forward.account);
	/* A deleted topic has lost the records, so the commit must fail. */
	return err ?: kbr_topic_gone(at->part->topic) ? -ENODEV : 0;
}

int kbr_devtxn_settle(struct kbr_devtxn *txn)
{
	struct kbr_devtxn_part *at;
	int err = 0, ret;
	unsigned int i;

	/* No lock is needed: only the caller adds partitions to an ending transaction. */
	hash_for_each(txn->parts, i, at, node) {
		ret = kbr_devtxn_settle_part(at);
		err = err ?: ret;
	}
	return err;
}
