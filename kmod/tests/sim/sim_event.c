// SPDX-License-Identifier: GPL-2.0-only
/* The possible events in a simulated cluster, and how often they happen; see sim.h. */
#include "base/clock.h"
#include "base/expiry_clock.h"
#include "broker/partition_life.h"
#include "tests/sim/sim_txn.h"

void sim_help_bug(struct sim_habits *habits, enum sim_bug bug)
{
	switch (bug) {
	case SIM_BUG_STALE_EPOCH:
		/* a broker that comes back with another disk while a wish is under way */
		habits->disk_loss = 1;
		habits->hasty = true;
		habits->eager = true;
		habits->often = SIM_TROUBLE_LIFE;
		break;
	case SIM_BUG_UNSYNCED:
		habits->often = SIM_TROUBLE_LIFE;
		break;
	case SIM_BUG_ISR_ALONE:
		/* followers that lag behind without having lost their sessions */
		habits->often = SIM_TROUBLE_TIME;
		habits->trouble = 8;
		break;
	case SIM_BUG_NAME:
	case SIM_BUG_DELETED:
		habits->often = SIM_TROUBLE_RENEW;
		habits->reuses_epochs = bug == SIM_BUG_NAME;
		break;
	case SIM_BUG_READDED:
		habits->often = SIM_TROUBLE_REASSIGN;
		habits->reuses_epochs = true;
		habits->eager = true;
		habits->slow = true;
		habits->trouble = 4;
		break;
	case SIM_BUG_CONFIG:
		/* a leader that is alone, after its topic was altered and it has refused that */
		habits->min_isr = 1;
		habits->trouble = 10;
		habits->often = SIM_TROUBLE_LIFE;
		break;
	case SIM_BUG_CLOCK:
		habits->retention_ms = 3000;
		habits->retention_bytes = -1;
		habits->often = SIM_TROUBLE_CLOCK;
		break;
	case SIM_BUG_ABORTED:
		habits->often = SIM_TROUBLE_ABORT;
		break;
	case SIM_BUG_UNCOMPARED:
		habits->outages = true;
		break;
	case SIM_BUG_LONE_LOG:
		habits->restores = true;
		habits->trouble = 2;
		break;
	case SIM_BUG_OLD_KEYS:
		habits->restores = true;
		habits->trouble = 1;
		habits->retention_ms = -1;
		habits->retention_bytes = -1;
		habits->compact = true;
		break;
	case SIM_BUG_TOMBSTONES:
	case SIM_BUG_UNHEARD:
		/* brokers that stay away while others compact */
		habits->often = SIM_TROUBLE_LIFE;
		habits->trouble = 2;
		habits->compact = true;
		break;
	case SIM_BUG_PRODUCER:
		habits->undeletes = true;
		break;
	case SIM_BUG_UNOWED:
		habits->undeletes = true;
		habits->txns = true;
		break;
	case SIM_BUG_UNDECIDED:
	case SIM_BUG_UNMARKED:
	case SIM_BUG_UNVERIFIED:
	case SIM_BUG_UNLOADED:
	case SIM_BUG_ABORTS:
	case SIM_BUG_UNSTORED:
	case SIM_BUG_UNFINISHED:
	case SIM_BUG_UNORDERED:
	case SIM_BUG_KEY_FREED:
	case SIM_BUG_PAGES:
		/* leaders and coordinators that change, and records that stay */
		habits->often = SIM_TROUBLE_LIFE;
		habits->eager = true;
		habits->retention_ms = -1;
		habits->retention_bytes = -1;
		habits->txns = true;
		break;
	default:
		break;
	}
}

/* ---- what may not ---- */

/* Is there another one in sync, with a session, to copy @p from? */
static bool sim_may_damage(const struct sim *s, unsigned int i, unsigned int p)
{
	const struct kbr_partition *part = s->node[i].replica[p].part;
	unsigned int j;

	if (!sim_opened(&s->node[i], p) || !sim_is_current(s, i, p) || s->node[i].joined < 0 ||
	    !sim_may_lose(s, i) ||
	    READ_ONCE(part->state) == KBR_PARTITION_REPAIRING)
		return false;
	/* it takes so long there that the other one may lose its session first */
	if (s->habits.compact && (s->stalled || sim_clean_misses(s, i)))
		return false;
	for (j = 0; j < SIM_NODES; j++)
		if (j != i && kbd_set_has(&s->part[p].decided.isr, j + 1) &&
		    s->node[j].joined >= 0 && s->node[j].joined == s->brokers.broker[j].epoch)
			return true;
	return false;
}

