/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The wait until a restarted member of a cluster serves, and the next one may stop. */
#ifndef KBROKER_TOOL_REJOIN_H
#define KBROKER_TOOL_REJOIN_H

#include <stdint.h>

/**
 * kb_rejoin_wait() - wait until broker @name is active, and all its replicas are in sync
 *
 * Return: KB_OK, at once for a standalone broker, or KB_REFUSED (reported).
 */
int kb_rejoin_wait(const char *name, int64_t timeout_ms);

#endif /* KBROKER_TOOL_REJOIN_H */
