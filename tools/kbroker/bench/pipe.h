/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The load of a program that writes lines to a partition's name for pipes. */
#ifndef KBROKER_TOOL_BENCH_PIPE_H
#define KBROKER_TOOL_BENCH_PIPE_H

#include "bench/target.h"

/**
 * kb_pipe_run() - run a load whose topic exists; the time includes the wait for the last line
 * @run: result
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_pipe_run(const struct kb_load *load, struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_PIPE_H */
