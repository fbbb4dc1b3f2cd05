// SPDX-License-Identifier: GPL-2.0-only
/*
 * The daemons of a simulated cluster: what tools/kbrokerd/state/apply.c does with a broker's
 * registration, session and requests, on an ideal log, and what a session sends to its
 * kernel. See sim.h.
 */
#include <linux/mm.h>

#include "broker/replica_follow.h"
#include "ops/cluster_join.h"
#include "ops/replica_ops.h"
#include "tests/sim/sim.h"

/* ---- decisions ---- */

/* Is there anything in @state that @last does not say? */
static bool sim_is_news(const struct sim_state *state, const struct sim_state *last)
{
	unsigned int i, p;

	for (p = 0; p < SIM_LOGS; p++)
		if (state->nth[p] != last->nth[p] ||
		    state->part[p].min_isr != last->part[p].min_isr ||
		    state->part[p].partition_epoch != last->part[p].partition_epoch)
			return true;
	for (i = 0; i < SIM_NODES; i++)
		if (state->epoch[i] != last->epoch[i] || state->fenced[i] != last->fenced[i])
			return true;
	return false;
}

/* Is broker @i active, and in the in-sync set of each of its replicas? */
static bool sim_has_caught_up(const struct sim *s, unsigned int i)
{
	const struct kbd_partition *part;
	unsigned int p;

	for (p = 0; p < s->logs; p++) {
		part = &s->part[p].decided;
		if (kbd_set_has(&part->replicas, i + 1) && !kbd_set_has(&part->isr, i + 1))
			return false;
	}
	return !s->brokers.broker[i].fenced;
}

void sim_decide(struct sim *s)
{
	const struct sim_state *last = &s->history[s->index % SIM_HISTORY];
	struct sim_state *state;
	const char *wrong;
	unsigned int i, p;
	s32 first;

	/* the brokers come before the topics */
	if (!s->part[0].decided.replicas.count)
		return;
	state = &s->history[(s->index + 1) % SIM_HISTORY];
	for (p = 0; p < s->logs; p++) {
		struct kbd_partition *part = &s->part[p].decided;

		kbd_partition_update(part, &s->brokers);
		first = s->habits.eager ? kbd_partition_preferred(part, &s->brokers) : KBD_NO_BROKER;
		if (first != KBD_NO_BROKER)
			kbd_partition_move_leader(part, &s->brokers, part->leader, first);
		wrong = kbd_partition_check(part, &s->brokers);
		sim_expect(s, !wrong, wrong, part->leader, part->leader_epoch,
			   part->partition_epoch);
		sim_trace(s, "decide", part->leader, part->leader_epoch, part->partition_epoch);
		state->part[p] = *part;
		state->nth[p] = s->part[p].nth;
		state->returns[p] = s->part[p].returns;
	}
	for (i = 0; i < SIM_NODES; i++) {
		state->epoch[i] = s->brokers.broker[i].epoch;
		state->fenced[i] = s->brokers.broker[i].fenced;
		s->node[i].demoted &= !sim_has_caught_up(s, i);
	}
	if (s->index && !sim_is_news(state, last))
		return;
	s->index++;
	sim_daemons_decided(s);
	for (i = 0; i < SIM_NODES; i++)
		sim_net_push(s, i, s->index);
}

/* A new topic, whose first replica is at node @first */
static enum kbd_refusal sim_create(struct sim *s, unsigned int p, unsigned int first)
{
	struct kbd_partition *part = &s->part[p].decided, next;
	struct kbd_set replicas = { 0 };
	enum kbd_refusal ret;
	unsigned int i;

	for (i = 0; i < SIM_REPLICAS; i++)
		kbd_set_add(&replicas, 1 + (first + i) % SIM_NODES);
	ret = kbd_partition_init(&next, &s->brokers, &replicas, s->habits.min_isr);
	if (ret != KBD_OK)
		return ret;
	if (!s->habits.reuses_epochs)
		next.leader_epoch = part->leader_epoch + !!part->replicas.count;
	*part = next;
	part->async = s->habits.async && p < SIM_PARTS;
	s->part[p].before = replicas;
	return ret;
}

void sim_begin_parts(struct sim *s)
{
	unsigned int first = sim_below(s, SIM_NODES), p;
	enum kbd_refusal ret;

	for (p = 0; p < s->logs; p++) {
		ret = sim_create(s, p, s->habits.together ? first : first + p);
		sim_expect(s, ret == KBD_OK, "no partition", p, ret, 0);
	}
	sim_decide(s);
}

