// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The planner's steps that even out a cluster. These are the goals, the most important first:
 *
 *	1. each partition is in as many racks as it can be
 *	2. each broker is the preferred leader of a partition of __transaction_state
 *	3. each topic is spread over the brokers
 *	4. the brokers have equal numbers of replicas
 *	5. they have about equal bytes
 *	6. they are the preferred leaders of equal numbers of partitions
 *
 * A step improves one goal without harming a more important one; from 3 on the measure is the sum of squares. So the
 * process terminates. It stops only when a full search finds no step, so the result needs no second plan, unless the
 * moves have made room on a disk, or have given a second partition of __transaction_state to a broker whose only one
 * was in the way. Only goal 5 depends on sizes, and its steps must gain so much that a small change of sizes does not
 * reverse them.
 */
#include <limits.h>
#include <linux/minmax.h>
#include <stdlib.h>
#include <string.h>

#include "planner_draft.h"

/* Brokers may differ by this percentage of their mean bytes, or by BYTES_SLACK_MIN if that is more */
#define BYTES_SLACK_PERCENT	10
#define BYTES_SLACK_MIN		(16 << 20)
/* A step chooses among SAMPLE_WORK / (partitions + steps so far) candidates, but at least SAMPLE_MIN */
#define SAMPLE_WORK		600000
#define SAMPLE_MIN		4
#define MEASURES		5

/**
 * struct search - an iterator over the partitions that one broker can pass to another
 * @from: the broker that gives
 * @to: the broker that takes
 * @lead: pass the leadership, not the replica
 * @word: index of the present word of the bitmaps
 * @left: number of words still to come
 * @bits: candidates left in the present word
 */
struct search {
	int from;
	int to;
	bool lead;
	u32 word;
	u32 left;
	u64 bits;
};

/*
 * Bitmap word @word of the partitions whose replica may move from broker @a to @b, given the racks and the plan's scope
 */
static inline u64 passable(const struct draft *d, int a, int b, u32 word)
{
	const struct draft_broker *from = &d->broker[a], *to = &d->broker[b];
	u64 bits = d->movable[word] & from->has[word] & ~to->has[word];

	if (from->rack != to->rack)
		bits &= from->twin[word] | ~to->in_rack[word];
	/*
	 * A plan of any scope may take steps that copy no additional data: redirecting a newly planned replica, or
	 * keeping an in-sync replica.
	 */
	if (!to->welcome)
		bits &= (d->repaired[word] & ~from->had[word]) | to->synced[word];
	/* Do not give back an out-of-sync replica that a repair has dropped. */
	return bits & ~(d->repaired[word] & to->had[word] & ~to->synced[word]);
}

/* Change in the plan's number of copies if @p's replica moves from broker @a to @b: -1 to 1 */
static int cost_of(const struct draft *d, const struct draft_part *p, int a, int b)
{
	return draft_bit(d, d->broker[a].had, p) - draft_bit(d, d->broker[b].had, p);
}

static bool fits(const struct draft *d, const struct draft_part *p, int a, int b)
{
	return (p->bytes <= d->broker[b].room || draft_bit(d, d->broker[b].had, p)) &&
	       (p->spare > 0 || cost_of(d, p, a, b) <= 0) && !draft_needed(d, p, a);
}

static bool may_pass(const struct draft *d, const struct draft_part *p, int a, int b)
{
	size_t bit = p - d->part;

	return draft_alive(d, a) && draft_alive(d, b) && passable(d, a, b, bit / 64) >> bit % 64 & 1 &&
	       fits(d, p, a, b);
}

static bool may_lead(const struct draft *d, const struct draft_part *p, int b)
{
	return (d->broker[b].welcome || p->moved || (p->step && d->broker[b].id == p->in->replicas.id[0])) &&
	       !draft_needed(d, p, p->set.at[0]);
}

