// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker work": run a command for each job of a queue.
 *
 * One open of /dev/kbroker/TOPIC/+GROUP holds the jobs of all commands. It is closed as soon as the
 * broker stops, also while commands run, because an open device keeps the module loaded.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "kbroker.h"
#include "lib/worker.h"
#include "records/device.h"
#include "work/children.h"

#define NEVER		INT64_MAX
/* From SIGTERM to SIGKILL for a command whose time is over */
#define GRACE_MS	5000
#define REOPEN_MS	200
#define RESPAWN_MS	1000
/* timeout(1) and a terminal that hangs up send their signal twice within this time. */
#define ECHO_MS		100

/* The statuses of shells, env(1) and the dynamic linker for a program that they cannot run */
#define CANNOT_EXECUTE	126
#define NOT_FOUND	127
/* After so many jobs with these, and none with another, the jobs are not to blame. */
#define UNRUNNABLE_MAX	3

static const struct kb_opt work_opts[] = {
	{ "group", 'G', "SHARE-GROUP", "the group whose workers share the jobs (required)" },
	{ "jobs", 'j', "N", "run up to N commands at a time (default: 1)" },
	{ "timeout", 0, "TIME", "end a command after this time, such as 30s, and release its job" },
	{ "count", 'c', "N", "exit after running the command N times" },
	{ "idle", 0, "TIME", "exit when there has been nothing to do for this time" },
	{ 0 }
};

/**
 * struct slot - a job whose command runs
 * @job: the job; its bytes are gone
 * @deadline: when the command gets its next signal
 * @overdue: it has got SIGTERM
 * @lost: the open that held the job is closed
 */
struct slot {
	struct kb_delivery job;
	int64_t deadline;
	bool overdue;
	bool lost;
};

/**
 * struct work - the state of the command
 * @dev: the topic
 * @group: --group
 * @argv: the command to run
 * @jobs: --jobs
 * @timeout_ms: --timeout, or 0
 * @idle_ms: --idle, or 0
 * @left: how many more commands may start; 0 once the worker is ending
 * @worker: the open queue; NULL while the broker is away
 * @open_error: the last errno of opening it again that was reported
 * @children: the processes
 * @slots: their jobs
 * @running: how many there are
 * @resume: before this time no job is taken, and the queue is not opened
 * @active: when there last was something to do
 * @unrunnable: jobs whose first attempt has ended with CANNOT_EXECUTE or NOT_FOUND
 * @has_run: a command has ended in another way
 * @output: standard output if it is a pipe that has a reader, or -1
 * @signals: the signals that end the worker
 * @obeyed: how many of them it has acted on
 * @status: the exit status
 */
struct work {
	struct kb_topic_dev dev;
	const char *group;
	char **argv;
	int64_t jobs;
	int64_t timeout_ms;
	int64_t idle_ms;
	int64_t left;
	struct kbroker_worker *worker;
	int open_error;
	struct kb_children children;
	struct slot *slots;
	int running;
	int64_t resume;
	int64_t active;
	int unrunnable;
	bool has_run;
	int output;
	sigset_t signals;
	int obeyed;
	int status;
};

/* Take no more jobs, and exit when the commands have ended. */
static void wind_down(struct work *w, int status)
{
	w->left = 0;
	w->status = w->status ?: status;
}

/* ---- signals ---- */

static volatile sig_atomic_t signals_caught;

static void count_signal(int sig)
{
	static int64_t first;

	(void)sig;
	if (!signals_caught)
		first = kb_mono_ms();
	signals_caught = kb_mono_ms() - first < ECHO_MS ? 1 : 2;
}

/* Unlike with kb_signals_catch(), any second signal counts, also for the first process of a container. */
static void catch_signals(struct work *w)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction action = { .sa_handler = count_signal }, old;
	size_t i;

	sigfillset(&action.sa_mask);
	sigemptyset(&w->signals);
	for (i = 0; i < ARRAY_SIZE(sigs); i++) {
		sigaddset(&w->signals, sigs[i]);
		if (!sigaction(sigs[i], NULL, &old) && old.sa_handler != SIG_IGN)
			sigaction(sigs[i], &action, NULL);
	}
}

