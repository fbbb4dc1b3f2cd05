// SPDX-License-Identifier: GPL-2.0-only
/* d_revalidate() also gets the directory and the name. */
#include <linux/dcache.h>

const struct dentry_operations kbr_ops;

static_assert(__same_type(*kbr_ops.d_revalidate,
			  int (struct inode *, const struct qstr *, struct dentry *, unsigned int)));
