/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How long the threads of this process have been waiting for a store. A call that hangs cannot
 * report that itself, so another thread has to ask.
 */
#ifndef KBROKER_TOOL_BACKUP_STORE_WAITS_H
#define KBROKER_TOOL_BACKUP_STORE_WAITS_H

#include <stdint.h>

/** kb_wait_begin() - this thread waits for a store until kb_wait_end(); such pairs can nest */
void kb_wait_begin(void);
void kb_wait_end(void);
/** kb_wait_progress() - the store has done a part of the work, so this thread waits afresh */
void kb_wait_progress(void);
/** kb_wait_longest_ms() - the age of the oldest wait of all threads, or 0 */
int64_t kb_wait_longest_ms(void);

#endif /* KBROKER_TOOL_BACKUP_STORE_WAITS_H */
