// SPDX-License-Identifier: GPL-2.0-or-later
/* The mount point that a broker's directory had at its last start; see former_mount.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "broker/former_mount.h"
#include "common/replace.h"
#include "host/mounts.h"
#include "node/daemon.h"

#define NOTES		"/var/lib/kbroker-mounts"
#define GENERATION	"generation-checkpoint"

/**
 * struct note - the last run of a broker in a directory
 * @path: the note's file
 * @mount: the mount point of the directory's disk; "" without a note, or without such a disk
 * @id: its directory.id
 * @generation: its generation; 0 if that is unknown
 */
struct note {
	char path[sizeof(NOTES) + 17];
	char mount[PATH_MAX];
	char id[40];
	unsigned long long generation;
};

static unsigned long long read_generation(const char *dir, const char *file)
{
	char text[24];

	kb_read_key(dir, file, "generation", text, sizeof(text));
	return strtoull(text, NULL, 10);
}

static void read_note(const char *dir, struct note *note)
{
	snprintf(note->path, sizeof(note->path), NOTES "/%016llx",
		 kbd_checksum(0, dir, strlen(dir)));
	kb_read_key("", note->path, "mount", note->mount, sizeof(note->mount));
	kb_read_key("", note->path, "directory.id", note->id, sizeof(note->id));
	note->generation = read_generation("", note->path);
}

/* The root is never absent, and a file system in memory has no records that could come back. */
static bool can_return(const char *mount)
{
	struct statfs fs;

	return mount && strcmp(mount, "/") && !statfs(mount, &fs) && fs.f_type != TMPFS_MAGIC;
}

static void find_mount(const char *dir, struct note *now)
{
	char *mount = kb_mount_of(dir);

	snprintf(now->mount, sizeof(now->mount), "%s", can_return(mount) ? mount : "");
	free(mount);
}

/* Describe @dir as it is now. */
static void look_at(const char *dir, struct note *now)
{
	find_mount(dir, now);
	kb_read_key(dir, "meta.properties", "directory.id", now->id, sizeof(now->id));
	now->generation = read_generation(dir, GENERATION);
}

static bool is_absent(const char *dir, const struct note *last)
{
	char *present = kb_mount_of(dir);
	/* Both are prefixes of @dir. A longer one is a new disk further down. */
	bool absent = present && strlen(present) < strlen(last->mount);

	free(present);
	return absent;
}

bool kb_former_mount_is_absent(const char *dir)
{
	struct note last;

	read_note(dir, &last);
	return is_absent(dir, &last);
}

static bool has_option(const char *name)
{
	return kb_opt_known(name) && kb_opt_has(name);
}

int kb_former_mount_check(const char *dir)
{
	struct note last, now;
	bool older, same;

	if (has_option("ignore-mount"))
		return KB_OK;
	read_note(dir, &last);
	look_at(dir, &now);
	older = now.generation < last.generation;
	same = !strcmp(now.id, last.id);
	if (!is_absent(dir, &last)) {
		if (!older || !same || strlen(now.mount) <= strlen(last.mount))
			return KB_OK;
		return kb_fail(ESTALE, "unmount it; 'broker start --ignore-mount' uses this copy",
			       "cannot start the broker: %s hides the latest %s with an older copy",
			       now.mount, dir);
	}
	if (!kb_daemon_has(dir, "meta.properties"))
		return kb_fail(ENOMEDIUM,
			       "mount its disk; --ignore-mount starts without its records and ACLs",
			       "cannot start the broker: %s has no logs, and %s is not mounted",
			       dir, last.mount);
	if (older || (last.generation && !same))
		return kb_fail(ENOMEDIUM, "mount it; 'broker start --ignore-mount' uses this copy",
			       "cannot start the broker: %s is an old copy, and %s is not mounted",
			       dir, last.mount);
	kb_warn_hint("unless you have moved the logs, stop the broker and mount the disk",
		     "%s is no longer mounted: the broker uses the logs that %s contains without that disk",
		     last.mount, dir);
	return KB_OK;
}

