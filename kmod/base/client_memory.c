// SPDX-License-Identifier: GPL-2.0-only
/* Who holds how much of a limited memory; see client_memory.h. */
#include <linux/cred.h>
#include <linux/random.h>
#include <linux/siphash.h>
#include <linux/string.h>
#include <net/ipv6.h>

#include "base/client_memory.h"
#include "base/kunit.h"
#include "base/user_limit.h"

/* A holder may have this many times what is free */
#define KBR_HOLDER_TIMES_FREE	7
/* Who holds less than this part of the limit is never refused */
#define KBR_HOLDER_SMALL_PART	64

enum kbr_holder_kind { KBR_HOLDER_USER, KBR_HOLDER_HOST, KBR_HOLDER_BROKER, KBR_HOLDER_UID, KBR_HOLDER_KINDS };

/* Secret, so that nobody can choose a name or an address that counts as somebody else */
static siphash_key_t kbr_holder_keys[KBR_HOLDER_KINDS] __ro_after_init;

void __init kbr_holder_init(void)
{
	get_random_bytes(kbr_holder_keys, sizeof(kbr_holder_keys));
}

/* The last byte is added, not hashed: neighbouring addresses and numbers never have the same holder. */
static u16 kbr_holder_of(enum kbr_holder_kind kind, const void *name, size_t len)
{
	u8 last = len ? ((const u8 *)name)[--len] : 0;
	u32 hash = siphash(name, len, &kbr_holder_keys[kind]);

	return 1 + (hash % (KBR_HOLDERS - 1) + last) % (KBR_HOLDERS - 1);
}

static u16 kbr_holder_of_number(enum kbr_holder_kind kind, __be32 number)
{
	return kbr_holder_of(kind, &number, sizeof(number));
}

u16 kbr_holder_of_user(const char *name)
{
	return kbr_holder_of(KBR_HOLDER_USER, name, strlen(name));
}

u16 kbr_holder_of_host(const struct sockaddr_storage *address)
{
	const struct in6_addr *host = &((const struct sockaddr_in6 *)address)->sin6_addr;

	if (address->ss_family != AF_INET6)
		return kbr_holder_of_number(KBR_HOLDER_HOST, ((const struct sockaddr_in *)address)->sin_addr.s_addr);
	if (ipv6_addr_v4mapped(host))
		return kbr_holder_of_number(KBR_HOLDER_HOST, host->s6_addr32[3]);
	/* A host with one address of a /64 can usually use all of them. */
	return kbr_holder_of(KBR_HOLDER_HOST, host, sizeof(*host) / 2);
}
KBR_EXPORT_IF_KUNIT(kbr_holder_of_host);

u16 kbr_holder_of_broker(s32 id)
{
	return kbr_holder_of_number(KBR_HOLDER_BROKER, cpu_to_be32(id));
}

u16 kbr_holder_of_current(void)
{
	kuid_t uid = kbr_user_charged(current_uid());

	return kbr_holder_of_number(KBR_HOLDER_UID, cpu_to_be32(__kuid_val(uid)));
}

bool kbr_client_memory_is_small(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 max)
{
	return holder != KBR_HOLDER_NONE &&
	       atomic64_read(&holdings->bytes[holder]) + bytes < max / KBR_HOLDER_SMALL_PART;
}

bool kbr_client_memory_allows(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 free, s64 max)
{
	return holder == KBR_HOLDER_NONE || kbr_client_memory_is_small(holdings, holder, bytes, max) ||
	       atomic64_read(&holdings->bytes[holder]) + bytes <= (free - bytes) * KBR_HOLDER_TIMES_FREE;
}
