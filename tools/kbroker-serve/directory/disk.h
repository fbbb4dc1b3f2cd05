/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disk: a sparse file with an ext4.
 *
 * A first start works on "disk.new". Before the ports open, it writes the file "nodes", and renames
 * the disk. So an interrupted first start leaves nothing that counts, and "nodes" without either
 * disk means that the disk has been lost. A node of --cluster does this before it meets its peers.
 */
#ifndef KBROKER_SERVE_DISK_H
#define KBROKER_SERVE_DISK_H

#include "kbroker-serve/plan.h"

/* The journal of each node, and that of the file system, can write with FUA at the same time. */
#define KS_DIRECT_MAX (KS_NODES_MAX + 1)

/**
 * struct ks_disk - an open disk
 * @plan: the options
 * @dir: the data directory
 * @fd: the file, which is locked
 * @direct: the same file with O_DIRECT and O_DSYNC, for the kernel's writes with FUA
 * @direct_count: their number; without any, the disk offers no FUA
 * @barrier: is synced after each sync of the disk: a small file, the disk for reading, or -1
 * @size: its size
 * @punches_at_once: a discard is not divided into small steps
 * @is_new: it is "disk.new"
 * @room: the last KS_ROOM that the guest has got, or -1
 */
struct ks_disk {
	const struct ks_plan *plan;
	int dir;
	int fd;
	int direct[KS_DIRECT_MAX];
	size_t direct_count;
	int barrier;
	int64_t size;
	bool punches_at_once;
	bool is_new;
	int64_t room;
};

/** ks_disk_open() - create, or check and grow the disk, and queue what the guest must do to it */
int ks_disk_open(struct ks_disk *disk, const struct ks_plan *plan, int dir);
/** ks_disk_room() - return the bytes by which the file may grow, in whole MiB */
int64_t ks_disk_room(const struct ks_disk *disk);
/** ks_disk_commit() - end a first start */
int ks_disk_commit(struct ks_disk *disk);
/** ks_disk_watch() - tell the guest of the host's free space; fails if the file is gone or cut */
int ks_disk_watch(struct ks_disk *disk);
void ks_disk_close(struct ks_disk *disk);

#endif /* KBROKER_SERVE_DISK_H */
