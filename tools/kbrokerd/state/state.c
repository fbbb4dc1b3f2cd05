// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The replicated state (brokers, topics and partitions) and its snapshots; see
 * state.h.
 *
 * Brokers and topics are sorted arrays. Each broker has a list of its partitions, so that a change of a broker does not
 * have to visit all partitions. Each partition knows its places in these lists, so that removing it needs no search.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "goals.h"
#include "state.h"

/* If memory runs out, the daemon aborts and another daemon takes over. */
static void *grown(void *old, size_t count, size_t size)
{
	void *new = reallocarray(old, count, size);

	if (!new)
		abort();
	return new;
}

static void *zeroed(size_t size)
{
	void *new = calloc(1, size);

	if (!new)
		abort();
	return new;
}

struct kbd_state *kbd_state_new(void)
{
	struct kbd_state *state = zeroed(sizeof(*state));

	state->goals.rate = KBD_MOVE_RATE;
	state->goals.after_ms = KBD_HEAL_AFTER_MS;
	return state;
}

static void topic_free(struct kbd_topic *topic)
{
	free(topic->config);
	free(topic->partition);
	free(topic->place);
	free(topic->applied);
	free(topic);
}

static void member_free(struct kbd_member *member)
{
	free(member->replicas.ref);
	kbd_buf_free(&member->listeners);
	free(member);
}

void kbd_state_set_level(struct kbd_state *state, u32 level)
{
	state->level = level;
	state->brokers.note_unclean = level >= KBD_COMPARE_LEVEL;
}

void kbd_state_free(struct kbd_state *state)
{
	unsigned int i;

	if (!state)
		return;
	for (i = 0; i < state->topics; i++)
		topic_free(state->by_name[i]);
	for (i = 0; i < state->brokers.count; i++)
		member_free(state->member[i]);
	free(state->defaults.config);
	kbd_entries_clear(&state->entries);
	for (i = 0; i < state->deletions; i++) {
		topic_free(state->deleted[i].topic);
		free(state->deleted[i].holder);
	}
	free(state->deleted);
	kbd_buf_free(&state->found);
	free(state->by_name);
	free(state->by_id);
	free(state->touched.refs.ref);
	free(state);
}

/* ---- lists of partitions ---- */

void kbd_refs_add(struct kbd_refs *refs, struct kbd_topic *topic, u32 partition)
{
	if (refs->count == refs->room) {
		refs->room = refs->room ? refs->room * 2 : 16;
		refs->ref = grown(refs->ref, refs->room, sizeof(*refs->ref));
	}
	refs->ref[refs->count].topic = topic;
	refs->ref[refs->count++].partition = partition;
}

/* Remove element @at from broker @id's partition list. The last element fills the gap, and its place is updated. */
static void refs_del(const struct kbd_state *state, s32 id, u32 at)
{
	struct kbd_member *member = kbd_member_find(state, id);
	const struct kbd_set *replicas;
	struct kbd_ref *last;
	int i = 0;

	if (!member)
		return;
	last = &member->replicas.ref[--member->replicas.count];
	if (at == member->replicas.count)
		return;
	member->replicas.ref[at] = *last;
	replicas = &last->topic->partition[last->partition].replicas;
	while (replicas->id[i] != id)
		i++;
	last->topic->place[last->partition].at[i] = at;
}

void kbd_state_index(struct kbd_state *state, struct kbd_topic *topic, u32 partition,
		     const struct kbd_set *before)
{
	const struct kbd_set *now = &topic->partition[partition].replicas;
	struct kbd_places *places = &topic->place[partition], old = *places;
	struct kbd_member *member;
	int i, j;

	for (i = 0; i < before->count; i++)
		if (!kbd_set_has(now, before->id[i]))
			refs_del(state, before->id[i], old.at[i]);
	for (i = 0; i < now->count; i++) {
		for (j = 0; j < before->count && before->id[j] != now->id[i]; j++)
			;
		member = kbd_member_find(state, now->id[i]);
		if (j < before->count) {
			places->at[i] = old.at[j];
		} else if (member) {
			places->at[i] = member->replicas.count;
			kbd_refs_add(&member->replicas, topic, partition);
		}
	}
}

void kbd_state_touch(struct kbd_state *state, struct kbd_topic *topic, u32 partition, const struct kbd_set *before)
{
	kbd_refs_add(&state->touched.refs, topic, partition);
	if (!kbd_set_equal(before, &topic->partition[partition].replicas))
		kbd_state_index(state, topic, partition, before);
}

struct kbd_partition *kbd_state_walk(const struct kbd_state *state, struct kbd_walk *walk)
{
	if (walk->ref.topic && ++walk->ref.partition == walk->ref.topic->partitions) {
		walk->topic++;
		walk->ref.partition = 0;
	}
	if (walk->topic >= state->topics)
		return NULL;
	walk->ref.topic = state->by_name[walk->topic];
	return &walk->ref.topic->partition[walk->ref.partition];
}

/* ---- brokers ---- */

struct kbd_member *kbd_member_find(const struct kbd_state *state, s32 id)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		if (state->brokers.broker[i].id == id)
			return state->member[i];
	return NULL;
}

struct kbd_member *kbd_state_add_broker(struct kbd_state *state, s32 id)
{
	struct kbd_brokers *brokers = &state->brokers;
	unsigned int at = brokers->count++;

