/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A pause is a stop after which the broker returns, so its devices stay and wait. The kernel
 * forgets a stopped broker's listeners. A note in /run has them until the next start or plain stop,
 * so that "broker restart" can complete a restart that was interrupted or has failed.
 */
#ifndef KBROKER_TOOL_PAUSING_H
#define KBROKER_TOOL_PAUSING_H

#include "broker/restart.h"
#include "host/pause_note.h"

/* How long the devices wait by default; this is also the default of delivery.timeout.ms. */
#define KB_PAUSE_MS	120000

/** kb_pause_opt() - read --return-within into @ms, if it is given; KB_OK or KB_USAGE (reported) */
int kb_pause_opt(int64_t *ms);

/** kb_pause_note() - write the note of this network namespace; KB_OK or KB_REFUSED (reported) */
int kb_pause_note(const struct kb_restart *restart);
/** kb_pause_recall() - read the note into @restart, which must be freed; false if there is none */
bool kb_pause_recall(struct kb_restart *restart);
void kb_pause_forget(void);
/** kb_pause_lock() - keep other restarts out until this process ends; as kb_pause_note() */
int kb_pause_lock(void);

#endif /* KBROKER_TOOL_PAUSING_H */
