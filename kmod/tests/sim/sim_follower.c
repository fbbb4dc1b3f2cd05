// SPDX-License-Identifier: GPL-2.0-only
/*
 * Runs the real fetcher of each simulated broker, in the place of links/link.c; see sim_fetch.h.
 * A link runs only when it was woken or a pause has ended, so a lost wake-up stalls it.
 */
#include "broker/expiry.h"
#include "control/fetcher_ops.h"
#include "tests/sim/sim_fetch.h"

/* A follower gives a connection up when a response is overdue by this long, ms */
#define SIM_LINK_STALL_MS	300

/* ---- connections ---- */

static struct sim_conn *sim_link_conn(struct sim *s, const struct kbr_link *link)
{
	struct sim_conn *conn;

	list_for_each_entry(conn, &s->conns, node)
		if (conn->link == link)
			return conn;
	return NULL;
}

static struct sim_conn *sim_link_connect(struct sim *s, unsigned int i, struct kbr_link *link)
{
	unsigned int to = link->peer - 1;
	struct sim_node *node = &s->node[i], *peer = &s->node[to];

	link->epoch = kbr_cluster_epoch(node->broker);
	if (link->epoch < 0 || !peer->up || s->cut[i][to] || s->cut[to][i])
		return NULL;
	/* A node with a new disk is lost if its leader's clock is as wrong as its own. */
	kbr_expiry_hear(node->broker, s->now + min(peer->clock_error, 0LL));
	link->allowed = KBR_FETCH_LINKS_MAX;
	link->state = KBR_LINK_READY;
	sim_trace(s, "connect", i, to, link->number);
	return sim_net_connect(s, i, link);
}

static void sim_link_close(struct sim *s, struct sim_conn *conn)
{
	struct kbr_link *link = conn->link;

	sim_trace(s, "hang up", conn->follower, conn->leader, link->number);
	conn->link = NULL;
	sim_net_drop_frames(s, conn, SIM_ANSWER);
	link->in_flight = 0;
	link->state = KBR_LINK_IDLE;
	link->ops->closed(link);
}

static bool sim_link_is_broken(const struct sim *s, const struct sim_conn *conn)
{
	if (!conn->served && !sim_conn_carries(conn, SIM_ANSWER))
		return true;
	/* In a cluster without faults, a new connection would hide a session that is stuck. */
	return !s->calm && conn->link->in_flight &&
	       s->now - conn->heard > s->habits.fetch_wait_ms + SIM_LINK_STALL_MS;
}

void sim_follower_hang_up(struct sim *s, unsigned int i)
{
	struct sim_conn *conn;

	list_for_each_entry(conn, &s->conns, node)
		if (conn->follower == i && conn->link)
			sim_link_close(s, conn);
}

/* ---- requests ---- */

/* Draw a limit that takes one batch, a few, or many. */
static u32 sim_link_limit(struct sim *s)
{
	if (sim_below(s, 3))
		return 4000;
	return sim_below(s, 2) ? 1 : 100 + sim_below(s, 400);
}

static void sim_link_ask(struct sim *s, struct sim_conn *conn)
{
	struct kbr_broker_config *config = &s->node[conn->follower].broker->config;
	struct kbr_link *link = conn->link;
	struct kbr_wire_writer *out = &link->out;

	WRITE_ONCE(config->replica_fetch_bytes_max, sim_link_limit(s));
	WRITE_ONCE(config->replica_fetch_response_max, sim_link_limit(s));
	if (!link->in_flight)
		conn->heard = s->now;
	while (link->ops->put(link)) {
		KUNIT_ASSERT_EQ(s->test, out->err, 0);
		if (conn->served)
			memcpy(sim_net_send(s, conn, SIM_FETCH, out->len)->frame, out->buf,
			       out->len);
		out->len = 0;
		s->fetches.all++;
		s->fetches.incremental += !link->opening;
		s->fetches.spread += link->number > 0;
	}
}

