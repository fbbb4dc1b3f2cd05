/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Keeps the clock that retention uses (struct kbr_expiry_clock) across broker restarts, because a wrong wall clock is
 * often noticed only after a restart.
 */
#ifndef _KBR_BROKER_EXPIRY_H
#define _KBR_BROKER_EXPIRY_H

#include <linux/types.h>

struct kbr_broker;

/** kbr_expiry_start() - compare the clock with the time of the broker's last run; call before writing any file */
void kbr_expiry_start(struct kbr_broker *broker);
/**
 * kbr_expiry_hear() - note that another broker's wall clock shows @now_ms
 *
 * A clock that has been wrong since the broker's first start never jumps, so only this comparison detects it. Any
 * context.
 */
void kbr_expiry_hear(struct kbr_broker *broker, s64 now_ms);
/** kbr_expiry_now_ms() - return the time that retention uses; sets @broker->latest_ms. Only for the upkeep work */
s64 kbr_expiry_now_ms(struct kbr_broker *broker);

#endif /* _KBR_BROKER_EXPIRY_H */
