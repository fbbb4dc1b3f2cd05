// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker cluster heal": show or set whether the cluster moves replicas by itself. */
#include <string.h>

#include "cluster/goal.h"
#include "when.h"

#define AFTER_MS_MIN	1000
#define AFTER_MS_MAX	(365 * 86400000LL)

const struct kb_opt kb_cluster_heal_opts[] = {
	{ "after", 0, "TIME", "how long a node may be silent before it is replaced, like 15m or 2h" },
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

/** kb_cluster_heal() - "cluster heal" */
int kb_cluster_heal(int argc, char **argv)
{
	struct kb_goal goal = { .kind = KBD_TO_HEAL, .failure = "cannot set healing" };
	int ret = read_after(&goal.after_ms);

	if (ret != KB_OK)
		return ret;
	if (!argc && !goal.after_ms)
		return show();
	ret = argc ? kb_goal_arg_switch(&goal, argv[0]) : keep_switch(&goal);
	if (ret == KB_OK)
		ret = kb_goal_set(&goal, NULL);
	return ret != KB_OK || kb.quiet ? ret : show();
}
