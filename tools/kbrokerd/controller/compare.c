// SPDX-License-Identifier: GPL-2.0-or-later
/* The controller's elections after an outage; see compare.h. */
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "compare.h"

/* Maximum number of partitions in one KBD_APPOINT entry */
#define APPOINT_MAX	1000
/* Milliseconds until a leader is proposed again for the same partition */
#define AGAIN_MS	1000

/**
 * struct kbd_contest - a partition that waits for a comparison of its logs
 * @topic: the topic's UUID
 * @partition: number of the partition
 * @leader_epoch: its leader epoch, to which @tails belong
 * @since_ms: when the partition began to wait
 * @again_ms: no leader is proposed before this time, since an earlier proposal may still be applied
 * @tails: the brokers' reports of where their logs end
 */
struct kbd_contest {
	u8 topic[KBD_UUID_SIZE];
	u32 partition;
	s32 leader_epoch;
	u64 since_ms;
	u64 again_ms;
	struct kbd_tails tails;
};

void kbd_contests_clear(struct kbd_contests *all)
{
	free(all->contest);
	memset(all, 0, sizeof(*all));
}

static int compare_contests(const void *x, const void *y)
{
	const struct kbd_contest *a = x, *b = y;

	return memcmp(a->topic, b->topic, KBD_UUID_SIZE) ?:
	       (a->partition > b->partition) - (a->partition < b->partition);
}

static struct kbd_contest *contest_find(const struct kbd_contests *all, const u8 *topic, u32 partition)
{
	struct kbd_contest key;

	if (!all->count)
		return NULL;
	memcpy(key.topic, topic, KBD_UUID_SIZE);
	key.partition = partition;
	return bsearch(&key, all->contest, all->count, sizeof(key), compare_contests);
}

/* Append partition @number to @next, and carry over its reports and waiting time from @all. */
static void contest_add(struct kbd_contests *next, const struct kbd_contests *all, const struct kbd_topic *topic,
			u32 number, u64 now_ms)
{
	const struct kbd_contest *old = contest_find(all, topic->id, number);
	s32 epoch = topic->partition[number].leader_epoch;
	struct kbd_contest *contest;

	/* Double the array whenever the count reaches a power of two. */
	if (!(next->count & (next->count - 1)))
		next->contest = reallocarray(next->contest, 2 * next->count + 1, sizeof(*contest));
	if (!next->contest)
		abort();
	contest = &next->contest[next->count++];
	if (old && old->leader_epoch == epoch) {
		*contest = *old;
		return;
	}
	*contest = (struct kbd_contest) {
		.partition = number,
		.leader_epoch = epoch,
		.since_ms = old ? old->since_ms : now_ms,
	};
	memcpy(contest->topic, topic->id, KBD_UUID_SIZE);
}

static void contests_update(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms)
{
	struct kbd_contests next = { .current = true };
	unsigned int i;
	u32 number;

	if (all->current)
		return;
	for (i = 0; i < state->topics; i++)
		for (number = 0; number < state->by_id[i]->partitions; number++)
			if (kbd_partition_waits(&state->by_id[i]->partition[number], &state->brokers))
				contest_add(&next, all, state->by_id[i], number, now_ms);
	free(all->contest);
	*all = next;
}

static void read_log(const struct kbd_attr *replica, struct kbd_log *log)
{
	const struct kbd_attr *earlier = &replica[KBROKER_A_REPLICA_EARLIER_EPOCHS];
	u64 pair[2];

	*log = (struct kbd_log) {
		.tail.epoch = kbd_u32(&replica[KBROKER_A_REPLICA_LAST_EPOCH]),
		.tail.end = kbd_u64(&replica[KBROKER_A_REPLICA_LOG_END]),
		.committed = kbd_u64(&replica[KBROKER_A_REPLICA_HIGH_WATERMARK]),
	};
	for (; log->epochs < earlier->len / sizeof(pair); log->epochs++) {
		memcpy(pair, earlier->data + log->epochs * sizeof(pair), sizeof(pair));
		log->earlier[log->epochs] = (struct kbd_tail) { be64toh(pair[0]), be64toh(pair[1]) };
	}
}

