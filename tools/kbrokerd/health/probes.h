/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Schedules a node's probes, and keeps their results for its condition (condition.h).
 * Two helper processes try the disk and the listeners (common/probe/probe.h), so the daemon never
 * waits for them. The daemon itself tries the paths to other nodes (echo.h).
 */
#ifndef _KBROKERD_PROBES_H
#define _KBROKERD_PROBES_H

#include <stdbool.h>

struct kbd_condition;
struct kbd_daemon;
struct kbd_probes;

/**
 * kbd_probes_init() - set @daemon->probes; call this before kt_helpers_start()
 * @broker: name of the broker, or "" on a witness
 *
 * Return: 0 or a negative errno.
 */
int kbd_probes_init(struct kbd_daemon *daemon, const char *broker);
/** kbd_probes_tick() - collect the outcomes, and start the tries that are due */
void kbd_probes_tick(struct kbd_probes *probes);
/** kbd_probes_again() - repeat all probes now */
void kbd_probes_again(struct kbd_probes *probes);
/** kbd_probes_busy() - whether those tries are pending; false after KBD_REACH_MS at the latest */
bool kbd_probes_busy(const struct kbd_probes *probes);
/** kbd_probes_take_news() - whether a result has changed since the last call */
bool kbd_probes_take_news(struct kbd_probes *probes);
/** kbd_probes_condition() - add the probes to @condition */
void kbd_probes_condition(const struct kbd_probes *probes, struct kbd_condition *condition);
/** kbd_probes_invite() - whether other nodes may try the listener for brokers, without TLS */
bool kbd_probes_invite(const struct kbd_probes *probes);

#endif /* _KBROKERD_PROBES_H */
