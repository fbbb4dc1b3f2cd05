// SPDX-License-Identifier: GPL-2.0-only
/*
 * Nodes of a simulated cluster that come back from a copy of their disk. A copy is made at any
 * time, of a node that runs or not, and may be restored at any later time, often in an outage.
 *
 * The daemons' generations are not simulated: the seed decides whether they recognize a copy. If
 * they do not, it looks like a power cut. See sim.h.
 */
#include "tests/sim/sim.h"

static u32 sim_restore_below(struct sim *s, u32 n)
{
	return prandom_u32_state(&s->restore_rnd) % n;
}

void sim_restore_begin(struct sim *s)
{
	sim_seed_state(&s->restore_rnd, s->seed ^ 0x726573746f7265);
}

void sim_restore_drop(struct sim_node *node)
{
	if (node->copy.dir)
		kbr_dir_put(node->copy.dir);
	node->copy.dir = NULL;
}

static void sim_restore_copy(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];
	unsigned int p;

	sim_restore_drop(node);
	node->copy.dir = kbr_ram_crash(node->tb->dir, node->up ? sim_restore_below(s, 4) : U64_MAX);
	KUNIT_ASSERT_NOT_NULL(s->test, node->copy.dir);
	for (p = 0; p < s->logs; p++) {
		const struct sim_replica *rep = &node->replica[p];

		node->copy.left[p] = node->up ? !sim_opened(node, p) : rep->left;
		node->copy.start[p] = sim_opened(node, p) ? kbr_log_start(&rep->part->log) :
				      node->up ? 0 : rep->start;
	}
	sim_trace(s, "copy", i, node->up, node->starts);
}

static void sim_restore_node(struct sim *s, unsigned int i)
{
	bool outage = !s->habits.compact && sim_restore_below(s, 4);
	struct sim_node *node = &s->node[i];
	unsigned int j, p;

	for (j = 0; j < SIM_NODES; j++)
		if (s->node[j].up && (j == i || (outage && sim_restore_below(s, 8))))
			sim_node_crash(s, j);
	kbr_test_set_disk(node->tb, node->copy.dir);
	node->copy.dir = NULL;
	for (p = 0; p < s->logs; p++) {
		node->replica[p].left = node->copy.left[p];
		node->replica[p].start = node->copy.start[p];
	}
	/* Only a copy that is recognized gets back the deletions that compaction has removed. */
	node->outdated = s->habits.compact || !sim_restore_below(s, 3);
	node->lost = true;
	s->rotten = i + 1;
	s->restores++;
	sim_trace(s, "restore", i, node->outdated, outage);
}

void sim_restore_event(struct sim *s)
{
	struct sim_node *node;
	unsigned int i;

	if (!s->habits.restores)
		return;
	/* The cluster has to come back before the next restore. */
	if (!sim_restore_below(s, 4))
		sim_recover(s, sim_restore_below(s, SIM_NODES));
	if (s->what || sim_restore_below(s, 30))
		return;
	i = sim_restore_below(s, SIM_NODES);
	node = &s->node[i];
	if (!node->copy.dir || !sim_restore_below(s, 8))
		sim_restore_copy(s, i);
	else if (sim_may_lose(s, i) && !sim_clean_misses(s, i))
		sim_restore_node(s, i);
}
