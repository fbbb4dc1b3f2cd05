/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encrypted connections between brokers. The kernel requests a connection with link-ntf. This daemon connects to the
 * other node's daemon (link.h), and each daemon hands its socket to its own kernel, so the daemons never see the
 * brokers' traffic.
 *
 * This code has its own netlink sockets in the main thread. Its requests never block, whereas a request sent through
 * kernel.h may be queued behind a slow operation.
 */
#ifndef _KBROKERD_BROKER_LINKS_H
#define _KBROKERD_BROKER_LINKS_H

#include "kbrokerd/net/link.h"

struct kbd_broker_links;
struct kbd_daemon;

/** kbd_broker_links_new() - allocate the state for a daemon that has a broker; it is never freed */
struct kbd_broker_links *kbd_broker_links_new(struct kbd_daemon *daemon);
/**
 * kbd_broker_links_listen() - subscribe to the kernel's link-ntf events, unless already subscribed
 * @incarnation: the broker's incarnation, which changes when the module is reloaded; NULL if not known yet
 */
void kbd_broker_links_listen(struct kbd_broker_links *links, const u8 *incarnation);
/** kbd_broker_links_accepted() - hand the connection of another broker to the kernel; takes over @tcp */
void kbd_broker_links_accepted(struct kbd_broker_links *links, uv_tcp_t *tcp, const struct kbd_proved *peer);

#endif /* _KBROKERD_BROKER_LINKS_H */
