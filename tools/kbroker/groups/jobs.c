// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker group jobs": list the unfinished jobs of a queue without taking any.
 *
 * The coordinator has stored the jobs that the group has come to, and all later records are jobs, too. The leaders know
 * who holds a job. Keys are not stored, nor the times of later records, so the command reads them as a leader would.
 */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <linux/kbroker.h>

#include "groups/backlog.h"
#include "groups/group_configs.h"
#include "groups/job_records.h"

#define LIMIT_DEFAULT	100

const struct kb_opt kb_group_jobs_opts[] = {
	KB_OPT_QUEUE_TOPIC,
	{ "state", 0, "waiting|working|delayed|blocked|failed", "show only the jobs in this state; repeatable" },
	{ "limit", 0, "N", "show at most this many jobs, or with 0 all (default: 100)" },
	{ 0 }
};

enum state { WAITING, WORKING, DELAYED, BLOCKED, FAILED };

static const char *const state_words[] = { "waiting", "working", "delayed", "blocked", "failed" };

/**
 * struct job - one job of the current partition
 * @offset: its offset
 * @state: its state
 * @attempts: its deliveries, with one that is going on
 * @due_ms: when it becomes available, if it is delayed; else -1
 * @holder: the worker that holds it, or NULL
 * @record: its record, or NULL
 */
struct job {
	int64_t offset;
	enum state state;
	uint32_t attempts;
	int64_t due_ms;
	const struct kb_job *holder;
	const struct kbroker_message *record;
};

/**
 * struct listing - the state of the command
 * @nl: connection
 * @group: the queue
 * @ordered: its share.order.by.key
 * @delay_max_ms: its share.delay.max.ms
 * @limit: --limit
 * @found: number of jobs that were chosen; one more than @limit ends the listing
 * @hidden: a topic may not be read
 * @ret: KB_REFUSED once something could not be read
 * @tab: the output as text
 * @js: the output with --json
 * @at: the current partition
 * @held: index of the first of its held jobs in kb_group.jobs that the listing has not passed
 * @records: its records; only the offsets below their end can be read
 * @keys: tree of the keys of its jobs so far, as struct key, if @ordered
 */
struct listing {
	struct kb_nl nl;
	const struct kb_group *group;
	bool ordered;
	int64_t delay_max_ms;
	int64_t limit;
	int64_t found;
	bool hidden;
	int ret;
	struct kb_table *tab;
	struct kb_json js;
	const struct kb_group_offset *at;
	size_t held;
	struct kb_job_records records;
	void *keys;
};

struct key {
	size_t len;
	char bytes[];
};

/* ---- what a record says about its job ---- */

static int compare_keys(const void *a, const void *b)
{
	const struct key *left = a, *right = b;

	if (left->len != right->len)
		return left->len < right->len ? -1 : 1;
	return memcmp(left->bytes, right->bytes, left->len);
}

/* Note the key of @record. Returns whether an earlier job has it. */
static bool follows_key(struct listing *l, const struct kbroker_message *record)
{
	struct key *key = kb_alloc(sizeof(*key) + record->key_len), **found;

	key->len = record->key_len;
	memcpy(key->bytes, record->key, key->len);
	found = tsearch(key, &l->keys, compare_keys);
	if (!found)
		abort();
	if (*found == key)
		return false;
	free(key);
	return true;
}

static bool is_of(const struct kb_job *held, const struct kb_group_offset *at)
{
	return held->partition == at->partition && !strcmp(held->topic, at->topic);
}

/* A partition's held jobs follow each other in the order of their offsets. */
static const struct kb_job *find_holder(struct listing *l, int64_t offset)
{
	const struct kb_job *held;

	for (; l->held < l->group->jobs_count; l->held++) {
		held = &l->group->jobs[l->held];
		if (is_of(held, l->at) && offset < held->offset + held->count)
			return offset >= held->offset ? held : NULL;
	}
	return NULL;
}

