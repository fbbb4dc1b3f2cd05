// SPDX-License-Identifier: GPL-2.0-only
/*
 * TLS connections. The TLS daemon has done the handshake and installed the keys in the socket, so requests and
 * responses are read and written as on any other socket (base/ktls.h). This file adds the close_notify alert.
 */
#include <linux/slab.h>
#include <net/sock.h>
#include <net/tls.h>

#include "server/server.h"

/* Level and description of the close_notify alert */
#define KBR_TLS_WARNING		1
#define KBR_TLS_CLOSE_NOTIFY	0

/* Does kTLS hold encrypted records that TCP had no room for yet? */
static bool kbr_tls_has_unsent(struct sock *sk)
{
	const struct tls_context *ctx;
	bool unsent = false;

	lock_sock(sk);
	ctx = tls_get_ctx(sk);
	if (ctx && sk->sk_state != TCP_CLOSE)
		unsent = ctx->partially_sent_record ||
			 (ctx->tx_conf == TLS_SW && !list_empty(&tls_sw_ctx_tx(ctx)->tx_list));
	release_sock(sk);
	return unsent;
}

int kbr_tls_say_goodbye(struct socket *sock)
{
	u8 control[CMSG_SPACE(sizeof(u8))] __aligned(__alignof__(struct cmsghdr)) = {};
	static const u8 alert[] = { KBR_TLS_WARNING, KBR_TLS_CLOSE_NOTIFY };
	struct kvec vec = { .iov_base = (void *)alert, .iov_len = sizeof(alert) };
	struct cmsghdr *cmsg = (struct cmsghdr *)control;
	struct msghdr msg = {
		.msg_control = control,
		.msg_controllen = sizeof(control),
		.msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL,
	};

	if (kbr_tls_has_unsent(sock->sk))
		return -EAGAIN;
	cmsg->cmsg_level = SOL_TLS;
	cmsg->cmsg_type = TLS_SET_RECORD_TYPE;
	cmsg->cmsg_len = CMSG_LEN(sizeof(u8));
	*(u8 *)CMSG_DATA(cmsg) = KBR_TLS_ALERT;
	return kernel_sendmsg(sock, &msg, &vec, 1, sizeof(alert));
}

bool kbr_tls_has_said_goodbye(struct socket *sock)
{
	return !kbr_tls_has_unsent(sock->sk);
}

struct kbr_conn_tls *kbr_conn_tls_alloc(const struct kbr_tls_client *client)
{
	size_t subject_size = strlen(client->subject) + 1, name_size = strlen(client->name) + 1;
	struct kbr_conn_tls *tls = kzalloc(struct_size(tls, subject, subject_size + name_size), GFP_KERNEL);

	if (!tls)
		return NULL;
	strscpy(tls->cipher, client->cipher, sizeof(tls->cipher));
	tls->node = client->node;
	memcpy(tls->subject, client->subject, subject_size);
	tls->name = memcpy(tls->subject + subject_size, client->name, name_size);
	return tls;
}