/* Nothing that was promised of the topic that is deleted counts for the next one. */
void sim_renew(struct sim *s, unsigned int p)
{
	struct sim_part *part = &s->part[p];
	unsigned int first = sim_below(s, SIM_NODES), i;
	enum kbd_refusal ret;

	/*
	 * A broker whose disk is gone, which the controller does not know yet, could be the only
	 * one in sync of a new topic: that would wait for an operator.
	 */
	for (i = 0; i < SIM_NODES; i++)
		if (s->node[i].lost)
			return;
	ret = sim_create(s, p, first);
	sim_trace(s, "renew all", p, part->nth + 1, ret);
	if (ret != KBD_OK)
		return;
	part->nth++;
	memset(part->record, 0, sizeof(part->record));
	memset(part->leader, -1, sizeof(part->leader));
	memset(&part->persistent, 0, sizeof(part->persistent));
	memset(part->promised, 0, sizeof(part->promised));
	part->asked = 0;
	part->start = 0;
	sim_decide(s);
}

void sim_alter(struct sim *s, unsigned int p, u8 min_isr)
{
	struct kbd_partition *part = &s->part[p].decided;

	/* It is a part of the partition's state. */
	part->min_isr = min_isr;
	part->partition_epoch++;
	sim_trace(s, "alter all", p, part->min_isr, 0);
	sim_decide(s);
}

void sim_balance(struct sim *s)
{
	unsigned int p;

	for (p = 0; p < s->logs; p++) {
		struct kbd_partition *part = &s->part[p].decided;
		s32 to = kbd_partition_preferred(part, &s->brokers);

		if (to == KBD_NO_BROKER)
			continue;
		kbd_partition_move_leader(part, &s->brokers, part->leader, to);
		sim_trace(s, "balance", p, to, part->leader_epoch);
	}
	sim_decide(s);
}

/* @set with the first @by members last */
static void sim_turn(struct kbd_set *to, const struct kbd_set *set, unsigned int by)
{
	unsigned int n;

	for (n = 0; n < set->count; n++)
		kbd_set_add(to, set->id[(n + by) % set->count]);
}

/* A replica that does not lead goes, or the one that went comes back as the first. */
static void sim_swing(struct kbd_set *to, const struct kbd_partition *part,
		      const struct kbd_set *before)
{
	unsigned int n;

	for (n = 0; n < before->count && part->replicas.count < before->count; n++)
		if (!kbd_set_has(&part->replicas, before->id[n]))
			kbd_set_add(to, before->id[n]);
	if (!to->count) {
		kbd_set_add(to, part->leader);
		for (n = 0; n < part->replicas.count && to->count + 1 < part->replicas.count; n++)
			kbd_set_add(to, part->replicas.id[n]);
		return;
	}
	for (n = 0; n < part->replicas.count; n++)
		kbd_set_add(to, part->replicas.id[n]);
}

void sim_reassign(struct sim *s, unsigned int p)
{
	struct kbd_partition *part = &s->part[p].decided;
	unsigned int count = 2 + sim_below(s, SIM_NODES - 1);
	struct kbd_set target = { 0 }, before = part->replicas;
	bool moves = part->target.count;
	enum kbd_refusal ret;

	/* back to what was before, maybe in another order, or on to something else */
	if (s->habits.slow && part->leader > 0)
		sim_swing(&target, part, &s->part[p].before);
	else if (sim_below(s, 2))
		sim_turn(&target, moves ? &part->from : &s->part[p].before, sim_below(s, 3));
	else
		while (target.count < count)
			kbd_set_add(&target, 1 + sim_below(s, SIM_NODES));
	ret = kbd_partition_reassign(part, &s->brokers, &target,
				     s->habits.reuses_epochs ? 0 : KBR_CLUSTER_LEVEL);
	if (ret == KBD_OK && !moves)
		s->part[p].before = before;
	sim_trace(s, "reassign", p, target.count, ret);
	sim_decide(s);
}

/* ---- brokers ---- */

void sim_expire(struct sim *s, unsigned int i)
{
	struct kbd_broker *known = kbd_broker_find(&s->brokers, i + 1);

	if (known->fenced)
		return;
	known->fenced = true;
	sim_trace(s, "fence", i, known->epoch, 0);
	sim_decide(s);
}