/* Fill in @job, which has its offset and its record, and is one of @run. */
static void examine(struct listing *l, const struct kb_backlog_run *run, struct job *job)
{
	bool follows = l->ordered && job->record && job->record->key && follows_key(l, job->record);
	int64_t now = kb_now_ms(), due_ms = run->due_ms;

	if (run->state == KBROKER_JOB_STATE_UNREAD && job->record)
		due_ms = l->delay_max_ms ? kb_job_time(job->record) : now;
	job->holder = find_holder(l, job->offset);
	job->attempts = job->holder ? job->holder->attempt : run->attempts;
	if (job->holder)
		job->state = WORKING;
	else if (run->state == KBROKER_JOB_STATE_REJECTED || run->state == KBROKER_JOB_STATE_EXHAUSTED)
		job->state = FAILED;
	else
		job->state = due_ms > now ? DELAYED : follows ? BLOCKED : WAITING;
	job->due_ms = job->state == DELAYED ? due_ms : -1;
}

/* ---- output ---- */

static void add_row(struct listing *l, const struct job *job)
{
	const struct kbroker_message *record = job->record;
	const struct kb_job *holder = job->holder;
	char text[KB_JOB_TEXT_SIZE];

	kb_table_cell(l->tab, "%s", l->at->topic);
	kb_table_cell(l->tab, "%" PRId32 ":%" PRId64, l->at->partition, job->offset);
	kb_table_cell(l->tab, "%s", state_words[job->state]);
	kb_table_known(l->tab, job->attempts);
	if (job->due_ms >= 0 && kb.out_tty)
		kb_table_cell(l->tab, "%s", kb_human_time(job->due_ms, text));
	else
		kb_table_known(l->tab, job->due_ms);
	if (!holder || holder->pid < 0)
		kb_table_cell(l->tab, "%s", holder ? kb_job_worker(holder) : "-");
	else if (holder->node < 0)
		kb_table_cell(l->tab, "%s[%" PRId64 "]", holder->name, holder->pid);
	else
		kb_table_cell(l->tab, "%s[%" PRId64 "]@%" PRId32, holder->name, holder->pid, holder->node);
	kb_table_cell(l->tab, "%s", record ? kb_job_bytes_text(record->key, record->key_len, text) : "-");
	kb_table_cell(l->tab, "%s", record ? kb_job_bytes_text(record->value, record->value_len, text) : "-");
}

static void add_object(struct listing *l, const struct job *job)
{
	const struct kbroker_message *record = job->record;
	const struct kb_job *holder = job->holder;
	struct kb_json *js = &l->js;

	kb_json_object(js, NULL);
	kb_json_string(js, "topic", l->at->topic);
	kb_json_s64(js, "partition", l->at->partition);
	kb_json_s64(js, "offset", job->offset);
	kb_json_string(js, "state", state_words[job->state]);
	kb_json_u64(js, "attempts", job->attempts);
	kb_json_known(js, "due_ms", job->due_ms);
	kb_json_name(js, "worker", holder ? kb_job_worker(holder) : NULL);
	kb_json_known(js, "pid", holder ? holder->pid : -1);
	kb_json_known(js, "node", holder ? holder->node : -1);
	if (record) {
		kb_json_known(js, "timestamp", record->timestamp);
		kb_json_bytes(js, "key", record->key, record->key_len);
		kb_json_bytes(js, "value", record->value, record->value_len);
	}
	kb_json_object_end(js);
}

/* ---- listing ---- */

static bool is_wanted(enum state state)
{
	const char *word;
	size_t i;

	for (i = 0; (word = kb_opt_nth("state", i)); i++)
		if (!strcmp(word, state_words[state]))
			return true;
	return !i;
}

static bool is_full(const struct listing *l)
{
	return l->limit && l->found > l->limit;
}

/* Go on without the records of the partition. */
static void lose_records(struct listing *l, int err)
{
	l->records.end = 0;
	if (err == -EACCES)
		l->hidden = true;
	else
		l->ret = kb_fail_errno(-err, "cannot read the records of %s/%" PRId32, l->at->topic, l->at->partition);
}

static void list_run(struct listing *l, const struct kb_backlog_run *run)
{
	struct kb_job_records *records = &l->records;
	struct job job;
	bool read;
	int err;

	/* The stored jobs can be behind the leader's start offset, and behind retention. */
	job.offset = MAX(run->offset, MAX(l->at->position, l->at->start));
	for (; job.offset < run->offset + run->count && !is_full(l); job.offset++) {
		err = job.offset < records->end ? kb_job_records_seek(records, job.offset) : 0;
		if (err)
			lose_records(l, err);
		read = job.offset < records->end;
		job.record = read && records->record.offset == job.offset ? &records->record : NULL;
		/* Markers, aborted records and the gaps of compaction are no jobs. */
		if (read && !job.record && run->state == KBROKER_JOB_STATE_UNREAD) {
			job.offset = records->record.offset - 1;
			continue;
		}
		examine(l, run, &job);
		if (!is_wanted(job.state))
			continue;
		l->found++;
		if (!is_full(l))
			(kb.json ? add_object : add_row)(l, &job);
	}
}

