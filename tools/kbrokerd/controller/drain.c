// SPDX-License-Identifier: GPL-2.0-or-later
/* Planned changes of leaders that wait for running jobs; see drain.h. */
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drain.h"
#include "kbrokerd/state/forecast.h"
#include "kbrokerd/state/goals.h"

/* A request gets an interim answer after this time, because daemons wait only for a minute. */
#define INTERIM_MS	45000
/* How long an entry waits for the writes of devices */
#define WRITES_MS	1500
/* While its request waits, a leader cannot drop a follower that lags. This bounds the wait. */
#define ISR_MS_MAX	60000
/* The most partitions in one attribute, and in one answer */
#define LIST_MAX	1024
#define ANSWER_MAX	(128 * LIST_MAX)
/* After a proposal has failed, the queues go on for this long before the next attempt. */
#define AGAIN_MS	15000

/* A partition and its @leader. @wire begins its form in KBD_A_DRAIN. */
struct item {
	struct {
		u8 topic[KBD_UUID_SIZE];
		u32 partition;
		u32 leader_epoch;
	} wire;
	s32 leader;
};

/**
 * struct kbd_drain - an entry that waits
 * @next: the next newer one
 * @entry: the entry
 * @kind: its kind
 * @token: its token
 * @since_ms: when it began to wait
 * @writes_ms: when it began to wait for writes; 0 while it waits for jobs
 * @again_ms: it is not proposed before this time
 * @interim_ms: when its request needs an interim answer; 0 if it has had one
 * @proposed: it is in the log, and its partitions stay drained until it is applied
 * @index: the index of the state for which @item was made
 * @version: the kbd_drains.version since which all of @item are being drained
 * @items: number of @item
 * @item: the partitions whose leader epochs it ends, sorted
 */
struct kbd_drain {
	struct kbd_drain *next;
	struct kbd_buf entry;
	enum kbd_kind kind;
	u64 token;
	u64 since_ms;
	u64 writes_ms;
	u64 again_ms;
	u64 interim_ms;
	bool proposed;
	u64 index;
	u64 version;
	unsigned int items;
	struct item *item;
};

static void drop_at(struct kbd_drain **at)
{
	struct kbd_drain *drain = *at;

	*at = drain->next;
	kbd_buf_free(&drain->entry);
	free(drain->item);
	free(drain);
}

void kbd_drains_reset(struct kbd_drains *all, u64 listen_ms)
{
	while (all->first)
		drop_at(&all->first);
	memset(all->report, 0, sizeof(all->report));
	all->listen_ms = listen_ms;
	all->version = 0;
}

/* ---- the leaders ---- */

static u32 longest_timeout(const struct kbd_drains *all, const struct kbd_state *state)
{
	u32 longest = 0, i;

	for (i = 0; i < state->brokers.count; i++)
		if (all->report[i].timeout_ms > longest)
			longest = all->report[i].timeout_ms;
	return longest;
}

bool kbd_drains_needed(const struct kbd_drains *all, const struct kbd_state *state)
{
	return all->first || all->now_ms < all->listen_ms || longest_timeout(all, state);
}

static bool is_healthy(const struct kbd_state *state, s32 id)
{
	return kbd_broker_may_lead(&state->brokers, id) &&
	       !(kbd_goals_flags(state, id) & (KBD_NODE_IS_SICK | KBD_NODE_IS_UNREACHED));
}

static void put_list(struct kbd_buf *answer, struct kbd_buf *list)
{
	if (list->len)
		kbd_put(answer, KBD_A_DRAIN, list->data, list->len);
	kbd_buf_free(list);
}

void kbd_drains_hear(struct kbd_drains *all, const struct kbd_state *state, s32 id,
		     const struct kbd_message *heartbeat, struct kbd_buf *answer)
{
	const struct kbd_drain *drain;
	struct kbd_buf list = { 0 };
	unsigned int count = 0, i;

	all->report[kbd_broker_place(state, id)] = (struct kbd_drain_report) {
		.id = id,
		.queues = heartbeat->attr[KBD_A_DRAIN_MS].data,
		.timeout_ms = kbd_u32(&heartbeat->attr[KBD_A_DRAIN_MS]),
		.drained = kbd_u64(&heartbeat->attr[KBD_A_DRAIN_VERSION]),
	};
	for (drain = all->first; drain; drain = drain->next) {
		const u32 writes = htobe32(!!drain->writes_ms);

		for (i = 0; i < drain->items && count < ANSWER_MAX; i++) {
			if (drain->item[i].leader != id)
				continue;
			kbd_put_raw(&list, &drain->item[i].wire, sizeof(drain->item[i].wire));
			kbd_put_raw(&list, &writes, sizeof(writes));
			if (!(++count % LIST_MAX))
				put_list(answer, &list);
		}
	}
	put_list(answer, &list);
	if (count)
		kbd_put_u64(answer, KBD_A_DRAIN_VERSION, all->version);
}

