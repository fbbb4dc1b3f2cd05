/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The janitor looks after the topics' folders in the store. It keeps their "topic" files up to
 * date, and frees the folder of a topic that is gone for good or no longer tiered. It has its own
 * thread and its own connection to the module. janitor.c has the rules.
 */
#ifndef KBROKER_TOOL_TIER_JANITOR_H
#define KBROKER_TOOL_TIER_JANITOR_H

#include "tier/owner.h"

struct kb_janitor;

/**
 * kb_janitor_start() - start the thread, also if no topic is tiered
 *
 * @store and @owner must outlive the janitor.
 * Return: the janitor, or NULL with errno set.
 */
struct kb_janitor *kb_janitor_start(struct kb_store *store, struct kb_tier_owner *owner);
/** kb_janitor_stop() - wait for its current request to the store, and free it; it may be NULL */
void kb_janitor_stop(struct kb_janitor *janitor);

/**
 * kb_janitor_admit() - make a folder safe for a session
 * @tier_id: the folder, which a tiered topic of this broker uses
 *
 * A session of the owner calls this before it lists its partition, from any thread. The call
 * removes the folder's tombstone and writes its "topic" file. From then on, no janitor removes
 * anything in it while the topic stays tiered. The call does nothing unless the broker is the
 * owner, so a session must load again when the broker becomes that.
 *
 * Return: 0; -EAGAIN if a janitor may still be deleting there, so try again in a few seconds; or
 * another negative errno. kb_store_error() has the cause.
 */
int kb_janitor_admit(struct kb_janitor *janitor, const char *tier_id);

#endif /* KBROKER_TOOL_TIER_JANITOR_H */
