// SPDX-License-Identifier: GPL-2.0-only
/* The process that keeps "kbroker web" running. */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "guest.h"

/* Returns a descriptor for web_wait(). The token stays, so the page's address can be a bookmark. */
int web_start(void)
{
	/* It listens on all addresses inside, so its warning about other machines is only logged. */
	int log = open("/dev/kmsg", O_WRONLY | O_CLOEXEC), started[2];
	const char *address = TEXT("0.0.0.0:%s", setting("web-port"));
	char *const *argv = ARGV("kbroker", "web", "--listen", address, "--token-file", WEB_TOKEN);
	pid_t pid;

	if (log < 0 || pipe2(started, O_CLOEXEC))
		err(1, "cannot start the web page");
	if (must_fork()) {
		close(log);
		close(started[1]);
		return started[0];
	}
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
	if (read(started, &(char){ 0 }, 1) != 1)
		errx(1, "the web page does not start: see kernel.log, or give --no-web");
	close(started);
}
