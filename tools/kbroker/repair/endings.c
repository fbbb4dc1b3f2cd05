// SPDX-License-Identifier: GPL-2.0-only
/*
 * Ends the transactions whose markers may have been in a gap. Otherwise the producer's next marker
 * would decide for them, too. In doubt they are aborted, so that no aborted record is ever read. A
 * transaction whose producer has written nothing since is left to the broker, which can ask the
 * coordinator.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "log/array.h"
#include "repair/repair.h"
#include "repair/witness.h"

/**
 * struct txn - an open transaction
 * @first: its first offset
 * @batch: its last batch so far
 * @segment: the segment of that batch
 * @pos: its position; -1: it comes from the journal
 */
struct txn {
	int64_t first;
	struct kbr_batch batch;
	int64_t segment;
	off_t pos;
};

/**
 * struct doubt - a transaction that was open at a gap
 * @txn: its state there
 * @gap: a copy of that flaw
 * @next_gap: first offset of the next one, or INT64_MAX
 * @writes: its producer has batches behind the gap
 * @spans: the sequence of the first of these shows that the gap had only records of this producer
 * @marker: offset of the producer's next marker, or INT64_MAX
 * @commit: that marker is a commit
 */
struct doubt {
	struct txn txn;
	struct kb_flaw gap;
	int64_t next_gap;
	bool writes;
	bool spans;
	int64_t marker;
	bool commit;
};

/**
 * struct inquiry - the state for one log
 * @plan: gets the markers
 * @flaw: the first of its flaws that the second reading has not passed
 * @open: the open transactions
 * @open_count: number of @open
 * @doubts: in the order of their gaps
 * @count: number of @doubts
 * @witness: the log's other files
 */
struct inquiry {
	struct kb_log_plan *plan;
	size_t flaw;
	struct txn *open;
	size_t open_count;
	struct doubt *doubts;
	size_t count;
	struct kb_witness witness;
};

enum outcome { GOES_ON, COMMITTED, ABORTED, UNKNOWN };

/* ---- read the log ---- */

static void pass_gaps(struct inquiry *q, int64_t offset)
{
	const struct kb_scan *scan = &q->plan->found.scan;
	const struct kb_flaw *gap;
	size_t i;

	while (q->flaw < scan->count && scan->flaws[q->flaw].end <= offset) {
		gap = &scan->flaws[q->flaw++];
		if (gap->kind != KB_FLAW_LOST || kb_witness_only_data(&q->witness, gap))
			continue;
		for (i = q->count; i-- && q->doubts[i].next_gap == INT64_MAX;)
			q->doubts[i].next_gap = gap->first;
		for (i = 0; i < q->open_count; i++)
			*kb_push(q->doubts, q->count) = (struct doubt){
				q->open[i], *gap, .next_gap = INT64_MAX, .marker = INT64_MAX,
			};
	}
}

static void note_sequel(struct doubt *d, const struct kb_seg *seg)
{
	const struct kbr_batch *batch = &seg->batch, *last = &d->txn.batch;
	int64_t sequence = 1LL + last->base_sequence + last->last_offset_delta;
	struct kbr_txn_marker marker;

	if (batch->attributes & KBR_BATCH_CONTROL) {
		d->marker = batch->base_offset;
		d->commit = kbr_txn_marker_parse(batch, seg->data, &marker) > 0 && marker.commit;
	} else if (!d->writes) {
		d->spans = batch->producer_epoch == last->producer_epoch &&
			   kbr_batch_last_offset(last) + 1 == d->gap.first &&
			   batch->base_offset == d->gap.end &&
			   batch->base_sequence - sequence == d->gap.end - d->gap.first;
	}
	d->writes = true;
}

static void take_batch(struct kb_scan *scan, const struct kb_seg *seg)
{
	const struct kbr_batch *batch = &seg->batch;
	struct inquiry *q = scan->arg;
	size_t i;

	if (!(batch->attributes & KBR_BATCH_TRANSACTIONAL))
		return;
	pass_gaps(q, batch->base_offset);
	for (i = 0; i < q->count; i++)
		if (q->doubts[i].txn.batch.producer_id == batch->producer_id &&
		    q->doubts[i].marker == INT64_MAX)
			note_sequel(&q->doubts[i], seg);
	i = 0;
	while (i < q->open_count && q->open[i].batch.producer_id != batch->producer_id)
		i++;
	if (batch->attributes & KBR_BATCH_CONTROL) {
		if (i < q->open_count)
			q->open[i] = q->open[--q->open_count];
	} else if (batch->records_count) {
		if (i == q->open_count)
			kb_push(q->open, q->open_count)->first = batch->base_offset;
		q->open[i] = (struct txn){ q->open[i].first, *batch, scan->base, seg->pos };
	}
}

/* ---- decide ---- */

