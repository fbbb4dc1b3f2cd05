/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The option --hold, which adds a group to the retention.hold.groups of the topic that it reads. */
#ifndef KBROKER_TOOL_GROUPS_HOLD_H
#define KBROKER_TOOL_GROUPS_HOLD_H

#include "kbroker.h"

#define KB_OPT_HOLD \
	{ "hold", 0, NULL, "keep the group's unfinished records beyond a set retention time" }

/**
 * kb_hold_add() - add @group to the retention.hold.groups of @topic, and wait until that is stored
 *
 * The other entries stay. If the topic names the group already, nothing is sent, so the caller
 * needs no permissions. The group need not exist. Call this before the first read.
 *
 * Return: KB_OK, or an exit status after the error was reported.
 */
int kb_hold_add(const char *topic, const char *group);

#endif /* KBROKER_TOOL_GROUPS_HOLD_H */
