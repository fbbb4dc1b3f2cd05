// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster heal": show or set whether the cluster moves replicas by itself. */
#include <errno.h>
#include <string.h>

#include "cli/when.h"
#include "cluster/commands.h"
#include "cluster/goal.h"

#define AFTER_MS_MIN	1000
#define AFTER_MS_MAX	(365 * 86400000LL)

const struct kb_opt kb_cluster_heal_opts[] = {
	{ "after", 0, "TIME",
	  "how long a node may be unreachable before it is replaced, such as 15m or 2h" },
	{ "now", 0, "LIST",
	  "replace these unreachable nodes now, no matter how many others are down" },
	KB_OPT_BEGIN,
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/* A bare number is refused: taken for milliseconds, it would have a node replaced at each reboot. */
static int read_after(int64_t *ms)
{
	const char *text = kb_opt_get("after");

	if (!text)
		return KB_OK;
	if (!text[strspn(text, "0123456789")] || !kb_when_read_span(text, ms))
		return kb_usage("--after: '%s' is not a time with a unit, like 90s, 15m or 2h", text);
	if (*ms < AFTER_MS_MIN || *ms > AFTER_MS_MAX)
		return kb_usage("--after: %s is not between a second and a year", text);
	return KB_OK;
}

static int show(void)
{
	struct kb_outlook outlook;
	int ret = kb_outlook_get(&outlook, "cannot show whether healing is on");
	struct kb_json js;

	if (ret == KB_OK && kb.json) {
		kb_json_init(&js, stdout, true);
		kb_outlook_json_healing(&js, NULL, &outlook);
		kb_json_finish(&js);
	} else if (ret == KB_OK) {
		kb_outlook_print_healing(&outlook);
		kb_outlook_print_work(&outlook);
	}
	kb_outlook_free(&outlook);
	return ret;
}

/* --after alone leaves healing on or off. */
static int keep_switch(struct kb_goal *goal)
{
	struct kb_outlook outlook = { 0 };
	int ret = kb_outlook_get(&outlook, goal->failure);

	goal->off = !outlook.heal;
	kb_outlook_free(&outlook);
	return ret;
}

/* --now. All nodes are checked first, so that a mistake in the list changes nothing. */
static int replace(void)
{
	struct kb_goal goal = { .kind = KBD_TO_REPLACE, .failure = "cannot replace the node" };
	struct kbd_attr node[KBD_NODE_END];
	struct kb_outlook outlook = { 0 };
	struct kb_ids ids;
	int ret = kb_ids_parse("--now", kb_opt_get("now"), &ids) ?: kb_outlook_get(&outlook, goal.failure);
	size_t i;

	for (i = 0; ret == KB_OK && i < ids.count; i++) {
		if (!kb_outlook_node(&outlook, (uint32_t)ids.id[i], node))
			ret = kb_fail(ENOENT, "'kbroker cluster status' lists the brokers", "broker %d does not exist",
				      ids.id[i]);
		else if (!node[KBD_NODE_SILENT].data)
			ret = kb_fail(EBUSY, "'kbroker cluster leave' drains a running node",
				      "broker %d is active",
				      ids.id[i]);
	}
	kb_outlook_free(&outlook);
	kb_signals_catch();
	for (i = 0; ret == KB_OK && i < ids.count; i++) {
		goal.node = (uint32_t)ids.id[i];
		ret = kb_goal_set(&goal, NULL);
	}
	for (i = 0; ret == KB_OK && !kb_opt_has("no-wait") && i < ids.count; i++) {
		goal.node = (uint32_t)ids.id[i];
		ret = kb_goal_wait(&goal, UINT64_MAX);
	}
	return ret != KB_OK || kb.quiet ? ret : show();
}

/** kb_cluster_heal() - "cluster heal" */
int kb_cluster_heal(int argc, char **argv)
{
	struct kb_goal goal = { .kind = KBD_TO_HEAL, .failure = "cannot set healing" };
	int ret = read_after(&goal.after_ms);

	if (ret != KB_OK)
		return ret;
	if (kb_opt_has("now"))
		return argc || goal.after_ms ? kb_usage("--now cannot be used with 'on', 'off' or --after") : replace();
	if (kb_opt_has("no-wait"))
		return kb_usage("--no-wait needs --now");
	if (!argc && !goal.after_ms)
		return show();
	ret = argc ? kb_goal_arg_switch(&goal, argv[0]) : keep_switch(&goal);
	if (ret == KB_OK)
		ret = kb_goal_set(&goal, NULL);
	return ret != KB_OK || kb.quiet ? ret : show();
}
