/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker topic undelete --partition": the records of a replica that was moved away become a new topic. */
#ifndef KBROKER_TOOL_UNDELETE_REPLICA_H
#define KBROKER_TOOL_UNDELETE_REPLICA_H

#include "kernel/nl.h"
#include "topics/kept.h"

/**
 * kb_undelete_replica() - copy the newest directory that @filter selects into the new topic @as
 * @filter: has a partition or a directory
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_undelete_replica(struct kb_nl *nl, const struct kb_kept_filter *filter, const char *as);

#endif /* KBROKER_TOOL_UNDELETE_REPLICA_H */
