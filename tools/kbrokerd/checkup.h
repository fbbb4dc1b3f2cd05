/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller's answer to KBD_HEALTH. A thorough checkup relies on nothing that it has heard before: it commits an
 * empty entry, sees which members store it, and connects to each broker. So do the brokers' daemons. health.c
 * judges the result.
 */
#ifndef _KBROKERD_CHECKUP_H
#define _KBROKERD_CHECKUP_H

#include "encode.h"

struct kbd_daemon;

/** kbd_checkup_begin() - handle KBD_HEALTH; the answer may follow in a later tick */
void kbd_checkup_begin(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_checkup_put_probe() - append KBD_A_PROBE to the answer to a heartbeat, if a request waits for its checks */
void kbd_checkup_put_probe(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_checkup_tick() - answer the requests whose checks have ended; call this on every daemon */
void kbd_checkup_tick(struct kbd_daemon *daemon);

#endif /* _KBROKERD_CHECKUP_H */
