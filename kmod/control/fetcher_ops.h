/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The fetcher's callbacks for lower layers of the module. The fetcher owns the
 * connections to the other brokers of the cluster. The lower layers queue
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
 * struct kbr_link_wish - the fetcher's request to the daemon for an encrypted connection
 * @id: identifies this attempt in the response; never 0
 * @peer: node.id of the other broker
 */
struct kbr_link_wish {
	u64 id;
	s32 peer;
};

/**
 * struct kbr_fetcher_ops - the functions that the fetcher provides
 * @follow: fetch @part from its leader from now on; if it was followed at
 *	another leader, that ends
 * @unfollow: after it returns the fetcher does not touch @part
 * @synced: report @part's progress to its leader (kbr_replica_tell_leader()); any context but interrupts
 * @forward: a write to a device is queued for forwarding to @leader (remote/forward.h)
 * @devgroup: a message about consumer groups with /dev readers is queued for @peer
 * @remote: device readers want records of @leader (remote/read.h)
 * @call: a request is queued for @peer (remote/call.h)
 * @txn: a transaction request with API @key is queued for @peer (txn/txn_outbox.h)
 * @peer_changed: peer @id has another address or epoch, or was removed
 * @connected: the daemon answers request @id with @sock, whose reference is taken over on success, or with NULL if it
 *	could not connect; 0, or -errno and @why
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

/** kbr_fetcher_register() - set the fetcher's callbacks, at module load or in a test; NULL removes them */
void kbr_fetcher_register(const struct kbr_fetcher_ops *ops);
/** kbr_fetcher() - the registered operations, or NULL */
const struct kbr_fetcher_ops *kbr_fetcher(void);

#endif /* _KBR_CONTROL_FETCHER_OPS_H */
