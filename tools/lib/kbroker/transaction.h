/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: transactions. The records of a transaction become readable all at once, or never.
 *
 * A transaction is a file descriptor. Any producer on this machine can join it, for any
 * topic of the same broker, also in another process that has the descriptor. If it is
 * closed without a commit, or if its process dies, the transaction is aborted.
 *
 *	int transaction = kbroker_producer_begin(orders, 0);
 *
 *	err = kbroker_producer_join(payments, transaction);
 *	err = kbroker_producer_send(orders, &order, NULL);
 *	err = kbroker_producer_send(payments, &payment, NULL);
 *	err = kbroker_producer_flush(payments, -1);
 *	err = kbroker_producer_commit(orders, transaction);
 *	close(transaction);
 *
 * If a record of a transaction fails, or kbroker_producer_send() refuses it, the transaction can
 * no longer be committed. So a program that looks at the result of the commit alone never stores
 * half of its records. A commit that fails may still take effect: see kbroker_producer_commit().
 */
#ifndef _KBROKER_TRANSACTION_H
#define _KBROKER_TRANSACTION_H

#include <kbroker/member.h>
#include <kbroker/producer.h>

#ifdef __cplusplus
extern "C" {
#endif

/**
 * kbroker_producer_begin() - begin a transaction, which the producer joins
 * @producer: the producer; records that it was given before are sent first and do not
 *	belong to the transaction
 * @timeout_ms: abort the transaction if it is still open this long after its first write,
 *	since readers wait for its end; 0 for one minute
 *
 * Return: a file descriptor, to be closed by the caller; -EINVAL if @timeout_ms is more than
 * transaction.max.timeout.ms; -ENFILE if too many are open; or an error of
 * the devices. Without a @delivered callback also the error of an earlier record.
 * With KBROKER_OPEN_WAIT it waits for the broker, until a signal (-EINTR).
 */
int kbroker_producer_begin(struct kbroker_producer *producer, uint32_t timeout_ms);

/**
 * kbroker_producer_join() - produce in a transaction that another producer has begun
 * @producer: the producer; records that it was given before are sent first
 * @transaction: its descriptor; -1 leaves the transaction, whose records so far stay in it
 *
 * A producer that was in another transaction leaves that. After the end of its transaction its
 * records fail with -ECANCELED until it leaves. No other thread may use the producer during
 * the call.
 *
 * Return: 0; -ECANCELED if the transaction has ended or will be aborted; -EXDEV if it belongs to another
 * broker; -EINVAL if the descriptor is not a transaction; -EBADF; or an error as above.
 */
int kbroker_producer_join(struct kbroker_producer *producer, int transaction);

/**
 * kbroker_producer_commit() - flush the producer, and commit a transaction
 * @producer: a producer in the transaction, which then leaves it; NULL if all producers are flushed already
 * @transaction: its descriptor
 *
 * Flush all other producers of the transaction first.
 *
 * Return: 0 once its records can be read; -ECANCELED if it was aborted, for example since a
 * record failed or its time was over; -ENODEV or -ETIMEDOUT if the broker has stopped or does
 * not answer: it may have been committed.
 */
int kbroker_producer_commit(struct kbroker_producer *producer, int transaction);

/**
 * kbroker_producer_abort() - abort a transaction, even if other processes have its descriptor
 * @producer: a producer in the transaction, or NULL. Its waiting records fail, and it leaves the
 *	transaction in any case. Only a callback hears of those failures. A gapless one resumes.
 * @transaction: its descriptor, which the caller must still close
 *
 * Call it for each producer of the transaction.
 *
 * Return: 0 once it is aborted; -EALREADY if it was committed; -ENODEV or -ETIMEDOUT if a commit
 * has failed with that error, and may still take effect.
 */
int kbroker_producer_abort(struct kbroker_producer *producer, int transaction);

/**
 * kbroker_member_join() - consume in a transaction that a producer has begun
 * @member: the member; the record of its last poll belongs to the transaction, unless it was
 *	committed
 * @transaction: its descriptor; -1 leaves a transaction that has ended
 *
 * The records that kbroker_member_poll() returns count as consumed only if the transaction
 * commits. After an abort, the member gets them again. Their partitions stay with the member
 * until the transaction ends, so end it soon. From then on kbroker_member_poll() fails with
 * -ECANCELED, until the member joins another transaction or leaves. That also holds after the
 * broker has stopped and come back. kbroker_member_commit() is -EBUSY in a transaction.
 *
 *	do {
 *		transaction = kbroker_producer_begin(producer, 0);
 *		if (transaction < 0 || kbroker_member_join(member, transaction))
 *			exit(1);
 *		polled = kbroker_member_poll(member, &order, -1);
 *		if (polled == 1)
 *			kbroker_producer_send(producer, bill(&order), NULL);
 *		err = kbroker_producer_commit(producer, transaction);
 *		close(transaction);
 *	} while (polled == 1 && !err);
 *
 * Whatever a commit returns, the member continues behind the last transaction that took effect.
 * A call that fails changes nothing: a member that is in no transaction then counts its last
 * record at the next poll. With KBROKER_OPEN_WAIT a join waits for the broker. If that has stopped
 * since the member got its last record, the transaction cannot commit, and the record comes again.
 *
 * Return: 0; -EBUSY if the member has consumed records in a transaction that is still open;
 * -EINTR; or as kbroker_producer_join().
 */
int kbroker_member_join(struct kbroker_member *member, int transaction);

/**
 * kbroker_member_rewind() - take records out of the member's transaction, to get them again
 * @member: a member in a transaction
 * @partition: their partition
 * @offset: the first of them; the transaction still consumes the earlier ones
 *
 * Return: 0; -EINVAL if the member is in no transaction, or the topic has no such partition;
 * -ECANCELED if the transaction has ended.
 */
int kbroker_member_rewind(struct kbroker_member *member, int32_t partition, int64_t offset);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_TRANSACTION_H */
