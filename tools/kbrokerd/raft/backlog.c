// SPDX-License-Identifier: GPL-2.0-or-later
/* Writes and messages that wait for a term or a vote; see backlog.h. */
#include <stdlib.h>
#include <string.h>

#include "backlog.h"

/* Raft repeats lost messages. Entries need no limit, since the leader waits for answers. */
#define MESSAGES_MAX	64

static int make(const struct kbd_backlog *backlog, const struct kbd_io_call *call)
{
	const struct raft_io *real = backlog->real;
	struct raft_io *io = backlog->io;

	switch (call->kind) {
	case KBD_IO_APPEND:
		return real->append(io, call->append, call->data, call->count, call->append->cb);
	case KBD_IO_TRUNCATE:
		return real->truncate(io, call->index);
	case KBD_IO_PUT:
		return real->snapshot_put(io, call->count, call->put, call->data, call->put->cb);
	default:
		return real->send(io, call->send, &call->message, call->send->cb);
	}
}

static void cancel(const struct kbd_io_call *call)
{
	if (call->kind == KBD_IO_APPEND)
		call->append->cb(call->append, RAFT_CANCELED);
	else if (call->kind == KBD_IO_PUT)
		call->put->cb(call->put, RAFT_CANCELED);
	else if (call->kind == KBD_IO_SEND)
		call->send->cb(call->send, RAFT_CANCELED);
}

int kbd_backlog_call(struct kbd_backlog *backlog, const struct kbd_io_call *call)
{
	const char *address = call->message.server_address ?: "";
	struct kbd_io_call *copy, **at;

	if (!backlog->holds)
		return make(backlog, call);
	if (call->kind == KBD_IO_SEND && backlog->messages == MESSAGES_MAX) {
		cancel(call);
		return 0;
	}
	copy = malloc(sizeof(*copy) + strlen(address) + 1);
	if (!copy)
		return RAFT_NOMEM;
	*copy = *call;
	copy->message.server_address = memcpy(copy + 1, address, strlen(address) + 1);
	backlog->messages += call->kind == KBD_IO_SEND;
	for (at = &backlog->first; *at; at = &(*at)->next)
		;
	*at = copy;
	return 0;
}

int kbd_backlog_release(struct kbd_backlog *backlog)
{
	struct kbd_io_call *call;
	int rv = 0;

	backlog->holds = false;
	backlog->messages = 0;
	while (!rv && (call = backlog->first)) {
		backlog->first = call->next;
		rv = make(backlog, call);
		free(call);
	}
	return rv;
}

void kbd_backlog_cancel(struct kbd_backlog *backlog)
{
	struct kbd_io_call *call;

	while ((call = backlog->first)) {
		backlog->first = call->next;
		cancel(call);
		free(call);
	}
}
