// SPDX-License-Identifier: GPL-2.0-or-later
/* Opens the promise log's file; see opener.h. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/sandbox.h"
#include "opener.h"

/* Socket to the helper process. Request: a byte, whether to create the file. Response: errno, or 0 and an fd. */
static int channel = -1;
static pthread_mutex_t channel_lock = PTHREAD_MUTEX_INITIALIZER;

union rights {
	struct cmsghdr head;
	char space[CMSG_SPACE(sizeof(int))];
};

/* Create the file only in a broker's or daemon's directory, not in the empty mount point of an unmounted disk. */
static int create_file(int dir)
{
	int file;

	if (faccessat(dir, "meta.properties", F_OK, 0) && faccessat(dir, "daemon.conf", F_OK, 0))
		return -1;
	file = openat(dir, KBD_PROMISE_LOG_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (file >= 0 && fsync(dir)) {
		close(file);
		return -1;
	}
	return file;
}

static int open_file(const char *path, bool create)
{
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), file = -1, err = errno;

	if (dir < 0)
		return -err;
	file = openat(dir, KBD_PROMISE_LOG_FILE, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	if (file < 0 && errno == ENOENT && create)
		file = create_file(dir);
	err = errno;
	close(dir);
	return file < 0 ? -err : file;
}

static void answer(int file)
{
	int err = file < 0 ? -file : 0;
	struct iovec data = { &err, sizeof(err) };
	struct msghdr msg = { .msg_iov = &data, .msg_iovlen = 1 };
	union rights rights = { .space = "" };

	if (!err) {
		rights.head.cmsg_len = CMSG_LEN(sizeof(file));
		rights.head.cmsg_level = SOL_SOCKET;
		rights.head.cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(&rights.head), &file, sizeof(file));
		msg.msg_control = &rights;
		msg.msg_controllen = sizeof(rights);
	}
	/* Exit on failure, or the daemon would wait for the response forever. */
	if (sendmsg(STDIN_FILENO, &msg, MSG_NOSIGNAL) < 0)
		_exit(1);
	if (!err)
		close(file);
}

static __attribute__((__noreturn__)) void serve(int fd, const char *dir)
{
	char create;

	/* Ignore stop signals, because the daemon needs this process until it has stopped. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	prctl(PR_SET_NAME, "kbrokerd-opener");
	/* Release the daemon's lock, output and working directory, so that this process keeps none of them busy. */
	if (dup2(fd, STDIN_FILENO) < 0 || (*dir == '/' && chdir("/")) || kt_sandbox_keep(KT_CAP(DAC_OVERRIDE)))
		_exit(1);
	closefrom(STDIN_FILENO + 1);
	while (read(STDIN_FILENO, &create, 1) == 1)
		answer(open_file(dir, create));
	_exit(0);
}

int kbd_opener_start(const char *dir)
{
	int ends[2], err;
	pid_t child;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
		return -errno;
	child = fork();
	if (!child)
		serve(ends[1], dir);
	err = child < 0 ? -errno : 0;
	close(ends[1]);
	if (err)
		close(ends[0]);
	else
		channel = ends[0];
	return err;
}

static int ask(char create)
{
	int err, file;
	struct iovec data = { &err, sizeof(err) };
	union rights rights;
	struct msghdr msg = {
		.msg_iov = &data, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof(rights),
	};

	if (TEMP_FAILURE_RETRY(send(channel, &create, 1, MSG_NOSIGNAL)) != 1 ||
	    TEMP_FAILURE_RETRY(recvmsg(channel, &msg, MSG_CMSG_CLOEXEC)) != sizeof(err))
		return -EPIPE;
	if (err || !CMSG_FIRSTHDR(&msg))
		return -(err ?: EMFILE);
	memcpy(&file, CMSG_DATA(&rights.head), sizeof(file));
	return file;
}

int kbd_opener_open(const char *dir, bool create)
{
	int file;

	if (channel < 0)
		return open_file(dir, create);
	pthread_mutex_lock(&channel_lock);
	file = ask(create);
	pthread_mutex_unlock(&channel_lock);
	return file;
}