/* Each search starts at a different bitmap word, so that the samples differ. */
static struct search search_begin(struct draft *d, int from, int to, bool lead)
{
	return (struct search) { from, to, lead, ++d->searches * 2654435761U % d->words, d->words };
}

static struct draft_part *search_next(const struct draft *d, struct search *s)
{
	const u64 *first = d->broker[s->from].first, *has = d->broker[s->to].has;
	struct draft_part *p;

	do {
		u32 word = s->word, left = s->left;
		u64 bits = s->bits;

		for (; !bits; left--) {
			if (!left)
				return NULL;
			word = word + 1 < d->words ? word + 1 : 0;
			bits = s->lead ? first[word] & has[word] & d->movable[word] : passable(d, s->from, s->to, word);
		}
		p = &d->part[word * 64 + __builtin_ctzll(bits)];
		s->word = word;
		s->left = left;
		s->bits = bits & (bits - 1);
	} while (s->lead ? !may_lead(d, p, s->to) : !fits(d, p, s->from, s->to));
	return p;
}

static u32 sample_size(const struct draft *d)
{
	return max_t(u32, SAMPLE_WORK / (d->in->partitions + d->steps + 1), SAMPLE_MIN);
}

static void pass_replica(struct draft *d, struct draft_part *p, int a, int b, enum kbd_plan_reason reason)
{
	struct draft_set set = p->set;

	set.at[draft_find(&set, a)] = b;
	draft_assign(d, p, &set, reason);
}

static void pass_lead(struct draft *d, struct draft_part *p, int b)
{
	struct draft_set set = p->set;

	set.at[draft_find(&set, b)] = set.at[0];
	set.at[0] = b;
	draft_assign(d, p, &set, KBD_MOVE_LEADER);
}

/*
 * Score, from -3 to 3, how much closer brokers @a and @b get to their shares of a topic if @a passes one replica or
 * leadership to @b.
 */
static int share_gain(const struct draft_share *share, int a, int b)
{
	return 2 * (share->on[b] < share->low) + (share->on[a] > share->high) -
	       2 * (share->on[a] <= share->low) - (share->on[b] >= share->high);
}

static bool keeps_spread(const struct draft_part *p, int a, int b)
{
	return p->topic->replicas.on[a] > p->topic->replicas.on[b];
}

/* Score a replica move from @a to @b: prefer fewer copies, then out-of-sync replicas, then an even topic spread. */
static int merit_of(const struct draft *d, const struct draft_part *p, int a, int b)
{
	int lag = !p->lags || p->moved ? 0 : draft_bit(d, d->broker[a].synced, p) ? -1 : 1;

	return -32 * cost_of(d, p, a, b) + 8 * lag + share_gain(&p->topic->replicas, a, b);
}

/**
 * struct choice - the best step so far
 * @p: the partition; NULL if there is no step yet
 * @from: the broker that gives
 * @to: the broker that takes
 * @merit: the step's score; higher is better
 * @detail: tie-breaker between steps of equal merit; higher is better
 */
struct choice {
	struct draft_part *p;
	int from;
	int to;
	int merit;
	s64 detail;
};

static void consider(struct choice *best, struct choice step)
{
	if (!best->p || step.merit > best->merit || (step.merit == best->merit && step.detail > best->detail))
		*best = step;
}

static void consider_pass(const struct draft *d, struct choice *best, struct draft_part *p, int a, int b)
{
	s64 gap = d->broker[a].replicas - d->broker[b].replicas;

	if (may_pass(d, p, a, b))
		consider(best, (struct choice) { p, a, b, merit_of(d, p, a, b), gap });
}

/* ---- racks, transactions and topics ---- */

static void widen_racks(struct draft *d, struct draft_part *p)
{
	while (draft_racks(d, &p->set) < min_t(int, p->set.count, d->racks)) {
		struct choice best = { 0 };
		int b, i;

		for (i = 0; i < p->set.count; i++) {
			if (!draft_bit(d, d->broker[p->set.at[i]].twin, p))
				continue;
			for (b = 0; b < d->brokers; b++)
				if (!draft_bit(d, d->broker[b].in_rack, p))
					consider_pass(d, &best, p, p->set.at[i], b);
		}
		if (!best.p)
			return;
		pass_replica(d, p, best.from, best.to, KBD_MOVE_RACK);
	}
}

