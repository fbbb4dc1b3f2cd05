// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Routing of requests from the kbroker command, from other daemons and from this daemon's own session. The controller
 * handles the requests; any other daemon forwards them to the controller.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon.h"
#include "files.h"
#include "generations.h"
#include "kbrokerd/health/certs.h"
#include "kbrokerd/health/checkup.h"
#include "kbrokerd/health/publish.h"
#include "kbrokerd/health/reach.h"
#include "kbrokerd/state/goals.h"
#include "marker.h"
#include "outcast.h"

/* Limits of accepted connections, and of their pending requests in total */
#define CONNS_MAX	512
#define CALLS_MAX	4096
/* How long a request waits until a controller is found, and then for the response */
#define WAIT_MS		5000
#define ANSWER_MS	60000
/* Timeout of the session's heartbeats, and of its other requests while there is no controller */
#define SESSION_MS	1000
/* After a command has waited this long for a controller, the daemon asks the other voters (send_scout()). */
#define GUESS_MS	1000
/* Interval at which a daemon without a controller asks the other voters even if no command waits */
#define SCOUT_MS	1000

/**
 * struct kbd_call - a pending request
 * @next: the next newer request
 * @id: id in this daemon, also used as the token when the request is forwarded
 * @conn: the client's connection; NULL if the client is the session or has disconnected
 * @session: the request came from the broker's session
 * @token: the client's token
 * @passed: another daemon forwarded the request to this daemon
 * @scout: this daemon asks whether it is still a member; see send_scout()
 * @sent: the request was passed to the controller
 * @above: connection on which the request was forwarded; NULL if this daemon is the controller
 * @since_ms: arrival time
 * @kind: kind of the message
 * @len: length of @data
 * @data: the request until the controller handles it; once @answered, the response
 * @answered: @data is ready for the session; if @data is NULL, no response will come
 */
struct kbd_call {
	struct kbd_call *next;
	u64 id;
	struct kbd_frames *conn;
	bool session;
	u64 token;
	bool passed;
	bool scout;
	bool sent;
	struct kbd_frames *above;
	bool answered;
	u64 since_ms;
	u8 kind;
	size_t len;
	u8 *data;
};

static const struct kbd_frames_ops above_ops;

void kbd_calls_init(struct kbd_daemon *daemon)
{
	daemon->last_call = &daemon->calls;
	daemon->above_id = -1;
}

/* ---- calls ---- */

static void keep(struct kbd_call *call, const void *data, size_t len)
{
	free(call->data);
	call->data = malloc(len);
	if (!call->data)
		abort();
	memcpy(call->data, data, len);
	call->len = len;
}

static struct kbd_call *call_new(struct kbd_daemon *daemon, u64 token, const void *data, size_t len)
{
	struct kbd_call *call = calloc(1, sizeof(*call));

	if (!call)
		abort();
	call->id = ++daemon->next_call;
	call->token = token;
	call->since_ms = uv_now(&daemon->loop);
	call->kind = ((const u8 *)data)[1];
	keep(call, data, len);
	*daemon->last_call = call;
	daemon->last_call = &call->next;
	return call;
}

static void call_free(struct kbd_daemon *daemon, struct kbd_call *call)
{
	struct kbd_call **at;

	for (at = &daemon->calls; *at != call; at = &(*at)->next)
		;
	*at = call->next;
	if (!*at)
		daemon->last_call = at;
	if (!call->session)
		daemon->n_calls--;
	free(call->data);
	free(call);
}

static struct kbd_call *call_find(struct kbd_daemon *daemon, u64 id)
{
	struct kbd_call *call = daemon->calls;

	while (call && call->id != id)
		call = call->next;
	return call;
}

static bool is_refusal(const void *answer, size_t len)
{
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	return kbd_decode(&msg, answer, len, why) || kbd_u32(&msg.attr[KBD_A_ERROR]);
}

