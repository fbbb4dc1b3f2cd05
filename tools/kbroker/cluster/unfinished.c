// SPDX-License-Identifier: GPL-2.0-or-later
/* An "init" or a "join" that has not finished; see unfinished.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cluster/adopt.h"
#include "cluster/unfinished.h"
#include "kbrokerd/raft/rescue_files.h"
#include "kernel/device.h"

/* The file that this process has locked, or -1 */
static int locked = -1;

bool kb_unfinished_is(const char *dir)
{
	return kb_daemon_has(dir, KB_UNFINISHED);
}

int kb_unfinished_lock(const char *dir)
{
	char *path = kb_asprintf("%s/" KB_UNFINISHED, dir);
	int fd = locked >= 0 ? locked : open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600), ret = KB_OK;

	if (fd < 0) {
		ret = kb_fail(errno, NULL, "cannot write %s: %s", path, strerror(errno));
	} else if (flock(fd, LOCK_EX | LOCK_NB)) {
		close(fd);
		ret = kb_fail(EBUSY, "wait for it", "another 'kbroker cluster init' or 'join' is running on this node");
	} else {
		locked = fd;
	}
	free(path);
	return ret;
}

void kb_unfinished_end(const char *dir)
{
	kb_remove_file(dir, KB_UNFINISHED);
	if (locked >= 0)
		close(locked);
	locked = -1;
}

/* ---- the broker's directory ---- */

static bool is_nothing(const char *name)
{
	return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, "lost+found");
}

/* Does a broker without topics store a file with this @name? */
static bool is_of_first_start(const char *name)
{
	static const char *const patterns[] = {
		"meta.properties", ".lock", ".kafka_cleanshutdown", ".broker-epoch", ".reserve", ".clock*",
		"*-checkpoint", "highest-leader-epoch", "__cluster_metadata-0", "journal.[01]",
		"broker-configs",
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(patterns); i++)
		if (!fnmatch(patterns[i], name, 0))
			return true;
	return is_nothing(name);
}

static bool has_only(const char *path, bool (*allowed)(const char *name))
{
	DIR *dir = opendir(path);
	struct dirent *entry;
	bool only = dir || errno == ENOENT;

	while (dir && only && (entry = readdir(dir)))
		only = allowed(entry->d_name);
	if (dir)
		closedir(dir);
	return only;
}

void kb_unfinished_note_logs(const char *logs)
{
	char *full = kb_full_path(logs);

	if (has_only(full, is_nothing))
		dprintf(locked, "empty=%s\n", full);
	free(full);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st;
	(void)type;
	if (at->level == 1 && !strcmp(path + at->base, "lost+found"))
		return 0;
	return at->level && !strstr(path, "/lost+found/") ? remove(path) : 0;
}

/* The first start has stored the node's id, which would keep the next command from using another one. */
bool kb_unfinished_undo_logs(const char *dir)
{
	char noted[PATH_MAX], *full;
	struct kb_running running;
	bool undone = false;

	kb_read_key(dir, KB_UNFINISHED, "empty", noted, sizeof(noted));
	kb_running_get(kb_broker_name(), &running);
	full = realpath(noted, NULL);
	if (full && running.found && !strcmp(full, running.dir) && !running.topics && !kb_adopt_is_needed(&running) &&
	    !kb_daemon_has(dir, "joined")) {
		kb_setup_stop_broker();
		kb_running_get(kb_broker_name(), &running);
		undone = !running.found && has_only(full, is_of_first_start) &&
			 !nftw(full, remove_entry, 8, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
	}
	free(full);
	return undone;
}

/* ---- the next command ---- */

/* The next command may lack --dir, because the broker was running when the earlier one began. */
static void keep_logs_dir(const char *dir)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(dir);

	if (conf.dir[0] && !kb_opt_has("dir"))
		kb_opt_set("dir", kb_strdup(conf.dir));
}

