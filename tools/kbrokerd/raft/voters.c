// SPDX-License-Identifier: GPL-2.0-or-later
/* Which members of the Raft group vote; see voters.h. */
#include <string.h>

#include "voters.h"

static bool may_vote(const struct kbd_voter *member)
{
	return member->role != KBD_RAFT_VOTER;
}

static bool can_replace(const struct kbd_voter *member)
{
	return may_vote(member) && !member->silent;
}

static bool has_no_entries(const struct kbd_voter *member)
{
	return member->role == KBD_RAFT_SPARE;
}

/* Return the next member after id @after that @fits, wrapping around; -1 if there is none. */
static s32 next(const struct kbd_voter *members, unsigned int count, s32 after,
		bool (*fits)(const struct kbd_voter *member))
{
	s32 first = -1, next = -1;
	unsigned int i;

	for (i = 0; i < count; i++) {
		s32 id = members[i].id;

		if (!fits(&members[i]))
			continue;
		if (first < 0 || id < first)
			first = id;
		if (id > after && (next < 0 || id < next))
			next = id;
	}
	return next < 0 ? first : next;
}

static unsigned int votes_in_rack(const struct kbd_voter *members, unsigned int count, const struct kbd_voter *member)
{
	unsigned int votes = 0, i;

	for (i = 0; i < count; i++)
		votes += members[i].role == KBD_RAFT_VOTER && !strcmp(members[i].rack ?: "", member->rack ?: "");
	return votes;
}

/* Pick the voter to demote: prefer a silent voter, then the rack with the most votes, then the highest id. */
static s32 least_needed(const struct kbd_voter *members, unsigned int count)
{
	s64 most = -1, rank;
	unsigned int i;

	for (i = 0; i < count; i++) {
		if (members[i].role != KBD_RAFT_VOTER || members[i].self)
			continue;
		rank = (s64)members[i].silent << 48 | (s64)votes_in_rack(members, count, &members[i]) << 32 |
		       members[i].id;
		if (rank > most)
			most = rank;
	}
	return most < 0 ? -1 : (s32)(most & 0x7fffffff);
}

/* Find an observer whose rack has at least two votes fewer than another rack, or return -1. */
static s32 outvoted(const struct kbd_voter *members, unsigned int count)
{
	unsigned int most = 0, fewest = count, votes, i;
	s32 id = -1;

	for (i = 0; i < count; i++) {
		votes = votes_in_rack(members, count, &members[i]);
		if (votes > most)
			most = votes;
		if (members[i].role == KBD_RAFT_STANDBY && members[i].up && !members[i].silent && votes < fewest) {
			fewest = votes;
			id = members[i].id;
		}
	}
	return fewest + 2 <= most ? id : -1;
}

s32 kbd_voters_next(const struct kbd_voter *members, unsigned int count, unsigned int most, s32 after,
		    enum kbd_raft_role *role)
{
	unsigned int voters = 0, silent = 0, i;
	s32 id = -1;

	for (i = 0; i < count; i++) {
		voters += members[i].role == KBD_RAFT_VOTER;
		silent += members[i].role == KBD_RAFT_VOTER && members[i].silent;
	}
	if (voters > most) {
		*role = KBD_RAFT_STANDBY;
		return least_needed(members, count);
	}
	*role = KBD_RAFT_VOTER;
	if (voters < most)
		id = next(members, count, after, may_vote);
	else if (silent)
		id = next(members, count, after, can_replace);
	if (id < 0)
		id = outvoted(members, count);
	if (id < 0) {
		*role = KBD_RAFT_STANDBY;
		id = next(members, count, after, has_no_entries);
	}
	return id;
}
