/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starting a broker writes to its directory before listening and mounting. So the command first checks
 * whether these steps would fail. If the start fails anyway, the command reports what was written.
 */
#ifndef KBROKER_TOOL_START_CHECK_H
#define KBROKER_TOOL_START_CHECK_H

#include "broker/restart.h"
#include "clients/listener.h"

/**
 * struct kb_dir_state - the part of a broker's directory that a start changes permanently
 * @initialized: it has a meta.properties
 * @metadata_bytes: size of the log that stores owner, group, mode and configs
 */
struct kb_dir_state {
	bool initialized;
	int64_t metadata_bytes;
};

/**
 * kb_start_check_listeners() - check, before the broker @name starts in @dir, that it could open its @listeners
 * @former: a broker that gives up its ports before, or NULL
 *
 * Return: KB_OK, or KB_REFUSED after printing the reason.
 */
int kb_start_check_listeners(const char *name, const char *dir,
			     const struct kb_listeners *listeners, const struct kb_restart *former);
/** kb_start_check_restart() - the same for a restart of @former, with the node.id @id or -1 */
int kb_start_check_restart(const struct kb_restart *former, int64_t id,
			   const struct kb_listeners *listeners);
/** kb_dir_state_read() - the present state of @dir */
void kb_dir_state_read(const char *dir, struct kb_dir_state *state);
/** kb_dir_state_report() - after a failed start, report how @dir differs from @before, if it does */
void kb_dir_state_report(const char *dir, const struct kb_dir_state *before);
/** kb_start_warn_of_strays() - name the logs in @path for which a start has found no topic */
void kb_start_warn_of_strays(const char *path);

#endif /* KBROKER_TOOL_START_CHECK_H */
