/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One attempt to get a key from a program, from STS or from a container's agent. */
#ifndef KBROKER_TOOL_BACKUP_STORE_S3_ISSUE_H
#define KBROKER_TOOL_BACKUP_STORE_S3_ISSUE_H

#include <stdatomic.h>

#include "backup/store/s3_config.h"

/**
 * struct kb_s3_issue - an attempt
 * @conf: the CAs to trust, and the time limit
 * @source: the source
 * @cancelled: the attempt ends within a second when this is set
 * @output: the source's answer
 * @len: its length; more than the limit if the rest was not read
 */
struct kb_s3_issue {
	const struct kb_s3_config *conf;
	const struct kb_s3_source *source;
	const atomic_bool *cancelled;
	char output[(64 << 10) + 1];
	size_t len;
};

/*
 * These fill @key. They return 0, or a negative errno with kb_store_fail(), which is -EHOSTUNREACH
 * if another attempt may succeed. The caller names the source in its message.
 */
int kb_s3_issue_by_process(struct kb_s3_issue *issue, struct kb_s3_key *key);
int kb_s3_issue_by_sts(struct kb_s3_issue *issue, struct kb_s3_key *key);
int kb_s3_issue_by_container(struct kb_s3_issue *issue, struct kb_s3_key *key);

#endif /* KBROKER_TOOL_BACKUP_STORE_S3_ISSUE_H */