void sim_register(struct sim *s, unsigned int i)
{
	struct kbd_broker *known = kbd_broker_find(&s->brokers, i + 1);
	struct sim_node *node = &s->node[i];
	struct kbr_cluster_info info;
	unsigned int p;
	bool other;

	kbr_cluster_describe(node->broker, &info);
	/* It did, and its daemon was not told. */
	if (known->epoch >= 0 && !memcmp(s->incarnation[i], info.incarnation, sizeof(info.incarnation))) {
		node->life = known->epoch;
		return;
	}
	other = memcmp(known->directory_id, node->broker->directory_id,
		       sizeof(known->directory_id));
	/* another disk: not before the session of the old one is over */
	if (other && known->epoch >= 0 && !known->fenced)
		return sim_expire(s, i);
	for (p = 0; p < s->logs; p++) {
		if (known->epoch >= 0 &&
		    (other || !READ_ONCE(node->broker->clean) || info.previous_epoch != known->epoch) &&
		    !kbd_partition_forget(&s->part[p].decided, i + 1, other || node->outdated) &&
		    s->bug != SIM_BUG_UNCOMPARED)
			kbd_partition_doubt(&s->part[p].decided, i + 1);
		node->replica[p].lost = false;
	}
	memcpy(known->directory_id, node->broker->directory_id, sizeof(known->directory_id));
	memcpy(s->incarnation[i], info.incarnation, sizeof(info.incarnation));
	known->epoch = s->next_epoch++;
	known->fenced = true;
	known->stopping = false;
	node->since = s->index + 1;
	node->lost = false;
	node->demoted |= node->outdated;
	node->outdated = false;
	if (s->calm || sim_below(s, 8))
		node->life = known->epoch;
	sim_trace(s, "register", i, known->epoch, other);
	sim_decide(s);
}

void sim_heartbeat(struct sim *s, unsigned int i)
{
	struct kbd_broker *known = kbd_broker_find(&s->brokers, i + 1);
	struct sim_node *node = &s->node[i];

	if (node->joined < 0 || node->joined != known->epoch)
		return;
	if (sim_outage_report(s, i))
		sim_decide(s);
	if (!known->fenced)
		return;
	known->fenced = false;
	sim_trace(s, "session", i, node->life, 0);
	sim_decide(s);
}

void sim_stopping(struct sim *s, unsigned int i)
{
	kbd_broker_find(&s->brokers, i + 1)->stopping = true;
	sim_trace(s, "stopping", i, s->node[i].life, 0);
	sim_decide(s);
}

/* ---- what kernels ask ---- */

static enum kbd_refusal sim_change_isr(struct sim *s, const struct sim_wish *wish)
{
	struct kbd_isr_change change = {
		.leader = wish->from + 1,
		.broker_epoch = wish->life,
		.leader_epoch = wish->isr.leader_epoch,
		.partition_epoch = wish->isr.partition_epoch,
	};
	unsigned int i;

	for (i = 0; i < wish->isr.count; i++) {
		kbd_set_add(&change.isr, wish->isr.id[i]);
		change.epochs[i] = s->bug == SIM_BUG_STALE_EPOCH ?
				   kbd_broker_find(&s->brokers, wish->isr.id[i])->epoch :
				   wish->isr.epoch[i];
	}
	return kbd_partition_change_isr(&s->part[wish->part].decided, &s->brokers, &change);
}

void sim_take_wish(struct sim *s, const struct sim_wish *wish)
{
	const struct kbd_loss loss = {
		.id = wish->from + 1,
		.broker_epoch = wish->life,
		.partition_epoch = wish->isr.partition_epoch,
	};
	enum kbd_refusal ret;

	s->taken[s->takes++ % SIM_TAKEN] = *wish;
	if (wish->nth != s->part[wish->part].nth)
		return sim_trace(s, "wish of old", sim_at(wish->from, wish->part), wish->nth, 0);
	if (wish->isr.lost)
		ret = kbd_partition_lose(&s->part[wish->part].decided, &s->brokers, &loss);
	else
		ret = sim_change_isr(s, wish);
	sim_trace(s, "wish", sim_at(wish->from, wish->part), ret,
		  wish->isr.lost ? -1 : (s64)wish->isr.count);
	if (wish->isr.lost && ret == KBD_OK)
		s->node[wish->from].replica[wish->part].lost = false;
	sim_decide(s);
}

