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

/* The exit status of --check if nothing differs, but something is not copied yet */
#define KB_MIRROR_BEHIND 3

/**
 * struct kb_mirror_compare - the work of --check and --acls
 * @check: compare the topics and groups, and change nothing
 * @samples: of each partition; 0 compares all records
 * @acls: copy the ACLs and quotas, or with @check compare them
 * @quotas_path: the file of --quotas, or NULL
 */
struct kb_mirror_compare {
	bool check;
	int64_t samples;
	bool acls;
	const char *quotas_path;
};

int kb_mirror_compare(const struct kb_mirror *mirror, const struct kb_mirror_compare *how);
/* Promote the topics that match; @timeout_ms 0 waits for ever. */
int kb_mirror_promote(int argc, char **argv, int64_t timeout_ms);

#endif /* KBROKER_TOOL_MIRROR_PROGRAM_H */
