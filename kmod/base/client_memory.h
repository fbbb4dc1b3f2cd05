/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Accounts each client's share of a memory limit, so that no client can exhaust it: a client may hold seven times what
 * is still free. One client alone gets seven eighths, the next one seven eighths of the rest, and so on.
 *
 * A "holder" is a client's accounting slot, chosen by a keyed hash of its name. Clients with the same hash count as
 * one, so the table has a fixed size and accounting needs no allocation.
 */
#ifndef _KBR_BASE_CLIENT_MEMORY_H
#define _KBR_BASE_CLIENT_MEMORY_H

#include <linux/atomic.h>
#include <linux/socket.h>
#include <linux/types.h>

/* Number of hash slots ("holders") over which clients' memory is accounted; slot 0 is KBR_HOLDER_NONE */
#define KBR_HOLDERS	500
/* The holder of memory that belongs to no client, such as state loaded from disk. It has no limit. */
#define KBR_HOLDER_NONE	0

/** struct kbr_client_memory - the bytes charged to each client, indexed by a hash of the client (its "holder") */
struct kbr_client_memory {
	atomic64_t bytes[KBR_HOLDERS];
};

/** kbr_holder_init() - choose the random key that hashes clients to accounting slots; called once at module load */
void kbr_holder_init(void);
/** kbr_client_hash() - a hash of @name for which no client can find a collision; never stored */
u64 kbr_client_hash(const void *name, size_t len);
/** kbr_holder_of_user() - return the memory accounting slot of the authenticated user @name, whatever its address */
u16 kbr_holder_of_user(const char *name);
/** kbr_holder_of_host() - return the accounting slot of unauthenticated clients at an IPv4 address or in an IPv6 /64 */
u16 kbr_holder_of_host(const struct sockaddr_storage *address);
/** kbr_holder_of_broker() - return the accounting slot shared by all users of devices on broker @id's machine */
u16 kbr_holder_of_broker(s32 id);
/** kbr_holder_of_current() - return the accounting slot of the calling process's Unix user; see kbr_user_charged() */
u16 kbr_holder_of_current(void);
/** kbr_holder_id() - name the newest client of @holder by an id that is the same on all machines; 0 for no client */
u64 kbr_holder_id(u16 holder);
/** kbr_holder_of_id() - return the accounting slot of the client with @id, which is not 0 */
u16 kbr_holder_of_id(u64 id);

/** kbr_client_memory_add() - charge @bytes, which may be negative, to @holder */
static inline void kbr_client_memory_add(struct kbr_client_memory *holdings, u16 holder, s64 bytes)
{
	atomic64_add(bytes, &holdings->bytes[holder]);
}

/** kbr_client_memory_of() - return the bytes that are charged to @holder */
static inline s64 kbr_client_memory_of(const struct kbr_client_memory *holdings, u16 holder)
{
	return atomic64_read(&holdings->bytes[holder]);
}

/** kbr_client_memory_is_small() - would client slot @holder, with @bytes more, use under 1/64 of the limit @max? */
bool kbr_client_memory_is_small(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 max);

/**
 * kbr_client_memory_allows() - may the client with accounting slot @holder take @bytes more, and leave enough for
 *	others?
 * @free: bytes that are free now
 * @max: the memory limit for all clients together. A client that uses under 1/64 of it may take all that is free
 *
 * Whether @bytes are free at all is for the caller to check.
 */
bool kbr_client_memory_allows(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 free, s64 max);

#endif /* _KBR_BASE_CLIENT_MEMORY_H */
