// SPDX-License-Identifier: GPL-2.0-only
/*
 * Kafka's classic group protocol: members join, one of them (the leader)
 * assigns the partitions, and the broker distributes the assignment.
 *
 *	Empty -> PreparingRebalance	a member joins
 *	Preparing -> Completing		all have rejoined or time is up: a new generation
 *	Completing -> Stable		the leader's assignment is on disk
 *	Completing, Stable -> Preparing	a member joins, leaves or times out
 *	Preparing -> Empty		no member is left
 *
 * Everything runs under the group's lock. Time is an argument, and this file has no
 * timer: kbr_group_tick_locked() handles what has timed out, and returns when to call it
 * again. Times are monotonic, in ms.
 */
#include <linux/bsearch.h>
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "base/clock.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_topics.h"
#include "groups/share/group.h"

/* A new member is removed if its join phase has not ended after this many ms. */
#define KBR_GROUP_FRESH_MS	(5 * 60 * 1000)
/* How long a pending member's id is reserved for its next JoinGroup (ms), and the most reserved ids per broker */
#define KBR_GROUP_PROMISE_MS	60000
#define KBR_GROUP_PROMISES_MAX	4096

/* ---- members ---- */

/* Does @join list the same protocols and metadata as @member has? */
static bool kbr_group_member_same(const struct kbr_group_member *member,
				  const struct kbr_group_join *join)
{
	unsigned int i;

	if (member->protocols_count != join->protocols_count)
		return false;
	for (i = 0; i < join->protocols_count; i++)
		if (!kbr_group_str_same(&member->protocols[i].name, &join->protocols[i].name) ||
		    !kbr_group_str_same(&member->protocols[i].metadata,
					&join->protocols[i].metadata))
			return false;
	return true;
}

static void kbr_group_drop_promise(struct kbr_group *group, struct kbr_group_member *member)
{
	list_del_init(&member->node);
	group->promised_count--;
	atomic_dec(&group->groups->promises);
	kbr_group_member_put(member);
}

void kbr_group_drop_members_locked(struct kbr_group *group, s16 code)
{
	struct kbr_group_member *member, *next;

	list_for_each_entry_safe(member, next, &group->members, node)
		kbr_group_member_remove(group, member, code);
	list_for_each_entry_safe(member, next, &group->promised, node)
		kbr_group_drop_promise(group, member);
}

/* ---- protocols ---- */

static bool kbr_group_member_supports(const struct kbr_group_member *member,
				      const struct kbr_str *protocol)
{
	unsigned int i;

	for (i = 0; i < member->protocols_count; i++)
		if (kbr_group_str_same(&member->protocols[i].name, protocol))
			return true;
	return false;
}

/* Do all classic members other than @except support @protocol? */
static bool kbr_group_all_support(const struct kbr_group *group, const struct kbr_str *protocol,
				  const struct kbr_group_member *except)
{
	const struct kbr_group_member *member;

	cond_resched();
	list_for_each_entry(member, &group->members, node)
		if (member != except && (!member->consumer || member->consumer->classic) &&
		    !kbr_group_member_supports(member, protocol))
			return false;
	return true;
}

/* Does @join share its protocol type and a protocol with all members other than @except? */
static bool kbr_group_agrees(const struct kbr_group *group, const struct kbr_group_join *join,
			     const struct kbr_group_member *except)
{
	unsigned int i;

	if (group->kind == KBR_GROUP_DEVICE || group->kind == KBR_GROUP_SHARE || !join->protocols_count ||
	    join->protocol_type.len <= 0)
		return false;
	if (!group->members_count)
		return true;
	if (!kbr_group_str_same(&group->protocol_type, &join->protocol_type))
		return false;
	for (i = 0; i < join->protocols_count; i++)
		if (kbr_group_all_support(group, &join->protocols[i].name, except))
			return true;
	return false;
}

/*
 * A member votes for its first protocol that all members support. Returns that protocol's index in the list of
 * member @first, or -1. @votes is negative for the protocols that some member does not support.
 */
static int kbr_group_vote(const struct kbr_group_member *first, const s32 *votes,
			  const struct kbr_group_member *member)
{
	unsigned int i, n;

	for (i = 0; i < member->protocols_count; i++)
		for (n = 0; n < first->protocols_count; n++)
			if (votes[n] >= 0 && kbr_group_str_same(&first->protocols[n].name,
								&member->protocols[i].name))
				return n;
	return -1;
}

static bool kbr_group_set_protocol(struct kbr_group *group, const struct kbr_str *protocol)
{
	struct kbr_str text;

	if (!kbr_group_str_dup(group, &text, protocol))
		return false;
	kbr_group_mem_free(group->protocol.at);
	group->protocol = text;
	return true;
}

/* Choose the protocol with the most votes. In a tie, the protocol that was voted for first wins. */
static bool kbr_group_choose_protocol(struct kbr_group *group)
{
	const struct kbr_group_member *first, *member;
	int best = -1, vote;
	unsigned int n;
	bool chosen;
	s32 *votes;

	/* A protocol that all members support is in the first member's list, so count the votes on that list. */
	first = list_first_entry(&group->members, struct kbr_group_member, node);
	votes = kvcalloc(first->protocols_count, sizeof(*votes), GFP_KERNEL);
	if (!votes)
		return false;
	for (n = 0; n < first->protocols_count; n++)
		if (!kbr_group_all_support(group, &first->protocols[n].name, NULL))
			votes[n] = -1;
	list_for_each_entry(member, &group->members, node) {
		vote = kbr_group_vote(first, votes, member);
		if (vote >= 0)
			votes[vote]++;
	}
	list_for_each_entry(member, &group->members, node) {
		vote = kbr_group_vote(first, votes, member);
		if (vote >= 0 && (best < 0 || votes[vote] > votes[best]))
			best = vote;
	}
	chosen = best >= 0 && kbr_group_set_protocol(group, &first->protocols[best].name);
	kvfree(votes);
	return chosen;
}

