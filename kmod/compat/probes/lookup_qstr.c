// SPDX-License-Identifier: GPL-2.0-only
/* lookup_one() and its relatives take a name and its length as one argument. */
#include <linux/namei.h>

static_assert(sizeof(lookup_one(NULL, (struct qstr *)NULL, NULL)));
