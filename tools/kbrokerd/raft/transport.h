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

/** enum kbd_peer_state - the result of the last connection to a member */
enum kbd_peer_state {
	KBD_PEER_ANSWERS,	/* it succeeded, or there was none */
	KBD_PEER_SILENT,
	KBD_PEER_REPLACED,	/* the node runs, but has given up or lost the member's log */
};

enum kbd_peer_state kbd_transport_found(const struct kbd_transport *transport, s32 id);

#endif /* _KBROKERD_RAFT_TRANSPORT_H */
