/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The confined process that answers /livez and /readyz. It knows only what the launcher tells it.
 * It sends one byte when it has started, and another whenever it wants a new verdict on readiness.
 */
#ifndef KBROKER_SERVE_PROBE_SERVER_H
#define KBROKER_SERVE_PROBE_SERVER_H

#include "kbroker-serve/network/ports.h"

enum ks_probe_phase { KS_PROBE_STARTING, KS_PROBE_RUNNING, KS_PROBE_STOPPING };

/**
 * struct ks_probe_news - a message of the launcher, with times of the monotonic clock
 * @phase: how far the run is; the other fields count only while the broker runs
 * @alive_until_ms: from then on, the guest has been silent for too long
 * @answered_ms: when the guest last reported its readiness, or 0
 * @is_ready: its verdict
 * @word: the same as a word
 */
struct ks_probe_news {
	enum ks_probe_phase phase;
	int64_t alive_until_ms;
	int64_t answered_ms;
	bool is_ready;
	char word[32];
};

/** ks_probe_server_load() - load libmicrohttpd */
int ks_probe_server_load(void);
/** ks_probe_server_run() - confine this process, and serve @sockets until @launcher is closed */
void ks_probe_server_run(const struct ks_forwards *sockets, int launcher);

#endif /* KBROKER_SERVE_PROBE_SERVER_H */
