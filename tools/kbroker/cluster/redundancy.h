/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker creates its own topics with a replica on each of up to three brokers that the cluster has
 * at that time, and they grow with it only while healing is on.
 * "top" and "cluster status" warn of that in the same words.
 */
#ifndef KBROKER_TOOL_REDUNDANCY_H
#define KBROKER_TOOL_REDUNDANCY_H

#include <stddef.h>

#include "cluster/replica.h"

#define KB_OWN_TOPICS	2

/**
 * struct kb_redundancy - what was noted; zero it to start
 * @level: the cluster's level
 * @brokers: the first three brokers
 * @fewest: for each of the broker's own topics, the fewest replicas of a partition; 0 it has none
 * @min_isr: likewise, how many must be in sync; 0 it is not known
 */
struct kb_redundancy {
	uint32_t level;
	struct kb_ids brokers;
	size_t fewest[KB_OWN_TOPICS];
	size_t min_isr[KB_OWN_TOPICS];
};

/** kb_redundancy_note_broker() - a broker of the cluster; note those that run first */
void kb_redundancy_note_broker(struct kb_redundancy *found, int32_t id);
/** kb_redundancy_note_partition() - a partition of any topic */
void kb_redundancy_note_partition(struct kb_redundancy *found, const char *topic, size_t replicas, size_t min_isr);
/**
 * kb_redundancy_warning() - has own topic number @n too few replicas, or need too few in sync?
 * @remedy: out if so: arguments of the command that mends it, to be freed
 *
 * Return: a sentence, to be freed; or NULL.
 */
char *kb_redundancy_warning(const struct kb_redundancy *found, size_t n, char **remedy);

#endif /* KBROKER_TOOL_REDUNDANCY_H */
