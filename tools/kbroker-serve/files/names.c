// SPDX-License-Identifier: GPL-2.0-or-later
/* How the guest finds other hosts; see names.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "copies.h"
#include "kbroker.h"
#include "kbroker-serve/base/control.h"
#include "names.h"

#define HOST_NAME	"host.internal"
#define BLANKS		" \t\r"

static const struct ks_plan *plan;

static bool is_loopback(const char *text)
{
	struct in6_addr ip6;
	struct in_addr ip;

	if (inet_pton(AF_INET, text, &ip) == 1)
		return ntohl(ip.s_addr) >> 24 == IN_LOOPBACKNET;
	return inet_pton(AF_INET6, text, &ip6) == 1 && IN6_IS_ADDR_LOOPBACK(&ip6);
}

static bool is_localhost(const char *name)
{
	static const char *const names[] = {
		"localhost", "localhost.localdomain", "localhost4", "localhost4.localdomain4",
		"localhost6", "localhost6.localdomain6", "ip6-localhost", "ip6-loopback",
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (!strcasecmp(name, names[i]))
			return true;
	return false;
}

/* ---- the hosts file ---- */

/* 192.0.2.1 is reserved, so it has the default route. Connecting this socket sends nothing. */
static bool find_default_address(struct sockaddr_in *own)
{
	struct sockaddr_in away = { AF_INET, htons(9), { inet_addr("192.0.2.1") } };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool found = !connect(fd, &away, sizeof(away)) &&
		     !getsockname(fd, own, &(socklen_t){ sizeof(*own) });

	close(fd);
	return found;
}

/* Returns the address that other machines are most likely to reach, or NULL. */
static const char *find_public_address(void)
{
	struct sockaddr_in own = { 0 };
	struct ifaddrs *list;

	if (!find_default_address(&own) && !getifaddrs(&list)) {
		for (struct ifaddrs *at = list; at && !own.sin_family; at = at->ifa_next)
			if (at->ifa_addr && at->ifa_addr->sa_family == AF_INET &&
			    (at->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP)
				memcpy(&own, at->ifa_addr, sizeof(own));
		freeifaddrs(list);
	}
	return own.sin_family ? inet_ntoa(own.sin_addr) : NULL;
}

/*
 * A name on the host's loopback means the host. Debian puts the machine's own name there, too, but
 * a node announces the address of its name to the others.
 */
static void put_loopback_name(FILE *to, const char *address, const char *name)
{
	const char *public;

	if (is_localhost(name)) {
		fprintf(to, "%s %s\n", address, name);
	} else if (!plan->cluster.host || strcasecmp(name, plan->cluster.host)) {
		fprintf(to, KS_NET "%d %s\n", KS_HOST, name);
	} else {
		public = find_public_address();
		if (public)
			fprintf(to, "%s %s\n", public, name);
	}
}

static void convert_hosts(FILE *to, char *theirs)
{
	char *line, *address, *name, *rest;

	/* A node of a cluster may have the name that the guest has for itself. */
	fprintf(to, "127.0.0.1 localhost%s\n" KS_NET "%d " HOST_NAME "\n",
		plan->cluster.host ? "" : " kbroker-serve", KS_HOST);
	while ((line = strsep(&theirs, "\n"))) {
		address = strtok_r(strsep(&line, "#"), BLANKS, &rest);
		if (address && !is_loopback(address))
			fprintf(to, "%s %s\n", address, rest);
		else if (address)
			while ((name = strtok_r(NULL, BLANKS, &rest)))
				put_loopback_name(to, address, name);
	}
}

/* ---- the resolver ---- */

/* libslirp passes each question to the host's first name server, even to one on its loopback. */
static void convert_resolver(FILE *to, char *theirs)
{
	char *line, *key, *rest;

	fprintf(to, "nameserver " KS_NET "%d\n", KS_NAME_SERVER);
	while ((line = strsep(&theirs, "\n"))) {
		key = strtok_r(strsep(&line, "\r"), BLANKS, &rest);
		if (key && (!strcmp(key, "search") || !strcmp(key, "domain") ||
			    !strcmp(key, "options")))
			fprintf(to, "%s %s\n", key, rest);
	}
}

/* Without a name server, a lookup fails at once. */
static void omit_resolver(FILE *to, char *theirs)
{
	fputs("\n", to);
}

/* ---- the proxy ---- */

const char *ks_names_of_host(const char *url)
{
	const char *scheme = strstr(url, "://"), *user = strrchr(url, '@');
	const char *start = user ? user + 1 : scheme ? scheme + 3 : url;
	bool brackets = *start == '[' && strchr(start, ']');
	int len = strcspn(start + brackets, brackets ? "]" : ":/");
	char *host = kb_asprintf("%.*s", len, start + brackets);

	if (is_localhost(host) || is_loopback(host) || !strcmp(host, "0.0.0.0"))
		url = kb_asprintf("%.*s" HOST_NAME "%s", (int)(start - url), url,
				  start + len + 2 * brackets);
	free(host);
	return url;
}

/* A proxy knows neither the guest's loopback nor its name for the host. */
static void queue_exceptions(const char *name, const char *other_name)
{
	const char *theirs = getenv(name) ?: "";

	theirs = *theirs ? theirs : getenv(other_name) ?: "";
	if (!strcmp(theirs, "*"))
		ks_control_set("proxy", "%s=*", name);
	else
		ks_control_set("proxy", "%s=%s%slocalhost,127.0.0.1," HOST_NAME "," KS_NET "%d",
			       name, theirs, *theirs ? "," : "", KS_HOST);
}

static void queue_proxies(void)
{
	static const char *const names[] = {
		"http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY",
	};
	bool found = false;

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const char *url = getenv(names[i]);

		if (url && *url) {
			ks_control_set("proxy", "%s=%s", names[i], ks_names_of_host(url));
			found = true;
		}
	}
	if (found || getenv("no_proxy") || getenv("NO_PROXY")) {
		queue_exceptions("no_proxy", "NO_PROXY");
		queue_exceptions("NO_PROXY", "no_proxy");
	}
}

/* ---- the start ---- */

void ks_names_queue(const struct ks_plan *chosen)
{
	bool connects = ks_plan_connects(chosen);

	plan = chosen;
	ks_copies_convert(connects ? "/etc/hosts" : "", "/etc/hosts", convert_hosts);
	ks_copies_convert(connects ? "/etc/resolv.conf" : "", "/etc/resolv.conf",
			  connects ? convert_resolver : omit_resolver);
	ks_copies_add_system(plan->outbound);
	if (plan->outbound) {
		ks_control_set("outbound", "1");
		queue_proxies();
	}
}

int ks_names_check_node(const char *option, const char *host, bool is_own)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM }, *list;
	struct sockaddr_in at;
	const char *ip;

	if (getaddrinfo(host, NULL, &hints, &list))
		return KB_OK;
	memcpy(&at, list->ai_addr, sizeof(at));
	freeaddrinfo(list);
	ip = inet_ntoa(at.sin_addr);
	if (ks_is_inner_address(at.sin_addr.s_addr, 1))
		return kb_fail(EINVAL, "give that node another address, or use another subnet",
			       "%s %s: kbroker-serve uses the address %s internally", option, host,
			       ip);
	if (is_loopback(ip) && (!is_own || is_loopback(host) || is_localhost(host)))
		return kb_fail(EINVAL, "give an address of the machine's network, or use --nodes",
			       "%s %s: nodes cannot reach each other at a loopback address", option,
			       host);
	return KB_OK;
}