static void list_backlog(struct listing *l, const struct kb_backlog *backlog)
{
	struct kb_backlog_run rest = { .state = KBROKER_JOB_STATE_UNREAD, .due_ms = -1 };
	const struct kb_group_offset *at = l->at;
	int64_t end = at->end - at->held;
	size_t i;

	l->held = 0;
	for (i = 0; i < backlog->count; i++)
		list_run(l, &backlog->runs[i]);
	/* Without a start, the figures say where the group would begin now. */
	rest.offset = backlog->next < 0 ? end - at->lag : backlog->next;
	if (!is_wanted(WAITING) && !is_wanted(DELAYED) && !is_wanted(BLOCKED))
		end = MIN(end, KB_QUEUE(at->queue, NEXT_OFFSET));
	rest.count = end - rest.offset;
	if (at->lag >= 0)
		list_run(l, &rest);
	else
		l->ret = kb_fail(EAGAIN, "run the command again when the leader answers",
				 "the newest jobs of %s/%" PRId32 " are missing, because its leader does not answer",
				 at->topic, at->partition);
}

static int list_partition(struct listing *l)
{
	const struct kb_group_offset *at = l->at;
	struct kb_backlog backlog;
	int err = kb_backlog_load(&l->nl, l->group->name, at->topic, at->partition, &backlog), ret = KB_OK;

	if (err) {
		ret = kb_nl_refused(&l->nl, err, NULL, "cannot list the jobs of %s/%" PRId32, at->topic, at->partition);
	} else if (at->lag) {
		err = kb_job_records_open(&l->records, at->topic, at->partition);
		if (err)
			lose_records(l, err);
		list_backlog(l, &backlog);
		kb_job_records_close(&l->records);
		tdestroy(l->keys, free);
		l->keys = NULL;
	}
	kb_backlog_free(&backlog);
	return ret;
}

static int64_t config_of(struct listing *l, const char *name)
{
	return kb_group_config_number(&l->nl, l->group->name, KBROKER_A_GROUP_CONFIG_QUEUE, name);
}

static int list_group(struct listing *l, const struct kb_group *group)
{
	static const char *const heads[] = { "TOPIC", "JOB", "STATE", ">ATTEMPTS", "DUE", "WORKER", "KEY", "VALUE" };
	int ret = KB_OK;

	l->group = group;
	l->ordered = config_of(l, "share.order.by.key") > 0;
	l->delay_max_ms = config_of(l, "share.delay.max.ms");
	kb_json_init(&l->js, stdout, true);
	if (kb.json)
		kb_json_array(&l->js, NULL);
	else
		l->tab = kb_table_new(heads, ARRAY_SIZE(heads));
	for (l->at = group->offsets; l->at < group->offsets + group->count && ret == KB_OK && !is_full(l); l->at++)
		if (l->at->queue->chosen)
			ret = list_partition(l);
	if (kb.json) {
		kb_json_array_end(&l->js);
		kb_json_finish(&l->js);
	} else {
		l->ret = kb_table_print(l->tab) ?: l->ret;
	}
	if (is_full(l))
		kb_remark("there are more than these %" PRId64 " jobs; '--limit 0' shows all", l->limit);
	if (l->hidden)
		kb_remark("keys and values are left out for topics that you may not read");
	return ret ?: l->ret ?: kb_out_check();
}

/** kb_group_jobs() - the command "group jobs" */
int kb_group_jobs(int argc, char **argv)
{
	struct listing l = { .limit = LIMIT_DEFAULT };
	struct kb_groups groups;
	int ret;

	(void)argc;
	ret = kb_opt_s64("limit", 0, INT64_MAX - 1, &l.limit) ?: kb_nl_open(&l.nl);
	if (ret)
		return ret;
	ret = kb_queue_load(&l.nl, argv[0], &groups) ?: kb_queue_choose(groups.list) ?: list_group(&l, groups.list);
	if (ret == KB_OK && groups.hidden && groups.list->members_count)
		kb_remark("only root can see which jobs workers hold, so these are shown as waiting");
	kb_groups_free(&groups);
	kb_nl_close(&l.nl);
	return ret;
}
