/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon: one thread with one libuv loop. daemon.c connects the parts, calls.c
 * brings requests to the controller and answers back, and members.c adds and
 * removes members of the Raft group.
 */
#ifndef _KBROKERD_DAEMON_H
#define _KBROKERD_DAEMON_H

#include "conf.h"
#include "controller.h"
#include "encode.h"
#include "frames.h"
#include "link.h"
#include "raft.h"
#include "rpc.h"
#include "session.h"
#include "tls.h"
#include "tlsd/sandbox.h"
#include "transport.h"

struct kbd_broker_links;
struct kbd_call;
struct kbd_checkup;
struct kbd_guest;
struct kbd_kernel_io;
struct kbd_finder;
struct kbd_reach;

/* Most addresses that a daemon tries in turn to join its cluster again */
#define KBD_DOORS_MAX	16
/* Most daemons whose levels the controller remembers */
#define KBD_REPORTS_MAX	(2 * KBD_BROKERS_MAX)

/**
 * struct kbd_report - what a daemon has last reported to the controller
 * @id: its node.id
 * @level: the level that it supports
 * @rack: its rack, or "" if it has reported none
 * @probed: its last round of connections to the brokers (reach.h)
 * @unreached: a broker to which it cannot connect, or KBD_NO_BROKER
 * @at_ms: when it reported that
 */
struct kbd_report {
	s32 id;
	u32 level;
	char rack[KBD_RACK_MAX + 1];
	u64 probed;
	s32 unreached;
	u64 at_ms;
};

/**
 * struct kbd_daemon - the state of the daemon
 * @conf: its configuration
 * @loop: the libuv loop
 * @listener: socket for other daemons
 * @local: Unix socket for the kbroker command
 * @tick: timer that fires every KBD_TICK_MS
 * @before_wait: lets the session handle @news
 * @wake: signals that the thread that talks to the kernel has something
 * @signals: handlers of the signals that stop the daemon
 * @transport: connections of the Raft library
 * @raft: the replicated log; NULL until the daemon has joined the cluster
 * @finder: where its members are now
 * @reach: whether the brokers can be reached
 * @checkups: requests for the cluster's health that wait for their checks
 * @trouble: why the daemon's log cannot be used (outcast.h), or NULL
 * @diverged: that log has another history than the cluster's
 * @reserve_ms: when the space for the next start was last looked after
 * @ctl: the controller
 * @session: the session of the kernel's broker; NULL on a witness
 * @kernel: the connection to the kernel
 * @tls: whether it uses TLS with other nodes, and its certificate
 * @tls_ms: when that was last brought up to date
 * @links: makes encrypted connections for the broker; NULL on a witness
 * @news: the session has something to do
 * @noted: the file that marks a member exists
 * @member: this daemon is a member of its cluster, or creates it
 * @leads: this daemon is the controller
 * @leads_ms: since when
 * @begun: it has seen to it that the cluster's log has a first entry
 * @stopping: the daemon is stopping
 * @exit_code: exit code of the process
 * @guests: accepted connections that are not authenticated yet, oldest first
 * @conns: number of accepted connections that carry frames
 * @calls: requests without an answer, oldest first
 * @last_call: end of the list @calls
 * @n_calls: number of @calls that do not come from the session
 * @next_call: id of the last request
 * @above: connection to the controller, or NULL
 * @above_link: the same while it is being authenticated, or NULL
 * @above_id: node.id of that controller
 * @above_wrong: it could not be reached, or was not the controller
 * @removed: it has no leader, and a controller has not listed it among the members
 * @command_waits: a request has waited for a controller for a second
 * @scout_ms: when it last had a leader, or asked the other voters why it has none
 * @refusal: why another daemon has last refused this one, or ""
 * @refusal_err: the errno for it
 * @refusal_ms: when that was
 * @change: the member that is being added or removed, or NULL
 * @promoted: the member whose role was last to change
 * @promoted_ms: when the next one may
 * @raising: level to which this controller is raising the cluster's, or 0
 * @n_reports: number of @reports
 * @reports: levels that the daemons reported to this controller
 * @reported_to: the controller to which this daemon last reported its level
 * @reported_ms: when that was
 * @reported_probe: the round of connections that it has reported then
 * @fresh: the life of its directory is a new one, in which it has promised nothing
 * @doors: addresses of daemons through which it can join the cluster
 * @n_doors: number of @doors
 * @joining: a request to join the cluster waits for its answer
 * @join_ms: when it was sent
 * @joins: number of these requests; each goes to the next of @doors
 */
