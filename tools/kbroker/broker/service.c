// SPDX-License-Identifier: GPL-2.0-or-later
/* The broker of kbroker.service; see service.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/config_file.h"
#include "broker/modprobe.h"
#include "broker/pausing.h"
#include "broker/service.h"
#include "cli/first_error.h"
#include "common/notify.h"
#include "host/unit.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "kernel/objects.h"
#include "node/running.h"

/* RestartPreventExitStatus= of kbroker.service */
#define EXIT_NO_RETRY	4
#define STEP_US		50000
/* This file exists from a "broker stop" that has stopped the unit until the next start. */
#define PAUSED		"/run/kbroker/unit-paused"

static void take_state(const struct kb_nl_msg *msg, void *arg)
{
	*(int *)arg = kb_attr_u8(msg->attrs[KBROKER_A_BROKER_STATE]);
}

int kb_broker_state(void)
{
	int state = KBROKER_BROKER_STATE_STOPPED;
	struct kb_nl nl;

	if (kb_nl_connect(&nl))
		return state;
	kb_nl_call(&nl, kb_nl_request(&nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_state, &state);
	kb_nl_close(&nl);
	return state;
}

static void take_name(const struct kb_nl_msg *msg, void *arg)
{
	char *name = arg;

	snprintf(name, KBROKER_BROKER_NAME_MAX + 1, "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
}

int kb_running_name(struct kb_nl *nl, char name[KBROKER_BROKER_NAME_MAX + 1])
{
	name[0] = '\0';
	return kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_name, name);
}

bool kb_has_broker(void)
{
	return kb_broker_state() < KBROKER_BROKER_STATE_STOPPED;
}

/* Has the start failed for something that an operator may now be repairing, moving or restoring? */
static bool needs_operator(const struct kb_attempt *attempt)
{
	switch (kb_first_errno()) {
	case ENOMEDIUM:
	case ENOMEM:
	case EADDRINUSE:
	case EADDRNOTAVAIL:
		return false;
	default:
		/* Another broker may just be stopping. */
		return attempt->at_logs && (attempt->op || !kb_has_broker());
	}
}

/* systemd stops a unit that is still starting only with a signal, and the kernel would go on. */
static int abandon_start(void)
{
	struct nl_msg *msg;
	struct kb_nl nl;
	uint32_t op;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_nl_request(&nl, KBROKER_CMD_BROKER_DEL, 0);
	nla_put_flag(msg, KBROKER_A_BROKER_NOW);
	kb_nl_call(&nl, msg, kb_op_take_id, &op);
	kb_nl_close(&nl);
	while (kb_has_broker())
		usleep(STEP_US);
	return kb_fail(EINTR, NULL, "startup was interrupted, and the broker was stopped");
}

/* "systemctl status" shows this text between two attempts, but no line of the journal. */
static void send_cause(void)
{
	int fd = kt_notify_connect();
	char *text;

	if (fd < 0)
		return;
	text = kb_asprintf("STATUS=%s", kb_first_error());
	send(fd, text, strcspn(text, "\n"), MSG_NOSIGNAL);
	free(text);
	close(fd);
}

/*
 * systemd repeats a start that fails. It must not do so while somebody repairs or restores the
 * directory, or runs a broker by hand.
 */
static int start_in_unit(int (*start)(struct kb_attempt *attempt))
{
	struct kb_attempt attempt = { .retry = kb_unit_is_retry(KB_BROKER_UNIT) };
	int ret;

	if (!unlink(PAUSED) && kb_broker_state() == KBROKER_BROKER_STATE_RUNNING)
		return KB_OK;
	kb_signals_catch();
	ret = start(&attempt);
	if (attempt.op && kb_interrupted())
		return abandon_start();
	if (ret == KB_OK)
		return ret;
	send_cause();
	if (needs_operator(&attempt))
		kb_remark("systemd will not retry: start the broker after you have fixed its log directory");
	else if (kb_broker_state() == KBROKER_BROKER_STATE_RUNNING)
		kb_remark("a broker is running outside this unit: 'kbroker broker stop' stops it");
	else
		return ret;
	return EXIT_NO_RETRY;
}

static int pause_unit(void)
{
	int fd = open(PAUSED, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0)
		close(fd);
	return kb_unit_stop(KB_BROKER_UNIT);
}

/* Whether the running broker has the directory with which the unit would start it */
static bool has_units_dir(void)
{
	struct kb_running running;

	kb_running_get(kb_opt_get("name") ?: kb_broker_name(), &running);
	return running.found && !kb_server_file_has_other_dir(KB_SERVICE_FILE, running.dir);
}

int kb_service_start(int (*start)(struct kb_attempt *attempt))
{
	enum kb_unit_state unit = kb_unit_state(KB_BROKER_UNIT);
	bool paused = unit >= KB_UNIT_UNUSED && !access(PAUSED, F_OK);
	struct kb_attempt attempt = { 0 };
	int ret;

	if (unit == KB_UNIT_CALLER)
		return start_in_unit(start);
	if (unit < KB_UNIT_STOPPED && !paused)
		return start(&attempt);
	if (kb_command_is_plain() && kb_has_broker())
		return kb_fail(EEXIST, "'kbroker broker list' shows it",
			       "cannot start the broker: this network namespace already has one");
	if (kb_command_is_plain())
		return kb_unit_restart(KB_BROKER_UNIT);
	ret = start(&attempt);
	if (ret != KB_OK || !attempt.op || unit == KB_UNIT_ACTIVE)
		return ret;
	/* After a stop and a start by hand, the unit still has to stop the broker at a shutdown. */
	if (paused && !kb_opt_has("no-wait") && has_units_dir())
		return kb_unit_start(KB_BROKER_UNIT);
	unlink(PAUSED);
	kb_remark("the broker runs outside %s, which is used only if no options are given",
		  KB_BROKER_UNIT);
	return KB_OK;
}

static bool needs_stop(void)
{
	return kb_has_broker() || (kb_pause_is_noted() && kb_module_loaded());
}

int kb_service_stop(int (*stop)(int64_t return_ms), int64_t return_ms)
{
	enum kb_unit_state unit = kb_unit_state(KB_BROKER_UNIT);
	int ret;

	/* Waiting devices would keep the start from replacing an old module. */
	if (unit == KB_UNIT_CALLER && !return_ms && kb_unit_restarts(KB_BROKER_UNIT) &&
	    !kb_module_is_old())
		return_ms = KB_PAUSE_MS;
	if (unit == KB_UNIT_CALLER)
		return needs_stop() || !kb_command_is_plain() ? stop(return_ms) : KB_OK;
	if (unit < KB_UNIT_STARTING)
		return stop(return_ms);
	if (!kb_command_is_plain()) {
		ret = stop(return_ms);
		if (unit == KB_UNIT_STARTING)
			kb_remark("%s keeps trying; run this command without options to stop it",
				  KB_BROKER_UNIT);
		else if (ret == KB_OK && !return_ms)
			kb_remark("%s stays active; 'kbroker broker start' starts its broker again",
				  KB_BROKER_UNIT);
		return ret;
	}
	if (unit == KB_UNIT_STARTING)
		return kb_unit_stop(KB_BROKER_UNIT) ?: needs_stop() ? stop(return_ms) : KB_OK;
	/* The broker comes first, because systemctl shows neither progress nor errors of a stop. */
	ret = needs_stop() ? stop(return_ms) : KB_OK;
	return ret != KB_OK && kb_has_broker() ? ret : pause_unit() ?: ret;
}
