// SPDX-License-Identifier: GPL-2.0-or-later
/* The queue of frames for the guest; see control.h. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "control.h"
#include "kbroker.h"

static char *queue;
static size_t queued;

void ks_control_queue(struct ks_frame *frame)
{
	struct ks_head head = { frame->kind, frame->len };

	queue = kb_realloc(queue, queued + sizeof(head) + frame->len);
	memcpy(mempcpy(queue + queued, &head, sizeof(head)), frame->body ?: "", frame->len);
	queued += sizeof(head) + frame->len;
	free(frame->body);
}

void ks_control_set(const char *name, const char *fmt, ...)
{
	struct ks_frame frame = { KS_SETTING };
	char *value;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&value, fmt, ap) < 0)
		abort();
	va_end(ap);
	ks_word(&frame, "%s", name);
	ks_word(&frame, "%s", value);
	free(value);
	ks_control_queue(&frame);
}

bool ks_control_is_empty(void)
{
	return !queued;
}

void ks_control_flush(int fd)
{
	ssize_t sent = send(fd, queue, queued, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (sent <= 0)
		return;
	queued -= sent;
	memmove(queue, queue + sent, queued);
}
