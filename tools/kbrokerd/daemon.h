/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon runs one libuv loop. daemon.c connects the parts, calls.c routes requests to the controller and responses
 * back, and members.c adds and removes members of the Raft group.
 */
#ifndef _KBROKERD_DAEMON_H
#define _KBROKERD_DAEMON_H

#include "common/sandbox.h"
#include "conf.h"
#include "kbrokerd/broker/session.h"
#include "kbrokerd/controller/controller.h"
#include "kbrokerd/net/frames.h"
#include "kbrokerd/net/link.h"
#include "kbrokerd/net/rpc.h"
#include "kbrokerd/raft/raft.h"
#include "kbrokerd/raft/transport.h"
#include "kbrokerd/state/encode.h"
#include "level.h"
#include "tls.h"

struct kbd_broker_links;
struct kbd_call;
struct kbd_certs;
struct kbd_checkup;
struct kbd_condition;
struct kbd_unauthenticated;
struct kbd_kernel_io;
struct kbd_discovery;
struct kbd_generations;
struct kbd_probes;
struct kbd_reach;

/* Limit of the addresses ("doors") that a daemon tries in turn to rejoin its cluster */
#define KBD_DOORS_MAX	16
/* Limit of the daemons whose reports the controller keeps */
#define KBD_REPORTS_MAX	(2 * KBD_BROKERS_MAX)

/**
 * struct kbd_report - a daemon's latest report to the controller
 * @id: the daemon's node.id
 * @level: the highest feature level that the daemon supports
 * @level_wait_ms: its kbd_level_wait_left()
 * @rack: its rack, or "" if it has reported none
 * @probed: id of its last completed probe of the brokers (reach.h)
 * @unreached: a broker to which it cannot connect, or KBD_NO_BROKER
 * @condition: its condition
 * @at_ms: time of the report
 */
struct kbd_report {
	s32 id;
	u32 level;
	u32 level_wait_ms;
	char rack[KBD_RACK_MAX + 1];
	u64 probed;
	s32 unreached;
	struct kbd_condition *condition;
	u64 at_ms;
};

/**
 * struct kbd_daemon - the state of the daemon
 * @conf: its configuration
 * @loop: the libuv loop
 * @listener: socket for other daemons
 * @local: Unix socket for the kbroker command
 * @tick: timer that fires every KBD_TICK_MS, if possible together with Raft's heartbeats
 * @beat_ms: when such a heartbeat last set @tick
 * @before_wait: libuv hook that runs the session before the loop sleeps, if @news is set
 * @wake: the netlink thread signals new results with this handle
 * @signals: handlers of the signals that stop the daemon
 * @transport: connections of the Raft library
 * @raft: the replicated log; NULL until the daemon has joined the cluster
 * @raft_closing: a log that was given up is still being closed
 * @discovery: the members' current addresses
 * @generations: the generations of all nodes, which expose old copies
 * @reach: whether the brokers can be reached
 * @probes: the probes of this node's disk, listeners and links
 * @probes_wanted: the controller wants all nodes to repeat their probes
 * @checkups: requests for the cluster's health that wait for their checks
 * @trouble: why the daemon's log cannot be used (outcast.h), or NULL
 * @diverged: the daemon's log has diverged from the cluster's, or it is a @duplicate
 * @duplicate: this daemon has a copy of the directory of another one
 * @reserve_ms: when the disk space reserved for the next start was last checked
 * @ctl: the controller
 * @session: the session of the kernel's broker; NULL on a witness
 * @kernel: the connection to the kernel
 * @tls: settings and certificate for TLS with other nodes
 * @backoff: the daemons with which TLS has failed
 * @tls_ms: when @tls was last refreshed
 * @certs: findings about certificates
 * @bulletin: descriptor of the published health report (publish.h), or negative
 * @bulletin_ms: when the next report is due
 * @links: makes encrypted connections for the broker; NULL on a witness
 * @news: the session has something to do
 * @noted: the marker file KBD_JOINED exists
 * @member: this daemon is a member of its cluster, or creates it
 * @leads: this daemon is the controller
 * @leads_ms: when @leads last changed
 * @stopping: the daemon is stopping
 * @exit_code: exit code of the process
 * @unauthenticated: accepted connections that are not authenticated yet, oldest first
 * @conns: number of accepted connections that carry frames
 * @calls: pending requests, oldest first
 * @last_call: end of the list @calls
 * @n_calls: number of @calls that do not come from the session
 * @next_call: id of the last request
 * @above: connection to the controller, or NULL
 * @above_link: that connection while it is being authenticated, or NULL
 * @above_id: node.id of that controller
 * @above_wrong: node @above_id was unreachable or not the controller
 * @removed: this daemon has no leader, and a controller did not list it as a member
 * @command_waits: a request has waited for a controller for a second
 * @scout_ms: when this daemon last had a leader, or asked another voter whether it is still a member
 * @refusal: why another daemon last refused this daemon, or ""
 * @refusal_err: errno for @refusal
 * @refusal_ms: time of @refusal
 * @change: the member that is being added or removed, or NULL
 * @promoted: the member whose role change was started last
 * @promoted_ms: earliest time of the next role change
 * @level: the progress of a raise of the cluster's level
 * @n_reports: number of @reports
 * @reports: the daemons' reports to this controller
 * @reported_to: the controller to which this daemon last reported
 * @reported_ms: time of that report
 * @reported_probe: id of the broker probe in that report
 * @fresh: the daemon has just joined with a new life number, so it has no earlier votes or entries
 * @doors: addresses of daemons through which this daemon can join the cluster
 * @n_doors: number of @doors
 * @joining: a request to join the cluster waits for its answer
 * @join_ms: when the last join request was sent
 * @joins: number of join requests so far; each is sent to the next address in @doors
 */