/* Whether @drain waits for a leader. @late is set to one whose time is over, if there is any. */
static bool awaits_leader(const struct kbd_drains *all, const struct kbd_state *state,
			  const struct kbd_drain *drain, s32 *late)
{
	u32 longest = longest_timeout(all, state), timeout_ms, i;
	const struct kbd_drain_report *report;

	for (i = 0; i < drain->items; i++) {
		s32 id = drain->item[i].leader;

		if (!is_healthy(state, id))
			continue;
		report = &all->report[kbd_broker_place(state, id)];
		if (report->id == id && report->drained >= drain->version &&
		    report->drained <= all->version)
			continue;
		/* A leader without queues may get its first one at any moment. */
		timeout_ms = report->queues ? report->timeout_ms : longest;
		if (drain->kind == KBD_ISR && timeout_ms > ISR_MS_MAX)
			timeout_ms = ISR_MS_MAX;
		if (drain->writes_ms && timeout_ms)
			timeout_ms = WRITES_MS;
		if (all->now_ms < all->listen_ms ||
		    all->now_ms - (drain->writes_ms ?: drain->since_ms) < timeout_ms)
			return true;
		if (timeout_ms)
			*late = id;
	}
	return false;
}

/* ---- the entries ---- */

static int compare_items(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct item));
}

static bool can_drain(const struct kbd_state *state, const struct kbd_ref *ref)
{
	return !kbd_topic_is_internal(ref->topic->name) &&
	       is_healthy(state, ref->topic->partition[ref->partition].leader);
}

static u64 next_version(struct kbd_drains *all)
{
	if (!all->version) {
		all->ops->random(all->arg, &all->version, sizeof(all->version));
		all->version /= 2;
	}
	return ++all->version;
}

/* Find the partitions of @drain in the present state. Returns true if some are new. */
static bool survey(struct kbd_drains *all, const struct kbd_state *state, struct kbd_drain *drain)
{
	struct kbd_refs refs = { 0 };
	unsigned int count = 0, i;
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];
	struct item *items;
	bool more = false;

	if (!kbd_decode(&msg, drain->entry.data, drain->entry.len, why))
		kbd_forecast(state, &msg, &refs);
	items = calloc(refs.count + 1, sizeof(*items));
	if (!items)
		abort();
	for (i = 0; i < refs.count; i++) {
		const struct kbd_ref *ref = &refs.ref[i];
		const struct kbd_partition *part = &ref->topic->partition[ref->partition];
		struct item *item = &items[count];

		if (!can_drain(state, ref))
			continue;
		memcpy(item->wire.topic, ref->topic->id, KBD_UUID_SIZE);
		item->wire.partition = htobe32(ref->partition);
		item->wire.leader_epoch = htobe32(part->leader_epoch);
		item->leader = part->leader;
		more |= !drain->items ||
			!bsearch(item, drain->item, drain->items, sizeof(*item), compare_items);
		count++;
	}
	qsort(items, count, sizeof(*items), compare_items);
	free(refs.ref);
	free(drain->item);
	drain->item = items;
	drain->items = count;
	drain->index = state->index;
	if (more) {
		drain->version = next_version(all);
		drain->writes_ms = 0;
	}
	return more;
}

/*
 * An operator's command must not overtake the one that it takes back. @to_write: it only wants to
 * hold back writes, for which it is enough that the earlier ones do so.
 */
static bool is_behind(const struct kbd_drains *all, const struct kbd_drain *drain, bool to_write)
{
	const struct kbd_drain *other;

	if (drain->kind != KBD_GOAL && drain->kind != KBD_REASSIGN)
		return false;
	for (other = all->first; other != drain; other = other->next)
		if (other->kind == drain->kind && (!other->proposed || drain->kind == KBD_GOAL) &&
		    !(to_write && other->writes_ms))
			return true;
	return false;
}

/* Propose the changes of in-sync sets in @entry that need not wait. They are stale later. */
static void propose_other_isrs(struct kbd_drains *all, const struct kbd_state *state,
			       const struct kbd_buf *entry)
{
	size_t pos = KBD_HEADER_SIZE, nest;
	struct kbd_buf rest = { 0 };
	struct kbd_attr attr;
	struct kbd_ref ref;
	bool some = false;

	kbd_begin(&rest, KBD_ISR);
	while (kbd_each(entry->data, entry->len, &pos, &attr)) {
		bool now = attr.type == KBD_A_ISR &&
			   !(kbd_isr_moves_leader(state, &attr, &ref) && can_drain(state, &ref));

		if (!now && attr.type != KBD_A_PEER)
			continue;
		nest = kbd_nest(&rest, attr.type);
		kbd_put_raw(&rest, attr.data, attr.len);
		kbd_nest_end(&rest, nest);
		some |= now;
	}
	if (some)
		all->ops->propose(all->arg, rest.data, rest.len, ++*all->token);
	kbd_buf_free(&rest);
}

