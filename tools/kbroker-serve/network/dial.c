// SPDX-License-Identifier: GPL-2.0-or-later
/* The kernel's requests for connections, which are not trusted; see dial.h. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include "dial.h"
#include "outward.h"

#define REQUESTS_AT_ONCE 16

/* hostsock_dial.c in sockets.patch has these two structures, too. */
struct request {
	uint32_t id;
	in_addr_t gateway;
	struct sockaddr_in to;
};

struct answer {
	uint32_t id;
	uint32_t error;
	struct sockaddr_in peer;
	struct ks_time_limits limits;
};

/**
 * struct dial - the state of this file
 * @fd: the socket to the kernel, or -1
 * @spare: holds the place of each new socket, so that libslirp cannot take the last descriptor
 * @is_behind: no further request is taken until the kernel has read its answers
 */
static struct dial {
	int fd;
	int spare;
	bool is_behind;
} dial;

void ks_dial_open(int fd)
{
	dial.fd = fd;
	dial.spare = dup(fd);
}

struct pollfd ks_dial_poll(void)
{
	return (struct pollfd){ dial.fd, dial.is_behind ? POLLOUT : POLLIN };
}

static bool send_answer(struct answer *answer, int fd)
{
	struct cmsghdr control[2] = { { CMSG_LEN(sizeof(fd)), SOL_SOCKET, SCM_RIGHTS } };
	struct iovec vec = { answer, sizeof(*answer) };
	struct msghdr msg = { .msg_iov = &vec, .msg_iovlen = 1, .msg_control = control,
			      .msg_controllen = answer->error ? 0 : CMSG_SPACE(sizeof(fd)) };

	memcpy(&control[1], &fd, sizeof(fd));
	return sendmsg(dial.fd, &msg, MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

static void answer_request(const struct request *request)
{
	struct answer answer = { request->id, 0, request->to, ks_outward_limits() };
	int fd;

	close(dial.spare);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) ||
	    (ks_outward_connect(fd, &answer.peer, request->gateway) && errno != EINPROGRESS))
		answer.error = errno;
	/* The host also limits the descriptors that a user has in transit. */
	if (!send_answer(&answer, fd)) {
		answer.error = ENOBUFS;
		send_answer(&answer, -1);
	}
	close(fd);
	dial.spare = fcntl(dial.fd, F_DUPFD, 0);
}

void ks_dial_serve(void)
{
	struct request request;
	ssize_t len;

	for (int i = 0; i < REQUESTS_AT_ONCE; i++) {
		dial.is_behind = poll(&(struct pollfd){ dial.fd, POLLOUT }, 1, 0) <= 0;
		if (dial.is_behind)
			return;
		len = recv(dial.fd, &request, sizeof(request), MSG_DONTWAIT | MSG_TRUNC);
		if (len <= 0)
			return;
		if (len == sizeof(request))
			answer_request(&request);
	}
}
