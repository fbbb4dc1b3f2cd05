/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the user, a command and systemd learn that the broker is ready. */
#ifndef KBROKER_SERVE_ANNOUNCE_H
#define KBROKER_SERVE_ANNOUNCE_H

#include "plan.h"

struct ks_frame;

/**
 * ks_announce() - print the addresses, give them to the guest for "status", and notify systemd
 * @plan: the options
 * @ready: the guest's KS_READY
 * @by_port: "exec" finds the broker by its port
 * @print: standard output is not that of a command
 */
void ks_announce(const struct ks_plan *plan, const struct ks_frame *ready, bool by_port,
		 bool print);

/** ks_announce_in_environment() - set the variables with which a command finds the broker */
void ks_announce_in_environment(const struct ks_plan *plan);

#endif /* KBROKER_SERVE_ANNOUNCE_H */
