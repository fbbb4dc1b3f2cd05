// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * Writing the batches that are due.
 *
 * One call of the device has one write for each partition, so all of them share a sync. A write
 * stores its batches without a gap, and the partition's next one follows only after its result.
 * So no batch can overtake one that fails or has to wait.
 */
#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/uio.h>

#include "codec/batch.h"
#include "lib.h"
#include "pack.h"
#include "round.h"

/* How long partitions may refuse writes for want of room, a leader or replicas in sync, ms */
#define KBL_ROUND_PATIENCE_MS	120000
#define KBL_ROUND_LONG_CALL_MS	30000
/* The most bytes of a write with several batches; other writers' syncs may wait for them */
#define KBL_ROUND_WRITE_BYTES	(8u << 20)
/* The most batches of one write, and of one call */
#define KBL_ROUND_WRITE_BATCHES	256u
#define KBL_ROUND_BATCHES	4096u

/**
 * struct kbl_lane - the batches of one partition that have no result yet
 * @head: the first batch, or NULL
 * @tail: the last one
 * @next: the next lane that has batches
 * @singly: this many batches are written one by one, to find the one that the broker refuses
 * @error: in a gapless producer, the error of the partition's first batch that has failed
 */
struct kbl_lane {
	struct kbl_pbatch *head;
	struct kbl_pbatch *tail;
	struct kbl_lane *next;
	u32 singly;
	int error;
};

/**
 * struct kbl_round - the state of the rounds
 * @era: the era of the batches
 * @lanes: one for each partition of @era
 * @error: in a gapless producer, an error that holds for all partitions
 * @since: when the round began, last wrote a batch, or ended a long call; monotonic ms
 * @now: when the last call has ended; monotonic ms
 * @packer: the compressor, or NULL
 * @packed: its output
 * @packed_size: bytes of @packed
 * @writes: the writes of one call
 * @iov: their batches
 */
struct kbl_round {
	struct kbl_era era;
	struct kbl_lane *lanes;
	int error;
	s64 since;
	s64 now;
	struct kbl_packer *packer;
	u8 *packed;
	size_t packed_size;
	struct kbroker_write writes[KBROKER_ROUND_MAX];
	struct iovec iov[KBL_ROUND_BATCHES];
};

int kbl_round_new(struct kbroker_producer *p)
{
	p->round = calloc(1, sizeof(*p->round));
	if (!p->round)
		return -ENOMEM;
	if (p->config.codec == KBROKER_CODEC_NONE)
		return 0;
	return kbl_packer_new(&p->round->packer, p->config.codec, p->config.level);
}

void kbl_round_free(struct kbl_round *round)
{
	if (!round)
		return;
	kbl_packer_free(round->packer);
	free(round->packed);
	free(round->lanes);
	free(round);
}

/* Compresses @batch within its own memory. Returns as kbl_batch_pack(). */
static ssize_t kbl_round_pack(struct kbl_round *round, struct kbroker_batch *batch, int codec)
{
	size_t size = KBR_BATCH_HEADER_LEN + kbl_pack_bound(round->packer, batch->size);
	ssize_t len;

	if (size > round->packed_size) {
		free(round->packed);
		round->packed = malloc(size);
		round->packed_size = round->packed ? size : 0;
	}
	len = round->packed ? kbl_batch_pack(batch, round->packer, codec, round->packed) : -ENOMEM;
	if (len > 0)
		memcpy(batch->buf, round->packed, len);
	return len;
}

static int kbl_round_finish(struct kbroker_producer *p, struct kbl_pbatch *b)
{
	ssize_t len = p->round->packer ? kbl_round_pack(p->round, b->batch, p->config.codec) : 0;

	if (len <= 0)
		return len ?: kbroker_batch_finish(b->batch, &b->data, &b->len);
	b->data = b->batch->buf;
	b->len = len;
	return 0;
}

/* Makes new lanes if @era is a new one. Returns an error if no batch may be written. */
static int kbl_round_enter(struct kbl_round *round, struct kbl_era era, bool gapless)
{
	u32 i;

	if (round->lanes && kbl_era_same(era, round->era))
		return round->error;
	/* With more partitions, the key of a failed record can belong to any of them. */
	for (i = 0; round->lanes && i < round->era.partitions; i++)
		round->error = round->error ?: round->lanes[i].error;
	if (era.resumes != round->era.resumes)
		round->error = 0;
	free(round->lanes);
	round->lanes = calloc(era.partitions, sizeof(*round->lanes));
	round->era = era;
	if (!round->lanes && gapless)
		round->error = -ENOMEM;
	return round->lanes ? round->error : -ENOMEM;
}

/* Compresses the batches, and sorts them into their lanes. Returns the first lane. */
static struct kbl_lane *kbl_round_sort(struct kbroker_producer *p, struct kbl_pbatch *b)
{
	int err = kbl_round_enter(p->round, b->era, p->gapless);
	struct kbl_lane *first = NULL, **end = &first, *lane;

	for (; b; b = b->next) {
		b->error = err;
		if (err)
			continue;
		lane = &p->round->lanes[b->partition];
		b->error = lane->error ?: kbl_round_finish(p, b);
		if (p->gapless)
			lane->error = b->error;
		if (b->error)
			continue;
		b->behind = NULL;
		if (lane->head) {
			lane->tail->behind = b;
		} else {
			*lane = (struct kbl_lane){ .head = b };
			*end = lane;
			end = &lane->next;
		}
		lane->tail = b;
	}
	return first;
}

