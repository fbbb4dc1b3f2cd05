// SPDX-License-Identifier: GPL-2.0-only
/* The broker's side of SCRAM; see scram.h. */
#include <crypto/algapi.h>
#include <linux/kernel.h>
#include <linux/string.h>

#include "auth/scram.h"
#include "base/digest.h"

static int kbr_scram_mac(enum kbr_scram_kind kind, const u8 *key, const struct kvec *parts,
			 unsigned int count, u8 *mac)
{
	return kbr_digest(kind == KBR_SCRAM_SHA_256 ? "hmac(sha256)" : "hmac(sha512)", key,
			  kbr_scram_size(kind), parts, count, mac);
}

static int kbr_scram_hash(enum kbr_scram_kind kind, const u8 *data, u8 *hash)
{
	struct kvec part = { .iov_base = (void *)data, .iov_len = kbr_scram_size(kind) };

	return kbr_digest(kind == KBR_SCRAM_SHA_256 ? "sha256" : "sha512", NULL, 0, &part, 1, hash);
}

int kbr_scram_derive(struct kbr_credential *credential, enum kbr_scram_kind kind, const u8 *salted)
{
	struct kvec client = { .iov_base = "Client Key", .iov_len = 10 };
	struct kvec server = { .iov_base = "Server Key", .iov_len = 10 };
	u8 key[KBR_SCRAM_DIGEST_MAX];
	int err;

	err = kbr_scram_mac(kind, salted, &client, 1, key) ?:
	      kbr_scram_hash(kind, key, credential->stored_key) ?:
	      kbr_scram_mac(kind, salted, &server, 1, credential->server_key);
	memzero_explicit(key, sizeof(key));
	return err;
}

int kbr_scram_begin(struct kbr_broker *broker, struct kbr_scram *scram, enum kbr_scram_kind kind,
		    const struct kbr_str *text, const char *nonce)
{
	char salt[KBR_SCRAM_BASE64_LEN(KBROKER_SALT_MAX) + 1];
	struct kbr_scram_first first;
	int err;

	err = kbr_scram_parse_first(text, &first);
	if (err)
		return err;
	scram->kind = kind;
	strscpy(scram->user, first.user, sizeof(scram->user));
	kbr_scram_encode(first.head.at, first.head.len, scram->head);
	memcpy(scram->first, first.bare.at, first.bare.len);
	scram->first[first.bare.len] = '\0';
	err = kbr_user_credential(broker, scram->user, kind, &scram->credential);
	if (err)
		return err;
	kbr_scram_encode(scram->credential.salt, scram->credential.salt_len, salt);
	scram->client_len = first.nonce.len;
	scram->nonce_len = scram->client_len + strlen(nonce);
	snprintf(scram->answer, sizeof(scram->answer), "r=%.*s%s,s=%s,i=%u", first.nonce.len,
		 first.nonce.at, nonce, salt, scram->credential.iterations);
	return 0;
}

/*
 * Does the client's final message repeat the GS2 header and the combined nonce? librdkafka before 2.6.1 prepends its
 * own nonce a second time. Accepting that is safe, because the proof covers the broker's message.
 */
static bool kbr_scram_continues(const struct kbr_scram *scram, const struct kbr_scram_final *final)
{
	const char *nonces = scram->answer + 2;
	struct kbr_str nonce = final->nonce;

	if (nonce.len == scram->client_len + scram->nonce_len &&
	    !memcmp(nonce.at, nonces, scram->client_len)) {
		nonce.at += scram->client_len;
		nonce.len -= scram->client_len;
	}
	return kbr_str_equal(&final->head, scram->head) && nonce.len == scram->nonce_len &&
	       !memcmp(nonce.at, nonces, scram->nonce_len) &&
	       final->proof_len == kbr_scram_size(scram->kind);
}

int kbr_scram_finish(const struct kbr_scram *scram, const struct kbr_str *text,
		     char answer[KBR_SCRAM_BASE64_LEN(KBR_SCRAM_DIGEST_MAX) + 3])
{
	const struct kbr_credential *credential = &scram->credential;
	u8 client[KBR_SCRAM_DIGEST_MAX], server[KBR_SCRAM_DIGEST_MAX];
	size_t i, size = kbr_scram_size(scram->kind);
	struct kbr_scram_final final;
	struct kvec said[5];
	int err;

	err = kbr_scram_parse_final(text, &final);
	if (err)
		return err;
	if (!kbr_scram_continues(scram, &final))
		return -EPROTO;
	said[0] = (struct kvec){ (void *)scram->first, strlen(scram->first) };
	said[1] = (struct kvec){ ",", 1 };
	said[2] = (struct kvec){ (void *)scram->answer, strlen(scram->answer) };
	said[3] = said[1];
	said[4] = (struct kvec){ (void *)final.bare.at, final.bare.len };
	/* Always compute both signatures, so that timing does not reveal what is wrong. */
	err = kbr_scram_mac(scram->kind, credential->stored_key, said, ARRAY_SIZE(said), client) ?:
	      kbr_scram_mac(scram->kind, credential->server_key, said, ARRAY_SIZE(said), server);
	if (err)
		return err;
	/* The proof is ClientKey XOR ClientSignature. Recover the key, and compare its hash with the stored key. */
	for (i = 0; i < size; i++)
		client[i] ^= final.proof[i];
	err = kbr_scram_hash(scram->kind, client, client);
	memcpy(answer, "v=", 2);
	kbr_scram_encode(server, size, answer + 2);
	if (!err && crypto_memneq(client, credential->stored_key, size))
		err = -EACCES;
	memzero_explicit(client, sizeof(client));
	return err;
}
