/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The first message of a client that logs in with OAUTHBEARER (RFC 7628, section 3.1). */
#ifndef KBROKER_TOKEND_MESSAGE_H
#define KBROKER_TOKEND_MESSAGE_H

#include <stddef.h>

#include <linux/kbroker_netlink.h>

/**
 * struct kt_message - the parts of a message that count; extensions are ignored
 * @token: points into the message
 * @token_len: its length
 * @authzid: the user that the client wants to act as, or ""
 */
struct kt_message {
	const char *token;
	size_t token_len;
	char authzid[KBROKER_USER_NAME_MAX + 1];
};

/** kt_message_parse() - returns NULL, or what is wrong with the message */
const char *kt_message_parse(const void *data, size_t len, struct kt_message *message);

#endif /* KBROKER_TOKEND_MESSAGE_H */
