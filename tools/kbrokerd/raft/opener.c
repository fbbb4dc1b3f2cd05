// SPDX-License-Identifier: GPL-2.0-or-later
/* Opens the promise log's file; see opener.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/helper.h"
#include "common/sandbox.h"
#include "opener.h"

/**
 * struct query - a request to the helper process, and its response
 * @serial: tells the response from those to earlier requests
 * @create: whether to create the file
 * @err: an errno, or 0 if the response carries a descriptor
 */
struct query {
	unsigned int serial;
	int create;
	int err;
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
	file = openat(dir, KBD_PROMISE_LOG_FILE, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	if (file < 0 && errno == ENOENT && create)
		file = create_file(dir);
	err = errno;
	close(dir);
	return file < 0 ? -err : file;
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
	struct query query;

	while (read(STDIN_FILENO, &query, sizeof(query)) == sizeof(query))
		answer(&query, open_file(dir, query.create));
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
static int ask(bool create)
{
	struct query query = { .create = create }, response;
	ssize_t len = KT_HELPER_ANEW;
	static unsigned int serial;
	int file;

	while (len > 0) {
		if (len == KT_HELPER_ANEW) {
			query.serial = ++serial;
			len = TEMP_FAILURE_RETRY(send(channel, &query, sizeof(query),
						      MSG_NOSIGNAL));
			if (len < 0)
				break;
		}
		len = receive(&response, &file);
		if (len == sizeof(response) && response.serial == query.serial)
			return file >= 0 ? file : -(response.err ?: EMFILE);
		if (file >= 0)
			close(file);
	}
	return -EPIPE;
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
