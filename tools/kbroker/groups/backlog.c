// SPDX-License-Identifier: GPL-2.0-or-later
/* The unfinished jobs of a queue in one partition; see backlog.h. */
#include <errno.h>
#include <stdlib.h>

#include "groups/backlog.h"
#include "kbroker.h"

/* How often a list is asked for that ends early, because the group has moved to another coordinator */
#define TRIES	3

void kb_backlog_free(struct kb_backlog *backlog)
{
	free(backlog->runs);
	*backlog = (struct kb_backlog){ .next = -1 };
}

static void take_run(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *due = msg->attrs[KBROKER_A_JOB_DUE_MS];
	int64_t offset = kb_attr_s64(msg->attrs[KBROKER_A_JOB_OFFSET]);
	struct kb_backlog *backlog = arg;
	const struct kb_backlog_run *last = backlog->count ? &backlog->runs[backlog->count - 1] : NULL;

	if (!msg->attrs[KBROKER_A_JOB_COUNT]) {
		backlog->next = offset;
		return;
	}
	/* A dump begins again while the coordinator is loading. */
	if (last && offset < last->offset + last->count)
		kb_backlog_free(backlog);
	/* The array doubles whenever its length is a power of two. */
	if (!(backlog->count & (backlog->count - 1)))
		backlog->runs = kb_realloc(backlog->runs, (2 * backlog->count + 1) * sizeof(*backlog->runs));
	backlog->runs[backlog->count++] = (struct kb_backlog_run){
		.offset = offset, .count = kb_attr_u32(msg->attrs[KBROKER_A_JOB_COUNT]),
		.attempts = kb_attr_u32(msg->attrs[KBROKER_A_JOB_DELIVERIES]),
		.state = kb_attr_u8(msg->attrs[KBROKER_A_JOB_STATE]), .due_ms = due ? kb_attr_s64(due) : -1,
	};
}

int kb_backlog_load(struct kb_nl *nl, const char *group, const char *topic, int32_t partition,
		    struct kb_backlog *backlog)
{
	struct nl_msg *msg;
	int tries, err;

	*backlog = (struct kb_backlog){ .next = -1 };
	for (tries = 0; tries < TRIES; tries++) {
		msg = kb_request(nl, KBROKER_CMD_BACKLOG_GET, NLM_F_DUMP);
		kb_put_text(msg, KBROKER_A_JOB_GROUP, group);
		kb_put_text(msg, KBROKER_A_JOB_TOPIC, topic);
		kb_put_u32(msg, KBROKER_A_JOB_PARTITION, (uint32_t)partition);
		err = kb_nl_call(nl, msg, take_run, backlog);
		if (err || backlog->next >= 0 || !backlog->count)
			return err;
		kb_backlog_free(backlog);
	}
	return -EAGAIN;
}
