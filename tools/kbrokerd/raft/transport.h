/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libraft's transport, whose connections are authenticated like all connections between daemons (link.h). */
#ifndef _KBROKERD_RAFT_TRANSPORT_H
#define _KBROKERD_RAFT_TRANSPORT_H

#include "kbrokerd/net/link.h"

struct kbd_transport;
struct raft_uv_transport;

/** kbd_transport_new() - create the transport; @self must outlive it */
struct kbd_transport *kbd_transport_new(uv_loop_t *loop, const struct kbd_identity *self);
/** kbd_transport_raft() - get the libraft transport to pass to kbd_raft_start() */
struct raft_uv_transport *kbd_transport_raft(struct kbd_transport *transport);
/** kbd_transport_accepted() - pass on an accepted connection for Raft; takes over @tcp */
void kbd_transport_accepted(struct kbd_transport *transport, uv_tcp_t *tcp,
			    const struct kbd_proved *peer);

#endif /* _KBROKERD_RAFT_TRANSPORT_H */
