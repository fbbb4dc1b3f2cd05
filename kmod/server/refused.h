/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The partitions for which a connection has refused a batch.
 *
 * A partition accepts any sequence number from an idempotent producer that it does not know. Suppose one batch is
 * refused, for example just before this broker becomes the leader, and the next one is accepted. The refused batch
 * could then never be appended. librdkafka even reports it as stored, because it applies each acknowledgement to the
 * earlier batches, too.
 *
 * So a batch that might overtake a refused one closes the connection. The client reconnects and starts again with its
 * oldest batch. A hash collision between two partitions only costs a reconnect.
 */
#ifndef _KBR_SERVER_REFUSED_H
#define _KBR_SERVER_REFUSED_H

#include <linux/types.h>

struct kbr_topic_key;

#define KBR_REFUSED_BITS	256

/**
 * struct kbr_refused - the refused partitions of one connection; only the connection's work uses this
 * @until_ms: when @bits is cleared (kbr_clock_mono_ms()); 0 if nothing was refused
 * @seed: hash seed, so that the next connection has different collisions
 * @bits: indexed by a hash of topic and partition
 */
struct kbr_refused {
	s64 until_ms;
	u32 seed;
	DECLARE_BITMAP(bits, KBR_REFUSED_BITS);
};

void kbr_refused_add(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index);
bool kbr_refused_has(struct kbr_refused *refused, const struct kbr_topic_key *topic, s32 index);

#endif /* _KBR_SERVER_REFUSED_H */
