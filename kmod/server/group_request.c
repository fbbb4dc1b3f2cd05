// SPDX-License-Identifier: GPL-2.0-only
/*
 * Shared by the requests to consumer groups; see group_request.h.
 *
 * While such a request waits, the later requests of its connection wait, too,
 * as in Kafka: otherwise a heartbeat that was sent after a JoinGroup would be
 * answered for a generation that the member does not know yet.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "groups/group_offsets.h"
#include "groups/share/log.h"
#include "server/group_request.h"

/* How long a request waits for the groups to be loaded before the client is told to retry, ms */
#define KBR_GROUP_READY_MS	5000

static void kbr_group_request_park(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_request_park(req, greq->entries,
			 max_t(s64, ktime_ms_delta(greq->deadline, ktime_get()), 0) + 1);
}

/* May the request create __consumer_offsets? Only if the client may use the group that the body names first. */
static bool kbr_group_request_may_create(const struct kbr_request *req, const struct kbr_group_request *greq)
{
	struct kbr_wire_reader r = req->body;
	struct kbr_str name;

	if (!greq->calls->create)
		return false;
	/* In TxnOffsetCommit, the transactional id precedes the group's name. */
	if (req->header.key == KBR_API_TXN_OFFSET_COMMIT)
		kbr_get_string(&r);
	name = kbr_get_string(&r);
	return kbr_group_request_may(req, &name, KBR_ACL_READ);
}

/* Create __consumer_offsets if allowed. Return: true if the groups are loaded or there is an error to report. */
static bool kbr_group_request_looks(const struct kbr_request *req, const struct kbr_group_request *greq)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	int err = kbr_groups_ready(broker, false);

	if (err == -ENOENT && kbr_group_request_may_create(req, greq))
		err = kbr_groups_ready(broker, true);
	return err != -EAGAIN;
}

/* Return true if the groups are loaded or there is an error to report; otherwise park the request. */
static bool kbr_group_request_ready(struct kbr_request *req, struct kbr_group_request *greq)
{
	if (kbr_group_request_looks(req, greq))
		return true;
	kbr_waiter_drop(&req->waiter);
	kbr_group_request_park(req, greq);
	kbr_waiter_add_head(&req->waiter, kbr_groups_wait_head(kbr_request_broker(req)));
	/* Check again, in case the groups became ready before the waiter was added. */
	return kbr_group_request_looks(req, greq);
}

/* Return the wait queue for a pending call to a transaction coordinator or another broker, or NULL. */
static wait_queue_head_t *kbr_group_request_head(const struct kbr_group_request *greq)
{
	return greq->txn && greq->txn->asking ? greq->txn->progress.head : greq->head;
}

/* Park the request on its group, or on the pending call. Return: false if it was answered meanwhile. */
static bool kbr_group_request_wait(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_group_wait before;
	wait_queue_head_t *head;

	do {
		before = greq->wait;
		head = kbr_group_request_head(greq);
		kbr_waiter_drop(&req->waiter);
		kbr_group_request_park(req, greq);
		if (head)
			kbr_waiter_add_head(&req->waiter, head);
		else
			kbr_group_wait_add(&greq->wait, &req->waiter);
		if (greq->calls->again(req, greq))
			return false;
		/* The again() callback may have changed what the request waits for. */
	} while (before.group != greq->wait.group || before.part != greq->wait.part ||
		 before.last != greq->wait.last || head != kbr_group_request_head(greq));
	return true;
}

enum kbr_request_state kbr_group_request_run(struct kbr_request *req, bool expired)
{
	struct kbr_group_request *greq = req->priv;

	if (!greq->begun) {
		if (!kbr_group_request_ready(req, greq) && !expired)
			return KBR_REQUEST_PARKED;
		greq->begun = true;
		greq->deadline = ktime_add_ms(ktime_get(), greq->calls->wait_ms);
		if (greq->calls->begin(req, greq))
			return KBR_REQUEST_DONE;
	} else if (greq->calls->again(req, greq)) {
		return KBR_REQUEST_DONE;
	}
	if (expired) {
		greq->calls->expire(req, greq);
		return KBR_REQUEST_DONE;
	}
	return kbr_group_request_wait(req, greq) ? KBR_REQUEST_PARKED : KBR_REQUEST_DONE;
}

enum kbr_request_state kbr_group_request_start(struct kbr_request *req)
{
	struct kbr_group_request *greq = kzalloc(sizeof(*greq), GFP_KERNEL);

	if (!greq)
		return KBR_REQUEST_CLOSE;
	greq->calls = req->handler->group;
	greq->deadline = ktime_add_ms(req->received, KBR_GROUP_READY_MS);
	req->priv = greq;
	req->pinned += sizeof(*greq);
	return kbr_group_request_run(req, false);
}

/* If a JoinGroup is still waiting, its client has left: a new member is forgotten, and an old one must rejoin. */
void kbr_group_request_drop(struct kbr_request *req)
{
	struct kbr_group_request *greq = req->priv;
	struct kbr_group_request_name *name;

	if (!greq)
		return;
	while (greq->names) {
		name = greq->names;
		greq->names = name->next;
		kfree(name);
	}
	kbr_waiter_drop(&req->waiter);
	kbr_group_wait_drop(&greq->wait);
	if (greq->txn) {
		kbr_txn_progress_drop(&greq->txn->progress);
		kbr_group_put(greq->txn->group);
		kfree(greq->txn);
	}
	kvfree(greq->offsets);
	kfree(greq);
	req->priv = NULL;
}

