/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * The messages of SCRAM (RFC 5802, RFC 7677), with which a client proves that it knows a
 * password:
 *
 *	client	n,,n=alice,r=CLIENTNONCE
 *	server	r=CLIENTNONCESERVERNONCE,s=SALT,i=4096
 *	client	c=biws,r=CLIENTNONCESERVERNONCE,p=PROOF
 *	server	v=SIGNATURE
 *
 * These pure functions parse the text that a client has sent. kmod/auth/scram.c does the cryptography.
 */
#ifndef _KBR_CODEC_AUTH_SCRAM_H
#define _KBR_CODEC_AUTH_SCRAM_H

#include <linux/types.h>

#include "codec/wire.h"

/* Longest message of a client, bytes */
#define KBR_SCRAM_MESSAGE_MAX	1024
/* Longest name of a user, bytes */
#define KBR_SCRAM_USER_MAX	249
/* Bytes of the longest hash */
#define KBR_SCRAM_DIGEST_MAX	64

/* Random bytes that kbr_scram_salt() takes, and the maximum length of the salt that it makes from them */
#define KBR_SCRAM_RANDOM_LEN	17
#define KBR_SCRAM_SALT_LEN	26

/* Characters for @len bytes in base64, without a terminator */
#define KBR_SCRAM_BASE64_LEN(len)	(((len) + 2) / 3 * 4)

/**
 * struct kbr_scram_first - a client's first message; strings point into it
 * @head: the GS2 header in front of @bare, which the client must repeat in its last message
 * @bare: the message without @head
 * @nonce: the client's nonce
 * @user: the user name that the client claims
 */
struct kbr_scram_first {
	struct kbr_str head;
	struct kbr_str bare;
	struct kbr_str nonce;
	char user[KBR_SCRAM_USER_MAX + 1];
};

/**
 * struct kbr_scram_final - a client's last message; strings point into it
 * @head: the GS2 header of the first message, in base64
 * @nonce: the client's nonce, followed by the server's
 * @bare: the message without the proof
 * @proof: the proof
 * @proof_len: bytes of @proof
 */
struct kbr_scram_final {
	struct kbr_str head;
	struct kbr_str nonce;
	struct kbr_str bare;
	u8 proof[KBR_SCRAM_DIGEST_MAX];
	size_t proof_len;
};

/**
 * kbr_scram_parse_first() - read a client's first message
 *
 * Return: 0; -EPROTO malformed; -EOPNOTSUPP the client asks for channel binding, or to act as another user.
 */
int kbr_scram_parse_first(const struct kbr_str *text, struct kbr_scram_first *first);
/** kbr_scram_parse_final() - read a client's last message; 0 or -EPROTO */
int kbr_scram_parse_final(const struct kbr_str *text, struct kbr_scram_final *final);

/** kbr_scram_encode() - write @len bytes in base64, with a terminator; returns the number of characters */
size_t kbr_scram_encode(const void *data, size_t len, char *text);
/** kbr_scram_decode() - decode base64 into @data of @size bytes; returns the length, or -EPROTO */
int kbr_scram_decode(const struct kbr_str *text, void *data, size_t size);
/**
 * kbr_scram_salt() - a salt as Kafka's tools make them: 130 bits in base 36
 * @random: random bytes
 * @salt: out, with a terminator
 *
 * All salts look alike, so a client can tell neither which tool created a user nor whether the user exists.
 * Return: the length of the salt.
 */
size_t kbr_scram_salt(const u8 random[KBR_SCRAM_RANDOM_LEN], char salt[KBR_SCRAM_SALT_LEN + 1]);
/** kbr_scram_is_name() - is this a valid user name, that is, UTF-8 without control characters? */
bool kbr_scram_is_name(const char *name, size_t len);

#endif /* _KBR_CODEC_AUTH_SCRAM_H */
