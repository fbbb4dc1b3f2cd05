// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster start" and "stop": start this node's daemon and broker, stop its daemon. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "broker/modprobe.h"
#include "broker/config_file.h"
#include "broker/container.h"
#include "broker/service.h"
#include "clients/tls.h"
#include "clients/tokend.h"
#include "cluster/commands.h"
#include "cluster/unfinished.h"
#include "host/mounts.h"
#include "host/unit.h"
#include "kbrokerd/net/rpc.h"

/* The broker of kbroker.service */
#define SERVICE_BROKER	"kbroker"

const struct kb_opt kb_cluster_start_opts[] = {
	{ "config", 0, "FILE", "the broker's configuration file (default: that of kbroker.service, for its broker)" },
	{ "no-broker", 0, NULL, "start only the daemon" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

const struct kb_opt kb_cluster_daemon_opts[] = {
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/* The units know only one directory. */
static enum kb_unit_state unit_state(const char *dir, const char *unit)
{
	return strcmp(dir, KBD_DIR "/" SERVICE_BROKER) ? KB_UNIT_ABSENT : kb_unit_state(unit);
}

/* The broker's unit starts that of the daemon, which is then in charge, too. */
static bool daemon_has_unit(const char *dir)
{
	enum kb_unit_state state = unit_state(dir, KB_DAEMON_UNIT);

	return (state == KB_UNIT_UNUSED ? kb_unit_state(KB_BROKER_UNIT) : state) >= KB_UNIT_STOPPED;
}

static int fail_stranded(const char *dir)
{
	return kb_fail(ESTALE, NULL, "the daemon of %s is running, but cannot use its log", dir);
}

/**
 * kb_daemon_start() - start a daemon in the background
 * @dir: its directory
 *
 * Return: KB_OK once it listens or if another one runs, or KB_REFUSED (reported).
 */
int kb_daemon_start(const char *dir)
{
	char *const argv[] = { "kbrokerd", "--dir", (char *)dir, "--daemon", NULL };
	int status = kb_daemon_run(argv, NULL);

	if (status == KBD_EXIT_STRANDED)
		return fail_stranded(dir);
	if (status > 0 && status != KBD_EXIT_RUNS)
		return kb_fail(EIO, NULL, "cannot start the daemon of %s", dir);
	return status < 0 ? KB_REFUSED : KB_OK;
}

/* Have a daemon exit. @next gets the pid of the one that a supervisor has started in its place, else 0. */
static int end_daemon(const char *dir, int *next)
{
	struct timespec step = { 0, KB_STEP_NS };
	int pid = kb_daemon_pid(dir), i;

	if (!pid)
		return kb_fail(ESRCH, NULL, "the daemon of %s is not running", dir);
	if (kill(pid, SIGTERM))
		return kb_fail(errno, NULL, "cannot stop the daemon (pid %d): %s", pid, strerror(errno));
	for (i = 0; i < 100; i++) {
		*next = kb_daemon_pid(dir);
		if (*next != pid)
			return KB_OK;
		nanosleep(&step, NULL);
	}
	return kb_fail(ETIMEDOUT, NULL, "the daemon (pid %d) has not exited within ten seconds", pid);
}

/**
 * kb_daemon_stop() - stop a daemon and wait until it has exited
 * @dir: its directory
 *
 * Return: KB_OK, or KB_REFUSED if it is not running, does not exit within ten
 * seconds, or was started again (reported).
 */
int kb_daemon_stop(const char *dir)
{
	int next, ret;

	if (kb_daemon_is_unit(kb_daemon_pid(dir)) &&
	    kb_unit_state(KB_DAEMON_UNIT) >= KB_UNIT_STARTING)
		return kb_unit_stop(KB_DAEMON_UNIT);
	ret = end_daemon(dir, &next);
	if (ret == KB_OK && next)
		ret = kb_fail(EBUSY, "stop the service that starts it",
			      "the daemon of %s was started again (pid %d)", dir, next);
	return ret;
}

/** kb_daemon_is_unit() - has systemd started the process @pid as kbrokerd.service? */
bool kb_daemon_is_unit(int pid)
{
	char *cgroup = kb_cgroup_of(pid);
	bool found = strstr(cgroup, "/" KB_DAEMON_UNIT);

	free(cgroup);
	return found;
}

/**
 * kb_daemon_restart() - replace a daemon that runs by the installed one
 * @dir: its directory
 *
 * Return: KB_OK, also if a supervisor was the first to start it, or KB_REFUSED (reported).
 */
int kb_daemon_restart(const char *dir)
{
	int next, ret;

	if (kb_daemon_is_unit(kb_daemon_pid(dir)))
		return kb_unit_restart(KB_DAEMON_UNIT);
	ret = end_daemon(dir, &next);
	return ret == KB_OK && !next ? kb_daemon_start(dir) : ret;
}

/**
 * kb_node_config() - the configuration file of a node's broker, without which it may serve clients that it should not
 * @name: the broker
 *
 * Return: a path to be freed, or NULL.
 */
char *kb_node_config(const char *name)
{
	if (kb_opt_known("config") && kb_opt_has("config"))
		return kb_full_path(kb_opt_get("config"));
	if (kb_opt_has("daemon-dir") || strcmp(name, SERVICE_BROKER) ||
	    (access(KB_SERVICE_FILE, F_OK) && errno == ENOENT))
		return NULL;
	return kb_strdup(KB_SERVICE_FILE);
}

/* A start that was interrupted may have left a broker without its devices. */
static int mount_devices(const char *name)
{
	char *path = kb_asprintf("/dev/%s", name);
	int ret = kb_mounted(name, NULL) ? KB_OK : kb_mount(name, path);

	free(path);
	return ret;
}

/* Start the broker with the directory that it had when this node joined the cluster; a witness has none. */
static int start_broker(const char *daemon, bool by_unit)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(daemon);
	char *name = conf.broker, *dir = conf.dir, *file;
	struct kb_running running;
	int ret;

	if (!name[0] || !dir[0])
		return KB_OK;
	kb_running_get(name, &running);
	if (running.found)
		return mount_devices(name);
	if (by_unit && unit_state(daemon, KB_BROKER_UNIT) >= KB_UNIT_STOPPED) {
		if (!kb_server_file_has_other_dir(KB_SERVICE_FILE, dir))
			return kb_unit_restart(KB_BROKER_UNIT);
		kb_remark("%s cannot start this broker until %s has log.dirs=%s", KB_BROKER_UNIT,
			  KB_SERVICE_FILE, dir);
	}
	file = kb_node_config(name);
	ret = kb_run_self((const char *const[]){
		"kbroker", "broker", "start", "--name", name, "--dir", dir, "--daemon-dir", daemon,
		file ? "--config" : NULL, file, NULL
	});
	free(file);
	return ret;
}

/**
 * kb_node_start() - start a node's daemon and broker unless they run, through systemd if that is in charge of them
 * @dir: the daemon's directory
 *
 * Return: KB_OK, or the exit status of what failed (reported).
 */
int kb_node_start(const char *dir)
{
	return kb_node_start_daemon(dir, false) ?: start_broker(dir, true);
}

/** kb_node_start_daemon() - the same for the daemon alone; @was_unit: it has just run as kbrokerd.service */
int kb_node_start_daemon(const char *dir, bool was_unit)
{
	/* After @was_unit, a daemon that runs was started too early, by a retry of the broker. */
	if (!was_unit && kb_daemon_pid(dir))
		return KB_OK;
	if (!was_unit && !daemon_has_unit(dir))
		return kb_daemon_start(dir);
	if (kb_unit_restart(KB_DAEMON_UNIT))
		return KB_REFUSED;
	return kb_unit_has_status(KB_DAEMON_UNIT) ? fail_stranded(dir) : KB_OK;
}

/** kb_node_remark_outside() - say so if the daemon of @dir runs outside a unit that is in charge */
void kb_node_remark_outside(const char *dir)
{
	int pid = kb_daemon_pid(dir);

	if (pid && !kb_daemon_is_unit(pid) && daemon_has_unit(dir))
		kb_remark("the node runs outside its units: see SYSTEMD in kbroker-cluster(8)");
}

/** kb_node_stop_unit() - stop kbroker.service if it runs, or tries to, for the node in @dir */
int kb_node_stop_unit(const char *dir)
{
	bool runs = unit_state(dir, KB_BROKER_UNIT) >= KB_UNIT_STARTING;

	return runs ? kb_unit_stop(KB_BROKER_UNIT) : KB_OK;
}

/* A broker that runs already may have lost its kbroker-tlsd or kbroker-tokend. */
static int start_broker_and_daemons(const char *daemon)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(daemon);
	struct kb_running running = { 0 };
	struct kb_nl nl;
	int ret;

	if (conf.broker[0])
		kb_running_get(conf.broker, &running);
	ret = start_broker(daemon, kb_command_is_plain());
	if (!running.found)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	if (!kb_tls_settle(&nl))
		ret = kb_fail(ETIMEDOUT, NULL, "cannot start kbroker-tlsd");
	kb_nl_close(&nl);
	return kb_tokend_start() ?: ret;
}

/** kb_cluster_start() - "cluster start" */
int kb_cluster_start(int argc, char **argv)
{
	char *dir = kb_daemon_dir();
	int ret = kb_daemon_check(dir), broker;

	(void)argc;
	(void)argv;
	if (ret == KB_OK && kb_module_is_old())
		ret = kb_modprobe();
	if (ret == KB_OK && kb_unfinished_is(dir) && !kb_opt_has("no-broker")) {
		ret = kb_unfinished_complete(dir, false);
	} else if (ret == KB_OK) {
		/* The daemon can vote even if the broker's disk is lost. */
		if (kb_daemon_pid(dir))
			kb_note("the daemon of %s is already running", dir);
		else if (kb_command_is_plain())
			ret = kb_node_start_daemon(dir, false);
		else
			ret = kb_daemon_start(dir);
		broker = kb_opt_has("no-broker") ? KB_OK : start_broker_and_daemons(dir);
		if (ret == KB_OK)
			ret = broker;
	}
	kb_node_remark_outside(dir);
	free(dir);
	return ret;
}

/*
 * A broker's unit that keeps trying would start the daemon again, or a standalone broker once the
 * daemon's directory is removed. A daemon that keeps failing has no pid between its attempts.
 */
static int stop_with_retries(const char *dir)
{
	if (unit_state(dir, KB_BROKER_UNIT) == KB_UNIT_STARTING && !kb_has_broker()) {
		kb_remark("also stopping %s, which is trying to start", KB_BROKER_UNIT);
		if (kb_unit_stop(KB_BROKER_UNIT))
			return KB_REFUSED;
	}
	if (unit_state(dir, KB_DAEMON_UNIT) == KB_UNIT_STARTING)
		return kb_unit_stop(KB_DAEMON_UNIT);
	return kb_daemon_stop(dir);
}

/** kb_cluster_stop() - "cluster stop" */
int kb_cluster_stop(int argc, char **argv)
{
	char *dir = kb_daemon_dir();
	int ret = kb_daemon_check(dir);

	(void)argc;
	(void)argv;
	if (ret == KB_OK)
		ret = stop_with_retries(dir);
	free(dir);
	return ret;
}
