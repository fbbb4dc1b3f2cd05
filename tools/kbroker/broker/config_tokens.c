// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings for OAUTHBEARER in a broker's configuration file. Kafka's files often have them
 * for single listeners, whereas a broker here has one provider for all.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "broker/config_listeners.h"
#include "clients/listener.h"
#include "clients/oauth_setup.h"
#include "kbroker.h"
#include "kernel/configs.h"
#include "node/daemon.h"

/** kb_file_token_config() - the config sasl.oauthbearer.* that a setting stands for, or NULL */
const char *kb_file_token_config(const char *name)
{
	const char *config = strstr(name, "sasl.oauthbearer."), *later;

	/* A listener may be called SASL, and the mechanism's name may follow that. */
	while (config && (later = strstr(config + 1, "sasl.oauthbearer.")))
		config = later;
	if (!config || (config != name && !kb_file_matches("listener.name.*", name)))
		return NULL;
	return kb_file_is_config(config) ? config : NULL;
}

/* The next setting behind @prop (NULL: the first) that counts for the config @name, or NULL */
static const struct kb_property *next_for(const struct kb_server_file *file, const char *name,
					  const struct kb_property *prop)
{
	for (size_t i = prop ? prop - file->props.list + 1 : 0; i < file->props.count; i++) {
		prop = &file->props.list[i];
		if (!strcmp(kb_file_token_config(prop->name) ?: prop->name, name) &&
		    prop == kb_properties_find(&file->props, prop->name))
			return prop;
	}
	return NULL;
}

/* The module's ranges: a period is at least 1, and the other numbers fit in 31 bits. */
static bool is_bad_number(const char *name, const char *value)
{
	bool period = strstr(name, ".refresh.ms") || strstr(name, ".age.ms");
	unsigned long long number = strtoull(value, NULL, 10);

	if (!value[0] || (!strstr(name, ".ms") && !strstr(name, ".seconds")))
		return false;
	return value[strspn(value, "0123456789")] || number < period ||
	       number > (period ? INT64_MAX : INT32_MAX);
}

/** kb_file_token_flaw() - why the file's value of the config @name is of no use; NULL if it is */
const char *kb_file_token_flaw(const struct kb_server_file *file, const char *name)
{
	const struct kb_property *first = next_for(file, name, NULL), *other = first;

	while ((other = next_for(file, name, other)))
		if (strcmp(first->value, other->value))
			return "another line has a different value, but all listeners share one";
	if (first && is_bad_number(name, first->value))
		return "it is not a whole number in the range of kbroker-configs(7)";
	return first && kb_file_has_placeholder(first->value) ? "it has a placeholder" : NULL;
}

static char *value_of(void *file, const char *name)
{
	const struct kb_property *prop = next_for(file, name, NULL);
	const char *given = kb_config_given(name);

	return kb_strdup(given ? strchr(given, '=') + 1 : prop ? prop->value : "");
}

/**
 * kb_member_user_is_unclear() - might the user of a member's listeners be nobody's choice?
 * @daemon: the directory of the node's daemon
 *
 * A number in daemon.conf may just be the broker's owner, stored for a listener without a user.
 */
bool kb_member_user_is_unclear(const char *daemon)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(daemon);

	return conf.user[0] && !conf.user[strspn(conf.user, "0123456789")] &&
	       !kb_opt_has("listener-user");
}

/* Such a class may refuse tokens that kbroker-tokend accepts. */
static bool is_own_validator(const struct kb_property *prop)
{
	return (strstr(prop->name, "oauthbearer.sasl.server.callback.handler.class") ||
		strstr(prop->name, "sasl.oauthbearer.jwt.validator.class")) &&
	       prop->value[0] && !kb_file_matches("org.apache.kafka.*", prop->value);
}

static const char *find_needs(struct kb_server_file *file)
{
	const char *name;

	for (size_t i = 0; i < file->props.count; i++) {
		if (is_own_validator(&file->props.list[i]))
			return "a file without a custom validator class, which cannot run here";
		name = kb_file_token_config(file->props.list[i].name);
		if (name && !kb_config_given(name) && kb_file_token_flaw(file, name))
			return name;
	}
	/* The cluster may have the other configs. The broker accepts no token until it has them. */
	if (file->daemon)
		return kb_member_user_is_unclear(file->daemon) ? KB_NEEDS_USER_NAME : NULL;
	return kb_oauth_needs(value_of, file,
			      kb_opt_known("listener-user") && kb_opt_has("listener-user"));
}

/** kb_file_mechanisms() - the KBROKER_SASL_MECHANISM_* in a value of sasl.enabled.mechanisms */
unsigned int kb_file_mechanisms(const char *list)
{
	unsigned int set = 0;
	char *item;

	while ((item = kb_file_item(list, &list))) {
		set |= kb_mechanism_parse(item);
		free(item);
	}
	return set;
}

/** kb_file_judge_tokens() - set @file->tokens; a variable may not list only tokens in vain */
int kb_file_judge_tokens(struct kb_server_file *file)
{
	const struct kb_property *prop;
	const char *needs;

	for (size_t i = 0; i < file->props.count; i++) {
		prop = &file->props.list[i];
		if (!strstr(prop->name, "sasl.enabled.mechanisms") ||
		    prop != kb_properties_find(&file->props, prop->name) ||
		    !(kb_file_mechanisms(prop->value) & KBROKER_SASL_MECHANISM_OAUTHBEARER))
			continue;
		needs = find_needs(file);
		file->tokens = !needs;
		kb_file_where(file, prop->line);
		if (!needs || kb_opt_has("sasl-mechanism"))
			continue;
		if (prop->origin &&
		    kb_file_mechanisms(prop->value) == KBROKER_SASL_MECHANISM_OAUTHBEARER)
			return kb_fail(EINVAL, NULL, "OAUTHBEARER needs %s", needs);
		kb_warn_hint("add that setting; then run 'kbroker broker restart --config FILE'",
			     "OAUTHBEARER is skipped: it needs %s", needs);
	}
	return KB_OK;
}
