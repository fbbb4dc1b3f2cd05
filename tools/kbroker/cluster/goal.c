// SPDX-License-Identifier: GPL-2.0-or-later
/* Goals from the command line, and their requests; see goal.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/goal.h"
#include "kbrokerd/net/rpc.h"

/* A lower rate is taken for one whose unit was forgotten. */
#define RATE_MIN	1024

int kb_goal_opt_rate(struct kb_goal *goal)
{
	const char *text = kb_opt_get("rate");
	char *size, *slash;
	bool good;

	goal->has_rate = text;
	if (!text || !strcasecmp(text, "unlimited"))
		return KB_OK;
	size = kb_strdup(text);
	slash = strchr(size, '/');
	if (slash && !strcasecmp(slash, "/s"))
		*slash = '\0';
	good = kb_read_size(size, &goal->rate);
	free(size);
	if (!good)
		return kb_usage("--rate: '%s' is not a number of bytes per second like 500k or 20M", text);
	if (goal->rate && goal->rate < RATE_MIN)
		return kb_usage("--rate: %d bytes per second is too low: give at least 1k, or a unit as in %dM",
				(int)goal->rate, (int)goal->rate);
	return KB_OK;
}

int kb_goal_opt_factor(struct kb_goal *goal)
{
	return kb_opt_s64("replication-factor", 1, KBROKER_REPLICATION_FACTOR_MAX, &goal->factor);
}

int kb_goal_opt_node(struct kb_goal *goal)
{
	char *dir = kb_daemon_dir();
	struct kb_daemon_conf conf = kb_daemon_conf_read(dir);
	int64_t own, id;
	int ret;

	own = conf.node_id[0] ? atoi(conf.node_id) : -1;
	id = own;
	ret = kb_opt_s64("id", 0, KBROKER_ID_MAX, &id) ?: kb_daemon_check(dir);
	if (ret == KB_OK && id < 0)
		ret = kb_usage("--id is missing, and %s/daemon.conf has no node.id", dir);
	goal->node = (uint32_t)id;
	goal->own = id == own;
	free(dir);
	return ret;
}

int kb_goal_arg_switch(struct kb_goal *goal, const char *word)
{
	goal->off = !strcasecmp(word, "off");
	return goal->off || !strcasecmp(word, "on") ? KB_OK : kb_usage("expected 'on' or 'off', not '%s'", word);
}

int kb_goal_opt_alone(const char *name)
{
	const struct kb_opt *opt;

	for (opt = kb.cmd->opts; kb_opt_has(name) && opt->name; opt++)
		if (kb_opt_has(opt->name) && strcmp(opt->name, name) && strcmp(opt->name, "id") &&
		    strcmp(opt->name, "daemon-dir"))
			return kb_usage("--%s cannot be used with --%s", name, opt->name);
	return KB_OK;
}

static void put_goal(struct kbd_buf *buf, const struct kb_goal *goal)
{
	size_t nest = kbd_nest(buf, KBD_A_GOAL);

	kbd_put_u8(buf, KBD_GOAL_KIND, goal->kind);
	if (goal->off)
		kbd_put_u8(buf, KBD_GOAL_OFF, 1);
	if (goal->kind == KBD_TO_LEAVE || goal->kind == KBD_TO_MAINTAIN || goal->kind == KBD_TO_REPLACE)
		kbd_put_u32(buf, KBD_GOAL_NODE, goal->node);
	if (goal->topic)
		kbd_put_text(buf, KBD_GOAL_TOPIC, goal->topic);
	if (goal->factor)
		kbd_put_u16(buf, KBD_GOAL_FACTOR, (u16)goal->factor);
	if (goal->has_rate)
		kbd_put_u64(buf, KBD_GOAL_RATE, (u64)goal->rate);
	if (goal->after_ms)
		kbd_put_u64(buf, KBD_GOAL_AFTER, (u64)goal->after_ms);
	kbd_nest_end(buf, nest);
}

