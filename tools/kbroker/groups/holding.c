// SPDX-License-Identifier: GPL-2.0-or-later
/* How long groups keep the records of a topic; see holding.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "groups/holding.h"
#include "kernel/remote.h"

#define DAY_MS	(24 * 3600 * INT64_C(1000))
#define UNFINISHED "group %s has not finished the topic's old records"

static bool is_placed(const struct kb_held_topic *topic, const struct kb_group_offset *at)
{
	return !strcmp(at->topic, topic->name) && at->committed >= 0 &&
	       (size_t)at->partition < topic->count;
}

/* Returns whether the oldest unfinished record is in a partition without a position, which is kept as a whole. */
static bool find_age(const struct kb_held_topic *topic, const struct kb_group *group, struct kb_holding *holding)
{
	bool *placed = kb_alloc(topic->count + 1), unplaced = false;
	size_t i;

	for (i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (!is_placed(topic, at))
			continue;
		placed[at->partition] = true;
		holding->absent = false;
		if (at->lag > 0)
			holding->age_ms = MAX(holding->age_ms, at->lag_ms);
	}
	for (i = 0; i < topic->count; i++) {
		if (placed[i] || topic->oldest_ms[i] <= holding->age_ms)
			continue;
		holding->age_ms = topic->oldest_ms[i];
		unplaced = true;
	}
	free(placed);
	return unplaced;
}

/* A place has the only copy of old records, so each limit that overrides its hold is announced. */
static void judge_backup(const struct kb_held_topic *topic, const struct kb_group *group,
			 struct kb_holding *holding)
{
	int64_t max_ms = topic->hold->held_ms, max_bytes = topic->hold->bytes, unsaved = 0;
	bool *placed = kb_alloc(topic->count + 1);
	const struct kb_group_offset *lost = NULL;
	char now[24], limit[24];
	size_t i;

	for (i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (!is_placed(topic, at))
			continue;
		placed[at->partition] = true;
		unsaved = MAX(unsaved, at->lag_bytes);
		lost = at->committed < at->start ? at : lost;
	}
	for (i = 0; i < topic->count; i++)
		unsaved = MAX(unsaved, placed[i] ? 0 : topic->bytes[i]);
	free(placed);
	if (lost)
		snprintf(holding->text, sizeof(holding->text), "offsets %" PRId64 " to %" PRId64
			 " of partition %" PRId32 " were deleted before it had saved them",
			 lost->committed, lost->start - 1, lost->partition);
	else if (max_bytes >= 0 && unsaved && unsaved >= max_bytes - max_bytes / 4)
		snprintf(holding->text, sizeof(holding->text),
			 "%s of a partition are not saved, and retention.bytes keeps only %s",
			 kb_human_bytes(unsaved, now), kb_human_bytes(max_bytes, limit));
	else if (max_ms >= 0 && holding->age_ms >= max_ms - max_ms / 4)
		snprintf(holding->text, sizeof(holding->text),
			 "an unsaved record is %s old, and %s keeps it up to %s after its write",
			 kb_human_span(holding->age_ms, now), KB_CONFIG_HOLD_MAX,
			 kb_human_span(max_ms, limit));
	else
		return;
	holding->is_ending = true;
}

/* Only the leader knows a stopped transform from an idle group. */
static bool is_unlimited(const struct kb_held_topic *topic, const char *name,
			 const struct kb_group *group)
{
	const struct kb_hold_report *report = topic->report;

	if (!group || !topic->hold->by_position || topic->hold->bounded)
		return false;
	if (report->group && !strcmp(report->group, name))
		return report->state != KBROKER_HOLD_STATE_LIMITED;
	return group->share || group->members_count ||
	       !strncmp(name, KB_HOLD_MIRROR, strlen(KB_HOLD_MIRROR));
}

void kb_holding_find(const struct kb_held_topic *topic, const char *name, const struct kb_group *group,
		     struct kb_holding *holding)
{
	int64_t retention_ms = topic->hold->ms, max_ms = topic->hold->held_ms;
	char span[24], end[72] = "";
	bool unplaced;

