/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The listeners and the configs, from the options and the configuration file. */
#ifndef KBROKER_SERVE_LISTENERS_H
#define KBROKER_SERVE_LISTENERS_H

#include "kbroker-serve/plan.h"

/** ks_listeners_read() - fill in the listeners and the web page of @plan, and queue the configs */
int ks_listeners_read(struct ks_plan *plan);

/** ks_listeners_queue() - describe the listeners to the guest, once their ports are bound */
void ks_listeners_queue(const struct ks_plan *plan);

/** ks_advertised_parse() - check and split HOST[:PORT]; @port gets 0 if there is none */
int ks_advertised_parse(const char *text, char host[KBROKER_HOST_MAX + 1], uint16_t *port);

/** ks_protocol() - return Kafka's name of the listener's protocol */
const char *ks_protocol(const struct kb_endpoint *end);

/** ks_is_public() - whether other machines can reach one of the addresses */
bool ks_is_public(const struct ks_addresses *at);

#endif /* KBROKER_SERVE_LISTENERS_H */
