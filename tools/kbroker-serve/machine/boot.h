/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The description of a boot, from which uml.c or qemu.c makes the kernel's process. */
#ifndef KBROKER_SERVE_BOOT_H
#define KBROKER_SERVE_BOOT_H

#include "boot_files.h"
#include "kbroker-serve/directory/disk.h"

/**
 * struct ks_boot - the parts of a boot that both machines need
 * @plan: the options
 * @files: the kernel and its root
 * @disk: the disk
 * @arguments: the words of the kernel's command line that do not depend on the machine
 * @card: the guest's end of the socket for Ethernet frames
 * @dialer: the user-mode kernel's end of the socket for dial.h, or -1
 * @console: the pipe for the kernel's messages
 * @lock: the lock of the data directory, which each process keeps open
 */
struct ks_boot {
	const struct ks_plan *plan;
	struct ks_boot_files files;
	const struct ks_disk *disk;
	struct ks_frame arguments;
	int card;
	int dialer;
	int console;
	int lock;
};

#endif /* KBROKER_SERVE_BOOT_H */
