// SPDX-License-Identifier: GPL-2.0-only
/* The attributes of a dump's request are in a struct genl_info. */
#include <net/genetlink.h>

static_assert(sizeof_field(struct genl_dumpit_info, info.attrs));
