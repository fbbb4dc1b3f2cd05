// SPDX-License-Identifier: GPL-2.0-only
/* generic_fillattr() is told what was asked for. */
#include <linux/fs.h>

static_assert(__same_type(generic_fillattr, void (struct mnt_idmap *, u32, struct inode *, struct kstat *)));
