/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the guest finds other hosts: its hosts file, its resolver, and the host's proxy. */
#ifndef KBROKER_SERVE_NAMES_H
#define KBROKER_SERVE_NAMES_H

#include "kbroker-serve/plan.h"

/** ks_names_queue() - queue these for the guest; ks_copies_refresh() keeps the files current */
void ks_names_queue(const struct ks_plan *plan);

/**
 * ks_names_check_node() - refuse a node of a cluster whose address means something else inside
 * @option: the option that has named it, such as "--join"
 * @host: its name or IPv4 address; a name that is still unknown passes
 * @is_own: it is this node
 */
int ks_names_check_node(const char *option, const char *host, bool is_own);

/** ks_names_of_host() - return [SCHEME://][USER@]HOST[:PORT][/] as the guest must spell it */
const char *ks_names_of_host(const char *url);

#endif /* KBROKER_SERVE_NAMES_H */
