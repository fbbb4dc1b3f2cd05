// SPDX-License-Identifier: GPL-2.0-only
/* Clients of a listener with unix-users, whose sockets can change before the broker accepts. */
#include <arpa/inet.h>
#include <errno.h>
#include <sched.h>
#include <sys/fsuid.h>
#include <sys/socket.h>
#include <unistd.h>

#include "machine.h"

#define PORT_UNIX_USERS	9190

enum fate { FATE_KEEP, FATE_HALF, FATE_CLOSE, FATE_RESET, FATE_AGAIN };

static int socket_of(uid_t uid)
{
	int fd;

	setfsuid(uid);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	setfsuid(0);
	return fd;
}

static void connect_to_broker(int fd)
{
	struct sockaddr_in address = {
		AF_INET, htons(PORT_UNIX_USERS), { htonl(INADDR_LOOPBACK) }
	};

	if (connect(fd, (void *)&address, sizeof(address)) && errno != EINPROGRESS)
		trace("  connect: %m\n");
}

/* Returns @fd, or 0 if it is closed. The broker cannot run meanwhile, as there is one processor. */
static int connect_and_change(int fd, enum fate fate)
{
	sched_setscheduler(0, SCHED_FIFO, &(struct sched_param) { 1 });
	connect_to_broker(fd);
	if (fate == FATE_HALF)
		shutdown(fd, SHUT_WR);
	if (fate == FATE_RESET)
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger) { 1, 0 },
			   sizeof(struct linger));
	if (fate == FATE_CLOSE || fate == FATE_RESET) {
		close(fd);
		fd = 0;
	}
	if (fate == FATE_AGAIN &&
	    !connect(fd, &(struct sockaddr) { AF_UNSPEC }, sizeof(struct sockaddr)))
		connect_to_broker(fd);
	sched_setscheduler(0, SCHED_OTHER, &(struct sched_param) { 0 });
	return fd;
}

static void run_unix_client(const void *unused)
{
	static const uid_t uids[] = { 1000, 0, NOBODY };
	struct sockaddr_in from = { AF_INET, htons(ask_range("from_port", "0", 0, 65535)) };
	uid_t uid = uids[ask_choice("as", "user root nobody")];
	enum fate fate = ask_choice("then", "keep half close reset again");
	int fd;

	/* This fails harmlessly if the listener exists, or in a cluster. */
	perform("listener-new %u address=127.0.0.1 port=%u unix-users=1", OWN_SLOT,
		PORT_UNIX_USERS);
	step->op->served |= !netlink_error;
	fd = socket_of(uid);
	if (bind(fd, (void *)&from, sizeof(from)))
		trace("  bind: %m\n");
	if (ask_range("listened", "0", 0, 1) && !listen(fd, 1))
		shutdown(fd, SHUT_RD);
	if (ask_range("given_to_root", "0", 0, 1) && fchown(fd, 0, 0))
		trace("  fchown: %m\n");
	kafka_adopt(connect_and_change(fd, fate));
}

void unix_client_init(void)
{
	op_add("unix-client", run_unix_client, NULL, 8);
}