/* Make broker @b the preferred leader of a partition of @topic, if possible of one whose replica it already has. */
static void give_transactions(struct draft *d, const struct draft_topic *topic, int b)
{
	struct choice own = { 0 }, other = { 0 };
	u32 n;
	int i;

	for (n = 0; n < topic->partitions; n++) {
		struct draft_part *p = draft_part(d, topic->first + n);
		int a = p->set.at[0];

		if (!draft_bit(d, d->movable, p) || !may_lead(d, p, b))
			continue;
		if (draft_bit(d, d->broker[b].has, p))
			consider(&own, (struct choice) { p, a, b, p->moved, d->broker[a].leads });
		for (i = 0; i < p->set.count; i++)
			consider_pass(d, &other, p, p->set.at[i], b);
	}
	if (own.p) {
		pass_lead(d, own.p, b);
	} else if (other.p) {
		pass_replica(d, other.p, other.from, b, KBD_MOVE_BALANCE);
		pass_lead(d, other.p, b);
	}
}

/* Spread @topic evenly. Tolerate the imbalance that kbd_place() leaves, plus a tenth of a broker's share. */
static void spread_topic(struct draft *d, const struct draft_topic *topic)
{
	int slack = topic->factor + topic->replicas.low / 10, fewest = topic->partitions, b, i;
	const int *on = topic->replicas.on;
	u32 n;

	if (fewest <= slack)
		return;
	for (b = 0; b < d->brokers; b++)
		if (draft_alive(d, b))
			fewest = min(fewest, on[b]);
	for (n = 0; n < topic->partitions; n++) {
		struct draft_part *p = draft_part(d, topic->first + n);
		struct choice best = { 0 };

		for (i = 0; i < p->set.count; i++) {
			int a = p->set.at[i], below = on[a] - slack;

			for (b = 0; fewest < below && b < d->brokers; b++)
				if (on[b] < below)
					consider_pass(d, &best, p, a, b);
		}
		if (best.p)
			pass_replica(d, p, best.from, best.to, KBD_MOVE_BALANCE);
	}
}

/* ---- replicas and bytes ---- */

/**
 * struct scale - a quantity to balance between brokers
 * @bytes: the quantity is bytes, not the number of replicas
 * @slack: by how much two brokers may differ
 * @least: the fewest bytes that are worth a step
 * @step: narrows the gap between broker @a, which has more, and @b; returns false if it cannot
 */
struct scale {
	bool bytes;
	s64 slack;
	s64 least;
	bool (*step)(struct draft *d, const struct scale *scale, int a, int b);
};

/* Move a replica from @a to @b. Prefer a size that leaves the bytes balanced once the replica counts are. */
static bool step_replicas(struct draft *d, const struct scale *scale, int a, int b)
{
	s64 steps = (d->broker[a].replicas - d->broker[b].replicas) / 2;
	s64 ideal = (d->broker[a].bytes - d->broker[b].bytes) / 2 / steps;
	u32 left = steps > scale->slack ? sample_size(d) : d->in->partitions;
	struct search s = search_begin(d, a, b, false);
	struct choice best = { 0 };
	struct draft_part *p;

	while (left && (p = search_next(d, &s))) {
		if (!keeps_spread(p, a, b))
			continue;
		consider(&best, (struct choice) { p, a, b, merit_of(d, p, a, b), -llabs(p->bytes - ideal) });
		left--;
	}
	if (best.p)
		pass_replica(d, best.p, a, b, KBD_MOVE_BALANCE);
	return best.p;
}

