// SPDX-License-Identifier: GPL-2.0-only
/* struct renamedata has the dentries of the directories, not their inodes. */
#include <linux/fs.h>

static_assert(sizeof_field(struct renamedata, old_parent));
