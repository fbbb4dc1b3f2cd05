// SPDX-License-Identifier: GPL-2.0-only
/*
 * Topics of a simulated cluster that are deleted and brought back, and the writers of devices whose
 * brokers forward their batches meanwhile; see sim.h. The streams are real. The simulation carries
 * their batches, one at a time to each leader, as the fetcher and forward_local.c do.
 */
#include "broker/partition_write.h"
#include "remote/forward_internal.h"
#include "tests/sim/sim_txn.h"

/* One event of so many brings a topic back; of so many, if a commit is under way */
#define SIM_UNDELETES		60
#define SIM_UNDELETES_IN_COMMIT	12
/* One of so many has a write to a device */
#define SIM_DEVICE_WRITES	8
/* One answer of so many is lost; one wait of so many ends without an answer */
#define SIM_ANSWERS_LOST	10
#define SIM_WAITS_LOST		30

/* ---- writers ---- */

static struct kbr_forward_stream *sim_stream(const struct sim_node *node, unsigned int p)
{
	return node->replica[p].part->replicas->forward;
}

/* In the place of kbr_forward_local_work(), which would run beside the simulation */
static void sim_forward_rest(struct work_struct *work)
{
}

static void sim_forward_write(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_produce produce = { .buf = s->buf, .acks = KBR_ACKS_ALL, .nowait = true };
	struct sim_forwarder *fwd = &s->forwarder[i];
	struct sim_replica *rep = &s->node[i].replica[p];
	struct sim_forwarded *write = &fwd->write[fwd->writes];
	struct kbr_forward_stream *stream;
	int err;

	if (fwd->writes == SIM_FORWARDED_MAX || s->values > SIM_VALUES_MAX - 8 ||
	    rep->part->replicas->state.leader == (s32)i + 1)
		return;
	*write = (struct sim_forwarded) { .part = p, .nth = rep->nth, .first = s->values + 1 };
	produce.len = sim_make_batch(s, sim_home(rep->nth, p), s->buf, SIM_BUF, 1 + !sim_below(s, 4));
	err = kbr_forward_submit(rep->part, &produce, false, NULL, &write->forwarded);
	sim_trace(s, "forward", sim_at(i, p), err, write->first);
	if (!sim_expect(s, !err, "a broker forwards nothing", sim_at(i, p), err, 0))
		return;
	fwd->writes++;
	stream = sim_stream(&s->node[i], p);
	stream->local.work.func = sim_forward_rest;
	if (s->bug == SIM_BUG_PRODUCER && stream->producer_id < 0 && fwd->producer_id)
		stream->producer_id = fwd->producer_id;
}

/* What was acknowledged to the writers at node @i is promised. */
static void sim_forward_poll(struct sim *s, unsigned int i)
{
	struct sim_forwarder *fwd = &s->forwarder[i];
	struct sim_forwarded *write;
	unsigned int n = 0;
	u32 at;
	int fate;

	while (n < fwd->writes) {
		write = &fwd->write[n];
		fate = kbr_forwarded_fate(write->forwarded);
		if (!fate) {
			n++;
			continue;
		}
		sim_trace(s, "forwarded", sim_at(i, write->part), fate, write->forwarded->base_offset);
		for (at = 0; fate > 0 && write->nth == s->part[write->part].nth &&
		     at < write->forwarded->records; at++) {
			s->part[write->part].promised[write->first + at] = write->forwarded->base_offset + at + 1;
			s->acks++;
		}
		kbr_forwarded_put(write->forwarded);
		*write = fwd->write[--fwd->writes];
	}
}

/* ---- their batches ---- */

/* Node @to is sent @sent. 0: it has the batch, and @way waits for the commit; else its error */
static int sim_forward_append(struct sim *s, unsigned int to, const struct kbr_forward_sent *sent,
			      struct sim_way *way)
{
	struct kbr_produce produce = { .buf = s->buf, .len = sent->size, .acks = KBR_ACKS_ALL, .nowait = true };
	struct sim_node *node = &s->node[to];
	struct sim_replica *rep;
	unsigned int p = 0;
	int err;

	while (p < SIM_PARTS && memcmp(node->replica[p].topic->id, sent->topic->id, sizeof(sent->topic->id)))
		p++;
	if (p == SIM_PARTS)
		return -ENOENT;
	rep = &node->replica[p];
	if (sim_opened(node, p) && kbr_log_end(&rep->part->log) > SIM_RECORDS_MAX - 8)
		return -ENOSPC;
	memcpy(s->buf, sent->header, sizeof(sent->header));
	memcpy(s->buf + sizeof(sent->header), sent->records, sent->size - sizeof(sent->header));
	err = kbr_partition_produce(rep->part, &produce);
	sim_trace(s, "append forwarded", sim_at(to, p), err, err ? 0 : produce.base_offset);
	way->sent = sim_wait_for(s, to, p, &produce);
	return err;
}

