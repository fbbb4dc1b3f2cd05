// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker broker restart": stop the broker for a pause, and start it as it ran, or with new
 * settings. An active kbroker.service stays active, so the units that require it go on, too.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broker/cmd_restart.h"
#include "broker/config_file.h"
#include "broker/modprobe.h"
#include "broker/pausing.h"
#include "broker/rejoin.h"
#include "broker/start.h"
#include "broker/stop.h"
#include "host/unit.h"
#include "kernel/configs.h"
#include "node/daemon.h"

#define REJOIN_MS	(5 * 60 * 1000)
#define STEP_US		50000

const struct kb_opt kb_broker_restart_opts[] = {
	{ "config", 0, "FILE|NAME=VALUE",
	  "load a config file, or set one config, as in 'broker start'; repeatable", true },
	KB_OPT_NOW,
	{ "return-within", 0, "TIME", "how long local clients wait for the broker (default: 2m)" },
	{ "timeout", 0, "TIME", "how long to wait for the node to be in sync again (default: 5m)" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/**
 * struct job - a restart
 * @broker: how the broker ran
 * @how: how it stops
 * @stopped: it has stopped, and is to be started
 * @failed: the stop has reported an error
 */
struct job {
	struct kb_restart broker;
	struct kb_stop how;
	bool stopped;
	bool failed;
};

/* Only a running broker shows all its listeners. Otherwise an earlier restart has noted them. */
static int find_broker(struct kb_restart *broker)
{
	int ret = KB_OK;

	while (kb_broker_state() == KBROKER_BROKER_STATE_STARTING)
		usleep(STEP_US);
	if (kb_broker_state() == KBROKER_BROKER_STATE_RUNNING)
		ret = kb_restart_prepare(broker);
	if (ret != KB_OK || (broker->name[0] && kb_broker_state() == KBROKER_BROKER_STATE_RUNNING))
		return ret;
	kb_restart_free(broker);
	if (kb_pause_recall(broker))
		return kb_modprobe();
	kb_restart_free(broker);
	return KB_OK;
}

static int stop(void *arg)
{
	struct job *job = arg;

	/* A broker also stops if its last sync fails, and the start then recovers its logs. */
	job->failed = kb_stop_for_pause(&job->broker, &job->how) != KB_OK;
	if (job->failed && (kb_has_broker() || !kb_pause_is_noted()))
		return KB_REFUSED;
	if (!kb_pause_is_noted())
		return kb_fail(ECANCELED, NULL, "another command has stopped or started broker %s",
			       job->broker.name);
	job->stopped = true;
	return KB_OK;
}

/* The open devices belong to the topics of the present directory, and so do users and ACLs. */
static int check_broker(const struct kb_restart *broker)
{
	char id[sizeof(broker->dir_id)];
	bool has_file = false;
	const char *text;

	kb_read_key(broker->dir, "meta.properties", "directory.id", id, sizeof(id));
	if (strcmp(id, broker->dir_id))
		return kb_fail(ENOMEDIUM, "mount its disk there, or move the directory back",
			       "cannot restart broker %s: %s does not contain the broker's meta.properties",
			       broker->name, broker->dir);
	for (size_t i = 0; (text = kb_opt_nth("config", i)); i++) {
		has_file |= kb_config_is_file(text);
		if (kb_config_is_file(text) && kb_server_file_has_other_dir(text, broker->dir))
			return kb_fail(EXDEV,
				       "to change the directory, stop the broker and start it",
				       "cannot restart broker %s: %s names a directory other than %s",
				       broker->name, text, broker->dir);
	}
	return kb_restart_check(broker, !has_file);
}

/* Give the option @name of this command to @other, too. */
static void pass_option(const char *name, const struct kb_cmd *other)
{
	const struct kb_cmd *own = kb.cmd;
	const char *value;

	for (size_t i = 0; (value = kb_opt_nth(name, i)); i++) {
		kb.cmd = other;
		kb_opt_set(name, value);
		kb.cmd = own;
	}
}

/* "broker start" checks the settings, calls stop(), and starts the broker with them. */
static int restart_with_settings(struct job *job)
{
	struct kb_attempt attempt = { .former = &job->broker, .stop_former = stop, .arg = job };
	const struct kb_cmd *own = kb.cmd;
	struct kb_cmd start = *own;
	int ret;

	start.opts = kb_broker_start_opts;
	pass_option("config", &start);
	pass_option("daemon-dir", &start);
	kb.cmd = &start;
	kb_opt_set("name", job->broker.name);
	kb_opt_set("dir", job->broker.dir);
	kb_opt_set("no-mount", NULL);
	ret = kb_start_here(&attempt);
	kb.cmd = own;
	if (ret == KB_OK)
		return kb_restart_mount(&job->broker);
	if (!job->stopped && kb_has_broker())
		kb_remark("the broker was not stopped, and is running as before");
	else if (job->stopped && kb_pause_is_noted() && !kb_restart_start(&job->broker))
		kb_remark("broker %s is running again, with its previous listeners",
			  job->broker.name);
	return ret;
}

static int restart(struct job *job)
{
	const char *name = job->broker.name;
	sigset_t before;
	int ret;

	if (kb.broker && strcmp(kb.broker, name))
		return kb_fail(ENOENT, "'kbroker broker list --all' lists all brokers",
			       "cannot restart broker %s: this network namespace has broker %s",
			       kb.broker, name);
	kb_restart_block_signals(&before);
	ret = check_broker(&job->broker);
	if (ret == KB_OK && kb_opt_has("config"))
		ret = restart_with_settings(job);
	else if (ret == KB_OK)
		ret = stop(job) ?: kb_restart_start(&job->broker);
	if (ret == KB_OK)
		kb_server_file_warn_if_newer(name);
	else if (!kb_has_broker() && kb_pause_is_noted())
		kb_remark("the broker is stopped: remove the cause and repeat the command, %s",
			  "or release the waiting programs with 'kbroker broker stop'");
	sigprocmask(SIG_SETMASK, &before, NULL);
	return ret;
}

/* Without a broker, a unit that is not active has to start it, or it would not stop it later. */
static bool is_units_turn(const struct kb_restart *broker)
{
	enum kb_unit_state unit = kb_unit_state(KB_BROKER_UNIT);

	return unit >= KB_UNIT_STOPPED && !kb_has_broker() && !kb.broker && !kb_opt_has("config") &&
	       (!broker->name[0] ||
		(unit != KB_UNIT_ACTIVE &&
		 !kb_server_file_has_other_dir(KB_SERVICE_FILE, broker->dir)));
}

int kb_broker_restart(int argc, char **argv)
{
	struct job job = { .how = { .now = kb_opt_has("now"), .return_ms = KB_PAUSE_MS } };
	int64_t timeout_ms = REJOIN_MS;
	const char *name = job.broker.name;
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_pause_opt(&job.how.return_ms) ?:
	      kb_arg_span("--timeout", kb_opt_get("timeout"), 0, INT32_MAX, &timeout_ms) ?:
	      kb_pause_lock() ?: find_broker(&job.broker);
	if (ret == KB_OK && is_units_turn(&job.broker)) {
		name = KB_BROKER_DEFAULT;
		ret = kb_unit_restart(KB_BROKER_UNIT);
	} else if (ret == KB_OK && name[0]) {
		ret = restart(&job);
	} else if (ret == KB_OK) {
		ret = kb_fail(ENODEV, kb_start_hint(KB_HINT_START),
			      "cannot restart the broker: none is running in this network namespace");
	}
	if (ret == KB_OK && timeout_ms)
		ret = kb_rejoin_wait(name, timeout_ms);
	if (ret == KB_OK)
		kb_note("broker %s has restarted", name);
	kb_restart_free(&job.broker);
	return ret == KB_OK && job.failed ? KB_REFUSED : ret;
}
