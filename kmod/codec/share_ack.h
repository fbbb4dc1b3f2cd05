/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* The acknowledgements of a share group's jobs, and the group's rules for jobs that fail. */
#ifndef _KBR_CODEC_SHARE_ACK_H
#define _KBR_CODEC_SHARE_ACK_H

#include "codec/wire.h"

/* Kafka's acknowledgement types, plus those of enum kbroker_ack_type */
enum kbr_share_ack_type {
	KBR_SHARE_GAP = 0,
	KBR_SHARE_ACCEPT = 1,
	KBR_SHARE_RELEASE = 2,
	KBR_SHARE_REJECT = 3,
	KBR_SHARE_RENEW = 4,
	KBR_SHARE_RETURN = 5,
	KBR_SHARE_REDRIVE = 6,
	KBR_SHARE_LATER = 7,
	KBR_SHARE_CANCEL = 8,
	KBR_SHARE_SKIP = 9,
	KBR_SHARE_REVOKE = 10,
};

/**
 * struct kbr_share_ack - acknowledges the offsets @first to @last
 * @first: offset
 * @last: offset
 * @types: an enum kbr_share_ack_type for each offset, or NULL
 * @type: the type for all offsets, if @types is NULL
 * @delay_ms: the delay after KBR_SHARE_LATER, or after a release, where 0 selects the group's backoff
 * @reason: why the jobs have failed, for their dead letters; empty, or at most KBROKER_REASON_MAX bytes
 */
struct kbr_share_ack {
	s64 first;
	s64 last;
	const u8 *types;
	u8 type;
	u32 delay_ms;
	struct kbr_str reason;
};

/** kbr_share_ack_is_admin() - true if @type applies to jobs that the caller need not hold, with the rights of J16 */
static inline bool kbr_share_ack_is_admin(u32 type)
{
	return type == KBR_SHARE_REDRIVE || (type >= KBR_SHARE_CANCEL && type <= KBR_SHARE_REVOKE);
}

/**
 * struct kbr_share_rules - the group's configs that concern failed jobs
 * @delivery_limit: share.delivery.count.limit
 * @backoff_ms: share.retry.backoff.ms
 * @backoff_max_ms: share.retry.backoff.max.ms
 * @dead_letters: a record that has failed for good stays until it is copied to the dead-letter topic
 */
struct kbr_share_rules {
	u32 delivery_limit;
	u32 backoff_ms;
	u32 backoff_max_ms;
	bool dead_letters;
};

#endif /* _KBR_CODEC_SHARE_ACK_H */
