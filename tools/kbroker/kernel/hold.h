/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The retention of a topic, and the configs by which it waits for groups. */
#ifndef KBROKER_TOOL_HOLD_H
#define KBROKER_TOOL_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "kernel/nl.h"

#define KB_CONFIG_HOLD_GROUPS	"retention.hold.groups"
#define KB_CONFIG_DEAD_SOURCE	"dead.letter.source"
#define KB_CONFIG_HOLD_MAX	"retention.hold.max.ms"
/* A forwarding mirror commits its positions to the consumer group with this prefix and the mirror's name. */
#define KB_HOLD_MIRROR		"__mirror:"
/* A backup commits the ends of its history to the group with this prefix and its --hold. */
#define KB_HOLD_BACKUP		"__backup:"
/* The value of retention.ms that nobody has set, in kbroker and in Kafka */
#define KB_RETENTION_DEFAULT	"604800000"

/**
 * struct kb_retention - the limits of a topic; each number is -1 if it does not apply, or is not known
 * @ms: the age from which records are deleted
 * @held_ms: the same for records that one of @groups has not finished
 * @bytes: the size of a partition from which records are deleted
 * @compacted: its cleanup.policy has "compact", which @groups suspend
 * @by_position: nobody has set a retention time, so the position of every group holds its records
 * @bounded: the topic sets retention.hold.max.ms, which then limits @groups even with @by_position
 * @groups: the value of retention.hold.groups; NULL if it names no group
 */
struct kb_retention {
	int64_t ms;
	int64_t held_ms;
	int64_t bytes;
	bool compacted;
	bool by_position;
	bool bounded;
	char *groups;
};

/**
 * struct kb_hold_report - the holds of a topic, in the partitions that this broker leads
 * @state: why the topic keeps old records
 * @group: the group that causes @state, or NULL
 * @overtaken: the last group whose unread records retention has deleted, or NULL
 * @overtaken_age_ms: time since that deletion
 */
struct kb_hold_report {
	enum kbroker_hold_state state;
	char *group;
	char *overtaken;
	int64_t overtaken_age_ms;
};

/** kb_hold_report_take() - read the report in the topic @msg; free it afterwards */
struct kb_hold_report kb_hold_report_take(const struct kb_nl_msg *msg);
/** kb_hold_report_ask() - the same for the name @topic; the report is empty after an error */
struct kb_hold_report kb_hold_report_ask(struct kb_nl *nl, const char *topic);
void kb_hold_report_free(struct kb_hold_report *report);
/** kb_cluster_level() - the level of the broker's cluster; 0 if it is standalone or unknown */
uint32_t kb_cluster_level(struct kb_nl *nl);
/** kb_retention_counts_arrival() - does every node keep records that have old timestamps? */
bool kb_retention_counts_arrival(struct kb_nl *nl);
/** kb_retention_is_unset() - has neither @topic nor its broker set a time? @topic may be NULL */
bool kb_retention_is_unset(struct kb_nl *nl, const char *topic);
/** kb_positions_hold() - does the position of every group hold its records? @topic may be NULL */
bool kb_positions_hold(struct kb_nl *nl, const char *topic);

/** kb_config_is_own() - is @name a config that Kafka lacks, and topics list only while set? */
bool kb_config_is_own(const char *name);
/** kb_config_same() - are two values equal, apart from the order of a cleanup.policy? */
bool kb_config_same(const char *a, const char *b);
/** kb_hold_names() - does @groups, the value of retention.hold.groups or NULL, name @group? */
bool kb_hold_names(const char *groups, const char *group);
/** kb_hold_check_join() - refuse to join a backup's or mirror's group; KB_OK or KB_REFUSED */
int kb_hold_check_join(const char *group);
/**
 * kb_hold_retention_ms() - the age at which a named group's unfinished records are deleted, or -1 for never
 * @max_ms: the value of retention.hold.max.ms, or NULL for its default
 */
int64_t kb_hold_retention_ms(int64_t retention_ms, const char *max_ms);
/** kb_retention_load() - read the limits of @topic; the caller frees @retention->groups */
void kb_retention_load(struct kb_nl *nl, const char *topic, struct kb_retention *retention);
/** kb_retention_ms() - the age at which the unfinished jobs of @group are deleted, or -1 for never */
int64_t kb_retention_ms(const struct kb_retention *retention, const char *group);
/** kb_retention_remedy() - the text after "--config" that keeps the jobs of @group beyond the age @ms; to be freed */
char *kb_retention_remedy(const struct kb_retention *retention, const char *group, int64_t ms);
/** kb_retention_shortcut() - the words that offer --hold if it does the same as @remedy, or "" */
const char *kb_retention_shortcut(const char *remedy);
/** kb_retention_warn_futile() - warn if a hold keeps no record longer than retention.ms does */
void kb_retention_warn_futile(const struct kb_retention *retention, const char *topic);
/** kb_retention_warn_wait() - warn if @topic deletes a job of @group within the @ms for which @option lets it wait */
void kb_retention_warn_wait(struct kb_nl *nl, const char *topic, const char *group, const char *option, int64_t ms);

#endif /* KBROKER_TOOL_HOLD_H */
