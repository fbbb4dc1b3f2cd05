// SPDX-License-Identifier: GPL-2.0-only
/* Whether a file system keeps synced records through a power cut, as far as its type and options tell. */
#include <fnmatch.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "broker/mounts.h"
#include "selftest/selftest.h"

#define IN_MEMORY	"is in memory, and loses all records with the machine"

static const struct {
	const char *pattern;
	int fit;
	const char *remark;
} kinds[] = {
	{ "@(ext[234]|xfs|btrfs)", 1, "is one that kbroker is tested on" },
	{ "@(tmpfs|devtmpfs|ramfs|rootfs)", 0, IN_MEMORY },
	{ "@(overlay|aufs)", 0, "is a layer that usually ends with its container, and may ignore syncs" },
	{ "@(nfs*|cifs|smb*|ceph|9p|afs|lustre|fuse*|virtiofs|vboxsf|hostfs)", 0,
	  "leaves syncs and locks to another machine or program" },
	{ "*", -1, "is not one that kbroker is tested on" },
};

/* Fills in the type; true if the file system is told not to flush its disk. */
static bool read_mount(const char *dir, struct kb_test_fs *fs)
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	char *target = kb_mount_of(dir);
	bool no_flush = false;
	struct mntent *mount;

	strcpy(fs->type, "unknown");
	while (mounts && target && (mount = getmntent(mounts))) {
		if (strcmp(mount->mnt_dir, target))
			continue;
		snprintf(fs->type, sizeof(fs->type), "%s", mount->mnt_type);
		no_flush = hasmntopt(mount, "nobarrier") || hasmntopt(mount, "barrier=0");
	}
	if (mounts)
		endmntent(mounts);
	free(target);
	return no_flush;
}

static bool lacks_journal(const char *type, const char *disk)
{
	char *path = kb_asprintf("/sys/fs/ext4/%s/journal_task", disk);
	FILE *file = fopen(path, "re");
	/* The file has a number, or "<none>". */
	bool lacks = file ? getc(file) == '<' : !strcmp(type, "ext2");

	if (file)
		fclose(file);
	free(path);
	return lacks;
}

/** kb_test_judge_fs() - fill in @fs for the absolute path @dir */
void kb_test_judge_fs(const char *dir, struct kb_test_fs *fs)
{
	bool no_flush = read_mount(dir, fs);
	const char *disk, *unfit = NULL;
	char number[32], name[64];
	struct stat st = { 0 };
	size_t i;

	stat(dir, &st);
	snprintf(number, sizeof(number), "%u:%u", major(st.st_dev), minor(st.st_dev));
	disk = basename(kb_device_name(number, name));
	for (i = 0; fnmatch(kinds[i].pattern, fs->type, FNM_EXTMATCH); i++)
		;
	if (!fnmatch("?(z)ram[0-9]*", disk, FNM_EXTMATCH))
		unfit = IN_MEMORY;
	else if (no_flush)
		unfit = "is mounted with nobarrier, and so never flushes the disk";
	else if (lacks_journal(fs->type, disk))
		unfit = "has no journal, and may not report that a write has failed";
	fs->fit = unfit ? 0 : kinds[i].fit;
	fs->remark = unfit ?: kinds[i].remark;
}
