// SPDX-License-Identifier: GPL-2.0-or-later
/* Opens the promise log's file; see opener.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/helper.h"
#include "common/sandbox.h"
#include "opener.h"

/**
 * struct query - a request to the helper process, and its response
 * @serial: tells the response from those to earlier requests
 * @create: whether to create the file
 * @at: where to write the bytes that follow in the request, if there are any
 * @err: an errno, or 0 if the response carries a descriptor
 */
struct query {
	unsigned int serial;
	int create;
	unsigned int at;
	int err;
};

struct request {
	struct query query;
	char data[KBD_OPENER_WRITE_MAX];
};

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
	file = openat(dir, KBD_PROMISE_LOG_FILE, (create ? O_RDWR : O_RDONLY) | O_NOFOLLOW |
		      O_CLOEXEC);
	if (file < 0 && errno == ENOENT && create)
		file = create_file(dir);
	err = errno;
	close(dir);
	return file < 0 ? -err : file;
}

/* The lock orders this write after one of an earlier daemon's helper, which may still hang. */
static int carry_out(const char *path, const struct request *request, size_t len)
{
	int file = open_file(path, request->query.create), err;

	if (file < 0 || !len)
		return file;
	errno = ENOSPC;
	if (!flock(file, LOCK_EX) &&
	    pwrite(file, request->data, len, request->query.at) == (ssize_t)len && !fdatasync(file))
		return file;
	err = errno;
	close(file);
	return -err;
}

static void answer(struct query *query, int file)
{
	struct iovec data = { query, sizeof(*query) };
	struct msghdr msg = { .msg_iov = &data, .msg_iovlen = 1 };
	union rights rights = { .space = "" };

	query->err = file < 0 ? -file : 0;
	if (file >= 0) {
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
	if (file >= 0)
		close(file);
}

static void serve(const void *dir)
{
	static struct request request;
	ssize_t len;

	while ((len = read(STDIN_FILENO, &request, sizeof(request))) >= (int)sizeof(struct query))
		answer(&request.query, carry_out(dir, &request, len - sizeof(struct query)));
}

int kbd_opener_add(const char *dir)
{
	static char path[2 * PATH_MAX];
	char here[PATH_MAX] = "";

	if (*dir != '/' && !getcwd(here, sizeof(here)))
		return -errno;
	snprintf(path, sizeof(path), "%s/%s", here, dir);
	channel = kt_helper_add("kbrokerd-opener", KT_CAP(DAC_OVERRIDE), serve, path);
	return channel < 0 ? channel : 0;
}

/* Return: the length of the next message, or -1. @file gets its descriptor, or -1. */
static ssize_t receive(struct query *query, int *file)
{
	struct iovec data = { query, sizeof(*query) };
	union rights rights;
	struct msghdr msg = {
		.msg_iov = &data, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof(rights),
	};
	ssize_t len = TEMP_FAILURE_RETRY(recvmsg(channel, &msg, MSG_CMSG_CLOEXEC));

	*file = -1;
	if (len > 0 && CMSG_FIRSTHDR(&msg))
		memcpy(file, CMSG_DATA(&rights.head), sizeof(*file));
	return len;
}

/* Wait for the response to the last request, so that no open file stays behind in the socket. */
static int ask(struct request *request, size_t size)
{
	struct query response;
	ssize_t len = KT_HELPER_ANEW;
	static unsigned int serial;
	int file;

	while (len > 0) {
		if (len == KT_HELPER_ANEW) {
			request->query.serial = ++serial;
			len = TEMP_FAILURE_RETRY(send(channel, request, sizeof(response) + size,
						      MSG_NOSIGNAL));
			if (len < 0)
				break;
		}
		len = receive(&response, &file);
		if (len == sizeof(response) && response.serial == request->query.serial)
			return file >= 0 ? file : -(response.err ?: EMFILE);
		if (file >= 0)
			close(file);
	}
	return -EPIPE;
}

static int submit(const char *dir, struct request *request, size_t len)
{
	int file;

	if (channel < 0)
		return carry_out(dir, request, len);
	pthread_mutex_lock(&channel_lock);
	file = ask(request, len);
	pthread_mutex_unlock(&channel_lock);
	return file;
}

int kbd_opener_open(const char *dir, bool create)
{
	struct request request;

	request.query = (struct query) { .create = create };
	return submit(dir, &request, 0);
}

int kbd_opener_write(const char *dir, unsigned int at, const void *data, size_t len)
{
	struct request request;
	int file;

	if (len > sizeof(request.data))
		return -EMSGSIZE;
	request.query = (struct query) { .create = true, .at = at };
	memcpy(request.data, data, len);
	file = submit(dir, &request, len);
	if (file < 0)
		return file;
	close(file);
	return 0;
}

void kbd_opener_abandon(void)
{
	if (channel >= 0)
		shutdown(channel, SHUT_RDWR);
}
