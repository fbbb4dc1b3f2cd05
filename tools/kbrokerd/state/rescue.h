/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state with which the surviving nodes continue after the majority is lost.
 *
 * The state is built from one survivor's log, which lacks whatever the others decided without that
 * node. Suppose that the log of node 3 ends when a partition has leader epoch 7 and node 3 is in
 * its ISR. Nodes 1 and 2 then remove node 3 from the ISR and reach epoch 9, before both are lost.
 * If the survivors continued from that log, they would trust an outdated ISR, and use epochs 8 and
 * 9 again for different records. So the new state keeps these invariants:
 *
 * - The old log does not decide who leads. The new cluster begins with a recovery (recover.h), in
 *   which the survivors report their logs. The topics of the old log count as one more report.
 * - Broker epochs, leader epochs, Raft terms and Raft indexes skip far ahead, so that they do not
 *   repeat any that the lost nodes have used.
 * - Only the survivors remain registered. Each of them is fenced and has a new broker epoch, so no
 *   report from before the rescue counts.
 */
#ifndef _KBROKERD_STATE_RESCUE_H
#define _KBROKERD_STATE_RESCUE_H

#include "state.h"

/* Number of broker epochs, leader epochs and Raft terms to skip, since the lost nodes may have used them */
#define KBD_RESCUE_EPOCHS	1000000
/* Number of Raft indexes to skip: kernels use the index as the version of users and ACLs, so none may repeat */
#define KBD_RESCUE_INDEXES	1000000000

/* The ids of the nodes that continue after a rescue */
struct kbd_survivors {
	unsigned int count;
	s32 id[KBD_BROKERS_MAX];
};

/**
 * enum kbd_risk - the committed records of a partition that the survivors have, as far as a state shows
 * @KBD_RISK_NONE: all committed records
 * @KBD_RISK_BEHIND: only the records that a replica had when it fell out of sync
 * @KBD_RISK_GONE: no records
 */
enum kbd_risk {
	KBD_RISK_NONE,
	KBD_RISK_BEHIND,
	KBD_RISK_GONE,
};

bool kbd_survivors_has(const struct kbd_survivors *survivors, s32 id);
/** kbd_survivors_add() - add a node unless it is already listed; false if there are too many */
bool kbd_survivors_add(struct kbd_survivors *survivors, s32 id);
/** kbd_survivors_parse() - add ids that commas or blanks separate; false if @text has anything else */
bool kbd_survivors_parse(struct kbd_survivors *survivors, const char *text);

enum kbd_risk kbd_rescue_risk(const struct kbd_partition *part, const struct kbd_survivors *survivors);

/**
 * kbd_rescue_begin() - turn @state into the initial state of the survivors' cluster
 * @last: index of the last entry of the old log
 *
 * The state gets the highest level, and in @state->index the index at which the new log begins.
 */
void kbd_rescue_begin(struct kbd_state *state, u64 last, const struct kbd_survivors *survivors);

#endif /* _KBROKERD_STATE_RESCUE_H */
