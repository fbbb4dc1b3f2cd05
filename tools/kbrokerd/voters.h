/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which members of the Raft group vote. Each decision of the controller waits for the
 * disks of most voters, so five vote in a large cluster, and the others are observers:
 * they get all entries. If a voter is silent for long, an observer takes its place. The votes are
 * spread over the racks, so that the loss of one leaves a majority if it can.
 */
#ifndef _KBROKERD_VOTERS_H
#define _KBROKERD_VOTERS_H

#include <stdbool.h>

#include "raft.h"

#define KBD_VOTERS_MAX		5
/* Another member votes for one that was silent for so long */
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
 * @after: the last one whose role was changed, or could not be: others come first
 * @role: its new role
 *
 * Return: its node.id, or -1 if all roles are as they should be.
 */
s32 kbd_voters_next(const struct kbd_voter *members, unsigned int count, unsigned int most, s32 after,
		    enum kbd_raft_role *role);

#endif /* _KBROKERD_VOTERS_H */
