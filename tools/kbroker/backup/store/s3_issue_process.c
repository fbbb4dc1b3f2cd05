// SPDX-License-Identifier: GPL-2.0-or-later
/* credential_process; see s3_issue.h. Its command line and its messages can have secrets. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/store/s3_issue.h"
#include "backup/store/store.h"
#include "kbroker.h"

#define LOOK_MS		20
/* A shell has the same statuses. */
#define CANNOT_RUN	126
#define NOT_FOUND	127

static void execute(char **words, int output, pid_t parent, bool in_root)
{
	int null = open("/dev/null", O_RDWR);
	sigset_t none;

	if (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent ||
	    dup2(output, STDOUT_FILENO) < 0 || dup2(null, STDIN_FILENO) < 0 ||
	    dup2(null, STDERR_FILENO) < 0 || (in_root && chdir("/")))
		_exit(CANNOT_RUN);
	closefrom(STDERR_FILENO + 1);
	for (int number = 1; number < NSIG; number++)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execvp(words[0], words);
	_exit(errno == ENOENT ? NOT_FOUND : CANNOT_RUN);
}

/* Returns whether the program has ended. A daemon that it has started may keep the pipe open. */
static bool collect(struct kb_s3_issue *issue, pid_t pid, int fd, int *status)
{
	int64_t deadline = kb_mono_ms() + issue->conf->stall_s * 1000LL;
	struct pollfd output = { fd, POLLIN };
	bool ended = false;

	while (issue->len < sizeof(issue->output)) {
		if (poll(&output, 1, ended ? 0 : LOOK_MS) > 0) {
			ssize_t n = read(fd, issue->output + issue->len,
					 sizeof(issue->output) - issue->len);

			if (n > 0)
				issue->len += (size_t)n;
			else
				output.fd = -1;
		} else if (ended) {
			break;
		}
		ended = ended || waitpid(pid, status, WNOHANG);
		if (!ended && (*issue->cancelled || kb_mono_ms() > deadline))
			break;
	}
	return ended;
}

static int judge(const struct kb_s3_issue *issue, bool ended, int status, struct kb_s3_key *key)
{
	const char *why;

	if (issue->len == sizeof(issue->output))
		return kb_store_fail(-EPROTO, "the program prints more than 64 KiB");
	if (!ended)
		return kb_store_fail(-ETIMEDOUT, "the program has not ended within %u s; %s",
				     issue->conf->stall_s,
				     "increase stall_seconds to allow more time");
	if (WIFSIGNALED(status))
		return kb_store_fail(-EIO, "the program was killed by signal %d", WTERMSIG(status));
	if (WEXITSTATUS(status) == NOT_FOUND)
		return kb_store_fail(-ENOKEY, "the program was not found; give its full path");
	if (WEXITSTATUS(status) == CANNOT_RUN)
		return kb_store_fail(-ENOKEY, "the program cannot be run; check its permissions");
	if (WEXITSTATUS(status))
		return kb_store_fail(-ENOKEY, "the program exited with status %d; %s",
				     WEXITSTATUS(status), "run it by hand to see its messages");
	why = kb_s3_key_of_process(issue->output, issue->len, key);
	return why ? kb_store_fail(-EPROTO, "the program's output cannot be used: %s", why) : 0;
}

int kb_s3_issue_by_process(struct kb_s3_issue *issue, struct kb_s3_key *key)
{
	char **words = kb_s3_command_split(issue->source->command);
	bool in_root = kb_s3_directory_is_shared();
	int fds[2] = { -1, -1 }, status = 0, err;
	pid_t parent = getpid(), pid = pipe2(fds, O_CLOEXEC) ? -1 : fork();
	bool ended;

	if (!pid)
		execute(words, fds[1], parent, in_root);
	err = errno;
	free(words);
	close(fds[1]);
	ended = pid > 0 && collect(issue, pid, fds[0], &status);
	close(fds[0]);
	if (pid < 0)
		return kb_store_fail(-err, "cannot start the program: %s", strerror(err));
	if (!ended) {
		/* It may not have its group yet. */
		kill(pid, SIGKILL);
		kill(-pid, SIGKILL);
		waitpid(pid, NULL, 0);
	}
	return judge(issue, ended, status, key);
}
