/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A copy of the latest snapshot in memory, from which a leader serves other members. libraft would
 * read the files again: it passes on their damage, and uses uninitialized memory if they are gone.
 */
#ifndef _KBROKERD_RAFT_LAST_SNAPSHOT_H
#define _KBROKERD_RAFT_LAST_SNAPSHOT_H

#include <raft.h>

/** kbd_last_snapshot_set() - replace *@last by a copy of @snapshot; either may be NULL */
void kbd_last_snapshot_set(struct raft_snapshot **last, const struct raft_snapshot *snapshot);

/**
 * kbd_last_snapshot_wrap() - make a request for snapshot_put() that also updates *@last
 * @theirs: the library's request, for which @done is called
 *
 * Return: the request, to be passed with its own cb. If that call fails, the caller frees it.
 */
struct raft_io_snapshot_put *kbd_last_snapshot_wrap(struct raft_snapshot **last,
						    const struct raft_snapshot *snapshot,
						    struct raft_io_snapshot_put *theirs,
						    raft_io_snapshot_put_cb done);

#endif /* _KBROKERD_RAFT_LAST_SNAPSHOT_H */
