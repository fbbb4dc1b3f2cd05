/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The store's lock keeps a prune from removing objects that another command has written or relies on. Any number
 * of backups, restores and verifies can run at a time, or one prune. Each command writes its lock and then lists
 * the other locks, so of two commands at least one sees the other. On a conflict the prune gives up, and the other
 * commands wait for it. A lock is renewed every minute. Other commands remove it once its process has exited or
 * its time is ten minutes off. Clocks can be wrong, so the holder also writes a token, only once. A command that
 * breaks a lock removes the token first, so an existing token proves that the lock was not broken.
 */
#ifndef KBROKER_TOOL_BACKUP_LOCK_H
#define KBROKER_TOOL_BACKUP_LOCK_H

#include "backup/store/store.h"

struct kb_lock;

enum kb_lock_kind { KB_LOCK_BACKUP, KB_LOCK_READ, KB_LOCK_PRUNE };

/**
 * kb_lock_take() - take a lock. A reader that cannot write to the store continues without a lock, and gets NULL.
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_lock_take(struct kb_store *store, enum kb_lock_kind kind, struct kb_lock **lock);
/**
 * kb_lock_check() - check that no other command has removed this lock as stale
 *
 * Return: 0, -ENOLCK if the lock was removed, or an error of the store. kb_store_error() has the cause.
 */
int kb_lock_check(struct kb_lock *lock);
/**
 * struct kb_lock_watch - the locks of backups, for one who takes no lock; zero it to start
 * @times: the sum of the times at which they were written
 * @since_ms: when that sum was first seen
 */
struct kb_lock_watch {
	uint64_t times;
	int64_t since_ms;
};

/**
 * kb_lock_watch_backups() - find out whether a backup is being made, without trusting any clock
 *
 * Locks count until their processes are known to have ended, or none was renewed for ten minutes.
 * Return: 0; -EBUSY a backup is being made; or an error of the store.
 */
int kb_lock_watch_backups(struct kb_store *store, struct kb_lock_watch *watch);
/** kb_lock_release() - remove and free a lock; @lock may be NULL */
void kb_lock_release(struct kb_lock *lock);

#endif /* KBROKER_TOOL_BACKUP_LOCK_H */
