/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The time by which a broker's records expire (struct kbr_expiry_clock), across restarts: a
 * wrong clock is often noticed only after one.
 */
#ifndef _KBR_BROKER_EXPIRY_H
#define _KBR_BROKER_EXPIRY_H

#include <linux/types.h>

struct kbr_broker;

/** kbr_expiry_start() - compare the clock with when the broker last ran; before any file is written */
void kbr_expiry_start(struct kbr_broker *broker);
/**
 * kbr_expiry_hear() - the wall clock of another broker of the cluster shows @now_ms
 *
 * A clock that was wrong from the broker's first start never jumps; only this shows it. Any context.
 */
void kbr_expiry_hear(struct kbr_broker *broker, s64 now_ms);
/** kbr_expiry_now_ms() - the time by which records expire now; sets latest_ms, reports a jump. Context: upkeep */
s64 kbr_expiry_now_ms(struct kbr_broker *broker);

#endif /* _KBR_BROKER_EXPIRY_H */
