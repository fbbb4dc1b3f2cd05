/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A call is a request to another broker of the cluster together with its response, for a caller that can wait.
 *
 * A call is queued for its peer. The fetcher owns the connection: it sends the calls one at a time and reports each
 * result. A caller may time out; a call that was already sent then completes without the caller.
 */
#ifndef _KBR_REMOTE_CALL_H
#define _KBR_REMOTE_CALL_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>

#include "codec/wire.h"

struct kbr_broker;

/* The most calls (requests to other brokers) that a broker may have pending; additional calls are refused */
#define KBR_CALLS_MAX		64
/* Calls on behalf of clients are refused once this many calls are pending, to leave room for the broker's own calls */
#define KBR_CALLS_FOR_CLIENTS	32
/* Size limit for the body of a request or response, bytes */
#define KBR_CALL_BYTES_MAX	(1u << 20)

/**
 * struct kbr_calls - one broker's pending calls, which are requests to other brokers
 * @lock: guards this struct and its calls; innermost
 * @queue: calls that are not sent yet, oldest first
 * @count: number of calls that a caller waits for
 * @stopped: the broker is stopping
 * @wait: woken when a call is sent or completes, and when the broker stops
 */
struct kbr_calls {
	spinlock_t lock;
	struct list_head queue;
	unsigned int count;
	bool stopped;
	wait_queue_head_t wait;
};

enum kbr_call_step {
	KBR_CALL_QUEUED,
	KBR_CALL_SENT,
	KBR_CALL_DONE,		/* a response has arrived, or the connection was lost */
};

/**
 * struct kbr_call - a request to another broker, and its response
 *
 * @ref: held by the caller, and by the queue or the connection
 * @node: in kbr_calls.queue
 * @peer: node.id of the destination
 * @key: API key
 * @version: API version
 * @body: the request without its header; read-only once the call is queued
 * @slow: the response waits for a disk; such calls use a separate connection
 * @answer_max: size limit for the response; KBR_CALL_BYTES_MAX unless the caller sets it
 * @step: enum kbr_call_step (kbr_calls.lock; READ_ONCE elsewhere)
 * @err: once done: 0, -ECONNRESET, -EPROTO or -ENOMEM
 * @answer: once done: the response without its header, from kvmalloc()
 * @len: length of @answer
 */
struct kbr_call {
	struct kref ref;
	struct list_head node;
	s32 peer;
	s16 key;
	s16 version;
	struct kbr_wire_writer body;
	bool slow;
	size_t answer_max;
	u8 step;
	int err;
	u8 *answer;
	size_t len;
};

void kbr_calls_init(struct kbr_broker *broker);
/** kbr_calls_stop() - fail all current and future waits with -ENODEV */
void kbr_calls_stop(struct kbr_broker *broker);

/** kbr_call_new() - allocate a call, whose body the caller then writes; NULL on -ENOMEM */
struct kbr_call *kbr_call_new(s32 peer, s16 key, s16 version);
/** kbr_call_put() - drop a reference; @call may be NULL */
void kbr_call_put(struct kbr_call *call);
/**
 * kbr_call_wait() - send @call and wait for the response
 * @call: a new call with its body; a call can be sent only once
 * @connect_ms: timeout until the call is sent
 * @ms: timeout for the response, once the call is sent
 *
 * Context: process; killable.
 * Return: 0 with the unvalidated response in @call->answer. If nothing was sent: -EHOSTUNREACH after @connect_ms,
 * -EAGAIN too many calls are pending, -EMSGSIZE or -ENOMEM the body could not be encoded. If the peer may have run
 * the request: -ETIMEDOUT after @ms, -ECONNRESET, -EPROTO, -ENOMEM. In either case: -EINTR, or -ENODEV the broker
 * is stopping.
 */
int kbr_call_wait(struct kbr_broker *broker, struct kbr_call *call, unsigned int connect_ms,
		  unsigned int ms);
/**
 * kbr_call_start() - queue @call without waiting, unless @max calls are pending; completion wakes kbr_calls.wait
 *
 * Return: 0, and kbr_call_finish() must follow; or as kbr_call_wait().
 */
int kbr_call_start(struct kbr_broker *broker, struct kbr_call *call, unsigned int max);
/** kbr_call_finish() - stop waiting for a started call; returns true if @call->answer is valid */
bool kbr_call_finish(struct kbr_broker *broker, struct kbr_call *call);

/* The following functions are for the fetcher (links/), which must not call them concurrently for one peer. */

/** kbr_calls_wait_for() - true if a call to @peer is waiting to be sent */
bool kbr_calls_wait_for(struct kbr_broker *broker, s32 peer, bool slow);
/** kbr_call_next() - dequeue the next call to @peer and mark it as sent; returns a reference, or NULL */
struct kbr_call *kbr_call_next(struct kbr_broker *broker, s32 peer, bool slow);
/**
 * kbr_call_end() - complete a call with a response or an error
 * @call: from kbr_call_next(); its reference is dropped
 * @err: 0, or why there is no answer
 * @answer: the response, which is copied
 * @len: length of @answer, at most @call->answer_max
 */
void kbr_call_end(struct kbr_broker *broker, struct kbr_call *call, int err, const void *answer,
		  size_t len);

#endif /* _KBR_REMOTE_CALL_H */
