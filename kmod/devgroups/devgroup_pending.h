/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The positions that device transactions have stored at a group's coordinator, and that wait for
 * the end of their transaction. A standalone broker is its own coordinator.
 *
 * They take the path of a Kafka client's TxnOffsetCommit (groups/group_txn.c). Three rules keep a
 * record from being consumed by two committed transactions:
 *
 * - A transaction may only continue from the group's newest position. If the group is at 15, a node
 *   that was cut off and has read 10 to 20 is refused, whatever it believes to own.
 * - A partition with a pending position gets no new owner. Its next owner begins at what the log
 *   says after the transaction's marker.
 * - No lower position is appended behind a pending one, because the later record would win.
 *
 * The request is the private API DeviceOffsets, also within one broker. In Kafka's types:
 *
 *	string group, uuid topic id, i32 coordinator's epoch, i64 producer id, i16 producer epoch,
 *	i64 guard, [i32 partition, i64 grant, i64 from, i64 to]
 *
 * The response is an i16, one of Kafka's errors, and an i64 guard. A nonzero guard means that
 * nothing is stored yet. The sender then verifies that the group's partition of __consumer_offsets
 * belongs to its open transaction, and repeats the request with that guard. So a request that
 * arrives after its transaction's marker cannot begin a transaction that nobody would end.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_PENDING_H
#define _KBR_DEVGROUPS_DEVGROUP_PENDING_H

#include "devgroups/devgroup_txn.h"
#include "groups/group_txn.h"

/** kbr_devgroup_name() - the name of the group of @dg */
struct kbr_str kbr_devgroup_name(const struct kbr_devgroup *dg);
/** kbr_devgroup_pending_put() - write the request for @spans to the coordinator of @epoch */
void kbr_devgroup_pending_put(struct kbr_wire_writer *w, const struct kbr_devgroup_spans *spans,
			      s32 epoch, const struct kbr_group_producer *producer);
/**
 * kbr_devgroup_pending_store() - append the positions of a request
 * @broker: the coordinator
 * @from: the sender's authenticated node.id
 * @r: the request, whose syntax is valid
 * @guard: out: the guard of the response
 * @wait: gets the append; the caller must drop it in any case
 *
 * Context: process; waits for no disk. Return: 0 if the caller must wait for @wait; otherwise one
 * of Kafka's errors.
 */
s16 kbr_devgroup_pending_store(struct kbr_broker *broker, s32 from, struct kbr_wire_reader *r,
			       u64 *guard, struct kbr_group_wait *wait);
/**
 * kbr_devgroup_pending_follow() - apply the outcome of the transactions that have ended
 * @dg: a device group whose commit_lock is held
 *
 * Return: true if positions are still pending, and the caller must look again later.
 */
bool kbr_devgroup_pending_follow(struct kbr_devgroup *dg);

#endif /* _KBR_DEVGROUPS_DEVGROUP_PENDING_H */
