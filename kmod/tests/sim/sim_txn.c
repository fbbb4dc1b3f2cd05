// SPDX-License-Identifier: GPL-2.0-only
/* The events of a simulated cluster with transactions; see sim_txn.h. */
#include <linux/mm.h>

#include "tests/sim/sim_queue.h"

/* One event of so many has a round of replication: a transaction needs five commits or more */
#define SIM_TXN_ROUNDS		3
/* One of so many compacts a log of __transaction_state */
#define SIM_TXN_CLEANS		64
/* One of so many cuts the power of a broker if a commit is under way */
#define SIM_TXN_CUTS		48

void sim_txn_begin(struct sim *s)
{
	struct sim_txns *txns = kvzalloc(sizeof(*txns), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(s->test, txns);
	s->txns = txns;
	sim_writers_begin(s);
}

struct sim_txn_counts sim_txn_end(struct sim *s)
{
	struct sim_txns *txns = s->txns;
	struct sim_txn_counts counts = txns->counts;
	unsigned int n;

	for (n = 0; n < txns->begun; n++) {
		counts.committed += txns->txn[n].shown;
		counts.aborted += txns->txn[n].hidden;
	}
	kvfree(txns);
	s->txns = NULL;
	return counts;
}

/* ---- brokers ---- */

static void sim_txn_connect(struct kbr_test_server *ts, struct sim_node *node)
{
	memset(ts, 0, sizeof(*ts));
	kbr_test_server_init(ts, node->tb);
	ts->server.broker = node->broker;
}

static void sim_txn_disconnect(struct kbr_test_server *ts)
{
	flush_work(&ts->conn.work);
	kbr_conn_drop_permits(&ts->conn);
}

void sim_txn_node_start(struct sim *s, unsigned int i)
{
	struct sim_txn_node *own = &s->txns->node[i];
	unsigned int p;

	sim_txn_connect(&own->clients, &s->node[i]);
	sim_txn_connect(&own->peers, &s->node[i]);
	sim_coord_start(s, i);
	if (s->queues)
		sim_queue_node_start(s, i);
	for (p = 0; p < SIM_PARTS; p++) {
		sim_reader_open(s, i, p);
		if (s->bug == SIM_BUG_ABORTS)
			WRITE_ONCE(s->node[i].replica[p].part->log.aborted, false);
	}
}

void sim_txn_node_leave(struct sim *s, unsigned int i)
{
	struct sim_txns *txns = s->txns;
	unsigned int n;

	for (n = 0; n < SIM_CALLS_MAX; n++)
		if (txns->call[n].tr && txns->call[n].to == i)
			sim_call_lose(s, &txns->call[n]);
	sim_coord_leave(s, i);
	if (s->queues)
		sim_queue_node_leave(s, i);
	sim_txn_disconnect(&txns->node[i].clients);
	sim_txn_disconnect(&txns->node[i].peers);
}

/* ---- events ---- */

/* Most brokers recover from their faults, fetch and sync. */
static void sim_txn_replicate(struct sim *s)
{
	unsigned int i;

	for (i = 0; i < SIM_NODES && !s->what; i++) {
		if (!sim_below(s, 8))
			continue;
		sim_recover(s, i);
		if (!s->node[i].up)
			continue;
		sim_follower_run(s, i);
		sim_net_deliver_all(s);
		sim_node_sync(s, i, false);
	}
}

static void sim_txn_compact(struct sim *s, unsigned int i)
{
	/* it notes how much is on the disk, which is what may be compacted */
	sim_node_upkeep(s, i);
	if (sim_opened(&s->node[i], SIM_TXN_LOG))
		sim_clean_node(s, i, SIM_TXN_LOG);
	if (s->queues && sim_opened(&s->node[i], SIM_GROUP_LOG))
		sim_clean_node(s, i, SIM_GROUP_LOG);
}

void sim_txn_event(struct sim *s, unsigned int busy)
{
	unsigned int i = sim_below(s, SIM_NODES), n;
	struct sim_txns *txns = s->txns;

	sim_writer_step(s, &txns->writer[sim_below(s, SIM_WRITERS)]);
	for (n = 0; n < SIM_CALLS_MAX; n++)
		if (txns->call[n].tr && sim_below(s, 2))
			sim_call_step(s, &txns->call[n]);
	for (n = 0; n < SIM_NODES; n++)
		if (s->node[n].up && sim_below(s, 2))
			sim_coord_work(s, n);
	for (n = 0; n < SIM_NODES && s->queues; n++)
		if (s->node[n].up && sim_below(s, 2))
			sim_queue_work(s, n);
	if (i != busy && s->node[i].up && !sim_below(s, SIM_TXN_CLEANS))
		sim_txn_compact(s, i);
	if (i != busy && s->node[i].up && !sim_below(s, SIM_TXN_CUTS) && sim_coord_commits(s))
		sim_cut_power(s, i);
	if (busy == SIM_NODES && !sim_below(s, SIM_TXN_ROUNDS))
		sim_txn_replicate(s);
}

void sim_txn_calm(struct sim *s, unsigned int i)
{
	unsigned int n;

	for (n = 0; n < SIM_WRITERS; n++)
		sim_writer_step(s, &s->txns->writer[n]);
	for (n = 0; n < SIM_CALLS_MAX; n++)
		sim_call_step(s, &s->txns->call[n]);
	sim_coord_work(s, i);
	if (s->queues)
		sim_queue_work(s, i);
}

bool sim_txn_is_calm(struct sim *s)
{
	struct sim_txns *txns = s->txns;
	struct kbr_partition *part;
	unsigned int n, p;

	for (n = 0; n < SIM_WRITERS; n++)
		if (txns->writer[n].step != SIM_WRITER_IDLE || txns->writer[n].owes)
			return false;
	for (n = 0; n < SIM_CALLS_MAX; n++)
		if (txns->call[n].tr && txns->call[n].tr->req.header.key != KBR_API_SHARE_CALLS)
			return false;
	for (p = 0; p < SIM_PARTS; p++) {
		part = s->node[s->part[p].decided.leader - 1].replica[p].part;
		if (kbr_partition_stable(part) != kbr_partition_hw(part))
			return false;
	}
	return sim_coord_is_idle(s);
}
