/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exponential backoff for the daemons with which TLS has failed.
 *
 * Several parts of a daemon connect to another one, most often when there is no controller. Each
 * try costs both sides a handshake, which on a slow machine starves the connections that would
 * work. So after a refusal only one try is made in each pause, and the others get the last error.
 */
#ifndef _KBROKERD_NET_BACKOFF_H
#define _KBROKERD_NET_BACKOFF_H

#include <linux/types.h>

#include "handshake.h"
#include "kbrokerd/state/encode.h"

/* With more failures than this, the one whose pause ends first is forgotten. */
#define KBD_FAILURES_MAX	64

/**
 * struct kbd_failure - the last failure with one daemon
 * @address: its "HOST:PORT"; "" in an unused entry
 * @plain: the entry is for connections that may do without TLS, which can work when others fail
 * @status: a negative errno
 * @why: the reason
 * @pause_ms: the time between two tries
 * @due_ms: the earliest time of the next try
 */
struct kbd_failure {
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
	bool plain;
	int status;
	char why[KBD_WHY_HANDSHAKE];
	u64 pause_ms;
	u64 due_ms;
};

/**
 * struct kbd_backoff - the failures that a daemon remembers; all zeroes for none
 * @failures: the entries, in no order
 */
struct kbd_backoff {
	struct kbd_failure failures[KBD_FAILURES_MAX];
};

/**
 * kbd_backoff_begin() - ask for a try
 *
 * Return: NULL if the try may be made, or else the failure to report in its place.
 */
const struct kbd_failure *kbd_backoff_begin(struct kbd_backoff *backoff, const char *address,
					    bool plain, u64 now_ms);

/**
 * kbd_backoff_end() - record the outcome of a try
 * @status: -EKEYREJECTED and -EACCES start a backoff, -ETIMEDOUT continues one, all else ends it
 */
void kbd_backoff_end(struct kbd_backoff *backoff, const char *address, bool plain, int status,
		     const char *why, u64 now_ms);

/** kbd_backoff_forget() - end the backoff for @address, or for all daemons if it is NULL */
void kbd_backoff_forget(struct kbd_backoff *backoff, const char *address);

#endif /* _KBROKERD_NET_BACKOFF_H */
