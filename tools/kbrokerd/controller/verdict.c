// SPDX-License-Identifier: GPL-2.0-or-later
/* From the brokers' conditions to verdicts; see verdict.h. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "verdict.h"

/* A disk lags if a write takes SLOW_MS, and SLOW_FACTOR times as long as on the other brokers. */
#define SLOW_MS		250
#define SLOW_FACTOR	10
/* A try is overdue after the first time, and a disk hangs after the second. */
#define OVERDUE_MS	1500
#define HANG_MS		5000
/* A peak of latency fades to about a third in this time. */
#define FADE_MS		5000
/* A thorough checkup names a disk that has lagged for this long. */
#define LAG_NAMED_MS	3000
/* Listeners and links are tried rarely, so all nodes try again this long before such a verdict. */
#define RETRY_MS	3000
/* Brokers that were sick together get this long to recover together. */
#define OUTBREAK_MS	3000
/* A second of failures outweighs this many seconds without. */
#define FAILURE_WEIGHT	4
/* A longer time between two observations is a pause of the controller, and proves nothing. */
#define STEP_MAX_MS	250
/* A failed disk, or a broker that was restarted, has to work for this long. */
#define WORKS_MS	2000
/* The times in two nodes' conditions can be this far apart. */
#define SKEW_MS		5000
/* The hold doubles with each relapse. In its last TRIAL_MS a slow broker is in sync again. */
#define HOLD_MS		30000
#define TRIAL_MS	10000
#define RELAPSES_MAX	5
#define FORGIVEN_MS	3600000

/* For how long a symptom has to last. By then the other nodes have noticed it if they share it. */
static const u32 patience_ms[KBD_SYMPTOMS] = {
	[KBD_DISK_FAILS] = 2500,
	[KBD_DISK_HANGS] = 300,
	[KBD_DISK_LAGS] = 10000,
	[KBD_LINK_FAILS] = 1500 + RETRY_MS,
	[KBD_LISTENER_FAILS] = 2000 + RETRY_MS,
	[KBD_TOKENS_FAIL] = 10000,
	/* After an outage of the provider, each node needs time for its next fetch. */
	[KBD_KEYS_MISSING] = 60000,
};

/**
 * struct links - the results of the large messages, by the brokers' indexes
 * @result: enum kbd_probe_result of each pair; the worse one of the two directions
 * @reports: for each broker: its daemon, which answers these messages, reports its condition
 * @tried: for each broker, the number of its pairs with a result
 * @failed: for each broker, the number of its pairs that fail
 * @delays: for each broker, the reports of a late follower that it has sent or that name it
 */
struct links {
	u8 result[KBD_BROKERS_MAX][KBD_BROKERS_MAX];
	bool reports[KBD_BROKERS_MAX];
	u16 tried[KBD_BROKERS_MAX];
	u16 failed[KBD_BROKERS_MAX];
	u16 delays[KBD_BROKERS_MAX];
};

bool kbd_probe_keeps_failing(const struct kbd_probe *probe)
{
	return probe->result == KBD_PROBE_FAILED &&
	       (probe->tries > 1 || probe->latency_us / 1000 >= OVERDUE_MS);
}

u32 kbd_probe_delay_ms(const struct kbd_probe *probe)
{
	return MAX(probe->waiting_ms, probe->latency_us / 1000);
}

/* ---- the committed verdicts ---- */

static void follow_flags(struct kbd_chart *chart, const struct kbd_broker *broker, u64 now_ms)
{
	u32 flags = broker->flags & KBD_NODE_VERDICT;

	if (flags & ~chart->flags) {
		chart->relapses = MIN(chart->relapses + chart->eased, RELAPSES_MAX);
		chart->eased = false;
		chart->epoch = broker->epoch;
	} else if (flags != chart->flags) {
		chart->eased = true;
		chart->eased_ms = now_ms;
	} else if (!flags && now_ms - chart->eased_ms >= FORGIVEN_MS) {
		chart->eased = false;
		chart->relapses = 0;
	}
	chart->flags = flags;
}

