/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The dead letters of "kbroker transform", whose headers are named like those of a queue's. */
#ifndef KBROKER_TOOL_TRANSFORM_DEAD_H
#define KBROKER_TOOL_TRANSFORM_DEAD_H

#include "transform/options.h"
#include "transform/outbox.h"

#define KB_DEAD_KEEP_FAILURE	"cannot make topic %s keep its dead letters"

/**
 * struct kb_dead - the dead letters of a batch
 * @outbox: their topic
 * @notes: two strings for each, its name and its cause, for the warnings after the commit
 */
struct kb_dead {
	struct kb_outbox outbox;
	struct kb_spool notes;
};

/* Adds the letter of @record, which failed with @cause. Otherwise it sets @refusal, and fails. */
bool kb_dead_add(struct kb_dead *dead, const struct kb_transform_options *options,
		 const struct kbroker_message *record, const struct kb_fault *cause,
		 struct kb_fault *refusal);
/* Forgets the letters of the batch, and warns of each if it was @committed. */
void kb_dead_finish(struct kb_dead *dead, bool committed);

#endif /* KBROKER_TOOL_TRANSFORM_DEAD_H */
