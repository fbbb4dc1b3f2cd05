// SPDX-License-Identifier: GPL-2.0-only
/*
 * The check at rest of a simulated cluster; see sim.h. A fetch session says each thing once, and
 * the next write or connection makes up for what a replica has missed. So the replicas must come
 * to agree while nobody writes, and without new connections.
 */
#include "tests/sim/sim.h"

/* The replicas have this long to agree, ms. A link looks at idle partitions once a second. */
#define SIM_REST_MS		4000
#define SIM_REST_STEP_MS	250

/**
 * struct sim_difference - how a follower differs from its leader
 * @what: NULL if it does not
 * @at: the follower, as sim_at()
 * @own: the follower's offset
 * @leaders: the leader's
 */
struct sim_difference {
	const char *what;
	s64 at;
	s64 own;
	s64 leaders;
};

static void sim_rest_note(struct sim_difference *diff, const char *what, s64 at, s64 own,
			  s64 leaders)
{
	if (own != leaders && !diff->what)
		*diff = (struct sim_difference) { what, at, own, leaders };
}

static void sim_rest_compare(struct sim *s, unsigned int i, unsigned int p,
			     struct sim_difference *diff)
{
	struct kbr_partition *leader = s->node[s->part[p].decided.leader - 1].replica[p].part;
	const struct kbr_replica_progress *known = kbr_replica_find(leader->replicas, i + 1);
	const struct sim_replica *rep = &s->node[i].replica[p];
	s64 start = kbr_log_start(&rep->part->log), hw = kbr_partition_hw(rep->part);
	s64 at = sim_at(i, p);

	sim_rest_note(diff, "at rest, a replica's log ends elsewhere", at,
		      kbr_log_end(&rep->part->log), kbr_log_end(&leader->log));
	sim_rest_note(diff, "at rest, a replica's high watermark is not at the end", at, hw,
		      kbr_log_end(&leader->log));
	if (rep->part == leader)
		return;
	/* A leader does not take over the start of a follower that has deleted more. */
	if (start < kbr_log_start(&leader->log) || start > rep->own_start)
		sim_rest_note(diff, "at rest, a follower's log starts elsewhere", at, start,
			      kbr_log_start(&leader->log));
	sim_rest_note(diff, "at rest, a leader does not know its follower's start", at, start,
		      known ? known->start : -1);
	sim_rest_note(diff, "at rest, a leader does not know its follower's high watermark", at, hw,
		      known ? known->hw : -1);
}

static struct sim_difference sim_rest_differs(struct sim *s)
{
	struct sim_difference diff = {};
	unsigned int i, p;

	for (p = 0; p < s->logs; p++)
		for (i = 0; i < SIM_NODES; i++)
			if (kbd_set_has(&s->part[p].decided.isr, i + 1))
				sim_rest_compare(s, i, p, &diff);
	return diff;
}

static void sim_rest_step(struct sim *s)
{
	unsigned int i;

	s->now += SIM_REST_STEP_MS;
	s->step++;
	for (i = 0; i < SIM_NODES; i++)
		sim_node_replicate(s, i);
	sim_check(s);
}

void sim_rest_check(struct sim *s)
{
	struct sim_difference diff = sim_rest_differs(s);
	s64 until = s->now + SIM_REST_MS;

	sim_trace(s, "rest", s->now, 0, 0);
	while (diff.what && s->now < until && !s->what) {
		sim_rest_step(s);
		diff = sim_rest_differs(s);
	}
	if (sim_expect_progress(s, !diff.what, diff.what, diff.at, diff.own, diff.leaders))
		sim_check_logs(s);
}
