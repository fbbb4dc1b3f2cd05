/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of the controller that works towards the goals (goals.h). In each round it surveys the remaining work,
 * requests a plan if necessary, and proposes a KBD_STEP. reconcile.c runs the rounds, and progress.c reports their
 * progress. Like the rest of the controller it does no I/O and reads no clock.
 */
#ifndef _KBROKERD_CONTROLLER_RECONCILE_H
#define _KBROKERD_CONTROLLER_RECONCILE_H

#include "controller.h"
#include "drain.h"
#include "plan_job.h"
#include "verdict.h"

/**
 * struct kbd_watch - the times of a broker's state changes. Every daemon tracks them, so that the healing delay does
 *	not start again when the controller changes
 * @id: node.id
 * @fenced: its broker is fenced
 * @down: it is fenced, or its disk has failed
 * @since_ms: when @down last changed
 * @used_ms: when it last had replicas, or was not leaving
 * @epoch: its broker epoch when it was last active, or -1
 * @returned_ms: the last two times at which the broker was unfenced without a restart, latest first; 0 if never
 */
struct kbd_watch {
	s32 id;
	bool fenced;
	bool down;
	u64 since_ms;
	u64 used_ms;
	s64 epoch;
	u64 returned_ms[2];
};

/**
 * struct kbd_reconciler - the controller's work on the goals
 * @ops: the controller's operations
 * @arg: their first argument
 * @token: the controller's counter of proposals
 * @drains: the controller's changes that wait for running jobs
 * @watches: number of brokers in @watch
 * @watch: the brokers, in the order of kbd_state.brokers
 * @verdicts: their health
 * @changed_ms: when a broker was last added or removed
 * @sizes: the brokers' size reports
 * @sizes_ms: until when the brokers are asked for size reports
 * @asked_ms: since when the brokers have been asked
 * @proposed: number of steps that are not applied yet
 * @round_ms: time of the next round
 * @idle_index: Raft index of a state whose partitions needed nothing, or 0
 * @cast: the plan; it has only the moves that have not begun. NULL if there is none
 * @next: the plan that is being made, or NULL
 * @outdated: goals or brokers have changed since @next was begun
 * @skipped: a move of @cast could not begin
 * @planned_ms: when @cast was made
 * @pause_ms: delay from @planned_ms until the next plan, if this plan is used up and work remains
 * @lacking: lowest number of bytes left to copy that the moves in progress have reached
 * @gained_ms: when @lacking last fell, or a move began or ended
 * @outvoted: a daemon cannot be removed, since the others would have no majority
 * @trial: the plan of a dry run, or NULL
 * @trial_call: the request that waits for @trial
 * @trial_rate: the rate limit that the dry run's goal would have
 */
struct kbd_reconciler {
	const struct kbd_controller_ops *ops;
	void *arg;
	u64 *token;
	struct kbd_drains *drains;
	unsigned int watches;
	struct kbd_watch watch[KBD_BROKERS_MAX];
	struct kbd_verdicts verdicts;
	u64 changed_ms;
	struct kbd_sizes sizes;
	u64 sizes_ms;
	u64 asked_ms;
	unsigned int proposed;
	u64 round_ms;
	u64 idle_index;
	struct kbd_plan_job *cast;
	struct kbd_plan_job *next;
	bool outdated;
	bool skipped;
	u64 planned_ms;
	u64 pause_ms;
	u64 lacking;
	u64 gained_ms;
	bool outvoted;
	struct kbd_plan_job *trial;
	u64 trial_call;
	u64 trial_rate;
};

/**
 * struct kbd_load - the replica copies that a broker is sending, or fetching
 * @count: their number
 * @bytes: bytes left to copy
 */
struct kbd_load {
	unsigned int count;
	u64 bytes;
};

/**
 * struct kbd_survey - the work that the partitions need, as found by one scan
 * @aims: the goals, translated for the planner
 * @moving: number of the controller's moves in progress
 * @lacking: bytes that these moves have yet to copy
 * @ended: a move has ended, and has to be tidied up
 * @listed: a move that the operator has listed has not ended
 * @repairs: a partition needs a move that has not begun, other than for balance
 * @short_of: a topic or partition has fewer replicas than the rebalance asks for
 * @blocked: a partition whose move waits for @blocker; its topic is NULL if there is none
 * @blocker: a silent broker, or KBD_NO_BROKER if @blocked waits for a leader
 * @in: the copies that each broker fetches, in the order of kbd_state.brokers
 * @out: the copies that each broker sends, in the same order
 */
struct kbd_survey {
	struct kbd_aims aims;
	u32 moving;
	u64 lacking;
	bool ended;
	bool listed;
	bool repairs;
	bool short_of;
	struct kbd_ref blocked;
	s32 blocker;
	struct kbd_load in[KBD_BROKERS_MAX];
	struct kbd_load out[KBD_BROKERS_MAX];
};

/** kbd_reconcile_free() - free the reconciler's plans and reports; no plan job may be running */
void kbd_reconcile_free(struct kbd_reconciler *reconciler);
/** kbd_reconcile_lead() - reset the reconciler when this daemon becomes the controller or stops being it */
void kbd_reconcile_lead(struct kbd_reconciler *reconciler);
/** kbd_reconcile_applied() - an entry was applied with the result @err; @own: this daemon has proposed it */
void kbd_reconcile_applied(struct kbd_reconciler *reconciler, const struct kbd_state *state,
			   const struct kbd_message *msg, int err, bool own, u64 now_ms);
/** kbd_reconcile_tick() - run the reconciler's timed work on every daemon; @leads: this one is the controller */
void kbd_reconcile_tick(struct kbd_reconciler *reconciler, const struct kbd_state *state, bool leads, u64 now_ms);
/** kbd_reconcile_try() - start a KBD_PLAN dry run, which a later tick answers; false and @result if refused */
bool kbd_reconcile_try(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 call,
		       const struct kbd_message *msg, u64 now_ms, struct kbd_result *result);
/** kbd_reconcile_flaps() - whether broker @id has lately been fenced more than once, although it kept running */
bool kbd_reconcile_flaps(const struct kbd_reconciler *reconciler, s32 id, u64 now_ms);
/** kbd_reconcile_survey() - scan all partitions and fill @survey */
void kbd_reconcile_survey(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 now_ms,
			  struct kbd_survey *survey);
/** kbd_reconcile_answer() - answer KBD_PROGRESS, or KBD_PLAN if there is a @trial */
void kbd_reconcile_answer(struct kbd_reconciler *reconciler, const struct kbd_state *state, u64 call,
			  const struct kbd_plan_job *trial, u64 now_ms);

#endif /* _KBROKERD_CONTROLLER_RECONCILE_H */
