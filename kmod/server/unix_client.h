/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The clients of a listener with unix-users. Each acts with the credentials of the process that
 * created its socket, as an open device keeps those of the process that opened it.
 */
#ifndef _KBR_SERVER_UNIX_CLIENT_H
#define _KBR_SERVER_UNIX_CLIENT_H

#include <linux/kbroker_netlink.h>

#include "auth/cgroup_quota.h"

struct kbr_listener;
struct sock;

/**
 * struct kbr_unix_client - a local client that was identified by its socket
 * @cred: the credentials of the socket's file, a reference
 * @cgroup: holds a reference to the socket's cgroup, if the kernel records one
 * @name: the principal at the time of the connect, without "User:"
 */
struct kbr_unix_client {
	const struct cred *cred;
	struct kbr_cgroup_hint cgroup;
	char name[KBROKER_SUBJECT_MAX + 1];
};

/**
 * kbr_unix_client_alloc() - identify the other end of @sk, which has neither read nor sent yet
 * @listener: has accepted @sk, and counts a refusal
 * @sk: the broker's end of the connection
 *
 * Return: the client; NULL if it is refused, which is logged.
 */
struct kbr_unix_client *kbr_unix_client_alloc(struct kbr_listener *listener, const struct sock *sk);
/** kbr_unix_client_free() - free @client, which may be NULL */
void kbr_unix_client_free(struct kbr_unix_client *client);

#endif /* _KBR_SERVER_UNIX_CLIENT_H */
