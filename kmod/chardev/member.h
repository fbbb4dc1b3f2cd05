/* SPDX-License-Identifier: GPL-2.0-only */
/* An open device that is a member of a consumer group; see member.c. */
#ifndef _KBR_CHARDEV_MEMBER_H
#define _KBR_CHARDEV_MEMBER_H

#include "chardev/open.h"

/**
 * struct kbr_open_group - the state of an open device that is a member of a consumer group
 * @member: the membership in the group, whose members are open /dev files
 * @node: the group's node, a reference; NULL if the open joined through "all"
 * @progress: the page with the member's &struct kbroker_progress, a reference, or NULL (reader lock)
 * @name: the group's name, in @text
 * @text: the bytes of @name
 */
struct kbr_open_group {
	struct kbr_devgroup_member member;
	struct kbr_devnode_group *node;
	struct page *progress;
	struct kbr_str name;
	char text[];
};

int kbr_member_join(struct kbr_open *open, struct kbr_devnode_group *node, const struct kbr_str *name);
void kbr_member_free(struct kbr_open_group *group);
int kbr_member_prepare(struct kbr_open *open, struct kbr_topic *topic);
bool kbr_member_claim(struct kbr_open *open);
void kbr_member_move(struct kbr_open *open);
int kbr_member_enter(struct kbr_open *open, enum kbr_devgroup_entry how);
void kbr_member_exit(struct kbr_open *open);
void kbr_member_look(struct kbr_open *open);
int kbr_member_commit(struct kbr_open *open);
void kbr_open_drop_line(struct kbr_open *open);
int kbr_member_rewind(struct kbr_open *open, u32 partition, s64 offset);
int kbr_member_open_progress(struct kbr_open *open);

/* Return the wait queue that is woken when the open may have records to read. */
static inline wait_queue_head_t *kbr_open_wait_queue(struct kbr_open *open)
{
	struct kbr_open_group *group = kbr_open_group(open);

	if (group)
		return &group->member.wait;
	return open->part ? &open->part->wait : &kbr_open_topic(open)->wait;
}

#endif /* _KBR_CHARDEV_MEMBER_H */