	for (; at && brokers->broker[at - 1].id > id; at--) {
		brokers->broker[at] = brokers->broker[at - 1];
		state->member[at] = state->member[at - 1];
	}
	memset(&brokers->broker[at], 0, sizeof(brokers->broker[at]));
	brokers->broker[at].id = id;
	state->member[at] = zeroed(sizeof(struct kbd_member));
	return state->member[at];
}

void kbd_state_del_broker(struct kbd_state *state, s32 id)
{
	struct kbd_brokers *brokers = &state->brokers;
	unsigned int at;

	for (at = 0; brokers->broker[at].id != id; at++)
		;
	member_free(state->member[at]);
	brokers->count--;
	for (; at < brokers->count; at++) {
		brokers->broker[at] = brokers->broker[at + 1];
		state->member[at] = state->member[at + 1];
	}
}

/* ---- topics ---- */

static int by_name(const struct kbd_topic *topic, const void *key)
{
	return strcmp(topic->name, key);
}

static int by_id(const struct kbd_topic *topic, const void *key)
{
	return memcmp(topic->id, key, sizeof(topic->id));
}

/* Index in the sorted @list at which @key is, or would be inserted */
static unsigned int topic_place(const struct kbd_state *state, struct kbd_topic **list,
				int (*compare)(const struct kbd_topic *topic, const void *key),
				const void *key)
{
	unsigned int low = 0, high = state->topics;

	while (low < high) {
		unsigned int middle = low + (high - low) / 2;

		if (compare(list[middle], key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct kbd_topic *kbd_topic_find(const struct kbd_state *state, const char *name)
{
	unsigned int at = topic_place(state, state->by_name, by_name, name);

	if (at == state->topics || by_name(state->by_name[at], name))
		return NULL;
	return state->by_name[at];
}

struct kbd_topic *kbd_topic_by_id(const struct kbd_state *state, const u8 *id)
{
	unsigned int at = topic_place(state, state->by_id, by_id, id);

	if (at == state->topics || by_id(state->by_id[at], id))
		return NULL;
	return state->by_id[at];
}

static void topic_insert(struct kbd_state *state, struct kbd_topic **list, unsigned int at,
			 struct kbd_topic *topic)
{
	memmove(&list[at + 1], &list[at], (state->topics - at) * sizeof(*list));
	list[at] = topic;
}

static void topic_remove(struct kbd_state *state, struct kbd_topic **list, unsigned int at)
{
	memmove(&list[at], &list[at + 1], (state->topics - at - 1) * sizeof(*list));
}

static struct kbd_topic *topic_new(const char *name, const u8 *id)
{
	struct kbd_topic *topic = zeroed(sizeof(*topic));

	memcpy(topic->name, name, strlen(name) + 1);
	memcpy(topic->id, id, sizeof(topic->id));
	topic->uid = KBD_UNSET;
	topic->gid = KBD_UNSET;
	topic->mode = KBD_UNSET;
	return topic;
}

static void topic_put(struct kbd_state *state, struct kbd_topic *topic)
{
	state->by_name = grown(state->by_name, state->topics + 1, sizeof(*state->by_name));
	state->by_id = grown(state->by_id, state->topics + 1, sizeof(*state->by_id));
	topic_insert(state, state->by_name,
		     topic_place(state, state->by_name, by_name, topic->name), topic);
	topic_insert(state, state->by_id, topic_place(state, state->by_id, by_id, topic->id), topic);
	state->topics++;
}

struct kbd_topic *kbd_state_add_topic(struct kbd_state *state, const char *name, const u8 *id)
{
	struct kbd_topic *topic = topic_new(name, id);

	topic_put(state, topic);
	return topic;
}

/* Unlink @topic from the state and from the brokers' lists. The caller frees or keeps the topic. */
static void topic_take(struct kbd_state *state, struct kbd_topic *topic)
{
	const struct kbd_set *replicas;
	u32 number;
	int i;

	for (number = 0; topic->partition && number < topic->partitions; number++) {
		replicas = &topic->partition[number].replicas;
		for (i = 0; i < replicas->count; i++)
			refs_del(state, replicas->id[i], topic->place[number].at[i]);
	}
	topic_remove(state, state->by_name,
		     topic_place(state, state->by_name, by_name, topic->name));
	topic_remove(state, state->by_id, topic_place(state, state->by_id, by_id, topic->id));
	state->topics--;
	state->partitions -= topic->partitions;
}

void kbd_state_del_topic(struct kbd_state *state, struct kbd_topic *topic)
{
	topic_take(state, topic);
	topic_free(topic);
}

static void topic_grow(struct kbd_topic *topic, u32 count)
{
	u32 added = count - topic->partitions;

	topic->partition = grown(topic->partition, count, sizeof(*topic->partition));
	memset(&topic->partition[topic->partitions], 0, added * sizeof(*topic->partition));
	topic->place = grown(topic->place, count, sizeof(*topic->place));
	memset(&topic->place[topic->partitions], 0, added * sizeof(*topic->place));
	topic->partitions = count;
}

void kbd_topic_grow(struct kbd_state *state, struct kbd_topic *topic, u32 count)
{
	state->partitions += count - topic->partitions;
	topic_grow(topic, count);
}

void kbd_topic_grow_view(struct kbd_state *state, struct kbd_topic *topic, u32 count)
{
	topic->applied = grown(topic->applied, count, sizeof(*topic->applied));
	state->partitions += count - topic->partitions;
	while (topic->partitions < count)
		topic->applied[topic->partitions++] = -1;
}

/* ---- deleted topics ---- */

struct kbd_deleted *kbd_deleted_find(const struct kbd_state *state, const char *name, const u8 *id)
{
	unsigned int i;

	for (i = state->deletions; i--;)
		if (!strcmp(state->deleted[i].topic->name, name) &&
		    (!id || !by_id(state->deleted[i].topic, id)))
			return &state->deleted[i];
	return NULL;
}

/* Index of broker @id in the sorted list, or where it would be inserted */
static unsigned int holder_place(const struct kbd_deleted *deleted, s32 id)
{
	unsigned int at = 0;

	while (at < deleted->holders && deleted->holder[at] < id)
		at++;
	return at;
}

bool kbd_deleted_holds(const struct kbd_deleted *deleted, s32 id)
{
	unsigned int at = holder_place(deleted, id);

	return at < deleted->holders && deleted->holder[at] == id;
}

static void add_holder(struct kbd_deleted *deleted, s32 id)
{
	unsigned int at = holder_place(deleted, id);

	if (kbd_deleted_holds(deleted, id))
		return;
	deleted->holder = grown(deleted->holder, deleted->holders + 1, sizeof(*deleted->holder));
	memmove(&deleted->holder[at + 1], &deleted->holder[at],
		(deleted->holders - at) * sizeof(*deleted->holder));
	deleted->holder[at] = id;
	deleted->holders++;
}

/* Remove @deleted from the list of deleted topics. The caller frees or restores its topic. */
static void deleted_take(struct kbd_state *state, struct kbd_deleted *deleted)
{
	unsigned int at = deleted - state->deleted;

	state->deleted_partitions -= deleted->topic->partitions;
	free(deleted->holder);
	state->deletions--;
	memmove(deleted, deleted + 1, (state->deletions - at) * sizeof(*deleted));
}

void kbd_state_forget_deleted(struct kbd_state *state, struct kbd_deleted *deleted)
{
	struct kbd_topic *topic = deleted->topic;

	deleted_take(state, deleted);
	topic_free(topic);
}

static struct kbd_deleted *deleted_put(struct kbd_state *state, struct kbd_topic *topic)
{
	struct kbd_deleted *deleted;

	state->deleted = grown(state->deleted, state->deletions + 1, sizeof(*state->deleted));
	deleted = &state->deleted[state->deletions++];
	memset(deleted, 0, sizeof(*deleted));
	deleted->topic = topic;
	state->deleted_partitions += topic->partitions;
	return deleted;
}

void kbd_state_keep_topic(struct kbd_state *state, struct kbd_topic *topic, bool purge)
{
	struct kbd_deleted *deleted;
	const struct kbd_set *set;
	u32 number;
	int i;

	topic_take(state, topic);
	deleted = deleted_put(state, topic);
	deleted->index = state->index;
	deleted->purge = purge;
	topic->wanted = 0;
	for (number = 0; number < topic->partitions; number++) {
		topic->partition[number].wanted.count = 0;
		set = &topic->partition[number].replicas;
		for (i = 0; i < set->count; i++)
			add_holder(deleted, set->id[i]);
	}
	while (state->deletions > KBD_DELETED_MAX ||
	       state->deleted_partitions > KBD_DELETED_PARTITIONS_MAX)
		kbd_state_forget_deleted(state, &state->deleted[0]);
}

struct kbd_topic *kbd_state_restore_topic(struct kbd_state *state, struct kbd_deleted *deleted,
					  const char *name)
{
	struct kbd_topic *topic = deleted->topic;

	deleted_take(state, deleted);
	memcpy(topic->name, name, strlen(name) + 1);
	topic_put(state, topic);
	state->partitions += topic->partitions;
	return topic;
}

bool kbd_state_drop_holder(struct kbd_state *state, struct kbd_deleted *deleted, s32 id)
{
	unsigned int at = holder_place(deleted, id);

	if (kbd_deleted_holds(deleted, id)) {
		deleted->holders--;
		memmove(&deleted->holder[at], &deleted->holder[at + 1],
			(deleted->holders - at) * sizeof(*deleted->holder));
	}
	if (deleted->holders)
		return true;
	kbd_state_forget_deleted(state, deleted);
	return false;
}

void kbd_state_add_found(struct kbd_state *state, s32 id, s64 epoch, const struct kbd_attr *topic)
{
	struct kbd_buf *buf = &state->found;
	size_t nest = kbd_nest(buf, KBD_A_FOUND), inner = kbd_nest(buf, KBD_A_PEER);

	kbd_put_u32(buf, KBROKER_A_PEER_ID, id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, epoch);
	kbd_nest_end(buf, inner);
	if (topic->data)
		kbd_put(buf, KBD_A_TOPIC, topic->data, topic->len);
	kbd_nest_end(buf, nest);
}

/* ---- configs ---- */

const char *kbd_topic_config(const struct kbd_topic *topic, const char *name)
{
	unsigned int i;

	for (i = 0; i < topic->configs; i++)
		if (!strcmp(topic->config[i].name, name))
			return topic->config[i].value;
	return NULL;
}

bool kbd_topic_set_config(struct kbd_topic *topic, const char *name, const char *value)
{
	struct kbd_config *config;
	unsigned int at = 0;
	bool there;

	while (at < topic->configs && strcmp(topic->config[at].name, name) < 0)
		at++;
	there = at < topic->configs && !strcmp(topic->config[at].name, name);
	if (!value) {
		if (there) {
			topic->configs--;
			memmove(&topic->config[at], &topic->config[at + 1],
				(topic->configs - at) * sizeof(*config));
		}
		return true;
	}
	if (!there) {
		if (topic->configs == KBD_CONFIGS_MAX)
			return false;
		topic->config = grown(topic->config, topic->configs + 1, sizeof(*config));
		memmove(&topic->config[at + 1], &topic->config[at],
			(topic->configs - at) * sizeof(*config));
		topic->configs++;
	}
	config = &topic->config[at];
	snprintf(config->name, sizeof(config->name), "%s", name);
	snprintf(config->value, sizeof(config->value), "%s", value);
	return true;
}

void kbd_topic_derive(struct kbd_topic *topic, u32 first)
{
	const char *min = kbd_topic_config(topic, "min.insync.replicas");
	const char *flush = kbd_topic_config(topic, "flush.policy");
	const char *unclean = kbd_topic_config(topic, "unclean.leader.election.enable");
	unsigned long number = min ? strtoul(min, NULL, 10) : 1;
	u32 i;

	for (i = first; i < topic->partitions; i++) {
		struct kbd_partition *part = &topic->partition[i];

		part->min_isr = number < KBD_REPLICAS_MAX ? number : KBD_REPLICAS_MAX;
		part->async = flush && !strcmp(flush, "async");
		part->unclean = unclean && !strcmp(unclean, "true");
	}
}

/* ---- snapshots ---- */

static void save_broker(const struct kbd_state *state, unsigned int at, bool listeners, struct kbd_buf *buf)
{
	const struct kbd_broker *broker = &state->brokers.broker[at];
	const struct kbd_member *member = state->member[at];
	size_t nest = kbd_nest(buf, KBD_A_BROKER);
	size_t inner = kbd_nest(buf, KBD_A_CLUSTER);

	kbd_put(buf, KBROKER_A_CLUSTER_DIRECTORY_ID, broker->directory_id, KBD_UUID_SIZE);
	kbd_put(buf, KBROKER_A_CLUSTER_INCARNATION, member->incarnation, KBD_UUID_SIZE);
	kbd_nest_end(buf, inner);
	inner = kbd_nest(buf, KBD_A_PEER);
	kbd_put_u32(buf, KBROKER_A_PEER_ID, broker->id);
	kbd_put_u64(buf, KBROKER_A_PEER_EPOCH, broker->epoch);
	kbd_put_u8(buf, KBROKER_A_PEER_FENCED, broker->fenced);
	kbd_put_text(buf, KBROKER_A_PEER_ADDRESS, member->address);
	kbd_put_u16(buf, KBROKER_A_PEER_PORT, member->port);
	kbd_put_text(buf, KBROKER_A_PEER_ADVERTISED_HOST, member->host);
	kbd_put_u16(buf, KBROKER_A_PEER_ADVERTISED_PORT, member->host_port);
	kbd_put_text(buf, KBROKER_A_PEER_RACK, broker->rack);
	kbd_nest_end(buf, inner);
	kbd_put_u8(buf, KBD_A_STOPPING, broker->stopping);
	kbd_put_u64(buf, KBD_A_INDEX, member->registered);
	if (listeners && member->listeners.len)
		kbd_put(buf, KBD_A_LISTENERS, member->listeners.data, member->listeners.len);
	kbd_nest_end(buf, nest);
}

/* Append a partition. @topic is the topic's name; NULL in snapshots, where partitions follow their topic. */
static void put_partition(const struct kbd_partition *part, const char *topic, u32 number,
			  struct kbd_buf *buf)
{
	size_t inner = kbd_nest(buf, KBD_A_REPLICA);
	unsigned int i;

	if (topic)
		kbd_put_text(buf, KBROKER_A_REPLICA_TOPIC, topic);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION, number);
	kbd_put_u32(buf, KBROKER_A_REPLICA_LEADER, part->leader);
	kbd_put_u32(buf, KBROKER_A_REPLICA_LEADER_EPOCH, part->leader_epoch);
	kbd_put_u32(buf, KBROKER_A_REPLICA_PARTITION_EPOCH, part->partition_epoch);
	kbd_put_set(buf, KBROKER_A_REPLICA_REPLICAS, &part->replicas);
	kbd_put_set(buf, KBROKER_A_REPLICA_ISR, &part->isr);
	kbd_put_set(buf, KBROKER_A_REPLICA_ELR, &part->elr);
	kbd_nest_end(buf, inner);
	if (part->target.count) {
		kbd_put_set(buf, KBD_A_TARGET, &part->target);
		kbd_put_set(buf, KBD_A_FROM, &part->from);
	}
	if (!topic && part->doubted.count)
		kbd_put_set(buf, KBD_A_DOUBTED, &part->doubted);
	if (!topic && part->target.count && part->keeps_min)
		kbd_put_u8(buf, KBD_A_KEEPS_MIN, 1);
	if (!topic && part->unclean_epoch)
		kbd_put_u32(buf, KBD_A_UNCLEAN_EPOCH, part->unclean_epoch);
	/* Only snapshots have @part->added. */
	for (i = 0; !topic && i < part->target.count; i++) {
		if (!part->added[i])
			continue;
		kbd_put_ids(buf, KBD_A_ADDED, part->added, part->target.count);
		break;
	}
}

static void save_partition(const struct kbd_partition *part, const char *topic, u32 number,
			   struct kbd_buf *buf)
{
	size_t nest = kbd_nest(buf, KBD_A_PARTITION);

	put_partition(part, topic, number, buf);
	kbd_nest_end(buf, nest);
}

/* Append each config of @topic as a nest of @type. */
static void save_configs(const struct kbd_topic *topic, u16 type, struct kbd_buf *buf)
{
	unsigned int i;
	size_t nest;

	for (i = 0; i < topic->configs; i++) {
		nest = kbd_nest(buf, type);
		kbd_put_text(buf, KBROKER_A_CONFIG_NAME, topic->config[i].name);
		kbd_put_text(buf, KBROKER_A_CONFIG_VALUE, topic->config[i].value);
		kbd_nest_end(buf, nest);
	}
}

static void save_entries(const struct kbd_entries *entries, struct kbd_buf *buf)
{
	unsigned int i;
	size_t nest;

	kbd_put_u64(buf, KBD_A_ENTRIES_INDEX, entries->index);
	kbd_put_u64(buf, KBD_A_ENTRIES_FORGOTTEN, entries->forgotten);
	for (i = 0; i < entries->count; i++) {
		nest = kbd_nest(buf, KBD_A_ENTRY);
		kbd_put_text(buf, KBROKER_A_ENTRY_NAME, entries->entry[i].name);
		kbd_put_text(buf, KBROKER_A_ENTRY_VALUE, entries->entry[i].value);
		kbd_put_u64(buf, KBROKER_A_ENTRY_CREATED, entries->entry[i].created);
		kbd_put_u64(buf, KBD_ENTRY_CHANGED, entries->entry[i].changed);
		kbd_nest_end(buf, nest);
	}
	for (i = 0; i < entries->gones; i++) {
		nest = kbd_nest(buf, KBD_A_ENTRY);
		kbd_put_text(buf, KBROKER_A_ENTRY_NAME, entries->gone[i].name);
		kbd_put_u64(buf, KBD_ENTRY_CHANGED, entries->gone[i].index);
		kbd_nest_end(buf, nest);
	}
}

void kbd_topic_save(const struct kbd_topic *topic, struct kbd_buf *buf)
{
	kbd_put_text(buf, KBROKER_A_TOPIC_NAME, topic->name);
	kbd_put(buf, KBROKER_A_TOPIC_ID, topic->id, KBD_UUID_SIZE);
	kbd_put_u32(buf, KBROKER_A_TOPIC_PARTITIONS, topic->partitions);
	kbd_put_u16(buf, KBROKER_A_TOPIC_REPLICATION_FACTOR, topic->factor);
	if (topic->uid != KBD_UNSET)
		kbd_put_u32(buf, KBROKER_A_TOPIC_UID, topic->uid);
	if (topic->gid != KBD_UNSET)
		kbd_put_u32(buf, KBROKER_A_TOPIC_GID, topic->gid);
	if (topic->mode != KBD_UNSET)
		kbd_put_u16(buf, KBROKER_A_TOPIC_MODE, topic->mode);
	if (topic->undeleted)
		kbd_put_u32(buf, KBROKER_A_TOPIC_UNDELETED, topic->undeleted);
	save_configs(topic, KBROKER_A_TOPIC_CONFIG, buf);
}

static void save_topic(const struct kbd_topic *topic, struct kbd_buf *buf)
{
	size_t nest = kbd_nest(buf, KBD_A_TOPIC);
	u32 number;

	kbd_topic_save(topic, buf);
	kbd_nest_end(buf, nest);
	for (number = 0; number < topic->partitions; number++)
		save_partition(&topic->partition[number], NULL, number, buf);
	kbd_goals_save_topic(topic, buf);
}

static void save_deleted(const struct kbd_deleted *deleted, struct kbd_buf *buf)
{
	size_t nest = kbd_nest(buf, KBD_A_DELETED);

	kbd_put_u64(buf, KBD_A_INDEX, deleted->index);
	kbd_put_u8(buf, KBD_A_PURGE, deleted->purge);
	kbd_put_ids(buf, KBD_A_HOLDERS, deleted->holder, deleted->holders);
	kbd_nest_end(buf, nest);
	save_topic(deleted->topic, buf);
}

void kbd_state_save_brokers(const struct kbd_state *state, bool listeners, struct kbd_buf *buf)
{
	unsigned int i;

	for (i = 0; i < state->brokers.count; i++)
		save_broker(state, i, listeners, buf);
}

void kbd_state_save_moves(const struct kbd_state *state, struct kbd_buf *buf)
{
	const struct kbd_topic *topic;
	unsigned int i;
	u32 number;

	for (i = 0; i < state->topics; i++) {
		topic = state->by_name[i];
		for (number = 0; number < topic->partitions && buf->len < KBD_MOVES_BYTES; number++)
			if (topic->partition[number].target.count)
				save_partition(&topic->partition[number], topic->name, number, buf);
	}
}

void kbd_state_save_lost(const struct kbd_ref *ref, s32 id, bool last, struct kbd_buf *buf)
{
	size_t nest = kbd_nest(buf, KBD_A_PARTITION);

	put_partition(&ref->topic->partition[ref->partition], ref->topic->name, ref->partition, buf);
	kbd_put_u32(buf, KBD_A_LOST, id);
	kbd_put_u8(buf, KBD_A_LAST, last);
	kbd_nest_end(buf, nest);
}

void kbd_state_save(const struct kbd_state *state, struct kbd_buf *buf)
{
	unsigned int i;
	size_t nest;

	kbd_begin(buf, KBD_SNAPSHOT);
	nest = kbd_nest(buf, KBD_A_CLUSTER);
	kbd_put(buf, KBROKER_A_CLUSTER_CLUSTER_ID, state->cluster_id, KBD_UUID_SIZE);
	kbd_nest_end(buf, nest);
	kbd_put_u64(buf, KBD_A_INDEX, state->index);
	kbd_put_u64(buf, KBD_A_EPOCH, state->next_epoch);
	if (state->level >= 1) {
		kbd_put_u32(buf, KBD_A_LEVEL, state->level);
		kbd_put_u32(buf, KBD_A_EPOCH_FLOOR, state->epoch_floor);
		save_configs(&state->defaults, KBD_A_DEFAULT, buf);
	}
	if (state->level >= KBD_ENTRIES_LEVEL)
		save_entries(&state->entries, buf);
	if (state->recovering)
		kbd_put_u8(buf, KBD_A_RECOVERING, 1);
	if (state->rescuing)
		kbd_put_u8(buf, KBD_A_RESCUING, 1);
	if (state->found.len)
		kbd_put_raw(buf, state->found.data, state->found.len);
	kbd_state_save_brokers(state, true, buf);
	if (state->level >= KBD_GOALS_LEVEL)
		kbd_goals_save(state, buf);
	for (i = 0; i < state->topics; i++)
		save_topic(state->by_name[i], buf);
	for (i = 0; i < state->deletions; i++)
		save_deleted(&state->deleted[i], buf);
	if (state->level < KBD_HISTORY_LEVEL)
		return;
	kbd_put_u64(buf, KBD_A_HISTORY, state->history);
	kbd_put_u64(buf, KBD_A_CHECKSUM, kbd_checksum(0, buf->data, buf->len));
}

/* Has a snapshot without a checksum lost its end? The first attributes say whether it had one. */
static bool snapshot_is_short(const u8 *data, size_t len)
{
	size_t pos = KBD_HEADER_SIZE;
	struct kbd_attr attr;
	bool begun = false;

	if (len && data[0] > KBD_VERSION)
		return false;
	while (kbd_each(data, len, &pos, &attr)) {
		if (attr.type == KBD_A_LEVEL && attr.len == 4 &&
		    kbd_u32(&attr) >= KBD_HISTORY_LEVEL)
			return true;
		begun |= attr.type == KBD_A_EPOCH;
	}
	return !begun || pos != len;
}

/* Snapshots with a checksum end in KBD_A_HISTORY and KBD_A_CHECKSUM. Look for either, as one may be damaged. */
bool kbd_snapshot_is_damaged(const void *data, size_t len)
{
	static const u8 history[] = { 12, 0, KBD_A_HISTORY, 0 }, checksum[] = { 12, 0, KBD_A_CHECKSUM, 0 };
	const u8 *end = (const u8 *)data + len;

	if (len < KBD_HEADER_SIZE + 24 || (memcmp(end - 24, history, 4) && memcmp(end - 12, checksum, 4)))
		return snapshot_is_short(data, len);
	return memcmp(end - 12, checksum, 4) || kbd_get_be64(end - 8) != kbd_checksum(0, data, len - 12);
}

static bool load_broker(struct kbd_state *state, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_A_END], cluster[KBROKER_A_CLUSTER_MAX + 1];
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_member *member;
	struct kbd_broker *broker;
	s32 id;

	kbd_open(nest, attr, KBD_A_END);
	if (!attr[KBD_A_CLUSTER].data || !attr[KBD_A_PEER].data ||
	    state->brokers.count == KBD_BROKERS_MAX)
		return false;
	kbd_open(&attr[KBD_A_CLUSTER], cluster, KBROKER_A_CLUSTER_MAX + 1);
	kbd_open(&attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	if (id < 0 || kbd_member_find(state, id) ||
	    !cluster[KBROKER_A_CLUSTER_DIRECTORY_ID].data ||
	    !cluster[KBROKER_A_CLUSTER_INCARNATION].data)
		return false;
	member = kbd_state_add_broker(state, id);
	broker = kbd_broker_find(&state->brokers, id);
	memcpy(broker->directory_id, cluster[KBROKER_A_CLUSTER_DIRECTORY_ID].data, KBD_UUID_SIZE);
	memcpy(member->incarnation, cluster[KBROKER_A_CLUSTER_INCARNATION].data, KBD_UUID_SIZE);
	broker->epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	broker->fenced = kbd_u8(&peer[KBROKER_A_PEER_FENCED]);
	broker->stopping = kbd_u8(&attr[KBD_A_STOPPING]);
	snprintf(broker->rack, sizeof(broker->rack), "%s", kbd_text(&peer[KBROKER_A_PEER_RACK]));
	snprintf(member->address, sizeof(member->address), "%s",
		 kbd_text(&peer[KBROKER_A_PEER_ADDRESS]));
	member->port = kbd_u16(&peer[KBROKER_A_PEER_PORT]);
	snprintf(member->host, sizeof(member->host), "%s",
		 kbd_text(&peer[KBROKER_A_PEER_ADVERTISED_HOST]));
	member->host_port = kbd_u16(&peer[KBROKER_A_PEER_ADVERTISED_PORT]);
	member->registered = kbd_u64(&attr[KBD_A_INDEX]);
	kbd_buf_set(&member->listeners, attr[KBD_A_LISTENERS].data, attr[KBD_A_LISTENERS].len);
	return true;
}

static bool load_config(struct kbd_topic *topic, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBROKER_A_CONFIG_MAX + 1];

	kbd_open(nest, attr, KBROKER_A_CONFIG_MAX + 1);
	return attr[KBROKER_A_CONFIG_VALUE].data &&
	       kbd_topic_set_config(topic, kbd_text(&attr[KBROKER_A_CONFIG_NAME]),
				    kbd_text(&attr[KBROKER_A_CONFIG_VALUE]));
}

static bool load_entry(struct kbd_entries *entries, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_ENTRY_CHANGED + 1];
	struct kbd_entry *entry;

	kbd_open(nest, attr, KBD_ENTRY_CHANGED + 1);
	if (!attr[KBROKER_A_ENTRY_NAME].data)
		return false;
	if (!attr[KBROKER_A_ENTRY_VALUE].data) {
		kbd_entries_remember(entries, kbd_text(&attr[KBROKER_A_ENTRY_NAME]),
				     kbd_u64(&attr[KBD_ENTRY_CHANGED]));
		return true;
	}
	entry = kbd_entries_set(entries, kbd_text(&attr[KBROKER_A_ENTRY_NAME]),
				kbd_text(&attr[KBROKER_A_ENTRY_VALUE]), 0);
	if (!entry)
		return false;
	entry->created = kbd_u64(&attr[KBROKER_A_ENTRY_CREATED]);
	entry->changed = kbd_u64(&attr[KBD_ENTRY_CHANGED]);
	return true;
}

static void load_deleted(struct kbd_state *state, const struct kbd_attr *nest,
			 struct kbd_topic *topic)
{
	struct kbd_deleted *deleted = deleted_put(state, topic);
	struct kbd_attr attr[KBD_A_END];
	unsigned int i;

	kbd_open(nest, attr, KBD_A_END);
	deleted->index = kbd_u64(&attr[KBD_A_INDEX]);
	deleted->purge = kbd_u8(&attr[KBD_A_PURGE]);
	for (i = 0; i < attr[KBD_A_HOLDERS].len / 4u; i++)
		add_holder(deleted, kbd_get_be32(attr[KBD_A_HOLDERS].data + 4 * i));
}

static void load_found(struct kbd_state *state, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];

	kbd_open(nest, attr, KBD_A_END);
	kbd_open(&attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	kbd_state_add_found(state, kbd_u32(&peer[KBROKER_A_PEER_ID]), kbd_u64(&peer[KBROKER_A_PEER_EPOCH]),
			    &attr[KBD_A_TOPIC]);
}

bool kbd_topic_load(struct kbd_topic *topic, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBROKER_A_TOPIC_MAX + 1], next;
	size_t pos = 0;

	kbd_open(nest, attr, KBROKER_A_TOPIC_MAX + 1);
	topic->factor = kbd_u16(&attr[KBROKER_A_TOPIC_REPLICATION_FACTOR]);
	if (attr[KBROKER_A_TOPIC_UID].data)
		topic->uid = kbd_u32(&attr[KBROKER_A_TOPIC_UID]);
	if (attr[KBROKER_A_TOPIC_GID].data)
		topic->gid = kbd_u32(&attr[KBROKER_A_TOPIC_GID]);
	if (attr[KBROKER_A_TOPIC_MODE].data)
		topic->mode = kbd_u16(&attr[KBROKER_A_TOPIC_MODE]);
	topic->undeleted = kbd_u32(&attr[KBROKER_A_TOPIC_UNDELETED]);
	while (kbd_each(nest->data, nest->len, &pos, &next))
		if (next.type == KBROKER_A_TOPIC_CONFIG && !load_config(topic, &next))
			return false;
	kbd_topic_derive(topic, 0);
	return true;
}

