/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Key sets (RFC 7517), and the algorithms that their keys fit. */
#ifndef KBROKER_TOKEND_JWKS_H
#define KBROKER_TOKEND_JWKS_H

#include <jansson.h>
#include <stdbool.h>

/* Largest key set, in bytes */
#define KT_JWKS_MAX	(1 << 20)
#define KT_ALGORITHMS	"RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 and ES512"
#define KT_NO_KEYS	"the provider has no key for any of " KT_ALGORITHMS

/** kt_json_text() - the member @name of @object if it is a string, else "" */
static inline const char *kt_json_text(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name)) ?: "";
}

/** kt_algorithm_is_known() - whether @name is one of KT_ALGORITHMS */
bool kt_algorithm_is_known(const char *name);

/** kt_jwks_keys() - a new array with the public parts of the keys in @set; NULL if it is no set */
json_t *kt_jwks_keys(const json_t *set);
/** kt_jwks_usable() - the number of @keys that fit any algorithm */
unsigned int kt_jwks_usable(const json_t *keys);
/** kt_key_misfit() - why @key must not verify a signature of a known @algorithm, or NULL */
const char *kt_key_misfit(const json_t *key, const char *algorithm);

#endif /* KBROKER_TOKEND_JWKS_H */
