/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moving the controller's role to another voter. */
#ifndef KBROKER_TOOL_HANDOVER_H
#define KBROKER_TOOL_HANDOVER_H

#include "cluster/health.h"

/**
 * kb_handover_choose() - choose the next controller among the other running voters, preferably one not in maintenance
 *
 * Return: its node.id, or -1 if there is none.
 */
int32_t kb_handover_choose(const struct kb_health *health);
/** kb_handover() - make node @id the controller; KB_OK or KB_REFUSED (reported) */
int kb_handover(int32_t id);

#endif /* KBROKER_TOOL_HANDOVER_H */
