// SPDX-License-Identifier: GPL-2.0-only
/*
 * The transactional producers of a simulated cluster; see sim_txn.h. They repeat a request until
 * they have its answer. Sometimes one sleeps beyond its time-out, or is killed and starts again
 * while its last request is still on its way.
 *
 * In the old protocol a late request could become a part of the producer's next transaction. So
 * only with transaction.version 2 does a request arrive after its repetition, and a producer
 * abort while a batch is under way.
 */
#include "base/error.h"
#include "codec/kafka_error.h"
#include "tests/sim/sim_txn.h"

/* Batches of a transaction, at most */
#define SIM_WRITER_BATCHES	3
/* Room that is left in the logs for markers and for open transactions, records */
#define SIM_WRITER_ROOM		128
/* At one step of so many it is killed, falls asleep, or gives its transaction up */
#define SIM_WRITER_TROUBLE	100

/* Versions of the old protocol and of transaction.version 2 */
#define SIM_INIT_VERSION	4
#define SIM_ADD_VERSION		3
#define SIM_PRODUCE_VERSION(w)	((w)->v2 ? 12 : 11)
#define SIM_END_VERSION(w)	((w)->v2 ? 5 : 4)

void sim_writers_begin(struct sim *s)
{
	struct sim_writer *w;
	unsigned int n;

	for (n = 0; n < SIM_WRITERS; n++) {
		w = &s->txns->writer[n];
		snprintf(w->id, sizeof(w->id), "id%u", n);
		w->v2 = sim_below(s, 2);
	}
}

static unsigned int sim_writer_number(const struct sim *s, const struct sim_writer *w)
{
	return w - s->txns->writer;
}

/* ---- what comes next ---- */

/* It is killed, or was fenced, and starts again. */
static void sim_writer_restart(struct sim *s, struct sim_writer *w)
{
	sim_trace(s, "producer starts", sim_writer_number(s, w), w->step, 0);
	if (w->call)
		sim_call_forget(s, w->call);
	w->call = NULL;
	if (w->txn && !w->txn->asked)
		w->txn->aborted = true;
	w->txn = NULL;
	w->step = SIM_WRITER_INIT;
}

static void sim_writer_end(struct sim_writer *w, bool commit)
{
	w->commit = commit;
	w->step = SIM_WRITER_END;
}

static void sim_writer_make_batch(struct sim *s, struct sim_writer *w)
{
	struct kbr_batch batch;
	unsigned int n;

	w->nth = s->part[w->part].nth;
	w->count = 1 + sim_below(s, SIM_BATCH_RECORDS);
	w->first = s->values + 1;
	w->len = sim_make_batch(s, sim_home(w->nth, w->part), w->batch, sizeof(w->batch), w->count);
	for (n = 0; n < w->count; n++)
		s->txns->of[w->first + n] = w->txn;
	KUNIT_ASSERT_EQ(s->test, kbr_batch_decode(&batch, w->batch, w->len), 0);
	batch.attributes |= KBR_BATCH_TRANSACTIONAL;
	batch.producer_id = w->producer_id;
	batch.producer_epoch = w->epoch;
	batch.base_sequence = w->sequence[w->part];
	kbr_batch_encode_header(&batch, w->batch);
	kbr_batch_seal(w->batch, w->len);
}

/* The next batch goes to the other partition; after the last one the transaction ends. */
static void sim_writer_go_on(struct sim *s, struct sim_writer *w)
{
	if (!w->left || s->values > SIM_VALUES_MAX - 8)
		return sim_writer_end(w, w->owes || sim_below(s, 4));
	w->left--;
	w->part = (w->part + 1) % SIM_PARTS;
	sim_writer_make_batch(s, w);
	w->step = w->v2 || w->added[w->part] ? SIM_WRITER_PRODUCE : SIM_WRITER_ADD;
}

static bool sim_writer_has_room(const struct sim *s)
{
	unsigned int i, p;

	for (i = 0; i < SIM_NODES; i++)
		for (p = 0; p < SIM_PARTS; p++)
			if (sim_opened(&s->node[i], p) &&
			    kbr_log_end(&s->node[i].replica[p].part->log) > SIM_RECORDS_MAX - SIM_WRITER_ROOM)
				return false;
	return s->txns->begun < SIM_TXNS_MAX && s->values < SIM_VALUES_MAX - SIM_WRITER_ROOM;
}

static void sim_writer_begin(struct sim *s, struct sim_writer *w)
{
	if (!sim_writer_has_room(s)) {
		w->owes = false;
		return;
	}
	w->txn = &s->txns->txn[s->txns->begun++];
	w->txn->writer = sim_writer_number(s, w);
	w->left = 1 + sim_below(s, SIM_WRITER_BATCHES);
	memset(w->added, 0, sizeof(w->added));
	sim_trace(s, "begin", w->txn->writer, w->txn - s->txns->txn, w->left);
	sim_writer_go_on(s, w);
}

