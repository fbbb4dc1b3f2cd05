// SPDX-License-Identifier: GPL-2.0-only
/*
 * A client's connection: a state machine that is driven by one work item.
 *
 * The callbacks of the socket, of the timer and of parked requests only queue the work. The work receives data, starts
 * requests in order, resumes parked requests and sends responses in order. It never sleeps waiting for the client. Each
 * run has a budget, so that busy connections take turns.
 *
 * A connection is OPEN until the client has finished, the broker stops, or a
 * request asks to close it. It is then ANSWERING until the last response is
 * sent, and LINGERING until the client has received everything or
 * KBR_CONN_LINGER_MS have passed; then the work frees it. To end it sooner,
 * set KBR_CONN_CLOSE or reset the socket (kbr_conn_reset()), and queue the
 * work.
 *
 * A frame's buffer grows as bytes arrive, so a large length field alone allocates nothing. The memory of frames and
 * responses is counted per connection and per broker. Above either limit, no large frame is started. Small frames, and
 * clients that hold little memory, have a reserve, so that slow large frames do not block them. All CPUs share the
 * broker's counter, so a connection reports small changes only at the end of a run.
 */
#include <linux/cred.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/tcp.h>
#include <net/sock.h>
#include <net/tcp.h>
#include <net/tcp_states.h>

#include "auth/token.h"
#include "broker/cluster.h"
#include "kbr_hostfile.h"
#include "kbr_timer.h"
#include "kbr_unaligned.h"
#include "server/server.h"

#define CREATE_TRACE_POINTS
#include "server/trace.h"

/* Most receive-and-send iterations in one run of a connection's work item, and bytes received per iteration */
#define KBR_CONN_TURNS		32
#define KBR_CONN_TURN_BYTES	(1u << 20)
/* A run of a connection's work item starts no additional receive-and-send iteration after this many ms. */
#define KBR_CONN_RUN_MS		20
/* Size of a frame's first buffer, and the factor by which a full buffer grows */
#define KBR_FRAME_FIRST		4096
#define KBR_FRAME_GROWTH	16
/* Every request begins with API key, version and correlation id, bytes */
#define KBR_FRAME_MIN		8
/* While memory is short, a connection must transfer 1/KBR_STALL_PART of the bytes that it holds per KBR_STALL_MS. */
#define KBR_STALL_PART		16
/* A connection reports a change in its memory use at once if it exceeds queued.max.request.bytes / this value. */
#define KBR_CONN_REPORT_PART	4096
/* How long a closing connection waits for the client to receive the remaining data, ms */
#define KBR_CONN_LINGER_MS	3000
/* Interval between attempts to send the TLS close_notify alert while the socket is full, ms */
#define KBR_CONN_GOODBYE_MS	20
/*
 * A TLS connection cannot be rekeyed, so it is closed after this many bytes or records in one direction. Some clients
 * rekey after 128 GiB, others after 2^24 records; the margin covers data in flight. The ciphers are safe for longer.
 */
#define KBR_CONN_KEY_BYTES_MAX		(100ull << 30)
#define KBR_CONN_KEY_RECORDS_MAX	(15ull << 20)
/* First two bytes of every TLS handshake record */
#define KBR_TLS_HANDSHAKE	0x1603

/* ---- wake-ups ---- */

void kbr_conn_kick(struct kbr_conn *conn)
{
	queue_work(conn->server->wq, &conn->work);
}

static void kbr_conn_timer(struct timer_list *timer)
{
	struct kbr_conn *conn = container_of(timer, struct kbr_conn, timer);

	kbr_conn_kick(conn);
}