/*
 * One whose log is damaged may need @i to copy from: then it stays. If both went
 * the cluster would wait for an operator, since either may be all there is.
 */
static bool sim_is_needed(const struct sim *s, unsigned int i)
{
	unsigned int j, p;

	for (p = 0; p < s->logs; p++)
		for (j = 0; j < SIM_NODES && sim_counts(s, i, p); j++)
			if (j != i && s->node[j].up && sim_counts(s, j, p) &&
			    kbr_partition_is_lost(s->node[j].replica[p].part))
				return true;
	return false;
}

/* An async topic loses nothing by one death at a time, and promises no more than that. */
static bool sim_may_crash(const struct sim *s, unsigned int i)
{
	return (!s->habits.async || sim_may_lose(s, i)) && !sim_is_needed(s, i);
}

/* ---- brokers and their daemons ---- */

static void sim_net_change(struct sim *s)
{
	unsigned int a = sim_below(s, SIM_NODES), b = sim_below(s, SIM_NODES);

	if (a == b) {
		memset(s->cut, 0, sizeof(s->cut));
	} else {
		s->cut[a][b] = sim_below(s, 2);
		if (sim_below(s, 2))
			s->cut[b][a] = s->cut[a][b];
	}
	sim_trace(s, "cut", a, b, s->cut[a][b]);
}

static void sim_controller_change(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	switch (sim_below(s, 6)) {
	case 0:
		node->linked = !sim_below(s, 3);
		break;
	case 1:
		node->linked = true;
		break;
	case 2:
		s->stalled = sim_below(s, 2);
		break;
	case 3:
		s->stalled = false;
		break;
	case 4:
		sim_lose_leader(s);
		break;
	case 5:
		sim_replay(s, i);
		break;
	}
	sim_trace(s, "daemons", i, node->linked, s->stalled);
}

/* The daemon of @i, or the lack of one. */
static void sim_daemon(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	if (s->stalled)
		return;
	if (!node->up || !node->linked || !sim_below(s, 40))
		sim_expire(s, i);
	else if (node->life < 0)
		sim_register(s, i);
	else if (sim_below(s, 4))
		sim_heartbeat(s, i);
	else
		sim_net_push(s, i, s->index);
}

/* Back before anybody has missed it, maybe with another disk. */
static void sim_come_back(struct sim *s, unsigned int i)
{
	if (s->member.dead && s->member.node == i)
		return;
	if (!sim_below(s, s->habits.disk_loss) && sim_may_lose(s, i) && !sim_clean_misses(s, i))
		sim_node_replace_disk(s, i);
	sim_node_start(s, i);
	if (s->what || !s->habits.hasty || s->stalled || !s->node[i].linked)
		return;
	sim_expire(s, i);
	sim_register(s, i);
	sim_net_catch_up(s, i);
	sim_heartbeat(s, i);
}

void sim_cut_power(struct sim *s, unsigned int i)
{
	if (!sim_may_crash(s, i))
		return;
	sim_node_crash(s, i);
	if (s->habits.hasty)
		sim_come_back(s, i);
}

/* @i goes or comes. */
static void sim_life(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	if (sim_clean_stays(s, i))
		return;
	if (!node->up) {
		sim_come_back(s, i);
	} else if (sim_below(s, 3)) {
		sim_cut_power(s, i);
	} else if (kbd_broker_find(&s->brokers, i + 1)->stopping || s->stalled || !node->linked ||
		   node->life < 0 || sim_below(s, 3)) {
		if (!sim_is_needed(s, i))
			sim_node_stop(s, i);
	} else {
		sim_stopping(s, i);
	}
}

void sim_recover(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	if (!node->up && !sim_below(s, 2))
		sim_come_back(s, i);
	if (s->what || s->stalled || !node->linked)
		return;
	if (!node->up)
		return sim_expire(s, i);
	if (node->life < 0)
		sim_register(s, i);
	if (node->joined < 0)
		return sim_net_push(s, i, s->index);
	sim_heartbeat(s, i);
	sim_net_ask(s, i);
}

