/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The launcher's side of --probe-port. The process of probe_server.h speaks HTTP. It has no way to
 * the guest, because a session could do anything there. So the launcher asks process 1 for it:
 *
 *	KS_STATUS	comes back at once, which shows that the kernel runs.
 *	KS_READINESS	comes back with a session's exit status as one byte, and its output.
 *
 * Without that option, these functions do nothing.
 */
#ifndef KBROKER_SERVE_PROBES_H
#define KBROKER_SERVE_PROBES_H

#include "kbroker-serve/plan.h"

/** ks_probes_start() - open the port; call this before any secret is read */
int ks_probes_start(struct ks_plan *plan);
/** ks_probes_running() - note that the start has ended, and that the guest must answer */
void ks_probes_running(const struct ks_plan *plan);
/** ks_probes_stopping() - note that a stop has begun */
void ks_probes_stopping(void);
/** ks_probes_end() - close the port */
void ks_probes_end(void);

/** ks_probes_fd() - the descriptor that is readable when ks_probes_ask() is due, or -1 */
int ks_probes_fd(void);
void ks_probes_ask(void);
/** ks_probes_tick() - ask for a sign of life if that is due; call it at least once a second */
void ks_probes_tick(void);
/** ks_probes_take() - take the guest's KS_STATUS or KS_READINESS */
void ks_probes_take(const struct ks_frame *frame);

#endif /* KBROKER_SERVE_PROBES_H */
