// SPDX-License-Identifier: GPL-2.0-or-later
/* Waits for a goal, and shows the progress: as a bar on a terminal, and otherwise as lines for a log. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/served.h"
#include "cluster/goal.h"

#define POLL_MS		250
#define FIRST_LINE_MS	1000
#define LINE_MS		10000
/* The speed is measured over at least this time. */
#define MEASURE_MS	10000
#define NO_ANSWER_MS	120000
/* Not an exit status: the wait goes on. */
#define WAITING		(-1)

/**
 * struct waiter - the state of a wait
 * @goal: its goal
 * @index: cancellations up to this index of the daemons' log were for other goals
 * @bar: the progress line
 * @line_ms: when the next line for a log is due
 * @silent_ms: since when no controller has answered, or 0
 * @most: the most work that was left at any time
 * @base: the beginning of the measurement of the speed
 * @base.ms: its time
 * @base.work: the work that was left
 * @base.rate: the limit
 * @obstacle: the last one that was reported, malloc()ed; or NULL
 */
struct waiter {
	const struct kb_goal *goal;
	uint64_t index;
	struct kb_progress bar;
	int64_t line_ms;
	int64_t silent_ms;
	uint64_t most;
	struct {
		int64_t ms;
		uint64_t work;
		uint64_t rate;
	} base;
	char *obstacle;
};

char *kb_goal_hint(const struct kb_goal *goal)
{
	char command[32] = "rebalance";

	if (goal->kind == KBD_TO_REPLACE)
		return kb_strdup("'kbroker cluster rebalance --status' shows more, 'kbroker cluster heal off' cancels");
	if (goal->kind == KBD_TO_LEAVE)
		snprintf(command, sizeof(command), "leave --id %u", goal->node);
	return kb_asprintf("'kbroker cluster rebalance --status' shows more, 'kbroker cluster %s --cancel' cancels",
			   command);
}

static bool find_goal(const struct kb_goal *goal, const struct kb_outlook *outlook, struct kbd_attr *attrs)
{
	size_t pos = 0;

	while (kb_outlook_next(outlook, &pos, KBD_A_GOAL, attrs, KBD_GOAL_END))
		if (kbd_u8(&attrs[KBD_GOAL_KIND]) == goal->kind &&
		    (!attrs[KBD_GOAL_NODE].data || kbd_u32(&attrs[KBD_GOAL_NODE]) == goal->node) &&
		    (!goal->topic || !strcmp(kbd_text(&attrs[KBD_GOAL_TOPIC]), goal->topic)))
			return true;
	return false;
}

bool kb_goal_listed(const struct kb_goal *goal, const struct kb_outlook *outlook)
{
	struct kbd_attr attrs[KBD_GOAL_END];

	return find_goal(goal, outlook, attrs);
}

/* Make room for a message. */
static void clear_bar(struct waiter *waiter)
{
	kb_progress_end(&waiter->bar);
	kb_progress_start(&waiter->bar, "moving");
}

/* Each partition counts like a page of bytes, so that empty ones show progress, too. */
static uint64_t work_left(const struct kb_outlook *outlook)
{
	return outlook->bytes + 4096ULL * (outlook->moves + outlook->leaders);
}

/* The time left at the measured speed, or until that is known at the limit; -1 if there is no progress */
static int64_t estimate_ms(struct waiter *waiter, const struct kb_outlook *outlook)
{
	uint64_t work = work_left(outlook);
	int64_t now = kb_mono_ms();

	if (!waiter->base.work || work > 2 * waiter->base.work || outlook->rate != waiter->base.rate ||
	    outlook->obstacle[0]) {
		waiter->base.ms = now;
		waiter->base.work = work;
		waiter->base.rate = outlook->rate;
	}
	if (now - waiter->base.ms < MEASURE_MS)
		return kb_outlook_time_ms(outlook);
	if (work >= waiter->base.work)
		return -1;
	return (int64_t)((double)(now - waiter->base.ms) * (double)work / (double)(waiter->base.work - work));
}

static void show(struct waiter *waiter, const struct kb_outlook *outlook)
{
	uint64_t work = work_left(outlook);
	char buf[KB_LEFT_TEXT];
	const char *left = kb_outlook_left(outlook, estimate_ms(waiter, outlook), buf);

	if (outlook->obstacle[0] && strcmp(outlook->obstacle, waiter->obstacle ?: "")) {
		clear_bar(waiter);
		kb_warn_hint("the moves continue once this is resolved; "
			     "Ctrl-C stops waiting, and shows how to cancel them",
			     "moves are waiting: %s", outlook->obstacle);
		free(waiter->obstacle);
		waiter->obstacle = kb_strdup(outlook->obstacle);
	}
	if (work > waiter->most)
		waiter->most = work;
	kb_progress_update(&waiter->bar, waiter->most - work, waiter->most ?: 1, "%s", left);
	if (waiter->bar.on || !work || kb_mono_ms() < waiter->line_ms)
		return;
	waiter->line_ms = kb_mono_ms() + LINE_MS;
	kb_remark("%d%% done: %s", (int)(100 * (double)(waiter->most - work) / (double)waiter->most), left);
}

