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
 * Pure functions over text that a client has sent; auth/scram.c computes.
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

/* See kbr_scram_salt() */
#define KBR_SCRAM_RANDOM_LEN	17
#define KBR_SCRAM_SALT_LEN	26

/* Characters for @len bytes in base64, without a terminator */
#define KBR_SCRAM_BASE64_LEN(len)	(((len) + 2) / 3 * 4)

/**
 * struct kbr_scram_first - a client's first message; strings point into it
 * @head: what is before @bare: the client must repeat it
 * @bare: the message without it
 * @nonce: the client's
 * @user: who it claims to be
 */
struct kbr_scram_first {
	struct kbr_str head;
	struct kbr_str bare;
	struct kbr_str nonce;
	char user[KBR_SCRAM_USER_MAX + 1];
};

/**
 * struct kbr_scram_final - a client's last message; strings point into it
 * @head: of its first message, in base64
 * @nonce: the client's and the server's
 * @bare: the message without the proof
 * @proof: the proof
 * @proof_len: its bytes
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
 * Return: 0; -EPROTO malformed; -EOPNOTSUPP it wants channel binding, or to be another user.
 */
int kbr_scram_parse_first(const struct kbr_str *text, struct kbr_scram_first *first);
/** kbr_scram_parse_final() - read a client's last message; 0 or -EPROTO */
int kbr_scram_parse_final(const struct kbr_str *text, struct kbr_scram_final *final);

/** kbr_scram_encode() - write @len bytes in base64, with a terminator; the characters written */
size_t kbr_scram_encode(const void *data, size_t len, char *text);
/** kbr_scram_decode() - read base64 into @data of @size bytes; the bytes read, or -EPROTO */
int kbr_scram_decode(const struct kbr_str *text, void *data, size_t size);
/**
 * kbr_scram_salt() - a salt as Kafka's tools make them: 130 bits in base 36
 * @random: where the bits come from
 * @salt: out, with a terminator
 *
 * With salts of one kind, a client cannot tell what has made a user, or that it does not exist.
 * Return: its bytes.
 */
size_t kbr_scram_salt(const u8 random[KBR_SCRAM_RANDOM_LEN], char salt[KBR_SCRAM_SALT_LEN + 1]);
/** kbr_scram_is_name() - can a user have this name? UTF-8 without control characters */
bool kbr_scram_is_name(const char *name, size_t len);

#endif /* _KBR_CODEC_AUTH_SCRAM_H */
