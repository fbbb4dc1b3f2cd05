/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognizes a node that runs from an old copy of its disks.
 *
 * Such a node has forgotten votes, metadata and records that it acknowledged, and nothing in the
 * copy shows that. Suppose that nodes 1 and 3 commit records while node 2 is down, and then lose
 * power. If node 3 comes back from last night's snapshot, it elects a controller with node 2, and
 * both serve a past in which these records never existed.
 *
 * So a node has a generation, a number that rises every few seconds. The node stores it in the
 * broker's directory and then in the daemon's, and only then reports it. Every other daemon learns
 * it through the controller and stores it, too. The first one after a start goes through the Raft
 * log, so that a copy of a stopped node is known to be old at once. These invariants follow:
 *
 *	- If both directories have less than another node knows, the daemon has forgotten promises.
 *	  It joins again as a new member, and does not vote until then.
 *	- If the broker's directory has less than anybody knows, its logs are old. The broker's
 *	  registration says so, and it leaves every ISR and ELR.
 *	- A daemon learns what a peer knows of it before it gets a Raft message from that peer.
 *	- The generation rises only after the cluster has had its say and the broker is registered.
 *	  So the evidence survives restarts until the controller has acted on it.
 *	- While a file cannot be read, nothing is stored and the broker is not registered. If that
 *	  lasts, and other nodes have all its records, its logs count as old.
 *
 * A generation is at least the time of day. A copy that has run on unnoticed therefore overtakes
 * the original, and is left to the checks for another history (outcast.h).
 */
#ifndef _KBROKERD_GENERATIONS_H
#define _KBROKERD_GENERATIONS_H

#include "kbrokerd/broker/session.h"
#include "kbrokerd/net/link.h"

struct kbd_daemon;
struct kbd_generations;

/** kbd_generations_new() - read the stored generations; call this before the Raft log starts */
struct kbd_generations *kbd_generations_new(struct kbd_daemon *daemon);
/** kbd_generations_tick() - call this regularly, and after the session has made progress */
void kbd_generations_tick(struct kbd_generations *gens);

/** kbd_generations_recall() - the callback of &struct kbd_identity; @arg is the daemon */
void kbd_generations_recall(void *arg, s32 id, const char *address, struct kbd_generation *known);
/** kbd_generations_told() - a peer that opens a Raft connection knows this node at @known */
void kbd_generations_told(struct kbd_generations *gens, const struct kbd_generation *known);

/** kbd_generations_put() - append all known generations to a heartbeat or to its answer */
void kbd_generations_put(struct kbd_generations *gens, struct kbd_buf *buf);
/** kbd_generations_heard() - take the generations from such a heartbeat or answer, if it has any */
void kbd_generations_heard(struct kbd_generations *gens, const struct kbd_message *msg);
/** kbd_generations_applied() - take the generation from a log entry, if it is a KBD_GENERATION */
void kbd_generations_applied(struct kbd_generations *gens, const void *entry, size_t len);

/** kbd_generations_must_rejoin() - whether the daemon's log is an old copy, and must not vote */
bool kbd_generations_must_rejoin(const struct kbd_generations *gens);
/** kbd_generations_judge() - set @kernel->outdated and ->restored; -EAGAIN while that is read */
int kbd_generations_judge(struct kbd_generations *gens, struct kbd_kernel *kernel);

#endif /* _KBROKERD_GENERATIONS_H */
