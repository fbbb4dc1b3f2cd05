// SPDX-License-Identifier: GPL-2.0-or-later
/* The disk's file; see disk.h. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "barrier.h"
#include "capacity.h"
#include "common/replace.h"
#include "disk.h"
#include "kbroker.h"
#include "kbroker-serve/base/control.h"

#define SIZE_DEFAULT	(8LL << 30)
/* Writers are refused when the host has less than this, which is left for writes under way. */
#define HOST_RESERVE	(64LL << 20)
/* A disk that follows its file system also leaves this, for kernel.log and the other files. */
#define FILES_RESERVE	(16LL << 20)

#define ZFS_SUPER_MAGIC	0x2fc12fc1

#define DAMAGE_HINT	"keep a copy of it, then start with --fsck; or restore a backup elsewhere"

/* The start of ext4's superblock. The limit of --disk-size keeps the counts within 32 bits. */
struct superblock {
	uint32_t inodes;
	uint32_t blocks;
	uint32_t root_blocks;
	uint32_t unused[3];
	uint32_t log_block_size;
	uint32_t more_unused[7];
	uint16_t magic;
	uint16_t state;
};

#define SUPERBLOCK_AT	1024
#define STATE_ERRORS	2

static int cannot(const struct ks_disk *disk, const char *verb)
{
	return kb_fail(errno, NULL, "cannot %s the disk in %s: %s", verb, disk->plan->data,
		       strerror(errno));
}

static int damaged(const struct ks_disk *disk, const char *how)
{
	return kb_fail(EUCLEAN, DAMAGE_HINT, "%s/disk is corrupt: %s", disk->plan->data, how);
}

static int truncated(const struct ks_disk *disk)
{
	return kb_fail(EUCLEAN, "if it is a copy, repeat the copy; otherwise " DAMAGE_HINT,
		       "%s/disk is corrupt: its end is missing", disk->plan->data);
}

static int resize(struct ks_disk *disk, int64_t size)
{
	disk->size = size;
	return ftruncate(disk->fd, size) ? cannot(disk, "size") : KB_OK;
}

int64_t ks_disk_room(const struct ks_disk *disk)
{
	struct statfs fs;

	if (fstatfs(disk->fd, &fs) || !fs.f_blocks)
		return disk->size;
	return MIN(MAX((int64_t)(fs.f_bavail * fs.f_frsize) - HOST_RESERVE, 0), disk->size) &
	       -(1LL << 20);
}

/* Returns the size for a disk that follows its volume, or 0 for any other. */
static int64_t followed_size(const struct ks_disk *disk)
{
	const struct ks_plan *plan = disk->plan;
	int64_t size;

	if (plan->disk_size || plan->temporary)
		return 0;
	size = ks_capacity(plan->data, disk->fd, HOST_RESERVE + FILES_RESERVE) ?: plan->volume_size;
	if (size)
		ks_control_set("disk-follows", "1");
	return size;
}

/* "nodes" must not outlast "disk.new". */
static void discard_new(const struct ks_disk *disk)
{
	if (!unlinkat(disk->dir, "nodes", 0))
		fsync(disk->dir);
	unlinkat(disk->dir, "disk.new", 0);
}

