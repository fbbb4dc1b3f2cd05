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

/* How long a group request waits for the disk before the client is told to retry, ms */
#define KBR_GROUP_REQUEST_DISK_MS	30000

struct kbr_group_request;
struct kbr_share_lags;
struct kbr_txn_commit;

/** struct kbr_group_request_name - a copy of a topic's name, in a list that is freed with the request */
struct kbr_group_request_name {
	struct kbr_group_request_name *next;
	char text[];
};

/**
 * struct kbr_group_request_calls - the API-specific callbacks of a group request; see &kbr_handler.group
 * @create: create __consumer_offsets if it does not exist
 * @begin: reads and executes the request; returns true if the response is written. If the groups are still unavailable,
 *	kbr_group_find() returns the error
 * @again: called after a wake-up; returns true if the response is written
 * @expire: writes the response after a timeout
 * @wait_ms: timeout, counted from @begin
 */
struct kbr_group_request_calls {
	bool create;
	bool (*begin)(struct kbr_request *req, struct kbr_group_request *greq);
	bool (*again)(struct kbr_request *req, struct kbr_group_request *greq);
	void (*expire)(struct kbr_request *req, struct kbr_group_request *greq);
	s64 wait_ms;
};

/**
 * struct kbr_group_request - the state of a group request, in &kbr_request.priv
 * @calls: the API's callbacks
 * @begun: @calls->begin was called
 * @deadline: when the current wait times out
 * @wait: the group or disk write that the request waits for after @calls->begin
 * @entries: wait queue entries
 * @body: saved reader position, for fields that are read twice
 * @left: number of groups in the request that have no result yet
 * @name: name of the group being processed
 * @names: names of the topics that the request identifies by id; @offsets point to them
 * @txn: TxnOffsetCommit: the transaction, or NULL
 * @stable: OffsetFetch: withhold offsets that an open transaction may change
 * @unsettled: OffsetFetch: an offset of the current group was withheld without @stable
 * @offsets: the offsets to commit or delete
 * @offsets_count: entries of @offsets
 * @answer_at: ConsumerGroupHeartbeat: start of the response body, which is rewritten if the disk write fails
 * @lags: DescribeShareGroupOffsets: calls to other brokers
 * @head: wait queue to use instead of @wait, or NULL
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
	bool unsettled;
	struct kbr_group_offset *offsets;
	unsigned int offsets_count;
	size_t answer_at;
	struct kbr_share_lags *lags;
	wait_queue_head_t *head;
};

/**
 * struct kbr_txn_commit - offsets that are committed in a transaction
 * @who: the transactional producer
 * @member: the member of the group that commits them
 * @group: the group, a reference
 * @producer: see kbr_group_commit_txn()
 * @progress: state of the call that verifies that the group's partition belongs to the transaction
 * @asking: that call is pending
 * @asked: number of such calls so far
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

/** kbr_group_request_start() - the &kbr_handler.start callback of group requests; needs &kbr_handler.group */
enum kbr_request_state kbr_group_request_start(struct kbr_request *req);
/** kbr_group_request_run() - the &kbr_handler.resume callback of group requests: respond, or park again */
enum kbr_request_state kbr_group_request_run(struct kbr_request *req, bool expired);
/** kbr_group_request_drop() - the &kbr_handler.drop callback of group requests: free the state in @req->priv */
void kbr_group_request_drop(struct kbr_request *req);

/* The initializer of a struct kbr_handler that runs the struct kbr_group_request_calls @_calls */
#define KBR_GROUP_HANDLER(_calls) {		\
	.start = kbr_group_request_start,	\
	.resume = kbr_group_request_run,	\
	.drop = kbr_group_request_drop,		\
	.group = (_calls),			\
}

/**
 * kbr_group_request_find() - check the client's permission for the group @name, and look it up or @create it
 * @missing: Kafka error to return if the group does not exist
 *
 * Return: a reference, or NULL and *@code.
 */
struct kbr_group *kbr_group_request_find(struct kbr_request *req, const struct kbr_str *name,
					 bool create, s16 missing, s16 *code);
/** kbr_group_request_may() - may the client perform @operation on the group @name? See kbr_client_may_group() */
static inline bool kbr_group_request_may(const struct kbr_request *req, const struct kbr_str *name,
					 enum kbr_acl_operation operation)
{
	const struct kbr_client client = kbr_request_client(req);

	return kbr_client_may_group(&client, name, operation);
}

/**
 * kbr_group_request_may_use_topics() - do the modes let the client read the topics of @group?
 * @group: NULL asks for reading and writing all topics, except the notes of the tools
 *
 * Only a client without a Unix user can administer groups and still be bound by modes.
 */
bool kbr_group_request_may_use_topics(const struct kbr_request *req, struct kbr_group *group);

/** kbr_group_request_operations() - the client's authorized operations on the group @name, as KBR_OPERATION_* bits */
s32 kbr_group_request_operations(const struct kbr_request *req, const struct kbr_str *name);

/** kbr_group_request_throttle() - write a throttle_time_ms of 0 if the request's version is at least @since */
static inline void kbr_group_request_throttle(struct kbr_request *req, s16 since)
{
	if (req->header.version >= since)
		kbr_put_s32(&req->reply, 0);
}

/** kbr_group_request_put_bytes() - write a non-nullable bytes field; null is written as empty */
static inline void kbr_group_request_put_bytes(struct kbr_wire_writer *w, const struct kbr_str *bytes)
{
	kbr_put_bytes(w, bytes->len > 0 ? bytes->at : "", max(bytes->len, 0));
}

#endif /* _KBR_SERVER_GROUP_REQUEST_H */
