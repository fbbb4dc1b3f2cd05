// SPDX-License-Identifier: GPL-2.0-or-later
/* The time until the controller raises the level by itself; see level_wait.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "daemon.h"
#include "files.h"
#include "kbrokerd/state/state.h"
#include "level_wait.h"
#include "marker.h"

#define COUNT_MS	1000
/* A restart loses at most this much of the time. */
#define STORE_MS	30000
/* A file that was not written for this long may be from before a rollback. */
#define STALE_S		(24 * 3600)

/**
 * struct kbd_level_wait - how long this node has supported a level that its cluster lacks
 * @daemon: the daemon that owns this state
 * @path: the file KBD_LEVEL_AGE, which has KBD_LEVEL and @stored_ms
 * @age_ms: that time, up to KBD_LEVEL_WAIT_MS
 * @counted_ms: when @age_ms was last updated
 * @stored_ms: the @age_ms of the last write
 * @written_ms: when that write began
 * @work: libuv's request for that write, which must not stop the loop if the disk hangs
 * @err: its errno, or 0
 * @busy: it is running
 * @removed: the cluster has the level, and the files are gone
 */
struct kbd_level_wait {
	struct kbd_daemon *daemon;
	char path[PATH_MAX];
	u32 age_ms;
	u64 counted_ms;
	u32 stored_ms;
	u64 written_ms;
	uv_work_t work;
	int err;
	bool busy;
	bool removed;
};

/* A file that is missing, damaged, stale or about another level only makes the wait longer. */
static u32 read_age(const char *path)
{
	FILE *file = fopen(path, "re");
	unsigned int level, age_ms;
	struct stat st;
	bool is_valid;

	if (!file)
		return 0;
	is_valid = fscanf(file, "%9u %10u", &level, &age_ms) == 2 && level == KBD_LEVEL &&
		   age_ms <= KBD_LEVEL_WAIT_MS && !fstat(fileno(file), &st) &&
		   llabs(time(NULL) - st.st_mtime) < STALE_S;
	fclose(file);
	return is_valid ? age_ms : 0;
}

/* The line has a fixed length and is written in place, which also works on a full disk. */
static void write_age(uv_work_t *work)
{
	struct kbd_level_wait *wait = work->data;
	int file = open(wait->path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	wait->err = file < 0 || dprintf(file, "%d %010u\n", KBD_LEVEL, wait->stored_ms) < 0 ?
		    errno : 0;
	if (file >= 0)
		close(file);
}

static void age_written(uv_work_t *work, int status)
{
	struct kbd_level_wait *wait = work->data;

	(void)status;
	wait->busy = false;
	if (wait->err)
		kbd_log_rarely("cannot write %s: %s", wait->path, strerror(wait->err));
}

static void store_age(struct kbd_level_wait *wait)
{
	if (wait->busy)
		return;
	wait->stored_ms = wait->age_ms;
	wait->written_ms = wait->counted_ms;
	wait->busy = true;
	if (uv_queue_work(&wait->daemon->loop, &wait->work, write_age, age_written))
		abort();
}

static void add_time(struct kbd_level_wait *wait, u64 passed_ms)
{
	wait->age_ms = MIN(wait->age_ms + passed_ms, KBD_LEVEL_WAIT_MS);
	if (wait->counted_ms - wait->written_ms >= STORE_MS)
		store_age(wait);
}

void kbd_level_wait_restart(struct kbd_level_wait *wait)
{
	wait->age_ms = 0;
	if (wait->stored_ms >= STORE_MS && !wait->removed)
		store_age(wait);
}

void kbd_level_wait_tick(struct kbd_level_wait *wait)
{
	struct kbd_daemon *daemon = wait->daemon;
	u64 passed_ms = uv_now(&daemon->loop) - wait->counted_ms;

	if (passed_ms < COUNT_MS)
		return;
	wait->counted_ms += passed_ms;
	if (kbd_level_can_rise(daemon)) {
		if (kbd_level_supported(daemon) == KBD_LEVEL)
			add_time(wait, passed_ms);
	} else if (kbd_daemon_is_usable(daemon) && !wait->removed && !wait->busy) {
		unlink(wait->path);
		kbd_marker_clear(daemon->conf.dir, KBD_LEVEL_PINNED);
		wait->removed = true;
	}
}

/* A raise cannot be undone, so a directory that is unreadable, empty or gone counts as pinned. */
static bool is_pinned(const char *dir)
{
	return kbd_marker_is_set(dir, KBD_LEVEL_PINNED) || errno != ENOENT ||
	       !kbd_marker_is_set(dir, "daemon.conf");
}

u32 kbd_level_wait_left(const struct kbd_level_wait *wait)
{
	if (is_pinned(wait->daemon->conf.dir))
		return KBD_LEVEL_WAIT_PINNED;
	return KBD_LEVEL_WAIT_MS - wait->age_ms;
}

struct kbd_level_wait *kbd_level_wait_new(struct kbd_daemon *daemon)
{
	struct kbd_level_wait *wait = calloc(1, sizeof(*wait));

	if (!wait)
		abort();
	wait->daemon = daemon;
	snprintf(wait->path, sizeof(wait->path), "%s/" KBD_LEVEL_AGE, daemon->conf.dir);
	wait->age_ms = read_age(wait->path);
	wait->stored_ms = wait->age_ms;
	wait->counted_ms = uv_now(&daemon->loop);
	wait->written_ms = wait->counted_ms;
	wait->work.data = wait;
	return wait;
}
