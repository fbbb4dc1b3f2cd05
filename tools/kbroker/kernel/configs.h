/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configs that a command sets, and warnings about configs that have less effect than their names suggest. */
#ifndef KBROKER_TOOL_CONFIGS_H
#define KBROKER_TOOL_CONFIGS_H

#include <stdbool.h>

#include "kernel/nl.h"

const char *kb_config_given(const char *name);
bool kb_config_is_finer(const char *name, const char *than);
void kb_configs_warn_broker(struct kb_nl *nl, const char *path);
void kb_configs_warn_compression(void);
bool kb_config_is_unset(struct kb_nl *nl, const char *topic, const char *name);
bool kb_config_is_file(const char *text);

#endif /* KBROKER_TOOL_CONFIGS_H */
