// SPDX-License-Identifier: GPL-2.0-only
/* The broker's side of SASL PLAIN; see plain.h. */
#include <crypto/algapi.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/plain.h"
#include "auth/scram.h"
#include "codec/auth/plain.h"

static_assert(KBROKER_HASHES == KBR_SCRAM_KINDS);
static_assert(KBROKER_HASH_PASSWORD_MAX == KBR_PLAIN_PASSWORD_MAX);

static int kbr_plain_find_params(struct kbr_broker *broker, struct kbr_plain *plain,
				 enum kbr_scram_kind kind, struct kbroker_hash_params *params)
{
	struct kbr_credential *credential = &plain->credentials[kind];
	int err = kbr_user_credential(broker, plain->user, kind, credential);
	u32 most = kbr_users_iterations_max(broker, kind);

	if (err)
		return err;
	params->iterations = credential->iterations;
	/* Pad to the slowest user's iterations. max() is needed because this user may have been deleted meanwhile. */
	params->padding = max(most, credential->iterations) - credential->iterations + 1;
	params->salt_len = credential->salt_len;
	memcpy(params->salt, credential->salt, credential->salt_len);
	return 0;
}

struct kbr_plain *kbr_plain_begin(struct kbr_broker *broker, struct kbr_login_queue *hasher,
				  const struct kbr_str *text, const struct sockaddr_storage *peer,
				  struct kbr_waiter *waiter)
{
	struct kbr_str user, password;
	struct kbroker_hash_job *job;
	struct kbr_plain *plain;
	unsigned int kind;
	int err;

	err = kbr_plain_parse(text, &user, &password);
	if (err)
		return ERR_PTR(err);
	plain = kzalloc(sizeof(*plain), GFP_KERNEL_ACCOUNT);
	job = kzalloc(sizeof(*job), GFP_KERNEL_ACCOUNT);
	err = plain && job ? kbr_str_copy(&user, plain->user, sizeof(plain->user)) : -ENOMEM;
	for (kind = 0; !err && kind < KBR_SCRAM_KINDS; kind++)
		err = kbr_plain_find_params(broker, plain, kind, &job->params[kind]);
	if (err) {
		kfree(job);
	} else {
		job->password_len = password.len;
		memcpy(job->password, password.at, password.len);
		plain->hasher = hasher;
		plain->login.job = job;
		plain->login.job_size = sizeof(*job);
		plain->login.result = &plain->result;
		err = kbr_login_start(hasher, &plain->login, peer, waiter);
	}
	if (!err)
		return plain;
	kfree_sensitive(plain);
	return ERR_PTR(err);
}

int kbr_plain_finish(struct kbr_plain *plain, u8 mechanisms)
{
	int err = kbr_login_result(plain->hasher, &plain->login), match = -EACCES;
	u8 kinds = mechanisms & KBR_SCRAM_ALL ?: KBR_SCRAM_ALL;
	struct kbr_credential given;
	unsigned int kind;

	for (kind = 0; !err && kind < KBR_SCRAM_KINDS; kind++) {
		err = kbr_scram_derive(&given, kind, plain->result.salted[kind]);
		if (!err && !crypto_memneq(given.stored_key, plain->credentials[kind].stored_key,
					   kbr_scram_size(kind)) && kinds & BIT(kind))
			match = kind;
	}
	memzero_explicit(&given, sizeof(given));
	return err ?: match;
}

void kbr_plain_free(struct kbr_plain *plain)
{
	if (!plain)
		return;
	kbr_login_end(plain->hasher, &plain->login);
	kfree_sensitive(plain);
}
