// SPDX-License-Identifier: GPL-2.0-or-later
/* Connections that are not authenticated yet; see guests.h. */
#include <stdlib.h>
#include <string.h>

#include "broker_links.h"
#include "daemon.h"
#include "finder.h"
#include "guests.h"
#include "resolver.h"

/* Most guests: all; those from other addresses than the members'; and those from one such address */
#define GUESTS_MAX	1024
#define STRANGERS_MAX	32
#define OF_HOST_MAX	12

/**
 * struct kbd_guest - an accepted connection that is not authenticated yet
 * @next: the next newer one
 * @daemon: the daemon
 * @link: the connection
 * @stranger: no member has its address
 */
struct kbd_guest {
	struct kbd_guest *next;
	struct kbd_daemon *daemon;
	struct kbd_link *link;
	bool stranger;
};

/*
 * The address that the other side names must be that of the member that it claims to be, so that a copy of a
 * member cannot vote, too. With TLS, its certificate was checked against it. For Raft, another life is another member.
 */
static bool is_impostor(struct kbd_daemon *daemon, const struct kbd_proved *peer)
{
	struct kbd_raft_member member;
	unsigned int i;

	if (peer->purpose == KBD_FOR_REQUESTS || peer->purpose == KBD_FOR_FINDER)
		return false;
	for (i = 0; daemon->raft && kbd_raft_member(daemon->raft, i, &member); i++)
		if (member.id == peer->id && (peer->purpose == KBD_FOR_BROKER || member.life == peer->life))
			return strcmp(member.address, peer->address);
	/* A new member may be heard before the log has it. */
	return peer->purpose == KBD_FOR_BROKER || !*peer->address;
}

static bool is_welcome(struct kbd_daemon *daemon, const struct kbd_proved *peer)
{
	if (daemon->stopping || (peer->purpose == KBD_FOR_BROKER && !daemon->links))
		return false;
	if (!is_impostor(daemon, peer))
		return true;
	kbd_log_rarely("refused node %d: this daemon knows no such member at %s", peer->id,
		       kbd_is_address(peer->address) ? peer->address : "its address");
	return false;
}

static void link_done(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct kbd_guest *guest = arg, **at;
	struct kbd_daemon *daemon = guest->daemon;

	for (at = &daemon->guests; *at != guest; at = &(*at)->next)
		;
	*at = guest->next;
	free(guest);
	if (status)
		return;
	kbd_finder_accepted(daemon->finder, tcp, peer);
	/* A log that is damaged, or older than the other members, does not name them. But they still call. */
	if (!daemon->raft && peer->purpose == KBD_FOR_RAFT && kbd_is_address(peer->address))
		kbd_daemon_add_door(daemon, peer->address);
	if (!is_welcome(daemon, peer))
		uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
	else if (peer->purpose == KBD_FOR_BROKER)
		kbd_broker_links_accepted(daemon->links, tcp, peer);
	else if (peer->purpose == KBD_FOR_RAFT)
		kbd_transport_accepted(daemon->transport, tcp, peer);
	else if (peer->purpose == KBD_FOR_FINDER)
		kbd_finder_answer(daemon->finder, tcp);
	else
		kbd_calls_accept(daemon, (uv_stream_t *)tcp, peer);
}

static bool is_members(struct kbd_daemon *daemon, const char *host)
{
	char other[INET6_ADDRSTRLEN];
	struct kbd_raft_member member;
	unsigned int i;

	for (i = 0; daemon->raft && kbd_raft_member(daemon->raft, i, &member); i++)
		if (!kbd_resolve(member.address, other) && !strcmp(other, host))
			return true;
	return false;
}

/* The guest that must go now that @newest is there, or NULL. The oldest ones are the most likely to be idle. */
static struct kbd_guest *find_surplus(struct kbd_daemon *daemon, const struct kbd_guest *newest)
{
	struct kbd_guest *guest, *stranger = NULL, *of_host = NULL;
	unsigned int all = 0, strangers = 0, same = 0;

	for (guest = daemon->guests; guest; guest = guest->next) {
		all++;
		if (!guest->stranger)
			continue;
		if (!strangers++)
			stranger = guest;
		if (!strcmp(kbd_link_host(guest->link), kbd_link_host(newest->link)) && !same++)
			of_host = guest;
	}
	if (same > OF_HOST_MAX)
		return of_host;
	if (strangers > STRANGERS_MAX || all > GUESTS_MAX)
		return stranger ?: daemon->guests;
	return NULL;
}

void kbd_guests_accept(struct kbd_daemon *daemon, uv_stream_t *listener)
{
	struct kbd_guest *guest = calloc(1, sizeof(*guest)), **at;

	if (!guest)
		abort();
	guest->daemon = daemon;
	guest->link = kbd_link_accept(listener, &daemon->conf.self, link_done, guest);
	if (!guest->link) {
		free(guest);
		return;
	}
	guest->stranger = !is_members(daemon, kbd_link_host(guest->link));
	for (at = &daemon->guests; *at; at = &(*at)->next)
		;
	*at = guest;
	guest = find_surplus(daemon, guest);
	if (guest)
		kbd_link_cancel(guest->link);
}
