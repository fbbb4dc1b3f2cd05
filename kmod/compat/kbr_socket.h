/* SPDX-License-Identifier: GPL-2.0-only */
/* The newest kernel's socket API, on older kernels. */
#ifndef _KBR_COMPAT_SOCKET_H
#define _KBR_COMPAT_SOCKET_H

#include <linux/bvec.h>
#include <linux/minmax.h>
#include <linux/net.h>
#include <linux/socket.h>
#include <net/inet6_hashtables.h>
#include <net/inet_connection_sock.h>
#include <net/inet_hashtables.h>

#include "kbr_features.h"
#include "kbr_uio.h"

/* In newer kernels, kernel_bind() and kernel_connect() take struct sockaddr_unsized. */
#if !KBR_HAVE_SOCKADDR_UNSIZED
#define sockaddr_unsized	sockaddr
#endif

/* Older kernels' lookups take the namespace's hash table as their second argument. */
#if KBR_HAVE_LOOKUP_HASHINFO
#define kbr_tcp_lookup(how, ns, ...) \
	({ struct net *in = (ns); how(in, in->ipv4.tcp_death_row.hashinfo, __VA_ARGS__); })
#else
#define kbr_tcp_lookup(how, ns, ...)	how(ns, __VA_ARGS__)
#endif

/*
 * kbr_tcp_lookup_reverse() - find the socket that receives the packets of @sk at device @ifindex
 *
 * Call it under RCU. Return: a reference for sock_gen_put(), never to a listening socket; or NULL.
 */
static inline struct sock *kbr_tcp_lookup_reverse(const struct sock *sk, int ifindex)
{
#if IS_ENABLED(CONFIG_IPV6)
	if (sk->sk_family == AF_INET6)
		return kbr_tcp_lookup(__inet6_lookup_established, sock_net(sk),
				      &sk->sk_v6_rcv_saddr, inet_sk(sk)->inet_sport,
				      &sk->sk_v6_daddr, ntohs(sk->sk_dport), ifindex, 0);
#endif
	return kbr_tcp_lookup(__inet_lookup_established, sock_net(sk), sk->sk_rcv_saddr,
			      inet_sk(sk)->inet_sport, sk->sk_daddr, ntohs(sk->sk_dport),
			      ifindex, 0);
}

/* kbr_send_pages() - send pages without a copy, taking new page references; returns bytes sent or -errno */
static inline int kbr_send_pages(struct socket *sock, struct bio_vec *vecs, unsigned int count,
				 size_t len, int flags)
{
#if !KBR_HAVE_KERNEL_SENDPAGE
	struct msghdr msg = { .msg_flags = flags | MSG_SPLICE_PAGES };

	iov_iter_bvec(&msg.msg_iter, ITER_SOURCE, vecs, count, len);
	return sock_sendmsg(sock, &msg);
#else
	/* With TLS, MSG_SENDPAGE_NOTLAST lets several pages share a TLS record. */
	int more = MSG_MORE | (inet_csk_has_ulp(sock->sk) ? MSG_SENDPAGE_NOTLAST : 0);
	size_t done = 0, part, at;
	unsigned int i;
	int ret;

	/* kernel_sendpage() takes one page at a time. */
	for (i = 0; i < count; i++) {
		for (at = 0; at < vecs[i].bv_len; at += part) {
			size_t offset = vecs[i].bv_offset + at;

			part = min_t(size_t, vecs[i].bv_len - at, PAGE_SIZE - offset_in_page(offset));
			ret = kernel_sendpage(sock, vecs[i].bv_page + (offset >> PAGE_SHIFT),
					      offset_in_page(offset), part,
					      flags | (done + part < len ? more : 0));
			if (ret < 0)
				return done ?: ret;
			done += ret;
			if (ret < part)
				return done;
		}
	}
	return done;
#endif
}

#endif /* _KBR_COMPAT_SOCKET_H */
