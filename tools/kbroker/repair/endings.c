// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Ends the transactions whose markers may have been in a gap. Otherwise the producer's next marker
 * would decide for them, too. The outcome comes from the log's other files (witness.h), or from the
 * coordinator's log (decisions.h). In doubt they are aborted, so that no aborted record is read.
 */
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>

#include "log/array.h"
#include "repair/decisions.h"
#include "repair/repair.h"
#include "repair/witness.h"

/**
 * struct txn - an open transaction
 * @first: its first offset
 * @batch: its last batch so far
 * @segment: the segment of that batch
 * @pos: its position; -1: it comes from the journal
 * @key: identifies it to the coordinator
 */
struct txn {
	int64_t first;
	struct kbr_batch batch;
	int64_t segment;
	off_t pos;
	struct kb_txn_key key;
};

/** struct marked - the last marker of a producer; @time is -1 if a repair has written it */
struct marked {
	int64_t producer;
	int64_t offset;
	int64_t time;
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
 * @direct: no marker that a later gap needs can come before that one
 * @outcome: the verdict
 */
struct doubt {
	struct txn txn;
	struct kb_flaw gap;
	int64_t next_gap;
	bool writes;
	bool spans;
	int64_t marker;
	bool commit;
	bool direct;
	enum kb_outcome outcome;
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
 * @decisions: the coordinator's records
 * @marked: each producer's struct marked, for tsearch(3)
 * @solid: no record is missing from this offset on
 * @next: the offset behind the last batch
 */
struct inquiry {
	struct kb_log_plan *plan;
	size_t flaw;
	struct txn *open;
	size_t open_count;
	struct doubt *doubts;
	size_t count;
	struct kb_witness witness;
	struct kb_decisions decisions;
	void *marked;
	int64_t solid;
	int64_t next;
};

/* ---- read the log ---- */

static void pass_gap(struct inquiry *q, const struct kb_flaw *gap)
{
	size_t i;

	for (i = q->count; i-- && q->doubts[i].next_gap == INT64_MAX;)
		q->doubts[i].next_gap = gap->first;
	for (i = 0; i < q->open_count; i++)
		*kb_push(q->doubts, q->count) = (struct doubt){
			q->open[i], *gap, .next_gap = INT64_MAX, .marker = INT64_MAX,
		};
}

static void pass_gaps(struct inquiry *q, int64_t offset)
{
	const struct kb_scan *scan = &q->plan->found.scan;
	const struct kb_flaw *gap;

	while (q->flaw < scan->count && scan->flaws[q->flaw].end <= offset) {
		gap = &scan->flaws[q->flaw++];
		if (gap->kind == KB_FLAW_LOST && !kb_witness_only_data(&q->witness, gap))
			pass_gap(q, gap);
	}
}

static int by_producer(const void *left, const void *right)
{
	const struct marked *a = left, *b = right;

	return (a->producer > b->producer) - (a->producer < b->producer);
}

static struct marked *last_marker(struct inquiry *q, int64_t producer)
{
	struct marked key = { producer, -1, -1 }, **found = tfind(&key, &q->marked, by_producer);

