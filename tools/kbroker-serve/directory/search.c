// SPDX-License-Identifier: GPL-2.0-or-later
/* The search for a data directory; see search.h. Its strings last as long as the process. */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "directory.h"
#include "kbroker.h"
#include "search.h"
#include "volume.h"

#define DELETED "a --temporary broker deletes its log when it stops"

bool ks_search_is_running(const char *path)
{
	int fd = ks_socket_connect(path);

	return fd >= 0 && !close(fd);
}

/* Returns the time of the log's last change in nanoseconds, or 0 with errno. */
static int64_t logged_at(const char *dir)
{
	struct stat st;

	if (lstat(kb_asprintf("%s/" KS_LOG, dir), &st) &&
	    lstat(kb_asprintf("%s/" KS_OLD_LOG, dir), &st))
		return 0;
	return st.st_mtim.tv_sec * 1000000000LL + st.st_mtim.tv_nsec ?: 1;
}

/* Adds the directories of this user's temporary brokers, including those that were killed. */
static void add_temporary(struct ks_frame *dirs)
{
	glob_t found = { 0 };
	struct stat st;

	glob(kb_asprintf("%s/" KS_TEMPORARY "*", ks_variable("TMPDIR") ?: "/tmp"), 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (!lstat(found.gl_pathv[i], &st) && S_ISDIR(st.st_mode) && st.st_uid == geteuid())
			ks_word(dirs, "%s", found.gl_pathv[i]);
	globfree(&found);
}

const char *ks_search_temporary(void)
{
	struct ks_frame dirs = { 0 };
	const char *found = NULL;

	add_temporary(&dirs);
	for (char **dir = ks_words(&dirs); *dir; dir++) {
		if (!ks_search_is_running(*dir))
			continue;
		if (found) {
			kb_fail(EINVAL, kb_asprintf("choose one, for example with --data %s", *dir),
				"several temporary brokers are running");
			return NULL;
		}
		found = *dir;
	}
	if (!found)
		kb_fail(ENOENT, DELETED "; start the broker with --data to keep the log",
			"no temporary broker of this user is running");
	return found;
}

static const char *latest(char **dirs)
{
	const char *found = NULL;
	int64_t best = 0, at;

	for (; *dirs; dirs++) {
		at = logged_at(*dirs);
		if (at > best) {
			best = at;
			found = *dirs;
		}
	}
	return found;
}

/* A broker that the other commands would reach comes first. */
static const char *search_usual(void)
{
	struct ks_frame dirs = { 0 };
	const char *found;

	ks_word(&dirs, "%s", ks_link_path(KB_PORT_DEFAULT));
	ks_word(&dirs, "%s", ks_default_path(1));
	ks_word(&dirs, KS_SERVICE_DATA);
	for (char **dir = ks_words(&dirs); *dir; dir++)
		if (ks_search_is_running(*dir))
			return realpath(*dir, NULL) ?: *dir;
	for (int nodes = 2; nodes <= KS_NODES_MAX; nodes++)
		ks_word(&dirs, "%s", ks_default_path(nodes));
	add_temporary(&dirs);
	found = latest(ks_words(&dirs));
	if (!found) {
		kb_fail(ENOENT, "name its directory with --data; the service needs root; " DELETED,
			"found no log of a broker");
		return NULL;
	}
	found = realpath(found, NULL) ?: found;
	kb_remark("using %s, which has the most recent log", found);
	return found;
}

/* The link is removed at a stop, and remains after a kill. */
static const char *search_port(void)
{
	const char *path;
	int64_t port;

	if (kb_opt_s64("port", 1, UINT16_MAX, &port))
		return NULL;
	path = realpath(ks_link_path(port), NULL);
	if (!path)
		kb_fail(ENOENT, "to select a broker that has stopped, use --data",
			"no broker of this user is running on port %d", (int)port);
	return path;
}

const char *ks_search(void)
{
	const char *path = kb_opt_get("data");
	int err;

	if (!path && kb_opt_has("port"))
		return search_port();
	path = path ?: ks_variable(KS_DATA_VARIABLE) ?: ks_volume_find();
	if (!path)
		return search_usual();
	path = ks_volume_data(ks_expand_home(path));
	if (logged_at(path))
		return path;
	err = errno;
	if (err != ENOENT)
		kb_fail(err, err == EACCES ? "run this as the broker's user or as root" : NULL,
			"cannot read the log in %s: %s", path, strerror(err));
	else
		kb_fail(err, strstr(path, KS_TEMPORARY) ? DELETED :
			"no broker has been started there; --data selects another directory",
			"there is no log in %s", path);
	return NULL;
}
