/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The first batches of idempotent producers that were refused on a connection.
 *
 * A partition takes any sequence from a producer that it does not know. If it took the second batch
 * after the first was refused, for example just before this broker became the leader, the first could
 * never follow. librdkafka even reports it as stored, because it takes each answer for those before.
 */
#ifndef _KBR_SERVER_FIRST_BATCH_H
#define _KBR_SERVER_FIRST_BATCH_H

#include <linux/types.h>

struct kbr_batch;

#define KBR_FIRST_BATCHES_ORDER	8

/**
 * struct kbr_first_batches - refused ones of a connection; only its work uses them
 * @until_ms: when they are forgotten (kbr_clock_mono_ms()); 0: there are none
 * @refused: a bit for each, by a hash of producer and partition number
 */
struct kbr_first_batches {
	s64 until_ms;
	DECLARE_BITMAP(refused, 1 << KBR_FIRST_BATCHES_ORDER);
};

/** kbr_first_batch_refuse() - @batch for partition number @index was refused, and may be sent again */
void kbr_first_batch_refuse(struct kbr_first_batches *first, const struct kbr_batch *batch, s32 index);
/** kbr_first_batch_was_refused() - may @batch be behind such a one? Then a new producer must begin at 0 */
bool kbr_first_batch_was_refused(struct kbr_first_batches *first, const struct kbr_batch *batch, s32 index);

#endif /* _KBR_SERVER_FIRST_BATCH_H */
