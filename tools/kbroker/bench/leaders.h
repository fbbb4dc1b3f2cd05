/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the controller of a cluster, and the leaders of a load's partitions. */
#ifndef KBROKER_TOOL_BENCH_LEADERS_H
#define KBROKER_TOOL_BENCH_LEADERS_H

#include "bench/kafka_client.h"
#include "bench/target.h"

/**
 * struct kb_leader - the leader of a partition
 * @address: where it listens
 * @id: its node.id
 * @end: the partition's end at the last look
 */
struct kb_leader {
	struct kb_address address;
	int32_t id;
	int64_t end;
};

/**
 * struct kb_leaders - the data of a target that speaks Kafka's protocol
 * @bootstrap: the address that the user gave
 * @controller: where topics are created and deleted
 * @partitions: how many the topic has; 0 if it does not exist
 * @replicas: how many its first partition has
 * @ready: partitions that have a leader, and all their replicas in sync
 * @of: an entry for each partition of the load
 */
struct kb_leaders {
	struct kb_address bootstrap;
	struct kb_address controller;
	int32_t partitions;
	int32_t replicas;
	int32_t ready;
	struct kb_leader of[];
};

/* These return KB_OK or KB_REFUSED (reported). */

/** kb_leaders_ask() - find the controller; with @load also the leaders of its topic */
int kb_leaders_ask(struct kb_target *target, const struct kb_load *load);
/** kb_leaders_wait() - wait until each partition is ready, and its leader has told its end */
int kb_leaders_wait(struct kb_target *target, const struct kb_load *load);
/** kb_leaders_malformed() - report a malformed reply */
int kb_leaders_malformed(const struct kb_target *target);

#endif /* KBROKER_TOOL_BENCH_LEADERS_H */
