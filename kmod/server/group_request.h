/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A request to a consumer group. It waits until __consumer_offsets is loaded,
 * then its API's handler begins, and may wait for the group or for the disk.
 */
#ifndef _KBR_SERVER_GROUP_REQUEST_H
#define _KBR_SERVER_GROUP_REQUEST_H

#include "groups/group.h"
#include "groups/group_txn.h"
#include "server/admin.h"
#include "txn/txn.h"

/* How long the disk may take, until the client is told to ask again, ms */
#define KBR_GROUP_REQUEST_DISK_MS	30000

struct kbr_group_request;
struct kbr_share_lags;
struct kbr_txn_commit;

/** struct kbr_group_request_name - a name that lives as long as its request */
struct kbr_group_request_name {
	struct kbr_group_request_name *next;
	char text[];
};

/**
 * struct kbr_group_request_calls - what differs between APIs; in struct kbr_handler
 * @create: make __consumer_offsets if it is not there
 * @begin: read the body and do what it asks for: true: it is answered. Where
 *	groups still can't be used kbr_group_find() says why
 * @again: @greq->wait has news: true: it is answered
 * @expire: the time is over: answer it
 * @wait_ms: how long it may wait
 */
struct kbr_group_request_calls {
	bool create;
	bool (*begin)(struct kbr_request *req, struct kbr_group_request *greq);
	bool (*again)(struct kbr_request *req, struct kbr_group_request *greq);
	void (*expire)(struct kbr_request *req, struct kbr_group_request *greq);
	s64 wait_ms;
};

/**
 * struct kbr_group_request - where such a request is; its private part
 * @calls: see there
 * @begun: @calls->begin was called
 * @deadline: when it must be answered
 * @wait: what it waits for once it was begun
 * @entries: its wait queues
 * @body: the body from a field on that is read twice
 * @left: items that are not answered
 * @name: current item
 * @names: names of topics that the client knows by their ids, for @offsets
 * @txn: TxnOffsetCommit: the transaction, or NULL
 * @stable: OffsetFetch: no offset that an open transaction may change
 * @offsets: what is committed or deleted
 * @offsets_count: entries of @offsets
 * @answer_at: ConsumerGroupHeartbeat: where the reply begins that waits for the disk
 * @lags: DescribeShareGroupOffsets: its calls to other brokers
 * @head: it waits on this instead of @wait, or NULL
 */
struct kbr_group_request {
	const struct kbr_group_request_calls *calls;
	bool begun;
	ktime_t deadline;
	struct kbr_group_wait wait;
	struct kbr_waiter_entry entries[KBR_GROUP_WAIT_ENTRIES];
	struct kbr_wire_reader body;
	s32 left;
	struct kbr_str name;
	struct kbr_group_request_name *names;
	struct kbr_txn_commit *txn;
	bool stable;
	struct kbr_group_offset *offsets;
	unsigned int offsets_count;
	size_t answer_at;
	struct kbr_share_lags *lags;
	wait_queue_head_t *head;
};

/**
 * struct kbr_txn_commit - offsets that are committed in a transaction
 * @who: whose transaction
 * @member: the member of the group that commits them
 * @group: the group, a reference
 * @producer: see kbr_group_commit_txn()
 * @progress: the question whether the group's partition belongs to the transaction
 * @asking: it is not answered yet
 * @asked: how often it was asked
 * @entered: the coordinator has added the partition (transaction.version 2)
 */
struct kbr_txn_commit {
	struct kbr_txn_who who;
	struct kbr_group_id member;
	struct kbr_group *group;
	struct kbr_group_producer producer;
	struct kbr_txn_progress progress;
	bool asking;
	unsigned int asked;
	bool entered;
};

/** kbr_api_is_of_share_groups() - does the API @key need kbr_share_groups_enabled()? */
static inline bool kbr_api_is_of_share_groups(s16 key)
{
	return key >= KBR_API_SHARE_GROUP_HEARTBEAT && key <= KBR_API_DELETE_SHARE_GROUP_OFFSETS;
}

/** kbr_group_request_start() - a handler's start(); the handler has its @group */
enum kbr_request_state kbr_group_request_start(struct kbr_request *req);
/** kbr_group_request_run() - a handler's resume() */
enum kbr_request_state kbr_group_request_run(struct kbr_request *req, bool expired);
/** kbr_group_request_drop() - a handler's drop() */
void kbr_group_request_drop(struct kbr_request *req);

/**
 * kbr_group_request_find() - the group of a member's request
 * @missing: Kafka's code where there is none
 *
 * Return: a reference, or NULL and *@code.
 */
struct kbr_group *kbr_group_request_find(struct kbr_request *req, const struct kbr_str *name,
					 bool create, s16 missing, s16 *code);
/** kbr_group_request_may() - kbr_client_may_group() */
static inline bool kbr_group_request_may(const struct kbr_request *req, const struct kbr_str *name,
					 enum kbr_acl_operation operation)
{
	const struct kbr_client client = kbr_request_client(req);

	return kbr_client_may_group(&client, name, operation);
}

/** kbr_group_request_operations() - what the client may do with the group @name, as bits */
static inline s32 kbr_group_request_operations(const struct kbr_request *req, const struct kbr_str *name)
{
	const struct kbr_client client = kbr_request_quiet_client(req);

	return (kbr_client_may_group(&client, name, KBR_ACL_READ) ? KBR_OPERATION_READ : 0) |
	       (kbr_client_may_group(&client, name, KBR_ACL_DESCRIBE) ? KBR_OPERATION_DESCRIBE : 0) |
	       (kbr_client_may_group(&client, name, KBR_ACL_DELETE) ? KBR_OPERATION_DELETE : 0);
}

/** kbr_group_request_throttle() - begin the answer of a version that has the field */
static inline void kbr_group_request_throttle(struct kbr_request *req, s16 since)
{
	if (req->header.version >= since)
		kbr_put_s32(&req->reply, 0);
}

/** kbr_group_request_put_bytes() - bytes that are never null */
static inline void kbr_group_request_put_bytes(struct kbr_wire_writer *w, const struct kbr_str *bytes)
{
	kbr_put_bytes(w, bytes->len > 0 ? bytes->at : "", max(bytes->len, 0));
}

#endif /* _KBR_SERVER_GROUP_REQUEST_H */
