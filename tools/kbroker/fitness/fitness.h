/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether a file system keeps synced records through a power cut. Its type and its disks can rule that out.
 * Otherwise the answer depends on whether syncs flush the disks' caches, which is measured: options, defaults in a
 * superblock and layers of block devices can each drop flushes. "kbroker selftest" measures the module's syncs, and
 * "broker start" its own.
 */
#ifndef KBROKER_TOOL_FITNESS_H
#define KBROKER_TOOL_FITNESS_H

#include "kbroker.h"

#define KB_FIT_DISKS_MAX	128

/* The verdict on a file system, from worst to best. Checks only ever lower it. */
enum kb_fit { KB_UNFIT, KB_FIT_UNKNOWN, KB_FIT };

/**
 * struct kb_fit_disk - a disk with a volatile cache
 * @name: as in /sys/block
 * @volume: index of the volume that it belongs to
 * @blind: why it may not count its writes and flushes, or NULL
 * @fua: it takes writes that bypass its cache, which no counter shows
 * @flushes: its count of flushes at the last look
 * @sectors: its count of written sectors at the last look
 * @flushed: number of test rounds (a write and a sync) in which the disk was flushed
 * @skipped: rounds in which it was written to, but not flushed
 * @noisy: number of idle pauses between rounds in which the disk was flushed anyway
 */
struct kb_fit_disk {
	char name[32];
	size_t volume;
	const char *blind;
	bool fua;
	uint64_t flushes;
	uint64_t sectors;
	unsigned int flushed;
	unsigned int skipped;
	unsigned int noisy;
};

/**
 * struct kb_fit_volume - the disks below one device of a file system, or below all devices of a btrfs
 * @name: name of that device
 * @records: the volume stores the records, so every sync must flush it; an overwrite need not flush a journal device
 * @opaque: a flush may end in one of its disks without being counted
 * @missed: test rounds (a write and a sync) in which the volume was written to, but none of its disks was flushed
 */
struct kb_fit_volume {
	char name[32];
	bool records;
	bool opaque;
	unsigned int missed;
};

/**
 * struct kb_fitness - the judgement of a file system; it can be shared with a forked process
 * @type: the file system's type
 * @fit: the verdict so far
 * @remark: the reason for the verdict, as a sentence without its subject "it"
 * @remedy: advice if the file system is unfit
 * @advice: a safer mount option, which does not affect the verdict; or NULL
 * @nobarrier: a mount option says that it does not flush
 * @rounds: syncs that were measured
 * @overwrites: how many of these syncs were KB_FIT_OVERWRITE
 * @disks: the disks with a volatile cache
 * @disk_count: number of @disks; without any there is nothing to measure
 * @volumes: the volumes that the disks belong to
 * @volume_count: number of @volumes
 */
struct kb_fitness {
	char type[32];
	enum kb_fit fit;
	char remark[256];
	const char *remedy;
	const char *advice;
	bool nobarrier;
	unsigned int rounds;
	unsigned int overwrites;
	struct kb_fit_disk disks[KB_FIT_DISKS_MAX];
	size_t disk_count;
	struct kb_fit_volume volumes[KB_FIT_DISKS_MAX];
	size_t volume_count;
};

/* The I/O that the measurement has done since it last read the disks' flush counters */
enum kb_fit_span {
	KB_FIT_IGNORE,
	KB_FIT_ROUND,	/* something was written and synced */
	KB_FIT_OVERWRITE, /* existing blocks were overwritten and synced, which needs only the records' volume */
	KB_FIT_PAUSE,	/* nothing was written, for as long as a round takes */
};

static inline bool kb_fit_needs_rounds(const struct kb_fitness *fs)
{
	return fs->fit != KB_UNFIT && fs->disk_count;
}

/* file_system.c */
void kb_fit_lower(struct kb_fitness *fs, enum kb_fit fit, const char *fmt, ...) kb_printf(3, 4);
void kb_fit_examine(struct kb_fitness *fs, const char *dir);

/* flushes.c */
bool kb_fit_read(const char *dir, const char *name, char *text, size_t size);
void kb_fit_count(struct kb_fitness *fs, enum kb_fit_span span);
void kb_fit_conclude(struct kb_fitness *fs);

/* warn.c */
void kb_fit_warn(const char *dir, bool started);

#endif /* KBROKER_TOOL_FITNESS_H */
