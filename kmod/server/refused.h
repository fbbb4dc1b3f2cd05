/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The partitions for which a connection has refused a batch.
 *
 * A partition takes any sequence from an idempotent producer that it does not know. If it took a batch
 * after the one before was refused, for example just before this broker became the leader, that one could
 * never follow. librdkafka even reports it as stored, because it takes each answer for those before, too.
 *
 * So such a batch ends the connection. On a new one the client begins with its oldest batch, and nothing was
 * refused there. If two partitions share a bit, that only costs a new connection.
 */
#ifndef _KBR_SERVER_REFUSED_H
#define _KBR_SERVER_REFUSED_H

#include <linux/types.h>

struct kbr_topic_key;

#define KBR_REFUSED_BITS	256

/**
 * struct kbr_refused - of one connection; only its work uses it
 * @until_ms: when all of them are forgotten (kbr_clock_mono_ms()); 0: nothing was refused
 * @seed: of the hash, so that other partitions share a bit on the next connection
 * @bits: by a hash of topic and partition
 */
struct kbr_refused {
	s64 until_ms;
	u32 seed;
	DECLARE_BITMAP(bits, KBR_REFUSED_BITS);
};

void kbr_refused_add(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index);
bool kbr_refused_has(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index);

#endif /* _KBR_SERVER_REFUSED_H */
