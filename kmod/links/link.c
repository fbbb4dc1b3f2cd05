// SPDX-License-Identifier: GPL-2.0-only
/*
 * A connection to another broker: a state machine that is driven by one work item, like the server's connections. The
 * callbacks of the socket and the other parts of the broker only queue the work. The work connects, authenticates,
 * sends requests and reads responses; it never sleeps for the other broker. The kbr_link_ops of a link decide what it
 * requests.
 *
 * States: IDLE, CONNECTING, HANDSHAKE, HELLO, PROVING, READY. An error closes the socket; the link connects again after
 * a delay that grows with each failure in a row.
 *
 * With TLS the link does not connect itself. While it is CONNECTING, the cluster's daemon connects to the daemon of the
 * other node, and both hand the encrypted socket to their kernels. The rest is the same.
 */
#include <linux/inet.h>
#include <linux/printk.h>
#include <linux/random.h>
#include <linux/ratelimit.h>
#include <linux/slab.h>
#include <linux/tcp.h>
#include <net/sock.h>
#include <net/tcp_states.h>

#include "base/clock.h"
#include "base/ktls.h"
#include "control/event.h"
#include "control/fetcher_ops.h"
#include "kbr_socket.h"
#include "links/fetcher.h"

/* How long the peer may take to accept a connection and to authenticate, ms */
#define KBR_LINK_GREET_MS	3000
/* A connection is closed when a response is overdue by this long, ms */
#define KBR_LINK_STALL_MS	10000
/* TCP user timeout: a connection is closed when sent data stays unacknowledged for this long, ms */
#define KBR_LINK_SILENCE_MS	3000
/* Size limit for the send buffer; it fits a Fetch of all partitions, or a Produce of the largest batch */
#define KBR_LINK_OUT_MAX	(KBR_BATCH_BYTES_MAX + (1u << 20))
/* Allowance for the parts of a response that are not records, bytes */
#define KBR_LINK_ANSWER_MAX	(16u << 20)
/* The initial size of a receive buffer, and the factor by which it grows when full */
#define KBR_LINK_FRAME_FIRST	4096
#define KBR_LINK_FRAME_GROWTH	16
/* A steady link keeps a receive buffer for this many ms after a response has needed it. */
#define KBR_LINK_FRAME_KEEP_MS	250
/* State machine steps per run of the work, before it yields */
#define KBR_LINK_TURNS		64

/* ---- wake-ups ---- */

void kbr_link_kick(struct kbr_link *link)
{
	mod_delayed_work(link->fetcher->wq, &link->work, 0);
}

