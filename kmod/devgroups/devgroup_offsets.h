/* SPDX-License-Identifier: GPL-2.0-only */
/* The members of a device group and its committed positions; see devgroup_offsets.c. */
#ifndef _KBR_DEVGROUPS_DEVGROUP_OFFSETS_H
#define _KBR_DEVGROUPS_DEVGROUP_OFFSETS_H

#include <linux/types.h>

#include "devgroups/devgroup.h"

struct kbr_group;
struct kbr_group_offset;

/**
 * kbr_devgroup_join() - make @member a member of the group @name on @topic
 * @member: initialized
 * @topic: a reference is taken
 *
 * Waits until the groups' offsets are loaded. Return: 0; -EBUSY if the group has clients that assign the partitions
 * themselves; -ERESTARTSYS; -ENODEV; -ENOMEM; -ENOSPC; -EIO.
 */
int kbr_devgroup_join(struct kbr_devgroup_member *member, struct kbr_topic *topic,
		      const struct kbr_str *name);
/** kbr_devgroup_leave() - leave the group: reassign @member's partitions and commit its positions. May sleep. */
void kbr_devgroup_leave(struct kbr_devgroup_member *member);
/**
 * kbr_devgroup_commit() - commit the consumed offsets, and wait until they are on disk
 *
 * Return: 0; -ENODEV; -ENOSPC, -EIO; -ETIMEDOUT; -EINTR on a fatal signal; -ENOMEM.
 */
int kbr_devgroup_commit(struct kbr_devgroup *dg);
/**
 * kbr_devgroup_nth_member() - the @nth device in the group, whatever its topic; false past the end
 * @list: gets the numbers of at most @room of its partitions
 *
 * Context: process, the group unlocked.
 */
bool kbr_devgroup_nth_member(struct kbr_group *group, unsigned int nth,
			     struct kbr_devgroup_member_info *info, u32 *list, unsigned int room);
/** kbr_devgroup_group_next() - find the first partition after (@topic, @partition) that devices read; group unlocked */
bool kbr_devgroup_group_next(struct kbr_group *group, const char *topic, s32 partition,
			     struct kbr_devgroup_place *place);
/** kbr_devgroups_end() - end all device groups of the dead @group, so that their readers get end of file */
void kbr_devgroups_end(struct kbr_group *group);
/**
 * kbr_devgroups_stop() - end all device groups at shutdown, while the logs are still open
 *
 * Readers get end of file. The consumed offsets are appended before the log is closed, and no longer advance.
 */
void kbr_devgroups_stop(struct kbr_broker *broker);
int kbr_devgroup_errno(s16 code);
struct kbr_devgroup *kbr_devgroup_create(struct kbr_group *group, struct kbr_topic *topic);
/** kbr_devgroup_load() - load the committed offsets if @dg has no members or unwritten positions; commit_lock held */
void kbr_devgroup_load(struct kbr_devgroup *dg);
/** kbr_devgroup_offset_init() - fill in @offset for a commit of @position in @sp */
void kbr_devgroup_offset_init(struct kbr_group_offset *offset, const struct kbr_devgroup_part *sp,
			      s64 position);
/** kbr_devgroup_append() - append the dirty positions; 0, -ENOMEM or -ENODEV; commit_lock held */
int kbr_devgroup_append(struct kbr_devgroup *dg);
/** kbr_devgroup_find_id_locked() - get the live device group for topic @id, or NULL */
struct kbr_devgroup *kbr_devgroup_find_id_locked(struct kbr_group *group, const u8 id[16]);
/** kbr_devgroup_unwritten() - is any consumed offset not yet known to be on disk? commit_lock held */
bool kbr_devgroup_unwritten(struct kbr_devgroup *dg);
void kbr_devgroup_put(struct kbr_devgroup *dg);
/** kbr_devgroup_commit_soon() - queue the commit work to run within auto.commit.interval.ms; any context */
void kbr_devgroup_commit_soon(struct kbr_devgroup *dg);
/** kbr_devgroup_linger() - run the commit work in @ms, even if it is already queued for another time */
void kbr_devgroup_linger(struct kbr_devgroup *dg, unsigned int ms);

#endif /* _KBR_DEVGROUPS_DEVGROUP_OFFSETS_H */