void sim_writer_commit_one(struct sim *s)
{
	s->txns->writer[sim_below(s, SIM_WRITERS)].owes = true;
}

/* ---- answers ---- */

/* The answer up to and with its error code */
static s16 sim_writer_get_code(const struct sim_writer *w, struct kbr_wire_reader *r)
{
	if (w->step != SIM_WRITER_PRODUCE)
		kbr_get_s32(r);		/* throttle_time_ms */
	if (w->step == SIM_WRITER_PRODUCE || w->step == SIM_WRITER_ADD) {
		kbr_get_count(r);
		kbr_get_string(r);
		kbr_get_count(r);
		kbr_get_s32(r);
	}
	return kbr_get_s16(r);
}

static void sim_writer_get_producer(struct sim_writer *w, struct kbr_wire_reader *r)
{
	w->producer_id = kbr_get_s64(r);
	w->epoch = kbr_get_s16(r);
	memset(w->sequence, 0, sizeof(w->sequence));
}

static void sim_writer_acked(struct sim *s, struct sim_writer *w, s64 offset)
{
	struct sim_part *part = &s->part[w->part];
	unsigned int n;

	sim_trace(s, "promised", sim_at(sim_writer_number(s, w), w->part), offset, w->first);
	for (n = 0; n < w->count && w->nth == part->nth; n++) {
		part->promised[w->first + n] = offset + n + 1;
		sim_reader_expect(s, w->part, offset + n, w->first + n);
	}
	s->acks += w->count;
	w->sequence[w->part] += w->count;
	sim_writer_go_on(s, w);
}

static void sim_writer_ended(struct sim *s, struct sim_writer *w)
{
	sim_trace(s, "ended", w->txn->writer, w->txn - s->txns->txn, w->commit);
	w->txn->committed = w->commit;
	w->txn->aborted = !w->commit;
	sim_reader_judge(s, w->txn);
	w->owes &= !w->commit;
	w->txn = NULL;
	w->step = SIM_WRITER_IDLE;
}

static void sim_writer_succeeded(struct sim *s, struct sim_writer *w, struct kbr_wire_reader *r)
{
	switch (w->step) {
	case SIM_WRITER_INIT:
		sim_writer_get_producer(w, r);
		w->step = SIM_WRITER_IDLE;
		break;
	case SIM_WRITER_ADD:
		w->added[w->part] = true;
		w->step = SIM_WRITER_PRODUCE;
		break;
	case SIM_WRITER_PRODUCE:
		sim_writer_acked(s, w, kbr_get_s64(r));
		break;
	default:
		if (w->v2)
			sim_writer_get_producer(w, r);
		sim_writer_ended(s, w);
		break;
	}
}

/* Do Kafka's clients repeat a request that is answered with @code? */
static bool sim_writer_retries(s16 code)
{
	return code == KBR_KAFKA_UNKNOWN_TOPIC || code == KBR_KAFKA_TIMED_OUT ||
	       code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
	       code == KBR_KAFKA_COORDINATOR_NOT_AVAILABLE || code == KBR_KAFKA_NOT_COORDINATOR ||
	       code == KBR_KAFKA_CONCURRENT_TRANSACTIONS || code == kbr_error_to_kafka(-EREMOTE) ||
	       code == kbr_error_to_kafka(-ENOLINK) || code == kbr_error_to_kafka(-EIO);
}

/* Does @code say that the transaction cannot go on? */
static bool sim_writer_is_refused(s16 code)
{
	return code == KBR_KAFKA_PRODUCER_FENCED || code == KBR_KAFKA_INVALID_PRODUCER_EPOCH ||
	       code == KBR_KAFKA_INVALID_TXN_STATE || code == KBR_KAFKA_INVALID_PRODUCER_ID_MAPPING ||
	       code == KBR_KAFKA_TRANSACTION_ABORTABLE || code == kbr_error_to_kafka(-EILSEQ);
}

static void sim_writer_answered(struct sim *s, void *owner, struct kbr_wire_reader *r)
{
	struct sim_writer *w = owner;
	s16 code = r ? sim_writer_get_code(w, r) : KBR_KAFKA_TIMED_OUT;

	w->call = NULL;
	sim_trace(s, "producer hears", sim_writer_number(s, w), w->step, code);
	if (!code)
		return sim_writer_succeeded(s, w, r);
	if (sim_writer_retries(code))
		return;
	sim_expect(s, sim_writer_is_refused(code), "a producer gets an error that clients do not expect",
		   sim_writer_number(s, w), w->step, code);
	if (w->v2 && w->step == SIM_WRITER_PRODUCE)
		sim_writer_end(w, false);
	else
		sim_writer_restart(s, w);
}

/* ---- requests ---- */

