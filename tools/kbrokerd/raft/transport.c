// SPDX-License-Identifier: GPL-2.0-or-later
/* The connections that libraft uses; see transport.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <raft/uv.h>

#include "raft.h"
#include "transport.h"

#define READ_SIZE	65536

/**
 * struct attempt - a connection that is being opened
 * @transport: the transport
 * @next: the next one in the list
 * @link: the connection; NULL once it is authenticated
 * @timer: delays the failure if the wrong daemon answered, or TLS failed
 * @request: the library's request
 * @id: the library's id of the daemon that must answer
 */
struct attempt {
	struct kbd_transport *transport;
	struct attempt *next;
	struct kbd_link *link;
	uv_timer_t timer;
	struct raft_uv_connect *request;
	raft_id id;
};

/**
 * struct kbd_transport - see transport.h
 * @raft: the interface of the library
 * @loop: the daemon's loop
 * @self: identity of this daemon
 * @accept: the library's function for accepted connections, or NULL
 * @attempts: connections that are being opened
 * @closing: the library is closing the transport
 * @silent: nodes to which the last connection failed
 * @replaced: nodes that answered it with another life
 */
struct kbd_transport {
	struct raft_uv_transport raft;
	uv_loop_t *loop;
	const struct kbd_identity *self;
	raft_uv_accept_cb accept;
	struct attempt *attempts;
	bool closing;
	struct kbd_set silent;
	struct kbd_set replaced;
};

/* Reset @closing, because the transport is reused for a new log after an unusable log was closed. */
static int transport_init(struct raft_uv_transport *raft, raft_id id, const char *address)
{
	struct kbd_transport *transport = raft->impl;

	(void)id;
	(void)address;
	transport->closing = false;
	return 0;
}

static int transport_listen(struct raft_uv_transport *raft, raft_uv_accept_cb accept)
{
	struct kbd_transport *transport = raft->impl;

	transport->accept = accept;
	return 0;
}

static void drop(uv_tcp_t *tcp)
{
	uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
}

static void timer_closed(uv_handle_t *timer)
{
	struct attempt *attempt = timer->data;

	free(attempt);
}

static void finish(struct attempt *attempt, uv_tcp_t *tcp)
{
	struct kbd_transport *transport = attempt->transport;
	struct raft_uv_connect *request = attempt->request;
	struct attempt **at;

	for (at = &transport->attempts; *at != attempt; at = &(*at)->next)
		;
	*at = attempt->next;
	uv_close((uv_handle_t *)&attempt->timer, timer_closed);
	request->cb(request, (uv_stream_t *)tcp,
		    tcp ? 0 : transport->closing ? RAFT_CANCELED : RAFT_NOCONNECTION);
}

static void waited(uv_timer_t *timer)
{
	finish(timer->data, NULL);
}

static void note_result(struct kbd_transport *transport, raft_id wanted,
			const struct kbd_proved *peer, int status)
{
	s32 id = kbd_raft_node(wanted);

	kbd_set_del(&transport->silent, id);
	kbd_set_del(&transport->replaced, id);
	if (status || peer->id != id)
		kbd_set_add(&transport->silent, id);
	else if (kbd_raft_id(id, peer->life) != wanted)
		kbd_set_add(&transport->replaced, id);
}

enum kbd_peer_state kbd_transport_found(const struct kbd_transport *transport, s32 id)
{
	if (kbd_set_has(&transport->replaced, id))
		return KBD_PEER_REPLACED;
	return kbd_set_has(&transport->silent, id) ? KBD_PEER_SILENT : KBD_PEER_ANSWERS;
}

/*
 * The address may now belong to another daemon, or to the same node with a new directory; neither is the member that
 * libraft wants. libraft would retry at once and endlessly, so delay the failure by the connection timeout.
 */