/* ---- rebalancing ---- */

static s64 kbr_group_rebalance_timeout(const struct kbr_group *group)
{
	const struct kbr_group_member *member;
	s64 longest = 0;

	list_for_each_entry(member, &group->members, node)
		longest = max_t(s64, longest, member->rebalance_timeout_ms);
	return longest;
}

/* Fail the waiting SyncGroup requests of an outdated generation, so that their members rejoin. */
static void kbr_group_stop_syncing(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member;

	group->storing = 0;
	group->sync_end = KBR_GROUP_NEVER;
	list_for_each_entry(member, &group->members, node) {
		if (!member->syncing)
			continue;
		member->code = KBR_KAFKA_REBALANCE_IN_PROGRESS;
		member->syncing = false;
		/* Restart the session timeout, because the member could not send heartbeats while it waited. */
		kbr_group_member_alive(member, now);
	}
}

static void kbr_group_prepare(struct kbr_group *group, s64 now)
{
	bool first = group->state == KBR_GROUP_EMPTY;
	s64 timeout = kbr_group_rebalance_timeout(group);
	s64 delay = READ_ONCE(group->groups->broker->config.group_delay_ms);

	if (group->state == KBR_GROUP_COMPLETING_REBALANCE)
		kbr_group_stop_syncing(group, now);
	kbr_group_set_state_locked(group, KBR_GROUP_PREPARING_REBALANCE);
	group->delay_end = 0;
	group->rebalance_end = now + timeout;
	if (first && delay > 0) {
		/* Delay the first rebalance, because more members may be about to join. */
		group->delay_end = now + timeout;
		group->rebalance_end = now + min(delay, timeout);
	}
}

/* Start a rebalance, which makes all members rejoin, unless the group is already in its join phase. */
static void kbr_group_rebalance(struct kbr_group *group, s64 now)
{
	if (group->state == KBR_GROUP_STABLE || group->state == KBR_GROUP_COMPLETING_REBALANCE ||
	    group->state == KBR_GROUP_EMPTY)
		kbr_group_prepare(group, now);
}

static void kbr_group_clear_protocol(struct kbr_group *group)
{
	kbr_group_mem_free(group->protocol.at);
	group->protocol = (struct kbr_str) { .len = -1 };
	group->leader = NULL;
}

static void kbr_group_become_empty(struct kbr_group *group)
{
	LIST_HEAD(none);

	kbr_group_clear_protocol(group);
	group->kind = KBR_GROUP_NONE;
	kbr_group_set_state_locked(group, KBR_GROUP_EMPTY);
	/*
	 * A group exists from its first generation with members on. If the append fails, a restart
	 * loads the old members, which then time out.
	 */
	if (group->record >= 0 || group->offsets_count || group->generation > 1)
		kbr_group_append_locked(group, &none, KBR_GROUP_PUT_FULL, NULL);
	group->storing = 0;
}

