/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether a broker requires SASL. The listener itself is asked, because the
 * cluster's state may not have it yet.
 */
#ifndef _KBROKERD_NET_ASK_LOGIN_H
#define _KBROKERD_NET_ASK_LOGIN_H

#include <stdbool.h>
#include <sys/socket.h>

/**
 * kbd_ask_login() - print "sasl" or "open" for the listener at @at
 * @tls: the listener uses TLS. Its certificate is not verified, because nothing secret is sent
 *
 * Return: the exit status, 0 or 1; the reason for 1 was printed.
 */
int kbd_ask_login(const struct sockaddr_storage *at, bool tls);

#endif /* _KBROKERD_NET_ASK_LOGIN_H */
