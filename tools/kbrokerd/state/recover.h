/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The recovery from an old copy of the daemons' log. Nothing that such a copy says about topics can be trusted, not
 * even which replicas are in sync. So the state forgets its topics, each broker reports what it has on its disk, and
 * the topics are built again from these reports. Until then the kernels get no updates, so that no log changes.
 *
 * These functions run within commands (apply.c), so they must be deterministic.
 */
#ifndef _KBROKERD_STATE_RECOVER_H
#define _KBROKERD_STATE_RECOVER_H

#include "state.h"

/* Maximum size of all reports together, and of one topic in a report */
#define KBD_FOUND_BYTES_MAX	(128U << 20)
#define KBD_FOUND_TOPIC_MAX	(48U << 10)
/* Highest leader epoch that a recovery takes into account; higher ones would leave no room for new epochs */
#define KBD_RECOVER_EPOCH_MAX	(3 << 29)

/** kbd_recover_begin() - forget the topics, and wait for reports */
void kbd_recover_begin(struct kbd_state *state);
/** kbd_recover_is_valid() - whether nest @topic can be a part of a report */
bool kbd_recover_is_valid(const struct kbd_attr *topic);
/** kbd_recover_awaited() - a broker whose report is not complete, or KBD_NO_BROKER */
s32 kbd_recover_awaited(const struct kbd_state *state);
/** kbd_recover_try_end() - build the topics if there is a recovery, and all brokers have reported */
void kbd_recover_try_end(struct kbd_state *state);

#endif /* _KBROKERD_STATE_RECOVER_H */
