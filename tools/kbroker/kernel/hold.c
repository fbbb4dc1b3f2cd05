// SPDX-License-Identifier: GPL-2.0-or-later
/* The retention of a topic, and the configs by which it waits for groups; see hold.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "codec/hold.h"
#include "kbroker.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

static bool has_both_policies(const char *value)
{
	return !strcmp(value, "compact,delete") || !strcmp(value, "delete,compact");
}

bool kb_config_same(const char *a, const char *b)
{
	return !strcmp(a, b) || (has_both_policies(a) && has_both_policies(b));
}

bool kb_config_is_own(const char *name)
{
	return !strcmp(name, KB_CONFIG_HOLD_GROUPS) || !strcmp(name, KB_CONFIG_HOLD_MAX) ||
	       !strcmp(name, KB_CONFIG_DEAD_SOURCE);
}

bool kb_hold_names(const char *groups, const char *group)
{
	while (groups && *groups) {
		size_t len = strcspn(groups, ",");

		if (len == strlen(group) && !memcmp(groups, group, len))
			return true;
		groups += len + (groups[len] == ',');
	}
	return false;
}

int kb_hold_check_join(const char *group)
{
	const struct kbr_str name = { .at = group, .len = (int32_t)strlen(group) };

	if (!kbr_group_is_hold(&name))
		return KB_OK;
	return kb_fail(EACCES, "choose another name",
		       "cannot join group %s: it is reserved for a backup or a mirror", group);
}

int64_t kb_hold_retention_ms(int64_t retention_ms, const char *max_ms)
{
	int64_t hold_ms = max_ms ? strtoll(max_ms, NULL, 10) : KBR_HOLD_MS_DEFAULT;

	if (retention_ms < 0 || hold_ms < 0)
		return -1;
	return hold_ms > retention_ms ? hold_ms : retention_ms;
}

void kb_retention_load(struct kb_nl *nl, const char *topic, struct kb_retention *retention)
{
	char *policy = kb_config_value(nl, topic, "cleanup.policy"), *max_ms;

	*retention = (struct kb_retention){ -1, -1, -1, .compacted = policy && strstr(policy, "compact") };
	if (policy && strstr(policy, "delete")) {
		retention->ms = kb_config_integer(nl, topic, "retention.ms", -1);
		retention->bytes = kb_config_integer(nl, topic, "retention.bytes", -1);
		max_ms = kb_config_value(nl, topic, KB_CONFIG_HOLD_MAX);
		retention->held_ms = kb_hold_retention_ms(retention->ms, max_ms);
		free(max_ms);
	}
	free(policy);
	retention->groups = kb_config_value(nl, topic, KB_CONFIG_HOLD_GROUPS);
	if (retention->groups && !*retention->groups) {
		free(retention->groups);
		retention->groups = NULL;
	}
}

int64_t kb_retention_ms(const struct kb_retention *retention, const char *group)
{
	return kb_hold_names(retention->groups, group) ? retention->held_ms : retention->ms;
}

char *kb_retention_remedy(const struct kb_retention *retention, const char *group, int64_t ms)
{
	bool too_short = retention->held_ms >= 0 && retention->held_ms <= ms;

	if (kb_hold_names(retention->groups, group))
		return kb_strdup(KB_CONFIG_HOLD_MAX "=TIME");
	if (retention->compacted || strchr(group, ',') ||
	    (retention->held_ms >= 0 && retention->held_ms <= retention->ms))
		return kb_strdup("retention.ms=TIME");
	return kb_asprintf(KB_CONFIG_HOLD_GROUPS "=%s%s%s%s", retention->groups ?: "", retention->groups ? "," : "",
			   group, too_short ? " --config " KB_CONFIG_HOLD_MAX "=TIME" : "");
}

const char *kb_retention_shortcut(const char *remedy)
{
	if (!strstr(remedy, KB_CONFIG_HOLD_GROUPS "=") || strstr(remedy, KB_CONFIG_HOLD_MAX "="))
		return "";
	return ", as 'kbroker work --hold' does";
}

void kb_retention_warn_futile(const struct kb_retention *retention, const char *topic)
{
	if (retention->ms >= 0 && retention->held_ms == retention->ms)
		kb_warn_hint("raise retention.hold.max.ms",
			     "retention.hold.groups has no effect on topic %s: retention.hold.max.ms is not above retention.ms",
			     topic);
}

void kb_retention_warn_wait(struct kb_nl *nl, const char *topic, const char *group, const char *option, int64_t ms)
{
	struct kb_retention retention;
	char wait[24], limit[24], *config;
	int64_t life;

	kb_retention_load(nl, topic, &retention);
	life = kb_retention_ms(&retention, group);
	if (life >= 0 && ms >= life) {
		config = kb_retention_remedy(&retention, group, ms);
		kb_warn("%s lets a job wait for %s, but retention deletes jobs after %s; keep the jobs with 'kbroker topic alter %s --config %s'%s",
			option, kb_human_span(ms, wait), kb_human_span(life, limit), topic, config,
			kb_retention_shortcut(config));
		free(config);
	}
	free(retention.groups);
}
