/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The open devices of "kbroker transform", and its transaction.
 *
 * After any failure all devices are closed, and opened again later. So other copies get the
 * partitions meanwhile, the module can be replaced, and the group alone knows where to continue.
 */
#ifndef KBROKER_TOOL_TRANSFORM_CIRCUIT_H
#define KBROKER_TOOL_TRANSFORM_CIRCUIT_H

#include <kbroker/transaction.h>

#include "transform/dead.h"
#include "transform/intake.h"

/**
 * struct kb_circuit - the input, the outputs, and the transaction between them
 * @options: the command line
 * @input: the topic that is read
 * @member: NULL while the circuit is closed
 * @output: the topic that is written
 * @dead: the dead letters, if the options name a topic for them
 * @transaction: its descriptor, or -1
 * @refuser: the outbox whose write has failed in the last commit, or NULL
 */
struct kb_circuit {
	const struct kb_transform_options *options;
	struct kb_topic_dev input;
	struct kbroker_member *member;
	struct kb_outbox output;
	struct kb_dead dead;
	int transaction;
	struct kb_outbox *refuser;
};

/* These two return KB_OK, or an exit status after they have reported the error. */
int kb_circuit_init(struct kb_circuit *circuit, const struct kb_transform_options *options);
int kb_circuit_open(struct kb_circuit *circuit);
/* This aborts an open transaction. */
void kb_circuit_close(struct kb_circuit *circuit);
void kb_circuit_release(struct kb_circuit *circuit);

/* The following functions return 0 or a negative errno, after which the caller closes. */

/* Has the member, with the record of its last poll, join a transaction. */
int kb_circuit_begin(struct kb_circuit *circuit);
/* Commits the outboxes with the finished records of @intake. The others are read again. */
int kb_circuit_commit(struct kb_circuit *circuit, const struct kb_intake *intake);

#endif /* KBROKER_TOOL_TRANSFORM_CIRCUIT_H */
