// SPDX-License-Identifier: GPL-2.0-only
/* The state after the loss of the majority: five brokers, of which 1 and 2 survive. */
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/state/rescue.h"
#include "tap.h"

#define LAST_INDEX	77
#define OLD_EPOCH	40
#define SET(...)	((struct kbd_set) { sizeof((s32[]){ __VA_ARGS__ }) / sizeof(s32), { __VA_ARGS__ } })

static const struct kbd_survivors survivors = { 2, { 1, 2 } };

static struct kbd_state *five_brokers(u32 level)
{
	struct kbd_state *state = kbd_state_new();
	s32 id;

	kbd_state_set_level(state, level);
	state->index = LAST_INDEX;
	for (id = 1; id <= 5; id++) {
		kbd_state_add_broker(state, id);
		kbd_broker_find(&state->brokers, id)->epoch = state->next_epoch++;
	}
	return state;
}

/* A topic with one partition, whose UUID is its first letter */
static struct kbd_topic *add_topic(struct kbd_state *state, const char *name, struct kbd_set replicas)
{
	const u8 id[KBD_UUID_SIZE] = { name[0] };
	struct kbd_topic *topic = kbd_state_add_topic(state, name, id);
	const struct kbd_set none = { 0 };

	topic->factor = replicas.count;
	kbd_topic_set_config(topic, "min.insync.replicas", "2");
	kbd_topic_grow(state, topic, 1);
	kbd_partition_init(topic->partition, &state->brokers, &replicas, 2);
	topic->partition->leader_epoch = OLD_EPOCH;
	kbd_state_index(state, topic, 0, &none);
	return topic;
}

/* The other daemons get the state from a snapshot, and loading one checks it. */
static void reload(struct kbd_state **state)
{
	struct kbd_buf buf = { 0 };
	char why[KBD_WHY_SIZE];

	kbd_state_save(*state, &buf);
	kbd_state_free(*state);
	*state = kbd_state_load(buf.data, buf.len, why);
	kbd_buf_free(&buf);
	if (!expect(*state))
		abort();
}

static void rescue(struct kbd_state **state)
{
	kbd_rescue_begin(*state, (*state)->index, &survivors);
	reload(state);
}

/* Broker @id reports a topic without configs whose log ends at @end; without @name, the end of its list. */
static void report(struct kbd_state **state, s32 id, const char *name, s32 end)
{
	const s32 log[] = { 0, OLD_EPOCH, end < 0 ? -1 : 0, end };
	const u8 uuid[KBD_UUID_SIZE] = { name ? name[0] : 0 };
	struct kbd_buf buf = { 0 };
	struct kbd_result result;
	struct kbd_message msg;
	size_t nest;

	kbd_begin(&buf, KBD_FOUND);
	kbd_put_u8(&buf, KBD_A_LAST, !name);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, kbd_broker_find(&(*state)->brokers, id)->epoch);
	kbd_nest_end(&buf, nest);
	if (name) {
		nest = kbd_nest(&buf, KBD_A_TOPIC);
		kbd_put(&buf, KBROKER_A_TOPIC_ID, uuid, sizeof(uuid));
		kbd_put_text(&buf, KBROKER_A_TOPIC_NAME, name);
		kbd_put_u16(&buf, KBROKER_A_TOPIC_REPLICATION_FACTOR, 3);
		kbd_put_u32(&buf, KBROKER_A_TOPIC_PARTITIONS, 1);
		kbd_put_ids(&buf, KBROKER_A_TOPIC_LOGS, log, 4);
		kbd_nest_end(&buf, nest);
	}
	expect_eq(kbd_decode(&msg, buf.data, buf.len, result.text), 0);
	kbd_apply(*state, (*state)->index + 1, &msg, &result);
	expect_eq(result.err, 0);
	kbd_buf_free(&buf);
	reload(state);
}

static void finish(struct kbd_state **state)
{
	report(state, 1, NULL, 0);
	expect((*state)->rescuing && !(*state)->topics);
	report(state, 2, NULL, 0);
	expect(!(*state)->rescuing && !(*state)->recovering);
}

static struct kbd_partition *partition(const struct kbd_state *state, const char *name)
{
	return kbd_topic_find(state, name)->partition;
}

