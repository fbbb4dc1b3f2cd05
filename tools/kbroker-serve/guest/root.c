// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The guest's files. Its root is a layer in memory over the image, or over the host's root. All
 * programs and libraries of the image lie in KS_PREFIX, so they run in both.
 */
#include <err.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "guest.h"

#define NEW "/mnt/root"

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
void root_copy_file(const struct ks_frame *file)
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

/* Mounts the host's directory @source. QEMU offers it under @tag. */
static void mount_host(const char *source, const char *tag, const char *path, unsigned long flags)
{
	/* The host's programs would start slowly without a cache, but a share must be current. */
	const char *cache = flags & MS_RDONLY ? "loose" : "none";

	if (machine == KS_USER_MODE)
		mount_at(source, path, "hostfs", flags, source);
	else
		mount_at(tag, path, "9p", flags,
			 TEXT("trans=virtio,version=9p2000.L,msize=262144,cache=%s", cache));
}

void root_switch(void)
{
	static const char *const kept[] = { "/dev", "/proc", "/sys", "/run", KS_PREFIX, NULL };
	/* A broker that is installed on the host must not show through. */
	static const char *const hidden[] = { "/etc/kbroker", "/var/lib/kbrokerd", NULL };
	const char *lower = setting("host-files") ? "/mnt/host" : "/", *share, *variable;
	const struct ks_frame *file;

	mount_at("layer", "/mnt", "tmpfs", 0, NULL);
	make_dirs("/mnt/upper");
	make_dirs("/mnt/work");
	if (setting("host-files"))
		mount_host("/", "host", lower, MS_RDONLY);
	mount_at("root", NEW, "overlay", 0,
		 TEXT("lowerdir=%s,upperdir=/mnt/upper,workdir=/mnt/work", lower));
	for (const char *const *dir = kept; *dir; dir++)
		mount_at(*dir, TEXT(NEW "%s", *dir), NULL, MS_BIND | MS_REC, NULL);
	if (chdir(NEW) || mount(".", "/", NULL, MS_MOVE, NULL) || chroot(".") || chdir("/"))
		err(1, "cannot change the root");
	for (const char *const *dir = hidden; *dir; dir++)
		mount_at("empty", *dir, "tmpfs", 0, "mode=755");
	/* This file makes "kbroker backup" refuse a directory in memory. */
	write_text(GUEST_MARK, "");
	for (size_t i = 0; (file = settings_nth(KS_FILE, i)); i++)
		root_copy_file(file);
	for (size_t i = 0; (share = setting_nth("share", i)); i++)
		mount_host(share, TEXT("share%zu", i), share, 0);
	for (size_t i = 0; (variable = setting_nth("proxy", i)); i++)
		putenv((char *)variable);
}
