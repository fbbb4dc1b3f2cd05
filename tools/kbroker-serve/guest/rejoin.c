// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The start of an existing cluster of --nodes. Its disk may have the traces of "kbroker cluster
 * leave", "address" or "rescue", so a node may have to return to its address or to the cluster.
 */
#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "guest.h"

#define DAEMON(node, file)	TEXT(DISK "/daemon%d" file, node)
#define ADDRESS(node)		TEXT(KS_NET "%d:%d", KS_NODE(node), KS_PORT_DAEMONS)
/* The controller is asked for its nodes only if one of them is not active after this time. */
#define PATIENCE_SECONDS	3
#define CONTROLLER_SECONDS	30
/* Half of the broker epochs that a rescue skips; see KBD_RESCUE_EPOCHS. */
#define RESCUE_LEAD		500000

static bool is_joining(int node)
{
	return !access(DAEMON(node, "/joining"), F_OK);
}

static bool has_joined(int node)
{
	return !access(DAEMON(node, "/daemon.conf"), F_OK) && !is_joining(node);
}

static void stop_node(int node)
{
	run_captured(AT(node, "broker", "stop", "--now"), NULL);
	run_captured(AT(node, "cluster", "stop"), NULL);
}

/* Returns the first node that has a daemon. Nodes with other secrets would form another cluster. */
static int check_secrets(void)
{
	char ours[128], theirs[128];
	int first = 0;

	for (int node = 1; node <= nodes; node++) {
		if (!has_joined(node))
			continue;
		first = first ?: node;
		if (strcmp(read_line(DAEMON(first, "/secret"), ours, sizeof(ours)),
			   read_line(DAEMON(node, "/secret"), theirs, sizeof(theirs))))
			errx(1, "nodes %d and %d have different tokens\n  %s\n  %s\n  %s", first,
			     node, "start with --no-broker, and complete the 'cluster rekey'; or,",
			     "after a rescue, abandon one token's nodes and their newer records:",
			     "run 'kbroker-serve exec rm -r " DISK "/daemonN' for each such node N");
	}
	if (!first)
		errx(1, "no node has its daemon's directory\n  %s",
		     "restore a backup into a new directory; to inspect the disk, use --no-broker");
	return first;
}

/* ---- addresses ---- */

static bool has_moved(int node)
{
	for (int other = 1; other <= nodes; other++) {
		const char *given = stored(DAEMON(node, "/addresses.conf"), TEXT("%d", other));

		if (*given && strcmp(given, ADDRESS(other)))
			return true;
	}
	return strcmp(stored(DAEMON(node, "/daemon.conf"), "listen"), ADDRESS(node));
}

static void move_back(int node)
{
	struct ks_frame all = { 0 };

	warnx("node %d gets the addresses of --nodes again", node);
	for (int other = 1; other <= nodes; other++)
		ks_word(&all, "%d=%s", other, ADDRESS(other));
	must_start_daemon(AS_LAUNCHER(joined(AT(node, "cluster", "address"), ks_words(&all))),
			  true);
	stop_node(node);
}

static void start_if_joined(int node)
{
	if (!has_joined(node))
		return;
	if (has_moved(node))
		move_back(node);
	nodes_start_member(node);
}

/* ---- nodes that have left ---- */

static bool is_active(int node)
{
	char *shown;
	bool active;

	network_enter(node);
	active = !run_captured(AT(node, "cluster", "show"), &shown) &&
		 strstr(shown, "\nstate\tactive\n");
	free(shown);
	return active;
}

/* Returns a member, whose "cluster status" is in *@status; or 0 without a need or an answer. */
static int ask_controller(char **status)
{
	time_t began = time(NULL);

	for (; time(NULL) < began + CONTROLLER_SECONDS; usleep(100000)) {
		int member = 0, active = 0;

		for (int node = 1; node <= nodes; node++) {
			if (is_active(node)) {
				member = node;
				active++;
			}
		}
		if (active == nodes)
			return 0;
		if (!member || time(NULL) < began + PATIENCE_SECONDS)
			continue;
		network_enter(member);
		if (!run_captured(AT(member, "cluster", "status"), status))
			return member;
	}
	return 0;
}

/* Returns the last broker epoch of the node's logs, or -1. */
static long long epoch_of(int node)
{
	char line[32];

	read_line(TEXT(DISK "/node%d/.broker-epoch", node), line, sizeof(line));
	return *line ? atoll(line) : -1;
}

/*
 * Returns whether the node's logs went through a rescue that no node with a daemon took part in.
 * A rescue keeps the cluster's id, so only the epoch shows that.
 */
static bool was_rescued_apart(int node)
{
	long long highest = -1;

	for (int other = 1; other <= nodes; other++)
		if (has_joined(other) && epoch_of(other) > highest)
			highest = epoch_of(other);
	return highest >= 0 && epoch_of(node) - highest > RESCUE_LEAD;
}

/* The daemon's directory goes first, so that a start that is killed does not run the node. */
static void set_aside(int node)
{
	const char *place = TEXT(DISK "/former%d-%lld", node, (long long)time(NULL));

	warnx("warning: node %d is no longer in the cluster, so it joins as an empty node\n  %s %s",
	      node, "its former directories move to", place);
	stop_node(node);
	make_dirs(place);
	if ((rename(DAEMON(node, ""), TEXT("%s/daemon", place)) && errno != ENOENT) ||
	    (rename(TEXT(DISK "/node%d", node), TEXT("%s/node", place)) && errno != ENOENT))
		err(1, "cannot move the directories of node %d", node);
	make_dirs(TEXT(DISK "/node%d", node));
	sync();
}

static void join(int node, int member)
{
	nodes_join(node, member);
	nodes_start_member(node);
}

static void gather(int first)
{
	char *status;
	int member;

	/* A node whose return was interrupted may have a vote already. */
	for (int node = 1; node <= nodes; node++)
		if (is_joining(node))
			join(node, first);
	member = ask_controller(&status);
	for (int node = 1; node <= nodes; node++) {
		network_enter(node);
		/* The rows of both brokers and daemons begin with the id. */
		if ((member && !strstr(status, TEXT("\n%d\t", node))) || was_rescued_apart(node))
			set_aside(node);
		if (!has_joined(node))
			join(node, member ?: first);
	}
}

void rejoin_start_all(void)
{
	int first = check_secrets();

	each_node(start_if_joined);
	gather(first);
	network_enter(1);
}
