// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One run of the command; see runner.h.
 *
 * This process keeps the reading end of the command's input open. So a write never causes SIGPIPE,
 * and the bytes that the command has left in the pipe can be counted.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "transform/proxy.h"
#include "work/channel.h"

/* Larger pipes save switches between the two processes. */
#define PIPE_BYTES		(256 << 10)
#define SLOT			0

/**
 * struct run - the descriptors of a run; each is -1 once it is closed
 * @in: the pipe of the command's input
 * @out: the pipe of its output
 * @err: the pipe of its messages, unless they are harmless
 * @null: /dev/null, if they are harmless and discarded
 * @quiet: its messages are discarded
 * @input: the bytes that are not in the pipe yet
 * @left: their number
 * @has_message: it has written to @err
 * @message: the start of that text
 */
struct run {
	int in[2];
	int out[2];
	int err[2];
	int null;
	bool quiet;
	struct iovec input[2];
	size_t left;
	bool has_message;
	char message[200];
};

int kb_runner_init(struct kb_runner *runner, const struct kb_transform_options *options)
{
	int err;

	setenv("KBROKER_TOPIC", options->input, 1);
	setenv("KBROKER_GROUP", options->group, 1);
	/* Adding a variable later could move the environment while another thread reads it. */
	setenv("KBROKER_PARTITION", "", 1);
	runner->is_proxy = kb_channel_is_inside();
	err = runner->is_proxy ? kb_channel_open_inside() : kb_children_init(&runner->children, 1);
	runner->halt = -1;
	runner->options = options;
	runner->output_max = (size_t)options->output_bytes;
	return err ? kb_fail(err, NULL, "cannot start processes: %s", strerror(err)) : KB_OK;
}

void kb_runner_release(struct kb_runner *runner)
{
	kb_children_release(&runner->children);
	free(runner->output.bytes);
}

bool kb_runner_halted(struct kb_fault *fault)
{
	return kb_fault_set(fault, KB_FAULT_HALT, "the transaction was aborted");
}

