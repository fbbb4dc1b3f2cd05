// SPDX-License-Identifier: GPL-2.0-only
/* The fields that all kinds of file locks have are in one structure. */
#include <linux/fs.h>
#if __has_include("linux/filelock.h")
#include <linux/filelock.h>
#endif

static_assert(sizeof_field(struct file_lock, c.flc_type));
