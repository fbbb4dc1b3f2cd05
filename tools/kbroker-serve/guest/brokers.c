// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts and stops the brokers with the kbroker command, as an operator would. Node 1 is the broker
 * "kbroker", and each other node N is "kbrokerN". On the disk, node N has the directory nodeN, and
 * in a cluster also daemonN, and the file memberN once it has joined.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "guest.h"

#define NAME(node)	((node) == 1 ? "kbroker" : TEXT("kbroker%d", node))
#define AT(node, ...)	ARGV("kbroker", "--broker", NAME(node), __VA_ARGS__)
/* A cluster that still has a problem after this time is opened with a warning. */
#define SETTLE_SECONDS	30
#define RESTART_SECONDS	10
#define DAEMON_LOG_MAX	(4 << 20)

/* Runs @step for all nodes at once, each in its network namespace. */
static void each_node(void (*step)(int node))
{
	pid_t pids[KS_NODES_MAX];
	int failed = 0;

	for (int i = 0; i < nodes; i++) {
		pids[i] = must_fork();
		if (!pids[i]) {
			network_enter(i + 1);
			step(i + 1);
			exit(0);
		}
	}
	for (int i = 0; i < nodes; i++)
		failed |= wait_for(pids[i]);
	if (failed)
		exit(1);
}

/* The result is not freed, because each of these processes ends soon. */
static char **joined(char *const first[], char *const second[])
{
	struct ks_frame all = { 0 };

	while (*first)
		ks_word(&all, "%s", *first++);
	while (*second)
		ks_word(&all, "%s", *second++);
	return ks_words(&all);
}

static char **with_configs(char *const argv[])
{
	struct ks_frame options = { 0 };
	const char *config;

	for (size_t i = 0; (config = setting_nth("config", i)); i++)
		ks_word(&options, "--config=%s", config);
	return joined(argv, ks_words(&options));
}

static bool is_running(int node)
{
	return !run_captured(AT(node, "broker", "describe"), NULL);
}

/* ---- listeners ---- */

static char **nth_listener(int node, size_t n)
{
	const struct ks_frame *frame;

	for (size_t i = 0; (frame = settings_nth(KS_LISTENER, i)); i++)
		if (atoi(frame->body) == node && !n--)
			return ks_words(frame);
	return NULL;
}

static void add_listener(int node, char **listener, const char *advertised)
{
	must_run(joined(AT(node, "listener", "add", "--advertised-listener", advertised),
			listener + KS_LISTENER_ARGUMENTS));
}

static void add_listeners(int node)
{
	char **listener;

	for (size_t i = 0; (listener = nth_listener(node, i)); i++)
		add_listener(node, listener, listener[KS_LISTENER_ADVERTISED]);
}

/* ---- clusters ---- */

static bool is_member(int node)
{
	return !access(TEXT(DISK "/member%d", node), F_OK);
}

static void make_member(int node, char *const argv[])
{
	must_run_silently(joined(argv, ARGV("--id", TEXT("%d", node),
					    "--address", TEXT(KS_NET "%d", KS_NODE(node)),
					    "--port", TEXT("%d", KS_PORT_REPLICAS),
					    "--daemon-port", TEXT("%d", KS_PORT_DAEMONS),
					    "--dir", TEXT(DISK "/node%d", node),
					    "--daemon-dir", TEXT(DISK "/daemon%d", node))));
	write_text(TEXT(DISK "/member%d", node), "");
}

static void join(int node)
{
	char *output, *token;

	network_enter(1);
	run_captured(AT(1, "cluster", "token"), &output);
	network_enter(node);
	token = strstr(output, "--token ");
	if (!token)
		errx(1, "node %d cannot join: %s", node, output);
	setenv("KBROKER_CLUSTER_TOKEN", strtok(token + strlen("--token "), "\n "), 1);
	make_member(node, AT(node, "cluster", "join",
			     TEXT(KS_NET "%d:%d", KS_NODE(1), KS_PORT_DAEMONS)));
}

static void start_member(int node)
{
	if (is_member(node))
		must_run(AT(node, "cluster", "start"));
	else
		join(node);
	must_run(with_configs(AT(node, "broker", "alter")));
	add_listeners(node);
}

static void settle(int node)
{
	time_t deadline = time(NULL) + SETTLE_SECONDS;
	char *status;

	while (run_captured(AT(node, "cluster", "status", "--check"), &status)) {
		if (time(NULL) > deadline) {
			if (node == 1)
				warnx("warning: the cluster has a problem:\n%s", status);
			return;
		}
		free(status);
		usleep(100000);
	}
}

static void start_cluster(void)
{
	if (!is_member(1))
		make_member(1, AT(1, "cluster", "init"));
	each_node(start_member);
	each_node(settle);
}

/* ---- all brokers ---- */

static void start_standalone(void)
{
	must_run(with_configs(AT(1, "broker", "start", "--dir", DISK "/node1")));
	add_listeners(1);
}

/* Makes the directory @path outlast a stop, unless the disk has no room for it. */
static void keep_on_disk(const char *path, const char *stored, mode_t mode)
{
	if (!mkdir(stored, mode) || errno == EEXIST)
		mount_at(stored, path, NULL, MS_BIND, NULL);
}

