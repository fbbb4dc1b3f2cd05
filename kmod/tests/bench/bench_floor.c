// SPDX-License-Identifier: GPL-2.0-only
/*
 * The floor of tests/bench/seconds; see bench_floor.h. Each connection has a work item, as in the broker.
 *
 * The module is for a throw-away machine: it cannot be unloaded.
 */
#include <linux/kthread.h>
#include <linux/module.h>
#include <linux/tcp.h>
#include <net/sock.h>

#include "kbr_socket.h"
#include "tests/bench/bench_floor.h"

static char *path = "";
module_param(path, charp, 0);
MODULE_PARM_DESC(path, "a file that is written and synced already, and that durable requests overwrite");

struct floor_conn {
	struct work_struct work;
	struct socket *sock;
	size_t got;
	void *buf;
};

static struct workqueue_struct *floor_wq;
static struct bio_vec floor_pages[KBR_FLOOR_REPLY_MAX / PAGE_SIZE];
static struct file *floor_file;
static atomic64_t floor_written;

static int floor_store(const struct kbr_floor_request *req)
{
	loff_t pos = atomic64_fetch_add(req->len, &floor_written);

	pos %= i_size_read(file_inode(floor_file)) - KBR_FLOOR_REQUEST_MAX;
	return kernel_write(floor_file, req, req->len, &pos) == req->len ? vfs_fsync(floor_file, 1) : -EIO;
}

static int floor_answer(struct socket *sock, const struct kbr_floor_request *req)
{
	struct kvec vec = { page_address(floor_pages[0].bv_page), req->reply_len };
	struct msghdr msg = { .msg_flags = MSG_NOSIGNAL };

	if (req->durable && floor_store(req))
		return -EIO;
	if (req->reply_len <= PAGE_SIZE)
		return kernel_sendmsg(sock, &msg, &vec, 1, vec.iov_len);
	return kbr_send_pages(sock, floor_pages, ARRAY_SIZE(floor_pages), KBR_FLOOR_REPLY_MAX, MSG_NOSIGNAL);
}

/* Receive once, and answer if a request is whole then. Returns 0 or a negative errno. */
static int floor_step(struct floor_conn *conn)
{
	const struct kbr_floor_request *req = conn->buf;
	/* All requests of a connection have one length, so a single call receives each but the first. */
	size_t want = clamp_t(size_t, req->len, sizeof(*req), KBR_FLOOR_REQUEST_MAX);
	struct kvec vec = { conn->buf + conn->got, want - conn->got };
	struct msghdr msg = {};
	int ret = kernel_recvmsg(conn->sock, &msg, &vec, 1, vec.iov_len, MSG_DONTWAIT);

	if (ret <= 0)
		return ret ?: -ECONNRESET;
	conn->got += ret;
	if (conn->got < max_t(size_t, req->len, sizeof(*req)))
		return 0;
	conn->got = 0;
	ret = floor_answer(conn->sock, req);
	return min(ret, 0);
}

static void floor_data_ready(struct sock *sk)
{
	struct floor_conn *conn = sk->sk_user_data;

	if (conn)
		queue_work(floor_wq, &conn->work);
}

static void floor_attach(struct sock *sk, struct floor_conn *conn)
{
	lock_sock(sk);
	sk->sk_user_data = conn;
	sk->sk_data_ready = floor_data_ready;
	if (conn)
		queue_work(floor_wq, &conn->work);
	release_sock(sk);
}

static void floor_work(struct work_struct *work)
{
	struct floor_conn *conn = container_of(work, struct floor_conn, work);
	int err;

	while (!(err = floor_step(conn)))
		cond_resched();
	if (err == -EAGAIN)
		return;
	floor_attach(conn->sock->sk, NULL);
	cancel_work(work);
	sock_release(conn->sock);
	kvfree(conn->buf);
	kfree(conn);
}

static int floor_accept(void *listener)
{
	struct floor_conn *conn;
	struct socket *sock;

	while (!kernel_accept(listener, &sock, 0)) {
		conn = kzalloc(sizeof(*conn), GFP_KERNEL | __GFP_NOFAIL);
		conn->buf = kvzalloc(KBR_FLOOR_REQUEST_MAX, GFP_KERNEL | __GFP_NOFAIL);
		conn->sock = sock;
		INIT_WORK(&conn->work, floor_work);
		tcp_sock_set_nodelay(sock->sk);
		floor_attach(sock->sk, conn);
	}
	return 0;
}

static int __init floor_init(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(KBR_FLOOR_PORT) };
	struct socket *sock;
	unsigned int i;

	floor_file = filp_open(path, O_WRONLY | O_LARGEFILE, 0);
	if (IS_ERR(floor_file))
		return PTR_ERR(floor_file);
	if (i_size_read(file_inode(floor_file)) <= KBR_FLOOR_REQUEST_MAX)
		return -EINVAL;
	floor_file->f_mode |= FMODE_NOCMTIME;
	for (i = 0; i < ARRAY_SIZE(floor_pages); i++)
		floor_pages[i] = (struct bio_vec) { alloc_page(GFP_KERNEL | __GFP_ZERO | __GFP_NOFAIL), PAGE_SIZE };
	floor_wq = alloc_workqueue("kbr-floor", WQ_UNBOUND, WQ_MAX_ACTIVE);
	if (!floor_wq)
		return -ENOMEM;
	return sock_create_kern(&init_net, AF_INET, SOCK_STREAM, IPPROTO_TCP, &sock) ?:
	       kernel_bind(sock, (struct sockaddr_unsized *)&address, sizeof(address)) ?:
	       kernel_listen(sock, 1024) ?:
	       PTR_ERR_OR_ZERO(kthread_run(floor_accept, sock, "kbr-floor"));
}
module_init(floor_init);

MODULE_DESCRIPTION("A plain TCP server that kbroker is measured against");
MODULE_LICENSE("GPL");
