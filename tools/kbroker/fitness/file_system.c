// SPDX-License-Identifier: GPL-2.0-or-later
/* Judges a file system by its type, and finds the disks below it. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <mntent.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <linux/btrfs.h>
#include <linux/fs.h>
#include <linux/fsmap.h>

#include "fitness/fitness.h"
#include "host/mounts.h"

#define IN_MEMORY	"is in memory, and loses all records when the machine stops"
#define NOT_MEASURED	"could not be measured, because "
#define REMOUNT_RO \
	"ext4 with errors=continue can drop writes once it is corrupt; use errors=remount-ro"
/* Of loop devices in files on loop devices */
#define DEPTH_MAX	8
/* The owner of a journal in the replies of FS_IOC_GETFSMAP, for both ext4 and XFS */
#define OWNER_LOG	FMR_OWNER('X', 2)

static const struct {
	const char *pattern;
	enum kb_fit fit;
	const char *remark;
} kinds[] = {
	{ "@(ext[234]|xfs|btrfs)", KB_FIT, "" },
	{ "@(tmpfs|devtmpfs|ramfs|rootfs)", KB_UNFIT, IN_MEMORY },
	{ "@(overlay|aufs)", KB_UNFIT,
	  "is a layer that is usually deleted with its container, and may ignore syncs" },
	{ "@(nfs*|cifs|smb*|ceph|9p|afs|lustre|fuse*|virtiofs|vboxsf|hostfs*)", KB_UNFIT,
	  "leaves syncs and locks to another machine or program" },
	{ "*", KB_FIT_UNKNOWN, "is not one that kbroker is tested on" },
};

/**
 * struct walk - a place on the way down to the disks
 * @fs: the result
 * @loop: the loop device in whose file this is, or NULL
 * @depth: loop devices above it
 * @records: as in &struct kb_fit_volume
 * @volume: index of the current volume
 */
struct walk {
	struct kb_fitness *fs;
	const char *loop;
	int depth;
	bool records;
	size_t volume;
};

static void add_file_system(struct walk walk, const char *path);

/** kb_fit_lower() - make the verdict @fit for this reason, unless it is as low already */
void kb_fit_lower(struct kb_fitness *fs, enum kb_fit fit, const char *fmt, ...)
{
	va_list ap;

	if (fit >= fs->fit)
		return;
	fs->fit = fit;
	va_start(ap, fmt);
	vsnprintf(fs->remark, sizeof(fs->remark), fmt, ap);
	va_end(ap);
}

static bool has(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	bool found = !access(path, F_OK);

	free(path);
	return found;
}

static bool says(const char *dir, const char *name, const char *wanted)
{
	char text[32];

	return kb_fit_read(dir, name, text, sizeof(text)) && !strcmp(text, wanted);
}

static void add_disk(struct walk walk, const char *dir)
{
	struct kb_fitness *fs = walk.fs;
	const char *name = basename(dir);
	struct kb_fit_disk *disk;
	char file[PATH_MAX];
	bool loop;

	if (!fnmatch("?(z)ram[0-9]*", name, FNM_EXTMATCH))
		kb_fit_lower(fs, KB_UNFIT, IN_MEMORY);
	/* The page cache of its file is a loop device's cache, whatever it reports. */
	loop = kb_fit_read(dir, "loop/backing_file", file, sizeof(file));
	if (!loop && says(dir, "queue/write_cache", "write through")) {
		if (says(dir, "serial", "kbroker-temp"))
			kb_fit_lower(fs, KB_FIT_UNKNOWN,
				     "is on kbroker-serve's temporary disk, which is never synced");
		fs->volumes[walk.volume].opaque = true;
		return;
	}
	if (fs->disk_count == KB_FIT_DISKS_MAX) {
		kb_fit_lower(fs, KB_FIT_UNKNOWN, NOT_MEASURED "it has too many disks");
		fs->volumes[walk.volume].opaque = true;
		return;
	}
	disk = &fs->disks[fs->disk_count++];
	disk->volume = walk.volume;
	snprintf(disk->name, sizeof(disk->name), "%s", name);
	disk->fua = says(dir, "queue/fua", "1");
	if (!has(dir, "mq"))
		disk->blind = "its driver does not count flushes";
	else if (!says(dir, "queue/iostats", "1"))
		disk->blind = "its queue/iostats is off";
	fs->volumes[walk.volume].opaque |= !!disk->blind;
	if (!loop)
		return;
	walk.loop = disk->name;
	walk.depth++;
	add_file_system(walk, file);
}

static void add_device(struct walk walk, const char *link);

