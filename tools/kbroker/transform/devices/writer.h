/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing an outbox to the devices of its topic. */
#ifndef KBROKER_TOOL_TRANSFORM_DEVICES_WRITER_H
#define KBROKER_TOOL_TRANSFORM_DEVICES_WRITER_H

#include <kbroker/producer.h>

#include "kernel/device.h"
#include "transform/outbox.h"

/**
 * struct kb_writer - a topic that is written
 * @dev: its devices
 * @producer: NULL while it is closed
 */
struct kb_writer {
	struct kb_topic_dev dev;
	struct kbroker_producer *producer;
};

/* These two return KB_OK or KB_REFUSED (reported). */
int kb_writer_load_rules(const struct kb_writer *writer, struct kb_topic_rules *rules);
int kb_writer_open(struct kb_writer *writer, struct kb_outbox *outbox);
void kb_writer_close(struct kb_writer *writer);

/* Writes the records in the producer's transaction. Returns 0 or a negative errno. */
int kb_writer_write(struct kb_writer *writer, struct kb_outbox *outbox);
/* See &kb_circuit_ops.probe. */
int kb_writer_probe(const struct kb_outbox *outbox, size_t from, bool blank);

#endif /* KBROKER_TOOL_TRANSFORM_DEVICES_WRITER_H */
