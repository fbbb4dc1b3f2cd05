// SPDX-License-Identifier: GPL-2.0-or-later
/* The thread that writes the daemon's log lines; see output.h. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "output.h"

/* A line is usually in the file before the daemon acts, so it survives a crash. */
#define LINE_MS		50
#define FLUSH_MS	5000

static bool started;
static uv_mutex_t lock;
static uv_cond_t changed;
/* Lines that do not fit are dropped. */
static char pending[65536];
static size_t len;

static void write_pending(void *arg)
{
	ssize_t written;
	size_t done;

	(void)arg;
	uv_mutex_lock(&lock);
	for (;;) {
		while (!len)
			uv_cond_wait(&changed, &lock);
		done = len;
		uv_mutex_unlock(&lock);
		written = write(STDERR_FILENO, pending, done);
		uv_mutex_lock(&lock);
		if (written > 0)
			done = written;
		len -= done;
		memmove(pending, pending + done, len);
		uv_cond_broadcast(&changed);
	}
}

void kbd_output_start(void)
{
	uv_thread_t thread;

	started = !uv_mutex_init(&lock) && !uv_cond_init(&changed) &&
		  !uv_thread_create(&thread, write_pending, NULL);
}

/* The caller holds the lock. */
static void await_written(unsigned int ms)
{
	while (len && !uv_cond_timedwait(&changed, &lock, ms * 1000000ULL))
		;
}

void kbd_output_line(const char *stamp, const char *line)
{
	size_t size;

	if (!started) {
		fprintf(stderr, "%s %s\n", stamp, line);
		return;
	}
	uv_mutex_lock(&lock);
	size = snprintf(pending + len, sizeof(pending) - len, "%s %s\n", stamp, line);
	if (size < sizeof(pending) - len)
		len += size;
	/* If earlier lines are still there, the disk is not worth waiting for. */
	if (len == size) {
		uv_cond_broadcast(&changed);
		await_written(LINE_MS);
	}
	uv_mutex_unlock(&lock);
}

void kbd_output_flush(void)
{
	if (!started)
		return;
	uv_mutex_lock(&lock);
	await_written(FLUSH_MS);
	uv_mutex_unlock(&lock);
}