/* Load a topic from a snapshot. @deleted describes the topic's deletion; NULL if it was not deleted. */
static struct kbd_topic *load_topic(struct kbd_state *state, const struct kbd_attr *nest,
				    const struct kbd_attr *deleted)
{
	struct kbd_attr attr[KBROKER_A_TOPIC_MAX + 1];
	struct kbd_topic *topic;
	u32 count;

	kbd_open(nest, attr, KBROKER_A_TOPIC_MAX + 1);
	count = kbd_u32(&attr[KBROKER_A_TOPIC_PARTITIONS]);
	if (!attr[KBROKER_A_TOPIC_ID].data || !attr[KBROKER_A_TOPIC_NAME].data || !count ||
	    count > KBROKER_TOPIC_PARTITIONS_MAX ||
	    (!deleted && (count > KBD_PARTITIONS_MAX - state->partitions ||
			  kbd_topic_find(state, kbd_text(&attr[KBROKER_A_TOPIC_NAME])))) ||
	    kbd_topic_by_id(state, attr[KBROKER_A_TOPIC_ID].data))
		return NULL;
	topic = topic_new(kbd_text(&attr[KBROKER_A_TOPIC_NAME]), attr[KBROKER_A_TOPIC_ID].data);
	topic_grow(topic, count);
	if (deleted) {
		load_deleted(state, deleted, topic);
	} else {
		topic_put(state, topic);
		state->partitions += count;
	}
	return kbd_topic_load(topic, nest) ? topic : NULL;
}

