// SPDX-License-Identifier: GPL-2.0-or-later
/* The view that each broker of --nodes has of its cluster, and passes on to its clients. */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "guest.h"

#define LACK(...) format(lack, sizeof(lack), __VA_ARGS__)

/**
 * struct partition - a row of "kbroker replica list"
 * @name: TOPIC/PARTITION
 * @leader: its leader, or 0
 * @preferred: its first replica
 * @replicas: the nodes that have a replica
 * @in_sync: the nodes whose replicas are in sync
 */
struct partition {
	char name[300];
	int leader;
	int preferred;
	unsigned int replicas;
	unsigned int in_sync;
};

static char lack[500];
static bool lacks_election;

static int node_in(const char *text)
{
	int node = atoi(text);

	return node >= 1 && node <= nodes ? node : 0;
}

static unsigned int nodes_in(char *list)
{
	unsigned int set = 0;

	while (list)
		set |= NODE_BIT(node_in(strsep(&list, ",")));
	return set & ~NODE_BIT(0);
}

/* Returns false if @row is the table's head. */
static bool read_partition(const char *row, struct partition *part)
{
	char topic[256], leader[16], replicas[64], in_sync[64];
	int index;

	if (sscanf(row, "%255s %d %*s %15s %*s %*s %63s %63s", topic, &index, leader, replicas,
		   in_sync) != 5)
		return false;
	format(part->name, sizeof(part->name), "%s/%d", topic, index);
	part->leader = node_in(leader);
	part->preferred = node_in(replicas);
	part->replicas = nodes_in(replicas);
	part->in_sync = nodes_in(in_sync);
	return true;
}

static const char *check_peer(const char *row, unsigned int up, bool whole)
{
	char id[16], state[16];
	bool is_up, is_active;

	if (sscanf(row, "%15s %*s %*s %15s", id, state) != 2 || !node_in(id))
		return NULL;
	is_up = up & NODE_BIT(node_in(id));
	is_active = !strcmp(state, "active");
	if (is_active && !is_up)
		return LACK("node %s is still reported as alive", id);
	return whole && is_up && !is_active ? LACK("node %s is still fenced", id) : NULL;
}

static const char *check_partition(const char *row, unsigned int up, bool whole)
{
	struct partition part;
	unsigned int behind;

	if (!read_partition(row, &part))
		return NULL;
	/* A partition may need a node that is down. */
	if (!part.leader)
		return part.replicas & ~up ? NULL : LACK("%s has no leader", part.name);
	if (!(up & NODE_BIT(part.leader)))
		return LACK("node %d still leads %s", part.leader, part.name);
	behind = part.replicas & up & ~part.in_sync;
	if (whole && behind)
		return LACK("node %d is not in sync for %s", __builtin_ctz(behind), part.name);
	lacks_election = whole && up & NODE_BIT(part.preferred) && part.leader != part.preferred;
	return lacks_election ? LACK("node %d does not lead %s", part.preferred, part.name) : NULL;
}

static const char *check_list(int node, const char *object, unsigned int up, bool whole,
			      const char *(*check)(const char *row, unsigned int up, bool whole))
{
	const char *found = NULL;
	char *table, *rest;

	if (run_captured(AT(node, object, "list"), &table))
		found = LACK("node %d does not answer: %s", node, table);
	for (rest = table; rest && !found;)
		found = check(strsep(&rest, "\n"), up, whole);
	free(table);
	return found;
}

static const char *check_member(int node)
{
	char *state;
	bool is_active;

	run_captured(AT(node, "cluster", "show", "--json"), &state);
	is_active = strstr(state, "\"state\": \"active\"") &&
		    strstr(state, "\"controller_lost\": 0");
	free(state);
	return is_active ? NULL : LACK("node %d has no controller", node);
}

/*
 * Returns NULL if the nodes in @up know that the others are down, or else what is missing. With
 * @whole, they must also be in sync and lead the partitions that prefer them, and this asks for
 * those elections. Node @last is asked last, because its view may be outdated.
 */
const char *views_settle(unsigned int up, bool whole, int last)
{
	const char *found = NULL;

	lacks_election = false;
	for (int i = 0; i < nodes && !found; i++) {
		int node = (last + i) % nodes + 1;

		if (!(up & NODE_BIT(node)))
			continue;
		network_enter(node);
		found = check_list(node, "replica", up, whole, check_partition) ?:
			check_list(node, "peer", up, whole, check_peer);
		if (!found && node == last)
			found = check_member(node);
		if (lacks_election)
			run_captured(AT(node, "cluster", "elect"), NULL);
	}
	return found;
}

/* @name: TOPIC/PARTITION, or a topic that has one partition */
int views_leader(unsigned int up, const char *name)
{
	int node = __builtin_ctz(up), count = 0;
	struct partition part = { 0 };
	char *table;

	network_enter(node);
	if (run_captured(AT(node, "replica", "list", "--", name), &table)) {
		warnx("cannot find the leader of %s", name);
		fputs(table, stderr);
		exit(1);
	}
	while (table)
		count += read_partition(strsep(&table, "\n"), &part);
	if (count > 1)
		errx(2, "%s has %d partitions; name one, such as %s/0", name, count, name);
	if (!(up & NODE_BIT(part.leader)))
		errx(1, "%s has no leader that is up", name);
	return part.leader;
}
