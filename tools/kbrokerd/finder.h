/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where the members of the Raft group are now. The log keeps the address with which each one joined, and cannot
 * change while no majority is there. So each daemon finds members that have moved by itself, and notes their
 * addresses in a file of its own. "Addresses" in README.rst has the rules.
 */
#ifndef _KBROKERD_FINDER_H
#define _KBROKERD_FINDER_H

#include "link.h"

struct kbd_daemon;
struct kbd_finder;
struct kbd_raft_member;

/** kbd_finder_new() - read the files in the daemon's directory */
struct kbd_finder *kbd_finder_new(struct kbd_daemon *daemon);
/** kbd_finder_each() - call @take with the daemon and each address of another node that these files have */
void kbd_finder_each(struct kbd_finder *finder, void (*take)(void *daemon, const char *address));
/** kbd_finder_tick() - look for members, and follow this node's own IP address */
void kbd_finder_tick(struct kbd_finder *finder);

/** kbd_finder_address() - the address of a member, or NULL if it has never moved */
const char *kbd_finder_address(struct kbd_finder *finder, s32 id, u32 life);
/** kbd_finder_given() - the operator's address for node @id, with the port of @like by default; false if none */
bool kbd_finder_given(struct kbd_finder *finder, s32 id, const char *like, char given[KBD_DAEMON_ADDRESS_MAX + 1]);
/** kbd_finder_is_given() - does the operator say that @member is at @address? */
bool kbd_finder_is_given(struct kbd_finder *finder, const struct kbd_raft_member *member, const char *address);

/** kbd_finder_accepted() - learn from any authenticated connection that was accepted */
void kbd_finder_accepted(struct kbd_finder *finder, const uv_tcp_t *tcp, const struct kbd_proved *peer);
/** kbd_finder_answer() - send the members' addresses on a connection for KBD_FOR_FINDER; takes over @tcp */
void kbd_finder_answer(struct kbd_finder *finder, uv_tcp_t *tcp);

#endif /* _KBROKERD_FINDER_H */
