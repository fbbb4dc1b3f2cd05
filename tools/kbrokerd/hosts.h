/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Addresses and host names of nodes as text, for the daemon and the kbroker command. */
#ifndef _KBROKERD_HOSTS_H
#define _KBROKERD_HOSTS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "encode.h"

/* Files in the daemon's directory: where it has found members that moved, and where the operator says they are */
#define KBD_ADDRESSES		"addresses"
#define KBD_ADDRESSES_CONF	"addresses.conf"

#define KBD_HINT_MOVED		"if this node has a new address, run 'kbroker cluster address HOST'"

/** kbd_address() - parse "ADDRESS:PORT" or "[ADDRESS]:PORT"; 0 or -EINVAL */
int kbd_address(const char *text, struct sockaddr_storage *address);
/** kbd_is_address() - is @text one of these, or "NAME:PORT"? */
bool kbd_is_address(const char *text);
/** kbd_host() - the name or IP address in such a text, copied to @host */
const char *kbd_host(const char *address, char host[KBD_DAEMON_ADDRESS_MAX + 1]);
/** kbd_port() - the port in such a text, or 0 */
u16 kbd_port(const char *address);

/** kbd_is_name() - is @host a host name, and no IP address in any spelling? */
bool kbd_is_name(const char *host);
/** kbd_is_wildcard() - does the IP address @ip stand for all addresses of the machine? */
bool kbd_is_wildcard(const char *ip);
/** kbd_is_loopback() - is the IP address @ip one that only this machine reaches? */
bool kbd_is_loopback(const char *ip);

/**
 * kbd_look_up() - ask the system for the address of a name, which may take long
 * @ip: gets the address. Of several, all nodes choose the same: no loopback address, IPv4, the first as text.
 *
 * Return: 0, or an error for gai_strerror().
 */
int kbd_look_up(const char *name, char ip[INET6_ADDRSTRLEN]);

#endif /* _KBROKERD_HOSTS_H */