struct kbd_daemon {
	struct kbd_conf conf;
	uv_loop_t loop;
	uv_tcp_t listener;
	uv_pipe_t local;
	uv_timer_t tick;
	uv_prepare_t before_wait;
	uv_async_t wake;
	uv_signal_t signals[2];
	struct kbd_transport *transport;
	struct kbd_raft *raft;
	struct kbd_finder *finder;
	struct kbd_reach *reach;
	struct kbd_checkup *checkups;
	const char *trouble;
	bool diverged;
	u64 reserve_ms;
	struct kbd_controller *ctl;
	struct kbd_session *session;
	struct kbd_kernel_io *kernel;
	struct kbd_tls tls;
	u64 tls_ms;
	struct kbd_broker_links *links;
	bool news;
	bool noted;
	bool member;
	bool leads;
	u64 leads_ms;
	bool begun;
	bool stopping;
	int exit_code;
	struct kbd_guest *guests;
	unsigned int conns;
	struct kbd_call *calls;
	struct kbd_call **last_call;
	unsigned int n_calls;
	u64 next_call;
	struct kbd_frames *above;
	struct kbd_link *above_link;
	s32 above_id;
	bool above_wrong;
	bool removed;
	bool command_waits;
	u64 scout_ms;
	char refusal[256];
	int refusal_err;
	u64 refusal_ms;
	struct kbd_change *change;
	s32 promoted;
	u64 promoted_ms;
	u32 raising;
	unsigned int n_reports;
	struct kbd_report reports[KBD_REPORTS_MAX];
	s32 reported_to;
	u64 reported_ms;
	u64 reported_probe;
	bool fresh;
	char doors[KBD_DOORS_MAX][KBD_DAEMON_ADDRESS_MAX + 1];
	unsigned int n_doors;
	bool joining;
	u64 join_ms;
	unsigned int joins;
};

#define KBD_TICK_MS	50

/** kbd_log() - write a line to the log */
void kbd_log(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/** kbd_log_rarely() - the same for lines that others can cause: a few a minute, and each one once */
void kbd_log_rarely(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/** kbd_confine() - enter a sandbox that reports to the log; 0 or a negative errno (logged) */
int kbd_confine(struct kt_sandbox *sandbox);

/**
 * kbd_daemon_run() - run the daemon until a signal stops it
 * @ready: called once the daemon accepts requests; it is @stranded if it can use neither its log nor another member
 *
 * Return: exit code of the process.
 */
int kbd_daemon_run(const struct kbd_conf *conf, void (*ready)(void *arg, bool stranded), void *arg);

/** kbd_daemon_leads() - whether this daemon is the controller, and is not handing that role over */
bool kbd_daemon_leads(struct kbd_daemon *daemon);
/** kbd_daemon_add_door() - note the address of a daemon through which this one can join the cluster again */
void kbd_daemon_add_door(struct kbd_daemon *daemon, const char *address);

/* ---- calls.c ---- */

/** kbd_calls_init() - call this before the other functions */
void kbd_calls_init(struct kbd_daemon *daemon);
/** kbd_calls_accept() - serve requests on a connection; takes over @stream; @peer is NULL for a command */
void kbd_calls_accept(struct kbd_daemon *daemon, uv_stream_t *stream, const struct kbd_proved *peer);
/** kbd_calls_ask() - send a request of this daemon's session; kbd_session_answer() or kbd_session_lost() follows */
void kbd_calls_ask(struct kbd_daemon *daemon, u64 token, const void *data, size_t len);
/** kbd_calls_send() - send a request whose answer does not matter */
void kbd_calls_send(struct kbd_daemon *daemon, const void *data, size_t len);
/** kbd_calls_forget() - drop such a request: neither function is called for it any more */
void kbd_calls_forget(struct kbd_daemon *daemon, u64 token);
/** kbd_calls_reply() - send the answer to request @id, if somebody still waits for it */
void kbd_calls_reply(struct kbd_daemon *daemon, u64 id, const void *data, size_t len);
/** kbd_calls_refuse() - answer request @id with an errno and a message */
void kbd_calls_refuse(struct kbd_daemon *daemon, u64 id, int err, const char *text);
/** kbd_calls_tick() - send requests that wait for a controller, and drop those that waited too long */
void kbd_calls_tick(struct kbd_daemon *daemon);
/** kbd_calls_work() - give the session its answers; must not be called by the session */
void kbd_calls_work(struct kbd_daemon *daemon);

/* ---- members.c ---- */

/** kbd_members_find() - get the member with node.id @id; false if there is none */
bool kbd_members_find(struct kbd_daemon *daemon, s32 id, struct kbd_raft_member *member);
/** kbd_members_join() - handle KBD_JOIN on the controller */
void kbd_members_join(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_leave() - handle KBD_LEAVE on the controller; false if the next controller has to */
bool kbd_members_leave(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_hand_over() - handle KBD_HANDOVER on the controller; false if the next controller has to */
bool kbd_members_hand_over(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_report() - the report of node @id, or NULL if this controller has had none lately */
const struct kbd_report *kbd_members_report(struct kbd_daemon *daemon, s32 id);
/** kbd_members_rack() - the rack of node @id as far as the controller knows, or "" */
const char *kbd_members_rack(struct kbd_daemon *daemon, s32 id);
/**
 * kbd_members_level() - the highest level that this daemon and its kernel's module support
 *
 * Return: the level; -EAGAIN not known yet; -ENODEV its broker is not running.
 */
int kbd_members_level(const struct kbd_daemon *daemon);
/** kbd_members_heard() - handle KBD_HEARTBEAT of a daemon, with the level that it supports, on the controller */
void kbd_members_heard(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_upgrade() - handle KBD_UPGRADE on the controller: raise the level if all members support it */
void kbd_members_upgrade(struct kbd_daemon *daemon, u64 call);
/* See has_daemon and dismiss in struct kbd_controller_ops; @arg is the daemon */
bool kbd_members_has(void *arg, s32 id);
bool kbd_members_dismiss(void *arg, s32 id);
/** kbd_members_put() - append a KBD_A_DAEMON for each member */
void kbd_members_put(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_members_tick() - report this daemon's level; on the controller, make new members voters */
void kbd_members_tick(struct kbd_daemon *daemon);

#endif /* _KBROKERD_DAEMON_H */
