/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A client's socket, with or without TLS. GnuTLS is loaded on demand. */
#ifndef KBROKER_TOOL_BENCH_STREAM_H
#define KBROKER_TOOL_BENCH_STREAM_H

#include <stdbool.h>
#include <sys/types.h>

/* A TLS session. The functions take NULL for a socket without one. */
struct kb_stream_tls;

/**
 * kb_stream_trust() - load GnuTLS, and the authorities of all sessions; only the first call counts
 * @path: a PEM file, or NULL for the system's authorities
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_stream_trust(const char *path);
/** kb_stream_secure() - shake hands on a blocking socket, and verify @host; returns the same */
int kb_stream_secure(int fd, const char *host, struct kb_stream_tls **tls);
/** kb_stream_close() - free @tls, and close @fd unless it is negative */
void kb_stream_close(int fd, struct kb_stream_tls *tls);

/** kb_stream_send() - like send(2); after EAGAIN, the next call must begin with the same bytes */
ssize_t kb_stream_send(int fd, struct kb_stream_tls *tls, const void *bytes, size_t len);
/** kb_stream_receive() - like recv(2) */
ssize_t kb_stream_receive(int fd, struct kb_stream_tls *tls, void *bytes, size_t len);
/** kb_stream_pending() - whether @tls holds received bytes, which poll(2) does not report */
bool kb_stream_pending(struct kb_stream_tls *tls);

#endif /* KBROKER_TOOL_BENCH_STREAM_H */
