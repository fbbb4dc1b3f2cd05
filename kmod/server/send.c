// SPDX-License-Identifier: GPL-2.0-only
/*
 * Sends responses to the socket: parts of a buffer are copied, and the batches
 * between them are sent from the page cache without a copy, unless they are small. Pages that are
 * not cached are first read by the connection's work, without a lock. conn.c
 * decides which response is next.
 *
 * If a segment is truncated before its batches have been sent, the connection fails, because the
 * response has promised bytes that are gone.
 */
#include <linux/bvec.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <net/sock.h>

#include "base/buffer_cache.h"
#include "kbr_socket.h"
#include "server/server.h"
#include "storage/log_host.h"

/* Page fragments passed to the socket in one call */
#define KBR_SEND_PAGES		31
/* Most bytes of a log file that one step reads into the page cache, or copies through a bounce buffer */
#define KBR_SEND_PIECE		(256u << 10)
/* Slices up to the first size are copied into a buffer of the second, to share a socket call. */
#define KBR_SEND_SMALL		(8u << 10)
#define KBR_SEND_GATHER		(64u << 10)

/* Account for the result @ret of a socket send, and return it. */
static int kbr_conn_sent(struct kbr_conn *conn, int ret)
{
	if (ret > 0) {
		WRITE_ONCE(conn->sent_bytes, conn->sent_bytes + ret);
		WRITE_ONCE(conn->active, jiffies);
	}
	return ret;
}

static int kbr_conn_send_bytes(struct kbr_conn *conn, const void *buf, size_t len, bool more)
{
	struct msghdr msg = { .msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL | (more ? MSG_MORE : 0) };
	struct kvec vec = { .iov_base = (void *)buf, .iov_len = len };
	int ret = -ENOTCONN;

	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		ret = kernel_sendmsg(conn->sock, &msg, &vec, 1, len);
	mutex_unlock(&conn->sock_lock);
	return kbr_conn_sent(conn, ret);
}

/* Send file data through a bounce buffer, for files whose pages cannot be taken from the page cache. */
static int kbr_conn_send_copy(struct kbr_conn *conn, const struct kbr_log_slice *slice, loff_t pos,
			      size_t len, bool more)
{
	size_t piece = min_t(size_t, len, KBR_SEND_PIECE);
	void *buf = kvmalloc(piece, GFP_KERNEL);
	ssize_t ret;

	if (!buf)
		return -ENOMEM;
	ret = kbr_file_read(slice->file, buf, piece, pos);
	if (!ret || kbr_log_slice_is_cut(slice))
		ret = -EIO;
	else if (ret > 0)
		ret = kbr_conn_send_bytes(conn, buf, ret, more || ret < len);
	kvfree(buf);
	return ret;
}

void kbr_conn_read_ahead(const struct kbr_conn *conn, struct kbr_file *file, loff_t pos,
			 size_t len)
{
	if (!conn->by_host || !kbr_host_has(file, pos, len))
		kbr_file_read_ahead(file, pos, len);
}

/* Have the host send a part of @slice. Returns 0 if it cannot. */
static int kbr_conn_send_by_host(struct kbr_conn *conn, const struct kbr_log_slice *slice,
				 loff_t pos, size_t len)
{
	int ret = -ENOTCONN;

	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		ret = kbr_host_send(slice, conn->sock->sk, pos, len);
	mutex_unlock(&conn->sock_lock);
	return kbr_conn_sent(conn, ret);
}

/* Send as much of a file range as is in the page cache, reading its beginning first if necessary. */
static int kbr_conn_send_file(struct kbr_conn *conn, const struct kbr_log_slice *slice, loff_t pos,
			      size_t len, bool more)
{
	struct kbr_file *file = slice->file;
	struct bio_vec vecs[KBR_SEND_PAGES];
	unsigned int i, count;
	size_t bytes = 0;
	ssize_t ret;

	ret = conn->by_host ? kbr_conn_send_by_host(conn, slice, pos, len) : 0;
	if (ret)
		return ret;
	count = kbr_file_get_pages(file, pos, len, vecs, ARRAY_SIZE(vecs));
	if (!count) {
		ret = kbr_file_fill_cache(file, pos, min_t(size_t, len, KBR_SEND_PIECE));
		if (ret < 0 && ret != -EOPNOTSUPP)
			return ret;
		count = kbr_file_get_pages(file, pos, len, vecs, ARRAY_SIZE(vecs));
	}
	if (!count)
		return kbr_conn_send_copy(conn, slice, pos, len, more);
	for (i = 0; i < count; i++)
		bytes += vecs[i].bv_len;
	ret = -ENOTCONN;
	mutex_lock(&conn->sock_lock);
	if (kbr_log_slice_is_cut(slice))
		ret = -EIO;
	else if (conn->sock)
		ret = kbr_send_pages(conn->sock, vecs, count, bytes,
				     MSG_DONTWAIT | MSG_NOSIGNAL |
				     (more || bytes < len ? MSG_MORE : 0));
	mutex_unlock(&conn->sock_lock);
	kbr_file_put_pages(vecs, count);
	return kbr_conn_sent(conn, ret);
}

