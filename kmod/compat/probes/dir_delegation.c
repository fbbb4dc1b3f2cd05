// SPDX-License-Identifier: GPL-2.0-only
/* vfs_mkdir() and vfs_rmdir() can return a delegation that is in their way. */
#include <linux/fs.h>

static_assert(sizeof(vfs_mkdir(NULL, NULL, NULL, 0, NULL)));
static_assert(sizeof(vfs_rmdir(NULL, NULL, NULL, NULL)));
