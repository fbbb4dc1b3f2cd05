/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files in the daemon's directory with which "kbroker cluster rescue" orders a rescue (survivor.h). */
#ifndef _KBROKERD_RESCUE_FILES_H
#define _KBROKERD_RESCUE_FILES_H

/*
 * The order has one line: a number for KBD_RESCUE_KEPT, and the ids of the survivors. Without ids, the
 * daemon joins the cluster that another survivor has begun.
 */
#define KBD_RESCUE_ORDER	"raft.rescue"
/* The new secret, which is written before the order */
#define KBD_RESCUE_SECRET	"secret.rescue"
/* The directory that keeps the old log */
#define KBD_RESCUE_KEPT		"raft.before-rescue.%u"
/* The first of these */
#define KBD_RESCUE_FIRST	"raft.before-rescue.1"

#endif /* _KBROKERD_RESCUE_FILES_H */
