/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Keeps a prune from removing objects that a running backup has written or relies on. Any number of
 * backups can run at a time, or one prune.
 *
 * Each writes its lock, then lists the others, so at least one of two sees the other. A backup waits for
 * a prune, and a prune gives up. A lock is renewed every minute, and does not count once its process
 * has ended or it is ten minutes old by the store's clock.
 */
#ifndef KBROKER_TOOL_BACKUP_LOCK_H
#define KBROKER_TOOL_BACKUP_LOCK_H

#include "backup/store.h"

struct kb_lock;

/** kb_lock_take() - KB_OK or KB_REFUSED (reported) */
int kb_lock_take(struct kb_store *store, bool prune, struct kb_lock **lock);
/** kb_lock_check() - 0, or -ENOLCK with kb_store_error() if others may have ignored it, as after a suspend */
int kb_lock_check(struct kb_lock *lock);
/** kb_lock_release() - remove and free it; @lock may be NULL */
void kb_lock_release(struct kb_lock *lock);

#endif /* KBROKER_TOOL_BACKUP_LOCK_H */
