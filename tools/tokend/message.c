// SPDX-License-Identifier: GPL-2.0-or-later
/* A client's first message; see message.h. */
#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "message.h"

#define MALFORMED	"the client's message does not have the format of OAUTHBEARER"

struct rest {
	const char *at;
	const char *end;
};

/* Skips @word if it comes next, in either case. */
static bool skip(struct rest *rest, const char *word)
{
	size_t len = strlen(word);

	if ((size_t)(rest->end - rest->at) < len || strncasecmp(rest->at, word, len))
		return false;
	rest->at += len;
	return true;
}

static bool take_authzid(struct rest *rest, struct kt_message *message)
{
	size_t len = 0;

	while (rest->at < rest->end && *rest->at != ',' && len + 1 < sizeof(message->authzid)) {
		if (skip(rest, "=2C"))
			message->authzid[len++] = ',';
		else if (skip(rest, "=3D"))
			message->authzid[len++] = '=';
		else if (*rest->at && *rest->at != '=')
			message->authzid[len++] = *rest->at++;
		else
			return false;
	}
	return len;
}

static const char *take_pair(struct rest pair, struct kt_message *message)
{
	const char *key = pair.at;

	if (!skip(&pair, "auth=")) {
		while (pair.at < pair.end && isalpha((unsigned char)*pair.at))
			pair.at++;
		return pair.at > key && skip(&pair, "=") ? NULL : MALFORMED;
	}
	if (message->token)
		return "the client's message has two tokens";
	if (!skip(&pair, "Bearer "))
		return "the client's token does not use the Bearer scheme";
	while (skip(&pair, " "))
		;
	if (skip(&pair, "Bearer "))
		return "the client's token begins with the word Bearer, which is not part of it";
	/* A token from a file often has a line break. */
	while (pair.end > pair.at && isspace((unsigned char)pair.end[-1]))
		pair.end--;
	message->token = pair.at;
	message->token_len = (size_t)(pair.end - pair.at);
	return NULL;
}

const char *kt_message_parse(const void *data, size_t len, struct kt_message *message)
{
	struct rest rest = { data, (const char *)data + len };
	const char *end, *wrong;

	*message = (struct kt_message){ 0 };
	/* With "y" the client could bind the login to its channel, but does not. */
	if (!skip(&rest, "n,") && !skip(&rest, "y,"))
		return MALFORMED;
	if ((skip(&rest, "a=") && !take_authzid(&rest, message)) || !skip(&rest, ",\1"))
		return MALFORMED;
	while (!skip(&rest, "\1")) {
		end = memchr(rest.at, 1, (size_t)(rest.end - rest.at));
		wrong = end ? take_pair((struct rest){ rest.at, end }, message) : MALFORMED;
		if (wrong)
			return wrong;
		rest.at = end + 1;
	}
	if (rest.at != rest.end)
		return MALFORMED;
	return message->token_len ? NULL : "the client's message has no token";
}
