// SPDX-License-Identifier: GPL-2.0-or-later
/* Checks each log, and decides what a repair does with it. */
#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "cluster/health.h"
#include "log/array.h"
#include "repair/repair.h"

/* No log loses more offsets at once; such a number comes from a damaged name or checkpoint. */
#define GAP_MAX		(1LL << 40)

/* A finding that names no partition may concern any. */
static bool may_lack_leader(const struct kb_finding *found, const struct kb_log *log)
{
	char *name = kb_asprintf("%s/%d", log->topic, log->partition);
	bool meant = !*found->partition || !strcmp(found->partition, name);

	free(name);
	return found->kind < KBD_FOUND_LOST_LOG ||
	       (meant && (found->kind == KBD_FOUND_LOST_LOG || found->kind == KBD_FOUND_ORPHANS ||
			  found->kind == KBD_FOUND_LEADERLESS));
}

/* This broker is stopped, so another one has all committed records of a partition with a leader. */
static bool has_leader(struct kb_repair *r, const struct kb_log *log)
{
	struct kb_health health = { 0 };
	struct kb_finding found;
	size_t pos = 0;
	bool has;

	if (r->daemon)
		kb_health_glance(r->daemon, &health);
	has = health.known;
	if (!has)
		kb_repair_will(r, kb_log_name(log), "%s, since the controller does not answer",
			       "assume that no other replica has the records");
	while (has && kb_health_next_finding(&health, &pos, &found))
		has = !may_lack_leader(&found, log);
	kb_health_free(&health);
	return has;
}

/* The path of a directory such as "orders-0.bak" with the id of @log, to be freed; or NULL */
static char *find_renamed(const struct kb_log *log)
{
	const char *name = kb_log_name(log), *rest;
	DIR *dir = opendir(log->top);
	struct dirent *ent;
	char *path = NULL;
	uint8_t id[16];

	while (dir && !path && (ent = readdir(dir))) {
		if (strncmp(ent->d_name, name, strlen(name)))
			continue;
		rest = ent->d_name + strlen(name);
		if (strspn(rest, "0123456789") || strstr(rest, "-stray") || strstr(rest, "-delete"))
			continue;
		path = kb_asprintf("%s/%s", log->top, ent->d_name);
		if (!kb_topic_id_read(path, id) || memcmp(id, log->id, sizeof(id))) {
			free(path);
			path = NULL;
		}
	}
	if (dir)
		closedir(dir);
	return path;
}

/* Return: whether somebody has moved the directory of @log. If so, the plan says so. */
static bool was_moved(struct kb_repair *r, const struct kb_log *log)
{
	char *path = log->absent && !kb_accepts_log(log) ? find_renamed(log) : NULL;
	bool moved = log->linked || path;

	if (log->linked)
		kb_repair_wont(r, kb_log_name(log), "replace the link with the directory itself");
	else if (path)
		kb_repair_wont(r, kb_log_name(log), "%s has this log; %s --accept-loss %s/%d", path,
			       "rename it back, or add", log->topic, log->partition);
	free(path);
	return moved;
}

/* Return: whether the log's flaws may be removed. If not, the plan says why. */
static bool may_edit(struct kb_repair *r, const struct kb_scan *scan)
{
	const struct kb_log *log = scan->log;
	bool shared = log->replica && kb_scan_has_loss(scan), absurd = false;
	const char *name = kb_log_name(log);
	size_t i;

	for (i = 0; i < scan->count; i++)
		absurd |= scan->flaws[i].end - scan->flaws[i].first > GAP_MAX;
	if (scan->dir.swapping)
		kb_repair_wont(r, name, "start and stop the broker first, to end a compaction");
	else if (scan->tangled >= 0)
		kb_repair_wont(r, name,
			       "segment %" PRId64 " is from a different copy of the log; %s",
			       scan->tangled,
			       "copy the log again into an empty directory, or restore a backup");
	else if (absurd)
		kb_repair_wont(r, name, "too many offsets are missing; restore a backup");
	else if (shared && !kb_accepts_log(log) && log->kind == KB_LOG_DELETED)
		kb_repair_wont(r, name, "its topic is deleted, so it expires; %s",
			       "after 'kbroker topic undelete' it is a log like any other");
	else if (shared && !kb_accepts_log(log))
		kb_repair_wont(r, name, "%s; if none has, see %s for --accept-loss %s/%d",
			       "at startup, the broker copies it from a replica that has the records",
			       "LOST LOGS in kbroker-cluster(8)", log->topic, log->partition);
	else if (shared && log->kind == KB_LOG_LIVE && has_leader(r, log))
		kb_repair_wont(r, name,
			       "the partition has a leader, from which the broker copies it at startup");
	else
		return true;
	return false;
}

