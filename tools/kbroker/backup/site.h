/* SPDX-License-Identifier: GPL-2.0-only */
/* The broker that a backup reads from, or that a restore writes to. */
#ifndef KBROKER_TOOL_BACKUP_SITE_H
#define KBROKER_TOOL_BACKUP_SITE_H

#include "transfer/catalog.h"

#define KB_OFFSETS_TOPIC	"__consumer_offsets"

/**
 * struct kb_site - the broker
 * @origin: id of its cluster, or else of its directory
 * @dir: its directory
 * @clustered: it is a node of a cluster
 * @brokers: the running brokers of that cluster, or 1
 * @configs: its configs
 */
struct kb_site {
	char *origin;
	char *dir;
	bool clustered;
	int brokers;
	struct kb_config_list configs;
};

/**
 * kb_site_load() - describe the broker, which must be in touch with its cluster
 *
 * Return: KB_OK or KB_REFUSED (reported). Free @site in both cases.
 */
int kb_site_load(struct kb_nl *nl, struct kb_site *site);
void kb_site_free(struct kb_site *site);
/** kb_site_origin() - the origin of this machine's broker, to be freed; NULL if none runs. It reports nothing. */
char *kb_site_origin(void);

/**
 * kb_site_coordinators() - find out whether all groups have a coordinator
 * @epoch: result: a number that rises when a coordinator changes; -1 if one is missing
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_site_coordinators(struct kb_nl *nl, int64_t *epoch);

#endif /* KBROKER_TOOL_BACKUP_SITE_H */