/* End the join phase: remove the dynamic members that did not rejoin, and start a new generation. */
static void kbr_group_complete_join(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member, *next, *lead = NULL;

	list_for_each_entry_safe(member, next, &group->members, node)
		if (!member->joining && member->instance_id.len < 0)
			kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	group->generation++;
	if (!group->members_count) {
		kbr_group_become_empty(group);
		return;
	}
	list_for_each_entry(member, &group->members, node)
		if (member->joining && !lead)
			lead = member;
	if (!lead) {
		/* Only absent static members are left. Wait until they rejoin or their sessions expire. */
		group->generation--;
		group->rebalance_end = now + max_t(s64, kbr_group_rebalance_timeout(group), 1);
		return;
	}
	if (!group->leader || !group->leader->joining)
		group->leader = lead;
	if (!kbr_group_choose_protocol(group)) {
		/* Out of memory: fail all members with a retriable error. */
		group->generation--;
		kbr_group_drop_members_locked(group, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		kbr_group_become_empty(group);
		return;
	}
	list_for_each_entry(member, &group->members, node) {
		member->joining = false;
		member->synced = false;
		member->fresh = false;
		kbr_group_member_alive(member, now);
	}
	group->sync_end = now + kbr_group_rebalance_timeout(group);
	kbr_group_set_state_locked(group, KBR_GROUP_COMPLETING_REBALANCE);
}

static bool kbr_group_all_joined(const struct kbr_group *group)
{
	const struct kbr_group_member *member;

	if (group->promised_count)
		return false;
	list_for_each_entry(member, &group->members, node)
		if (!member->joining)
			return false;
	return true;
}

static void kbr_group_maybe_complete_join(struct kbr_group *group, s64 now)
{
	if (group->state != KBR_GROUP_PREPARING_REBALANCE)
		return;
	if (!group->members_count || (!group->delay_end && kbr_group_all_joined(group)))
		kbr_group_complete_join(group, now);
}

/* Remove @member, and rebalance so that the other members take over its partitions. */
static void kbr_group_member_gone(struct kbr_group *group, struct kbr_group_member *member,
				  s16 code, s64 now)
{
	if (group->kind == KBR_GROUP_CONSUMER) {
		kbr_consumer_gone_locked(group, member, code, now);
		return;
	}
	kbr_group_member_remove(group, member, code);
	if (group->state == KBR_GROUP_PREPARING_REBALANCE)
		kbr_group_maybe_complete_join(group, now);
	else
		kbr_group_rebalance(group, now);
	if (group->state == KBR_GROUP_PREPARING_REBALANCE && !group->members_count)
		kbr_group_complete_join(group, now);
}

static s64 kbr_group_tick_promises(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member, *next;
	s64 soonest = KBR_GROUP_NEVER;

	list_for_each_entry_safe(member, next, &group->promised, node) {
		if (member->deadline > now)
			soonest = min(soonest, member->deadline);
		else
			kbr_group_drop_promise(group, member);
	}
	return soonest;
}

static s64 kbr_group_tick_members(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member;
	s64 soonest;

again:
	soonest = KBR_GROUP_NEVER;
	list_for_each_entry(member, &group->members, node) {
		/* A member that waits for the join phase to end cannot send heartbeats, so it does not expire. */
		if (member->joining && !member->fresh)
			continue;
		if (member->syncing && group->state == KBR_GROUP_COMPLETING_REBALANCE)
			continue;
		if (member->deadline > now) {
			soonest = min(soonest, member->deadline);
			continue;
		}
		kbr_group_member_gone(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now);
		cond_resched();
		goto again;
	}
	return min(soonest, kbr_group_tick_promises(group, now));
}

/* Remove members that have not sent SyncGroup in time, even if they send heartbeats. */
static void kbr_group_sync_over(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member, *next;
	unsigned int count = group->members_count;

	group->sync_end = KBR_GROUP_NEVER;
	list_for_each_entry_safe(member, next, &group->members, node)
		if (!member->synced)
			kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	if (group->members_count == count)
		return;
	kbr_group_rebalance(group, now);
	kbr_group_maybe_complete_join(group, now);
}

/* Does the SyncGroup deadline (kbr_group.sync_end) apply in the group's current state? */
static bool kbr_group_awaits_sync(const struct kbr_group *group)
{
	return group->state == KBR_GROUP_STABLE ||
	       (group->state == KBR_GROUP_COMPLETING_REBALANCE && !group->storing);
}

s64 kbr_group_tick_locked(struct kbr_group *group, s64 now)
{
	s64 next;

	if (group->kind == KBR_GROUP_SHARE)
		return kbr_share_group_tick_locked(group, now);
	if (group->kind == KBR_GROUP_CONSUMER) {
		next = kbr_consumer_tick_locked(group, now);
		/* The call above may have converted the group to another protocol, so check its kind again. */
		if (group->kind == KBR_GROUP_CONSUMER)
			return min(next, kbr_group_tick_promises(group, now));
	}
	next = kbr_group_tick_members(group, now);
	if (kbr_group_awaits_sync(group)) {
		if (group->sync_end <= now)
			kbr_group_sync_over(group, now);
		else
			next = min(next, group->sync_end);
	}
	if (group->state == KBR_GROUP_PREPARING_REBALANCE) {
		kbr_group_maybe_complete_join(group, now);
		if (group->state == KBR_GROUP_PREPARING_REBALANCE &&
		    group->rebalance_end <= now) {
			group->delay_end = 0;
			kbr_group_complete_join(group, now);
		}
		if (group->state == KBR_GROUP_PREPARING_REBALANCE)
			next = min(next, group->rebalance_end);
	}
	/* If the join phase ended above, it has set new deadlines. */
	if (kbr_group_awaits_sync(group))
		next = min(next, group->sync_end);
	if (group->state == KBR_GROUP_COMPLETING_REBALANCE || group->state == KBR_GROUP_STABLE)
		next = min(next, kbr_group_tick_members(group, now));
	return next;
}

/* ---- JoinGroup ---- */

static void kbr_group_forget_former(struct kbr_group_member *member)
{
	kbr_group_mem_free(member->former.at);
	member->former = (struct kbr_str) { .len = -1 };
	member->storing = 0;
}

static void kbr_group_tell_join(struct kbr_group *group, struct kbr_group_member *member,
				kbr_group_tell tell, void *ctx)
{
	bool back = member->former.len >= 0;
	struct kbr_group_answer answer = {
		.generation = group->generation,
		.protocol = group->protocol,
		.leader = group->leader ? group->leader->id : (struct kbr_str) { .at = "" },
		.member_id = member->id,
		.lead = !back && group->leader == member,
		.assignment = { .at = "" },
		.group = group,
	};

	if (group->kind == KBR_GROUP_CONSUMER) {
		answer.generation = member->consumer->epoch;
		answer.protocol = member->protocols[0].name;
	}
	/* Report a returning static leader's old id as the leader, so that it does not compute a new assignment. */
	answer.skip = back && group->leader == member;
	if (answer.skip)
		answer.leader = member->former;
	if (answer.protocol.len < 0)
		answer.protocol = (struct kbr_str) { .at = "" };
	tell(ctx, &answer);
	kbr_group_forget_former(member);
}

static void kbr_group_tell_error(struct kbr_group *group, s16 code, const struct kbr_str *member_id,
				 kbr_group_tell tell, void *ctx)
{
	struct kbr_group_answer answer = {
		.code = code,
		.generation = -1,
		.protocol = { .at = "" },
		.leader = { .at = "" },
		.member_id = *member_id,
		.assignment = { .at = "" },
		.group = group,
	};

	if (answer.member_id.len < 0)
		answer.member_id = (struct kbr_str) { .at = "" };
	tell(ctx, &answer);
}

/*
 * Fail a waiting request if its member was removed, sent a newer request, or was replaced by another instance of
 * the static member. Returns true if the request was failed.
 */
static bool kbr_group_tell_over(const struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx)
{
	static const struct kbr_str nobody = { .at = "", .len = 0 };
	const struct kbr_group_member *member = wait->member;
	const struct kbr_str *id = &member->id;
	s16 code = member->code;

	if ((s32)(member->fenced - wait->seq) >= 0) {
		code = KBR_KAFKA_FENCED_INSTANCE_ID;
		id = &nobody;	/* do not reveal the new instance's id */
	} else if (!code && member->seq != wait->seq) {
		code = KBR_KAFKA_REBALANCE_IN_PROGRESS;
	}
	if (code)
		kbr_group_tell_error(wait->group, code, id, tell, ctx);
	return code;
}

/* Record in @wait that a request of @member waits for the group. */
static void kbr_group_wait_for(struct kbr_group *group, struct kbr_group_member *member,
			       struct kbr_group_wait *wait)
{
	WARN_ON_ONCE(wait->group);
	kbr_group_get(group);
	kref_get(&member->ref);
	member->code = 0;
	*wait = (struct kbr_group_wait) {
		.group = group,
		.member = member,
		.seq = ++member->seq,
	};
	/* Wake an older request of this member, which now fails. */
	kbr_group_wake_locked(group);
}

/* Let @member wait for the end of the join phase, and start a rebalance if necessary. */
static void kbr_group_await_join(struct kbr_group *group, struct kbr_group_member *member, s64 now,
				 struct kbr_group_wait *wait)
{
	kbr_group_forget_former(member);
	member->joining = true;
	member->deadline = now + KBR_GROUP_FRESH_MS;
	kbr_group_wait_for(group, member, wait);
	kbr_group_rebalance(group, now);
	kbr_group_maybe_complete_join(group, now);
}

/* Add a new member to the group. Returns Kafka's error. */
static s16 kbr_group_join_new(struct kbr_group *group, const struct kbr_group_join *join, s64 now,
			      struct kbr_group_wait *wait)
{
	struct kbr_group_member *member = kbr_group_member_new(group, join);
	struct kbr_str type = { .len = -1 };
	s16 code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;

	if (!member)
		return code;
	/* kbr_group_member_update() checks the memory limit for all allocations so far. */
	if (group->members_count || kbr_group_str_dup(group, &type, &join->protocol_type))
		code = kbr_group_member_update(group, member, join);
	if (!code && !group->members_count)
		swap(group->protocol_type, type);
	kbr_group_mem_free(type.at);
	if (code) {
		kbr_group_member_put(member);
		return code;
	}
	if (group->kind == KBR_GROUP_CONSUMER)
		kbr_consumer_end_locked(group);
	group->kind = KBR_GROUP_CLASSIC;
	list_add_tail(&member->node, &group->members);
	group->members_count++;
	if (group->state == KBR_GROUP_PREPARING_REBALANCE && group->delay_end) {
		/* Each new member restarts the initial rebalance delay, up to delay_end. */
		s64 delay = READ_ONCE(group->groups->broker->config.group_delay_ms);

		group->rebalance_end = min(now + delay, group->delay_end);
	}
	kbr_group_await_join(group, member, now, wait);
	return 0;
}

/*
 * KIP-394: give a new member its id first, so that a retried JoinGroup does not add a second member. Returns 0 if
 * too many ids are pending; the caller then lets the member join at once.
 */
static s16 kbr_group_promise(struct kbr_group *group, const struct kbr_group_join *join, s64 now,
			     struct kbr_str *id)
{
	struct kbr_group_member *member;

	if (atomic_read(&group->groups->promises) >= KBR_GROUP_PROMISES_MAX)
		return 0;
	/* Store only the member id: the client's next JoinGroup repeats all other fields. */
	member = kbr_group_member_alloc(group);
	if (!member || !kbr_group_member_make_id(group, &member->id, &join->client_id)) {
		if (member)
			kbr_group_member_put(member);
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	}
	if (!kbr_group_members_fit(group)) {
		kbr_group_member_put(member);
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	member->deadline = now + min(join->session_timeout_ms, KBR_GROUP_PROMISE_MS);
	list_add_tail(&member->node, &group->promised);
	group->promised_count++;
	atomic_inc(&group->groups->promises);
	*id = member->id;
	return KBR_KAFKA_MEMBER_ID_REQUIRED;
}

/* Would @member still vote for the group's current protocol if it had the protocols of @join? */
static bool kbr_group_choice_stays(struct kbr_group *group, struct kbr_group_member *member,
				   const struct kbr_group_join *join)
{
	unsigned int i;

	for (i = 0; i < join->protocols_count; i++)
		if (kbr_group_all_support(group, &join->protocols[i].name, member))
			return kbr_group_str_same(&join->protocols[i].name, &group->protocol);
	return false;
}

/* Delay the response until a static member's new id is on disk; otherwise a crash would fence the member. */
static void kbr_group_store_id(struct kbr_group *group, struct kbr_group_member *member,
			       struct kbr_str *old, struct kbr_group_wait *wait)
{
	LIST_HEAD(none);

	kbr_group_wait_for(group, member, wait);
	kbr_group_mem_free(member->former.at);
	member->former = *old;
	old->at = NULL;
	/* If the append fails, respond anyway. After a crash the member is then fenced and must start over. */
	member->storing = kbr_group_append_locked(group, &none, KBR_GROUP_PUT_FULL, NULL) ?
			  0 : group->seq;
}

/*
 * KIP-345: a static member rejoins and gets a new member id. A stable group does not rebalance as long as the
 * chosen protocol stays the same.
 */
static s16 kbr_group_join_static(struct kbr_group *group, struct kbr_group_member *member,
				 const struct kbr_group_join *join, s64 now,
				 struct kbr_group_wait *wait)
{
	bool quiet = group->state == KBR_GROUP_STABLE && kbr_group_choice_stays(group, member, join);
	struct kbr_str id, old;
	s16 code;

	if (!kbr_group_member_make_id(group, &id, &join->id.instance_id))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	code = kbr_group_member_update(group, member, join);
	if (code) {
		kbr_group_mem_free(id.at);
		return code;
	}
	old = member->id;
	member->id = id;
	/* Fence the requests that the previous instance still has waiting. */
	member->fenced = member->seq++;
	member->joining = false;
	member->syncing = false;
	member->code = 0;
	kbr_group_wake_locked(group);
	kbr_group_member_alive(member, now);
	if (quiet)
		kbr_group_store_id(group, member, &old, wait);
	else
		kbr_group_await_join(group, member, now, wait);
	kbr_group_mem_free(old.at);
	return 0;
}

/* Handle a JoinGroup from an existing member. */
static s16 kbr_group_join_known(struct kbr_group *group, struct kbr_group_member *member,
				const struct kbr_group_join *join, s64 now,
				struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx,
				bool *told)
{
	bool same = kbr_group_member_same(member, join);
	s16 code;

	kbr_group_member_alive(member, now);
	/* The previous JoinGroup response may have been lost, so repeat it without a rebalance. */
	if (same && (group->state == KBR_GROUP_COMPLETING_REBALANCE ||
		     (group->state == KBR_GROUP_STABLE && member != group->leader))) {
		kbr_group_tell_join(group, member, tell, ctx);
		*told = true;
		return 0;
	}
	code = kbr_group_member_update(group, member, join);
	if (!code)
		kbr_group_await_join(group, member, now, wait);
	return code;
}

/* Handle a JoinGroup for a group that uses the consumer group protocol. */
static s16 kbr_group_join_consumer(struct kbr_group *group, struct kbr_group_member *member,
				   const struct kbr_group_join *join, s64 now,
				   struct kbr_group_wait *wait)
{
	struct kbr_group_member *joined = NULL;
	s16 code = kbr_consumer_join_locked(group, member, join, now, &joined);

	/* A new member that does not fit would keep the others' targets from fitting. */
	if (code == KBR_KAFKA_GROUP_MAX_SIZE_REACHED && joined && !member)
		kbr_consumer_gone_locked(group, joined, code, now);
	if (code)
		return code;
	kbr_group_wait_for(group, joined, wait);
	/* Delay the response until the member's state is on disk. */
	joined->storing = group->consumer->seq;
	return 0;
}

static s16 kbr_group_check_join(struct kbr_group *group, const struct kbr_group_join *join)
{
	const struct kbr_broker_config *config = &group->groups->broker->config;

	if (group->state == KBR_GROUP_DEAD)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (join->session_timeout_ms < READ_ONCE(config->group_session_ms_min) ||
	    join->session_timeout_ms > READ_ONCE(config->group_session_ms_max) ||
	    join->rebalance_timeout_ms < 0)
		return KBR_KAFKA_INVALID_SESSION_TIMEOUT;
	return 0;
}

static s16 kbr_group_do_join(struct kbr_group *group, const struct kbr_group_join *join, s64 now,
			     struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx,
			     bool *told, struct kbr_str *id)
{
	bool consumer = group->kind == KBR_GROUP_CONSUMER && group->members_count;
	struct kbr_group_member *member, *promise = NULL;
	s16 code = kbr_group_check_join(group, join);

	if (code)
		return code;
	member = kbr_group_member_find_instance(group, &join->id.instance_id);
	if (join->id.member_id.len > 0) {
		if (member && !kbr_group_str_same(&member->id, &join->id.member_id))
			return KBR_KAFKA_FENCED_INSTANCE_ID;
		member = kbr_group_member_find(&group->members, &join->id.member_id);
		if (!member)
			promise = kbr_group_member_find(&group->promised, &join->id.member_id);
		if (!member && !promise)
			return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	}
	if (!kbr_group_agrees(group, join, member))
		return KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	if (member && consumer)
		return kbr_group_join_consumer(group, member, join, now, wait);
	if (member && join->id.member_id.len > 0)
		return kbr_group_join_known(group, member, join, now, wait, tell, ctx, told);
	if (member)
		return kbr_group_join_static(group, member, join, now, wait);
	if (group->members_count + (promise ? 0 : group->promised_count) >= kbr_group_size_max(group))
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (!kbr_group_admits_member(group, promise))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (!promise && join->id_first && join->id.instance_id.len < 0)
		code = kbr_group_promise(group, join, now, id);
	if (code)
		return code;
	code = consumer ? kbr_group_join_consumer(group, NULL, join, now, wait) :
			  kbr_group_join_new(group, join, now, wait);
	if (!code && promise) {
		kbr_group_drop_promise(group, promise);
		kbr_group_maybe_complete_join(group, now);
	}
	return code;
}

bool kbr_group_join(struct kbr_group *group, const struct kbr_group_join *join, s64 now_ms,
		    struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx)
{
	struct kbr_str id = join->id.member_id;
	bool told = false;
	s16 code;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_tick_locked(group, now_ms);
	code = kbr_group_do_join(group, join, now_ms, wait, tell, ctx, &told, &id);
	if (code) {
		kbr_group_tell_error(group, code, &id, tell, ctx);
		told = true;
	}
	kbr_group_arm_locked(group, now_ms);
	mutex_unlock(&group->lock);
	return told || kbr_group_join_again(wait, now_ms, tell, ctx);
}

bool kbr_group_join_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx)
{
	struct kbr_group_member *member = wait->member;
	struct kbr_group *group = wait->group;
	bool told = true;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_arm_locked(group, now_ms);
	if (!kbr_group_tell_over(wait, tell, ctx)) {
		told = !member->joining && !kbr_group_pending_locked(group, member->storing);
		/* If the member's records could not be written, make the client retry its JoinGroup. */
		if (told && group->kind == KBR_GROUP_CONSUMER &&
		    (group->consumer->dirty || member->consumer->current_slot.seq))
			kbr_group_tell_error(group, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE, &member->id,
					     tell, ctx);
		else if (told)
			kbr_group_tell_join(group, member, tell, ctx);
	}
	mutex_unlock(&group->lock);
	return told;
}

/* ---- SyncGroup ---- */

/* Find the member that sent a request. The generation is not checked. Returns Kafka's error. */
static s16 kbr_group_identify(struct kbr_group *group, const struct kbr_group_id *id,
			      struct kbr_group_member **found)
{
	struct kbr_group_member *member = kbr_group_member_find_instance(group, &id->instance_id);

	if (group->state == KBR_GROUP_DEAD)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (id->instance_id.len >= 0) {
		if (!member)
			return KBR_KAFKA_UNKNOWN_MEMBER_ID;
		if (!kbr_group_str_same(&member->id, &id->member_id))
			return KBR_KAFKA_FENCED_INSTANCE_ID;
	} else {
		member = kbr_group_member_find(&group->members, &id->member_id);
	}
	if (!member)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	*found = member;
	return 0;
}

static int kbr_group_assignment_cmp(const void *a, const void *b)
{
	const struct kbr_group_assignment *x = a, *y = b;

	return kbr_str_cmp(&x->member_id, &y->member_id);
}

/* Store the leader's assignments. A member that the leader left out gets an empty assignment. */
static s16 kbr_group_assign(struct kbr_group *group, const struct kbr_group_assignment *assignments,
			    unsigned int count)
{
	struct kbr_group_assignment *shares, *share;
	struct kbr_group_member *member;
	unsigned int i, members = 0;
	bool fits = true;
	LIST_HEAD(none);

	shares = kvcalloc(group->members_count, sizeof(*shares), GFP_KERNEL);
	if (!shares)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	list_for_each_entry(member, &group->members, node)
		shares[members++].member_id = member->id;
	sort(shares, members, sizeof(*shares), kbr_group_assignment_cmp, NULL);
	for (i = 0; i < count; i++) {
		share = bsearch(&assignments[i], shares, members, sizeof(*shares), kbr_group_assignment_cmp);
		if (share)
			share->assignment = assignments[i].assignment;
	}
	list_for_each_entry(member, &group->members, node) {
		const struct kbr_group_assignment key = { .member_id = member->id };

		share = bsearch(&key, shares, members, sizeof(*shares), kbr_group_assignment_cmp);
		fits = fits && kbr_group_member_assign(group, member, &share->assignment);
		cond_resched();
	}
	kvfree(shares);
	if (!fits)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (kbr_group_append_locked(group, &none, KBR_GROUP_PUT_FULL, NULL))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	group->storing = group->seq;
	kbr_group_wake_locked(group);
	return 0;
}

void kbr_group_stored_locked(struct kbr_group *group, bool ok, s64 now)
{
	group->storing = 0;
	if (group->state != KBR_GROUP_COMPLETING_REBALANCE)
		return;
	if (ok) {
		struct kbr_group_member *member;
		bool all = true;

		list_for_each_entry(member, &group->members, node) {
			kbr_group_member_alive(member, now);
			all &= member->synced;
		}
		if (all)
			group->sync_end = KBR_GROUP_NEVER;
		kbr_group_set_state_locked(group, KBR_GROUP_STABLE);
	} else {
		/* The assignment could not be stored, so the members must rejoin. */
		kbr_group_rebalance(group, now);
	}
}

static void kbr_group_tell_sync(struct kbr_group *group, struct kbr_group_member *member,
				kbr_group_tell tell, void *ctx)
{
	struct kbr_group_answer answer = {
		.generation = group->generation,
		.protocol = group->kind == KBR_GROUP_CONSUMER ? member->protocols[0].name :
								group->protocol,
		.leader = { .at = "" },
		.member_id = member->id,
		.assignment = member->assignment,
		.group = group,
	};

	if (answer.assignment.len < 0)
		answer.assignment = (struct kbr_str) { .at = "" };
	tell(ctx, &answer);
}

static s16 kbr_group_do_sync(struct kbr_group *group, const struct kbr_group_id *id,
			     const struct kbr_group_assignment *assignments, unsigned int count,
			     s64 now, struct kbr_group_wait *wait)
{
	struct kbr_group_member *member = NULL;
	s16 code = kbr_group_identify(group, id, &member);

	if (code)
		return code;
	if (group->kind == KBR_GROUP_CONSUMER) {
		code = kbr_consumer_sync_locked(group, member, id->generation, now);
		if (!code)
			kbr_group_wait_for(group, member, wait);
		return code;
	}
	if (id->generation != group->generation)
		return KBR_KAFKA_ILLEGAL_GENERATION;
	kbr_group_member_alive(member, now);
	member->synced = true;
	switch (group->state) {
	case KBR_GROUP_PREPARING_REBALANCE:
		return KBR_KAFKA_REBALANCE_IN_PROGRESS;
	case KBR_GROUP_COMPLETING_REBALANCE:
		kbr_group_wait_for(group, member, wait);
		member->syncing = true;
		if (member != group->leader || group->storing)
			return 0;
		code = kbr_group_assign(group, assignments, count);
		if (!code)
			return 0;
		/* The assignment failed. The rebalance fails all waiting SyncGroups, so that members rejoin. */
		kbr_group_rebalance(group, now);
		return 0;
	case KBR_GROUP_STABLE:
		kbr_group_wait_for(group, member, wait);
		return 0;
	default:
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	}
}

bool kbr_group_sync(struct kbr_group *group, const struct kbr_group_id *id,
		    const struct kbr_group_assignment *assignments, unsigned int count,
		    s64 now_ms, struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx)
{
	s16 code;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_tick_locked(group, now_ms);
	code = kbr_group_do_sync(group, id, assignments, count, now_ms, wait);
	if (code)
		kbr_group_tell_error(group, code, &id->member_id, tell, ctx);
	kbr_group_arm_locked(group, now_ms);
	mutex_unlock(&group->lock);
	return code || kbr_group_sync_again(wait, now_ms, tell, ctx);
}

bool kbr_group_sync_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx)
{
	struct kbr_group_member *member = wait->member;
	struct kbr_group *group = wait->group;
	bool told = true;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_arm_locked(group, now_ms);
	if (kbr_group_tell_over(wait, tell, ctx)) {
		;
	} else if (group->state == KBR_GROUP_STABLE || group->kind == KBR_GROUP_CONSUMER) {
		member->syncing = false;
		kbr_group_tell_sync(group, member, tell, ctx);
	} else if (member->syncing) {
		told = false;
	} else {
		kbr_group_tell_error(group, KBR_KAFKA_REBALANCE_IN_PROGRESS, &member->id, tell, ctx);
	}
	mutex_unlock(&group->lock);
	return told;
}

