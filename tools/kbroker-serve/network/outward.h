/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules for connections that the guest opens. They apply in the network's process. */
#ifndef KBROKER_SERVE_OUTWARD_H
#define KBROKER_SERVE_OUTWARD_H

#include <netinet/in.h>

#include "ports.h"

/* The limit of that process's descriptors */
#define KS_FILES_MAX 16384

/**
 * struct ks_time_limits - how the host's socket notices a silent peer
 * @silence_ms: its TCP_USER_TIMEOUT, or 0
 * @probe_s: the time before and between its keepalive probes
 * @waits_for_window: @silence_ms is lifted while the peer's window is closed
 */
struct ks_time_limits {
	uint32_t silence_ms;
	uint16_t probe_s;
	uint16_t waits_for_window;
};

/** ks_outward_start() - apply the rules of @plan from now on; all @forwards must still be open */
void ks_outward_start(const struct ks_plan *plan, const struct ks_forwards *forwards);

/**
 * ks_outward_connect() - apply the rules and the time limits, and begin to connect
 * @fd: a TCP socket
 * @to: the destination as the guest has named it; it is replaced with the true one
 * @gateway: the gateway of the guest's route
 *
 * Return: as connect(). The error is ENETUNREACH if the rules refuse the destination.
 */
int ks_outward_connect(int fd, struct sockaddr_in *to, in_addr_t gateway);
struct ks_time_limits ks_outward_limits(void);

/** ks_outward_admit() - whether libslirp may have this frame of the guest, as its next one */
bool ks_outward_admit(const uint8_t *frame, size_t len);

/** ks_outward_add() - give the time limits to a connection that another node has opened, too */
void ks_outward_add(int fd);
/** ks_outward_has() - whether the guest or another node has opened libslirp's connection @fd */
bool ks_outward_has(int fd);
void ks_outward_forget(int fd);

/** ks_outward_watch() - adapt libslirp's time limits; call this at least once a second */
void ks_outward_watch(void);

#endif /* KBROKER_SERVE_OUTWARD_H */
