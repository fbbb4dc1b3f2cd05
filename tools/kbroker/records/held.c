// SPDX-License-Identifier: GPL-2.0-or-later
/* Records behind open transactions or damage; see held.h. */
#include <errno.h>

#include "kbroker.h"
#include "kernel/nl.h"
#include "records/held.h"

/**
 * struct asking - a partition being asked for
 * @pos: the position that its device reported, or NULL
 * @records: result
 * @damaged: result: the log ends at damage, which no read meets
 */
struct asking {
	const struct kbroker_position *pos;
	int64_t records;
	bool damaged;
};

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *stable = msg->attrs[KBROKER_A_PARTITION_LAST_STABLE_OFFSET];
	const struct nlattr *damage = msg->attrs[KBROKER_A_PARTITION_DAMAGED_OFFSET];
	struct asking *ask = arg;

	ask->damaged = ask->pos && damage && kb_attr_s64(damage) >= ask->pos->log_end;
	if (ask->pos && ask->pos->log_end <= ask->pos->high_watermark)
		return;
	/* A device that knows of more than this broker has was told the leader's high watermark as the log end. */
	if (ask->pos && ask->pos->log_end > kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_END]))
		ask->records = ask->pos->log_end - ask->pos->high_watermark;
	else if (stable)
		ask->records = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]) - kb_attr_s64(stable);
}

void kb_held_count(struct kb_held *held, const char *topic, int32_t partition, const struct kbroker_position *pos)
{
	struct asking ask = { .pos = pos };
	struct nl_msg *msg;
	struct kb_nl nl;

	if (kb_nl_connect(&nl))
		return;
	msg = kb_nl_request(&nl, KBROKER_CMD_PARTITION_GET, 0);
	kb_put_text(msg, KBROKER_A_PARTITION_BROKER, kb_broker_name());
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)partition);
	kb_nl_exchange(&nl, msg, take_partition, &ask);
	nlmsg_free(msg);
	kb_nl_close(&nl);
	held->damaged |= ask.damaged;
	if (ask.records <= 0)
		return;
	if (!held->records)
		held->partition = partition;
	held->records += ask.records;
}

int kb_held_warn(const struct kb_held *held, const char *topic)
{
	if (held->records)
		kb_warn_hint("repeat the command when the transactions have ended",
			     "topic %s: open transactions held back %lld record%s; "
			     "see 'kbroker partition describe %s %d'", topic,
			     (long long)held->records, held->records == 1 ? "" : "s", topic,
			     held->partition);
	if (!held->damaged)
		return KB_OK;
	return kb_fail(EBADMSG, "'kbroker partition list' shows where; see kbroker-repair(8)",
		       "topic %s is corrupt, and may lack its last records", topic);
}
