/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether the brokers can be reached (level 7). A broker whose listener is missing or behind a firewall sends
 * heartbeats and copies logs like any other, but nobody could write to the partitions that it leads. So the controller
 * and the daemon of each broker connect once to each broker that becomes active, and again while that fails. Only the
 * controller's results move leaderships. The other daemons report theirs for the cluster's health.
 *
 * If TLS is required, brokers reach each other through their daemons, so those connect to each other instead. The
 * controller has Raft's connections to all daemons, and only checks that each broker has a listener.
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
/** kbd_reach_probe() - the controller asks for round number @probe: try all brokers again, unless a round goes on */
void kbd_reach_probe(struct kbd_reach *reach, u64 probe);
/** kbd_reach_probed() - the number of the last round that has ended, or 0 */
u64 kbd_reach_probed(const struct kbd_reach *reach);
/** kbd_reach_failing() - a broker on another node to which the last connection has failed, or KBD_NO_BROKER */
s32 kbd_reach_failing(const struct kbd_reach *reach);
/** kbd_reach_fails() - whether the last attempt to reach broker @id has failed */
bool kbd_reach_fails(const struct kbd_reach *reach, s32 id);
/** kbd_reach_result() - what to assume of broker @id; a controller that reaches nobody blames only newcomers */
enum kbd_reach_result kbd_reach_result(const struct kbd_reach *reach, s32 id);

#endif /* _KBROKERD_REACH_H */