int kb_former_mount_check_logs(const char *dir)
{
	struct note last;

	read_note(dir, &last);
	if (!last.mount[0] || kb_daemon_has(dir, "meta.properties"))
		return KB_OK;
	return kb_fail(ENOENT, "restore them; 'kbroker broker start' would start without them",
		       "cannot start the broker: %s no longer has its logs", dir);
}

static bool write_generation(const char *dir, unsigned long long generation)
{
	char *path = kb_asprintf("%s/" GENERATION, dir), *temp = kb_asprintf("%s.tmp", path);
	FILE *file;
	int err;

	/* The directory's owner may have put a link there. */
	unlink(temp);
	file = fopen(temp, "wxe");
	if (file)
		fprintf(file, "generation=%llu\n", generation);
	err = kt_replace_end_as(file, temp, path, true, KT_SYNC_ALL);
	free(temp);
	free(path);
	return !err;
}

static void write_note(const char *dir, const char *path, const struct note *note)
{
	FILE *file = mkdir(NOTES, 0755) && errno != EEXIST ? NULL : kt_replace_begin(path, 0644);
	int err;

	if (file)
		fprintf(file, "directory=%s\nmount=%s\ndirectory.id=%s\ngeneration=%llu\n", dir,
			note->mount, note->id, note->generation);
	err = kt_replace_end(file, path, true, KT_SYNC_ALL);
	/* A container's root may be read-only, so this is no warning. */
	if (err)
		kb_note("cannot write %s: %s; "
			"the broker may start even if the disk of %s is missing",
			path, strerror(err), dir);
}

/*
 * The directory is written first, so that after a crash it is never older than its note. A command
 * that must not wait for the disk raises only the note: all copies then count as old until a stop.
 */
static void advance(const char *dir, const struct note *last, struct note *now)
{
	unsigned long long next = MAX(now->generation, last->generation) + 1;

	/* A full or failed disk keeps its generation. */
	if (now->id[0] && (has_option("no-wait") || write_generation(dir, next)))
		now->generation = next;
	write_note(dir, last->path, now);
}

/* A running broker holds this lock in its own directory, and in no copy. */
static bool is_unlocked(const char *dir)
{
	char *path = kb_asprintf("%s/.lock", dir);
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct flock lock = { .l_type = F_RDLCK };
	bool unlocked = fd >= 0 && !fcntl(fd, F_GETLK, &lock) && lock.l_type == F_UNLCK;

	if (fd >= 0)
		close(fd);
	free(path);
	return unlocked;
}

void kb_former_mount_note_running(const char *dir)
{
	struct note last, now;

	read_note(dir, &last);
	find_mount(dir, &now);
	if (!strcmp(now.mount, last.mount) || !is_unlocked(dir))
		return;
	look_at(dir, &now);
	if (now.generation < last.generation)
		return;
	last.generation = now.generation + 1;
	if (!last.id[0])
		memcpy(last.id, now.id, sizeof(last.id));
	write_note(dir, last.path, &last);
}

void kb_former_mount_note(const char *dir)
{
	struct note last, now;

	read_note(dir, &last);
	look_at(dir, &now);
	/* The temporary brokers of "kbroker selftest" have the option, and leave no note. */
	if ((now.mount[0] && !has_option("ignore-mount")) || last.mount[0] || last.generation)
		advance(dir, &last, &now);
}

void kb_former_mount_note_stop(const char *dir)
{
	struct note last, now;

	read_note(dir, &last);
	if (!last.mount[0] && !last.generation)
		return;
	look_at(dir, &now);
	/* The path may no longer lead to the directory in which the broker ran. */
	if (now.id[0] && !strcmp(now.mount, last.mount))
		advance(dir, &last, &now);
}
