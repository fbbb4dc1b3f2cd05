/* SPDX-License-Identifier: GPL-2.0-only */
/* Appending to a partition. partition.h tells the writer when its records are committed. */
#ifndef _KBR_BROKER_PARTITION_WRITE_H
#define _KBR_BROKER_PARTITION_WRITE_H

#include "broker/partition.h"

/**
 * kbr_topic_acks() - the acks that apply to a client which asks for @acks; any context
 *
 * The next leader may lack a record that only this one has, so acks=1 needs flush.policy=async.
 */
static inline int kbr_topic_acks(const struct kbr_topic *topic, int acks)
{
	if (acks == KBR_ACKS_LEADER && !READ_ONCE(topic->config.flush_async))
		return KBR_ACKS_ALL;
	return acks;
}

/**
 * kbr_partition_produce() - validate and append; does not wait for acks
 *
 * Asks for a sync where @p->acks needs one (and lets the background do it
 * otherwise). Interruptible until the append begins.
 *
 * Return: 0; -EBADMSG, -EINVAL, -EMSGSIZE, -EFBIG, -ETIME, -EOPNOTSUPP as kbr_batch_validate(); -ENOLINK in-sync set
 * too small; -ENODEV gone; -EREMOTE another broker leads it; -EIO stopped; -ENOSPC; -EROFS internal topic, or
 * @p->mirror does not fit the topic; -ERANGE the mirror ends elsewhere; -EAGAIN; -EINTR; -ENOMEM; -EILSEQ, -EKEYEXPIRED
 * idempotent producer; -EUNATCH not a part of the transaction that the producer has open; -ENOTCONN it would begin a
 * transaction in the partition: ask the transaction's coordinator whether the partition belongs to it, then call again
 * with the same @p->txn_guard. If a batch or marker of that producer was appended meanwhile, the call returns -ENOTCONN
 * again. A caller that already knows that the partition belongs to the transaction sets KBR_TXN_GUARD_KNOWN.
 */
int kbr_partition_produce(struct kbr_partition *part, struct kbr_produce *p);
/**
 * kbr_partition_check() - validate the batches of @p as the leader of @part would, without appending
 *
 * Return: 0, or the error that kbr_partition_produce() would return for the batches.
 */
int kbr_partition_check(struct kbr_partition *part, struct kbr_produce *p);
/** kbr_partition_note_append_error() - keep an error of kbr_log_append() that is no refusal */
void kbr_partition_note_append_error(struct kbr_partition *part, int err);
/**
 * kbr_partition_want_sync() - request a sync of the appended records: at once if a writer waits, otherwise soon
 * @async: flush.policy is async: upkeep syncs later, unless flush.ms, flush.messages or the unsynced bytes demand it
 *	now
 *
 * Context: inside an I/O section.
 */
void kbr_partition_want_sync(struct kbr_partition *part, int acks, bool async);
/** kbr_partition_request_sync() - request the sync that @p->defer_sync postponed, if @p->acks needs one */
void kbr_partition_request_sync(struct kbr_partition *part, const struct kbr_produce *p);
/** kbr_partition_sync_markers() - request an immediate sync of transaction markers; see kbr_partition_marked() */
void kbr_partition_sync_markers(struct kbr_partition *part);
/**
 * kbr_partition_check_room() - test whether the disk can take @len more bytes
 * @buf: @len arbitrary bytes for a trial write; they do not stay in the log
 *
 * Context: may sleep. Return: 0, also where this broker does not lead; -ENOSPC; -EIO; -EROFS an internal
 * topic, or a mirror.
 */
int kbr_partition_check_room(struct kbr_partition *part, const void *buf, size_t len);

#endif /* _KBR_BROKER_PARTITION_WRITE_H */