void kbr_group_abandon_locked(struct kbr_group *group, struct kbr_group_member *member, u32 seq,
			      s64 now)
{
	if (member->seq != seq || list_empty(&member->node))
		return;
	if (member->joining) {
		member->joining = false;
		kbr_group_member_alive(member, now);
		/* The client never learned its member id, so it cannot rejoin as this member. */
		if (member->fresh && member->instance_id.len < 0)
			kbr_group_member_gone(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now);
	} else if (member->syncing) {
		member->syncing = false;
		kbr_group_member_alive(member, now);
	}
	kbr_group_arm_locked(group, now);
}

/* ---- Heartbeat, LeaveGroup, OffsetCommit ---- */

s16 kbr_group_heartbeat(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms)
{
	struct kbr_group_member *member = NULL;
	s16 code;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_tick_locked(group, now_ms);
	code = kbr_group_identify(group, id, &member);
	if (!code && group->kind == KBR_GROUP_CONSUMER) {
		code = kbr_consumer_classic_beat_locked(group, member, id->generation, now_ms);
	} else if (!code && id->generation != group->generation) {
		code = KBR_KAFKA_ILLEGAL_GENERATION;
	} else if (!code) {
		kbr_group_member_alive(member, now_ms);
		if (group->state == KBR_GROUP_PREPARING_REBALANCE)
			code = KBR_KAFKA_REBALANCE_IN_PROGRESS;
		else if (group->state == KBR_GROUP_EMPTY)
			code = KBR_KAFKA_UNKNOWN_MEMBER_ID;
	}
	kbr_group_arm_locked(group, now_ms);
	mutex_unlock(&group->lock);
	return code;
}