static void attempted(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct attempt *attempt = arg;

	attempt->link = NULL;
	note_result(attempt->transport, attempt->id, peer, status);
	if (!status && kbd_raft_id(peer->id, peer->life) != attempt->id) {
		drop(tcp);
		uv_timer_start(&attempt->timer, waited, KBD_LINK_MS, 0);
		return;
	}
	finish(attempt, tcp);
}

static int transport_connect(struct raft_uv_transport *raft, struct raft_uv_connect *request,
			     raft_id id, const char *address, raft_uv_connect_cb cb)
{
	struct kbd_transport *transport = raft->impl;
	struct attempt *attempt = calloc(1, sizeof(*attempt));

	if (!attempt)
		return RAFT_NOMEM;
	request->cb = cb;
	attempt->transport = transport;
	attempt->request = request;
	attempt->id = id;
	attempt->timer.data = attempt;
	attempt->link = kbd_link_connect(transport->loop, transport->self, address, KBD_FOR_RAFT,
					 attempted, attempt);
	if (!attempt->link) {
		free(attempt);
		return RAFT_NOCONNECTION;
	}
	uv_timer_init(transport->loop, &attempt->timer);
	attempt->next = transport->attempts;
	transport->attempts = attempt;
	return 0;
}

static void transport_close(struct raft_uv_transport *raft, raft_uv_transport_close_cb cb)
{
	struct kbd_transport *transport = raft->impl;

	transport->closing = true;
	transport->accept = NULL;
	while (transport->attempts) {
		if (transport->attempts->link)
			kbd_link_cancel(transport->attempts->link);
		else
			finish(transport->attempts, NULL);
	}
	cb(raft);
}

/* libraft's functions for reading, which are the same for all connections */
static uv_alloc_cb their_alloc;
static uv_read_cb their_read;

static void alloc(uv_handle_t *stream, size_t hint, uv_buf_t *buf)
{
	static char bytes[READ_SIZE];

	(void)stream;
	(void)hint;
	*buf = uv_buf_init(bytes, sizeof(bytes));
}

/* libraft reads each part of a message on its own, which takes three calls for a heartbeat. */
static void got(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
	uv_buf_t part;
	size_t size;
	ssize_t at;

	if (len < 0)
		their_read(stream, len, buf);
	for (at = 0; at < len && !uv_is_closing((uv_handle_t *)stream); at += size) {
		their_alloc((uv_handle_t *)stream, len - at, &part);
		if (!part.len) {
			their_read(stream, UV_ENOBUFS, &part);
			return;
		}
		size = part.len < (size_t)(len - at) ? part.len : (size_t)(len - at);
		memcpy(part.base, buf->base + at, size);
		their_read(stream, size, &part);
	}
}

void kbd_transport_accepted(struct kbd_transport *transport, uv_tcp_t *tcp,
			    const struct kbd_proved *peer)
{
	uv_stream_t *stream = (uv_stream_t *)tcp;

	if (!transport->accept) {
		drop(tcp);
		return;
	}
	transport->accept(&transport->raft, kbd_raft_id(peer->id, peer->life), peer->address,
			  stream);
	if (uv_is_closing((uv_handle_t *)stream))
		return;
	their_alloc = stream->alloc_cb;
	their_read = stream->read_cb;
	stream->alloc_cb = alloc;
	stream->read_cb = got;
}

struct raft_uv_transport *kbd_transport_raft(struct kbd_transport *transport)
{
	return &transport->raft;
}

struct kbd_transport *kbd_transport_new(uv_loop_t *loop, const struct kbd_identity *self)
{
	struct kbd_transport *transport = calloc(1, sizeof(*transport));

	if (!transport)
		abort();
	transport->raft.version = 1;
	transport->raft.impl = transport;
	transport->raft.init = transport_init;
	transport->raft.listen = transport_listen;
	transport->raft.connect = transport_connect;
	transport->raft.close = transport_close;
	transport->loop = loop;
	transport->self = self;
	return transport;
}
