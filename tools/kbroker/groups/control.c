// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The commands that change a queue while its workers run: "kbroker group pause", "resume", "purge", "cancel" and
 * "release". Each first looks the group up, because an open of its device would create it.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "groups/configured.h"
#include "groups/group_configs.h"
#include "groups/job_change.h"
#include "groups/queue.h"
#include "kernel/objects.h"

#define PAUSED		"share.paused"
#define AGAIN_MS	20

#define OPT_TIMEOUT { "timeout", 0, "TIME", \
	  "fail if a leader does not respond for this long (default: 30s)" }

const struct kb_opt kb_group_pause_opts[] = {
	{ "timeout", 0, "TIME",
	  "fail if a leader has not applied the change within this time (default: 30s)" },
	{ 0 }
};

const struct kb_opt kb_group_purge_opts[] = {
	KB_OPT_QUEUE_TOPIC,
	{ "dry-run", 'n', NULL, "count the jobs without changing anything" },
	OPT_TIMEOUT,
	{ 0 }
};

const struct kb_opt kb_group_job_opts[] = {
	{ "topic", 't', "TOPIC", "the job's topic, if the group has several" },
	OPT_TIMEOUT,
	{ 0 }
};

/**
 * struct control - the state of a command
 * @nl: connection
 * @name: name of the group
 * @timeout_ms: --timeout
 * @groups: the group, once it is loaded
 */
struct control {
	struct kb_nl nl;
	const char *name;
	int64_t timeout_ms;
	struct kb_groups groups;
};

static int begin(struct control *c, const char *name)
{
	*c = (struct control){ .name = name, .timeout_ms = KB_JOB_CHANGE_MS };
	kb_signals_catch();
	return kb_arg_span("--timeout", kb_opt_get("timeout"), 0, INT32_MAX, &c->timeout_ms) ?: kb_nl_open(&c->nl);
}

static int load(struct control *c)
{
	kb_groups_free(&c->groups);
	return kb_queue_load(&c->nl, c->name, &c->groups);
}

static int end(struct control *c, int ret)
{
	kb_groups_free(&c->groups);
	kb_nl_close(&c->nl);
	return ret ?: kb_out_check();
}

/* ---- pause and resume ---- */

/* A leader that is cut off may go on delivering, or stay paused. */
static void tell_silent(const struct kb_group *group)
{
	const struct kb_group_offset *at;

	for (at = group->offsets; at < group->offsets + group->count; at++) {
		if (KB_QUEUE(at->queue, LEADER_ERROR) <= 0)
			continue;
		kb_remark("the leader of %s/%" PRId32
			  " does not answer, and will apply the change when it reaches the controller",
			  at->topic, at->partition);
		return;
	}
}

/* The leaders get the config from the controller, each in its own time. */
static int await_leaders(struct control *c, bool paused)
{
	int64_t give_up = kb_mono_ms() + c->timeout_ms;
	const struct kb_group_offset *at;
	const struct kb_group *group;

	do {
		if (load(c))
			return KB_REFUSED;
		group = c->groups.list;
		for (at = group->offsets; at < group->offsets + group->count; at++)
			if (KB_QUEUE(at->queue, PAUSED) == !paused && KB_QUEUE(at->queue, LEADER_ERROR) <= 0)
				break;
		if (at == group->offsets + group->count) {
			tell_silent(group);
			return KB_OK;
		}
	} while (kb_mono_ms() < give_up && !kb_poll(NULL, 0, AGAIN_MS));
	return kb_fail(ETIMEDOUT,
				  "it applies the change when it reaches the controller; "
				  "see 'kbroker cluster status'",
		       "group %s is %s, but the leader of %s/%" PRId32 " has not applied that yet",
		       c->name,
		       paused ? "paused" : "resumed", at->topic, at->partition);
}

static int store_paused(struct control *c, bool paused)
{
	struct nl_msg *msg = kb_group_config_request(&c->nl, KBROKER_CMD_GROUP_CONFIG_SET, c->name);
	uint32_t op = 0;
	int err;

	kb_group_config_put(msg, PAUSED, paused ? "true" : NULL);
	err = kb_nl_call(&c->nl, msg, kb_op_take_id, &op);
	err = kb_op_result(&c->nl, err, op, NULL, "cannot %s group %s",
			   paused ? "pause" : "resume", c->name);
	if (paused)
		kb_configured_warn(&c->nl);
	return err;
}

int kb_group_pause(int argc, char **argv)
{
	struct control c;
	struct kb_queue sum;
	int ret;

	(void)argc;
	ret = begin(&c, argv[0]) ?: load(&c) ?: store_paused(&c, true) ?: await_leaders(&c, true);
	if (ret == KB_OK) {
		kb_queue_sum(c.groups.list, &sum);
		kb_note("group %s is paused; its workers still hold %" PRId64 " job%s", c.name,
			KB_QUEUE(&sum, WORKING), KB_QUEUE(&sum, WORKING) == 1 ? "" : "s");
	}
	return end(&c, ret);
}

/* A group's configs outlive it, so a pause has to end without the group, too. */
static bool is_only_paused(struct control *c)
{
	return kb_group_config_number(&c->nl, c->name, KBROKER_A_GROUP_CONFIG_CONFIG, PAUSED) > 0 &&
	       kb_groups_load(&c->nl, c->name, false, &c->groups) == -ENOENT;
}

int kb_group_resume(int argc, char **argv)
{
	struct control c;
	int ret = begin(&c, argv[0]);

	(void)argc;
	if (ret == KB_OK && is_only_paused(&c))
		return end(&c, store_paused(&c, false));
	return end(&c, ret ?: load(&c) ?: store_paused(&c, false) ?: await_leaders(&c, false));
}

/* ---- purge ---- */

