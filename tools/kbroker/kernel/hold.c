// SPDX-License-Identifier: GPL-2.0-or-later
/* The retention of a topic, and the configs by which it waits for groups; see hold.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "codec/hold.h"
#include "kbroker.h"
#include "kernel/configs.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

/* From this level on, the leaders of a cluster can ask for the positions of all groups. */
#define POSITIONS_LEVEL	11
/* From this level, every node counts the age of records from their arrival. */
#define ARRIVAL_LEVEL	11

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

struct kb_hold_report kb_hold_report_take(const struct kb_nl_msg *msg)
{
	const struct nlattr *overtaken = msg->attrs[KBROKER_A_TOPIC_OVERTAKEN_GROUP];
	const struct nlattr *group = msg->attrs[KBROKER_A_TOPIC_HOLD_GROUP];

	return (struct kb_hold_report){
		.state = kb_attr_u8(msg->attrs[KBROKER_A_TOPIC_HOLD_STATE]),
		.group = group ? kb_strdup(kb_attr_text(group)) : nullptr,
		.overtaken = overtaken ? kb_strdup(kb_attr_text(overtaken)) : nullptr,
		.overtaken_age_ms = kb_attr_s64(msg->attrs[KBROKER_A_TOPIC_OVERTAKEN_AGE_MS]),
	};
}

static void take_report(const struct kb_nl_msg *msg, void *report)
{
	*(struct kb_hold_report *)report = kb_hold_report_take(msg);
}

struct kb_hold_report kb_hold_report_ask(struct kb_nl *nl, const char *topic)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_TOPIC_GET, 0);
	struct kb_hold_report report = {};

	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic);
	kb_nl_call(nl, msg, take_report, &report);
	return report;
}

void kb_hold_report_free(struct kb_hold_report *report)
{
	free(report->group);
	free(report->overtaken);
}

static void take_level(const struct kb_nl_msg *msg, void *level)
{
	*(uint32_t *)level = kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_AGREED_LEVEL]);
}

uint32_t kb_cluster_level(struct kb_nl *nl)
{
	uint32_t level = 0;

	kb_nl_call(nl, kb_request(nl, KBROKER_CMD_CLUSTER_GET, 0), take_level, &level);
	return level;
}

static void take_ages(const struct kb_nl_msg *msg, void *from_arrival)
{
	const struct nlattr *level = msg->attrs[KBROKER_A_CLUSTER_AGREED_LEVEL] ?:
				     msg->attrs[KBROKER_A_CLUSTER_LEVEL];

	*(bool *)from_arrival = kb_attr_u32(level) >= ARRIVAL_LEVEL;
}

bool kb_retention_counts_arrival(struct kb_nl *nl)
{
	bool from_arrival = false;

	kb_nl_call(nl, kb_request(nl, KBROKER_CMD_CLUSTER_GET, 0), take_ages, &from_arrival);
	return from_arrival;
}

bool kb_retention_is_unset(struct kb_nl *nl, const char *topic)
{
	return kb_config_is_unset(nl, topic, topic ? "retention.ms" : "log.retention.ms");
}

bool kb_positions_hold(struct kb_nl *nl, const char *topic)
{
	uint32_t level;

	if (!kb_retention_is_unset(nl, topic))
		return false;
	level = kb_cluster_level(nl);
	return !level || level >= POSITIONS_LEVEL;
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
		retention->by_position = kb_positions_hold(nl, topic);
		retention->bounded = max_ms;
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
	bool listed = kb_hold_names(retention->groups, group);

	if (retention->by_position && !(listed && retention->bounded))
		return -1;
	return listed ? retention->held_ms : retention->ms;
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
	if (!retention->by_position && retention->ms >= 0 && retention->held_ms == retention->ms)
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