/* The removal of a daemon may fail to be committed, and its broker may then register again. */
static void note_registration(struct kbd_daemon *daemon, const void *data, size_t len)
{
	if (!is_refusal(data, len) && kbd_marker_is_set(daemon->conf.dir, KBD_LEFT))
		kbd_marker_clear(daemon->conf.dir, KBD_LEFT);
}

void kbd_calls_reply(struct kbd_daemon *daemon, u64 id, const void *data, size_t len)
{
	struct kbd_call *call = call_find(daemon, id);
	struct kbd_buf buf = { 0 };

	if (!call || call->answered)
		return;
	if (call->session) {
		if (call->kind == KBD_REGISTER)
			note_registration(daemon, data, len);
		/* The session may be the caller, so defer the response to kbd_calls_work(). */
		keep(call, data, len);
		call->answered = true;
		daemon->news = true;
		return;
	}
	if (call->kind == KBD_HEALTH && !call->passed)
		kbd_publish_health(daemon, data, len);
	kbd_copy(&buf, data, len);
	if (daemon->leads && call->kind == KBD_STATUS)
		kbd_members_put(daemon, &buf);
	if (call->kind == KBD_STATUS && !call->passed && !is_refusal(data, len))
		kbd_level_explain(daemon, &buf);
	if (daemon->leads && call->kind == KBD_HEARTBEAT)
		kbd_checkup_put_probe(daemon, &buf);
	if (call->conn)
		kbd_frames_send(call->conn, call->token, KBD_FRAME_ANSWER, buf.data, buf.len);
	kbd_buf_free(&buf);
	call_free(daemon, call);
}

void kbd_calls_refuse(struct kbd_daemon *daemon, u64 id, int err, const char *text)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_ANSWER);
	kbd_put_u32(&buf, KBD_A_ERROR, err);
	if (err)
		kbd_put_text(&buf, KBD_A_MESSAGE, text);
	/*
	 * Report the last log index: after a loss of the majority, the operator should rescue the cluster from the
	 * surviving node with the longest Raft log.
	 */
	if (err == ENOTCONN && daemon->raft)
		kbd_put_u64(&buf, KBD_A_INDEX, kbd_raft_last(daemon->raft));
	kbd_calls_reply(daemon, id, buf.data, buf.len);
	kbd_buf_free(&buf);
}

/* Mark a session's request as lost. kbd_calls_work() notifies the session later. */
static void lose(struct kbd_daemon *daemon, struct kbd_call *call)
{
	free(call->data);
	call->data = NULL;
	call->answered = true;
	daemon->news = true;
}

/* ---- forwarding requests to the controller ---- */

static void answer_scout(struct kbd_daemon *daemon, u64 id, const struct kbd_message *msg, const u8 *data, size_t len)
{
	kbd_outcast_compare_members(daemon, msg);
	if (kbd_u64(&msg->attr[KBD_A_INDEX]) >= kbd_raft_members_index(daemon->raft))
		kbd_calls_refuse(daemon, id, ESTALE, "the members have not changed since that entry");
	else
		kbd_controller_rpc(daemon->ctl, id, data, len, uv_now(&daemon->loop));
}

static void answer_outcast(struct kbd_daemon *daemon, u64 id)
{
	struct kbd_frames *conn = call_find(daemon, id)->conn;

	kbd_outcast_heard(daemon, conn ? kbd_frames_peer(conn) : 0);
	kbd_calls_refuse(daemon, id, 0, NULL);
}

/* Only these requests are served while the cluster is being created, or its level is too low. */
static bool needs_no_state(const struct kbd_message *msg)
{
	return msg->kind == KBD_STATUS || msg->kind == KBD_UPGRADE ||
	       (msg->kind == KBD_HEARTBEAT && msg->attr[KBD_A_EPOCH].data);
}

