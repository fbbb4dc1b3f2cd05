/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Calls about share groups to a broker, which may be this one. All that wait for one broker travel
 * together and in order, as the private request ShareCalls, so their writes share a flush. Calls to
 * it as a coordinator travel apart from the others, which so never wait for a flush.
 *
 * A call is an operation (s8), a group (string), a topic id and the operation's arguments. Its answer is
 * an error and bytes. An answer may wait for the coordinator's disk, but never for another call.
 */
#ifndef _KBR_SHARE_CALL_H
#define _KBR_SHARE_CALL_H

#include <linux/completion.h>
#include <linux/kref.h>

#include "groups/group.h"

struct kbr_queue;

/* How long an answer to another broker waits for the disk, ms */
#define KBR_SHARE_SERVE_MS	5000

enum kbr_share_op {
	/* to the coordinator (store.c) */
	KBR_SHARE_OP_WORKERS = 0,
	KBR_SHARE_OP_CLAIM = 1,
	KBR_SHARE_OP_WRITE = 2,
	/* from the broker of a worker to a leader (guest.c) */
	KBR_SHARE_OP_OPEN = 3,
	KBR_SHARE_OP_TAKE = 4,
	KBR_SHARE_OP_ACK = 5,
	KBR_SHARE_OP_SYNC = 6,
	KBR_SHARE_OP_CLOSE = 7,
	KBR_SHARE_OP_RENEW = 8,
	/* and back */
	KBR_SHARE_OP_WAKE = 9,
	/* from any broker to a leader (look.c) */
	KBR_SHARE_OP_LOOK = 10,
	KBR_SHARE_OPS
};

/**
 * struct kbr_share_call - one call
 * @ref: its maker, and the list of its broker
 * @node: in that list
 * @op: enum kbr_share_op
 * @body: the maker adds the arguments
 * @queue: a reference, or NULL
 * @end: runs with @queue's lock when the call has ended, unless @queue has
 * @partition: for @end
 * @token: for @end
 * @done: it has ended
 * @err: the operation's, or -ECONNRESET: it may or may not have run
 * @buf: the answer
 * @answer: reads it; nothing in it is checked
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
 * struct kbr_share_line - the calls to one broker
 * @broker: this broker
 * @peer: node.id of that one
 * @slow: they go to it as a coordinator
 * @calls: not sent yet (kbr_shares.lock)
 * @sent: in the request under way (@work)
 * @count: of those
 * @work: sends them, and waits for their answers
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
 * struct kbr_share_served - a call, as its operation gets it
 * @broker: this broker
 * @peer: node.id of the caller
 * @op: enum kbr_share_op
 * @group: the group's name
 * @topic_id: the topic's UUID
 * @args: unchecked
 * @answer: where the answer is written
 * @wait: set by an operation whose answer waits for the coordinator's disk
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

/** kbr_share_call_new() - a call whose arguments are still to be written; NULL without memory */
struct kbr_share_call *kbr_share_call_new(enum kbr_share_op op, const struct kbr_str *group, const u8 topic_id[16]);
/** kbr_share_call_put() - drop a reference; @call may be NULL, or under way */
void kbr_share_call_put(struct kbr_share_call *call);
/** kbr_share_call_send() - have broker @peer run @call, without waiting; 0, -ENOMEM, -ENODEV. Any mutex may be held */
int kbr_share_call_send(struct kbr_broker *broker, s32 peer, struct kbr_share_call *call);
/** kbr_share_call_wait() - wait for a call that was sent; its error, or -EINTR at a fatal signal */
int kbr_share_call_wait(struct kbr_share_call *call);
/** kbr_share_calls_stop() - end all calls; after kbr_calls_stop() */
void kbr_share_calls_stop(struct kbr_broker *broker);
/** kbr_share_line_take() - write the next request of @line to @w; for its work */
void kbr_share_line_take(struct kbr_share_line *line, struct kbr_wire_writer *w);
/** kbr_share_line_end() - end the calls of that request; without an @answer, also those that were not sent */
void kbr_share_line_end(struct kbr_share_line *line, const void *answer, size_t len);

struct kbr_share_answers;

/**
 * kbr_share_serve() - run the calls in @r, and write their answers to @w
 *
 * Return: the answers that wait for the disk, or ERR_PTR: -ENOMEM, -EPROTO.
 */
struct kbr_share_answers *kbr_share_serve(struct kbr_broker *broker, s32 peer, struct kbr_wire_reader *r,
					  struct kbr_wire_writer *w);
/**
 * kbr_share_answers_settle() - complete those in @w that are decided; the others report a timeout
 *
 * Return: the next thing to wait for, or NULL.
 */
struct kbr_group_wait *kbr_share_answers_settle(struct kbr_share_answers *answers, struct kbr_wire_writer *w);
void kbr_share_answers_free(struct kbr_share_answers *answers);

#endif /* _KBR_SHARE_CALL_H */
