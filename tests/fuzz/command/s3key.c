// SPDX-License-Identifier: GPL-2.0-only
/* The answers of the issuers of keys, and their command lines. No key adds a line to a request. */
#include <string.h>

#include "backup/store/s3_key.h"
#include "backup/store/xml.h"
#include "kbroker.h"
#include "tests/fuzz/fuzz.h"

struct kb_state kb;

static void check(const char *why, struct kb_s3_key *key)
{
	if (!why) {
		FUZZ_HOLDS(*key->id && *key->secret && key->expires_ms >= 0);
		FUZZ_HOLDS(!strpbrk(key->id, " \r\n") && !strpbrk(key->secret, "\r\n"));
		FUZZ_HOLDS(!key->token || !strpbrk(key->token, " \r\n"));
	}
	kb_s3_key_release(key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	char *command = strndup(size ? text : "", size), **words = kb_s3_command_split(command);
	struct kb_s3_key key = { 0 };
	size_t len = 0;

	FUZZ_HOLDS(kb_xml_load() == KB_OK);
	check(kb_s3_key_of_process(text, size, &key), &key);
	check(kb_s3_key_of_container(text, size, &key), &key);
	check(kb_s3_key_of_sts(text, size, &key), &key);
	for (size_t i = 0; words && words[i]; i++)
		len += strlen(words[i]) + 1;
	FUZZ_HOLDS(!words || (len && len <= strlen(command) + 1));
	free(words);
	free(command);
	return 0;
}
