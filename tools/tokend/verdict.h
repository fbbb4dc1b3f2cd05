/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The result of a token's checks. */
#ifndef KBROKER_TOKEND_VERDICT_H
#define KBROKER_TOKEND_VERDICT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <linux/kbroker_netlink.h>

/**
 * struct kt_verdict - the result of the checks
 * @reason: why the token is not accepted, or NULL if it is. It quotes nothing of the token.
 * @wants_keys: a newer key set might change that
 * @lacks_key: its key is unknown, so only a newer key set can justify a refusal
 * @detail: the values behind @reason, or "". They come from the token, and must not be logged.
 * @name: the principal without "User:" if the signature is good, else ""
 * @expires_ms: the expiry of an accepted token, since the epoch
 * @lifetime_ms: the time until its session ends
 */
struct kt_verdict {
	const char *reason;
	bool wants_keys;
	bool lacks_key;
	char detail[1024];
	char name[KBROKER_USER_NAME_MAX + 1];
	int64_t expires_ms;
	int64_t lifetime_ms;
};

/** kt_refuse() - set the reason and its detail, and return false */
bool kt_refuse(struct kt_verdict *verdict, const char *reason, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/** kt_refuse_add() - append @word to the detail, as item @n of a list */
void kt_refuse_add(struct kt_verdict *verdict, size_t n, const char *word);

#endif /* KBROKER_TOKEND_VERDICT_H */
