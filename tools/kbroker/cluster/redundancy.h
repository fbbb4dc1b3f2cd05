/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The broker creates its internal topics with a replica on each of up to three brokers that the cluster has at
 * that time. These topics get more replicas later only while healing is on. "top" and "cluster status" share the
 * warning about too few replicas.
 */
#ifndef KBROKER_TOOL_REDUNDANCY_H
#define KBROKER_TOOL_REDUNDANCY_H

#include <stddef.h>

#include "cluster/replica.h"

#define KB_OWN_TOPICS	2

/**
 * struct kb_redundancy - the replica counts of the internal topics; zero it to start
 * @brokers: the first three brokers
 * @fewest: for each internal topic, the lowest replica count of its partitions; 0 if it has no partitions
 * @min_isr: for each such topic, the replicas that must be in sync; 0 if unknown
 */
struct kb_redundancy {
	struct kb_ids brokers;
	size_t fewest[KB_OWN_TOPICS];
	size_t min_isr[KB_OWN_TOPICS];
};

/** kb_redundancy_note_broker() - record a broker of the cluster; pass the running brokers first */
void kb_redundancy_note_broker(struct kb_redundancy *found, int32_t id);
/** kb_redundancy_note_partition() - record a partition of any topic */
void kb_redundancy_note_partition(struct kb_redundancy *found, const char *topic, size_t replicas, size_t min_isr);
/**
 * kb_redundancy_warning() - check whether internal topic @n has too few replicas, or too low a min.insync.replicas
 * @remedy: result if so: arguments of the command that fixes it, to be freed
 *
 * Return: a sentence, to be freed; or NULL.
 */
char *kb_redundancy_warning(const struct kb_redundancy *found, size_t n, char **remedy);

#endif /* KBROKER_TOOL_REDUNDANCY_H */
