/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of "kbroker bench" that have files of their own. */
#ifndef KBROKER_TOOL_BENCH_COMMANDS_H
#define KBROKER_TOOL_BENCH_COMMANDS_H

#include "kbroker.h"

/* compare.c */
extern const struct kb_opt kb_bench_compare_opts[];
int kb_bench_compare(int argc, char **argv);

/* cmd_disk.c */
extern const struct kb_opt kb_bench_disk_opts[];
int kb_bench_disk(int argc, char **argv);

/* report.c */
extern const struct kb_opt kb_bench_report_opts[];
int kb_bench_report(int argc, char **argv);

#endif /* KBROKER_TOOL_BENCH_COMMANDS_H */
