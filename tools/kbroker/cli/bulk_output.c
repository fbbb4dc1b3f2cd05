// SPDX-License-Identifier: GPL-2.0-or-later
/* Standard output for commands that print many records; see bulk_output.h. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/bulk_output.h"
#include "kbroker.h"

#define BUFFER_BYTES	(256 << 10)
/* After a signal, the output's reader has this long to take the remaining records. */
#define GRACE_MS	1000

/* The signal has been handled already, so nothing would end a write that blocks. */
static ssize_t write_after_signal(const char *data, size_t len)
{
	struct pollfd out = { STDOUT_FILENO, POLLOUT };
	static int64_t deadline;
	int64_t now = kb_mono_ms();

	deadline = deadline ?: now + GRACE_MS;
	if (poll(&out, 1, (int)MAX(deadline - now, 0)) > 0)
		return write(STDOUT_FILENO, data, MIN(len, PIPE_BUF));
	errno = EINTR;
	return -1;
}

/* A short count marks the stream as failed. */
static ssize_t write_buffer(void *, const char *data, size_t len)
{
	size_t done = 0;

	while (done < len) {
		bool is_ending = kb_interrupted();
		ssize_t n = is_ending ? write_after_signal(data + done, len - done) :
					write(STDOUT_FILENO, data + done, len - done);

		if (n > 0)
			done += (size_t)n;
		else if (!n || errno != EINTR || is_ending)
			break;
	}
	return (ssize_t)done;
}

static int close_output(void *)
{
	return close(STDOUT_FILENO);
}

void kb_bulk_output_begin(void)
{
	static const cookie_io_functions_t calls = { .write = write_buffer, .close = close_output };
	static char buffer[BUFFER_BYTES];
	FILE *stream = kb.out_tty ? NULL : fopencookie(NULL, "w", calls);

	if (!stream)
		return;
	setvbuf(stream, buffer, _IOFBF, sizeof(buffer));
	stdout = stream;
}

bool kb_bulk_output_is_relayed(void)
{
	return getenv(KB_CONFIRM_VARIABLE);
}

int kb_bulk_output_confirm(void)
{
	int fd = atoi(getenv(KB_CONFIRM_VARIABLE));
	char byte = 0;

	/* After a signal, too, the host writes all that it has got. A second one ends the wait. */
	if (fflush(stdout) || ferror(stdout) || send(fd, &byte, 1, MSG_NOSIGNAL) != 1 ||
	    TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) != 1)
		return -ECOMM;
	return 0;
}
