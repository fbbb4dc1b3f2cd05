// SPDX-License-Identifier: GPL-2.0-only
/* Who holds how much of a limited memory; see holder.h. */
#include <linux/cred.h>
#include <linux/jhash.h>
#include <linux/string.h>
#include <net/ipv6.h>

#include "base/holder.h"

/* A holder may have this many times what is free */
#define KBR_HOLDER_TIMES_FREE	7
/* Who holds less than this part of the limit is never refused */
#define KBR_HOLDER_SMALL_PART	64

enum kbr_holder_kind { KBR_HOLDER_USER, KBR_HOLDER_HOST, KBR_HOLDER_BROKER, KBR_HOLDER_UID };

static u16 kbr_holder_of(enum kbr_holder_kind kind, const void *name, size_t len)
{
	return 1 + jhash(name, len, kind) % (KBR_HOLDERS - 1);
}

u16 kbr_holder_of_user(const char *name)
{
	return kbr_holder_of(KBR_HOLDER_USER, name, strlen(name));
}

u16 kbr_holder_of_host(const struct sockaddr_storage *address)
{
	struct in6_addr host = ((const struct sockaddr_in6 *)address)->sin6_addr;

	if (address->ss_family != AF_INET6)
		ipv6_addr_set_v4mapped(((const struct sockaddr_in *)address)->sin_addr.s_addr, &host);
	return kbr_holder_of(KBR_HOLDER_HOST, &host, sizeof(host));
}

u16 kbr_holder_of_broker(s32 id)
{
	return kbr_holder_of(KBR_HOLDER_BROKER, &id, sizeof(id));
}

u16 kbr_holder_of_current(void)
{
	kuid_t uid = current_uid();

	return kbr_holder_of(KBR_HOLDER_UID, &uid, sizeof(uid));
}

bool kbr_holdings_are_small(const struct kbr_holdings *holdings, u16 holder, s64 bytes, s64 max)
{
	return holder != KBR_HOLDER_NONE &&
	       atomic64_read(&holdings->bytes[holder]) + bytes < max / KBR_HOLDER_SMALL_PART;
}

bool kbr_holdings_allow(const struct kbr_holdings *holdings, u16 holder, s64 bytes, s64 free, s64 max)
{
	return holder == KBR_HOLDER_NONE || kbr_holdings_are_small(holdings, holder, bytes, max) ||
	       atomic64_read(&holdings->bytes[holder]) + bytes <= (free - bytes) * KBR_HOLDER_TIMES_FREE;
}