static void put_move(struct kbd_buf *buf, const struct kb_assigned *move)
{
	size_t nest = kbd_nest(buf, KBD_A_MOVE);

	kbd_put_text(buf, KBD_MOVE_TOPIC, move->place.topic);
	kbd_put_u32(buf, KBD_MOVE_PARTITION, (u32)move->place.partition);
	kbd_put_ids(buf, KBD_MOVE_TO, move->replicas.id, (unsigned int)move->replicas.count);
	kbd_nest_end(buf, nest);
}

/* All moves are in one request, so that the controller accepts all or none. */
static int ask(enum kbd_kind kind, const struct kb_goal *goal, struct kb_outlook *outlook)
{
	struct kbd_buf buf = { 0 };
	size_t i;

	kbd_begin(&buf, kind);
	put_goal(&buf, goal);
	for (i = 0; i < goal->moves.count; i++) {
		put_move(&buf, &goal->moves.entry[i]);
		if (buf.len + KBD_FRAME_HEADER > KBD_FRAME_MAX) {
			kbd_buf_free(&buf);
			return kb_fail(E2BIG, "split the file", "%s: only %zu of the %zu partitions fit into a request",
				       goal->failure, i, goal->moves.count);
		}
	}
	return kb_outlook_ask(&buf, outlook, goal->failure);
}

int kb_goal_set(const struct kb_goal *goal, uint64_t *index)
{
	struct kb_outlook outlook = { 0 };
	int ret = ask(KBD_GOAL, goal, &outlook);

	if (ret == KB_OK && index)
		*index = kbd_u64(&outlook.answer.msg.attr[KBD_A_INDEX]);
	kb_outlook_free(&outlook);
	return ret;
}

int kb_goal_check(const struct kb_goal *goal, const char *failure)
{
	struct kb_outlook outlook = { 0 };
	struct kbd_buf buf = { 0 };
	int ret;

	kbd_begin(&buf, goal ? KBD_PLAN : KBD_PROGRESS);
	if (goal)
		put_goal(&buf, goal);
	ret = kb_outlook_ask(&buf, &outlook, failure);
	kb_outlook_free(&outlook);
	return ret;
}

/* A rebalance ends when it has done what it can. Only another plan shows whether that was everything. */
static int check_even(const struct kb_goal *goal)
{
	struct kb_outlook plan = { 0 };
	int ret = ask(KBD_PLAN, goal, &plan);

	if (ret == KB_OK && plan.obstacle[0])
		ret = kb_fail(ENOSPC, NULL,
			      "the rebalance ended before the brokers were balanced: %s",
			      plan.obstacle);
	kb_outlook_free(&plan);
	return ret;
}

static int carry_out(const struct kb_goal *goal, const struct kb_outlook *plan)
{
	uint64_t index = 0;
	char *hint;
	int ret;

	kb_signals_catch();
	ret = kb_goal_set(goal, &index);
	if (ret != KB_OK)
		return ret;
	if (!kb_opt_has("no-wait"))
		return kb_goal_wait(goal, index) ?: (goal->kind == KBD_TO_REBALANCE ? check_even(goal) : KB_OK);
	hint = kb_goal_hint(goal);
	kb_remark("started; %s", hint);
	free(hint);
	if (plan->obstacle[0])
		kb_warn_hint("the moves continue once this is resolved",
			     "moves are waiting: %s", plan->obstacle);
	return KB_OK;
}

int kb_goal_run(const struct kb_goal *goal)
{
	bool dry_run = kb_opt_has("dry-run");
	struct kb_outlook plan = { 0 };
	int ret = ask(KBD_PLAN, goal, &plan);

	if (ret == KB_OK && !kb.json && (dry_run || !kb.quiet)) {
		kb_outlook_print_plan(&plan, dry_run);
		ret = kb_out_check();
	}
	if (ret == KB_OK && dry_run)
		kb_note("this was a dry run: nothing has changed");
	else if (ret == KB_OK)
		ret = carry_out(goal, &plan);
	if (ret == KB_OK && kb.json)
		kb_outlook_json_plan(&plan, dry_run ? "planned" : kb_opt_has("no-wait") ? "started" : "done");
	kb_outlook_free(&plan);
	return ret;
}
