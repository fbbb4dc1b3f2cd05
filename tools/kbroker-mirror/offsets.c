// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Copying the offsets of groups. An offset is lowered to the end of the mirror, and a group with members here is left
 * alone.
 *
 * A note has the offset that was copied last. A local one that equals it follows the source's both ways.
 * Otherwise the group has committed here, and only a new offset of the source that is further ahead replaces that.
 * A hold that has committed here is not copied at all.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "codec/hold.h"
#include "groups/groups.h"
#include "kernel/device.h"
#include "local.h"
#include "notes.h"
#include "offsets.h"

/* The offset of a hold has a second note: the time of its commit, or 0 until that has been read. */
#define TIME_KEY(key)	(~(key))
/* A third note has the offset that will be committed next, or -1, in case the mirror is killed. */
#define NEXT_KEY(key)	((key) ^ 1)

/**
 * struct copy - the state of kb_offsets_copy()
 * @nl: connection
 * @mirror: the mirror's name
 * @promoted: see there
 * @root: directory of the devices
 * @catalog: local topics; their configs are loaded when they are needed
 * @here: local groups
 * @status: the mirror's, or NULL
 * @notes: the offsets that were copied last
 * @tried: can_note() has tried to save them
 * @saves: that has worked
 * @changes: offsets to be committed for one group
 * @count: how many
 */
struct copy {
	struct kb_nl *nl;
	const char *mirror;
	const struct kb_patterns *promoted;
	char *root;
	struct kb_catalog catalog;
	struct kb_groups here;
	const struct kb_mirror_status *status;
	struct kb_notes notes;
	bool tried;
	bool saves;
	struct {
		const struct kb_topic *topic;
		int32_t partition;
		int64_t offset;
	} changes[KB_GROUP_OFFSETS_STEP];
	size_t count;
};

int kb_offsets_lock(const char *mirror)
{
	char *path = kb_mirror_state_path(mirror, "lock");
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), err = errno;

	free(path);
	if (fd < 0)
		return -err;
	if (!flock(fd, LOCK_EX))
		return fd;
	err = errno;
	close(fd);
	return -err;
}

static bool is_chosen(const struct copy *copy, const char *topic)
{
	return !copy->promoted || kb_patterns_have(copy->promoted, topic);
}

/* Do the source's offsets mean the same records in this partition? */
static bool is_followed(struct copy *copy, struct kb_topic *topic, int32_t partition)
{
	const struct kb_mirror_part *part = kb_local_status(copy->status, topic->name, partition);

	if (part ? part->stopped || (part->position < 0 && !copy->promoted) : !copy->promoted)
		return false;
	if (!topic->configs.count && kb_topic_load_configs(copy->nl, topic))
		return false;
	return !strcmp(kb_topic_mirror_source(topic) ?: "", copy->mirror);
}

static const struct kb_group_offset *find_offset(const struct kb_group *group, const char *topic, int32_t partition)
{
	const struct kb_group_offset key = { .topic = (char *)topic, .partition = partition };

	if (!group || !group->count)
		return NULL;
	return bsearch(&key, group->offsets, group->count, sizeof(key), kb_group_compare_offsets);
}

int64_t kb_offsets_committed(const struct kb_group *group, const rd_kafka_topic_partition_t *from)
{
	const struct kb_group_offset *found = find_offset(group, from->topic, from->partition);

	return found ? found->committed : -1;
}

bool kb_offsets_is_own(int64_t local, int64_t copied, int64_t offset)
{
	return local >= 0 && local != copied && (offset < local || offset == copied);
}

/* An offset without its note would count as the group's own. A promotion needs no notes afterwards. */
static bool can_note(struct copy *copy)
{
	if (!copy->promoted && !copy->tried) {
		copy->tried = true;
		copy->notes.dirty = true;
		copy->saves = kb_notes_save(&copy->notes);
	}
	return copy->promoted || copy->saves;
}

static uint64_t key_of_change(const struct copy *copy, size_t i, const char *group)
{
	return kb_notes_key(copy->changes[i].topic->id, copy->changes[i].partition, group);
}

static bool announce_hold(struct copy *copy, const char *group)
{
	for (size_t i = 0; i < copy->count; i++)
		kb_notes_put(&copy->notes, NEXT_KEY(key_of_change(copy, i, group)),
			     copy->changes[i].offset);
	return kb_notes_save(&copy->notes) || copy->promoted;
}

