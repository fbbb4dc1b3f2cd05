/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Groups that another broker of the cluster coordinates: looking at them, and
 * changing them.
 */
#ifndef _KBR_OPS_GROUP_REMOTE_H
#define _KBR_OPS_GROUP_REMOTE_H

#include "base/refusal.h"
#include "codec/proto/group_wire.h"
#include "groups/group.h"

/**
 * kbr_group_change_there() - have the coordinator of group @name change it
 * @key: KBR_API_OFFSET_COMMIT, as nobody's member; KBR_API_OFFSET_DELETE;
 *	their counterparts for share groups; KBR_API_DELETE_GROUPS
 * @name: the group
 * @offsets: which; not for DELETE_GROUPS
 * @count: how many
 * @code: out: with 0: the first of Kafka's errors that it said, 0 none
 * @sent: false at first; true: one that lost its connection may have done it
 *
 * One that can't be reached, or coordinates it no more, is asked again, or the
 * next one is, for 30 s. Context: process; killable.
 *
 * Return: 0; -EREMOTE: this broker coordinates it; what kbr_call_wait() and
 * kbr_groups_coordinator() return.
 */
int kbr_group_change_there(struct kbr_broker *broker, s16 key, const struct kbr_str *name,
			   const struct kbr_group_offset *offsets, unsigned int count, s16 *code,
			   bool *sent);

/* How long another broker may take to answer, ms */
#define KBR_GROUP_VIEW_MS	5000

/**
 * struct kbr_group_page - a page, to be read entry by entry
 * @buf: it, from kvmalloc(); NULL: none
 * @owner: node.id of the broker that has told it, -1 it is this one, standalone
 * @more: there is another one, from @next on
 * @next: its texts are in @buf
 * @left: entries that were not read
 * @r: where the next one is
 */
struct kbr_group_page {
	u8 *buf;
	s32 owner;
	bool more;
	struct kbr_group_place next;
	s32 left;
	struct kbr_wire_reader r;
};

/**
 * kbr_group_page_get() - the page that begins at @from, of the groups of one broker
 * @page: gets it; what it held is given back, and @from may be @page->next
 * @owner: node.id of the broker to ask; this one's, or -1: it is this one.
 *	Ignored with @from->one: who coordinates the group is asked
 * @why: gets the sentence
 *
 * Context: process; killable; waits KBR_GROUP_VIEW_MS at most.
 * Return: 0; -ENOENT there is no such group; -EAGAIN it is being loaded, or
 * nobody coordinates it now; -ETIMEDOUT the broker does not answer; -EINTR;
 * -ENODEV the broker stops; -ENOMEM; -EPROTO the answer makes no sense.
 */
int kbr_group_page_get(struct kbr_broker *broker, s32 owner, const struct kbr_group_place *from,
		       struct kbr_group_page *page, struct kbr_refusal *why);
void kbr_group_page_free(struct kbr_group_page *page);
/**
 * kbr_group_next_coordinator() - who else coordinates groups?
 * @after: the one before, -1: the first
 *
 * Return: node.id of the next other broker that leads a partition of
 * __consumer_offsets; -1: none.
 */
s32 kbr_group_next_coordinator(struct kbr_broker *broker, s32 after);

#endif /* _KBR_OPS_GROUP_REMOTE_H */