static bool load_partition(struct kbd_state *state, struct kbd_topic *topic, bool deleted,
			   u32 number, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_A_END], replica[KBROKER_A_REPLICA_MAX + 1];
	const struct kbd_set none = { 0 };
	struct kbd_partition *part;
	unsigned int i;

	kbd_open(nest, attr, KBD_A_END);
	if (!attr[KBD_A_REPLICA].data || !topic || number >= topic->partitions)
		return false;
	kbd_open(&attr[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
	part = &topic->partition[number];
	if (kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION]) != number ||
	    !kbd_ids(&replica[KBROKER_A_REPLICA_REPLICAS], &part->replicas) ||
	    !kbd_ids(&replica[KBROKER_A_REPLICA_ISR], &part->isr) ||
	    !kbd_ids(&replica[KBROKER_A_REPLICA_ELR], &part->elr) ||
	    !kbd_ids(&attr[KBD_A_DOUBTED], &part->doubted) ||
	    !kbd_ids(&attr[KBD_A_TARGET], &part->target) ||
	    !kbd_ids(&attr[KBD_A_FROM], &part->from))
		return false;
	for (i = 0; i < attr[KBD_A_ADDED].len / 4u; i++)
		part->added[i] = kbd_get_be32(attr[KBD_A_ADDED].data + 4 * i);
	part->leader = kbd_u32(&replica[KBROKER_A_REPLICA_LEADER]);
	part->leader_epoch = kbd_u32(&replica[KBROKER_A_REPLICA_LEADER_EPOCH]);
	part->partition_epoch = kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION_EPOCH]);
	part->unclean_epoch = kbd_u32(&attr[KBD_A_UNCLEAN_EPOCH]);
	part->keeps_min = kbd_u8(&attr[KBD_A_KEEPS_MIN]);
	/* Skip the checks for a deleted topic: its brokers may have left the cluster since. */
	if (deleted)
		return true;
	for (i = 0; i < part->replicas.count; i++)
		if (!kbd_member_find(state, part->replicas.id[i]))
			return false;
	kbd_state_index(state, topic, number, &none);
	return !kbd_partition_check(part, &state->brokers);
}

