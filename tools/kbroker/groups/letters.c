// SPDX-License-Identifier: GPL-2.0-only
/* Dead letters and their sources; see letters.h. */
#include <errno.h>
#include <string.h>

#include <linux/kbroker.h>

#include "codec/dead_letter.h"
#include "groups/letters.h"
#include "kbroker.h"

/* How long a record that exists may take to arrive from another broker */
#define PATIENCE_MS	30000
#define LOOK_MS		100
/* The headers that the broker adds */
#define OWN_HEADERS	6

int kb_read_below(struct kbroker_consumer *consumer, int32_t partition, int64_t end, struct kbroker_message *record)
{
	int64_t give_up = kb_mono_ms() + PATIENCE_MS;
	struct kbroker_position at;
	int ret, wait = 0;

	do {
		ret = kbroker_consumer_poll(consumer, record, wait);
		if (ret > 0)
			return record->offset < end;
		if (!ret || ret == -EPIPE)
			ret = kbroker_consumer_position(consumer, partition, &at);
		if (ret || at.position >= end)
			return ret;
		wait = LOOK_MS;
	} while (kb_mono_ms() < give_up);
	return -ETIMEDOUT;
}

static bool same_bytes(const void *a, size_t a_len, const void *b, size_t b_len)
{
	return !a == !b && a_len == b_len && (!a_len || !memcmp(a, b, a_len));
}

/* A job may have been a dead letter itself, so the last header of a name counts. */
static struct kbroker_message_header last_header(const struct kbroker_message *record, const char *name)
{
	struct kbroker_message_header header, last = { 0 };
	size_t pos = 0;

	while (kbroker_header_next(record, &pos, &header) == 1)
		if (same_bytes(header.key, header.key_len, name, strlen(name)))
			last = header;
	return last;
}

static bool header_is(const struct kbroker_message *record, const char *name, const char *text)
{
	struct kbroker_message_header header = last_header(record, name);

	return same_bytes(header.value, header.value_len, text, strlen(text));
}

/* -1 unless it is a number below @limit */
static int64_t header_number(const struct kbroker_message *record, const char *name, int64_t limit)
{
	struct kbroker_message_header header = last_header(record, name);
	const char *digits = header.value;
	int64_t number = 0;
	size_t i;

	for (i = 0; i < header.value_len; i++) {
		if (digits[i] < '0' || digits[i] > '9' || number >= limit / 10)
			return -1;
		number = number * 10 + (digits[i] - '0');
	}
	return i ? number : -1;
}

bool kb_letter_parse(struct kb_letter *letter, const char *topic, const char *group)
{
	const struct kbroker_message *record = &letter->record;

	letter->job.partition = (int32_t)header_number(record, KBR_DEAD_LETTER_HEADER "partition", INT32_MAX);
	letter->job.offset = header_number(record, KBR_DEAD_LETTER_HEADER "offset", INT64_MAX);
	return letter->job.partition >= 0 && letter->job.offset >= 0 &&
	       header_is(record, KBR_DEAD_LETTER_HEADER "group", group) &&
	       header_is(record, KBR_DEAD_LETTER_HEADER "topic", topic);
}

/* Another record has the offset if the topic was created again, or a crash has cut its log. */
static bool is_made_of(const struct kb_letter *letter, const struct kbroker_message *job)
{
	const struct kbroker_message *copy = &letter->record;

	/* Without errors.deadletterqueue.copy.record.enable there is only the time to go by. */
	if (!copy->key && !copy->value && copy->headers_count == OWN_HEADERS)
		return job->timestamp <= copy->timestamp;
	return (letter->restamped || job->timestamp == copy->timestamp) &&
	       same_bytes(job->key, job->key_len, copy->key, copy->key_len) &&
	       same_bytes(job->value, job->value_len, copy->value, copy->value_len) &&
	       job->headers_count + OWN_HEADERS == copy->headers_count && job->headers_len < copy->headers_len &&
	       (!job->headers_len || !memcmp(job->headers, copy->headers, job->headers_len));
}

int kb_letter_has_source(const struct kb_letter *letter, struct kbroker_consumer *source)
{
	int32_t partition = letter->job.partition;
	int64_t offset = letter->job.offset;
	struct kbroker_message record;
	struct kbroker_position at;
	int ret;

	ret = kbroker_consumer_assign(source, partition, offset);
	if (ret)
		return ret == -ERANGE ? 0 : ret;
	ret = kbroker_consumer_position(source, partition, &at);
	if (!ret && offset < at.log_end) {
		/* A follower may not have reached the offset yet. */
		do {
			ret = kb_read_below(source, partition, offset + 1, &record);
		} while (ret > 0 && record.offset < offset);
		if (ret > 0)
			ret = is_made_of(letter, &record);
	}
	kbroker_consumer_unassign(source, partition);
	return ret;
}
