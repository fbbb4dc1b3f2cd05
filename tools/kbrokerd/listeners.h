/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which listener of another broker serves the same clients as one of this broker. These are pure
 * functions, which the kbroker command uses for its warnings, too.
 */
#ifndef _KBROKERD_LISTENERS_H
#define _KBROKERD_LISTENERS_H

#include <netinet/in.h>

#include "encode.h"

/* Most listeners of a broker */
#define KBD_LISTENERS_MAX	64

/**
 * struct kbd_listener - a listener of a broker
 * @id: its id in that broker's kernel
 * @protocol: Kafka's word for it, such as "SASL_SSL"
 * @name: its name, or else @protocol
 * @ip: address that it listens on; one of IPv4 is mapped, and zeros stand for all
 * @port: port that it listens on
 * @host: host that the clients of other brokers are told
 * @host_port: port that they are told
 * @advertised: @host was set for it
 * @first: the cluster knows the broker at this one
 * @local: it is for its own machine: on a loopback address, and not advertised
 */
struct kbd_listener {
	u32 id;
	const char *protocol;
	const char *name;
	struct in6_addr ip;
	u16 port;
	const char *host;
	u16 host_port;
	bool advertised;
	bool first;
	bool local;
};

/**
 * struct kbd_listeners - the listeners of a broker
 * @address: where other brokers reach it
 * @port: port for other brokers
 * @host: host that it has registered for clients; "" if it is @address
 * @host_port: port for those; 0 if it is @port
 * @count: number of listeners; 0 if it has not reported them
 * @listener: the listeners
 */
struct kbd_listeners {
	const char *address;
	u16 port;
	const char *host;
	u16 host_port;
	unsigned int count;
	struct kbd_listener listener[KBD_LISTENERS_MAX];
};

/**
 * kbd_listeners_read() - read the value of a KBD_A_LISTENERS
 * @list: has the broker's addresses, and gets listeners whose texts point to those or into @data
 */
void kbd_listeners_read(struct kbd_listeners *list, const u8 *data, size_t len);
/**
 * kbd_listeners_match() - the listener of @peer for the clients of @mine, which is one of @own
 *
 * Return: NULL if they are told the address that @peer has registered.
 */
const struct kbd_listener *kbd_listeners_match(const struct kbd_listeners *own, const struct kbd_listener *mine,
					       const struct kbd_listeners *peer);
/** kbd_listeners_lack() - whether @peer should have a listener like @mine, and has none */
bool kbd_listeners_lack(const struct kbd_listeners *own, const struct kbd_listener *mine,
			const struct kbd_listeners *peer);
/** kbd_listeners_repeat() - whether an earlier one of @own is the same to clients, as for IPv4 and IPv6 */
bool kbd_listeners_repeat(const struct kbd_listeners *own, const struct kbd_listener *mine);

#endif /* _KBROKERD_LISTENERS_H */
