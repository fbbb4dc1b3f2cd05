/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What session.c and updates.c share: the session, and the updates with which the kernel learns of
 * the cluster's state.
 */
#ifndef _KBROKERD_UPDATES_H
#define _KBROKERD_UPDATES_H

#include "routes.h"
#include "session.h"

/* Most requests of the kernel that are passed on at the same time */
#define ASKED_MAX	1024
/* struct kbd_session: the kernel was not told this yet */
#define NOT_TOLD		(-2)
/* struct dirty: the topic itself */
#define NO_PARTITION	(~0U)

/**
 * struct asked - a request of the kernel that was passed on to the controller
 * @id: the request's id in the kernel
 * @token: identifies it towards the controller; 0: it goes there with @isrs of the session
 * @asked_ms: when it was passed on, or when the kernel last listed it as open
 * @listed: the list that is being read contains it
 * @isr: it asks for a change of a partition's in-sync replicas
 * @again: pass it on again, because the answer was lost or the controller was not ready
 * @answered: the controller has answered with @index, @err and @text
 * @told: the answer was sent to the kernel
 * @first: it was sent ahead of updates that the kernel may refuse
 * @index: the kernel must know the state up to this index of the Raft log before the answer
 * @err: errno, or 0 if the request was carried out
 * @text: the reason for @err
 * @topic: UUID of the partition's topic, if it was sent together with others
 * @partition: its number
 * @partition_epoch: the partition epoch that the kernel knew; the request ends with the next one
 */
struct asked {
	u64 id;
	u64 token;
	u64 asked_ms;
	bool listed;
	bool isr;
	bool again;
	bool answered;
	bool told;
	bool first;
	u64 index;
	int err;
	char text[KBD_WHY_SIZE];
	u8 topic[KBD_UUID_SIZE];
	u32 partition;
	s32 partition_epoch;
};

/**
 * struct dirty - something that has changed in the controller's state
 * @topic: UUID of the topic, which may have been deleted
 * @partition: number of the partition; NO_PARTITION if the topic was created, deleted or altered
 */
struct dirty {
	u8 topic[KBD_UUID_SIZE];
	u32 partition;
};

/**
 * struct found_report - the broker's report during a recovery (recover.h)
 * @epoch: the registration that it belongs to
 * @topics: message with all that is to be reported; empty until it is read, and after @complete
 * @done: bytes of its attributes that the controller has taken
 * @sent: the same with those of the message that waits for its answer
 * @token: identifies that message; 0 if there is none
 * @due_ms: when to send the next one
 * @complete: the controller has all of it
 */
struct found_report {
	s64 epoch;
	struct kbd_buf topics;
	size_t done;
	size_t sent;
	u64 token;
	u64 due_ms;
	bool complete;
};

/**
 * struct kbd_session - see session.h
 * @ops: functions of the daemon
 * @arg: their first argument
 * @ctl: the controller, for the cluster's state
 * @endpoint: the broker's addresses and rack
 * @routes: its listeners
 * @moved_ms: from when on a change of its address may be registered; 0 if there never was one
 * @there: a broker was running at the last check
 * @kernel: its ids at that time
 * @epoch: broker epoch of its registration, or -1
 * @registered: Raft index of the registration; the kernel gets no earlier state
 * @told: the state that the kernel was sent: brokers, topics and partition epochs
 * @told_entries: @told has the entries of the kernel, and not only their index
 * @unsure: @told may be wrong because the kernel refused an update
 * @refused_ms: when it did
 * @refusing_ms: since when it has refused something in each round of updates; 0 it does not
 * @refused_index: Raft index of the last round of which it refused something
 * @pause_ms: how long after a refusal the kernel's topics and partitions are read
 * @resent: the last round of updates had everything that the kernel had refused
 * @told_index: Raft index of the state that the kernel was sent
 * @told_epoch: the kernel was sent @epoch
 * @told_fenced: whether the kernel was told that the broker is fenced
 * @told_controller: the controller that the kernel was told, -1 none, or NOT_TOLD
 * @told_voters: the voters that it was told with that
 * @led_ms: when there was a controller last
 * @heard_ms: when it last answered something without an error
 * @told_level: the cluster's level that the kernel was told, 0 none
 * @told_lacking: whether the kernel was told that it lacks topics, or NOT_TOLD
 * @growing: it was sent new topics or partitions, and may not have accepted them
 * @too_old: the kernel's module does not support the cluster's level, which was logged
 * @all: compare all topics and partitions, not only those in @dirty
 * @dirties: number of changes in @dirty
 * @room: number of changes for which @dirty has memory
 * @dirty: what has changed since the last round of updates
 * @event: read the kernel's open requests
 * @looked_ms: when they were last read
 * @kept_due: a topic was deleted since the kernel's deleted topics were last compared
 * @kept_index: Raft index of the state that they are being compared with, or 0
 * @kept_ms: when they were last compared
 * @report: its report during a recovery
 * @waits: the election in one of its partitions waits for reports of the logs
 * @waits_index: Raft index of the state in which that was found
 * @tails_ms: when the logs were last reported
 * @tails_index: Raft index of the state at that time
 * @sizes_due: the controller has asked for the sizes of the logs since they were last reported
 * @sizes_ms: when that was
 * @left: the node has left the cluster, which was logged
 * @halted: the broker must take no part in the cluster
 * @told_halt: it was fenced for that reason
 * @now_ms: time of the last kbd_session_tick()
 * @token: the last one that was used for a message to the controller
 * @registering: token of the registration that waits for its answer, or 0
 * @beating: token of the last heartbeat
 * @asked_ms: when the last registration or heartbeat was sent
 * @newest: highest id of a request that was ever in @asked; the kernel counts them up
 * @isrs: message with the changes of in-sync sets that were listed since the last one; or empty
 * @count: number of requests in @asked
 * @asked: requests that were passed on
 */
