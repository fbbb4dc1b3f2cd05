// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A topic that has no retention time, or whose retention.hold.groups names the mirror, keeps the
 * records that are not forwarded. The broker knows only groups, so the mirror commits the positions
 * that the target has confirmed to a local consumer group. Like the local file, that group never
 * decides what is sent.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "groups/groups.h"
#include "kbroker-mirror/forward/forward.h"
#include "kbroker-mirror/notes.h"
#include "kernel/objects.h"

/* Positions that advance are committed at this interval, because flash memory wears. */
#define COMMIT_MS	10000

/**
 * struct commit - the positions in the topics that are held
 * @requests: the requests that commit them
 * @count: number of @requests
 * @offsets: number of positions in all of them
 * @hash: hash of the positions
 * @urgent: a position has moved back, or is the first one of its partition
 */
struct commit {
	struct nl_msg **requests;
	size_t count;
	size_t offsets;
	uint64_t hash;
	bool urgent;
};

/* @cmd sets the position to @offset, or deletes it. */
static void add_offset(struct kb_forward *fwd, struct commit *commit, uint8_t cmd,
		       const char *topic, int32_t partition, const int64_t *offset)
{
	if (commit->offsets++ % KB_GROUP_OFFSETS_STEP == 0) {
		commit->requests = kb_realloc(commit->requests,
					      (commit->count + 1) * sizeof(*commit->requests));
		commit->requests[commit->count++] =
			kb_group_change_request(&fwd->nl, cmd, fwd->group, false);
	}
	kb_group_put_offset(commit->requests[commit->count - 1], topic, partition, offset);
}

static void free_requests(struct commit *commit)
{
	while (commit->count)
		nlmsg_free(commit->requests[--commit->count]);
	free(commit->requests);
}

/* An unverified position may belong to another log, so it counts only if nothing was forwarded, or it moves back. */
static void add_part(struct kb_forward *fwd, struct commit *commit, struct kb_forward_part *part)
{
	int64_t offset = part->done.offset;

	if (offset >= 0 && ((part->resumed && part->verified) || part->done.last < 0 || offset < part->released)) {
		commit->urgent |= part->released < 0 || offset < part->released;
		part->released = offset;
	} else if (part->released < 0 && part->start >= 0) {
		/* Until then the group must hold all records, because it may have no offset yet. */
		commit->urgent = true;
		part->released = part->start;
	}
	if (part->released < 0)
		return;
	add_offset(fwd, commit, KBROKER_CMD_GROUP_OFFSET_SET, part->topic->name, part->index,
		   &part->released);
	commit->hash = kb_hash(commit->hash, part->key, strlen(part->key));
	commit->hash = kb_hash(commit->hash, &part->released, sizeof(part->released));
}

/* The link goes on meanwhile: in a cluster the coordinator may be away. */
static int send_requests(struct kb_forward *fwd, struct commit *commit, bool last)
{
	int ret = KB_OK;
	size_t i;

	pthread_mutex_unlock(&fwd->lock);
	for (i = 0; !ret && i < commit->count; i++) {
		uint32_t op = 0;
		int err = kb_nl_exchange(&fwd->nl, commit->requests[i], kb_op_take_id, &op);

		if (!last)
			ret = kb_op_result(&fwd->nl, err, op, NULL,
					   "cannot update the retention hold of mirror %s",
					   fwd->mirror->name);
	}
	pthread_mutex_lock(&fwd->lock);
	return ret;
}

/* A topic whose configs are not known yet may still need its positions. */
static bool is_dropped(const struct kb_forward *fwd, const char *name)
{
	kb_forward_each_topic(topic, fwd)
		if (!topic->gone && !strcmp(topic->name, name))
			return topic->configs.count && !topic->held;
	return !kb_mirror_has_topic(fwd->mirror, name);
}

/* Delete the positions that no longer advance. They would keep their records for ever. */
static void prune(struct kb_forward *fwd)
{
	const struct kb_group *group;
	struct commit commit = {};
	struct kb_groups groups;
	int err;

	pthread_mutex_unlock(&fwd->lock);
	err = kb_groups_load(&fwd->nl, fwd->group, true, &groups);
	pthread_mutex_lock(&fwd->lock);
	group = err ? nullptr : kb_group_find(&groups, fwd->group);
	for (size_t i = 0; group && i < group->count; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (at->committed >= 0 && is_dropped(fwd, at->topic))
			add_offset(fwd, &commit, KBROKER_CMD_GROUP_OFFSET_DEL, at->topic,
				   at->partition, nullptr);
	}
	fwd->pruned = err ? err == -ENOENT : !send_requests(fwd, &commit, false);
	fwd->pruned_ms = kb_mono_ms();
	free_requests(&commit);
	kb_groups_free(&groups);
}

/**
 * kb_forward_release() - commit the positions to the mirror's local group, if that is due
 * @fwd: the forwarder; its lock is dropped meanwhile
 * @last: the process is about to exit, and does not wait for the result
 */
void kb_forward_release(struct kb_forward *fwd, bool last)
{
	struct commit commit = { .hash = KB_HASH_INIT };
	int64_t since_ms = kb_mono_ms() - fwd->released_ms;
	int32_t i;

	if (!fwd->running)
		return;
	kb_forward_each_topic(topic, fwd)
		for (i = 0; i < topic->count && topic->held && !topic->gone; i++)
			add_part(fwd, &commit, topic->parts[i]);
	/* Unchanged positions are repeated now and then, in case the group was deleted. */
	if (commit.count && (commit.hash == fwd->released_hash ? since_ms >= KB_FORWARD_REPEAT_MS :
								 commit.urgent || last || since_ms >= COMMIT_MS)) {
		fwd->released_hash = send_requests(fwd, &commit, last) ? 0 : commit.hash;
		fwd->released_ms = kb_mono_ms();
	}
	free_requests(&commit);
	if (!fwd->pruned && !last &&
	    (!fwd->pruned_ms || kb_mono_ms() - fwd->pruned_ms >= COMMIT_MS))
		prune(fwd);
}