void sim_lose_leader(struct sim *s)
{
	unsigned int n;

	/* Nobody knows whether these were carried out. */
	for (n = 0; n < min_t(unsigned int, s->takes, SIM_TAKEN); n++)
		sim_net_wish(s, &s->taken[n]);
	s->stalled = true;
	sim_trace(s, "lose leader", s->takes, 0, 0);
}

/* ---- what kernels are told ---- */

void sim_replay(struct sim *s, unsigned int i)
{
	unsigned int index = s->index - min(s->index, SIM_HISTORY - 1U);

	sim_trace(s, "replay", i, index, s->index);
	for (; index <= s->index; index++)
		sim_net_push(s, i, index);
}

static void sim_copy_set(struct kbr_id_set *to, const struct kbd_set *from)
{
	to->count = from->count;
	memcpy(to->id, from->id, from->count * sizeof(from->id[0]));
}

static void sim_tell_brokers(struct sim *s, struct sim_node *node, const struct sim_msg *msg)
{
	struct kbr_peer peer = { .address.ss_family = AF_INET };
	struct kbr_cluster_change change = {
		.epoch = msg->life,
		.has_fenced = true,
		.fenced = msg->state.fenced[msg->to],
		.restored = node->demoted && s->bug != SIM_BUG_OLD_KEYS,
	};
	struct kbr_refusal why = {};
	unsigned int i;
	u32 op = 0;
	int err;

	for (i = 0; i < SIM_NODES; i++) {
		peer.id = i + 1;
		peer.epoch = msg->state.epoch[i];
		peer.fenced = msg->state.fenced[i];
		kbr_cluster_peer_set(node->broker, &peer, NULL, &why);
	}
	err = kbr_cluster_set(node->broker, &change, &op, &why);
	sim_expect(s, !err && !op, "a broker refuses its epoch", msg->to, err, msg->life);
}

/* As session.c: topics come before the partitions, and what a kernel has already is not told. */
static void sim_tell_topics(struct sim *s, unsigned int i, const struct sim_state *state)
{
	unsigned int p;

	for (p = 0; p < s->logs && !s->what; p++) {
		struct sim_replica *rep = &s->node[i].replica[p];
		u8 min_isr = state->part[p].min_isr;

		if (rep->nth != state->nth[p])
			sim_node_renew(s, i, p, state->nth[p], min_isr);
		else if (READ_ONCE(rep->topic->config.min_insync_replicas) != min_isr &&
			 s->help != SIM_BUG_CONFIG)
			sim_node_alter(s, i, p, min_isr);
		sim_undelete_tell(s, i, p, state);
	}
}

/*
 * Can @node follow @state? Not to a topic that came before the one it knows: daemons do not
 * go back, since they begin with their registration. Nor to another one without a disk: its
 * daemon tells it again.
 */
static bool sim_may_follow(const struct sim_node *node, const struct sim_state *state)
{
	unsigned int p;

	for (p = 0; p < SIM_PARTS; p++)
		if (state->nth[p] < node->replica[p].nth || state->returns[p] < node->replica[p].returns ||
		    (sim_deletes(&node->replica[p], state, p) && node->aborted))
			return false;
	return true;
}

/* Which replicas are being added, and since when the one of broker @id is, as the daemon tells */
static void sim_tell_added(const struct sim *s, const struct kbd_partition *part, s32 id,
			   struct kbr_replica_state *state)
{
	unsigned int i;

	for (i = 0; !s->habits.reuses_epochs && i < part->replicas.count; i++)
		if (kbd_partition_added(part, part->replicas.id[i]) >= 0)
			state->adding |= 1u << i;
	if (state->adding)
		state->added_epoch = max(kbd_partition_added(part, id), 0);
}

