// SPDX-License-Identifier: GPL-2.0-or-later
/* Records and messages; see message.h. */
#include <string.h>

#include "kbroker.h"
#include "records/message.h"

bool kb_rec_from_message(struct kb_rec *rec, const struct kbroker_message *message,
			 struct kb_header_list *headers)
{
	struct kbroker_message_header header;
	size_t i, pos = 0;

	if ((size_t)message->headers_count * 2 > headers->room) {
		headers->room = (size_t)message->headers_count * 2;
		headers->parts = kb_realloc(headers->parts,
					    headers->room * sizeof(*headers->parts));
	}
	for (i = 0; i < message->headers_count; i++) {
		if (kbroker_header_next(message, &pos, &header) != 1)
			return false;
		headers->parts[2 * i] = (struct kb_bytes){ header.key, header.key_len };
		headers->parts[2 * i + 1] = (struct kb_bytes){ header.value, header.value_len };
	}
	rec->partition = message->partition;
	rec->leader_epoch = message->leader_epoch;
	rec->offset = message->offset;
	rec->timestamp = message->timestamp;
	rec->key = (struct kb_bytes){ message->key, message->key_len };
	rec->value = (struct kb_bytes){ message->value, message->value_len };
	rec->headers = headers->parts;
	rec->headers_count = message->headers_count;
	return true;
}

bool kb_rec_encode_headers(const struct kb_rec *rec, struct kbroker_message *message, char **buf)
{
	const struct kb_bytes *part, *end = rec->headers + 2 * rec->headers_count;
	size_t room = message->headers_len, len = 0;
	ssize_t n;

	/* A length takes five bytes at most. */
	for (part = rec->headers; part < end; part++)
		room += part->len + 5;
	*buf = kb_realloc(*buf, room);
	for (part = rec->headers; part < end; part += 2) {
		const struct kbroker_message_header header = {
			part[0].data, part[0].len, part[1].data, part[1].len
		};

		n = kbroker_header_encode(*buf + len, room - len, &header);
		if (n < 0)
			return false;
		len += (size_t)n;
	}
	if (message->headers_len)
		memcpy(*buf + len, message->headers, message->headers_len);
	message->headers = *buf;
	message->headers_len += len;
	message->headers_count += (uint32_t)rec->headers_count;
	return true;
}