/**
 * struct swap - the best exchange of replicas so far
 * @a: the broker with more bytes
 * @b: the other one
 * @large: the partition whose replica moves from @a to @b; NULL if there is no exchange yet
 * @small: the partition whose replica moves from @b to @a, or NULL
 * @worth: the gain in balance, reduced for each copy that the exchange needs
 */
struct swap {
	int a;
	int b;
	struct draft_part *large;
	struct draft_part *small;
	double worth;
};

static void consider_swap(const struct draft *d, const struct scale *scale, struct swap *best,
			  struct draft_part *large, struct draft_part *small)
{
	s64 shift = large->bytes - (small ? small->bytes : 0);
	s64 rest = d->broker[best->a].bytes - d->broker[best->b].bytes - shift;
	double worth;
	int cost;

	/* The gap narrows by 2 * min(shift, rest), which must be large enough to justify the copy. */
	if (shift < scale->least || rest < scale->slack / 2 || min(shift, rest) < large->bytes / 4)
		return;
	cost = cost_of(d, large, best->a, best->b) + (small ? cost_of(d, small, best->b, best->a) : 0);
	worth = (double)shift * rest / (1 + 4 * max(cost, 0));
	if (worth > best->worth)
		*best = (struct swap) { best->a, best->b, large, small, worth };
}

/* Search @sample replicas of each broker for the best swap. Return: whether a broker may have more candidates. */
static bool find_swap(struct draft *d, const struct scale *scale, struct swap *best, u32 sample)
{
	int a = best->a, b = best->b;
	struct search there = search_begin(d, a, b, false), back = search_begin(d, b, a, false);
	struct draft_part *smallest = NULL, *p;
	u32 smalls, larges;

	for (smalls = 0; smalls < sample && (p = search_next(d, &back)); smalls++) {
		if (p->topic->search != d->searches || p->bytes < p->topic->smallest->bytes)
			p->topic->smallest = p;
		p->topic->search = d->searches;
		if ((!smallest || p->bytes < smallest->bytes) && keeps_spread(p, b, a))
			smallest = p;
	}
	for (larges = 0; larges < sample && (p = search_next(d, &there)); larges++) {
		if (p->bytes < scale->least)
			continue;
		if (p->topic->search == d->searches)
			consider_swap(d, scale, best, p, p->topic->smallest);
		if (!keeps_spread(p, a, b))
			continue;
		if (smallest)
			consider_swap(d, scale, best, p, smallest);
		if (d->broker[a].replicas > d->broker[b].replicas)
			consider_swap(d, scale, best, p, NULL);
	}
	return smalls == sample || larges == sample;
}

static bool step_bytes(struct draft *d, const struct scale *scale, int a, int b)
{
	struct swap best = { a, b };
	u32 sample = 2 * sample_size(d);

	while (find_swap(d, scale, &best, sample) && !best.large)
		sample *= 16;
	if (best.large)
		pass_replica(d, best.large, a, b, KBD_MOVE_BALANCE);
	if (best.small)
		pass_replica(d, best.small, b, a, KBD_MOVE_BALANCE);
	return best.large;
}

static s64 load_of(const struct draft *d, const struct scale *scale, int b)
{
	return scale->bytes ? d->broker[b].bytes : d->broker[b].replicas;
}

/* The live broker with the highest load, or the lowest if @sign is -1, ignoring those in @skip; -1 if there is none */
static int extreme(const struct draft *d, const struct scale *scale, const bool *skip, int sign)
{
	s64 most = LLONG_MIN, tie = 0;
	int best = -1, b;

	for (b = 0; b < d->brokers; b++) {
		s64 bytes = sign * d->broker[b].bytes, load = sign * load_of(d, scale, b);

		if ((load > most || (load == most && bytes > tie)) && !skip[b] && draft_alive(d, b)) {
			most = load;
			tie = bytes;
			best = b;
		}
	}
	return best;
}

