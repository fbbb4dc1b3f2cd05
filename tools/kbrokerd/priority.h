/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A broker is fenced when its daemon is half a second late. So the daemon comes before the machine's
 * other work: at the processor, in memory and at the disk.
 */
#ifndef _KBROKERD_PRIORITY_H
#define _KBROKERD_PRIORITY_H

/**
 * kbd_priority_raise() - take as much priority as is permitted
 *
 * Call it before the process has threads or drops its capabilities.
 *
 * Return: a sentence on what was not permitted, or NULL.
 */
const char *kbd_priority_raise(void);

#endif /* _KBROKERD_PRIORITY_H */