/* Return: false if the request has to wait, for a controller, the level or the brokers' reports. */
static bool handle(struct kbd_daemon *daemon, u64 id, const u8 *data, size_t len)
{
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	if (kbd_decode(&msg, data, len, why))
		kbd_calls_refuse(daemon, id, EPROTO, why);
	else if (!kbd_daemon_is_usable(daemon) && !needs_no_state(&msg))
		return false;
	else if (msg.kind == KBD_JOIN)
		kbd_members_join(daemon, id, &msg);
	else if (msg.kind == KBD_LEAVE)
		return kbd_members_leave(daemon, id, &msg);
	else if (msg.kind == KBD_HANDOVER)
		return kbd_members_hand_over(daemon, id, &msg);
	else if (msg.kind == KBD_UPGRADE)
		kbd_level_upgrade(daemon, id);
	else if (msg.kind == KBD_STATUS && kbd_u32(&msg.attr[KBD_A_ERROR]) == EILSEQ)
		answer_outcast(daemon, id);
	else if (msg.kind == KBD_STATUS && msg.attr[KBD_A_INDEX].data)
		answer_scout(daemon, id, &msg, data, len);
	else if (msg.kind == KBD_HEALTH)
		kbd_checkup_begin(daemon, id, &msg);
	else if (msg.kind == KBD_HEARTBEAT && kbd_controller_differs(daemon->ctl, &msg))
		kbd_calls_refuse(daemon, id, EILSEQ,
				 "the daemon has applied different entries than the controller");
	else if (msg.kind == KBD_HEARTBEAT && msg.attr[KBD_A_EPOCH].data)
		kbd_members_heard(daemon, id, &msg);
	else if (!kbd_controller_delays(daemon->ctl, &msg, uv_now(&daemon->loop)))
		kbd_controller_rpc(daemon->ctl, id, data, len, uv_now(&daemon->loop));
	else
		return false;
	return true;
}

/*
 * Refuse requests that a former member forwards. A removed daemon may still forward commands, but must not register its
 * broker. A daemon whose node id has joined again with another directory may do nothing.
 *
 * Return: true if @call has been refused.
 */
static bool refuse_former_member(struct kbd_daemon *daemon, struct kbd_call *call)
{
	u64 sender = call->conn && call->passed ? kbd_frames_peer(call->conn) : 0;
	struct kbd_raft_member member;
	bool listed;

	if (!sender)
		return false;
	listed = kbd_members_find(daemon, kbd_raft_node(sender), &member);
	if (listed && kbd_raft_id(member.id, member.life) != sender)
		kbd_calls_refuse(daemon, call->id, EIDRM,
				 "another node with different directories has joined the cluster under this node's id: stop this node, and empty its directories; "
				 "join with --id unless another machine has that id");
	else if (!listed && call->kind == KBD_REGISTER)
		kbd_calls_refuse(daemon, call->id, EIDRM,
				 "this node has left the cluster: stop it, or join it to the cluster again");
	else
		return false;
	return true;
}

static void carry_out(struct kbd_daemon *daemon, struct kbd_call *call)
{
	u8 *data = call->data;

	if (refuse_former_member(daemon, call))
		return;
	/* @call may be answered and freed before handle() returns true. */
	call->data = NULL;
	call->sent = true;
	if (handle(daemon, call->id, data, call->len)) {
		free(data);
		return;
	}
	call->data = data;
	call->sent = false;
}

/*
 * Drop the status request of send_scout() after one voter was tried, unless a command waits. The next voter is asked a
 * second later.
 */
static void end_scout(struct kbd_daemon *daemon)
{
	struct kbd_call *call = daemon->calls;

	while (call && !call->scout)
		call = call->next;
	if (call && !call->sent && !daemon->command_waits)
		call_free(daemon, call);
}

/* Remember an authentication or TLS failure, to report it as the likely reason why no controller is found. */
static void note_refusal(struct kbd_daemon *daemon, const struct kbd_proved *peer, int status)
{
	if (status == -EACCES)
		snprintf(daemon->refusal, sizeof(daemon->refusal),
			 "this node finds no controller, and node %d refuses it, probably because it has another token: see OTHER TOKENS in kbroker-cluster(8)",
			 daemon->above_id);
	else if (status == -EKEYREJECTED)
		snprintf(daemon->refusal, sizeof(daemon->refusal),
			 "this node finds no controller, and TLS with node %d fails: %s",
			 daemon->above_id, peer->why);
	else
		return;
	daemon->refusal_err = ENOTCONN;
	daemon->refusal_ms = uv_now(&daemon->loop);
}

