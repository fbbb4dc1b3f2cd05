/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The jobs of share groups. Their partitions are among the offsets of groups.h: the position is the start
 * offset, and the lag counts all unfinished jobs.
 */
#ifndef KBROKER_TOOL_QUEUE_H
#define KBROKER_TOOL_QUEUE_H

#include "cli/json.h"
#include "groups/groups.h"

/**
 * struct kb_queue - a share group in one partition, or the sums over its partitions
 * @figures: the kernel's counters, indexed by KBROKER_A_QUEUE_*; -1 if unknown
 * @dead_topic: topic of the dead letters, NULL none
 * @problem: why the partition is stuck, as a clause; NULL if it is not stuck
 * @busy_key: the key that holds up other jobs, once kb_queue_find_busy_keys() has read it; else NULL
 * @busy_key_len: its bytes
 * @chosen: kb_queue_choose() has chosen the partition
 */
struct kb_queue {
	int64_t figures[KBROKER_A_QUEUE_MAX + 1];
	char *dead_topic;
	char *problem;
	char *busy_key;
	size_t busy_key_len;
	bool chosen;
};

#define KB_QUEUE(queue, name) ((queue)->figures[KBROKER_A_QUEUE_##name])

/**
 * struct kb_job - jobs with consecutive offsets that are being worked on
 * @topic: their topic
 * @partition: its partition
 * @offset: offset of the first job
 * @count: number of jobs
 * @attempt: 1 for a first delivery
 * @name: name of the process, or the member id of a client
 * @pid: the process, -1 for a client
 * @node: node.id of the process's broker, -1 for a client or without a cluster
 * @member: the client, NULL if it is none or has left
 */
struct kb_job {
	char *topic;
	int32_t partition;
	int64_t offset;
	uint32_t count;
	uint32_t attempt;
	char *name;
	int64_t pid;
	int32_t node;
	const struct kb_group_member *member;
};

/**
 * struct kb_job_name - a job on the command line
 * @topic: its topic; "" if the text has none
 * @partition: its partition
 * @offset: its offset
 */
struct kb_job_name {
	char topic[256];
	int32_t partition;
	int64_t offset;
};

/**
 * struct kb_queue_count - a figure that can be summed over partitions
 * @type: KBROKER_A_QUEUE_*
 * @key: its name in JSON
 * @metric: its name for Prometheus
 */
struct kb_queue_count {
	int type;
	const char *key;
	const char *metric;
};

/* The array ends with an entry without @key. */
extern const struct kb_queue_count kb_queue_counts[];

/* queue.c */
bool kb_queues_any(const struct kb_groups *groups);
int kb_queues_load(struct kb_nl *nl, const char *name, struct kb_groups *groups);
void kb_queue_free(struct kb_group *group);
/* Sums the counts, and finds the largest ages and any pause. Returns the number of stuck partitions. */
size_t kb_queue_sum(const struct kb_group *group, struct kb_queue *sum);
int64_t kb_queue_finished(const struct kb_queue *queue);
void kb_queue_await_empty(struct kb_nl *nl, const char *name);
/* Loads the share group @name, which has to be freed after an error, too. Errors are reported. */
int kb_queue_load(struct kb_nl *nl, const char *name, struct kb_groups *groups);
/* Reports that @group does not use @topic, or any topic if that is NULL. Returns KB_REFUSED. */
int kb_queue_refuse_topic(const struct kb_group *group, const char *topic);
/* Sets kb_queue.chosen as the option KB_OPT_QUEUE_TOPIC says. Returns KB_OK, KB_USAGE or KB_REFUSED (reported). */
int kb_queue_choose(const struct kb_group *group);
/* Reads PARTITION:OFFSET or TOPIC/PARTITION/OFFSET, which must agree with --topic. KB_OK or KB_USAGE (reported) */
int kb_job_name_parse(const char *text, struct kb_job_name *job);

#define KB_OPT_QUEUE_TOPIC { "topic", 't', "TOPIC[:0,2,5-7]", "only the jobs of this topic or these partitions" }

/* queue_print.c; the JSON functions add members to an open object */
const char *kb_job_worker(const struct kb_job *job);
void kb_queue_print_sums(const struct kb_group *group);
void kb_queue_print_partitions(const struct kb_group *group);
void kb_queue_print_jobs(const struct kb_group *group);
void kb_queue_json_sums(struct kb_json *js, const struct kb_group *group);
void kb_queue_json_partition(struct kb_json *js, const struct kb_queue *queue);
void kb_queue_json_jobs(struct kb_json *js, const struct kb_group *group, size_t max);

#endif /* KBROKER_TOOL_QUEUE_H */
