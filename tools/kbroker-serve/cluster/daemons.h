/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests to the daemons of a cluster from a process that has only the token. This is the client's
 * side of kbrokerd/net/link.h, without that one's need for kernel TLS, files and a second process.
 */
#ifndef KBROKER_SERVE_DAEMONS_H
#define KBROKER_SERVE_DAEMONS_H

#include "cluster/setup.h"

/**
 * ks_daemons_use() - send all later requests for the controller to these daemons
 * @setup: has the token, and must stay
 * @addresses: "HOST:PORT" of each, up to a NULL
 * @timeout_ms: how long a request is repeated while no controller answers it
 */
void ks_daemons_use(const struct kb_setup *setup, char *const addresses[], int64_t timeout_ms);

/** ks_daemons_identify() - return the id of the cluster's daemon at @address, or -1 */
int32_t ks_daemons_identify(const char *address);

#endif /* KBROKER_SERVE_DAEMONS_H */
