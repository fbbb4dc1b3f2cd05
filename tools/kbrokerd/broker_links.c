// SPDX-License-Identifier: GPL-2.0-or-later
/* Encrypted connections between brokers; see broker_links.h. */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "broker_links.h"
#include "daemon.h"
#include "netlink/client.h"

/* Limit of concurrent connection attempts, each with two descriptors. The kernel retries rejected requests. */
#define WISHES_MAX	256
#define REQUEST_SIZE	2048

/**
 * struct kbd_broker_links - netlink sockets for the brokers' encrypted connections
 * @daemon: the daemon
 * @requests: connection for requests
 * @events: connection that receives link-ntf
 * @poll: watches @events; NULL while that is closed
 * @incarnation: the broker's incarnation when the netlink sockets were last checked
 * @wishes: number of connection attempts in progress
 */
struct kbd_broker_links {
	struct kbd_daemon *daemon;
	struct kb_nl requests;
	struct kb_nl events;
	uv_poll_t *poll;
	u8 incarnation[KBD_UUID_SIZE];
	unsigned int wishes;
};

/**
 * struct wish - a connection attempt that the kernel requested
 * @links: the owner
 * @id: the kernel's id of the request
 * @peer: node.id of the other broker
 */
struct wish {
	struct kbd_broker_links *links;
	u64 id;
	s32 peer;
};

static void drop(uv_tcp_t *tcp)
{
	if (tcp)
		uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
}

/*
 * Send and free a netlink request. Errors are logged, except the expected errno @usual and those of a stopped broker.
 */
static void hand_over(struct kbd_broker_links *links, struct nl_msg *msg, s32 peer, int usual)
{
	int err = kb_nl_exchange(&links->requests, msg, NULL, NULL);
	char reason[KB_NL_REASON_SIZE];

	nlmsg_free(msg);
	if (err && err != usual && err != -ENODEV && err != -ENOTCONN)
		kbd_log_rarely("the kernel has refused a connection with broker %d: %s", peer,
			       kb_nl_reason(&links->requests, err, reason));
}

/* ---- outgoing connections ---- */

/* Pass the requested connection to the kernel, or report a failure if @tcp is NULL. */
static void answer(const struct wish *wish, uv_tcp_t *tcp)
{
	struct kbd_broker_links *links = wish->links;
	struct nl_msg *msg = kb_nl_request_sized(&links->requests, KBROKER_CMD_LINK_SET, 0, REQUEST_SIZE);

	kb_put_text(msg, KBROKER_A_LINK_BROKER, links->daemon->conf.broker);
	kb_put_u64(msg, KBROKER_A_LINK_ID, wish->id);
	if (tcp)
		kb_put_u32(msg, KBROKER_A_LINK_FD, kbd_tcp_fd(tcp));
	/* -ENOENT is harmless: the broker no longer waits for this connection. */
	hand_over(links, msg, wish->peer, -ENOENT);
}

static void linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct wish *wish = arg;

	answer(wish, !status && peer->id == wish->peer ? tcp : NULL);
	drop(tcp);
	wish->links->wishes--;
	free(wish);
}

static const char *address_of(struct kbd_daemon *daemon, s32 id)
{
	struct kbd_raft_member member;
	unsigned int i;

	for (i = 0; daemon->raft && !daemon->stopping && kbd_raft_member(daemon->raft, i, &member); i++)
		if (member.id == id)
			return member.address;
	return NULL;
}

