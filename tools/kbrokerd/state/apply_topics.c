// SPDX-License-Identifier: GPL-2.0-or-later
/* The commands that create, alter, delete and undelete topics. Like apply.c, they must be deterministic. */
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apply.h"
#include "goals.h"
#include "recover.h"

static bool name_is_legal(const char *name)
{
	static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

	return *name && !name[strspn(name, legal)] && strcmp(name, ".") && strcmp(name, "..");
}

/* Find the topic that the request attributes @attr name. If there is none, refuse the request and return NULL. */
struct kbd_topic *kbd_request_topic(struct kbd_applying *apply, const struct kbd_attr *attr)
{
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const struct kbd_attr *id = &attr[KBROKER_A_REQUEST_TOPIC_ID];
	struct kbd_topic *topic = *name ? kbd_topic_find(apply->state, name) :
			id->data ? kbd_topic_by_id(apply->state, id->data) : NULL;

	if (!topic || (id->data && memcmp(topic->id, id->data, KBD_UUID_SIZE))) {
		kbd_refuse(apply, ENOENT, "topic '%.100s' does not exist", name);
		return NULL;
	}
	return topic;
}

static bool config_is_legal(struct kbd_applying *apply, const char *name, const char *value)
{
	char *end;

	if (!*name) {
		kbd_refuse(apply, EINVAL, "a config lacks a name");
		return false;
	}
	if (!strcmp(name, "min.insync.replicas") &&
	    (!strtoul(value, &end, 10) || *end || *value == '-')) {
		kbd_refuse(apply, EINVAL, "min.insync.replicas must be at least 1");
		return false;
	}
	return true;
}

/* Check and count the configs of a request. Return: -1 if it was refused. */
int kbd_configs_check(struct kbd_applying *apply)
{
	struct kbd_attr attr, config[KBROKER_A_CONFIG_MAX + 1];
	size_t pos = 0;
	int count = 0;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBROKER_A_REQUEST_CONFIG)
			continue;
		kbd_open(&attr, config, KBROKER_A_CONFIG_MAX + 1);
		if (!config_is_legal(apply, kbd_text(&config[KBROKER_A_CONFIG_NAME]),
				     config[KBROKER_A_CONFIG_VALUE].data ?
				     kbd_text(&config[KBROKER_A_CONFIG_VALUE]) : "1"))
			return -1;
		count++;
	}
	return count;
}

void kbd_configs_set(struct kbd_applying *apply, struct kbd_topic *topic)
{
	struct kbd_attr attr, config[KBROKER_A_CONFIG_MAX + 1];
	size_t pos = 0;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBROKER_A_REQUEST_CONFIG)
			continue;
		kbd_open(&attr, config, KBROKER_A_CONFIG_MAX + 1);
		kbd_topic_set_config(topic, kbd_text(&config[KBROKER_A_CONFIG_NAME]),
				     config[KBROKER_A_CONFIG_VALUE].data ?
				     kbd_text(&config[KBROKER_A_CONFIG_VALUE]) : NULL);
		if (apply->state->level >= KBD_GOALS_LEVEL &&
		    !strcmp(kbd_text(&config[KBROKER_A_CONFIG_NAME]), "min.insync.replicas"))
			topic->own_minimum = config[KBROKER_A_CONFIG_VALUE].data;
	}
}

static void owner_set(struct kbd_applying *apply, struct kbd_topic *topic)
{
	const struct kbd_attr *attr = apply->msg->attr;

	if (attr[KBROKER_A_REQUEST_UID].data)
		topic->uid = kbd_u32(&attr[KBROKER_A_REQUEST_UID]);
	if (attr[KBROKER_A_REQUEST_GID].data)
		topic->gid = kbd_u32(&attr[KBROKER_A_REQUEST_GID]);
	if (attr[KBROKER_A_REQUEST_MODE].data)
		topic->mode = kbd_u16(&attr[KBROKER_A_REQUEST_MODE]);
}

