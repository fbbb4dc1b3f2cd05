/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A topic that "kbroker transform" writes, with the records that wait for the end of the batch.
 *
 * A record that the topic refuses would abort the transaction, and the refusal would not tell which
 * input has caused it. So each record is checked against the topic's rules when it is added.
 */
#ifndef KBROKER_TOOL_TRANSFORM_OUTBOX_H
#define KBROKER_TOOL_TRANSFORM_OUTBOX_H

#include <kbroker/producer.h>

#include "kernel/device.h"
#include "transform/fault.h"
#include "transform/pile.h"

/**
 * struct kb_topic_rules - which records a topic accepts
 * @bytes_max: max.message.bytes
 * @before_ms: how old a timestamp may be
 * @after_ms: how far in the future it may be
 * @needs_key: the topic is compacted
 */
struct kb_topic_rules {
	size_t bytes_max;
	int64_t before_ms;
	int64_t after_ms;
	bool needs_key;
};

/**
 * struct kb_outbox - the topic; the caller sets the first four members and zeroes the others
 * @dev: its devices
 * @lines: the value of each entry of @held is a text, whose lines are the records
 * @partitioner: as in &struct kb_transform_options
 * @codec: enum kbroker_codec
 * @producer: NULL while the topic is closed
 * @rules: its rules
 * @partitions: its partitions at the last write, or 0
 * @held: the records that wait, each with the partition of its input
 */
struct kb_outbox {
	struct kb_topic_dev dev;
	bool lines;
	int partitioner;
	int codec;
	struct kbroker_producer *producer;
	struct kb_topic_rules rules;
	uint32_t partitions;
	struct kb_pile held;
};

/* Returns KB_OK or KB_REFUSED (reported). */
int kb_outbox_open(struct kb_outbox *outbox);
void kb_outbox_close(struct kb_outbox *outbox);
/* Reads the rules again after the errno @refusal, or 0. Returns whether they have changed. */
bool kb_outbox_review(struct kb_outbox *outbox, int refusal);

/* Adds a record, or for &kb_outbox.lines a text. Otherwise it sets @fault, and returns false. */
bool kb_outbox_add(struct kb_outbox *outbox, const struct kbroker_message *message,
		   struct kb_fault *fault);
/* Writes the records in the producer's transaction. Returns 0 or a negative errno. */
int kb_outbox_write(struct kb_outbox *outbox);

#endif /* KBROKER_TOOL_TRANSFORM_OUTBOX_H */
