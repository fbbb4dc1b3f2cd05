// SPDX-License-Identifier: GPL-2.0-or-later
/* The mount point that a broker's directory had at its last start; see former_mount.h. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "broker/former_mount.h"
#include "common/replace.h"
#include "mounts.h"
#include "node/daemon.h"

#define NOTES	"/var/lib/kbroker-mounts"

/* Returns the path of the note on @dir, to be freed. @mount is "" if there is none. */
static char *read_note(const char *dir, char mount[PATH_MAX])
{
	char *path = kb_asprintf(NOTES "/%016llx", kbd_checksum(0, dir, strlen(dir)));

	kb_read_key("", path, "mount", mount, PATH_MAX);
	return path;
}

static bool is_absent(const char *dir, char former[PATH_MAX])
{
	char *present = kb_mount_of(dir);
	bool absent;

	free(read_note(dir, former));
	/* Both are prefixes of @dir. A longer one is a new disk further down. */
	absent = present && strlen(present) < strlen(former);
	free(present);
	return absent;
}

bool kb_former_mount_is_absent(const char *dir)
{
	char former[PATH_MAX];

	return is_absent(dir, former);
}

int kb_former_mount_check(const char *dir)
{
	char former[PATH_MAX];

	if (!is_absent(dir, former) || kb_opt_has("ignore-mount"))
		return KB_OK;
	if (!kb_daemon_has(dir, "meta.properties"))
		return kb_fail(ENOMEDIUM,
			       "mount its disk; --ignore-mount begins without its records and ACLs",
			       "cannot start the broker: %s has no logs, and %s is not mounted",
			       dir, former);
	kb_warn("%s is no longer mounted: the broker uses the logs that %s has without it",
		former, dir);
	return KB_OK;
}

int kb_former_mount_check_logs(const char *dir)
{
	char former[PATH_MAX];

	free(read_note(dir, former));
	if (!former[0] || kb_daemon_has(dir, "meta.properties"))
		return KB_OK;
	return kb_fail(ENOENT, "put them back; 'kbroker broker start' would begin without them",
		       "cannot start the broker: %s no longer has its logs", dir);
}

/* The root is never absent, and a file system in memory has no records that could come back. */
static bool can_return(const char *mount)
{
	struct statfs fs;

	return mount && strcmp(mount, "/") && !statfs(mount, &fs) && fs.f_type != TMPFS_MAGIC;
}

static void write_note(const char *path, const char *dir, const char *mount)
{
	FILE *file = mkdir(NOTES, 0755) && errno != EEXIST ? NULL : kt_replace_begin(path, 0644);
	int err;

	if (file)
		fprintf(file, "directory=%s\nmount=%s\n", dir, mount);
	err = kt_replace_end(file, path, true, KT_SYNC_ALL);
	/* A container's root may be read-only, so this is no warning. */
	if (err)
		kb_note("cannot write %s: %s; a start without the disk at %s will not be refused",
			path, strerror(err), mount);
}

void kb_former_mount_note(const char *dir)
{
	char former[PATH_MAX], *path = read_note(dir, former), *present = kb_mount_of(dir);

	if (kb_opt_has("ignore-mount") || !can_return(present))
		unlink(path);
	else if (strcmp(present, former))
		write_note(path, dir, present);
	free(present);
	free(path);
}
