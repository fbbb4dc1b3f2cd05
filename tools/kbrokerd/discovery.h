/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the current addresses of the Raft members. The Raft log keeps the address with which each member joined, and
 * cannot change without a majority. So each daemon finds moved members by itself, and saves their addresses in a local
 * file. "Addresses" in README.rst has the rules.
 */
#ifndef _KBROKERD_DISCOVERY_H
#define _KBROKERD_DISCOVERY_H

#include "kbrokerd/net/link.h"

struct kbd_daemon;
struct kbd_discovery;
struct kbd_raft_member;

/** kbd_discovery_new() - allocate the state and read the address files in the daemon's directory */
struct kbd_discovery *kbd_discovery_new(struct kbd_daemon *daemon);
/** kbd_discovery_each() - call @take with the daemon and each address that the address files list for other nodes */
void kbd_discovery_each(struct kbd_discovery *discovery, void (*take)(void *daemon, const char *address));
/** kbd_discovery_tick() - search for moved members, and track this node's own IP address */
void kbd_discovery_tick(struct kbd_discovery *discovery);

/** kbd_discovery_address() - the address of a member, or NULL if it has never moved */
const char *kbd_discovery_address(struct kbd_discovery *discovery, s32 id, u32 life);
/** kbd_discovery_given() - get the operator's address for node @id, by default with the port of @like; false if none */
bool kbd_discovery_given(struct kbd_discovery *discovery, s32 id, const char *like,
			 char given[KBD_DAEMON_ADDRESS_MAX + 1]);
/** kbd_discovery_is_given() - whether the operator's address list has @address for @member */
bool kbd_discovery_is_given(struct kbd_discovery *discovery, const struct kbd_raft_member *member, const char *address);
/** kbd_discovery_copy() - the address of a copy of node @id that has connected lately, or NULL */
const char *kbd_discovery_copy(struct kbd_discovery *discovery, s32 id);

/** kbd_discovery_accepted() - learn the peer's address and this node's from an authenticated incoming connection */
void kbd_discovery_accepted(struct kbd_discovery *discovery, const uv_tcp_t *tcp, const struct kbd_proved *peer);
/** kbd_discovery_answer() - send the members' addresses on a connection for KBD_FOR_DISCOVERY; takes over @tcp */
void kbd_discovery_answer(struct kbd_discovery *discovery, uv_tcp_t *tcp);

#endif /* _KBROKERD_DISCOVERY_H */
