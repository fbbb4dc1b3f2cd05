// SPDX-License-Identifier: GPL-2.0-or-later
/* Writing a plain file; see disk.h. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "bench/disk.h"
#include "kbroker.h"

#define CHUNK		(1 << 20)
#define DIRECT_WRITERS	4
#define SYNC_BYTES	4096

const char *const kb_disk_ways[KB_DISK_WAYS] = { "buffered", "write-back", "direct", "sync" };

/**
 * struct writing - a run
 * @way: how it writes
 * @bytes: the most that it writes, in whole chunks
 * @fd: the file
 * @path: its name, or NULL if it has none
 * @chunk: random bytes, which no disk can compress
 * @end: no write begins after this time, but for the first
 * @next: the position of the next write
 * @written: bytes that were written
 * @error: an errno, or 0
 */
struct writing {
	enum kb_disk_way way;
	int64_t bytes;
	int fd;
	char *path;
	uint32_t *chunk;
	int64_t end;
	atomic_int_fast64_t next;
	atomic_int_fast64_t written;
	atomic_int error;
};

/* Others need room, too, so this is half of what is free. */
int64_t kb_disk_spare(const char *dir)
{
	struct statfs fs;

	if (statfs(dir, &fs))
		return -errno;
	return fs.f_blocks ? (int64_t)fs.f_bavail * fs.f_frsize / 2 : -ENOTBLK;
}

/* A file without a name cannot be left behind, but other file systems may not sync it. */
static void open_file(struct writing *w, const char *dir)
{
	struct statfs fs;

	if (!statfs(dir, &fs) && (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC)) {
		w->fd = open(dir, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
	} else {
		w->path = kb_asprintf("%s/.kbroker-bench-XXXXXX", dir);
		w->fd = mkostemp(w->path, O_CLOEXEC);
	}
	if (w->fd < 0)
		w->error = errno;
}

static bool goes_on(struct writing *w)
{
	return !w->error && !kb_interrupted() && (!w->written || kb_mono_ns() < w->end);
}

static void write_at(struct writing *w, int64_t at, size_t len)
{
	ssize_t done = pwrite(w->fd, w->chunk, len, at);

	if (done != (ssize_t)len)
		w->error = done < 0 ? errno : ENOSPC;
}

static void sync_file(struct writing *w)
{
	if (!w->error && !kb_interrupted() && fdatasync(w->fd))
		w->error = errno;
}

static void *write_chunks(void *arg)
{
	struct writing *w = arg;
	int64_t at;

	while (goes_on(w) && (at = atomic_fetch_add(&w->next, CHUNK)) < w->bytes) {
		write_at(w, at, CHUNK);
		w->written += CHUNK;
		if (w->way == KB_DISK_WRITE_BACK)
			sync_file_range(w->fd, at, CHUNK, SYNC_FILE_RANGE_WRITE);
	}
	return NULL;
}

static void write_bulk(struct writing *w, int64_t ms, struct kb_run *run)
{
	pthread_t threads[DIRECT_WRITERS - 1];
	size_t count = 0;

	*run = (struct kb_run){ 0 };
	if (w->way == KB_DISK_DIRECT && fcntl(w->fd, F_SETFL, O_DIRECT))
		return;
	/* Direct writes that extend a file would take turns. */
	if (w->way == KB_DISK_DIRECT && fallocate(w->fd, 0, 0, w->bytes) && errno != EOPNOTSUPP)
		w->error = errno;
	/* Earlier work of the file system is not part of the time. */
	sync_file(w);
	w->end = kb_run_begin(run) + ms * KB_NS_PER_MS;
	while (w->way == KB_DISK_DIRECT && count < ARRAY_SIZE(threads) &&
	       !pthread_create(&threads[count], NULL, write_chunks, w))
		count++;
	write_chunks(w);
	while (count--)
		pthread_join(threads[count], NULL);
	sync_file(w);
	kb_run_end(run);
	run->records = (uint64_t)w->written / KB_DISK_RECORD_BYTES;
}

/* An overwrite changes no metadata, so its sync is the cheapest. */
static void write_synced(struct writing *w, int64_t ms, struct kb_run *run)
{
	int64_t began, at;

	/* One large write could give the file large folios, which are written back whole. */
	for (at = 0; at < CHUNK; at += SYNC_BYTES)
		write_at(w, at, SYNC_BYTES);
	sync_file(w);
	w->end = kb_run_begin(run) + ms * KB_NS_PER_MS;
	for (; goes_on(w) && w->written < w->bytes; w->written += SYNC_BYTES) {
		began = kb_mono_ns();
		write_at(w, w->written % CHUNK, SYNC_BYTES);
		sync_file(w);
		kb_histogram_count(&run->latency, (uint64_t)(kb_mono_ns() - began), 1);
	}
	kb_run_end(run);
	run->records = run->latency.count;
}

int kb_disk_run(const char *dir, enum kb_disk_way way, int64_t ms, int64_t bytes,
		struct kb_run *run)
{
	int64_t spare = kb_disk_spare(dir);
	struct writing w = { way, MIN(MAX(bytes, CHUNK), spare) / CHUNK * CHUNK };
	size_t i;

	if (spare < CHUNK)
		w.error = spare < 0 ? (int)-spare : ENOSPC;
	else
		open_file(&w, dir);
	if (!w.error) {
		w.chunk = aligned_alloc(CHUNK, CHUNK);
		if (!w.chunk)
			abort();
		for (i = 0; i < CHUNK / sizeof(*w.chunk); i++)
			w.chunk[i] = (uint32_t)mrand48();
		(way == KB_DISK_SYNC ? write_synced : write_bulk)(&w, ms, run);
		if (w.path && unlink(w.path))
			w.error = errno;
		close(w.fd);
	}
	free(w.chunk);
	free(w.path);
	if (w.error)
		return kb_fail(w.error, NULL, "cannot write a file in %s: %s", dir,
			       w.error == ENOTBLK ? "it is not on a disk" : strerror(w.error));
	return kb_interrupted() ? KB_REFUSED : KB_OK;
}
