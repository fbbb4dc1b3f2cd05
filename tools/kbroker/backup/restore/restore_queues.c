// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restoring which jobs of a queue are finished. The queue has its start offset by now, so all jobs from there on are
 * unfinished, and the finished ranges are skipped in ascending order. An interruption therefore loses no job, and the
 * next run skips the same ranges again. The pauses follow in the same way.
 */
#include <errno.h>
#include <stdlib.h>

#include "backup/format/finished.h"
#include "backup/format/pauses.h"
#include "backup/format/values.h"
#include "backup/restore/restoring.h"
#include "groups/queue.h"

/*
 * Does the broker's state of the partition come from restoring @saved? Any other state stays as it is: skipping would
 * take back a redrive or a reset. In an unfinished topic, this run has just set the start.
 */
static bool is_restored(const json_t *saved, const struct kb_restore_target *target, const struct kb_group *group)
{
	struct kb_group_offset key = { .topic = target->name, .partition = kb_value_member(saved, "partition") };
	const struct kb_group_offset *at;
	int64_t start = kb_value_member(saved, "offset");

	at = group->count ? bsearch(&key, group->offsets, group->count, sizeof(key), kb_group_compare_offsets) : NULL;
	if (!at || at->committed < start)
		return false;
	if (kb_queue_finished(at->queue) || KB_QUEUE(at->queue, RETRIES) || KB_QUEUE(at->queue, WORKING) ||
	    KB_QUEUE(at->queue, REDRIVEN))
		return kb_target_unfinished(target);
	return at->committed == start || at->committed <= at->start;
}

/* @verb and @harm say what the queue has done with the jobs, and what it does without @change. */
static int apply(struct kb_restoring *r, struct kb_job_change *change, const char *verb,
		 const char *harm)
{
	int err = kb_job_change_run(change), ret = KB_OK;
	char *group = kb_disarm(kb_strdup(change->group));
	size_t i;

	for (i = 0; i < change->count && !err; i++)
		if (change->ranges[i].err == -ENOBUFS)
			err = -ENOBUFS;
	/* Another run would not get past these errors. */
	if (err == -ENOBUFS || err == -EINVAL)
		kb_restore_lacks(r,
				 "the list of jobs that queue %s has %s in topic %s, so the queue %s: %s",
				 group, verb, change->topic, harm,
				 kb_job_change_cause(err));
	else if (err)
		ret = kb_fail(-err, "run this again, or add '--without offsets'",
			      "cannot restore the list of jobs that queue %s has %s in topic %s: %s",
			      group, verb, change->topic, kb_job_change_cause(err));
	free(group);
	return ret;
}

static bool same_member(const json_t *a, const json_t *b, const char *name)
{
	return json_equal(json_object_get(a, name), json_object_get(b, name));
}

/* Restore the settings of one group and topic, from index *@at of @queues on. */
static int restore_topic(struct kb_restoring *r, const json_t *queues, size_t *at)
{
	const json_t *first = json_array_get(queues, *at), *saved;
	struct kb_job_change change = { .type = KBROKER_ACK_SKIP, .timeout_ms = KB_JOB_CHANGE_MS };
	const struct kb_restore_target *target = kb_restore_target_of(r, first);
	char *name = kb_setting_text(first, "group");
	struct kb_job_change pauses;
	struct kb_groups groups;
	int ret = kb_queue_load(&r->nl, name, &groups);

	change.topic = target->name;
	change.group = name;
	pauses = change;
	pauses.type = KBROKER_ACK_REVOKE;
	for (saved = first; ret == KB_OK && same_member(first, saved, "group") && same_member(first, saved, "topic");
	     saved = json_array_get(queues, ++*at)) {
		int64_t end = target->ends[kb_value_member(saved, "partition")];

		if (!is_restored(saved, target, groups.list))
			continue;
		kb_finished_ranges(saved, end, &change);
		kb_pauses_ranges(saved, end, &pauses);
	}
	if (ret == KB_OK && change.count)
		ret = apply(r, &change, "finished", "repeats some");
	if (ret == KB_OK && pauses.count)
		ret = apply(r, &pauses, "postponed", "runs some early");
	kb_groups_free(&groups);
	free(change.ranges);
	free(pauses.ranges);
	free(name);
	return ret;
}

int kb_restore_queues(struct kb_restoring *r)
{
	json_t *queues = json_array(), *saved;
	int ret = KB_OK;
	size_t i;

	json_array_foreach(r->manifest.settings[KB_SETTING_QUEUE], i, saved)
		if ((json_object_get(saved, KB_FINISHED) || json_object_get(saved, KB_PAUSES)) &&
		    kb_restore_target_of(r, saved))
			json_array_append(queues, saved);
	for (i = 0; i < json_array_size(queues) && ret == KB_OK;)
		ret = restore_topic(r, queues, &i);
	json_decref(queues);
	return ret;
}