s16 kbr_group_leave(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms)
{
	struct kbr_group_member *member;
	s16 code = 0;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	member = kbr_group_member_find_instance(group, &id->instance_id);
	if (id->instance_id.len >= 0 && !member)
		code = KBR_KAFKA_UNKNOWN_MEMBER_ID;
	else if (member && id->member_id.len > 0 && !kbr_group_str_same(&member->id, &id->member_id))
		code = KBR_KAFKA_FENCED_INSTANCE_ID;
	else if (!member)
		member = kbr_group_member_find(&group->members, &id->member_id);
	if (!code && member) {
		kbr_group_member_gone(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now_ms);
	} else if (!code) {
		member = kbr_group_member_find(&group->promised, &id->member_id);
		if (member)
			kbr_group_drop_promise(group, member);
		else
			code = KBR_KAFKA_UNKNOWN_MEMBER_ID;
		kbr_group_maybe_complete_join(group, now_ms);
	}
	kbr_group_arm_locked(group, now_ms);
	mutex_unlock(&group->lock);
	return code;
}

s16 kbr_group_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id, s64 now)
{
	struct kbr_group_member *member = NULL;
	s16 code;

	kbr_group_tick_locked(group, now);
	if (group->state == KBR_GROUP_DEAD)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (group->kind == KBR_GROUP_SHARE)
		return KBR_KAFKA_GROUP_ID_NOT_FOUND;
	/*
	 * Accept a commit from a client that assigns its partitions itself. Some such clients send an instance id
	 * that belongs to no member.
	 */
	if (id->generation < 0 && group->kind != KBR_GROUP_DEVICE && group->state == KBR_GROUP_EMPTY)
		return 0;
	if (id->generation < 0 && id->member_id.len <= 0 && id->instance_id.len < 0)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	code = kbr_group_identify(group, id, &member);
	if (code)
		return code;
	if (group->kind == KBR_GROUP_CONSUMER)
		return kbr_consumer_check_commit_locked(group, id);
	if (id->generation != group->generation)
		return KBR_KAFKA_ILLEGAL_GENERATION;
	if (group->state == KBR_GROUP_COMPLETING_REBALANCE)
		return KBR_KAFKA_REBALANCE_IN_PROGRESS;
	kbr_group_member_alive(member, now);
	return 0;
}