struct kbd_session {
	const struct kbd_session_ops *ops;
	void *arg;
	const struct kbd_controller *ctl;
	struct kbd_endpoint endpoint;
	struct kbd_routes routes;
	u64 moved_ms;
	bool there;
	struct kbd_kernel kernel;
	s64 epoch;
	u64 registered;
	struct kbd_state *told;
	bool told_entries;
	bool unsure;
	u64 refused_ms;
	u64 refusing_ms;
	u64 refused_index;
	u64 pause_ms;
	bool resent;
	u64 told_index;
	bool told_epoch;
	int told_fenced;
	s32 told_controller;
	struct kbd_set told_voters;
	u64 led_ms;
	u64 heard_ms;
	u32 told_level;
	int told_lacking;
	bool growing;
	bool too_old;
	bool all;
	unsigned int dirties;
	unsigned int room;
	struct dirty *dirty;
	bool event;
	u64 looked_ms;
	bool kept_due;
	u64 kept_index;
	u64 kept_ms;
	struct found_report report;
	bool waits;
	u64 waits_index;
	u64 tails_ms;
	u64 tails_index;
	bool sizes_due;
	u64 sizes_ms;
	bool left;
	bool halted;
	bool told_halt;
	u64 now_ms;
	u64 token;
	u64 registering;
	u64 beating;
	u64 asked_ms;
	u64 newest;
	struct kbd_buf isrs;
	unsigned int count;
	struct asked asked[ASKED_MAX];
};

/** kbd_ask_resign() - ask for another leader, as a kernel does that steps down; its answer does not matter */
void kbd_ask_resign(struct kbd_session *session, const struct kbd_ref *ref);

/** kbd_tell() - send the kernel an update and free it; 0, or -errno of kbd_session_ops.tell() */
int kbd_tell(struct kbd_session *session, enum kbd_tell what, struct kbd_buf *buf);
/*
 * Send the kernel what differs between @state and @session->told, and note it there: other brokers,
 * this broker's epoch, the configs of all brokers, entries, topics, partitions. 0, or as kbd_tell().
 */
int kbd_tell_peers(struct kbd_session *session, const struct kbd_state *state);
int kbd_tell_cluster(struct kbd_session *session, const struct kbd_state *state);
int kbd_tell_defaults(struct kbd_session *session, const struct kbd_state *state);
int kbd_tell_entries(struct kbd_session *session, const struct kbd_state *state);
int kbd_tell_topics(struct kbd_session *session, const struct kbd_state *state);
int kbd_tell_replicas(struct kbd_session *session, const struct kbd_state *state);
/** kbd_tell_left() - fence the broker, which the cluster has removed */
void kbd_tell_left(struct kbd_session *session);
/** kbd_tell_lacking() - tell the kernel if it has changed whether it may lack topics; 0, or as kbd_tell() */
int kbd_tell_lacking(struct kbd_session *session, bool lacking);

#endif /* _KBROKERD_UPDATES_H */