/* Read the next entry of an assignment: a number of replicas, and their ids. */
static bool assignment_next(const struct kbd_attr *attr, size_t *pos, struct kbd_set *replicas)
{
	u32 count, i;

	replicas->count = 0;
	if (attr->len - *pos < 4)
		return false;
	count = kbd_get_be32(attr->data + *pos);
	*pos += 4;
	if (count > KBD_REPLICAS_MAX || attr->len - *pos < 4 * count)
		return false;
	for (i = 0; i < count; i++, *pos += 4)
		if (!kbd_set_add(replicas, kbd_get_be32(attr->data + *pos)))
			return false;
	return count;
}

static unsigned int usable(const struct kbd_brokers *brokers)
{
	struct kbd_order order;

	kbd_place_order(brokers, &order);
	return order.count;
}

/* Derive the first broker from the topic id: topics then start at different brokers, and all daemons agree. */
static unsigned int place_start(const u8 *id)
{
	return kbd_get_be32(id) % 65536;
}

/*
 * Choose the replicas of @count new partitions from number @first on, and store them in
 * @part; the state does not change. Return: false if the request was refused.
 */
static bool partitions_make(struct kbd_applying *apply, struct kbd_partition *part, u32 first,
			    u32 count, unsigned int factor, const u8 *id)
{
	const struct kbd_attr *assignment = &apply->msg->attr[KBROKER_A_REQUEST_ASSIGNMENT];
	const struct kbd_brokers *brokers = &apply->state->brokers;
	bool fills = apply->state->level >= KBD_FILL_LEVEL;
	enum kbd_refusal refusal;
	struct kbd_set replicas;
	struct kbd_order order;
	size_t pos = 0;
	u32 i;

	kbd_place_order(brokers, &order);
	kbd_place_spare(brokers, &order, factor);
	if (fills)
		kbd_place_fill(brokers, &order, place_start(id), factor);
	for (i = 0; i < count; i++) {
		if (!assignment->data)
			refusal = kbd_place(brokers, &order, place_start(id), first + i, factor,
					    &replicas);
		else
			refusal = assignment_next(assignment, &pos, &replicas) ? KBD_OK : KBD_INVALID;
		if (refusal == KBD_TOO_FEW) {
			kbd_refuse(apply, ENOLINK,
				   "replication factor %u is larger than the number of %sbrokers, %u",
				   factor, fills && order.count ? "" : "active ", order.count);
			return false;
		}
		if (refusal == KBD_OK && !kbd_all_known(apply, &replicas, &part[i].replicas))
			return false;
		if (refusal == KBD_OK)
			refusal = kbd_partition_init(&part[i], brokers, &replicas, 1);
		if (refusal != KBD_OK) {
			kbd_refuse_decision(apply, refusal);
			return false;
		}
		part[i].leader_epoch = apply->state->epoch_floor;
		if (assignment->data && apply->state->level >= KBD_GOALS_LEVEL)
			part[i].flags = KBD_PART_PINNED;
	}
	if (assignment->data && pos != assignment->len) {
		kbd_refuse(apply, EINVAL, "the replica assignment must list brokers for %u partitions", count);
		return false;
	}
	return true;
}

static void partitions_add(struct kbd_applying *apply, struct kbd_topic *topic,
			   const struct kbd_partition *part, u32 count)
{
	const struct kbd_set none = { 0 };
	u32 first = topic->partitions, i;

	kbd_topic_grow(apply->state, topic, first + count);
	memcpy(&topic->partition[first], part, count * sizeof(*part));
	kbd_topic_derive(topic, first);
	for (i = 0; i < count; i++) {
		/* Only the topic's minimum decides which sick replicas a partition can spare. */
		if (apply->state->level >= KBD_CONDITION_LEVEL)
			kbd_partition_update(&topic->partition[first + i], &apply->state->brokers);
		kbd_state_touch(apply->state, topic, first + i, &none);
	}
	kbd_touched_topic(apply, topic);
}

/* The replication factor of the new topic @name, which asks for @factor or with 0 for none */
static unsigned int new_factor(const struct kbd_state *state, const char *name, unsigned int factor,
			       bool fills)
{
	unsigned int staying = kbd_goals_staying(state, KBD_NO_BROKER);
	unsigned int count = fills ? staying : usable(&state->brokers);

	if (!factor)
		return count < 3 ? count : 3;
	/* The kernel that chose an internal topic's factor also counted leaving brokers. */
	if (kbd_topic_is_internal(name) && staying < state->brokers.count && factor > staying)
		return staying;
	return factor;
}

