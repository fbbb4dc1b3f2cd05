// SPDX-License-Identifier: GPL-2.0-or-later
/* Checks the set-up of OAUTHBEARER; see oauth_setup.h. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "clients/oauth_setup.h"
#include "kbroker.h"
#include "kernel/objects.h"

#define AUTHORIZER	"authorizer.class.name"
#define URL		"sasl.oauthbearer.jwks.endpoint.url"
/* A command waits this long for the outcome of the daemon's first fetch. */
#define FETCH_MS	2000

/* Is @value, which is freed, set, and does it begin with @prefix? */
static bool begins(char *value, const char *prefix)
{
	bool found = value && value[0] && !strncasecmp(value, prefix, strlen(prefix));

	free(value);
	return found;
}

const char *kb_oauth_needs(char *(*get)(void *arg, const char *name), void *arg, bool has_user)
{
	static const char *const required[] = {
		URL, "sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.expected.audience",
	};

	for (size_t i = 0; i < ARRAY_SIZE(required); i++)
		if (!begins(get(arg, required[i]), ""))
			return required[i];
	if (!begins(get(arg, URL), "https://") && !begins(get(arg, URL), "file:"))
		return URL " with https:// or file:///";
	return has_user || begins(get(arg, AUTHORIZER), "") ? NULL : KT_TOKENS_NEED_RIGHTS;
}

static char *of_broker(void *nl, const char *name)
{
	return kb_config_value(nl, NULL, name);
}

int kb_oauth_check_new(struct kb_nl *nl, bool has_user)
{
	const char *needs = kb_oauth_needs(of_broker, nl, has_user);

	/* If no broker is running, the request for the listener says so. */
	if (!needs || kb_check_broker(nl))
		return KB_OK;
	return kb_fail(EINVAL, "'kbroker broker alter --config NAME=VALUE' sets a config",
		       "cannot add the listener: OAUTHBEARER needs %s", needs);
}

/**
 * struct offers - the listeners with OAUTHBEARER
 * @count: their number
 * @with_user: the number of those that have a user of their own
 */
struct offers {
	unsigned int count;
	unsigned int with_user;
};

static void count_offer(const struct kb_nl_msg *msg, void *arg)
{
	struct offers *offers = arg;

	if (!(kb_attr_u8(msg->attrs[KBROKER_A_LISTENER_SASL]) & KBROKER_SASL_MECHANISM_OAUTHBEARER))
		return;
	offers->count++;
	offers->with_user += !!msg->attrs[KBROKER_A_LISTENER_UID_GIVEN];
}

static bool is_offered(struct kb_nl *nl, const char **needs)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_LISTENER_GET, NLM_F_DUMP);
	struct offers offers = { 0 };

	if (kb_nl_call(nl, msg, count_offer, &offers) || !offers.count)
		return false;
	*needs = kb_oauth_needs(of_broker, nl, offers.with_user == offers.count);
	return true;
}

bool kb_oauth_health(struct kb_nl *nl, struct kt_token_health *health)
{
	const char *needs;

	*health = (struct kt_token_health){ 0 };
	if (!is_offered(nl, &needs))
		return false;
	kt_token_health_read(health, needs);
	return true;
}

void kb_oauth_warn(struct kb_nl *nl)
{
	const char *needs;

	if (is_offered(nl, &needs) && needs)
		kb_warn_hint("set that with 'kbroker broker alter --config NAME=VALUE'; "
			     "no restart is needed",
			     "clients cannot log in with tokens: OAUTHBEARER needs %s", needs);
}

void kb_oauth_warn_new(struct kb_nl *nl)
{
	int64_t end_ms = kb_mono_ms() + FETCH_MS;
	struct kt_token_health health;

	while (kb_oauth_health(nl, &health) && !health.trouble && !health.daemon.keys &&
	       kb_mono_ms() < end_ms)
		poll(NULL, 0, FETCH_MS / 100);
	if (health.trouble == KT_TOKENS_UNUSABLE)
		kb_warn_hint("fix the cause; kbroker-tokend keeps retrying",
			     "clients cannot log in with tokens: %s", health.why);
	if (health.daemon.pid && begins(of_broker(nl, AUTHORIZER), "") &&
	    begins(of_broker(nl, "allow.everyone.if.no.acl.found"), "true"))
		kb_warn_hint("set it to false, unless they may all use every resource that has no ACL",
			     "allow.everyone.if.no.acl.found now applies to everybody with a token");
}
