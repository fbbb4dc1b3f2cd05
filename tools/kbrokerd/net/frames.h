/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connections that carry frames (rpc.h), over TCP or a Unix socket, in one libuv loop. */
#ifndef _KBROKERD_NET_FRAMES_H
#define _KBROKERD_NET_FRAMES_H

#include <uv.h>

#include "rpc.h"

/* The connection is closed if more bytes than this wait to be written */
#define KBD_UNSENT_MAX	(16U << 20)

struct kbd_frames;

/**
 * struct kbd_frames_ops - functions that the connection calls
 * @frame: a frame has arrived; @data is valid during the call
 * @closed: the connection has ended, with 0 or a negative errno; it is freed afterwards
 */
struct kbd_frames_ops {
	void (*frame)(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data,
		      size_t len);
	void (*closed)(void *arg, struct kbd_frames *conn, int status);
};

/**
 * kbd_frames_new() - start to read frames from a connection
 * @stream: allocated with malloc(); closed and freed with the connection
 *
 * Return: the connection; or NULL if @stream cannot be read. It is closed then, and @ops
 * are not called.
 */
struct kbd_frames *kbd_frames_new(uv_stream_t *stream, const struct kbd_frames_ops *ops, void *arg);

/** kbd_frames_set_peer() - record the Raft id of the peer daemon */
void kbd_frames_set_peer(struct kbd_frames *conn, u64 peer);
/** kbd_frames_peer() - get the Raft id that kbd_frames_set_peer() recorded, or 0 */
u64 kbd_frames_peer(const struct kbd_frames *conn);

/** kbd_frames_send() - send a frame; the data is copied, and dropped if the connection is closing */
void kbd_frames_send(struct kbd_frames *conn, u64 token, u8 flags, const void *data, size_t len);

/** kbd_frames_close() - close the connection; @ops->closed is called later */
void kbd_frames_close(struct kbd_frames *conn);

#endif /* _KBROKERD_NET_FRAMES_H */
