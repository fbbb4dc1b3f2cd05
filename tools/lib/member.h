/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal additions to <kbroker/member.h> for the kbroker command. */
#ifndef _KB_LIB_MEMBER_H
#define _KB_LIB_MEMBER_H

#include <kbroker/member.h>

/**
 * kbl_member_adopt() - kbroker_member_open() for a device that has joined a group
 * @member: result
 * @fd: the device, with O_NONBLOCK; it is the member's from now on, and is closed after an error
 * @topic: name of its topic
 * @group: name of its group
 * @config: the settings with which it joins again
 *
 * Return: 0; -ENOMEM; or an error of the device.
 */
int kbl_member_adopt(struct kbroker_member **member, int fd, const char *topic, const char *group,
		     const struct kbroker_member_config *config);

/** kbl_member_ioctl() - ioctl(2) on the member's device; 0 or -errno; -EAGAIN while it has none */
int kbl_member_ioctl(struct kbroker_member *member, unsigned long request, void *arg);

/** kbl_member_await() - wait until the member has its device again; 0 or a negative errno */
int kbl_member_await(struct kbroker_member *member);

/**
 * kbl_member_defer() - count records only after @confirm(@arg) has returned 0
 *
 * It is called before each read of the device and each commit, which fail with its negative errno.
 * Call this before the first poll. The member must not join transactions.
 */
void kbl_member_defer(struct kbroker_member *member, int (*confirm)(void *arg), void *arg);

/** kbl_member_keep_loss() - after -EPIPE: leave the group's position where it is at the close */
void kbl_member_keep_loss(struct kbroker_member *member);

/** kbl_member_presence() - the first step of kbroker_member_state(), which never waits */
int kbl_member_presence(struct kbroker_member *member);

#endif /* _KB_LIB_MEMBER_H */