static void sim_link_run(struct sim *s, unsigned int i, struct kbr_link *link, bool woken)
{
	bool reconnect = test_and_clear_bit(KBR_LINK_RECONNECT, &link->flags);
	struct sim_conn *conn = sim_link_conn(s, link);
	bool wanted = link->ops->wanted(link);

	if (work_pending(&link->save) && cancel_work_sync(&link->save))
		kbr_link_save_work(&link->save);
	if (delayed_work_pending(&link->work))
		woken |= cancel_delayed_work(&link->work);
	if (conn && (reconnect || !wanted || sim_link_is_broken(s, conn))) {
		sim_link_close(s, conn);
		conn = NULL;
	}
	if (!conn && wanted) {
		conn = sim_link_connect(s, i, link);
		woken = true;
	}
	if (conn && (woken || !link->ops->next_retry(link)))
		sim_link_ask(s, conn);
}

void sim_follower_run(struct sim *s, unsigned int i)
{
	struct kbr_link *link;

	if (!s->node[i].up)
		return;
	list_for_each_entry(link, &s->node[i].fetcher->links, node)
		sim_link_run(s, i, link, false);
}

/* ---- responses ---- */

/* Check how the follower has fared with partition @p of the response @msg. */
static void sim_follower_check(struct sim *s, const struct sim_msg *msg, unsigned int p)
{
	const struct sim_asked *asked = &msg->asked[p];
	struct sim_node *node = &s->node[msg->to];
	struct sim_replica *rep = &node->replica[p];
	struct kbr_link_part *lp = rcu_dereference_protected(rep->part->replicas->fetched, true);
	int err;

	if (!lp)
		return;
	err = xchg(&lp->error, 0);
	/*
	 * An append that the disk refuses may follow a restart of the log. A truncation that has
	 * to wait for a running sync fails here, and is tried again.
	 */
	if ((node->refuses && (err == -EIO || err == -ENOSPC)) || (node->syncing && err == -EIO))
		rep->hw = min(rep->hw, kbr_partition_hw(rep->part));
	sim_trace(s, "took", sim_at(msg->to, p), err, kbr_log_end(&rep->part->log));
	/* Retention may have deleted the records that diverge. The follower then asks again. */
	if (asked->diverges && kbr_log_start(&rep->part->log) != asked->start)
		return;
	sim_expect(s, err != -EBADMSG || asked->code, "a follower is sent what does not follow",
		   sim_at(msg->to, p), asked->offset, asked->leader_epoch);
}

void sim_follower_take(struct sim *s, const struct sim_msg *msg)
{
	struct kbr_link *link = msg->conn->link;
	unsigned int p;
	int err;

	msg->conn->heard = s->now;
	err = link->ops->take(link, msg->frame + sizeof(__be32), msg->len - sizeof(__be32));
	sim_expect(s, !err, "a follower refuses a response", msg->to, msg->from, err);
	for (p = 0; p < s->logs; p++)
		if (msg->asked[p].answered)
			sim_follower_check(s, msg, p);
	/* A link may find the next response, or lose the processor, before it asks again. */
	if (!s->calm && !sim_below(s, 8))
		kbr_link_kick(link);
	else
		sim_link_run(s, msg->to, link, true);
}

/* ---- life ---- */

void sim_follower_spread(struct sim *s, unsigned int i)
{
	WRITE_ONCE(s->node[i].broker->config.replica_fetchers, 1 + sim_below(s, s->habits.links));
}

void sim_follower_start(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	WRITE_ONCE(node->broker->config.replica_fetch_wait_ms, s->habits.fetch_wait_ms);
	WRITE_ONCE(node->broker->config.replica_fetch_backoff_ms, 4 * KBR_LINK_RETRY_MS);
	sim_follower_spread(s, i);
	KUNIT_ASSERT_NULL(s->test, rcu_access_pointer(node->broker->fetcher));
	node->fetcher = kbr_fetcher_create(node->broker);
	KUNIT_ASSERT_NOT_NULL(s->test, node->fetcher);
	node->fetcher_wq = node->fetcher->wq;
	node->fetcher->wq = s->wq;
	rcu_assign_pointer(node->broker->fetcher, node->fetcher);
}

void sim_follower_leave(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	sim_follower_hang_up(s, i);
	/* Abort first, so that no link opens a socket once its work can run. */
	kbr_fetcher()->abort(node->broker);
	node->fetcher->wq = node->fetcher_wq;
	node->fetcher = NULL;
}
