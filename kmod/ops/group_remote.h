/* SPDX-License-Identifier: GPL-2.0-only */
/* Reads and changes groups that another broker of the cluster coordinates. */
#ifndef _KBR_OPS_GROUP_REMOTE_H
#define _KBR_OPS_GROUP_REMOTE_H

#include "base/refusal.h"
#include "codec/proto/group_wire.h"
#include "groups/group.h"

/**
 * kbr_group_change_there() - have the coordinator of group @name change it
 * @key: KBR_API_OFFSET_COMMIT (sent without a member id), KBR_API_OFFSET_DELETE, their counterparts for share groups,
 *	or KBR_API_DELETE_GROUPS
 * @offsets: the offsets to set or delete; unused for DELETE_GROUPS
 * @count: entries of @offsets
 * @code: out, if 0 is returned: the first Kafka error in the response, or 0
 * @sent: initially false; set once an attempt has lost its connection, and so may have taken effect
 *
 * Retries for 30 s while the coordinator is unreachable or moves. Context: process; killable.
 *
 * Return: 0; -EREMOTE this broker coordinates the group; an error of kbr_call_wait() or kbr_groups_coordinator().
 */
int kbr_group_change_there(struct kbr_broker *broker, s16 key, const struct kbr_str *name,
			   const struct kbr_group_offset *offsets, unsigned int count, s16 *code,
			   bool *sent);

/* How long another broker may take to answer, ms */
#define KBR_GROUP_VIEW_MS	5000

/**
 * struct kbr_group_page - one page of a listing of groups, members and offsets, to be read entry by entry
 * @buf: the page's bytes, from kvmalloc(); NULL: no page
 * @owner: node.id of the broker that produced the page; -1: this broker, standalone
 * @more: another page follows, beginning at @next
 * @next: the position of the next page; its strings point into @buf
 * @left: number of unread entries
 * @r: reader at the next entry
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
 * kbr_group_page_get() - fetch one page of a broker's listing of groups, beginning at position @from
 * @page: out; its previous contents are freed, and @from may be @page->next
 * @owner: node.id of the broker to ask; -1: this broker. With @from->one the group's coordinator is asked instead
 * @why: out: the reason for a refusal
 *
 * Context: process; killable; waits KBR_GROUP_VIEW_MS at most.
 * Return: 0; -ENOENT no such group; -EAGAIN the group is being loaded or has no coordinator; -ETIMEDOUT the other
 * broker does not respond; -EINTR; -ENODEV this broker is stopping; -ENOMEM; -EPROTO malformed response.
 */
int kbr_group_page_get(struct kbr_broker *broker, s32 owner, const struct kbr_group_place *from,
		       struct kbr_group_page *page, struct kbr_refusal *why);
void kbr_group_page_free(struct kbr_group_page *page);
/**
 * kbr_group_next_coordinator() - iterate over the other brokers that coordinate groups
 * @after: the previous result; -1: start
 *
 * Return: node.id of the next other broker that leads a partition of
 * __consumer_offsets; -1: none.
 */
s32 kbr_group_next_coordinator(struct kbr_broker *broker, s32 after);

#endif /* _KBR_OPS_GROUP_REMOTE_H */
