// SPDX-License-Identifier: GPL-2.0-only
/* Addresses of a cluster's nodes: this node's, and that of the node to join through. */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/setup.h"

/* The local address for packets to @to. Connecting a datagram socket sends nothing. */
static int own_address(const struct sockaddr *to, socklen_t len, char text[INET6_ADDRSTRLEN])
{
	struct sockaddr_storage own;
	socklen_t own_len = sizeof(own);
	int fd = socket(to->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0), err = 0;

	if (fd < 0 || connect(fd, to, len) || getsockname(fd, (struct sockaddr *)&own, &own_len) ||
	    getnameinfo((struct sockaddr *)&own, own_len, text, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST))
		err = -EHOSTUNREACH;
	if (fd >= 0)
		close(fd);
	return err;
}

static int resolve(const char *host, const char *port, struct addrinfo **list)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG };
	int err = getaddrinfo(host, port, &hints, list);

	if (err)
		return kb_fail(EHOSTUNREACH, NULL, "cannot join the cluster: cannot resolve '%s': %s", host,
			       gai_strerror(err));
	return KB_OK;
}

/**
 * kb_setup_find_member() - find the daemon to join through
 * @setup: gets its address; and this node's own address, as that daemon sees it,
 *	unless it is known already. That one stays "" if it can't be found.
 * @text: HOST, HOST:PORT or [HOST]:PORT, where HOST is a name or an address
 *
 * Return: KB_OK, KB_USAGE for an invalid port, or KB_REFUSED for an unknown host
 * or a link-local address (reported).
 */
int kb_setup_find_member(struct kb_setup *setup, const char *text)
{
	char *host = kb_strdup(text), *colon = strrchr(host, ':'), *port = NULL, *name = host;
	char address[INET6_ADDRSTRLEN];
	struct addrinfo *list;
	int64_t number = KB_DAEMON_PORT;
	int ret = KB_OK;

	if (colon && (strchr(host, ':') == colon || (*host == '[' && colon[-1] == ']'))) {
		*colon = '\0';
		port = colon + 1;
	}
	if (*name == '[' && name[strlen(name) - 1] == ']') {
		name[strlen(name) - 1] = '\0';
		name++;
	}
	if (port)
		ret = kb_arg_s64("port", port, 1, 65535, &number);
	if (ret == KB_OK)
		ret = resolve(name, "9094", &list);
	if (ret == KB_OK) {
		/* A link-local address has a scope, "fe80::1%eth0", and may be too long for @address. */
		if (getnameinfo(list->ai_addr, list->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST) ||
		    strchr(address, '%'))
			ret = kb_fail(EADDRNOTAVAIL, "use an address that all nodes can reach",
				      "cannot join the cluster: %s is a link-local address", name);
		else
			kb_host_port(setup->member, sizeof(setup->member), address, number);
		if (ret == KB_OK && !setup->address[0])
			own_address(list->ai_addr, list->ai_addrlen, setup->address);
		freeaddrinfo(list);
	}
	free(host);
	return ret;
}

/** kb_no_address() - report that this node's address can't be found; KB_REFUSED */
int kb_no_address(void)
{
	return kb_fail(EHOSTUNREACH, "give it with --address",
		       "cannot find the address at which other nodes reach this one");
}

/**
 * kb_setup_find_address() - find the address at which other nodes reach this one
 * @setup: gets --address as the kernel writes it, else the address of the default route
 *
 * Return: KB_OK, KB_USAGE for an invalid --address, or KB_REFUSED if there is no
 * address (reported).
 */
int kb_setup_find_address(struct kb_setup *setup)
{
	/* 192.0.2.0/24 is reserved for documentation, so packets to it take the default route */
	struct sockaddr_in away = { .sin_family = AF_INET, .sin_port = htons(9) };
	const char *text = kb_opt_get("address");
	static const unsigned char any[16];
	unsigned char parsed[16] = { 0 };
	int family;

	if (text) {
		family = strchr(text, ':') ? AF_INET6 : AF_INET;
		if (inet_pton(family, text, parsed) != 1)
			return kb_usage("--address: '%s' is neither an IPv4 nor an IPv6 address", text);
		if (!memcmp(parsed, any, sizeof(any)))
			return kb_usage("--address: '%s' stands for all addresses; give one that other nodes can reach",
					text);
		/* Others compare it as text: with the kernel's listeners, and with addresses of daemons. */
		inet_ntop(family, parsed, setup->address, sizeof(setup->address));
		return KB_OK;
	}
	inet_pton(AF_INET, "192.0.2.1", &away.sin_addr);
	if (!setup->member[0] && own_address((struct sockaddr *)&away, sizeof(away), setup->address))
		return kb_no_address();
	return KB_OK;
}
