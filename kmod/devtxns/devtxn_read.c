// SPDX-License-Identifier: GPL-2.0-only
/* The positions of group members in a device transaction; see devtxn_read.h. */
#include <linux/delay.h>

#include "broker/broker.h"
#include "codec/proto/proto.h"
#include "devgroups/devgroup_local.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_pending.h"
#include "devtxns/devtxn_read.h"
#include "devtxns/devtxn_write.h"
#include "groups/group_lead.h"
#include "remote/call.h"

/* How long the end of a transaction waits for a read() in progress, ms */
#define KBR_DEVTXN_SEAL_MS	1000
/* How long a group's coordinator may take to be found and connected, and to store positions, ms */
#define KBR_DEVTXN_CONNECT_MS	5000
#define KBR_DEVTXN_STORE_MS	30000

/* ---- members ---- */

static void kbr_devtxn_reader_lost(struct kbr_devgroup_txn *link)
{
	kbr_devtxn_fail(container_of(link, struct kbr_devtxn_member, link)->txn, -ESTALE);
}

/* After this, neither the transaction nor the group uses @member. */
static void kbr_devtxn_detach_reader(struct kbr_devtxn_member *member)
{
	struct kbr_devtxn *txn = member->txn;

	if (!member->reader)
		return;
	mutex_lock(&txn->lock);
	if (kbr_devgroup_txn_has_records(member->reader))
		kbr_devtxn_fail(txn, -ESTALE);
	kbr_devgroup_txn_set(member->reader, KBR_DEVGROUP_TXN_SEALED, NULL);
	member->reader = NULL;
	mutex_unlock(&txn->lock);
}

void kbr_devtxn_drop_reader(struct kbr_devtxn_member *member)
{
	kbr_devtxn_detach_reader(member);
	kbr_devtxn_leave(member);
}

/* If this returns 0, @txn cannot come to commit records of @reader, which is not reading. */
static int kbr_devtxn_may_leave(struct kbr_devtxn *txn, struct kbr_devgroup_member *reader)
{
	bool open = !kbr_devtxn_look(txn);
	int err = 0;

	mutex_lock(&txn->lock);
	if (txn->step == KBR_DEVTXN_ENDING)
		err = -EAGAIN;
	else if (open && txn->step == KBR_DEVTXN_OPEN && kbr_devgroup_txn_has_records(reader))
		err = -EBUSY;
	mutex_unlock(&txn->lock);
	return err;
}

int kbr_devtxn_set_reader(struct kbr_devtxn_member *member, struct kbr_devgroup_member *reader,
			  struct kbr_devtxn *txn)
{
	struct kbr_devtxn_member next = { .pending = member->pending };
	bool open;
	int err;

	if (txn && txn == member->txn)
		return kbr_devtxn_look(txn) ? -ECANCELED : 0;
	err = member->txn ? kbr_devtxn_may_leave(member->txn, reader) : 0;
	if (!err && txn)
		err = kbr_devtxn_join(txn, &next);
	if (err)
		return err;
	kbr_devtxn_drop_reader(member);
	if (!txn) {
		kbr_devgroup_txn_set(reader, KBR_DEVGROUP_TXN_NONE, NULL);
		return 0;
	}
	kbr_devtxn_move(&next, member);
	member->link.lost = kbr_devtxn_reader_lost;
	mutex_lock(&txn->lock);
	/* The transaction may have begun to end since the join, and X6 then applies. */
	open = txn->step == KBR_DEVTXN_OPEN;
	member->reader = open ? reader : NULL;
	kbr_devgroup_txn_set(reader, open ? KBR_DEVGROUP_TXN_OPEN : KBR_DEVGROUP_TXN_SEALED,
			     open ? &member->link : NULL);
	mutex_unlock(&txn->lock);
	return 0;
}

/* ---- the end of the transaction ---- */

int kbr_devtxn_seal_locked(struct kbr_devtxn *txn)
{
	struct list_head *list = txn->commit && !READ_ONCE(txn->err) ? &txn->positions : NULL;
	struct kbr_devtxn_member *member;
	int err = 0, ret;

	lockdep_assert_held(&txn->lock);
	list_for_each_entry(member, &txn->members, node) {
		if (!member->reader)
			continue;
		ret = kbr_devgroup_txn_seal(member->reader, list);
		if (ret == -EAGAIN)
			err = ret;
		else if (ret)
			kbr_devtxn_fail(txn, ret);
	}
	return err;
}

/* Run the request of @call on this broker. Returns as kbr_devtxn_ask_group(). */
static int kbr_devtxn_store_here(struct kbr_broker *broker, struct kbr_call *call, u64 *guard)
{
	struct kbr_group_wait wait = { };
	struct kbr_wire_reader r;
	int err = -ECANCELED;

	kbr_wire_reader_init(&r, call->body.buf, call->body.len, false);
	if (!call->body.err && !kbr_devgroup_pending_store(broker, call->peer, &r, guard, &wait))
		err = kbr_partition_wait_acks(wait.part, wait.last, wait.failures,
					      KBR_DEVTXN_STORE_MS);
	kbr_group_wait_drop(&wait);
	return err;
}