struct kbd_daemon {
	struct kbd_conf conf;
	uv_loop_t loop;
	uv_tcp_t listener;
	uv_pipe_t local;
	uv_timer_t tick;
	u64 beat_ms;
	uv_prepare_t before_wait;
	uv_async_t wake;
	uv_signal_t signals[2];
	struct kbd_transport *transport;
	struct kbd_raft *raft;
	bool raft_closing;
	struct kbd_discovery *discovery;
	struct kbd_generations *generations;
	struct kbd_reach *reach;
	struct kbd_probes *probes;
	bool probes_wanted;
	struct kbd_checkup *checkups;
	const char *trouble;
	bool diverged;
	bool duplicate;
	u64 reserve_ms;
	struct kbd_controller *ctl;
	struct kbd_session *session;
	struct kbd_kernel_io *kernel;
	struct kbd_tls tls;
	struct kbd_backoff backoff;
	u64 tls_ms;
	struct kbd_certs *certs;
	int bulletin;
	u64 bulletin_ms;
	struct kbd_broker_links *links;
	bool news;
	bool noted;
	bool member;
	bool leads;
	u64 leads_ms;
	bool stopping;
	int exit_code;
	struct kbd_unauthenticated *unauthenticated;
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
	struct kbd_level level;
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
/** kbd_log_rarely() - rate-limited kbd_log() for messages that peers can trigger; drops duplicates */
void kbd_log_rarely(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/** kbd_confine() - enter a sandbox that reports to the log; 0 or a negative errno (logged) */
int kbd_confine(struct kt_sandbox *sandbox);

/**
 * kbd_daemon_run() - run the daemon until a signal stops it
 * @ready: called once the daemon accepts requests; @stranded: its log is unusable and it knows no member to join
 *
 * Return: exit code of the process.
 */
int kbd_daemon_run(const struct kbd_conf *conf, void (*ready)(void *arg, bool stranded), void *arg);

/** kbd_daemon_leads() - whether this daemon is the controller, and is not handing that role over */
bool kbd_daemon_leads(struct kbd_daemon *daemon);
/** kbd_daemon_is_usable() - kbd_state_is_usable() for the entries that this daemon has applied */
bool kbd_daemon_is_usable(const struct kbd_daemon *daemon);
/** kbd_daemon_add_door() - remember the address of a daemon through which this daemon can rejoin the cluster */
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
/** kbd_calls_forget() - cancel a request of kbd_calls_ask(); the session gets no callback for it */
void kbd_calls_forget(struct kbd_daemon *daemon, u64 token);
/** kbd_calls_reply() - send the response to request @id, unless the client no longer waits */
void kbd_calls_reply(struct kbd_daemon *daemon, u64 id, const void *data, size_t len);
/** kbd_calls_refuse() - answer request @id with an errno and a message */
void kbd_calls_refuse(struct kbd_daemon *daemon, u64 id, int err, const char *text);
/** kbd_calls_hang_up() - close the connection to the controller; the next request opens one */
void kbd_calls_hang_up(struct kbd_daemon *daemon);
/** kbd_calls_tick() - send requests that wait for a controller, and drop those that waited too long */
void kbd_calls_tick(struct kbd_daemon *daemon);
/** kbd_calls_work() - deliver pending responses to the session; the session itself must not call this */
void kbd_calls_work(struct kbd_daemon *daemon);

/* ---- members.c ---- */

/** kbd_members_find() - get the member with node.id @id; false if there is none */
bool kbd_members_find(struct kbd_daemon *daemon, s32 id, struct kbd_raft_member *member);
/** kbd_members_join() - handle KBD_JOIN on the controller */
void kbd_members_join(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_leave() - handle KBD_LEAVE on the controller; false: the request waits for the next controller */
bool kbd_members_leave(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_hand_over() - handle KBD_HANDOVER on the controller; false: retry on the next controller */
bool kbd_members_hand_over(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_retreat() - hand the controller's role to a healthy voter; false if none can */
bool kbd_members_retreat(struct kbd_daemon *daemon);
/** kbd_members_report() - get the latest report of node @id, or NULL if there is no recent report */
const struct kbd_report *kbd_members_report(struct kbd_daemon *daemon, s32 id);
/** kbd_members_last_report() - like kbd_members_report(), but the report can have any age */
const struct kbd_report *kbd_members_last_report(struct kbd_daemon *daemon, s32 id);
/**
 * kbd_members_condition() - get the condition of node @id on the controller, also its own
 *
 * Return: NULL if there is no recent report; otherwise valid until the caller returns to the loop.
 */
const struct kbd_condition *kbd_members_condition(struct kbd_daemon *daemon, s32 id);
/** kbd_members_rack() - the rack of node @id as far as the controller knows, or "" */
const char *kbd_members_rack(struct kbd_daemon *daemon, s32 id);
/** kbd_members_heard() - handle a daemon's report, a KBD_HEARTBEAT, on the controller */
void kbd_members_heard(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_members_is_adding() - whether this controller is adding a member */
bool kbd_members_is_adding(const struct kbd_daemon *daemon);
/** kbd_members_transfer() - begin to hand the controller's role to the voter @id */
void kbd_members_transfer(struct kbd_daemon *daemon, s32 id);
/* The callbacks has_daemon and dismiss of struct kbd_controller_ops; @arg is the daemon. */
bool kbd_members_has(void *arg, s32 id);
bool kbd_members_dismiss(void *arg, s32 id);
/** kbd_members_put() - append a KBD_A_DAEMON for each member */
void kbd_members_put(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_members_tick() - send this daemon's report; on the controller, make new members voters */
void kbd_members_tick(struct kbd_daemon *daemon);

#endif /* _KBROKERD_DAEMON_H */
