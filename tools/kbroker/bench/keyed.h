/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A keyed load on a Kafka address. One thread sends the requests that producers with random keys
 * and their consumer would, but from prepared batches, so that it leaves the processors to the
 * broker. Each client has a connection to each leader.
 */
#ifndef KBROKER_TOOL_BENCH_KEYED_H
#define KBROKER_TOOL_BENCH_KEYED_H

#include "bench/target.h"

/**
 * kb_keyed_run() - run a load whose leaders and ends kb_leaders_wait() has just found
 *
 * The load does not pause between the lead-in and the measured time.
 * Return: KB_OK; KB_REFUSED (reported) after any error, or if the topic lacks a record.
 */
int kb_keyed_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run);

#endif /* KBROKER_TOOL_BENCH_KEYED_H */
