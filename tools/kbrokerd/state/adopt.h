/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new cluster takes over the topics of a standalone broker. This is a recovery (recover.h) in which
 * the first broker to register is known to have the only replica of each partition.
 *
 * The first report in kbd_state.found marks an adoption: it has no broker id, and holds the configs that the topics
 * inherited from the standalone broker.
 */
#ifndef _KBROKERD_STATE_ADOPT_H
#define _KBROKERD_STATE_ADOPT_H

#include "state.h"

/** kbd_adopt_begin() - apply the command KBD_ADOPT, which starts taking over a standalone broker's topics */
void kbd_adopt_begin(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result);
/** kbd_adopting() - whether @state is taking over a standalone broker's topics (KBD_ADOPT) */
bool kbd_adopting(const struct kbd_state *state);
/** kbd_adopt_configs() - give @topic the configs that it inherited from the standalone broker */
void kbd_adopt_configs(const struct kbd_state *state, struct kbd_topic *topic);

#endif /* _KBROKERD_STATE_ADOPT_H */
