// SPDX-License-Identifier: GPL-2.0-or-later
/* The form, the header and the signature of a token; see token.h. */
#include <jose/b64.h>
#include <jose/jws.h>
#include <stdlib.h>
#include <string.h>

#include "claims.h"
#include "jwks.h"
#include "token.h"

#define MALFORMED	"the token is not a signed JWT"
/* A token is tried with no more keys than this, which bounds a stranger's cost. */
#define TRIES_MAX	8

/* Return: the token's three parts as libjose takes them, or NULL. */
static json_t *split(const char *text, size_t len)
{
	const char *end = text + len, *first = memchr(text, '.', len);
	const char *second = first ? memchr(first + 1, '.', (size_t)(end - first - 1)) : NULL;

	if (!second || memchr(second + 1, '.', (size_t)(end - second - 1)) || memchr(text, 0, len))
		return NULL;
	return json_pack("{s:s#, s:s#, s:s#}", "protected", text, (int)(first - text),
			 "payload", first + 1, (int)(second - first - 1),
			 "signature", second + 1, (int)(end - second - 1));
}

/* Jansson refuses NUL and bad UTF-8. With duplicates, two parsers could see different values. */
static json_t *decode(const json_t *jws, const char *part)
{
	const json_t *encoded = json_object_get(jws, part);
	size_t len = json_string_length(encoded);
	char *text = len ? malloc(len) : NULL;
	json_auto_t *value = NULL;

	len = text ? jose_b64_dec(encoded, text, len) : SIZE_MAX;
	if (len != SIZE_MAX)
		value = json_loadb(text, len, JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL,
				   NULL);
	free(text);
	return json_is_object(value) ? json_incref(value) : NULL;
}

static bool check_header(const json_t *header, struct kt_verdict *verdict)
{
	const char *algorithm = kt_json_text(header, "alg");
	const json_t *id = json_object_get(header, "kid");

	if (!kt_algorithm_is_known(algorithm))
		return kt_refuse(verdict, "the token's algorithm is not accepted",
				 "it is '%s', and the broker accepts " KT_ALGORITHMS, algorithm);
	if (json_object_get(header, "crit"))
		return kt_refuse(verdict, "the token requires an extension",
				 "its header has 'crit', and the broker supports no extensions");
	return !id || json_is_string(id) || kt_refuse(verdict, MALFORMED,
						      "its 'kid' is not a string");
}

static void ignore_error(void *arg, const char *file, int line, uint64_t err, const char *fmt,
			 va_list ap)
{
	(void)arg, (void)file, (void)line, (void)err, (void)fmt, (void)ap;
}

static bool is_signed_by(const json_t *jws, const json_t *key)
{
	jose_cfg_t *cfg = jose_cfg();
	bool good;

	if (!cfg)
		return false;
	/* By default libjose prints its errors, which can quote the token. */
	jose_cfg_set_err_func(cfg, ignore_error, NULL);
	good = jose_jws_ver(cfg, jws, NULL, key, true);
	jose_cfg_decref(cfg);
	return good;
}

static bool refuse_keyless(const char *id, const json_t *keys, struct kt_verdict *verdict)
{
	static const char reason[] = "the token's key is not among the provider's keys";

	if (*id)
		kt_refuse(verdict, reason, "it names the key '%s', and the provider has %s", id,
			  json_array_size(keys) ? "" : "none");
	else
		kt_refuse(verdict, reason, "it has no 'kid', so up to %d keys were tried",
			  TRIES_MAX);
	for (size_t i = 0; *id && i < json_array_size(keys); i++)
		kt_refuse_add(verdict, i, kt_json_text(json_array_get(keys, i), "kid"));
	verdict->lacks_key = true;
	return false;
}

static bool check_signature(const json_t *jws, const json_t *header, const json_t *keys,
			    struct kt_verdict *verdict)
{
	const char *id = kt_json_text(header, "kid"), *algorithm = kt_json_text(header, "alg");
	const char *misfit = NULL;
	unsigned int tries = 0;

	for (size_t i = 0; i < json_array_size(keys) && tries < TRIES_MAX; i++) {
		const json_t *key = json_array_get(keys, i);

		if (*id && strcmp(id, kt_json_text(key, "kid")))
			continue;
		misfit = kt_key_misfit(key, algorithm);
		if (!misfit && is_signed_by(jws, key))
			return true;
		tries += !misfit;
	}
	if (!*id || (!tries && !misfit))
		return refuse_keyless(id, keys, verdict);
	if (!tries)
		return kt_refuse(verdict, misfit, "it names %s and the key '%s'", algorithm, id);
	return kt_refuse(verdict, "the token's signature is wrong",
			 "the token was truncated or changed, or the key '%s' has not signed it",
			 id);
}

void kt_token_check(const struct kt_message *message, const struct kt_settings *settings,
		    const json_t *keys, int64_t now_ms, struct kt_verdict *verdict)
{
	json_auto_t *jws = split(message->token, message->token_len);
	json_auto_t *header = decode(jws, "protected");
	json_auto_t *claims = decode(jws, "payload");

	*verdict = (struct kt_verdict){ 0 };
	if (!jws)
		kt_refuse(verdict, MALFORMED, "%s; opaque and encrypted tokens do not work",
			  "a JWT has three parts with dots between them");
	else if (!header || !claims)
		kt_refuse(verdict, MALFORMED, "its %s is not a well-formed JSON object in %s",
			  header ? "payload" : "header", "base64url");
	if (verdict->reason || !check_header(header, verdict))
		return;
	/* Some providers give a new key the id of the old one. */
	if (!check_signature(jws, header, keys, verdict))
		verdict->wants_keys = true;
	else if (!kt_claims_name(claims, settings, message->authzid, verdict))
		return;
	/* No key can make up for wrong claims, so they are refused without a fetch. */
	kt_claims_check(claims, settings, now_ms, verdict);
}
