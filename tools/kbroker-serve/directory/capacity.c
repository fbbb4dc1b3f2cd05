// SPDX-License-Identifier: GPL-2.0-or-later
/* A file system that the disk has to itself; see capacity.h. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "capacity.h"
#include "host/mount_table.h"
#include "host/serve_socket.h"
#include "kbroker.h"

/* The range of --disk-size */
#define SIZE_LEAST	(256LL << 20)
#define SIZE_MOST	(16000000LL << 20)
/* ext4 leaves out a last group of blocks that is too small for its own tables. */
#define SIZE_STEP	(16LL << 20)

/*
 * These have sparse files, and a size of their own. A network share, a dataset of ZFS and a tmpfs
 * look like whole file systems too, but report space that others use, or that does not exist.
 */
static bool is_suitable(const char *type)
{
	static const char *const types[] = {
		"ext4", "ext3", "ext2", "xfs", "btrfs", "f2fs", "bcachefs",
	};

	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (!strcmp(type, types[i]))
			return true;
	return false;
}

/* statx() tells this only from Linux 5.8 on. */
static int mount_id(int fd)
{
	char path[40], line[128];
	FILE *file;
	int id = -1;

	snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	file = fopen(path, "re");
	if (!file)
		return id;
	while (fgets(line, sizeof(line), file) && sscanf(line, "mnt_id: %d", &id) != 1)
		;
	fclose(file);
	return id;
}

/* Returns the mount point of the file system of @fd, or NULL if only a part of it is mounted. */
static char *whole_mount(int fd)
{
	struct kb_mount_table mounts;
	int id = mount_id(fd);
	char *target = NULL;

	kb_mount_table_read(0, &mounts);
	for (size_t i = 0; !target && i < mounts.count; i++) {
		const struct kb_mount_entry *mount = &mounts.list[i];

		if (mount->id == id && !strcmp(mount->root, "/") && is_suitable(mount->type))
			target = kb_strdup(mount->target);
	}
	kb_mount_table_free(&mounts);
	return target;
}

/* Returns whether @path can be read, and has no directory but @own. */
static bool has_only(const char *path, const char *own)
{
	DIR *dir = opendir(path);
	struct dirent *entry;
	struct stat st;

	if (!dir)
		return false;
	while ((entry = readdir(dir))) {
		const char *name = entry->d_name;

		if (strcmp(name, ".") && strcmp(name, "..") && strcmp(name, "lost+found") &&
		    strcmp(name, own) && !fstatat(dirfd(dir), name, &st, AT_SYMLINK_NOFOLLOW) &&
		    S_ISDIR(st.st_mode))
			break;
	}
	closedir(dir);
	return !entry;
}

/* The walk from @data up to the mount point ends before the root, which so never counts. */
static bool is_alone(const char *data, int fd)
{
	char *top = whole_mount(fd), *path = realpath(data, NULL), *slash;
	char *home = realpath(ks_expand_home("~/"), NULL);
	const char *below = "";
	bool alone = false;

	while (top && path && *path && strcmp(path, home ?: "") && has_only(path, below)) {
		alone = !strcmp(path, top);
		if (alone)
			break;
		slash = strrchr(path, '/');
		*slash = '\0';
		below = slash + 1;
	}
	free(home);
	free(path);
	free(top);
	return alone;
}

/* Lowers @size to that of the largest possible file, beyond which a seek fails. */
static int64_t fit_file(int fd, int64_t size)
{
	struct rlimit limit;
	int64_t fits = 0;

	if (!getrlimit(RLIMIT_FSIZE, &limit) && limit.rlim_cur < (rlim_t)size)
		size = limit.rlim_cur;
	for (int64_t step = 1LL << 62; step >= SIZE_STEP; step /= 2)
		if (fits + step <= size && lseek(fd, fits + step, SEEK_SET) >= 0)
			fits += step;
	lseek(fd, 0, SEEK_SET);
	return fits;
}

int64_t ks_capacity(const char *data, int fd, int64_t spared)
{
	struct statfs fs;
	struct stat st;
	int64_t size;

	if (fstat(fd, &st) || fstatfs(fd, &fs) || !is_alone(data, fd))
		return 0;
	/* This leaves out the blocks that are reserved for root, and those of other files. */
	size = st.st_blocks * 512 + (int64_t)(fs.f_bavail * fs.f_frsize) - spared;
	return MAX(fit_file(fd, MIN(MAX(size, 0), SIZE_MOST)), SIZE_LEAST);
}
