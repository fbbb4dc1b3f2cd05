/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The notes of "kbroker group redrive" on letters that it has redriven beyond its bookmark, which stays at the first
 * letter that was not chosen. All letters of a transform get a note (resend.h).
 *
 * The notes are the records of one topic. A key names a bookmark, and a value lists offsets of letters, such as
 * "5,7-9". A null value withdraws the earlier notes of its key. The functions return KB_OK or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_REDRIVEN_H
#define KBROKER_TOOL_REDRIVEN_H

#include "groups/offset_set.h"
#include "kernel/nl.h"

/* No default dead-letter topic has this name, because those have two dots. */
#define KB_REDRIVEN_TOPIC	"dlq.redriven"

/**
 * struct kb_redriven - the notes of one bookmark
 * @nl: connection
 * @root: directory of the devices
 * @timeout_ms: how long a write may take
 * @key: the key of the notes
 * @noted: the letters of earlier runs
 * @new: the letters of this run that are not noted yet
 * @writer: writes the notes; NULL until it is needed
 */
struct kb_redriven {
	struct kb_nl *nl;
	const char *root;
	int64_t timeout_ms;
	char *key;
	struct kb_offset_set noted;
	struct kb_offset_set new;
	struct kbroker_producer *writer;
};

/** kb_redriven_load() - read @notes->noted */
int kb_redriven_load(struct kb_redriven *notes);
/** kb_redriven_prepare() - create the topic if it is missing, and open it for writing */
int kb_redriven_prepare(struct kb_redriven *notes);
/** kb_redriven_store() - write @notes->new to the disk, and empty it */
int kb_redriven_store(struct kb_redriven *notes);
/** kb_redriven_withdraw() - make later runs ignore @notes->noted */
int kb_redriven_withdraw(struct kb_redriven *notes);
void kb_redriven_release(struct kb_redriven *notes);

#endif /* KBROKER_TOOL_REDRIVEN_H */