static void close_fd(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

/* Returns the standard error of the command, or -1. */
static int open_stderr(const struct kb_runner *runner, struct run *run)
{
	if (runner->options->allow_stderr) {
		run->null = run->quiet ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
		return MAX(run->null, STDERR_FILENO);
	}
	if (pipe2(run->err, O_CLOEXEC) || fcntl(run->err[0], F_SETFL, O_NONBLOCK))
		return -1;
	return run->err[1];
}

/* Returns 0 or an errno. */
static int start(struct kb_runner *runner, struct run *run)
{
	int messages = open_stderr(runner, run), ret;

	if (messages < 0 || pipe2(run->in, O_CLOEXEC) || pipe2(run->out, O_CLOEXEC) ||
	    fcntl(run->in[1], F_SETFL, O_NONBLOCK) || fcntl(run->out[0], F_SETFL, O_NONBLOCK))
		return errno;
	if (run->left > PIPE_BYTES) {
		fcntl(run->in[1], F_SETPIPE_SZ, PIPE_BYTES);
		fcntl(run->out[0], F_SETPIPE_SZ, PIPE_BYTES);
	}
	ret = kb_children_spawn(&runner->children, runner->options->argv,
				(int[]){ run->in[0], run->out[1], messages });
	close_fd(&run->out[1]);
	close_fd(&run->err[1]);
	return ret < 0 ? -ret : 0;
}

static void feed(struct run *run)
{
	ssize_t n = writev(run->in[1], run->input, ARRAY_SIZE(run->input));
	struct iovec *part;
	size_t len;

	for (part = run->input; n > 0; part++) {
		len = MIN((size_t)n, part->iov_len);
		part->iov_base = (char *)part->iov_base + len;
		part->iov_len -= len;
		run->left -= len;
		n -= (ssize_t)len;
	}
	if (!run->left)
		close_fd(&run->in[1]);
}

static void drain(struct run *run, struct kb_spool *output)
{
	ssize_t n = read(run->out[0], kb_spool_reserve(output, PIPE_BYTES), PIPE_BYTES);

	if (n > 0)
		output->len += (size_t)n;
	else if (!n)
		close_fd(&run->out[0]);
}

/* Passes the command's messages on. One call empties a pipe of the default size. */
static void relay(struct run *run)
{
	char text[64 << 10];
	ssize_t n = run->err[0] < 0 ? 0 : read(run->err[0], text, sizeof(text));

	if (!n)
		close_fd(&run->err[0]);
	if (n <= 0)
		return;
	strncat(run->message, text,
		MIN((size_t)n, sizeof(run->message) - 1 - strlen(run->message)));
	run->has_message = true;
	if (!run->quiet)
		fwrite(text, 1, (size_t)n, stderr);
}

/* Waits for one event, and moves bytes. Returns false if the run has become useless. */
static bool exchange(struct kb_runner *runner, struct run *run, int timeout_ms)
{
	enum { INPUT, OUTPUT, MESSAGES, CHILD, TRANSACTION, MEMBER, HALT };
	struct pollfd fds[] = {
		[INPUT] = { run->in[1], POLLOUT },
		[OUTPUT] = { run->out[0], POLLIN },
		[MESSAGES] = { run->err[0], POLLIN },
		[CHILD] = { runner->children.ended, POLLIN },
		[TRANSACTION] = { runner->transaction },
		[MEMBER] = { runner->member },
		[HALT] = { runner->halt, POLLIN },
	};

	kb_poll(fds, ARRAY_SIZE(fds), timeout_ms);
	if (fds[INPUT].revents)
		feed(run);
	if (fds[OUTPUT].revents)
		drain(run, &runner->output);
	if (fds[MESSAGES].revents)
		relay(run);
	if (fds[CHILD].revents)
		while (kb_children_reap(&runner->children) >= 0)
			;
	return !kb_interrupted() && !fds[TRANSACTION].revents && !fds[MEMBER].revents &&
	       !fds[HALT].revents;
}

static bool judge_exit(const struct kb_runner *runner, int status, struct kb_fault *fault)
{
	if (WIFSIGNALED(status))
		return kb_fault_set(fault, KB_FAULT_SIGNAL, "the command was killed by signal %d",
				    WTERMSIG(status));
	status = WEXITSTATUS(status);
	if (runner->options->success[status])
		return true;
	kb_fault_set(fault, KB_FAULT_STATUS, "the command ended with status %d", status);
	fault->number = status;
	if (status == 1 && !runner->output.len)
		kb_fault_hint(fault, "if that only means no match, as for grep, add '--success 1'");
	else if (status == 126 || status == 127)
		kb_fault_hint(fault, "a program is missing, or is not executable");
	return false;
}

/* jq and grep report a record that they skip in this way, and still end with status 0. */
static bool judge_messages(struct run *run, struct kb_fault *fault)
{
	char *line;

	relay(run);
	if (!run->has_message)
		return true;
	line = run->message + strspn(run->message, "\n");
	*strchrnul(line, '\n') = '\0';
	kb_fault_set(fault, KB_FAULT_MESSAGE, "the command wrote to standard error: %s",
		     kb_disarm(line));
	return kb_fault_hint(fault, "if its messages never mean a skipped record, add %s",
			     "--allow-stderr");
}

static bool judge_input(const struct run *run, struct kb_fault *fault)
{
	int unread = 0;

	ioctl(run->in[0], FIONREAD, &unread);
	if (!run->left && !unread)
		return true;
	kb_fault_set(fault, KB_FAULT_UNREAD, "the command ended without reading all of its input");
	return kb_fault_hint(fault, "it must read the records from its standard input");
}

static bool time_out(const struct kb_runner *runner, struct kb_fault *fault)
{
	char span[24];

	kb_human_span(runner->options->timeout_ms, span);
	if (runner->children.list[SLOT].exited) {
		kb_fault_set(fault, KB_FAULT_TIMEOUT,
			     "a background process kept the command's output open for %s", span);
		return kb_fault_hint(fault, "redirect the output of that process");
	}
	kb_fault_set(fault, KB_FAULT_TIMEOUT, "the command timed out after %s", span);
	return kb_fault_hint(fault, "--timeout gives it more time");
}

/* The output is complete only when no process can write any more of it. */
static bool await(struct kb_runner *runner, struct run *run, struct kb_fault *fault)
{
	const struct kb_child *child = &runner->children.list[SLOT];
	int64_t end = kb_mono_ms() + runner->options->timeout_ms, left;
	char size[16];

	while (!child->exited || run->out[0] >= 0) {
		left = end - kb_mono_ms();
		if (left <= 0)
			return time_out(runner, fault);
		if (!exchange(runner, run, (int)left))
			return kb_runner_halted(fault);
		if (runner->output.len > runner->output_max) {
			kb_fault_set(fault, KB_FAULT_FLOOD, "the command wrote more than %s",
				     kb_human_bytes(runner->output_max, size));
			return kb_fault_hint(fault, "the limit grows with --batch-bytes");
		}
		if (child->exited && !judge_exit(runner, child->status, fault))
			return false;
	}
	return judge_messages(run, fault) && judge_input(run, fault);
}

static bool run_here(struct kb_runner *runner, const struct iovec input[2], bool quiet,
		     struct kb_fault *fault)
{
	struct run run = {
		.in = { -1, -1 }, .out = { -1, -1 }, .err = { -1, -1 }, .null = -1,
		.quiet = quiet,
		.input = { input[0], input[1] },
		.left = input[0].iov_len + input[1].iov_len,
	};
	int64_t began = kb_mono_ms();
	int err = start(runner, &run);
	bool good;

	runner->output.len = 0;
	good = !err && await(runner, &run, fault);
	runner->took_ms = kb_mono_ms() - began;
	close_fd(&run.in[0]);
	close_fd(&run.in[1]);
	close_fd(&run.out[0]);
	close_fd(&run.out[1]);
	close_fd(&run.null);
	if (!err && !good)
		kb_children_finish(&runner->children, KB_GRACE_MS);
	relay(&run);
	close_fd(&run.err[0]);
	close_fd(&run.err[1]);
	if (err) {
		kb_fault_set(fault, KB_FAULT_START, "%s", strerror(err));
		fault->number = err;
		return false;
	}
	kb_children_free_slot(&runner->children, SLOT);
	return good;
}

bool kb_runner_run(struct kb_runner *runner, const struct iovec input[2], bool quiet,
		   struct kb_fault *fault)
{
	return (runner->is_proxy ? kb_proxy_run : run_here)(runner, input, quiet, fault);
}
