/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new cluster takes over the topics of a standalone broker. This is a recovery (recover.h) in which
 * the first broker to register is known to have the only replica of each partition.
 *
 * The first report in kbd_state.found marks it. That one comes from no broker, and has the configs
 * that the topics had from their broker.
 */
#ifndef _KBROKERD_ADOPT_H
#define _KBROKERD_ADOPT_H

#include "state.h"

/** kbd_adopt_begin() - carry out KBD_ADOPT */
void kbd_adopt_begin(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result);
/** kbd_adopting() - whether the recovery of @state has begun with KBD_ADOPT */
bool kbd_adopting(const struct kbd_state *state);
/** kbd_adopt_configs() - give @topic the configs that it had from its broker */
void kbd_adopt_configs(const struct kbd_state *state, struct kbd_topic *topic);

#endif /* _KBROKERD_ADOPT_H */
