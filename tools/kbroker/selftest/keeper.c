// SPDX-License-Identifier: GPL-2.0-or-later
/* The test's processes and deadlines; see selftest.h. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "selftest/selftest.h"

/* The cleaner gets this long even with a shorter --timeout. */
#define CLEAN_MS	10000
#define OWN_PREFIX	"kbroker selftest: "

/**
 * struct child - the worker or the cleaner
 * @pid: its process, or -1
 * @socket: a byte to it starts a step, and a byte from it is a result
 * @output: file with what it and its programs have printed
 */
struct child {
	pid_t pid;
	int socket;
	int output;
};

/* The keeper's socket to the command. It ends when the command is interrupted or killed. */
static int command = -1;

/** kb_test_word() - the word for the result of a step */
const char *kb_test_word(int status)
{
	return status == KB_OK ? "ok" : status == KB_TEST_SKIPPED ? "skipped" : "failed";
}

/* Takes over @message. */
static void add_result(struct kb_test *test, const char *step, int status, int64_t start_ms, char *message)
{
	struct kb_test_result *result = &test->results[test->result_count++];

	*result = (struct kb_test_result){ step, status, kb_mono_ms() - start_ms, message };
	if (!kb.json)
		kb_field(step, "%-7s %5.1f s  %s", kb_test_word(status), (double)result->ms / 1000, message);
	fflush(stdout);
}

/* As fork(), with the result in @child->pid. The child holds neither the terminal nor a pipe of the user. */
static void start_child(struct child *child)
{
	int fds[2];

	child->pid = -1;
	child->output = memfd_create("output", MFD_CLOEXEC);
	if (child->output < 0 || fcntl(child->output, F_SETFL, O_APPEND) ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
		return;
	child->pid = fork();
	child->socket = fds[!child->pid];
	close(fds[!!child->pid]);
	if (child->pid)
		return;
	close(command);
	dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
	dup2(child->output, STDOUT_FILENO);
	dup2(child->output, STDERR_FILENO);
	kb = (struct kb_state){ .object = kb.object, .cmd = kb.cmd };
}

/* Returns a child's messages as one line. Its hints are left out, because they are about temporary brokers. */
static char *read_output(const struct child *child)
{
	char text[1024], *all = kb_alloc(2 * sizeof(text)), *line, *save;
	ssize_t len = pread(child->output, text, sizeof(text) - 1, 0);

	text[len > 0 ? len : 0] = '\0';
	for (line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
		if (line[0] == ' ')
			continue;
		if (!strncmp(line, OWN_PREFIX, strlen(OWN_PREFIX)))
			line += strlen(OWN_PREFIX);
		strcat(strcat(all, all[0] ? "; " : ""), line);
	}
	return all;
}

/* The child's next result. Unless that is KB_OK, @message gets the reason, to be freed. */
static int await(struct kb_test *test, const struct child *child, int64_t ms, char **message)
{
	struct pollfd fds[] = { { child->socket, POLLIN }, { command, POLLIN } };
	/* Nothing interrupts the cleaner. */
	int ready = test->cleaning ? poll(fds, 1, (int)ms) : kb_poll(fds, 2, (int)ms);
	char status;

	if (ready < 0 || fds[1].revents) {
		test->interrupted = true;
		*message = kb_strdup("interrupted");
	} else if (!ready) {
		*message = kb_asprintf("timed out after %g s (see --timeout), while %.*s",
				       (double)ms / 1000,
				       KB_TEST_DOING_SIZE, test->doing);
	} else if (read(child->socket, &status, 1) != 1) {
		*message = kb_asprintf("the test's process died while %.*s",
				       KB_TEST_DOING_SIZE, test->doing);
	} else {
		*message = status == KB_OK ? NULL : read_output(child);
		return status;
	}
	return KB_REFUSED;
}

static void work(struct kb_test *test, int socket)
{
	const struct kb_test_step *step;
	char byte;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (step = kb_test_steps; step->name && read(socket, &byte, 1) == 1; step++) {
		kb_test_forget_output();
		byte = (char)step->run(test);
		if (byte == KB_REFUSED)
			kb_test_note_space();
		send(socket, &byte, 1, MSG_NOSIGNAL);
	}
	_exit(0);
}

/* 0 or an errno */
static int start_worker(struct kb_test *test, struct child *worker)
{
	int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC), err;

	if (own < 0 || unshare(CLONE_NEWPID))
		return errno;
	start_child(worker);
	if (!worker->pid)
		work(test, worker->socket);
	err = worker->pid < 0 ? errno : 0;
	/* The cleaner must not end with the worker. */
	if (setns(own, CLONE_NEWPID))
		err = errno;
	close(own);
	return err;
}

