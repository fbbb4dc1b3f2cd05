/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The work that needs librdkafka. The program kbroker-mirror is the command with tools/mirror/ in
 * the place of exec.c, whose functions run that program with the same command line.
 */
#ifndef KBROKER_TOOL_MIRROR_PROGRAM_H
#define KBROKER_TOOL_MIRROR_PROGRAM_H

#include "definition.h"

#define KB_MIRROR_PROGRAM "kbroker-mirror"

/* Returns KB_OK in kbroker-mirror. The command becomes that program, or reports that it is missing. */
int kb_mirror_program(void);
/* Run a mirror until a signal comes. */
int kb_mirror_run(const struct kb_mirror *mirror);
/* KB_OK if the client's settings can be used */
int kb_mirror_check(const struct kb_mirror *mirror);
/* Promote the topics that match; @timeout_ms 0 waits for ever. */
int kb_mirror_promote(int argc, char **argv, int64_t timeout_ms);

#endif /* KBROKER_TOOL_MIRROR_PROGRAM_H */