static void refuse_without_controller(struct kbd_daemon *daemon, u64 id)
{
	char text[256];

	if (daemon->trouble)
		kbd_calls_refuse(daemon, id, ENOTCONN, daemon->trouble);
	else if (kbd_certs_cut_off(daemon->certs, text))
		kbd_calls_refuse(daemon, id, ENOTCONN, text);
	else if (*daemon->refusal && uv_now(&daemon->loop) - daemon->refusal_ms < WAIT_MS)
		kbd_calls_refuse(daemon, id, daemon->refusal_err, daemon->refusal);
	else if (kbd_outcast_explain(daemon, text))
		kbd_calls_refuse(daemon, id, ENOTCONN, text);
	else
		kbd_calls_refuse(daemon, id, ENOTCONN,
				 "the cluster has no controller: most of its daemons cannot be reached");
}

static void above_linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct kbd_daemon *daemon = arg;

	daemon->above_link = NULL;
	daemon->above_wrong = status || peer->id != daemon->above_id;
	note_refusal(daemon, peer, status);
	if (daemon->above_wrong && status != -ECANCELED)
		end_scout(daemon);
	if (status)
		return;
	if (peer->id != daemon->above_id) {
		uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
		return;
	}
	daemon->above = kbd_frames_new((uv_stream_t *)tcp, &above_ops, daemon);
	kbd_calls_tick(daemon);
}

/*
 * Pick the next voter in turn as the presumed controller. A removed node no longer learns who the controller is, but
 * its command still waits for the confirmation that the daemon may be stopped.
 */
static s32 guess_controller(struct kbd_daemon *daemon, const char **address)
{
	struct kbd_raft_member member, best = { .id = -1 };
	u32 first = (u32)daemon->above_id + daemon->above_wrong;
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++)
		if (member.role == KBD_RAFT_VOTER && member.id != daemon->conf.self.id &&
		    (best.id < 0 || member.id - first < best.id - first))
			best = member;
	*address = best.address;
	return best.id;
}

void kbd_calls_hang_up(struct kbd_daemon *daemon)
{
	if (daemon->above)
		kbd_frames_close(daemon->above);
	daemon->above = NULL;
	if (daemon->above_link)
		kbd_link_cancel(daemon->above_link);
}

/* Connect to the present controller. Return: false if there is no connection yet. */
static bool reach(struct kbd_daemon *daemon, const struct kbd_call *call)
{
	const char *address = NULL;
	s32 leader = daemon->raft ? kbd_raft_leader(daemon->raft, &address) : -1;
	bool lost = leader < 0 && (call->scout || (call->conn && daemon->removed));

	if (leader >= 0)
		daemon->removed = false;
	if (daemon->raft &&
	    (lost || kbd_goals_departed(kbd_controller_state(daemon->ctl), daemon->conf.self.id)))
		leader = guess_controller(daemon, &address);
	if (leader == daemon->conf.self.id || leader < 0 || !address)
		return false;
	if (leader != daemon->above_id) {
		kbd_calls_hang_up(daemon);
		daemon->above_id = leader;
	}
	daemon->above_wrong = false;
	if (daemon->above)
		return true;
	if (!daemon->above_link)
		daemon->above_link = kbd_link_connect(&daemon->loop, &daemon->conf.self, address,
						      KBD_FOR_REQUESTS, above_linked, daemon);
	return false;
}

