/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The listeners of all brokers in "kbroker cluster status", and which of them some brokers lack. */
#ifndef KBROKER_TOOL_LISTENERS_STATUS_H
#define KBROKER_TOOL_LISTENERS_STATUS_H

#include "cli/json.h"
#include "node/daemon.h"
#include "node/notice_list.h"

int kb_status_get(struct kb_answer *status);
void kb_status_glance(const char *dir, struct kb_answer *status);
void kb_status_print_listeners(const struct kbd_message *status);
void kb_status_json_listeners(struct kb_json *js, const struct kbd_message *status);
void kb_status_warn_listeners(struct kb_notices *all, const struct kbd_message *status);

#endif /* KBROKER_TOOL_LISTENERS_STATUS_H */