static bool has_flaws(const struct kb_scan *scan)
{
	return (scan->count && !scan->flaws[0].unsynced) || scan->open_end || scan->log->absent;
}

static bool needs_rebuild(const struct kb_checked *found)
{
	return found->bad_indexes_count || found->bad_snapshot < INT64_MAX || found->bad_epochs;
}

/* Nothing reads the other logs by their offsets, so they only get what the journal has. */
static bool is_served(const struct kb_log *log)
{
	return log->assigned || log->kind == KB_LOG_DELETED;
}

static int examine(struct kb_repair *r, const struct kb_log *log)
{
	struct kb_log_plan plan = { .log = log };
	struct kb_checked *found = &plan.found;
	struct kb_scan *scan = &found->scan;
	int ret;

	*found = (struct kb_checked){ .scan.log = log, .bad_snapshot = INT64_MAX };
	ret = is_served(log) ? kb_check_log(log, found) : kb_scan_open(scan);
	plan.edits = has_flaws(scan) ||
		     (kb_log_is_metadata(log) && (r->inv.metadata.lossy || r->inv.revised_count));
	if (ret == KB_OK && (was_moved(r, log) || (plan.edits && !may_edit(r, scan))))
		plan.left = true;
	if (plan.edits || found->problems.errors || found->bad_id || scan->dir.markers.files ||
	    scan->doubtful.count || (log->assigned && log->kind == KB_LOG_STRAY))
		*kb_push(r->plans, r->count) = plan;
	else
		kb_log_plan_release(&plan);
	return ret;
}

static void describe_flaws(struct kb_repair *r, const struct kb_log_plan *plan)
{
	const struct kb_scan *scan = &plan->found.scan;
	const char *name = kb_log_name(plan->log);
	uint64_t junk = 0, headers = 0, spares = 0;
	char size[16];
	size_t i;

	if (plan->log->foreign)
		kb_repair_will(r, name, "set aside the log of the other topic");
	if (plan->found.records)
		kb_repair_will(r, name, "keep %" PRIu64 " records at their offsets",
			       plan->found.records);
	for (i = 0; i < scan->count; i++) {
		const struct kb_flaw *flaw = &scan->flaws[i];

		junk += flaw->kind == KB_FLAW_JUNK ? flaw->len : 0;
		headers += flaw->kind == KB_FLAW_HEADER;
		spares += flaw->kind == KB_FLAW_SPARE;
		if (kb_scan_is_loss(scan, flaw))
			kb_repair_will(r, name, "abandon offsets %" PRId64 " to %" PRId64,
				       MAX(flaw->first, plan->log->offset[KB_LOG_STARTS]),
				       flaw->end - 1);
	}
	if (scan->open_end)
		kb_repair_will(r, name,
			       "continue at offset %" PRId64 "; any later records are lost",
			       scan->next);
	if (spares)
		kb_repair_will(r, name, "restore %" PRIu64 " batches from the journal", spares);
	if (headers)
		kb_repair_will(r, name, "correct the headers of %" PRIu64 " batches", headers);
	if (junk)
		kb_repair_will(r, name, "set aside %s of corrupt data", kb_human_bytes(junk, size));
	if (kb_scan_has_loss(scan) && !strcmp(plan->log->topic, KB_GROUPS_TOPIC))
		kb_repair_will(r, name, "let its groups continue from their last intact commits");
	r->loses |= kb_scan_has_loss(scan) || r->moves_starts;
}

