/* SPDX-License-Identifier: GPL-2.0-only */
/* Interface of the character devices to the rest of the module. */
#ifndef _KBR_CHARDEV_CHARDEV_H
#define _KBR_CHARDEV_CHARDEV_H

/**
 * kbr_chardev_init() - register a major number for all nodes; sets kbr_devnode_devt
 *
 * Context: module init, before a broker can start. Return: 0 or -errno.
 */
int kbr_chardev_init(void);
/** kbr_chardev_exit() - unregister the major number; no node is open, since opens pin the module */
void kbr_chardev_exit(void);

#endif /* _KBR_CHARDEV_CHARDEV_H */