static void obey_signals(struct work *w)
{
	int i;

	if (w->obeyed == signals_caught)
		return;
	w->obeyed = signals_caught;
	wind_down(w, w->obeyed > 1 && w->running ? KB_REFUSED : KB_OK);
	if (w->obeyed > 1)
		for (i = 0; i < w->jobs; i++)
			kb_children_signal(&w->children, i, SIGKILL);
	else if (w->running)
		kb_remark("waiting for %d job%s; a second signal kills the commands", w->running,
			  w->running == 1 ? "" : "s");
}

/* ---- the queue ---- */

/* 0 or an errno */
static int open_queue(struct work *w)
{
	struct kbroker_worker_config config = KBROKER_WORKER_CONFIG_INIT;
	char *root = kb_device_root();
	int err;

	config.mount = root;
	config.jobs = (uint32_t)w->jobs;
	err = -kbroker_worker_open(&w->worker, w->dev.topic, w->group, &config);
	free(root);
	if (!err)
		w->active = kb_mono_ms();
	return err;
}

static void lose_queue(struct work *w)
{
	int i;

	kbroker_worker_close(w->worker);
	w->worker = NULL;
	w->open_error = 0;
	w->resume = kb_mono_ms() + REOPEN_MS;
	for (i = 0; i < w->jobs; i++)
		w->slots[i].lost = true;
	if (w->left)
		kb_warn("waiting for topic %s: its broker has stopped, or it was deleted", w->dev.topic);
}

/* No refusal is final: a broker that starts may not know its cluster's level or ACLs yet. */
static void reopen_queue(struct work *w)
{
	int err = open_queue(w);

	if (!err) {
		kb_remark("topic %s is back", w->dev.topic);
		return;
	}
	w->resume = kb_mono_ms() + REOPEN_MS;
	if (err == ENOENT || err == ENODEV || err == ENXIO || err == EINTR || err == w->open_error)
		return;
	kb_queue_refused(&w->dev, w->group, err);
	w->open_error = err;
}

static void close_queue(struct work *w)
{
	int err = w->worker && signals_caught < 2 ? kbroker_worker_commit(w->worker) : 0;

	/* A broker that stops writes the acknowledgements itself. */
	if (err && err != -ENODEV)
		kb_warn("the last jobs may be delivered again: %s",
			err == -ESTALE ? "a partition has changed its leader" : kb_errno_cause(err));
	kbroker_worker_close(w->worker);
}

/* ---- starting jobs ---- */

static int cannot_run(const char *program, int err)
{
	const char *hint = NULL;

	if (err == ENOENT && !kb_program_check(program))
		hint = "its interpreter is missing: check its first line, also for a carriage return";
	else if (err == ENOENT && !access(program, F_OK))
		hint = "a program in this directory needs ./ before its name";
	else if (err == ENOENT && strchr(program, ' '))
		hint = "no shell reads the command: give its words separately, or use sh -c '...'";
	else if (err == EACCES)
		hint = "'chmod +x' makes a file executable";
	kb_fail(err, hint, "cannot run %s: %s", program, strerror(err));
	return NOT_FOUND;
}

static void start_job(struct work *w, const struct kb_delivery *job)
{
	int ret = kb_children_start(&w->children, w->argv, job);

	w->active = kb_mono_ms();
	if (ret >= 0) {
		w->slots[ret] = (struct slot){ *job, w->timeout_ms ? w->active + w->timeout_ms : NEVER };
		w->running++;
		w->left--;
		return;
	}
	kbroker_worker_ack(w->worker, &job->message, KBROKER_ACK_RETURN, 0);
	if (ret == -EAGAIN || ret == -ENOMEM || ret == -ENFILE || ret == -ETXTBSY) {
		kb_warn("cannot run %s now: %s; trying again in a second", w->argv[0], strerror(-ret));
		w->resume = w->active + RESPAWN_MS;
		w->active = w->resume;
	} else {
		wind_down(w, cannot_run(w->argv[0], -ret));
	}
}

static bool wants_job(const struct work *w, int64_t now)
{
	return w->left && !signals_caught && w->running < w->jobs && now >= w->resume;
}

