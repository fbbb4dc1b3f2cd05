// SPDX-License-Identifier: GPL-2.0-or-later
/* The planner's draft and its sums; see planner_draft.h. */
#include <linux/minmax.h>
#include <stdlib.h>
#include <string.h>

#include "planner_draft.h"

/* Reported sizes are capped so that no sum exceeds this value and overflows */
#define BYTES_MAX	(1ULL << 61)
/* Number of bitmaps in struct draft, and in struct draft_broker */
#define DRAFT_MAPS	2
#define BROKER_MAPS	6

void *draft_array(size_t count, size_t size)
{
	void *array = calloc(count ?: 1, size);

	if (!array)
		abort();
	return array;
}

void draft_set_of(struct draft *d, const struct kbd_set *ids, struct draft_set *set)
{
	int i;

	set->count = ids->count;
	for (i = 0; i < ids->count; i++) {
		u16 *b = &d->by_id[(u32)ids->id[i] % KBD_BROKERS_MAX];

		if (d->broker[*b].id != ids->id[i])
			for (*b = 0; *b < d->brokers && d->broker[*b].id != ids->id[i];)
				++*b;
		set->at[i] = *b;
	}
}

int draft_find(const struct draft_set *set, int b)
{
	int i = set->count - 1;

	while (i >= 0 && set->at[i] != b)
		i--;
	return i;
}

int draft_in_rack(const struct draft *d, const struct draft_set *set, int b)
{
	int count = 0, i;

	for (i = 0; i < set->count; i++)
		count += d->broker[set->at[i]].rack == d->broker[b].rack;
	return count;
}

int draft_racks(const struct draft *d, const struct draft_set *set)
{
	struct draft_set before = *set;
	int racks = 0;

	for (before.count = 0; before.count < set->count; before.count++)
		racks += set->at[before.count] < d->brokers && !draft_in_rack(d, &before, set->at[before.count]);
	return racks;
}

/* Add the replicas of @p to all sums and bitmaps, or with a @sign of -1 take them out */
static void account(struct draft *d, struct draft_part *p, int sign)
{
	int i;

	for (i = 0; i < p->set.count; i++) {
		int b = p->set.at[i];
		struct draft_broker *broker = &d->broker[b];

		broker->replicas += sign;
		broker->bytes += sign * p->bytes;
		d->squares += 2 * sign * p->topic->replicas.on[b] + 1;
		p->topic->replicas.on[b] += sign;
		if (!draft_bit(d, broker->had, p)) {
			p->spare -= sign;
			if (!draft_bit(d, broker->synced, p))
				broker->room -= sign * p->bytes;
		}
		draft_mark(d, broker->has, p, sign > 0);
		draft_mark(d, broker->in_rack, p, sign > 0);
		draft_mark(d, broker->twin, p, sign > 0 && draft_in_rack(d, &p->set, b) > 1);
		if (i)
			continue;
		broker->leads += sign;
		p->topic->leads.on[b] += sign;
		draft_mark(d, broker->first, p, sign > 0);
		if (p->topic->transactions) {
			broker->txn_leads += sign;
			broker->txn_kept += sign * (p->in->replicas.id[0] == broker->id);
		}
	}
}

void draft_assign(struct draft *d, struct draft_part *p, const struct draft_set *set, enum kbd_plan_reason reason)
{
	int had = p->in->replicas.count;

	account(d, p, -1);
	p->set = *set;
	account(d, p, 1);
	p->moved = set->count != had || p->spare != KBD_REPLICAS_MAX - had;
	p->reason = min_t(u8, p->reason, reason);
	d->steps++;
	if (reason != KBD_MOVE_LEADER || !p->moved)
		p->step = d->steps;
}

static s64 room_of(const struct kbd_plan_broker *in)
{
	s64 reserve = in->disk_size / 100 * (100 - KBD_PLAN_FULL_PERCENT);

	return in->disk_size ? (s64)min_t(u64, in->disk_free, BYTES_MAX) - reserve : (s64)BYTES_MAX;
}

