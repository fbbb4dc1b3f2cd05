// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The broker of a cluster's node: checks whether a running broker, or one whose
 * logs exist, can become a member; and starts and stops it.
 */
#include <errno.h>
#include <inttypes.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/setup.h"
#include "kernel/device.h"
#include "kernel/objects.h"

static int check_topics(const struct kb_setup *setup, const struct kb_running *running)
{
	if (!setup->member[0] || running->member || !running->topics)
		return KB_OK;
	/* Deleting them does not help: the one with the offsets of groups stays. */
	return kb_fail(EBUSY,
		       "stop it with 'kbroker broker stop', then give an empty directory with --dir; only 'kbroker cluster init' keeps a broker's topics",
		       "broker %s cannot join a cluster, because it already has %u topics", kb_broker_name(),
		       running->topics);
}

/**
 * kb_setup_check_broker() - check that the running broker can be a member of the cluster
 * @setup: the cluster, and the requested node.id
 * @running: the broker, if one is running
 *
 * A broker that already is a member of this cluster may join again: then only the
 * daemon's directory was lost.
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_setup_check_broker(const struct kb_setup *setup, const struct kb_running *running)
{
	char cluster[24];

	if (!running->found)
		return KB_OK;
	if (setup->id >= 0 && setup->id != running->id)
		return kb_fail(EEXIST, NULL, "--id: broker %s is running with node.id %u", kb_broker_name(),
			       running->id);
	if (check_topics(setup, running) != KB_OK)
		return KB_REFUSED;
	if (running->member && !setup->survivors &&
	    (!setup->member[0] || memcmp(running->cluster, setup->token.cluster, KB_UUID_SIZE))) {
		kbr_base64_print(running->cluster, KB_UUID_SIZE, cluster);
		return kb_fail(EEXIST,
			       "a broker's directory belongs to one cluster permanently: give an empty one with --dir, or see --rescue of 'kbroker cluster init'",
			       "broker %s already belongs to cluster %s", kb_broker_name(), cluster);
	}
	return KB_OK;
}

/**
 * kb_run_self() - run another kbroker command
 * @argv: its arguments, beginning with argv[0] and ending with NULL
 *
 * Its output goes to the user.
 *
 * Return: its exit status, or KB_REFUSED if it could not be run (reported) or was
 * killed.
 */
int kb_run_self(const char *const argv[])
{
	int status, err;
	pid_t pid;

	err = posix_spawn(&pid, "/proc/self/exe", NULL, NULL, (char *const *)argv, environ);
	if (err)
		return kb_fail(err, NULL, "cannot run kbroker: %s", strerror(err));
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) : KB_REFUSED;
}

/** kb_logs_dir() - --dir, or its default */
const char *kb_logs_dir(void)
{
	return kb_opt_get("dir") ? kb_opt_get("dir") : "/var/lib/kbroker";
}

/** kb_logs_node_in() - node.id of the broker whose logs are in @dir, -1 if there are none */
int64_t kb_logs_node_in(const char *dir)
{
	char id[32];

	kb_read_key(dir, "meta.properties", "node.id", id, sizeof(id));
	return id[0] ? strtoll(id, NULL, 10) : -1;
}

/**
 * kb_setup_check_logs() - check that a broker with the logs in --dir can be a member
 * @setup: the cluster
 *
 * Return: KB_OK, or KB_REFUSED if they belong to another cluster (reported).
 */
int kb_setup_check_logs(const struct kb_setup *setup)
{
	unsigned char cluster[KB_UUID_SIZE];
	const char *dir = kb_logs_dir();
	char id[32];

	kb_read_key(dir, "meta.properties", "cluster.id", id, sizeof(id));
	if (!id[0] || ((setup->member[0] || setup->survivors) && !kb_uuid_parse(id, cluster) &&
		       !memcmp(cluster, setup->token.cluster, KB_UUID_SIZE)))
		return KB_OK;
	return kb_fail(EEXIST,
		       "join that cluster, or see --rescue of 'kbroker cluster init' if none of its daemons is left; otherwise give another directory with --dir",
		       "the logs in %s belong to cluster %s", dir, id);
}

/**
 * kb_setup_stop_broker() - stop a broker that kb_setup_start_broker() has started
 *
 * It stops at once: there is no daemon that could move its leaderships away.
 *
 * Return: KB_OK, or the exit status of what failed (reported).
 */
int kb_setup_stop_broker(void)
{
	const char *const argv[] = { "kbroker", "--quiet", "--broker", kb_broker_name(), "broker", "stop", "--now",
				     NULL };

	return kb_run_self(argv);
}

/**
 * kb_setup_start_broker() - start the broker without a listener
 * @setup: node with a known node.id
 *
 * The listener is added once the broker is a member: until then it would create
 * topics that the cluster's clients ask for. A broker that has topics of its own
 * and is to join a cluster is stopped again.
 *
 * Return: KB_OK, or the exit status of what failed (reported).
 */
int kb_setup_start_broker(const struct kb_setup *setup)
{
	bool anyway = kb_opt_known("ignore-mount") && kb_opt_has("ignore-mount");
	const char *dir = kb_logs_dir();
	struct kb_running running;
	char id[16];
	const char *const argv[] = { "kbroker", "broker", "start", "--quiet", "--name", kb_broker_name(), "--dir", dir,
			       "--id", id, anyway ? "--ignore-mount" : NULL, NULL };
	int ret;

	if (mkdir(dir, 0755) && errno != EEXIST)
		return kb_fail(errno, NULL, "cannot create directory %s: %s", dir, strerror(errno));
	snprintf(id, sizeof(id), "%" PRId64, setup->id);
	ret = kb_run_self(argv);
	if (ret != KB_OK)
		return ret;
	kb_running_get(kb_broker_name(), &running);
	ret = check_topics(setup, &running);
	if (ret != KB_OK)
		kb_setup_stop_broker();
	return ret;
}
