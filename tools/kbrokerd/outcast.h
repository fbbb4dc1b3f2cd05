/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A daemon whose log cannot be used. It does not vote, and answers each request with the reason.
 *
 * A log that is an old copy or damaged only lacks entries: the daemon joins again with a new life. A log that has
 * gone on from an old copy has other entries than the cluster's, and the broker may have other records at the same
 * offsets and epochs. Only the operator can give those up, so the daemon fences its broker and waits.
 */
#ifndef _KBROKERD_OUTCAST_H
#define _KBROKERD_OUTCAST_H

#include "encode.h"

struct kbd_daemon;

/** kbd_outcast_outdated() - the log is an old copy, or @damaged */
void kbd_outcast_outdated(struct kbd_daemon *daemon, bool damaged);
/** kbd_outcast_cured() - the daemon has a log that it can use */
void kbd_outcast_cured(struct kbd_daemon *daemon);
/** kbd_outcast_diverged() - the log has another history than the daemon at @address; the next tick stops it */
void kbd_outcast_diverged(struct kbd_daemon *daemon, const char *address);
/** kbd_outcast_put_members() - append to a KBD_STATUS what kbd_outcast_compare_members() needs */
void kbd_outcast_put_members(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_outcast_compare_members() - on the controller: give up if it lacks a change that the sender has committed */
void kbd_outcast_compare_members(struct kbd_daemon *daemon, const struct kbd_message *status);
/** kbd_outcast_recall() - find out whether an earlier start has found such a history */
void kbd_outcast_recall(struct kbd_daemon *daemon);

#endif /* _KBROKERD_OUTCAST_H */
