/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* A hold is the group in which a backup or a forwarding mirror stores how far it has copied. */
#ifndef _KBR_CODEC_HOLD_H
#define _KBR_CODEC_HOLD_H

#include <linux/string.h>

#include "codec/wire.h"

#define KBR_HOLD_MIRROR	"__mirror:"

/** kbr_group_is_hold() - is @name reserved for a hold? Only netlink may change such a group */
static inline bool kbr_group_is_hold(const struct kbr_str *name)
{
	return name->len > 9 &&
	       (!memcmp(name->at, "__backup:", 9) || !memcmp(name->at, KBR_HOLD_MIRROR, 9));
}

#endif /* _KBR_CODEC_HOLD_H */