static void describe(struct kb_repair *r, const struct kb_log_plan *plan)
{
	const struct kb_checked *found = &plan->found;
	const struct kb_scan *scan = &found->scan;
	const struct kb_log *log = plan->log;
	const char *name = kb_log_name(log);

	if (scan->dir.markers.files)
		kb_repair_will(r, name, "%sremove its marker file",
			       scan->journal_bytes ? "replay the journal, and " : "");
	if (scan->unreadable_count)
		kb_repair_will(r, name, "copy the segments that the disk cannot read completely");
	if (plan->edits)
		describe_flaws(r, plan);
	if (scan->doubtful.count)
		kb_repair_will(r, name, "set aside %zu batches for '%s %s --partition %d'",
			       scan->doubtful.count, "kbroker topic undelete", log->topic,
			       log->partition);
	if (needs_rebuild(found))
		kb_repair_will(r, name,
			       "let the broker rebuild the invalid files from the log at startup");
	if (found->bad_id)
		kb_repair_will(r, name, "replace " KB_TOPIC_ID_FILE);
	if (log->assigned && log->kind == KB_LOG_STRAY)
		kb_repair_will(r, name, "rename it to %s-%d", log->topic, log->partition);
	if (found->malformed)
		kb_repair_wont(r, name, "a batch was malformed when it was written; see '%s'",
			       "kbroker partition delete-records");
}

/** kb_plan_logs() - fill @r->plans */
int kb_plan_logs(struct kb_repair *r)
{
	struct kb_progress progress;
	struct kb_log_plan *plan;
	int ret = KB_OK;
	size_t i;

	kb_progress_start(&progress, "checking");
	for (i = 0; i < r->inv.count && ret == KB_OK; i++) {
		kb_progress_update(&progress, i, r->inv.count, "%zu logs", i);
		ret = examine(r, &r->inv.logs[i]);
	}
	kb_progress_end(&progress);
	ret = ret ?: kb_plan_ends(r) ?: kb_plan_remote(r);
	for (i = 0; i < r->count && ret == KB_OK; i++) {
		plan = &r->plans[i];
		if (plan->left)
			continue;
		if (plan->edits && plan->found.transactional)
			ret = kb_plan_endings(r, plan);
		describe(r, plan);
		if (plan->edits && kb_log_is_metadata(plan->log))
			kb_plan_topics(r, plan);
	}
	return ret ?: kb_plan_txn_ids(r);
}

/** kb_plan_append_batch() - give @batch, which has one record, the next offset in the appendix */
void kb_plan_append_batch(struct kb_log_plan *plan, void *batch, size_t len)
{
	struct kb_scan *scan = &plan->found.scan;

	kb_scan_extend(scan, plan->log->offset[KB_LOG_STARTS]);
	kbr_batch_stamp(batch, scan->next + plan->appended++, MAX(scan->epoch, 0));
	plan->appendix = kb_realloc(plan->appendix, plan->appendix_len + len);
	memcpy(plan->appendix + plan->appendix_len, batch, len);
	plan->appendix_len += len;
}

/** kb_plan_append() - add a batch with @rec, which has no headers, to the appendix of @plan */
void kb_plan_append(struct kb_log_plan *plan, struct kbr_record rec)
{
	size_t room = rec.key_len + rec.value_len + 2 * KBR_BATCH_HEADER_LEN;
	struct kbr_batch_builder builder;
	char *batch = kb_alloc(room);

	rec.timestamp = kb_now_ms();
	kbr_batch_builder_init(&builder, batch, room);
	if (kbr_batch_builder_add(&builder, &rec))
		abort();
	kb_plan_append_batch(plan, batch, kbr_batch_builder_finish(&builder));
	free(batch);
}

void kb_log_plan_release(struct kb_log_plan *plan)
{
	kb_checked_release(&plan->found);
	free(plan->endings);
	free(plan->undecided);
	free(plan->appendix);
}