/* ---- clients ---- */

/* Somebody writes to @p: to whoever leads, as a rule. */
static void sim_write(struct sim *s, unsigned int i, unsigned int p)
{
	unsigned int n = sim_below(s, 8) ? SIM_NODES : 0;

	while (n-- && !sim_leads(&s->node[i], p))
		i = (i + 1) % SIM_NODES;
	if (!s->node[i].up)
		return;
	if (!sim_below(s, 3))
		sim_persist(s, i, p);
	else
		sim_produce(s, i, p, sim_below(s, 6) ? KBR_ACKS_ALL : KBR_ACKS_LEADER);
}

/* The oldest records of @p go, if @i leads. */
static void sim_delete_records(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_partition *part = s->node[i].replica[p].part;
	s64 start, hw;
	int err;

	if (!sim_leads(&s->node[i], p) || !sim_is_current(s, i, p))
		return;
	start = kbr_log_start(&part->log);
	hw = kbr_partition_hw(part);
	if (start >= hw)
		return;
	start += 1 + sim_below(s, (u32)(hw - start));
	s->part[p].asked = max(s->part[p].asked, start);
	err = kbr_partition_delete_records(part, start);
	sim_trace(s, "delete", sim_at(i, p), err, kbr_log_start(&part->log));
}

/* ---- all of it ---- */

/* The links of node @i run, and a few messages arrive. */
static void sim_traffic(struct sim *s, unsigned int i)
{
	unsigned int n = 1 + sim_below(s, 4);

	sim_follower_run(s, i);
	while (n-- && sim_net_deliver(s, true))
		;
}

/* Node @i loses its connections, or gets another number of links. */
static void sim_links_change(struct sim *s, unsigned int i)
{
	if (sim_below(s, 2))
		sim_follower_hang_up(s, i);
	else
		sim_follower_spread(s, i);
}

/* Who goes: in a hasty cluster one that is about to be in sync, if there is one; else @i */
static unsigned int sim_victim(const struct sim *s, unsigned int i)
{
	const struct sim_msg *msg;
	unsigned int n;

	if (!s->habits.hasty)
		return i;
	list_for_each_entry(msg, &s->msgs, node) {
		const struct sim_wish *wish = &msg->wish;

		for (n = 0; msg->kind == SIM_WISH && n < wish->isr.count; n++)
			if (!kbd_set_has(&s->part[wish->part].decided.isr, wish->isr.id[n]))
				return wish->isr.id[n] - 1;
	}
	return i;
}

/* Its clock is eight days off, or right again. */
static void sim_set_clock(struct sim *s, struct sim_node *node)
{
	const s64 far = 8 * KBR_CLOCK_DOUBT_MS;

	node->clock_error = ((s64)sim_below(s, 3) - 1) * far;
	sim_trace(s, "clock", node->tb->id, node->clock_error, 0);
}

