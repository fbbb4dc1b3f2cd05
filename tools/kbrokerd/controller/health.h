/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The assessment of a cluster's health: what is wrong, how to fix it, and how many more
 * nodes may fail.
 * "kbroker cluster status", "maintenance", "leave", the web page and the metrics all show this assessment. The code
 * does no I/O and reads no clock; checkup.c collects the facts that the replicated state lacks.
 */
#ifndef _KBROKERD_CONTROLLER_HEALTH_H
#define _KBROKERD_CONTROLLER_HEALTH_H

#include "kbrokerd/state/state.h"

struct kbd_verdicts;

/**
 * struct kbd_health_daemon - a member of the Raft group, as the controller sees it
 * @id: node.id
 * @rack: its rack, or ""
 * @voter: it votes
 * @leader: it is the controller
 * @answers: the controller hears from it
 * @reports: it sends heartbeats, which it also does while its disk hangs
 * @diverged: it has another history than the cluster
 * @up: the member responds and keeps up with the Raft log
 * @silent_ms: how long the controller has not heard from it
 * @lag: number of entries that it lacks
 * @copy: address of a copy of it that has connected lately, or NULL
 */
struct kbd_health_daemon {
	s32 id;
	const char *rack;
	bool voter;
	bool leader;
	bool answers;
	bool reports;
	bool diverged;
	bool up;
	u64 silent_ms;
	u64 lag;
	const char *copy;
};

/**
 * struct kbd_health_facts - health facts that are not in the replicated state
 * @daemons: number of members in @daemon
 * @daemon: the members of the Raft group
 * @thorough: all probes were repeated for this assessment
 * @verdicts: the brokers' symptoms
 * @stalled: 0 if entries commit; ENOSPC if most disks are full; otherwise another errno
 * @full: for each broker, in the order of kbd_state.brokers: its disk is full
 * @refusing: for each broker: its kernel keeps refusing the controller's changes
 * @unreached: for each broker: why the last connection to its listener has failed, or NULL
 * @cut_from: for each broker: another broker to which its node cannot connect, or KBD_NO_BROKER
 * @lost: a partition that has lost a log and has no other complete log; its topic is NULL if there is none
 */
struct kbd_health_facts {
	unsigned int daemons;
	const struct kbd_health_daemon *daemon;
	bool thorough;
	const struct kbd_verdicts *verdicts;
	int stalled;
	bool full[KBD_BROKERS_MAX];
	bool refusing[KBD_BROKERS_MAX];
	const char *unreached[KBD_BROKERS_MAX];
	s32 cut_from[KBD_BROKERS_MAX];
	struct kbd_ref lost;
};

/** kbd_health_put() - append the attributes of the answer to KBD_HEALTH */
void kbd_health_put(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_health_facts *facts);

#endif /* _KBROKERD_CONTROLLER_HEALTH_H */
