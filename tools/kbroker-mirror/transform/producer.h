/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The transactions of a transform, over the network.
 *
 * A transaction is open only while a finished batch is written, so its timeout can be short.
 *
 * The transactional id names the lowest partition that the instance reads. So no two live
 * instances have the same one, a group leaves only a few behind, and the successor of a killed
 * instance usually aborts its transaction at once. Safety does not depend on that: the group
 * refuses the offsets of a former member.
 */
#ifndef KBROKER_MIRROR_TRANSFORM_PRODUCER_H
#define KBROKER_MIRROR_TRANSFORM_PRODUCER_H

#include "link.h"

/* These return 0 or a negative errno, as the functions of link.h do. */

/* The outboxes must have their rules. The caller closes *@link, also after a failure. */
int kb_producer_open(struct kb_link **link, struct kb_circuit *circuit, int32_t lowest_partition);
/* Commits the outboxes and @offsets. After a failure, the outcome can be unknown. */
int kb_producer_commit(struct kb_link *link, const rd_kafka_topic_partition_list_t *offsets,
		       const rd_kafka_consumer_group_metadata_t *membership);
/* See &kb_circuit_ops.probe. */
int kb_producer_probe(struct kb_link *link, const struct kb_outbox *outbox, size_t from,
		      bool blank);

#endif /* KBROKER_MIRROR_TRANSFORM_PRODUCER_H */
