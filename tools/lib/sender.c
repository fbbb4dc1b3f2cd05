// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * The producer's thread, which takes the batches that are due, has round.c write them, and
 * reports the results. Records that arrive in the meantime fill the batches of the next round.
 */
#include <linux/limits.h>

#include <kbroker/error.h>

#include "lib.h"
#include "producer.h"
#include "round.h"

/* Writes a round and waits for it; each batch's error is then final */
static void kbl_sender_round(struct kbroker_producer *p, struct kbl_pbatch *round)
{
	kbl_lock(&p->outlet.busy);
	kbl_round_write(p, round);
	while (round && !round->error)
		round = round->next;
	if (round)
		kbl_outlet_fail_transaction(&p->outlet);
	kbl_unlock(&p->outlet.busy);
}

static void kbl_sender_report(const struct kbroker_producer *p, const struct kbl_pbatch *b)
{
	u32 i, count = kbroker_batch_count(b->batch);
	struct kbroker_delivery delivery = {
		.error = b->error,
		.partition = (int32_t)b->partition,
		.offset = -1,
		.perhaps_stored = b->perhaps_stored,
	};

	for (i = 0; i < count; i++) {
		delivery.opaque = b->opaques[i];
		if (!b->error && b->offset >= 0)
			delivery.offset = b->offset + i;
		p->config.delivered(p->config.arg, &delivery);
	}
}

/* Takes what is due; NULL if nothing is. Call with the lock. */
static struct kbl_pbatch *kbl_sender_take(struct kbroker_producer *p, s64 now)
{
	struct kbl_pbatch *round, *b;

	/* A caller that waits for buffer space cannot fill the open batches, so send them now. */
	while (p->open && (p->closing || p->blocked || p->deadline <= now))
		kbl_producer_seal(p, p->open);
	round = p->ready.head;
	if (!round)
		return NULL;
	/* A key's records in its new partition must not overtake those in its old one. */
	for (b = round;; b = b->next) {
		if (b->number < p->sending)
			p->sending = b->number;
		if (!b->next || !kbl_era_same(b->next->era, b->era))
			break;
	}
	p->ready.head = b->next;
	if (!b->next)
		p->ready.tail = NULL;
	b->next = NULL;
	return round;
}

/* Accounts a round that was reported. Call with the lock. */
static void kbl_sender_finish(struct kbroker_producer *p, struct kbl_pbatch *round)
{
	struct kbl_pbatch *b;

	if (p->peak_bytes < p->waiting_bytes)
		p->peak_bytes = p->waiting_bytes;
	while ((b = round)) {
		u32 count = kbroker_batch_count(b->batch);

		round = b->next;
		p->waiting_bytes -= kbroker_batch_length(b->batch) - KBR_BATCH_HEADER_LEN;
		p->stats.waiting -= count;
		if (b->error) {
			p->stats.failed += count;
			/* One error stands for all, so it must not hide that some may be stored. */
			if (!p->config.delivered &&
			    (!p->error || (b->perhaps_stored && !kbroker_perhaps_stored(p->error))))
				p->error = b->error;
		} else {
			p->stats.records += count;
			p->stats.batches++;
			p->stats.bytes += b->len;
		}
		kbl_producer_recycle(p, b);
	}
	p->sending = U64_MAX;
	kbl_event_broadcast(&p->done);
}

/* Lets go of a broker that has stopped, and looks for added partitions. Call with the lock. */
static void kbl_sender_watch(struct kbroker_producer *p)
{
	if (p->outlet.waits) {
		kbl_unlock(&p->lock);
		kbl_lock(&p->outlet.busy);
		kbl_outlet_open(&p->outlet, false);
		kbl_unlock(&p->outlet.busy);
		kbl_lock(&p->lock);
	}
	kbl_producer_follow(p);
}

/* Waits for work, or until @watch if there is something to watch */
static void kbl_sender_wait(struct kbroker_producer *p, s64 watch)
{
	s64 until = p->open || p->outlet.waits ? watch : -1;

	if (p->open && p->deadline < until)
		until = p->deadline;
	kbl_event_wait(&p->work, &p->lock, until);
}

void *kbl_sender_run(void *producer)
{
	struct kbroker_producer *p = producer;
	s64 now, watch = kbl_monotonic_ms() + KBL_WATCH_MS;
	struct kbl_pbatch *round, *b;

	kbl_lock(&p->lock);
	for (;;) {
		now = kbl_monotonic_ms();
		if (now >= watch && !p->closing) {
			kbl_sender_watch(p);
			watch = now + KBL_WATCH_MS;
		}
		round = kbl_sender_take(p, now);
		if (!round) {
			if (p->closing)
				break;
			kbl_sender_wait(p, watch);
			continue;
		}
		kbl_unlock(&p->lock);
		kbl_sender_round(p, round);
		for (b = round; p->config.delivered && b; b = b->next)
			kbl_sender_report(p, b);
		kbl_lock(&p->lock);
		kbl_sender_finish(p, round);
	}
	kbl_unlock(&p->lock);
	return NULL;
}
