/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * How much of a limited memory each client holds, so that none takes the last
 * of it: a client may hold seven times what is still free. One client alone
 * gets seven eighths, the next one seven eighths of the rest, and so on.
 *
 * A holder is a keyed hash of the client's name. Clients with the same hash count as
 * one, which keeps the table small and lets nothing fail.
 */
#ifndef _KBR_BASE_CLIENT_MEMORY_H
#define _KBR_BASE_CLIENT_MEMORY_H

#include <linux/atomic.h>
#include <linux/socket.h>
#include <linux/types.h>

/* Entries of a table; the first is that of KBR_HOLDER_NONE */
#define KBR_HOLDERS	500
/* The broker itself, or nobody yet, as for what was read from the disk; has no limit */
#define KBR_HOLDER_NONE	0

/** struct kbr_client_memory - bytes by holder */
struct kbr_client_memory {
	atomic64_t bytes[KBR_HOLDERS];
};

/** kbr_holder_init() - choose the keys, once when the module is loaded */
void kbr_holder_init(void);
/** kbr_holder_of_user() - a client that has authenticated, wherever it connects from */
u16 kbr_holder_of_user(const char *name);
/** kbr_holder_of_host() - all other clients at an IPv4 address, or in an IPv6 /64 */
u16 kbr_holder_of_host(const struct sockaddr_storage *address);
/** kbr_holder_of_broker() - the programs on the machine of another broker */
u16 kbr_holder_of_broker(s32 id);
/** kbr_holder_of_current() - the Unix user of the calling process; see kbr_user_charged() */
u16 kbr_holder_of_current(void);

/** kbr_client_memory_add() - @holder holds @bytes more, or less */
static inline void kbr_client_memory_add(struct kbr_client_memory *holdings, u16 holder, s64 bytes)
{
	atomic64_add(bytes, &holdings->bytes[holder]);
}

/** kbr_client_memory_of() - what @holder holds */
static inline s64 kbr_client_memory_of(const struct kbr_client_memory *holdings, u16 holder)
{
	return atomic64_read(&holdings->bytes[holder]);
}

/** kbr_client_memory_is_small() - would @holder, with @bytes more, hold less than a 64th of @max? */
bool kbr_client_memory_is_small(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 max);

/**
 * kbr_client_memory_allows() - would @holder leave enough for others if it took @bytes more?
 * @free: what is free now
 * @max: the limit. A holder with small holdings may take the last byte
 *
 * Whether @bytes are free at all is for the caller to check.
 */
bool kbr_client_memory_allows(const struct kbr_client_memory *holdings, u16 holder, s64 bytes, s64 free, s64 max);

#endif /* _KBR_BASE_CLIENT_MEMORY_H */