	*holding = (struct kb_holding){
		.kind = group && group->share ? "queue" : "group", .name = name, .age_ms = -1, .absent = true,
	};
	if (!strncmp(name, KB_HOLD_MIRROR, strlen(KB_HOLD_MIRROR))) {
		holding->kind = "mirror";
		holding->name += strlen(KB_HOLD_MIRROR);
	}
	unplaced = find_age(topic, group, holding);
	if (!unplaced && is_unlimited(topic, name, group))
		max_ms = -1;
	if (retention_ms >= 0 && holding->age_ms > retention_ms) {
		holding->is_long = holding->age_ms - retention_ms > MIN(retention_ms, DAY_MS);
		holding->is_ending = max_ms >= 0 && holding->age_ms >= max_ms - max_ms / 4;
	}
	if (max_ms >= 0 && holding->age_ms > max_ms)
		snprintf(end, sizeof(end), " and is kept for up to %s after its write",
			 kb_human_span(max_ms, span));
	else if (max_ms >= 0)
		snprintf(end, sizeof(end), " and is kept at least until it is %s old",
			 kb_human_span(max_ms, span));
	if (holding->age_ms < 0)
		snprintf(holding->text, sizeof(holding->text), "%s",
			 holding->absent ? "it has no position yet" : "it has no unfinished records");
	else
		snprintf(holding->text, sizeof(holding->text), "%s record is %s old%s",
			 !unplaced ? "its oldest unfinished" : holding->absent ? "it has no position, and the oldest" :
			 "it has no position in a partition whose oldest", kb_human_span(holding->age_ms, span), end);
	if (!strncmp(name, KB_HOLD_BACKUP, strlen(KB_HOLD_BACKUP))) {
		holding->kind = "backup";
		holding->name += strlen(KB_HOLD_BACKUP);
		judge_backup(topic, group, holding);
	}
}

/* The kernel lists the partitions of a topic in order. */
static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *oldest = msg->attrs[KBROKER_A_PARTITION_OLDEST_MS];
	struct kb_held_topic *topic = arg;

	topic->bytes = kb_realloc(topic->bytes, (topic->count + 1) * sizeof(*topic->bytes));
	topic->bytes[topic->count] = (int64_t)kb_partition_total(msg);
	topic->oldest_ms = kb_realloc(topic->oldest_ms, (topic->count + 1) * sizeof(*topic->oldest_ms));
	topic->oldest_ms[topic->count++] = oldest ? MAX(kb_now_ms() - kb_attr_s64(oldest), 0) : -1;
}

static void report_group(struct kb_nl *nl, const struct kb_held_topic *topic, char *name, bool fields)
{
	struct kb_holding holding;
	struct kb_groups groups;
	int err = kb_groups_load(nl, name, true, &groups);

	kb_holding_find(topic, name, kb_group_find(&groups, name), &holding);
	kb_groups_free(&groups);
	kb_disarm(name);
	if (err && err != -ENOENT) {
		kb_remark("the position of %s %s cannot be read now, and retention waits for it: %s", holding.kind,
			  holding.name, strerror(-err));
		return;
	}
	if (fields)
		kb_field("held for", "%s %s: %s", holding.kind, holding.name, holding.text);
	if (holding.is_long || holding.is_ending)
		kb_warn_hint("start it, remove it from retention.hold.groups, or raise retention.hold.max.ms",
			     "%s %s holds topic %s: %s", holding.kind, holding.name, topic->name,
			     holding.text);
	else if (holding.absent && !fields)
		kb_remark("%s '%s' has no position in topic %s yet, so retention keeps all records for it",
			  holding.kind, holding.name, topic->name);
}