static bool aborts_next(const struct doubt *d)
{
	return d->marker < d->next_gap && !d->commit;
}

static enum outcome judge(const struct inquiry *q, const struct doubt *d)
{
	int64_t producer = d->txn.batch.producer_id, last = d->txn.batch.base_offset, open, ended;
	const struct kb_aborted *aborted = kb_witness_next_abort(&q->witness, producer, last);

	if (aborted && aborted->first <= last)
		return aborted->last < d->gap.end ? ABORTED : GOES_ON;
	ended = kb_witness_snapshot(&q->witness, d->gap.end, producer, &open);
	if (open <= last || d->spans)
		return GOES_ON;
	if (!kb_witness_knows_aborts(&q->witness, &d->gap))
		return d->writes ? UNKNOWN : GOES_ON;
	/* It was not aborted in the gap. So it was committed, if it has ended and nowhere else. */
	if (aborted && aborted->first < ended)
		ended = aborted->first;
	if (ended < INT64_MAX && ended <= d->marker && ended <= d->next_gap)
		return COMMITTED;
	return aborts_next(d) ? UNKNOWN : GOES_ON;
}

/* The gap has no offset left, so the marker takes the place of the transaction's last batch. */
static void give_up_batch(struct kb_scan *scan, const struct txn *txn)
{
	struct kb_flaw lost = {
		.kind = KB_FLAW_LOST, .segment = txn->segment, .pos = txn->pos,
		.len = txn->batch.size, .first = txn->batch.base_offset,
		.end = kbr_batch_last_offset(&txn->batch) + 1, .epoch = txn->batch.leader_epoch,
		.time = txn->batch.max_timestamp,
	};
	struct kb_flaw *at = scan->flaws;
	size_t later;

	while (at->end <= lost.first)
		at++;
	if (txn->pos < 0) {
		at->kind = KB_FLAW_LOST;
		return;
	}
	if (at > scan->flaws && at[-1].kind == KB_FLAW_HEADER && at[-1].segment == txn->segment &&
	    at[-1].pos == txn->pos) {
		free(at[-1].why);
		free(at[-1].data);
		at[-1] = lost;
		return;
	}
	later = scan->count - (at - scan->flaws);
	at = kb_push(scan->flaws, scan->count) - later;
	memmove(at + 1, at, later * sizeof(*at));
	*at = lost;
}

static void settle(struct kb_repair *r, struct inquiry *q, const struct doubt *d)
{
	const struct kbr_batch *last = &d->txn.batch;
	int64_t offset = d->gap.first, first = d->txn.first;
	struct kb_log_plan *plan = q->plan;
	enum outcome outcome = judge(q, d);
	const struct kb_ending *other;
	size_t i;

	for (i = 0; i < plan->endings_count; i++) {
		other = &plan->endings[i];
		offset += other->offset == offset;
		if (other->marker.producer_id == last->producer_id && other->offset >= first)
			first = other->offset + 1;
	}
	if (outcome == GOES_ON || first > last->base_offset)
		return;
	kb_repair_will(r, kb_log_name(plan->log),
		       "%s the records of producer %lld from offset %" PRId64 " to %lld, %s",
		       outcome == COMMITTED ? "commit" : "abort", (long long)last->producer_id,
		       first, (long long)kbr_batch_last_offset(last),
		       outcome == UNKNOWN ? "whose outcome is unknown" : "as the lost marker did");
	if (outcome == UNKNOWN && aborts_next(d))
		return;
	if (offset == d->gap.end) {
		give_up_batch(&plan->found.scan, &d->txn);
		plan->found.records -= last->records_count;
		offset = last->base_offset;
	}
	*kb_push(plan->endings, plan->endings_count) = (struct kb_ending){
		offset, { last->producer_id, last->producer_epoch, .commit = outcome == COMMITTED },
	};
}

static int by_offset(const void *left, const void *right)
{
	const struct kb_ending *a = left, *b = right;

	return (a->offset > b->offset) - (a->offset < b->offset);
}

/** kb_plan_endings() - fill @plan->endings */
int kb_plan_endings(struct kb_repair *r, struct kb_log_plan *plan)
{
	struct inquiry q = { .plan = plan };
	struct kb_scan scan = { .log = plan->log, .batch = take_batch, .arg = &q };
	size_t i;
	int ret;

	kb_witness_open(&q.witness, &plan->found.scan);
	ret = kb_scan_open(&scan) ?: kb_scan_run(&scan);
	pass_gaps(&q, INT64_MAX);
	for (i = 0; i < q.count && ret == KB_OK; i++)
		settle(r, &q, &q.doubts[i]);
	if (plan->endings_count)
		qsort(plan->endings, plan->endings_count, sizeof(*plan->endings), by_offset);
	kb_scan_release(&scan);
	kb_witness_release(&q.witness);
	free(q.doubts);
	free(q.open);
	return ret;
}
