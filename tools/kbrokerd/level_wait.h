/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The time for which an upgraded node can still be rolled back, before the controller raises the
 * cluster's level by itself (level.h).
 *
 * The previous release could not read this from the Raft log, so each node keeps it in its own
 * directory. It counts only the time in which the node runs this version. So neither a wrong clock
 * nor a rollback shortens the wait, and neither a restart nor a new controller begins it again.
 * A pin on any node does, and so does a day in which the node has not run this version.
 */
#ifndef _KBROKERD_LEVEL_WAIT_H
#define _KBROKERD_LEVEL_WAIT_H

#include <linux/types.h>

#define KBD_LEVEL_WAIT_MS	(7 * 24 * 3600 * 1000U)
/* The wait of a node on which the operator has pinned the level */
#define KBD_LEVEL_WAIT_PINNED	0xffffffffU

struct kbd_daemon;
struct kbd_level_wait;

/** kbd_level_wait_new() - read the stored time */
struct kbd_level_wait *kbd_level_wait_new(struct kbd_daemon *daemon);
/** kbd_level_wait_tick() - count and store the time, or remove the files after the raise */
void kbd_level_wait_tick(struct kbd_level_wait *wait);
/** kbd_level_wait_restart() - begin the wait again */
void kbd_level_wait_restart(struct kbd_level_wait *wait);
/** kbd_level_wait_left() - the milliseconds that this node still waits, or KBD_LEVEL_WAIT_PINNED */
u32 kbd_level_wait_left(const struct kbd_level_wait *wait);

#endif /* _KBROKERD_LEVEL_WAIT_H */