/* The socket's sk_data_ready callback; runs in softirq context. */
static void kbr_link_socket_news(struct sock *sk)
{
	struct kbr_link *link;

	read_lock_bh(&sk->sk_callback_lock);
	link = sk->sk_user_data;
	if (link && link->tls)
		link->data_ready(sk);
	if (link)
		kbr_link_kick(link);
	read_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_link_state_change(struct sock *sk)
{
	struct kbr_link *link;

	read_lock_bh(&sk->sk_callback_lock);
	link = sk->sk_user_data;
	if (link)
		kbr_link_kick(link);
	read_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_link_write_space(struct sock *sk)
{
	struct kbr_link *link;

	read_lock_bh(&sk->sk_callback_lock);
	link = sk->sk_user_data;
	if (link && link->tls)
		link->write_space(sk);
	if (link && sk_stream_is_writeable(sk)) {
		clear_bit(SOCK_NOSPACE, &sk->sk_socket->flags);
		kbr_link_kick(link);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_link_take_callbacks(struct kbr_link *link)
{
	struct sock *sk = link->sock->sk;

	write_lock_bh(&sk->sk_callback_lock);
	link->data_ready = sk->sk_data_ready;
	link->state_change = sk->sk_state_change;
	link->write_space = sk->sk_write_space;
	sk->sk_user_data = link;
	sk->sk_data_ready = kbr_link_socket_news;
	sk->sk_state_change = kbr_link_state_change;
	sk->sk_write_space = kbr_link_write_space;
	write_unlock_bh(&sk->sk_callback_lock);
}

static void kbr_link_release_socket(struct kbr_link *link, bool closed)
{
	struct sock *sk;

	mutex_lock(&link->sock_lock);
	link->closed = link->closed || closed;
	WRITE_ONCE(link->wish, 0);
	if (link->sock) {
		sk = link->sock->sk;
		write_lock_bh(&sk->sk_callback_lock);
		sk->sk_user_data = NULL;
		sk->sk_data_ready = link->data_ready;
		sk->sk_state_change = link->state_change;
		sk->sk_write_space = link->write_space;
		write_unlock_bh(&sk->sk_callback_lock);
		/* Discard unsent data instead of waiting for it to drain. */
		sock_no_linger(sk);
		kbr_socket_put(link->sock);
		link->sock = NULL;
	}
	mutex_unlock(&link->sock_lock);
}

void kbr_link_abort(struct kbr_link *link)
{
	kbr_link_release_socket(link, true);
}

/* ---- closing ---- */

static void kbr_link_drop_frame(struct kbr_link *link)
{
	kbr_buffer_cache_free(link->fetcher->broker->buffer_cache, link->frame, link->frame_room);
	link->frame = NULL;
	link->frame_room = 0;
	link->frame_got = 0;
	link->head_len = 0;
}

static void kbr_link_report(struct kbr_link *link)
{
	if (link->ops->report)
		link->ops->report(link);
}

/* Close the connection. @err is the reason, or 0 for a deliberate close, which causes no backoff. */
static void kbr_link_close(struct kbr_link *link, int err)
{
	u32 most = READ_ONCE(link->fetcher->broker->config.replica_fetch_backoff_ms);
	u32 ms;

	kbr_link_release_socket(link, false);
	link->plain_next = err && link->tls && link->state == KBR_LINK_CONNECTING;
	kbr_link_drop_frame(link);
	link->out.len = 0;
	link->out.err = 0;
	link->sent = 0;
	link->in_flight = 0;
	link->state = KBR_LINK_IDLE;
	link->ops->closed(link);
	link->stats.error = -err;
	if (err) {
		if (!link->backoff.failures)
			pr_info_ratelimited("%s: lost the connection to broker %d (%d)\n",
					    link->fetcher->broker->name, link->peer, err);
		ms = kbr_backoff_fail(&link->backoff, KBR_LINK_RETRY_MS, most);
		/* Add jitter, so that the followers of a leader do not all reconnect at the same moment. */
		kbr_backoff_wait(&link->backoff, ms + get_random_u32() % (ms / 4 + 1));
	}
	kbr_link_report(link);
}

/* ---- connecting ---- */

/* Create a socket and start connecting. The namespace is alive while @closed is clear: its exit takes @sock_lock. */
static int kbr_link_make_socket(struct kbr_link *link, const struct kbr_peer *peer)
{
	struct net *net = READ_ONCE(link->fetcher->broker->knet->net);
	size_t len = peer->address.ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) :
							   sizeof(struct sockaddr_in);
	struct sockaddr_storage address = peer->address;
	struct socket *sock;
	int err;

	lockdep_assert_held(&link->sock_lock);
	if (link->closed || !net)
		return -ESHUTDOWN;
	err = sock_create_kern(net, address.ss_family, SOCK_STREAM, IPPROTO_TCP, &sock);
	if (err)
		return err;
	tcp_sock_set_nodelay(sock->sk);
	/* Time out early: after a network outage, TCP's exponential backoff would delay the retransmission. */
	tcp_sock_set_user_timeout(sock->sk, KBR_LINK_SILENCE_MS);
	sock_set_keepalive(sock->sk);
	tcp_sock_set_keepidle(sock->sk, 1);
	tcp_sock_set_keepintvl(sock->sk, 1);
	link->sock = sock;
	kbr_link_take_callbacks(link);
	err = kernel_connect(sock, (struct sockaddr_unsized *)&address, len, O_NONBLOCK);
	return err == -EINPROGRESS ? 0 : err;
}

/* Ask the user-space cluster daemon for a TLS connection to the peer. The result arrives in kbr_link_take_socket(). */
static int kbr_link_ask_daemon(struct kbr_link *link)
{
	static atomic64_t last = ATOMIC64_INIT(0);
	struct kbr_link_wish wish = { .id = atomic64_inc_return(&last), .peer = link->peer };
	struct kbr_broker *broker = link->fetcher->broker;
	struct kbr_event event = { .kind = KBR_EVENT_LINK, .broker = broker, .link = &wish };
	bool closed;

	mutex_lock(&link->sock_lock);
	closed = link->closed;
	if (!closed)
		WRITE_ONCE(link->wish, wish.id);
	mutex_unlock(&link->sock_lock);
	if (closed)
		return -ESHUTDOWN;
	kbr_event_raise(broker->knet, &event);
	return 0;
}

bool kbr_link_take_socket(struct kbr_link *link, u64 id, struct socket *sock)
{
	bool waits;

	mutex_lock(&link->sock_lock);
	waits = link->wish == id;
	if (waits) {
		WRITE_ONCE(link->wish, 0);
		link->sock = sock;
		if (sock)
			kbr_link_take_callbacks(link);
		kbr_link_kick(link);
	}
	mutex_unlock(&link->sock_lock);
	return waits;
}

static int kbr_link_open(struct kbr_link *link, const struct kbr_peer *peer)
{
	struct kbr_broker *broker = link->fetcher->broker;
	u8 mode = kbr_cluster_tls(broker);
	bool required = mode == KBROKER_CLUSTER_TLS_REQUIRED;
	int err;

	link->tls = (required || (mode == KBROKER_CLUSTER_TLS_OPTIONAL && !link->plain_next)) &&
		    kbr_event_has_daemon(broker->knet, KBR_DAEMON_LINKS);
	if (link->tls)
		return kbr_link_ask_daemon(link);
	if (required)
		return -ENOKEY;
	mutex_lock(&link->sock_lock);
	err = kbr_link_make_socket(link, peer);
	mutex_unlock(&link->sock_lock);
	return err;
}

static int kbr_link_connect(struct kbr_link *link)
{
	struct kbr_broker *broker = link->fetcher->broker;
	struct kbr_peer peer;
	int err;

	/* A broker without a broker epoch must not follow any leader (assumption H5 of replication.pml). */
	link->epoch = kbr_cluster_epoch(broker);
	if (link->epoch < 0)
		return -EAGAIN;
	err = kbr_cluster_peer(broker, link->peer, &peer) ?: kbr_link_open(link, &peer);
	if (err)
		return err;
	link->state = KBR_LINK_CONNECTING;
	link->moved = ktime_get();
	return 0;
}

/* Return 1 if the socket is connected, 0 if it is still connecting, or -errno. */
static int kbr_link_connected(struct kbr_link *link)
{
	int ret = -ENOTCONN;

	mutex_lock(&link->sock_lock);
	if (link->wish) {
		ret = 0;
	} else if (link->sock) {
		ret = sock_error(link->sock->sk);
		if (!ret)
			switch (READ_ONCE(link->sock->sk->sk_state)) {
			case TCP_ESTABLISHED:
				ret = 1;
				break;
			case TCP_SYN_SENT:
				break;
			default:
				ret = -ECONNREFUSED;
			}
	}
	mutex_unlock(&link->sock_lock);
	return ret;
}

/* ---- sending ---- */

/* Send from link->out. Returns 1 on progress, 0 if nothing is left or the socket is full, or -errno. */
static int kbr_link_send(struct kbr_link *link)
{
	struct msghdr msg = { .msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL };
	struct kvec vec;
	int ret = -ENOTCONN;

	if (link->out.err)
		return link->out.err;
	if (link->sent == link->out.len)
		return 0;
	vec.iov_base = link->out.buf + link->sent;
	vec.iov_len = link->out.len - link->sent;
	mutex_lock(&link->sock_lock);
	if (link->sock)
		ret = kernel_sendmsg(link->sock, &msg, &vec, 1, vec.iov_len);
	mutex_unlock(&link->sock_lock);
	if (ret < 0)
		return ret == -EAGAIN ? 0 : ret;
	link->sent += ret;
	if (link->sent == link->out.len) {
		link->out.len = 0;
		link->sent = 0;
	}
	return 1;
}

/* ---- receiving ---- */

static int kbr_link_recv(struct kbr_link *link, void *buf, size_t len)
{
	struct msghdr msg = { .msg_flags = MSG_DONTWAIT };
	struct kvec vec = { .iov_base = buf, .iov_len = len };
	int ret = -ENOTCONN;

	mutex_lock(&link->sock_lock);
	if (link->sock && link->tls)
		ret = kbr_tls_recv(link->sock, buf, len);
	else if (link->sock)
		ret = kernel_recvmsg(link->sock, &msg, &vec, 1, len, MSG_DONTWAIT);
	mutex_unlock(&link->sock_lock);
	/* Treat end of file as an error: the peer closes only after an error, or when it stops. */
	return ret ?: -ECONNRESET;
}

static u64 kbr_link_frame_max(const struct kbr_link *link)
{
	if (link->state != KBR_LINK_READY)
		return KBR_LINK_GREETING_MAX;
	/* A leader sends the first batch whole, even if it exceeds the requested size. */
	return (u64)READ_ONCE(link->fetcher->broker->config.replica_fetch_response_max) +
	       KBR_BATCH_BYTES_MAX + KBR_LINK_ANSWER_MAX;
}

static int kbr_link_grow_frame(struct kbr_link *link)
{
	size_t room = link->frame_room ? link->frame_room * KBR_LINK_FRAME_GROWTH :
					 KBR_LINK_FRAME_FIRST;
	struct kbr_buffer_cache __percpu *buffer_cache = link->fetcher->broker->buffer_cache;
	u8 *frame;

	if (room >= link->frame_len / 2)
		room = link->frame_len;
	frame = kbr_buffer_cache_alloc(buffer_cache, room);
	if (!frame)
		return -ENOMEM;
	memcpy(frame, link->frame, link->frame_got);
	kbr_buffer_cache_free(buffer_cache, link->frame, link->frame_room);
	link->frame = frame;
	link->frame_room = room;
	return 0;
}

/* Receive more of the next frame. Returns 1 if the frame is complete, 0 if not yet, or -errno. */
static int kbr_link_receive(struct kbr_link *link)
{
	s32 len;
	int ret;

	while (link->head_len < sizeof(link->head)) {
		ret = kbr_link_recv(link, (u8 *)&link->head + link->head_len,
				    sizeof(link->head) - link->head_len);
		if (ret < 0)
			return ret == -EAGAIN ? 0 : ret;
		link->head_len += ret;
		link->moved = ktime_get();
		len = (s32)be32_to_cpu(link->head);
		if (link->head_len == sizeof(link->head) &&
		    (len < (s32)sizeof(__be32) || len > kbr_link_frame_max(link)))
			return -EPROTO;
		link->frame_len = len;
	}
	while (link->frame_got < link->frame_len) {
		if (link->frame_got == link->frame_room) {
			ret = kbr_link_grow_frame(link);
			if (ret)
				return ret;
		}
		ret = kbr_link_recv(link, link->frame + link->frame_got,
				    min(link->frame_room, link->frame_len) - link->frame_got);
		if (ret < 0)
			return ret == -EAGAIN ? 0 : ret;
		link->frame_got += ret;
		link->moved = ktime_get();
	}
	return 1;
}

/*
 * Prepare for the next frame. A busy follower keeps its buffer, because one of several MiB would be
 * mapped and zeroed for each response.
 */
static void kbr_link_end_frame(struct kbr_link *link)
{
	if (link->frame_len > link->frame_room / 4)
		link->frame_needed = link->moved;
	if (!link->ops->steady ||
	    ktime_ms_delta(link->moved, link->frame_needed) >= KBR_LINK_FRAME_KEEP_MS)
		kbr_link_drop_frame(link);
	link->frame_got = 0;
	link->head_len = 0;
}

static int kbr_link_take_frame(struct kbr_link *link)
{
	int err;

	if (link->state == KBR_LINK_READY) {
		err = link->ops->take(link, link->frame, link->frame_len);
		/* Reset the backoff only after a valid response; a peer may authenticate and then send garbage. */
		if (!err)
			link->backoff.failures = 0;
	} else {
		link->in_flight--;
		err = kbr_link_take_greeting(link, link->frame, link->frame_len);
		if (!err && link->state == KBR_LINK_READY) {
			link->stats.error = 0;
			pr_info_ratelimited("%s: %s broker %d\n", link->fetcher->broker->name,
					    link->ops->what, link->peer);
			kbr_link_report(link);
		}
	}
	kbr_link_end_frame(link);
	return err;
}

/* ---- the work ---- */

/* Have the link's ops append the next request, if one is due. */
static void kbr_link_ask(struct kbr_link *link)
{
	bool first = !link->in_flight;

	if (link->state != KBR_LINK_READY || link->out.len || READ_ONCE(link->fetcher->dead))
		return;
	/* If the link was idle, the response timeout starts now. */
	if (link->ops->put(link) && first)
		link->moved = ktime_get();
}

/* Run one step of the state machine. Returns 1 to continue, 0 if idle, or -errno to close the connection. */
static int kbr_link_step(struct kbr_link *link)
{
	int ret;

	if (link->state == KBR_LINK_IDLE) {
		if (kbr_backoff_holds(&link->backoff))
			return 0;
		link->backoff.waits = false;
		return kbr_link_connect(link) ?: 1;
	}
	if (link->state == KBR_LINK_CONNECTING) {
		ret = kbr_link_connected(link);
		if (ret <= 0)
			return ret;
		return kbr_link_greet(link) ?: 1;
	}
	ret = kbr_link_receive(link);
	if (ret > 0)
		return kbr_link_take_frame(link) ?: 1;
	if (ret < 0)
		return ret;
	kbr_link_ask(link);
	return kbr_link_send(link);
}

/* Return the ms left until the connection times out for lack of a response. */
static s64 kbr_link_patience(const struct kbr_link *link)
{
	s64 ms = KBR_LINK_GREET_MS;

	if (link->state == KBR_LINK_READY)
		ms = KBR_LINK_STALL_MS +
		     READ_ONCE(link->fetcher->broker->config.replica_fetch_wait_ms);
	return ms - ktime_ms_delta(ktime_get(), link->moved);
}

static void kbr_link_sleep(struct kbr_link *link)
{
	s64 ms;
	long retry = -1;

	if (link->state == KBR_LINK_READY)
		kbr_link_report(link);
	if (link->state == KBR_LINK_IDLE) {
		retry = kbr_backoff_sooner(&link->backoff, -1);
		ms = retry < 0 ? 0 : jiffies_to_msecs(retry);
	} else if (link->state == KBR_LINK_READY && !link->in_flight) {
		/* No request is in flight, so nothing can time out; the delay only schedules the next check. */
		ms = KBR_LINK_STALL_MS;
	} else {
		ms = max_t(s64, kbr_link_patience(link), 0);
	}
	retry = link->ops->next_retry ? link->ops->next_retry(link) : -1;
	if (retry >= 0)
		ms = min_t(s64, ms, jiffies_to_msecs(retry));
	queue_delayed_work(link->fetcher->wq, &link->work, msecs_to_jiffies(ms) + 1);
}

static bool kbr_link_is_wanted(struct kbr_link *link)
{
	if (link->ops->wanted)
		return link->ops->wanted(link);
	return link->state == KBR_LINK_READY || link->ops->waits(link->fetcher->broker, link->peer);
}

static void kbr_link_work(struct work_struct *work)
{
	struct kbr_link *link = container_of(to_delayed_work(work), struct kbr_link, work);
	unsigned int turns = KBR_LINK_TURNS;
	int ret = 0;

	if (READ_ONCE(link->fetcher->dead) || !kbr_link_is_wanted(link)) {
		if (link->state != KBR_LINK_IDLE)
			kbr_link_close(link, 0);
		kbr_link_report(link);
		return;
	}
	if (test_and_clear_bit(KBR_LINK_RECONNECT, &link->flags)) {
		link->backoff.waits = false;
		link->plain_next = false;
		if (link->state != KBR_LINK_IDLE)
			kbr_link_close(link, 0);
	}
	if (link->state != KBR_LINK_IDLE &&
	    (kbr_cluster_epoch(link->fetcher->broker) != link->epoch))
		kbr_link_close(link, 0);
	if (link->state != KBR_LINK_IDLE && (link->state != KBR_LINK_READY || link->in_flight) &&
	    kbr_link_patience(link) <= 0)
		ret = -ETIMEDOUT;
	if (link->state != KBR_LINK_IDLE && link->tls &&
	    kbr_cluster_alone_ms(link->fetcher->broker, kbr_clock_mono_ms()) > KBR_TLS_AWAY_MS)
		ret = -ENOKEY;
	while (!ret && turns--) {
		ret = kbr_link_step(link);
		if (ret <= 0)
			break;
		ret = 0;
		cond_resched();
	}
	if (ret < 0)
		kbr_link_close(link, ret);
	if (turns + 1)
		kbr_link_sleep(link);
	else
		kbr_link_kick(link);
}

/* ---- creating and freeing ---- */

struct kbr_link *kbr_link_create(struct kbr_fetcher *fetcher, const struct kbr_link_ops *ops,
				 s32 peer)
{
	struct kbr_link *link = kzalloc(sizeof(*link), GFP_KERNEL);

	if (!link)
		return NULL;
	link->fetcher = fetcher;
	link->ops = ops;
	link->peer = peer;
	link->first = link;
	link->spread.count = 1;
	link->spread.link[0] = link;
	kbr_forward_route_init(&link->route, peer);
	INIT_DELAYED_WORK(&link->work, kbr_link_work);
	INIT_WORK(&link->save, kbr_link_save_work);
	mutex_init(&link->lock);
	mutex_init(&link->sock_lock);
	INIT_LIST_HEAD(&link->parts);
	INIT_LIST_HEAD(&link->waiting);
	INIT_LIST_HEAD(&link->gone);
	spin_lock_init(&link->news_lock);
	INIT_LIST_HEAD(&link->news);
	INIT_LIST_HEAD(&link->asked);
	INIT_LIST_HEAD(&link->msgs);
	kbr_wire_writer_init(&link->out, KBR_LINK_OUT_MAX, false);
	return link;
}

/* Close the socket first, so that its callbacks cannot queue the work again; then wait for the work. */
void kbr_link_free(struct kbr_link *link)
{
	kbr_link_abort(link);
	cancel_delayed_work_sync(&link->work);
	cancel_work_sync(&link->save);
	link->ops->closed(link);
	kbr_link_drop_frame(link);
	kbr_wire_writer_free(&link->out);
	kbr_link_remove_all(link);
	mutex_destroy(&link->sock_lock);
	mutex_destroy(&link->lock);
	kfree(link);
}
