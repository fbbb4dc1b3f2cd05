/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: consuming a topic as a member of a consumer group.
 *
 * The kernel divides the partitions among the members. When a member is closed or its
 * process exits, the others continue with its partitions at once. Only one thread may
 * use a member at a time, and after fork() only one of the two processes.
 *
 *	struct kbroker_member *member;
 *	struct kbroker_message message;
 *
 *	err = kbroker_member_open(&member, "orders", "billing", NULL);
 *	while (kbroker_member_poll(member, &message, -1) == 1)
 *		bill(&message);
 *	kbroker_member_close(member);
 */
#ifndef _KBROKER_MEMBER_H
#define _KBROKER_MEMBER_H

#include <kbroker/flags.h>
#include <kbroker/message.h>
#include <kbroker/state.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kbroker_member;

/**
 * struct kbroker_member_config - settings; initialize them with KBROKER_MEMBER_CONFIG_INIT
 * @size: sizeof(struct kbroker_member_config)
 * @mount: directory of the broker's devices; NULL for $KBROKER_DEVICES or "/dev/kbroker"
 * @max_poll_ms: longest time between two calls of kbroker_member_poll(), after which
 *	other members get its partitions; 0 for no limit
 * @flags: KBROKER_OPEN_WAIT
 */
struct kbroker_member_config {
	size_t size;
	const char *mount;
	uint32_t max_poll_ms;
	uint64_t flags;
};

#define KBROKER_MEMBER_CONFIG_INIT { .size = sizeof(struct kbroker_member_config) }

/**
 * kbroker_member_open() - become a member of a group
 * @member: result
 * @topic: name of the topic
 * @group: name of the group, 1 to 249 bytes; it is created if it does not exist
 * @config: settings; NULL for the defaults
 *
 * Return: 0; -EINVAL; -ENOMEM; -EBUSY if the group's Kafka clients use the classic protocol;
 * or an error of the devices.
 */
int kbroker_member_open(struct kbroker_member **member, const char *topic, const char *group,
			const struct kbroker_member_config *config);
/** kbroker_member_close() - leave the group; another member gets the last record again. @member may be NULL */
void kbroker_member_close(struct kbroker_member *member);

/**
 * kbroker_member_poll() - read the next record, and count the one before as consumed
 * @member: the member
 * @message: result, valid until the next call for this member
 * @timeout_ms: how long to wait for a record; 0 does not wait, -1 waits for ever
 *
 * Return: 1; 0 if no record arrived in time; or an error:
 * -EPIPE: retention has removed the next records; the member continues after them.
 *	The group is told once, unless its member dies, or its transaction is aborted.
 * -ESTALE: max_poll_ms has passed; others have its partitions, and it gets new ones.
 * -EBADMSG, -EFBIG, -EOPNOTSUPP: a batch cannot be read.
 * -ENODEV: the topic was deleted, or the broker has stopped.
 * -ECANCELED: the member was stopped, or its transaction has ended (kbroker_member_join()).
 * -EINTR: a signal arrived. -ENOMEM: out of memory.
 */
int kbroker_member_poll(struct kbroker_member *member, struct kbroker_message *message,
			int timeout_ms);

/**
 * kbroker_member_commit() - count all records as consumed, and wait until this is on disk
 *
 * The broker also stores the consumed offsets every auto.commit.interval.ms, and when the member leaves.
 *
 * Return: 0; -ESTALE like kbroker_member_poll(); -ENOSPC, -EIO, -ETIMEDOUT or -ENODEV
 * if it could not be written. With KBROKER_OPEN_WAIT it is -ESTALE while the broker is away, and
 * the group gets the last record again.
 * It is also -ESTALE once after a restart of the broker that makes records come again.
 * In a transaction it is -EBUSY.
 */
int kbroker_member_commit(struct kbroker_member *member);

/** kbroker_member_fd() - descriptor for poll(2), readable when there may be new records */
int kbroker_member_fd(const struct kbroker_member *member);

/** kbroker_member_away() - 1 if it waits for a stopped broker, otherwise 0 */
int kbroker_member_away(struct kbroker_member *member);

/**
 * kbroker_member_rejoin() - try to open the devices again after a stop
 *
 * kbroker_member_poll() does that itself, and may then wait whatever its timeout is. An event
 * loop avoids that by making this call in another thread while the member is away.
 *
 * Return: 0; -EAGAIN if the broker is still away; or an error of kbroker_member_poll().
 */
int kbroker_member_rejoin(struct kbroker_member *member);

/**
 * kbroker_member_state() - find out why the member gets nothing
 * @member: the member
 * @why: gets the explanation, which is empty for KBROKER_STATE_IDLE
 * @size: bytes of @why; may be 0
 *
 * The call asks the leaders of the partitions that this broker lacks, and waits for one that is
 * down for up to delivery.timeout.ms.
 *
 * Return: an enum kbroker_state; -EINTR; -ENODEV; -ENOMEM.
 */
int kbroker_member_state(struct kbroker_member *member, char *why, size_t size);

/**
 * kbroker_member_stop() - end the member's loop, from a signal handler or from any thread
 *
 * kbroker_member_poll() stops waiting, and returns -ECANCELED from then on. Call
 * kbroker_member_commit() afterwards, or the group gets the last record again.
 */
void kbroker_member_stop(struct kbroker_member *member);

/**
 * kbroker_member_abandon() - in a child after fork(), close the inherited descriptors
 *
 * This has no effect on the parent, and frees no memory. The child must not use @member again.
 */
void kbroker_member_abandon(struct kbroker_member *member);

#ifdef __cplusplus
}
#endif

#endif /* _KBROKER_MEMBER_H */