static void test_parse(void)
{
	static const char *const wrong[] = { "one", "1;2", "-1", "+1", "1-3", "1x", "99999999999999999999" };
	struct kbd_survivors some = { 0 };
	unsigned int i;

	expect(kbd_survivors_parse(&some, " 4, 0,4 7\r\n"));
	expect_eq(some.count, 3);
	expect(kbd_survivors_has(&some, 0) && kbd_survivors_has(&some, 7) && !kbd_survivors_has(&some, 1));
	for (i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		expect(!kbd_survivors_parse(&some, wrong[i]));
}

static void test_risk(void)
{
	struct kbd_partition part = { .replicas = SET(3, 4, 5), .isr = SET(3) };

	expect_eq(kbd_rescue_risk(&part, &survivors), KBD_RISK_GONE);
	part.replicas = SET(1, 2, 3);
	expect_eq(kbd_rescue_risk(&part, &survivors), KBD_RISK_BEHIND);
	part.elr = SET(2);
	expect_eq(kbd_rescue_risk(&part, &survivors), KBD_RISK_NONE);
	part.elr.count = 0;
	part.isr = SET(3, 1);
	expect_eq(kbd_rescue_risk(&part, &survivors), KBD_RISK_NONE);
}

static void test_logs(void)
{
	struct kbd_state *state = five_brokers(KBD_LEVEL);

	kbd_topic_set_config(add_topic(state, "both", SET(1, 2, 3)), "unclean.leader.election.enable", "true");
	add_topic(state, "moved", SET(3, 4, 5));
	add_topic(state, "gone", SET(3, 4, 5));
	add_topic(state, "damaged", SET(2, 4, 5));
	rescue(&state);
	report(&state, 1, "both", 10);
	report(&state, 2, "both", 20);
	report(&state, 2, "moved", 5);
	report(&state, 2, "later", 5);
	report(&state, 2, "damaged", -1);
	finish(&state);
	expect_eq(state->brokers.count, 2);
	expect(kbd_set_equal(&partition(state, "both")->replicas, &SET(2, 1)));
	expect(kbd_set_equal(&partition(state, "both")->isr, &SET(2)));
	expect_eq(partition(state, "both")->leader, 2);
	expect(partition(state, "both")->unclean_epoch > OLD_EPOCH);
	expect(kbd_set_equal(&partition(state, "moved")->replicas, &SET(2)));
	expect_eq(partition(state, "later")->leader, 2);
	expect_eq(partition(state, "damaged")->leader, 2);
	expect(partition(state, "gone")->leader != KBD_NO_BROKER && !kbd_topic_find(state, "gone")->undeleted);
	/* The configs are those of the log, which a broker may have missed. */
	expect_eq(partition(state, "both")->min_isr, 2);
	expect_eq(kbd_topic_find(state, "both")->factor, 2);
	kbd_state_free(state);
}

static void test_epochs(void)
{
	u32 level;

	for (level = 0; level <= KBD_LEVEL; level++) {
		struct kbd_state *state = five_brokers(level);

		add_topic(state, "topic", SET(1, 3, 4));
		kbd_entries_set(&state->entries, "user", "alice", 3);
		rescue(&state);
		report(&state, 1, "topic", 10);
		finish(&state);
		expect_eq(state->level, KBD_LEVEL);
		expect(state->brokers.broker[0].epoch >= 5 + KBD_RESCUE_EPOCHS);
		expect(partition(state, "topic")->leader_epoch > OLD_EPOCH + KBD_RESCUE_EPOCHS);
		expect(state->epoch_floor > OLD_EPOCH + KBD_RESCUE_EPOCHS);
		expect(kbd_entries_find(&state->entries, "user"));
		expect_eq(state->entries.index, LAST_INDEX + KBD_RESCUE_INDEXES);
		kbd_state_free(state);
	}
}

static void test_deleted(void)
{
	struct kbd_state *state = five_brokers(KBD_LEVEL);

	kbd_state_keep_topic(state, add_topic(state, "deleted", SET(3, 4, 5)), false);
	kbd_state_keep_topic(state, add_topic(state, "purged", SET(2, 4, 5)), true);
	rescue(&state);
	report(&state, 2, "purged", 10);
	finish(&state);
	expect_eq(state->topics, 0);
	if (expect_eq(state->deletions, 1))
		expect(state->deleted->purge && state->deleted->holders == 1);
	kbd_state_free(state);
}

static void test_twice(void)
{
	struct kbd_state *state = five_brokers(KBD_LEVEL);

	add_topic(state, "topic", SET(1, 2, 3));
	rescue(&state);
	report(&state, 2, "topic", 99);
	report(&state, 2, NULL, 0);
	rescue(&state);
	report(&state, 1, "topic", 10);
	finish(&state);
	expect(kbd_set_equal(&partition(state, "topic")->replicas, &SET(1)));
	expect_eq(partition(state, "topic")->min_isr, 2);
	kbd_state_free(state);
}

static void test_growing(void)
{
	u32 level;

	for (level = 5; level <= 6; level++) {
		struct kbd_state *state = five_brokers(level);
		struct kbd_topic *topic = add_topic(state, "topic", SET(1));
		struct kbd_partition *part;

		expect_eq(kbd_partition_reassign(topic->partition, &state->brokers, &SET(1, 2, 3), level), KBD_OK);
		reload(&state);
		part = partition(state, "topic");
		expect_eq(kbd_partition_minimum(part), level == 6 ? 1 : 2);
		/* If the leader commits alone, a replica that drops out is not eligible. */
		part->isr = SET(1, 2);
		kbd_broker_find(&state->brokers, 2)->fenced = true;
		kbd_partition_update(part, &state->brokers);
		expect_eq(part->elr.count, level == 6 ? 0 : 1);
		kbd_broker_find(&state->brokers, 2)->fenced = false;
		part->isr = SET(1, 2, 3);
		kbd_partition_update(part, &state->brokers);
		expect_eq(kbd_partition_minimum(part), 2);
		kbd_state_free(state);
	}
}

const struct tap_case rescue_cases[] = {
	{ "rescue: lists of survivors", test_parse },
	{ "rescue: partitions that may lose records", test_risk },
	{ "rescue: the best log of any survivor leads", test_logs },
	{ "rescue: epochs and indexes are new, from any level", test_epochs },
	{ "rescue: deleted topics stay deleted", test_deleted },
	{ "rescue: a second one keeps the topics, and voids the reports", test_twice },
	{ "rescue: a partition stays writable while it gets replicas", test_growing },
	{ }
};
