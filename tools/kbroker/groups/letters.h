/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading dead letters, and finding their original records. */
#ifndef KBROKER_TOOL_LETTERS_H
#define KBROKER_TOOL_LETTERS_H

#include <stdbool.h>

#include <kbroker/consumer.h>
#include <linux/kbroker.h>

/**
 * struct kb_letter - a dead letter
 * @record: its record in the dead-letter topic
 * @restamped: that topic has replaced its timestamp
 * @job: the partition and the offset that its headers name
 * @copied: the start of @record's headers, which come from the job
 * @message: why the broker has given the job up
 * @reason: the worker's reason; "" if the letter has none
 * @time: when the job failed; the record's timestamp if the letter does not say
 */
struct kb_letter {
	struct kbroker_message record;
	bool restamped;
	struct kbroker_message job;
	struct kbroker_message copied;
	char message[KBROKER_REASON_MAX + 1];
	char reason[KBROKER_REASON_MAX + 1];
	int64_t time;
};

/* Finds the @end of a partition that is not assigned. Returns 0 or a negative errno. */
int kb_read_end(struct kbroker_consumer *consumer, int32_t partition, int64_t *end);
/*
 * Reads the next record below @end of the only assigned partition. Returns 1, 0 if there is none, or a negative
 * errno.
 */
int kb_read_below(struct kbroker_consumer *consumer, int32_t partition, int64_t end, struct kbroker_message *record);
/* Whether @letter->record is a dead letter of this topic and group; sets the members from @letter->job on */
bool kb_letter_parse(struct kb_letter *letter, const char *topic, const char *group);
/**
 * kb_letter_has_source() - check whether the original topic still has the record of the dead letter @letter
 *
 * @source is a consumer of that topic with no partition assigned. Return: 1, 0 or a negative errno.
 */
int kb_letter_has_source(const struct kb_letter *letter, struct kbroker_consumer *source);

#endif /* KBROKER_TOOL_LETTERS_H */
