// SPDX-License-Identifier: GPL-2.0-only
/* A block device points to its page cache itself. */
#include <linux/blk_types.h>

static_assert(sizeof_field(struct block_device, bd_mapping));
