/* SPDX-License-Identifier: GPL-2.0-only */
/* Interface of the file system that shows the device nodes. */
#ifndef _KBR_FS_KBROKERFS_H
#define _KBR_FS_KBROKERFS_H

/** kbr_fs_init() - register file system "kbroker", after kbr_chardev_init(); 0 or -errno */
int kbr_fs_init(void);
/** kbr_fs_exit() - unregister the file system; no mount exists, since mounts pin the module */
void kbr_fs_exit(void);

#endif /* _KBR_FS_KBROKERFS_H */