/* ---- changes of the protocol ---- */

void kbr_group_yield_locked(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member, *next;

	list_for_each_entry_safe(member, next, &group->promised, node)
		kbr_group_drop_promise(group, member);
	list_for_each_entry_safe(member, next, &group->members, node) {
		if (!member->joining && !member->syncing)
			continue;
		/* The client never learned this member id, and will rejoin as a new member. */
		if (member->joining && member->fresh && member->instance_id.len < 0) {
			kbr_group_member_remove(group, member, KBR_KAFKA_REBALANCE_IN_PROGRESS);
			continue;
		}
		member->code = KBR_KAFKA_REBALANCE_IN_PROGRESS;
		member->joining = false;
		member->syncing = false;
		kbr_group_member_alive(member, now);
	}
	group->storing = 0;
	group->sync_end = KBR_GROUP_NEVER;
	kbr_group_clear_protocol(group);
	kbr_group_wake_locked(group);
}

void kbr_group_adopt_locked(struct kbr_group *group, s32 generation, s64 now)
{
	struct kbr_group_member *member;
	LIST_HEAD(none);

	group->kind = KBR_GROUP_CLASSIC;
	group->generation = generation;
	group->storing = 0;
	group->sync_end = KBR_GROUP_NEVER;
	group->leader = list_first_entry(&group->members, struct kbr_group_member, node);
	list_for_each_entry(member, &group->members, node)
		kbr_group_member_alive(member, now);
	if (!kbr_group_choose_protocol(group)) {
		/* Out of memory: fail all members with a retriable error. */
		kbr_group_drop_members_locked(group, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		kbr_group_become_empty(group);
		return;
	}
	kbr_group_set_state_locked(group, KBR_GROUP_STABLE);
	/*
	 * Store the group without members, so that they rejoin after a load: the partitions of the last
	 * consumer-protocol member are unassigned. If the append fails, a restart loads the group's previous state.
	 */
	kbr_group_append_locked(group, &none, KBR_GROUP_PUT_BARE, NULL);
	kbr_group_rebalance(group, now);
}

/* ---- subscriptions, loading ---- */

/* Call @fn for each topic in a consumer's subscription @metadata. Returns false if @metadata is malformed. */
static bool kbr_group_subscription_each(const struct kbr_str *metadata, kbr_group_topic_fn fn, void *ctx)
{
	struct kbr_wire_reader r;
	struct kbr_str name;
	s32 count;

	kbr_wire_reader_init(&r, metadata->at, max(metadata->len, 0), false);
	kbr_get_s16(&r);
	for (count = kbr_get_count(&r); count > 0; count--) {
		name = kbr_get_string(&r);
		if (r.bad)
			break;
		fn(ctx, &name);
		cond_resched();
	}
	return !r.bad;
}

bool kbr_group_each_subscribed_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx)
{
	const struct kbr_group_member *member;
	bool known = true;
	unsigned int i;

	if (!kbr_str_equal(&group->protocol_type, "consumer"))
		return false;
	if (group->kind == KBR_GROUP_CONSUMER) {
		kbr_consumer_each_topic_locked(group, fn, ctx);
		return true;
	}
	list_for_each_entry(member, &group->members, node)
		for (i = 0; i < member->protocols_count; i++)
			known &= kbr_group_subscription_each(&member->protocols[i].metadata, fn, ctx);
	return known;
}

