// SPDX-License-Identifier: GPL-2.0-only
/*
 * Sends responses to the socket: parts of a buffer are copied, and the batches
 * between them are sent from the page cache without a copy. Pages that are not
 * cached are first read by the connection's work, without a lock. conn.c
 * decides which response is next.
 */
#include <linux/bvec.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <net/sock.h>

#include "kbr_socket.h"
#include "server/server.h"

/* Page fragments passed to the socket in one call */
#define KBR_SEND_PAGES		31
/* Most bytes of a log file that one step reads into the page cache, or copies through a bounce buffer */
#define KBR_SEND_PIECE		(256u << 10)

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
static int kbr_conn_send_copy(struct kbr_conn *conn, struct kbr_file *file, loff_t pos, size_t len,
			      bool more)
{
	size_t piece = min_t(size_t, len, KBR_SEND_PIECE);
	void *buf = kvmalloc(piece, GFP_KERNEL);
	ssize_t ret;

	if (!buf)
		return -ENOMEM;
	ret = kbr_file_read(file, buf, piece, pos);
	if (ret > 0)
		ret = kbr_conn_send_bytes(conn, buf, ret, more || ret < len);
	else if (!ret)
		ret = -EIO;
	kvfree(buf);
	return ret;
}

/* Send as much of a file range as is in the page cache, reading its beginning first if necessary. */
static int kbr_conn_send_file(struct kbr_conn *conn, struct kbr_file *file, loff_t pos, size_t len,
			      bool more)
{
	struct bio_vec vecs[KBR_SEND_PAGES];
	unsigned int i, count;
	size_t bytes = 0;
	ssize_t ret;

	count = kbr_file_get_pages(file, pos, len, vecs, ARRAY_SIZE(vecs));
	if (!count) {
		ret = kbr_file_fill_cache(file, pos, min_t(size_t, len, KBR_SEND_PIECE));
		if (ret < 0 && ret != -EOPNOTSUPP)
			return ret;
		count = kbr_file_get_pages(file, pos, len, vecs, ARRAY_SIZE(vecs));
	}
	if (!count)
		return kbr_conn_send_copy(conn, file, pos, len, more);
	for (i = 0; i < count; i++)
		bytes += vecs[i].bv_len;
	ret = -ENOTCONN;
	mutex_lock(&conn->sock_lock);
	if (conn->sock)
		ret = kbr_send_pages(conn->sock, vecs, count, bytes,
				     MSG_DONTWAIT | MSG_NOSIGNAL |
				     (more || bytes < len ? MSG_MORE : 0));
	mutex_unlock(&conn->sock_lock);
	kbr_file_put_pages(vecs, count);
	return kbr_conn_sent(conn, ret);
}

/* Send the next piece of the reply. Return: the bytes sent, 0 if nothing is left, or -errno. */
static int kbr_conn_send_some(struct kbr_conn *conn, struct kbr_request *req, bool more)
{
	const struct kbr_reply_slice *slice = NULL;
	size_t until = req->reply.len;
	bool last;
	int ret;

	if (conn->slice < req->slices_count) {
		slice = &req->slices[conn->slice];
		until = slice->at;
	}
	if (conn->sent < until) {
		ret = kbr_conn_send_bytes(conn, req->reply.buf + conn->sent, until - conn->sent,
					  more || slice);
		if (ret > 0)
			conn->sent += ret;
		return ret;
	}
	if (!slice)
		return 0;
	last = conn->slice + 1 == req->slices_count && slice->at == req->reply.len;
	ret = kbr_conn_send_file(conn, slice->slice.file, slice->slice.pos + conn->slice_sent,
				 slice->slice.len - conn->slice_sent, more || !last);
	if (ret <= 0)
		return ret;
	conn->slice_sent += ret;
	if (conn->slice_sent == slice->slice.len) {
		kbr_file_read_ahead(slice->slice.file, slice->slice.pos + slice->slice.len, slice->ahead);
		conn->slice++;
		conn->slice_sent = 0;
	}
	return ret;
}

int kbr_conn_send_reply(struct kbr_conn *conn, struct kbr_request *req, bool more)
{
	int ret;

	do {
		ret = kbr_conn_send_some(conn, req, more);
		cond_resched();
	} while (ret > 0);
	return ret;
}
