/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The symptoms of verdict.h in words, for the health report and the controller's log. */
#ifndef _KBROKERD_CONTROLLER_SICKNESS_H
#define _KBROKERD_CONTROLLER_SICKNESS_H

#include "verdict.h"

/** kbd_sickness_describe() - write a sentence on the gravest symptom, if there is one */
void kbd_sickness_describe(const struct kbd_chart *chart, char *text, size_t size);
/** kbd_sickness_put() - append the findings about brokers that are sick, or were so lately */
void kbd_sickness_put(struct kbd_buf *buf, const struct kbd_verdicts *verdicts, bool thorough);

#endif /* _KBROKERD_CONTROLLER_SICKNESS_H */
