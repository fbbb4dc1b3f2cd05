// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An input is a client's message for OAUTHBEARER. Its first three lines are also a header and
 * claims, which are encoded and signed here to reach all checks, and a key set.
 */
#include <assert.h>
#include <jose/jose.h>
#include <stdlib.h>
#include <string.h>

#include "tools/tokend/jwks.h"
#include "tools/tokend/token.h"

#define NOW_MS	1000000

static const struct kt_settings settings = {
	.issuer = "issuer",
	.audiences = "other, kafka",
	.subject_claim = "sub",
	.skew_seconds = 30,
};

static bool is_accepted(const struct kt_message *message, const json_t *keys)
{
	struct kt_verdict verdict;

	kt_token_check(message, &settings, keys, NOW_MS, &verdict);
	for (const char *at = verdict.name; *at; at++)
		assert((unsigned char)*at >= ' ');
	assert(strcmp(verdict.name, "ANONYMOUS"));
	assert(verdict.reason || (verdict.name[0] && verdict.lifetime_ms > 0));
	return !verdict.reason;
}

static json_t *encode_line(char **rest)
{
	const char *line = strsep(rest, "\n") ?: "";

	return jose_b64_enc(line, strlen(line));
}

static void check_lines(char *rest, const json_t *own)
{
	json_auto_t *signature = json_pack("{s:o}", "protected", encode_line(&rest));
	json_auto_t *jws = json_pack("{s:o}", "payload", encode_line(&rest));
	json_auto_t *set = json_loads(rest ?: "", 0, NULL);
	json_auto_t *keys = kt_jwks_keys(set);
	json_auto_t *header = jose_jws_hdr(signature);
	bool is_signed = !strcmp(kt_json_text(header, "alg"), "ES256") &&
			 jose_jws_sig(NULL, jws, signature, json_array_get(own, 0));
	json_auto_t *token = json_pack("s++++", kt_json_text(signature, "protected"), ".",
				       kt_json_text(jws, "payload"), ".",
				       kt_json_text(jws, "signature"));
	struct kt_message message = { json_string_value(token), json_string_length(token) };

	assert(!is_accepted(&message, own) || is_signed);
	assert(!is_accepted(&message, keys));
	assert(kt_jwks_usable(keys) <= json_array_size(keys));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	struct kt_message message;
	static json_t *own;

	if (!own) {
		own = json_pack("[{s:s, s:s}]", "alg", "ES256", "kid", "own");
		assert(jose_jwk_gen(NULL, json_array_get(own, 0)));
	}
	/* The key is new, so no input has its signature. */
	if (!kt_message_parse(data, size, &message))
		assert(!is_accepted(&message, own));
	check_lines(text, own);
	free(text);
	return 0;
}
