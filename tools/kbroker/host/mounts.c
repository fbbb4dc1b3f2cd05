// SPDX-License-Identifier: GPL-2.0-or-later
/* Mounting the module's file system; see mounts.h. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/mount_guard.h"
#include "host/mount_table.h"
#include "host/mounts.h"
#include "kbroker.h"

#define RUN_DIR		"/run/kbroker"

/**
 * kb_mounts_each() - visit the kbroker mounts of this process
 * @visit: called for each
 * @arg: for @visit
 *
 * Return: 0, or what @visit returned if not 0.
 */
int kb_mounts_each(kb_mount_visit visit, void *arg)
{
	struct kb_mount_table table;
	int ret = 0;
	size_t i;

	kb_mount_table_read(0, &table);
	for (i = 0; i < table.count && !ret; i++)
		if (!strcmp(table.list[i].type, KB_FSTYPE))
			ret = visit(table.list[i].source, table.list[i].target, arg);
	kb_mount_table_free(&table);
	return ret;
}

struct wanted {
	const char *broker;
	const char *target;
};

static int is_wanted(const char *source, const char *target, void *arg)
{
	const struct wanted *want = arg;

	return !strcmp(source, want->broker) && (!want->target || !strcmp(target, want->target));
}

/**
 * kb_mounted() - whether a broker's devices are mounted
 * @broker: its name
 * @target: where, or NULL for anywhere
 */
bool kb_mounted(const char *broker, const char *target)
{
	struct wanted want = { broker, target };

	return kb_mounts_each(is_wanted, &want) > 0;
}

/* the first file that nftw() has found; it has no argument for its callback */
static char *first_file;

static int take_file(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)ftw;
	if (type != FTW_F && type != FTW_SL)
		return 0;
	first_file = kb_strdup(path);
	return 1;
}

/* a file below @dir, to be freed; NULL: there are only directories */
static char *find_file(const char *dir)
{
	return nftw(dir, take_file, 16, FTW_PHYS | FTW_MOUNT) > 0 ? first_file : NULL;
}

static const char *mount_hint(int err, const char *target)
{
	struct stat st;

	/* such as /dev/log, for a broker of that name */
	if (err == ENOTDIR && !stat(target, &st) && !S_ISREG(st.st_mode))
		return "choose another mount point, or another name for the broker";
	if (err == ENOTDIR)
		return
		       "a program may have written there while no broker was running: move the file away";
	return err == ENODEV ? "the loaded kbroker module has no file system: it may be old" : NULL;
}

static int refuse_mount(int err, const char *broker, const char *target)
{
	return kb_fail(err, mount_hint(err, target), "cannot mount the devices of broker %s on %s: %s", broker, target,
		       strerror(err));
}

static int refuse_directory(int err, const char *target)
{
	return kb_fail(err, NULL, "cannot create directory %s: %s", target, strerror(err));
}

/**
 * kb_mount_check() - check that kb_mount() will find or can make its directory, and change nothing
 * @broker: as for kb_mount()
 * @target: as for kb_mount()
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_mount_check(const char *broker, const char *target)
{
	struct stat st;
	char *copy;
	int err;

	if (!stat(target, &st))
		return S_ISDIR(st.st_mode) ? KB_OK : refuse_mount(ENOTDIR, broker, target);
	if (errno != ENOENT)
		return errno == ENOTDIR ? refuse_directory(ENOTDIR, target) : KB_OK;
	copy = kb_strdup(target);
	err = access(dirname(copy), W_OK) ? errno : 0;
	free(copy);
	/* The kernel tells a user without privileges more clearly what is missing. */
	return err == ENOENT || err == EROFS ? refuse_directory(err, target) : KB_OK;
}

/* @target exists, and its path has no links */
static int mount_on(const char *broker, const char *target)
{
	char *hidden = find_file(target);
	int err;

	kb_mount_guard(broker, target);
	err = mount(broker, target, KB_FSTYPE, MS_NOSUID | MS_NOEXEC, NULL) ? errno : 0;
	if (!err && hidden)
		kb_warn("the devices hide %s and everything else that was written below %s while they were not mounted; that data is not in any topic. Stop the broker, run 'chattr -R -i' on that directory, move these files away, and restart the programs that write to them",
			hidden, target);
	free(hidden);
	return err ? refuse_mount(err, broker, target) : KB_OK;
}

