/* SPDX-License-Identifier: GPL-2.0-only */
/* Warns when compaction is turned on for a topic whose records have no keys, as lines do. */
#ifndef KBROKER_TOOL_KEYLESS_H
#define KBROKER_TOOL_KEYLESS_H

#include "nl.h"

/** kb_keyless_warn() - after --config or --delete-config was applied to @topic, or with NULL to the broker */
void kb_keyless_warn(struct kb_nl *nl, const char *topic);

#endif /* KBROKER_TOOL_KEYLESS_H */
