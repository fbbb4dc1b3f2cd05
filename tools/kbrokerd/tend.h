/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of the controller that works towards the goals (goals.h). In each round it looks at what is left to
 * do, has a plan made if it needs one, and proposes a KBD_STEP. tend.c does that, and progress.c describes it.
 * Like the rest of the controller it does no I/O and reads no clock.
 */
#ifndef _KBROKERD_TEND_H
#define _KBROKERD_TEND_H

#include "controller.h"
#include "forecast.h"

/**
 * struct kbd_watch - since when a node has been as it is. Every daemon knows that, so that healing does not
 *	wait anew after a change of the controller
 * @id: node.id
 * @fenced: its broker is fenced
 * @since_ms: when that last changed
 * @used_ms: when it last had replicas, or was not leaving
 * @epoch: its broker epoch when it was last active, or -1
 * @returned_ms: when it last became active again without a restart, and the time before that; 0 if never
 */
struct kbd_watch {
	s32 id;
	bool fenced;
	u64 since_ms;
	u64 used_ms;
	s64 epoch;
	u64 returned_ms[2];
};

/**
 * struct kbd_tend - the controller's work on the goals
 * @ops: the controller's operations
 * @arg: their first argument
 * @token: the controller's counter of proposals
 * @watches: number of brokers in @watch
 * @watch: the brokers, in the order of kbd_state.brokers
 * @changed_ms: when one of them last came or went
 * @sizes: their reports
 * @sizes_ms: until when they are asked for reports
 * @asked_ms: since when they have been
 * @proposed: number of steps that are not applied yet
 * @round_ms: time of the next round
 * @idle_index: Raft index of a state whose partitions needed nothing, or 0
 * @cast: the plan; it has only the moves that have not begun. NULL if there is none
 * @next: the plan that is being made, or NULL
 * @outdated: goals or brokers have changed since @next was begun
 * @skipped: a move of @cast could not begin
 * @planned_ms: when @cast was made
 * @pause_ms: time from then until the next plan, if this one is used up and something is left to do
 * @lacking: fewest bytes that the moves under way have had to copy
 * @gained_ms: when that number last fell, or a move began or ended
 * @outvoted: a daemon cannot be removed, since the others would have no majority
 * @trial: the plan of a dry run, or NULL
 * @trial_call: the request that waits for it
 * @trial_rate: the rate that it would have
 */
struct kbd_tend {
	const struct kbd_controller_ops *ops;
	void *arg;
	u64 *token;
	unsigned int watches;
	struct kbd_watch watch[KBD_BROKERS_MAX];
	u64 changed_ms;
	struct kbd_sizes sizes;
	u64 sizes_ms;
	u64 asked_ms;
	unsigned int proposed;
	u64 round_ms;
	u64 idle_index;
	struct kbd_forecast *cast;
	struct kbd_forecast *next;
	bool outdated;
	bool skipped;
	u64 planned_ms;
	u64 pause_ms;
	u64 lacking;
	u64 gained_ms;
	bool outvoted;
	struct kbd_forecast *trial;
	u64 trial_call;
	u64 trial_rate;
};

/**
 * struct kbd_load - the copies that a broker sends, or those that it fetches
 * @count: their number
 * @bytes: what is left of them
 */
struct kbd_load {
	unsigned int count;
	u64 bytes;
};

/**
 * struct kbd_survey - what the partitions need
 * @aims: what the goals mean now
 * @moving: number of the controller's moves that are under way
 * @lacking: bytes that they have yet to copy
 * @ended: a move has ended, and has to be tidied up
 * @listed: a move that the operator has listed has not ended
 * @repairs: a partition needs a move that has not begun, other than for balance
 * @short_of: a topic or partition has fewer replicas than the rebalance asks for
 * @blocked: a partition whose move waits for @blocker; its topic is NULL if there is none
 * @blocker: a silent broker, or KBD_NO_BROKER for a leader
 * @in: what each broker fetches, in the order of kbd_state.brokers
 * @out: what each one sends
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

/** kbd_tend_free() - free what it holds; no plan may be in the making */
void kbd_tend_free(struct kbd_tend *tend);
/** kbd_tend_lead() - this daemon has become the controller, or no longer is */
void kbd_tend_lead(struct kbd_tend *tend);
/** kbd_tend_applied() - an entry was applied with the result @err; @own: this daemon has proposed it */
void kbd_tend_applied(struct kbd_tend *tend, const struct kbd_state *state, const struct kbd_message *msg, int err,
		      bool own, u64 now_ms);
/** kbd_tend_tick() - call this on every daemon; @leads: it is the controller */
void kbd_tend_tick(struct kbd_tend *tend, const struct kbd_state *state, bool leads, u64 now_ms);
/** kbd_tend_try() - begin the dry run of KBD_PLAN, which a later tick answers; false if @result refuses it */
bool kbd_tend_try(struct kbd_tend *tend, const struct kbd_state *state, u64 call, const struct kbd_message *msg,
		  u64 now_ms, struct kbd_result *result);
/** kbd_tend_flaps() - whether broker @id has lately been fenced more than once, although it kept running */
bool kbd_tend_flaps(const struct kbd_tend *tend, s32 id, u64 now_ms);
/** kbd_tend_survey() - look at all partitions */
void kbd_tend_survey(struct kbd_tend *tend, const struct kbd_state *state, u64 now_ms, struct kbd_survey *survey);
/** kbd_tend_answer() - answer KBD_PROGRESS, or KBD_PLAN if there is a @trial */
void kbd_tend_answer(struct kbd_tend *tend, const struct kbd_state *state, u64 call, const struct kbd_forecast *trial,
		     u64 now_ms);

#endif /* _KBROKERD_TEND_H */
