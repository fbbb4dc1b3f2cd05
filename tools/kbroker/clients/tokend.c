// SPDX-License-Identifier: GPL-2.0-only
/* Starts kbroker-tokend; see tokend.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "clients/tokend.h"
#include "common/tokens.h"
#include "kbroker.h"
#include "nl.h"
#include "node/daemon.h"
#include "unit.h"

#define START_MS	20000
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

/* Launches daemons until another one than @old takes tokens. */
static int replace(int old)
{
	int64_t end_ms = kb_mono_ms() + START_MS, launch_ms = 0;
	int pid, ret = KB_OK;
	char *said = NULL;

	while (ret == KB_OK && (!(pid = kb_tokend_pid()) || pid == old)) {
		if (kb_mono_ms() >= end_ms || kb_interrupted()) {
			ret = kb_fail(ETIMEDOUT, said && *said ? strtok(said, "\n") :
				      "run it by hand to see why", "cannot start kbroker-tokend");
		} else if (!pid && kb_mono_ms() >= launch_ms) {
			ret = launch(&said) ? KB_OK : KB_REFUSED;
			launch_ms = kb_mono_ms() + REPEAT_MS;
		}
		poll(NULL, 0, STEP_MS);
	}
	free(said);
	return ret;
}

int kb_tokend_start(void)
{
	int old = kb_tokend_pid();

	return is_lacking() ? replace(old) : KB_OK;
}

int kb_tokend_restart(int pid)
{
	int64_t end_ms = kb_mono_ms() + START_MS;

	kill(pid, SIGTERM);
	while (kb_tokend_pid() == pid) {
		if (kb_mono_ms() >= end_ms)
			return kb_fail(ETIMEDOUT, NULL, "cannot stop kbroker-tokend");
		poll(NULL, 0, STEP_MS);
	}
	return kb_tokend_start();
}