static void note_copied(struct copy *copy, const char *group, uint64_t key, int64_t offset)
{
	kb_notes_put(&copy->notes, key, offset);
	if (kb_offsets_is_hold(group)) {
		kb_notes_put(&copy->notes, TIME_KEY(key), 0);
		kb_notes_put(&copy->notes, NEXT_KEY(key), -1);
	}
}

static int commit(struct copy *copy, const char *group)
{
	struct nl_msg *msg;
	char *what;
	size_t i;
	int ret;

	if (!copy->count)
		return KB_OK;
	if (!(kb_offsets_is_hold(group) ? announce_hold(copy, group) : can_note(copy))) {
		copy->count = 0;
		return KB_REFUSED;
	}
	msg = kb_group_change_request(copy->nl, KBROKER_CMD_GROUP_OFFSET_SET, group, false);
	for (i = 0; i < copy->count; i++)
		kb_group_put_offset(msg, copy->changes[i].topic->name, copy->changes[i].partition,
				    &copy->changes[i].offset);
	what = kb_disarm(kb_asprintf("cannot copy the offsets of group %s", group));
	ret = kb_group_change(copy->nl, msg, what);
	free(what);
	for (i = 0; !ret && i < copy->count; i++)
		note_copied(copy, group, key_of_change(copy, i, group), copy->changes[i].offset);
	copy->count = 0;
	return ret;
}

/* Add an offset to the changes if it is to be copied. Returns 1 if it differs and stays so, 0, or -errno. */
static int consider(struct copy *copy, const char *group, const struct kb_group *here,
		    const rd_kafka_topic_partition_t *from)
{
	struct kb_topic *topic = kb_catalog_find(&copy->catalog, from->topic);
	int64_t local = kb_offsets_committed(here, from), offset = from->offset, copied;
	struct kb_range range;
	uint64_t key;
	int err;

	if (!topic || from->err || offset < 0 || from->partition >= topic->partitions || !is_chosen(copy, topic->name))
		return 0;
	key = kb_notes_key(topic->id, from->partition, group);
	copied = kb_notes_get(&copy->notes, key);
	if (offset != local) {
		if (!is_followed(copy, topic, from->partition))
			return 0;
		err = kb_local_range(copy->root, topic->name, from->partition, &range);
		if (err)
			return err;
		offset = offset < range.end ? offset : range.end;
	}
	if (offset == local) {
		kb_notes_put(&copy->notes, key, offset);
		return 0;
	}
	if (here && (here->members_count || here->share))
		return 1;
	if (kb_offsets_is_own(local, copied, offset))
		return 1;
	copy->changes[copy->count].topic = topic;
	copy->changes[copy->count].partition = from->partition;
	copy->changes[copy->count++].offset = offset;
	return 0;
}

bool kb_offsets_is_hold(const char *group)
{
	return kbr_group_is_hold(&(struct kbr_str){ .at = group, .len = (int32_t)strlen(group) });
}

/* One offset that no mirror has copied shows that a local backup or mirror owns the whole hold. */
static bool is_local_hold(struct copy *copy, const struct kb_group *here)
{
	if (!here || !kb_offsets_is_hold(here->name))
		return false;
	for (size_t i = 0; i < here->count; i++) {
		const struct kb_group_offset *offset = &here->offsets[i];
		struct kb_topic *topic = kb_catalog_find(&copy->catalog, offset->topic);
		uint64_t key;

		if (!topic || offset->committed < 0)
			continue;
		key = kb_notes_key(topic->id, offset->partition, here->name);
		if (offset->committed == kb_notes_get(&copy->notes, NEXT_KEY(key)))
			note_copied(copy, here->name, key, offset->committed);
		if (kb_notes_get(&copy->notes, TIME_KEY(key)) <= 0)
			kb_notes_put(&copy->notes, TIME_KEY(key), offset->commit_ms);
		if (offset->committed == kb_notes_get(&copy->notes, key) &&
		    offset->commit_ms == kb_notes_get(&copy->notes, TIME_KEY(key)))
			continue;
		if (!topic->configs.count && kb_topic_load_configs(copy->nl, topic))
			return true;
		if (!strcmp(kb_topic_mirror_source(topic) ?: copy->mirror, copy->mirror))
			return true;
	}
	return false;
}

