/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests over all partitions of one leader: Produce, and the Fetches of a session. */
#ifndef KBROKER_TOOL_BENCH_SPREAD_H
#define KBROKER_TOOL_BENCH_SPREAD_H

#include "bench/leaders.h"
#include "bench/payload.h"

#define KB_SPREAD_BATCHES 256

/**
 * struct kb_spread - the partitions of a leader
 * @target: the cluster
 * @load: the load
 * @leader: the leader
 * @partitions: their numbers
 * @count: how many
 * @places: the state of each partition of the topic, by its number
 * @chosen: the partitions of the Produce request that is being built
 * @batches: recent batches, by their number of records
 * @random: state of nrand48()
 * @session: id of the fetch session, or 0
 * @epoch: number of its next request
 * @moved: the partitions whose offsets the session has not been told
 * @moved_count: how many
 */
struct kb_spread {
	const struct kb_target *target;
	const struct kb_load *load;
	struct kb_leader leader;
	int32_t *partitions;
	int32_t count;
	struct kb_spread_place *places;
	int32_t *chosen;
	struct kb_payload batches[KB_SPREAD_BATCHES];
	unsigned short random[3];
	int32_t session;
	int32_t epoch;
	int32_t *moved;
	int32_t moved_count;
};

/** kb_spread_init() - collect the partitions of @leader; Fetches begin at their ends */
void kb_spread_init(struct kb_spread *s, const struct kb_target *target, const struct kb_load *load,
		    const struct kb_leader *leader);
void kb_spread_free(struct kb_spread *s);

/** kb_spread_produce() - make @w a request that has each of @records in a random partition */
void kb_spread_produce(struct kb_spread *s, struct kbr_wire_writer *w, uint32_t records);
/** kb_spread_produced() - check its reply; KB_OK or KB_REFUSED (reported) */
int kb_spread_produced(const struct kb_spread *s, struct kbr_wire_reader *r);

/** kb_spread_fetch() - make @w the next request of the session, which waits for a record */
void kb_spread_fetch(struct kb_spread *s, struct kbr_wire_writer *w);
/** kb_spread_fetched() - check its reply, and add to @records; KB_OK or KB_REFUSED (reported) */
int kb_spread_fetched(struct kb_spread *s, struct kbr_wire_reader *r, uint64_t *records);
/** kb_spread_leave() - end the session, since a broker limits their number; returns the same */
int kb_spread_leave(struct kb_spread *s);

#endif /* KBROKER_TOOL_BENCH_SPREAD_H */
