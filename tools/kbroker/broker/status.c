// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker broker status"; each probe has its own process, which may hang with the disk. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/status.h"
#include "clients/oauth_setup.h"
#include "common/expiry.h"
#include "common/probe/probe.h"
#include "json.h"
#include "nl.h"

const struct kb_opt kb_broker_status_opts[] = {
	{ "check", 0, NULL, "end with status 1 if there is a problem" },
	{ 0 }
};

/**
 * struct job - a probe and its outcomes
 * @kind: the probe's name
 * @probe: makes its tries
 * @target: the name of a try that has not ended
 * @pid: its process
 * @fd: the socket for the outcomes, or a negative errno
 * @count: number of @tries
 * @tries: the outcomes
 */
struct job {
	const char *kind;
	int (*probe)(const struct kt_round *round);
	const char *target;
	pid_t pid;
	int fd;
	size_t count;
	struct kt_try tries[KT_PROBE_LISTENERS + 1];
};

/**
 * struct broker - the broker that is tried
 * @name: its name
 * @dir: its directory
 * @expiries: its certificates and revocation lists
 */
struct broker {
	char name[KBROKER_BROKER_NAME_MAX + 1];
	char dir[KBROKER_DIR_MAX + 1];
	struct kt_expiries expiries;
};

/* ---- trying ---- */

static void count_failed(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_PARTITION_STATE]);

	if (state == KBROKER_PARTITION_STATE_FAILED || state == KBROKER_PARTITION_STATE_REPAIRING)
		++*(unsigned int *)arg;
}

static int probe_partitions(const struct kt_round *round)
{
	struct kt_try try = { .name = "all" };
	int64_t began_ns = kb_mono_ns();
	unsigned int failed = 0;
	struct kb_nl nl;
	int err = kb_nl_connect(&nl) ?:
		  kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP),
			     count_failed, &failed);

	kb_nl_close(&nl);
	if (err)
		return err;
	try.latency_us = (kb_mono_ns() - began_ns) / 1000;
	if (failed)
		kt_try_end(&try, KT_TRY_FAILED,
			   "%u %s failed; 'kbroker partition list' shows which", failed,
			   failed == 1 ? "has" : "have");
	kt_round_report(round, &try);
	return 0;
}

static int probe_tokens(const struct kt_round *round)
{
	struct kt_try try = { .name = "all" };
	int64_t began_ns = kb_mono_ns();
	struct kt_token_health health;
	struct kb_nl nl;
	int err = kb_nl_connect(&nl);
	bool offered = !err && kb_oauth_health(&nl, &health);

	kb_nl_close(&nl);
	if (!offered)
		return err;
	try.latency_us = (kb_mono_ns() - began_ns) / 1000;
	if (health.trouble == KT_TOKENS_STALE)
		kt_try_end(&try, KT_TRY_OK, "old keys are in use: %s", health.why);
	else if (health.trouble)
		kt_try_end(&try, KT_TRY_FAILED, "%s", health.why);
	else if (!health.daemon.keys)
		kt_try_end(&try, KT_TRY_SKIPPED, "kbroker-tokend is fetching its first keys");
	kt_round_report(round, &try);
	return 0;
}

static int start(struct job *job, const char *broker)
{
	int ends[2], err;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends))
		return -errno;
	job->pid = fork();
	if (!job->pid) {
		/* The reader of the command's output must not wait for this process. */
		dup2(ends[1], STDIN_FILENO);
		closefrom(STDIN_FILENO + 1);
		kt_round_run(&(struct kt_round){ broker, STDIN_FILENO }, job->probe);
		_exit(0);
	}
	err = errno;
	close(ends[1]);
	if (job->pid > 0)
		return ends[0];
	close(ends[0]);
	return -err;
}

/* Return: false if @try is the end of the job, or the reason why it has not ended well. */
static bool receive(const struct job *job, int64_t until_ms, struct kt_try *try)
{
	int64_t left_ms = until_ms - kb_mono_ms();

	if (job->fd < 0)
		return kt_try_end(try, KT_TRY_END, "cannot start a process: %s",
				  strerror(-job->fd));
	if (poll(&(struct pollfd){ job->fd, POLLIN }, 1, left_ms > 0 ? left_ms : 0) != 1) {
		try->latency_us = KT_ROUND_MS * 1000;
		return kt_try_end(try, KT_TRY_END, "no answer within %d s", KT_ROUND_MS / 1000);
	}
	if (recv(job->fd, try, sizeof(*try), 0) != sizeof(*try))
		return kt_try_end(try, KT_TRY_END, "the probe's process was killed");
	if (try->outcome == KT_TRY_END)
		waitpid(job->pid, NULL, 0);
	return try->outcome != KT_TRY_END;
}

static int by_id(const void *a, const void *b)
{
	const struct kt_try *one = a, *other = b;

	return (one->id > other->id) - (one->id < other->id);
}

static void collect(struct job *job, int64_t until_ms)
{
	struct kt_try *end;

	while (receive(job, until_ms, &job->tries[job->count]) && job->count < KT_PROBE_LISTENERS)
		job->count++;
	if (job->fd >= 0)
		close(job->fd);
	qsort(job->tries, job->count, sizeof(job->tries[0]), by_id);
	end = &job->tries[job->count];
	if (!*end->why)
		return;
	end->outcome = KT_TRY_FAILED;
	snprintf(end->name, sizeof(end->name), "%s", job->target);
	job->count++;
}

