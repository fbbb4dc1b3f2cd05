/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The network's process connects sockets for the user-mode kernel, which must not do that itself.
 * tools/vm/uml/patches/sockets.patch has the other end. No call blocks.
 */
#ifndef KBROKER_SERVE_DIAL_H
#define KBROKER_SERVE_DIAL_H

#include <poll.h>

/** ks_dial_open() - take requests from the packet socket @fd, unless that is -1 */
void ks_dial_open(int fd);
/** ks_dial_poll() - return the event after which ks_dial_serve() must be called */
struct pollfd ks_dial_poll(void);
/** ks_dial_serve() - answer some requests, each with a connecting socket or an error */
void ks_dial_serve(void);

#endif /* KBROKER_SERVE_DIAL_H */
