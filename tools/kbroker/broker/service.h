/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The broker has no process that systemd could watch. So "broker start" and "broker stop" keep
 * the state of kbroker.service true, both when they run in that unit and when a user runs them.
 */
#ifndef KBROKER_TOOL_SERVICE_H
#define KBROKER_TOOL_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

/**
 * struct kb_attempt - a broker's start and its outcome
 * @retry: systemd repeats a start that has failed; set by the caller
 * @op: the kernel's operation, or 0 if the start has failed before
 * @at_logs: a failure may have its cause in the broker's directory
 */
struct kb_attempt {
	bool retry;
	uint32_t op;
	bool at_logs;
};

/** kb_has_broker() - whether a broker starts, runs or stops in this network namespace */
bool kb_has_broker(void);
/** kb_service_start() - start the unit, or call @start; returns the command's exit status */
int kb_service_start(int (*start)(struct kb_attempt *attempt));
/** kb_service_stop() - call @stop, and stop the unit; returns the command's exit status */
int kb_service_stop(int (*stop)(void));

#endif /* KBROKER_TOOL_SERVICE_H */
