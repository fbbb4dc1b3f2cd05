/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of "kbroker tier", except for that of run.h. cmd_tier.c has their options. */
#ifndef KBROKER_TOOL_TIER_COMMANDS_H
#define KBROKER_TOOL_TIER_COMMANDS_H

int kb_tier_list(int argc, char **argv);
int kb_tier_verify(int argc, char **argv);
int kb_tier_own(int argc, char **argv);
int kb_tier_attach(int argc, char **argv);
int kb_tier_delete(int argc, char **argv);

#endif /* KBROKER_TOOL_TIER_COMMANDS_H */
