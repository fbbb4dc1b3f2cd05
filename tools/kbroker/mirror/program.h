/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The work that needs librdkafka. The program kbroker-mirror is the command with tools/mirror/ in
 * the place of exec.c, whose functions run that program with the same command line.
 */
#ifndef KBROKER_TOOL_MIRROR_PROGRAM_H
#define KBROKER_TOOL_MIRROR_PROGRAM_H

#include "definition.h"

/* Returns KB_OK in kbroker-mirror. The command becomes that program, or reports that it is missing. */
int kb_mirror_program(void);
/* Run a mirror until a signal comes. */
int kb_mirror_run(const struct kb_mirror *mirror);
/* KB_OK if the client's settings can be used */
int kb_mirror_check(const struct kb_mirror *mirror);

#endif /* KBROKER_TOOL_MIRROR_PROGRAM_H */
