// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster rebalance": even out the brokers or make the moves of a file; show or cancel that. */
#include <stdlib.h>

#include "cluster/commands.h"
#include "cluster/goal.h"

const struct kb_opt kb_cluster_rebalance_opts[] = {
	KB_OPT_PLAN,
	KB_OPT_RATE,
	{ "replication-factor", 'r', "N", "also give each topic at least this many replicas" },
	{ "file", 'f', "FILE",
	  "apply only the moves in this Kafka reassignment JSON file; - reads standard input" },
	KB_OPT_BEGIN,
	{ "status", 0, NULL, "show running and pending reassignments" },
	{ "cancel", 0, NULL, "revert running reassignments, and start no new ones" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

static int show_status(void)
{
	struct kb_outlook outlook;
	int ret = kb_outlook_get(&outlook, "cannot show the progress");
	struct kb_json js;

	if (ret == KB_OK && kb.json) {
		kb_json_init(&js, stdout, true);
		kb_outlook_json_work(&js, NULL, &outlook);
		kb_json_finish(&js);
	} else if (ret == KB_OK) {
		kb_outlook_print_moves(&outlook);
		if (!kb_outlook_busy(&outlook))
			puts("nothing is moving");
		kb_outlook_print_work(&outlook);
	}
	kb_outlook_free(&outlook);
	return ret;
}

static int cancel(void)
{
	struct kb_goal goal = { .kind = KBD_TO_REBALANCE, .off = true, .failure = "cannot cancel" };
	int ret = kb_goal_set(&goal, NULL);

	if (ret == KB_OK)
		kb_remark("cancelled: moves in progress are reverted, and finished ones are kept");
	return ret;
}

/** kb_cluster_rebalance() - "cluster rebalance" */
int kb_cluster_rebalance(int argc, char **argv)
{
	struct kb_goal goal = { .kind = KBD_TO_REBALANCE, .failure = "cannot rebalance" };
	const char *file = kb_opt_get("file");
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_goal_opt_alone("status") ?: kb_goal_opt_alone("cancel") ?: kb_goal_opt_rate(&goal) ?:
	      kb_goal_opt_factor(&goal);
	if (ret != KB_OK)
		return ret;
	if (kb_opt_has("status"))
		return show_status();
	if (kb_opt_has("cancel"))
		return cancel();
	if (!file)
		return kb_goal_run(&goal);
	if (goal.factor)
		return kb_usage("--file cannot be used with --replication-factor: the file lists all replicas");
	goal.kind = KBD_TO_MOVE;
	goal.failure = "cannot apply the moves in the file";
	ret = kb_assignment_read(file, &goal.moves) ?: kb_goal_run(&goal);
	free(goal.moves.entry);
	return ret;
}
