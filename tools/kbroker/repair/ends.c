// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out how far the logs with an unknown end had come at least. These hints prove no loss by
 * themselves: a client can commit any offset, and a crash can leave a snapshot beyond the end.
 */
#include <stdlib.h>

#include "repair/repair.h"

#define TOPIC_ID_HEADER	"topic-id"

static bool is_open(const struct kb_log_plan *plan)
{
	return plan->found.scan.open_end && !plan->left;
}

static void take_hint(struct kb_log_plan *plan, int64_t end)
{
	struct kb_scan *scan = &plan->found.scan;

	if (end > scan->next && end - scan->next <= INT32_MAX)
		kb_scan_extend(scan, end);
}

static bool equals(const struct kb_bytes *bytes, const void *data, size_t len)
{
	return bytes->len == len && !memcmp(bytes->data, data, len);
}

static bool take_string(struct kb_bytes *rest, struct kb_bytes *text)
{
	if (rest->len < 2 || (uint64_t)kb_be(rest->data, 2) > rest->len - 2)
		return false;
	*text = (struct kb_bytes){ (const char *)rest->data + 2, (size_t)kb_be(rest->data, 2) };
	rest->data = (const char *)text->data + text->len;
	rest->len -= 2 + text->len;
	return true;
}

static bool is_about(const struct kb_rec *rec, const struct kb_bytes *topic,
		     const struct kb_log *log)
{
	size_t i;

	for (i = 0; i < rec->headers_count; i++)
		if (equals(&rec->headers[2 * i], TOPIC_ID_HEADER, strlen(TOPIC_ID_HEADER)))
			return equals(&rec->headers[2 * i + 1], log->id, sizeof(log->id));
	return equals(topic, log->topic, strlen(log->topic));
}

/* The key has the version 0 or 1, group, topic and partition; the value a version and an offset. */
static void take_commit(struct kb_repair *r, const struct kb_rec *rec)
{
	struct kb_bytes rest, group, topic;
	size_t i;

	if (rec->key.len < 2 || (uint64_t)kb_be(rec->key.data, 2) > 1 || rec->value.len < 10)
		return;
	rest = (struct kb_bytes){ (const char *)rec->key.data + 2, rec->key.len - 2 };
	if (!take_string(&rest, &group) || !take_string(&rest, &topic) || rest.len != 4)
		return;
	for (i = 0; i < r->count; i++)
		if (is_open(&r->plans[i]) && r->plans[i].log->partition == kb_be(rest.data, 4) &&
		    is_about(rec, &topic, r->plans[i].log))
			take_hint(&r->plans[i], kb_be((const char *)rec->value.data + 2, 8));
}

static void take_commits(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct kb_batch_walk walk = { 0 };
	struct kb_rec rec = { 0 };

	if (!kb_walk_start(&walk, &seg->batch, seg->data))
		while (kb_walk_next(&walk, &rec) > 0)
			take_commit(scan->arg, &rec);
	kb_walk_end(&walk);
	free(walk.headers);
}

/** kb_plan_ends() - extend the losses at the end of such logs */
int kb_plan_ends(struct kb_repair *r)
{
	bool any = false;
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < r->count; i++) {
		struct kb_log_plan *plan = &r->plans[i];
		const struct kb_logdir *dir = &plan->found.scan.dir;

		if (!is_open(plan))
			continue;
		any = true;
		take_hint(plan, plan->log->offset[KB_WATERMARKS]);
		if (dir->snapshots_count)
			take_hint(plan, dir->snapshots[dir->snapshots_count - 1]);
	}
	for (i = 0; any && i < r->inv.count && ret == KB_OK; i++) {
		struct kb_scan scan = { .log = &r->inv.logs[i], .batch = take_commits, .arg = r };

		if (!scan.log->assigned || strcmp(scan.log->topic, KB_GROUPS_TOPIC))
			continue;
		ret = kb_scan_open(&scan) ?: kb_scan_run(&scan);
		kb_scan_release(&scan);
	}
	return ret;
}
