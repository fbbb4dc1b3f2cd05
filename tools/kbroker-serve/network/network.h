/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The process that carries TCP connections between the host's sockets and the guest's card. */
#ifndef KBROKER_SERVE_NETWORK_H
#define KBROKER_SERVE_NETWORK_H

#include "ports.h"

/**
 * ks_network_run() - confine this process, and serve until the kernel has ended
 * @card: the socket with the guest's Ethernet frames
 * @dialer: the socket on which the kernel asks for connections, or -1
 * @opened: an eventfd that counts up to the enum ks_audience whose sockets listen
 * @forwards: the ways into the guest
 * @plan: says which connections the guest may open
 */
void ks_network_run(int card, int dialer, int opened, const struct ks_forwards *forwards,
		    const struct ks_plan *plan);

#endif /* KBROKER_SERVE_NETWORK_H */
