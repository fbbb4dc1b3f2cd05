/* SPDX-License-Identifier: GPL-2.0-only */
/* The client that fetches a mirror's committed records. It is in no group, and never resets an offset. */
#ifndef KBROKER_MIRROR_FETCHER_H
#define KBROKER_MIRROR_FETCHER_H

#include "mirror.h"

struct kb_fetcher;

/** kb_fetcher_new() - a client, or NULL (reported) */
struct kb_fetcher *kb_fetcher_new(const struct kb_mirror *mirror);
rd_kafka_topic_t *kb_fetcher_topic(struct kb_fetcher *fetcher, const char *name);
/** kb_fetcher_start() - fetch a partition until rd_kafka_consume_stop(); false if that fails */
bool kb_fetcher_start(struct kb_fetcher *fetcher, rd_kafka_topic_t *topic, int32_t partition, int64_t offset);

/**
 * kb_fetcher_round() - hand out the records, ends and errors that arrive, within the mirror's rate
 * @take: gets each one, and the epoch of the round
 *
 * The epoch changes when the source may have become another one: at a new connection, and when librdkafka has asked
 * for metadata, as it does after a fetch from a deleted topic or from a former leader. An answer that comes again
 * each second counts once. It also changes after the process has stood still.
 *
 * Return: false if the rate allows nothing yet.
 */
bool kb_fetcher_round(struct kb_fetcher *fetcher, int wait_ms,
		      void (*take)(void *arg, const rd_kafka_message_t *msg, unsigned int epoch), void *arg);

/** kb_fetcher_is_at() - was the client's last metadata from this cluster? */
bool kb_fetcher_is_at(struct kb_fetcher *fetcher, const char *cluster_id);

/** kb_fetcher_position() - the offset after the last record or marker that a round has passed; negative if unknown */
int64_t kb_fetcher_position(struct kb_fetcher *fetcher, const char *topic, int32_t partition);

/** kb_fetcher_wire_bytes() - the bytes of all responses with records so far */
int64_t kb_fetcher_wire_bytes(struct kb_fetcher *fetcher);

#endif /* KBROKER_MIRROR_FETCHER_H */