/**
 * kb_mount() - mount the devices of a broker, with a warning if that hides files
 * @broker: its name
 * @target: directory, made if it isn't there
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_mount(const char *broker, const char *target)
{
	bool made = !mkdir(target, 0755);
	char *real = made || errno == EEXIST ? realpath(target, NULL) : NULL;
	int err = errno, ret;

	if (!real)
		return refuse_directory(err, target);
	ret = kb_mounted(broker, real) ? KB_OK : mount_on(broker, real);
	if (ret != KB_OK && made)
		rmdir(real);
	free(real);
	return ret;
}

struct found {
	const char *broker;
	char target[4096];
};

static int first_of(const char *source, const char *target, void *arg)
{
	struct found *found = arg;

	if (strcmp(source, found->broker))
		return 0;
	snprintf(found->target, sizeof(found->target), "%s", target);
	return 1;
}

static int unmount_each(const char *broker)
{
	struct found found = { .broker = broker };
	int err;

	while (kb_mounts_each(first_of, &found) > 0) {
		if (umount2(found.target, UMOUNT_NOFOLLOW) &&
		    (errno != EBUSY || umount2(found.target, MNT_DETACH | UMOUNT_NOFOLLOW))) {
			err = errno;
			/* Another program, such as umount(8), may have been faster. */
			if (kb_mounted(broker, found.target))
				return kb_fail(err, NULL, "cannot unmount %s: %s", found.target,
					       strerror(err));
		}
		/* A mount by mount(8) has no guard beneath it yet. */
		kb_mount_guard(broker, found.target);
		if (kb_mount_is_unguarded(found.target))
			kb_note("programs can now create ordinary files in %s; see --mount in kbroker-broker(8)",
				found.target);
	}
	return KB_OK;
}

/**
 * kb_unmount_all() - unmount the devices of a broker wherever this process sees them
 * @broker: its name
 *
 * Processes that have a device open can go on using it. Commands take turns, because a mount is
 * removed by its path, which leads to the file system beneath once another command has removed it.
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_unmount_all(const char *broker)
{
	int lock, ret;

	mkdir(RUN_DIR, 0755);
	lock = open(RUN_DIR "/unmount.lock", O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	/* A stop must also work if /run is full or read-only. */
	while (lock >= 0 && flock(lock, LOCK_EX) && errno == EINTR)
		continue;
	ret = unmount_each(broker);
	if (lock >= 0)
		close(lock);
	return ret;
}

/**
 * kb_mount_of() - where the file system of a path is mounted
 * @path: absolute path
 *
 * Return: the mount point, to be freed; NULL if it can't be found.
 */
char *kb_mount_of(const char *path)
{
	struct kb_mount_table table;
	size_t i, len, best_len = 0;
	const char *target;
	char *best = NULL;

	kb_mount_table_read(0, &table);
	for (i = 0; i < table.count; i++) {
		target = table.list[i].target;
		len = strlen(target);
		/* "/" has its slash already; a later mount hides an earlier one */
		if (strncmp(path, target, len) || (len > 1 && path[len] && path[len] != '/') || len < best_len)
			continue;
		free(best);
		best = kb_strdup(target);
		best_len = len;
	}
	kb_mount_table_free(&table);
	return best;
}

/**
 * kb_device_name() - "/dev/vdb" for "254:16"
 * @number: major and minor; anything else is returned as it is
 * @buf: room for the name
 */
const char *kb_device_name(const char *number, char buf[64])
{
	char path[64], link[256], *slash;
	unsigned int major, minor;
	ssize_t n;

	if (sscanf(number, "%u:%u", &major, &minor) != 2)
		return number;
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major, minor);
	n = readlink(path, link, sizeof(link) - 1);
	if (n <= 0)
		return number;
	link[n] = '\0';
	slash = strrchr(link, '/');
	snprintf(buf, 64, "/dev/%.50s", slash ? slash + 1 : link);
	return buf;
}