static int kbr_group_load_member(struct kbr_group *group,
				 const struct kbr_group_value_member *value, s64 now)
{
	struct kbr_group_protocol protocol = {
		.name = group->protocol,
		.metadata = value->subscription,
	};
	struct kbr_group_join join = {
		.id = { .member_id = value->id, .instance_id = value->instance_id },
		.client_id = value->client_id,
		.client_host = value->client_host,
		.session_timeout_ms = value->session_timeout_ms,
		.rebalance_timeout_ms = value->rebalance_timeout_ms,
		.protocols = &protocol,
		.protocols_count = 1,
	};
	struct kbr_group_member *member;

	if (value->id.len <= 0)
		return -EBADMSG;
	member = kbr_group_member_new(group, &join);
	if (!member)
		return -ENOMEM;
	member->fresh = false;
	list_add_tail(&member->node, &group->members);
	group->members_count++;
	if (kbr_group_member_update(group, member, &join) ||
	    !kbr_group_member_assign(group, member, &value->assignment))
		return -ENOMEM;
	kbr_group_member_alive(member, now);
	return 0;
}

int kbr_group_load_members_locked(struct kbr_group *group, const struct kbr_group_value *value,
				  struct kbr_wire_reader *r, s64 now)
{
	struct kbr_group_value_member member;
	struct kbr_str type;
	int err = 0;
	s32 i;

