/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A keyed load on the devices: one producer of libkbroker, and one of its consumers. */
#ifndef KBROKER_TOOL_BENCH_LIBRARY_H
#define KBROKER_TOOL_BENCH_LIBRARY_H

#include "bench/target.h"

/**
 * kb_library_run() - run a load whose topic exists
 *
 * The library has many records under way, so the lead-in and the measured time both last until
 * all their records are done.
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_library_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_LIBRARY_H */
