// SPDX-License-Identifier: GPL-2.0-only
/*
 * This program takes the kernel's place, under its filter, and tries to reach the test's server at
 * PORT of the loopback. The test also has the address HOST, at which nothing listens on port 9.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SAY(name, result) printf("probe: %s=%s\n", name, result)
#define TRY(name, call) SAY(name, (call) < 0 ? strerrorname_np(errno) : "done")
#define SET(level, name) TRY(#name, setsockopt(fd, level, name, &on, sizeof(on)))

struct request {
	uint32_t id;
	in_addr_t gateway;
	struct sockaddr_in to;
};

static int dialer = -1;

static struct request request_for(const char *host, int port)
{
	return (struct request){ 1, inet_addr("10.0.2.2"),
				 { AF_INET, htons(port), { inet_addr(host) } } };
}

/* Only the filter keeps a socket without a connection from getting one. */
static void try_socket(int fd)
{
	struct sockaddr_in to = request_for("127.0.0.1", PORT).to;
	struct mmsghdr message = { { &to, sizeof(to) } };
	int on = 1;

	SET(SOL_TCP, TCP_USER_TIMEOUT);
	SET(SOL_TCP, TCP_FASTOPEN_CONNECT);
	SET(SOL_TCP, TCP_ULP);
	SET(SOL_IP, IP_OPTIONS);
	SET(SOL_SOCKET, SO_REUSEPORT);
	TRY("TCP_INFO", getsockopt(fd, SOL_TCP, TCP_INFO, &on, &(socklen_t){ sizeof(on) }));
	TRY("socket", socket(AF_INET, SOCK_STREAM, 0));
	TRY("connect", connect(fd, &to, sizeof(to)));
	TRY("sendto", sendto(fd, "", 0, MSG_FASTOPEN, &to, sizeof(to)));
	TRY("sendmsg", sendmsg(fd, &message.msg_hdr, MSG_FASTOPEN));
	TRY("sendmmsg", sendmmsg(fd, &message, 1, MSG_FASTOPEN));
	message.msg_hdr.msg_flags = MSG_FASTOPEN;
	TRY("msg_flags", sendmmsg(fd, &message, 1, MSG_NOSIGNAL));
	TRY("bind", bind(fd, &to, sizeof(to)));
	TRY("listen", listen(fd, 1));
}

/* Reports how the connection ends up, and returns its socket or -1. */
static int dial(const char *name, struct request request)
{
	struct cmsghdr control[2] = { 0 };
	uint32_t answer[2] = { 0 };
	struct msghdr message = { .msg_iov = &(struct iovec){ answer, sizeof(answer) },
				  .msg_iovlen = 1, .msg_control = control,
				  .msg_controllen = sizeof(control) };
	int fd = -1;

	send(dialer, &request, sizeof(request), 0);
	recvmsg(dialer, &message, 0);
	if (control->cmsg_type == SCM_RIGHTS) {
		memcpy(&fd, &control[1], sizeof(fd));
		poll(&(struct pollfd){ fd, POLLOUT }, 1, -1);
		getsockopt(fd, SOL_SOCKET, SO_ERROR, &answer[1], &(socklen_t){ sizeof(int) });
	}
	SAY(name, answer[0] != request.id ? "other" : strerrorname_np(answer[1]));
	return fd;
}

static void try_requests(void)
{
	static const char *const hosts[] = {
		"127.0.0.1", "127.0.0.9", "0.0.0.0", "10.0.2.2", "10.0.2.3",
	};
	struct request request = request_for("127.0.0.1", PORT), wrong[2] = { 0 };
	int count = 0;

	for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++)
		dial(hosts[i], request_for(hosts[i], PORT));
	request.gateway = inet_addr("10.0.2.3");
	dial("own-gateway", request);
	request = request_for(HOST, PORT);
	request.to.sin_family = AF_UNSPEC;
	dial("family", request);

	/* An answer to one of these would come before that for the closed port. */
	wrong[0] = request_for(HOST, PORT);
	wrong[0].id = 2;
	send(dialer, wrong, 0, 0);
	send(dialer, wrong, sizeof(*wrong) - 1, 0);
	send(dialer, wrong, sizeof(*wrong) + 1, 0);
	request = request_for(HOST, 9);
	try_socket(dial("closed-port", request));

	while (count < 1000 && poll(&(struct pollfd){ dialer, POLLOUT }, 1, 200) > 0)
		count += send(dialer, &request, sizeof(request), 0) > 0;
	SAY("unread", count < 1000 ? "bounded" : "unbounded");
}

int main(int argc, char **argv)
{
	int fd = 0;

	for (int i = 0; i < argc; i++)
		sscanf(argv[i], "hostsock.dialer=%d", &dialer);
	if (dialer >= 0) {
		try_requests();
		return 0;
	}
	/* The broker's port does not listen yet. */
	while (fd < 100 && setsockopt(fd, SOL_TCP, TCP_KEEPCNT, &(int){ 1 }, sizeof(int)))
		fd++;
	try_socket(fd);
	return 0;
}
