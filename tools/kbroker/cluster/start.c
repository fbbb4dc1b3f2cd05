// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker cluster start" and "stop": start this node's daemon and broker, stop its daemon. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "broker/config_file.h"
#include "broker/container.h"
#include "cluster/commands.h"
#include "cluster/unfinished.h"
#include "kbrokerd/net/rpc.h"
#include "mounts.h"

/* The broker of kbroker.service */
#define SERVICE_BROKER	"kbroker"
#define UNIT_IN_USE \
	"exec 2>/dev/null; systemctl -q is-enabled %s || systemctl is-active %s | grep -qE '^(activ|failed)'"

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
		return kb_fail(ESTALE, NULL, "the daemon of %s runs, but cannot use its log", dir);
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
	int next, ret = end_daemon(dir, &next);

	if (ret == KB_OK && next)
		ret = kb_fail(EBUSY, "stop the service that starts it",
			      "the daemon of %s was started again (pid %d)", dir, next);
	return ret;
}

/** kb_daemon_is_unit() - has systemd started the process @pid as kbrokerd.service? */
bool kb_daemon_is_unit(int pid)
{
	char *cgroup = kb_cgroup_of(pid);
	bool found = strstr(cgroup, "/kbrokerd.service");

	free(cgroup);
	return found;
}

static int restart_unit(const char *unit)
{
	char *command = kb_asprintf("systemctl restart %s", unit);
	int ret = system(command) ? kb_fail(0, NULL, "cannot restart %s", unit) : KB_OK;

	free(command);
	return ret;
}

/* Is @unit in charge of the node in @dir? It is if it is enabled, or was started and not stopped, even if it failed. */
static bool has_unit(const char *dir, const char *unit)
{
	char *command = kb_asprintf(UNIT_IN_USE, unit, unit);
	bool has = !strcmp(dir, KBD_DIR "/" SERVICE_BROKER) && !access("/run/systemd/system", F_OK) && !system(command);

	free(command);
	return has;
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
		return restart_unit("kbrokerd.service");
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
	char name[KBROKER_BROKER_NAME_MAX + 1], dir[PATH_MAX], *file;
	struct kb_running running;
	int ret;

	kb_read_key(daemon, "daemon.conf", "broker", name, sizeof(name));
	kb_read_key(daemon, "daemon.conf", "broker.dir", dir, sizeof(dir));
	if (!name[0] || !dir[0])
		return KB_OK;
	kb_running_get(name, &running);
	if (running.found)
		return mount_devices(name);
	if (by_unit && has_unit(daemon, "kbroker.service"))
		return restart_unit("kbroker.service");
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
	if (kb_daemon_pid(dir))
		return KB_OK;
	return was_unit || has_unit(dir, "kbrokerd.service") ? restart_unit("kbrokerd.service") : kb_daemon_start(dir);
}

/** kb_cluster_start() - "cluster start" */
int kb_cluster_start(int argc, char **argv)
{
	char *dir = kb_daemon_dir();
	int ret = kb_daemon_check(dir), broker;

	(void)argc;
	(void)argv;
	if (ret == KB_OK && kb_unfinished_is(dir) && !kb_opt_has("no-broker")) {
		ret = kb_unfinished_complete(dir, false);
	} else if (ret == KB_OK) {
		/* The daemon can vote even if the broker's disk is lost. */
		if (kb_daemon_pid(dir))
			kb_note("the daemon of %s is already running", dir);
		else
			ret = kb_daemon_start(dir);
		broker = kb_opt_has("no-broker") ? KB_OK : start_broker(dir, false);
		if (ret == KB_OK)
			ret = broker;
	}
	free(dir);
	return ret;
}

/** kb_cluster_stop() - "cluster stop" */
int kb_cluster_stop(int argc, char **argv)
{
	char *dir = kb_daemon_dir();
	int ret = kb_daemon_check(dir);

	(void)argc;
	(void)argv;
	if (ret == KB_OK)
		ret = kb_daemon_stop(dir);
	free(dir);
	return ret;
}
