/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The session's part in listeners: it reports those of its broker to the controller, and gives the kernel
 * a route for each of them to each other broker.
 */
#ifndef _KBROKERD_ROUTES_H
#define _KBROKERD_ROUTES_H

#include "session.h"

/**
 * struct kbd_routes - what the session keeps for that
 * @own: the kernel's listeners, as in KBD_A_LISTENERS; empty until they are read
 * @due_ms: when they may be reported again
 * @warned: checksum of the warnings that were logged last
 * @warn_ms: when to look for reasons to warn again
 */
struct kbd_routes {
	struct kbd_buf own;
	u64 due_ms;
	u64 warned;
	u64 warn_ms;
};

/** kbd_routes_look() - read the kernel's listeners; true: send @own to the controller now */
bool kbd_routes_look(struct kbd_session *session);
/** kbd_routes_put() - append the KBROKER_A_PEER_ROUTE of broker @id */
void kbd_routes_put(const struct kbd_session *session, const struct kbd_state *state, s32 id, struct kbd_buf *buf);

#endif /* _KBROKERD_ROUTES_H */
