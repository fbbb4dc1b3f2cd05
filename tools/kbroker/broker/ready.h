/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "kbroker broker ready", and the parts that "kbroker serve ready" shares with it. The kernel
 * decides whether a broker is ready (kmod/broker/readiness.h); the command only asks and explains.
 *
 * A report is the JSON object that kbroker-broker(8) describes.
 */
#ifndef KBROKER_TOOL_READY_H
#define KBROKER_TOOL_READY_H

#include <jansson.h>

#include "kbroker.h"

#define KB_OPTS_READY \
	{ "wait", 0, NULL, "wait for readiness, also if the broker has not started yet" }, \
	{ "timeout", 0, "TIME", "like --wait, but fail after this time" }

/**
 * typedef kb_ready_source - get a new report
 * @detailed: list the awaited partitions, which takes longer
 * @left_ms: how much longer the user is willing to wait for readiness
 *
 * Return: the report, or NULL after an error (reported).
 */
typedef json_t *(*kb_ready_source)(bool detailed, int left_ms);

/** kb_ready_report() - create a report; @message is NULL if it is ready, or else the reason */
json_t *kb_ready_report(const char *readiness, const char *message);
/** kb_ready_is() - whether @report says ready */
bool kb_ready_is(const json_t *report);
/** kb_ready_run() - ask @source as KB_OPTS_READY say, print its report, and return the status */
int kb_ready_run(kb_ready_source source);

/* ready_kernel.c */
extern const struct kb_opt kb_broker_ready_opts[];
int kb_broker_ready(int argc, char **argv);

#endif /* KBROKER_TOOL_READY_H */
