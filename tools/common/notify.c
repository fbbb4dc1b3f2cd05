// SPDX-License-Identifier: GPL-2.0-or-later
/* systemd's notification socket; see notify.h. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "notify.h"

int kt_notify_connect(void)
{
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	const char *name = getenv("NOTIFY_SOCKET") ?: "";
	size_t len = strlen(name);
	int fd;

	if (!len || len > sizeof(at.sun_path))
		return -1;
	memcpy(at.sun_path, name, len);
	if (*name == '@')
		at.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || !connect(fd, &at, offsetof(struct sockaddr_un, sun_path) + len))
		return fd;
	close(fd);
	return -1;
}
