/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One try of the path to another node. Heartbeats are small, so they also pass a link
 * that drops the large packets of replication.
 *
 * The daemon sends a large frame on a new connection, and the other daemon returns it. With TLS,
 * brokers replicate over such connections. Without TLS they use each other's listeners, so the
 * daemon then sends large requests there, too. It does so only if the token of the returned frame
 * is 1, which says that the listener has no TLS, works, and has room for a connection.
 */
#ifndef _KBROKERD_ECHO_H
#define _KBROKERD_ECHO_H

#include <linux/types.h>
#include <uv.h>

struct kbd_daemon;
struct kbd_echo;
struct kt_try;

/** kbd_echo_start() - begin a try of the path to the broker @id */
struct kbd_echo *kbd_echo_start(struct kbd_daemon *daemon, s32 id);
/** kbd_echo_outcome() - the outcome, or NULL while the try runs; @late ends it as failed */
const struct kt_try *kbd_echo_outcome(struct kbd_echo *echo, bool late);
/** kbd_echo_free() - free a try, also one that runs; @echo may be NULL */
void kbd_echo_free(struct kbd_echo *echo);

/** kbd_echo_answer() - return the frames of a connection for KBD_FOR_ECHO; takes over @tcp */
void kbd_echo_answer(struct kbd_daemon *daemon, uv_tcp_t *tcp);

#endif /* _KBROKERD_ECHO_H */
