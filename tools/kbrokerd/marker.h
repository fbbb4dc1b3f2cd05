/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files in the daemon's directory that mean something by their existence; files.h lists them. */
#ifndef _KBROKERD_MARKER_H
#define _KBROKERD_MARKER_H

#include <stdbool.h>

/**
 * kbd_marker_set() - create a marker durably, and log a failure
 * @text: its line, which protects it from clean-ups of empty files; left out on a full disk
 */
void kbd_marker_set(const char *dir, const char *name, const char *text);
void kbd_marker_clear(const char *dir, const char *name);
/** kbd_marker_is_set() - if it returns false, errno has the reason */
bool kbd_marker_is_set(const char *dir, const char *name);

#endif /* _KBROKERD_MARKER_H */
