/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a broker asks its Kafka clients to log in. Its listener is asked, because the cluster's
 * state does not say, and the daemons of older versions would not.
 */
#ifndef _KBROKERD_ASK_LOGIN_H
#define _KBROKERD_ASK_LOGIN_H

#include <stdbool.h>
#include <sys/socket.h>

/**
 * kbd_ask_login() - print "sasl" or "open" for the listener at @at
 * @tls: it has TLS. Its certificate is not checked: nothing secret is sent
 *
 * Return: the exit status, 0 or 1; the reason for 1 was printed.
 */
int kbd_ask_login(const struct sockaddr_storage *at, bool tls);

#endif /* _KBROKERD_ASK_LOGIN_H */
