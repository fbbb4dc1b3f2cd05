// SPDX-License-Identifier: GPL-2.0-only
/* Writes in a transaction of devices; see devtxn_write.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/kunit.h"
#include "broker/broker.h"
#include "codec/kafka_error.h"
#include "devtxns/devtxn_write.h"
#include "forward/forward.h"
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

/* What @txn has of @part, made if there was nothing; or an error */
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
	/* After an abort it would begin another transaction, which nobody ends. A commit waits for it. */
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

/* Ask the coordinator; what comes later is an answer to the next write. */
static int kbr_devtxn_ask(struct kbr_devtxn_part *at, struct kbr_txn_call *call,
			  const struct kbr_produce *p, bool nowait)
{
	struct kbr_broker *broker = at->txn->broker;
	s16 code;
	int err;

	err = kbr_txn_call_wait(broker, call, p->final ? TASK_KILLABLE : TASK_INTERRUPTIBLE,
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

/*
 * Give the batches of @p the producer and its sequences. Of what a program has built, the checksum
 * is verified first, since it is computed anew. @again: they were looked at before.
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
		err = kbr_devtxn_ask(at, &at->add, p, nowait);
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
KBR_EXPORT_IF_KUNIT(kbr_devtxn_write_begin);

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

int kbr_devtxn_write_again(struct kbr_devtxn_part *at, struct kbr_produce *p)
{
	struct kbr_devtxn_question question = { .call.try = kbr_devtxn_try_verify, .at = at };

	int err = kbr_devtxn_ask(at, &question.call, p, false);

	/* After a signal it still has its message. */
	kbr_txn_progress_drop(&question.call.progress);
	return err ?: kbr_devtxn_stamp(at, p, true);
}
KBR_EXPORT_IF_KUNIT(kbr_devtxn_write_again);

/* Was what @at had appended before @p lost by a failed sync? */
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
KBR_EXPORT_IF_KUNIT(kbr_devtxn_write_end);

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

	/* A write that is under way comes first. */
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
	/* The marker leaves out a deleted partition: what was written to it would be missing. */
	return err ?: kbr_topic_gone(at->part->topic) ? -ENODEV : 0;
}

int kbr_devtxn_settle(struct kbr_devtxn *txn)
{
	struct kbr_devtxn_part *at;
	int err = 0, ret;
	unsigned int i;

	/* No more are added. */
	hash_for_each(txn->parts, i, at, node) {
		ret = kbr_devtxn_settle_part(at);
		err = err ?: ret;
	}
	return err;
}