/* Add the devices that @dir has links to, without the spares of the RAID @raid. Return: whether it has any. */
static bool add_members(struct walk walk, const char *dir, const char *raid)
{
	DIR *members = opendir(dir);
	struct dirent *entry;
	char *link, *slot;
	bool any = false;

	while (members && (entry = readdir(members))) {
		if (entry->d_name[0] == '.')
			continue;
		link = kb_asprintf("%s/%s", dir, entry->d_name);
		slot = kb_asprintf("md/dev-%s/slot", entry->d_name);
		if (!raid || !says(raid, slot, "none"))
			add_device(walk, link);
		any = true;
		free(slot);
		free(link);
	}
	if (members)
		closedir(members);
	return any;
}

/* Only a whole disk with a queue of requests counts flushes; partitions, dm and md pass them on. */
static void add_device(struct walk walk, const char *link)
{
	char *dir = realpath(link, NULL), *slaves;

	if (!dir) {
		kb_fit_lower(walk.fs, KB_FIT_UNKNOWN, NOT_MEASURED "%s cannot be found", link);
		walk.fs->volumes[walk.volume].opaque = true;
		return;
	}
	if (has(dir, "partition"))
		*strrchr(dir, '/') = '\0';
	slaves = kb_asprintf("%s/slaves", dir);
	if (has(dir, "mq") || !add_members(walk, slaves, dir))
		add_disk(walk, dir);
	free(slaves);
	free(dir);
}

static bool begin_volume(struct walk *walk, const char *name)
{
	struct kb_fitness *fs = walk->fs;

	if (fs->volume_count == KB_FIT_DISKS_MAX) {
		kb_fit_lower(fs, KB_FIT_UNKNOWN, NOT_MEASURED "it has too many disks");
		return false;
	}
	walk->volume = fs->volume_count++;
	fs->volumes[walk->volume].records = walk->records;
	snprintf(fs->volumes[walk->volume].name, sizeof(fs->volumes[0].name), "%s", name);
	return true;
}

static const char *device_name(dev_t dev, char number[32], char name[64])
{
	snprintf(number, 32, "%u:%u", major(dev), minor(dev));
	return basename(kb_device_name(number, name));
}

static void add_volume(struct walk walk, dev_t dev)
{
	char number[32], name[64], *link;

	if (!begin_volume(&walk, device_name(dev, number, name)))
		return;
	link = kb_asprintf("/sys/dev/block/%s", number);
	add_device(walk, link);
	free(link);
}

static void add_btrfs(struct walk walk, int fd)
{
	struct btrfs_ioctl_fs_info_args info = { 0 };
	char dir[80] = "/sys/fs/btrfs/", *end = dir + strlen(dir);
	int i, err = ioctl(fd, BTRFS_IOC_FS_INFO, &info);

	for (i = 0; i < BTRFS_FSID_SIZE; i++)
		end += sprintf(end, "%s%02x", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", info.fsid[i]);
	strcpy(end, "/devices");
	if (err || !begin_volume(&walk, "its devices") || !add_members(walk, dir, NULL))
		kb_fit_lower(walk.fs, KB_FIT_UNKNOWN, NOT_MEASURED "its devices cannot be found");
}

/*
 * Finds the owner of the first extent of @dev. Returns 0; EINVAL if @fd's file system does not use @dev; or an
 * errno.
 */
static int first_owner(int fd, dev_t dev, uint64_t *owner)
{
	struct fsmap_head *head = kb_alloc(fsmap_sizeof(1));
	int err;

	head->fmh_count = 1;
	head->fmh_keys[0].fmr_device = (uint32_t)dev;
	head->fmh_keys[1] = (struct fsmap){ .fmr_device = (uint32_t)dev, .fmr_flags = UINT32_MAX,
					    .fmr_physical = 1 << 20, .fmr_owner = UINT64_MAX,
					    .fmr_offset = UINT64_MAX };
	err = ioctl(fd, FS_IOC_GETFSMAP, head) ? errno : 0;
	*owner = head->fmh_recs[0].fmr_owner;
	free(head);
	return err;
}

/*
 * ext4 may have its journal on another device, and XFS its log and the data of realtime files. Mount options name these
 * at best by a path that may be gone, so the file system is asked about each device of the machine.
 */
static void add_journaling(struct walk walk, int fd, dev_t own, bool xfs)
{
	DIR *all = opendir("/sys/dev/block");
	bool records = walk.records, realtime;
	struct fsxattr attr = { 0 };
	unsigned int major, minor;
	struct dirent *entry;
	uint64_t owner;
	int err;

	realtime = xfs && !ioctl(fd, FS_IOC_FSGETXATTR, &attr) &&
		   (attr.fsx_xflags & (FS_XFLAG_REALTIME | FS_XFLAG_RTINHERIT));
	walk.records = records && !realtime;
	add_volume(walk, own);
	while (all && (entry = readdir(all))) {
		if (sscanf(entry->d_name, "%u:%u", &major, &minor) != 2 || makedev(major, minor) == own)
			continue;
		err = first_owner(fd, makedev(major, minor), &owner);
		if (err && err != EINVAL)
			kb_fit_lower(walk.fs, KB_FIT_UNKNOWN, NOT_MEASURED "its devices cannot be found");
		if (err || (xfs && owner != OWNER_LOG && !realtime))
			continue;
		walk.records = records && xfs && owner != OWNER_LOG;
		add_volume(walk, makedev(major, minor));
	}
	if (all)
		closedir(all);
}

/* Fills in @type; true if the file system is told not to flush its disk. */
static bool read_mount(const char *path, char type[32])
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	char *target = kb_mount_of(path);
	bool no_flush = false;
	struct mntent *mount;

	strcpy(type, "unknown");
	while (mounts && target && (mount = getmntent(mounts))) {
		if (strcmp(mount->mnt_dir, target))
			continue;
		snprintf(type, 32, "%s", mount->mnt_type);
		no_flush = hasmntopt(mount, "nobarrier") || hasmntopt(mount, "barrier=0");
	}
	if (mounts)
		endmntent(mounts);
	free(target);
	return no_flush;
}

