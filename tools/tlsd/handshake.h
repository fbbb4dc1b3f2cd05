/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * TLS handshakes with clients. Each starts with an accepted connection and ends when the socket is handed to the
 * kernel, or on failure. Their number and duration are limited. At the limit the oldest handshake is dropped, so that
 * silent clients cannot lock others out.
 */
#ifndef KBROKER_TLSD_HANDSHAKE_H
#define KBROKER_TLSD_HANDSHAKE_H

#include "listener.h"

/** kt_handshakes_init() - set up the cipher priorities; returns 0, or -1 after logging the error */
int kt_handshakes_init(void);
/** kt_handshake_start() - start a handshake on @fd; takes ownership of @fd */
void kt_handshake_start(struct kt_listener *listener, int fd, const struct sockaddr_storage *peer);
/** kt_handshakes_expire() - abort overdue handshakes; returns the ms until the next deadline, or -1 if none */
int kt_handshakes_expire(void);
/** kt_handshakes_drop() - abort all handshakes of @listener */
void kt_handshakes_drop(const struct kt_listener *listener);

#endif /* KBROKER_TLSD_HANDSHAKE_H */