static void take_jobs(struct work *w)
{
	struct kb_delivery job = { w->dev.topic, w->group };
	int ret = 0;

	if (!w->worker && wants_job(w, kb_mono_ms()))
		reopen_queue(w);
	if (!w->worker)
		return;
	while (wants_job(w, kb_mono_ms()) && (ret = kbroker_worker_take(w->worker, &job.message, 0)) > 0) {
		job.attempt = ret;
		start_job(w, &job);
	}
	kbl_worker_return_ahead(w->worker);
	if (ret == -ENODEV)
		lose_queue(w);
	else if (ret < 0 && ret != -EINTR)
		wind_down(w, kb_fail_errno(-ret, "cannot take a job of topic %s", w->dev.topic));
}

/* ---- finishing jobs ---- */

static enum kbroker_ack_type verdict(const struct slot *slot, int status)
{
	if (slot->overdue || !WIFEXITED(status))
		return KBROKER_ACK_RELEASE;
	if (WEXITSTATUS(status) == EX_DATAERR)
		return KBROKER_ACK_REJECT;
	return WEXITSTATUS(status) ? KBROKER_ACK_RELEASE : KBROKER_ACK_ACCEPT;
}

static void warn_job(const struct slot *slot, int status, const char *fate)
{
	const struct kb_delivery *job = &slot->job;
	char *name = kb_asprintf("%s/%" PRId32 "/%" PRId64, job->topic, job->message.partition, job->message.offset);
	char *what;

	if (slot->overdue)
		what = kb_asprintf("the command timed out; %s", fate);
	else if (WIFSIGNALED(status))
		what = kb_asprintf("the command was killed by signal %d; %s", WTERMSIG(status), fate);
	else
		what = kb_asprintf("the command ended with status %d; %s", WEXITSTATUS(status), fate);
	kb_warn("job %s, attempt %d: %s", name, job->attempt, what);
	free(what);
	free(name);
}

/* A script that lacks a program would turn the whole queue into dead letters. */
static void check_runnable(struct work *w, const struct kb_delivery *job, int status)
{
	if (!WIFEXITED(status) || (WEXITSTATUS(status) != CANNOT_EXECUTE && WEXITSTATUS(status) != NOT_FOUND))
		w->has_run = true;
	if (w->has_run || job->attempt > 1 || ++w->unrunnable != UNRUNNABLE_MAX)
		return;
	kb_fail(ENOENT, "that status means that a program or a library is missing, or is not executable",
		"taking no more jobs: %s has ended with status %d for each one", w->argv[0], WEXITSTATUS(status));
	wind_down(w, NOT_FOUND);
}

static void finish_job(struct work *w, int i)
{
	const struct slot *slot = &w->slots[i];
	enum kbroker_ack_type type;
	int status;

	/* A script may have ended at SIGTERM, and its program not. */
	if (slot->overdue)
		kb_children_signal(&w->children, i, SIGKILL);
	status = kb_children_reap(&w->children, i);
	type = verdict(slot, status);
	if (slot->lost || kbroker_worker_ack(w->worker, &slot->job.message, type, 0))
		warn_job(slot, status, "the job had gone back to the queue, since its broker stopped or changed");
	else if (type != KBROKER_ACK_ACCEPT)
		warn_job(slot, status, type == KBROKER_ACK_REJECT ? "the job is rejected" : "the job is released");
	check_runnable(w, &slot->job, status);
	w->running--;
	w->active = kb_mono_ms();
}

/* ---- the loop ---- */

static void enforce_timeouts(struct work *w)
{
	int64_t now = kb_mono_ms();
	int i;

	for (i = 0; i < w->jobs; i++) {
		struct slot *slot = &w->slots[i];

		if (w->children.pids[i] && now >= slot->deadline) {
			kb_children_signal(&w->children, i, slot->overdue ? SIGKILL : SIGTERM);
			slot->deadline = slot->overdue ? NEVER : now + GRACE_MS;
			slot->overdue = true;
		}
	}
}

static int64_t idle_end(const struct work *w)
{
	return w->idle_ms && w->left && !w->running ? w->active + w->idle_ms : NEVER;
}

