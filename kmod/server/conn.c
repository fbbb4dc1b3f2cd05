// SPDX-License-Identifier: GPL-2.0-only
/*
 * A client's connection: a state machine that is driven by one work item.
 *
 * The callbacks of the socket, of the timer and of parked requests only queue
 * the work. The work receives data, starts requests in order, resumes parked
 * requests and sends responses in order. It never sleeps for the client. Each
 * run has a budget, so that busy connections take turns.
 *
 * A connection is OPEN until the client has finished, the broker stops, or a
 * request asks to close it. It is then ANSWERING until the last response is
 * sent, and LINGERING until the client has received everything or
 * KBR_CONN_LINGER_MS have passed; then the work frees it. To end it sooner,
 * set KBR_CONN_CLOSE or reset the socket (kbr_conn_reset()), and queue the
 * work.
 *
 * The buffer of a frame grows with the bytes that have arrived: a large length
 * field alone allocates nothing. The memory of frames and responses is counted
 * for the connection and for the broker. Over either limit no large frame
 * begins; small ones have room of their own, so that large ones that arrive
 * slowly do not hold them up. So have clients that hold little. All processors
 * share the broker's count, so a connection reports small changes only at the end
 * of a run.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/cred.h>
#include <linux/mm.h>
#include <linux/printk.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/tcp.h>
#include <net/sock.h>
#include <net/tcp.h>
#include <net/tcp_states.h>

#include "base/kunit.h"
#include "kbr_timer.h"
#include "server/server.h"

#define CREATE_TRACE_POINTS
#include "server/trace.h"

/* Turns of receiving and sending in one run of the work, and bytes received in one turn */
#define KBR_CONN_TURNS		32
#define KBR_CONN_TURN_BYTES	(1u << 20)
/* No further turn begins after so many ms */
#define KBR_CONN_RUN_MS		20
/* First allocation for a frame, and by how much it grows once that is full */
#define KBR_FRAME_FIRST		4096
#define KBR_FRAME_GROWTH	16
/* Every request begins with API key, version and correlation id, bytes */
#define KBR_FRAME_MIN		8
/* While memory is short, a connection moves at least this part of what it holds in KBR_STALL_MS */
#define KBR_STALL_PART		16
/* A running connection reports a change of its memory at once if it is above this part of the broker's limit */
#define KBR_CONN_REPORT_PART	4096
/* How long a client may take to get the last of what was sent, ms */
#define KBR_CONN_LINGER_MS	3000
/* Pause between two tries to end an encrypted connection whose socket is full, ms */
#define KBR_CONN_GOODBYE_MS	20
/*
 * An encrypted connection ends after so many bytes or records in one direction, because it cannot
 * get new keys. Some clients want them after 128 GiB and others after 2^24 records, of which some
 * may be on their way; the ciphers are safe for longer.
 */
#define KBR_CONN_KEY_BYTES_MAX		(100ull << 30)
#define KBR_CONN_KEY_RECORDS_MAX	(15ull << 20)
/* How each record of a TLS handshake begins */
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

