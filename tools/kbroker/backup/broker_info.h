/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The broker that a backup reads from, or that a restore writes to. */
#ifndef KBROKER_TOOL_BACKUP_BROKER_INFO_H
#define KBROKER_TOOL_BACKUP_BROKER_INFO_H

#include "transfer/catalog.h"

#define KB_OFFSETS_TOPIC	"__consumer_offsets"

/**
 * struct kb_broker_info - the broker
 * @origin: id of its cluster, or else of its directory
 * @dir: its directory
 * @clustered: it is a node of a cluster
 * @brokers: the running brokers of that cluster, or 1
 * @fenced: its other brokers
 * @configs: its configs
 */
struct kb_broker_info {
	char *origin;
	char *dir;
	bool clustered;
	int brokers;
	int fenced;
	struct kb_config_list configs;
};

/**
 * kb_broker_info_load() - describe the broker, which must be connected to its cluster
 *
 * Return: KB_OK or KB_REFUSED (reported). Free @broker_info in both cases.
 */
int kb_broker_info_load(struct kb_nl *nl, struct kb_broker_info *broker_info);
void kb_broker_info_free(struct kb_broker_info *broker_info);
/** kb_broker_info_origin() - the origin of this machine's broker, to be freed; NULL (not reported) if none runs */
char *kb_broker_info_origin(void);

/**
 * kb_broker_info_coordinators() - find out whether all groups have a coordinator
 * @epoch: result: a number that rises when a coordinator changes; -1 if one is missing
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_broker_info_coordinators(struct kb_nl *nl, int64_t *epoch);

#endif /* KBROKER_TOOL_BACKUP_BROKER_INFO_H */
