// SPDX-License-Identifier: GPL-2.0-only
/*
 * Messages on their way in a simulated cluster; see sim.h. A follower has one connection to
 * each leader, with one Fetch at a time for all partitions that it follows there. If it
 * stops waiting, it opens another connection, and messages of the old one may still arrive
 * at any later time.
 */
#include <linux/slab.h>

#include "broker/expiry.h"
#include "broker/replica_clean.h"
#include "broker/replica_follow.h"
#include "broker/replica_isr.h"
#include "tests/sim/sim.h"

/* In a hasty cluster brokers change while a wish that is about them is under way. */
static bool sim_is_late(struct sim *s, enum sim_msg_kind kind)
{
	return kind == SIM_WISH && s->habits.hasty ? sim_below(s, 4) :
						     !sim_below(s, s->habits.lateness);
}

static struct sim_msg *sim_msg_new(struct sim *s, enum sim_msg_kind kind, unsigned int from,
				   unsigned int to, s64 life)
{
	struct sim_msg *msg;

	if (s->count >= SIM_MSGS_MAX)
		return NULL;
	msg = kzalloc(sizeof(*msg), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(s->test, msg);
	msg->kind = kind;
	msg->from = from;
	msg->to = to;
	msg->life = life;
	/* One state that is late holds up all later ones. */
	if (sim_is_late(s, kind))
		msg->late = s->step + sim_below(s, kind == SIM_STATE && s->habits.orderly ? 100 : 400);
	list_add_tail(&msg->node, &s->msgs);
	s->count++;
	return msg;
}

static void sim_msg_free(struct sim_msg *msg)
{
	unsigned int p;

	for (p = 0; p < SIM_LOGS; p++)
		kfree(msg->part[p].buf);
	kfree(msg);
}

void sim_net_drop_all(struct sim *s)
{
	struct sim_msg *msg, *next;

	list_for_each_entry_safe(msg, next, &s->msgs, node) {
		list_del(&msg->node);
		sim_msg_free(msg);
	}
	s->count = 0;
}

/* ---- followers fetch ---- */

/* Partition @p, if @node follows @leader there */
static bool sim_ask_for(struct sim *s, struct sim_node *node, unsigned int leader, unsigned int p,
			struct sim_fetched *fetched)
{
	bool old = node->old || s->node[leader].old;
	struct kbr_replica_position pos;

	if (kbr_replica_get_position(node->replica[p].part, &pos) || pos.leader != (s32)leader + 1)
		return false;
	fetched->asked = true;
	fetched->nth = old ? 0 : node->replica[p].nth;
	memcpy(fetched->topic_id, node->replica[p].topic->id, sizeof(fetched->topic_id));
	fetched->fetch = (struct kbr_replica_fetch) {
		.id = node->tb->id,
		.broker_epoch = node->life,
		.leader_epoch = pos.leader_epoch,
		.last_epoch = pos.last_epoch,
		.offset = pos.end,
		.synced = s->bug == SIM_BUG_UNSYNCED ? pos.end : pos.synced,
		.start = pos.start,
		.hw = node->replica[p].told,
		.cleaned = pos.cleaned,
		.has_partition_epoch = !old && s->bug != SIM_BUG_READDED,
		.partition_epoch = pos.partition_epoch,
	};
	return true;
}

static void sim_fetch_from(struct sim *s, unsigned int i, unsigned int leader)
{
	struct sim_fetched part[SIM_LOGS] = {};
	struct sim_node *node = &s->node[i];
	struct sim_msg *msg;
	unsigned int p;
	bool any = false;

	for (p = 0; p < s->logs; p++)
		any |= sim_ask_for(s, node, leader, p, &part[p]);
	msg = any ? sim_msg_new(s, SIM_FETCH, i, leader, node->life) : NULL;
	if (!msg)
		return;
	msg->conn = node->link[leader].conn;
	memcpy(msg->part, part, sizeof(part));
	node->link[leader].in_flight = true;
	for (p = 0; p < s->logs; p++)
		if (part[p].asked)
			sim_trace(s, "fetch", sim_at(i, p), part[p].fetch.offset,
				  part[p].fetch.synced);
}

void sim_net_fetch(struct sim *s, unsigned int i)
{
	unsigned int leader;

	for (leader = 0; leader < SIM_NODES && s->node[i].joined >= 0; leader++)
		if (leader != i && !s->node[i].link[leader].in_flight)
			sim_fetch_from(s, i, leader);
}

void sim_net_hang_up(struct sim *s, unsigned int i)
{
	unsigned int leader;

	for (leader = 0; leader < SIM_NODES; leader++) {
		s->node[i].link[leader].conn++;
		s->node[i].link[leader].in_flight = false;
	}
	sim_trace(s, "hang up", i, 0, 0);
}

/* Records of @part from where the follower is on. */
static int sim_map(struct sim *s, struct kbr_partition *part, struct sim_fetched *fetched)
{
	struct kbr_log_pos pos = { .offset = fetched->fetch.offset };
	struct kbr_log_slice slice;
	int ret;

	ret = kbr_partition_map_replica(part, &pos, sim_below(s, 2) ? 1 : 2000, &slice,
					&fetched->bounds);
	if (ret != 1)
		return ret;
	fetched->buf = kmalloc(slice.len, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(s->test, fetched->buf);
	fetched->len = slice.len;
	ret = kbr_file_read(slice.file, fetched->buf, slice.len, slice.pos);
	sim_expect(s, ret == (int)slice.len, "a leader can't read its log", ret, slice.len,
		   slice.pos);
	kbr_log_unmap(&slice);
	return 0;
}

/* As the server's Fetch (server/api/fetch.c). */
static void sim_take_fetched(struct sim *s, const struct sim_replica *rep,
			     struct sim_fetched *fetched)
{
	struct kbr_partition *part = rep->part;
	int ret;

	fetched->bounds = KBR_PARTITION_NO_BOUNDS;
	/* one of the two is late: another topic has the name */
	if (fetched->nth && s->bug != SIM_BUG_NAME) {
		fetched->error = kbr_topic_check_id(rep->topic, fetched->topic_id);
		if (fetched->error)
			return;
	}
	ret = kbr_replica_fetched(part, &fetched->fetch, s->now, &fetched->diverging);
	fetched->diverges = ret == 1 && s->bug != SIM_BUG_TRUNCATE;
	if (ret >= 0)
		ret = kbr_partition_check_leader(part) ?:
		      kbr_partition_check_epoch(part, fetched->fetch.leader_epoch);
	if (!ret && fetched->diverges)
		ret = kbr_partition_get_bounds(part, &fetched->bounds);
	else if (!ret)
		ret = sim_map(s, part, fetched);
	if (!ret && fetched->fetch.cleaned >= 0)
		fetched->cleaned = kbr_replica_tombstones_below(part);
	fetched->error = ret;
}

static void sim_take_fetch(struct sim *s, const struct sim_msg *msg)
{
	struct sim_node *node = &s->node[msg->to];
	struct sim_msg *answer;
	unsigned int p;

	if (!node->up)
		return;
	answer = sim_msg_new(s, SIM_ANSWER, msg->to, msg->from, msg->life);
	if (!answer)
		return;
	answer->conn = msg->conn;
	for (p = 0; p < s->logs; p++) {
		answer->part[p] = msg->part[p];
		if (!msg->part[p].asked)
			continue;
		sim_take_fetched(s, &node->replica[p], &answer->part[p]);
		sim_trace(s, "fetched", sim_at(msg->to, p), answer->part[p].error,
			  answer->part[p].len);
	}
}

static int sim_truncate(struct sim *s, struct kbr_partition *part,
			const struct sim_fetched *fetched, s64 end)
{
	struct kbr_replica_diverging diverging = fetched->diverging;
	/* where it was asked: retention may have moved it meanwhile, and it is asked once more */
	s64 start = fetched->fetch.start;
	int err;

	sim_trace(s, "diverges", diverging.epoch, diverging.end, start);
	diverging.start = fetched->bounds.start;
	err = kbr_replica_truncate(part, fetched->fetch.leader_epoch, &diverging);
	if (err || kbr_log_end(&part->log) != end || kbr_log_start(&part->log) != start)
		return err;
	return -EBADMSG;
}

/* As the fetcher (kbr_link_obey() in links/fetch.c). */
static int sim_obey(struct sim *s, struct sim_replica *rep, unsigned int leader,
		    const struct sim_fetched *fetched)
{
	s32 epoch = fetched->fetch.leader_epoch;
	struct kbr_replica_position pos;
	int err;

	/* What was asked for a topic that is gone is not for the one that has its name. */
	if (fetched->nth && fetched->nth != rep->nth)
		return 0;
	err = kbr_replica_get_position(rep->part, &pos);
	if (err)
		return err;
	if (pos.leader_epoch != epoch || pos.leader != (s32)leader + 1)
		return 0;
	/* a repair cut the log meanwhile */
	if (pos.end < fetched->fetch.offset)
		return 0;
	if (fetched->error == -ERANGE && fetched->bounds.start > pos.end)
		return kbr_replica_restart(rep->part, epoch, fetched->bounds.start);
	if (fetched->error)
		return fetched->error;
	if (fetched->diverges)
		return sim_truncate(s, rep->part, fetched, pos.end);
	rep->told = fetched->bounds.hw;
	if (fetched->fetch.cleaned >= 0)
		kbr_replica_note_cleaned(rep->part, epoch, fetched->cleaned);
	return kbr_replica_append(rep->part, fetched->buf, fetched->len, epoch, fetched->bounds.hw,
				  fetched->bounds.start);
}

static void sim_take_answer(struct sim *s, const struct sim_msg *msg)
{
	struct sim_node *node = &s->node[msg->to];
	struct sim_link *link = &node->link[msg->from];
	unsigned int p;
	int err;

	if (!node->up || node->life != msg->life || link->conn != msg->conn)
		return;
	link->in_flight = false;
	/* A node with a new disk is lost if its leader's clock is as wrong as its own. */
	kbr_expiry_hear(node->broker, s->now + min(s->node[msg->from].clock_error, 0LL));
	for (p = 0; p < s->logs; p++) {
		const struct sim_fetched *fetched = &msg->part[p];
		struct sim_replica *rep = &node->replica[p];

		if (!fetched->asked)
			continue;
		err = sim_obey(s, rep, msg->from, fetched);
		/*
		 * An append that the disk refuses may come after the log was begun anew a little before.
		 * A cut that has to wait for the sync under way fails here, and is tried again.
		 */
		if ((node->refuses && (err == -EIO || err == -ENOSPC)) || (node->syncing && err == -EIO))
			rep->hw = min(rep->hw, kbr_partition_hw(rep->part));
		sim_trace(s, "answer", sim_at(msg->to, p), err, kbr_log_end(&rep->part->log));
		sim_expect(s, err != -EBADMSG || fetched->error,
			   "a follower is sent what does not follow", sim_at(msg->to, p),
			   fetched->fetch.offset, fetched->fetch.leader_epoch);
	}
}

/* ---- the controller ---- */

void sim_net_wish(struct sim *s, const struct sim_wish *wish)
{
	struct sim_msg *msg = sim_msg_new(s, SIM_WISH, wish->from, wish->from, wish->life);

	if (msg)
		msg->wish = *wish;
}

/* A leader does by itself what it should ask for. */
static void sim_change_alone(struct sim *s, const struct sim_wish *wish)
{
	struct kbr_partition *part = s->node[wish->from].replica[wish->part].part;
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	struct kbr_refusal why = {};

	if (!kbr_replica_get(part, &state, &role) || !wish->isr.count)
		return;
	state.isr.count = wish->isr.count;
	memcpy(state.isr.id, wish->isr.id, wish->isr.count * sizeof(wish->isr.id[0]));
	state.partition_epoch++;
	kbr_replica_apply(part, &state, &why);
	sim_trace(s, "alone", sim_at(wish->from, wish->part), state.isr.count, 0);
}

void sim_net_ask(struct sim *s, unsigned int i)
{
	struct sim_wish wish = { .from = i, .life = s->node[i].life };
	struct kbr_cluster_request *request;
	u64 id = 0;

	while ((request = kbr_cluster_request_next(s->node[i].broker, id))) {
		id = request->id;
		if (sim_expect(s, request->kind == KBR_REQUEST_ISR,
			       "a broker asks for what nobody wants", i, request->kind, 0)) {
			wish.part = 0;
			while (s->node[i].replica[wish.part].part != request->part)
				wish.part++;
			wish.nth = s->node[i].replica[wish.part].nth;
			wish.isr = request->isr;
		}
		kbr_cluster_request_put(request);
		sim_trace(s, "ask", sim_at(i, wish.part), wish.isr.count, wish.isr.lost);
		if (s->bug == SIM_BUG_ISR_ALONE)
			sim_change_alone(s, &wish);
		else
			sim_net_wish(s, &wish);
	}
}

/* ---- delivery ---- */

/* Must node @msg->to remove its log of @p, or its topic, for this? */
static bool sim_would_remove(const struct sim *s, const struct sim_msg *msg, unsigned int p)
{
	const struct sim_replica *rep = &s->node[msg->to].replica[p];

	return sim_deletes(rep, &msg->state, p) ||
	       (READ_ONCE(rep->part->opened) &&
		(!kbd_set_has(&msg->state.part[p].replicas, msg->to + 1) ||
		 kbr_partition_is_lost(rep->part)));
}

/* As a daemon, which tells a kernel nothing more while that is busy with what it was told */
static bool sim_is_busy(const struct sim *s, unsigned int i)
{
	const struct sim_msg *msg;
	unsigned int count = 0;

	list_for_each_entry(msg, &s->msgs, node)
		count += msg->kind == SIM_STATE && msg->to == i && msg->life == s->node[i].life;
	return count > 1;
}

void sim_net_push(struct sim *s, unsigned int i, unsigned int index)
{
	struct sim_node *node = &s->node[i];
	struct sim_msg *msg;
	unsigned int p;

	/* nothing from before the registration */
	if (!node->up || node->life < 0 || index < node->since ||
	    (s->habits.slow && sim_is_busy(s, i)))
		return;
	msg = sim_msg_new(s, SIM_STATE, i, i, node->life);
	if (!msg)
		return;
	msg->state = s->history[index % SIM_HISTORY];
	for (p = 0; p < s->logs && s->habits.slow; p++)
		if (sim_would_remove(s, msg, p))
			msg->late = s->step + 150 + sim_below(s, 250);
}

/* Who removes a log waits for the syncer, and hears nothing more until then. */
static bool sim_would_wait(const struct sim *s, const struct sim_msg *msg)
{
	const struct sim_node *node = &s->node[msg->to];
	unsigned int p;

	for (p = 0; p < s->logs && node->syncing && node->up; p++)
		if (sim_would_remove(s, msg, p))
			return true;
	return false;
}

/* May it come now? A daemon's messages go to and from the controller, not to other nodes. */
static bool sim_reaches(const struct sim *s, const struct sim_msg *msg)
{
	if (s->step < msg->late && !s->calm)
		return false;
	switch (msg->kind) {
	case SIM_FETCH:
	case SIM_ANSWER:
		return !s->cut[msg->from][msg->to];
	case SIM_STATE:
		return s->node[msg->to].linked && !sim_would_wait(s, msg);
	case SIM_WISH:
		return s->node[msg->from].linked && !s->stalled;
	}
	return false;
}

static void sim_take(struct sim *s, const struct sim_msg *msg)
{
	switch (msg->kind) {
	case SIM_FETCH:
		return sim_take_fetch(s, msg);
	case SIM_ANSWER:
		return sim_take_answer(s, msg);
	case SIM_STATE:
		return sim_tell(s, msg);
	case SIM_WISH:
		return sim_take_wish(s, &msg->wish);
	}
}

/* Does an older state wait for the same kernel? @waits: for which nodes there is one */
static bool sim_is_behind(const struct sim *s, const struct sim_msg *msg, bool *waits)
{
	bool behind = waits[msg->to];

	if (msg->kind != SIM_STATE || !s->habits.orderly || msg->life != s->node[msg->to].life)
		return false;
	waits[msg->to] = true;
	return behind;
}

static struct sim_msg *sim_pick(struct sim *s, unsigned int skip)
{
	struct sim_msg *msg, *first = NULL;
	bool waits[SIM_NODES] = {};

	list_for_each_entry(msg, &s->msgs, node) {
		if (sim_is_behind(s, msg, waits) || !sim_reaches(s, msg))
			continue;
		first = first ?: msg;
		if (!skip--)
			return msg;
	}
	return first;
}

bool sim_net_deliver(struct sim *s, bool chaos)
{
	/* the oldest as a rule */
	struct sim_msg *msg = sim_pick(s, chaos && !sim_below(s, 4) ? sim_below(s, 16) : 0);
	bool again;

	/* A full network loses what is stuck in it. */
	if (!msg && s->count >= SIM_MSGS_MAX) {
		msg = list_first_entry(&s->msgs, struct sim_msg, node);
		list_del(&msg->node);
		s->count--;
		sim_msg_free(msg);
		return false;
	}
	if (!msg)
		return false;
	list_del(&msg->node);
	s->count--;
	/* what is asked or told twice may come twice; a Fetch and its answer are their connection's */
	again = chaos && !sim_below(s, 8) &&
		(msg->kind == SIM_WISH || (msg->kind == SIM_STATE && !s->habits.orderly));
	if (!chaos || sim_below(s, s->habits.loss))
		sim_take(s, msg);
	if (again && s->count < SIM_MSGS_MAX) {
		list_add_tail(&msg->node, &s->msgs);
		s->count++;
	} else {
		sim_msg_free(msg);
	}
	return true;
}

void sim_net_catch_up(struct sim *s, unsigned int i)
{
	struct sim_msg *msg, *next;

	/* It has just started: no sync keeps it from removing a log, and nothing is sent meanwhile. */
	list_for_each_entry_safe(msg, next, &s->msgs, node) {
		if (msg->kind != SIM_STATE || msg->to != i)
			continue;
		list_del(&msg->node);
		s->count--;
		sim_tell(s, msg);
		sim_msg_free(msg);
	}
}
