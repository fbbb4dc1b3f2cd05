// SPDX-License-Identifier: GPL-2.0-or-later
/* The steps of a cluster. They write daemon.conf themselves, since "cluster init" has no option for its timeouts. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/setup.h"
#include "selftest/selftest.h"

/* session.timeout.ms is this part of --timeout, within bounds: a busy machine must not look like a dead one. */
#define SESSION_SHARE	60
#define SESSION_MIN_MS	2000
#define SESSION_MAX_MS	10000

#define for_each_node(node, test) \
	for (node = (test)->nodes; node < (test)->nodes + KB_TEST_NODES; node++)

static int write_daemon_dir(const struct kb_test *test, struct kb_test_node *node, struct kb_setup *setup)
{
	int64_t session = test->timeout_ms / SESSION_SHARE;
	char cluster[24], *text;
	int ret;

	session = session < SESSION_MIN_MS ? SESSION_MIN_MS : session > SESSION_MAX_MS ? SESSION_MAX_MS : session;
	kbr_base64_print(setup->token.cluster, KB_UUID_SIZE, cluster);
	text = kb_asprintf("cluster.id=%s\nnode.id=%d\nlisten=%s:%d\nbroker=%s\nbroker.dir=%s\nbroker.address=%s\n"
			   "broker.port=%d\nsession.timeout.ms=%" PRId64 "\nelection.timeout.ms=%" PRId64 "\n%s\n",
			   cluster, node->id, node->address, KB_DAEMON_PORT, node->name, node->logs, node->address,
			   KB_TEST_PORT, session, session / 2,
			   node->id == 1 ? "bootstrap=1" : "join=" KB_TEST_NETWORK "1:9094");
	setup->dir = node->daemon;
	ret = kb_daemon_dir_make(node->daemon) ?: kb_setup_write_secret(setup) ?:
	      kb_daemon_file_write(node->daemon, "daemon.conf", text);
	free(text);
	return ret;
}

/* Pause while the cluster is to do @what, unless the daemon of @node has exited. */
static int wait_for(struct kb_test *test, const struct kb_test_node *node, const char *what)
{
	char message[256];

	kb_daemon_last_message(node->daemon, message, sizeof(message));
	if (!kb_daemon_pid(node->daemon))
		return kb_fail(0, NULL, "the daemon of node %d has exited: %s", node->id, message);
	kb_test_doing(test, "waiting for %s at node %d, whose daemon last logged \"%s\"",
		      what, node->id, message);
	kb_test_pause();
	return KB_OK;
}

static int start_node(struct kb_test *test, const struct kb_test_node *node)
{
	char *joined = kb_asprintf("%s/joined", node->daemon);
	struct kb_running running = { 0 };
	int ret = kb_test_start(test, node, node->address);

	kb_test_doing(test, "starting the daemon of node %d", node->id);
	ret = ret ?: kb_daemon_start(node->daemon);
	while (ret == KB_OK &&
	       (running.state != KBROKER_CLUSTER_STATE_ACTIVE || (node->id > 1 && access(joined, F_OK)))) {
		ret = wait_for(test, node, "an active broker");
		kb_running_get(node->name, &running);
	}
	free(joined);
	return ret;
}

/* Wait until all nodes but @dead, which may be NULL, are in sync, have a leader among them, and know it. */
static int settle(struct kb_test *test, const struct kb_test_node *dead)
{
	struct kb_test_partition parts[KB_TEST_PARTITIONS], *part;
	const struct kb_test_node *node;

	for_each_node(node, test) {
		while (node != dead) {
			if (kb_test_list(node, parts))
				return KB_REFUSED;
			for (part = parts; part < parts + KB_TEST_PARTITIONS; part++)
				if (part->leader < 0 || (dead && part->leader == dead->id) ||
				    part->in_sync != KB_TEST_NODES - !!dead || part->committed < test->end)
					break;
			if (part == parts + KB_TEST_PARTITIONS)
				break;
			if (wait_for(test, node, "leaders, and replicas in sync"))
				return KB_REFUSED;
		}
	}
	return KB_OK;
}

