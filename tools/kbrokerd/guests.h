/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guests: connections that the daemon has accepted, until they are authenticated and go to the part
 * that they are for. Their number is bounded. Those from addresses that no member of the cluster has
 * get few places, which also bounds the time that their handshakes take from each turn of the loop,
 * and never take the place of a member's.
 */
#ifndef _KBROKERD_GUESTS_H
#define _KBROKERD_GUESTS_H

#include <uv.h>

struct kbd_daemon;

/** kbd_guests_accept() - accept the next connection of the daemon's listening socket */
void kbd_guests_accept(struct kbd_daemon *daemon, uv_stream_t *listener);

#endif /* _KBROKERD_GUESTS_H */
