// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker broker stop"; see stop.h. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "broker/all_brokers.h"
#include "broker/former_mount.h"
#include "broker/pausing.h"
#include "broker/service.h"
#include "broker/stop.h"
#include "host/module.h"
#include "host/mounts.h"
#include "kernel/objects.h"

const struct kb_opt kb_broker_stop_opts[] = {
	{ "all", 'a', NULL, "stop the brokers of all network namespaces" },
	KB_OPT_NOW,
	{ "crash", 0, NULL, "simulate a crash: stop without syncing" },
	{ "return-within", 0, "TIME",
	  "keep local clients waiting this long for the broker to start again" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

static bool waits(void)
{
	return !kb_opt_known("no-wait") || !kb_opt_has("no-wait");
}

/* Find the operation of a stop that has not ended. */
static void take_stop(const struct kb_nl_msg *msg, void *arg)
{
	if (kb_attr_u8(msg->attrs[KBROKER_A_OP_KIND]) == KBROKER_OP_KIND_BROKER_STOP &&
	    kb_attr_u8(msg->attrs[KBROKER_A_OP_STATE]) < KBROKER_OP_STATE_DONE)
		*(uint32_t *)arg = kb_attr_u32(msg->attrs[KBROKER_A_OP_ID]);
}

static void take_dir(const struct kb_nl_msg *msg, void *arg)
{
	snprintf(arg, PATH_MAX, "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));
}

static int finish_stop(struct kb_nl *nl, uint32_t op, const struct kb_stop *how, const char *dir)
{
	int ret = kb_op_finish(nl, op, "the broker did not stop cleanly");

	if (ret == KB_OK && dir[0] && waits() && !how->crash)
		kb_former_mount_note_stop(dir);
	return ret;
}

/* @begun: a restart is under way, so the broker may be stopping or have stopped. */
static int request_stop(struct kb_nl *nl, const struct kb_stop *how, bool begun)
{
	char dir[PATH_MAX] = "";
	const char *hint = NULL;
	struct nl_msg *msg;
	uint32_t op = 0;
	int err;

	kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_dir, dir);
	if (dir[0] && kb_broker_state() == KBROKER_BROKER_STATE_RUNNING)
		kb_former_mount_note_running(dir);
	msg = kb_request(nl, KBROKER_CMD_BROKER_DEL, 0);
	if (how->now)
		nla_put_flag(msg, KBROKER_A_BROKER_NOW);
	if (how->crash)
		nla_put_flag(msg, KBROKER_A_BROKER_CRASH);
	if (how->return_ms)
		kb_put_u32(msg, KBROKER_A_BROKER_RETURN_MS, (uint32_t)how->return_ms);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	if (!err)
		return finish_stop(nl, op, how, dir);
	if (begun && (err == -EALREADY || err == -ENODEV)) {
		kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_OP_GET, NLM_F_DUMP), take_stop, &op);
		return finish_stop(nl, op, how, dir);
	}
	if (how->return_ms && !begun)
		kb_pause_forget();
	if (err == -EALREADY && !how->now)
		hint = "--now stops it immediately";
	else if (err == -ENOENT || err == -ENODEV)
		hint = "'kbroker broker list --all' lists the brokers of all network namespaces";
	return kb_nl_refused(nl, err, hint, "cannot stop the broker");
}

int kb_stop_for_pause(const struct kb_restart *broker, const struct kb_stop *how)
{
	bool begun = kb_pause_is_noted();
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = (broker->name[0] ? kb_pause_note(broker) : KB_OK) ?: request_stop(&nl, how, begun);
	kb_nl_close(&nl);
	return ret;
}

static int pause_one(const struct kb_stop *how)
{
	struct kb_restart broker = { 0 };
	char span[24];
	int ret = KB_OK;

	if (kb_broker_state() == KBROKER_BROKER_STATE_RUNNING)
		ret = kb_restart_prepare(&broker);
	ret = ret ?: kb_stop_for_pause(&broker, how);
	if (ret == KB_OK && waits())
		kb_note("the broker has stopped; its devices wait %s for 'kbroker broker restart'",
			kb_human_span(how->return_ms, span));
	kb_restart_free(&broker);
	return ret;
}

/* Stop the broker of the namespace that this process is in, or end its pause. */
static int stop_one(int64_t return_ms)
{
	const struct kb_stop how = { kb_opt_has("now"), kb_opt_has("crash"), return_ms };
	char name[KBROKER_BROKER_NAME_MAX + 1];
	struct kb_restart noted;
	struct kb_nl nl;
	bool paused, ran;
	int ret;

	if (return_ms)
		return pause_one(&how);
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	paused = kb_pause_recall(&noted) && (!kb.broker || !strcmp(kb.broker, noted.name));
	kb_running_name(&nl, name);
	if (kb.broker || !name[0])
		snprintf(name, sizeof(name), "%s", kb.broker ?: noted.name);
	kb_restart_free(&noted);
	/* This tells a restart that is under way not to start the broker. */
	if (paused)
		kb_pause_forget();
	/* A broker also stops if its last sync fails. */
	ran = kb_has_broker();
	ret = request_stop(&nl, &how, paused);
	if ((ret == KB_OK || (ran && !kb_has_broker())) && waits() && name[0]) {
		ret = kb_unmount_all(name) ?: ret;
		kb_note("broker %s has stopped", name);
	}
	kb_nl_close(&nl);
	return ret;
}

static int stop_all(int64_t return_ms)
{
	struct kb_pins pins;
	int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), ret = KB_OK, fd;
	struct kb_nl nl;
	size_t i;

	/* without the module there is no broker */
	if (kb_nl_connect(&nl))
		return KB_OK;
	ret = kb_pins_get(&nl, &pins);
	if (ret)
		ret = kb_nl_refused(&nl, ret, NULL, "cannot find the running brokers");
	kb_nl_close(&nl);
	if (!kb_has_broker() && kb_pause_is_noted() && stop_one(return_ms))
		ret = KB_REFUSED;
	for (i = 0; i < pins.count; i++) {
		const struct kb_pin *p = &pins.list[i];

		/* a broker whose namespace has ended stops by itself */
		if (!p->netns_path)
			continue;
		/* the path of this process's own namespace leads to the one it is in */
		if (own >= 0)
			setns(own, CLONE_NEWNET);
		fd = open(p->netns_path, O_RDONLY | O_CLOEXEC);
		if (fd < 0 || setns(fd, CLONE_NEWNET))
			ret = kb_fail(errno, NULL, "cannot stop broker %s: cannot enter its network namespace: %s",
				      p->name, strerror(errno));
		else if (stop_one(return_ms))
			ret = KB_REFUSED;
		if (fd >= 0)
			close(fd);
	}
	if (own >= 0)
		close(own);
	kb_pins_release(&pins);
	return ret;
}

int kb_broker_stop(int argc, char **argv)
{
	int64_t return_ms = 0;

	(void)argc;
	(void)argv;
	if (kb_opt_has("all") && kb.broker)
		return kb_usage("--all and --broker cannot be used together");
	return kb_pause_opt(&return_ms) ?: (return_ms ? kb_module_check() : KB_OK) ?:
	       kb_service_stop(kb_opt_has("all") ? stop_all : stop_one, return_ms);
}
