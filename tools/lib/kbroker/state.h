/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* libkbroker: why a consumer, a member or a worker gets no record. */
#ifndef _KBROKER_STATE_H
#define _KBROKER_STATE_H

/**
 * enum kbroker_state - the result of kbroker_consumer_state() and its like
 * @KBROKER_STATE_IDLE: nothing is left to do now
 * @KBROKER_STATE_BUSY: records or jobs are about to arrive, or the worker holds jobs
 * @KBROKER_STATE_AWAY: the broker restarts or is waited for, or a leader moves as planned
 * @KBROKER_STATE_STUCK: a fault, a limit or a paused group holds back records or jobs
 */
enum kbroker_state {
	KBROKER_STATE_IDLE = 0,
	KBROKER_STATE_BUSY = 1,
	KBROKER_STATE_AWAY = 2,
	KBROKER_STATE_STUCK = 3,
};

/** KBROKER_WHY_MAX - a buffer of this size holds any explanation of a state */
#define KBROKER_WHY_MAX	1024

#endif /* _KBROKER_STATE_H */
