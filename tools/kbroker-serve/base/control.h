/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The queue of frames for the guest. The launcher never waits until the guest reads them. */
#ifndef KBROKER_SERVE_CONTROL_H
#define KBROKER_SERVE_CONTROL_H

#include "kbroker-serve/protocol/protocol.h"

/** ks_control_queue() - queue a frame, and free its body */
void ks_control_queue(struct ks_frame *frame);
/** ks_control_set() - queue a KS_SETTING */
void ks_control_set(const char *name, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
bool ks_control_is_empty(void);
/** ks_control_flush() - send as much as @fd takes now */
void ks_control_flush(int fd);

#endif /* KBROKER_SERVE_CONTROL_H */
