/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long groups keep the records of a topic, for "top", "topic describe" and failed writes. */
#ifndef KBROKER_TOOL_HOLDING_H
#define KBROKER_TOOL_HOLDING_H

#include "groups/groups.h"
#include "kernel/hold.h"

#define KB_HOLD_REMEDY \
	"let the group catch up, reset or delete it, set retention.ms, or enlarge the disk"

/**
 * struct kb_held_topic - a topic that waits for groups
 * @name: its name
 * @hold: its configs
 * @report: the broker's report on it
 * @oldest_ms: for each partition, the age of its oldest record; -1 if it has none, or no replica here
 * @bytes: for each partition, the size of its log here
 * @count: number of partitions
 */
struct kb_held_topic {
	const char *name;
	const struct kb_retention *hold;
	const struct kb_hold_report *report;
	int64_t *oldest_ms;
	int64_t *bytes;
	size_t count;
};

/**
 * struct kb_holding - the records of a topic that one group keeps
 * @kind: "group", "queue", "mirror" or "backup"
 * @name: the name of the group, mirror or backup; it points into the caller's text
 * @age_ms: age of the oldest record that it has not finished; -1 if there is none
 * @absent: the group has no position in any partition
 * @is_long: that record has outlived retention.ms by a day, or by retention.ms if that is shorter
 * @is_ending: it has outlived retention.ms, and has used three quarters of the time for which it is kept
 *	For a backup: it has used three quarters of that or of retention.bytes, or lost records
 * @text: a clause with @age_ms and the time for which the record is kept
 */
struct kb_holding {
	const char *kind;
	const char *name;
	int64_t age_ms;
	bool absent;
	bool is_long;
	bool is_ending;
	char text[192];
};

/** kb_holding_find() - fill @holding for the group @name, whose offsets are in @group; that is NULL if it is unknown */
void kb_holding_find(const struct kb_held_topic *topic, const char *name, const struct kb_group *group,
		     struct kb_holding *holding);
/** kb_holdings_report() - warn of problems with the hold of @topic, if any; @fields adds a line for each group */
void kb_holdings_report(struct kb_nl *nl, const char *topic, bool fields);
/** kb_hold_cause() - a clause on why @report's topic keeps old records, to be freed; or NULL */
char *kb_hold_cause(const struct kb_hold_report *report);
/** kb_hold_refusal() - a clause on the group for which @topic gives ENOSPC, to be freed; or NULL */
char *kb_hold_refusal(const char *topic);
/** kb_topic_has_queue() - does a share group have a position in @topic? */
bool kb_topic_has_queue(struct kb_nl *nl, const char *topic);

#endif /* KBROKER_TOOL_HOLDING_H */
