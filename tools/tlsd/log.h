/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's messages: to standard error, or to the system's log when it runs in the background. */
#ifndef KBROKER_TLSD_LOG_H
#define KBROKER_TLSD_LOG_H

#include <stdint.h>

#include <linux/kbroker_netlink.h>

/* Bytes of a sentence that says why something cannot be done */
#define KT_WHY_SIZE	(KBROKER_TLS_MESSAGE_MAX + 1)

/** kt_log_to_syslog() - from now on */
void kt_log_to_syslog(void);
void kt_log(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/** kt_log_in_handler() - a message from the handler of a signal */
void kt_log_in_handler(const char *line);
/** kt_log_client() - a message that a client can cause: there are at most a few in a second */
void kt_log_client(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/** kt_now_ms() - a clock that never jumps */
int64_t kt_now_ms(void);

#endif /* KBROKER_TLSD_LOG_H */
