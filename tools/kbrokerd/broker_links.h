/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encrypted connections between brokers. The kernel asks for one with link-ntf; this daemon
 * connects to the daemon of the other node (link.h), and each hands its end to its own kernel.
 * The daemons see nothing of what the brokers then say.
 *
 * This has netlink sockets of its own in the main thread: the requests never wait, and those of
 * kernel.h may be behind a slow operation.
 */
#ifndef _KBROKERD_BROKER_LINKS_H
#define _KBROKERD_BROKER_LINKS_H

#include "link.h"

struct kbd_broker_links;
struct kbd_daemon;

/** kbd_broker_links_new() - for a daemon that has a broker; lasts as long as the process */
struct kbd_broker_links *kbd_broker_links_new(struct kbd_daemon *daemon);
/**
 * kbd_broker_links_listen() - make sure that the kernel is heard
 * @incarnation: of the broker, which is another one after the module was loaded again; NULL: not known yet
 */
void kbd_broker_links_listen(struct kbd_broker_links *links, const u8 *incarnation);
/** kbd_broker_links_accepted() - hand the connection of another broker to the kernel; takes over @tcp */
void kbd_broker_links_accepted(struct kbd_broker_links *links, uv_tcp_t *tcp, const struct kbd_proved *peer);

#endif /* _KBROKERD_BROKER_LINKS_H */