static void warn_of_hold(const char *group)
{
	static struct kb_notes warned;
	uint64_t key = kb_hash(KB_HASH_INIT, group, strlen(group));
	char *name;

	if (kb_notes_get(&warned, key) > 0)
		return;
	kb_notes_put(&warned, key, 1);
	name = kb_disarm(kb_strdup(group));
	kb_warn("hold %s is local, so it is not copied; 'kbroker group delete %s' deletes it",
		name, name);
	free(name);
}

static int copy_group(struct copy *copy, const struct kb_source_group *group)
{
	const struct kb_group *here = kb_group_find(&copy->here, group->name);
	int i, stay = 0, ret = KB_OK, missed = KB_OK;
	char *name;

	if (is_local_hold(copy, here)) {
		warn_of_hold(group->name);
		return KB_OK;
	}
	for (i = 0; group->offsets && i < group->offsets->cnt && !ret; i++) {
		const rd_kafka_topic_partition_t *from = &group->offsets->elems[i];
		int result = consider(copy, group->name, here, from);

		stay += result > 0;
		if (result < 0 && copy->promoted)
			missed = kb_fail_errno(-result, "cannot find the end of %s/%" PRId32, from->topic,
					       from->partition);
		else if (copy->count == ARRAY_SIZE(copy->changes))
			ret = commit(copy, group->name);
	}
	ret = commit(copy, group->name) ?: ret ?: missed;
	if (stay && copy->promoted) {
		name = kb_disarm(kb_strdup(group->name));
		kb_remark("group %s has members or offsets of its own here, so %d offset%s of the source %s not copied",
			  name, stay, stay == 1 ? "" : "s", stay == 1 ? "is" : "are");
		free(name);
	}
	return ret;
}

int kb_offsets_copy(struct kb_nl *nl, const char *mirror, const struct kb_source_groups *groups,
		    const struct kb_patterns *promoted)
{
	struct copy copy = { .nl = nl, .mirror = mirror, .promoted = promoted };
	struct kb_mirrors mirrors;
	int ret, err;
	size_t i;

	if (!groups->count)
		return KB_OK;
	ret = kb_catalog_load(nl, &copy.catalog);
	if (ret)
		return ret;
	err = kb_groups_load(nl, NULL, true, &copy.here);
	if (err)
		ret = kb_nl_refused(nl, err, NULL, "cannot list the groups");
	copy.root = kb_device_root();
	kb_mirrors_read(kb_broker_name(), &mirrors);
	copy.status = kb_mirrors_find(&mirrors, mirror);
	kb_notes_load(&copy.notes, mirror, KB_NOTES_GROUPS);
	for (i = 0; !err && i < groups->count; i++)
		ret = copy_group(&copy, &groups->list[i]) ?: ret;
	if (!ret && !promoted && !groups->error)
		kb_notes_prune(&copy.notes);
	kb_notes_save(&copy.notes);
	kb_notes_free(&copy.notes);
	kb_mirrors_free(&mirrors);
	free(copy.root);
	kb_groups_free(&copy.here);
	kb_catalog_free(&copy.catalog);
	return ret;
}

int kb_offsets_find_user(const char *mirror, const char *topic, const uint8_t topic_id[16], int32_t partition,
			 char **group)
{
	struct kb_groups here = { 0 };
	struct kb_notes notes;
	struct kb_nl nl;
	int lock, err = kb_local_connect(&nl);
	size_t i;

	*group = NULL;
	if (err)
		return err;
	lock = kb_offsets_lock(mirror);
	err = kb_groups_load(&nl, NULL, true, &here);
	kb_notes_load(&notes, mirror, KB_NOTES_GROUPS);
	for (i = 0; !err && !*group && i < here.count; i++) {
		const struct kb_group *each = &here.list[i];
		const struct kb_group_offset *offset = find_offset(each, topic, partition);
		int64_t copied = kb_notes_get(&notes, kb_notes_key(topic_id, partition, each->name));

		if (offset && (each->members_count || each->share ||
			       (offset->committed >= 0 && offset->committed != copied)))
			*group = kb_strdup(each->name);
	}
	kb_notes_free(&notes);
	kb_groups_free(&here);
	if (lock >= 0)
		close(lock);
	kb_nl_close(&nl);
	return err;
}