/* Balance @scale: the least loaded broker takes from the most loaded one or, failing that, from the next. */
static void level(struct draft *d, const struct scale *scale)
{
	bool done[KBD_BROKERS_MAX] = { 0 };
	int a, b;

	memset(d->futile, 0, d->brokers * sizeof(d->futile[0]));
	while ((b = extreme(d, scale, done, -1)) >= 0) {
		a = extreme(d, scale, d->futile[b], 1);
		if (load_of(d, scale, a) - load_of(d, scale, b) <= scale->slack)
			done[b] = true;
		else if (!scale->step(d, scale, a, b))
			d->futile[b][a] = true;
	}
}

static void even_replicas(struct draft *d)
{
	level(d, &(struct scale) { .slack = 1, .step = step_replicas });
}

static void even_bytes(struct draft *d)
{
	struct scale scale = { .bytes = true, .step = step_bytes };
	s64 bytes = 0, replicas = 0;
	int b;

	for (b = 0; b < d->brokers; b++) {
		if (draft_alive(d, b)) {
			bytes += d->broker[b].bytes;
			replicas += d->broker[b].replicas;
		}
	}
	scale.slack = max_t(s64, bytes / d->alive / 100 * BYTES_SLACK_PERCENT, BYTES_SLACK_MIN);
	scale.least = bytes / (replicas ?: 1) / 4 + 1;
	level(d, &scale);
}

/* ---- leaders ---- */

/* Sample @sample partitions whose leadership can move from broker @a to @b, and return the best one, or NULL. */
static struct draft_part *find_lead(struct draft *d, int a, int b, u32 sample)
{
	struct search s = search_begin(d, a, b, true);
	struct choice best = { 0 };
	struct draft_part *p;

	while (sample-- && (p = search_next(d, &s))) {
		int ease = 2 * !!p->step + !p->lags;

		consider(&best, (struct choice) { p, a, b, share_gain(&p->topic->leads, a, b), ease });
	}
	d->futile[a][b] = !best.p;
	return best.p;
}

/*
 * Find a broker that leads at least two partitions fewer than @source and is reachable by a chain of leadership
 * transfers: the nearest one below @share, or else the one with the fewest leaderships. @order lists the live brokers,
 * fewest leaderships first. @before is set to each broker's predecessor in the chain.
 */
static int find_chain(struct draft *d, const int *order, int source, s64 share, int *before)
{
	int queue[KBD_BROKERS_MAX], count = 1, end = -1, n, i;
	s64 below = d->broker[source].leads - 1;

	memset(before, -1, d->brokers * sizeof(*before));
	before[source] = source;
	queue[0] = source;
	for (n = 0; n < count; n++) {
		for (i = 0; i < d->alive && d->broker[order[0]].leads < below; i++) {
			int a = queue[n], b = order[i];

			if (before[b] >= 0 || d->futile[a][b] || !find_lead(d, a, b, 1))
				continue;
			before[b] = a;
			queue[count++] = b;
			if (d->broker[b].leads >= below)
				continue;
			below = d->broker[b].leads;
			end = b;
			if (below < share)
				return end;
		}
	}
	return end;
}

/* Insertion sort is fast here, since a step leaves @order nearly sorted. */
static void sort_by_leads(const struct draft *d, int *order)
{
	int n, i;

	for (n = 1; n < d->alive; n++) {
		int b = order[n];

		for (i = n; i && d->broker[order[i - 1]].leads > d->broker[b].leads; i--)
			order[i] = order[i - 1];
		order[i] = b;
	}
}

static void even_leaders(struct draft *d)
{
	int order[KBD_BROKERS_MAX], before[KBD_BROKERS_MAX], n = 0, b, i;
	s64 leads = 0;

	memset(d->futile, 0, d->brokers * sizeof(d->futile[0]));
	for (b = 0; b < d->brokers; b++) {
		if (draft_alive(d, b)) {
			order[n++] = b;
			leads += d->broker[b].leads;
		}
	}
	/* The brokers from order[n] on are finished: no other broker can take a leadership from them. */
	while (n) {
		sort_by_leads(d, order);
		b = find_chain(d, order, order[n - 1], leads / d->alive, before);
		if (b < 0)
			n--;
		for (; b >= 0 && before[b] != b; b = before[b]) {
			struct draft_part *p = find_lead(d, before[b], b, sample_size(d));

			pass_lead(d, p, b);
			for (i = 1; i < p->set.count; i++)
				d->futile[b][p->set.at[i]] = false;
		}
	}
}

