/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state with which the survivors of a cluster go on after the loss of the majority. It is made of the
 * state in one survivor's log, which lacks whatever the others decided without that node. So the new cluster
 * begins with a recovery (recover.h), in which the survivors report their logs.
 */
#ifndef _KBROKERD_RESCUE_H
#define _KBROKERD_RESCUE_H

#include "state.h"

/* Broker epochs, leader epochs and Raft terms that are left out, since the lost nodes may have used them */
#define KBD_RESCUE_EPOCHS	1000000
/* Raft indexes that are left out: kernels tell versions of the users and ACLs apart by them */
#define KBD_RESCUE_INDEXES	1000000000

/**
 * struct kbd_survivors - the nodes that go on
 * @count: number of nodes
 * @id: their ids
 */
struct kbd_survivors {
	unsigned int count;
	s32 id[KBD_BROKERS_MAX];
};

/**
 * enum kbd_risk - the committed records of a partition that the survivors have, as far as a state shows
 * @KBD_RISK_NONE: all
 * @KBD_RISK_BEHIND: those that a replica had when it fell behind
 * @KBD_RISK_GONE: none
 */
enum kbd_risk {
	KBD_RISK_NONE,
	KBD_RISK_BEHIND,
	KBD_RISK_GONE,
};

bool kbd_survivors_has(const struct kbd_survivors *survivors, s32 id);
/** kbd_survivors_add() - add a node unless it is there; false if there are too many */
bool kbd_survivors_add(struct kbd_survivors *survivors, s32 id);
/** kbd_survivors_parse() - add ids that commas or blanks separate; false if @text has anything else */
bool kbd_survivors_parse(struct kbd_survivors *survivors, const char *text);

enum kbd_risk kbd_rescue_risk(const struct kbd_partition *part, const struct kbd_survivors *survivors);

/**
 * kbd_rescue_begin() - turn @state into the first one of the survivors' cluster
 * @last: index of the last entry of the old log
 *
 * The state gets the highest level, and in @state->index the index at which the new log begins.
 */
void kbd_rescue_begin(struct kbd_state *state, u64 last, const struct kbd_survivors *survivors);

#endif /* _KBROKERD_RESCUE_H */
