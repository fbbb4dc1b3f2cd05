/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Ids for idempotent and transactional producers.
 *
 * A producer can outlive everything that a broker has stored, or come back to an old copy of it.
 * If a new producer got its id, the batches of one would be taken for repeats of the other's. So
 * ids depend on nothing that is stored: each start of a broker counts on from a random point.
 * Documentation/internals/syncs.rst computes the chance that two starts overlap.
 *
 * A standalone broker takes its ids from the 2^61 numbers that begin at 2^61, and a member of a
 * cluster from the next 2^61. Stored ids that were counted from 0 lie below both ranges.
 */
#ifndef _KBR_METADATA_PRODUCER_ID_H
#define _KBR_METADATA_PRODUCER_ID_H

#include <linux/atomic.h>
#include <linux/bits.h>
#include <linux/notifier.h>
#include <linux/types.h>

#define KBR_PRODUCER_ID_RANGE	BIT_ULL(61)

struct kbr_broker;

/**
 * struct kbr_producer_ids - the ids of a broker
 * @last: a counter; modulo KBR_PRODUCER_ID_RANGE, it is the position of the last issued id in the broker's range
 * @reserved: how far the ids of this directory were counted from 0, if its metadata log says so.
 *	The number is only carried along.
 * @fork: draws @last again when a virtual machine continues from a snapshot of its memory
 */
struct kbr_producer_ids {
	atomic64_t last;
	s64 reserved;
	struct notifier_block fork;
};

/** kbr_producer_ids_init() - choose the random starting point of a new @broker's producer ids */
void kbr_producer_ids_init(struct kbr_broker *broker);
/** kbr_producer_ids_free() - undo kbr_producer_ids_init(); may sleep */
void kbr_producer_ids_free(struct kbr_broker *broker);

/** kbr_producer_id_take() - the next id, which is positive; any context */
s64 kbr_producer_id_take(struct kbr_broker *broker);

#endif /* _KBR_METADATA_PRODUCER_ID_H */
