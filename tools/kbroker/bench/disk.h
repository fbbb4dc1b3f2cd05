/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disk's floor: how fast a plain file is written and synced, without a broker. */
#ifndef KBROKER_TOOL_BENCH_DISK_H
#define KBROKER_TOOL_BENCH_DISK_H

#include "bench/meter.h"

/* A run counts a record for this many bytes, or for each write of KB_DISK_SYNC. */
#define KB_DISK_RECORD_BYTES 1024

/**
 * enum kb_disk_way - how the file is written; which is fastest depends on the machine
 * @KB_DISK_BUFFERED: into the page cache, with one sync at the end
 * @KB_DISK_WRITE_BACK: the same, but each write starts its write-back
 * @KB_DISK_DIRECT: with O_DIRECT into allocated space, with several writes under way
 * @KB_DISK_SYNC: not for the rate, but for the latency: each small overwrite is synced
 * @KB_DISK_WAYS: their number
 */
enum kb_disk_way {
	KB_DISK_BUFFERED,
	KB_DISK_WRITE_BACK,
	KB_DISK_DIRECT,
	KB_DISK_SYNC,
	KB_DISK_WAYS
};

extern const char *const kb_disk_ways[KB_DISK_WAYS];

/** kb_disk_spare() - the bytes that a benchmark may fill in @dir, or a negative errno */
int64_t kb_disk_spare(const char *dir);

/**
 * kb_disk_run() - write a new file in @dir for @ms or up to @bytes, sync it, and remove it
 * @run: result; it has no records if the file system does not offer @way
 *
 * Return: KB_OK; KB_REFUSED, which is reported unless a signal is the cause.
 */
int kb_disk_run(const char *dir, enum kb_disk_way way, int64_t ms, int64_t bytes,
		struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_DISK_H */
