/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the daemon's log lines in a thread, because their file may be on a disk that hangs. */
#ifndef _KBROKERD_OUTPUT_H
#define _KBROKERD_OUTPUT_H

/** kbd_output_start() - start the thread, inside the sandbox; earlier lines need none */
void kbd_output_start(void);
/** kbd_output_line() - write a line to the standard error; waits only for a moment; any thread */
void kbd_output_line(const char *stamp, const char *line);
/** kbd_output_flush() - wait some seconds at most until all lines are written */
void kbd_output_flush(void);

#endif /* _KBROKERD_OUTPUT_H */
