// SPDX-License-Identifier: GPL-2.0-only
/* struct renamedata has one mapping of owners for both names. */
#include <linux/fs.h>

static_assert(sizeof_field(struct renamedata, mnt_idmap));
