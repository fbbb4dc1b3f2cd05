// SPDX-License-Identifier: GPL-2.0-or-later
/* The messages between a proxy and its agent; see channel.h. Inside, each system call is slow. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/channel.h"
#include "work/guard.h"

/* The guest's session names the descriptor in this variable. */
#define VARIABLE	"KBROKER_SERVE_CHANNEL"
#define BUFFER_BYTES	(16 << 10)
/* The agent needs at most this long to kill its commands. */
#define AGENT_WAIT_MS	5000

/**
 * struct channel - the connection
 * @fd: its socket
 * @is_inside: this is the proxy's end
 * @has_ended: nothing more can be received
 * @out: bytes that wait for a flush
 * @out_len: their number
 * @in: received bytes
 * @in_at: the first of them that was not read
 * @in_len: their number
 */
static struct channel {
	int fd;
	bool is_inside;
	bool has_ended;
	char out[BUFFER_BYTES];
	size_t out_len;
	char in[BUFFER_BYTES];
	size_t in_at;
	size_t in_len;
} channel;

bool kb_channel_is_inside(void)
{
	return getenv(VARIABLE);
}

/* Jobs and partitions must not move on while their commands still run on the host. */
static void await_agent(void *unused)
{
	(void)unused;
	shutdown(channel.fd, SHUT_WR);
	poll(&(struct pollfd){ channel.fd, POLLRDHUP }, 1, AGENT_WAIT_MS);
}

int kb_channel_open_inside(void)
{
	channel.fd = atoi(getenv(VARIABLE));
	channel.is_inside = true;
	return kb_guard_start(await_agent, NULL);
}

int kb_channel_open(const struct kb_guest *guest)
{
	channel.fd = guest->start();
	return channel.fd < 0 ? KB_REFUSED : KB_OK;
}

int kb_channel_fd(void)
{
	return channel.fd;
}

static void note_end(void)
{
	if (channel.is_inside)
		_exit(KB_REFUSED);
	channel.has_ended = true;
}

/* ---- sending ---- */

static void send_all(const char *bytes, size_t len)
{
	while (len && !channel.has_ended) {
		ssize_t n = TEMP_FAILURE_RETRY(send(channel.fd, bytes, len, MSG_NOSIGNAL));

		if (n < 0) {
			note_end();
			return;
		}
		bytes += n;
		len -= n;
	}
}

void kb_channel_flush(void)
{
	send_all(channel.out, channel.out_len);
	channel.out_len = 0;
}

void kb_channel_write(const void *bytes, size_t len)
{
	if (len > sizeof(channel.out) - channel.out_len)
		kb_channel_flush();
	if (len > sizeof(channel.out)) {
		send_all(bytes, len);
	} else if (len) {
		memcpy(channel.out + channel.out_len, bytes, len);
		channel.out_len += len;
	}
}

void kb_channel_put(struct kb_channel_head head)
{
	kb_channel_write(&head, sizeof(head));
}

/* ---- receiving ---- */

static size_t receive(void *bytes, size_t len, int flags)
{
	ssize_t n = TEMP_FAILURE_RETRY(recv(channel.fd, bytes, len, flags));

	if (n <= 0)
		note_end();
	return MAX(n, 0);
}

bool kb_channel_has_buffered(void)
{
	return channel.in_at < channel.in_len || channel.has_ended;
}

bool kb_channel_read(void *bytes, size_t len)
{
	for (size_t done = 0; done < len && !channel.has_ended;) {
		size_t part = MIN(len - done, channel.in_len - channel.in_at);

		if (part) {
			memcpy((char *)bytes + done, channel.in + channel.in_at, part);
			channel.in_at += part;
			done += part;
			continue;
		}
		kb_channel_flush();
		if (len - done >= sizeof(channel.in)) {
			done += receive((char *)bytes + done, len - done, MSG_WAITALL);
		} else {
			channel.in_at = 0;
			channel.in_len = receive(channel.in, sizeof(channel.in), 0);
		}
	}
	return !channel.has_ended;
}

bool kb_channel_get(struct kb_channel_head *head)
{
	return kb_channel_read(head, sizeof(*head));
}

int kb_channel_refuse(const struct kb_channel_head *head)
{
	return kb_fail(EPROTO, "restart the broker with this version of kbroker-serve",
		       "the broker has sent an invalid message of kind %" PRIu32, head->kind);
}
