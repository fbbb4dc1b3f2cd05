/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets planned changes of leaders wait for the jobs that workers hold (J21a of the ABI).
 *
 * All of the controller's entries pass through here. One that would end leader epochs of healthy
 * leaders is held back. The answers to their heartbeats name those partitions, and the entry is
 * proposed when each leader has reported them as drained, or its time is over. That happens twice:
 * for the jobs, which may write to any of these partitions, and then for the writes of devices.
 * Nothing of this is replicated: after a change of the controller the requests are repeated.
 */
#ifndef _KBROKERD_CONTROLLER_DRAIN_H
#define _KBROKERD_CONTROLLER_DRAIN_H

#include "controller.h"
#include "kbrokerd/state/state.h"

/**
 * struct kbd_drain_report - the queues of a broker, by its last heartbeat
 * @id: node.id
 * @queues: it has had a queue, or has a device open for writing
 * @timeout_ms: its group.share.drain.timeout.ms, with @queues
 * @drained: the last kbd_drains.version whose partitions it has drained
 */
struct kbd_drain_report {
	s32 id;
	bool queues;
	u32 timeout_ms;
	u64 drained;
};

/**
 * struct kbd_drains - the entries that wait
 * @ops: functions of the daemon
 * @arg: their first argument
 * @token: the controller's counter of proposals
 * @now_ms: the time of the last tick
 * @listen_ms: until this time it is not known whether any broker has queues
 * @first: the entries, oldest first
 * @version: rises when partitions are added; it begins at random, so that no report to another
 *	controller counts
 * @report: the brokers' reports, in the order of kbd_state.brokers
 */
struct kbd_drains {
	const struct kbd_controller_ops *ops;
	void *arg;
	u64 *token;
	u64 now_ms;
	u64 listen_ms;
	struct kbd_drain *first;
	u64 version;
	struct kbd_drain_report report[KBD_BROKERS_MAX];
};

/** kbd_drains_reset() - forget all entries and reports */
void kbd_drains_reset(struct kbd_drains *all, u64 listen_ms);
/** kbd_drains_needed() - whether entries may have to wait */
bool kbd_drains_needed(const struct kbd_drains *all, const struct kbd_state *state);
/** kbd_drains_propose() - propose @entry now or later; returns as kbd_controller_ops.propose */
int kbd_drains_propose(struct kbd_drains *all, const struct kbd_state *state,
		       const struct kbd_buf *entry, u64 token);
/** kbd_drains_hear() - note the @heartbeat of the registered broker @id, and add to its @answer */
void kbd_drains_hear(struct kbd_drains *all, const struct kbd_state *state, s32 id,
		     const struct kbd_message *heartbeat, struct kbd_buf *answer);
/** kbd_drains_tick() - propose the entries that need not wait any longer */
void kbd_drains_tick(struct kbd_drains *all, const struct kbd_state *state, u64 now_ms);
/** kbd_drains_applied() - the entry with @token was applied */
void kbd_drains_applied(struct kbd_drains *all, u64 token);
/** kbd_drains_overdue() - the token of a request that needs an interim answer, once; or 0 */
u64 kbd_drains_overdue(struct kbd_drains *all);
/** kbd_drains_steps() - count the KBD_STEP entries that wait, and @drop them or not */
unsigned int kbd_drains_steps(struct kbd_drains *all, bool drop);

#endif /* _KBROKERD_CONTROLLER_DRAIN_H */
