// SPDX-License-Identifier: GPL-2.0-or-later
/* Large messages to another node and back; see echo.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/probe/probe.h"
#include "kbrokerd/daemon.h"
#include "kbrokerd/health/echo.h"
#include "kbrokerd/health/probes.h"
#include "kbrokerd/state/state.h"

/* The message fills a jumbo frame. It consists of requests that are small enough for any broker. */
#define REQUEST_SIZE	512
#define MESSAGE_SIZE	(20 * REQUEST_SIZE)

/**
 * struct kbd_echo - a try
 * @daemon: this daemon
 * @id: the other node
 * @users: the owner, and each connection that is not closed yet
 * @began_ns: when the try began
 * @step: the beginning of the reason, should the present step fail
 * @ended: @try is complete
 * @try: the outcome
 * @link: the connection to the daemon while it is being authenticated, or NULL
 * @frames: that connection afterwards, or NULL
 * @has_tcp: @tcp was opened
 * @tcp: the connection to the broker
 * @connecting: libuv's request to connect it
 * @writing: libuv's request to send the message
 * @finishing: libuv's request to close the sending side
 */
struct kbd_echo {
	struct kbd_daemon *daemon;
	s32 id;
	unsigned int users;
	u64 began_ns;
	const char *step;
	bool ended;
	struct kt_try try;
	struct kbd_link *link;
	struct kbd_frames *frames;
	bool has_tcp;
	uv_tcp_t tcp;
	uv_connect_t connecting;
	uv_write_t writing;
	uv_shutdown_t finishing;
};

static u8 message[MESSAGE_SIZE];

static void put(struct kbd_echo *echo)
{
	if (!--echo->users)
		free(echo);
}

static void tcp_closed(uv_handle_t *tcp)
{
	put(tcp->data);
}

/* End the try; @why is NULL if it has succeeded. Only the first call counts. */
static void end(struct kbd_echo *echo, const char *why)
{
	if (echo->ended)
		return;
	echo->ended = true;
	echo->try.latency_us = (uv_hrtime() - echo->began_ns) / 1000;
	if (why)
		kt_try_end(&echo->try, KT_TRY_FAILED, "%s: %s", echo->step, why);
	if (echo->link)
		kbd_link_cancel(echo->link);
	if (echo->frames)
		kbd_frames_close(echo->frames);
	if (echo->has_tcp)
		uv_close((uv_handle_t *)&echo->tcp, tcp_closed);
}

/* ---- the other broker ---- */

/* The broker closes the connection after its last response, and resets it at a limit. */
static void end_at_broker(struct kbd_echo *echo, int err)
{
	bool is_closed = err == UV_EOF || err == UV_ECONNRESET || err == UV_EPIPE;

	end(echo, is_closed ? NULL : uv_strerror(err));
}

static void alloc(uv_handle_t *tcp, size_t hint, uv_buf_t *buf)
{
	static char ignored[MESSAGE_SIZE];

	(void)tcp;
	(void)hint;
	*buf = uv_buf_init(ignored, sizeof(ignored));
}

static void got(uv_stream_t *tcp, ssize_t len, const uv_buf_t *buf)
{
	(void)buf;
	if (len < 0)
		end_at_broker(tcp->data, len);
}

static void connected(uv_connect_t *request, int err)
{
	uv_buf_t buf = uv_buf_init((char *)message, sizeof(message));
	uv_stream_t *tcp = request->handle;
	struct kbd_echo *echo = tcp->data;

	if (!err) {
		echo->step = "large requests to its broker were not answered";
		err = uv_read_start(tcp, alloc, got) ?:
		      uv_write(&echo->writing, tcp, &buf, 1, NULL) ?:
		      uv_shutdown(&echo->finishing, tcp, NULL);
	}
	if (err)
		end_at_broker(echo, err);
}