	kbr_group_drop_members_locked(group, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_group_clear_protocol(group);
	group->kind = KBR_GROUP_NONE;
	group->generation = value->generation;
	group->state = KBR_GROUP_EMPTY;
	group->state_ms = value->state_ms >= 0 ? value->state_ms : kbr_clock_now_ms();
	if (!kbr_group_str_dup(group, &type, &value->protocol_type))
		return -ENOMEM;
	kbr_group_mem_free(group->protocol_type.at);
	group->protocol_type = type;
	if (!value->members)
		return 0;
	if (value->protocol.len < 0 || !kbr_group_set_protocol(group, &value->protocol))
		return value->protocol.len < 0 ? -EBADMSG : -ENOMEM;
	group->loading = true;
	for (i = 0; i < value->members && !err; i++) {
		err = kbr_group_value_member_decode(&member, value, r);
		if (!err)
			err = kbr_group_load_member(group, &member, now);
	}
	group->loading = false;
	if (err) {
		kbr_group_drop_members_locked(group, KBR_KAFKA_UNKNOWN_MEMBER_ID);
		kbr_group_clear_protocol(group);
		return err;
	}
	group->leader = kbr_group_member_find(&group->members, &value->leader);
	if (!group->leader)
		group->leader = list_first_entry(&group->members, struct kbr_group_member, node);
	group->kind = KBR_GROUP_CLASSIC;
	group->state = KBR_GROUP_STABLE;
	group->sync_end = KBR_GROUP_NEVER;
	return 0;
}
