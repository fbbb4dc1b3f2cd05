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

/* Apart from the links that fetch, a broker has at most one link of each kind to each peer. */
enum kbr_link_kind {
	KBR_LINK_FOR_WRITES,		/* writes to devices (remote/forward.h) */
	KBR_LINK_FOR_READS,		/* reads from devices (remote/read.h) */
	KBR_LINK_FOR_DEVGROUPS,		/* device groups (devgroups/devgroup_outbox.h) */
	KBR_LINK_FOR_CALLS,		/* calls (remote/call.h) */
	KBR_LINK_FOR_SLOW_CALLS,	/* calls whose responses wait for a disk */
	KBR_LINK_FOR_MARKERS,		/* markers of transactions (txn/txn_outbox.h) */
	KBR_LINK_FOR_QUESTIONS,		/* questions about transactions */
	KBR_LINK_KINDS
};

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
 * @wake: something is queued for the link of this @kind to @peer
 * @peer_changed: peer @id has another address or epoch, or was removed
 * @connected: the daemon answers request @id with @sock, whose reference is taken over on success, or with NULL if it
 *	could not connect; 0, or -errno and @why
 * @abort: the namespace ends: close all sockets at once; waits for no disk
 * @stop: the broker stops: nothing is touched after it returns
 *
 * Context: @follow, @unfollow, @stop: operations of the broker; @wake, @connected: process.
 */
struct kbr_fetcher_ops {
	void (*follow)(struct kbr_partition *part, s32 leader);
	void (*unfollow)(struct kbr_partition *part);
	void (*synced)(struct kbr_partition *part);
	void (*wake)(struct kbr_broker *broker, enum kbr_link_kind kind, s32 peer);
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
/** kbr_fetcher_wake() - call kbr_fetcher_ops.wake, if a fetcher is registered; may sleep */
void kbr_fetcher_wake(struct kbr_broker *broker, enum kbr_link_kind kind, s32 peer);

#endif /* _KBR_CONTROL_FETCHER_OPS_H */
