// SPDX-License-Identifier: GPL-2.0-or-later
/* The user gets standard error, the kernel's warnings, and the status of process 1. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "guest.h"

static int launcher, errors, kernel_log, system_log;

static void pass_warning(const char *text)
{
	const char *line = TEXT("kbroker-serve: warning: %.*s\n", (int)strcspn(text, "\n"), text);

	ks_send(launcher, KS_ERRORS, line, strlen(line));
}

static bool pass_errors(void)
{
	char data[4096];
	ssize_t n = read(errors, data, sizeof(data));

	return n > 0 && ks_send(launcher, KS_ERRORS, data, n);
}

/* configs.c reports a config that the module refuses, and may start the broker without it. */
static bool is_of_refused_config(const char *text)
{
	return setting("variable") &&
	       strstr(text, TEXT(": failed to start in " DISK "/node1 (%d): ", -EINVAL));
}

/* A record is "LEVEL,...;TEXT". The module's text begins with its name and that of the broker. */
static bool pass_kernel_log(void)
{
	char record[2049] = "", *text;

	if (read(kernel_log, record, sizeof(record) - 1) < 0)
		return errno == EPIPE;
	text = strchr(record, ';') + 1;
	if (atoi(record) > LOG_WARNING || is_of_refused_config(text))
		return true;
	if (!strncmp(text, "kbroker: ", 9) && !strstr(text, "taints kernel"))
		pass_warning(text + 9);
	else if (!strncmp(text, "Out of memory", 13))
		pass_warning(TEXT("%.*s); raise --memory", (int)strcspn(text, ")"), text));
	return true;
}

static bool pass_system_log(void)
{
	char line[900] = "";

	if (read(system_log, line, sizeof(line) - 1) < 0)
		return false;
	write_text("/dev/kmsg", TEXT("%s\n", line));
	/* kbroker-tlsd has one level for all messages. This one means that a renewal has failed. */
	if (strstr(line, "keeping the current certificate"))
		pass_warning(strstr(line, "kbroker-tlsd") ?: line);
	if (strstr(line, "nobody can log in") || strstr(line, "continue with the last keys"))
		pass_warning(strstr(line, "kbroker-tokend") ?: line);
	return true;
}

void output_flush(void)
{
	for (int i = 0; i < 256 && (pass_kernel_log() || pass_system_log() || pass_errors()); i++)
		;
}

static void report_exit(int status, void *unused)
{
	if (getpid() != 1)
		return;
	output_flush();
	if (ks_send(launcher, KS_EXIT, &(uint8_t){ status }, 1))
		pause();
}

/* Until now, standard error has been the kernel's log. */
void output_open(int control, int sources[OUTPUT_SOURCES])
{
	struct sockaddr_un at = { AF_UNIX, "/dev/log" };
	int fds[2];

	launcher = control;
	kernel_log = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	system_log = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (lseek(kernel_log, 0, SEEK_END) < 0 || bind(system_log, &at, sizeof(at)) ||
	    pipe2(fds, O_CLOEXEC))
		err(1, "cannot open the logs");
	errors = fds[0];
	fcntl(errors, F_SETFL, O_NONBLOCK);
	dup2(fds[1], STDOUT_FILENO);
	dup2(fds[1], STDERR_FILENO);
	close(fds[1]);
	on_exit(report_exit, NULL);
	sources[0] = errors;
	sources[1] = kernel_log;
	sources[2] = system_log;
}