/* Remove the charts of brokers that are gone. The others keep their order. */
static void drop_charts(struct kbd_verdicts *verdicts, const struct kbd_brokers *brokers)
{
	unsigned int at = 0, kept = 0, i;

	for (i = 0; i < verdicts->count; i++) {
		while (at < brokers->count && brokers->broker[at].id < verdicts->chart[i].id)
			at++;
		if (at == brokers->count || brokers->broker[at].id != verdicts->chart[i].id)
			continue;
		if (kept != i)
			verdicts->chart[kept] = verdicts->chart[i];
		kept++;
	}
	verdicts->count = kept;
}

void kbd_verdicts_follow(struct kbd_verdicts *verdicts, const struct kbd_state *state, u64 now_ms)
{
	unsigned int i;

	drop_charts(verdicts, &state->brokers);
	for (i = 0; i < state->brokers.count; i++) {
		const struct kbd_broker *broker = &state->brokers.broker[i];
		struct kbd_chart *chart = &verdicts->chart[i];

		if (i == verdicts->count || chart->id != broker->id) {
			memmove(chart + 1, chart, (verdicts->count++ - i) * sizeof(*chart));
			*chart = (struct kbd_chart) { .id = broker->id };
		}
		follow_flags(chart, broker, now_ms);
	}
}

/* ---- symptoms ---- */

/* Whether the broker at index @at can be expected to answer */
static bool serves(const struct kbd_state *state, int at)
{
	return at >= 0 && !state->recovering && !state->brokers.broker[at].fenced &&
	       !state->brokers.broker[at].stopping;
}

static void note_link(struct links *links, int from, int to, u8 result)
{
	if (result <= links->result[from][to])
		return;
	links->tried[from] += links->result[from][to] == KBD_PROBE_UNKNOWN;
	links->failed[from] += result == KBD_PROBE_FAILED;
	links->result[from][to] = result;
}

/* Of several probes that fail, keep the one that has done so longest. */
static void note_failure(struct kbd_probe *kept, const struct kbd_probe *probe)
{
	if (probe->result == KBD_PROBE_FAILED && (!kept->kind || probe->for_ms > kept->for_ms))
		*kept = *probe;
}

/* Return: the index of the follower that a @probe of the broker at @at reports as late, or -1. */
static int late_follower(const struct kbd_state *state, int at, const struct kbd_probe *probe)
{
	int to = probe->kind == KBD_PROBE_FOLLOWER ? kbd_broker_place(state, probe->id) : -1;

	return serves(state, at) && serves(state, to) ? to : -1;
}

static void read_probe(struct kbd_verdicts *verdicts, const struct kbd_state *state,
		       struct links *links, int at, const struct kbd_probe *probe)
{
	int to = probe->kind == KBD_PROBE_PEER ? kbd_broker_place(state, probe->id) : -1;
	bool late = probe->result != KBD_PROBE_FAILED && probe->waiting_ms >= OVERDUE_MS;
	struct kbd_signs *signs = &verdicts->chart[at].signs;
	int follower = late_follower(state, at, probe);

	if (probe->kind == KBD_PROBE_DISK) {
		verdicts->chart[at].disk = *probe;
		signs->known = true;
		signs->overdue |= late && probe->waiting_ms < HANG_MS;
	} else if (probe->kind == KBD_PROBE_LISTENER && serves(state, at)) {
		note_failure(&signs->listener, probe);
		signs->has[KBD_LISTENER_FAILS] = signs->listener.kind;
		signs->overdue |= late;
	} else if (serves(state, at) && serves(state, to) && links->reports[to]) {
		note_failure(&signs->peer, probe);
		note_failure(&verdicts->chart[to].signs.inbound, probe);
		note_link(links, at, to, probe->result);
		note_link(links, to, at, probe->result);
		signs->late_peers += late;
	} else if (follower >= 0) {
		links->delays[at]++;
		links->delays[follower]++;
	} else {
		return;
	}
	signs->untried |= probe->result == KBD_PROBE_UNKNOWN;
}

/*
 * A pair that fails is charged to the broker that fails with the larger share of its partners. One
 * pair alone does not show whose fault it is, unless one of the two is known to be sick.
 */
