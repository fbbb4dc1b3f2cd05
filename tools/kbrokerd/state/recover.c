// SPDX-License-Identifier: GPL-2.0-or-later
/* Builds the cluster's topics from what its brokers have on their disks; see recover.h. */
#include <stdlib.h>
#include <string.h>

#include "adopt.h"
#include "goals.h"
#include "recover.h"

/* Size of one log's record in the attribute "logs": partition, leader epoch, end offset */
#define LOG_BYTES	16
/* Number of leader epochs to skip: clients may have seen later epochs than those of the last records. */
#define EPOCH_GAP	1000
/* Pseudo broker index for topics taken from the old Raft log, after the cluster lost its majority (rescue.h) */
#define OLD_LOG		KBD_BROKERS_MAX

/**
 * struct report - a broker's report on some partitions of a topic
 * @broker: node.id; KBD_NO_BROKER for a report from the Raft log that a rescue replaced, which lists no logs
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
 * @best: brokers whose logs have the most recent end
 * @tail: the end of these logs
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
	/* Keep only the deletions with a purge: a purged topic cannot have been undeleted since the copy was made. */
	for (i = state->deletions; i--;)
		if (!state->deleted[i].purge)
			kbd_state_forget_deleted(state, &state->deleted[i]);
	kbd_goals_drop(state);
	state->recovering = true;
}

/* ---- reports ---- */

/* Decode @nest into @report. Return: false if @nest does not describe a topic. */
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

/* Read the next log of @report. Return: false if there is none. */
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
 * Get the next part of a report; @topic has no data at the report's end. Reports from an earlier registration of a
 * broker are skipped. Return: the broker's index, OLD_LOG, or -1 after the last report.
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

/* Sort by topic, broker and arrival. The order is total, so all daemons get the same result. */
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

/* Return all reports, sorted. The caller frees the array. */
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

	/* Skip a duplicate report, and a log whose end is unknown. */
	if (!kbd_set_add(&copies->all, id) || tail->end < 0)
		return;
	order = copies->whole++ ? kbd_tail_compare(tail, &copies->tail) : 1;
	if (order > 0)
		copies->best.count = 0;
	/* If two log ends are equal, prefer the one whose epoch is known. */
	if (order > 0 || (!order && tail->epoch >= 0))
		copies->tail = *tail;
	if (order >= 0)
		kbd_set_add(&copies->best, id);
}

/* Fill @replicas with the brokers that have a log, best logs first. @turn rotates the preferred leader among these. */
static void copies_place(const struct copies *copies, unsigned int turn, struct kbd_set *replicas)
{
	unsigned int i;

	for (i = 0; i < copies->best.count; i++)
		kbd_set_add(replicas, copies->best.id[(turn + i) % copies->best.count]);
	for (i = 0; i < copies->all.count; i++)
		kbd_set_add(replicas, copies->all.id[i]);
}

/*
 * An acknowledged record is on at least min.insync.replicas replicas. If that many logs are missing, the record may
 * have been only in the missing logs. Then no replica is in sync, and only an unclean election, which would choose the
 * first replica, gives the partition a leader.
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
	/* Assign other brokers in place of the missing logs, up to the replication factor. */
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
	/* Mark the election as unclean, so that followers set aside the records that the leader lacks. */
	part->unclean_epoch = part->leader_epoch;
}

/* ---- topics ---- */

/* The most recent log end in @report */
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

/* Whether report @a is likely to be newer than @b. A broker that was offline may have missed changes to a topic. */
static bool report_is_newer(const struct report *a, const struct report *b)
{
	struct kbd_tail x = report_tail(a), y = report_tail(b);

	if (a->partitions != b->partitions)
		return a->partitions > b->partitions;
	/* A report from the old Raft log wins a tie: that log has every change that its node's broker received. */
	return b->broker != KBD_NO_BROKER && kbd_tail_compare(&x, &y) > 0;
}

static void topic_rescue(const struct kbd_state *state, struct kbd_topic *topic, const struct found *found)
{
	size_t i;

	/* Cap the factor so that new partitions can be placed. Keep min.insync.replicas for when brokers return. */
	topic->own_minimum = kbd_topic_config(topic, "min.insync.replicas");
	if (topic->factor > state->brokers.count)
		topic->factor = state->brokers.count;
	/* Mark the topic as undeleted only if needed: a broker that never had it must not report its logs as lost. */
	topic->undeleted = 0;
	for (i = 0; i < found->count; i++)
		if (found->report[i].deleted && found->report[i].logs.len)
			topic->undeleted = topic->partitions;
}

/* Add @found to the state, as a live or a deleted topic. */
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
	/* If the name is taken, this topic shadows the other one until it is deleted at the end of this function. */
	topic = kbd_state_add_topic(state, newest->name, newest->id);
	kbd_topic_grow(state, topic, newest->partitions);
	kbd_topic_load(topic, &newest->nest);
	if (kbd_adopting(state)) {
		const struct kbd_set only = { .count = 1, .id = { newest->broker } };

		kbd_adopt_configs(state, topic);
		/* The only replica counts as complete: a standalone broker records no log ends for deleted topics. */
		for (number = 0; number < topic->partitions; number++)
			copies[number] = (struct copies) { .all = only, .best = only, .whole = topic->factor };
	}
	/* Mark the topic as undeleted, so that a broker that has deleted it reuses the logs that it kept. */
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

/* Sort the topics that most brokers have first: of two topics with the same name, the first keeps the name. */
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
	/* Undeleted and new topics must start above the leader epochs that were just assigned. */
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
	 * Assign new broker epochs: only now is next_epoch above every epoch that a broker had. The
	 * daemons register again when their heartbeats are refused. The gap covers removed brokers,
	 * which have not reported their epochs.
	 *
	 * A rescue has already assigned new epochs. Its brokers are all unfenced at once; otherwise an unclean election
	 * could choose the first broker to return instead of the best one.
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
