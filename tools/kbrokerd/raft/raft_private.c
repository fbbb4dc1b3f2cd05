// SPDX-License-Identifier: GPL-2.0-or-later
/* Workarounds that use libraft's internals; see raft_private.h. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft_private.h"

#if RAFT_VERSION_NUMBER != 2201
#error "kbrokerd needs libraft 0.22.1"
#endif

/* The static archive has these functions, but no header declares them. */
int progressRebuildArray(struct raft *raft, const struct raft_configuration *members);
void UvPrepareStart(void *uv);
unsigned int UvPrepareCount(void *uv);

static struct raft_server *find(const struct raft_configuration *members, raft_id id)
{
	unsigned int i;

	for (i = 0; i < members->n; i++)
		if (members->servers[i].id == id)
			return &members->servers[i];
	return NULL;
}

/*
 * Assumptions: electionVote() refuses unless the member's own role is RAFT_VOTER, and nothing else reads that role
 * or replaces the configuration while a request for a vote is handled. A member that does not vote never forgets
 * its leader, and refuses for that reason unless the request has disrupt_leader, which has no other effect.
 */
void kbd_raft_receive_vote_request(struct raft *raft, raft_io_recv_cb receive, struct raft_message *message,
				   bool leaderless)
{
	struct raft_server *self = find(&raft->configuration, raft->id);
	int role;

	if (!self || self->role == RAFT_VOTER) {
		receive(raft->io, message);
		return;
	}
	message->request_vote.disrupt_leader |= leaderless;
	role = self->role;
	self->role = RAFT_VOTER;
	receive(raft->io, message);
	self->role = role;
}

/*
 * Assumptions: a leader ignores rejections below the index that a member has acknowledged. progressRebuildArray()
 * keeps the progress of the ids that it knows, and gives any other id that of a new member, at the same position.
 */
void kbd_raft_forget_progress(struct raft *raft, raft_id id)
{
	struct raft_configuration renamed = raft->configuration;
	size_t size = renamed.n * sizeof(*renamed.servers);

	if (!find(&renamed, id))
		return;
	renamed.servers = malloc(size);
	if (!renamed.servers)
		abort();
	memcpy(renamed.servers, raft->configuration.servers, size);
	find(&renamed, id)->id = 0;
	if (progressRebuildArray(raft, &renamed))
		abort();
	free(renamed.servers);
}

/* Assumption: raft_assign() stores its request before it submits the entry, and keeps it if that fails. */
void kbd_raft_forget_change(struct raft *raft, const struct raft_change *change)
{
	if (raft->legacy.change == change)
		raft->legacy.change = NULL;
}

/*
 * Assumptions: a change that can complete either waits for a member to catch up, or has an entry that is not applied
 * yet. If the entry after a catch-up is refused, as with full disks, libraft keeps the request and never calls back.
 */
struct raft_change *kbd_raft_take_stuck_change(struct raft *raft)
{
	struct raft_change *change = raft->legacy.change;

	if (raft_state(raft) != RAFT_LEADER || raft->leader_state.promotee_id || raft->configuration_uncommitted_index)
		return NULL;
	raft->legacy.change = NULL;
	return change;
}

/*
 * Assumptions: the library makes its first segments once, in UvPrepareStart(), and others only for an append. A leader
 * refuses entries while most voters have no segment. Before the first append no segment is being made, so
 * UvPrepareStart() may run again.
 */
bool kbd_raft_prepare_segments(struct raft_io *io)
{
	if (!UvPrepareCount(io->impl))
		UvPrepareStart(io->impl);
	return UvPrepareCount(io->impl);
}

/*
 * Assumes that open segments are created with 8 MiB, and that a load drops a last batch whose
 * checksum is wrong. The promise log notices if that batch was acknowledged.
 */
void kbd_raft_pad_segments(const char *path)
{
	const off_t size = 8 << 20;
	DIR *dir = opendir(path);
	struct dirent *entry;
	struct stat st;
	int fd, err = 0;

	while (dir && !err && (entry = readdir(dir))) {
		if (strncmp(entry->d_name, "open-", 5))
			continue;
		fd = openat(dirfd(dir), entry->d_name, O_WRONLY | O_CLOEXEC);
		if (fd < 0)
			continue;
		if (!fstat(fd, &st) && st.st_size && st.st_size < size)
			err = ftruncate(fd, size);
		close(fd);
	}
	if (dir)
		closedir(dir);
}
