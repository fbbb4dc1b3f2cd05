// SPDX-License-Identifier: GPL-2.0-or-later
/* The jobs of share groups as text and as JSON; see queue.h. */
#include <inttypes.h>
#include <string.h>

#include "groups/job_records.h"
#include "groups/queue.h"

/* Stuck partitions that are named; the others are counted */
#define STUCK_MAX	10

static void print_dead_topics(const struct kb_group *group)
{
	const char *last = "", *topic;
	size_t i;

	for (i = 0; i < group->count; i++) {
		topic = group->offsets[i].queue->dead_topic;
		if (!topic || !strcmp(topic, last))
			continue;
		kb_field("dead letters in", "%s", topic);
		last = topic;
	}
}

/* Name the topics that have the defaults of Kafka's clients, and those whose failed jobs are dropped. */
static void print_defaults(const struct kb_group *group)
{
	const struct kb_group_offset *at;

	for (at = group->offsets; at < group->offsets + group->count; at++) {
		if (at > group->offsets && !strcmp(at->topic, at[-1].topic))
			continue;
		if (!(KB_QUEUE(at->queue, DEFAULTS) & KBROKER_DEFAULTS_QUEUE))
			kb_field("defaults", "Kafka's for topic %s: see 'kbroker group configs'", at->topic);
		if (!at->queue->dead_topic)
			kb_field("dropping", "failed jobs of topic %s, because its dead letters are off", at->topic);
	}
}

static void print_stuck(const struct kb_group_offset *at)
{
	const struct kb_queue *queue = at->queue;
	char key[KB_JOB_TEXT_SIZE];

	kb_field("stuck", "%s/%" PRId32 ": %s", at->topic, at->partition, queue->problem);
	if (queue->busy_key)
		kb_field("busy key", "%s/%" PRId32 ": '%s' has %" PRId64 " jobs, from offset %" PRId64 " on", at->topic,
			 at->partition, kb_job_bytes_text(queue->busy_key, queue->busy_key_len, key),
			 KB_QUEUE(queue, BUSY_JOBS), KB_QUEUE(queue, BUSY_OFFSET));
	else if (KB_QUEUE(queue, BUSY_JOBS) > 0)
		kb_field("busy key", "%s/%" PRId32 ": the key at offset %" PRId64 " has %" PRId64 " jobs", at->topic,
			 at->partition, KB_QUEUE(queue, BUSY_OFFSET), KB_QUEUE(queue, BUSY_JOBS));
}

void kb_queue_print_sums(const struct kb_group *group)
{
	struct kb_group_lag lag;
	size_t i, stuck = 0;
	struct kb_queue sum;
	char span[24];

	kb_group_sum(group, &lag);
	kb_queue_sum(group, &sum);
	if (KB_QUEUE(&sum, PAUSED))
		kb_field("paused", "yes, until 'kbroker group resume'");
	kb_field("waiting", "%" PRId64 "%s", KB_QUEUE(&sum, WAITING), lag.unknown ? "+" : "");
	if (KB_QUEUE(&sum, BLOCKED))
		kb_field("blocked", "%" PRId64 " of these, by earlier jobs of their keys", KB_QUEUE(&sum, BLOCKED));
	if (lag.held)
		kb_field("held back", "%" PRId64 ", by open transactions: see 'kbroker partition describe'", lag.held);
	kb_field("working", "%" PRId64, KB_QUEUE(&sum, WORKING));
	kb_field("delayed", "%" PRId64, KB_QUEUE(&sum, DELAYED));
	if (KB_QUEUE(&sum, FAILED))
		kb_field("failed", "%" PRId64 ", not yet written as dead letters", KB_QUEUE(&sum, FAILED));
	kb_field("oldest job", "%s", kb_human_span(lag.records ? lag.ms : -1, span));
	kb_field("accepted", "%" PRId64, KB_QUEUE(&sum, ACCEPTED));
	kb_field("retries", "%" PRId64, KB_QUEUE(&sum, RETRIES));
	kb_field("dead letters", "%" PRId64, KB_QUEUE(&sum, DEAD));
	print_dead_topics(group);
	print_defaults(group);
	if (KB_QUEUE(&sum, REDRIVEN))
		kb_field("redriven", "%" PRId64, KB_QUEUE(&sum, REDRIVEN));
	if (KB_QUEUE(&sum, DROPPED))
		kb_field("dropped", "%" PRId64 ", given up without a dead letter", KB_QUEUE(&sum, DROPPED));
	if (KB_QUEUE(&sum, LOST))
		kb_field("lost", "%" PRId64 ", removed by retention before they were finished", KB_QUEUE(&sum, LOST));
	for (i = 0; i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (at->queue->problem && stuck++ < STUCK_MAX)
			print_stuck(at);
	}
	if (stuck > STUCK_MAX)
		kb_field("stuck", "%zu more; --json shows all", stuck - STUCK_MAX);
}

