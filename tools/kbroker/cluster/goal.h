/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A goal is a state that the operator asks of the cluster. The daemons store it and the controller works
 * towards it, so a command only sets the goal and watches the progress.
 */
#ifndef KBROKER_TOOL_GOAL_H
#define KBROKER_TOOL_GOAL_H

#include "cluster/assignment.h"
#include "cluster/outlook.h"

#define KB_OPT_RATE	{ "rate", 0, "BYTES", \
	  "replication throttle per broker, in bytes per second; 0: no limit (default: 50M)" }
#define KB_OPT_PLAN	{ "dry-run", 0, NULL, "print the plan, and change nothing" }
#define KB_OPT_BEGIN	{ "no-wait", 0, NULL, "return as soon as the operation has started" }

/**
 * struct kb_goal - a cluster change that the operator requests, such as a rebalance; unused members are zero
 * @kind: its kind
 * @failure: the beginning of an error message ("cannot rebalance")
 * @off: cancel the goal, or switch it off
 * @node: node.id
 * @own: @node is this node
 * @remote: the command runs on no node, and kb_controller_try() itself waits for a controller
 * @topic: name of a topic
 * @factor: replication factor; in the check of a decommission, how many brokers will stay at most
 * @has_rate: @rate was given
 * @rate: bytes per second and broker; 0 sets no limit
 * @after_ms: how long a node may be silent before its replicas are recreated on other nodes
 * @moves: entries of a reassignment file
 */
struct kb_goal {
	enum kbd_goal_kind kind;
	const char *failure;
	bool off;
	uint32_t node;
	bool own;
	bool remote;
	const char *topic;
	int64_t factor;
	bool has_rate;
	int64_t rate;
	int64_t after_ms;
	struct kb_assignment moves;
};

/* All functions that return an int return enum kb_exit, and report their errors. */

/* These read --rate, --replication-factor, --id, and the argument "on" or "off". */
int kb_goal_opt_rate(struct kb_goal *goal);
int kb_goal_opt_factor(struct kb_goal *goal);
int kb_goal_opt_node(struct kb_goal *goal);
int kb_goal_arg_switch(struct kb_goal *goal, const char *word);
/** kb_goal_opt_alone() - refuse option @name together with any other option except --id and --daemon-dir */
int kb_goal_opt_alone(const char *name);

/** kb_goal_set() - submit @goal to the controller; @index, unless NULL, gets the goal's index in the Raft log */
int kb_goal_set(const struct kb_goal *goal, uint64_t *index);
/**
 * kb_goal_check() - ask whether the controller would accept @goal, or only whether it responds if @goal is NULL
 *
 * @failure begins the error message.
 */
int kb_goal_check(const struct kb_goal *goal, const char *failure);
/** kb_goal_run() - print the plan, set the goal and wait for it, as far as --dry-run and --no-wait allow */
int kb_goal_run(const struct kb_goal *goal);

/* goal_wait.c */

/** kb_goal_listed() - whether the cluster still works towards a goal */
bool kb_goal_listed(const struct kb_goal *goal, const struct kb_outlook *outlook);
/** kb_goal_wait() - show the progress until the goal that was set at @index is reached */
int kb_goal_wait(const struct kb_goal *goal, uint64_t index);
/** kb_goal_hint() - return a hint that names the commands for watching and cancelling @goal; the caller frees it */
char *kb_goal_hint(const struct kb_goal *goal);

#endif /* KBROKER_TOOL_GOAL_H */