	if (!found)
		found = tsearch(memcpy(kb_alloc(sizeof(key)), &key, sizeof(key)), &q->marked,
				by_producer);
	if (!found)
		abort();
	return *found;
}

static void note_sequel(struct doubt *d, const struct kb_seg *seg)
{
	const struct kbr_batch *batch = &seg->batch, *last = &d->txn.batch;
	int64_t sequence = 1LL + last->base_sequence + last->last_offset_delta;
	struct kbr_txn_marker marker;

	if (batch->attributes & KBR_BATCH_CONTROL) {
		d->marker = batch->base_offset;
		d->direct = !d->writes || d->next_gap == INT64_MAX;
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
	struct marked *marked;
	size_t i;

	if (batch->base_offset != q->next)
		q->solid = batch->base_offset;
	q->next = kbr_batch_last_offset(batch) + 1;
	if (batch->records_count <= batch->last_offset_delta)
		q->solid = q->next;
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
	marked = last_marker(q, batch->producer_id);
	if (batch->attributes & KBR_BATCH_CONTROL) {
		marked->offset = batch->base_offset;
		marked->time = batch->max_timestamp;
		if (i < q->open_count)
			q->open[i] = q->open[--q->open_count];
	} else if (batch->records_count) {
		if (i == q->open_count)
			kb_push(q->open, q->open_count)->first = batch->base_offset;
		q->open[i] = (struct txn){ q->open[i].first, *batch, scan->base, seg->pos };
		q->open[i].key = (struct kb_txn_key){
			batch->producer_id, batch->producer_epoch, marked->time,
			q->solid <= marked->offset + 1 && (marked->offset < 0 || marked->time >= 0),
		};
	}
}

/* ---- decide ---- */

static bool aborts_next(const struct doubt *d)
{
	return d->marker < d->next_gap && !d->commit;
}

static enum kb_outcome ask_files(const struct inquiry *q, const struct doubt *d)
{
	int64_t producer = d->txn.batch.producer_id, last = d->txn.batch.base_offset, open, ended;
	const struct kb_aborted *aborted = kb_witness_next_abort(&q->witness, producer, last);

	if (aborted && aborted->first <= last)
		return aborted->last < d->gap.end ? KB_TXN_ABORTED : KB_TXN_GOES_ON;
	ended = kb_witness_snapshot(&q->witness, d->gap.end, producer, &open);
	if (open <= last || d->spans)
		return KB_TXN_GOES_ON;
	if (!kb_witness_knows_aborts(&q->witness, &d->gap))
		return KB_TXN_UNKNOWN;
	/* It was not aborted in the gap. So it was committed, if it has ended and nowhere else. */
	if (aborted && aborted->first < ended)
		ended = aborted->first;
	if (ended < INT64_MAX && ended <= d->marker && ended <= d->next_gap)
		return KB_TXN_COMMITTED;
	return d->commit && d->direct ? KB_TXN_GOES_ON : KB_TXN_UNKNOWN;
}

static enum kb_outcome judge(const struct inquiry *q, const struct doubt *d)
{
	/* An empty gap is the log's unknown end, about which its files say nothing. */
	enum kb_outcome outcome = d->gap.first < d->gap.end ? ask_files(q, d) : KB_TXN_UNKNOWN;

	if (outcome != KB_TXN_UNKNOWN)
		return outcome;
	outcome = kb_decisions_find(&q->decisions, &d->txn.key);
	if (d->direct && outcome == (d->commit ? KB_TXN_COMMITTED : KB_TXN_ABORTED))
		return KB_TXN_GOES_ON;
	return outcome;
}

/* May a later marker decide? It may if a coordinator can know more, or if no abort was lost. */
static bool can_wait(const struct inquiry *q, const struct doubt *d)
{
	const struct kb_log *log = q->plan->log;

	if (!d->writes && (log->replica || !log->assigned))
		return true;
	return d->gap.first < d->gap.end && !aborts_next(d) &&
	       kb_witness_knows_aborts(&q->witness, &d->gap);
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

/* A marker goes into the gap, or behind the log if its producer has written nothing since. */
static void add_marker(struct kb_log_plan *plan, const struct doubt *d)
{
	const struct kbr_batch *last = &d->txn.batch;
	struct kb_ending ending = { d->gap.first, { last->producer_id, last->producer_epoch } };
	char buf[KBR_TXN_MARKER_BYTES];
	struct kbr_batch batch;
	size_t i;

	ending.marker.commit = d->outcome == KB_TXN_COMMITTED;
	for (i = 0; i < plan->endings_count; i++)
		ending.offset += plan->endings[i].offset == ending.offset;
	if (ending.offset >= d->gap.end && !d->writes) {
		kbr_txn_marker_build(buf, &ending.marker, -1, &batch);
		kb_plan_append_batch(plan, buf, batch.size);
		ending.offset = plan->found.scan.next + plan->appended - 1;
	} else if (ending.offset >= d->gap.end) {
		give_up_batch(&plan->found.scan, &d->txn);
		plan->found.records -= last->records_count;
		ending.offset = last->base_offset;
	}
	*kb_push(plan->endings, plan->endings_count) = ending;
}

static void settle(struct kb_repair *r, struct inquiry *q, const struct doubt *d)
{
	int64_t producer = d->txn.batch.producer_id, last = kbr_batch_last_offset(&d->txn.batch);
	bool unknown = d->outcome == KB_TXN_UNKNOWN, waits = unknown && can_wait(q, d);
	struct kb_log_plan *plan = q->plan;
	int64_t first = d->txn.first;
	const struct kb_ending *other;
	size_t i;

	for (i = 0; i < plan->endings_count; i++) {
		other = &plan->endings[i];
		if (other->marker.producer_id == producer && other->offset >= first)
			first = other->offset + 1;
	}
	if (d->outcome == KB_TXN_GOES_ON || first > d->txn.batch.base_offset ||
	    (waits && !d->writes && d->next_gap < INT64_MAX))
		return;
	kb_repair_will(r, kb_log_name(plan->log),
		       "%s the records of producer %lld from offset %" PRId64 " to %" PRId64 ", %s",
		       waits ? "let the broker commit or abort" :
		       d->outcome == KB_TXN_COMMITTED ? "commit" : "abort", (long long)producer,
		       first, last,
		       unknown ? "whose outcome is unknown" : "as the lost marker did");
	if (unknown)
		*kb_push(plan->undecided, plan->undecided_count) =
			(struct kb_undecided){ producer, first, last };
	if (!waits && !(unknown && aborts_next(d)))
		add_marker(plan, d);
}

/* A gap's offsets go first to the markers that have no other place, and to known outcomes. */
static int by_need(const void *left, const void *right)
{
	const struct doubt *a = left, *b = right;

	return (a->gap.first > b->gap.first) - (a->gap.first < b->gap.first) ?:
	       b->writes - a->writes ?: (int)a->outcome - (int)b->outcome ?:
	       (a->txn.first > b->txn.first) - (a->txn.first < b->txn.first);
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
	int64_t end = plan->found.scan.next;
	size_t i;
	int ret;

	kb_witness_open(&q.witness, &plan->found.scan);
	ret = kb_scan_open(&scan) ?: kb_scan_run(&scan);
	pass_gaps(&q, INT64_MAX);
	if (scan.open_end)
		pass_gap(&q, &(struct kb_flaw){ .first = end, .end = end });
	if (q.count && ret == KB_OK) {
		ret = kb_decisions_read(&q.decisions, &r->inv, plan->log);
		for (i = 0; i < q.count; i++)
			q.doubts[i].outcome = judge(&q, &q.doubts[i]);
		qsort(q.doubts, q.count, sizeof(*q.doubts), by_need);
	}
	for (i = 0; i < q.count && ret == KB_OK; i++)
		settle(r, &q, &q.doubts[i]);
	if (plan->endings_count)
		qsort(plan->endings, plan->endings_count, sizeof(*plan->endings), by_offset);
	kb_scan_release(&scan);
	kb_witness_release(&q.witness);
	tdestroy(q.marked, free);
	free(q.decisions.states);
	free(q.doubts);
	free(q.open);
	return ret;
}
