// SPDX-License-Identifier: GPL-2.0-only
/* Checks the set-up of OAUTHBEARER; see oauth_setup.h. */
#include <errno.h>
#include <stdlib.h>

#include "clients/oauth_setup.h"
#include "kbroker.h"
#include "objects.h"

#define AUTHORIZER	"authorizer.class.name"

static const char *const required[] = {
	"sasl.oauthbearer.jwks.endpoint.url",
	"sasl.oauthbearer.expected.issuer",
	"sasl.oauthbearer.expected.audience",
};

const char *kb_oauth_needs(bool (*is_set)(void *arg, const char *name), void *arg, bool has_user)
{
	for (size_t i = 0; i < ARRAY_SIZE(required); i++)
		if (!is_set(arg, required[i]))
			return required[i];
	return has_user || is_set(arg, AUTHORIZER) ? NULL : KT_TOKENS_NEED_RIGHTS;
}

static bool broker_knows(struct kb_nl *nl, const char *name)
{
	char *value = kb_config_value(nl, NULL, name);
	bool known = value;

	free(value);
	return known;
}

static bool broker_has(void *nl, const char *name)
{
	char *value = kb_config_value(nl, NULL, name);
	bool set = value && value[0];

	free(value);
	return set;
}

int kb_oauth_check_new(struct kb_nl *nl, bool has_user)
{
	const char *needs = kb_oauth_needs(broker_has, nl, has_user);

	/* If no broker is running, the kernel says so. */
	if (!needs || !broker_knows(nl, AUTHORIZER))
		return KB_OK;
	if (!broker_knows(nl, required[0]))
		return kb_fail(EOPNOTSUPP, "'kbroker upgrade' loads the installed one",
			       "the loaded module is too old for OAUTHBEARER");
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
	*needs = kb_oauth_needs(broker_has, nl, offers.with_user == offers.count);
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
		kb_warn("clients cannot log in with tokens: OAUTHBEARER needs %s", needs);
}
