/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker's side of SASL PLAIN: a client sends a password, which is compared with those that the user
 * has for SCRAM. The TLS daemon computes the slow hashes (hasher.h).
 *
 * Every password is hashed for both mechanisms, with as many iterations as the broker's slowest user
 * needs. So the time is the same for all names, whether such a user exists or not.
 */
#ifndef _KBR_AUTH_PLAIN_H
#define _KBR_AUTH_PLAIN_H

#include "auth/hasher.h"
#include "auth/user.h"

/**
 * struct kbr_plain - a login that waits for its hashes
 * @hasher: where it waits
 * @hash: its place there
 * @credentials: what the password must match, by mechanism
 * @user: who the client claims to be
 */
struct kbr_plain {
	struct kbr_hasher *hasher;
	struct kbr_hash hash;
	struct kbr_credential credentials[KBR_SCRAM_KINDS];
	char user[KBR_USER_NAME_MAX + 1];
};

/**
 * kbr_plain_begin() - have a client's password hashed
 * @broker: has the users
 * @hasher: the broker's
 * @text: what the client has sent; the caller wipes it
 * @peer: its address
 * @waiter: kicked when kbr_plain_finish() has news
 *
 * Return: the login, for kbr_plain_free(); -EPROTO, see kbr_plain_parse(); -EUSERS, see kbr_hash_start();
 * -ENOMEM; the error of the kernel's crypto.
 */
struct kbr_plain *kbr_plain_begin(struct kbr_broker *broker, struct kbr_hasher *hasher,
				  const struct kbr_str *text, const struct sockaddr_storage *peer,
				  struct kbr_waiter *waiter);
/**
 * kbr_plain_finish() - is it the password of @plain->user?
 * @plain: the login
 * @mechanisms: those of the listener. If it offers some kinds of SCRAM, only these passwords count:
 *	another one may be an old one that nobody has removed.
 *
 * Return: the enum kbr_scram_kind for which it is; -EACCES it is not, or the user does not exist;
 * -EINPROGRESS; -EPIPE, -EUSERS see struct kbr_hash; the error of the kernel's crypto.
 */
int kbr_plain_finish(struct kbr_plain *plain, u8 mechanisms);
/** kbr_plain_free() - end it in any state; @plain may be NULL */
void kbr_plain_free(struct kbr_plain *plain);

#endif /* _KBR_AUTH_PLAIN_H */