int kb_unfinished_resume(struct kb_setup *setup, bool founds, bool *member)
{
	struct kb_daemon_conf conf;
	int ret;

	*member = false;
	if (!kb_unfinished_is(setup->dir))
		return KB_OK;
	ret = kb_unfinished_lock(setup->dir);
	if (ret != KB_OK)
		return ret;
	conf = kb_daemon_conf_read(setup->dir);
	if (conf.node_id[0] && founds != conf.has_bootstrap)
		return kb_fail(EEXIST, kb_daemon_has(setup->dir, "joined") ? "run that again" :
			       "run that again; "
			       "to abandon it, run 'kbroker cluster stop' and remove the daemon's directory",
			       "'kbroker cluster %s' has not finished on this node",
			       conf.has_bootstrap ? "init" : "join");
	if (!kb_daemon_has(setup->dir, "joined") && kb_daemon_pid(setup->dir) && kb_daemon_stop(setup->dir) != KB_OK)
		return KB_REFUSED;
	*member = conf.node_id[0] && kb_daemon_has(setup->dir, "joined");
	/* The cluster may have added this daemon, and then has its address. A broker's directory has the id, too. */
	if (conf.node_id[0] && (*member || (setup->witness && setup->id < 0)))
		setup->id = atoi(conf.node_id);
	if (*member)
		return KB_OK;
	keep_logs_dir(setup->dir);
	if (conf.has_bootstrap)
		kb_daemon_log_remove(setup->dir);
	kb_remove_file(setup->dir, KBD_RESCUE_ORDER);
	kb_remove_file(setup->dir, "daemon.conf");
	return KB_OK;
}

/* Read the broker's settings that kb_setup_write_conf() has written. */
static int read_node(struct kb_setup *node)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(node->dir);
	int ret = kb_setup_read(node);

	if (!kbd_is_name(node->name))
		node->name[0] = '\0';
	KB_CONF_COPY(node->address, conf.address);
	KB_CONF_COPY(node->user, conf.user);
	node->id = atoi(conf.node_id);
	node->port = atoi(conf.port);
	node->witness = conf.witness;
	return ret;
}

/*
 * "broker start" refuses logs that are not a member's yet, unless it knows of no daemon. So the broker becomes a member
 * without a listener, and stops again for a start with its configuration file.
 */
static int admit_newcomer(struct kb_setup *node)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(node->dir);
	char *logs = conf.dir, cluster[32];
	const char *const argv[] = { "kbroker", "broker", "start", "--quiet", "--name", kb_broker_name(), "--dir", logs,
				     "--daemon-dir", "/dev/null", NULL };
	struct kb_running running;

	kb_read_key(logs, "meta.properties", "cluster.id", cluster, sizeof(cluster));
	kb_running_get(kb_broker_name(), &running);
	if (node->witness || running.found || cluster[0] || kb_logs_node_in(logs) != node->id)
		return KB_OK;
	return kb_node_start_daemon(node->dir, false) ?: kb_run_self(argv) ?: kb_setup_wait_member(node) ?:
	       kb_setup_stop_broker();
}

static int check_name(const struct kb_setup *node)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(node->dir);

	if (node->witness || !strcmp(conf.broker, kb_broker_name()))
		return KB_OK;
	return kb_fail(EINVAL, "name it with --broker",
		       "the command that has not finished on this node was for broker %s",
		       conf.broker);
}

int kb_unfinished_complete(const char *dir, bool until_active)
{
	struct kb_setup node = { .dir = kb_strdup(dir), .member_suffices = !until_active };
	int ret = kb_unfinished_lock(dir);

	if (ret == KB_OK && !kb_daemon_has(dir, "joined"))
		ret = kb_fail(ENOENT, "run it again", "'kbroker cluster init' or 'join' has not finished on this node");
	ret = ret ?: read_node(&node) ?: check_name(&node) ?: admit_newcomer(&node) ?: kb_node_start(dir) ?:
	      kb_setup_wait_member(&node);
	if (ret == KB_OK && !node.witness)
		ret = kb_setup_finish_listener(&node, !kb_setup_has_listener(&node));
	if (ret == KB_OK)
		kb_unfinished_end(dir);
	kb_setup_release(&node);
	return ret;
}