static void route(struct kbd_daemon *daemon, struct kbd_call *call)
{
	/* During a controller handover, all requests except heartbeats wait for the next controller. */
	if (call->kind == KBD_HEARTBEAT ? daemon->leads : kbd_daemon_leads(daemon)) {
		carry_out(daemon, call);
	} else if (call->passed) {
		kbd_calls_refuse(daemon, call->id, ENOTCONN, "this daemon is not the controller");
	} else if (daemon->diverged) {
		kbd_calls_refuse(daemon, call->id, EILSEQ, daemon->trouble);
	} else if (reach(daemon, call)) {
		call->sent = true;
		call->above = daemon->above;
		kbd_frames_send(daemon->above, call->id, KBD_FRAME_PASSED, call->data, call->len);
	}
}

/* Whether this daemon's own log ends with its removal. That of a new member may, for a moment. */
static bool seems_removed(struct kbd_daemon *daemon)
{
	struct kbd_raft_member member;

	return kbd_raft_members_index(daemon->raft) &&
	       kbd_goals_departed(kbd_controller_state(daemon->ctl), daemon->conf.self.id) &&
	       !kbd_members_find(daemon, daemon->conf.self.id, &member);
}

/*
 * A daemon without a controller sends a status request (a "scout") to the other voters in turn. The response shows
 * whether this daemon was removed while it was stopped. The request also lets a controller detect that its own log is
 * an old copy.
 */
static void send_scout(struct kbd_daemon *daemon)
{
	struct kbd_buf buf = { 0 };
	struct kbd_call *call;

	for (call = daemon->calls; call; call = call->next)
		if (call->scout)
			return;
	kbd_begin(&buf, KBD_STATUS);
	/* Only a controller that has changed its members after this entry answers. */
	kbd_put_u64(&buf, KBD_A_INDEX, seems_removed(daemon) ?
		    kbd_raft_members_index(daemon->raft) - 1 : kbd_raft_last(daemon->raft));
	kbd_outcast_put_members(daemon, &buf);
	call_new(daemon, 0, buf.data, buf.len)->scout = true;
	daemon->scout_ms = uv_now(&daemon->loop);
	daemon->n_calls++;
	kbd_buf_free(&buf);
}

static bool lists_daemon(const struct kbd_message *status, s32 id)
{
	struct kbd_attr attr, member[KBD_DAEMON_END];
	size_t pos = 0;

	while (kbd_each(status->body, status->len, &pos, &attr)) {
		if (attr.type != KBD_A_DAEMON)
			continue;
		kbd_open(&attr, member, KBD_DAEMON_END);
		if ((s32)kbd_u32(&member[KBD_DAEMON_ID]) == id)
			return true;
	}
	return false;
}

