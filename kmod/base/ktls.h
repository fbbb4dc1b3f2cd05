/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Kernel TLS sockets. A daemon has done the TLS handshake, has set the keys on the socket and has handed it to the
 * module. Code that replaces the callbacks of such a socket must also call the original ones, which parse incoming TLS
 * records and send the pending ones.
 */
#ifndef _KBR_BASE_KTLS_H
#define _KBR_BASE_KTLS_H

#include <linux/types.h>

#include "base/refusal.h"

struct socket;

/* TLS record types */
#define KBR_TLS_ALERT		21
#define KBR_TLS_DATA		23

/*
 * If a daemon is absent for this long, the connections that it set up are closed. Their sockets pin the network
 * namespace, so a container whose processes have exited could otherwise never be destroyed.
 */
#define KBR_TLS_AWAY_MS		60000

/**
 * kbr_tls_claim() - reserve @sock for the caller, who sets its sk_user_data or calls kbr_tls_unclaim()
 *
 * Return: 0; -EINVAL the kernel does not encrypt and decrypt it; -EBUSY it is in use, or claimed.
 */
int kbr_tls_claim(struct socket *sock, struct kbr_refusal *why);
/** kbr_tls_unclaim() - undo kbr_tls_claim() if the caller does not use @sock after all */
void kbr_tls_unclaim(struct socket *sock);
/** kbr_tls_recv() - as kernel_recvmsg(), without waiting; -EKEYEXPIRED: the other side wants new keys */
int kbr_tls_recv(struct socket *sock, void *buf, size_t len);
/** kbr_tls_records() - return the TLS record count of the busier direction; @sock must not be sending or receiving */
u64 kbr_tls_records(const struct socket *sock);
/** kbr_socket_put() - close a connection's socket, whether the kernel or a daemon created it */
void kbr_socket_put(struct socket *sock);

#endif /* _KBR_BASE_KTLS_H */
