/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tracks when the Raft leader last heard from each member, and when each member last caught up with the log. */
#ifndef _KBROKERD_RAFT_FOLLOWERS_H
#define _KBROKERD_RAFT_FOLLOWERS_H

#include <linux/types.h>

#define KBD_FOLLOWERS_MAX	512

/**
 * struct kbd_follower - a member that has answered this leader
 * @id: the member's libraft id
 * @heard_ms: time of its last answer
 * @goal: index that the member must reach next: the leader's last entry at @level_ms
 * @level_ms: when the member last caught up, by reaching the previous @goal
 */
struct kbd_follower {
	u64 id;
	u64 heard_ms;
	u64 goal;
	u64 level_ms;
};

/**
 * struct kbd_followers - the members that have answered in this term
 * @since_ms: when this daemon became the leader
 * @count: number of members in @follower
 * @follower: the members
 */
struct kbd_followers {
	u64 since_ms;
	unsigned int count;
	struct kbd_follower follower[KBD_FOLLOWERS_MAX];
};

/** kbd_followers_find() - find a member; NULL if it has not answered */
struct kbd_follower *kbd_followers_find(struct kbd_followers *followers, u64 id);
/** kbd_followers_hear() - record that member @id has stored the entries up to @stored; the log ends at @last */
void kbd_followers_hear(struct kbd_followers *followers, u64 id, u64 stored, u64 last, u64 now_ms);

#endif /* _KBROKERD_RAFT_FOLLOWERS_H */
