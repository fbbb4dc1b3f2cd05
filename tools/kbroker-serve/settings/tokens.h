/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configs of OAUTHBEARER, which name files and addresses as the host sees them. */
#ifndef KBROKER_SERVE_TOKENS_H
#define KBROKER_SERVE_TOKENS_H

#include <stdbool.h>

/** ks_tokens_queue_config() - queue NAME=VALUE, with a copy of the file that it names for tokens */
int ks_tokens_queue_config(const char *text);
/** ks_tokens_check_reach() - refuse a provider that the guest cannot reach */
int ks_tokens_check_reach(bool outbound);

#endif /* KBROKER_SERVE_TOKENS_H */
