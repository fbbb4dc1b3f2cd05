// SPDX-License-Identifier: GPL-2.0-or-later
/* The routes out of the guest: to the host, to real hosts, and to the node's public address. */
#include <arpa/inet.h>
#include <err.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "guest.h"

#define BATCH		"/run/ip-routes"
#define LOOKUP_SECONDS	2

/* Routes the 2^@bits addresses from @first through the host, except those that are used inside. */
static void put_routes(FILE *ip, int first, int bits)
{
	bool is_free = true;

	for (int last = first; last < first + (1 << bits); last++)
		is_free &= !ks_is_inner_address(KS_ADDRESS(last), nodes);
	if (is_free) {
		fprintf(ip, "route add " KS_NET "%d/%d via " KS_NET "%d metric 1\n", first,
			32 - bits, KS_HOST);
	} else if (bits) {
		put_routes(ip, first, bits - 1);
		put_routes(ip, first + (1 << (bits - 1)), bits - 1);
	}
}

/* TCP connections through these gateways get sockets of the host; see sockets.patch. */
static void add_routes(int node)
{
	must_run(ARGV("ip", "-batch", BATCH));
	if (setting("slirp"))
		return;
	write_text("/proc/hostsock", TEXT("gateway " KS_NET "%d", KS_HOST));
	write_text("/proc/hostsock", TEXT("gateway " KS_NET "%d", KS_NAME_SERVER));
}

/* This gateway tells the launcher's outward.c that the address is the node's own. */
static void route_own(const char *verb, struct in_addr ip)
{
	if (ip.s_addr)
		run_captured(ARGV("ip", "route", verb, inet_ntoa(ip), "via",
				  TEXT(KS_NET "%d", KS_NAME_SERVER)), NULL);
}

static void follow_name(const char *name)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM }, *list;
	struct in_addr seen = { 0 }, routed = { 0 }, ip;

	for (;; sleep(LOOKUP_SECONDS)) {
		if (getaddrinfo(name, NULL, &hints, &list))
			continue;
		ip = ((struct sockaddr_in *)list->ai_addr)->sin_addr;
		freeaddrinfo(list);
		if (ip.s_addr == seen.s_addr)
			continue;
		seen = ip;
		if (ks_is_inner_address(ip.s_addr, nodes) || inet_netof(ip) == IN_LOOPBACKNET) {
			warnx("warning: other nodes cannot reach %s at its address %s", name,
			      inet_ntoa(ip));
			continue;
		}
		route_own("delete", routed);
		route_own("replace", ip);
		routed = ip;
	}
}

void routes_start(void)
{
	const char *host = setting("cluster-host");
	struct in_addr own;
	FILE *ip;

	if (!host && !setting("outbound"))
		return;
	ip = fopen(BATCH, "we");
	if (!ip)
		err(1, "cannot create " BATCH);
	put_routes(ip, 0, 8);
	/* The host's loopback needs a gateway, too. The name server has none and keeps libslirp. */
	fprintf(ip, "route add " KS_NET "%d via " KS_NET "%d\n", KS_HOST, KS_HOST);
	fclose(ip);
	each_node(add_routes);
	unlink(BATCH);
	if (host && inet_pton(AF_INET, host, &own) == 1)
		route_own("replace", own);
	else if (host && !must_fork())
		follow_name(host);
}
