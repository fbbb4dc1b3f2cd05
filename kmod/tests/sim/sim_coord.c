// SPDX-License-Identifier: GPL-2.0-only
/* Runs the coordinators of a simulated cluster, and carries their messages as links/txn.c does; see sim_txn.h. */
#include "base/clock.h"
#include "tests/sim/sim_txn.h"
#include "txn/txn_outbox.h"
#include "txn/txn_owed.h"

/* The id behind @txn, whose reference is dropped; NULL: the first one */
static struct kbr_txn *sim_coord_next(struct kbr_broker *broker, struct kbr_txn *txn)
{
	const struct kbr_str none = { .len = -1 };
	struct kbr_txn *next = kbr_txn_next(broker, txn ? &txn->id : &none);

	kbr_txn_put(txn);
	return next;
}

/* ---- messages ---- */

static void sim_outbox_end(struct sim *s, void *owner, struct kbr_wire_reader *answer)
{
	struct sim_outbox *outbox = owner;

	outbox->call = NULL;
	if (answer)
		sim_expect(s, !kbr_txn_outbox_answered(&outbox->sent, outbox->key, answer),
			   "a broker does not understand the answer to its messages", outbox->key, 0, 0);
	kbr_txn_outbox_lost(&outbox->sent);
}

static void sim_outbox_send(struct sim *s, unsigned int i, unsigned int to, struct sim_outbox *outbox)
{
	bool markers = outbox->key == KBR_API_WRITE_TXN_MARKERS;
	s16 version = markers ? KBR_TXN_MARKERS_VERSION : KBR_TXN_QUESTIONS_VERSION;
	struct kbr_broker *broker = s->node[i].broker;
	struct kbr_txn_msg *msg;
	struct sim_call *call;

	if (outbox->call || !kbr_txn_outbox_waits(broker, to + 1, outbox->key))
		return;
	if (!s->node[to].up) {
		/* It takes some time to find that out. */
		if (!sim_below(s, 8))
			kbr_txn_outbox_unreached(broker, to + 1, outbox->key);
		return;
	}
	call = sim_call_new(s, i, to, outbox->key, version);
	if (!call)
		return;
	kbr_txn_outbox_take(broker, to + 1, outbox->key, &call->tr->body, &outbox->sent);
	call->end = sim_outbox_end;
	call->owner = outbox;
	/* In the old protocol a late marker of the same coordinator may end the producer's next transaction. */
	call->lingers = true;
	list_for_each_entry(msg, &outbox->sent, node)
		call->lingers &= !markers || msg->marker.raised;
	outbox->call = call;
	sim_trace(s, "messages", i, to, outbox->key);
}

/* ---- life ---- */

void sim_coord_take_over(struct sim *s, unsigned int i, struct kbr_coord *coord)
{
	/* It leads nothing yet, so these works find nothing to load. */
	flush_work(&coord->load);
	flush_delayed_work(&coord->move);
	sim_expect(s, coord->state == KBR_COORD_READY, "a coordinator does not start", i, coord->state,
		   coord->err);
	coord->wq = s->wq;
}

void sim_coord_start(struct sim *s, unsigned int i)
{
	static const s16 keys[SIM_OUTBOXES] = { KBR_API_WRITE_TXN_MARKERS, KBR_API_ADD_PARTITIONS_TO_TXN };
	struct sim_outbox *outbox;
	unsigned int to, n;

	sim_coord_take_over(s, i, &s->node[i].broker->txns->coord);
	for (to = 0; to < SIM_NODES; to++)
		for (n = 0; n < SIM_OUTBOXES; n++) {
			outbox = &s->txns->node[i].outbox[to][n];
			outbox->key = keys[n];
			INIT_LIST_HEAD(&outbox->sent);
		}
}

void sim_coord_leave(struct sim *s, unsigned int i)
{
	struct sim_outbox *outbox;
	unsigned int to, n;

	for (to = 0; to < SIM_NODES; to++)
		for (n = 0; n < SIM_OUTBOXES; n++) {
			outbox = &s->txns->node[i].outbox[to][n];
			if (!outbox->call)
				continue;
			/* What it has sent may arrive long after another coordinator has taken over. */
			sim_call_forget(s, outbox->call);
			sim_outbox_end(s, outbox, NULL);
		}
}

/* ---- works ---- */

/* Whether the timer of a work has run out does not count: that would depend on the real time. */
void sim_coord_run_delayed(struct delayed_work *dwork)
{
	if (delayed_work_pending(dwork) && cancel_delayed_work_sync(dwork))
		dwork->work.func(&dwork->work);
}

/* It loads and forgets ids as its leadership comes and goes. */
static void sim_coord_move(struct sim *s, struct sim_node *node)
{
	struct kbr_replicas *reps = node->replica[SIM_TXN_LOG].part->replicas;
	s64 epoch_start = reps->epoch_start;

	if (s->bug == SIM_BUG_UNLOADED)
		reps->epoch_start = 0;
	sim_coord_run_delayed(&node->broker->txns->coord.move);
	reps->epoch_start = epoch_start;
}

static void sim_coord_run(struct sim *s, unsigned int i, struct kbr_txn *txn)
{
	if (s->calm || !sim_below(s, 4))
		sim_coord_run_delayed(&txn->later);
	if (!work_pending(&txn->work) || !cancel_work_sync(&txn->work))
		return;
	if (s->bug == SIM_BUG_UNDECIDED && txn->change && kbr_txn_state_ending(txn->change->status.state))
		txn->change->last = -1;
	if (s->bug == SIM_BUG_UNOWED && kbr_txn_is_stand_in(txn))
		return;
	txn->work.func(&txn->work);
	sim_trace(s, "coordinate", sim_at(i, txn->id.at[txn->id.len - 1] - '0'), txn->now.state,
		  txn->now.producer.epoch);
}

void sim_coord_work(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];
	struct kbr_txn *txn = NULL;
	unsigned int to, n;

	kbr_clock_set_error(node->clock_error);
	/* A broker that no longer leads may go on for a while as if it did. */
	if (s->calm || sim_below(s, 2))
		sim_coord_move(s, node);
	while ((txn = sim_coord_next(node->broker, txn)))
		sim_coord_run(s, i, txn);
	kbr_clock_set_error(0);
	for (to = 0; to < SIM_NODES; to++)
		for (n = 0; n < SIM_OUTBOXES && to != i; n++)
			sim_outbox_send(s, i, to, &s->txns->node[i].outbox[to][n]);
}

/* ---- states ---- */

/* The states that ids have or are about to have at any coordinator, as bits */
static unsigned long sim_coord_states(struct sim *s)
{
	unsigned long states = 0;
	struct kbr_txn *txn = NULL;
	unsigned int i;

	for (i = 0; i < SIM_NODES; i++) {
		if (!s->node[i].up)
			continue;
		/* The topic that a stand-in waits for may never come back. */
		while ((txn = sim_coord_next(s->node[i].broker, txn)))
			if (!kbr_txn_is_stand_in(txn))
				states |= BIT(txn->now.state) | (txn->change ? BIT(txn->change->status.state) : 0);
	}
	return states;
}

bool sim_coord_commits(struct sim *s)
{
	return sim_coord_states(s) & BIT(KBR_TXN_PREPARE_COMMIT);
}

bool sim_coord_is_idle(struct sim *s)
{
	return !(sim_coord_states(s) &
		 (BIT(KBR_TXN_ONGOING) | BIT(KBR_TXN_PREPARE_COMMIT) | BIT(KBR_TXN_PREPARE_ABORT)));
}
