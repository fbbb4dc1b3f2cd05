// SPDX-License-Identifier: GPL-2.0-only
/*
 * Messages on their way in a simulated cluster; see sim.h. Those between a daemon and the
 * controller are lost, repeated and reordered. Frames belong to connections; see sim_fetch.h.
 */
#include <linux/slab.h>

#include "tests/sim/sim_fetch.h"

/* Frames are late or lost this much more rarely, since each holds up or ends its connection. */
#define SIM_FRAME_LUCK	4
/* More messages than this without any other event are an endless loop. */
#define SIM_BURST_MAX	20000

static bool sim_is_frame(enum sim_msg_kind kind)
{
	return kind == SIM_FETCH || kind == SIM_ANSWER;
}

/* Draw whether a message of @kind meets a fault that hits one of @n. */
static bool sim_is_unlucky(struct sim *s, enum sim_msg_kind kind, unsigned int n)
{
	return !sim_below(s, sim_is_frame(kind) ? SIM_FRAME_LUCK * n : n);
}

/* In a hasty cluster brokers change while a wish that is about them is under way. */
static bool sim_is_late(struct sim *s, enum sim_msg_kind kind)
{
	return kind == SIM_WISH && s->habits.hasty ? sim_below(s, 4) :
						     sim_is_unlucky(s, kind, s->habits.lateness);
}

