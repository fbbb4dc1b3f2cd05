/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A topic that "kbroker transform" writes, with the records that wait for the end of the batch.
 *
 * A record that the topic refuses would abort the transaction, and the refusal would not tell which
 * input has caused it. So each record is checked against the topic's rules when it is added. If
 * the broker still refuses a batch, the output of each run is probed: it is written in a
 * transaction of its own, which is aborted. A refusal counts against the output only if the same
 * partitions accept an empty record with the current time.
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
 * @probes: the broker has refused records that @rules accept, or a timestamp looks out of range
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
	bool probes;
	struct kb_pile held;
};

/* Returns KB_OK or KB_REFUSED (reported, with ENOKEY if a compacted topic is to get lines). */
int kb_outbox_open(struct kb_outbox *outbox);
void kb_outbox_close(struct kb_outbox *outbox);
/* Reads the rules again after the errno @refusal, or 0. Returns whether they have changed. */
bool kb_outbox_review(struct kb_outbox *outbox, int refusal);

/* Adds a record, or for &kb_outbox.lines a text. Otherwise it sets @fault, and returns false. */
bool kb_outbox_add(struct kb_outbox *outbox, const struct kbroker_message *message,
		   struct kb_fault *fault);
/* Whether the negative errno @err of a write can be due to the records themselves */
bool kb_outbox_is_refusal(int err);
/* Describes the negative errno @err of a transaction, or of a write that no record has caused. */
const char *kb_outbox_cause(int err);
/* Probes the records from index @from on. If that fails, it sets @fault, and returns false. */
bool kb_outbox_probe(const struct kb_outbox *outbox, size_t from, struct kb_fault *fault);
/* Writes the records in the producer's transaction. Returns 0 or a negative errno. */
int kb_outbox_write(struct kb_outbox *outbox);

#endif /* KBROKER_TOOL_TRANSFORM_OUTBOX_H */
