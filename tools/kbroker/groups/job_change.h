/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Cancelling, skipping and revoking ranges of jobs, through a worker that takes none. */
#ifndef KBROKER_TOOL_JOB_CHANGE_H
#define KBROKER_TOOL_JOB_CHANGE_H

#include <stddef.h>
#include <stdint.h>

#include <linux/kbroker.h>

/* How long a change waits for a partition's leader, unless the user gives a time */
#define KB_JOB_CHANGE_MS	30000

/**
 * struct kb_job_range - the jobs of @partition from offset @first to @last
 * @err: result: 0; -EALREADY if no job was to be changed; -ERANGE if the partition ends before @first; -ENOBUFS if
 *	too many jobs before @first would have to wait
 * @due_ms: the time until which revoked jobs wait, or 0
 */
struct kb_job_range {
	int32_t partition;
	int64_t first;
	int64_t last;
	int err;
	int64_t due_ms;
};

/**
 * struct kb_job_change - a change of jobs in one topic
 * @topic: the topic
 * @group: a share group that uses the topic, because the change would otherwise create it
 * @type: KBROKER_ACK_CANCEL, _SKIP or _REVOKE
 * @timeout_ms: how long to wait for a leader
 * @ranges: the jobs
 * @count: entries of @ranges
 */
struct kb_job_change {
	const char *topic;
	const char *group;
	enum kbroker_ack_type type;
	int64_t timeout_ms;
	struct kb_job_range *ranges;
	size_t count;
};

/** kb_job_change_add() - append a range to @change, whose @ranges the caller frees */
void kb_job_change_add(struct kb_job_change *change, int32_t partition, int64_t first, int64_t last);
/** kb_job_change_run() - apply @change and wait until it is on disk; 0 or a negative errno */
int kb_job_change_run(struct kb_job_change *change);
/** kb_job_change_cause() - explain an error of kb_job_change_run() or of a range, as a clause */
const char *kb_job_change_cause(int err);
/** kb_job_change_hint() - advice for such an error, or NULL */
const char *kb_job_change_hint(int err);

#endif /* KBROKER_TOOL_JOB_CHANGE_H */
