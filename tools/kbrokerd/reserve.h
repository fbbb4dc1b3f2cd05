/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file in the daemon's directory that holds some space for its next start. Without a daemon nobody can delete the
 * topic that has filled the disk.
 */
#ifndef _KBROKERD_RESERVE_H
#define _KBROKERD_RESERVE_H

#include <stdbool.h>

/** kbd_reserve_release() - give the space back, before the start writes anything to @dir */
void kbd_reserve_release(const char *dir);
/** kbd_reserve_take() - take the space for a start, and for a @segment of the log, as far as the disk has room */
void kbd_reserve_take(const char *dir, bool segment);

#endif /* _KBROKERD_RESERVE_H */
