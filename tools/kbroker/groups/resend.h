/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writing the dead letters of a transform to its input again. The records and the note on their
 * letters are in one transaction, so each letter returns once, even if the command is killed.
 *
 * The functions that return an int return KB_OK or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_RESEND_H
#define KBROKER_TOOL_RESEND_H

#include "groups/letters.h"
#include "groups/redriven.h"
#include "kernel/device.h"

/**
 * struct kb_resend - the input of a transform
 * @topic: its name; NULL while it is closed
 * @producer: writes it
 * @lock: its directory, whose lock keeps other runs on this node waiting
 * @transaction: the descriptor of the transaction, or -1
 * @pending: the records in that transaction
 */
struct kb_resend {
	const char *topic;
	struct kbroker_producer *producer;
	int lock;
	int transaction;
	int64_t pending;
};

int kb_resend_open(struct kb_resend *resend, const struct kb_topic_dev *dev, const char *root);
/* This aborts the records that are pending. @resend may be zeroed. */
void kb_resend_close(struct kb_resend *resend);
/* Writes the record of @letter to its old partition, and adds the letter to @notes. */
int kb_resend_add(struct kb_resend *resend, const struct kb_letter *letter,
		  struct kb_redriven *notes);
/* Commits the pending records with @notes, and adds their number to *@count. */
int kb_resend_commit(struct kb_resend *resend, struct kb_redriven *notes, int64_t *count);

#endif /* KBROKER_TOOL_RESEND_H */
