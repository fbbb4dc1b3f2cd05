// SPDX-License-Identifier: GPL-2.0-or-later
/* The calls that QEMU may make only while it starts; see gate.h. */
#include <err.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gate.h"

union rights {
	struct cmsghdr head;
	char space[CMSG_SPACE(sizeof(int))];
};

#define MESSAGE(buffer) {							\
	.msg_iov = &(struct iovec){ &(char){ 0 }, 1 }, .msg_iovlen = 1,		\
	.msg_control = (buffer), .msg_controllen = sizeof(union rights)		\
}

void ks_gate_send(int socket, int gate)
{
	union rights rights = { { CMSG_LEN(sizeof(gate)), SOL_SOCKET, SCM_RIGHTS } };
	struct msghdr message = MESSAGE(&rights);

	memcpy(CMSG_DATA(&rights.head), &gate, sizeof(gate));
	if (gate >= 0 && sendmsg(socket, &message, 0) < 0)
		err(1, "cannot reach the launcher");
	close(gate);
	close(socket);
}

int ks_gate_receive(int socket)
{
	union rights rights;
	struct msghdr message = MESSAGE(&rights);
	int gate = -1;

	if (recvmsg(socket, &message, MSG_CMSG_CLOEXEC) > 0 && CMSG_FIRSTHDR(&message))
		memcpy(&gate, CMSG_DATA(&rights.head), sizeof(gate));
	close(socket);
	return gate;
}

/* Either call fails if a signal has interrupted QEMU, which then repeats its own call. */
void ks_gate_admit(int gate)
{
	struct seccomp_notif_resp answer = { .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE };
	struct seccomp_notif call = { 0 };

	if (ioctl(gate, SECCOMP_IOCTL_NOTIF_RECV, &call))
		return;
	answer.id = call.id;
	ioctl(gate, SECCOMP_IOCTL_NOTIF_SEND, &answer);
}
