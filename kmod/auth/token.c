// SPDX-License-Identifier: GPL-2.0-only
/* The broker's side of SASL OAUTHBEARER; see token.h. */
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/token.h"
#include "broker/broker.h"
#include "codec/auth/scram.h"

struct kbr_token *kbr_token_begin(struct kbr_broker *broker, struct kbr_login_queue *verifier,
				  const struct kbr_str *text, const struct sockaddr_storage *peer,
				  struct kbr_waiter *waiter)
{
	struct kbroker_token_job *job;
	struct kbr_token *token;
	int err = -ENOMEM;

	if (text->len < 0 || text->len > KBROKER_TOKEN_MESSAGE_MAX)
		return ERR_PTR(-EMSGSIZE);
	token = kzalloc(sizeof(*token), GFP_KERNEL_ACCOUNT);
	if (!token)
		return ERR_PTR(-ENOMEM);
	token->verifier = verifier;
	token->login.result = &token->result;
	token->login.job_size = struct_size(job, message, text->len);
	job = kvzalloc(token->login.job_size, GFP_KERNEL_ACCOUNT);
	if (job) {
		job->config_version = READ_ONCE(broker->config.version);
		job->message_len = text->len;
		snprintf(job->peer, sizeof(job->peer), "%pISpc", peer);
		memcpy(job->message, text->at, text->len);
		token->login.job = job;
		err = kbr_login_start(verifier, &token->login, peer, waiter);
	}
	if (!err)
		return token;
	kfree(token);
	return ERR_PTR(err);
}

int kbr_token_finish(struct kbr_token *token)
{
	int err = kbr_login_result(token->verifier, &token->login);
	struct kbroker_token_result *result = &token->result;

	if (err)
		return err;
	result->reason[sizeof(result->reason) - 1] = '\0';
	if (!kbr_scram_is_name(result->name, strnlen(result->name, sizeof(result->name))) ||
	    !strcmp(result->name, "ANONYMOUS") || !strcmp(result->name, "*"))
		result->name[0] = '\0';
	if (result->flags)
		return -ENOKEY;
	if (result->verdict != KBROKER_TOKEN_ACCEPTED)
		return result->verdict == KBROKER_TOKEN_REFUSED ? -EACCES : -ENOKEY;
	if (result->name[0] && result->lifetime_ms)
		return 0;
	strscpy(result->reason, "its name or lifetime is not valid", sizeof(result->reason));
	return -EACCES;
}

void kbr_token_free(struct kbr_token *token)
{
	if (!token)
		return;
	kbr_login_end(token->verifier, &token->login);
	kfree(token);
}
