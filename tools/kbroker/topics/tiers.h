/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The local and the remote storage of a tiered topic, as the describe commands show them. */
#ifndef KBROKER_TOOL_TOPICS_TIERS_H
#define KBROKER_TOOL_TOPICS_TIERS_H

#include "kernel/nl.h"

/* These print nothing unless the topic is tiered. */
int kb_tiers_print(struct kb_nl *nl, const char *topic);
void kb_tiers_print_partition(const struct kb_nl_msg *partition);

#endif /* KBROKER_TOOL_TOPICS_TIERS_H */
