/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the partitions to which a planned command would give another leader epoch. */
#ifndef _KBROKERD_STATE_FORECAST_H
#define _KBROKERD_STATE_FORECAST_H

#include "state.h"

/** kbd_forecast() - add these partitions to @refs; a command that handles a failure has none */
void kbd_forecast(const struct kbd_state *state, const struct kbd_message *msg,
		  struct kbd_refs *refs);
/** kbd_isr_moves_leader() - whether the KBD_A_ISR @nest is such a change, of partition @ref */
bool kbd_isr_moves_leader(const struct kbd_state *state, const struct kbd_attr *nest,
			  struct kbd_ref *ref);

#endif /* _KBROKERD_STATE_FORECAST_H */