/* From this level on, unequal partitions give a topic their largest factor, not their last one. */
#define LARGEST_FACTOR_LEVEL	9

/* Number of partitions in an assignment; 0 if there is none */
static u32 assignment_count(const struct kbd_state *state, const struct kbd_attr *assignment,
			    unsigned int *factor)
{
	struct kbd_set replicas;
	size_t pos = 0;
	u32 count = 0;

	if (!assignment->data)
		return 0;
	while (pos < assignment->len && assignment_next(assignment, &pos, &replicas)) {
		if (!count || replicas.count > *factor || state->level < LARGEST_FACTOR_LEVEL)
			*factor = replicas.count;
		count++;
	}
	return count;
}

static bool room_for(struct kbd_applying *apply, u32 count, u32 already)
{
	if (count > KBROKER_TOPIC_PARTITIONS_MAX - already) {
		kbd_refuse(apply, EINVAL, "a topic can have at most %d partitions",
			   KBROKER_TOPIC_PARTITIONS_MAX);
		return false;
	}
	if (count > KBD_PARTITIONS_MAX - apply->state->partitions) {
		kbd_refuse(apply, ENOSPC, "a cluster can have at most %d partitions", KBD_PARTITIONS_MAX);
		return false;
	}
	return true;
}

void kbd_apply_topic_new(struct kbd_applying *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const u8 *id = attr[KBROKER_A_REQUEST_TOPIC_ID].data;
	unsigned int factor = kbd_u16(&attr[KBROKER_A_REQUEST_REPLICATION_FACTOR]);
	u32 count = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITIONS]);
	u32 assigned = assignment_count(apply->state, &attr[KBROKER_A_REQUEST_ASSIGNMENT], &factor);
	int configs = kbd_configs_check(apply);
	struct kbd_partition *part;
	struct kbd_topic *topic;
	char majority[12];

	if (configs < 0)
		return;
	if (!name_is_legal(name))
		return kbd_refuse(apply, EROFS, "'%.100s' is not a valid topic name", name);
	if (!id)
		return kbd_refuse(apply, EINVAL, "the topic's id is missing");
	topic = kbd_topic_by_id(apply->state, id);
	/* This is a retry of a request that succeeded but whose response was lost. */
	if ((topic && !strcmp(topic->name, name)) || kbd_deleted_find(apply->state, name, id))
		return;
	if (topic || kbd_topic_find(apply->state, name))
		return kbd_refuse(apply, EEXIST, "topic '%.100s' already exists", name);
	/* Leave room for min.insync.replicas, which may be added below. */
	if (configs >= KBD_CONFIGS_MAX)
		return kbd_refuse(apply, EINVAL, "a topic can have at most %d configs", KBD_CONFIGS_MAX);
	if (assigned)
		count = assigned;
	if (!count)
		count = 1;
	factor = new_factor(apply->state, name, factor, apply->state->level >= KBD_FILL_LEVEL);
	if (!room_for(apply, count, 0))
		return;
	part = calloc(count, sizeof(*part));
	if (!part)
		abort();
	if (apply->dry)
		apply->result->factor = factor;
	if (partitions_make(apply, part, 0, count, factor, id) && !apply->dry) {
		topic = kbd_state_add_topic(apply->state, name, id);
		topic->factor = factor;
		owner_set(apply, topic);
		kbd_configs_set(apply, topic);
		/* Store the default min.insync.replicas as a topic config, so that kernels and clients see it. */
		if (kbd_default_minimum(factor) > 1 && !kbd_topic_config(topic, "min.insync.replicas")) {
			snprintf(majority, sizeof(majority), "%u", kbd_default_minimum(factor));
			kbd_topic_set_config(topic, "min.insync.replicas", majority);
		}
		kbd_compact_offsets(apply->state, topic);
		partitions_add(apply, topic, part, count);
	}
	free(part);
}