static bool is_to_blame(const struct kbd_verdicts *verdicts, const struct links *links, int at)
{
	unsigned int tried = links->tried[at], failed = links->failed[at], charged = 0, i;

	if (!failed)
		return false;
	if (failed == tried && verdicts->chart[at].flags)
		return true;
	for (i = 0; i < verdicts->count; i++)
		charged += links->result[at][i] == KBD_PROBE_FAILED &&
			   failed * links->tried[i] >= links->failed[i] * tried;
	return charged >= 2 && 2 * charged >= tried;
}

static int compare_u32(const void *a, const void *b)
{
	return (*(const u32 *)a > *(const u32 *)b) - (*(const u32 *)a < *(const u32 *)b);
}

/*
 * Find the latencies of the other disks that work. Without any, no disk is far behind. A busy topic
 * loads the disks of all its replicas, so a slow disk has to be far behind the busy ones, too.
 */
static void compare_disks(const struct kbd_verdicts *verdicts, struct kbd_chart *except)
{
	const struct kbd_chart *chart;
	u32 peak[KBD_BROKERS_MAX];
	unsigned int count = 0;

	for (chart = verdicts->chart; chart < verdicts->chart + verdicts->count; chart++)
		if (chart != except && chart->signs.known && chart->disk.result == KBD_PROBE_OK &&
		    !*chart->disk.error)
			peak[count++] = chart->peak_ms;
	qsort(peak, count, sizeof(*peak), compare_u32);
	except->signs.usual_ms = count ? peak[(count - 1) / 2] : UINT32_MAX;
	except->signs.busy_ms = count ? peak[count > 2 ? count - 2 : count - 1] : UINT32_MAX;
}

static bool is_far_behind(const struct kbd_chart *chart, u32 others_ms)
{
	return kbd_probe_delay_ms(&chart->disk) / SLOW_FACTOR >= others_ms;
}

static void examine_disk(const struct kbd_verdicts *verdicts, struct kbd_chart *chart)
{
	u32 delay_ms = kbd_probe_delay_ms(&chart->disk);
	struct kbd_signs *signs = &chart->signs;

	signs->has[KBD_DISK_FAILS] = chart->disk.result == KBD_PROBE_FAILED;
	if (signs->has[KBD_DISK_FAILS] || delay_ms < SLOW_MS)
		return;
	compare_disks(verdicts, chart);
	/* A disk that hung has not recovered just because one write has ended at last. */
	if (chart->flags & KBD_NODE_IS_FAILED)
		signs->has[KBD_DISK_HANGS] = delay_ms >= HANG_MS;
	else
		signs->has[KBD_DISK_HANGS] = chart->disk.waiting_ms >= HANG_MS;
	signs->has[KBD_DISK_LAGS] = !signs->has[KBD_DISK_HANGS] &&
				    is_far_behind(chart, signs->busy_ms);
}

/*
 * A broker that cannot check tokens is sick only if another one can. In an outage of the provider
 * the brokers lose their keys one by one, so missing keys count only if another broker has
 * fetched them since this one began to fail.
 */
static void compare_tokens(struct kbd_verdicts *verdicts, const struct kbd_state *state,
			   const struct kbd_controller_ops *ops, void *arg)
{
	u64 newest_ms = UINT32_MAX;
	bool some_work = false;
	unsigned int i, j;

	for (i = 0; i < verdicts->count; i++) {
		const struct kbd_condition *condition = ops->condition(arg, verdicts->chart[i].id);

		for (j = 0; condition && serves(state, i) && j < condition->count; j++) {
			const struct kbd_probe *probe = &condition->probe[j];

			if (probe->kind != KBD_PROBE_TOKENS && probe->kind != KBD_PROBE_KEYS)
				continue;
			note_failure(&verdicts->chart[i].signs.tokens, probe);
			some_work |= probe->result == KBD_PROBE_OK;
			if (probe->kind == KBD_PROBE_KEYS && probe->result == KBD_PROBE_OK)
				newest_ms = MIN(newest_ms, probe->for_ms);
		}
	}
	for (i = 0; some_work && i < verdicts->count; i++) {
		struct kbd_signs *signs = &verdicts->chart[i].signs;

		signs->has[KBD_TOKENS_FAIL] = signs->tokens.kind == KBD_PROBE_TOKENS;
		signs->has[KBD_KEYS_MISSING] = signs->tokens.kind == KBD_PROBE_KEYS &&
					       newest_ms + SKEW_MS < signs->tokens.for_ms;
	}
}

