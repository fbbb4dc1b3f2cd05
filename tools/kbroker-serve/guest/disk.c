// SPDX-License-Identifier: GPL-2.0-or-later
/* The file system on the disk. */
#include <err.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "guest.h"

#define DEVICE_NAME	(machine == KS_USER_MODE ? "ubdb" : "vdb")
#define DEVICE		TEXT("/dev/%s", DEVICE_NAME)
#define RESERVED	TEXT("/sys/fs/ext4/%s/reserved_clusters", DEVICE_NAME)
#define LOW_SPACE	"/sys/module/ubd/parameters/low_space"
/* The headers have this from Linux 6.4 on. */
#define EXT4_RESIZE	_IOW('f', 16, uint64_t)
/* e2fsck ends with less if the file system is in order afterwards. */
#define FSCK_FAILED	4
/* ext4 keeps up to half of this for itself. */
#define NEARLY_FULL	(32 << 20)

/* The last room that the host has reported, or -1 */
static int64_t host_room = -1;

static int disk_ioctl(unsigned long request, void *arg)
{
	int fd = open(DISK, O_RDONLY | O_CLOEXEC), ret = ioctl(fd, request, arg);

	close(fd);
	return ret;
}

/* After it has fetched the superblock from a backup, e2fsck may need another run. */
static void repair(void)
{
	for (int i = 0; i < 2; i++) {
		int status = run(ARGV("e2fsck", "-fy", DEVICE));

		if (status < FSCK_FAILED)
			return;
		if (status == 128 + SIGKILL)
			errx(1, "the repair needs more memory; give a larger --memory");
	}
	errx(1, "the disk cannot be repaired; restore a backup into a new directory");
}

/*
 * The module writes its logs back in small steps. Linux would write all dirty pages in one burst,
 * so its limits lie above the module's, and a page expires only after the module's checkpoint.
 */
static void tune_cache(void)
{
	write_text("/proc/sys/vm/dirty_ratio", "50");
	write_text("/proc/sys/vm/dirty_background_ratio", "25");
	write_text("/proc/sys/vm/dirty_expire_centisecs", "9000");
	/* The host reads ahead, too. With more, many lagging partitions would evict each other. */
	write_text(TEXT("/sys/block/%s/queue/read_ahead_kb", DEVICE_NAME), "256");
}

void disk_mount(void)
{
	uint64_t blocks = atoll(setting("grow") ?: "0");

	tune_cache();
	/* The host's files must not change what a disk looks like. */
	setenv("MKE2FS_CONFIG", KS_PREFIX "/mke2fs.conf", 1);
	if (setting("format"))
		must_run_silently(ARGV("mke2fs", "-qF", "-t", "ext4", "-T", "default", "-m", "0",
				       "-E", "lazy_journal_init=1,nodiscard", DEVICE));
	else if (setting("fsck"))
		repair();
	unsetenv("MKE2FS_CONFIG");
	make_dirs(DISK);
	if (mount(DEVICE, DISK, "ext4", MS_NOATIME, "discard,errors=panic"))
		errx(1, "the disk is corrupt (%m); keep a copy of it, then start with --fsck");
	if (!blocks || !disk_ioctl(EXT4_RESIZE, &blocks))
		return;
	/* Growth that nobody has asked for must not keep the broker from starting. */
	if (!setting("disk-follows"))
		err(1, "cannot grow the disk");
	warn("warning: cannot grow the disk to the size of its volume");
}

static bool exists(const char *path)
{
	return !access(path, F_OK);
}

