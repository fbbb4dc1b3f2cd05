// SPDX-License-Identifier: GPL-2.0-or-later
/* Dead letters; see dead.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "codec/dead_letter.h"
#include "transform/dead.h"

static void add_text(struct kb_spool *headers, const char *name, const char *text)
{
	const struct kbroker_message_header header = { name, strlen(name), text, strlen(text) };
	size_t len = (size_t)kbroker_header_encode(NULL, 0, &header);

	kbroker_header_encode(kb_spool_reserve(headers, len), len, &header);
	headers->len += len;
}

static void add_number(struct kb_spool *headers, const char *name, int64_t number)
{
	char text[24];

	snprintf(text, sizeof(text), "%" PRId64, number);
	add_text(headers, name, text);
}

static void add_string(struct kb_spool *spool, char *text)
{
	kb_spool_add(spool, text, strlen(text) + 1);
	free(text);
}

static void add_note(struct kb_dead *dead, const char *topic, const struct kbroker_message *record,
		     const struct kb_fault *cause)
{
	add_string(&dead->notes, kb_asprintf("%s/%" PRId32 "/%" PRId64, topic, record->partition,
					     record->offset));
	add_string(&dead->notes, kb_asprintf("%s%s%s", cause->why, *cause->hint ? "; " : "",
					     cause->hint));
}

bool kb_dead_add(struct kb_dead *dead, const struct kb_transform_options *options,
		 const struct kbroker_message *record, const struct kb_fault *cause,
		 struct kb_fault *refusal)
{
	struct kbroker_message letter = *record;
	struct kb_spool headers = { 0 };
	bool good;

	kb_spool_add(&headers, record->headers, record->headers_len);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "topic", options->input);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "partition", record->partition);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "offset", record->offset);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "group", options->group);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "message", cause->why);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "timestamp", record->timestamp);
	letter.headers_count += 6;
	letter.headers = headers.bytes;
	letter.headers_len = headers.len;
	/* A letter's timestamp is the time of the failure. */
	letter.timestamp = KBROKER_TIME_NOW;
	good = kb_outbox_add(&dead->outbox, &letter, refusal);
	if (good)
		add_note(dead, options->input, record, cause);
	free(headers.bytes);
	return good;
}

void kb_dead_finish(struct kb_dead *dead, bool committed)
{
	const char *name, *cause;
	size_t at = 0;

	while (committed && at < dead->notes.len) {
		name = dead->notes.bytes + at;
		cause = name + strlen(name) + 1;
		at += strlen(name) + strlen(cause) + 2;
		kb_warn("record %s is now a dead letter in topic %s: %s", name,
			dead->outbox.topic, cause);
	}
	free(dead->notes.bytes);
	dead->notes = (struct kb_spool){ 0 };
	kb_pile_free(&dead->outbox.held);
}
