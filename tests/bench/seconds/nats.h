/* SPDX-License-Identifier: GPL-2.0-only */
/* The protocol of NATS, as far as the workers of a queue need it. */
#ifndef KBROKER_BENCH_NATS_H
#define KBROKER_BENCH_NATS_H

#include "bench/target.h"

#define NATS_REPLY_MAX	8192

/* Set up a target HOST:PORT that only creates and removes streams; KB_OK or a reported error */
int nats_target(struct kb_target *target);
/* Returns the length of the first line or message, 0 if it is incomplete. @payload is NULL for a line. */
size_t nats_parse(const char *bytes, size_t len, const char **payload);
/* The connection gets the replies that are sent to the subject "r@inbox". With @headers it may send headers. */
int nats_connect(const struct kb_target *target, bool headers, int *fd, unsigned int *inbox);
/* Wait for the reply to the only request on @fd; KB_OK or KB_REFUSED (reported) */
int nats_await(const struct kb_target *target, int fd, char reply[NATS_REPLY_MAX]);
/* A request to JetStream's API; KB_OK or KB_REFUSED (reported) */
int nats_ask(const struct kb_target *target, const char *verb, const char *stream, const char *request,
	     char reply[NATS_REPLY_MAX]);

#endif /* KBROKER_BENCH_NATS_H */
