/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker's side of SASL PLAIN: a client sends a password, which is checked against the user's stored SCRAM
 * credentials. The TLS daemon computes the slow hashes (login_queue.h).
 *
 * Every password is hashed for both SCRAM-SHA-256 and SCRAM-SHA-512, with the highest iteration count of any user. So
 * the time that a login takes does not reveal whether the user exists.
 */
#ifndef _KBR_AUTH_PLAIN_H
#define _KBR_AUTH_PLAIN_H

#include <linux/kbroker_hasher.h>

#include "auth/login_queue.h"
#include "auth/user.h"

/**
 * struct kbr_plain - a login that waits for its hashes
 * @hasher: the queue that has the job
 * @login: the queued job
 * @result: the hashes
 * @credentials: the credentials that the password must match, by mechanism
 * @user: the claimed user name
 */
struct kbr_plain {
	struct kbr_login_queue *hasher;
	struct kbr_login login;
	struct kbroker_hash_result result;
	struct kbr_credential credentials[KBR_SCRAM_KINDS];
	char user[KBR_USER_NAME_MAX + 1];
};

/**
 * kbr_plain_begin() - parse a client's PLAIN message and queue its password for hashing
 * @broker: the broker whose users are checked
 * @text: the client's message; the caller wipes it
 * @peer: the client's address
 * @waiter: kicked when the hashes are ready or have failed
 *
 * Return: the login, for kbr_plain_free(); -EPROTO, see kbr_plain_parse(); -EUSERS, see kbr_login_start();
 * -ENOMEM; the error of the kernel's crypto.
 */
struct kbr_plain *kbr_plain_begin(struct kbr_broker *broker, struct kbr_login_queue *hasher,
				  const struct kbr_str *text, const struct sockaddr_storage *peer,
				  struct kbr_waiter *waiter);
/**
 * kbr_plain_finish() - check whether the hashed password is that of @plain->user
 * @mechanisms: the listener's mechanisms. If they include SCRAM mechanisms, only the passwords for these count, because
 *	a password for another one may be stale.
 *
 * Return: the enum kbr_scram_kind that matched; -EACCES wrong password or unknown user; -EINPROGRESS; -EPIPE, -EUSERS
 * see struct kbr_login; an error of the kernel's crypto API.
 */
int kbr_plain_finish(struct kbr_plain *plain, u8 mechanisms);
/** kbr_plain_free() - cancel and free a login in any state; @plain may be NULL */
void kbr_plain_free(struct kbr_plain *plain);

#endif /* _KBR_AUTH_PLAIN_H */