static void take_wish(const struct kb_nl_msg *msg, void *arg)
{
	struct kbd_broker_links *links = arg;
	struct kbd_daemon *daemon = links->daemon;
	const char *address;
	struct wish *wish;

	if (msg->cmd != KBROKER_CMD_LINK_NTF ||
	    strcmp(kb_attr_text(msg->attrs[KBROKER_A_LINK_BROKER]), daemon->conf.broker))
		return;
	wish = malloc(sizeof(*wish));
	if (!wish)
		return;
	*wish = (struct wish) {
		.links = links,
		.id = kb_attr_u64(msg->attrs[KBROKER_A_LINK_ID]),
		.peer = kb_attr_s32(msg->attrs[KBROKER_A_LINK_PEER]),
	};
	address = address_of(daemon, wish->peer);
	if (address && links->wishes < WISHES_MAX &&
	    kbd_link_connect(&daemon->loop, &daemon->conf.self, address, KBD_FOR_BROKER, linked, wish)) {
		links->wishes++;
		return;
	}
	answer(wish, NULL);
	free(wish);
}

/* ---- incoming connections ---- */

void kbd_broker_links_accepted(struct kbd_broker_links *links, uv_tcp_t *tcp, const struct kbd_proved *peer)
{
	struct nl_msg *msg = kb_nl_request_sized(&links->requests, KBROKER_CMD_CONNECTION_NEW, 0, REQUEST_SIZE);
	const int never = 0;

	/* Disable the TCP user timeout, as listeners do: a follower with a slow disk may read late. */
	setsockopt(kbd_tcp_fd(tcp), IPPROTO_TCP, TCP_USER_TIMEOUT, &never, sizeof(never));
	kb_put_text(msg, KBROKER_A_CONNECTION_BROKER, links->daemon->conf.broker);
	kb_put_u32(msg, KBROKER_A_CONNECTION_NODE, peer->id);
	kb_put_u32(msg, KBROKER_A_CONNECTION_FD, kbd_tcp_fd(tcp));
	kb_put_text(msg, KBROKER_A_CONNECTION_TLS, peer->cipher);
	hand_over(links, msg, peer->id, 0);
	drop(tcp);
}

/* ---- the kernel ---- */

static void disconnect(struct kbd_broker_links *links)
{
	if (links->poll)
		uv_close((uv_handle_t *)links->poll, (uv_close_cb)free);
	links->poll = NULL;
	kb_nl_close(&links->events);
	kb_nl_close(&links->requests);
}

static void hear(uv_poll_t *poll, int status, int events)
{
	struct kbd_broker_links *links = poll->data;

	(void)events;
	/* Losing events is harmless, because the kernel repeats its requests. */
	if (status < 0 || kb_nl_receive(&links->events, take_wish, links))
		disconnect(links);
}

static int subscribe(struct kbd_broker_links *links)
{
	uv_poll_t *poll;

	if (kb_nl_connect(&links->events) || kb_nl_be_present(&links->events, KBROKER_MCGRP_LINKS))
		return -1;
	poll = malloc(sizeof(*poll));
	if (!poll || uv_poll_init_socket(&links->daemon->loop, poll, kb_nl_fd(&links->events))) {
		free(poll);
		return -1;
	}
	poll->data = links;
	links->poll = poll;
	return uv_poll_start(poll, UV_READABLE, hear);
}

void kbd_broker_links_listen(struct kbd_broker_links *links, const u8 *incarnation)
{
	bool connected = links->poll && links->requests.sock;
	struct kb_nl now;

	if (connected && (!incarnation || !memcmp(links->incarnation, incarnation, KBD_UUID_SIZE)))
		return;
	if (kb_nl_connect(&now))
		return;
	if (incarnation)
		memcpy(links->incarnation, incarnation, KBD_UUID_SIZE);
	/* Keep the sockets unless the module was reloaded, which changes the netlink family id. */
	if (connected && now.family == links->requests.family) {
		kb_nl_close(&now);
		return;
	}
	disconnect(links);
	links->requests = now;
	if (subscribe(links))
		disconnect(links);
}

struct kbd_broker_links *kbd_broker_links_new(struct kbd_daemon *daemon)
{
	struct kbd_broker_links *links = calloc(1, sizeof(*links));

	if (!links)
		abort();
	links->daemon = daemon;
	return links;
}