void kbd_apply_topic_set(struct kbd_applying *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	u32 count = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITIONS]), had;
	struct kbd_topic *topic = kbd_request_topic(apply, attr);
	int configs = kbd_configs_check(apply);
	struct kbd_partition *part = NULL;

	if (!topic || configs < 0)
		return;
	had = topic->partitions;
	if (configs > (int)(KBD_CONFIGS_MAX - topic->configs) && configs)
		return kbd_refuse(apply, EINVAL, "a topic can have at most %d configs", KBD_CONFIGS_MAX);
	if (count && count < had)
		return kbd_refuse(apply, EINVAL, "topic '%.100s' has %u partitions, and their number cannot be reduced",
				  topic->name, had);
	if (count > had) {
		if (!room_for(apply, count - had, had))
			return;
		part = calloc(count - had, sizeof(*part));
		if (!part)
			abort();
		partitions_make(apply, part, had, count - had, topic->factor, topic->id);
	}
	if (apply->result->err || apply->dry) {
		free(part);
		return;
	}
	owner_set(apply, topic);
	kbd_configs_set(apply, topic);
	if (configs)
		kbd_apply_configs(apply->state, topic);
	if (part)
		partitions_add(apply, topic, part, count - had);
	free(part);
	kbd_touched_topic(apply, topic);
}

/* Raise epoch_floor, so that a later topic with this name never reuses a leader epoch of @topic (level 1). */
static void raise_floor(struct kbd_state *state, const struct kbd_topic *topic)
{
	u32 i;

	for (i = 0; state->level >= 1 && i < topic->partitions; i++)
		if (topic->partition[i].leader_epoch >= state->epoch_floor)
			state->epoch_floor = topic->partition[i].leader_epoch + 1;
}

/* Mark the deleted topics named @name for the removal of their records. Return: false if there are none. */
static bool purge(struct kbd_applying *apply, const char *name, const u8 *id)
{
	struct kbd_state *state = apply->state;
	bool some = false;
	unsigned int i;

	for (i = 0; i < state->deletions; i++) {
		struct kbd_deleted *deleted = &state->deleted[i];

		if (strcmp(deleted->topic->name, name) ||
		    (id && memcmp(deleted->topic->id, id, KBD_UUID_SIZE)))
			continue;
		deleted->purge = true;
		kbd_touched_topic(apply, deleted->topic);
		some = true;
	}
	return some;
}

void kbd_apply_topic_del(struct kbd_applying *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const u8 *id = attr[KBROKER_A_REQUEST_TOPIC_ID].data;
	bool now = kbd_u8(&attr[KBROKER_A_REQUEST_NOW]);
	struct kbd_topic *topic;

	/* This is a retry: the topic is already deleted, but the response was lost. */
	if (id && !kbd_topic_by_id(apply->state, id)) {
		if (now)
			purge(apply, name, id);
		return;
	}
	if (now && !id && !kbd_topic_find(apply->state, name) && purge(apply, name, NULL))
		return;
	topic = kbd_request_topic(apply, attr);
	if (!topic)
		return;
	raise_floor(apply->state, topic);
	kbd_touched_topic(apply, topic);
	if (apply->state->level >= 1)
		kbd_state_keep_topic(apply->state, topic, now);
	else
		kbd_state_del_topic(apply->state, topic);
}

/*
 * Remove the replicas that a reassignment was adding and that were not yet in sync (level 2). The undelete ends the
 * reassignment, and their brokers could then mistake an older log of the partition for the new replica's.
 */
static void drop_unfinished(const struct kbd_state *state, struct kbd_partition *part)
{
	struct kbd_set replicas = part->replicas;
	int i;

	for (i = 0; state->level >= 2 && i < replicas.count; i++)
		if (kbd_partition_added(part, replicas.id[i]) >= 0 &&
		    !kbd_set_has(&part->isr, replicas.id[i]) && !kbd_set_has(&part->elr, replicas.id[i]))
			kbd_set_del(&part->replicas, replicas.id[i]);
}

