/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mirror operations that need librdkafka. The program kbroker-mirror is the kbroker command linked with
 * tools/kbroker-mirror/ instead of exec.c. In kbroker, exec.c runs kbroker-mirror with the same command line.
 */
#ifndef KBROKER_TOOL_MIRROR_PROGRAM_H
#define KBROKER_TOOL_MIRROR_PROGRAM_H

#include "definition.h"

#define KB_MIRROR_PROGRAM "kbroker-mirror"

/* Returns KB_OK in kbroker-mirror. In kbroker, it executes kbroker-mirror, or reports that the program is missing. */
int kb_mirror_program(void);
/* Run a mirror until a signal comes. */
int kb_mirror_run(const struct kb_mirror *mirror);
/* Returns KB_OK if the mirror's client settings are valid. */
int kb_mirror_check(const struct kb_mirror *mirror);

/* The exit status of --check if nothing differs, but something is not copied yet */
#define KB_MIRROR_BEHIND 3

/**
 * struct kb_mirror_compare - the work of --check and --acls
 * @check: compare the topics and groups, and change nothing
 * @samples: number of samples to compare in each partition; 0 compares all records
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