static void report_listed(struct kb_nl *nl, const char *topic, const struct kb_hold_report *report,
			  bool fields)
{
	struct kb_retention hold;
	struct kb_held_topic held = { .name = topic, .hold = &hold, .report = report };
	struct nl_msg *msg;
	char *rest;

	kb_retention_load(nl, topic, &hold);
	if (!hold.groups)
		return;
	if (hold.compacted)
		kb_warn_hint("set cleanup.policy=delete for the topic, or delete retention.hold.groups",
			     "topic %s is not compacted while it has retention.hold.groups", topic);
	kb_retention_warn_futile(&hold, topic);
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	if (!kb_nl_call(nl, msg, take_partition, &held))
		for (rest = hold.groups; rest;)
			report_group(nl, &held, strsep(&rest, ","), fields);
	free(held.oldest_ms);
	free(held.bytes);
	free(hold.groups);
}

char *kb_hold_cause(const struct kb_hold_report *report)
{
	char *group = kb_disarm(kb_strdup(report->group ?: "?")), *text = nullptr;

	if (report->state == KBROKER_HOLD_STATE_REFUSING)
		text = kb_asprintf("a disk is low, and " UNFINISHED, group);
	else if (report->state == KBROKER_HOLD_STATE_UNKNOWN)
		text = kb_strdup("a coordinator does not answer, so any group might need them");
	else if (report->state == KBROKER_HOLD_STATE_LIMITED)
		text = kb_asprintf("group %s has not finished them, and loses them after %s",
				   group, KB_CONFIG_HOLD_MAX " or on a low disk");
	else if (report->state)
		text = kb_asprintf("group %s has not finished them", group);
	free(group);
	return text;
}

void kb_holdings_report(struct kb_nl *nl, const char *topic, bool fields)
{
	struct kb_hold_report report = kb_hold_report_ask(nl, topic);
	char *cause = kb_hold_cause(&report), span[24];

	if (report.state == KBROKER_HOLD_STATE_REFUSING && fields)
		kb_field("refuses writes", "%s", cause);
	else if (cause && fields)
		kb_field("old records", "kept, because %s", cause);
	if (report.overtaken && fields)
		kb_field("overtaken", "group %s lost unread records %s ago",
			 kb_disarm(report.overtaken), kb_human_span(report.overtaken_age_ms, span));
	report_listed(nl, topic, &report, fields);
	kb_hold_report_free(&report);
	free(cause);
}

/* Only the leader reports a refusal. Other nodes can name the group with the oldest record. */
static char *guess_refusal(struct kb_nl *nl, const char *topic)
{
	int64_t oldest_ms = atoll(KB_RETENTION_DEFAULT);
	char *name = nullptr, *text = nullptr;
	struct kb_groups groups;

	if (!kb_cluster_level(nl) || !kb_positions_hold(nl, topic))
		return nullptr;
	kb_groups_load(nl, nullptr, true, &groups);
	for (size_t i = 0; i < groups.count; i++) {
		for (size_t n = 0; n < groups.list[i].count; n++) {
			const struct kb_group_offset *at = &groups.list[i].offsets[n];

			if (strcmp(at->topic, topic) || at->lag <= 0 || at->lag_ms <= oldest_ms)
				continue;
			oldest_ms = at->lag_ms;
			name = groups.list[i].name;
		}
	}
	if (name)
		text = kb_asprintf("a disk is low or full, and " UNFINISHED, kb_disarm(name));
	kb_groups_free(&groups);
	return text;
}

char *kb_hold_refusal(const char *topic)
{
	struct kb_hold_report report;
	struct kb_nl nl;
	char *text;

	if (kb_nl_connect(&nl))
		return nullptr;
	report = kb_hold_report_ask(&nl, topic);
	text = report.state == KBROKER_HOLD_STATE_REFUSING ? kb_hold_cause(&report) :
							     guess_refusal(&nl, topic);
	kb_hold_report_free(&report);
	kb_nl_close(&nl);
	return text;
}

bool kb_topic_has_queue(struct kb_nl *nl, const char *topic)
{
	struct kb_groups groups;
	bool found = false;

	kb_groups_load(nl, nullptr, true, &groups);
	for (size_t i = 0; i < groups.count; i++)
		for (size_t n = 0; groups.list[i].share && n < groups.list[i].count; n++)
			found |= !strcmp(groups.list[i].offsets[n].topic, topic);
	kb_groups_free(&groups);
	return found;
}
