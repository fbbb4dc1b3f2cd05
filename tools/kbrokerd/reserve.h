/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file in the daemon's directory that holds some space for its next start. Without a daemon nobody can delete the
 * topic that has filled the disk.
 */
#ifndef _KBROKERD_RESERVE_H
#define _KBROKERD_RESERVE_H

/** kbd_reserve_release() - give the space back, before the start writes anything to @dir */
void kbd_reserve_release(const char *dir);
/** kbd_reserve_take() - take the space, unless the file has it already or the disk is too full */
void kbd_reserve_take(const char *dir);

#endif /* _KBROKERD_RESERVE_H */
