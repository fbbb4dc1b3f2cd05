// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The guest's files. Its root is a layer in memory over the image, or over the host's root. All
 * programs and libraries of the image lie in KS_PREFIX, so they run in both. That layer must not
 * take a write that was meant for the host, so it is read-only, apart from /tmp.
 */
#include <err.h>
#include <fcntl.h>
#include <libgen.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/fs.h>

#include "guest.h"

#define NEW	"/mnt/root"
#define HOST	"/mnt/host"

/* The host's root below the layer, or -1 without --host-files */
static int host_root = -1;
static dev_t *share_devices;
static size_t share_count;

void root_mount_early(void)
{
	mount_at("proc", "/proc", "proc", 0, NULL);
	mount_at("sysfs", "/sys", "sysfs", 0, NULL);
	mount_at("run", "/run", "tmpfs", 0, "mode=755");
	mount_at("shm", "/dev/shm", "tmpfs", 0, NULL);
	mount_at("devpts", "/dev/pts", "devpts", 0, NULL);
	if (symlink("/proc/self/fd", "/dev/fd") || symlink("fd/0", "/dev/stdin") ||
	    symlink("fd/1", "/dev/stdout") || symlink("fd/2", "/dev/stderr"))
		err(1, "cannot create the links in /dev");
}

/* Readers find either the old contents or the new ones. */
static void copy_file(const struct ks_frame *file)
{
	const char *path = file->body, *temp = TEXT("%s.new", path);
	size_t skip = strlen(path) + 1;
	bool may_be_key = !strncmp(path, KS_COPIES, strlen(KS_COPIES));
	int fd;

	make_dirs(dirname(TEXT("%s", path)));
	fd = open(temp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, may_be_key ? 0600 : 0644);
	if (fd < 0 || !ks_write_all(fd, file->body + skip, file->len - skip) || rename(temp, path))
		warn("cannot write %s", path);
	close(fd);
}

static void remount(const char *path, unsigned long flags)
{
	if (mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | flags, NULL))
		err(1, "cannot change the mount at %s", path);
}

/* The root is writable only for a child that has its own mounts. */
void root_copy_file(const struct ks_frame *file)
{
	pid_t pid;

	if (!strncmp(file->body, "/run/", 5)) {
		copy_file(file);
		return;
	}
	pid = fork();
	if (!pid && !unshare(CLONE_NEWNS)) {
		remount("/", 0);
		copy_file(file);
		_exit(0);
	}
	if (pid <= 0)
		warn("cannot write %s", file->body);
	if (!pid)
		_exit(1);
	if (pid > 0)
		wait_for(pid);
}

/* Mounts the host's directory @source. QEMU offers it under @tag. */
static void mount_host(const char *source, const char *tag, const char *path, unsigned long flags)
{
	/* The host's programs would start slowly without a cache, but a share must be current. */
	const char *cache = flags & MS_RDONLY ? "loose" : "none";

	if (machine == KS_USER_MODE)
		mount_at(source, path, "hostfs_direct", flags, source);
	else
		mount_at(tag, path, "9p", flags,
			 TEXT("trans=virtio,version=9p2000.L,msize=262144,cache=%s", cache));
}

/* Mounts @lower at @path, under a layer that lies in the directory @layer. */
static void mount_layer(const char *lower, const char *path, const char *layer)
{
	make_dirs(TEXT("%s/upper", layer));
	make_dirs(TEXT("%s/spare", layer));
	mount_at("layer", path, "overlay", 0,
		 TEXT("lowerdir=%s,upperdir=%s/upper,workdir=%s/spare", lower, layer, layer));
}

static bool make_immutable(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_CLOEXEC);
	bool is_done = !ioctl(fd, FS_IOC_SETFLAGS, &(int){ FS_IMMUTABLE_FL });

	close(fd);
	return is_done;
}

/*
 * /tmp takes new files, and shows the host's. To change one of those, or to write into one of the
 * host's directories, the overlay must first copy it in its work directory, which is immutable.
 */
static void mount_tmp(void)
{
	struct stat st;

	if (host_root >= 0 && !lstat(HOST "/tmp", &st) && S_ISDIR(st.st_mode)) {
		mount_layer(HOST "/tmp", NEW "/tmp", "/mnt/tmp-layer");
		if (!chmod(NEW "/tmp", 01777) && make_immutable("/mnt/tmp-layer/spare/work"))
			return;
	}
	mount_at("tmp", NEW "/tmp", "tmpfs", 0, NULL);
}

