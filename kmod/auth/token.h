/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker's side of SASL OAUTHBEARER: a client's message goes to kbroker-tokend unparsed
 * (login_queue.h), and a verdict comes back.
 */
#ifndef _KBR_AUTH_TOKEN_H
#define _KBR_AUTH_TOKEN_H

#include <linux/kbroker_verifier.h>

#include "auth/login_queue.h"

struct kbr_broker;
struct kbr_str;

/**
 * struct kbr_token - a login that waits for its verdict
 * @verifier: the queue that has the job
 * @login: the queued job
 * @result: the verdict
 */
struct kbr_token {
	struct kbr_login_queue *verifier;
	struct kbr_login login;
	struct kbroker_token_result result;
};

/**
 * kbr_token_begin() - queue a client's message for the daemon
 * @text: the message; the caller wipes it
 * @peer: the client's address
 * @waiter: kicked when the verdict has come, or never will
 *
 * Return: the login, for kbr_token_free(); -EMSGSIZE; -EUSERS, see kbr_login_start(); -ENOMEM.
 */
struct kbr_token *kbr_token_begin(struct kbr_broker *broker, struct kbr_login_queue *verifier,
				  const struct kbr_str *text, const struct sockaddr_storage *peer,
				  struct kbr_waiter *waiter);
/**
 * kbr_token_finish() - check the daemon's verdict
 *
 * Return: 0 accepted; -EACCES refused; -ENOKEY undecided; else as kbr_login_result(). In the first
 * three cases @token->result is valid, and its name is a possible one or empty.
 */
int kbr_token_finish(struct kbr_token *token);
/** kbr_token_free() - cancel and free a login in any state; @token may be NULL */
void kbr_token_free(struct kbr_token *token);

#endif /* _KBR_AUTH_TOKEN_H */
