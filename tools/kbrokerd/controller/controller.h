/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller of a cluster. Every daemon has one: it applies the committed
 * entries of the Raft log, in order, so that all daemons have the same state. On
 * the leader of the Raft group it also keeps the sessions of the brokers and
 * answers requests: it proposes an entry, and replies once that is applied.
 *
 * It does no I/O and reads no clock. Times are arguments, in milliseconds of a
 * monotonic clock; everything else is in struct kbd_controller_ops. If it runs out
 * of memory it ends the process, and another daemon takes over.
 *
 * There are no locks: all calls come from one thread. The operations are called
 * from within the functions below and must not call them.
 */
#ifndef _KBROKERD_CONTROLLER_CONTROLLER_H
#define _KBROKERD_CONTROLLER_CONTROLLER_H

#include <stddef.h>

#include <linux/types.h>

struct kbd_condition;
struct kbd_controller;
struct kbd_health_facts;
struct kbd_message;
struct kbd_state;
struct kbd_touched;
struct kbd_verdicts;

/** enum kbd_reach_result - whether the controller can connect to an active broker's listener */
enum kbd_reach_result {
	KBD_REACH_UNKNOWN,
	KBD_REACH_YES,
	KBD_REACH_FAILING,	/* the last attempt has failed */
	KBD_REACH_NO,		/* all attempts have failed for some seconds */
};

/**
 * struct kbd_controller_ops - functions that the controller calls
 * @propose: append an entry to the Raft log. Returns 0, or a negative errno if this
 *	daemon does not lead or too many entries wait. Later either the entry is
 *	applied (kbd_controller_apply() with @token) or the leadership ends
 *	(kbd_controller_lead()). The bytes are copied.
 * @reply: answer request @call. Each request is answered exactly once. The
 *	bytes are copied.
 * @applied: an entry or a snapshot was applied; see kbd_controller_state().
 *	@touched is what it changed, or NULL for everything (a snapshot)
 * @random: fill @buf with random bytes, for topic ids
 * @log: write a line to the daemon's log; it has no newline
 * @work: call @fn with @job in another thread. If @work is NULL, the controller calls @fn directly
 * @has_daemon: whether node @id is a member of the Raft group, or its membership is changing. If this callback is
 *	NULL, no node counts as a member
 * @dismiss: start removing node @id from the Raft group; called repeatedly until the node is gone. Returns false if the
 *	remaining members would have no majority
 * @reach: whether broker @id can be reached. If this callback is NULL, all brokers count as reachable
 * @condition: the recent condition of node @id, or NULL. Without this callback no broker is sick
 * @probe: let all nodes repeat their probes now; needed with @condition
 */
struct kbd_controller_ops {
	int (*propose)(void *arg, const void *entry, size_t len, u64 token);
	void (*reply)(void *arg, u64 call, const void *answer, size_t len);
	void (*applied)(void *arg, u64 index, const struct kbd_touched *touched);
	void (*random)(void *arg, void *buf, size_t len);
	void (*log)(void *arg, const char *text);
	void (*work)(void *arg, void (*fn)(void *job), void *job);
	bool (*has_daemon)(void *arg, s32 id);
	bool (*dismiss)(void *arg, s32 id);
	enum kbd_reach_result (*reach)(void *arg, s32 id);
	const struct kbd_condition *(*condition)(void *arg, s32 id);
	void (*probe)(void *arg);
};

/**
 * struct kbd_controller_options - times, in milliseconds
 * @session_ms: a broker is fenced after this time without a heartbeat
 * @balance_ms: how often preferred leaders are elected again
 *	(leader.imbalance.check.interval.seconds); 0: never
 * @balance_delay_ms: how long a broker must be active before it is preferred again
 * @log_wait_ms: how long an election after an outage waits for the logs of other replicas
 * @listen_ms: how long a new controller needs to learn whether any broker has queues
 */
struct kbd_controller_options {
	u64 session_ms;
	u64 balance_ms;
	u64 balance_delay_ms;
	u64 log_wait_ms;
	u64 listen_ms;
};

