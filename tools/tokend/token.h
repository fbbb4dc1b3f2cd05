/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a signed JSON Web Token. Nothing here does I/O or reads a clock. */
#ifndef KBROKER_TOKEND_TOKEN_H
#define KBROKER_TOKEND_TOKEN_H

#include <jansson.h>

#include "message.h"
#include "settings.h"
#include "verdict.h"

/**
 * kt_token_check() - decide on the token of a message
 * @keys: the result of kt_jwks_keys(), or NULL. Keys and URLs in the token's header are ignored.
 * @now_ms: the time since the epoch
 */
void kt_token_check(const struct kt_message *message, const struct kt_settings *settings,
		    const json_t *keys, int64_t now_ms, struct kt_verdict *verdict);

#endif /* KBROKER_TOKEND_TOKEN_H */
