/* SPDX-License-Identifier: GPL-2.0-only */
/* Reading dead letters, and finding the records that they were made of. */
#ifndef KBROKER_TOOL_LETTERS_H
#define KBROKER_TOOL_LETTERS_H

#include <stdbool.h>

#include <kbroker/consumer.h>

/**
 * struct kb_letter - a dead letter
 * @record: its record in the dead-letter topic
 * @restamped: that topic has replaced its timestamp
 * @job: the partition and the offset that its headers name
 */
struct kb_letter {
	struct kbroker_message record;
	bool restamped;
	struct kbroker_message job;
};

/* The next record below @end of the only assigned partition: 1; 0 if there is none; or a negative errno */
int kb_read_below(struct kbroker_consumer *consumer, int32_t partition, int64_t end, struct kbroker_message *record);
/* Whether @letter->record is a dead letter of this topic and group; sets @letter->job */
bool kb_letter_parse(struct kb_letter *letter, const char *topic, const char *group);
/* Whether @source, which has nothing assigned, still has the letter's record: 1, 0 or a negative errno */
int kb_letter_has_source(const struct kb_letter *letter, struct kbroker_consumer *source);

#endif /* KBROKER_TOOL_LETTERS_H */