static int sim_tell_parts(struct sim *s, struct sim_node *node, const struct sim_state *state)
{
	struct kbr_replica_item *items = kvcalloc(s->logs, sizeof(*items), GFP_KERNEL);
	unsigned int p;
	u32 op = 0;
	int err;

	KUNIT_ASSERT_NOT_NULL(s->test, items);
	for (p = 0; p < s->logs; p++) {
		const struct kbd_partition *part = &state->part[p];

		strscpy(items[p].topic, node->replica[p].topic->name, sizeof(items[p].topic));
		memcpy(items[p].id, node->replica[p].topic->id, sizeof(items[p].id));
		items[p].state.leader = part->leader;
		items[p].state.leader_epoch = part->leader_epoch;
		items[p].state.partition_epoch = part->partition_epoch;
		items[p].state.unclean_epoch = part->unclean_epoch;
		sim_copy_set(&items[p].state.replicas, &part->replicas);
		sim_copy_set(&items[p].state.isr, &part->isr);
		sim_copy_set(&items[p].state.elr, &part->elr);
		items[p].state.min_isr = s->bug == SIM_BUG_CONFIG ? 0 : kbd_partition_minimum(part);
		sim_tell_added(s, part, node->tb->id, &items[p].state);
	}
	err = kbr_replica_set(node->broker, items, s->logs, &op, &node->tb->why);
	if (err)
		kvfree(items);
	return kbr_test_wait_op(node->tb, err, op);
}

/* The planted bug: who is told of another leader cuts its log at its high watermark. */
static void sim_cut_at_hw(struct kbr_partition *part)
{
	struct kbr_replica_diverging cut = { .start = -1 };

	if (!READ_ONCE(part->opened))
		return;
	cut.epoch = kbr_log_last_epoch(&part->log);
	cut.end = kbr_partition_hw(part);
	kbr_replica_truncate(part, kbr_partition_leader_epoch(part), &cut);
}

void sim_tell(struct sim *s, const struct sim_msg *msg)
{
	struct sim_node *node = &s->node[msg->to];
	s32 epoch[SIM_LOGS];
	bool lost[SIM_LOGS];
	s64 end[SIM_LOGS];
	unsigned int p;
	int err;

	/* the session belongs to the life */
	if (!node->up || msg->life != node->life || !sim_may_follow(node, &msg->state))
		return;
	sim_tell_topics(s, msg->to, &msg->state);
	for (p = 0; p < s->logs; p++) {
		lost[p] = kbr_partition_is_lost(node->replica[p].part);
		epoch[p] = kbr_partition_leader_epoch(node->replica[p].part);
		end[p] = sim_opened(node, p) ? kbr_log_end(&node->replica[p].part->log) : 0;
	}
	sim_tell_brokers(s, node, msg);
	err = sim_tell_parts(s, node, &msg->state);
	for (p = 0; p < s->logs; p++) {
		struct sim_replica *rep = &node->replica[p];

		if (!READ_ONCE(rep->part->opened))
			rep->lost = false;
		/* gone, or copied anew */
		if (!READ_ONCE(rep->part->opened) || (lost[p] && !kbr_partition_is_lost(rep->part)) ||
		    kbr_log_end(&rep->part->log) < end[p])
			rep->hw = 0;
		if (sim_opened(node, p) && epoch[p] != kbr_partition_leader_epoch(rep->part))
			rep->own_start = kbr_log_start(&rep->part->log);
		if (s->bug == SIM_BUG_TRUNCATE && epoch[p] != kbr_partition_leader_epoch(rep->part))
			sim_cut_at_hw(rep->part);
	}
	sim_expect(s, !err || err == -ESTALE || (node->refuses && (err == -EIO || err == -ENOSPC)),
		   "a broker refuses its role", msg->to, err, msg->state.part[0].partition_epoch);
	/* its daemon tells it again */
	if (!err || err == -ESTALE)
		node->joined = node->life;
	sim_trace(s, "told", msg->to, err, msg->state.part[0].partition_epoch);
}

/* ---- what may be lost ---- */

bool sim_counts(const struct sim *s, unsigned int i, unsigned int p)
{
	const struct kbd_partition *part = &s->part[p].decided;

	return kbd_set_has(&part->isr, i + 1) || kbd_set_has(&part->elr, i + 1);
}

bool sim_may_lose(const struct sim *s, unsigned int i)
{
	unsigned int j, p;
	bool other;

	/* what one has is enough then, and that may be this one yet */
	if (s->habits.min_isr < 2 || s->rotten)
		return false;
	for (p = 0; p < s->logs; p++) {
		other = false;
		for (j = 0; j < SIM_NODES; j++) {
			/* two are no minority */
			if (s->node[j].lost || s->node[j].replica[p].lost)
				return false;
			other |= j != i && sim_counts(s, j, p);
		}
		if (!other)
			return false;
	}
	return true;
}
