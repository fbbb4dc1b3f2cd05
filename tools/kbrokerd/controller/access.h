/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether all brokers let in the same clients with the same rights. Listeners and a broker's own
 * configs are set on each node, but any broker may come to lead any partition.
 */
#ifndef _KBROKERD_CONTROLLER_ACCESS_H
#define _KBROKERD_CONTROLLER_ACCESS_H

#include "kbrokerd/state/state.h"

/** kbd_access_judge() - append a KBD_A_FINDING for each active broker that differs from most */
void kbd_access_judge(struct kbd_buf *buf, const struct kbd_state *state);
/**
 * kbd_access_offers_tokens() - is broker @id active, and has it a listener with OAUTHBEARER?
 * @unguarded: out: such a listener has no user of its own, and the broker uses no ACLs
 */
bool kbd_access_offers_tokens(const struct kbd_state *state, s32 id, bool *unguarded);

#endif /* _KBROKERD_CONTROLLER_ACCESS_H */