/*
 * Restore copies of the partitions of @deleted; the state does not change. Only brokers that may
 * still have the records count as in sync. Return: false if the request was refused.
 */
static bool partitions_restore(struct kbd_applying *apply, const struct kbd_deleted *deleted,
			       struct kbd_partition *part)
{
	const struct kbd_topic *topic = deleted->topic;
	s32 epoch = apply->state->epoch_floor;
	struct kbd_set holders;
	u32 number;
	int i;

	for (number = 0; number < topic->partitions; number++) {
		part[number] = topic->partition[number];
		drop_unfinished(apply->state, &part[number]);
		holders = part[number].replicas;
		for (i = 0; i < holders.count; i++) {
			if (kbd_deleted_holds(deleted, holders.id[i]))
				continue;
			kbd_set_del(&part[number].isr, holders.id[i]);
			kbd_set_del(&part[number].elr, holders.id[i]);
		}
		if (kbd_partition_restore(&part[number], &apply->state->brokers, epoch) == KBD_OK)
			continue;
		kbd_refuse(apply, EHOSTUNREACH,
			   "all brokers that had partition %u of topic '%.100s' have left the cluster",
			   number, topic->name);
		return false;
	}
	return true;
}

void kbd_apply_topic_undel(struct kbd_applying *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const char *as = attr[KBROKER_A_REQUEST_AS].data ? kbd_text(&attr[KBROKER_A_REQUEST_AS]) : name;
	const u8 *id = attr[KBROKER_A_REQUEST_TOPIC_ID].data;
	const struct kbd_set none = { 0 };
	struct kbd_state *state = apply->state;
	struct kbd_partition *part;
	struct kbd_deleted *deleted;
	struct kbd_topic *topic;
	u32 i;

	topic = id ? kbd_topic_by_id(state, id) : NULL;
	/* This is a retry of a request that succeeded but whose response was lost. */
	if (topic && !strcmp(topic->name, as))
		return;
	deleted = kbd_deleted_find(state, name, id);
	if (!deleted && id)
		return kbd_refuse(apply, ENOENT,
				  "no broker has kept the records of a deleted topic '%.60s', as far as the controller knows; see OLD COPIES in kbrokerd(8)",
				  name);
	if (!deleted || deleted->purge)
		return kbd_refuse(apply, ENOENT, "no broker has kept the records of a deleted topic '%.100s'", name);
	if (!name_is_legal(as))
		return kbd_refuse(apply, EROFS, "'%.100s' is not a valid topic name", as);
	if (kbd_topic_find(state, as))
		return kbd_refuse(apply, EEXIST, "topic '%.100s' already exists", as);
	if (!room_for(apply, deleted->topic->partitions, 0))
		return;
	part = calloc(deleted->topic->partitions, sizeof(*part));
	if (!part)
		abort();
	if (partitions_restore(apply, deleted, part)) {
		topic = kbd_state_restore_topic(state, deleted, as);
		topic->undeleted = topic->partitions;
		memcpy(topic->partition, part, topic->partitions * sizeof(*part));
		for (i = 0; i < topic->partitions; i++)
			kbd_state_touch(apply->state, topic, i, &none);
		kbd_touched_topic(apply, topic);
	}
	free(part);
}

/* Apply KBD_FORGET: a broker reports the deleted topics whose records it no longer has. */
void kbd_apply_forget(struct kbd_applying *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1], topic[KBROKER_A_TOPIC_MAX + 1];
	struct kbd_state *state = apply->state;
	const struct kbd_broker *broker;
	size_t pos = 0;
	unsigned int i;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return kbd_refuse(apply, ESTALE, "the broker has registered again in the meantime");
	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_TOPIC)
			continue;
		kbd_open(&attr, topic, KBROKER_A_TOPIC_MAX + 1);
		for (i = 0; topic[KBROKER_A_TOPIC_ID].data && i < state->deletions; i++) {
			if (memcmp(state->deleted[i].topic->id, topic[KBROKER_A_TOPIC_ID].data,
				   KBD_UUID_SIZE))
				continue;
			kbd_state_drop_holder(state, &state->deleted[i], broker->id);
			break;
		}
	}
}