/* The socket's data_ready callback; runs in softirq context. */
static void kbr_conn_socket_news(struct sock *sk)
{
	struct kbr_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	if (conn) {
		/* The original callback lets kTLS parse the received records. */
		if (conn->tls)
			conn->data_ready(sk);
		kbr_conn_kick(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

/* Record in the flags whether the client has half-closed or disconnected. The caller holds sk_callback_lock. */
static void kbr_conn_note_state(struct kbr_conn *conn, const struct sock *sk)
{
	if (sk->sk_state == TCP_CLOSE)
		set_bit(KBR_CONN_GONE, &conn->flags);
	else if (sk->sk_shutdown & RCV_SHUTDOWN)
		set_bit(KBR_CONN_FINISHED, &conn->flags);
}

static void kbr_conn_state_change(struct sock *sk)
{
	struct kbr_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	if (conn) {
		kbr_conn_note_state(conn, sk);
		kbr_conn_kick(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_conn_write_space(struct sock *sk)
{
	struct kbr_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	/* The original callback lets kTLS send the records that did not fit before. */
	if (conn && conn->tls)
		conn->write_space(sk);
	/* Wake the work only when a good part of the send buffer is free. */
	if (conn && sk_stream_is_writeable(sk)) {
		clear_bit(SOCK_NOSPACE, &sk->sk_socket->flags);
		kbr_conn_kick(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_conn_take_callbacks(struct kbr_conn *conn)
{
	struct sock *sk = conn->sock->sk;

	write_lock_bh(&sk->sk_callback_lock);
	/* A plaintext socket has inherited the listener's callback, so take the original from the listener. */
	conn->data_ready = conn->tls ? sk->sk_data_ready : conn->listener->data_ready;
	conn->state_change = sk->sk_state_change;
	conn->write_space = sk->sk_write_space;
	sk->sk_user_data = conn;
	sk->sk_data_ready = kbr_conn_socket_news;
	sk->sk_state_change = kbr_conn_state_change;
	sk->sk_write_space = kbr_conn_write_space;
	kbr_conn_note_state(conn, sk);
	write_unlock_bh(&sk->sk_callback_lock);
}

/* Restore the socket's original callbacks, so that the socket no longer queues the work. */
static void kbr_conn_give_callbacks(struct kbr_conn *conn)
{
	struct sock *sk = conn->sock->sk;

	write_lock_bh(&sk->sk_callback_lock);
	sk->sk_user_data = NULL;
	sk->sk_data_ready = conn->data_ready;
	sk->sk_state_change = conn->state_change;
	sk->sk_write_space = conn->write_space;
	write_unlock_bh(&sk->sk_callback_lock);
}

/* ---- memory ---- */

/* Return the memory of all connections, including the change that @conn has not reported yet. */
static s64 kbr_conn_server_bytes(const struct kbr_conn *conn)
{
	return atomic64_read(&conn->server->bytes) + conn->unreported;
}

/* Add the connection's change in memory use to the shared counters, and wake connections that wait for memory. */
static void kbr_conn_report(struct kbr_conn *conn)
{
	struct kbr_server *server = conn->server;
	s64 sum, bytes = conn->unreported;

	if (!bytes)
		return;
	conn->unreported = 0;
	kbr_client_memory_add(&server->holdings, conn->holder, bytes);
	/* This is a full barrier, which pairs with the one in kbr_conn_starves(). */
	sum = atomic64_add_return(bytes, &server->bytes);
	if (bytes < 0 && atomic_read(&server->starved) && sum < kbr_server_bytes_max(server))
		kbr_server_feed(server);
}

void kbr_conn_charge(struct kbr_conn *conn, s64 bytes)
{
	WRITE_ONCE(conn->bytes, conn->bytes + bytes);
	conn->unreported += bytes;
	if (abs(conn->unreported) > kbr_server_bytes_max(conn->server) / KBR_CONN_REPORT_PART)
		kbr_conn_report(conn);
}

static void kbr_conn_charge_request(struct kbr_conn *conn, struct kbr_request *req)
{
	size_t now = sizeof(*req) + (req->frame ? req->frame_len : 0) + req->reply.size +
		     req->pinned + req->slices_held + req->slices_room * sizeof(*req->slices);

	kbr_conn_charge(conn, (s64)now - (s64)req->charged);
	req->charged = now;
}

/* May @conn exceed queued.max.request.bytes, because its address holds little memory even with @more bytes? */
static bool kbr_conn_is_small(const struct kbr_conn *conn, s64 more)
{
	const struct kbr_server *server = conn->server;
	u64 max = kbr_server_bytes_max(server);

	return kbr_client_memory_of(&server->holdings, conn->holder) + conn->unreported + more <
	       max / KBR_SMALL_PART && kbr_conn_server_bytes(conn) < KBR_SMALL_SHARE * max;
}

bool kbr_conn_may_grow(struct kbr_conn *conn)
{
	if (conn->peer_id >= 0 ||
	    kbr_conn_server_bytes(conn) - conn->bytes < 2 * kbr_server_bytes_max(conn->server) ||
	    kbr_conn_is_small(conn, 0))
		return true;
	kbr_server_sweep_soon(conn->server);
	return kbr_shortage_note(conn->server->broker, KBR_SHORT_OF_REQUEST_MEMORY);
}

/* Charge a large reply before it is allocated. As with a large frame, growth is refused when memory is short. */
static bool kbr_conn_reply_may_grow(struct kbr_wire_writer *reply, size_t size)
{
	struct kbr_request *req = container_of(reply, struct kbr_request, reply);
	struct kbr_conn *conn = req->conn;

	if (size <= KBR_FRAME_SMALL)
		return true;
	kbr_conn_charge_request(conn, req);
	kbr_conn_charge(conn, size - reply->size);
	req->charged += size - reply->size;
	return kbr_conn_may_grow(conn);
}

/* Is the broker too short of memory to start receiving the next frame of @conn? */
static bool kbr_conn_lacks_room(const struct kbr_conn *conn)
{
	u64 max = kbr_server_bytes_max(conn->server);

	/* Connections from other brokers are exempt from the memory limit: they are few, and replication must go on. */
	if (conn->peer_id >= 0)
		return false;
	if (conn->frame_len <= KBR_FRAME_SMALL)
		max *= KBR_FRAME_SMALL_SHARE;
	return kbr_conn_server_bytes(conn) >= max && !kbr_conn_is_small(conn, conn->frame_len);
}

/* Must the next frame wait for memory? If so, register @conn to be woken when memory is freed. */
static bool kbr_conn_starves(struct kbr_conn *conn)
{
	bool is_short = kbr_conn_lacks_room(conn);

	if (is_short && !test_and_set_bit(KBR_CONN_STARVED, &conn->flags)) {
		if (atomic_inc_return(&conn->server->starved) == 1)
			kbr_server_sweep_soon(conn->server);
		smp_mb__after_atomic();	/* pairs with the barrier in kbr_conn_report() */
		is_short = kbr_conn_lacks_room(conn);
	}
	if (!is_short && test_and_clear_bit(KBR_CONN_STARVED, &conn->flags))
		atomic_dec(&conn->server->starved);
	return is_short;
}

/* ---- requests ---- */

static void kbr_conn_free_frame(struct kbr_conn *conn)
{
	if (conn->frame && kbr_conn_frame_is_secret(conn))
		kvfree_sensitive(conn->frame, conn->frame_got);
	else
		kbr_buffer_cache_free(conn->server->broker->buffer_cache, conn->frame, conn->frame_room);
}

static void kbr_conn_drop_frame(struct kbr_conn *conn)
{
	kbr_conn_charge(conn, -(s64)conn->frame_room);
	kbr_conn_free_frame(conn);
	conn->frame = NULL;
	conn->frame_room = 0;
	conn->frame_got = 0;
	conn->head_len = 0;
}

/* Free the handler's state and the frame. The reply stays until it is sent. */
static void kbr_conn_end_request(struct kbr_request *req)
{
	kbr_waiter_drop(&req->waiter);
	if (req->handler && req->handler->drop)
		req->handler->drop(req);
	req->handler = NULL;
	req->pinned = 0;
	kbr_request_drop_frame(req);
}

static void kbr_conn_free_request(struct kbr_conn *conn, struct kbr_request *req)
{
	kbr_conn_end_request(req);
	kbr_request_drop_slices(req);
	kbr_wire_writer_free(&req->reply);
	kbr_conn_charge(conn, -(s64)req->charged);
	list_del(&req->node);
	WRITE_ONCE(conn->in_flight, conn->in_flight - 1);
	kfree(req);
}

static void kbr_conn_drop_requests(struct kbr_conn *conn)
{
	struct kbr_request *req, *next;

	list_for_each_entry_safe(req, next, &conn->requests, node)
		kbr_conn_free_request(conn, req);
	kbr_share_sessions_end(conn);
	kbr_conn_drop_frame(conn);
	WRITE_ONCE(conn->blocked, false);
}

static void kbr_conn_stop_receiving(struct kbr_conn *conn)
{
	if (conn->state != KBR_CONN_OPEN)
		return;
	WRITE_ONCE(conn->state, KBR_CONN_ANSWERING);
	kbr_conn_drop_frame(conn);
	if (test_and_clear_bit(KBR_CONN_STARVED, &conn->flags))
		atomic_dec(&conn->server->starved);
}

/* The client sent something that is not a supported request: read nothing more from it. */
static __printf(2, 3) void kbr_conn_refuse(struct kbr_conn *conn, const char *fmt, ...)
{
	struct va_format why = { .fmt = fmt };
	va_list args;

	atomic64_inc(&conn->listener->malformed);
	va_start(args, fmt);
	why.va = &args;
	pr_info_ratelimited("%s: closing connection %lu from %pISpc: %pV\n",
			    conn->server->broker->name, conn->id, &conn->peer, &why);
	va_end(args);
	kbr_conn_stop_receiving(conn);
}

/* Act on the @state that the handler of @req has returned. */
static void kbr_conn_settle_request(struct kbr_conn *conn, struct kbr_request *req,
				    enum kbr_request_state state)
{
	kbr_request_charge(req, state == KBR_REQUEST_DONE);
	if (state == KBR_REQUEST_DONE) {
		kbr_response_end(&req->reply, req->slices_bytes);
		if (kbr_request_is_futile(req))
			state = KBR_REQUEST_CLOSE;
	}
	req->state = state;
	/* A client must not wait for records beyond the end of its token. */
	if (state == KBR_REQUEST_PARKED && !req->settled && kbr_conn_has_token(conn) &&
	    (req->header.key == KBR_API_FETCH || req->header.key == KBR_API_SHARE_FETCH))
		req->deadline = min(req->deadline, conn->user_until);
	if (unlikely(test_bit(KBR_CONN_STRANGER, &conn->flags)) && !kbr_conn_is_stranger(conn))
		kbr_strangers_del(conn);
	trace_kbroker_request_handle(req, req->reply.len + req->slices_bytes);
	if (state != KBR_REQUEST_PARKED)
		kbr_conn_end_request(req);
	/* @req->last closes the connection. Defer that while a Produce waits to append, or its wait would end early. */
	conn->dismissed |= req->last && (state != KBR_REQUEST_PARKED || req->settled);
	if (state == KBR_REQUEST_CLOSE || conn->dismissed)
		kbr_conn_stop_receiving(conn);
	else if (req->refused)
		kbr_conn_refuse(conn, "%s (API %d)", req->refused, req->header.key);
	kbr_conn_charge_request(conn, req);
}

/* Reject a too new ApiVersions request as Kafka does: with a version 0 response that lists the supported range. */
static void kbr_conn_answer_versions(struct kbr_conn *conn, struct kbr_request *req)
{
	const struct kbr_api *api = kbr_api_find(KBR_API_API_VERSIONS);

	req->header.api = api;
	req->header.version = 0;
	kbr_response_begin(&req->reply, &req->header);
	kbr_put_s16(&req->reply, 35);	/* UNSUPPORTED_VERSION */
	kbr_put_count(&req->reply, 1);
	kbr_put_s16(&req->reply, KBR_API_API_VERSIONS);
	kbr_put_s16(&req->reply, api->min);
	kbr_put_s16(&req->reply, api->max);
	kbr_conn_settle_request(conn, req, KBR_REQUEST_DONE);
}

static void kbr_conn_note_request(struct kbr_conn *conn, const struct kbr_request_header *header)
{
	const struct kbr_str *id = &header->client_id;
	size_t len = clamp(id->len, 0, KBR_CLIENT_NAME_MAX);

	WRITE_ONCE(conn->taken, conn->taken + 1);
	if (header->key >= 0 && header->key < ARRAY_SIZE(conn->versions))
		WRITE_ONCE(conn->versions[header->key], header->version);
	if (strlen(conn->client_id) == len && !memcmp(conn->client_id, id->at, len))
		return;
	spin_lock(&conn->info_lock);
	memcpy(conn->client_id, id->at, len);
	conn->client_id[len] = '\0';
	spin_unlock(&conn->info_lock);
	kbr_quota_release(conn->server->broker, &conn->quotas);
}

/* Handle a bare SASL message. Neither the frame nor the response has a Kafka header. */
static void kbr_conn_start_token(struct kbr_conn *conn, struct kbr_request *req)
{
	req->header.key = KBR_API_SASL_AUTHENTICATE;
	req->header.api = kbr_api_find(req->header.key);
	req->handler = &kbr_handle_sasl_token;
	kbr_put_s32(&req->reply, 0);
	kbr_conn_settle_request(conn, req, req->handler->start(req));
}

/* Start or resume the handler. If there are quotas, measure its run time for the request quota. */
static enum kbr_request_state kbr_conn_handle(struct kbr_request *req, bool begins, bool expired)
{
	ktime_t began = kbr_quotas_used(req->conn->server->broker) ? ktime_get() : 0;
	enum kbr_request_state state;

	state = begins ? req->handler->start(req) : req->handler->resume(req, expired);
	if (began)
		req->worked += ktime_to_ns(ktime_sub(ktime_get(), began));
	return state;
}

/* Decode the header, check that the request is allowed and well-formed, and start its handler. */
static void kbr_conn_start_request(struct kbr_conn *conn, struct kbr_request *req)
{
	struct kbr_request_header *header = &req->header;
	const struct kbr_field *over = NULL;
	const char *why = NULL;
	int err;

	kbr_wire_reader_init(&req->body, req->frame, req->frame_len, false);
	if (conn->auth_raw) {
		kbr_conn_start_token(conn, req);
		return;
	}
	err = kbr_request_decode_header(&req->body, header);
	trace_kbroker_request_receive(req, req->frame_len);
	if (err == -EPROTONOSUPPORT && header->key == KBR_API_API_VERSIONS) {
		kbr_conn_answer_versions(conn, req);
		return;
	}
	if (!err) {
		why = kbr_conn_check_allowed(conn, header->key);
		if (!why && !kbr_request_may_use_api(req, header->key))
			why = "it has sent an admin request, but this listener serves only producers and consumers";
		if (kbr_cluster_is_outcast(conn->server->broker))
			why = "this node's records may differ from the cluster's";
		req->handler = kbr_handler_find(header->key);
		if (why)
			err = -EACCES;
		else if (!req->handler)
			err = -EOPNOTSUPP;
		else if (header->key != KBR_API_PRODUCE && req->frame_len > KBR_REQUEST_BYTES_MAX)
			err = -EPROTO;
		else
			err = kbr_request_check(&req->body, header, &over);
	}
	if (!err && !(kbr_conn_take_cred(conn) && kbr_conn_identify(conn)))
		err = -ENOMEM;
	if (err) {
		req->handler = NULL;
		if (why)
			kbr_conn_refuse(conn, "%s", why);
		else if (err == -EOPNOTSUPP)
			kbr_conn_refuse(conn, "unknown API %d", header->key);
		else if (err == -EPROTONOSUPPORT)
			kbr_conn_refuse(conn, "unsupported version %d of API %d", header->version,
					header->key);
		else if (over)
			kbr_conn_refuse(conn, "request of API %d has more than %u %s", header->key,
					over->most, over->name);
		else if (err == -EPROTO)
			kbr_conn_refuse(conn, "malformed request of API %d", header->key);
		kbr_conn_settle_request(conn, req, KBR_REQUEST_CLOSE);
		return;
	}
	kbr_conn_note_request(conn, header);
	/* The response may be outdated, but it names other brokers. Make the client ask those. */
	if (unlikely(READ_ONCE(conn->server->broker->withdrawn)))
		req->last = header->key == KBR_API_METADATA ||
			    header->key == KBR_API_FIND_COORDINATOR;
	kbr_request_find_quotas(req);
	kbr_request_charge_frame(req);
	kbr_response_begin(&req->reply, header);
	kbr_conn_settle_request(conn, req, kbr_conn_handle(req, true, false));
}

/* Turn the completely received frame into a request, and start the request. */
static int kbr_conn_take_frame(struct kbr_conn *conn)
{
	struct kbr_request *req = kzalloc(sizeof(*req), GFP_KERNEL);

	if (!req)
		return -ENOMEM;
	req->conn = conn;
	req->frame = conn->frame;
	req->frame_len = conn->frame_len;
	req->frame_room = conn->frame_room;
	req->secret = kbr_conn_frame_is_secret(conn);
	req->received = ktime_get();
	req->began = req->received;
	kbr_wire_writer_init(&req->reply, KBR_REPLY_BYTES_MAX, false);
	req->reply.may_grow = kbr_conn_reply_may_grow;
	conn->frame = NULL;
	kbr_conn_drop_frame(conn);
	list_add_tail(&req->node, &conn->requests);
	WRITE_ONCE(conn->in_flight, conn->in_flight + 1);
	kbr_conn_charge_request(conn, req);
	kbr_conn_start_request(conn, req);
	return 0;
}

/* Has the client half-closed or disconnected? This also works while the socket is not being read. */
static bool kbr_conn_peer_finished(struct kbr_conn *conn)
{
	bool finished = true;

	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		finished = READ_ONCE(conn->sock->sk->sk_shutdown) & RCV_SHUTDOWN;
	mutex_unlock(&conn->sock_lock);
	return finished;
}

/*
 * Has another broker sent its next request, for example to report a sync? Then its waiting Fetch is answered early, so
 * that the new request gets read.
 */
static bool kbr_conn_peer_speaks(struct kbr_conn *conn)
{
	bool speaks = false;

	if (conn->peer_id < 0)
		return false;
	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		speaks = !skb_queue_empty_lockless(&conn->sock->sk->sk_receive_queue);
	mutex_unlock(&conn->sock_lock);
	return speaks;
}

/*
 * Should the parked @req be answered before its deadline? It does not wait for new data if the connection is closing,
 * nor for longer than KBR_STALL_MS while memory is short.
 */
static bool kbr_conn_cuts_short(struct kbr_conn *conn, const struct kbr_request *req, ktime_t now)
{
	if (req->settled || req->in_line)
		return false;
	if (conn->state != KBR_CONN_OPEN)
		return true;
	/* A handler with .lasting set keeps waiting even if the client disconnects or memory is short. */
	if (req->handler->lasting)
		return false;
	return kbr_conn_peer_finished(conn) || kbr_conn_peer_speaks(conn) ||
	       (kbr_conn_server_bytes(conn) >= kbr_server_bytes_max(conn->server) &&
		ktime_ms_delta(now, req->received) >= KBR_STALL_MS);
}

/* Resume the parked requests that were woken or have expired. Return: true if there were any. */
static bool kbr_conn_resume(struct kbr_conn *conn)
{
	enum kbr_request_state state;
	struct kbr_request *req;
	bool expired, any = false;
	ktime_t now = ktime_get();

	list_for_each_entry(req, &conn->requests, node) {
		if (req->state != KBR_REQUEST_PARKED)
			continue;
		expired = ktime_after(now, req->deadline) || kbr_conn_cuts_short(conn, req, now);
		if (!kbr_waiter_take_news(&req->waiter) && !expired)
			continue;
		state = kbr_conn_take_cred(conn) ? kbr_conn_handle(req, false, expired) : KBR_REQUEST_CLOSE;
		if (WARN_ON_ONCE(expired && state == KBR_REQUEST_PARKED))
			state = KBR_REQUEST_CLOSE;
		kbr_conn_settle_request(conn, req, state);
		any = true;
	}
	return any;
}

/* ---- receiving ---- */

static int kbr_conn_recv(struct kbr_conn *conn, void *buf, size_t len)
{
	struct msghdr msg = { .msg_flags = MSG_DONTWAIT };
	struct kvec vec = { .iov_base = buf, .iov_len = len };
	int ret = -ENOTCONN;

	mutex_lock(&conn->sock_lock);
	if (conn->sock && conn->tls)
		ret = kbr_tls_recv(conn->sock, buf, len);
	else if (conn->sock)
		ret = kernel_recvmsg(conn->sock, &msg, &vec, 1, len, MSG_DONTWAIT);
	mutex_unlock(&conn->sock_lock);
	if (ret > 0) {
		WRITE_ONCE(conn->received_bytes, conn->received_bytes + ret);
		WRITE_ONCE(conn->active, jiffies);
	}
	return ret;
}

static bool kbr_conn_may_receive(struct kbr_conn *conn)
{
	struct kbr_request *last;

	if (conn->state != KBR_CONN_OPEN || kbr_conn_is_muted(conn) ||
	    conn->in_flight >= KBR_CONN_REQUESTS_MAX ||
	    conn->bytes >= KBR_CONN_BYTES_MAX || (conn->in_flight && kbr_conn_is_stranger(conn)))
		return false;
	if (!list_empty(&conn->requests)) {
		last = list_last_entry(&conn->requests, struct kbr_request, node);
		if (last->state == KBR_REQUEST_PARKED && (!last->settled || last->ordered))
			return false;
	}
	return true;
}

/* Is memory too short to give a partly received frame @room bytes, which are charged already? */
static bool kbr_conn_cannot_grow(const struct kbr_conn *conn, size_t room)
{
	u64 max = kbr_server_bytes_max(conn->server), used = kbr_conn_server_bytes(conn) - room;

	/* The large tokens of strangers must leave room for the clients that have logged in. */
	if (kbr_conn_is_stranger(conn))
		return conn->frame_len > KBR_AUTH_FRAME_MAX && used >= max / 4;
	return conn->frame_len > KBR_FRAME_SMALL && conn->peer_id < 0 && used >= 2 * max;
}

/* Allocate or enlarge the buffer of the frame being received. */
static int kbr_conn_grow_frame(struct kbr_conn *conn)
{
	size_t room = conn->frame_room ? conn->frame_room * KBR_FRAME_GROWTH : KBR_FRAME_FIRST;
	u8 *frame = NULL;
	int err = -ENOMEM;

	/* If the last enlargement would copy more bytes than it adds, allocate the full length now. */
	if (room >= conn->frame_len / 2)
		room = conn->frame_len;
	/* Charge before allocating, because many connections may grow their buffers at the same time. */
	kbr_conn_charge(conn, room);
	if (conn->frame_room && kbr_conn_cannot_grow(conn, room) &&
	    !kbr_conn_is_small(conn, -(s64)conn->frame_room)) {
		kbr_shortage_note(conn->server->broker, KBR_SHORT_OF_REQUEST_MEMORY);
		err = -ENOBUFS;
	} else {
		frame = kbr_buffer_cache_alloc(conn->server->broker->buffer_cache, room);
	}
	if (!frame) {
		kbr_conn_charge(conn, -(s64)room);
		return err;
	}
	memcpy(frame, conn->frame, conn->frame_got);
	kbr_conn_free_frame(conn);
	kbr_conn_charge(conn, -(s64)conn->frame_room);
	conn->frame = frame;
	conn->frame_room = room;
	return 0;
}

/* Have the TLS keys reached their usage limit? Then the connection is closed, and the client reconnects. */
static bool kbr_conn_wears_keys(struct kbr_conn *conn)
{
	bool worn;

	if (!conn->tls)
		return false;
	mutex_lock(&conn->sock_lock);
	worn = conn->sock && kbr_tls_records(conn->sock) >= KBR_CONN_KEY_RECORDS_MAX;
	mutex_unlock(&conn->sock_lock);
	return worn || max(conn->received_bytes, conn->sent_bytes) >= KBR_CONN_KEY_BYTES_MAX;
}

/* Receive the next frame's size field. Return: 1 if it is complete and valid, 0 to stop for now, or -errno. */
static int kbr_conn_receive_head(struct kbr_conn *conn)
{
	bool token = conn->auth == KBR_CONN_AUTH_CHOSE && conn->mechanism == KBR_SASL_OAUTHBEARER;
	s32 len, strangers_max = KBR_AUTH_FRAME_MAX + (token ? KBROKER_TOKEN_MESSAGE_MAX : 0);
	int ret;

	if (!conn->head_len && !kbr_conn_may_receive(conn))
		return 0;
	if (!conn->head_len && kbr_conn_wears_keys(conn))
		return -EKEYEXPIRED;
	while (conn->head_len < sizeof(conn->head)) {
		ret = kbr_conn_recv(conn, (u8 *)&conn->head + conn->head_len,
				    sizeof(conn->head) - conn->head_len);
		if (!ret)
			kbr_conn_stop_receiving(conn);
		if (ret <= 0)
			return ret == -EAGAIN ? 0 : ret;
		conn->head_len += ret;
	}
	len = be32_to_cpu(conn->head);
	if (len < (conn->auth_raw ? 1 : KBR_FRAME_MIN) ||
	    len > READ_ONCE(conn->server->broker->config.request_bytes_max) ||
	    (len > strangers_max && kbr_conn_is_stranger(conn))) {
		if (!conn->tls && len >> 16 == KBR_TLS_HANDSHAKE)
			kbr_conn_refuse(conn, "the client uses TLS, but this listener does not");
		else if (token && len > 0)
			kbr_conn_refuse(conn, "its token is too long");
		else
			kbr_conn_refuse(conn, "invalid request size %d", len);
		return 0;
	}
	conn->frame_len = len;
	conn->frame_got = 0;
	return 1;
}

/*
 * Receive at most one frame. Return: 1 after progress; 0 if there is nothing to do now; -EKEYEXPIRED if the TLS keys
 * are used up; another -errno if the connection must be closed.
 */
static int kbr_conn_receive(struct kbr_conn *conn)
{
	unsigned int turn = 0;
	int ret;

	if (conn->state != KBR_CONN_OPEN)
		return 0;
	if (conn->head_len < sizeof(conn->head)) {
		ret = kbr_conn_receive_head(conn);
		if (ret <= 0)
			return ret;
	}
	if (!conn->frame_room && kbr_conn_starves(conn))
		return 0;
	while (conn->frame_got < conn->frame_len) {
		if (conn->frame_got == conn->frame_room) {
			ret = kbr_conn_grow_frame(conn);
			if (ret)
				return ret;
		}
		ret = kbr_conn_recv(conn, conn->frame + conn->frame_got,
				    conn->frame_room - conn->frame_got);
		if (!ret)
			kbr_conn_refuse(conn, "the client closed it in the middle of a request");
		if (ret <= 0)
			return ret == -EAGAIN ? 0 : ret;
		conn->frame_got += ret;
		turn += ret;
		if (turn >= KBR_CONN_TURN_BYTES)
			return 1;
	}
	if (!kbr_conn_is_early(conn))
		return kbr_conn_take_frame(conn) ?: 1;
	/* Poll, because the wait only occurs just after a start and no one event ends it. */
	if (!kbr_conn_peer_finished(conn) && kbr_cluster_expects_state(conn->server->broker))
		mod_timer(&conn->timer, jiffies + HZ / 10);
	else
		kbr_conn_refuse(conn, "the controller has not sent the cluster's state yet");
	return 0;
}

/* ---- sending ---- */

/* Record the Fetch latency once for each run of consecutive slices of the same topic. */
static void kbr_conn_count_fetch(const struct kbr_request *req, s64 ns)
{
	const struct kbr_topic *last = NULL;
	unsigned int i;

	for (i = 0; i < req->slices_count; i++) {
		struct kbr_topic *topic = req->slices[i].topic;

		if (topic != last)
			kbr_latency_add(&topic->latency[KBR_API_FETCH], ns);
		last = topic;
	}
}

/* Record the latency of a request whose reply was sent. The Produce handler records its own, per batch. */
static void kbr_conn_count_time(struct kbr_conn *conn, const struct kbr_request *req)
{
	struct kbr_broker *broker = conn->server->broker;
	s16 key = req->header.key;
	s64 ns;

	if (!req->began || key < 0 || key == KBR_API_PRODUCE)
		return;
	ns = ktime_to_ns(ktime_sub(ktime_get(), req->began));
	if (key == KBR_API_FETCH)
		kbr_conn_count_fetch(req, ns);
	else if (key < ARRAY_SIZE(broker->latency))
		kbr_latency_add(&broker->latency[key], ns);
}

/*
 * Send the finished replies in request order. Return: 1 if some were sent and freed; 0 if none was ready; -EAGAIN if
 * the socket is full; another -errno if the connection must be closed.
 */
static int kbr_conn_send(struct kbr_conn *conn)
{
	struct kbr_request *req, *next;
	bool more, any = false;
	int err;

	list_for_each_entry_safe(req, next, &conn->requests, node) {
		if (req->state == KBR_REQUEST_PARKED)
			break;
		if (req->state == KBR_REQUEST_CLOSE)
			return -ECONNABORTED;
		if (req->state == KBR_REQUEST_DONE) {
			more = !list_is_last(&req->node, &conn->requests) &&
			       next->state == KBR_REQUEST_DONE;
			err = kbr_conn_send_reply(conn, req, more);
			WRITE_ONCE(conn->blocked, err == -EAGAIN);
			if (err)
				return err == -EAGAIN && any ? 1 : err;
			trace_kbroker_request_reply(req, req->reply.len + req->slices_bytes);
			kbr_conn_count_time(conn, req);
			conn->sent = 0;
			conn->slice = 0;
			conn->slice_sent = 0;
		}
		kbr_conn_free_request(conn, req);
		any = true;
	}
	return any;
}

/* ---- the work ---- */

static void kbr_conn_set_timer(struct kbr_conn *conn)
{
	struct kbr_request *req;
	ktime_t first = KTIME_MAX;
	s64 left;

	if (conn->state == KBR_CONN_LINGERING) {
		mod_timer(&conn->timer, conn->ended ? conn->linger_until :
			  jiffies + msecs_to_jiffies(KBR_CONN_GOODBYE_MS));
		return;
	}
	list_for_each_entry(req, &conn->requests, node)
		if (req->state == KBR_REQUEST_PARKED && ktime_before(req->deadline, first))
			first = req->deadline;
	if (conn->state == KBR_CONN_OPEN && conn->muted_until)
		first = min(first, kbr_conn_look_muted(conn));
	if (first == KTIME_MAX)
		return;
	left = max_t(s64, ktime_ms_delta(first, ktime_get()), 0);
	mod_timer(&conn->timer, jiffies + msecs_to_jiffies(left) + 1);
}

/* Begin a graceful close: drop all requests, but let the client receive the data that was already sent. */
static void kbr_conn_linger(struct kbr_conn *conn)
{
	kbr_conn_stop_receiving(conn);
	kbr_conn_drop_requests(conn);
	WRITE_ONCE(conn->state, KBR_CONN_LINGERING);
	conn->linger_until = jiffies + msecs_to_jiffies(KBR_CONN_LINGER_MS);
}

/*
 * Send the TLS close_notify alert, and return whether all records have been passed to TCP. Without the alert a client
 * suspects a truncation attack, and kTLS discards unsent records when the socket is shut down.
 */
static bool kbr_conn_has_said_goodbye(struct kbr_conn *conn)
{
	if (!conn->tls)
		return true;
	if (!conn->tls->said_goodbye) {
		if (kbr_tls_say_goodbye(conn->sock) == -EAGAIN)
			return false;
		conn->tls->said_goodbye = true;
	}
	return kbr_tls_has_said_goodbye(conn->sock);
}

/* Shut down the socket's sending side; with TLS, only after the close_notify alert was sent. */
static void kbr_conn_end_sending(struct kbr_conn *conn)
{
	mutex_lock(&conn->sock_lock);
	if (!conn->sock) {
		conn->ended = true;
	} else if (kbr_conn_has_said_goodbye(conn)) {
		kernel_sock_shutdown(conn->sock, SHUT_WR);
		conn->ended = true;
	}
	mutex_unlock(&conn->sock_lock);
}

/*
 * A socket that is released in FIN-WAIT-2 becomes a timewait socket, unless its FIN timeout exceeds TCP_TIMEWAIT_LEN.
 * It would then need a timer, but a kernel socket loses its timers on release. So cap the timeout, or else reset.
 */
static void kbr_conn_limit_fin_wait(struct sock *sk)
{
	if (tcp_fin_time(sk) > TCP_TIMEWAIT_LEN)
		WRITE_ONCE(tcp_sk(sk)->linger2, TCP_TIMEWAIT_LEN);
	if (tcp_fin_time(sk) > TCP_TIMEWAIT_LEN)
		sock_no_linger(sk);
}

/*
 * May the socket be released? A kernel socket does not retransmit after its release, so it is kept until the client has
 * acknowledged everything or the linger time is over.
 */
static bool kbr_conn_has_lingered(struct kbr_conn *conn)
{
	bool done = true;

	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		switch (READ_ONCE(conn->sock->sk->sk_state)) {
		case TCP_FIN_WAIT2:
			/* More data from the client would cause a reset, which discards its unread responses. */
			done = !conn->dismissed || time_after_eq(jiffies, conn->linger_until);
			kbr_conn_limit_fin_wait(conn->sock->sk);
			break;
		case TCP_CLOSE:
		case TCP_TIME_WAIT:
			break;
		default:
			done = time_after_eq(jiffies, conn->linger_until);
			if (done)
				sock_no_linger(conn->sock->sk);
		}
	mutex_unlock(&conn->sock_lock);
	return done;
}

static void kbr_conn_release_socket(struct kbr_conn *conn, bool reset)
{
	mutex_lock(&conn->sock_lock);
	if (conn->sock) {
		kbr_conn_give_callbacks(conn);
		if (reset)
			sock_no_linger(conn->sock->sk);
		kbr_socket_put(conn->sock);
		conn->sock = NULL;
	}
	mutex_unlock(&conn->sock_lock);
}

void kbr_conn_reset(struct kbr_conn *conn)
{
	kbr_conn_release_socket(conn, true);
}

static void kbr_conn_release(struct kref *ref)
{
	struct kbr_conn *conn = container_of(ref, struct kbr_conn, ref);

	WARN_ON_ONCE(conn->bytes);
	mutex_destroy(&conn->sock_lock);
	kbr_unix_client_free(conn->unix_client);
	kfree(conn->tls);
	kfree(conn);
}

void kbr_conn_put(struct kbr_conn *conn)
{
	kref_put(&conn->ref, kbr_conn_release);
}

/*
 * The order matters. Close the socket while the connection is still in the table, where namespace teardown finds it and
 * waits. Remove it from the table, drop the requests with their waiters and stop the timer, so that nothing queues the
 * work again. Cancel the work, which one of these may have queued meanwhile, and put the reference. Afterwards only
 * kbr_conn_reset() may still run, with its own reference, and it finds no socket.
 */
static void kbr_conn_tear_down(struct kbr_conn *conn, bool reset)
{
	struct kbr_server *server = conn->server;

	kbr_conn_release_socket(conn, reset);
	kbr_strangers_del(conn);
	xa_erase(&server->conns, conn->id);
	kbr_conn_stop_receiving(conn);
	kbr_conn_drop_requests(conn);
	kbr_conn_report(conn);
	timer_shutdown_sync(&conn->timer);
	cancel_work(&conn->work);
	put_cred(conn->cred);
	kfree_sensitive(conn->proof);
	kbr_auth_drop(conn);
	kbr_conn_drop_permits(conn);
	kbr_quota_release(server->broker, &conn->quotas);
	atomic_dec(&conn->listener->connections);
	kbr_listener_put(conn->listener);
	kbr_conn_put(conn);
	/* The server outlives this work, because kbr_server_stop() destroys the workqueue before it puts the server. */
	if (atomic_dec_and_test(&server->conns_count))
		wake_up_all(&server->gone);
}

/*
 * Should a throttled connection be closed? Its socket is not read, so this checks whether the client has disconnected.
 * A connection that exceeded the connection rate quota (KBR_CONN_EARLY) is closed when its throttle time ends.
 */
static bool kbr_conn_has_left(struct kbr_conn *conn)
{
	bool read = true;

	if (test_bit(KBR_CONN_EARLY, &conn->flags))
		return !kbr_conn_is_muted(conn);
	if (!conn->muted_until || conn->tls || !list_empty(&conn->requests) ||
	    !test_bit(KBR_CONN_FINISHED, &conn->flags))
		return conn->muted_until && test_bit(KBR_CONN_GONE, &conn->flags);
	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		read = !tcp_inq(conn->sock->sk);
	mutex_unlock(&conn->sock_lock);
	return read;
}

/* Resume, receive and send until there is no progress or the budget is spent. Return: 0, or -errno to close. */
static int kbr_conn_run(struct kbr_conn *conn)
{
	unsigned long until = jiffies + msecs_to_jiffies(KBR_CONN_RUN_MS);
	unsigned int turns = KBR_CONN_TURNS;
	int got, sent;
	bool moved;

	if (kbr_conn_has_left(conn))
		return -ECONNABORTED;
	while (turns--) {
		moved = kbr_conn_resume(conn);
		got = kbr_conn_receive(conn);
		if (got == -EKEYEXPIRED) {
			/* The requests received so far are still answered. */
			conn->dismissed = true;
			kbr_conn_stop_receiving(conn);
		} else if (got < 0) {
			return got;
		}
		sent = kbr_conn_send(conn);
		if (sent < 0 && sent != -EAGAIN)
			return sent;
		/* Sending also counts as progress: it frees memory, which may allow the next frame to be received. */
		if (!moved && !got && sent <= 0)
			return 0;
		if (time_after(jiffies, until))
			break;
		cond_resched();
	}
	kbr_conn_kick(conn);
	return 0;
}

/*
 * Does a broker that cannot serve end a connection on which at most ApiVersions was answered? It is
 * then reset, because franz-go takes an orderly end at that point for a wrong TLS or SASL setting.
 */
static bool kbr_conn_is_turned_away(const struct kbr_conn *conn)
{
	const struct kbr_broker *broker = conn->server->broker;
	unsigned int greetings = conn->versions[KBR_API_API_VERSIONS] >= 0;

	if (conn->taken > greetings || test_bit(KBR_CONN_FINISHED, &conn->flags))
		return false;
	return READ_ONCE(conn->server->draining) || !kbr_cluster_is_informed(broker) ||
	       kbr_cluster_is_outcast(broker);
}

static void kbr_conn_work(struct work_struct *work)
{
	struct kbr_conn *conn = container_of(work, struct kbr_conn, work);

	if (READ_ONCE(conn->server->dead) || test_bit(KBR_CONN_EVICTED, &conn->flags)) {
		/* Reset, because a kernel socket released with unsent data has no timers and is never freed. */
		kbr_conn_tear_down(conn, true);
		return;
	}
	if (READ_ONCE(conn->server->draining))
		kbr_conn_stop_receiving(conn);
	if (conn->state != KBR_CONN_LINGERING &&
	    (test_bit(KBR_CONN_CLOSE, &conn->flags) || kbr_conn_run(conn) ||
	     (conn->state == KBR_CONN_ANSWERING && list_empty(&conn->requests)))) {
		if (kbr_conn_is_turned_away(conn)) {
			kbr_conn_tear_down(conn, true);
			return;
		}
		kbr_conn_linger(conn);
	}
	if (conn->state == KBR_CONN_LINGERING && !conn->ended)
		kbr_conn_end_sending(conn);
	if (conn->state == KBR_CONN_LINGERING && kbr_conn_has_lingered(conn)) {
		kbr_conn_tear_down(conn, false);
		return;
	}
	kbr_conn_report(conn);
	kbr_conn_set_timer(conn);
}

/* ---- creation ---- */

static struct kbr_conn *kbr_conn_alloc(struct kbr_listener *listener, struct socket *sock,
				       const struct kbr_tls_client *client)
{
	struct kbr_conn *conn = kzalloc(sizeof(*conn), GFP_KERNEL);
	bool identify = kbr_listener_identifies(listener);

	if (!conn)
		return NULL;
	kref_init(&conn->ref);
	INIT_WORK(&conn->work, kbr_conn_work);
	timer_setup(&conn->timer, kbr_conn_timer, 0);
	mutex_init(&conn->sock_lock);
	spin_lock_init(&conn->info_lock);
	INIT_LIST_HEAD(&conn->requests);
	memset(conn->versions, -1, sizeof(conn->versions));
	conn->server = listener->server;
	conn->listener = listener;
	conn->sock = sock;
	conn->by_host = !client && hostfile_can_send(sock->sk);
	conn->peer_id = -1;
	conn->user_until = KTIME_MAX;
	conn->created = jiffies;
	conn->active = jiffies;
	if (client)
		conn->tls = kbr_conn_tls_alloc(client);
	if (identify)
		conn->unix_client = kbr_unix_client_alloc(listener, sock->sk);
	if ((client && !conn->tls) || (identify && !conn->unix_client) ||
	    kernel_getpeername(sock, (struct sockaddr *)&conn->peer) < 0 ||
	    kernel_getsockname(sock, (struct sockaddr *)&conn->local) < 0) {
		kbr_conn_put(conn);
		return NULL;
	}
	conn->holder = kbr_holder_of_host(&conn->peer);
	return conn;
}

unsigned long kbr_conn_create(struct kbr_listener *listener, struct socket *sock,
			      const struct kbr_tls_client *client)
{
	struct kbr_server *server = listener->server;
	struct kbr_conn *conn = kbr_conn_alloc(listener, sock, client);
	unsigned long id;

	if (!conn)
		return 0;
	kbr_conn_charge_start(conn);
	tcp_sock_set_nodelay(sock->sk);
	/* Keepalive eventually detects a client that vanished without closing. */
	sock_set_keepalive(sock->sk);
	xa_lock(&server->conns);
	id = server->conn_last + 1;
	WRITE_ONCE(server->conn_last, id);
	xa_unlock(&server->conns);
	conn->id = id;
	conn->refused.seed = id;
	if (xa_reserve(&server->conns, id, GFP_KERNEL)) {
		kbr_conn_put(conn);
		return 0;
	}
	kref_get(&listener->ref);
	atomic_inc(&listener->connections);
	atomic_inc(&server->conns_count);
	atomic64_inc(&listener->accepted);
	/* The work may run as soon as the callbacks are set. The lock delays its teardown until the table has @conn. */
	xa_lock(&server->conns);
	if (kbr_conn_is_stranger(conn))
		kbr_strangers_add_locked(conn);
	kbr_conn_take_callbacks(conn);
	__xa_store(&server->conns, id, conn, GFP_NOWAIT);
	/* Data may have arrived before the callbacks were set. */
	kbr_conn_kick(conn);
	xa_unlock(&server->conns);
	return id;
}

/* ---- queries from outside the work ---- */

bool kbr_conn_is_still(const struct kbr_conn *conn, s64 ms)
{
	u64 still = jiffies_to_msecs(jiffies - READ_ONCE(conn->active));

	return still >= ms;
}

bool kbr_conn_hoards(struct kbr_conn *conn)
{
	u64 moved = READ_ONCE(conn->received_bytes) + READ_ONCE(conn->sent_bytes);
	unsigned int age = jiffies_to_msecs(jiffies - conn->watched_at);
	size_t held = READ_ONCE(conn->bytes);
	bool slow;

	if (held && age < KBR_STALL_MS)
		return kbr_conn_is_still(conn, KBR_STALL_MS);
	/* A byte count older than 2 * KBR_STALL_MS is from an earlier memory shortage, and is ignored. */
	slow = held && age < 2 * KBR_STALL_MS &&
	       moved - conn->watched_bytes < held / KBR_STALL_PART;
	conn->watched_at = jiffies;
	conn->watched_bytes = moved;
	return slow || (held && kbr_conn_is_still(conn, KBR_STALL_MS));
}

bool kbr_conn_waits_for_us(const struct kbr_conn *conn)
{
	/* If a request is unanswered and the socket is not full, the delay is the broker's: the request is parked. */
	return READ_ONCE(conn->in_flight) && !READ_ONCE(conn->blocked);
}

void kbr_conn_get_info(struct kbr_conn *conn, struct kbr_connection_info *info)
{
	const char *user;

	memset(info, 0, sizeof(*info));
	info->id = conn->id;
	info->listener = conn->listener->id;
	info->peer = conn->peer;
	info->local = conn->local;
	spin_lock(&conn->info_lock);
	memcpy(info->client_id, conn->client_id, sizeof(info->client_id));
	memcpy(info->software_name, conn->software_name, sizeof(info->software_name));
	memcpy(info->software_version, conn->software_version, sizeof(info->software_version));
	memcpy(info->versions, conn->versions, sizeof(info->versions));
	spin_unlock(&conn->info_lock);
	info->received_bytes = READ_ONCE(conn->received_bytes);
	info->sent_bytes = READ_ONCE(conn->sent_bytes);
	info->requests = READ_ONCE(conn->taken);
	info->in_flight = READ_ONCE(conn->in_flight);
	info->buffered_bytes = READ_ONCE(conn->bytes);
	info->age_ms = jiffies_to_msecs(jiffies - conn->created);
	info->idle_ms = jiffies_to_msecs(jiffies - READ_ONCE(conn->active));
	info->node = conn->tls ? conn->tls->node : -1;
	if (conn->tls) {
		strscpy(info->cipher, conn->tls->cipher, sizeof(info->cipher));
		strscpy(info->subject, conn->tls->subject, sizeof(info->subject));
	}
	user = READ_ONCE(conn->user) ?: conn->tls ? conn->tls->name : NULL;
	info->uid = conn->unix_client ? conn->unix_client->cred->fsuid : INVALID_UID;
	if (conn->unix_client)
		user = conn->unix_client->name;
	if (user)
		strscpy(info->user, user, sizeof(info->user));
}
