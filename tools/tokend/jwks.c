// SPDX-License-Identifier: GPL-2.0-or-later
/* Key sets; see jwks.h. */
#include <jose/jwk.h>
#include <string.h>

#include "jwks.h"

#define RSA_BITS_MIN	2048

/* HMAC is missing on purpose: everybody can read the key set. */
static const struct algorithm {
	const char *name;
	const char *type;
	const char *curve;
} algorithms[] = {
	{ "RS256", "RSA" }, { "RS384", "RSA" }, { "RS512", "RSA" },
	{ "PS256", "RSA" }, { "PS384", "RSA" }, { "PS512", "RSA" },
	{ "ES256", "EC", "P-256" }, { "ES384", "EC", "P-384" }, { "ES512", "EC", "P-521" },
	{ NULL }
};

static const struct algorithm *find_algorithm(const char *name)
{
	const struct algorithm *algorithm = algorithms;

	while (algorithm->name && strcmp(algorithm->name, name))
		algorithm++;
	return algorithm;
}

bool kt_algorithm_is_known(const char *name)
{
	return find_algorithm(name)->name;
}

/* libjose would take a key with a member "keys" for a set, and so bypass kt_key_misfit(). */
static json_t *public_part(const json_t *key)
{
	static const char *const members[] = {
		"kid", "kty", "alg", "use", "key_ops", "n", "e", "crv", "x", "y", NULL
	};
	json_auto_t *part = json_object();
	json_t *value;

	for (const char *const *name = members; *name; name++) {
		value = json_object_get(key, *name);
		if (value && !json_is_null(value) && json_object_set(part, *name, value))
			return NULL;
	}
	/* A SPIFFE bundle has its own word for keys that sign tokens. */
	if (!strcmp(kt_json_text(key, "use"), "jwt-svid") &&
	    json_object_set_new(part, "use", json_string("sig")))
		return NULL;
	return json_incref(part);
}

json_t *kt_jwks_keys(const json_t *set)
{
	const json_t *all = json_object_get(set, "keys");
	json_auto_t *keys = json_is_array(all) ? json_array() : NULL;

	for (size_t i = 0; i < json_array_size(all); i++)
		if (json_object_get(json_array_get(all, i), "kty") &&
		    json_array_append_new(keys, public_part(json_array_get(all, i))))
			return NULL;
	return json_incref(keys);
}

const char *kt_key_misfit(const json_t *key, const char *name)
{
	const struct algorithm *algorithm = find_algorithm(name);

	if (!jose_jwk_prm(NULL, key, false, "verify"))
		return "the token's key is not meant for signatures";
	if (strcmp(kt_json_text(key, "kty"), algorithm->type) ||
	    (algorithm->curve && strcmp(kt_json_text(key, "crv"), algorithm->curve)) ||
	    (json_object_get(key, "alg") && strcmp(kt_json_text(key, "alg"), name)))
		return "the token's algorithm does not fit its key";
	/* Each character has six bits. */
	if (!algorithm->curve && strlen(kt_json_text(key, "n")) * 6 < RSA_BITS_MIN)
		return "the token's RSA key has fewer than 2048 bits";
	return NULL;
}

static bool is_usable(const json_t *key)
{
	for (const struct algorithm *algorithm = algorithms; algorithm->name; algorithm++)
		if (!kt_key_misfit(key, algorithm->name))
			return true;
	return false;
}

unsigned int kt_jwks_usable(const json_t *keys)
{
	unsigned int count = 0;

	for (size_t i = 0; i < json_array_size(keys); i++)
		count += is_usable(json_array_get(keys, i));
	return count;
}
