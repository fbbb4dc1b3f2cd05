/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reachability probes of the brokers. A broker whose listener is missing or behind a firewall sends
 * heartbeats and copies logs like any other, but no client could write to the partitions that it leads. So the
 * controller and the daemon of each broker connect once to each broker that becomes active, and again while that fails.
 * Only the controller's results move leaderships. The other daemons report theirs for the cluster's health.
 *
 * If TLS is required, brokers reach each other through their daemons, so the daemons probe each other. The
 * controller has Raft's connections to all daemons, and only checks that each broker has a listener.
 */
#ifndef _KBROKERD_REACH_H
#define _KBROKERD_REACH_H

#include "kbrokerd/controller/controller.h"

/* Timeout of one connection attempt */
#define KBD_REACH_MS	2000

struct kbd_daemon;
struct kbd_reach;

struct kbd_reach *kbd_reach_new(struct kbd_daemon *daemon);
/** kbd_reach_tick() - start the probes that are due, and time out late ones; call this on every daemon */
void kbd_reach_tick(struct kbd_reach *reach);
/** kbd_reach_again() - try all brokers again, and repeat this node's probes (probes.h) */
void kbd_reach_again(struct kbd_reach *reach);
/** kbd_reach_busy() - whether a probe that kbd_reach_again() requested is still pending */
bool kbd_reach_busy(const struct kbd_reach *reach);
/** kbd_reach_probe() - probe all brokers as the controller's round number @probe, unless a round is still running */
void kbd_reach_probe(struct kbd_reach *reach, u64 probe);
/** kbd_reach_probed() - the number of the last round that has ended, or 0 */
u64 kbd_reach_probed(const struct kbd_reach *reach);
/** kbd_reach_failing() - a broker on another node to which the last connection has failed, or KBD_NO_BROKER */
s32 kbd_reach_failing(const struct kbd_reach *reach);
/** kbd_reach_fails() - whether the last attempt to reach broker @id has failed */
bool kbd_reach_fails(const struct kbd_reach *reach, s32 id);
/** kbd_reach_result() - reachability of broker @id; a controller that reaches no broker blames only new brokers */
enum kbd_reach_result kbd_reach_result(const struct kbd_reach *reach, s32 id);
/** kbd_reach_error() - why the last attempt to reach broker @id has failed, or "" */
const char *kbd_reach_error(const struct kbd_reach *reach, s32 id);

#endif /* _KBROKERD_REACH_H */
