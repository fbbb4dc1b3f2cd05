// SPDX-License-Identifier: GPL-2.0-or-later
/* The disk's file under QEMU; see disk_io.h. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <unistd.h>

#include "disk_io.h"
#include "kbroker.h"

#define ROOM_RETRY_US	200000
#define PUNCH_BYTES	(1 << 20)
#define PAUSE_MAX_US	50000
/* Discards stop making pauses when nothing has been written for this long. */
#define IDLE_MS		1000
#define DAY_MS		86400000

/* The host reports a failed write-back only once, so writes and flushes take turns. */
static pthread_mutex_t writing = PTHREAD_MUTEX_INITIALIZER;
static atomic_llong written_ms;
static atomic_bool discards_ended;

/* ---- failures; the caller holds the lock ---- */

/* console.c reads these lines. One write keeps them whole among the kernel's messages. */
static void say(const char *event, int err)
{
	char line[64];

	ks_write_all(STDERR_FILENO, line,
		     snprintf(line, sizeof(line), "\nubd host: %s %d\n", event, err));
}

/* The host may have dropped data but kept its pages, which the next start must not find. */
static void fail(const struct ks_disk *disk, int err)
{
	if (!disk->plan->temporary) {
		fdatasync(disk->fd);
		posix_fadvise(disk->fd, 0, 0, POSIX_FADV_DONTNEED);
	}
	say("failed", err);
	_exit(1);
}

static void wait_for_room(const struct ks_disk *disk, int err, bool *waits)
{
	if (err == EINTR)
		return;
	if (err != ENOSPC && err != EDQUOT)
		fail(disk, err);
	if (!*waits)
		say("full", err);
	*waits = true;
	usleep(ROOM_RETRY_US);
}

static void end_write(bool has_waited)
{
	if (has_waited)
		say("room", 0);
	written_ms = kb_mono_ms();
}

/* ---- reads and writes ---- */

int ks_io_read(const struct ks_disk *disk, char *data, int64_t offset, size_t len)
{
	ssize_t n;

	for (size_t done = 0; done < len; done += n) {
		n = TEMP_FAILURE_RETRY(pread(disk->fd, data + done, len - done, offset + done));
		if (n <= 0)
			return -EIO;
	}
	return 0;
}

void ks_io_write(const struct ks_disk *disk, const char *data, int64_t offset, size_t len)
{
	bool waits = false;

	pthread_mutex_lock(&writing);
	for (size_t done = 0; done < len;) {
		ssize_t n = pwrite(disk->fd, data + done, len - done, offset + done);

		if (n > 0)
			done += n;
		else
			wait_for_room(disk, n ? errno : EIO, &waits);
	}
	end_write(waits);
	pthread_mutex_unlock(&writing);
}

static void sync_file(const struct ks_disk *disk, int fd)
{
	if (TEMP_FAILURE_RETRY(fdatasync(fd)))
		fail(disk, errno);
}

/* The file changes once a day, because the number of its last transaction would wrap around. */
static void sync_barrier(const struct ks_disk *disk)
{
	static int64_t changed_ms;

	changed_ms = changed_ms ?: kb_mono_ms();
	if (kb_mono_ms() - changed_ms > DAY_MS && write(disk->barrier, "", 1) == 1) {
		changed_ms = kb_mono_ms();
		sync_file(disk, disk->barrier);
	}
	sync_file(disk, disk->barrier);
}

void ks_io_flush(const struct ks_disk *disk)
{
	pthread_mutex_lock(&writing);
	sync_file(disk, disk->fd);
	if (disk->barrier >= 0)
		sync_barrier(disk);
	pthread_mutex_unlock(&writing);
}

/* ---- holes ---- */

static int punch(const struct ks_disk *disk, int64_t offset, size_t len)
{
	if (!fallocate(disk->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, len))
		return 0;
	return errno == ENOSYS || errno == EINVAL ? EOPNOTSUPP : errno;
}

int ks_io_zero(const struct ks_disk *disk, int64_t offset, size_t len)
{
	bool waits = false;
	int err;

	pthread_mutex_lock(&writing);
	while ((err = punch(disk, offset, len)) && err != EOPNOTSUPP)
		wait_for_room(disk, err, &waits);
	end_write(waits);
	pthread_mutex_unlock(&writing);
	return -err;
}

/* Existing holes do not count for a piece's size, so the trim of an empty disk takes few calls. */
static int64_t end_of_piece(const struct ks_disk *disk, int64_t offset, int64_t end)
{
	int64_t data;

	if (disk->punches_at_once || end - offset <= PUNCH_BYTES)
		return end;
	data = lseek(disk->fd, offset, SEEK_DATA);
	if (data < 0)
		data = errno == ENXIO ? end : offset;
	return MIN(data + PUNCH_BYTES - data % PUNCH_BYTES, end);
}

/* The host locks the whole file against writes while it punches a hole. */
static void yield_to_writers(const struct ks_disk *disk, int64_t began_ns)
{
	int64_t pause_us = 2 * (kb_mono_ns() - began_ns) / 1000;

	if (kb_mono_ms() - written_ms < IDLE_MS && ks_disk_room(disk) >= KS_HOST_LOW)
		usleep(MIN(pause_us, PAUSE_MAX_US));
}

void ks_io_end_discards(void)
{
	discards_ended = true;
}

/* This works without the lock, so that writes and flushes go on between its steps. */
int ks_io_discard(const struct ks_disk *disk, int64_t offset, size_t len)
{
	for (int64_t end = offset + len, next; offset < end; offset = next) {
		int64_t began_ns = kb_mono_ns();
		int err;

		/* On a full host, the last writes may be waiting for this space. */
		if (discards_ended && ks_disk_room(disk) >= KS_HOST_LOW)
			break;
		next = end_of_piece(disk, offset, end);
		err = punch(disk, offset, next - offset);
		if (err == EOPNOTSUPP)
			return -err;
		/* The trim of the next start frees a piece that is left here. */
		if (err && err != ENOSPC && err != EDQUOT && err != EINTR) {
			pthread_mutex_lock(&writing);
			fail(disk, err);
		}
		yield_to_writers(disk, began_ns);
	}
	return 0;
}