static int check_leaders(const struct kb_group *group)
{
	const struct kb_group_offset *at;

	for (at = group->offsets; at < group->offsets + group->count; at++)
		if (at->queue->chosen && (KB_QUEUE(at->queue, LEADER_ERROR) > 0 || at->lag < 0))
			return kb_fail(EAGAIN,
					       "run the command again when the leader answers, or exclude that partition with --topic",
				       "nothing was purged: the leader of %s/%" PRId32 " does not answer", at->topic,
				       at->partition);
	return KB_OK;
}

static void report_purge(struct kb_json *js, const char *topic, int64_t jobs)
{
	if (!kb.json) {
		printf("%s: %" PRId64 " job%s %s\n", topic, jobs, jobs == 1 ? "" : "s",
		       kb_opt_has("dry-run") ? "would be purged" : "purged");
		return;
	}
	kb_json_object(js, NULL);
	kb_json_string(js, "topic", topic);
	kb_json_s64(js, "jobs", jobs);
	kb_json_object_end(js);
}

/* Purge the chosen ones among @count partitions of one topic, up to where they ended when the command began. */
static int purge_topic(const struct control *c, const struct kb_group_offset *parts, size_t count, struct kb_json *js)
{
	struct kb_job_change change = { parts->topic, c->name, KBROKER_ACK_CANCEL, c->timeout_ms };
	const struct kb_group_offset *at;
	bool chosen = false;
	int64_t jobs = 0;
	int err = 0;

	for (at = parts; at < parts + count; at++) {
		chosen |= at->queue->chosen;
		if (!at->queue->chosen || !at->lag)
			continue;
		jobs += at->lag;
		kb_job_change_add(&change, at->partition, 0, MAX(at->end - at->held, 1) - 1);
	}
	if (change.count && !kb_opt_has("dry-run"))
		err = kb_job_change_run(&change);
	free(change.ranges);
	if (err)
		return kb_fail(-err, kb_job_change_hint(err), "cannot purge topic %s for group %s: %s", parts->topic,
			       c->name, kb_job_change_cause(err));
	if (chosen)
		report_purge(js, parts->topic, jobs);
	return KB_OK;
}

static int purge(const struct control *c, const struct kb_group *group)
{
	size_t first, n;
	struct kb_json js;
	int ret = KB_OK;

	kb_json_init(&js, stdout, true);
	if (kb.json)
		kb_json_array(&js, NULL);
	for (first = 0; first < group->count && ret == KB_OK; first += n) {
		const struct kb_group_offset *at = &group->offsets[first];

		for (n = 1; first + n < group->count && !strcmp(at->topic, at[n].topic); n++)
			;
		ret = purge_topic(c, at, n, &js);
	}
	if (kb.json) {
		kb_json_array_end(&js);
		kb_json_finish(&js);
	}
	return ret;
}

int kb_group_purge(int argc, char **argv)
{
	struct control c;

	(void)argc;
	return end(&c, begin(&c, argv[0]) ?: load(&c) ?: kb_queue_choose(c.groups.list) ?:
		   check_leaders(c.groups.list) ?: purge(&c, c.groups.list));
}

/* ---- one job ---- */

static int find_topic(const struct kb_group *group, const struct kb_job_name *job, struct kb_job_change *change)
{
	const char *topic = *job->topic ? job->topic : kb_opt_get("topic");
	size_t i;

	if (!topic && group->count && strcmp(group->offsets->topic, group->offsets[group->count - 1].topic))
		return kb_usage("group %s has several topics, so name the job's topic with --topic",
				group->name);
	for (i = 0; i < group->count; i++) {
		if (topic && strcmp(topic, group->offsets[i].topic))
			continue;
		change->topic = group->offsets[i].topic;
		if (group->offsets[i].partition == change->ranges->partition)
			return KB_OK;
	}
	if (!change->topic)
		return kb_queue_refuse_topic(group, topic);
	return kb_fail(ENOENT, "'kbroker group jobs' lists the jobs", "topic %s has no partition %" PRId32,
		       change->topic, change->ranges->partition);
}

static int run_change(struct kb_job_change *change)
{
	const struct kb_job_range *job = change->ranges;
	bool cancel = change->type == KBROKER_ACK_CANCEL;
	int err = kb_job_change_run(change) ?: job->err;
	const char *cause = kb_job_change_cause(err), *hint = "'kbroker group jobs' lists the jobs";

	if (!err)
		return KB_OK;
	if (err == -EALREADY)
		cause = cancel ? "it is already finished" : "it is neither held nor delayed";
	else if (err == -ERANGE)
		cause = "the partition does not have that offset yet";
	else
		hint = kb_job_change_hint(err);
	return kb_fail(-err, hint, "cannot %s job %" PRId32 ":%" PRId64 " of topic %s: %s",
		       cancel ? "cancel" : "release", job->partition, job->first, change->topic, cause);
}

static int change_job(char **argv, enum kbroker_ack_type type)
{
	struct kb_job_change change = { .group = argv[0], .type = type };
	struct kb_job_name job;
	struct control c;
	int ret = kb_job_name_parse(argv[1], &job);

	if (ret)
		return ret;
	kb_job_change_add(&change, job.partition, job.offset, job.offset);
	ret = begin(&c, argv[0]) ?: load(&c) ?: find_topic(c.groups.list, &job, &change);
	change.timeout_ms = c.timeout_ms;
	ret = ret ?: run_change(&change);
	free(change.ranges);
	return end(&c, ret);
}

int kb_group_cancel(int argc, char **argv)
{
	(void)argc;
	return change_job(argv, KBROKER_ACK_CANCEL);
}

int kb_group_release(int argc, char **argv)
{
	(void)argc;
	return change_job(argv, KBROKER_ACK_REVOKE);
}
