/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converting between the records of the commands and the messages of libkbroker. */
#ifndef KBROKER_TOOL_RECORDS_MESSAGE_H
#define KBROKER_TOOL_RECORDS_MESSAGE_H

#include <kbroker/message.h>

#include "records/record.h"

/**
 * struct kb_header_list - memory for the headers of one record; zero it to start, and free @parts
 * @parts: names and values in turn
 * @room: allocated entries
 */
struct kb_header_list {
	struct kb_bytes *parts;
	size_t room;
};

/* Sets all of @rec but its topic and its type of timestamp. False: the headers are malformed. */
bool kb_rec_from_message(struct kb_rec *rec, const struct kbroker_message *message,
			 struct kb_header_list *headers);
/* Puts the headers of @rec before those of @message, in *@buf. False: one is too long. */
bool kb_rec_encode_headers(const struct kb_rec *rec, struct kbroker_message *message, char **buf);

#endif /* KBROKER_TOOL_RECORDS_MESSAGE_H */