static bool load_all(struct kbd_state *state, const struct kbd_message *msg)
{
	struct kbd_attr cluster[KBROKER_A_CLUSTER_MAX + 1], attr;
	struct kbd_attr deletion = { 0 };
	struct kbd_topic *topic = NULL;
	size_t pos = 0;
	u32 number = 0;
	bool ok = true;

	if (msg->kind != KBD_SNAPSHOT || !msg->attr[KBD_A_CLUSTER].data)
		return false;
	kbd_open(&msg->attr[KBD_A_CLUSTER], cluster, KBROKER_A_CLUSTER_MAX + 1);
	if (!cluster[KBROKER_A_CLUSTER_CLUSTER_ID].data)
		return false;
	memcpy(state->cluster_id, cluster[KBROKER_A_CLUSTER_CLUSTER_ID].data, KBD_UUID_SIZE);
	state->index = kbd_u64(&msg->attr[KBD_A_INDEX]);
	state->history = kbd_u64(&msg->attr[KBD_A_HISTORY]);
	state->next_epoch = kbd_u64(&msg->attr[KBD_A_EPOCH]);
	kbd_state_set_level(state, kbd_u32(&msg->attr[KBD_A_LEVEL]));
	state->epoch_floor = kbd_u32(&msg->attr[KBD_A_EPOCH_FLOOR]);
	state->recovering = kbd_u8(&msg->attr[KBD_A_RECOVERING]);
	state->rescuing = kbd_u8(&msg->attr[KBD_A_RESCUING]);
	state->entries.index = kbd_u64(&msg->attr[KBD_A_ENTRIES_INDEX]);
	state->entries.forgotten = kbd_u64(&msg->attr[KBD_A_ENTRIES_FORGOTTEN]);
	while (ok && kbd_each(msg->body, msg->len, &pos, &attr)) {
		switch (attr.type) {
		case KBD_A_DEFAULT:
			ok = load_config(&state->defaults, &attr);
			break;
		case KBD_A_ENTRY:
			ok = load_entry(&state->entries, &attr);
			break;
		case KBD_A_FOUND:
			load_found(state, &attr);
			break;
		case KBD_A_BROKER:
			ok = load_broker(state, &attr);
			break;
		case KBD_A_GOAL:
		case KBD_A_PROGRESS:
		case KBD_A_NODE:
		case KBD_A_MOVE:
			ok = kbd_goals_load(state, topic, &attr);
			break;
		case KBD_A_DELETED:
			deletion = attr;
			break;
		case KBD_A_TOPIC:
			/* the previous topic must have all its partitions */
			if (topic && number != topic->partitions)
				return false;
			/* Deleted topics come last, each after its KBD_A_DELETED. */
			topic = load_topic(state, &attr, deletion.data ? &deletion : NULL);
			number = 0;
			ok = topic;
			break;
		case KBD_A_PARTITION:
			ok = load_partition(state, topic, deletion.data, number++, &attr);
			break;
		}
	}
	return ok && (!topic || number == topic->partitions);
}

struct kbd_state *kbd_state_load(const void *data, size_t len, char *why)
{
	struct kbd_state *state;
	struct kbd_message msg;

	if (kbd_decode(&msg, data, len, why))
		return NULL;
	state = kbd_state_new();
	if (load_all(state, &msg))
		return state;
	snprintf(why, KBD_WHY_SIZE, "the snapshot is inconsistent");
	kbd_state_free(state);
	return NULL;
}
