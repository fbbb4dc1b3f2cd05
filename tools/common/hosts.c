// SPDX-License-Identifier: GPL-2.0-or-later
/* Addresses and host names of nodes; see hosts.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hosts.h"

#define DIGITS		"0123456789"
#define LETTERS		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LABEL_MAX	63

bool kbd_address_split(const char *text, struct kbd_address_parts *parts)
{
	const char *colon = strchr(text, ':'), *end;

	*parts = (struct kbd_address_parts){ .host = text, .len = strlen(text) };
	if (*text == '[') {
		end = strchr(text, ']');
		if (!end || (end[1] && end[1] != ':'))
			return false;
		parts->host++;
		parts->len = end - parts->host;
		parts->port = end[1] ? end + 2 : NULL;
	} else if (colon && !strchr(colon + 1, ':')) {
		parts->len = colon - text;
		parts->port = colon + 1;
	}
	return true;
}

u16 kbd_port(const char *address)
{
	const char *colon = strrchr(address, ':');
	unsigned long port;

	if (!colon || colon[1 + strspn(colon + 1, DIGITS)])
		return 0;
	port = strtoul(colon + 1, NULL, 10);
	return port > 65535 ? 0 : port;
}

const char *kbd_host(const char *address, char host[KBD_DAEMON_ADDRESS_MAX + 1])
{
	const char *start = address + (*address == '[');

	snprintf(host, KBD_DAEMON_ADDRESS_MAX + 1, "%.*s", (int)strcspn(start, *address == '[' ? "]" : ":"), start);
	return host;
}

/* Split "HOST:PORT" into @host and the returned port. Return: 0 if @text is malformed. */
static u16 split(const char *text, char host[KBD_DAEMON_ADDRESS_MAX + 1])
{
	struct kbd_address_parts parts;

	kbd_host(text, host);
	if (strlen(text) > KBD_DAEMON_ADDRESS_MAX || !kbd_address_split(text, &parts) || !parts.port)
		return 0;
	return strchr(parts.port, ':') ? 0 : kbd_port(text);
}

int kbd_address(const char *text, struct sockaddr_storage *address)
{
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)address;
	struct sockaddr_in *in = (struct sockaddr_in *)address;
	char host[KBD_DAEMON_ADDRESS_MAX + 1];
	u16 port = split(text, host);

	memset(address, 0, sizeof(*address));
	if (!port)
		return -EINVAL;
	if (*text == '[') {
		in6->sin6_family = AF_INET6;
		in6->sin6_port = htons(port);
		return inet_pton(AF_INET6, host, &in6->sin6_addr) == 1 ? 0 : -EINVAL;
	}
	in->sin_family = AF_INET;
	in->sin_port = htons(port);
	return inet_pton(AF_INET, host, &in->sin_addr) == 1 ? 0 : -EINVAL;
}

bool kbd_is_address(const char *text)
{
	char host[KBD_DAEMON_ADDRESS_MAX + 1];
	struct sockaddr_storage parsed;

	return !kbd_address(text, &parsed) || (*text != '[' && split(text, host) && kbd_is_name(host));
}

bool kbd_is_name(const char *host)
{
	struct in_addr parsed;
	size_t len;

	if (strlen(host) > KBD_NAME_MAX || inet_aton(host, &parsed))
		return false;
	for (;; host += len + 1) {
		len = strspn(host, LETTERS DIGITS "-");
		if (!len || len > LABEL_MAX || *host == '-')
			return false;
		/* A numeric last label means a mistyped IP address, not a name. */
		if (host[len] != '.')
			return !host[len] && strspn(host, DIGITS) < len;
	}
}

bool kbd_is_wildcard(const char *ip)
{
	return !strcmp(ip, "0.0.0.0") || !strcmp(ip, "::");
}

bool kbd_is_loopback(const char *ip)
{
	return !strncmp(ip, "127.", 4) || !strcmp(ip, "::1");
}

/* Rank an address, lowest is best: non-loopback before loopback, then IPv4 before IPv6. */
static int rank(const char *ip)
{
	return 2 * kbd_is_loopback(ip) + !!strchr(ip, ':');
}

int kbd_look_up(const char *name, char ip[INET6_ADDRSTRLEN])
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *list, *at;
	int err = getaddrinfo(name, NULL, &hints, &list);
	char text[INET6_ADDRSTRLEN];

	*ip = '\0';
	if (err)
		return err;
	for (at = list; at; at = at->ai_next) {
		/* A link-local address means nothing to another machine. */
		if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) ||
		    !strncmp(text, "fe80:", 5) || kbd_is_wildcard(text))
			continue;
		if (!*ip || (rank(text) - rank(ip) ?: strcmp(text, ip)) < 0)
			strcpy(ip, text);
	}
	freeaddrinfo(list);
	return *ip ? 0 : EAI_NONAME;
}
