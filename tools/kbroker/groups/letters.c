// SPDX-License-Identifier: GPL-2.0-or-later
/* Dead letters and their sources; see letters.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <linux/kbroker.h>

#include "codec/dead_letter.h"
#include "groups/letters.h"
#include "kbroker.h"

/* How long a record that exists may take to arrive from another broker */
#define PATIENCE_MS	30000
#define LOOK_MS		100

int kb_read_end(struct kbroker_consumer *consumer, int32_t partition, int64_t *end)
{
	struct kbroker_position at = { 0 };
	int err = kbroker_consumer_assign(consumer, partition, KBROKER_OFFSET_END) ?:
		  kbroker_consumer_position(consumer, partition, &at);

	*end = at.position;
	kbroker_consumer_unassign(consumer, partition);
	return err;
}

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

static void header_text(const struct kbroker_message *record, const char *name, char text[KBROKER_REASON_MAX + 1])
{
	struct kbroker_message_header header = last_header(record, name);

	snprintf(text, KBROKER_REASON_MAX + 1, "%.*s", (int)header.value_len, (const char *)header.value ?: "");
}

/*
 * Set @before to @record with only the headers that precede the last one named @name, and return it with the rest.
 * Without such a header, all are in the rest.
 */
static struct kbroker_message split_headers(const struct kbroker_message *record, const char *name,
					    struct kbroker_message *before)
{
	struct kbroker_message_header header;
	struct kbroker_message rest = *record;
	size_t pos = 0, at = 0;
	uint32_t i;

	*before = (struct kbroker_message){ .headers = record->headers };
	for (i = 0; kbroker_header_next(record, &pos, &header) == 1; i++, at = pos) {
		if (!same_bytes(header.key, header.key_len, name, strlen(name)))
			continue;
		before->headers_len = at;
		before->headers_count = i;
		rest.headers = (const char *)record->headers + at;
	}
	rest.headers_len -= before->headers_len;
	rest.headers_count -= before->headers_count;
	return rest;
}

bool kb_letter_parse(struct kb_letter *letter, const char *topic, const char *group)
{
	/* A job may have been a dead letter itself, and then has headers of the same names. */
	struct kbroker_message own = split_headers(&letter->record, KBR_DEAD_LETTER_HEADER "topic", &letter->copied);

	letter->job.partition = (int32_t)header_number(&own, KBR_DEAD_LETTER_HEADER "partition", INT32_MAX);
	letter->job.offset = header_number(&own, KBR_DEAD_LETTER_HEADER "offset", INT64_MAX);
	header_text(&own, KBR_DEAD_LETTER_HEADER "message", letter->message);
	header_text(&own, KBR_DEAD_LETTER_HEADER "reason", letter->reason);
	letter->time = header_number(&own, KBR_DEAD_LETTER_HEADER "time", INT64_MAX);
	if (letter->time < 0)
		letter->time = letter->record.timestamp;
	return letter->job.partition >= 0 && letter->job.offset >= 0 &&
	       header_is(&own, KBR_DEAD_LETTER_HEADER "group", group) &&
	       header_is(&own, KBR_DEAD_LETTER_HEADER "topic", topic);
}

/* If a job has too many headers for a letter, the last of those that are @copied holds the surplus. */
static bool has_headers_of(const struct kbroker_message *copied, const struct kbroker_message *job)
{
	struct kbroker_message_header surplus = { 0 };
	struct kbroker_message plain = *copied;

	if (copied->headers_count < job->headers_count) {
		surplus = last_header(copied, KBR_DEAD_LETTER_HEADER "headers");
		split_headers(copied, KBR_DEAD_LETTER_HEADER "headers", &plain);
	}
	return job->headers_len == plain.headers_len + surplus.value_len &&
	       (!plain.headers_len || !memcmp(job->headers, plain.headers, plain.headers_len)) &&
	       (!surplus.value_len ||
		!memcmp((const char *)job->headers + plain.headers_len, surplus.value, surplus.value_len));
}

/* Another record has the offset if the topic was created again, or a crash has cut its log. */
static bool is_made_of(const struct kb_letter *letter, const struct kbroker_message *job)
{
	const struct kbroker_message *copy = &letter->record;

	/* Without errors.deadletterqueue.copy.record.enable there is only the time to go by. */
	if (!copy->key && !copy->value && !letter->copied.headers_count)
		return job->timestamp <= copy->timestamp;
	return (letter->restamped || job->timestamp == copy->timestamp) &&
	       same_bytes(job->key, job->key_len, copy->key, copy->key_len) &&
	       same_bytes(job->value, job->value_len, copy->value, copy->value_len) &&
	       has_headers_of(&letter->copied, job);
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
	return ret == -EBADMSG && !strcmp(letter->message, KBR_DEAD_LETTER_DAMAGED) ? 0 : ret;
}