void kb_queue_print_partitions(const struct kb_group *group)
{
	static const char *const heads[] = { "TOPIC", ">PARTITION", ">START-OFFSET", ">WAITING", ">WORKING", ">DELAYED",
		">ACCEPTED", ">RETRIES", ">DEAD", ">LOST", ">OLDEST" };
	static const int types[] = { KBROKER_A_QUEUE_START_OFFSET, KBROKER_A_QUEUE_WAITING, KBROKER_A_QUEUE_WORKING,
		KBROKER_A_QUEUE_DELAYED, KBROKER_A_QUEUE_ACCEPTED, KBROKER_A_QUEUE_RETRIES, KBROKER_A_QUEUE_DEAD,
		KBROKER_A_QUEUE_LOST };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	size_t i, n;

	for (i = 0; i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		kb_table_cell(tab, "%s", at->topic);
		kb_table_cell(tab, "%" PRId32, at->partition);
		for (n = 0; n < ARRAY_SIZE(types); n++)
			kb_table_known(tab, at->queue->figures[types[n]]);
		kb_table_span(tab, at->lag ? at->lag_ms : -1);
	}
	kb_table_print(tab);
}

/* the name of the process, or the client.id */
const char *kb_job_worker(const struct kb_job *job)
{
	return job->member && job->member->client ? job->member->client : job->name;
}

void kb_queue_print_jobs(const struct kb_group *group)
{
	static const char *const heads[] = { "TOPIC", ">PARTITION", ">OFFSET", ">JOBS", ">ATTEMPT", "WORKER", ">PID",
		"HOST" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kb_job *job;

	for (job = group->jobs; job < group->jobs + group->jobs_count; job++) {
		kb_table_cell(tab, "%s", job->topic);
		kb_table_known(tab, job->partition);
		kb_table_known(tab, job->offset);
		kb_table_known(tab, job->count);
		kb_table_known(tab, job->attempt);
		kb_table_cell(tab, "%s", kb_job_worker(job));
		kb_table_known(tab, job->pid);
		if (job->node >= 0)
			kb_table_cell(tab, "broker %" PRId32, job->node);
		else if (job->pid >= 0)
			kb_table_cell(tab, "local");
		else
			kb_table_cell(tab, "%s", job->member && job->member->host ? job->member->host : "-");
	}
	putchar('\n');
	kb_table_print(tab);
}

static void begin_json(struct kb_json *js, const struct kb_queue *queue)
{
	const struct kb_queue_count *count;

	kb_json_object(js, "queue");
	for (count = kb_queue_counts; count->key; count++)
		kb_json_known(js, count->key, queue->figures[count->type]);
	kb_json_known(js, "oldest_ms", KB_QUEUE(queue, OLDEST_MS));
	kb_json_bool(js, "paused", KB_QUEUE(queue, PAUSED) > 0);
}

void kb_queue_json_sums(struct kb_json *js, const struct kb_group *group)
{
	struct kb_queue sum;
	size_t stuck = kb_queue_sum(group, &sum);

	begin_json(js, &sum);
	kb_json_u64(js, "stuck_partitions", stuck);
	kb_json_object_end(js);
}

void kb_queue_json_partition(struct kb_json *js, const struct kb_queue *queue)
{
	begin_json(js, queue);
	kb_json_known(js, "next_offset", KB_QUEUE(queue, NEXT_OFFSET));
	kb_json_string(js, "dead_letter_topic", queue->dead_topic);
	kb_json_string(js, "defaults", KB_QUEUE(queue, DEFAULTS) < 0 ? NULL :
		       KB_QUEUE(queue, DEFAULTS) & KBROKER_DEFAULTS_QUEUE ? "queue" : "kafka");
	kb_json_string(js, "stuck", queue->problem);
	kb_json_known(js, "busy_jobs", KB_QUEUE(queue, BUSY_JOBS));
	kb_json_known(js, "busy_offset", KB_QUEUE(queue, BUSY_OFFSET));
	if (queue->busy_key)
		kb_json_bytes(js, "busy_key", queue->busy_key, queue->busy_key_len);
	kb_json_object_end(js);
}

void kb_queue_json_jobs(struct kb_json *js, const struct kb_group *group, size_t max)
{
	size_t i;

	kb_json_array(js, "jobs");
	for (i = 0; i < group->jobs_count && i < max; i++) {
		const struct kb_job *job = &group->jobs[i];

		kb_json_object(js, NULL);
		kb_json_string(js, "topic", job->topic);
		kb_json_s64(js, "partition", job->partition);
		kb_json_s64(js, "offset", job->offset);
		kb_json_u64(js, "count", job->count);
		kb_json_u64(js, "attempt", job->attempt);
		kb_json_name(js, "worker", kb_job_worker(job));
		kb_json_known(js, "pid", job->pid);
		kb_json_known(js, "node", job->node);
		kb_json_name(js, "member", job->pid < 0 ? job->name : NULL);
		kb_json_string(js, "host", job->member ? job->member->host : NULL);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}
