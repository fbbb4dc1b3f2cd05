/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The one device through which a producer writes: the topic's "all". */
#ifndef _KB_LIB_OUTLET_H
#define _KB_LIB_OUTLET_H

#include <fcntl.h>
#include <stdbool.h>
#include <linux/kbroker.h>

#include "comeback.h"
#include "lock.h"

/*
 * A writer that closes its device when the broker stops opens it with this flag, which means
 * nothing to the device. "kbroker upgrade" finds it in /proc.
 */
#define KBL_OUTLET_LETS_GO	O_ASYNC

/**
 * struct kbl_outlet - a producer's device
 * @topic: finds the topic, also after a stop of its broker
 * @acks: the producer's acks
 * @waits: close the device when the broker stops, and open it again later
 * @busy: held to write, and to change the following members; its holder may wait for long
 * @fd_lock: also held to change @fd and @in_transaction; its holder never waits for the broker
 * @fd: the device, or -1 while the broker is away
 * @retention: the last answer of the device; only @fd_lock guards it
 * @in_transaction: the producer's records belong to a transaction
 * @joined: @fd has joined a transaction
 *
 * The order of the locks is @busy, the producer's lock, @fd_lock.
 */
struct kbl_outlet {
	struct kbl_comeback topic;
	__s32 acks;
	bool waits;
	struct kbl_lock busy;
	struct kbl_lock fd_lock;
	int fd;
	struct kbroker_retention retention;
	bool in_transaction;
	bool joined;
};

/** kbl_outlet_info() - KBROKER_IOC_GET_INFO; 0 or a negative errno */
int kbl_outlet_info(struct kbl_outlet *out, struct kbroker_info *info);
/** kbl_outlet_retention() - KBROKER_IOC_GET_RETENTION, or its last answer without a device */
struct kbroker_retention kbl_outlet_retention(struct kbl_outlet *out);
/** kbl_outlet_fail_transaction() - prevent the commit of the transaction, if there is one */
void kbl_outlet_fail_transaction(struct kbl_outlet *out);

/* The callers of the following functions hold @out->busy. */

/**
 * kbl_outlet_open() - open the device, unless it is open
 * @out: the outlet; if it waits, the device of a broker that has stopped is closed first
 * @block: an outlet that waits does so here
 *
 * Return: 0; -EAGAIN if the broker is away; -EINTR with @block; an error of open(2).
 */
int kbl_outlet_open(struct kbl_outlet *out, bool block);
/** kbl_outlet_close() - close the device, if it is open */
void kbl_outlet_close(struct kbl_outlet *out);
/** kbl_outlet_leave() - take the device out of its transaction; 0 or a negative errno */
int kbl_outlet_leave(struct kbl_outlet *out);
/**
 * kbl_outlet_write() - KBROKER_IOC_WRITE_ROUND
 *
 * Return: 0 if each write has its result. After an error nothing was written: -EAGAIN if the
 * outlet waits and the broker is away; an error of the ioctl.
 */
int kbl_outlet_write(struct kbl_outlet *out, struct kbroker_write *writes, __u32 count);
/** kbl_outlet_wait() - wait a moment, or until @partition can take a write */
void kbl_outlet_wait(struct kbl_outlet *out, __u32 partition);

#endif /* _KB_LIB_OUTLET_H */
