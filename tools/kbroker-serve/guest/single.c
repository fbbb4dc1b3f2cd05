// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The disk of a single broker whose meta.properties has a cluster.id from "kbroker cluster init".
 * Its logs belong to a cluster whose daemon had its directory in memory, so no partition gets a
 * leader.
 *
 * A member keeps its topics and configs in the same log as a standalone broker does. Only the key
 * cluster.id in meta.properties makes it a member, so one rename turns it back.
 */
#include <err.h>
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "guest.h"

#define LOGS	DISK "/node1"
#define META	LOGS "/meta.properties"
#define LOST	"users, ACLs, user mappings, quotas and group configs (such as retention holds)"

static bool is_in_cluster(void)
{
	return *stored(META, "cluster.id");
}

static bool is_stranded(void)
{
	if (nodes > 1 || !access(DISK "/node2", F_OK) || hosts_own_disk())
		return false;
	/* A conversion with --cluster that was killed continues. */
	if (setting("cluster-host") && !access(DISK "/daemon1/daemon.conf", F_OK))
		return false;
	return is_in_cluster();
}

static void refuse(void)
{
	errx(1, "%s\n  %s\n  %s",
	     "'cluster init' has tied this disk to a cluster that does not run",
	     "start with --make-standalone to keep all records, topics, configs and offsets",
	     "the cluster's " LOST " are lost");
}

/* A later conversion to a cluster must not find these. */
static void remove_members_files(void)
{
	static const char *const names[] = {
		".broker-epoch", ".kbrokerd", "broker-configs", "replication-offset-checkpoint",
		NULL
	};

	for (const char *const *name = names; *name; name++)
		if (unlink(TEXT(LOGS "/%s", *name)) && errno != ENOENT)
			err(1, "cannot remove " LOGS "/%s", *name);
	/* With --daemon-dir, the command may have used the place of a node's daemon. */
	if (rename(DISK "/daemon1", DISK "/former-daemon") && errno != ENOENT)
		err(1, "cannot rename " DISK "/daemon1");
	sync();
}

/* The disk is stranded until the last step, so a start that is killed can be repeated. */
void single_recover(void)
{
	struct ks_frame kept = { 0 };

	if (!is_stranded()) {
		if (nodes > 1 || is_in_cluster())
			errx(1, "--make-standalone is only for the disk of a single broker");
		return;
	}
	warnx("warning: the broker becomes standalone again\n  its %s are lost\n  %s", LOST,
	      "create them again before you let clients in, and restart the clients");
	remove_members_files();
	for (char **line = notes_read(META); *line; line++)
		if (strstr(*line, "cluster.id=") != *line)
			ks_word(&kept, "%s", *line);
	/* A standalone broker has this line for Kafka's tools. */
	ks_word(&kept, "cluster\\.id=%s", stored(META, "directory.id"));
	notes_write(META, ks_words(&kept));
}

/* The script of --setup may start a daemon whose directory is on the disk. */
void single_check_disk(void)
{
	glob_t found;

	if (is_stranded() && (!setting("setup") || glob(DISK "/*/daemon.conf", 0, NULL, &found)))
		refuse();
}

void single_check_broker(void)
{
	char *shown;

	if (is_stranded() &&
	    (run_captured(AT(1, "cluster", "show"), &shown) || !strstr(shown, "\ndaemon\tyes")))
		refuse();
}
