/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Share group calls to a broker, which may be this broker. The pending calls for one broker are sent together and
 * in order, as the private request ShareCalls, so that their writes share a flush. Calls to a coordinator are sent
 * separately, so that the other calls never wait for a flush.
 *
 * A call consists of an operation (s8), a group (string), a topic id and the operation's arguments. The response is
 * an error and bytes. A response may wait for the coordinator's disk, but never for another call.
 */
#ifndef _KBR_SHARE_CALL_H
#define _KBR_SHARE_CALL_H

#include <linux/completion.h>
#include <linux/kref.h>

#include "groups/group.h"

struct kbr_queue;

/* How long a response to another broker may wait for the disk, ms */
#define KBR_SHARE_SERVE_MS	5000

enum kbr_share_op {
	/* Calls to the coordinator (store.c) */
	KBR_SHARE_OP_WORKERS = 0,
	KBR_SHARE_OP_CLAIM = 1,
	KBR_SHARE_OP_WRITE = 2,
	/* Calls from a worker's broker to a partition leader (guest.c) */
	KBR_SHARE_OP_OPEN = 3,
	KBR_SHARE_OP_TAKE = 4,
	KBR_SHARE_OP_ACK = 5,
	KBR_SHARE_OP_SYNC = 6,
	KBR_SHARE_OP_CLOSE = 7,
	KBR_SHARE_OP_RENEW = 8,
	/* A call from a partition leader to a worker's broker: jobs are available */
	KBR_SHARE_OP_WAKE = 9,
	/* A call from any broker to a partition leader (look.c) */
	KBR_SHARE_OP_LOOK = 10,
	/* A call from a partition leader to the coordinator of any kind of group (positions.c) */
	KBR_SHARE_OP_POSITIONS = 11,
	/* Calls after a loss of records (ops/losses.c) */
	KBR_SHARE_OP_ORPHAN = 12,
	KBR_SHARE_OP_RESCUED = 13,
	/* A call from a partition leader to every broker, from cluster level 11 on (holds.c) */
	KBR_SHARE_OP_HOLDS = 14,
	KBR_SHARE_OPS
};

/**
 * struct kbr_share_call - one operation for a broker, and its response
 * @ref: held by the caller, and by the destination's struct kbr_share_line while the call is pending
 * @node: in kbr_share_line.calls or kbr_share_line.sent
 * @op: enum kbr_share_op
 * @body: the encoded call; the caller appends the arguments
 * @queue: the share group's queue that made the call; a reference, or NULL
 * @end: completion callback; runs with @queue's lock, and is skipped if @queue has ended
 * @partition: context for @end
 * @token: context for @end
 * @done: completed when the call has ended
 * @err: the operation's result, or -ECONNRESET if it is unknown whether the operation ran
 * @buf: the response
 * @answer: a reader of @buf; the contents are not validated
 */
struct kbr_share_call {
	struct kref ref;
	struct list_head node;
	u8 op;
	struct kbr_wire_writer body;
	struct kbr_queue *queue;
	void (*end)(struct kbr_share_call *call);
	u32 partition;
	u64 token;
	struct completion done;
	int err;
	u8 *buf;
	struct kbr_wire_reader answer;
};

/**
 * struct kbr_share_line - the pending calls to one broker
 * @broker: this broker
 * @peer: node.id of the destination broker
 * @slow: these are calls to a coordinator, which may wait for its disk
 * @calls: calls that are not sent yet (kbr_shares.lock)
 * @sent: calls of the request in flight (@work)
 * @count: number of calls in @sent
 * @work: sends the calls and waits for the responses
 */
struct kbr_share_line {
	struct kbr_broker *broker;
	s32 peer;
	bool slow;
	struct list_head calls;
	struct list_head sent;
	u32 count;
	struct work_struct work;
};

/**
 * struct kbr_share_served - a received call, as passed to its handler
 * @broker: this broker
 * @peer: node.id of the caller
 * @op: enum kbr_share_op
 * @group: the group's name
 * @topic_id: the topic's UUID
 * @args: the operation's arguments, not validated
 * @answer: the handler writes its response here
 * @wait: set by a handler whose response must wait for the coordinator's disk
 */
struct kbr_share_served {
	struct kbr_broker *broker;
	s32 peer;
	u8 op;
	struct kbr_str group;
	u8 topic_id[16];
	struct kbr_wire_reader args;
	struct kbr_wire_writer *answer;
	struct kbr_group_wait *wait;
};

/** kbr_share_call_new() - allocate a call, to which the caller appends the arguments; NULL without memory */
struct kbr_share_call *kbr_share_call_new(enum kbr_share_op op, const struct kbr_str *group, const u8 topic_id[16]);
/** kbr_share_call_put() - drop a reference; @call may be NULL, or still in flight */
void kbr_share_call_put(struct kbr_share_call *call);
/** kbr_share_call_send() - queue @call for broker @peer, without waiting; 0, -ENOMEM, -ENODEV. Any mutex may be held */
int kbr_share_call_send(struct kbr_broker *broker, s32 peer, struct kbr_share_call *call);
/** kbr_share_call_wait() - wait for a sent call; returns the call's error, or -EINTR on a fatal signal */
int kbr_share_call_wait(struct kbr_share_call *call);
/** kbr_share_calls_stop() - end all pending share group calls; the caller must have run kbr_calls_stop() */
void kbr_share_calls_stop(struct kbr_broker *broker);
/** kbr_share_line_take() - encode the next request of @line into @w; called by the line's work */
void kbr_share_line_take(struct kbr_share_line *line, struct kbr_wire_writer *w);
/** kbr_share_line_end() - complete the calls in flight; if @answer is NULL, fail the unsent calls as well */
void kbr_share_line_end(struct kbr_share_line *line, const void *answer, size_t len);

struct kbr_share_answers;

/**
 * kbr_share_serve() - run the calls in @r, and write their responses to @w
 *
 * Return: the responses that still wait for the disk, or ERR_PTR: -ENOMEM, -EPROTO.
 */
struct kbr_share_answers *kbr_share_serve(struct kbr_broker *broker, s32 peer, struct kbr_wire_reader *r,
					  struct kbr_wire_writer *w);
/**
 * kbr_share_answers_settle() - store the results of finished disk writes in @w; unfinished writes report a timeout
 *
 * Return: the first write that is still pending, or NULL.
 */
struct kbr_group_wait *kbr_share_answers_settle(struct kbr_share_answers *answers, struct kbr_wire_writer *w);
void kbr_share_answers_free(struct kbr_share_answers *answers);

#endif /* _KBR_SHARE_CALL_H */
