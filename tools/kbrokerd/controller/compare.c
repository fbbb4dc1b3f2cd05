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
/* Unclean elections wait so long for the logs of active brokers, once in each PATIENCE_AGAIN_MS. */
#define PATIENCE_MS		3000
#define PATIENCE_AGAIN_MS	30000

/**
 * struct kbd_contest - a leaderless partition whose logs are compared
 * @topic: the topic's UUID
 * @partition: number of the partition
 * @leader_epoch: its leader epoch, to which @tails belong
 * @waits: an eligible replica is up, so the comparison ends in an election by itself
 * @since_ms: when the partition began to wait
 * @again_ms: no leader is proposed before this time, since an earlier proposal may still be applied
 * @tails: the brokers' reports of where their logs end
 */
struct kbd_contest {
	u8 topic[KBD_UUID_SIZE];
	u32 partition;
	s32 leader_epoch;
	bool waits;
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
			u32 number, bool waits, u64 now_ms)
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
	if (old && old->leader_epoch == epoch)
		*contest = *old;
	else
		*contest = (struct kbd_contest) { .partition = number, .leader_epoch = epoch };
	contest->waits = waits;
	contest->since_ms = old && old->waits ? old->since_ms : now_ms;
	memcpy(contest->topic, topic->id, KBD_UUID_SIZE);
}

static void contests_update(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms)
{
	struct kbd_contests next = { .current = true, .patience_ms = all->patience_ms };
	const struct kbd_partition *part;
	unsigned int i;
	u32 number;

	if (all->current)
		return;
	for (i = 0; i < state->topics; i++) {
		for (number = 0; number < state->by_id[i]->partitions; number++) {
			part = &state->by_id[i]->partition[number];
			if (kbd_partition_is_vacant(part, &state->brokers))
				contest_add(&next, all, state->by_id[i], number,
					    kbd_partition_waits(part, &state->brokers), now_ms);
		}
	}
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

/**
 * struct outcome - the state of a comparison
 * @leader: the broker with the best log so far
 * @unclean: that log may lack committed records
 * @awaited: the brokers whose reports the election waits for
 * @needed: the brokers for which it waits without a time limit
 */
struct outcome {
	s32 leader;
	bool unclean;
	struct kbd_set awaited;
	struct kbd_set needed;
};

static void contest_choose(const struct kbd_contest *contest, const struct kbd_state *state,
			   struct outcome *out)
{
	const struct kbd_topic *topic = kbd_topic_by_id(state, contest->topic);
	const struct kbd_partition *part = &topic->partition[contest->partition];

	out->leader = kbd_partition_choose(part, &state->brokers, &contest->tails, &out->awaited,
					   &out->unclean);
	kbd_partition_needs(part, &state->brokers, &contest->tails, &out->needed);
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
	struct outcome out;

	contests_update(all, state, now_ms);
	kbd_begin(buf, KBD_APPOINT);
	*late = 0;
	for (i = 0; i < all->count && count < APPOINT_MAX; i++) {
		struct kbd_contest *contest = &all->contest[i];

		if (!contest->waits || now_ms < contest->again_ms)
			continue;
		contest_choose(contest, state, &out);
		if (out.needed.count || (out.awaited.count && now_ms - contest->since_ms < wait_ms))
			continue;
		if (cannot_read(&contest->tails, out.leader))
			continue;
		put_leader(buf, contest,
			   &state->brokers.broker[kbd_broker_place(state, out.leader)],
			   out.unclean);
		contest->again_ms = now_ms + AGAIN_MS;
		*late += !!out.awaited.count;
		count++;
	}
	return count;
}

/* ---- unclean elections ---- */

/* Choose the leader of the partition in @nest, which is a KBD_A_REPLICA of an unclean election. */
static s32 choose_unclean(const struct kbd_contests *all, const struct kbd_state *state,
			  const struct kbd_attr *nest, struct kbd_set *awaited)
{
	struct kbd_attr replica[KBROKER_A_REPLICA_MAX + 1];
	const struct kbd_contest *contest;
	const struct kbd_topic *topic;
	u32 number;

	kbd_open(nest, replica, KBROKER_A_REPLICA_MAX + 1);
	topic = replica[KBROKER_A_REPLICA_TOPIC_ID].data ?
		kbd_topic_by_id(state, replica[KBROKER_A_REPLICA_TOPIC_ID].data) :
		kbd_topic_find(state, kbd_text(&replica[KBROKER_A_REPLICA_TOPIC]));
	number = kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION]);
	contest = topic ? contest_find(all, topic->id, number) : NULL;
	awaited->count = 0;
	if (!contest)
		return KBD_NO_BROKER;
	return kbd_partition_choose_unclean(&topic->partition[number], &state->brokers,
					    &contest->tails, awaited);
}