/* ---- printing ---- */

static const char *const results[] = {
	[KT_TRY_OK] = "ok", [KT_TRY_FAILED] = "failed", [KT_TRY_FULL] = "full",
	[KT_TRY_HIDDEN] = "failed", [KT_TRY_SKIPPED] = "skipped",
};

static bool is_healthy(const struct job *job, const struct kt_expiries *expiries)
{
	char text[KT_EXPIRY_TEXT_SIZE];
	const struct kt_try *try;
	size_t i;

	for (i = 0; i < expiries->count; i++)
		if (kt_expiries_judge(expiries, i, -1, text) >= KT_EXPIRED)
			return false;
	for (; job->kind; job++)
		for (try = job->tries; try < job->tries + job->count; try++)
			if (try->outcome != KT_TRY_OK && try->outcome != KT_TRY_SKIPPED)
				return false;
	return true;
}

static int print_table(const struct job *job)
{
	static const char *const heads[] = { "PROBE", "TARGET", "RESULT", ">MS", "REASON" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kt_try *try;

	for (; job->kind; job++) {
		for (try = job->tries; try < job->tries + job->count; try++) {
			kb_table_cell(tab, "%s", job->kind);
			kb_table_cell(tab, "%s", try->name);
			kb_table_cell(tab, "%s", results[try->outcome]);
			kb_table_cell(tab, "%.1f", try->latency_us / 1000.0);
			kb_table_cell(tab, "%s", *try->why ? try->why : "-");
		}
	}
	return kb_table_print(tab);
}

/* Print the findings as text if @js is NULL. */
static int print_expiries(struct kb_json *js, const struct kt_expiries *expiries)
{
	char text[KT_EXPIRY_TEXT_SIZE];
	enum kt_expiry_state state;
	size_t i;

	for (i = 0; i < expiries->count; i++) {
		state = kt_expiries_judge(expiries, i, -1, text);
		if (state == KT_VALID)
			continue;
		if (!js) {
			printf("\n%s: %s\n", state >= KT_EXPIRED ? "problem" : "warning", text);
			continue;
		}
		kb_json_object(js, NULL);
		kb_json_string(js, "kind", kt_expiry_state_name(state));
		kb_json_bool(js, "problem", state >= KT_EXPIRED);
		kb_json_string(js, "text", text);
		kb_json_object_end(js);
	}
	return js ? KB_OK : kb_out_check();
}

static int print_json(const struct job *job, const struct broker *broker)
{
	const struct kt_try *try;
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "broker", broker->name);
	kb_json_bool(&js, "healthy", is_healthy(job, &broker->expiries));
	kb_json_array(&js, "probes");
	for (; job->kind; job++) {
		for (try = job->tries; try < job->tries + job->count; try++) {
			kb_json_object(&js, NULL);
			kb_json_string(&js, "probe", job->kind);
			kb_json_string(&js, "target", try->name);
			kb_json_string(&js, "result", results[try->outcome]);
			kb_json_u64(&js, "latency_us", try->latency_us);
			kb_json_string(&js, "reason", *try->why ? try->why : NULL);
			kb_json_object_end(&js);
		}
	}
	kb_json_array_end(&js);
	kb_json_array(&js, "certificates");
	print_expiries(&js, &broker->expiries);
	kb_json_array_end(&js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

/* ---- the command ---- */

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	struct broker *broker = arg;

	snprintf(broker->name, sizeof(broker->name), "%s",
		 kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
	snprintf(broker->dir, sizeof(broker->dir), "%s",
		 kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));
}

static int find_broker(struct broker *broker)
{
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_BROKER_GET, 0), take_broker, broker);
	if (ret)
		ret = kb_nl_refused(&nl, ret, NULL, "cannot check the broker");
	kb_nl_close(&nl);
	return ret;
}

int kb_broker_status(int argc, char **argv)
{
	struct broker broker = { 0 };
	struct job *job, jobs[] = {
		{ "disk", kt_probe_disk, broker.dir },
		{ "listener", kt_probe_listeners, "all" },
		{ "partitions", probe_partitions, "all" },
		{ "tokens", probe_tokens, "all" },
		{ 0 }
	};
	struct kt_try *disk = &jobs[0].tries[0];
	int ret = find_broker(&broker);
	int64_t until_ms;

	(void)argc;
	(void)argv;
	if (ret != KB_OK)
		return ret;
	for (job = jobs; job->kind; job++)
		job->fd = start(job, broker.name);
	until_ms = kb_mono_ms() + KT_ROUND_MS;
	for (job = jobs; job->kind; job++)
		collect(job, until_ms);
	/* A cluster takes such a disk for a hanging one, too. */
	if (disk->outcome == KT_TRY_OK && disk->latency_us / 1000 >= KT_PROBE_MS)
		kt_try_end(disk, KT_TRY_FAILED, "a synced write took %u s",
			   disk->latency_us / 1000000);
	kt_expiries_collect(&broker.expiries, broker.name);
	if (kb.json)
		ret = print_json(jobs, &broker);
	else
		ret = print_table(jobs) ?: print_expiries(NULL, &broker.expiries);
	if (geteuid() && disk->outcome == KT_TRY_FAILED)
		kb_remark("the probe of the disk needs the right to write there: run this as root");
	if (ret == KB_OK && kb_opt_has("check") && !is_healthy(jobs, &broker.expiries))
		ret = KB_REFUSED;
	kt_expiries_free(&broker.expiries);
	return ret;
}
