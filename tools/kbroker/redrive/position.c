// SPDX-License-Identifier: GPL-2.0-or-later
/* The group of "topic redrive", and the ends of its topic; see position.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <kbroker/kbroker.h>

#include "codec/dead_letter.h"
#include "groups/groups.h"
#include "groups/letters.h"
#include "redrive/position.h"

/* How long the command waits for the transactions that are open at its start */
#define HELD_MS		10000
#define HELD_STEP_MS	100

/* The groups of "group redrive" have a second colon, which no topic has. */
void kb_position_init(struct kb_position *position, const char *topic)
{
	*position = (struct kb_position){ .topic = topic, .held = -1 };
	if (snprintf(position->group, sizeof(position->group), KBR_REDRIVE_GROUP "%s", topic) >=
	    (int)sizeof(position->group))
		snprintf(position->group, sizeof(position->group), KBR_REDRIVE_GROUP "%.200s#%08x",
			 topic, kbroker_crc32(topic, strlen(topic)));
}

static bool is_here(const struct kb_position *position, const struct kb_group_offset *at)
{
	return at->committed >= 0 && at->partition < position->partitions &&
	       !strcmp(at->topic, position->topic);
}

/* Returns 1 if @group has an offset in the topic, 0 if not, or -1. It sets @next, unless NULL. */
static int load_offsets(struct kb_position *position, const char *group, int64_t *next)
{
	struct kb_groups groups;
	int err = kb_groups_load(&position->nl, group, true, &groups), found = 0;

	for (size_t i = 0; !err && i < groups.list->count; i++) {
		const struct kb_group_offset *at = &groups.list->offsets[i];

		found |= is_here(position, at);
		if (next && is_here(position, at))
			next[at->partition] = at->committed;
	}
	kb_groups_free(&groups);
	if (!err || err == -ENOENT)
		return found;
	kb_nl_refused(&position->nl, err, NULL, "cannot read the offsets of group %s", group);
	return -1;
}

static int refuse_repeat(const struct kb_position *position, const char *other)
{
	char *hint = kb_asprintf("to continue from its position, first run '%s %s --from-group %s'",
				 "kbroker group reset-offsets", position->group, other);

	kb_fail(EEXIST, hint, "'kbroker group redrive' has already redriven letters of topic %s",
		position->topic);
	free(hint);
	return KB_REFUSED;
}

/* A first run would send the letters again that "group redrive" has sent. */
static int check_first_run(struct kb_position *position)
{
	struct kb_groups groups;
	int err = kb_groups_load(&position->nl, NULL, false, &groups), found = 0;

	for (size_t i = 0; !err && !found && i < groups.count; i++) {
		const char *name = groups.list[i].name;

		if (!strncmp(name, KBR_REDRIVE_GROUP, strlen(KBR_REDRIVE_GROUP)) &&
		    strcmp(name, position->group))
			found = load_offsets(position, name, NULL);
		if (found > 0)
			refuse_repeat(position, name);
	}
	kb_groups_free(&groups);
	if (err)
		return kb_nl_refused(&position->nl, err, NULL, "cannot list the groups");
	return found ? KB_REFUSED : KB_OK;
}

static int refuse_overtaken(const struct kb_position *position)
{
	char *hint = kb_asprintf("if this repeats, run 'kbroker group reset-offsets %s %s'",
				 position->group, "--all-topics --to-current");

	kb_fail(EPIPE, hint, "retention has deleted letters of topic %s before they were redriven",
		position->topic);
	free(hint);
	return KB_REFUSED;
}

int kb_position_check_complete(const struct kb_position *position)
{
	int ret = position->is_overtaken ? refuse_overtaken(position) : KB_OK;

	if (position->held < 0)
		return ret;
	return kb_fail(EBUSY, "repeat the command when it has ended ('kbroker transaction list')",
		       "an open transaction holds back letters in partition %" PRId32
		       " of topic %s", position->held, position->topic);
}

/* The reader's end is the first offset of an open transaction, which can hide committed letters. */
static int find_end(struct kb_position *position, const struct kb_topic_dev *dev,
		    int32_t partition, int64_t deadline)
{
	struct kbroker_position at = { .partition = -1 };
	int64_t *end = &position->ends[partition];
	uint32_t all = KBROKER_READ_UNCOMMITTED;
	int fd, err;

	if (kb_partition_open(dev, partition, O_RDONLY | O_NONBLOCK, &fd))
		return KB_REFUSED;
	err = kb_partition_catch_up(dev, partition);
	if (!err && (ioctl(fd, KBROKER_IOC_SET_ISOLATION, &all) ||
		     ioctl(fd, KBROKER_IOC_GET_POSITION, &at)))
		err = -errno;
	close(fd);
	do {
		err = err ?: kb_read_end(position->reader, partition, end);
	} while (!err && *end < at.high_watermark && kb_mono_ms() < deadline &&
		 !kb_poll(NULL, 0, HELD_STEP_MS));
	if (err)
		return kb_fail_errno(-err, "cannot read topic %s", position->topic);
	if (*end < at.high_watermark)
		position->held = partition;
	if (position->next[partition] && position->next[partition] < at.log_start)
		position->is_overtaken = true;
	return KB_OK;
}

int kb_position_open(struct kb_position *position, const struct kb_topic_dev *dev,
		     const char *root)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *reader;
	int64_t deadline;
	int err, found;

	config.mount = root;
	err = kbroker_consumer_open(&reader, position->topic, &config);
	if (err)
		return kb_fail_errno(-err, "cannot read topic %s", position->topic);
	if (kb_nl_open(&position->nl)) {
		kbroker_consumer_close(reader);
		return KB_REFUSED;
	}
	position->reader = reader;
	position->partitions = (int32_t)kbroker_consumer_partitions(reader);
	position->next = kb_alloc(position->partitions * sizeof(*position->next));
	position->ends = kb_alloc(position->partitions * sizeof(*position->ends));
	found = load_offsets(position, position->group, position->next);
	if (found < 0 || (!found && check_first_run(position)))
		return KB_REFUSED;
	deadline = kb_mono_ms() + HELD_MS;
	for (int32_t i = 0; i < position->partitions; i++)
		if (find_end(position, dev, i, deadline))
			return KB_REFUSED;
	return KB_OK;
}

void kb_position_close(struct kb_position *position)
{
	if (position->reader)
		kb_nl_close(&position->nl);
	kbroker_consumer_close(position->reader);
	free(position->next);
	free(position->ends);
}

int kb_position_walk(struct kb_position *position,
		     int (*visit)(void *arg, const struct kbroker_message *letter), void *arg)
{
	struct kbroker_consumer *reader = position->reader;
	struct kbroker_message letter;
	int got = 0, ret = 0;

	for (int32_t i = 0; i < position->partitions && !ret && got >= 0; i++) {
		if (position->next[i] >= position->ends[i])
			continue;
		got = kbroker_consumer_assign(reader, i, position->next[i]);
		while (got >= 0 && !ret &&
		       (got = kb_read_below(reader, i, position->ends[i], &letter)) > 0)
			ret = letter.offset < position->next[i] ? 0 : visit(arg, &letter);
		kbroker_consumer_unassign(reader, i);
	}
	if (got >= 0)
		return ret;
	kb_fail_errno(-got, "cannot read topic %s", position->topic);
	return -1;
}

static int stop_at_first(void *, const struct kbroker_message *)
{
	return 1;
}

int kb_position_has_due(struct kb_position *position)
{
	if (load_offsets(position, position->group, position->next) < 0)
		return -1;
	return kb_position_walk(position, stop_at_first, NULL);
}