static bool lacks_journal(const char *type, dev_t dev)
{
	char number[32], name[64], task[32];
	char *dir = kb_asprintf("/sys/fs/ext4/%s", device_name(dev, number, name));
	/* The file has a number, or "<none>". */
	bool lacks = kb_fit_read(dir, "journal_task", task, sizeof(task)) ? task[0] == '<' : !strcmp(type, "ext2");

	free(dir);
	return lacks;
}

/* The mount table leaves out the superblock's defaults, but ext4's own list has all options. */
static bool ignores_errors(dev_t dev)
{
	char number[32], name[64], line[64];
	char *path = kb_asprintf("/proc/fs/ext4/%s/options", device_name(dev, number, name));
	FILE *options = fopen(path, "re");
	bool ignores = false;

	while (options && fgets(line, sizeof(line), options))
		ignores |= !strcmp(line, "errors=continue\n");
	if (options)
		fclose(options);
	free(path);
	return ignores;
}

static void judge_type(struct walk walk, const char *type, dev_t dev)
{
	const char *remark = "has no journal, and must be checked with e2fsck after a power cut";
	enum kb_fit fit = KB_UNFIT;
	size_t i;

	if (!lacks_journal(type, dev)) {
		for (i = 0; fnmatch(kinds[i].pattern, type, FNM_EXTMATCH); i++)
			;
		fit = kinds[i].fit;
		remark = kinds[i].remark;
	}
	if (walk.loop)
		kb_fit_lower(walk.fs, fit, "is on %s, whose file is on %s, which %s", walk.loop, type, remark);
	else
		kb_fit_lower(walk.fs, fit, "%s", remark);
}

/* @path: the directory of the logs, or what is behind a loop device */
static void add_file_system(struct walk walk, const char *path)
{
	char inner[32], *type = walk.loop ? inner : walk.fs->type;
	struct stat st;
	int fd;

	walk.fs->nobarrier |= read_mount(path, type);
	if (walk.depth > DEPTH_MAX || stat(path, &st) ||
	    !(S_ISBLK(st.st_mode) || S_ISREG(st.st_mode) || S_ISDIR(st.st_mode))) {
		kb_fit_lower(walk.fs, KB_FIT_UNKNOWN, NOT_MEASURED "%s cannot be found", path);
		return;
	}
	if (S_ISBLK(st.st_mode)) {
		add_volume(walk, st.st_rdev);
		return;
	}
	judge_type(walk, type, st.st_dev);
	if (!walk.loop && ignores_errors(st.st_dev))
		walk.fs->advice = REMOUNT_RO;
	if (walk.fs->fit == KB_UNFIT)
		return;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (!strcmp(type, "btrfs"))
		add_btrfs(walk, fd);
	else if (!fnmatch("@(ext[34]|xfs)", type, FNM_EXTMATCH))
		add_journaling(walk, fd, st.st_dev, !strcmp(type, "xfs"));
	else if (major(st.st_dev))
		add_volume(walk, st.st_dev);
	if (fd >= 0)
		close(fd);
}

/** kb_fit_examine() - begin the judgement of the absolute path @dir with all that needs no write */
void kb_fit_examine(struct kb_fitness *fs, const char *dir)
{
	memset(fs, 0, sizeof(*fs));
	fs->fit = KB_FIT;
	fs->remedy = "keep the logs on a disk with ext4 and its journal, xfs or btrfs";
	strcpy(fs->remark, "is one that kbroker is tested on");
	add_file_system((struct walk){ .fs = fs, .records = true }, dir);
}
