/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gets a key set from the provider, or from a file. */
#ifndef KBROKER_TOKEND_FETCH_H
#define KBROKER_TOKEND_FETCH_H

#include <jansson.h>
#include <stdatomic.h>

#include "common/tokens.h"
#include "settings.h"

/** kt_fetch_init() - prepare libcurl, while the process has one thread */
bool kt_fetch_init(void);

/**
 * kt_fetch() - get the keys, which can take a while
 * @cancelled: another thread sets it to end the fetch early
 *
 * Return: the result of kt_jwks_keys(), or NULL with the reason in @problem.
 */
json_t *kt_fetch(const struct kt_origin *origin, atomic_bool *cancelled,
		 char problem[KT_PROBLEM_SIZE]);

#endif /* KBROKER_TOKEND_FETCH_H */
