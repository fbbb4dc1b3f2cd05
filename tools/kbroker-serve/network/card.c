// SPDX-License-Identifier: GPL-2.0-or-later
/* Ethernet frames to and from the guest; see card.h. */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <net/ethernet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "card.h"
#include "kbroker.h"
#include "kbroker-serve/protocol/protocol.h"

#define FRAME_MAX	(KS_MTU + ETH_HLEN)
#define FRAMES_AT_ONCE	16
/* More than this is dropped while the guest does not read, and TCP sends it again. */
#define QUEUE_MAX	(16 << 20)

struct packet {
	STAILQ_ENTRY(packet) link;
	size_t len;
	size_t sent;
	char data[];
};

/**
 * struct card - the state of this file
 * @fd: the socket
 * @is_stream: each frame follows its length, which has 32 bits and is big-endian
 * @queue: packets for which the socket has no room
 * @queued: the memory that they take
 * @input: received frames
 * @kept: the bytes of an incomplete frame of the stream, at the start of @input
 */
static struct card {
	int fd;
	bool is_stream;

	STAILQ_HEAD(, packet) queue;
	size_t queued;
	uint8_t input[FRAMES_AT_ONCE * FRAME_MAX];
	size_t kept;
} card;

void ks_card_open(int fd, bool is_stream)
{
	card.fd = fd;
	card.is_stream = is_stream;
	STAILQ_INIT(&card.queue);
}

/* Returns the number of bytes that need not be sent again. A stream must not skip any. */
static size_t transmit(const void *data, size_t len)
{
	ssize_t n = send(card.fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n >= 0)
		return n;
	return errno == EAGAIN || card.is_stream ? 0 : len;
}

void ks_card_flush(void)
{
	struct packet *packet;

	while ((packet = STAILQ_FIRST(&card.queue))) {
		packet->sent += transmit(packet->data + packet->sent, packet->len - packet->sent);
		if (packet->sent < packet->len)
			return;
		STAILQ_REMOVE_HEAD(&card.queue, link);
		card.queued -= sizeof(*packet) + packet->len;
		free(packet);
	}
}

void ks_card_send(const void *frame, size_t len)
{
	uint32_t prefix = htonl(len);
	size_t skip = card.is_stream ? sizeof(prefix) : 0;
	bool is_first = !card.queued;
	struct packet *packet;

	if ((is_first && !skip && transmit(frame, len)) || card.queued > QUEUE_MAX)
		return;
	packet = kb_realloc(NULL, sizeof(*packet) + skip + len);
	packet->len = skip + len;
	packet->sent = 0;
	memcpy(mempcpy(packet->data, &prefix, skip), frame, len);
	STAILQ_INSERT_TAIL(&card.queue, packet, link);
	card.queued += sizeof(*packet) + packet->len;
	if (is_first)
		ks_card_flush();
}

bool ks_card_is_behind(void)
{
	return card.queued;
}

static void receive_packets(void (*take)(const uint8_t *frame, size_t len))
{
	struct mmsghdr messages[FRAMES_AT_ONCE];
	struct iovec vecs[FRAMES_AT_ONCE];
	int count;

	for (int i = 0; i < FRAMES_AT_ONCE; i++) {
		vecs[i] = (struct iovec){ card.input + i * FRAME_MAX, FRAME_MAX };
		messages[i].msg_hdr = (struct msghdr){ .msg_iov = &vecs[i], .msg_iovlen = 1 };
	}
	count = recvmmsg(card.fd, messages, FRAMES_AT_ONCE, MSG_DONTWAIT, NULL);
	for (int i = 0; i < count; i++)
		take(vecs[i].iov_base, messages[i].msg_len);
}

static void receive_stream(void (*take)(const uint8_t *frame, size_t len))
{
	uint8_t *at = card.input;
	ssize_t n = recv(card.fd, at + card.kept, sizeof(card.input) - card.kept, MSG_DONTWAIT);
	uint32_t len;

	if (n <= 0)
		return;
	for (card.kept += n; card.kept >= sizeof(len); card.kept -= sizeof(len) + len) {
		memcpy(&len, at, sizeof(len));
		len = ntohl(len);
		if (len > sizeof(card.input) - sizeof(len))
			errx(1, "QEMU has sent a frame of %u bytes", len);
		if (card.kept - sizeof(len) < len)
			break;
		if (len <= FRAME_MAX)
			take(at + sizeof(len), len);
		at += sizeof(len) + len;
	}
	memmove(card.input, at, card.kept);
}

void ks_card_receive(void (*take)(const uint8_t *frame, size_t len))
{
	if (card.is_stream)
		receive_stream(take);
	else
		receive_packets(take);
}
