// SPDX-License-Identifier: GPL-2.0-or-later
/* A daemon's messages; see log.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "clock.h"
#include "log.h"

/* At most CLIENT_MAX messages about clients are logged in CLIENT_MS. */
#define CLIENT_MAX	20
#define CLIENT_MS	10000

#define PROGRAM		program_invocation_short_name

static bool in_background;

void kt_log_to_syslog(void)
{
	openlog(PROGRAM, LOG_PID | LOG_NDELAY, LOG_DAEMON);
	in_background = true;
}

static void put(const char *fmt, va_list ap)
{
	char line[1024];

	vsnprintf(line, sizeof(line), fmt, ap);
	if (in_background)
		syslog(LOG_NOTICE, "%s", line);
	else
		fprintf(stderr, "%s: %s\n", PROGRAM, line);
}

void kt_log(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	put(fmt, ap);
	va_end(ap);
}

/* Avoid syslog() and stdio: the interrupted thread may hold their locks. */
void kt_log_in_handler(const char *line)
{
	static const struct sockaddr_un system_log = { AF_UNIX, _PATH_LOG };
	char text[256];
	int fd, len;

	if (!in_background) {
		len = snprintf(text, sizeof(text), "%.20s: %.200s\n", PROGRAM, line);
		while (write(STDERR_FILENO, text, (size_t)len) < 0 && errno == EINTR)
			;
		return;
	}
	len = snprintf(text, sizeof(text), "<%d>%.20s[%d]: %.200s", LOG_DAEMON | LOG_ERR, PROGRAM,
		       (int)getpid(), line);
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	sendto(fd, text, (size_t)len, MSG_DONTWAIT, (const struct sockaddr *)&system_log, sizeof(system_log));
	close(fd);
}

void kt_log_client(const char *fmt, ...)
{
	static unsigned int count;
	static int64_t since_ms;
	int64_t now_ms = kt_now_ms();
	va_list ap;

	if (!since_ms || now_ms - since_ms >= CLIENT_MS) {
		if (count > CLIENT_MAX)
			kt_log("%u more messages about clients were suppressed",
			       count - CLIENT_MAX);
		count = 0;
		since_ms = now_ms;
	}
	if (++count > CLIENT_MAX)
		return;
	va_start(ap, fmt);
	put(fmt, ap);
	va_end(ap);
}
