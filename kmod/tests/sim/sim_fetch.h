/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The connections on which the followers of a simulated cluster fetch; see sim.h.
 *
 * A connection carries frames in order, in both directions. If one is lost, the connection is
 * reset. Each end closes by itself, so a request may arrive long after its follower has opened
 * another connection, and a response after its leader has died.
 */
#ifndef _KBR_TESTS_SIM_SIM_FETCH_H
#define _KBR_TESTS_SIM_SIM_FETCH_H

#include "codec/proto/fetched.h"
#include "links/fetcher.h"
#include "tests/sim/sim.h"

/**
 * struct sim_flow - one direction of a connection
 * @sent: frames that were sent
 * @gone: frames that have arrived or were dropped
 */
struct sim_flow {
	unsigned int sent;
	unsigned int gone;
};

/**
 * struct sim_conn - a follower's connection to a leader
 * @node: in sim.conns
 * @follower: its node
 * @leader: its node
 * @life: the follower's broker epoch
 * @link: the follower's end; NULL once it is closed
 * @served: the leader's end is open
 * @flow: by SIM_FETCH and SIM_ANSWER
 * @heard: when the follower began to wait for its next response
 * @req: the request that the leader handles
 * @parked: @req waits
 * @asked: what the requests that have arrived said last of each partition
 */
struct sim_conn {
	struct list_head node;
	unsigned int follower;
	unsigned int leader;
	s64 life;
	struct kbr_link *link;
	bool served;
	struct sim_flow flow[2];
	s64 heard;
	struct kbr_request req;
	bool parked;
	struct sim_asked asked[SIM_LOGS];
};

static inline bool sim_conn_carries(const struct sim_conn *conn, enum sim_msg_kind kind)
{
	return conn->flow[kind].gone != conn->flow[kind].sent;
}

/* ---- sim_net.c ---- */

/** sim_net_connect() - open a connection from node @i to the peer of @link */
struct sim_conn *sim_net_connect(struct sim *s, unsigned int i, struct kbr_link *link);
/** sim_net_send() - send a frame of @len bytes, with its size prefix; the caller fills it */
struct sim_msg *sim_net_send(struct sim *s, struct sim_conn *conn, enum sim_msg_kind kind,
			     size_t len);
/** sim_net_drop_frames() - drop what is on its way in one direction of @conn */
void sim_net_drop_frames(struct sim *s, struct sim_conn *conn, enum sim_msg_kind kind);

/* ---- sim_follower.c ---- */

/** sim_follower_take() - a response arrives */
void sim_follower_take(struct sim *s, const struct sim_msg *msg);

/* ---- sim_leader.c ---- */

/** sim_leader_take() - a request arrives */
void sim_leader_take(struct sim *s, const struct sim_msg *msg);
/** sim_leader_resume() - continue the parked request of @conn, if it was woken or has expired */
void sim_leader_resume(struct sim *s, struct sim_conn *conn);
/** sim_leader_close() - close the leader's end of @conn */
void sim_leader_close(struct sim *s, struct sim_conn *conn);

#endif /* _KBR_TESTS_SIM_SIM_FETCH_H */
