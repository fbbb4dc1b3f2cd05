/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deleting the keys of a topic's folder, without harm to a topic that begins to use it meanwhile.
 *
 * A sweep first writes a tombstone that says "freeing". Then it makes sure that no topic needs the
 * folder, and does so again every few seconds. A session does the opposite: its topic exists before
 * it looks for a tombstone. So either the sweep sees the topic and deletes nothing, or the session
 * sees the tombstone, and waits for KB_SWEEP_SETTLE_MS until the sweep has stopped.
 *
 * The functions return 0 or a negative errno, with the cause in kb_store_error().
 */
#ifndef KBROKER_TOOL_TIER_SWEEP_H
#define KBROKER_TOOL_TIER_SWEEP_H

#include "tier/broker_view.h"

#define KB_SWEEP_SETTLE_MS	60000

/**
 * struct kb_sweep - a folder to be freed
 * @store: the place
 * @owner: its owner
 * @nl: connection to the module
 * @tier_id: the folder
 * @topic_id: the topic that has last used it, or NULL if that is unknown
 * @stop: ends the sweep with -EINTR once it is true; or NULL
 */
struct kb_sweep {
	struct kb_store *store;
	struct kb_tier_owner *owner;
	struct kb_nl *nl;
	const char *tier_id;
	const uint8_t *topic_id;
	const atomic_bool *stop;
};

/** kb_sweep_check() - fail with -EBUSY if a topic needs the folder, or -EPERM if not the owner */
int kb_sweep_check(const struct kb_sweep *sweep);
/** kb_sweep_records() - delete all keys but the file "topic" and the tombstone */
int kb_sweep_records(const struct kb_sweep *sweep);
/** kb_sweep_finish() - delete those two */
int kb_sweep_finish(const struct kb_sweep *sweep);

#endif /* KBROKER_TOOL_TIER_SWEEP_H */