static void prepare(void)
{
	int fd = open(KS_PREFIX "/kbroker.ko", O_RDONLY | O_CLOEXEC);

	if (fd < 0 || syscall(SYS_finit_module, fd, "", 0))
		err(1, "cannot load the module");
	close(fd);
	if (setting("format"))
		make_dirs(DISK "/node1");
	if (setting("tokens"))
		keep_on_disk("/var/lib/kbroker-tokend", DISK "/tokend", 0700);
	keep_on_disk("/var/lib/kbroker-backup", DISK "/backup-notes", 0755);
	/* Commands find each daemon where they look by default. */
	for (int node = 1; nodes > 1 && node <= nodes; node++)
		if (symlink(TEXT(DISK "/daemon%d", node), TEXT("/var/lib/kbrokerd/%s", NAME(node))))
			err(1, "cannot link the directory of daemon %d", node);
}

void brokers_start(void)
{
	const struct ks_frame *topic;

	prepare();
	if (setting("no-broker"))
		return;
	if (nodes == 1)
		start_standalone();
	else
		start_cluster();
	for (size_t i = 0; (topic = settings_nth(KS_TOPIC, i)); i++)
		must_run(joined(AT(1, "topic", "create", "--if-not-exists"), ks_words(topic)));
}

/* The user may have stopped some of them already. */
static void stop_broker(int node)
{
	if (is_running(node))
		must_run(AT(node, "broker", "stop", "--now"));
}

static void stop_daemon(int node)
{
	run_captured(AT(node, "cluster", "stop"), NULL);
}

void brokers_stop(void)
{
	each_node(stop_broker);
	if (nodes > 1)
		each_node(stop_daemon);
}

/* Counts the fields @name in @json that have the string @value, or any value if that is NULL. */
static int count_fields(const char *json, const char *name, const char *value)
{
	const char *key = TEXT("\"%s\":", name), *quoted = TEXT("\"%s\"", value ?: "");
	int count = 0;

	while ((json = strstr(json, key))) {
		json += strlen(key);
		count += !value || !strncmp(json + strspn(json, " "), quoted, strlen(quoted));
	}
	return count;
}

static void check_node(int node)
{
	char *list, **listener;

	if (!is_running(node) || run_captured(AT(node, "listener", "list", "--json"), &list))
		errx(1, "the broker of node %d is not running", node);
	for (size_t i = 0; (listener = nth_listener(node, i)); i++)
		if (!count_fields(list, "name", listener[KS_LISTENER_NAME]))
			errx(1, "node %d lacks its listener %s", node, listener[KS_LISTENER_NAME]);
	if (count_fields(list, "state", "open") != count_fields(list, "state", NULL))
		errx(1, "a listener of node %d is closed; 'kbroker listener list' says why", node);
}

void brokers_check(void)
{
	each_node(check_node);
}

static void probe_node(int node)
{
	char *results;

	if (!run_captured(AT(node, "broker", "status", "--check"), &results))
		return;
	fprintf(stderr, "The broker of node %d has a problem:\n%s", node, results);
	exit(1);
}

void brokers_probe(void)
{
	each_node(probe_node);
}

void brokers_advertise(char **addresses)
{
	char **listener;
	int count = 0;

	while (addresses[count])
		count++;
	if (count != nodes)
		errx(2, "give one address for each node, which makes %d", nodes);
	for (int node = 1; node <= nodes; node++) {
		listener = nth_listener(node, 0);
		if (!listener)
			errx(1, "there is no listener");
		network_enter(node);
		run_captured(AT(node, "listener", "delete", listener[KS_LISTENER_NAME]), NULL);
		add_listener(node, listener, addresses[node - 1]);
	}
	if (nodes > 1)
		each_node(settle);
}

/* A daemon keeps its log open for appending. */
void brokers_rotate_logs(void)
{
	struct stat st;

	for (int node = 1; node <= nodes; node++) {
		const char *path = TEXT(DISK "/daemon%d/log", node);

		if (stat(path, &st) || st.st_size < DAEMON_LOG_MAX)
			continue;
		run_captured(ARGV("cp", path, TEXT("%s.1", path)), NULL);
		if (truncate(path, 0))
			warn("cannot empty %s", path);
	}
}

/* Process 1 does not learn of a daemon that dies before it has gone to the background. */
static void start_daemon(char *name)
{
	int status;

	while ((status = run_captured(ARGV(name, "--daemon"), NULL))) {
		warnx("warning: %s does not return yet: status %d", name, status);
		sleep(RESTART_SECONDS);
	}
}

/* Each of them ends at once if it runs already. */
static void restart_daemons(int node)
{
	char *output, *list;

	while (nodes > 1 && is_running(node) &&
	       run_captured(AT(node, "cluster", "start", "--no-broker"), &output)) {
		warnx("warning: the daemon of node %d does not return yet: %s", node, output);
		free(output);
		sleep(RESTART_SECONDS);
	}
	run_captured(AT(node, "listener", "list", "--json"), &list);
	if (strstr(list, "\"certificate\""))
		start_daemon("kbroker-tlsd");
	if (strcasestr(list, "oauthbearer"))
		start_daemon("kbroker-tokend");
}

void brokers_restart_daemons(void)
{
	sleep(1);
	each_node(restart_daemons);
}