/* A request to a broker that thinks that it leads @p, as a rule; NULL: there is none */
static struct kbr_wire_writer *sim_writer_call(struct sim *s, struct sim_writer *w, unsigned int p,
					       s16 key, s16 version)
{
	unsigned int i = sim_below(s, SIM_NODES), n = s->calm || sim_below(s, 8) ? SIM_NODES : 0;

	while (n-- && !sim_leads(&s->node[i], p))
		i = (i + 1) % SIM_NODES;
	w->call = s->node[i].up ? sim_call_new(s, SIM_NODES, i, key, version) : NULL;
	if (!w->call)
		return NULL;
	w->call->end = sim_writer_answered;
	w->call->owner = w;
	w->call->lingers = w->v2 || key == KBR_API_INIT_PRODUCER_ID;
	kbr_put_string(&w->call->tr->body, w->id);
	return &w->call->tr->body;
}

static void sim_writer_send_init(struct sim *s, struct sim_writer *w)
{
	struct kbr_wire_writer *body;

	body = sim_writer_call(s, w, SIM_TXN_LOG, KBR_API_INIT_PRODUCER_ID, SIM_INIT_VERSION);
	if (!body)
		return;
	kbr_put_s32(body, 1000 + sim_below(s, 5000));	/* transaction.timeout.ms */
	kbr_put_s64(body, -1);
	kbr_put_s16(body, -1);
	kbr_put_tags(body);
}

static void sim_writer_put_partition(const struct sim *s, const struct sim_writer *w,
				     struct kbr_wire_writer *body)
{
	kbr_put_count(body, 1);
	kbr_put_string(body, s->node[w->call->to].replica[w->part].topic->name);
	kbr_put_count(body, 1);
	kbr_put_s32(body, 0);
}

static void sim_writer_send_add(struct sim *s, struct sim_writer *w)
{
	struct kbr_wire_writer *body;

	body = sim_writer_call(s, w, SIM_TXN_LOG, KBR_API_ADD_PARTITIONS_TO_TXN, SIM_ADD_VERSION);
	if (!body)
		return;
	kbr_put_s64(body, w->producer_id);
	kbr_put_s16(body, w->epoch);
	sim_writer_put_partition(s, w, body);
	kbr_put_tags(body);
	kbr_put_tags(body);
}

static void sim_writer_send_batch(struct sim *s, struct sim_writer *w)
{
	struct kbr_wire_writer *body;

	/* The topic that it wrote to is deleted. */
	if (w->nth != s->part[w->part].nth)
		return sim_writer_restart(s, w);
	body = sim_writer_call(s, w, w->part, KBR_API_PRODUCE, SIM_PRODUCE_VERSION(w));
	if (!body)
		return;
	w->call->part = w->part;
	w->call->nth = w->nth;
	kbr_put_s16(body, KBR_ACKS_ALL);
	/* in real time, which must never run out */
	kbr_put_s32(body, S32_MAX);
	sim_writer_put_partition(s, w, body);
	kbr_put_bytes(body, w->batch, w->len);
	kbr_put_tags(body);
	kbr_put_tags(body);
	kbr_put_tags(body);
}

static void sim_writer_send_end(struct sim *s, struct sim_writer *w)
{
	struct kbr_wire_writer *body;

	body = sim_writer_call(s, w, SIM_TXN_LOG, KBR_API_END_TXN, SIM_END_VERSION(w));
	if (!body)
		return;
	w->txn->asked = w->commit;
	kbr_put_s64(body, w->producer_id);
	kbr_put_s16(body, w->epoch);
	kbr_put_bool(body, w->commit);
	kbr_put_tags(body);
}

static void sim_writer_trouble(struct sim *s, struct sim_writer *w)
{
	if (sim_below(s, 2) && w->v2 && w->step == SIM_WRITER_PRODUCE) {
		if (w->call)
			sim_call_forget(s, w->call);
		w->call = NULL;
		sim_writer_end(w, false);
	} else if (sim_below(s, 3)) {
		sim_writer_restart(s, w);
	} else {
		w->asleep = s->now + sim_below(s, 6000);
	}
}

void sim_writer_step(struct sim *s, struct sim_writer *w)
{
	if (!s->calm && s->now < w->asleep)
		return;
	if (!s->calm && !sim_below(s, SIM_WRITER_TROUBLE))
		return sim_writer_trouble(s, w);
	if (w->step == SIM_WRITER_IDLE && (!s->calm || w->owes))
		sim_writer_begin(s, w);
	if (w->call)
		return;
	switch (w->step) {
	case SIM_WRITER_INIT:
		return sim_writer_send_init(s, w);
	case SIM_WRITER_ADD:
		return sim_writer_send_add(s, w);
	case SIM_WRITER_PRODUCE:
		return sim_writer_send_batch(s, w);
	case SIM_WRITER_END:
		return sim_writer_send_end(s, w);
	case SIM_WRITER_IDLE:
		break;
	}
}
