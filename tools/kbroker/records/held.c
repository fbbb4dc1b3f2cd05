// SPDX-License-Identifier: GPL-2.0-only
/* Records behind open transactions; see held.h. */
#include "kbroker.h"
#include "nl.h"
#include "records/held.h"

/**
 * struct asking - a partition being asked for
 * @pos: the position that its device reported, or NULL
 * @records: result
 */
struct asking {
	const struct kbroker_position *pos;
	int64_t records;
};

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *stable = msg->attrs[KBROKER_A_PARTITION_LAST_STABLE_OFFSET];
	struct asking *ask = arg;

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

	if ((pos && pos->log_end <= pos->high_watermark) || kb_nl_connect(&nl))
		return;
	msg = kb_nl_request(&nl, KBROKER_CMD_PARTITION_GET, 0);
	kb_put_text(msg, KBROKER_A_PARTITION_BROKER, kb_broker_name());
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, (uint32_t)partition);
	kb_nl_exchange(&nl, msg, take_partition, &ask);
	nlmsg_free(msg);
	kb_nl_close(&nl);
	if (ask.records <= 0)
		return;
	if (!held->records)
		held->partition = partition;
	held->records += ask.records;
}

void kb_held_warn(const struct kb_held *held, const char *topic)
{
	if (held->records)
		kb_warn("topic %s: open transactions held back %lld record%s; see 'kbroker partition describe %s %d'",
			topic, (long long)held->records, held->records == 1 ? "" : "s", topic, held->partition);
}
