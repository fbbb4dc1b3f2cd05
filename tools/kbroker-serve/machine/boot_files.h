/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files that the guest boots from. The name of its kernel chooses the machine. */
#ifndef KBROKER_SERVE_BOOT_FILES_H
#define KBROKER_SERVE_BOOT_FILES_H

#include <stdbool.h>

/**
 * struct ks_boot_files - the open files
 * @dir: their directory
 * @arch: QEMU's name of the architecture for the kernel "linux-ARCH"; NULL for the user-mode "linux"
 * @kernel: that kernel
 * @root: the image of its root
 * @initrd: the modules of a distribution's kernel, or -1
 */
struct ks_boot_files {
	char *dir;
	const char *arch;
	int kernel;
	int root;
	int initrd;
};

/** ks_boot_files_open() - find and open the files; returns false without a message if that fails */
bool ks_boot_files_open(struct ks_boot_files *files);
/** ks_boot_files_missing() - report that failure */
int ks_boot_files_missing(void);

#endif /* KBROKER_SERVE_BOOT_FILES_H */