bool kbd_contests_is_unclean(const struct kbd_message *msg)
{
	return msg->kind == KBD_ELECT && kbd_u8(&msg->attr[KBD_A_UNCLEAN]);
}

bool kbd_contests_delay(struct kbd_contests *all, const struct kbd_state *state,
			const struct kbd_message *msg, u64 now_ms)
{
	struct kbd_set awaited = { 0 };
	struct kbd_attr attr;
	size_t pos = 0;

	contests_update(all, state, now_ms);
	while (!awaited.count && kbd_each(msg->body, msg->len, &pos, &attr))
		if (attr.type == KBD_A_REPLICA)
			choose_unclean(all, state, &attr, &awaited);
	if (!awaited.count)
		return false;
	if (!all->patience_ms || now_ms > all->patience_ms + PATIENCE_AGAIN_MS)
		all->patience_ms = now_ms + PATIENCE_MS;
	return now_ms < all->patience_ms;
}

void kbd_contests_name_leaders(struct kbd_contests *all, const struct kbd_state *state,
			       const struct kbd_message *msg, u64 now_ms, struct kbd_buf *buf)
{
	struct kbd_attr attr, inner;
	struct kbd_set awaited;
	size_t pos = 0, at, nest;
	s32 id;

	contests_update(all, state, now_ms);
	kbd_begin(buf, KBD_ELECT);
	kbd_put_u8(buf, KBD_A_UNCLEAN, 1);
	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_REPLICA)
			continue;
		nest = kbd_nest(buf, KBD_A_REPLICA);
		for (at = 0; kbd_each(attr.data, attr.len, &at, &inner);)
			if (inner.type != KBROKER_A_REPLICA_LEADER)
				kbd_put(buf, inner.type, inner.data, inner.len);
		id = choose_unclean(all, state, &attr, &awaited);
		if (id != KBD_NO_BROKER)
			kbd_put_u32(buf, KBROKER_A_REPLICA_LEADER, id);
		kbd_nest_end(buf, nest);
	}
}

/* ---- the status ---- */

/**
 * struct waiting - elections that wait for the logs of brokers
 * @count: their number
 * @brokers: the first of those brokers
 */
struct waiting {
	unsigned int count;
	struct kbd_set brokers;
};

static void waiting_add(struct waiting *waiting, const struct kbd_set *brokers)
{
	unsigned int i;

	waiting->count++;
	for (i = 0; i < brokers->count; i++)
		kbd_set_add(&waiting->brokers, brokers->id[i]);
}

static void waiting_put(struct kbd_buf *buf, const struct waiting *waiting, const char *how_long)
{
	char ids[KBD_SET_TEXT_SIZE], text[256];

	snprintf(text, sizeof(text),
		 "the election in %u partition%s waits for the logs of broker%s %.60s, %s",
		 waiting->count, waiting->count == 1 ? "" : "s",
		 waiting->brokers.count == 1 ? "" : "s", kbd_set_text(&waiting->brokers, ids),
		 how_long);
	kbd_put_text(buf, KBD_A_MESSAGE, text);
}

void kbd_contests_describe(struct kbd_contests *all, const struct kbd_state *state, u64 now_ms, u64 wait_ms,
			   struct kbd_buf *buf)
{
	struct waiting limited = { 0 }, unlimited = { 0 };
	u64 until_ms = now_ms;
	struct outcome out;
	char how_long[64];
	unsigned int i;

	contests_update(all, state, now_ms);
	for (i = 0; i < all->count; i++) {
		if (!all->contest[i].waits)
			continue;
		contest_choose(&all->contest[i], state, &out);
		if (out.needed.count) {
			waiting_add(&unlimited, &out.needed);
		} else if (out.awaited.count) {
			waiting_add(&limited, &out.awaited);
			if (all->contest[i].since_ms + wait_ms > until_ms)
				until_ms = all->contest[i].since_ms + wait_ms;
		}
	}
	snprintf(how_long, sizeof(how_long), "at most %u more seconds",
		 (unsigned int)((until_ms - now_ms + 999) / 1000));
	if (unlimited.count)
		waiting_put(buf, &unlimited, "without a time limit");
	else if (limited.count)
		waiting_put(buf, &limited, how_long);
}
