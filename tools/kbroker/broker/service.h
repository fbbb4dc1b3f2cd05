/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The broker has no process that systemd could watch. So "broker start" and "broker stop" keep
 * the state of kbroker.service true, both when they run in that unit and when a user runs them.
 */
#ifndef KBROKER_TOOL_SERVICE_H
#define KBROKER_TOOL_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/restart.h"

/**
 * struct kb_attempt - a broker's start and its outcome
 * @retry: systemd repeats a start that has failed; set by the caller
 * @op: the kernel's operation, or 0 if the start has failed before
 * @at_logs: a failure may have its cause in the broker's directory
 * @former: for a restart, the broker that the new one replaces; otherwise NULL
 * @stop_former: stops that one once the settings are checked; returns an exit status
 * @arg: its argument
 */
struct kb_attempt {
	bool retry;
	uint32_t op;
	bool at_logs;
	const struct kb_restart *former;
	int (*stop_former)(void *arg);
	void *arg;
};

/** kb_broker_state() - the enum kbroker_broker_state of this network namespace's broker */
int kb_broker_state(void);
/** kb_running_name() - its name, or "" if there is none; returns as kb_nl_call() */
int kb_running_name(struct kb_nl *nl, char name[KBROKER_BROKER_NAME_MAX + 1]);
/** kb_has_broker() - whether a broker starts, runs or stops in this network namespace */
bool kb_has_broker(void);
/** kb_service_start() - start the unit, or call @start; returns the command's exit status */
int kb_service_start(int (*start)(struct kb_attempt *attempt));
/** kb_service_stop() - call @stop, and stop the unit; returns the command's exit status */
int kb_service_stop(int (*stop)(int64_t return_ms), int64_t return_ms);

#endif /* KBROKER_TOOL_SERVICE_H */
