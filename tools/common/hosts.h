/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Addresses and host names of nodes as text, for the daemon and the kbroker command. */
#ifndef KBROKER_COMMON_HOSTS_H
#define KBROKER_COMMON_HOSTS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

#include <linux/types.h>

/* The longest host name of a node, and the longest "HOST:PORT" */
#define KBD_NAME_MAX		200
#define KBD_DAEMON_ADDRESS_MAX	(KBD_NAME_MAX + 8)

/* Files in the daemon's directory: the discovered addresses of moved members, and the operator's address list */
#define KBD_ADDRESSES		"addresses"
#define KBD_ADDRESSES_CONF	"addresses.conf"

#define KBD_HINT_MOVED		"if this node has a new address, run 'kbroker cluster address HOST'"

/**
 * struct kbd_address_parts - the parts of an address, which point into its text
 * @host: the host without brackets; it does not end with a NUL
 * @len: the length of @host, which may be 0
 * @port: the unchecked text after the colon, or NULL without a colon
 */
struct kbd_address_parts {
	const char *host;
	size_t len;
	const char *port;
};

/**
 * kbd_address_split() - split "HOST", "HOST:PORT", "[HOST]" or "[HOST]:PORT"
 *
 * A text with several colons and no brackets is an IPv6 address without a port.
 *
 * Return: false if the closing bracket is missing, or is followed by anything but a colon.
 */
bool kbd_address_split(const char *text, struct kbd_address_parts *parts);

/** kbd_address() - parse "ADDRESS:PORT" or "[ADDRESS]:PORT"; 0 or -EINVAL */
int kbd_address(const char *text, struct sockaddr_storage *address);
/** kbd_is_address() - whether @text is "ADDRESS:PORT", "[ADDRESS]:PORT" or "NAME:PORT" */
bool kbd_is_address(const char *text);
/** kbd_host() - copy the host part of "HOST:PORT" to @host, and return @host */
const char *kbd_host(const char *address, char host[KBD_DAEMON_ADDRESS_MAX + 1]);
/** kbd_port() - get the port of "HOST:PORT", or 0 */
u16 kbd_port(const char *address);

/** kbd_is_name() - is @host a host name rather than an IP address in any notation? */
bool kbd_is_name(const char *host);
/** kbd_is_wildcard() - does the IP address @ip stand for all addresses of the machine? */
bool kbd_is_wildcard(const char *ip);
/** kbd_is_loopback() - is the IP address @ip one that only this machine reaches? */
bool kbd_is_loopback(const char *ip);

/**
 * kbd_look_up() - resolve a host name; this may block for a long time
 * @ip: receives the address. All nodes pick the same of several: non-loopback first, then IPv4, then by strcmp().
 *
 * Return: 0, or an error for gai_strerror().
 */
int kbd_look_up(const char *name, char ip[INET6_ADDRSTRLEN]);

#endif /* KBROKER_COMMON_HOSTS_H */
