// SPDX-License-Identifier: GPL-2.0-only
/* A client of the consumer group protocol; see consumer_test.h. */

#include "tests/lib/consumer_test.h"

static void kbr_cgt_tell(void *ctx, const struct kbr_consumer_answer *answer)
{
	struct kbr_cgt_client *c = ctx;
	u32 i;

	c->code = answer->code;
	c->why = answer->why;
	c->news = answer->assigned;
	if (answer->code)
		return;
	snprintf(c->id, sizeof(c->id), "%.*s", answer->member_id.len, answer->member_id.at);
	c->epoch = answer->epoch;
	if (!answer->assigned)
		return;
	for (i = 0, c->assigned = 0; i < answer->assigned->count; i++)
		c->assigned |= BIT(answer->assigned->at[i].partition);
}

static bool kbr_cgt_may_use(void *ctx, const struct kbr_topic *topic, unsigned int what)
{
	return !((struct kbr_cgt_client *)ctx)->denied;
}

/* The partitions of "t" that it reads */
static void kbr_cgt_owned(struct kbr_cgt_client *c, struct kbr_group_part part[32],
			  struct kbr_group_parts *parts)
{
	struct kbr_topic *topic = kbr_topic_lookup(c->gt->broker, "t");
	u32 i;

	parts->at = part;
	parts->count = 0;
	for (i = 0; i < 32 && topic; i++) {
		if (!(c->owned & BIT(i)))
			continue;
		memcpy(part[parts->count].topic, topic->id, sizeof(part->topic));
		part[parts->count].partition = i;
		part[parts->count++].epoch = 0;
	}
	kbr_topic_put(topic);
}

static s16 kbr_cgt_send(struct kbr_cgt_client *c, struct kbr_consumer_beat *beat)
{
	struct kbr_group_wait wait = {};
	bool valid;

	beat->member_id = kbr_gt_str(c->id);
	beat->instance_id = kbr_gt_str(c->instance);
	beat->client_id = kbr_gt_str("c");
	beat->client_host = kbr_gt_str("/192.0.2.1");
	beat->rack.len = -1;
	beat->may_use = kbr_cgt_may_use;
	beat->ctx = c;
	beat->access = c->denied;
	valid = kbr_consumer_beat(c->gt->group, beat, c->gt->now, &wait, kbr_cgt_tell, c);
	if (!valid)
		valid = kbr_gt_until(kbr_consumer_beat_again(&wait)) &&
			kbr_consumer_beat_again(&wait) > 0;
	kbr_group_wait_drop(&wait);
	if (!valid)
		c->code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return c->code;
}

s16 kbr_cgt_beat(struct kbr_cgt_client *c)
{
	const struct kbr_str topic = kbr_gt_str("t");
	struct kbr_group_part part[32];
	bool join = !c->epoch, full = join || c->full;
	struct kbr_consumer_beat beat = {
		.epoch = c->epoch,
		.rebalance_timeout_ms = full ? KBR_GT_REBALANCE_MS : -1,
		.names = &topic,
		.names_count = full ? !c->regex : -1,
		.regex = kbr_gt_str(full ? c->regex : NULL),
		.assignor = kbr_gt_str(full ? c->assignor : NULL),
		.owned_known = true,
	};

	if (join)
		c->owned = 0;
	kbr_cgt_owned(c, part, &beat.owned);
	c->full = kbr_cgt_send(c, &beat);
	return c->code;
}

bool kbr_cgt_settle(struct kbr_cgt_client *c)
{
	u32 before = c->owned;

	/* First it gives up, and says so; then it begins with others. */
	c->owned = c->owned & ~c->assigned ? c->owned & c->assigned : c->assigned;
	return c->owned != before;
}

s16 kbr_cgt_leave(struct kbr_cgt_client *c, s32 epoch)
{
	struct kbr_consumer_beat beat = {
		.epoch = epoch, .rebalance_timeout_ms = -1, .names_count = -1, .regex.len = -1,
		.assignor.len = -1,
	};

	c->owned = 0;
	kbr_cgt_send(c, &beat);
	c->epoch = 0;
	return c->code;
}

s16 kbr_cgt_commit(struct kbr_cgt_client *c, s32 partition, s64 offset)
{
	struct kbr_gt_member m = { .gt = c->gt, .generation = c->epoch };

	strscpy(m.id, c->id, sizeof(m.id));
	return kbr_gt_commit(c->gt, &m, "t", partition, offset);
}
