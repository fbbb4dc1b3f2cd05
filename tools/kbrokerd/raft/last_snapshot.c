// SPDX-License-Identifier: GPL-2.0-or-later
/* The latest snapshot in memory; see last_snapshot.h. */
#include <stdlib.h>
#include <string.h>

#include "last_snapshot.h"
#include "promise_log.h"

/* The request comes first, so that it can be freed. */
struct putting {
	struct raft_io_snapshot_put request;
	struct raft_snapshot **last;
	const struct raft_snapshot *snapshot;
	struct raft_io_snapshot_put *theirs;
	raft_io_snapshot_put_cb done;
};

static struct raft_snapshot *copy_of(const struct raft_snapshot *snapshot)
{
	const struct raft_server *at = snapshot->configuration.servers;
	struct raft_snapshot *copy = raft_malloc(sizeof(*copy));
	struct raft_buffer *buf = raft_malloc(sizeof(*buf));
	void *bytes = raft_malloc(snapshot->bufs->len);
	unsigned int i;

	if (!copy || !buf || !bytes)
		abort();
	buf->len = snapshot->bufs->len;
	buf->base = memcpy(bytes, snapshot->bufs->base, buf->len);
	*copy = *snapshot;
	copy->bufs = buf;
	raft_configuration_init(&copy->configuration);
	for (i = 0; i < snapshot->configuration.n; i++, at++)
		if (raft_configuration_add(&copy->configuration, at->id, at->address, at->role))
			abort();
	return copy;
}

void kbd_last_snapshot_set(struct raft_snapshot **last, const struct raft_snapshot *snapshot)
{
	kbd_loaded_free(*last, NULL, 0);
	*last = snapshot ? copy_of(snapshot) : NULL;
}

static void put_done(struct raft_io_snapshot_put *request, int status)
{
	struct putting *putting = (struct putting *)request;

	if (!status)
		kbd_last_snapshot_set(putting->last, putting->snapshot);
	putting->done(putting->theirs, status);
	free(putting);
}

struct raft_io_snapshot_put *kbd_last_snapshot_wrap(struct raft_snapshot **last,
						    const struct raft_snapshot *snapshot,
						    struct raft_io_snapshot_put *theirs,
						    raft_io_snapshot_put_cb done)
{
	struct putting *putting = malloc(sizeof(*putting));

	if (!putting)
		abort();
	*putting = (struct putting) { { .cb = put_done }, last, snapshot, theirs, done };
	return &putting->request;
}
