/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which records of a partition are saved, and which may be deleted. Nothing here does I/O. */
#ifndef KBROKER_TOOL_TIER_RULES_H
#define KBROKER_TOOL_TIER_RULES_H

#include <linux/kbroker_tier.h>

#include "tier/index.h"

/**
 * struct kb_tier_rules - the effect of a topic's configs; -1 is no limit
 * @retention_ms: retention.ms, if the cleanup policy deletes
 * @retention_bytes: retention.bytes, if the cleanup policy deletes
 * @hold_ms: retention.hold.max.ms
 * @upload_bytes: this many unsaved bytes are uploaded at once
 * @upload_ms: fewer are uploaded after this time
 * @copies: remote.log.copy.disable is not set
 * @is_mirror: the topic has mirror.source, as it has during a restore
 * @conflict: another topic has the same tier id
 */
struct kb_tier_rules {
	int64_t retention_ms;
	int64_t retention_bytes;
	int64_t hold_ms;
	int64_t upload_bytes;
	int64_t upload_ms;
	bool copies;
	bool is_mirror;
	bool conflict;
};

/**
 * struct kb_tier_log - a partition as its broker has shown it
 * @asked_ns: the kb_mono_ns() before the request
 * @epoch: its leader epoch; -1 unless it is tiered and this broker leads it
 * @start: the log start
 * @local_start: the first offset on the disk
 * @remote_end: the remote end that the broker knows
 * @stable_end: the last stable offset
 * @end: the offset of the next record
 * @bytes: its size on the disk
 * @lag_bytes: the estimated size of the records above the remote end
 * @start_unknown: the broker has lost the log start
 * @has_report: the broker knows the result of a comparison, or of a failed one
 */
struct kb_tier_log {
	int64_t asked_ns;
	int32_t epoch;
	int64_t start;
	int64_t local_start;
	int64_t remote_end;
	int64_t stable_end;
	int64_t end;
	uint64_t bytes;
	uint64_t lag_bytes;
	bool start_unknown;
	bool has_report;
};

/** kb_tier_rules_of() - the rules for the effective configs of a topic */
struct kb_tier_rules kb_tier_rules_of(const struct kb_config_list *configs);

/* Returns 1 if the log has the object's last batch and the object is whole, 0, or an errno. */
typedef int (*kb_tier_check)(void *arg, const struct kb_tier_object *object);

/**
 * kb_tier_saved_end() - find the offset up to which the store has the local part of @log
 * @check: called for the last object of each writer, and after a 0 for the objects before it
 * @end: result; at least the local start
 *
 * Return: 0, or the negative result of @check.
 */
int kb_tier_saved_end(const struct kb_tier_index *index, const struct kb_tier_log *log,
		      kb_tier_check check, void *arg, int64_t *end);

/**
 * kb_tier_expire() - set the start, and the expired and overdue records, of a report
 *
 * Only records below the local start count, since the broker applies retention to the others.
 */
void kb_tier_expire(const struct kb_tier_index *index, const struct kb_tier_log *log,
		    const struct kb_tier_rules *rules, int64_t now_ms,
		    struct kbroker_tier_report *report);

/** kb_tier_has_below() - is there an object that ends at or below @offset? */
bool kb_tier_has_below(const struct kb_tier_index *index, int64_t offset);

#endif /* KBROKER_TOOL_TIER_RULES_H */
