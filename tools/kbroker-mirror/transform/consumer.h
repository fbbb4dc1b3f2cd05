/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading the input of a transform, over the network. */
#ifndef KBROKER_MIRROR_TRANSFORM_CONSUMER_H
#define KBROKER_MIRROR_TRANSFORM_CONSUMER_H

#include "link.h"

/*
 * Returns a consumer with the transform's group, which it has not joined; or NULL (reported). It
 * leaves each change of its partitions in &kb_link.rebalance.
 */
struct kb_link *kb_consumer_open(struct kb_circuit *circuit);

/* Returns the next message, which the caller destroys, or NULL. */
rd_kafka_message_t *kb_consumer_poll(struct kb_link *link, int wait_ms);
/* Drops what was fetched from @partition. Call this whenever its position is set. */
void kb_consumer_drop(struct kb_link *link, int32_t partition);

/* These return 0 or a negative errno, as the functions of link.h do. */

/* @record points into @message, and is valid until the next call. */
int kb_consumer_convert(const rd_kafka_message_t *message, struct kbroker_message *record,
			bool *append_time);
/* @end is the last stable offset. */
int kb_consumer_range(struct kb_link *link, int32_t partition, int64_t *start, int64_t *end);
/* Sets each offset in @list to the last stable one, with one request for each leader. */
int kb_consumer_ends(struct kb_link *link, rd_kafka_topic_partition_list_t *list);
/* See &kb_circuit_ops.read. */
int kb_consumer_read(struct kb_circuit *circuit, const struct kb_span *span, struct kb_pile *pile);

#endif /* KBROKER_MIRROR_TRANSFORM_CONSUMER_H */