/* KB_REFUSED if a step has failed */
static int run_steps(struct kb_test *test, const struct child *worker)
{
	const struct kb_test_step *step;
	char *message, *complaint;
	int status = KB_OK;

	for (step = kb_test_steps; step->name && status != KB_REFUSED; step++) {
		int64_t start_ms = kb_mono_ms();

		if (status == KB_TEST_SKIPPED) {
			add_result(test, step->name, status, start_ms,
				   kb_strdup("needs the previous step"));
			continue;
		}
		send(worker->socket, "", 1, MSG_NOSIGNAL);
		status = await(test, worker, test->timeout_ms, &message);
		complaint = kb_test_log_complaint(test);
		if (complaint && status != KB_REFUSED) {
			status = KB_REFUSED;
			message = complaint;
		}
		add_result(test, step->name, status, start_ms, message ?: kb_strdup(step->summary));
	}
	return status == KB_REFUSED ? status : KB_OK;
}

/* A cleaner that is late goes on, and so still cleans up if the disk or the kernel recovers. */
static void clean(struct kb_test *test, pid_t worker, bool keep)
{
	int pidfd = worker > 0 ? (int)syscall(SYS_pidfd_open, worker, 0) : -1, status = KB_REFUSED;
	char *dir = kb_test_dir(test), *why, *message, byte;
	int64_t start_ms = kb_mono_ms();
	struct child cleaner;

	signal(SIGINT, SIG_IGN);
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	test->cleaning = true;
	if (worker > 0)
		kill(worker, SIGKILL);
	start_child(&cleaner);
	if (!cleaner.pid) {
		byte = (char)kb_test_clean(test, pidfd, keep);
		_exit(send(cleaner.socket, &byte, 1, MSG_NOSIGNAL) != 1);
	}
	if (cleaner.pid < 0)
		why = kb_asprintf("cannot start a process: %s", strerror(errno));
	else
		status = await(test, &cleaner, test->timeout_ms > CLEAN_MS ? test->timeout_ms : CLEAN_MS, &why);
	if (status != KB_OK) {
		message = kb_asprintf("%s; %s may not have been removed", why, dir);
	} else {
		message = keep ? kb_asprintf("%s is kept", dir) : kb_strdup("no process, broker or file is left");
		while (wait(NULL) > 0)
			;
	}
	add_result(test, "cleanup", status, start_ms, message);
	free(why);
	free(dir);
}

static void check_kernel(struct kb_test *test)
{
	char *complaint = kb_test_log_complaint(test);

	if (complaint)
		add_result(test, "kernel", KB_REFUSED, kb_mono_ms(), complaint);
	else if (test->kmsg < 0)
		add_result(test, "kernel", KB_TEST_SKIPPED, kb_mono_ms(),
			   kb_asprintf("no new taint, but cannot read /dev/kmsg: %s", strerror(-test->kmsg)));
	else if (test->complained)
		add_result(test, "kernel", KB_REFUSED, kb_mono_ms(),
			   kb_strdup("it logged an error during a step"));
	else
		add_result(test, "kernel", KB_OK, kb_mono_ms(), kb_strdup("no report of a bug, and no new taint"));
}

static int keep(struct kb_test *test, int (*conclude)(const struct kb_test *test))
{
	struct child worker = { .pid = -1 };
	int err, ret;

	setsid();
	signal(SIGPIPE, SIG_IGN);
	kb_test_log_open(test);
	err = start_worker(test, &worker);
	if (err)
		return kb_fail(err, NULL, "cannot start a process in a PID namespace: %s", strerror(err));
	ret = run_steps(test, &worker);
	/* After a failure of the first step there is nothing to keep. */
	clean(test, worker.pid, ret != KB_OK && test->result_count > 1 && !test->interrupted && kb_opt_has("keep"));
	check_kernel(test);
	return conclude(test) ?: kb_out_close();
}

/**
 * kb_test_supervise() - run the steps, and clean up
 * @test: with its namespaces
 * @conclude: called in the keeper at the end
 *
 * Return: what @conclude returned, or KB_REFUSED (reported).
 */
int kb_test_supervise(struct kb_test *test, int (*conclude)(const struct kb_test *test))
{
	int fds[2], status = 0;
	struct pollfd end;
	pid_t keeper = -1;

	fflush(stdout);
	kb_signals_catch();
	test->doing = mmap(NULL, KB_TEST_DOING_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (test->doing != MAP_FAILED && !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
		keeper = fork();
	if (keeper < 0)
		return kb_fail(errno, NULL, "cannot start a process: %s", strerror(errno));
	close(fds[!!keeper]);
	if (!keeper) {
		command = fds[1];
		_exit(keep(test, conclude));
	}
	end = (struct pollfd){ fds[0], POLLIN };
	kb_poll(&end, 1, -1);
	close(fds[0]);
	while (waitpid(keeper, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	clean(test, -1, false);
	return kb_fail(EINTR, NULL, "the test was killed by signal %d", WTERMSIG(status));
}
