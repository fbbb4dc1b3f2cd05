// SPDX-License-Identifier: GPL-2.0-only
/*
 * A worker is a process that consumes a share group's records ("jobs") through a /dev file. If another broker leads the
 * partition, a "guest" (a struct kbr_share_holder) at that leader owns the jobs that the worker acquires. The worker's
 * broker chooses the guest's id and renews its lease; worker.c makes those calls. No call blocks: a broker that has
 * found no job gets a WAKE call when a job arrives.
 *
 * A call fails with -ESTALE if the guest does not exist, and with -ENOLCK if the guest no longer holds the job.
 */
#include <linux/kbroker.h>

#include "groups/share/store.h"
#include "share/queue.h"
#include "share/worker.h"

void kbr_guests_expire(struct kbr_queue *queue, s64 now)
{
	struct kbr_share_holder *holder;
	unsigned long id;

	xa_for_each(&queue->holders, id, holder)
		if (holder->lease <= now)
			kbr_share_holder_destroy(holder);
}

void kbr_guests_wake(struct kbr_queue *queue)
{
	struct kbr_queue_peer *peer;
	unsigned long id;

	if (!queue->hungry)
		return;
	smp_mb();	/* orders @hungry before the high watermark reads; pairs with kbr_queue_wake() */
	if (!kbr_queue_ready(queue))
		return;
	WRITE_ONCE(queue->hungry, false);
	xa_for_each(&queue->peers, id, peer) {
		/* If this WAKE call is lost, the peer's next lease renewal triggers another. */
		if (peer->hungry)
			kbr_queue_send(queue, id, kbr_queue_call(queue, KBR_SHARE_OP_WAKE), NULL);
		peer->hungry = false;
	}
}

static void kbr_guests_starve(struct kbr_queue *queue, s32 id)
{
	struct kbr_queue_peer *peer = kbr_queue_peer(queue, id);

	if (!peer)
		return;
	peer->hungry = true;
	WRITE_ONCE(queue->hungry, true);
	kbr_guests_wake(queue);
}

/* Look up the guest @id of broker @peer and renew its lease. Returns NULL if there is no such guest. */
static struct kbr_share_holder *kbr_guest_find(struct kbr_queue *queue, s32 peer, u32 id)
{
	struct kbr_share_holder *holder = xa_load(&queue->holders, id);

	if (!holder || holder->lease == KBR_SHARE_NEVER || holder->who.node != peer)
		return NULL;
	holder->lease = queue->now + KBR_SHARE_LEASE_MS;
	return holder;
}

static int kbr_guest_open(struct kbr_queue *queue, struct kbr_share_served *call, u32 id)
{
	struct kbr_share_who who = { .node = call->peer, .pid = kbr_get_s32(&call->args) };
	const struct kbr_str name = kbr_get_string(&call->args);
	struct kbr_share_holder *holder;

	if (call->args.bad || !id || kbr_str_copy(&name, who.name, sizeof(who.name)))
		return -EPROTO;
	holder = kbr_share_holder_create(queue, id, &who, kbr_holder_of_broker(call->peer));
	if (IS_ERR(holder))
		return PTR_ERR(holder);
	holder->lease = queue->now + KBR_SHARE_LEASE_MS;
	return 0;
}

static int kbr_guest_take(struct kbr_queue *queue, struct kbr_share_served *call, u32 id)
{
	struct kbr_share_take take;
	int ret;

	take.jobs_max = kbr_get_s32(&call->args);
	take.bytes_max = kbr_get_s32(&call->args);
	take.lock_ms = kbr_get_s32(&call->args);
	take.company = kbr_get_s8(&call->args);
	if (call->args.bad || !take.jobs_max || take.bytes_max > KBR_WORKER_BYTES_MAX)
		return -EPROTO;
	ret = kbr_queue_take(queue, id, &take, call->answer);
	if (ret)
		return min(ret, 0);
	kbr_guests_starve(queue, call->peer);
	return kbr_queue_loading(queue) ? -EINPROGRESS : 0;
}

static int kbr_guest_ack(struct kbr_share_holder *holder, struct kbr_wire_reader *r)
{
	s32 partition = kbr_get_s32(r);
	struct kbr_share_ack ack = {};
	u32 lock_ms;

	ack.first = kbr_get_s64(r);
	ack.last = kbr_get_s64(r);
	ack.type = kbr_get_s8(r);
	ack.delay_ms = kbr_get_s32(r);
	lock_ms = kbr_get_s32(r);
	if (kbr_wire_reader_left(r))
		ack.reason = kbr_get_string(r);
	if (r->bad || ack.reason.len > KBROKER_REASON_MAX)
		return -EPROTO;
	return kbr_share_holder_apply(holder, partition, &ack, lock_ms);
}

static int kbr_guests_renew(struct kbr_queue *queue, struct kbr_share_served *call)
{
	bool any = false;

	while (kbr_wire_reader_left(&call->args) >= sizeof(s32))
		any |= !!kbr_guest_find(queue, call->peer, kbr_get_s32(&call->args));
	kbr_guests_starve(queue, call->peer);
	return any ? 0 : -ESTALE;
}

static int kbr_guest_serve(struct kbr_queue *queue, struct kbr_share_served *call)
{
	struct kbr_share_holder *holder;
	int ret;
	u32 id;

	if (call->op == KBR_SHARE_OP_WAKE) {
		kbr_workers_hint(queue, call->peer);
		return 0;
	}
	if (call->op == KBR_SHARE_OP_RENEW)
		return kbr_guests_renew(queue, call);
	id = kbr_get_s32(&call->args);
	if (call->op == KBR_SHARE_OP_OPEN)
		return kbr_guest_open(queue, call, id);
	holder = kbr_guest_find(queue, call->peer, id);
	if (!holder)
		return -ESTALE;
	switch (call->op) {
	case KBR_SHARE_OP_TAKE:
		return kbr_guest_take(queue, call, id);
	case KBR_SHARE_OP_ACK:
		return kbr_guest_ack(holder, &call->args);
	case KBR_SHARE_OP_SYNC:
		ret = kbr_queue_loading(queue) ? 0 : kbr_share_holder_stored_locked(holder);
		return ret > 0 ? 0 : ret ? -ENOLCK : queue->full ? -ENOSPC : -EINPROGRESS;
	default:
		kbr_share_holder_destroy(holder);
		return 0;
	}
}

int kbr_share_serve_guest(struct kbr_share_served *call)
{
	struct kbr_topic *topic = kbr_topic_lookup_id(call->broker, call->topic_id);
	struct kbr_queue *queue;
	int err;

	if (!topic)
		return -ESTALE;
	queue = kbr_queue_enter(topic, &call->group,
				call->op == KBR_SHARE_OP_OPEN ? kbr_holder_of_broker(call->peer) : -1);
	kbr_topic_put(topic);
	if (IS_ERR(queue))
		return PTR_ERR(queue) == -ENOMEM ? -ENOMEM : -ESTALE;
	err = kbr_guest_serve(queue, call);
	kbr_queue_exit(queue);
	/* The caller would take this broker's stop for the end of its own queue. */
	return err == -ENODEV ? -ESTALE : err;
}
