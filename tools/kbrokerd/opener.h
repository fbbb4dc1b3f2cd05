/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the keeper's file (keeper.h), the only one that the daemon writes outside its own directory. The
 * sandbox cannot allow that: the directory of the broker's logs may be mounted or replaced at any time. So
 * a second process opens this one file for the daemon, and does nothing else.
 */
#ifndef _KBROKERD_OPENER_H
#define _KBROKERD_OPENER_H

#include <stdbool.h>

/* The file, in the directory of the broker's logs */
#define KBD_KEEPER_FILE	".kbrokerd"

/**
 * kbd_opener_start() - start that process, which ends with this one
 * @dir: the directory of the broker's logs
 *
 * Return: 0 or a negative errno.
 */
int kbd_opener_start(const char *dir);

/**
 * kbd_opener_open() - open the file for reading and writing; any thread may call this
 * @dir: its directory, unless kbd_opener_start() has named it
 * @create: create it if the directory is a broker's or a daemon's
 *
 * Return: a descriptor or a negative errno.
 */
int kbd_opener_open(const char *dir, bool create);

#endif /* _KBROKERD_OPENER_H */
