// SPDX-License-Identifier: GPL-2.0-only
/*
 * The log that the daemons of a simulated cluster replicate; see sim.h. A decision counts
 * once two of three voters have it. The third one may lag behind. Controllers die, and
 * others are elected. A daemon's directory is replaced by an old copy, but only while the
 * other two have theirs.
 *
 * No controller may lack a decision. All this has random numbers of its own, and the brokers
 * notice none of it.
 */
#include "tests/sim/sim.h"

static u32 sim_daemon_below(struct sim *s, u32 n)
{
	return prandom_u32_state(&s->daemon_rnd) % n;
}

/* It gets everything from the controller, and promises to keep it. */
static void sim_daemon_store(struct sim *s, struct sim_daemon *daemon)
{
	if (daemon->log.term != s->term)
		daemon->log.vote = 0;
	daemon->log.term = s->term;
	daemon->log.index = s->index;
	daemon->promised = daemon->log;
	daemon->forgot = false;
	daemon->out = false;
}

void sim_daemons_begin(struct sim *s)
{
	sim_seed_state(&s->daemon_rnd, ~s->seed);
	s->term = 1;
	s->late = SIM_VOTERS;
}

void sim_daemons_decided(struct sim *s)
{
	unsigned int i;

	for (i = 0; i < SIM_VOTERS; i++)
		if (s->daemon[i].out)
			s->late = SIM_VOTERS;
	for (i = 0; i < SIM_VOTERS; i++)
		if (i != s->late && !s->daemon[i].out)
			sim_daemon_store(s, &s->daemon[i]);
}

/* Would most of the daemons but @gone vote for @i? Only for one that has all that they have. */
static bool sim_daemon_wins(const struct sim *s, unsigned int i, unsigned int gone)
{
	unsigned int votes = 0, j;

	if (i == gone || s->daemon[i].out)
		return false;
	for (j = 0; j < SIM_VOTERS; j++)
		votes += j != gone && !s->daemon[j].out &&
			 s->daemon[j].log.index <= s->daemon[i].log.index;
	return votes > SIM_VOTERS / 2;
}

/* The controller dies and comes back at once. Without a majority it leads again. */
static void sim_daemons_elect(struct sim *s)
{
	unsigned int gone = s->chief, first = sim_daemon_below(s, SIM_VOTERS), n = 0, i, j;

	while (n < SIM_VOTERS && !sim_daemon_wins(s, (first + n) % SIM_VOTERS, gone))
		n++;
	if (n == SIM_VOTERS)
		return;
	i = (first + n) % SIM_VOTERS;
	sim_trace(s, "elect daemon", i, s->daemon[i].log.index, s->index);
	s->chief = i;
	s->term++;
	if (s->late == i)
		s->late = SIM_VOTERS;
	sim_expect(s, s->daemon[i].log.index == s->index, "the controller lacks decisions", i,
		   s->daemon[i].log.index, s->index);
	for (j = 0; j < SIM_VOTERS; j++) {
		struct sim_daemon *daemon = &s->daemon[j];

		if (j == gone || daemon->out)
			continue;
		daemon->log.term = s->term;
		daemon->log.vote = i + 1;
		daemon->promised = (struct kbd_promise) { .term = s->term, .vote = i + 1 };
	}
}

/* The directory of @i is replaced by its old copy, and its daemon restarts. */
static void sim_daemon_restore(struct sim *s, unsigned int i)
{
	struct sim_daemon *daemon = &s->daemon[i];
	unsigned int j;

	for (j = 0; j < SIM_VOTERS; j++)
		if (s->daemon[j].out || s->daemon[j].forgot)
			return;
	/* Its promises are gone with its broker's disk until it makes others. */
	if (!daemon->copy.term || !daemon->promised.term)
		return;
	if (i == s->chief)
		sim_daemons_elect(s);
	if (i == s->chief)
		return;
	daemon->forgot = daemon->copy.index < daemon->log.index;
	daemon->log = daemon->copy;
	daemon->out = s->bug != SIM_BUG_COPY && !kbd_promise_kept(&daemon->promised, &daemon->log);
	sim_trace(s, "restore daemon", i, daemon->log.index, daemon->out);
	sim_expect(s, daemon->out || !daemon->forgot || s->bug == SIM_BUG_COPY,
		   "a daemon does not notice that its directory is an old copy", i,
		   daemon->log.index, daemon->promised.index);
}

/* It has a new life, to which a copy from the last one does not belong. */
static void sim_daemon_rejoin(struct sim *s, unsigned int i)
{
	if (!s->daemon[i].out || i == s->chief)
		return;
	s->late = SIM_VOTERS;
	s->daemon[i].copy = (struct kbd_promise) {};
	sim_daemons_decided(s);
	sim_daemon_store(s, &s->daemon[i]);
}

void sim_daemons_event(struct sim *s)
{
	unsigned int i = sim_daemon_below(s, SIM_VOTERS);

	switch (sim_daemon_below(s, s->help == SIM_BUG_COPY ? 8 : 24)) {
	case 0:
		if (!s->daemon[i].out)
			s->daemon[i].copy = s->daemon[i].log;
		break;
	case 1:
		sim_daemon_restore(s, i);
		break;
	case 2:
		if (i != s->chief)
			s->late = i;
		break;
	case 3:
		s->late = SIM_VOTERS;
		sim_daemons_decided(s);
		break;
	case 4:
		sim_daemons_elect(s);
		break;
	case 5:
		sim_daemon_rejoin(s, i);
		break;
	}
}
