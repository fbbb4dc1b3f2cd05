/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tries what the clients of this machine's broker need, for kbrokerd and "kbroker broker status".
 * A process that waits for a disk cannot even be killed, so both run these functions in other
 * processes, and read the outcomes from a socket.
 */
#ifndef KBROKER_COMMON_PROBE_PROBE_H
#define KBROKER_COMMON_PROBE_PROBE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Timeout of a try over the network */
#define KT_PROBE_MS		5000
/* Timeout of a whole round. That of a try comes first, since its error names the step. */
#define KT_ROUND_MS		(KT_PROBE_MS + 3000)
/* The most listeners that a broker can have */
#define KT_PROBE_LISTENERS	64
/* The client.id of the requests */
#define KT_PROBE_CLIENT		"kbroker-probe"

/** enum kt_outcome - how a try has ended */
enum kt_outcome {
	KT_TRY_OK,
	KT_TRY_FAILED,
	KT_TRY_FULL,	/* the disk has no room */
	KT_TRY_HIDDEN,	/* this process sees another directory than the broker does */
	KT_TRY_SKIPPED,	/* the try was left out, which is no fault */
	KT_TRY_END,	/* the message is no try, and follows the last one of its round */
};

/**
 * struct kt_try - a try that has ended; one message on the socket
 * @round: number of the round
 * @outcome: its outcome
 * @broken: with KT_TRY_END: nothing was tried, although the broker may be running
 * @id: the listener's id; 0 for the disk
 * @plain_port: the listener's port if it has no TLS, else 0
 * @latency_us: its duration
 * @name: the directory, or the listener's address and port
 * @why: the reason for an outcome other than KT_TRY_OK
 */
struct kt_try {
	uint32_t round;
	enum kt_outcome outcome;
	bool broken;
	uint32_t id;
	uint16_t plain_port;
	uint32_t latency_us;
	char name[128];
	char why[192];
};

/**
 * struct kt_round - a request for tries
 * @broker: the broker's name
 * @fd: SOCK_SEQPACKET socket for the outcomes
 * @number: the number that they repeat
 */
struct kt_round {
	const char *broker;
	int fd;
	uint32_t number;
};

/* Both return 0, or a negative errno if the kernel shows no running broker. */

/** kt_probe_disk() - write and sync a new file in the broker's directory; there is no timeout */
int kt_probe_disk(const struct kt_round *round);
/** kt_probe_listeners() - connect to all listeners at once, and send a request to each */
int kt_probe_listeners(const struct kt_round *round);

/** kt_round_run() - run @probe, and send KT_TRY_END, whose @why is the error of @probe or "" */
void kt_round_run(const struct kt_round *round, int (*probe)(const struct kt_round *round));
/** kt_round_report() - send an outcome; any thread may call this */
void kt_round_report(const struct kt_round *round, struct kt_try *try);
/** kt_try_end() - set the outcome and its reason; returns false, for "do not go on" */
bool kt_try_end(struct kt_try *try, enum kt_outcome outcome, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Size of the smallest request */
#define KT_PROBE_REQUEST	(14 + sizeof(KT_PROBE_CLIENT) - 1)

/** kt_probe_request() - write an ApiVersions request of @size bytes, which needs no login */
void kt_probe_request(uint8_t *request, size_t size);

#endif /* KBROKER_COMMON_PROBE_PROBE_H */