static void try_broker(struct kbd_echo *echo, const struct kbd_member *broker)
{
	struct sockaddr_storage at;
	int err;

	snprintf(echo->try.name, sizeof(echo->try.name),
		 strchr(broker->address, ':') ? "[%s]:%u" : "%s:%u", broker->address, broker->port);
	echo->step = "cannot connect to its broker";
	if (uv_tcp_init(&echo->daemon->loop, &echo->tcp))
		abort();
	echo->tcp.data = echo;
	echo->has_tcp = true;
	echo->users++;
	err = kbd_address(echo->try.name, &at) ?:
	      uv_tcp_connect(&echo->connecting, &echo->tcp, (struct sockaddr *)&at, connected);
	if (err)
		end_at_broker(echo, err);
}

/* ---- the other daemon ---- */

static void returned(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data,
		     size_t len)
{
	struct kbd_echo *echo = arg;
	const struct kbd_state *state = kbd_controller_state(echo->daemon->ctl);
	int at = kbd_broker_place(state, echo->id);

	(void)flags;
	kbd_frames_close(conn);
	echo->frames = NULL;
	if (len != sizeof(message) || memcmp(data, message, len))
		end(echo, "the message was corrupted");
	else if (token == 1 && at >= 0 && echo->daemon->conf.self.tls == KBROKER_CLUSTER_TLS_OFF)
		try_broker(echo, state->member[at]);
	else
		end(echo, NULL);
}

static void frames_closed(void *arg, struct kbd_frames *conn, int status)
{
	struct kbd_echo *echo = arg;

	if (echo->frames == conn) {
		echo->frames = NULL;
		end(echo, status ? uv_strerror(status) : "the connection was closed");
	}
	put(echo);
}

static void linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	static const struct kbd_frames_ops ops = { returned, frames_closed };
	struct kbd_echo *echo = arg;

	echo->link = NULL;
	if (!status)
		echo->frames = kbd_frames_new((uv_stream_t *)tcp, &ops, echo);
	if (!echo->frames) {
		end(echo, status ? peer->why : "the connection was closed");
		return;
	}
	echo->users++;
	if (peer->id != echo->id) {
		end(echo, "another node has its address");
		return;
	}
	echo->step = "small messages pass, but a large one did not return";
	kbd_frames_send(echo->frames, 0, 0, message, sizeof(message));
}

struct kbd_echo *kbd_echo_start(struct kbd_daemon *daemon, s32 id)
{
	struct kbd_echo *echo = malloc(sizeof(*echo));
	struct kbd_raft_member member;
	size_t at;

	if (!echo)
		abort();
	*echo = (struct kbd_echo) {
		.daemon = daemon, .id = id, .users = 1, .began_ns = uv_hrtime(),
		.step = "cannot connect to its daemon",
	};
	for (at = 0; at < sizeof(message); at += REQUEST_SIZE)
		kt_probe_request(message + at, REQUEST_SIZE);
	if (kbd_members_find(daemon, id, &member)) {
		snprintf(echo->try.name, sizeof(echo->try.name), "%.*s",
			 (int)sizeof(echo->try.name) - 1, member.address);
		echo->link = kbd_link_connect(&daemon->loop, &daemon->conf.self, member.address,
					      KBD_FOR_ECHO, linked, echo);
	}
	if (!echo->link)
		end(echo, "there is no route to it");
	return echo;
}

const struct kt_try *kbd_echo_outcome(struct kbd_echo *echo, bool late)
{
	if (late)
		end(echo, uv_strerror(UV_ETIMEDOUT));
	return echo->ended ? &echo->try : NULL;
}

void kbd_echo_free(struct kbd_echo *echo)
{
	if (!echo)
		return;
	end(echo, NULL);
	put(echo);
}

/* ---- answering ---- */

static void answer(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data,
		   size_t len)
{
	struct kbd_daemon *daemon = arg;

	(void)token;
	(void)flags;
	kbd_frames_send(conn, kbd_probes_invite(daemon->probes), KBD_FRAME_ANSWER, data, len);
}

static void answered(void *arg, struct kbd_frames *conn, int status)
{
	(void)arg;
	(void)conn;
	(void)status;
}

void kbd_echo_answer(struct kbd_daemon *daemon, uv_tcp_t *tcp)
{
	static const struct kbd_frames_ops ops = { answer, answered };

	kbd_frames_new((uv_stream_t *)tcp, &ops, daemon);
}
