// SPDX-License-Identifier: GPL-2.0-only
/*
 * Nodes that leave and join a simulated cluster, one after the other; see sim.h. A node is drained,
 * and may die for good meanwhile. When it has no replicas left, a node with an empty disk takes its
 * place and gets a replica of each partition. All other trouble goes on during these moves.
 *
 * With so few nodes there is little to choose, so the planner has no part in this.
 */
#include "tests/sim/sim.h"

static void sim_member_move(struct sim *s, unsigned int p, const struct kbd_set *target)
{
	enum kbd_refusal ret = kbd_partition_reassign(&s->part[p].decided, &s->brokers, target,
						      KBR_CLUSTER_LEVEL);

	sim_trace(s, "member move", p, target->count, ret);
	sim_decide(s);
}

/* Return: whether broker @id has no replica of @p. */
static bool sim_member_drain(struct sim *s, unsigned int p, s32 id)
{
	const struct kbd_partition *part = &s->part[p].decided;
	struct kbd_set target = part->target.count ? part->target : part->replicas;
	s32 other;

	if (part->leader != KBD_NO_BROKER && kbd_set_del(&target, id)) {
		for (other = 1; other <= SIM_NODES; other++)
			if (other != id && kbd_set_add(&target, other))
				break;
		sim_member_move(s, p, &target);
	}
	return !kbd_set_has(&part->replicas, id);
}

/* Return: whether broker @id has a replica of @p for good. It becomes the preferred leader. */
static bool sim_member_fill(struct sim *s, unsigned int p, s32 id)
{
	const struct kbd_partition *part = &s->part[p].decided;
	struct kbd_set target = part->replicas;

	if (part->target.count)
		return false;
	if (kbd_set_has(&target, id))
		return true;
	if (part->leader != KBD_NO_BROKER && kbd_broker_may_lead(&s->brokers, id)) {
		target.id[sim_below(s, target.count)] = target.id[0];
		target.id[0] = id;
		sim_member_move(s, p, &target);
	}
	return false;
}

/* Another node is to leave. Moves under way go on, and a node that was dead may return. */
static void sim_member_next(struct sim *s)
{
	s->member.node = sim_below(s, SIM_NODES);
	s->member.joins = false;
	s->member.dead = false;
	sim_trace(s, "member leaves", s->member.node, 0, 0);
}

static void sim_member_replace(struct sim *s)
{
	struct sim_member *member = &s->member;

	member->counts.drained += !member->dead;
	member->counts.healed += member->dead;
	member->dead = false;
	member->joins = true;
	if (s->node[member->node].up)
		sim_node_stop(s, member->node);
	sim_expire(s, member->node);
	sim_node_replace_disk(s, member->node);
	sim_node_start(s, member->node);
}

void sim_member_event(struct sim *s)
{
	struct sim_member *member = &s->member;
	unsigned int i = member->node, p;
	bool done = true;

	if (!s->habits.members || s->stalled || sim_below(s, 4))
		return;
	/* Moves end only in a cluster that works most of the time. */
	sim_recover(s, sim_below(s, SIM_NODES));
	if (s->what)
		return;
	if (!sim_below(s, 200))
		return sim_member_next(s);
	for (p = 0; p < s->logs; p++)
		done &= member->joins ? sim_member_fill(s, p, i + 1) : sim_member_drain(s, p, i + 1);
	if (done && member->joins) {
		member->counts.joined++;
		sim_member_next(s);
	} else if (done) {
		sim_member_replace(s);
	} else if (s->node[i].up && !sim_below(s, 40)) {
		/* Set first, or it may come back at once. */
		member->dead = true;
		sim_cut_power(s, i);
		member->dead = !s->node[i].up;
		member->joins &= !member->dead;
	}
}
