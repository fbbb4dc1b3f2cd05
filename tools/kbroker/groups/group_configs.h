/* SPDX-License-Identifier: GPL-2.0-only */
/* The configs of share groups: "group alter" and "group configs". */
#ifndef KBROKER_TOOL_GROUP_CONFIGS_H
#define KBROKER_TOOL_GROUP_CONFIGS_H

#include "json.h"
#include "kbroker.h"
#include "nl.h"

extern const struct kb_opt kb_group_alter_opts[];
int kb_group_alter(int argc, char **argv);
int kb_group_configs(int argc, char **argv);

/* The configs that are set for @group, as fields or as the member "configs"; KB_OK or KB_REFUSED (reported) */
int kb_group_configs_print(struct kb_nl *nl, const char *group);
int kb_group_configs_json(struct kb_nl *nl, struct kb_json *js, const char *group);

#endif /* KBROKER_TOOL_GROUP_CONFIGS_H */
