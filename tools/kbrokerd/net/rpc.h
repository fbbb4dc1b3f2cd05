/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests of daemons and of the kbroker command to a daemon.
 *
 * A request and its answer are messages (encode.h), each in a frame:
 *
 *	be32 bytes that follow, be64 token, u8 flags, message
 *
 * The answer has the token of the request. Requests on one connection are
 * answered in any order.
 *
 * The kbroker command connects to the Unix socket "socket" in the daemon's
 * directory, which only root can open. Daemons connect over TCP (link.h).
 *
 * A daemon that is not the controller passes a request on to the controller; a
 * request is passed on only once.
 */
#ifndef _KBROKERD_NET_RPC_H
#define _KBROKERD_NET_RPC_H

#include <linux/types.h>

/* Size of a frame's header, and size limit of a whole frame */
#define KBD_FRAME_HEADER	13
#define KBD_FRAME_MAX		(4U << 20)

/* Flags of a frame */
#define KBD_FRAME_ANSWER	1	/* the frame is a response */
#define KBD_FRAME_PASSED	2	/* another daemon has forwarded the request */

/* Name of the Unix socket in the daemon's directory, and the default path of that directory */
#define KBD_SOCKET		"socket"
#define KBD_DIR			"/var/lib/kbrokerd"

/* Exit status if a daemon of this directory is running: kbrokerd.service does not restart it then */
#define KBD_EXIT_RUNS		3
/* Exit status of --daemon if the daemon runs, but has no usable log and knows no member to join through */
#define KBD_EXIT_STRANDED	4

#endif /* _KBROKERD_NET_RPC_H */
