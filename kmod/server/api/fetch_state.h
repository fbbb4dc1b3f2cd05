/* SPDX-License-Identifier: GPL-2.0-only */
/* The state of a Fetch request, for fetch.c and fetch_follower.c. */
#ifndef _KBR_SERVER_API_FETCH_STATE_H
#define _KBR_SERVER_API_FETCH_STATE_H

#include <linux/ktime.h>

#include "broker/partition_txn.h"
#include "server/fetch_session.h"
#include "server/server.h"

/**
 * struct kbr_fetch_state - the state of a Fetch request
 * @committed: read_committed
 * @replica: node.id that a follower claims, or -1 for a consumer
 * @replica_epoch: the follower's authenticated broker epoch
 * @refused: the client claims to be a follower, but has not authenticated as that broker
 * @owes: the client is over its fetch quota, and gets no records
 * @err: top-level error
 * @want_session: the client asks for a new session
 * @by_id: topics are named by their ids
 * @min_bytes: wait until the response has this many bytes
 * @max_bytes: limit for the records of the whole response
 * @deadline: end of the wait for @min_bytes (kbr_clock_mono_ns())
 * @throttled_ms: for a follower, ms until the replication throttle lets a held-back partition be served
 * @rack: the consumer's rack, if it may be redirected to a replica there; or NULL
 * @session: the session in use, or NULL
 * @own: partitions, if there is no session
 * @parts: the session's partitions, or @own
 * @entries: wait queue entries, one per partition
 * @reply_at: start of the response body in the reply
 */
struct kbr_fetch_state {
	bool committed;
	bool refused;
	bool owes;
	bool want_session;
	bool by_id;
	s32 replica;
	s64 replica_epoch;
	int err;
	s32 min_bytes;
	s32 max_bytes;
	ktime_t deadline;
	s64 throttled_ms;
	char *rack;
	struct kbr_fetch_session *session;
	struct kbr_fetch_parts own;
	struct kbr_fetch_parts *parts;
	struct kbr_waiter_entry *entries;
	size_t reply_at;
};

/**
 * struct kbr_fetch_answer - state while a Fetch response is written
 * @all: include unchanged partitions, too
 * @topics: topics written so far
 * @partitions: partitions written for the last topic
 * @session_at: where the session's id is in the reply
 * @topics_at: where the number of topics is in the reply
 * @partitions_at: position in the reply of the last topic's partition count
 * @topic: name of the last topic
 * @aborted: aborted transactions of the current partition
 * @producers: a producer snapshot for the current partition, or NULL
 * @producers_len: its length; 0 if none is to be sent
 * @producers_sum: bytes of all such snapshots
 * @left: bytes of records that still fit
 * @have: bytes counted towards the request's min_bytes
 * @missed: the first partition that waits for remote records and is not late, else the last
 * @now: the response has something urgent, such as an error, and must be sent without waiting
 * @hints: the response names the current leader of a partition
 */
struct kbr_fetch_answer {
	bool all;
	s32 topics;
	s32 partitions;
	size_t session_at;
	size_t topics_at;
	size_t partitions_at;
	const char *topic;
	struct kbr_aborted_list aborted;
	void *producers;
	size_t producers_len;
	size_t producers_sum;
	s64 left;
	s64 have;
	struct kbr_fetch_part *missed;
	bool now;
	bool hints;
};

static inline bool kbr_fetch_is_replica(const struct kbr_request *req)
{
	const struct kbr_fetch_state *state = req->priv;

	return state->replica >= 0;
}

/* Does the session watch the partitions for changes, so that a request need not check all of them? */
static inline bool kbr_fetch_watches(const struct kbr_fetch_state *state)
{
	return state->session && state->session->replica == state->replica && !state->refused;
}

#endif /* _KBR_SERVER_API_FETCH_STATE_H */