/*
 * A slow link also delays the followers of the partitions that its node leads. So a delay is
 * charged to the broker that takes part in more of them, and to the follower in a tie.
 */
static void charge_delays(struct kbd_verdicts *verdicts, const struct kbd_state *state,
			  const struct links *links, int at, const struct kbd_condition *condition)
{
	for (unsigned int i = 0; condition && i < condition->count; i++) {
		const struct kbd_probe *probe = &condition->probe[i];
		int to = late_follower(state, at, probe);
		struct kbd_signs *signs;

		if (to < 0)
			continue;
		signs = &verdicts->chart[links->delays[at] > links->delays[to] ? at : to].signs;
		if (probe->for_ms <= signs->delay.ms)
			continue;
		signs->delay.leader = verdicts->chart[at].id;
		signs->delay.follower = probe->id;
		signs->delay.ms = probe->for_ms;
	}
}

static void find_signs(struct kbd_verdicts *verdicts, const struct kbd_state *state,
		       const struct kbd_controller_ops *ops, void *arg, u32 step_ms)
{
	struct links links;
	unsigned int i, j;

	for (i = 0; i < verdicts->count; i++) {
		memset(&verdicts->chart[i].signs, 0, sizeof(struct kbd_signs));
		memset(links.result[i], KBD_PROBE_UNKNOWN, verdicts->count);
		links.reports[i] = ops->condition(arg, verdicts->chart[i].id);
		links.tried[i] = 0;
		links.failed[i] = 0;
		links.delays[i] = 0;
	}
	for (i = 0; i < verdicts->count; i++) {
		struct kbd_chart *chart = &verdicts->chart[i];
		const struct kbd_condition *condition = ops->condition(arg, chart->id);

		for (j = 0; condition && j < condition->count; j++)
			read_probe(verdicts, state, &links, i, &condition->probe[j]);
		chart->peak_ms = (u64)MIN(chart->peak_ms, HANG_MS) * (FADE_MS - step_ms) / FADE_MS;
		chart->peak_ms = MAX(chart->peak_ms, kbd_probe_delay_ms(&chart->disk));
	}
	for (i = 0; i < verdicts->count; i++) {
		if (verdicts->chart[i].signs.known)
			examine_disk(verdicts, &verdicts->chart[i]);
		verdicts->chart[i].signs.has[KBD_LINK_FAILS] = is_to_blame(verdicts, &links, i);
		if (links.delays[i])
			charge_delays(verdicts, state, &links, i,
				      ops->condition(arg, verdicts->chart[i].id));
	}
	compare_tokens(verdicts, state, ops, arg);
}

/* ---- symptoms over time ---- */

static bool lasts(const struct kbd_chart *chart, enum kbd_symptom symptom)
{
	return chart->signs.has[symptom] && chart->score_ms[symptom] == patience_ms[symptom];
}

/* One sick node makes one large message of each other node late, so that takes two. */
static bool looks_sick(const struct kbd_signs *signs)
{
	return !signs->known || signs->overdue || signs->late_peers > 1 ||
	       memchr(signs->has, true, sizeof(signs->has));
}

static bool disk_looks_sick(const struct kbd_chart *chart)
{
	return chart->signs.has[KBD_DISK_FAILS] || chart->signs.has[KBD_DISK_LAGS] ||
	       kbd_probe_delay_ms(&chart->disk) >= OVERDUE_MS;
}

static void set_standstill(const struct kbd_verdicts *verdicts, struct kbd_standstill *standstill,
			   unsigned int sick, unsigned int unknown)
{
	if (2 * sick > verdicts->running)
		standstill->until_ms = verdicts->observed_ms + OUTBREAK_MS;
	standstill->on = 2 * (sick + unknown) > verdicts->running ||
			 verdicts->observed_ms < standstill->until_ms;
}