#define KBD_SESSION_MS		500
#define KBD_HEARTBEAT_MS	100
/* The daemon's ticks may come this much early or late. */
#define KBD_JITTER_MS		10
#define KBD_BALANCE_MS		300000
#define KBD_BALANCE_DELAY_MS	30000
#define KBD_LOG_WAIT_MS		30000

/**
 * kbd_controller_new() - create a controller with an empty state
 * @ops: must outlive the controller
 * @options: copied; NULL for the defaults above
 */
struct kbd_controller *kbd_controller_new(const struct kbd_controller_ops *ops, void *arg,
					  const struct kbd_controller_options *options);
void kbd_controller_free(struct kbd_controller *ctl);

/**
 * kbd_controller_apply() - apply a committed entry; this happens on every daemon
 * @index: index of the entry in the Raft log, higher than that of the last call
 * @token: the token that the entry was proposed with, or 0 if another daemon proposed it
 * @now_ms: for the sessions; the state does not depend on it
 *
 * Return: 0, or -EPROTO if the entry is damaged or from a newer version. The reason
 * was logged; the daemon cannot follow its cluster any more and must end.
 */
int kbd_controller_apply(struct kbd_controller *ctl, u64 index, const void *entry, size_t len,
			 u64 token, u64 now_ms);

/** kbd_controller_snapshot() - encode the present state; the caller frees @data */
void kbd_controller_snapshot(const struct kbd_controller *ctl, void **data, size_t *len);

/** kbd_controller_restore() - replace the state with that of a snapshot; 0, -EBADMSG if damaged, or -EPROTO */
int kbd_controller_restore(struct kbd_controller *ctl, const void *data, size_t len);
/** kbd_controller_reset() - forget the state, before another Raft log is applied from its start */
void kbd_controller_reset(struct kbd_controller *ctl);

/**
 * kbd_controller_lead() - this daemon now leads the Raft group, or no longer does
 *
 * A new leader starts a session with every broker. A former leader answers its open requests with EAGAIN, although they
 * may still be carried out.
 */
void kbd_controller_lead(struct kbd_controller *ctl, bool leads, u64 now_ms);

/**
 * kbd_controller_silent() - the previous leader was silent, so this daemon took over
 * @id: node.id of the previous leader
 * @silent_ms: how long it has been silent
 *
 * Call this after kbd_controller_lead(). The time counts as silence of the broker on
 * that node, which is therefore fenced sooner.
 */
void kbd_controller_silent(struct kbd_controller *ctl, s32 id, u64 silent_ms, u64 now_ms);

/**
 * kbd_controller_tick() - run the timed work; call this on every daemon
 *
 * Return: milliseconds until the next call.
 */
unsigned int kbd_controller_tick(struct kbd_controller *ctl, u64 now_ms);

/**
 * kbd_controller_rpc() - handle a request from a daemon or from the kbroker command
 * @call: identifies it for @ops->reply, which is called now or later
 * @data: the message; see encode.h
 *
 * Only the Raft leader can do this; other daemons answer ENOTCONN.
 */
void kbd_controller_rpc(struct kbd_controller *ctl, u64 call, const void *data, size_t len,
			u64 now_ms);

/** kbd_controller_facts() - fill in the health facts that the controller tracks */
void kbd_controller_facts(struct kbd_controller *ctl, struct kbd_health_facts *facts, u64 now_ms);

/** kbd_controller_verdicts() - the brokers' health by their latest conditions; on the controller */
const struct kbd_verdicts *kbd_controller_verdicts(struct kbd_controller *ctl, u64 now_ms);

/** kbd_controller_delays() - whether request @msg should be passed again in a moment (compare.h) */
bool kbd_controller_delays(struct kbd_controller *ctl, const struct kbd_message *msg, u64 now_ms);

/** kbd_controller_differs() - whether the sender of a heartbeat has applied other entries than this daemon */
bool kbd_controller_differs(const struct kbd_controller *ctl, const struct kbd_message *heartbeat);

/** kbd_controller_state() - the cluster's state; valid until the next call of a function above */
const struct kbd_state *kbd_controller_state(const struct kbd_controller *ctl);

#endif /* _KBROKERD_CONTROLLER_CONTROLLER_H */
