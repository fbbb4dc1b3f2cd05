/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Keeps a prune from removing objects that another command has written or relies on. Any number of
 * backups, restores and verifies can run at a time, or one prune.
 *
 * Each writes its lock, then lists the others, so at least one of two sees the other. A prune gives up,
 * and the others wait for it. A lock is renewed every minute, and is removed by others once its process
 * has ended or its time is ten minutes off. Clocks can be wrong, so that is only a guess. The holder
 * therefore also has a token, which it never writes again, and whoever removes the lock removes the token
 * first. As long as the token exists, nobody has ignored the lock.
 */
#ifndef KBROKER_TOOL_BACKUP_LOCK_H
#define KBROKER_TOOL_BACKUP_LOCK_H

#include "backup/store.h"

struct kb_lock;

enum kb_lock_kind { KB_LOCK_BACKUP, KB_LOCK_READ, KB_LOCK_PRUNE };

/**
 * kb_lock_take() - take a lock. A reader that cannot write to the store goes without, and gets NULL.
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_lock_take(struct kb_store *store, enum kb_lock_kind kind, struct kb_lock **lock);
/** kb_lock_check() - 0 if nobody has ignored it so far; -ENOLCK or an error of the store, with kb_store_error() */
int kb_lock_check(struct kb_lock *lock);
/** kb_lock_release() - remove and free it; @lock may be NULL */
void kb_lock_release(struct kb_lock *lock);

#endif /* KBROKER_TOOL_BACKUP_LOCK_H */