/* The next batch of node @i for node @to sets out. 0 it waits for its commit, or there is none; else an error */
static int sim_forward_send(struct sim *s, unsigned int i, unsigned int to, struct sim_way *way)
{
	struct sim_node *node = &s->node[i];
	struct kbr_forward_sent *sent;
	unsigned int p;

	/* Skip the pauses, so that more batches are sent. */
	for (p = 0; p < SIM_PARTS; p++)
		if (sim_stream(node, p))
			kbr_backoff_reset(&sim_stream(node, p)->backoff);
	sent = kbr_forward_next(node->broker, &way->route);
	if (!sent)
		return 0;
	s->forwarder[i].producer_id = sent->batch->stream->producer_id;
	return !s->node[to].up || s->cut[i][to] ? -ENOTCONN : sim_forward_append(s, to, sent, way);
}

static void sim_forward_step(struct sim *s, unsigned int i, unsigned int to)
{
	struct sim_way *way = &s->forwarder[i].way[to];
	struct kbr_broker *broker = s->node[i].broker;
	int fate;

	fate = way->route.requests ? sim_fate(s, &way->sent) : sim_forward_send(s, i, to, way);
	if (!way->route.requests)
		return;
	if (fate == -ENOTCONN || !sim_below(s, fate ? SIM_ANSWERS_LOST : SIM_WAITS_LOST))
		kbr_forward_lost(broker, &way->route);
	else if (fate)
		kbr_forward_answer(broker, &way->route, min(fate, 0), way->sent.base, -1);
}

void sim_forward_start(struct sim *s, unsigned int i)
{
	unsigned int to;

	s->forwarder[i] = (struct sim_forwarder) {};
	for (to = 0; to < SIM_NODES; to++)
		kbr_forward_route_init(&s->forwarder[i].way[to].route, to + 1);
}

void sim_forward_leave(struct sim *s, unsigned int i)
{
	struct sim_forwarder *fwd = &s->forwarder[i];
	unsigned int to;

	for (to = 0; to < SIM_NODES; to++)
		if (fwd->way[to].route.requests)
			kbr_forward_lost(s->node[i].broker, &fwd->way[to].route);
	while (fwd->writes)
		kbr_forwarded_put(fwd->write[--fwd->writes].forwarded);
}

/* ---- topics ---- */

/* A producer that waits at node @i for partition @p gets no answer. */
static void sim_undelete_hang_up(struct sim_pending *pending, unsigned int i, unsigned int p)
{
	if (pending->at == i && pending->part == p)
		pending->nth = 0;
}

void sim_undelete_tell(struct sim *s, unsigned int i, unsigned int p, const struct sim_state *state)
{
	struct sim_replica *rep = &s->node[i].replica[p], before = *rep;
	unsigned int n;

	/* A broker that was away, or never had the topic, hears of neither event. */
	if (sim_deletes(rep, state, p)) {
		sim_node_renew(s, i, p, before.nth, state->part[p].min_isr);
		rep->lost = before.lost;
		rep->gap = before.gap;
		for (n = 0; n < s->waiting; n++)
			sim_undelete_hang_up(&s->pending[n], i, p);
		sim_undelete_hang_up(&s->part[p].persistent.sent, i, p);
		for (n = 0; n < SIM_NODES; n++)
			sim_undelete_hang_up(&s->forwarder[n].way[i].sent, i, p);
	}
	rep->returns = state->returns[p];
}

/* As apply.c, of a topic that all brokers have kept */
static void sim_undelete(struct sim *s, unsigned int p)
{
	struct kbd_partition *part = &s->part[p].decided;
	enum kbd_refusal ret;
	unsigned int i;

	if (s->stalled || part->target.count)
		return;
	for (i = 0; i < SIM_NODES; i++)
		if (s->node[i].lost || s->node[i].replica[p].lost)
			return;
	ret = kbd_partition_restore(part, &s->brokers, part->leader_epoch + 1);
	sim_expect(s, ret == KBD_OK, "a topic does not come back", p, ret, 0);
	sim_trace(s, "undelete all", p, ++s->part[p].returns, part->leader);
	sim_decide(s);
}

void sim_undelete_event(struct sim *s)
{
	unsigned int i, to;

	if (!s->habits.undeletes)
		return;
	if (!sim_below(s, s->txns && sim_coord_commits(s) ? SIM_UNDELETES_IN_COMMIT : SIM_UNDELETES))
		sim_undelete(s, sim_below(s, SIM_PARTS));
	i = sim_below(s, SIM_NODES);
	if (s->node[i].up && !sim_below(s, SIM_DEVICE_WRITES))
		sim_forward_write(s, i, sim_below(s, SIM_PARTS));
	for (i = 0; i < SIM_NODES; i++) {
		if (!s->node[i].up || sim_below(s, 2))
			continue;
		for (to = 0; to < SIM_NODES; to++)
			sim_forward_step(s, i, to);
		sim_forward_poll(s, i);
	}
}