/* Makes a write of the first batches of @lane. */
static struct kbroker_write kbl_lane_offer(const struct kbl_lane *lane, struct iovec *iov)
{
	struct kbroker_write w = { .iov = (uintptr_t)iov, .partition = lane->head->partition };
	const struct kbl_pbatch *b = lane->head;
	size_t bytes = 0;

	do {
		iov[w.iov_count++] = (struct iovec){ (void *)b->data, b->len };
		bytes += b->len;
		b = b->behind;
	} while (b && !lane->singly && w.iov_count < KBL_ROUND_WRITE_BATCHES &&
		 bytes + b->len <= KBL_ROUND_WRITE_BYTES);
	return w;
}

static struct kbl_pbatch *kbl_lane_pop(struct kbl_lane *lane)
{
	struct kbl_pbatch *b = lane->head;

	lane->head = b->behind;
	if (lane->singly)
		lane->singly--;
	return b;
}

/* Fails all batches of @lane, which are not stored. */
static void kbl_lane_fail(const struct kbroker_producer *p, struct kbl_lane *lane, int err)
{
	while (lane->head)
		kbl_lane_pop(lane)->error = err;
	if (p->gapless)
		lane->error = err;
}

/* Has the write stored nothing, for a reason that passes? */
static bool kbl_round_may_repeat(const struct kbroker_producer *p, const struct kbroker_write *w)
{
	if (w->error == EAGAIN)
		return true;
	/* Any other error has aborted a transaction. */
	if (w->bytes || p->outlet.in_transaction)
		return false;
	/* After ENODEV the next call waits for the broker, or finds that the topic is deleted. */
	return w->error == ENODEV || w->error == ENOLINK;
}

/* Can @err be the fault of one batch, or of the size of the write? */
static bool kbl_round_is_refusal(int err)
{
	return err == EBADMSG || err == EMSGSIZE || err == ETIME || err == ENOKEY ||
	       err == ENOSPC || err == ENOMEM;
}

/* Gives the result of @w to its batches. Returns false if they have to wait. */
static bool kbl_round_note(struct kbroker_producer *p, const struct kbroker_write *w)
{
	struct kbl_lane *lane = &p->round->lanes[w->partition];
	s64 offset = w->base_offset;
	struct kbl_pbatch *b;
	size_t bytes = 0;

	if (kbl_round_may_repeat(p, w)) {
		if (p->round->now < p->round->since + KBL_ROUND_PATIENCE_MS)
			return false;
		kbl_lane_fail(p, lane, -w->error);
		return true;
	}
	if (!w->bytes && w->iov_count > 1 && kbl_round_is_refusal(w->error) &&
	    !p->outlet.in_transaction) {
		lane->singly = w->iov_count;
		return true;
	}
	do {
		b = kbl_lane_pop(lane);
		b->error = -w->error;
		b->perhaps_stored = w->error && w->bytes;
		b->offset = offset;
		if (offset >= 0)
			offset += kbroker_batch_count(b->batch);
		bytes += b->len;
	} while (lane->head && bytes < w->bytes);
	if (!w->error)
		p->round->since = p->round->now;
	else if (p->gapless)
		kbl_lane_fail(p, lane, -w->error);
	return true;
}

/* Makes one call with @count writes, through a stop of the broker if the producer waits. */
static int kbl_round_call(struct kbroker_producer *p, u32 count)
{
	s64 began = kbl_monotonic_ms();
	int err;

	while ((err = kbl_outlet_write(&p->outlet, p->round->writes, count)) == -EAGAIN) {
		if (__atomic_load_n(&p->impatient, __ATOMIC_RELAXED))
			return -ENODEV;
		poll(NULL, 0, KBL_COMEBACK_MS);
	}
	/* A long call has waited for the broker, whose partitions get their own time after that. */
	p->round->now = kbl_monotonic_ms();
	if (p->round->now - began > KBL_ROUND_LONG_CALL_MS)
		p->round->since = p->round->now;
	return err;
}

/* Makes one write for each lane. Returns 1; 0 if all of them have to wait; or an error for all. */
static int kbl_round_pass(struct kbroker_producer *p, const struct kbl_lane *lane)
{
	struct kbl_round *round = p->round;
	u32 count, used, i;
	bool moved = false;
	int err;

	while (lane) {
		count = 0;
		used = 0;
		do {
			round->writes[count] = kbl_lane_offer(lane, round->iov + used);
			used += round->writes[count++].iov_count;
			lane = lane->next;
		} while (lane && count < KBROKER_ROUND_MAX &&
			 used + KBL_ROUND_WRITE_BATCHES <= KBL_ROUND_BATCHES);
		err = kbl_round_call(p, count);
		if (err)
			return err;
		for (i = 0; i < count; i++)
			moved |= kbl_round_note(p, &round->writes[i]);
	}
	return moved;
}

void kbl_round_write(struct kbroker_producer *p, struct kbl_pbatch *batches)
{
	struct kbl_lane *first = kbl_round_sort(p, batches), **at, *lane;
	int ret;

	p->round->since = kbl_monotonic_ms();
	while (first) {
		ret = kbl_round_pass(p, first);
		/* Earlier writes with acks 0 or 1 were lost, and the device does not say where. */
		if (ret == -EIO && p->gapless)
			p->round->error = ret;
		for (at = &first; (lane = *at);) {
			if (ret < 0 && lane->head)
				kbl_lane_fail(p, lane, ret);
			if (lane->head)
				at = &lane->next;
			else
				*at = lane->next;
		}
		if (!ret && first)
			kbl_outlet_wait(&p->outlet, first->head->partition);
	}
}
