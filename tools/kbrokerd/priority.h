/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A broker is fenced when its daemon's heartbeat is half a second late. So the daemon takes priority over the machine's
 * other work for CPU, memory and disk I/O.
 */
#ifndef _KBROKERD_PRIORITY_H
#define _KBROKERD_PRIORITY_H

/**
 * kbd_priority_raise() - take as much priority as is permitted
 *
 * Call it before the process has threads or drops its capabilities.
 *
 * Return: a warning that lists the settings that were not permitted, or NULL.
 */
const char *kbd_priority_raise(void);

#endif /* _KBROKERD_PRIORITY_H */
