/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The keys that the daemon has, and when it fetches them again. One fetch runs at a time, in a
 * thread of its own, so logins with known keys never wait for the provider or the disk.
 */
#ifndef KBROKER_TOKEND_KEYS_H
#define KBROKER_TOKEND_KEYS_H

#include <jansson.h>

#include "common/tokens.h"
#include "settings.h"

/** kt_keys_init() - returns a descriptor that is readable when a fetch has ended, or -1 */
int kt_keys_init(void);
/** kt_keys_configure() - follow new settings; the keys of another origin are dropped */
void kt_keys_configure(const struct kt_settings *settings);
/** kt_keys_run() - end and begin fetches; returns the kt_now_ms() at which to call it again */
int64_t kt_keys_run(void);

/** kt_keys_get() - the keys, or NULL if there are none or they are too old */
const json_t *kt_keys_get(void);
/** kt_keys_are_failing() - whether the last fetch has failed */
bool kt_keys_are_failing(void);
/** kt_keys_want() - ask for a new fetch as soon as the rate allows, and return its number */
uint64_t kt_keys_want(void);
/** kt_keys_fetch_number() - the number of the fetch that has brought the present keys */
uint64_t kt_keys_fetch_number(void);
/** kt_keys_describe() - fill in the members of @state that are about keys */
void kt_keys_describe(struct kt_tokens_state *state);

#endif /* KBROKER_TOKEND_KEYS_H */
