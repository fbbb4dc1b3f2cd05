// SPDX-License-Identifier: GPL-2.0-or-later
/* Starts kbroker-tokend; see tokend.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "clients/tokend.h"
#include "common/tokens.h"
#include "host/unit.h"
#include "kbroker.h"
#include "kernel/nl.h"
#include "node/daemon.h"

#define START_MS	20000
#define END_MS		5000
/* A start fails while the daemon of a stopped broker is still there, so it is repeated. */
#define REPEAT_MS	1000
#define STEP_MS		10

int kb_tokend_pid(void)
{
	struct kt_tokens_state state;

	return kt_tokens_read(&state) ? state.pid : 0;
}

static void discard(const struct kb_nl_msg *msg, void *arg)
{
	(void)arg;
	close((int)kb_attr_u32(msg->attrs[KBROKER_A_HASHER_FD]));
}

/* The daemon's file opens only if a listener has OAUTHBEARER, and no daemon serves this broker. */
static bool is_lacking(void)
{
	struct kb_nl nl;
	int err = kb_nl_connect(&nl) ?:
		  kb_nl_call(&nl, kb_nl_request(&nl, KBROKER_CMD_VERIFIER_NEW, 0), discard, NULL);

	kb_nl_close(&nl);
	return !err;
}

/* @said gets the daemon's messages. Return: false if it cannot be run (reported). */
static bool launch(char **said)
{
	char *const argv[] = { "kbroker-tokend", "--daemon", NULL };

	free(*said);
	*said = NULL;
	if (kb_systemd_is_here() && !system("systemctl -q start kbroker-tokend 2>/dev/null"))
		return true;
	return kb_daemon_run(argv, said) >= 0;
}

static int start(void)
{
	int64_t end_ms = kb_mono_ms() + START_MS, launch_ms = 0;
	int ret = KB_OK;
	char *said = NULL;

	while (ret == KB_OK && !kb_tokend_pid()) {
		if (kb_mono_ms() >= end_ms || kb_interrupted()) {
			ret = kb_fail(ETIMEDOUT, said && *said ? strtok(said, "\n") :
				      "run it by hand to see why", "cannot start kbroker-tokend");
		} else if (kb_mono_ms() >= launch_ms) {
			ret = launch(&said) ? KB_OK : KB_REFUSED;
			launch_ms = kb_mono_ms() + REPEAT_MS;
		}
		poll(NULL, 0, STEP_MS);
	}
	free(said);
	return ret;
}

/* In another pid namespace, the daemon's number is that of a stranger. */
static void signal_daemon(int pid, int signal)
{
	char *path = kb_asprintf("/proc/%d/comm", pid), name[16];
	FILE *file = fopen(path, "re");

	if (file && fgets(name, sizeof(name), file) && !strcmp(name, "kbroker-tokend\n"))
		kill(pid, signal);
	if (file)
		fclose(file);
	free(path);
}

static bool ends(int pid)
{
	int64_t end_ms = kb_mono_ms() + END_MS;

	while (kb_tokend_pid() == pid && kb_mono_ms() < end_ms)
		poll(NULL, 0, STEP_MS);
	return kb_tokend_pid() != pid;
}

/* Waits for the end of a daemon, and kills it if it hangs. It has nothing to lose. */
static int await_end(int pid)
{
	if (!pid || ends(pid))
		return KB_OK;
	signal_daemon(pid, SIGKILL);
	if (ends(pid))
		return KB_OK;
	return kb_fail(ETIMEDOUT, NULL, "the old kbroker-tokend, process %d, does not exit", pid);
}

int kb_tokend_start(void)
{
	int old = kb_tokend_pid();

	return is_lacking() ? await_end(old) ?: start() : KB_OK;
}

int kb_tokend_restart(int pid)
{
	signal_daemon(pid, SIGTERM);
	return await_end(pid) ?: kb_tokend_start();
}
