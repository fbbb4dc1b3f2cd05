// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Giving a command a connection of its own to the host. One session holds that connection, until
 * the command's session takes it over.
 */
#include <err.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "guest.h"

void channel_hold(int client)
{
	struct ks_frame place = { KS_CHANNEL };

	ks_word(&place, "%d", getpid());
	ks_word(&place, "%d", client);
	ks_send(client, place.kind, place.body, place.len);
	poll(&(struct pollfd){ client, POLLRDHUP }, 1, -1);
}

int channel_take(const struct ks_frame *place)
{
	char **words = ks_words(place);
	int holder = words[0] && words[1] ? syscall(SYS_pidfd_open, atoi(words[0]), 0) : -1;
	int fd = holder < 0 ? -1 : syscall(SYS_pidfd_getfd, holder, atoi(words[1]), 0);

	if (fd < 0)
		err(1, "cannot take over a connection");
	syscall(SYS_pidfd_send_signal, holder, SIGKILL, NULL, 0);
	close(holder);
	free(words);
	return fd;
}
