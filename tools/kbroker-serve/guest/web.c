// SPDX-License-Identifier: GPL-2.0-or-later
/* The process that keeps "kbroker web" running. */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "guest.h"

#define LOG		"/run/web.log"
#define GIVEN_TOKEN	"/run/web-token"

/* Returns the token's file. A token that the user has given stays off the disk. */
static const char *prepare_token(void)
{
	const char *given = setting("web-token");
	char token[8];
	int fd;

	if (!given) {
		/* The token may have been lost with a part of the disk. */
		if (!*read_line(WEB_TOKEN, token, sizeof(token)))
			unlink(WEB_TOKEN);
		return WEB_TOKEN;
	}
	fd = open(GIVEN_TOKEN, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || !ks_write_all(fd, given, strlen(given)) || close(fd))
		err(1, "cannot write " GIVEN_TOKEN);
	return GIVEN_TOKEN;
}

/* Returns a descriptor for web_wait(). The token stays, so the page's address can be a bookmark. */
int web_start(void)
{
	/* Its warning about other machines is wrong inside, so only a failed start is shown. */
	int log = open(LOG, O_WRONLY | O_CREAT | O_CLOEXEC, 0600), started[2];
	const char *address = TEXT("0.0.0.0:%s", setting("web-port"));
	char *const *argv = ARGV("kbroker", "web", "--listen", address, "--token-file",
				 prepare_token(), "--metrics", setting("web-metrics") ?: "local");
	pid_t pid;

	if (log < 0 || pipe2(started, O_CLOEXEC))
		err(1, "cannot start the web page");
	if (must_fork()) {
		close(log);
		close(started[1]);
		return started[0];
	}
	for (size_t i = 0; setting_nth("web-variable", i); i++)
		putenv(strdup(setting_nth("web-variable", i)));
	pid = spawn(argv, STDIN_FILENO, started[1], log);
	close(started[1]);
	while (wait_for(pid) > 128) {
		sleep(1);
		pid = spawn(argv, STDIN_FILENO, log, log);
	}
	_exit(0);
}

/* The server prints its address when it listens. */
void web_wait(int started)
{
	if (read(started, &(char){ 0 }, 1) != 1) {
		run(ARGV("cat", LOG));
		errx(1, "the web page cannot start; --no-web disables it");
	}
	close(started);
}
