/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files in the daemon's directory with which "kbroker cluster rescue" orders a rescue (survivor.h). */
#ifndef _KBROKERD_RAFT_RESCUE_FILES_H
#define _KBROKERD_RAFT_RESCUE_FILES_H

/*
 * This file requests the rescue. Its one line has the number in the name KBD_RESCUE_KEPT, and the ids of the
 * surviving nodes. Without ids, the daemon joins the cluster that another survivor has begun.
 */
#define KBD_RESCUE_ORDER	"raft.rescue"
/* The cluster's new secret, which the command writes before KBD_RESCUE_ORDER */
#define KBD_RESCUE_SECRET	"secret.rescue"
/* The directory that keeps the old log */
#define KBD_RESCUE_KEPT		"raft.before-rescue.%u"
/* KBD_RESCUE_KEPT of the first rescue */
#define KBD_RESCUE_FIRST	"raft.before-rescue.1"

#endif /* _KBROKERD_RAFT_RESCUE_FILES_H */