static bool lists_broker(const struct kbd_message *status, s32 id)
{
	struct kbd_attr attr, broker[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];
	size_t pos = 0;

	while (kbd_each(status->body, status->len, &pos, &attr)) {
		if (attr.type != KBD_A_BROKER)
			continue;
		kbd_open(&attr, broker, KBD_A_END);
		kbd_open(&broker[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
		if ((s32)kbd_u32(&peer[KBROKER_A_PEER_ID]) == id)
			return true;
	}
	return false;
}

/* The brokers in @status are committed, and none can be removed while it has replicas. */
static void take_scouted(struct kbd_daemon *daemon, const struct kbd_message *status)
{
	static const char left[] = "the cluster has removed this node";

	daemon->removed = !lists_daemon(status, daemon->conf.self.id);
	if (!daemon->removed || daemon->diverged || lists_broker(status, daemon->conf.self.id) ||
	    kbd_marker_is_set(daemon->conf.dir, KBD_LEFT))
		return;
	kbd_marker_set(daemon->conf.dir, KBD_LEFT, left);
	kbd_log("%s", left);
}

static void above_frame(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data,
			size_t len)
{
	struct kbd_daemon *daemon = arg;
	struct kbd_call *call = call_find(daemon, token);
	struct kbd_raft_member member;
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	if (!(flags & KBD_FRAME_ANSWER) || kbd_decode(&msg, data, len, why)) {
		kbd_frames_close(conn);
		return;
	}
	if (kbd_u32(&msg.attr[KBD_A_ERROR]) == EILSEQ && daemon->raft &&
	    kbd_members_find(daemon, daemon->above_id, &member))
		kbd_outcast_diverged(daemon, member.address);
	/* ENOTCONN: the peer is not the controller and has done nothing, so a retry is safe. */
	if (kbd_u32(&msg.attr[KBD_A_ERROR]) == ENOTCONN) {
		daemon->above_wrong |= conn == daemon->above;
		if (call && call->above == conn && !call->session) {
			call->sent = false;
			call->above = NULL;
			end_scout(daemon);
			return;
		}
	}
	if (call && call->scout && kbd_u32(&msg.attr[KBD_A_ERROR]) == EIDRM) {
		snprintf(daemon->refusal, sizeof(daemon->refusal), "%s", kbd_text(&msg.attr[KBD_A_MESSAGE]));
		daemon->refusal_err = EIDRM;
		daemon->refusal_ms = uv_now(&daemon->loop);
	}
	kbd_generations_heard(daemon->generations, &msg);
	if (call && call->kind == KBD_HEARTBEAT)
		kbd_level_heard(daemon, &msg);
	if (msg.attr[KBD_A_PROBE].data)
		kbd_reach_probe(daemon->reach, kbd_u64(&msg.attr[KBD_A_PROBE]));
	if (call && call->scout && !kbd_u32(&msg.attr[KBD_A_ERROR]))
		take_scouted(daemon, &msg);
	kbd_calls_reply(daemon, token, data, len);
}

static void above_closed(void *arg, struct kbd_frames *conn, int status)
{
	struct kbd_daemon *daemon = arg;
	struct kbd_call *call, *next;

	(void)status;
	if (daemon->above == conn)
		daemon->above = NULL;
	for (call = daemon->calls; call; call = next) {
		next = call->next;
		if (call->above != conn || call->answered)
			continue;
		call->above = NULL;
		if (call->session)
			lose(daemon, call);
		else if (call->kind == KBD_STATUS || call->kind == KBD_PROGRESS || call->kind == KBD_JOIN ||
			 call->kind == KBD_HEALTH || call->kind == KBD_HANDOVER)
			call->sent = false;
		else
			kbd_calls_refuse(daemon, call->id, EAGAIN,
					 "the connection to the controller was lost; the request may have succeeded");
	}
}

static const struct kbd_frames_ops above_ops = {
	.frame = above_frame,
	.closed = above_closed,
};

/* ---- clients ---- */

static void request(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data,
		    size_t len)
{
	struct kbd_daemon *daemon = arg;
	struct kbd_call *call;

	if (flags & KBD_FRAME_ANSWER) {
		kbd_frames_close(conn);
		return;
	}
	call = call_new(daemon, token, data, len);
	daemon->n_calls++;
	call->conn = conn;
	if (len > KBD_RAFT_ENTRY_MAX) {
		kbd_calls_refuse(daemon, call->id, EMSGSIZE, "the request is too large");
		return;
	}
	/* Heartbeats are exempt from the limit, because they never wait long. */
	if (daemon->n_calls > CALLS_MAX && call->kind != KBD_HEARTBEAT) {
		kbd_calls_refuse(daemon, call->id, EAGAIN,
				 "too many requests are waiting for the controller; try again later");
		return;
	}
	call->passed = flags & KBD_FRAME_PASSED;
	route(daemon, call);
}

static void asker_gone(void *arg, struct kbd_frames *conn, int status)
{
	struct kbd_daemon *daemon = arg;
	struct kbd_call *call, *next;

	(void)status;
	daemon->conns--;
	for (call = daemon->calls; call; call = next) {
		next = call->next;
		if (call->conn != conn)
			continue;
		call->conn = NULL;
		if (!call->sent)
			call_free(daemon, call);
	}
}

static const struct kbd_frames_ops asker_ops = {
	.frame = request,
	.closed = asker_gone,
};

void kbd_calls_accept(struct kbd_daemon *daemon, uv_stream_t *stream, const struct kbd_proved *peer)
{
	struct kbd_frames *conn;

	if (daemon->conns >= CONNS_MAX) {
		uv_close((uv_handle_t *)stream, (uv_close_cb)free);
		return;
	}
	conn = kbd_frames_new(stream, &asker_ops, daemon);
	if (!conn)
		return;
	daemon->conns++;
	if (peer && peer->id >= 0)
		kbd_frames_set_peer(conn, kbd_raft_id(peer->id, peer->life));
}

void kbd_calls_ask(struct kbd_daemon *daemon, u64 token, const void *data, size_t len)
{
	struct kbd_call *call = call_new(daemon, token, data, len);

	call->session = true;
	route(daemon, call);
}

void kbd_calls_send(struct kbd_daemon *daemon, const void *data, size_t len)
{
	/* The call has no connection, so its response is discarded. */
	struct kbd_call *call = call_new(daemon, 0, data, len);

	daemon->n_calls++;
	route(daemon, call);
}

void kbd_calls_forget(struct kbd_daemon *daemon, u64 token)
{
	struct kbd_call *call = daemon->calls;

	while (call && !(call->session && call->token == token))
		call = call->next;
	if (call)
		call_free(daemon, call);
}

/* ---- time ---- */

void kbd_calls_work(struct kbd_daemon *daemon)
{
	struct kbd_call *call, *next;

	/* The session's callbacks may append requests to the list, so read call->next after them. */
	for (call = daemon->calls; call; call = next) {
		if (call->answered && call->data)
			kbd_session_answer(daemon->session, call->token, call->data, call->len);
		else if (call->answered)
			kbd_session_lost(daemon->session, call->token);
		next = call->next;
		if (call->answered)
			call_free(daemon, call);
	}
}

static void give_up(struct kbd_daemon *daemon, struct kbd_call *call)
{
	if (call->session)
		lose(daemon, call);
	else if (call->sent)
		kbd_calls_refuse(daemon, call->id, ETIMEDOUT,
				 "the controller has not answered; the request may still succeed");
	else if (daemon->leads && !kbd_daemon_is_usable(daemon))
		kbd_calls_refuse(daemon, call->id, EAGAIN,
				 "the cluster is not ready yet: see 'kbroker cluster status'");
	else if (daemon->leads)
		kbd_calls_refuse(daemon, call->id, EAGAIN,
				 "no other daemon has taken over as the controller; try again");
	else
		refuse_without_controller(daemon, call->id);
}

/*
 * Return the timeout of @call. Once the controller has a request, it may execute it, so the request must not be
 * repeated. The session calls kbd_calls_forget() when its kernel no longer waits.
 */
static u64 limit_ms(const struct kbd_call *call)
{
	if (call->kind == KBD_HEARTBEAT || !call->sent)
		return call->session ? SESSION_MS : WAIT_MS;
	return call->session || call->passed ? U64_MAX : ANSWER_MS;
}

void kbd_calls_tick(struct kbd_daemon *daemon)
{
	u64 now = uv_now(&daemon->loop);
	struct kbd_call *call, *next;
	bool waiting = false;
	const char *address;

	for (call = daemon->calls; call; call = next) {
		next = call->next;
		if (call->answered)
			continue;
		waiting |= call->conn && !call->sent && now - call->since_ms >= GUESS_MS;
		if (now - call->since_ms >= limit_ms(call))
			give_up(daemon, call);
		else if (!call->sent)
			route(daemon, call);
	}
	daemon->command_waits = waiting;
	/* A removed daemon may go on naming its last controller. */
	if (!daemon->raft || !daemon->scout_ms ||
	    (kbd_raft_leader(daemon->raft, &address) >= 0 &&
	     (!kbd_goals_departed(kbd_controller_state(daemon->ctl), daemon->conf.self.id) ||
	      kbd_marker_is_set(daemon->conf.dir, KBD_LEFT))))
		daemon->scout_ms = now;
	if ((waiting || now - daemon->scout_ms >= SCOUT_MS) && daemon->raft && !daemon->leads && !daemon->removed)
		send_scout(daemon);
}
