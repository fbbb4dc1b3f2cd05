/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The functions of the fetcher for the folders below it. The fetcher owns the
 * connections to the other brokers of the cluster. The folders below queue
 * what is to be sent there, and call these functions so that the fetcher sends
 * it.
 */
#ifndef _KBR_CONTROL_FETCHER_OPS_H
#define _KBR_CONTROL_FETCHER_OPS_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;
struct kbr_refusal;
struct socket;

/**
 * struct kbr_link_wish - an encrypted connection that the fetcher asks the daemon for
 * @id: names this attempt in the answer; never 0
 * @peer: node.id of the other broker
 */
struct kbr_link_wish {
	u64 id;
	s32 peer;
};

/**
 * struct kbr_fetcher_ops - what the fetcher provides
 * @follow: fetch @part from its leader from now on; if it was followed at
 *	another leader, that ends
 * @unfollow: after it returns the fetcher does not touch @part
 * @synced: there is news of @part for its leader (kbr_replica_tell_leader()); any context
 *	but interrupts
 * @forward: a device write waits for @leader (forward/forward.h)
 * @devgroup: a message about device groups waits for @peer
 * @remote: device readers want records of @leader (forward/remote_read.h)
 * @call: a request waits for @peer (forward/call.h)
 * @txn: something about transactions waits for @peer, to be sent with API @key (txn/txn_outbox.h)
 * @peer_changed: peer @id has another address or epoch, or was removed
 * @connected: the daemon answers wish @id with @sock, whose reference is taken over on
 *	success, or with NULL if it could not connect; 0, or -errno and @why
 * @abort: the namespace ends: close all sockets at once; waits for no disk
 * @stop: the broker stops: nothing is touched after it returns
 *
 * Context: @follow, @unfollow, @stop: operations of the broker; @forward,
 * @devgroup, @remote, @call, @txn, @connected: process.
 */
struct kbr_fetcher_ops {
	void (*follow)(struct kbr_partition *part, s32 leader);
	void (*unfollow)(struct kbr_partition *part);
	void (*synced)(struct kbr_partition *part);
	void (*forward)(struct kbr_broker *broker, s32 leader);
	void (*devgroup)(struct kbr_broker *broker, s32 peer);
	void (*remote)(struct kbr_broker *broker, s32 leader);
	void (*call)(struct kbr_broker *broker, s32 peer, bool slow);
	void (*txn)(struct kbr_broker *broker, s32 peer, s16 key);
	void (*peer_changed)(struct kbr_broker *broker, s32 id);
	int (*connected)(struct kbr_broker *broker, u64 id, struct socket *sock,
			 struct kbr_refusal *why);
	void (*abort)(struct kbr_broker *broker);
	void (*stop)(struct kbr_broker *broker);
};

/** kbr_fetcher_register() - at module load, and by tests (NULL: there is no fetcher) */
void kbr_fetcher_register(const struct kbr_fetcher_ops *ops);
/** kbr_fetcher() - the registered operations, or NULL */
const struct kbr_fetcher_ops *kbr_fetcher(void);

#endif /* _KBR_CONTROL_FETCHER_OPS_H */
