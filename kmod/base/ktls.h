/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Sockets that the kernel encrypts. A daemon has made the handshake, has given the keys to
 * the socket and has handed it to the module. Whoever replaces the callbacks of such a socket
 * must call its own ones, too: they find the records in what has come, and send those for
 * which there was no room.
 */
#ifndef _KBR_BASE_KTLS_H
#define _KBR_BASE_KTLS_H

#include <linux/types.h>

#include "base/refusal.h"

struct socket;

/* Types of records */
#define KBR_TLS_ALERT		21
#define KBR_TLS_DATA		23

/*
 * So long a daemon may be away before the connections that it has made are closed. Their sockets
 * hold the network namespace: a container whose processes have ended could not end.
 */
#define KBR_TLS_AWAY_MS		60000

/**
 * kbr_tls_claim() - reserve @sock for the caller, who sets its sk_user_data or calls kbr_tls_unclaim()
 *
 * Return: 0; -EINVAL the kernel does not encrypt and decrypt it; -EBUSY it is in use, or claimed.
 */
int kbr_tls_claim(struct socket *sock, struct kbr_refusal *why);
/** kbr_tls_unclaim() - nobody has taken @sock after kbr_tls_claim() */
void kbr_tls_unclaim(struct socket *sock);
/** kbr_tls_recv() - as kernel_recvmsg(), without waiting; -EKEYEXPIRED: the other side wants new keys */
int kbr_tls_recv(struct socket *sock, void *buf, size_t len);
/** kbr_tls_records() - records in the direction that has had more; not while @sock sends or receives */
u64 kbr_tls_records(const struct socket *sock);
/** kbr_socket_put() - end a connection, whether the kernel has made its socket or a daemon */
void kbr_socket_put(struct socket *sock);

#endif /* _KBR_BASE_KTLS_H */
