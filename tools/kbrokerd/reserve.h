/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file in the daemon's directory that reserves disk space for the next start. The daemon must start on a full disk,
 * because deleting the topic that filled the disk needs the daemon.
 */
#ifndef _KBROKERD_RESERVE_H
#define _KBROKERD_RESERVE_H

#include <stdbool.h>

/** kbd_reserve_release() - free the reserved space; call this before the daemon writes anything to @dir */
void kbd_reserve_release(const char *dir);
/** kbd_reserve_take() - reserve space for a start and, if @segment, for a Raft log segment, as far as possible */
void kbd_reserve_take(const char *dir, bool segment);

#endif /* _KBROKERD_RESERVE_H */
