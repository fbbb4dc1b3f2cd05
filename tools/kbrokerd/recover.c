// SPDX-License-Identifier: GPL-2.0-or-later
/* Builds the cluster's topics from what its brokers have on their disks; see recover.h. */
#include <stdlib.h>
#include <string.h>

#include "adopt.h"
#include "goals.h"
#include "recover.h"

/* Size of a log in the attribute "logs": partition, leader epoch, end */
#define LOG_BYTES	16
/* Leader epochs that are left out: clients may have seen later ones than those of the last records. */
#define EPOCH_GAP	1000
/* In the place of a broker's index: the report comes from the log that a rescue has replaced. */
#define OLD_LOG		KBD_BROKERS_MAX

/**
 * struct report - what a broker says about some partitions of a topic
 * @broker: node.id; KBD_NO_BROKER for the old log of a rescue, which has no logs
 * @nest: all attributes
 * @id: UUID of the topic
 * @name: its name
 * @partitions: its number of partitions
 * @deleted: it is deleted at this broker
 * @logs: the logs
 */
struct report {
	s32 broker;
	struct kbd_attr nest;
	const u8 *id;
	const char *name;
	u32 partitions;
	bool deleted;
	struct kbd_attr logs;
};

/**
 * struct found - a topic that brokers have reported
 * @report: their reports
 * @count: number of reports
 * @votes: number of brokers that have the topic, less those at which it is deleted
 */
struct found {
	const struct report *report;
	size_t count;
	int votes;
};

/**
 * struct copies - the logs of a partition
 * @all: brokers that have one
 * @best: those whose logs go furthest
 * @tail: how far that is
 * @whole: number of logs whose ends are known
 */
struct copies {
	struct kbd_set all;
	struct kbd_set best;
	struct kbd_tail tail;
	unsigned int whole;
};

static void *zeroed_array(size_t count, size_t size)
{
	void *array = calloc(count + 1, size);

	if (!array)
		abort();
	return array;
}

static void pass_epoch(struct kbd_state *state, s32 epoch)
{
	if (epoch < KBD_RECOVER_EPOCH_MAX && epoch + EPOCH_GAP > state->epoch_floor)
		state->epoch_floor = epoch + EPOCH_GAP;
}

void kbd_recover_begin(struct kbd_state *state)
{
	struct kbd_topic *topic;
	unsigned int i;
	u32 number;

	while (state->topics) {
		topic = state->by_name[state->topics - 1];
		for (number = 0; number < topic->partitions; number++)
			pass_epoch(state, topic->partition[number].leader_epoch);
		kbd_state_del_topic(state, topic);
	}
	/* Records that were to be removed cannot have come back since the copy was made. */
	for (i = state->deletions; i--;)
		if (!state->deleted[i].purge)
			kbd_state_forget_deleted(state, &state->deleted[i]);
	kbd_goals_drop(state);
	state->recovering = true;
}

/* ---- reports ---- */

/* Return: false if @nest does not describe a topic. */
static bool report_read(const struct kbd_attr *nest, struct report *report)
{
	struct kbd_attr attr[KBROKER_A_TOPIC_MAX + 1];

	kbd_open(nest, attr, KBROKER_A_TOPIC_MAX + 1);
	report->nest = *nest;
	report->id = attr[KBROKER_A_TOPIC_ID].data;
	report->name = kbd_text(&attr[KBROKER_A_TOPIC_NAME]);
	report->partitions = kbd_u32(&attr[KBROKER_A_TOPIC_PARTITIONS]);
	report->deleted = attr[KBROKER_A_TOPIC_DELETED].data;
	report->logs = attr[KBROKER_A_TOPIC_LOGS];
	return report->id && *report->name && report->partitions &&
	       report->partitions <= KBROKER_TOPIC_PARTITIONS_MAX && !(report->logs.len % LOG_BYTES) &&
	       kbd_u16(&attr[KBROKER_A_TOPIC_REPLICATION_FACTOR]);
}

bool kbd_recover_is_valid(const struct kbd_attr *topic)
{
	struct report report;

	return topic->len <= KBD_FOUND_TOPIC_MAX && report_read(topic, &report);
}

