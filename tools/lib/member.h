/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal additions to <kbroker/member.h> for the kbroker command. */
#ifndef _KB_LIB_MEMBER_H
#define _KB_LIB_MEMBER_H

#include <kbroker/member.h>

/**
 * kbl_member_adopt() - kbroker_member_open() for a device that has joined a group
 * @member: result
 * @fd: the device, with O_NONBLOCK; it is the member's from now on, and is closed after an error
 *
 * Return: 0; -ENOMEM; or an error of the device.
 */
int kbl_member_adopt(struct kbroker_member **member, int fd);

#endif /* _KB_LIB_MEMBER_H */
