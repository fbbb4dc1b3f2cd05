// SPDX-License-Identifier: GPL-2.0-or-later
/* The listeners with TLS; see tls.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clients/tls.h"
#include "host/unit.h"
#include "kbroker.h"
#include "kernel/objects.h"
#include "node/daemon.h"

/* How long the daemon may take to open a listener, ms */
#define OPEN_MS		20000
/* Pause before the daemon is looked for again, ms */
#define STEP_MS		1000

#define UNIT		"kbroker-tlsd.service"

/* ---- the daemon ---- */

/* its pid, 0 if it is not running */
static int find_daemon(const struct stat *netns)
{
	char *path = kb_asprintf("/run/kbroker/tlsd-%lu.pid", (unsigned long)netns->st_ino);
	int pid = kb_locked_pid(path);

	free(path);
	return pid;
}

int kb_tls_rouse(void)
{
	char *const argv[] = { "kbroker-tlsd", "--daemon", NULL };
	struct stat netns;
	int pid;

	if (stat("/proc/self/ns/net", &netns))
		return kb_fail(errno, NULL, "cannot read /proc/self/ns/net: %s", strerror(errno));
	pid = find_daemon(&netns);
	if (pid && !kill(pid, SIGHUP))
		return KB_OK;
	if (kb_systemd_is_here() && !system("systemctl --quiet start " UNIT " 2>/dev/null"))
		return KB_OK;
	return kb_daemon_run(argv, NULL) ? KB_REFUSED : KB_OK;
}

int kb_tls_pid(void)
{
	struct stat netns;

	return stat("/proc/self/ns/net", &netns) ? 0 : find_daemon(&netns);
}

void kb_tls_renew(void)
{
	int pid = kb_tls_pid();

	if (pid)
		kill(pid, SIGHUP);
}

/* ---- listeners ---- */

/**
 * struct look - the TLS listeners
 * @id: the only one that counts, or 0
 * @waiting: one waits for the daemon
 * @found: there is one
 * @warn: warn of those that are not open
 * @verdict: for the last one
 */
struct look {
	uint32_t id;
	bool waiting;
	bool found;
	bool warn;
	struct kb_tls_verdict verdict;
};

static void take_listener(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_LISTENER_STATE]);
	uint32_t id = kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_ID]);
	struct look *look = arg;
	char at[KBROKER_ADDRESS_MAX + 16];

	if (!msg->attrs[KBROKER_A_LISTENER_CERTIFICATE] || (look->id && id != look->id))
		return;
	look->found = true;
	look->waiting |= state == KBROKER_LISTENER_STATE_WAITING;
	look->verdict.id = id;
	look->verdict.failed = state != KBROKER_LISTENER_STATE_OPEN;
	snprintf(look->verdict.why, sizeof(look->verdict.why), "%s",
		 state == KBROKER_LISTENER_STATE_WAITING ? "kbroker-tlsd does not answer" :
		 kb_attr_text(msg->attrs[KBROKER_A_LISTENER_MESSAGE]));
	if (!look->warn || !look->verdict.failed)
		return;
	kb_host_port(at, sizeof(at), kb_attr_text(msg->attrs[KBROKER_A_LISTENER_ADDRESS]),
		     kb_attr_u16(msg->attrs[KBROKER_A_LISTENER_PORT]));
	kb_warn("the broker does not listen on %s: %s; "
		"fix the cause, and kbroker-tlsd opens the listener automatically",
		at, look->verdict.why);
}

static int look_at(struct kb_nl *nl, struct look *look)
{
	look->waiting = false;
	look->found = false;
	return kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_LISTENER_GET, NLM_F_DUMP), take_listener, look);
}

static void ignore(const struct kb_nl_msg *msg, void *arg)
{
	(void)msg;
	(void)arg;
}

/* until none waits for the daemon, or the time is up */
static int wait_for_daemon(struct kb_nl *nl, struct look *look)
{
	int64_t end_ms = kb_mono_ms() + OPEN_MS, rouse_ms = 0;
	struct pollfd pfd = { .events = POLLIN };
	struct kb_nl events;
	int ret = KB_OK, err;

	if (kb_nl_open_events(&events))
		return KB_REFUSED;
	kb_signals_catch();
	pfd.fd = kb_nl_fd(&events);
	for (;;) {
		err = look_at(nl, look);
		if (err || !look->waiting || kb_mono_ms() >= end_ms || kb_interrupted())
			break;
		if (kb_mono_ms() >= rouse_ms) {
			ret = kb_tls_rouse();
			if (ret != KB_OK)
				break;
			rouse_ms = kb_mono_ms() + STEP_MS;
		}
		if (kb_poll(&pfd, 1, STEP_MS / 10) > 0)
			kb_nl_receive(&events, ignore, NULL);
	}
	kb_nl_close(&events);
	return err ? kb_nl_refused(nl, err, NULL, "cannot list the broker's listeners") : ret;
}

int kb_tls_wait(struct kb_nl *nl, struct kb_tls_verdict *verdict)
{
	struct look look = { .id = verdict->id };
	int ret = wait_for_daemon(nl, &look);

	*verdict = look.verdict;
	return ret;
}

bool kb_tls_settle(struct kb_nl *nl)
{
	struct look look = { 0 };

	if (look_at(nl, &look) || !look.found)
		return true;
	if (look.waiting)
		wait_for_daemon(nl, &look);
	look.warn = true;
	look_at(nl, &look);
	return !look.waiting;
}

int kb_tls_restart(int pid)
{
	int64_t end_ms = kb_mono_ms() + OPEN_MS;
	struct kb_nl nl;
	bool done;

	kill(pid, SIGTERM);
	while (kb_tls_pid() == pid && kb_mono_ms() < end_ms)
		poll(NULL, 0, STEP_MS / 100);
	if (kb_tls_rouse() || kb_nl_open(&nl))
		return KB_REFUSED;
	done = kb_tls_pid() != pid && kb_tls_settle(&nl);
	kb_nl_close(&nl);
	return done ? KB_OK : kb_fail(ETIMEDOUT, NULL, "cannot restart kbroker-tlsd");
}