/* The next log of @report. Return: false if there is none. */
static bool report_next_log(const struct report *report, size_t *pos, u32 *number, struct kbd_tail *tail)
{
	const u8 *at;

	if (*pos >= report->logs.len)
		return false;
	at = report->logs.data + *pos;
	*number = kbd_get_be32(at);
	tail->epoch = kbd_get_be32(at + 4);
	tail->end = kbd_get_be64(at + 8);
	*pos += LOG_BYTES;
	return true;
}

/*
 * The next part of a report; its @topic has no data if it is the end. What a broker said before
 * it registered again does not count. Return: the index of the broker, OLD_LOG, or -1 after the last report.
 */
static int found_next(const struct kbd_state *state, size_t *pos, struct kbd_attr *topic)
{
	struct kbd_attr nest, attr[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];
	const struct kbd_broker *broker;

	while (kbd_each(state->found.data, state->found.len, pos, &nest)) {
		kbd_open(&nest, attr, KBD_A_END);
		kbd_open(&attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
		broker = kbd_broker_find((struct kbd_brokers *)&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
		*topic = attr[KBD_A_TOPIC];
		if (broker && broker->epoch == (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
			return broker - state->brokers.broker;
		if (state->rescuing && (s32)kbd_u32(&peer[KBROKER_A_PEER_ID]) == KBD_NO_BROKER)
			return OLD_LOG;
	}
	return -1;
}

s32 kbd_recover_awaited(const struct kbd_state *state)
{
	bool complete[OLD_LOG + 1] = { false };
	struct kbd_attr topic;
	unsigned int i;
	size_t pos = 0;
	int at;

	while ((at = found_next(state, &pos, &topic)) >= 0)
		complete[at] |= !topic.data;
	for (i = 0; i < state->brokers.count; i++)
		if (!complete[i])
			return state->brokers.broker[i].id;
	return KBD_NO_BROKER;
}

/* By topic and broker, and otherwise as they came: no two are equal, so all daemons get one order. */
static int compare_reports(const void *x, const void *y)
{
	const struct report *a = x, *b = y;
	int order = memcmp(a->id, b->id, KBD_UUID_SIZE);

	if (order)
		return order;
	if (a->broker != b->broker)
		return a->broker < b->broker ? -1 : 1;
	return (a->nest.data > b->nest.data) - (a->nest.data < b->nest.data);
}

/* All reports, sorted; for free() */
static struct report *reports_collect(const struct kbd_state *state, size_t *count)
{
	struct report *reports;
	struct kbd_attr topic;
	size_t pos = 0, room = 0;
	int at;

	while (found_next(state, &pos, &topic) >= 0)
		room++;
	reports = zeroed_array(room, sizeof(*reports));
	*count = 0;
	for (pos = 0; (at = found_next(state, &pos, &topic)) >= 0;)
		if (report_read(&topic, &reports[*count]))
			reports[(*count)++].broker = at == OLD_LOG ? KBD_NO_BROKER : state->brokers.broker[at].id;
	qsort(reports, *count, sizeof(*reports), compare_reports);
	return reports;
}

/* ---- partitions ---- */

static void copies_add(struct copies *copies, s32 id, const struct kbd_tail *tail)
{
	int order;

	/* A report may have come twice. */
	if (!kbd_set_add(&copies->all, id) || tail->end < 0)
		return;
	order = copies->whole++ ? kbd_tail_compare(tail, &copies->tail) : 1;
	if (order > 0)
		copies->best.count = 0;
	/* Of two that are equal, the one that has an epoch says more. */
	if (order > 0 || (!order && tail->epoch >= 0))
		copies->tail = *tail;
	if (order >= 0)
		kbd_set_add(&copies->best, id);
}

/* The brokers with logs become @replicas. The best ones come first, and take turns as the preferred leader. */
static void copies_place(const struct copies *copies, unsigned int turn, struct kbd_set *replicas)
{
	unsigned int i;

	for (i = 0; i < copies->best.count; i++)
		kbd_set_add(replicas, copies->best.id[(turn + i) % copies->best.count]);
	for (i = 0; i < copies->all.count; i++)
		kbd_set_add(replicas, copies->all.id[i]);
}

/*
 * An acknowledged record is on at least min.insync.replicas of the replicas. If as many logs are
 * missing, it may have been on those alone: then no replica is in sync, and only an unclean election
 * gives the partition a leader. That would be the first replica.
 */
static void partition_build(const struct kbd_state *state, struct kbd_topic *topic, u32 number,
			    const struct copies *copies)
{
	const struct kbd_brokers *brokers = &state->brokers;
	struct kbd_partition *part = &topic->partition[number];
	unsigned int min = part->min_isr < topic->factor ? part->min_isr : topic->factor;
	bool known = copies->whole + (min ? min : 1) > topic->factor;
	unsigned int turn = topic->id[0] + number, wanted = known ? topic->factor : 1, i;

	copies_place(copies, turn, &part->replicas);
	/* Other brokers take the place of missing logs. */
	for (i = 0; i < brokers->count && part->replicas.count < wanted; i++)
		kbd_set_add(&part->replicas, brokers->broker[(turn + i) % brokers->count].id);
	if (known)
		part->isr = copies->best;
	kbd_partition_restore(part, brokers, state->epoch_floor);
}

/*
 * In a rescue the operator has accepted the loss of the missing logs. The best log leads, or else a damaged or an
 * empty one. No broker takes the place of a missing log, since writers would wait for its copy.
 */
static void partition_rescue(const struct kbd_state *state, struct kbd_topic *topic, u32 number,
			     const struct copies *copies)
{
	const struct kbd_brokers *brokers = &state->brokers;
	struct kbd_partition *part = &topic->partition[number];
	unsigned int turn = topic->id[0] + number;

	copies_place(copies, turn, &part->replicas);
	if (!part->replicas.count)
		kbd_set_add(&part->replicas, brokers->broker[turn % brokers->count].id);
	part->isr = copies->best;
	kbd_set_add(&part->isr, part->replicas.id[0]);
	kbd_partition_restore(part, brokers, state->epoch_floor);
	/* Followers set aside the records that the leader lacks. */
	part->unclean_epoch = part->leader_epoch;
}

/* ---- topics ---- */

/* The tail of the log in @report that goes furthest */
static struct kbd_tail report_tail(const struct report *report)
{
	struct kbd_tail best = { -1, -1 }, tail;
	size_t pos = 0;
	u32 number;

	while (report_next_log(report, &pos, &number, &tail))
		if (kbd_tail_compare(&tail, &best) > 0)
			best = tail;
	return best;
}

/* Brokers that were off may have missed changes. Is @a likely to be newer than @b? */
static bool report_is_newer(const struct report *a, const struct report *b)
{
	struct kbd_tail x = report_tail(a), y = report_tail(b);

	if (a->partitions != b->partitions)
		return a->partitions > b->partitions;
	/* The old log has all that its own broker was told. */
	return b->broker != KBD_NO_BROKER && kbd_tail_compare(&x, &y) > 0;
}

static void topic_rescue(const struct kbd_state *state, struct kbd_topic *topic, const struct found *found)
{
	size_t i;

	/* New partitions must find brokers. The minimum stays, for the time when the replicas are back. */
	topic->own_minimum = kbd_topic_config(topic, "min.insync.replicas");
	if (topic->factor > state->brokers.count)
		topic->factor = state->brokers.count;
	/* A broker that has never heard of the topic must not miss its logs. */
	topic->undeleted = 0;
	for (i = 0; i < found->count; i++)
		if (found->report[i].deleted && found->report[i].logs.len)
			topic->undeleted = topic->partitions;
}

/* Add @found to the state, as a topic or a deleted one. */
static void topic_build(struct kbd_state *state, const struct found *found)
{
	const struct report *newest = found->report, *report, *end = found->report + found->count;
	const struct kbd_set none = { 0 };
	struct kbd_topic *topic;
	struct copies *copies;
	bool deleted, some = kbd_adopting(state);
	struct kbd_tail tail;
	unsigned int i;
	size_t pos;
	u32 number;

	for (i = 0; i < state->deletions; i++)
		if (state->deleted[i].purge && !memcmp(state->deleted[i].topic->id, newest->id, KBD_UUID_SIZE))
			return;
	for (report = found->report; report < end; report++) {
		some |= report->logs.len;
		if (report_is_newer(report, newest))
			newest = report;
	}
	deleted = found->votes < 0 || kbd_topic_find(state, newest->name) ||
		  newest->partitions > KBD_PARTITIONS_MAX - state->partitions;
	if (deleted && !some)
		return;
	copies = zeroed_array(newest->partitions, sizeof(*copies));
	for (report = found->report; report < end; report++)
		for (pos = 0; report_next_log(report, &pos, &number, &tail);)
			if (number < newest->partitions)
				copies_add(&copies[number], report->broker, &tail);
	/* If the name is taken, it hides the other topic until it is deleted below. */
	topic = kbd_state_add_topic(state, newest->name, newest->id);
	kbd_topic_grow(state, topic, newest->partitions);
	kbd_topic_load(topic, &newest->nest);
	if (kbd_adopting(state)) {
		const struct kbd_set only = { .count = 1, .id = { newest->broker } };

		kbd_adopt_configs(state, topic);
		/* A standalone broker has not noted how far the logs of deleted topics go. */
		for (number = 0; number < topic->partitions; number++)
			copies[number] = (struct copies) { .all = only, .best = only, .whole = topic->factor };
	}
	/* A broker at which it is deleted is to use what it has kept. */
	topic->undeleted = kbd_adopting(state) ? 0 : topic->partitions;
	if (state->rescuing)
		topic_rescue(state, topic, found);
	for (number = 0; number < topic->partitions; number++) {
		(state->rescuing ? partition_rescue : partition_build)(state, topic, number, &copies[number]);
		kbd_state_index(state, topic, number, &none);
	}
	free(copies);
	if (deleted)
		kbd_state_keep_topic(state, topic, false);
}

/* Of two topics with one name, that with more votes gets it. */
static int compare_found(const void *x, const void *y)
{
	const struct found *a = x, *b = y;

	return a->votes != b->votes ? b->votes - a->votes : memcmp(a->report->id, b->report->id, KBD_UUID_SIZE);
}

static void topics_build(struct kbd_state *state, const struct report *reports, size_t count)
{
	struct found *found = zeroed_array(count, sizeof(*found));
	size_t topics = 0, i, pos;
	struct kbd_tail tail;
	bool first;
	u32 number;

	for (i = 0; i < count; i++) {
		first = !i || memcmp(reports[i].id, reports[i - 1].id, KBD_UUID_SIZE);
		if (first)
			found[topics++].report = &reports[i];
		found[topics - 1].count++;
		if (first || reports[i].broker != reports[i - 1].broker)
			found[topics - 1].votes += reports[i].deleted ? -1 : 1;
		for (pos = 0; report_next_log(&reports[i], &pos, &number, &tail);)
			pass_epoch(state, tail.epoch);
	}
	qsort(found, topics, sizeof(*found), compare_found);
	for (i = 0; i < topics; i++)
		topic_build(state, &found[i]);
	free(found);
	/* Topics that come back, and new ones, begin above these. */
	if (state->epoch_floor < KBD_RECOVER_EPOCH_MAX + EPOCH_GAP)
		state->epoch_floor++;
}

void kbd_recover_try_end(struct kbd_state *state)
{
	struct report *reports;
	unsigned int i;
	size_t count;

	if (!state->recovering || !state->brokers.count || kbd_recover_awaited(state) != KBD_NO_BROKER)
		return;
	reports = reports_collect(state, &count);
	/*
	 * Only now is the next epoch above those that any broker had, and modules up to 0.3.0 make
	 * producer ids of epochs. The daemons register again when their heartbeats are refused. A
	 * broker that was removed has not reported its epoch.
	 *
	 * A rescue has begun with new epochs. Its brokers are active at once, or an unclean election
	 * could take the first one that is back for the best one.
	 */
	state->next_epoch += EPOCH_GAP;
	for (i = 0; i < state->brokers.count; i++) {
		state->brokers.broker[i].fenced = !state->rescuing;
		if (state->rescuing)
			continue;
		state->brokers.broker[i].epoch = state->next_epoch++;
		state->member[i]->registered = state->index;
	}
	state->touched.brokers = true;
	topics_build(state, reports, count);
	free(reports);
	kbd_buf_free(&state->found);
	state->recovering = false;
	state->rescuing = false;
}
