/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raises the cluster's level (state.h). Each daemon reports the highest level that it and its
 * module support to the controller.
 *
 * A stored log may have a level below KBD_LEVEL_MIN. The daemon then takes part in Raft, but
 * registers no broker, and as the controller it proposes nothing but the raise to that level. It
 * does so by itself, once a majority supports the level and no running member lacks it. If one
 * does, the controller hands over to that member, so that the old nodes keep a working cluster.
 *
 * From there to KBD_LEVEL, the controller raises the level on request, or by itself once the wait
 * of every member is over (level_wait.h). Until then its health report has a warning.
 */
#ifndef _KBROKERD_LEVEL_H
#define _KBROKERD_LEVEL_H

#include "kbrokerd/state/encode.h"
#include "level_wait.h"

#define KBD_LEVEL_TEXT_SIZE	128

struct kbd_daemon;

/**
 * struct kbd_level - the progress of a raise
 * @wait: this node's part of the time until the raise to KBD_LEVEL
 * @is_pinned: this controller knows of a pin, so all members begin their waits again
 * @raising: the level that this controller has proposed, or 0
 * @due_ms: earliest time of the next proposal or handover
 * @low_ms: since when the daemon has known of old nodes, or 0
 * @told: the controller's explanation; "" if it gives none, because it is old itself
 * @logged: the old nodes that the log has named
 */
struct kbd_level {
	struct kbd_level_wait *wait;
	bool is_pinned;
	u32 raising;
	u64 due_ms;
	u64 low_ms;
	char told[KBD_LEVEL_TEXT_SIZE];
	char logged[KBD_LEVEL_TEXT_SIZE];
};

/** kbd_level_supported() - the highest level of this daemon and its module; 0 if that is too low */
u32 kbd_level_supported(const struct kbd_daemon *daemon);
/** kbd_level_can_rise() - whether the cluster runs at a level below KBD_LEVEL */
bool kbd_level_can_rise(const struct kbd_daemon *daemon);
/** kbd_level_put_finding() - on the controller, append a warning if it does */
void kbd_level_put_finding(struct kbd_daemon *daemon, struct kbd_buf *buf);
/** kbd_level_upgrade() - handle KBD_UPGRADE: raise the level if all members support it */
void kbd_level_upgrade(struct kbd_daemon *daemon, u64 call);
/** kbd_level_explain() - if the level is too low, append a KBD_A_MESSAGE that says why */
void kbd_level_explain(struct kbd_daemon *daemon, struct kbd_buf *answer);
/** kbd_level_heard() - take that message and a pin from the @answer to this daemon's report */
void kbd_level_heard(struct kbd_daemon *daemon, const struct kbd_message *answer);
/** kbd_level_tick() - raise the level if that is due, or log why one that is too low has to stay */
void kbd_level_tick(struct kbd_daemon *daemon);

#endif /* _KBROKERD_LEVEL_H */
