/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Workarounds for libraft 0.22.1 that change its private state or call a private function. Each workaround lists its
 * assumptions about the library, so check them all before you allow another version.
 */
#ifndef _KBROKERD_RAFT_RAFT_PRIVATE_H
#define _KBROKERD_RAFT_RAFT_PRIVATE_H

#include <stdbool.h>

#include <raft/uv.h>

/**
 * kbd_raft_receive_vote_request() - let a member vote even if it does not know yet that it is a voter
 * @receive: the library's function that handles @message
 * @leaderless: the member has not heard from its leader for an election timeout
 *
 * The entry that makes a member a voter may be in the candidate's log alone. The candidate then needs that vote.
 */
void kbd_raft_receive_vote_request(struct raft *raft, raft_io_recv_cb receive, struct raft_message *message,
				   bool leaderless);

/** kbd_raft_forget_progress() - make the leader find out again which entries the member @id has */
void kbd_raft_forget_progress(struct raft *raft, raft_id id);

/** kbd_raft_forget_change() - make the library drop @change, for which it has returned an error */
void kbd_raft_forget_change(struct raft *raft, const struct raft_change *change);

/** kbd_raft_take_stuck_change() - take over a membership change that libraft will never complete; or NULL */
struct raft_change *kbd_raft_take_stuck_change(struct raft *raft);

/**
 * kbd_raft_prepare_segments() - create the segments that did not fit at startup; only before the first append
 *
 * Return: true if the log has a segment for new entries.
 */
bool kbd_raft_prepare_segments(struct raft_io *io);

/**
 * kbd_raft_pad_segments() - extend the short open segments in @path with zeros, before a load
 *
 * The library frees its buffer twice if such a file ends within a batch.
 */
void kbd_raft_pad_segments(const char *path);

#endif /* _KBROKERD_RAFT_RAFT_PRIVATE_H */
