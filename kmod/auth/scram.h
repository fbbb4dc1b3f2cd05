/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker's side of SCRAM: a client proves that it knows a user's password, and learns that
 * the broker knows the user. codec/auth/scram.h has the messages.
 *
 * A client that names a user that does not exist gets the same answers, in the same time, as one
 * with a wrong password.
 */
#ifndef _KBR_AUTH_SCRAM_H
#define _KBR_AUTH_SCRAM_H

#include "auth/user.h"
#include "codec/auth/scram.h"

/* Bytes of the broker's part of the nonce */
#define KBR_SCRAM_NONCE_LEN	24
/* Buffer size for the broker's first message */
#define KBR_SCRAM_ANSWER_MAX \
	(KBR_SCRAM_MESSAGE_MAX + KBR_SCRAM_BASE64_LEN(KBROKER_SALT_MAX) + 64)

/**
 * struct kbr_scram - the state of a SCRAM exchange between its two rounds
 * @kind: mechanism
 * @credential: the credential that the client's proof must match
 * @user: the claimed user name
 * @head: the GS2 header in base64, which the client must repeat
 * @first: the client's first message without the GS2 header
 * @answer: the broker's first message
 * @nonce_len: length of the combined nonce, which follows the "r=" in @answer
 * @client_len: length of the client's nonce, with which the combined nonce begins
 */
struct kbr_scram {
	enum kbr_scram_kind kind;
	struct kbr_credential credential;
	char user[KBR_USER_NAME_MAX + 1];
	char head[KBR_SCRAM_BASE64_LEN(KBR_SCRAM_MESSAGE_MAX) + 1];
	char first[KBR_SCRAM_MESSAGE_MAX + 1];
	char answer[KBR_SCRAM_ANSWER_MAX];
	size_t nonce_len;
	size_t client_len;
};

/**
 * kbr_scram_begin() - answer a client's first message
 * @broker: the broker whose users are checked
 * @scram: out: the exchange; @scram->answer is sent to the client
 * @kind: mechanism that the client has chosen
 * @text: the client's message
 * @nonce: the broker's part of the nonce: printable, without commas, and new each time
 *
 * Return: 0; -EPROTO, -EOPNOTSUPP, see kbr_scram_parse_first(); the error of the kernel's crypto.
 */
int kbr_scram_begin(struct kbr_broker *broker, struct kbr_scram *scram, enum kbr_scram_kind kind,
		    const struct kbr_str *text, const char *nonce);
/**
 * kbr_scram_finish() - check a client's last message
 * @text: the client's message
 * @answer: out: the broker's last message
 *
 * Return: 0 authenticated; -EACCES wrong password or unknown user; -EPROTO; an error of the kernel's crypto API.
 */
int kbr_scram_finish(const struct kbr_scram *scram, const struct kbr_str *text,
		     char answer[KBR_SCRAM_BASE64_LEN(KBR_SCRAM_DIGEST_MAX) + 3]);
/** kbr_scram_derive() - make the keys of @credential, whose salt and iterations are set, from the salted password */
int kbr_scram_derive(struct kbr_credential *credential, enum kbr_scram_kind kind, const u8 *salted);

#endif /* _KBR_AUTH_SCRAM_H */
