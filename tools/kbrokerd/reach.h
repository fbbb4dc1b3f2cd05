/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether the brokers can be reached (level 7). A broker whose listener is missing or behind a firewall sends
 * heartbeats and copies logs like any other, but nobody could write to the partitions that it leads. So the controller
 * connects once to each broker that becomes active, and again while that fails.
 *
 * If TLS is required, brokers reach each other through their daemons. It is then enough that a broker has a listener.
 */
#ifndef _KBROKERD_REACH_H
#define _KBROKERD_REACH_H

#include "controller.h"

/* Time for one connection */
#define KBD_REACH_MS	2000

struct kbd_daemon;
struct kbd_reach;

struct kbd_reach *kbd_reach_new(struct kbd_daemon *daemon);
/** kbd_reach_tick() - begin the connections that are due, and end those that are late; call this on every daemon */
void kbd_reach_tick(struct kbd_reach *reach);
/** kbd_reach_again() - try all brokers again */
void kbd_reach_again(struct kbd_reach *reach);
/** kbd_reach_busy() - whether an attempt that kbd_reach_again() has asked for is still to end */
bool kbd_reach_busy(const struct kbd_reach *reach);
/** kbd_reach_fails() - whether the last attempt to reach broker @id has failed */
bool kbd_reach_fails(const struct kbd_reach *reach, s32 id);
/** kbd_reach_result() - what to assume of broker @id; a controller that reaches nobody blames only newcomers */
enum kbd_reach_result kbd_reach_result(const struct kbd_reach *reach, s32 id);

#endif /* _KBROKERD_REACH_H */
