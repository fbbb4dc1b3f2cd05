/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Making sure that a node of a cluster knows the cluster's present topics, leaders and settings. */
#ifndef KBROKER_TOOL_CATCH_UP_H
#define KBROKER_TOOL_CATCH_UP_H

#include <stdbool.h>

#include "kernel/nl.h"

/** kb_cluster_is_in_touch() - does this reply show a node with a session and all topics? */
bool kb_cluster_is_in_touch(const struct kb_nl_msg *msg);

/**
 * kb_catch_up() - wait until the broker has all that its controller has decided so far
 * @clustered: result, unless it is NULL: the broker is a node of a cluster. No other one waits.
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_catch_up(struct kb_nl *nl, bool *clustered);

#endif /* KBROKER_TOOL_CATCH_UP_H */