/* Softirq. */
static void kbr_conn_socket_news(struct sock *sk)
{
	struct kbr_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	if (conn) {
		/* It finds the records in what has come. */
		if (conn->tls)
			conn->data_ready(sk);
		kbr_conn_kick(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

/* What its client can still get. With the socket's callback lock. */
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
	/* It sends the records for which there was no room. */
	if (conn && conn->tls)
		conn->write_space(sk);
	/* Worth it once a good part of the buffer is free. */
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
	/* It inherited this one from the listening socket, unless that was the TLS daemon's. */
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

/* After it the socket queues nothing any more. */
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

/* The memory that all connections hold, as far as @conn knows */
static s64 kbr_conn_server_bytes(const struct kbr_conn *conn)
{
	return atomic64_read(&conn->server->bytes) + conn->unreported;
}

static bool kbr_conn_is_short(const struct kbr_conn *conn)
{
	return kbr_conn_server_bytes(conn) >= kbr_server_bytes_max(conn->server);
}

/* Bring the server's accounts up to date. */
static void kbr_conn_report(struct kbr_conn *conn)
{
	struct kbr_server *server = conn->server;
	s64 sum, bytes = conn->unreported;

	if (!bytes)
		return;
	conn->unreported = 0;
	kbr_client_memory_add(&server->holdings, conn->holder, bytes);
	/* A full barrier, which pairs with that in kbr_conn_starves(). */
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
KBR_EXPORT_IF_KUNIT(kbr_conn_charge);

static void kbr_conn_charge_request(struct kbr_conn *conn, struct kbr_request *req)
{
	size_t now = sizeof(*req) + (req->frame ? req->frame_len : 0) + req->reply.size +
		     req->pinned + req->slices_room * sizeof(*req->slices);

	kbr_conn_charge(conn, (s64)now - (s64)req->charged);
	req->charged = now;
}

/* May @conn use the memory that is kept for clients that hold little, if it holds @more bytes more, or less? */
static bool kbr_conn_is_modest(const struct kbr_conn *conn, s64 more)
{
	const struct kbr_server *server = conn->server;
	u64 max = kbr_server_bytes_max(server);

	return kbr_client_memory_of(&server->holdings, conn->holder) + conn->unreported + more < max / KBR_MODEST_PART &&
	       kbr_conn_server_bytes(conn) < KBR_MODEST_SHARE * max;
}

/* A large reply is counted before it is there, and has to give way as a large frame has. */
static bool kbr_conn_reply_may_grow(struct kbr_wire_writer *reply, size_t size)
{
	struct kbr_request *req = container_of(reply, struct kbr_request, reply);
	struct kbr_conn *conn = req->conn;

	if (size <= KBR_FRAME_SMALL)
		return true;
	kbr_conn_charge_request(conn, req);
	kbr_conn_charge(conn, size - reply->size);
	req->charged += size - reply->size;
	if (conn->peer_id >= 0 ||
	    kbr_conn_server_bytes(conn) - conn->bytes < 2 * kbr_server_bytes_max(conn->server) ||
	    kbr_conn_is_modest(conn, 0))
		return true;
	kbr_server_sweep_soon(conn->server);
	return false;
}

/* Is there no memory for the frame that @conn has announced? */
static bool kbr_conn_lacks_room(const struct kbr_conn *conn)
{
	u64 max = kbr_server_bytes_max(conn->server);

	/* The other brokers are few, and replication must go on. */
	if (conn->peer_id >= 0)
		return false;
	if (conn->frame_len <= KBR_FRAME_SMALL)
		max *= KBR_FRAME_SMALL_SHARE;
	return kbr_conn_server_bytes(conn) >= max && !kbr_conn_is_modest(conn, conn->frame_len);
}

/* Does its next frame have to wait for memory? Then it is woken when there is some. */
static bool kbr_conn_starves(struct kbr_conn *conn)
{
	bool is_short = kbr_conn_lacks_room(conn);

	if (is_short && !test_and_set_bit(KBR_CONN_STARVED, &conn->flags)) {
		kbr_server_starve(conn->server);
		smp_mb__after_atomic();	/* pairs with that in kbr_conn_report() */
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

/* What its handler holds; its reply stays. */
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

/* The handler of @req has spoken. */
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
	if (unlikely(test_bit(KBR_CONN_STRANGER, &conn->flags)) && !kbr_conn_is_stranger(conn))
		kbr_strangers_del(conn);
	trace_kbroker_request_handle(req, req->reply.len + req->slices_bytes);
	if (state != KBR_REQUEST_PARKED)
		kbr_conn_end_request(req);
	/* Not while it waits to append: that would cut it short. Nothing behind it is read meanwhile. */
	conn->dismissed |= req->last && (state != KBR_REQUEST_PARKED || req->settled);
	if (state == KBR_REQUEST_CLOSE || conn->dismissed)
		kbr_conn_stop_receiving(conn);
	else if (req->refused)
		kbr_conn_refuse(conn, "%s (API %d)", req->refused, req->header.key);
	kbr_conn_charge_request(conn, req);
}

/* Kafka's answer to a version of ApiVersions that is too new, in that of version 0. */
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

/* It is a message of SASL, and so is the response. */
static void kbr_conn_start_token(struct kbr_conn *conn, struct kbr_request *req)
{
	req->header.key = KBR_API_SASL_AUTHENTICATE;
	req->header.api = kbr_api_find(req->header.key);
	req->handler = &kbr_handle_sasl_token;
	kbr_put_s32(&req->reply, 0);
	kbr_conn_settle_request(conn, req, req->handler->start(req));
}

/* Let its handler begin, or go on, and note the time if somebody may have to pay for it. */
static enum kbr_request_state kbr_conn_handle(struct kbr_request *req, bool begins, bool expired)
{
	ktime_t began = kbr_quotas_used(req->conn->server->broker) ? ktime_get() : 0;
	enum kbr_request_state state;

	state = begins ? req->handler->start(req) : req->handler->resume(req, expired);
	if (began)
		req->worked += ktime_to_ns(ktime_sub(ktime_get(), began));
	return state;
}

/* Begin what @req asks for. */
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
	kbr_request_find_quotas(req);
	kbr_request_charge_frame(req);
	kbr_response_begin(&req->reply, header);
	kbr_conn_settle_request(conn, req, kbr_conn_handle(req, true, false));
}

/* The frame is whole: it becomes a request. */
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

/* Has the client closed its half, or gone? Seen also while nothing is read from it. */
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
 * A follower has more to say (of a sync, of another partition): the Fetch that
 * waits for records is answered, so that it is heard.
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
 * Is the wait of @req over before its time? Nobody waits for what may yet come
 * with a connection that ends, nor, for long, with memory that others need.
 */
static bool kbr_conn_cuts_short(struct kbr_conn *conn, const struct kbr_request *req, ktime_t now)
{
	if (req->settled || req->in_line)
		return false;
	if (conn->state != KBR_CONN_OPEN)
		return true;
	/* What it was given is kept, if that may be. */
	if (req->handler->lasting)
		return false;
	return kbr_conn_peer_finished(conn) || kbr_conn_peer_speaks(conn) ||
	       (kbr_conn_is_short(conn) && ktime_ms_delta(now, req->received) >= KBR_STALL_MS);
}

/* Parked requests that have news, or whose time is over. True: there were some. */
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

/* May another frame begin? */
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

/* Room for more of the frame. */
static int kbr_conn_grow_frame(struct kbr_conn *conn)
{
	size_t room = conn->frame_room ? conn->frame_room * KBR_FRAME_GROWTH : KBR_FRAME_FIRST;
	u8 *frame = NULL;
	int err = -ENOMEM;

	/* A last step would copy more than it adds: take it with this one. */
	if (room >= conn->frame_len / 2)
		room = conn->frame_len;
	/* Counted before it is there: many may want to grow at once. */
	kbr_conn_charge(conn, room);
	/* What has begun may go on, up to as much again; then a large one has to give way. */
	if (conn->frame_room && conn->frame_len > KBR_FRAME_SMALL && conn->peer_id < 0 &&
	    kbr_conn_server_bytes(conn) - room >= 2 * kbr_server_bytes_max(conn->server) &&
	    !kbr_conn_is_modest(conn, -(s64)conn->frame_room))
		err = -ENOBUFS;
	else
		frame = kbr_buffer_cache_alloc(conn->server->broker->buffer_cache, room);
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

/* Is it time for new keys? Then the client connects again. */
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

static void kbr_conn_refuse_size(struct kbr_conn *conn, u32 len)
{
	if (!conn->tls && len >> 16 == KBR_TLS_HANDSHAKE)
		kbr_conn_refuse(conn, "the client uses TLS, but this listener does not");
	else
		kbr_conn_refuse(conn, "invalid request size %d", len);
}

/* The size of the next frame. 1 it is there; 0 not yet, or the client has finished; -errno. */
static int kbr_conn_receive_head(struct kbr_conn *conn)
{
	s32 len;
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
	    (len > KBR_AUTH_FRAME_MAX && kbr_conn_is_stranger(conn))) {
		kbr_conn_refuse_size(conn, len);
		return 0;
	}
	conn->frame_len = len;
	conn->frame_got = 0;
	return 1;
}

/*
 * At most one frame. 1: something came, try again; 0: nothing more for now;
 * -EKEYEXPIRED: it is time for new keys; -errno: the socket is useless.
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
	return kbr_conn_take_frame(conn) ?: 1;
}

/* ---- sending ---- */

/* A Fetch counts for each topic with records, and again if other topics are between its partitions. */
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

/* The socket has taken all of the reply. The batches of a Produce are counted by its handler. */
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
 * Replies in the order of their requests. 1: some are through, and what they
 * held is free; 0: none was ready; -EAGAIN: the socket is full; -errno: close it.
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

/* Goodbye: the client gets what was sent, then the end. */
static void kbr_conn_linger(struct kbr_conn *conn)
{
	kbr_conn_stop_receiving(conn);
	kbr_conn_drop_requests(conn);
	WRITE_ONCE(conn->state, KBR_CONN_LINGERING);
	conn->linger_until = jiffies + msecs_to_jiffies(KBR_CONN_LINGER_MS);
}

/*
 * Has everything been encrypted and sent, and TLS' own announcement of the end? Without
 * that a client takes the end for an attack; and the socket forgets what it still has
 * to send when it is shut down.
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

/* Nothing more is sent once the client has been told so. */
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
 * Released in FIN-WAIT-2, a socket counts its time as a TIME-WAIT one, unless that
 * is longer than TIME-WAIT: then it would need a timer, and those of the kernel's own
 * sockets end with their release. So no longer than that, or else a reset.
 */
static void kbr_conn_limit_fin_wait(struct sock *sk)
{
	if (tcp_fin_time(sk) > TCP_TIMEWAIT_LEN)
		WRITE_ONCE(tcp_sk(sk)->linger2, TCP_TIMEWAIT_LEN);
	if (tcp_fin_time(sk) > TCP_TIMEWAIT_LEN)
		sock_no_linger(sk);
}

/*
 * Is nothing left that would have to be sent again? A kernel socket does that
 * no more once it was released, so that it is kept till then.
 */
static bool kbr_conn_has_lingered(struct kbr_conn *conn)
{
	bool done = true;

	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		switch (READ_ONCE(conn->sock->sk->sk_state)) {
		case TCP_FIN_WAIT2:
			/* What it still sends would get a reset, and it would lose answers that it has not read. */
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

/* Close the socket, if it still is open. */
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
	kfree(conn->tls);
	kfree(conn);
}

void kbr_conn_put(struct kbr_conn *conn)
{
	kref_put(&conn->ref, kbr_conn_release);
}

/*
 * Close the socket, while the end of the namespace finds us and waits for that
 * -> unpublish: nobody kicks it from the table any more -> drop requests with
 * their waiters, stop the timer: nothing queues the work -> take it off the
 * queue, where one of them may have put it while it ran -> put. What may still
 * run after it: kbr_conn_reset() with a reference, which finds no socket.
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
	/* The stop destroys the workqueue before it lets go of the server: it waits for us. */
	if (atomic_dec_and_test(&server->conns_count))
		wake_up_all(&server->gone);
}

/*
 * Is it over with a connection from which nothing is read because of a quota? It would not notice
 * otherwise that the client has gone.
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

/* Receive, go on, and send until nothing moves. 0, or -errno: close it. */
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
			/* What it has asked for so far is answered. */
			conn->dismissed = true;
			kbr_conn_stop_receiving(conn);
		} else if (got < 0) {
			return got;
		}
		sent = kbr_conn_send(conn);
		if (sent < 0 && sent != -EAGAIN)
			return sent;
		/* What was sent makes room to receive what has been waiting in the socket. */
		if (!moved && !got && sent <= 0)
			return 0;
		if (time_after(jiffies, until))
			break;
		cond_resched();
	}
	kbr_conn_kick(conn);
	return 0;
}

static void kbr_conn_work(struct work_struct *work)
{
	struct kbr_conn *conn = container_of(work, struct kbr_conn, work);

	if (READ_ONCE(conn->server->dead) || test_bit(KBR_CONN_EVICTED, &conn->flags)) {
		/* Released with something to say it would stay for ever, without timers. */
		kbr_conn_tear_down(conn, true);
		return;
	}
	if (READ_ONCE(conn->server->draining))
		kbr_conn_stop_receiving(conn);
	if (conn->state != KBR_CONN_LINGERING &&
	    (test_bit(KBR_CONN_CLOSE, &conn->flags) || kbr_conn_run(conn) ||
	     (conn->state == KBR_CONN_ANSWERING && list_empty(&conn->requests))))
		kbr_conn_linger(conn);
	if (conn->state == KBR_CONN_LINGERING && !conn->ended)
		kbr_conn_end_sending(conn);
	if (conn->state == KBR_CONN_LINGERING && kbr_conn_has_lingered(conn)) {
		kbr_conn_tear_down(conn, false);
		return;
	}
	kbr_conn_report(conn);
	kbr_conn_set_timer(conn);
}

/* ---- life ---- */

static struct kbr_conn *kbr_conn_alloc(struct kbr_listener *listener, struct socket *sock,
				       const struct kbr_tls_client *client)
{
	struct kbr_conn *conn = kzalloc(sizeof(*conn), GFP_KERNEL);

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
	conn->peer_id = -1;
	conn->user_until = KTIME_MAX;
	conn->created = jiffies;
	conn->active = jiffies;
	if (client)
		conn->tls = kbr_conn_tls_alloc(client);
	if ((client && !conn->tls) ||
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
	/* A client that vanished without a word is noticed some day. */
	sock_set_keepalive(sock->sk);
	xa_lock(&server->conns);
	id = ++server->conn_last;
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
	/* From the first callback on it may run, but not tear itself down before it is in the table. */
	xa_lock(&server->conns);
	if (kbr_conn_is_stranger(conn))
		kbr_strangers_add_locked(conn);
	kbr_conn_take_callbacks(conn);
	__xa_store(&server->conns, id, conn, GFP_NOWAIT);
	/* Bytes may have come before the callbacks were taken. */
	kbr_conn_kick(conn);
	xa_unlock(&server->conns);
	return id;
}

/* ---- looks from outside ---- */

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
	/* An older look is of another time when memory was short. */
	slow = held && age < 2 * KBR_STALL_MS &&
	       moved - conn->watched_bytes < held / KBR_STALL_PART;
	conn->watched_at = jiffies;
	conn->watched_bytes = moved;
	return slow || (held && kbr_conn_is_still(conn, KBR_STALL_MS));
}

bool kbr_conn_waits_for_us(const struct kbr_conn *conn)
{
	/* a request is parked */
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
	if (user)
		strscpy(info->user, user, sizeof(info->user));
}