static int create(struct ks_disk *disk)
{
	const struct ks_plan *plan = disk->plan;

	if (!faccessat(disk->dir, "disk", F_OK, AT_SYMLINK_NOFOLLOW) ||
	    (!faccessat(disk->dir, "nodes", F_OK, 0) && faccessat(disk->dir, "disk.new", F_OK, 0)))
		return kb_fail(ENOENT, "restore it, or empty the directory to start over",
			       "%s/disk is missing, and with it all records", plan->data);
	if ((kb_opt_has("no-broker") || kb_opt_has("fsck")) && !plan->temporary)
		return kb_fail(ENOENT, "select the broker's directory with --data", "%s has no disk",
			       plan->data);
	discard_new(disk);
	disk->fd = openat(disk->dir, "disk.new", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (disk->fd < 0 || flock(disk->fd, LOCK_EX | LOCK_NB))
		return cannot(disk, "create");
	disk->is_new = !plan->temporary;
	if (plan->temporary)
		discard_new(disk);
	ks_control_set("format", "1");
	if (resize(disk, plan->disk_size ?: followed_size(disk) ?: SIZE_DEFAULT))
		return KB_REFUSED;
	if (!ks_disk_room(disk))
		return kb_fail(ENOSPC, NULL, "cannot create the disk: %s needs over %lld MiB free",
			       plan->data, HOST_RESERVE >> 20);
	return KB_OK;
}

/*
 * A killed broker leaves writes in the host's cache. The next one would take them for durable, and
 * its writes with FUA do not sync them. After a failure, the cache may differ from the host's disk.
 */
static int sync_earlier_writes(const struct ks_disk *disk)
{
	int ret = fdatasync(disk->fd) ? cannot(disk, "sync") : KB_OK;

	if (ret != KB_OK)
		posix_fadvise(disk->fd, 0, 0, POSIX_FADV_DONTNEED);
	return ret;
}

static bool read_superblock(const struct ks_disk *disk, struct superblock *super)
{
	if (pread(disk->fd, super, sizeof(*super), SUPERBLOCK_AT) < 0)
		return false;
	super->blocks = le32toh(super->blocks);
	super->root_blocks = le32toh(super->root_blocks);
	super->log_block_size = le32toh(super->log_block_size);
	super->magic = le16toh(super->magic);
	super->state = le16toh(super->state);
	return true;
}

/* The new size must be durable before the file system inside relies on it. */
static int grow(struct ks_disk *disk)
{
	int64_t followed = followed_size(disk), wanted = disk->plan->disk_size ?: followed;
	char size[16];

	if (!followed && wanted && wanted < disk->size)
		kb_warn_hint("leave out --disk-size, or restore a backup into a new directory",
			     "the disk cannot shrink from %s", kb_human_bytes(disk->size, size));
	/* A repair changes no more than it must. */
	if (wanted <= disk->size || (followed && kb_opt_has("fsck")))
		return KB_OK;
	if (resize(disk, wanted))
		return KB_REFUSED;
	if (followed)
		kb_remark("the disk grows to %s, because its volume has enough space",
			  kb_human_bytes(wanted, size));
	return fsync(disk->fd) ? cannot(disk, "sync") : KB_OK;
}

static int check(struct ks_disk *disk)
{
	bool repair = kb_opt_has("fsck");
	struct superblock super = { 0 };
	int64_t block, inside;

	if (flock(disk->fd, LOCK_EX | LOCK_NB))
		return kb_fail(errno, NULL, "another process uses %s/disk", disk->plan->data);
	if (sync_earlier_writes(disk))
		return KB_REFUSED;
	disk->size = lseek(disk->fd, 0, SEEK_END);
	if (!read_superblock(disk, &super))
		return cannot(disk, "read");
	if (super.magic != EXT4_SUPER_MAGIC || super.log_block_size > 2)
		return repair ? KB_OK : damaged(disk, "it does not begin with a file system");
	block = 1024 << super.log_block_size;
	inside = super.blocks * block;
	ks_control_set("root-blocks", "%" PRIu32, super.root_blocks);
	if (disk->size < inside)
		return repair ? resize(disk, inside) : truncated(disk);
	if (super.state & STATE_ERRORS && !repair)
		return damaged(disk, "its file system has errors");
	if (grow(disk))
		return KB_REFUSED;
	/* An earlier start may have been interrupted after it had grown the file. */
	if (disk->size / block > super.blocks)
		ks_control_set("grow", "%" PRId64, disk->size / block);
	return KB_OK;
}

/*
 * ext4 and XFS sync a direct write by itself, and keep it coherent with their cache. Others may
 * accept both flags and ignore them, as FUSE can. 9p reports its server's type, but has no device.
 */
static bool can_write_directly(int fd)
{
	struct statfs fs;
	struct stat st;

	return !fstatfs(fd, &fs) && !fstat(fd, &st) && major(st.st_dev) &&
	       (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC);
}

/* Copies from dup() would share the report of a failed write-back, so only one would get it. */
static void open_direct(struct ks_disk *disk)
{
	char path[32];
	int fd;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", disk->fd);
	for (int i = 0; i <= disk->plan->nodes; i++) {
		fd = open(path, O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
		if (fd >= 0)
			disk->direct[disk->direct_count++] = fd;
	}
}

static void open_barrier(struct ks_disk *disk)
{
	disk->barrier = ks_barrier_open(disk->fd);
	if (disk->barrier < 0 || fsync(disk->barrier) || fsync(disk->dir))
		kb_warn_hint("correct that error in the data directory, and restart the broker",
			     "cannot create a file beside the disk (%s), which ext4 needs if its journal is external: a power cut can then lose records",
			     strerror(errno));
}

/*
 * NFS drops cached writes that its server refuses, and reports that once for each open(). The next
 * write can take the report, and is repeated as if the error were its own. A descriptor on which
 * nothing is written still gets the error. As it is read-only, a barrier's daily write just fails.
 */
static int open_for_errors(struct ks_disk *disk)
{
	char path[32];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", disk->fd);
	disk->barrier = open(path, O_RDONLY | O_CLOEXEC);
	return disk->barrier < 0 ? cannot(disk, "open") : KB_OK;
}

int ks_disk_open(struct ks_disk *disk, const struct ks_plan *plan, int dir)
{
	struct statfs fs;
	int ret;

	if (!plan->temporary && !fstatfs(dir, &fs) &&
	    (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC))
		kb_warn_hint("to keep them, choose a directory on a disk with --data",
			     "%s is in memory, so a reboot loses all records", plan->data);
	*disk = (struct ks_disk){ .plan = plan, .dir = dir, .barrier = -1, .room = -1 };
	disk->fd = openat(dir, "disk", O_RDWR | O_CLOEXEC);
	if (disk->fd < 0 && errno != ENOENT)
		return cannot(disk, "open");
	ret = disk->fd < 0 ? create(disk) : check(disk);
	/* ZFS locks only the range that it frees, but a search for holes can wait for a commit. */
	disk->punches_at_once = !fstatfs(disk->fd, &fs) && fs.f_type == ZFS_SUPER_MAGIC;
	if (ret == KB_OK)
		ks_control_set("room", "%" PRId64, ks_disk_room(disk));
	if (ret != KB_OK || plan->temporary)
		return ret;
	if (ks_barrier_is_needed(disk->fd))
		open_barrier(disk);
	else if (!can_write_directly(disk->fd))
		return open_for_errors(disk);
	else if (plan->machine == KS_USER_MODE)
		open_direct(disk);
	return KB_OK;
}

static bool write_nodes(const struct ks_plan *plan)
{
	char *path = kb_asprintf("%s/nodes", plan->data);
	FILE *file = kt_replace_begin(path, 0644);

	errno = kt_replace_end(file, path, file && fprintf(file, "%d\n", plan->nodes) > 0,
			       KT_SYNC_ALL);
	free(path);
	return !errno;
}

int ks_disk_commit(struct ks_disk *disk)
{
	if (disk->plan->temporary)
		return KB_OK;
	if (disk->is_new && (fsync(disk->fd) || !write_nodes(disk->plan) ||
			     (disk->barrier >= 0 && fdatasync(disk->barrier)) ||
			     renameat(disk->dir, "disk.new", disk->dir, "disk")))
		return cannot(disk, "create");
	disk->is_new = false;
	/* An earlier start may have been killed between the renaming and this. */
	return fsync(disk->dir) ? cannot(disk, "sync") : KB_OK;
}

int ks_disk_watch(struct ks_disk *disk)
{
	struct ks_frame frame = { KS_ROOM };
	int64_t room = ks_disk_room(disk);
	struct stat st;

	if (!disk->plan->temporary && !fstat(disk->fd, &st) && S_ISREG(st.st_mode) &&
	    (!st.st_nlink || st.st_size < disk->size))
		return kb_fail(ESTALE, NULL, "%s/disk has been %s, so the broker stops",
			       disk->plan->data, st.st_nlink ? "cut short" : "deleted or replaced");
	if (room == disk->room)
		return KB_OK;
	if (!room)
		kb_warn("the host's disk is nearly full: writes fail until you free space in %s",
			disk->plan->data);
	else if (!disk->room)
		kb_remark("the host's disk has free space again");
	disk->room = room;
	ks_word(&frame, "%" PRId64, room);
	ks_control_queue(&frame);
	return KB_OK;
}

void ks_disk_close(struct ks_disk *disk)
{
	if (disk->is_new)
		discard_new(disk);
}