/* Return: whether the verdict on a listener or a link has just come within RETRY_MS. */
static bool keep_score(struct kbd_chart *chart, const struct kbd_broker *broker, u32 step_ms,
		       u64 now_ms)
{
	const struct kbd_signs *signs = &chart->signs;
	bool near = false;
	int i;

	for (i = 0; i < KBD_SYMPTOMS; i++) {
		/* A healthy disk is slow now and then, but a healthy node never fails. */
		u32 fall_ms = i == KBD_DISK_LAGS ? step_ms : step_ms / FAILURE_WEIGHT;
		u32 before = chart->score_ms[i];

		chart->score_ms[i] = signs->has[i] ? MIN(before + step_ms, patience_ms[i]) :
						     before - MIN(before, fall_ms);
		near |= i >= KBD_LINK_FAILS && before + RETRY_MS < patience_ms[i] &&
			chart->score_ms[i] + RETRY_MS >= patience_ms[i];
		if (lasts(chart, i))
			chart->epoch = broker->epoch;
		if (lasts(chart, i) || (signs->has[i] && i != KBD_DISK_LAGS))
			chart->sick_ms = now_ms;
	}
	if (!signs->known || broker->fenced)
		chart->sick_ms = now_ms;
	if (!signs->known || chart->disk.result != KBD_PROBE_OK || signs->has[KBD_DISK_HANGS])
		chart->failed_ms = now_ms;
	return near && !chart->flags;
}

/* A new controller has seen nobody sick, and nobody well. */
static void begin_observing(struct kbd_verdicts *verdicts, u64 now_ms)
{
	struct kbd_chart *chart;

	for (chart = verdicts->chart; chart < verdicts->chart + verdicts->count; chart++) {
		memset(&chart->disk, 0, sizeof(chart->disk));
		memset(chart->score_ms, 0, sizeof(chart->score_ms));
		chart->peak_ms = 0;
		chart->sick_ms = now_ms;
		chart->failed_ms = now_ms;
	}
	verdicts->observed_ms = now_ms;
}

void kbd_verdicts_observe(struct kbd_verdicts *verdicts, const struct kbd_state *state,
			  const struct kbd_controller_ops *ops, void *arg, u64 now_ms)
{
	unsigned int sick = 0, disks = 0, unknown = 0, i;
	bool retry = false;
	u32 step_ms;

	kbd_verdicts_follow(verdicts, state, now_ms);
	if (!ops->condition)
		return;
	if (!verdicts->observed_ms)
		begin_observing(verdicts, now_ms);
	step_ms = MIN(now_ms - verdicts->observed_ms, STEP_MAX_MS);
	verdicts->observed_ms = now_ms;
	find_signs(verdicts, state, ops, arg, step_ms);
	verdicts->running = 0;
	for (i = 0; i < verdicts->count; i++) {
		struct kbd_chart *chart = &verdicts->chart[i];

		retry |= keep_score(chart, &state->brokers.broker[i], step_ms, now_ms);
		if (state->brokers.broker[i].fenced && !chart->signs.known)
			continue;
		verdicts->running++;
		sick += chart->signs.known && looks_sick(&chart->signs);
		disks += chart->signs.known && disk_looks_sick(chart);
		unknown += !chart->signs.known;
	}
	set_standstill(verdicts, &verdicts->disks, disks, unknown);
	set_standstill(verdicts, &verdicts->nodes, sick, unknown);
	if (retry && !verdicts->nodes.on)
		ops->probe(arg);
}

/* ---- verdicts ---- */

u64 kbd_chart_hold_ms(const struct kbd_chart *chart)
{
	return (u64)HOLD_MS << chart->relapses;
}

/* The flags that the broker keeps, since it has not been well for long enough */
static u32 kept_flags(const struct kbd_chart *chart, const struct kbd_broker *broker, u64 now_ms)
{
	/* A restart usually follows a repair, and the operator waits for the node. */
	u64 hold_ms = broker->epoch == chart->epoch ? kbd_chart_hold_ms(chart) : WORKS_MS;
	u64 well_ms = now_ms - chart->sick_ms;
	u32 flags = chart->flags;

	if (now_ms - chart->failed_ms >= WORKS_MS)
		flags &= ~KBD_NODE_IS_FAILED;
	if ((flags & KBD_NODE_IS_FAILED) || looks_sick(&chart->signs) || chart->signs.untried ||
	    well_ms < WORKS_MS)
		return flags;
	if (well_ms + TRIAL_MS >= hold_ms)
		flags &= ~KBD_NODE_IS_SLOW;
	return well_ms >= hold_ms ? 0 : flags;
}