/* Rare things. */
static void sim_trouble(struct sim *s, unsigned int i, unsigned int busy)
{
	enum sim_trouble what = sim_below(s, SIM_TROUBLES);
	unsigned int p = sim_below(s, s->logs);
	struct sim_node *node = &s->node[i];

	if (s->habits.often != SIM_TROUBLES && sim_below(s, 2))
		what = s->habits.often;
	switch (what) {
	case SIM_TROUBLE_NET:
		sim_net_change(s);
		break;
	case SIM_TROUBLE_DAEMONS:
		sim_controller_change(s, i);
		break;
	case SIM_TROUBLE_TIME:
		s->now += sim_below(s, 2500);
		sim_trace(s, "time", s->now, 0, 0);
		break;
	case SIM_TROUBLE_LIFE:
	case SIM_TROUBLE_LIFE_TOO:
		i = sim_victim(s, i);
		/* power may be cut in the middle of a sync */
		if (i != busy)
			sim_life(s, i);
		else if (s->node[i].up && sim_may_crash(s, i))
			sim_node_crash(s, i);
		break;
	case SIM_TROUBLE_SYNC:
		/* async: it may lack what it had from then on, which a power cut stands for */
		if (i != busy && node->up && !s->habits.async)
			sim_node_sync(s, i, true);
		break;
	case SIM_TROUBLE_DAMAGE:
		if (i == busy || !sim_may_damage(s, i, p))
			break;
		sim_node_damage(s, i, p);
		if (s->habits.compact)
			sim_net_ask(s, i);
		break;
	case SIM_TROUBLE_REFUSE:
		if (i != busy && node->up)
			sim_node_refuse(s, i);
		break;
	case SIM_TROUBLE_DELETE:
		if (p < SIM_PARTS)
			sim_delete_records(s, i, p);
		break;
	case SIM_TROUBLE_REASSIGN:
		/* It could leave only the replica that has lost records. */
		if (!s->stalled && !s->habits.settled && !s->rotten)
			sim_reassign(s, p);
		break;
	case SIM_TROUBLE_BALANCE:
		if (!s->stalled)
			sim_balance(s);
		break;
	case SIM_TROUBLE_RENEW:
		if (!s->stalled && s->habits.orderly && !s->habits.settled && p < SIM_PARTS)
			sim_renew(s, p);
		break;
	case SIM_TROUBLE_ALTER:
		if (!s->stalled && s->habits.min_isr == 1)
			sim_alter(s, p, 1 + sim_below(s, 2));
		break;
	case SIM_TROUBLE_CLOCK:
		sim_set_clock(s, node);
		break;
	case SIM_TROUBLE_ABORT:
		if (i != busy && node->up && !node->aborted && !s->habits.async &&
		    !sim_is_needed(s, i) && !sim_clean_misses(s, i))
			sim_node_abort(s, i);
		break;
	case SIM_TROUBLES:
		break;
	}
}

void sim_event(struct sim *s, unsigned int busy)
{
	unsigned int i = sim_below(s, SIM_NODES), dice = sim_below(s, 100);
	struct sim_node *node = &s->node[i];

	s->now += sim_below(s, 20);
	s->step++;
	sim_daemons_event(s);
	sim_clean_event(s, busy);
	if (busy == SIM_NODES) {
		sim_outage_event(s);
		sim_restore_event(s);
		sim_member_event(s);
	}
	sim_undelete_event(s);
	if (s->txns)
		sim_txn_event(s, busy);
	if (dice >= 100 - s->habits.trouble) {
		sim_trouble(s, i, busy);
	} else if (dice < 55) {
		sim_traffic(s, i);
	} else if (dice < 57) {
		if (node->up)
			sim_links_change(s, i);
	} else if (dice < 67) {
		sim_write(s, i, sim_below(s, SIM_PARTS));
	} else if (dice < 79) {
		if (i != busy && node->up)
			sim_node_sync(s, i, false);
	} else if (dice < 86) {
		sim_daemon(s, i);
	} else if (dice < 90) {
		if (node->up && node->joined >= 0)
			sim_net_ask(s, i);
	} else if (dice < 94) {
		if (i != busy && node->up)
			sim_node_upkeep(s, i);
	} else {
		if (i != busy && (!node->up || kbd_broker_find(&s->brokers, i + 1)->stopping))
			sim_life(s, i);
	}
}

void sim_last_event(struct sim *s)
{
	unsigned int p = sim_below(s, SIM_PARTS), i = s->part[p].decided.leader - 1;
	unsigned int n = 1 + sim_below(s, 4);

	sim_trace(s, "last event", sim_at(i, p), n, 0);
	while (n--) {
		sim_traffic(s, sim_below(s, SIM_NODES));
		sim_produce(s, i, sim_below(s, 4) ? p : sim_below(s, SIM_PARTS), KBR_ACKS_ALL);
		sim_node_sync(s, sim_below(s, 2) ? i : sim_below(s, SIM_NODES), false);
		sim_check(s);
	}
	if (sim_below(s, 2))
		sim_cut_power(s, i);
	sim_expire(s, i);
}

void sim_meanwhile(struct sim *s, unsigned int i)
{
	/* With transactions there are many more syncs. */
	unsigned int events = sim_below(s, 2) ? sim_below(s, s->txns ? 3 : 8) : 0;
	unsigned int others = 0, j;

	/* not within another one's, too: nobody else syncs then */
	for (j = 0; j < SIM_NODES; j++)
		others += s->node[j].syncing;
	if (others > 1 || s->calm)
		return;
	while (events-- && !s->what)
		sim_event(s, i);
}
