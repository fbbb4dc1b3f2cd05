/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the listeners with OAUTHBEARER have the configs and rights that they need. */
#ifndef KBROKER_TOOL_OAUTH_SETUP_H
#define KBROKER_TOOL_OAUTH_SETUP_H

#include "common/token_health.h"
#include "kernel/nl.h"

/**
 * kb_oauth_needs() - find what a set-up lacks
 * @get: returns the value of a broker's config, to be freed, or NULL
 * @arg: the first argument of @get
 * @has_user: the listener has a user of its own
 *
 * Return: words that can follow "OAUTHBEARER needs", or NULL if the set-up is complete.
 */
const char *kb_oauth_needs(char *(*get)(void *arg, const char *name), void *arg, bool has_user);
/** kb_oauth_check_new() - can a new listener take tokens? KB_OK or KB_REFUSED (reported) */
int kb_oauth_check_new(struct kb_nl *nl, bool has_user);
/** kb_oauth_health() - fill @health; false, and all zeros, if no listener has OAUTHBEARER */
bool kb_oauth_health(struct kb_nl *nl, struct kt_token_health *health);
/** kb_oauth_warn() - warn if a listener has OAUTHBEARER, but its set-up is incomplete */
void kb_oauth_warn(struct kb_nl *nl);
/** kb_oauth_warn_new() - the same for new listeners, and if their daemon gets no keys */
void kb_oauth_warn_new(struct kb_nl *nl);

#endif /* KBROKER_TOOL_OAUTH_SETUP_H */