/* Does this API reject an empty group id? As in Kafka, such a group can have offsets but no members. */
static bool kbr_group_request_needs_name(const struct kbr_request *req)
{
	switch (req->header.key) {
	case KBR_API_JOIN_GROUP:
	case KBR_API_SYNC_GROUP:
	case KBR_API_HEARTBEAT:
	case KBR_API_LEAVE_GROUP:
	case KBR_API_ALTER_SHARE_GROUP_OFFSETS:
	case KBR_API_DELETE_SHARE_GROUP_OFFSETS:
		return true;
	default:
		return false;
	}
}

/* Return the ACL operation that the request needs on the groups that it names. */
static enum kbr_acl_operation kbr_group_request_operation(const struct kbr_request *req)
{
	switch (req->header.key) {
	case KBR_API_DESCRIBE_GROUPS:
	case KBR_API_CONSUMER_DESCRIBE:
	case KBR_API_OFFSET_FETCH:
	case KBR_API_SHARE_GROUP_DESCRIBE:
	case KBR_API_DESCRIBE_SHARE_GROUP_OFFSETS:
		return KBR_ACL_DESCRIBE;
	case KBR_API_DELETE_GROUPS:
		return KBR_ACL_DELETE;
	case KBR_API_OFFSET_DELETE:
	case KBR_API_DELETE_SHARE_GROUP_OFFSETS:
		/* Without ACLs, any client that may read the topic may delete its offsets. */
		return kbr_access_uses_acls(kbr_request_broker(req)) ? KBR_ACL_DELETE : KBR_ACL_READ;
	default:
		return KBR_ACL_READ;
	}
}

/* Does @group have offsets or jobs in @topic? */
static bool kbr_group_has_topic(struct kbr_group *group, const struct kbr_topic *topic)
{
	const struct kbr_str name = { .at = topic->name, .len = strlen(topic->name) };
	const struct kbr_group_entry *entry;
	bool has;

	kbr_group_lock(group);
	entry = kbr_group_entry_after(group, &name, -1);
	has = (entry && !strcmp(entry->topic->text, topic->name)) ||
	      (!kbr_share_group_check_locked(group) && kbr_share_entry_find(group, topic->id, 0));
	kbr_group_unlock(group);
	return has;
}

/* The tools give these modes to the topics of their notes, with no intent to exclude clients. */
static bool kbr_topic_has_notes(const struct kbr_topic *topic)
{
	if (!strcmp(topic->name, "_transform_stops") || !strcmp(topic->name, "dlq.redriven"))
		return READ_ONCE(topic->mode) == 0644;
	return !strcmp(topic->name, "__kbroker-topic-notes") && READ_ONCE(topic->mode) == 0600;
}

bool kbr_group_request_may_use_topics(const struct kbr_request *req, struct kbr_group *group)
{
	const struct kbr_client client = kbr_request_client(req);
	unsigned int what = group ? KBR_MAY_CONSUME : KBR_MAY_CONSUME | KBR_MAY_PRODUCE;
	struct kbr_topic *topic = client.default_user ? kbr_topic_next(client.broker, NULL) : NULL;

	while (topic &&
	       (kbr_access_is_open(topic, what) ||
		(group ? !kbr_group_has_topic(group, topic) : kbr_topic_has_notes(topic)))) {
		topic = kbr_topic_walk_next(client.broker, topic);
		cond_resched();
	}
	kbr_topic_put(topic);
	return !topic;
}

s32 kbr_group_request_operations(const struct kbr_request *req, const struct kbr_str *name)
{
	static const u8 all[] = {
		KBR_ACL_READ, KBR_ACL_DESCRIBE, KBR_ACL_DELETE,
		KBR_ACL_DESCRIBE_CONFIGS, KBR_ACL_ALTER_CONFIGS,
	};
	const struct kbr_client client = kbr_request_quiet_client(req);
	unsigned int i;
	s32 may = 0;

	for (i = 0; i < ARRAY_SIZE(all); i++)
		may |= kbr_client_may_group(&client, name, all[i]) ? BIT(all[i]) : 0;
	return may;
}

struct kbr_group *kbr_group_request_find(struct kbr_request *req, const struct kbr_str *name,
					 bool create, s16 missing, s16 *code)
{
	enum kbr_acl_operation operation = kbr_group_request_operation(req);
	bool uses = operation == KBR_ACL_READ && req->header.key != KBR_API_OFFSET_DELETE;
	struct kbr_group *group;

	if (!name->len && kbr_group_request_needs_name(req)) {
		*code = KBR_KAFKA_INVALID_GROUP_ID;
		return NULL;
	}
	if (!kbr_group_request_may(req, name, operation)) {
		*code = KBR_KAFKA_GROUP_AUTHORIZATION;
		return NULL;
	}
	group = kbr_group_find_for(kbr_request_broker(req), name, create,
				   uses ? kbr_request_holder(req) : KBR_HOLDER_NONE, code);
	if (!group && *code == KBR_KAFKA_GROUP_ID_NOT_FOUND)
		*code = missing;
	/* A member waits until there is memory for its group. This error would make it give up. */
	if (*code == KBR_KAFKA_GROUP_MAX_SIZE_REACHED && missing == KBR_KAFKA_UNKNOWN_MEMBER_ID)
		*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return group;
}
