// SPDX-License-Identifier: GPL-2.0-or-later
/* Tracks the members' answers to the leader; see followers.h. */
#include <stddef.h>

#include "followers.h"

struct kbd_follower *kbd_followers_find(struct kbd_followers *followers, u64 id)
{
	unsigned int i;

	for (i = 0; i < followers->count; i++)
		if (followers->follower[i].id == id)
			return &followers->follower[i];
	return NULL;
}

/* If the list is full, evict the member that has been silent longest. It was probably removed. */
static struct kbd_follower *make_room(struct kbd_followers *followers)
{
	struct kbd_follower *oldest = followers->follower;
	unsigned int i;

	if (followers->count < KBD_FOLLOWERS_MAX)
		return &followers->follower[followers->count++];
	for (i = 1; i < followers->count; i++)
		if (followers->follower[i].heard_ms < oldest->heard_ms)
			oldest = &followers->follower[i];
	return oldest;
}

void kbd_followers_hear(struct kbd_followers *followers, u64 id, u64 stored, u64 last, u64 now_ms)
{
	struct kbd_follower *follower = kbd_followers_find(followers, id);

	if (!follower) {
		follower = make_room(followers);
		*follower = (struct kbd_follower) { .id = id, .goal = last, .level_ms = followers->since_ms };
	}
	follower->heard_ms = now_ms;
	if (stored < follower->goal)
		return;
	follower->goal = last;
	follower->level_ms = now_ms;
}
