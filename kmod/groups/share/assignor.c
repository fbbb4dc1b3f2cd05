// SPDX-License-Identifier: GPL-2.0-only
/*
 * The assignor "simple". Each topic is assigned separately: its partitions are dealt out to its subscribers or, if
 * there are more subscribers than partitions, the subscribers to the partitions. The shares differ by one at most,
 * and within that rule each member keeps its partitions.
 *
 * An assignment thus has one entry per partition state or per subscribed name. Those were already charged, so the
 * assignment is exempt from the memory limit.
 */
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/string.h>

#include "groups/group_topics.h"
#include "groups/share/assignor.h"
#include "groups/share/log.h"

/** struct kbr_share_seat - the new assignment @parts of @member; @passed is a cursor into its old assignment */
struct kbr_share_seat {
	struct kbr_share_member *member;
	struct kbr_group_parts parts;
	u32 passed;
};

/**
 * struct kbr_share_deal - deals partitions (cards) to members (hands), or the reverse if members are more
 * @cards: number of cards, at least @hands
 * @hands: number of hands
 * @extra: number of hands that may still get one card more than @cards / @hands
 * @hand_of: the hand of each card, or KBR_ASSIGN_NOBODY
 * @held: number of cards in each hand
 */
struct kbr_share_deal {
	u32 cards;
	u32 hands;
	u32 extra;
	u32 *hand_of;
	u32 *held;
};

/* Deal @card (a partition or a member) to @hand unless that hand has its share. Returns true if the card is dealt. */
static bool kbr_share_deal_offer(struct kbr_share_deal *deal, u32 card, u32 hand)
{
	u32 even = deal->cards / deal->hands;

	if (deal->hand_of[card] != KBR_ASSIGN_NOBODY)
		return true;
	if (deal->held[hand] >= even + !!deal->extra)
		return false;
	deal->extra -= deal->held[hand]++ == even;
	deal->hand_of[card] = hand;
	return true;
}

/* Return the next partition of @topic in the member's old assignment, or -1. Visit topics in id order. */
static s32 kbr_share_seat_had(struct kbr_share_seat *seat, const struct kbr_topic *topic)
{
	const struct kbr_group_parts *old = &seat->member->assigned;
	int order = -1;

	while (order < 0 && seat->passed < old->count) {
		order = memcmp(old->at[seat->passed].topic, topic->id, sizeof(topic->id));
		seat->passed += order <= 0;
	}
	return order ? -1 : old->at[seat->passed - 1].partition;
}

static bool kbr_share_seat_add(struct kbr_group *group, struct kbr_share_seat *seat, const struct kbr_topic *topic,
			       u32 partition)
{
	struct kbr_group_parts *parts = &seat->parts, larger;
	u32 count = parts->count;

	if (!count || is_power_of_2(count)) {
		if (!kbr_group_parts_alloc(group, &larger, 2 * count ?: 1))
			return false;
		if (count)
			memcpy(larger.at, parts->at, kbr_group_parts_bytes(parts));
		kbr_group_parts_free(parts);
		*parts = larger;
	}
	memcpy(parts->at[count].topic, topic->id, sizeof(topic->id));
	parts->at[count].partition = partition;
	parts->count = count + 1;
	return true;
}

/* Assign the @partitions of @topic to @count @readers, round-robin from position @hand, to spread topics evenly. */
static bool kbr_share_assignor_deal(struct kbr_group *group, const struct kbr_topic *topic, u32 partitions,
				    struct kbr_share_seat **readers, u32 count, u32 hand)
{
	struct kbr_share_deal deal = { .cards = max(partitions, count), .hands = min(partitions, count) };
	bool crowded = count > partitions, ok = true;
	u32 i, had;

	if (!deal.hands)
		return true;
	deal.hand_of = kvcalloc(deal.cards + deal.hands, sizeof(*deal.hand_of), GFP_KERNEL_ACCOUNT);
	if (!deal.hand_of)
		return false;
	memset32(deal.hand_of, KBR_ASSIGN_NOBODY, deal.cards);
	deal.held = deal.hand_of + deal.cards;
	deal.extra = deal.cards % deal.hands;
	for (i = 0; i < count; i++)
		while ((had = kbr_share_seat_had(readers[i], topic)) < partitions)
			kbr_share_deal_offer(&deal, crowded ? i : had, crowded ? had : i);
	for (i = 0; i < deal.cards && ok; i++) {
		while (!kbr_share_deal_offer(&deal, i, hand % deal.hands))
			hand++;
		ok = kbr_share_seat_add(group, readers[crowded ? i : deal.hand_of[i]], topic,
					crowded ? deal.hand_of[i] : i);
	}
	kvfree(deal.hand_of);
	return ok;
}

/* Compute the new assignment in @seats from all topics for which the group has partition states. */
static bool kbr_share_assignor_fill(struct kbr_group *group, struct kbr_share_seat *seats)
{
	struct kbr_share_seat **readers = kcalloc(group->share->members_count, sizeof(*readers), GFP_KERNEL_ACCOUNT);
	struct kbr_share_entry *entry = kbr_share_entry_after(group, NULL, 0);
	u32 i, count, partitions, dealt = 0;
	struct kbr_topic *topic;
	struct kbr_str name;
	bool ok = readers;

	for (; entry && ok; entry = kbr_share_entry_after(group, entry->part.topic, S32_MAX)) {
		cond_resched();
		topic = kbr_topic_unless_condemned(kbr_topic_lookup_id(group->groups->broker, entry->part.topic));
		if (!topic)
			continue;
		name = (struct kbr_str) { .at = topic->name, .len = strlen(topic->name) };
		for (i = 0, count = 0; i < group->share->members_count; i++)
			if (kbr_consumer_names_have(seats[i].member->names, &name))
				readers[count++] = &seats[i];
		partitions = kbr_topic_partitions(topic);
		while (partitions && !kbr_share_entry_find(group, topic->id, partitions - 1))
			partitions--;
		ok = kbr_share_assignor_deal(group, topic, partitions, readers, count, dealt);
		dealt += partitions;
		kbr_topic_put(topic);
	}
	kfree(readers);
	return ok;
}

bool kbr_share_assignor_run_locked(struct kbr_group *group)
{
	int topics = atomic_read(&group->groups->topics);
	struct kbr_share_group *share = group->share;
	struct kbr_share_seat *seats, *seat;
	struct kbr_share_member *member;
	bool ok;

	if (share->assigned_epoch == group->generation && share->topics == topics &&
	    share->assigned_entries == share->entries_count)
		return true;
	seats = kvcalloc(share->members_count, sizeof(*seats), GFP_KERNEL_ACCOUNT);
	if (!seats)
		return false;
	seat = seats;
	list_for_each_entry(member, &share->members, node)
		(seat++)->member = member;
	ok = kbr_share_assignor_fill(group, seats);
	for (seat = seats; seat < seats + share->members_count; seat++) {
		if (ok && !kbr_group_parts_same(&seat->parts, &seat->member->assigned)) {
			swap(seat->parts, seat->member->assigned);
			if (share->assigned_epoch == group->generation)
				kbr_share_group_bump_locked(group);
		}
		kbr_group_parts_free(&seat->parts);
	}
	kvfree(seats);
	if (ok) {
		share->assigned_epoch = group->generation;
		share->assigned_entries = share->entries_count;
		share->topics = topics;
	}
	return ok;
}
