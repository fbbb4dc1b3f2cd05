/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The broker that runs on this node, and the cluster that it belongs to. */
#ifndef KBROKER_TOOL_NODE_RUNNING_H
#define KBROKER_TOOL_NODE_RUNNING_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define KB_UUID_SIZE	16

/**
 * struct kb_running - the running broker of this network namespace
 * @found: there is one; otherwise the rest is zero
 * @id: its node.id
 * @member: it belongs to a cluster
 * @cluster: that cluster's UUID
 * @state: enum kbroker_cluster_state
 * @tls: enum kbroker_cluster_tls
 * @level: the highest cluster level that its module supports
 * @agreed_level: its cluster's feature level, or 0 if it is unknown
 * @uid: its owner
 * @topics: number of its topics
 * @dir: directory of its logs
 */
struct kb_running {
	bool found;
	uint32_t id;
	bool member;
	unsigned char cluster[KB_UUID_SIZE];
	uint8_t state;
	uint8_t tls;
	uint16_t level;
	uint16_t agreed_level;
	uint32_t uid;
	uint32_t topics;
	char dir[PATH_MAX];
};

void kb_running_get(const char *name, struct kb_running *running);

#endif /* KBROKER_TOOL_NODE_RUNNING_H */
