/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the promise log's file (promise_log.h), the only file that the daemon writes outside its own directory. The
 * sandbox cannot allow that path, because the broker's log directory may be mounted or replaced at any time. So a
 * helper process opens this one file for the daemon, and touches no other.
 */
#ifndef _KBROKERD_RAFT_OPENER_H
#define _KBROKERD_RAFT_OPENER_H

#include <stdbool.h>
#include <stddef.h>

/* Name of the promise log's file in the broker's log directory */
#define KBD_PROMISE_LOG_FILE	".kbrokerd"
/* The promises take this many bytes of it. Generations follow (generation_files.h). */
#define KBD_PROMISE_LOG_SIZE	1024
/* The most bytes that kbd_opener_write() takes */
#define KBD_OPENER_WRITE_MAX	(36 * 1024)

/**
 * kbd_opener_add() - define the helper process, which kt_helpers_start() starts
 * @dir: the directory of the broker's logs
 *
 * Return: 0 or a negative errno.
 */
int kbd_opener_add(const char *dir);

/**
 * kbd_opener_open() - open the file; any thread may call this
 * @dir: the file's directory; used only if kbd_opener_add() was not called
 * @create: open it for writing too, and create it if the directory is a broker's or a daemon's
 *
 * Return: a descriptor or a negative errno.
 */
int kbd_opener_open(const char *dir, bool create);

/**
 * kbd_opener_write() - let the helper write @len bytes at offset @at, and sync them
 *
 * A thread that writes to a frozen or hanging disk keeps its process from exiting. Use this for
 * writes that the daemon does not wait for when it stops. Any thread may call it.
 *
 * Return: 0 or a negative errno.
 */
int kbd_opener_write(const char *dir, unsigned int at, const void *data, size_t len);

/** kbd_opener_abandon() - make all calls that wait for the helper fail, before the daemon exits */
void kbd_opener_abandon(void);

#endif /* _KBROKERD_RAFT_OPENER_H */
