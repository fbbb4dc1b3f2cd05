/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* Dead letters of share groups: the name of their topic, and their records. */
#ifndef _KBR_CODEC_DEAD_LETTER_H
#define _KBR_CODEC_DEAD_LETTER_H

#include "base/limits.h"
#include "codec/record.h"
#include "codec/wire.h"

/* The names of a dead letter's own headers begin with this */
#define KBR_DEAD_LETTER_HEADER	"__dlq.errors."
/* Those of the consumer groups in which "kbroker group redrive" keeps its place begin with this */
#define KBR_REDRIVE_GROUP	"__redrive:"

/**
 * struct kbr_dead_letter - a job that was given up
 * @rec: its record, as far as it is copied
 * @topic: its topic
 * @partition: its partition
 * @group: the share group
 * @deliveries: how often it was delivered
 * @rejected: by a worker; else it has reached the limit of deliveries
 */
struct kbr_dead_letter {
	struct kbr_record rec;
	const char *topic;
	u32 partition;
	struct kbr_str group;
	u16 deliveries;
	bool rejected;
};

/**
 * kbr_dead_letter_topic() - the default topic for dead letters: dlq.TOPIC.GROUP
 *
 * If that is too long, or the group has other characters than letters, digits, "_" and "-", the name is
 * shortened, has "-" for those, and ends with a checksum of both names.
 */
void kbr_dead_letter_topic(char name[KBR_TOPIC_NAME_MAX + 1], const char *topic, const struct kbr_str *group);
/**
 * kbr_dead_letter_build() - a batch with the letter, from kvmalloc(); NULL without memory
 * @len: out: its bytes; 0 if the letter exceeds the limits of a record
 */
void *kbr_dead_letter_build(const struct kbr_dead_letter *letter, size_t *len);

#endif /* _KBR_CODEC_DEAD_LETTER_H */
