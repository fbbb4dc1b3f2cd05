// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker cluster init --rescue": make a cluster of the brokers' logs when no daemon's log is left. The new daemon
 * gets the order of a rescue (kbrokerd/survivor.h), but has no old log to begin with.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/replica.h"
#include "cluster/setup.h"
#include "kbrokerd/raft/rescue_files.h"
#include "kernel/device.h"
#include "kernel/objects.h"

#define FAILS	"cannot rescue the cluster"

static bool is_named(const struct kb_ids *ids, int64_t id)
{
	size_t i;

	for (i = 0; i < ids->count; i++)
		if (ids->id[i] == id)
			return true;
	return false;
}

/* The daemon would begin with it. An attempt that was interrupted has left an empty one. */
static bool has_kept_log(const char *dir)
{
	char *path = kb_asprintf("%s/" KBD_RESCUE_FIRST, dir);
	bool has = rmdir(path) && errno == ENOTEMPTY;

	free(path);
	return has;
}

static int confirm(const char *survivors)
{
	printf("The cluster will be rebuilt from the logs of these brokers: %s\n", survivors);
	puts("Other brokers are removed permanently; records that only they have are lost.");
	puts("Topics, groups and transactions are kept. Users, ACLs, quotas and the configs of all brokers");
	puts("are lost: until you set authorizer.class.name again, every client that connects has full access.");
	puts("No daemon of the old cluster may run, or two clusters will accept records from your clients.");
	if (kb_opt_has("yes") || kb_confirm("\nRescue the cluster?"))
		return KB_OK;
	return kb_fail(ECANCELED, "answer yes at a terminal, or add --yes",
		       "the rescue was not confirmed, and nothing was changed");
}

/**
 * kb_setup_take_logs() - with --rescue, take the ids of cluster and node from the broker's logs, and ask the operator
 * @setup: has a new token
 *
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_setup_take_logs(struct kb_setup *setup)
{
	static char survivors[KB_IDS_TEXT];
	struct kb_running running;
	char cluster[32];
	struct kb_ids ids;
	const char *logs;
	int64_t id;
	int ret;

	if (!kb_opt_has("rescue"))
		return KB_OK;
	ret = kb_ids_parse("--rescue", kb_opt_get("rescue"), &ids);
	if (ret != KB_OK)
		return ret;
	kb_running_get(kb_broker_name(), &running);
	logs = running.found ? running.dir : kb_logs_dir();
	kb_read_key(logs, "meta.properties", "cluster.id", cluster, sizeof(cluster));
	id = kb_logs_node_in(logs);
	if (kb_uuid_parse(cluster, setup->token.cluster))
		return kb_fail(ENOENT, "name the broker's directory with --dir",
			       FAILS ": %s has no logs of a cluster", logs);
	if (!is_named(&ids, id))
		return kb_usage("--rescue: the list lacks this broker, whose id is %d", (int)id);
	if (has_kept_log(setup->dir))
		return kb_fail(EEXIST, "move the daemon's directory away",
			       FAILS ": %s has the log of an earlier rescue", setup->dir);
	setup->survivors = kb_ids_text(&ids, survivors);
	setup->awaited = true;
	setup->login = "the old cluster may have required one";
	return confirm(survivors);
}

/** kb_setup_order_rescue() - with --rescue, leave the order for the daemon's first start; reports its errors */
int kb_setup_order_rescue(const struct kb_setup *setup)
{
	char *order;
	int ret;

	if (!setup->survivors)
		return KB_OK;
	order = kb_asprintf("1 %s\n", setup->survivors);
	ret = kb_daemon_file_write(setup->dir, KBD_RESCUE_ORDER, order);
	free(order);
	return ret;
}

/** kb_setup_print_rescued() - say what is left to do after --rescue */
void kb_setup_print_rescued(void)
{
	puts("\nNo partition has a leader until all of these brokers have joined with the command below.");
	puts("On each of them, first stop the old daemon if there is one, and move its directory away.");
	puts("If one of them turns out to be lost, run 'kbroker cluster leave --id N'.");
}
