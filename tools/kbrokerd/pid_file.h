/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The locked file with the daemon's process id, by which the kbroker command finds and stops it. */
#ifndef _KBROKERD_PID_FILE_H
#define _KBROKERD_PID_FILE_H

/** kbd_pid_file_take() - lock @dir, which is the working directory; 0 or the exit status */
int kbd_pid_file_take(const char *dir);
/** kbd_pid_file_keep() - write the file again if it was removed, replaced or changed */
void kbd_pid_file_keep(const char *dir);

#endif /* _KBROKERD_PID_FILE_H */
