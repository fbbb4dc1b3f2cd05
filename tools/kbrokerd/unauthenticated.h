/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accepted connections, until they are authenticated and dispatched by their purpose. Their number is limited.
 * Connections from non-members' addresses have a much lower limit, which also bounds the time that their handshakes
 * take in each loop iteration. They never evict a member's connection.
 */
#ifndef _KBROKERD_UNAUTHENTICATED_H
#define _KBROKERD_UNAUTHENTICATED_H

#include <uv.h>

struct kbd_daemon;

/** kbd_unauthenticated_accept() - accept the next connection of the daemon's listening socket */
void kbd_unauthenticated_accept(struct kbd_daemon *daemon, uv_stream_t *listener);

#endif /* _KBROKERD_UNAUTHENTICATED_H */
