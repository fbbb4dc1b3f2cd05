// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker serve node": takes a node of --nodes down on purpose, and brings it back. The file
 * /run/nodeN.down says how node N was taken down.
 */
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "guest.h"

#define MARK(node)	TEXT("/run/node%d.down", node)
#define CUT		"cut"
#define WAIT_SECONDS	90
#define STEP_US		50000

/* ---- the state of the nodes ---- */

/* Returns "stopped", "crashed", "cut" or "". The result lasts until the next call. */
static const char *state_of(int node)
{
	static char state[16];

	return read_line(MARK(node), state, sizeof(state));
}

bool failover_is_down(int node)
{
	return *state_of(node);
}

bool failover_is_stopped(int node)
{
	return failover_is_down(node) && strcmp(state_of(node), CUT);
}

/* Returns a descriptor. No other process starts or stops a node until it is closed. */
int failover_lock(void)
{
	int fd = open("/run/nodes.lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || flock(fd, LOCK_EX))
		err(1, "cannot lock the nodes");
	return fd;
}

/* The user may also have stopped a broker with "exec". This is much cheaper than is_running(). */
static bool has_devices(int node)
{
	struct stat dev, own;

	return !stat("/dev", &dev) && !stat(TEXT("/dev/%s", NAME(node)), &own) &&
	       own.st_dev != dev.st_dev;
}

static unsigned int nodes_up(void)
{
	unsigned int up = 0;

	for (int node = 1; node <= nodes; node++)
		if (!failover_is_down(node) && has_devices(node))
			up |= NODE_BIT(node);
	return up;
}

static bool is_majority(unsigned int up)
{
	return 2 * __builtin_popcount(up) > nodes;
}

void failover_check(void)
{
	for (int node = 1; node <= nodes; node++)
		if (!failover_is_down(node))
			return;
	errx(1, "all nodes are down on purpose; 'node start N' starts one");
}

/* @status: the launcher's text, or its line of JSON */
void failover_print_status(const char *status)
{
	const char *comma = "";
	bool json = *status == '{';

	if (!*status || nodes == 1) {
		fputs(status, stdout);
		return;
	}
	if (json)
		printf("%.*s,\"down\":[", (int)(strrchr(status, '}') - status), status);
	else
		fputs(status, stdout);
	for (int node = 1; node <= nodes; node++) {
		const char *state = state_of(node);

		if (!*state)
			continue;
		if (json)
			printf("%s{\"node\":%d,\"state\":\"%s\"}", comma, node, state);
		else
			printf("  Node %d          %s on purpose; "
			       "'node start %d' starts it again\n",
			       node, strcmp(state, CUT) ? state : "cut off", node);
		comma = ",";
	}
	if (json)
		puts("]}");
}

/* ---- the actions ---- */

/* Returns 0 if the node's daemon does not run. It holds a lock on its pid file. */
static pid_t daemon_of(int node)
{
	const char *path = TEXT(DISK "/daemon%d/pid", node);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	bool runs = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB);
	char pid[16];

	close(fd);
	return runs ? atoi(read_line(path, pid, sizeof(pid))) : 0;
}

static void stop(int node)
{
	unsigned int up = nodes_up();
	/* Without a controller, a broker would wait in vain to hand its leaderships over. */
	const char *now = up & NODE_BIT(node) && is_majority(up) ? NULL : "--now";

	if (!failover_is_stopped(node))
		write_text(MARK(node), "stopped\n");
	if (is_running(node))
		must_run_silently(AT(node, "broker", "stop", now));
	if (daemon_of(node))
		must_run_silently(AT(node, "cluster", "stop"));
}

static void crash(int node)
{
	pid_t daemon = daemon_of(node);

	if (!failover_is_stopped(node))
		write_text(MARK(node), "crashed\n");
	/* The daemon must not tell the others of its broker's end. */
	if (daemon > 0)
		kill(daemon, SIGKILL);
	if (is_running(node))
		must_run_silently(AT(node, "broker", "stop", "--crash"));
	while (daemon > 0 && daemon_of(node) == daemon)
		usleep(STEP_US);
}

static void cut(int node)
{
	if (!failover_is_down(node))
		write_text(MARK(node), CUT "\n");
	network_set_link(node, false);
}

static void start(int node)
{
	network_set_link(node, true);
	/* A start that has failed may have left a broker without its listeners. */
	if (failover_is_stopped(node) && is_running(node))
		must_run_silently(AT(node, "broker", "stop", "--now"));
	if (!is_running(node))
		nodes_start_broker(node);
	must_start_daemon(AT(node, "cluster", "start"), true);
	unlink(MARK(node));
}

static const struct action {
	const char *name;
	void (*run)(int node);
	const char *done;
} actions[] = {
	{ "stop", stop, "has stopped" },
	{ "crash", crash, "has crashed" },
	{ "cut", cut, "is cut off" },
	{ "start", start, "runs" },
	{ NULL }
};

/* Other commands may change the nodes meanwhile. */
static void wait_for_result(const struct action *action, int node)
{
	time_t deadline = time(NULL) + WAIT_SECONDS;
	const char *lack;

	for (;; usleep(STEP_US)) {
		unsigned int up = nodes_up();

		if (!is_majority(up)) {
			warnx("warning: node %d %s, but no leader is elected until %d nodes are up",
			      node, action->done, nodes / 2 + 1);
			return;
		}
		lack = views_settle(up, action->run == start, node);
		if (!lack)
			return;
		if (time(NULL) > deadline)
			errx(1, "node %d %s, but after %d seconds %s", node, action->done,
			     WAIT_SECONDS, lack);
	}
}

static void print_leader(const char *partition, bool json)
{
	unsigned int up = nodes_up();

	if (!up)
		errx(1, "no node is up");
	printf(json ? "{\"node\":%d}\n" : "%d\n", views_leader(up, partition));
}

/* @words: an action and a node; or "leader", a partition, and "json" if that is wanted */
void failover_obey(char **words)
{
	const struct action *action = actions;
	int node, lock;

	if (nodes == 1 || setting("no-broker"))
		errx(1, "'node' needs a cluster that was started with --nodes, such as --nodes 3");
	if (!words[0] || !words[1])
		exit(2);
	if (!strcmp(words[0], "leader"))
		return print_leader(words[1], words[2]);
	while (action->name && strcmp(action->name, words[0]))
		action++;
	if (!action->name)
		errx(1, "the running broker is too old for this command; restart it");
	node = atoi(words[1]);
	if (node < 1 || node > nodes)
		errx(2, "there is no node %d: the cluster has the nodes 1 to %d", node, nodes);
	/* A client that leaves must not interrupt the action. */
	if (must_fork())
		exit(wait_for(-1));
	setsid();
	lock = failover_lock();
	network_enter(node);
	action->run(node);
	close(lock);
	wait_for_result(action, node);
}