/* The position in the reply's buffer that slice @i follows; behind the last slice, its end */
static size_t kbr_reply_until(const struct kbr_request *req, unsigned int i)
{
	return i < req->slices_count ? req->slices[i].at : req->reply.len;
}

/* Is slice @i small, and does it fit into @room with the reply's bytes from @at to the next one? */
static bool kbr_reply_gathers(const struct kbr_request *req, unsigned int i, size_t at, size_t room)
{
	return i < req->slices_count && req->slices[i].slice.len <= KBR_SEND_SMALL &&
	       kbr_reply_until(req, i + 1) - at + req->slices[i].slice.len <= room;
}

/* Send the next small slices and the bytes around them with one call, through @buf. */
static int kbr_conn_send_gathered(struct kbr_conn *conn, struct kbr_request *req, u8 *buf,
				  bool more)
{
	size_t at = conn->sent, len = 0, part;
	const struct kbr_log_slice *slice;
	unsigned int i;

	for (i = conn->slice; ; i++) {
		part = kbr_reply_until(req, i) - at;
		memcpy(buf + len, req->reply.buf + at, part);
		at += part;
		len += part;
		if (!kbr_reply_gathers(req, i, at, KBR_SEND_GATHER - len))
			return kbr_conn_send_bytes(conn, buf, len, more || i < req->slices_count);
		slice = &req->slices[i].slice;
		if (kbr_file_read(slice->file, buf + len, slice->len, slice->pos) != slice->len ||
		    kbr_log_slice_is_cut(slice))
			return -EIO;
		len += slice->len;
	}
}

/* Send the next piece of the reply. Return: the bytes sent, 0 if nothing is left, or -errno. */
static int kbr_conn_send_some(struct kbr_conn *conn, struct kbr_request *req, bool more)
{
	struct kbr_buffer_cache __percpu *cache = conn->server->broker->buffer_cache;
	size_t until = kbr_reply_until(req, conn->slice), pos, len;
	unsigned int left = req->slices_count - conn->slice;
	const struct kbr_log_slice *slice;
	u8 *buf = NULL;
	int ret;

	if (!conn->slice_sent && kbr_reply_gathers(req, conn->slice, conn->sent, KBR_SEND_GATHER))
		buf = kbr_buffer_cache_alloc(cache, KBR_SEND_GATHER);
	if (buf) {
		ret = kbr_conn_send_gathered(conn, req, buf, more);
		kbr_buffer_cache_free(cache, buf, KBR_SEND_GATHER);
		return ret;
	}
	if (conn->sent < until)
		return kbr_conn_send_bytes(conn, req->reply.buf + conn->sent, until - conn->sent,
					   more || left);
	if (!left)
		return 0;
	slice = &req->slices[conn->slice].slice;
	pos = slice->pos + conn->slice_sent;
	len = slice->len - conn->slice_sent;
	more |= left > 1 || until < req->reply.len;
	return likely(slice->seg) ? kbr_conn_send_file(conn, slice, pos, len, more) :
	       kbr_conn_send_bytes(conn, kbr_tier_memory(slice).iov_base + pos, len, more);
}

/* Move the connection's place in the reply by the @len bytes that the socket has taken. */
static void kbr_conn_advance(struct kbr_conn *conn, const struct kbr_request *req, size_t len)
{
	const struct kbr_log_slice *slice;
	size_t part;

	for (;;) {
		part = min_t(size_t, len, kbr_reply_until(req, conn->slice) - conn->sent);
		conn->sent += part;
		if (part == len)
			return;
		slice = &req->slices[conn->slice].slice;
		conn->slice_sent += len - part;
		if (conn->slice_sent < slice->len)
			return;
		len = conn->slice_sent - slice->len;
		kbr_conn_read_ahead(conn, slice->file, slice->pos + slice->len,
				    req->slices[conn->slice].ahead);
		conn->slice++;
		conn->slice_sent = 0;
	}
}

int kbr_conn_send_reply(struct kbr_conn *conn, struct kbr_request *req, bool more)
{
	int ret;

	do {
		ret = kbr_conn_send_some(conn, req, more);
		if (ret > 0)
			kbr_conn_advance(conn, req, ret);
		cond_resched();
	} while (ret > 0);
	return ret;
}