static struct sim_msg *sim_msg_new(struct sim *s, enum sim_msg_kind kind, unsigned int from,
				   unsigned int to, s64 life, size_t len)
{
	struct sim_msg *msg;

	if (s->count >= SIM_MSGS_MAX && !sim_is_frame(kind))
		return NULL;
	msg = kzalloc(sizeof(*msg) + len, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(s->test, msg);
	msg->kind = kind;
	msg->from = from;
	msg->to = to;
	msg->life = life;
	msg->frame = (u8 *)(msg + 1);
	msg->len = len;
	/* One state that is late holds up all later ones. */
	if (sim_is_late(s, kind))
		msg->late = s->step + sim_below(s, kind == SIM_STATE && s->habits.orderly ? 100 : 400);
	/* Half of the late frames come before their follower gives up. */
	if (msg->late && sim_is_frame(kind) && sim_below(s, 2))
		msg->late = s->step + sim_below(s, 30);
	list_add_tail(&msg->node, &s->msgs);
	s->count += !sim_is_frame(kind);
	return msg;
}

static void sim_msg_unlink(struct sim *s, struct sim_msg *msg)
{
	list_del(&msg->node);
	if (msg->conn)
		msg->conn->flow[msg->kind].gone++;
	else
		s->count--;
}

static void sim_msg_drop(struct sim *s, struct sim_msg *msg)
{
	sim_msg_unlink(s, msg);
	kfree(msg);
}

/* ---- connections ---- */

struct sim_conn *sim_net_connect(struct sim *s, unsigned int i, struct kbr_link *link)
{
	struct sim_conn *conn = kzalloc(sizeof(*conn), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(s->test, conn);
	conn->follower = i;
	conn->leader = link->peer - 1;
	conn->life = link->epoch;
	conn->link = link;
	conn->served = true;
	list_add_tail(&conn->node, &s->conns);
	return conn;
}

struct sim_msg *sim_net_send(struct sim *s, struct sim_conn *conn, enum sim_msg_kind kind,
			     size_t len)
{
	struct sim_msg *msg = sim_msg_new(s, kind, conn->follower, conn->leader, conn->life, len);

	if (kind == SIM_ANSWER)
		swap(msg->from, msg->to);
	msg->conn = conn;
	msg->number = conn->flow[kind].sent++;
	return msg;
}

void sim_net_drop_frames(struct sim *s, struct sim_conn *conn, enum sim_msg_kind kind)
{
	struct sim_msg *msg, *next;

	list_for_each_entry_safe(msg, next, &s->msgs, node)
		if (msg->conn == conn && msg->kind == kind)
			sim_msg_drop(s, msg);
}

static void sim_conn_reset(struct sim *s, struct sim_conn *conn)
{
	sim_trace(s, "reset", conn->follower, conn->leader, 0);
	sim_leader_close(s, conn);
	sim_net_drop_frames(s, conn, SIM_ANSWER);
}

/* Resume parked requests, and free the connections that their followers have left. */
static void sim_conns_tend(struct sim *s, bool chaos)
{
	struct sim_conn *conn, *next;

	list_for_each_entry_safe(conn, next, &s->conns, node) {
		if (!conn->link && !sim_conn_carries(conn, SIM_FETCH)) {
			sim_leader_close(s, conn);
			list_del(&conn->node);
			kfree(conn);
		} else if (conn->parked && s->node[conn->leader].up) {
			if (!chaos || sim_below(s, 2))
				sim_leader_resume(s, conn);
		}
	}
}

void sim_net_drop_all(struct sim *s)
{
	struct sim_msg *msg, *next;

	list_for_each_entry_safe(msg, next, &s->msgs, node)
		sim_msg_drop(s, msg);
	sim_conns_tend(s, false);
}

/* ---- the controller ---- */

void sim_net_wish(struct sim *s, const struct sim_wish *wish)
{
	struct sim_msg *msg = sim_msg_new(s, SIM_WISH, wish->from, wish->from, wish->life, 0);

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
	msg = sim_msg_new(s, SIM_STATE, i, i, node->life, 0);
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
		return !s->cut[msg->from][msg->to] && s->node[msg->to].up &&
		       msg->number == msg->conn->flow[msg->kind].gone;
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
		return sim_leader_take(s, msg);
	case SIM_ANSWER:
		return sim_follower_take(s, msg);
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

/* A full network loses the oldest of the daemons' messages that are stuck in it. */
static void sim_net_overflow(struct sim *s)
{
	struct sim_msg *msg;

	list_for_each_entry(msg, &s->msgs, node)
		if (!msg->conn)
			return sim_msg_drop(s, msg);
}

bool sim_net_deliver(struct sim *s, bool chaos)
{
	struct sim_msg *msg;
	bool again;

	sim_conns_tend(s, chaos);
	/* the oldest as a rule */
	msg = sim_pick(s, chaos && !sim_below(s, 4) ? sim_below(s, 16) : 0);
	if (!msg && s->count >= SIM_MSGS_MAX)
		sim_net_overflow(s);
	if (!msg)
		return false;
	sim_msg_unlink(s, msg);
	/* what is asked or told twice may come twice; a Fetch and its answer are their connection's */
	again = chaos && !sim_below(s, 8) &&
		(msg->kind == SIM_WISH || (msg->kind == SIM_STATE && !s->habits.orderly));
	if (!chaos || !sim_is_unlucky(s, msg->kind, s->habits.loss))
		sim_take(s, msg);
	else if (msg->conn)
		sim_conn_reset(s, msg->conn);
	if (again && s->count < SIM_MSGS_MAX) {
		list_add_tail(&msg->node, &s->msgs);
		s->count++;
	} else {
		kfree(msg);
	}
	return true;
}

void sim_net_deliver_all(struct sim *s)
{
	unsigned int count = 0;

	while (!s->what && sim_net_deliver(s, false))
		sim_expect_progress(s, ++count < SIM_BURST_MAX, "brokers talk in a loop", 0, 0, 0);
}

void sim_net_catch_up(struct sim *s, unsigned int i)
{
	struct sim_msg *msg, *next;

	/* It has just started: no sync keeps it from removing a log, and nothing is sent meanwhile. */
	list_for_each_entry_safe(msg, next, &s->msgs, node) {
		if (msg->kind != SIM_STATE || msg->to != i)
			continue;
		sim_msg_unlink(s, msg);
		sim_tell(s, msg);
		kfree(msg);
	}
}
