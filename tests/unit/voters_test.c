// SPDX-License-Identifier: GPL-2.0-only
/* Which daemons vote in clusters of any size, and which replace those that are silent. */
#include <string.h>

#include "kbrokerd/raft/voters.h"
#include "tap.h"

#define MEMBERS	12

static struct kbd_voter members[MEMBERS];
static unsigned int count;

/* @n members with ids from 1; the first is the controller, the others have just joined. */
static void have(unsigned int n)
{
	unsigned int i;

	memset(members, 0, sizeof(members));
	count = n;
	for (i = 0; i < n; i++) {
		members[i].id = i + 1;
		members[i].role = i ? KBD_RAFT_SPARE : KBD_RAFT_VOTER;
	}
	members[0].self = true;
}

/* Change roles until none has to; returns the number of changes. */
static unsigned int settle(unsigned int most)
{
	unsigned int changes = 0;
	enum kbd_raft_role role;
	s32 id = -1;

	while ((id = kbd_voters_next(members, count, most, id, &role)) >= 0) {
		if (!expect(id >= 1 && id <= (s32)count) || !expect(members[id - 1].role != role) ||
		    !expect(++changes < 100))
			break;
		members[id - 1].role = role;
	}
	return changes;
}

static unsigned int number_of(enum kbd_raft_role role)
{
	unsigned int n = 0, i;

	for (i = 0; i < count; i++)
		n += members[i].role == role;
	return n;
}

static void all_of_few(void)
{
	unsigned int n;

	for (n = 1; n <= KBD_VOTERS_MAX; n++) {
		have(n);
		settle(KBD_VOTERS_MAX);
		expect_eq(number_of(KBD_RAFT_VOTER), n);
	}
}

static void five_of_many(void)
{
	have(MEMBERS);
	expect_eq(settle(KBD_VOTERS_MAX), MEMBERS - 1);
	expect_eq(number_of(KBD_RAFT_VOTER), KBD_VOTERS_MAX);
	expect_eq(number_of(KBD_RAFT_STANDBY), MEMBERS - KBD_VOTERS_MAX);
	/* an older version let all vote */
	have(MEMBERS);
	settle(MEMBERS);
	expect_eq(number_of(KBD_RAFT_VOTER), MEMBERS);
	settle(KBD_VOTERS_MAX);
	expect_eq(number_of(KBD_RAFT_VOTER), KBD_VOTERS_MAX);
	expect_eq(members[0].role, KBD_RAFT_VOTER);
}

static void silent_voter(void)
{
	enum kbd_raft_role role;

	have(7);
	settle(KBD_VOTERS_MAX);
	members[2].silent = true;
	members[5].silent = true;
	/* the one that takes over votes before the silent one stops to */
	expect_eq(kbd_voters_next(members, count, KBD_VOTERS_MAX, -1, &role), 7);
	expect_eq(role, KBD_RAFT_VOTER);
	expect_eq(settle(KBD_VOTERS_MAX), 2);
	expect_eq(members[2].role, KBD_RAFT_STANDBY);
	expect_eq(members[6].role, KBD_RAFT_VOTER);
	/* nobody is left who could take over */
	members[3].silent = true;
	expect_eq(settle(KBD_VOTERS_MAX), 0);
	/* the first is back */
	members[2].silent = false;
	expect_eq(settle(KBD_VOTERS_MAX), 2);
	expect_eq(members[3].role, KBD_RAFT_STANDBY);
}

/* A member that cannot be promoted keeps no other one from it. */
static void takes_turns(void)
{
	enum kbd_raft_role role;

	have(4);
	expect_eq(kbd_voters_next(members, count, KBD_VOTERS_MAX, -1, &role), 2);
	expect_eq(kbd_voters_next(members, count, KBD_VOTERS_MAX, 2, &role), 3);
	expect_eq(kbd_voters_next(members, count, KBD_VOTERS_MAX, 4, &role), 2);
}

/* The first five nodes are in two racks. */
static void racks(void)
{
	static const char *const names[] = { "a", "a", "a", "b", "b", "c", "c" };
	unsigned int votes[3] = { 0 }, i;

	have(7);
	for (i = 0; i < count; i++) {
		members[i].rack = names[i];
		members[i].up = true;
	}
	settle(KBD_VOTERS_MAX);
	for (i = 0; i < count; i++)
		votes[*names[i] - 'a'] += members[i].role == KBD_RAFT_VOTER;
	expect(votes[0] == 2 && votes[1] == 2 && votes[2] == 1);
}

const struct tap_case voters_cases[] = {
	{ "voters: all daemons of a small cluster vote", all_of_few },
	{ "voters: five daemons of a large cluster vote", five_of_many },
	{ "voters: an observer takes the place of a silent voter", silent_voter },
	{ "voters: a member that does not answer keeps no other one from voting", takes_turns },
	{ "voters: no rack keeps a majority of the votes", racks },
	{ }
};
