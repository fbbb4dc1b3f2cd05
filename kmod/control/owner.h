/* SPDX-License-Identifier: GPL-2.0-only */
/* Owner, group and mode of a topic or a broker, as a request gives them. */
#ifndef _KBR_CONTROL_OWNER_H
#define _KBR_CONTROL_OWNER_H

#include <linux/types.h>
#include <linux/uidgid.h>

/**
 * struct kbr_owner - the owner, group and mode in a request
 * @set_uid: @uid was given
 * @set_gid: @gid was given
 * @set_mode: @mode was given
 * @uid: owner
 * @gid: group
 * @mode: mode
 */
struct kbr_owner {
	bool set_uid;
	bool set_gid;
	bool set_mode;
	kuid_t uid;
	kgid_t gid;
	umode_t mode;
};

/** kbr_owner_given() - does the request set the owner, the group or the mode? */
static inline bool kbr_owner_given(const struct kbr_owner *owner)
{
	return owner->set_uid || owner->set_gid || owner->set_mode;
}

#endif /* _KBR_CONTROL_OWNER_H */
