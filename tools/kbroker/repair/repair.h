/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "kbroker repair" first makes a plan from the findings of log/check.h and log/inventory.h, without
 * writing anything. It then carries that out in an order in which the evidence of each damage goes
 * last. So it keeps no state: after an interruption the next run finds what is left.
 */
#ifndef KBROKER_TOOL_REPAIR_REPAIR_H
#define KBROKER_TOOL_REPAIR_REPAIR_H

#include <string.h>

#include "codec/txn_marker.h"
#include "log/check.h"
#include "log/inventory.h"
#include "repair/disk.h"

#define KB_GROUPS_TOPIC		"__consumer_offsets"
#define KB_TXN_TOPIC		"__transaction_state"
#define KB_SEGMENT_NAME_SIZE	32

/** struct kb_ending - a transaction marker that takes one of the lost offsets */
struct kb_ending {
	int64_t offset;
	struct kbr_txn_marker marker;
};

/** struct kb_undecided - the offsets of a transaction whose outcome is lost */
struct kb_undecided {
	int64_t producer;
	int64_t first;
	int64_t last;
};

/**
 * struct kb_log_plan - the plan for one log
 * @log: the log
 * @found: its check
 * @edits: its flaws are removed; otherwise it only gets what a start replays
 * @left: it stays as it is
 * @endings: the markers in its gaps, by their offsets
 * @endings_count: number of @endings
 * @undecided: the transactions that may have committed, and may not be served
 * @undecided_count: number of @undecided
 * @appendix: batches that are appended
 * @appendix_len: their bytes
 * @appended: their number
 */
struct kb_log_plan {
	const struct kb_log *log;
	struct kb_checked found;
	bool edits;
	bool left;
	struct kb_ending *endings;
	size_t endings_count;
	struct kb_undecided *undecided;
	size_t undecided_count;
	char *appendix;
	size_t appendix_len;
	int64_t appended;
};

/** struct kb_repair_step - a line of the plan; @left: it says why something is not done */
struct kb_repair_step {
	bool left;
	char *subject;
	char *text;
};

/**
 * struct kb_repair - a repair
 * @inv: the directory
 * @disk: changes it
 * @daemon: the directory of the node's daemon, or NULL
 * @plans: the logs that need something
 * @count: number of @plans
 * @steps: the plan, for the user
 * @steps_count: number of @steps
 * @left: number of those that are not done
 * @meta: the new meta.properties
 * @ends_journal: there is a journal, and no log needs it afterwards
 * @loses: offsets are given up
 * @moves_starts: the local start of a tiered log is raised in @inv
 */
struct kb_repair {
	struct kb_brokerdir inv;
	struct kb_disk disk;
	char *daemon;
	struct kb_log_plan *plans;
	size_t count;
	struct kb_repair_step *steps;
	size_t steps_count;
	size_t left;
	struct kb_meta meta;
	bool ends_journal;
	bool loses;
	bool moves_starts;
};

static inline const char *kb_log_name(const struct kb_log *log)
{
	return strrchr(log->path, '/') + 1;
}

static inline bool kb_log_is_metadata(const struct kb_log *log)
{
	return !strcmp(kb_log_name(log), KB_METADATA_LOG);
}

static inline const char *kb_segment_name(int64_t base, char name[KB_SEGMENT_NAME_SIZE])
{
	snprintf(name, KB_SEGMENT_NAME_SIZE, "%020lld.log", (long long)base);
	return name;
}

/* steps.c */
void kb_repair_will(struct kb_repair *r, const char *subject, const char *fmt, ...) kb_printf(3, 4);
void kb_repair_wont(struct kb_repair *r, const char *subject, const char *fmt, ...) kb_printf(3, 4);
void kb_repair_print(const struct kb_repair *r);
void kb_repair_print_json(const struct kb_repair *r, bool done);

/* accept.c: the values of --accept-loss. Functions that return an int return enum kb_exit. */
int kb_accept_check(const struct kb_repair *r);
bool kb_accepts_log(const struct kb_log *log);
bool kb_accepts_file(enum kb_rights_file which);

/* plan.c, with ends.c, remote.c, endings.c, topics.c and txn_ids.c */
int kb_plan_logs(struct kb_repair *r);
int kb_plan_ends(struct kb_repair *r);
int kb_plan_remote(struct kb_repair *r);
int kb_plan_endings(struct kb_repair *r, struct kb_log_plan *plan);
void kb_plan_topics(struct kb_repair *r, struct kb_log_plan *plan);
int kb_plan_txn_ids(struct kb_repair *r);
void kb_plan_append_batch(struct kb_log_plan *plan, void *batch, size_t len);
void kb_plan_append(struct kb_log_plan *plan, struct kbr_record rec);
void kb_log_plan_release(struct kb_log_plan *plan);

/* rewrite.c, with aside.c and replay.c */
uint64_t kb_rewrite_space(const struct kb_repair *r);
void kb_rewrite_log(struct kb_repair *r, const struct kb_log_plan *plan);
void kb_aside_batches(struct kb_repair *r, const struct kb_scan *scan);
void kb_aside_junk(struct kb_disk *disk, const struct kb_scan *scan);
void kb_aside_segment(struct kb_disk *disk, const struct kb_scan *scan, int64_t base);
void kb_replay_log(struct kb_disk *disk, const struct kb_scan *scan);
void kb_replay_unmark(struct kb_disk *disk, const struct kb_scan *scan);

/* files.c: the broker's other files, before and after the logs */
int kb_plan_files(struct kb_repair *r);
void kb_files_begin(struct kb_repair *r);
void kb_files_finish(struct kb_repair *r);

#endif /* KBROKER_TOOL_REPAIR_REPAIR_H */
