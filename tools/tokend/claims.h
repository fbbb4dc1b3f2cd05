/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a token's claims (RFC 7519), of which libjose makes none. */
#ifndef KBROKER_TOKEND_CLAIMS_H
#define KBROKER_TOKEND_CLAIMS_H

#include <jansson.h>

#include "settings.h"
#include "verdict.h"

/** kt_claims_check() - check issuer, audience and times, and set the verdict's times */
bool kt_claims_check(const json_t *claims, const struct kt_settings *settings, int64_t now_ms,
		     struct kt_verdict *verdict);
/** kt_claims_name() - check the subject against @authzid, and set the verdict's name */
bool kt_claims_name(const json_t *claims, const struct kt_settings *settings, const char *authzid,
		    struct kt_verdict *verdict);

#endif /* KBROKER_TOKEND_CLAIMS_H */