static int read_everywhere(struct kb_test *test)
{
	const struct kb_test_node *node;
	int ret = settle(test, NULL);

	for_each_node(node, test)
		ret = ret ?: kb_test_read(test, node);
	return ret;
}

static int find_daemon(struct kb_test *test)
{
	char *const argv[] = { "kbrokerd", "--help", NULL };
	char *out = NULL;
	int status;

	kb_test_doing(test, "running 'kbrokerd --help'");
	status = kb_daemon_run(argv, &out);
	if (status < 0) {
		kb_test_forget_output();
		kb_fail(ENOENT, NULL, "kbrokerd is not installed; only a cluster needs it");
	} else if (status) {
		kb_fail(0, NULL, "kbrokerd does not run: %s", out);
	}
	free(out);
	return status < 0 ? KB_TEST_SKIPPED : status ? KB_REFUSED : KB_OK;
}

int kb_test_cluster(struct kb_test *test)
{
	struct kb_test_node *node, *other;
	struct kb_setup setup = { 0 };
	int ret = find_daemon(test);

	strcpy(test->nodes[0].logs, KB_TEST_DIR "/broker1");
	test->end = 0;
	if (ret == KB_OK && getrandom(&setup.token, sizeof(setup.token), 0) != sizeof(setup.token))
		ret = kb_fail(errno, NULL, "cannot read random numbers: %s", strerror(errno));
	kb_test_doing(test, "connecting the nodes");
	for_each_node(node, test) {
		ret = ret ?: kb_test_loopback(node);
		for (other = test->nodes; other < node; other++)
			ret = ret ?: kb_test_connect(other, node);
	}
	for_each_node(node, test)
		ret = ret ?: write_daemon_dir(test, node, &setup) ?: start_node(test, node);
	return ret;
}

int kb_test_replicate(struct kb_test *test)
{
	int ret = kb_test_create(test, KB_TEST_NODES) ?: settle(test, NULL);
	const struct kb_test_node *node;

	for_each_node(node, test)
		ret = ret ?: kb_test_write_lines(test, node, 8) ?: kb_test_write_batches(test, node);
	return ret ?: read_everywhere(test);
}

int kb_test_failover(struct kb_test *test)
{
	struct kb_test_partition parts[KB_TEST_PARTITIONS];
	const struct kb_test_node *dead, *other;
	int i, pid, id = KB_TEST_NODES;

	if (kb_test_list(test->nodes, parts))
		return KB_REFUSED;
	/* The leader with the lowest id: the first node has founded the cluster, and usually is its controller, too. */
	for (i = 0; i < KB_TEST_PARTITIONS; i++)
		if (parts[i].leader > 0 && parts[i].leader < id)
			id = parts[i].leader;
	dead = &test->nodes[id - 1];
	other = &test->nodes[id % KB_TEST_NODES];
	pid = kb_daemon_pid(dead->daemon);
	if (!pid || kill(pid, SIGKILL))
		return kb_fail(ESRCH, NULL, "the daemon of node %d has exited", dead->id);
	kb_test_doing(test, "waiting for a killed daemon to exit");
	waitpid(pid, NULL, 0);
	return kb_test_command(test, dead, "broker stop --crash") ?: settle(test, dead) ?:
	       kb_test_write_batches(test, other) ?: start_node(test, dead) ?: settle(test, NULL) ?:
	       kb_test_write_lines(test, dead, 8) ?: read_everywhere(test);
}

int kb_test_compare(struct kb_test *test)
{
	const struct kb_test_node *node, *first = test->nodes;
	int i, ret = KB_OK;

	for_each_node(node, test)
		ret = ret ?: kb_test_command(test, node, "broker stop --now");
	for_each_node(node, test) {
		ret = ret ?: kb_test_check_files(test, node);
		for (i = 0; i < KB_TEST_PARTITIONS && node != first; i++)
			ret = ret ?: kb_test_command(test, node, "log compare %s/%s-%d %s/%s-%d",
						     first->logs, KB_TEST_TOPIC, i, node->logs, KB_TEST_TOPIC, i);
	}
	return ret;
}
