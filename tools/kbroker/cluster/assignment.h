/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON files of Kafka's kafka-reassign-partitions.sh. */
#ifndef KBROKER_TOOL_ASSIGNMENT_H
#define KBROKER_TOOL_ASSIGNMENT_H

#include "cluster/replica.h"

/**
 * struct kb_assigned - one partition's entry in a reassignment file
 * @place: the partition
 * @replicas: its new brokers, the preferred leader first
 */
struct kb_assigned {
	struct kb_place place;
	struct kb_ids replicas;
};

/**
 * struct kb_assignment - the entries of a reassignment file
 * @entry: sorted by topic and partition, malloc()ed
 * @count: number of entries, at least one
 */
struct kb_assignment {
	struct kb_assigned *entry;
	size_t count;
};

/**
 * kb_assignment_read() - parse a JSON file in the format of kafka-reassign-partitions.sh
 * @path: "-" is standard input
 * @all: result; the caller frees its entries, also after an error
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_assignment_read(const char *path, struct kb_assignment *all);

#endif /* KBROKER_TOOL_ASSIGNMENT_H */