int kbd_drains_propose(struct kbd_drains *all, const struct kbd_state *state,
		       const struct kbd_buf *entry, u64 token)
{
	struct kbd_drain **at, *drain;

	if (!kbd_drains_needed(all, state))
		return all->ops->propose(all->arg, entry->data, entry->len, token);
	/* A request that is repeated after its interim answer keeps its place. */
	for (at = &all->first; (drain = *at); at = &drain->next) {
		if (drain->interim_ms || drain->proposed || !kbd_buf_equal(&drain->entry, entry))
			continue;
		drain->token = token;
		drain->interim_ms = all->now_ms + INTERIM_MS;
		return 0;
	}
	drain = malloc(sizeof(*drain));
	if (!drain)
		abort();
	*drain = (struct kbd_drain) {
		.kind = entry->data[1], .token = token, .since_ms = all->now_ms,
		.interim_ms = all->now_ms + INTERIM_MS,
	};
	kbd_copy(&drain->entry, entry->data, entry->len);
	*at = drain;
	/* Reassignments come many at a time, so they are drained together. */
	if (drain->kind == KBD_GOAL && is_behind(all, drain, false))
		return 0;
	if (!survey(all, state, drain) && !is_behind(all, drain, false)) {
		drop_at(at);
		return all->ops->propose(all->arg, entry->data, entry->len, token);
	}
	if (drain->kind == KBD_ISR)
		propose_other_isrs(all, state, entry);
	return 0;
}

static bool is_ready(struct kbd_drains *all, const struct kbd_state *state, struct kbd_drain *drain)
{
	s32 late = KBD_NO_BROKER;
	char text[128];

	if (drain->proposed || all->now_ms < drain->again_ms ||
	    (!drain->index && is_behind(all, drain, false)))
		return false;
	if (!drain->index)
		drain->since_ms = all->now_ms;
	/* The leader's writers wait for the new replica, so its failure must end this wait. */
	if (drain->kind == KBD_ISR && drain->index != state->index)
		survey(all, state, drain);
	if (awaits_leader(all, state, drain, &late) ||
	    (drain->index != state->index && survey(all, state, drain) &&
	     awaits_leader(all, state, drain, &late)))
		return false;
	if (drain->writes_ms || !drain->items || !longest_timeout(all, state))
		return !is_behind(all, drain, false);
	if (is_behind(all, drain, true))
		return false;
	if (late != KBD_NO_BROKER) {
		snprintf(text, sizeof(text),
			 "group.share.drain.timeout.ms has expired: the jobs still held at broker %d will run again",
			 late);
		all->ops->log(all->arg, text);
	}
	drain->writes_ms = all->now_ms;
	drain->version = next_version(all);
	return false;
}

void kbd_drains_tick(struct kbd_drains *all, const struct kbd_state *state, u64 now_ms)
{
	struct kbd_drain *drain = all->first;
	struct kbd_buf entry = { 0 };

	all->now_ms = now_ms;
	while (drain) {
		if (!is_ready(all, state, drain)) {
			drain = drain->next;
			continue;
		}
		/* The entry may be applied, and @drain freed, before the proposal returns. */
		kbd_copy(&entry, drain->entry.data, drain->entry.len);
		drain->proposed = true;
		if (all->ops->propose(all->arg, entry.data, entry.len, drain->token) &&
		    all->first) {
			drain->proposed = false;
			drain->again_ms = now_ms + AGAIN_MS;
			drain->items = 0;
			drain->index = 0;
		}
		drain = all->first;
	}
	kbd_buf_free(&entry);
}

void kbd_drains_applied(struct kbd_drains *all, u64 token)
{
	struct kbd_drain **at = &all->first;

	while (*at && (*at)->token != token)
		at = &(*at)->next;
	if (*at)
		drop_at(at);
}

u64 kbd_drains_overdue(struct kbd_drains *all)
{
	struct kbd_drain *drain;

	for (drain = all->first; drain; drain = drain->next) {
		if (drain->kind == KBD_ISR || drain->proposed || !drain->interim_ms ||
		    all->now_ms < drain->interim_ms)
			continue;
		drain->interim_ms = 0;
		return drain->token;
	}
	return 0;
}

unsigned int kbd_drains_steps(struct kbd_drains *all, bool drop)
{
	struct kbd_drain **at = &all->first;
	unsigned int count = 0;

	while (*at) {
		bool step = (*at)->kind == KBD_STEP && !(*at)->proposed;

		count += step;
		if (step && drop)
			drop_at(at);
		else
			at = &(*at)->next;
	}
	return count;
}