/* A broker must not start as if the records that it cannot find had never been there. */
void disk_check_contents(void)
{
	bool is_cluster = exists(DISK "/node2") ||
			  (exists(DISK "/daemon1") && !setting("cluster-host"));
	bool has_logs = exists(DISK "/node1/meta.properties");
	glob_t found;

	if (!glob(DISK "/lost+found/*", 0, NULL, &found))
		errx(1, "a repair has left files in %s/lost+found, which may have records\n  %s",
		     DISK, "start with --no-broker, and move them back or away with 'exec'");
	single_check_disk();
	if (hosts_check_disk())
		return;
	if (exists(UNUSED_MARK) && !is_cluster && !has_logs) {
		make_dirs(DISK "/node1");
		return;
	}
	if (!is_cluster && !has_logs)
		errx(1, "the disk has lost the broker's logs, or their meta.properties\n  %s",
		     "restore a backup into a new directory; to inspect the disk, use --no-broker");
	if ((is_cluster ? nodes == 1 : nodes > 1) || exists(TEXT(DISK "/member%d", nodes + 1)))
		errx(1, "the file 'nodes' says %d, but the disk has %s", nodes,
		     is_cluster ? "more nodes" : "a single broker");
}

/* The launcher warns if it is the host that lacks the space. */
void disk_warn_if_full(void)
{
	static bool has_warned;
	struct statvfs fs;
	int64_t left;

	if (statvfs(DISK, &fs))
		return;
	left = ((int64_t)fs.f_bfree - atoll(setting("root-blocks") ?: "0")) * (int64_t)fs.f_bsize;
	if (left < NEARLY_FULL && !has_warned)
		warnx("warning: the disk is nearly full; %s",
		      setting("disk-follows") ? "enlarge its volume, and start again" :
						"start with a larger --disk-size");
	has_warned = left < (has_warned ? 2 : 1) * NEARLY_FULL;
}

/* Explains a first start that waits. A new disk is empty, so the host lacks the space. */
void disk_report_shortage(void)
{
	struct statvfs fs;

	if (!statvfs(DISK, &fs) && fs.f_bavail * fs.f_frsize < NEARLY_FULL)
		warnx("this node's disk has only %" PRIu64 " MiB free; %s",
		      (uint64_t)fs.f_bavail * fs.f_frsize >> 20,
		      "free some space on the file system of its data directory");
}

/* Appends the used bytes to @frame, and then their sum with those that can still be written. */
void disk_describe(struct ks_frame *frame)
{
	uint64_t room = host_room < 0 ? atoll(setting("room") ?: "0") : host_room, used;
	struct statvfs fs;

	if (statvfs(DISK, &fs))
		err(1, "cannot get the disk's size");
	used = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize;
	ks_word(frame, "%" PRIu64, used);
	ks_word(frame, "%" PRIu64, used + MIN((uint64_t)fs.f_bavail * fs.f_frsize, room));
}

/* Gives the host the space that was freed shortly before a stop or a crash. */
void disk_trim(void)
{
	disk_ioctl(FITRIM, &(struct fstrim_range){ .len = UINT64_MAX, .minlen = 1 << 20 });
}

/*
 * Makes the file system as full as the host's, by reserving all its space beyond @room bytes. The
 * broker then refuses writers in time, and still serves readers and deletes records.
 */
void disk_limit(int64_t room)
{
	static int64_t usual = -1;
	int64_t for_root = atoll(setting("root-blocks") ?: "0"), beyond;
	struct statvfs fs;
	char line[32];

	host_room = room;
	if (machine == KS_USER_MODE)
		write_text(LOW_SPACE, room < KS_HOST_LOW ? "1" : "0");
	if (statvfs(DISK, &fs) || !*read_line(RESERVED, line, sizeof(line)))
		return;
	if (usual < 0)
		usual = atoll(line);
	beyond = (int64_t)fs.f_bfree - for_root - room / (int64_t)fs.f_bsize;
	write_text(RESERVED, TEXT("%" PRId64, MAX(usual, beyond)));
}

void disk_unmount(void)
{
	sync();
	if (mount(NULL, DISK, NULL, MS_REMOUNT | MS_RDONLY, NULL))
		err(1, "cannot unmount the disk");
}
