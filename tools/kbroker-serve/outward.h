/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules for connections that the guest opens. They apply in the network's process. */
#ifndef KBROKER_SERVE_OUTWARD_H
#define KBROKER_SERVE_OUTWARD_H

#include "ports.h"

/* The limit of that process's descriptors */
#define KS_FILES_MAX 16384

/** ks_outward_start() - apply the rules of @plan from now on; all @forwards must still be open */
void ks_outward_start(const struct ks_plan *plan, const struct ks_forwards *forwards);

/** ks_outward_admit() - whether libslirp may have this frame of the guest, as its next one */
bool ks_outward_admit(const uint8_t *frame, size_t len);

/** ks_outward_add() - give the time limits to a connection that another node has opened, too */
void ks_outward_add(int fd);
/** ks_outward_has() - whether the guest or another node has opened the TCP connection @fd */
bool ks_outward_has(int fd);
void ks_outward_forget(int fd);

/** ks_outward_watch() - adapt the time limits; call this at least once a second */
void ks_outward_watch(void);

#endif /* KBROKER_SERVE_OUTWARD_H */
