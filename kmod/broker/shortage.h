/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A shortage is a configured memory limit that makes the broker refuse requests. Kafka's error
 * codes do not name the limit, so the broker logs it and reports it in broker-get.
 */
#ifndef _KBR_BROKER_SHORTAGE_H
#define _KBR_BROKER_SHORTAGE_H

#include <linux/types.h>

struct kbr_broker;

enum kbr_shortage_kind {
	KBR_SHORT_OF_GROUP_MEMORY,
	KBR_SHORT_OF_TXN_MEMORY,
	KBR_SHORT_OF_REQUEST_MEMORY,
	KBR_SHORT_OF_SHARE_SESSIONS,
	KBR_SHORT_OF_CONNECTIONS,
	KBR_SHORTAGE_KINDS,
};

/**
 * struct kbr_shortage - the state of one limit; times are those of kbr_clock_mono_ms()
 * @last_ms: when the limit was last reached; 0 for never
 * @quiet_until_ms: the earliest time for the next warning
 */
struct kbr_shortage {
	atomic64_t last_ms;
	atomic64_t quiet_until_ms;
};

/** kbr_shortage_note() - record that a limit is reached; never sleeps, and returns false */
bool kbr_shortage_note(struct kbr_broker *broker, enum kbr_shortage_kind kind);
/** kbr_shortage_age_ms() - the time since the limit was last reached, or -1 */
s64 kbr_shortage_age_ms(const struct kbr_broker *broker, enum kbr_shortage_kind kind);
/** kbr_shortage_config() - the name of the config that sets the limit */
const char *kbr_shortage_config(enum kbr_shortage_kind kind);

#endif /* _KBR_BROKER_SHORTAGE_H */
