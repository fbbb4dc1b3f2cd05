/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A problem or a warning in the answer to KBD_HEALTH. */
#ifndef _KBROKERD_CONTROLLER_FINDING_H
#define _KBROKERD_CONTROLLER_FINDING_H

#include "kbrokerd/state/encode.h"

/**
 * struct kbd_finding - a finding without its text
 * @kind: its kind
 * @node: the node that it concerns, or KBD_NO_BROKER
 * @command: the command that fixes it, on @node if there is one; or NULL
 * @probe: the kind of the probe that has found it, or NULL
 * @error: that probe's error, without numbers that keep changing; or NULL
 * @partition: the only partition that it concerns, or NULL
 */
struct kbd_finding {
	enum kbd_finding_kind kind;
	s32 node;
	const char *command;
	const char *probe;
	const char *error;
	const char *partition;
};

/** kbd_finding_put() - append a KBD_A_FINDING; a text that is too long is cut */
__attribute__((format(printf, 3, 4)))
void kbd_finding_put(struct kbd_buf *buf, const struct kbd_finding *finding, const char *fmt, ...);

#endif /* _KBROKERD_CONTROLLER_FINDING_H */