/* If a partition moves anyway, prefer as its leader the replica that leads the fewest partitions of the topic. */
static void spread_leaders(struct draft *d)
{
	struct draft_part *p;
	int i;

	for (p = d->part; p < d->part + d->in->partitions; p++) {
		const int *on = p->topic->leads.on;
		int best = p->set.at[0];

		if (!p->moved || !draft_bit(d, d->movable, p) || draft_needed(d, p, best))
			continue;
		for (i = 1; i < p->set.count; i++)
			if (draft_alive(d, p->set.at[i]) && on[p->set.at[i]] < on[best])
				best = p->set.at[i];
		if (on[p->set.at[0]] > on[best] + 1)
			pass_lead(d, p, best);
	}
}

/* Take steps towards goals 1 to 4 at the top of this file. */
static void even_places(struct draft *d)
{
	bool all = d->in->wish == KBD_PLAN_EVEN;
	u32 i;
	int b;

	for (i = 0; d->in->wish != KBD_PLAN_REPAIR && d->racks > 1 && i < d->in->partitions; i++)
		widen_racks(d, &d->part[i]);
	for (i = 0; i < d->topics; i++)
		for (b = 0; d->topic[i].transactions && b < d->brokers; b++)
			if (draft_alive(d, b) && !d->topic[i].leads.on[b])
				give_transactions(d, &d->topic[i], b);
	/* Balancing the replica counts also spreads most topics, so do it first. */
	even_replicas(d);
	for (i = 0; all && i < d->topics; i++)
		spread_topic(d, &d->topic[i]);
}

void draft_even(struct draft *d)
{
	u32 steps;

	even_places(d);
	spread_leaders(d);
	do {
		steps = d->steps;
		even_places(d);
		if (steps == d->steps)
			even_bytes(d);
		if (steps == d->steps)
			even_leaders(d);
	} while (steps != d->steps);
}

/* Set @distance to the draft's distance from each of goals 2 to 6 at the top of this file. */
static void measure(const struct draft *d, double *distance)
{
	const struct draft_broker *broker;

	memset(distance, 0, MEASURES * sizeof(*distance));
	distance[1] = d->squares;
	for (broker = d->broker; broker < d->broker + d->brokers; broker++) {
		distance[0] += !broker->txn_leads;
		distance[2] += broker->replicas * broker->replicas;
		distance[3] += (double)broker->bytes * broker->bytes;
		distance[4] += broker->leads * broker->leads;
	}
}

static void replay(struct draft *d, const struct kbd_plan_move *move, bool back)
{
	struct draft_part *p = draft_part(d, move->partition);
	struct draft_set set;

	draft_set_of(d, back ? &p->in->replicas : &move->target, &set);
	draft_assign(d, p, &set, move->reason);
}

/*
 * Count the leading moves of @plan that improve the cluster only together. Each planning step is an improvement, but a
 * move combines all steps of one partition, and so may improve nothing by itself.
 */
u32 draft_batch(struct draft *d, const struct kbd_plan *plan)
{
	double before[MEASURES], after[MEASURES];
	u32 n;
	int i;

	if (plan->moves && plan->move[0].reason < KBD_MOVE_BALANCE)
		return 1;
	for (n = 0; n < plan->moves; n++)
		replay(d, &plan->move[n], true);
	measure(d, before);
	for (n = 0; n < plan->moves; n++) {
		replay(d, &plan->move[n], false);
		measure(d, after);
		for (i = 0; i < MEASURES - 1 && after[i] == before[i];)
			i++;
		if (after[i] < before[i])
			return n + 1;
	}
	return n;
}
