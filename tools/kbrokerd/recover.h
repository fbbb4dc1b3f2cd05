/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The recovery from an old copy of the daemons' log. Nothing that such a copy says about topics can
 * be trusted, not even which replicas are in sync. So the state forgets its topics, each broker reports
 * what it has on its disk, and the topics are built again from these reports. Until then the
 * kernels are told nothing, so that no log changes.
 *
 * These are parts of commands (apply.c): all daemons get the same result.
 */
#ifndef _KBROKERD_RECOVER_H
#define _KBROKERD_RECOVER_H

#include "state.h"

/* Most bytes of all reports, and of a topic in one of them */
#define KBD_FOUND_BYTES_MAX	(128U << 20)
#define KBD_FOUND_TOPIC_MAX	(48U << 10)
/* Higher leader epochs would leave no room for new ones. */
#define KBD_RECOVER_EPOCH_MAX	(3 << 29)

/** kbd_recover_begin() - forget the topics, and wait for reports */
void kbd_recover_begin(struct kbd_state *state);
/** kbd_recover_is_valid() - whether nest @topic can be a part of a report */
bool kbd_recover_is_valid(const struct kbd_attr *topic);
/** kbd_recover_awaited() - a broker whose report is not complete, or KBD_NO_BROKER */
s32 kbd_recover_awaited(const struct kbd_state *state);
/** kbd_recover_try_end() - build the topics if there is a recovery, and all brokers have reported */
void kbd_recover_try_end(struct kbd_state *state);

#endif /* _KBROKERD_RECOVER_H */
