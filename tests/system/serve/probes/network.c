// SPDX-License-Identifier: GPL-2.0-only
/* A preloaded library that tries calls under the filter of the network's process. */
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define report(format, value) fprintf(stderr, "\nprobe: " format "\n", value)

/* Counts the descriptors for which the filter allows the call. It has no message to send. */
static int count_allowed(int flags)
{
	int count = 0;

	for (int fd = 0; fd < 1024; fd++)
		count += sendmsg(fd, NULL, flags) < 0 && errno != EPERM;
	return count;
}

/* The network's process calls this function of libslirp in its loop, and so with its filter. */
void slirp_pollfds_fill(void *slirp, void *timeout, void *add, void *data)
{
	static typeof(slirp_pollfds_fill) *real;

	if (!real) {
		real = dlsym(RTLD_NEXT, __func__);
		report("sendmsg=%d", count_allowed(0));
		report("fastopen=%d", count_allowed(MSG_FASTOPEN));
		report("unix=%s",
		       socket(AF_UNIX, SOCK_DGRAM, 0) < 0 ? strerrorname_np(errno) : "done");
	}
	real(slirp, timeout, add, data);
}