static int kbr_devtxn_store_there(struct kbr_broker *broker, struct kbr_call *call, u64 *guard)
{
	struct kbr_wire_reader r;
	s16 code;
	int err;

	/* Leave room for the broker's own calls. The number is only a hint. */
	if (data_race(broker->calls->count) >= KBR_CALLS_FOR_CLIENTS)
		return -EAGAIN;
	call->slow = true;
	err = kbr_call_wait(broker, call, KBR_DEVTXN_CONNECT_MS, KBR_DEVTXN_STORE_MS);
	if (err)
		return err;
	kbr_wire_reader_init(&r, call->answer, call->len, false);
	code = kbr_get_s16(&r);
	*guard = kbr_get_s64(&r);
	return code || r.bad ? -ECANCELED : 0;
}

/*
 * Send @spans to the coordinator @peer once. Returns 0 if they are on disk; -ENOTCONN if the
 * transaction must be verified for the new @producer->guard; -EAGAIN if nothing was sent.
 */
static int kbr_devtxn_ask_group(struct kbr_broker *broker, const struct kbr_devgroup_spans *spans,
				s32 peer, s32 epoch, struct kbr_group_producer *producer)
{
	struct kbr_call *call = kbr_call_new(peer, KBR_API_DEVICE_OFFSETS, 0);
	u64 guard = 0;
	int err;

	if (!call)
		return -ENOMEM;
	kbr_devgroup_pending_put(&call->body, spans, epoch, producer);
	err = peer == READ_ONCE(broker->id) ? kbr_devtxn_store_here(broker, call, &guard) :
					      kbr_devtxn_store_there(broker, call, &guard);
	kbr_call_put(call);
	if (!guard)
		return err;
	producer->guard = guard;
	return -ENOTCONN;
}

/* Add the partition of __consumer_offsets that keeps the group @name to @txn, and verify that. */
static int kbr_devtxn_add_group(struct kbr_devtxn *txn, const struct kbr_str *name)
{
	struct kbr_topic *topic = kbr_topic_lookup(txn->broker, KBR_OFFSETS_TOPIC);
	struct kbr_partition *part = NULL;
	int err;

	if (topic)
		part = kbr_topic_partition(topic, kbr_groups_partition(txn->broker, name));
	err = part ? kbr_devtxn_add_verified(txn, part) : -ENODEV;
	kbr_topic_put(topic);
	return err;
}

static int kbr_devtxn_store(struct kbr_devtxn *txn, const struct kbr_devgroup_spans *spans)
{
	struct kbr_group_producer producer = {
		.id = txn->who.producer_id, .epoch = txn->who.producer_epoch,
	};
	const struct kbr_str name = kbr_devgroup_name(spans->dg);
	s32 peer = READ_ONCE(txn->broker->id), epoch = 0;
	unsigned long deadline;
	int err = 0;

	/* The coordinator cannot store older positions while the new ones are pending. */
	if (kbr_devgroup_local_unstored(spans->dg))
		err = kbr_devgroup_commit(spans->dg);
	if (!err && spans->dg->local)
		err = kbr_groups_leadership(txn->broker, &name, &peer, &epoch);
	deadline = jiffies + msecs_to_jiffies(KBR_DEVTXN_STORE_MS);
	while (!err) {
		err = kbr_devtxn_ask_group(txn->broker, spans, peer, epoch, &producer);
		if ((err != -ENOTCONN && err != -EAGAIN) || time_after(jiffies, deadline))
			break;
		if (err == -EAGAIN)
			msleep(20);
		err = err == -EAGAIN ? 0 : kbr_devtxn_add_group(txn, &name);
	}
	return err;
}

void kbr_devtxn_store_positions(struct kbr_devtxn *txn)
{
	unsigned long deadline = jiffies + msecs_to_jiffies(KBR_DEVTXN_SEAL_MS);
	struct kbr_devgroup_spans *spans;
	int err = txn->seal_err;

	/* A read can hang in a page fault. Its member then rewinds when it leaves. */
	while (err && time_before(jiffies, deadline)) {
		schedule_timeout_idle(1);
		mutex_lock(&txn->lock);
		err = kbr_devtxn_seal_locked(txn);
		mutex_unlock(&txn->lock);
	}
	list_for_each_entry(spans, &txn->positions, node)
		if (!err && !READ_ONCE(txn->err))
			err = kbr_devtxn_store(txn, spans);
	if (err)
		kbr_devtxn_fail(txn, err);
}

void kbr_devtxn_end_positions(struct kbr_devtxn *txn, bool committed)
{
	struct kbr_devgroup_spans *spans, *next;

	list_for_each_entry_safe(spans, next, &txn->positions, node)
		kbr_devgroup_txn_end(spans, committed);
}