/* In an overloaded cluster the relief of one broker slows down the next, so stop at half. */
static bool may_relieve(const struct kbd_verdicts *verdicts, const struct kbd_chart *chart)
{
	const struct kbd_chart *other;
	unsigned int relieved = 0;

	for (other = verdicts->chart; other < verdicts->chart + verdicts->count; other++)
		relieved += other->signs.known && (other->flags || lasts(other, KBD_DISK_LAGS));
	return chart->flags || 2 * relieved <= verdicts->running;
}

static u32 earned_flags(const struct kbd_verdicts *verdicts, const struct kbd_chart *chart)
{
	u32 flags = 0;

	if (lasts(chart, KBD_DISK_FAILS) ||
	    (lasts(chart, KBD_DISK_HANGS) && is_far_behind(chart, chart->signs.usual_ms)))
		flags |= KBD_NODE_IS_FAILED;
	/* A disk that keeps failing would hold up the writers each time. */
	if (flags && chart->eased)
		flags |= KBD_NODE_IS_SLOW;
	if (verdicts->nodes.on)
		return flags ? flags | KBD_NODE_IS_SICK : 0;
	if (lasts(chart, KBD_DISK_LAGS) && may_relieve(verdicts, chart))
		flags |= KBD_NODE_IS_SLOW;
	/* A broker whose own connections work can still follow. */
	if (lasts(chart, KBD_LINK_FAILS) && chart->signs.peer.kind)
		flags |= KBD_NODE_IS_SLOW;
	if (flags || lasts(chart, KBD_LINK_FAILS) || lasts(chart, KBD_LISTENER_FAILS) ||
	    lasts(chart, KBD_TOKENS_FAIL) || lasts(chart, KBD_KEYS_MISSING))
		flags |= KBD_NODE_IS_SICK;
	return flags;
}

u32 kbd_verdicts_decide(const struct kbd_verdicts *verdicts, const struct kbd_state *state,
			unsigned int at)
{
	const struct kbd_chart *chart = &verdicts->chart[at];
	u32 flags = kept_flags(chart, &state->brokers.broker[at], verdicts->observed_ms);

	if (verdicts->disks.on || state->recovering)
		return flags;
	return flags | earned_flags(verdicts, chart);
}

/* ---- reports ---- */

const struct kbd_probe *kbd_chart_evidence(const struct kbd_chart *chart, enum kbd_symptom symptom,
					   bool thorough)
{
	const struct kbd_signs *signs = &chart->signs;
	const struct kbd_probe *probe = &chart->disk;

	if (!signs->has[symptom])
		return NULL;
	if (symptom == KBD_LISTENER_FAILS)
		probe = &signs->listener;
	if (symptom == KBD_TOKENS_FAIL || symptom == KBD_KEYS_MISSING)
		probe = &signs->tokens;
	if (symptom == KBD_LINK_FAILS)
		probe = signs->peer.kind ? &signs->peer : &signs->inbound;
	if (lasts(chart, symptom) || symptom == KBD_DISK_HANGS || kbd_probe_keeps_failing(probe))
		return probe;
	if (symptom == KBD_DISK_LAGS && (thorough || (chart->flags & KBD_NODE_IS_SLOW)))
		return chart->score_ms[symptom] >= LAG_NAMED_MS ? probe : NULL;
	return NULL;
}

static bool is_open(const struct kbd_chart *chart)
{
	const struct kbd_signs *signs = &chart->signs;
	int i;

	for (i = 0; i < KBD_SYMPTOMS; i++)
		if (signs->has[i] && !kbd_chart_evidence(chart, i, true))
			return true;
	return (signs->overdue && !lasts(chart, KBD_DISK_LAGS)) || signs->late_peers ||
	       (signs->peer.kind && !kbd_probe_keeps_failing(&signs->peer));
}

bool kbd_verdicts_are_open(const struct kbd_verdicts *verdicts)
{
	unsigned int i;

	for (i = 0; i < verdicts->count; i++)
		if (is_open(&verdicts->chart[i]))
			return true;
	return false;
}