void kbd_contests_hear(struct kbd_contests *all, const struct kbd_state *state, const struct kbd_message *msg,
		       u64 now_ms)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1], replica[KBROKER_A_REPLICA_MAX + 1];
	const struct kbd_broker *broker;
	struct kbd_contest *contest;
	struct kbd_log log;
	size_t pos = 0;

	kbd_open(&msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find((struct kbd_brokers *)&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return;
	contests_update(all, state, now_ms);
	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_REPLICA)
			continue;
		kbd_open(&attr, replica, KBROKER_A_REPLICA_MAX + 1);
		if (!replica[KBROKER_A_REPLICA_TOPIC_ID].data)
			continue;
		contest = contest_find(all, replica[KBROKER_A_REPLICA_TOPIC_ID].data,
				       kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION]));
		/* Ignore reports from another leader epoch: the log may have changed since. */
		if (!contest || contest->leader_epoch != (s32)kbd_u32(&replica[KBROKER_A_REPLICA_LEADER_EPOCH]))
			continue;
		read_log(replica, &log);
		kbd_tails_set(&contest->tails, broker->id, broker->epoch, &log);
	}
}

static s32 contest_choose(const struct kbd_contest *contest, const struct kbd_state *state,
			  struct kbd_set *awaited, bool *unclean)
{
	return kbd_partition_choose(&kbd_topic_by_id(state, contest->topic)->partition[contest->partition],
				    &state->brokers, &contest->tails, awaited, unclean);
}

/* A broker that cannot read its log must not lead: the others would give up theirs to copy it. */
static bool cannot_read(const struct kbd_tails *tails, s32 id)
{
	int i;

	for (i = 0; i < tails->from.count; i++)
		if (tails->from.id[i] == id)
			return tails->log[i].tail.end < 0;
	return false;
}

static void put_leader(struct kbd_buf *buf, const struct kbd_contest *contest, const struct kbd_broker *leader,
		       bool unclean)
{
	size_t nest = kbd_nest(buf, KBD_A_PARTITION);
	size_t inner = kbd_nest(buf, KBD_A_REPLICA);

	kbd_put(buf, KBROKER_A_REPLICA_TOPIC_ID, contest->topic, KBD_UUID_SIZE);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION, contest->partition);
	kbd_put_u32(buf, KBROKER_A_REPLICA_LEADER, leader->id);
	kbd_put_u32(buf, KBROKER_A_REPLICA_LEADER_EPOCH, contest->leader_epoch);
	kbd_nest_end(buf, inner);
	kbd_put_u64(buf, KBD_A_EPOCH, leader->epoch);
	kbd_put_u8(buf, KBD_A_UNCLEAN, unclean);
	kbd_nest_end(buf, nest);
}

unsigned int kbd_contests_decide(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms,
				 u64 wait_ms, struct kbd_buf *buf, unsigned int *late)
{
	unsigned int count = 0, i;
	struct kbd_set awaited;
	bool unclean;
	s32 id;

	contests_update(all, state, now_ms);
	kbd_begin(buf, KBD_APPOINT);
	*late = 0;
	for (i = 0; i < all->count && count < APPOINT_MAX; i++) {
		struct kbd_contest *contest = &all->contest[i];

		if (now_ms < contest->again_ms)
			continue;
		id = contest_choose(contest, state, &awaited, &unclean);
		if (awaited.count && now_ms - contest->since_ms < wait_ms)
			continue;
		if (cannot_read(&contest->tails, id))
			continue;
		put_leader(buf, contest, kbd_broker_find((struct kbd_brokers *)&state->brokers, id), unclean);
		contest->again_ms = now_ms + AGAIN_MS;
		*late += !!awaited.count;
		count++;
	}
	return count;
}

void kbd_contests_describe(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms, u64 wait_ms,
			   struct kbd_buf *buf)
{
	char ids[KBD_REPLICAS_MAX * 12] = "", text[256];
	struct kbd_set awaited, brokers = { 0 };
	unsigned int count = 0, len = 0, i, j;
	u64 until_ms = now_ms;
	bool unclean;

	contests_update(all, state, now_ms);
	for (i = 0; i < all->count; i++) {
		contest_choose(&all->contest[i], state, &awaited, &unclean);
		if (!awaited.count)
			continue;
		count++;
		for (j = 0; j < awaited.count; j++)
			kbd_set_add(&brokers, awaited.id[j]);
		if (all->contest[i].since_ms + wait_ms > until_ms)
			until_ms = all->contest[i].since_ms + wait_ms;
	}
	if (!count)
		return;
	for (i = 0; i < brokers.count; i++)
		len += snprintf(ids + len, sizeof(ids) - len, "%s%d", i ? "," : "", brokers.id[i]);
	snprintf(text, sizeof(text),
		 "the election in %u partition%s waits for the logs of broker%s %.120s, at most %u more seconds",
		 count, count == 1 ? "" : "s", brokers.count == 1 ? "" : "s", ids,
		 (unsigned int)((until_ms - now_ms + 999) / 1000));
	kbd_put_text(buf, KBD_A_MESSAGE, text);
}
