/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller's handling of KBD_HEALTH. A thorough checkup uses no cached results: the controller commits an empty
 * entry, checks which members store it, and connects to each broker. The brokers' daemons connect to each broker too.
 * All nodes repeat their probes, and the answer waits for tries that are late.
 * health.c judges the result.
 */
#ifndef _KBROKERD_CHECKUP_H
#define _KBROKERD_CHECKUP_H

#include "kbrokerd/state/encode.h"

struct kbd_daemon;

/** kbd_checkup_begin() - handle KBD_HEALTH; the answer may follow in a later tick */
void kbd_checkup_begin(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg);
/** kbd_checkup_probe() - let all nodes repeat their probes, from the next tick on */
void kbd_checkup_probe(void *daemon);
/** kbd_checkup_put_probe() - append KBD_A_PROBE to a heartbeat response while a thorough checkup is running */
void kbd_checkup_put_probe(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_checkup_tick() - answer the requests whose checks have ended; call this on every daemon */
void kbd_checkup_tick(struct kbd_daemon *daemon);

#endif /* _KBROKERD_CHECKUP_H */
