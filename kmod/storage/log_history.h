/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The history of a tiered log says which objects in remote storage have the records that have left
 * its disk.
 *
 * Offsets alone cannot say that. Suppose that offsets 0 to 999 were uploaded, the broker is rolled
 * back to a copy that ends at 500, and it then writes and uploads other records from 500 on. The
 * store now has two versions of offsets 500 to 999, and a reader could get the abandoned one. A
 * clone or an unclean election has the same effect. Only the log can say which objects are its own.
 *
 * The tier's service composes the history. The module keeps it in a file, and copies it to the
 * followers, without looking into it. These invariants hold:
 *
 * - When a record leaves a replica's disk, the replica has the history that names its object. A
 *   follower therefore adopts the leader's history before it follows the leader's log start.
 * - The file never has an older history than the one in use. If the disk is too full for the new
 *   one, the file is removed and written later, since a missing history is rebuilt but an outdated
 *   one would be believed.
 * - The file has a checksum, and a corrupt file counts as missing.
 */
#ifndef _KBR_STORAGE_LOG_HISTORY_H
#define _KBR_STORAGE_LOG_HISTORY_H

#include <linux/mutex.h>
#include <linux/types.h>

struct kbr_log;

/**
 * struct kbr_log_history - a log's history; written under @lock and kbr_log.lock
 * @lock: held while the file is written, so that appends need not wait; before kbr_log.lock
 * @file: the content of its file, which is a CRC-32C and then the history; NULL if there is none
 * @len: bytes of the history
 */
struct kbr_log_history {
	struct mutex lock;
	char *file;
	u32 len;
};

/** kbr_log_history_load() - read the file, unless that was done; a corrupt one counts as empty */
void kbr_log_history_load(struct kbr_log *log);
/** kbr_log_history_get() - copy the history into *@buf, to be kvfree()d; 0 or -ENOMEM */
int kbr_log_history_get(struct kbr_log *log, void **buf, size_t *len);
/** kbr_log_history_set() - replace the history durably; 0, -EINVAL, -ENOMEM or an I/O error */
int kbr_log_history_set(struct kbr_log *log, const void *buf, size_t len);
/** kbr_log_history_save() - write the file, if the disk was too full for that */
void kbr_log_history_save(struct kbr_log *log);

#endif /* _KBR_STORAGE_LOG_HISTORY_H */
