// SPDX-License-Identifier: GPL-2.0-only
/* pre_doit and post_doit of a family get split operations. */
#include <net/genetlink.h>

static_assert(sizeof(struct genl_split_ops));
