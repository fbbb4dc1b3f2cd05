/* SPDX-License-Identifier: GPL-2.0-only */
/* The local side of a following mirror, for its process and for "promote". Nothing here prints. */
#ifndef KBROKER_MIRROR_LOCAL_H
#define KBROKER_MIRROR_LOCAL_H

#include "mirror/status.h"
#include "nl.h"
#include "source.h"

/** kb_local_connect() - connect if the broker runs; 0 or -errno */
int kb_local_connect(struct kb_nl *nl);
/** kb_local_take_cluster_id() - the id that clients see, from a reply to KBROKER_CMD_BROKER_GET */
void kb_local_take_cluster_id(const struct kb_nl_msg *msg, void *id);
/** kb_local_cluster_id() - ask for that id; 0, or -errno unless the broker runs */
int kb_local_cluster_id(struct kb_nl *nl, char id[KB_CLUSTER_ID_SIZE]);
/** kb_local_range() - the committed offsets of a partition below the directory @root of the devices; 0 or -errno */
int kb_local_range(const char *root, const char *topic, int32_t partition, struct kb_range *range);
/** kb_local_status() - the entry of a partition in a mirror's status, or else that of its topic; or NULL */
const struct kb_mirror_part *kb_local_status(const struct kb_mirror_status *status, const char *topic,
					     int32_t partition);

#endif /* KBROKER_MIRROR_LOCAL_H */
