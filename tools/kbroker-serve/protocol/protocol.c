// SPDX-License-Identifier: GPL-2.0-or-later
/* Sending and receiving frames; see protocol.h. */
#include <argz.h>
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "protocol.h"

static bool transfer(int fd, char *data, size_t len, short direction)
{
	ssize_t n;

	while (len) {
		n = direction == POLLIN ? read(fd, data, len) : write(fd, data, len);
		if (n > 0) {
			data += n;
			len -= n;
		} else if (n < 0 && errno == EAGAIN) {
			poll(&(struct pollfd){ fd, direction }, 1, -1);
		} else if (!n || errno != EINTR) {
			return false;
		}
	}
	return true;
}

bool ks_read_all(int fd, void *data, size_t len)
{
	return transfer(fd, data, len, POLLIN);
}

bool ks_write_all(int fd, const void *data, size_t len)
{
	return transfer(fd, (char *)data, len, POLLOUT);
}

bool ks_send(int fd, enum ks_kind kind, const void *body, size_t len)
{
	struct ks_head head = { kind, len };
	const struct iovec parts[] = { { &head, sizeof(head) }, { (void *)body, len } };
	/* Two writes would also be two packets. The writes below meet any error again. */
	ssize_t n = writev(fd, parts, 2);
	size_t of_head = n < 0 ? 0 : MIN((size_t)n, sizeof(head));
	size_t of_body = n < 0 ? 0 : n - of_head;

	return ks_write_all(fd, (char *)&head + of_head, sizeof(head) - of_head) &&
	       (of_body == len || ks_write_all(fd, (const char *)body + of_body, len - of_body));
}

/* A read() would return for each packet, and in the guest each return is expensive. */
static bool receive_body(int fd, char *body, size_t len)
{
	ssize_t n = len ? recv(fd, body, len, MSG_WAITALL) : 0;
	size_t done = n < 0 ? 0 : n;

	body[len] = '\0';
	/* If recv() was short or failed, as on a pipe, read() gets the rest or the error. */
	return ks_read_all(fd, body + done, len - done);
}

bool ks_receive(int fd, struct ks_frame *frame)
{
	struct ks_head head;

	if (!ks_read_all(fd, &head, sizeof(head)) || head.len > KS_BODY_MAX)
		return false;
	*frame = (struct ks_frame){ head.kind, malloc(head.len + 1), head.len };
	if (frame->body && receive_body(fd, frame->body, frame->len))
		return true;
	free(frame->body);
	return false;
}

void ks_word(struct ks_frame *frame, const char *fmt, ...)
{
	va_list ap;
	char *word;

	va_start(ap, fmt);
	if (vasprintf(&word, fmt, ap) < 0 || argz_add(&frame->body, &frame->len, word))
		abort();
	va_end(ap);
	free(word);
}

char **ks_words(const struct ks_frame *frame)
{
	size_t len = frame->len + (frame->len && frame->body[frame->len - 1]);
	char **words = calloc(argz_count(frame->body, len) + 1, sizeof(*words));

	if (!words)
		abort();
	argz_extract(frame->body, len, words);
	return words;
}

/* With several nodes, their bridge has the address before theirs. */
bool ks_is_inner_address(uint32_t ip, int nodes)
{
	uint32_t last = ntohl(ip) - ntohl(KS_ADDRESS(0));

	return last == KS_HOST || last == KS_NAME_SERVER || last == KS_NODE(1) || last == 255 ||
	       (nodes > 1 && last >= KS_BRIDGE && last <= KS_NODE(KS_NODES_MAX));
}

int ks_exit_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
