// SPDX-License-Identifier: GPL-2.0-only
/* IP addresses as text; see host.h. */
#include <linux/ctype.h>
#include <linux/inet.h>
#include <linux/kernel.h>
#include <net/ipv6.h>

#include "base/host.h"

void kbr_host_print(const struct sockaddr_storage *address, char *text, size_t size)
{
	const struct in6_addr *in6 = &((const struct sockaddr_in6 *)address)->sin6_addr;

	if (address->ss_family == AF_INET6 && ipv6_addr_v4mapped(in6))
		snprintf(text, size, "%pI4", &in6->s6_addr32[3]);
	else if (address->ss_family == AF_INET6)
		snprintf(text, size, "%pI6c", in6);
	else
		snprintf(text, size, "%pI4", &((const struct sockaddr_in *)address)->sin_addr);
}

/* in4_pton() and in6_pton() ignore trailing text. Accept only white space, or the full-length prefix @whole. */
static bool kbr_host_ends(const char *rest, const char *end, const char *whole)
{
	while (end > rest && isspace(end[-1]))
		end--;
	return end == rest || (end - rest == strlen(whole) && !memcmp(rest, whole, end - rest));
}

bool kbr_host_parse(const char *text, size_t len, struct sockaddr_storage *address)
{
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)address;
	struct sockaddr_in *in4 = (struct sockaddr_in *)address;
	const char *rest;

	if (!len)
		return false;
	if (in4_pton(text, len, (u8 *)&in4->sin_addr, -1, &rest)) {
		address->ss_family = AF_INET;
		return kbr_host_ends(rest, text + len, "/32");
	}
	address->ss_family = AF_INET6;
	return in6_pton(text, len, in6->sin6_addr.s6_addr, -1, &rest) &&
	       kbr_host_ends(rest, text + len, "/128");
}

bool kbr_host_tidy(const char *text, size_t len, char tidy[KBR_HOST_TEXT_MAX + 1])
{
	struct sockaddr_storage address = {};

	if (!kbr_host_parse(text, len, &address))
		return false;
	kbr_host_print(&address, tidy, KBR_HOST_TEXT_MAX + 1);
	return true;
}