/* Set up the draft's brokers. Return: the number of brokers that are neither draining nor gone. */
static int load_brokers(struct draft *d)
{
	static const struct kbd_plan_broker unknown = { .id = KBD_NO_BROKER, .state = KBD_PLAN_GONE };
	bool counted[KBD_BROKERS_MAX] = { 0 };
	int staying = 0, b;

	for (b = 0; b <= d->brokers; b++) {
		const struct kbd_plan_broker *in = b < d->brokers ? &d->in->broker[b] : &unknown;
		u64 *maps = d->movable + (DRAFT_MAPS + b * BROKER_MAPS) * d->words;
		int rack = b < d->brokers ? 0 : b;

		while (rack < b && strcmp(d->in->broker[rack].rack ?: "", in->rack ?: ""))
			rack++;
		d->broker[b] = (struct draft_broker) {
			.id = in->id,
			.state = in->state,
			.follows = in->follows,
			.welcome = d->in->wish == KBD_PLAN_EVEN || (d->in->wish == KBD_PLAN_SHARE && in->newcomer),
			.rack = rack,
			.room = room_of(in),
			.had = maps,
			.synced = maps + d->words,
			.has = maps + 2 * d->words,
			.first = maps + 3 * d->words,
			.twin = maps + 4 * d->words,
			.in_rack = rack < b ? d->broker[rack].in_rack : maps + 5 * d->words,
		};
		if (draft_leaves(d, b))
			continue;
		staying++;
		d->alive += draft_alive(d, b);
		d->racks += !counted[rack];
		counted[rack] = true;
	}
	return staying;
}

static void load_partition(struct draft *d, struct draft_topic *topic, u32 index)
{
	const struct kbd_plan_partition *in = &d->in->partition[index];
	struct draft_part *p = draft_part(d, index);
	struct draft_set isr;
	int i;

	p->in = in;
	p->topic = topic;
	p->bytes = min_t(u64, in->bytes, BYTES_MAX / KBD_REPLICAS_MAX / d->in->partitions);
	p->spare = KBD_REPLICAS_MAX - in->replicas.count;
	p->lags = in->isr.count < in->replicas.count;
	p->reason = KBD_MOVE_LEADER;
	draft_set_of(d, &in->isr, &isr);
	for (i = 0; i < isr.count; i++)
		draft_mark(d, d->broker[isr.at[i]].synced, p, isr.at[i] < d->brokers);
	draft_set_of(d, &in->replicas, &p->set);
	for (i = 0; i < p->set.count; i++)
		draft_mark(d, d->broker[p->set.at[i]].had, p, true);
	if (in->target.count)
		draft_set_of(d, &in->target, &p->set);
	account(d, p, 1);
}

static void divide(struct draft_share *share, int total, int brokers)
{
	share->low = total / brokers;
	share->high = (total + brokers - 1) / brokers;
}

static void load_topics(struct draft *d, int staying)
{
	const struct kbd_plan_partition *in = d->in->partition;
	size_t row = d->brokers + 1;
	u32 t, i;

	for (i = 0; i < d->in->partitions; i++)
		d->topics += !i || in[i].topic != in[i - 1].topic;
	d->topic = draft_array(d->topics, sizeof(*d->topic));
	d->counts = draft_array(2 * row * d->topics, sizeof(*d->counts));
	for (t = 0, i = 0; t < d->topics; t++) {
		struct draft_topic *topic = &d->topic[t];
		int replicas = 0;

		topic->first = i;
		topic->transactions = in[i].transactions;
		topic->replicas.on = d->counts + 2 * row * t;
		topic->leads.on = topic->replicas.on + row;
		for (; i < d->in->partitions && in[i].topic == in[topic->first].topic; i++) {
			u8 factor = in[i].factor ?: in[i].replicas.count;

			load_partition(d, topic, i);
			topic->factor = max(topic->factor, factor);
			replicas += factor;
		}
		topic->partitions = i - topic->first;
		divide(&topic->replicas, replicas, staying ?: 1);
		divide(&topic->leads, topic->partitions, staying ?: 1);
	}
}

struct draft *draft_new(const struct kbd_plan_input *in)
{
	struct draft *d = draft_array(1, sizeof(*d));
	unsigned int seed = 1;
	u32 i;

	d->in = in;
	d->brokers = in->brokers;
	d->words = in->partitions / 64 + 1;
	d->movable = draft_array((DRAFT_MAPS + (d->brokers + 1) * BROKER_MAPS) * d->words, sizeof(u64));
	d->repaired = d->movable + d->words;
	d->part = draft_array(in->partitions, sizeof(*d->part));
	d->place = draft_array(in->partitions, sizeof(*d->place));
	for (i = 0; i < in->partitions; i++) {
		u32 other = rand_r(&seed) % (i + 1);

		d->place[i] = d->place[other];
		d->place[other] = i;
	}
	load_topics(d, load_brokers(d));
	return d;
}

void draft_free(struct draft *d)
{
	free(d->movable);
	free(d->part);
	free(d->place);
	free(d->topic);
	free(d->counts);
	free(d);
}
