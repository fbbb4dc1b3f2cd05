// SPDX-License-Identifier: GPL-2.0-only
/* Sockets that the kernel encrypts; see ktls.h. */
#include <net/sock.h>
#include <net/tls.h>

#include "base/ktls.h"
#include "kbr_unaligned.h"

static bool kbr_tls_is_on(struct sock *sk)
{
	const struct tls_context *ctx;
	bool on = false;

	lock_sock(sk);
	if (inet_csk_has_ulp(sk) && !strcmp(inet_csk(sk)->icsk_ulp_ops->name, "tls")) {
		ctx = tls_get_ctx(sk);
		on = ctx && (ctx->tx_conf == TLS_SW || ctx->tx_conf == TLS_HW) &&
		     (ctx->rx_conf == TLS_SW || ctx->rx_conf == TLS_HW);
	}
	release_sock(sk);
	return on;
}

int kbr_tls_claim(struct socket *sock, struct kbr_refusal *why)
{
	struct sock *sk = sock->sk;
	bool used;

	if (!sk_is_inet(sk) || !sk_is_tcp(sk) || !kbr_tls_is_on(sk))
		return kbr_refuse(why, -EINVAL, 0,
				  "the socket is not a TCP connection with kernel TLS in both directions");
	/* @sock is only a placeholder. No callback reads it, as the owner replaces it together with the callbacks. */
	write_lock_bh(&sk->sk_callback_lock);
	used = sk->sk_user_data;
	if (!used)
		sk->sk_user_data = sock;
	write_unlock_bh(&sk->sk_callback_lock);
	return used ? kbr_refuse(why, -EBUSY, 0, "the socket is already in use by the kernel") : 0;
}

void kbr_tls_unclaim(struct socket *sock)
{
	write_lock_bh(&sock->sk->sk_callback_lock);
	sock->sk->sk_user_data = NULL;
	write_unlock_bh(&sock->sk->sk_callback_lock);
}

int kbr_tls_recv(struct socket *sock, void *buf, size_t len)
{
	u8 control[CMSG_SPACE(sizeof(u8))] __aligned(__alignof__(struct cmsghdr)) = {};
	struct msghdr msg = { .msg_control = control, .msg_controllen = sizeof(control) };
	const struct cmsghdr *cmsg = (const struct cmsghdr *)control;
	struct kvec vec = { .iov_base = buf, .iov_len = len };
	int ret = kernel_recvmsg(sock, &msg, &vec, 1, len, MSG_DONTWAIT);

	if (ret <= 0 || cmsg->cmsg_level != SOL_TLS || cmsg->cmsg_type != TLS_GET_RECORD_TYPE)
		return ret;
	switch (*(const u8 *)CMSG_DATA(cmsg)) {
	case KBR_TLS_DATA:
		return ret;
	case KBR_TLS_ALERT:
		return 0;
	default:
		/* The peer wants a key update, and only the daemon could derive the new keys. */
		return -EKEYEXPIRED;
	}
}

u64 kbr_tls_records(const struct socket *sock)
{
	const struct tls_context *ctx = tls_get_ctx(sock->sk);

	return max(get_unaligned_be64(ctx->rx.rec_seq), get_unaligned_be64(ctx->tx.rec_seq));
}

void kbr_socket_put(struct socket *sock)
{
	if (sock->file) {
		/* The daemon may still hold the file open, so only a shutdown reliably ends the connection. */
		kernel_sock_shutdown(sock, SHUT_RDWR);
		sockfd_put(sock);
	} else {
		sock_release(sock);
	}
}