/* The time from @now until the worker has to act by itself */
static int64_t sleep_ms(const struct work *w, int64_t now)
{
	int64_t until = now + (!w->worker || w->resume > now ? REOPEN_MS : INT32_MAX);
	int i;

	until = MIN(until, idle_end(w));
	for (i = 0; i < w->jobs; i++)
		if (w->children.pids[i])
			until = MIN(until, w->slots[i].deadline);
	return MAX(until - now, 0);
}

/* Wait for a job, the end of a command, a signal or a deadline. */
static void wait_event(struct work *w)
{
	int64_t now = kb_mono_ms(), ms = sleep_ms(w, now);
	struct timespec timeout = { ms / 1000, ms % 1000 * 1000000 };
	struct pollfd fds[] = {
		{ w->worker ? kbroker_worker_fd(w->worker) : -1, wants_job(w, now) ? POLLIN : 0 },
		{ w->output },
		{ w->children.ended, POLLIN },
	};
	sigset_t before;

	sigprocmask(SIG_BLOCK, &w->signals, &before);
	if (w->obeyed == signals_caught)
		ppoll(fds, ARRAY_SIZE(fds), &timeout, &before);
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (fds[0].revents & POLLHUP)
		lose_queue(w);
	/* Each further command would die of SIGPIPE. */
	if (fds[1].revents) {
		w->output = -1;
		wind_down(w, KB_OK);
	}
}

static void work(struct work *w)
{
	int i;

	for (;;) {
		obey_signals(w);
		take_jobs(w);
		if (kb_mono_ms() >= idle_end(w))
			wind_down(w, w->worker ? KB_OK : kb_topic_ended(&w->dev));
		if (!w->left && !w->running)
			return;
		wait_event(w);
		while ((i = kb_children_find_ended(&w->children)) >= 0)
			finish_job(w, i);
		enforce_timeouts(w);
	}
}

/* Elsewhere a bare number means ms. Here "--timeout 30" would then make a dead letter of each job. */
static int read_time(const char *name, int64_t *ms)
{
	const char *text = kb_opt_get(name);

	if (text && !text[strspn(text, "0123456789.")] && atof(text) > 0)
		return kb_usage("--%s: %s needs a unit, as in %ss or %sms", name, text, text, text);
	return kb_opt_ms(name, 1, INT32_MAX, ms);
}

static int read_options(struct work *w)
{
	if (!w->group)
		return kb_usage("--group is missing: give any name, and the same one to all workers of the queue");
	return kb_check_queue(w->group) ?: kb_opt_s64("jobs", 1, KBROKER_WORKER_JOBS_MAX, &w->jobs) ?:
	       kb_opt_s64("count", 1, INT64_MAX, &w->left) ?: read_time("timeout", &w->timeout_ms) ?:
	       read_time("idle", &w->idle_ms);
}

static int begin(struct work *w)
{
	int err = kb_program_check(w->argv[0]);
	struct stat st;

	if (err)
		return cannot_run(w->argv[0], err);
	err = kb_children_init(&w->children, (int)w->jobs);
	if (err)
		return kb_fail(err, NULL, "cannot start processes: %s", strerror(err));
	w->output = !fstat(STDOUT_FILENO, &st) && S_ISFIFO(st.st_mode) ? STDOUT_FILENO : -1;
	catch_signals(w);
	err = open_queue(w);
	return err && err != EINTR ? kb_queue_refused(&w->dev, w->group, err) : KB_OK;
}

static int cmd_work(int argc, char **argv)
{
	struct work w = { .group = kb_opt_get("group"), .argv = argv + 1, .jobs = 1, .left = INT64_MAX };

	(void)argc;
	w.status = read_options(&w) ?: kb_topic_dev_find(argv[0], &w.dev) ?: begin(&w);
	if (w.status == KB_OK) {
		w.slots = kb_alloc((size_t)w.jobs * sizeof(*w.slots));
		work(&w);
		close_queue(&w);
		free(w.slots);
	}
	kb_topic_dev_release(&w.dev);
	return w.status;
}

const struct kb_cmd kb_cmds_work[] = {
	{ NULL, "TOPIC COMMAND [ARGUMENT...]",
	  "run a command with each job on its standard input; status 0 accepts, 65 rejects, others retry", work_opts,
	  cmd_work, true },
	{ 0 }
};
