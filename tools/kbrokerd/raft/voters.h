/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the voters of the Raft group. Each decision of the controller waits for the disks of a majority of voters, so
 * only five members vote in a large cluster. The others are observers, which still get all entries. An observer
 * replaces a voter that is silent for long. The voters are spread over the racks, so that the loss of one rack leaves a
 * majority if possible.
 */
#ifndef _KBROKERD_RAFT_VOTERS_H
#define _KBROKERD_RAFT_VOTERS_H

#include <stdbool.h>

#include "raft.h"

#define KBD_VOTERS_MAX		5
/* An observer replaces a voter that has been silent for this long. */
#define KBD_VOTERS_SILENT_MS	30000

/**
 * struct kbd_voter - a member, as the controller sees it
 * @id: node.id
 * @role: its role
 * @self: it is the controller
 * @silent: it was silent for KBD_VOTERS_SILENT_MS
 * @up: it answers now, and keeps up with the log
 * @rack: its rack; members with "" or NULL are in one rack
 */
struct kbd_voter {
	s32 id;
	enum kbd_raft_role role;
	bool self;
	bool silent;
	bool up;
	const char *rack;
};

/**
 * kbd_voters_next() - find the member whose role has to change next
 * @most: number of members that may vote
 * @after: node.id of the member whose role change was tried last; the search starts after it
 * @role: set to the new role of the member that was found
 *
 * Return: that member's node.id, or -1 if all roles are as they should be.
 */
s32 kbd_voters_next(const struct kbd_voter *members, unsigned int count, unsigned int most, s32 after,
		    enum kbd_raft_role *role);

#endif /* _KBROKERD_RAFT_VOTERS_H */