static int take_answer(struct waiter *waiter, const struct kb_outlook *outlook)
{
	struct kbd_attr listed[KBD_GOAL_END], node[KBD_NODE_END];
	const struct kb_goal *goal = waiter->goal;
	bool found = find_goal(goal, outlook, listed);

	waiter->silent_ms = 0;
	if (found && (!goal->topic || kbd_u16(&listed[KBD_GOAL_FACTOR]) == goal->factor)) {
		if (outlook->cancelled > waiter->index)
			waiter->index = outlook->cancelled;
		if (outlook->planned || outlook->obstacle[0])
			show(waiter, outlook);
		return WAITING;
	}
	clear_bar(waiter);
	if (found)
		return kb_fail(ECANCELED, NULL, "another command has asked for replication factor %u instead",
			       kbd_u16(&listed[KBD_GOAL_FACTOR]));
	if (goal->kind == KBD_TO_REPLACE && kb_outlook_node(outlook, goal->node, node) &&
	    kbd_u32(&node[KBD_NODE_REPLICAS]))
		return kb_fail(ECANCELED, NULL, "node %u keeps its replicas: %s", goal->node,
			       node[KBD_NODE_SILENT].data ? "healing was switched off" : "it is active again");
	if (goal->kind == KBD_TO_LEAVE ? kb_outlook_node(outlook, goal->node, node) :
					 outlook->cancelled > waiter->index)
		return kb_fail(ECANCELED,
					  "finished moves are kept; "
					  "repeat the command to complete the others",
			       "cancelled by another command");
	return KB_OK;
}

static int give_up(struct waiter *waiter, int err, const char *why)
{
	char *hint = kb_goal_hint(waiter->goal);

	clear_bar(waiter);
	kb_fail(err, hint, "%s; repeat the command to wait again%s", why,
		waiter->goal->own ? ", and to stop this node at the end" : "");
	free(hint);
	return KB_REFUSED;
}

static int miss_daemon(struct waiter *waiter)
{
	static const char start[] = "kbroker cluster start";
	char *served = kb_served_node_command(start, -1);
	char *why = kb_asprintf("this node's daemon does not answer: '%s' starts it",
				served ?: start);
	int ret = give_up(waiter, ETIMEDOUT, why);

	free(why);
	free(served);
	return ret;
}

/* @err: from kb_outlook_try() */
static int take_error(struct waiter *waiter, int err)
{
	clear_bar(waiter);
	if (waiter->goal->remote)
		return give_up(waiter, err, "no controller answers, and the moves need one");
	if (!waiter->silent_ms) {
		waiter->silent_ms = kb_mono_ms();
		kb_remark("waiting for %s", err < 0 ? "this node's daemon" : "a controller");
	}
	if (kb_mono_ms() - waiter->silent_ms < NO_ANSWER_MS)
		return WAITING;
	if (err < 0)
		return miss_daemon(waiter);
	return give_up(waiter, ETIMEDOUT,
		       "there is no controller: the moves continue once most daemons are running; " KB_HINT_RESCUE);
}

int kb_goal_wait(const struct kb_goal *goal, uint64_t index)
{
	int64_t began = kb_mono_ms();
	struct waiter waiter = { .goal = goal, .index = index, .line_ms = began + FIRST_LINE_MS };
	char span[24];
	int ret;

	clear_bar(&waiter);
	do {
		struct kb_outlook outlook = { 0 };
		int err = kb_poll(NULL, 0, POLL_MS) ? -EINTR : kb_outlook_try(&outlook);

		if (kb_interrupted())
			ret = give_up(&waiter, EINTR,
				      "interrupted, but the cluster continues to move replicas");
		else
			ret = err ? take_error(&waiter, err) : take_answer(&waiter, &outlook);
		kb_outlook_free(&outlook);
	} while (ret == WAITING);
	if (ret == KB_OK && !kb.json && !kb.quiet && !goal->remote)
		printf("done after %s\n", kb_human_span(kb_mono_ms() - began, span));
	free(waiter.obstacle);
	return ret;
}