/* Mounts an empty directory at the first missing one above @path, and returns it, or -1. */
static int mount_parents(const char *path)
{
	for (const char *slash = path; (slash = strchr(slash + 1, '/'));) {
		const char *dir = TEXT("%.*s", (int)(slash - path), path);

		if (access(dir, F_OK)) {
			mount_at("parents", dir, "tmpfs", 0, "mode=755");
			return open(dir, O_PATH | O_CLOEXEC);
		}
	}
	return -1;
}

/* Mounts the shares from number @i on. Their parents become read-only when all are mounted. */
static void mount_shares(size_t i)
{
	const char *share = setting_nth("share", i);
	struct stat st;
	int parents;

	if (!share)
		return;
	parents = mount_parents(share);
	mount_host(share, TEXT("share%zu", i), share, 0);
	share_devices = reallocarray(share_devices, i + 1, sizeof(*share_devices));
	if (!share_devices || stat(share, &st))
		err(1, "cannot share %s", share);
	share_devices[share_count++] = st.st_dev;
	mount_shares(i + 1);
	if (parents >= 0) {
		remount(TEXT("/proc/self/fd/%d", parents), MS_RDONLY);
		close(parents);
	}
}

bool root_is_share(dev_t device)
{
	for (size_t i = 0; i < share_count; i++)
		if (share_devices[i] == device)
			return true;
	return false;
}

void root_switch(void)
{
	static const char *const kept[] = { "/dev", "/proc", "/sys", "/run", KS_PREFIX, NULL };
	/* The tools write here, and a broker installed on the host must not show through. */
	static const char *const hidden[] = {
		"/etc/kbroker", "/var/lib/kbrokerd", "/var/lib/kbroker-backup",
		"/var/lib/kbroker-mirror", "/var/lib/kbroker-mounts", "/var/lib/kbroker-tokend",
		NULL
	};
	bool has_host = setting("host-files");
	const struct ks_frame *file;
	const char *variable;

	mount_at("layer", "/mnt", "tmpfs", 0, NULL);
	if (has_host) {
		mount_host("/", "host", HOST, MS_RDONLY);
		host_root = open(HOST, O_PATH | O_CLOEXEC);
	}
	mount_layer(has_host ? HOST : "/", NEW, "/mnt/root-layer");
	mount_tmp();
	for (const char *const *dir = kept; *dir; dir++)
		mount_at(*dir, TEXT(NEW "%s", *dir), NULL, MS_BIND | MS_REC, NULL);
	if (chdir(NEW) || mount(".", "/", NULL, MS_MOVE, NULL) || chroot(".") || chdir("/"))
		err(1, "cannot change the root");
	for (const char *const *dir = hidden; *dir; dir++)
		mount_at("empty", *dir, "tmpfs", 0, "mode=755");
	make_dirs(DISK);
	/* This file makes "kbroker backup" refuse a directory in memory. */
	write_text(GUEST_MARK, "");
	for (size_t i = 0; (file = settings_nth(KS_FILE, i)); i++)
		copy_file(file);
	mount_shares(0);
	remount("/", MS_RDONLY);
	/* A program's own directory in /tmp may be the host's, and so read-only. */
	if (has_host && !mkdir("/run/tmp", 0) && !chmod("/run/tmp", 01777))
		setenv("TMPDIR", "/run/tmp", 1);
	for (size_t i = 0; (variable = setting_nth("proxy", i)); i++)
		putenv((char *)variable);
}

/* A reconfiguration that changes nothing still drops the cached names that are not in use. */
static void forget_names(int dir, const char *path)
{
	int fd = fspick(dir, path, FSPICK_CLOEXEC | FSPICK_EMPTY_PATH);

	if (fd < 0 || fsconfig(fd, FSCONFIG_CMD_RECONFIGURE, NULL, NULL, 0))
		warn("warning: the host's files may be outdated");
	close(fd);
}

/* Only the user-mode kernel notices the host's changes by itself. */
void root_refresh(void)
{
	if (machine == KS_USER_MODE || host_root < 0)
		return;
	forget_names(AT_FDCWD, "/");
	forget_names(AT_FDCWD, "/tmp");
	forget_names(host_root, "");
}
