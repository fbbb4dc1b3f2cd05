// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The commands that change the replicated state. They use no clock, no random
 * numbers and no I/O, so that every daemon gets the same result. election.c chooses
 * leaders and replicas.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "adopt.h"
#include "goals.h"
#include "recover.h"
#include "state.h"

/* Highest first leader epoch that an upgrade sets; it leaves as many for later */
#define EPOCH_FLOOR_MAX	(1 << 30)
/* Highest broker epoch that a recovery accepts: ids of producers have no room for more */
#define BROKER_EPOCH_MAX	(1LL << 34)
/* The topic with the offsets that consumer groups commit */
#define OFFSETS_TOPIC	"__consumer_offsets"

/**
 * struct apply - a command that is being carried out
 * @state: the state that it changes
 * @msg: the command
 * @result: its result
 */
struct apply {
	struct kbd_state *state;
	const struct kbd_message *msg;
	struct kbd_result *result;
};

__attribute__((format(printf, 3, 4)))
static void refuse(struct apply *apply, int err, const char *fmt, ...)
{
	va_list ap;

	apply->result->err = err;
	va_start(ap, fmt);
	vsnprintf(apply->result->text, sizeof(apply->result->text), fmt, ap);
	va_end(ap);
}

static void refuse_decision(struct apply *apply, enum kbd_refusal refusal)
{
	static const struct {
		int err;
		const char *text;
	} why[] = {
		[KBD_NOT_LEADER] = { EREMOTE, "the broker does not lead the partition" },
		[KBD_FENCED_EPOCH] = { ESTALE, "the leader epoch or the broker epoch is outdated" },
		[KBD_STALE] = { EAGAIN, "the partition has changed in the meantime" },
		[KBD_INELIGIBLE] = { EHOSTUNREACH,
			"a broker in the request is not registered, is fenced or stopping, or was restarted" },
		[KBD_INVALID] = { EINVAL, "the list of replicas or of in-sync replicas is invalid" },
	};

	if (refusal != KBD_OK && refusal != KBD_NOTHING)
		refuse(apply, why[refusal].err, "%s", why[refusal].text);
}

/*
 * Refuse the command if a broker in @replicas is not registered, or is leaving and not in @had.
 * Return: false if refused.
 */
static bool all_known(struct apply *apply, const struct kbd_set *replicas, const struct kbd_set *had)
{
	int i;

	for (i = 0; i < replicas->count; i++) {
		if ((kbd_goals_flags(apply->state, replicas->id[i]) & KBD_NODE_IS_LEAVING) &&
		    !kbd_set_has(had, replicas->id[i])) {
			refuse(apply, EHOSTUNREACH, "broker %d is leaving: choose another one", replicas->id[i]);
			return false;
		}
		if (kbd_member_find(apply->state, replicas->id[i]))
			continue;
		refuse(apply, EHOSTUNREACH, "broker %d does not exist", replicas->id[i]);
		return false;
	}
	return true;
}

/* ---- partitions ---- */

/* Note that partition @number has changed; its replicas were @before. */
static void touched(struct apply *apply, struct kbd_topic *topic, u32 number,
		    const struct kbd_set *before)
{
	kbd_state_touch(apply->state, topic, number, before);
}

/* Note that the command creates, deletes or alters a topic; it does so to one at most. */
static void touched_topic(struct apply *apply, const struct kbd_topic *topic)
{
	apply->state->touched.topics = true;
	memcpy(apply->state->touched.topic, topic->id, KBD_UUID_SIZE);
}

static void update(struct apply *apply, struct kbd_topic *topic, u32 number)
{
	struct kbd_partition *part = &topic->partition[number];
	struct kbd_set before = part->replicas;

	if (kbd_partition_update(part, &apply->state->brokers))
		touched(apply, topic, number, &before);
}

/*
 * Update partition @number after a change of its topic's configs; its minimum was @min_isr.
 * From level 1 on the minimum is a part of the state that the brokers get.
 */
static void update_configs(struct apply *apply, struct kbd_topic *topic, u32 number, u8 min_isr)
{
	struct kbd_partition *part = &topic->partition[number];
	s32 epoch = part->partition_epoch;

	update(apply, topic, number);
	if (apply->state->level < 1 || part->min_isr == min_isr || part->partition_epoch != epoch)
		return;
	part->partition_epoch++;
	touched(apply, topic, number, &part->replicas);
}

void kbd_apply_configs(struct kbd_state *state, struct kbd_topic *topic)
{
	struct apply apply = { .state = state };
	u8 min_isr = topic->partition[0].min_isr;
	u32 i;

	kbd_topic_derive(topic, 0);
	for (i = 0; i < topic->partitions; i++)
		update_configs(&apply, topic, i, min_isr);
	touched_topic(&apply, topic);
}

/**
 * enum trust - which records a restarted broker still has
 * @TRUST: all
 * @TRUST_SYNCED: those that were synced to the disk and are not damaged, because it stopped uncleanly
 * @TRUST_NOT: none, because its directory is a new one
 */
enum trust {
	TRUST,
	TRUST_SYNCED,
	TRUST_NOT,
};

/* Broker @id may lack records of @part. Return: true if anything changed. */
static bool distrust(const struct kbd_state *state, struct kbd_partition *part, s32 id, enum trust trust)
{
	return kbd_partition_forget(part, id, trust == TRUST_NOT) ||
	       (state->level >= KBD_COMPARE_LEVEL && kbd_partition_doubt(part, id));
}

/*
 * Update the partitions of broker @id after it has changed. The end of a reassignment
 * removes partitions from the broker's list, so loop over a copy.
 */
static void update_broker(struct apply *apply, s32 id, enum trust trust)
{
	const struct kbd_refs *refs = &kbd_member_find(apply->state, id)->replicas;
	struct kbd_ref *list;
	unsigned int count = refs->count, i;

	if (!count)
		return;
	list = malloc(count * sizeof(*list));
	if (!list)
		abort();
	memcpy(list, refs->ref, count * sizeof(*list));
	for (i = 0; i < count; i++) {
		struct kbd_partition *part = &list[i].topic->partition[list[i].partition];
		struct kbd_set before = part->replicas;
		bool changed = false;

		if (trust != TRUST)
			changed = distrust(apply->state, part, id, trust);
		changed |= kbd_partition_update(part, &apply->state->brokers);
		if (changed)
			touched(apply, list[i].topic, list[i].partition, &before);
	}
	free(list);
}

/*
 * Do the same for deleted topics: a broker that has lost their records must not count as in sync
 * when they come back.
 */
static void update_deleted(struct kbd_state *state, s32 id, enum trust trust)
{
	struct kbd_deleted *deleted;
	unsigned int i = state->deletions;
	u32 number;

	while (trust != TRUST && i--) {
		deleted = &state->deleted[i];
		if (trust == TRUST_NOT)
			kbd_state_drop_holder(state, deleted, id);
		else
			for (number = 0; number < deleted->topic->partitions; number++)
				distrust(state, &deleted->topic->partition[number], id, trust);
	}
}

/* ---- brokers ---- */

void kbd_apply_broker(struct kbd_state *state, s32 id)
{
	update_broker(&(struct apply) { .state = state }, id, TRUST);
}

/* From now on the kernels can be told that they have all entries, even if there are none. */
static void begin_entries(struct kbd_state *state)
{
	if (state->level >= KBD_ENTRIES_LEVEL && !state->entries.index)
		state->entries.index = state->index;
}

static void apply_init(struct apply *apply)
{
	struct kbd_attr attr[KBROKER_A_CLUSTER_MAX + 1];
	static const u8 none[KBD_UUID_SIZE];

	kbd_open(&apply->msg->attr[KBD_A_CLUSTER], attr, KBROKER_A_CLUSTER_MAX + 1);
	if (!attr[KBROKER_A_CLUSTER_CLUSTER_ID].data)
		return refuse(apply, EINVAL, "the cluster id is missing");
	if (memcmp(apply->state->cluster_id, none, KBD_UUID_SIZE))
		return refuse(apply, EEXIST, "the cluster already has an id");
	memcpy(apply->state->cluster_id, attr[KBROKER_A_CLUSTER_CLUSTER_ID].data, KBD_UUID_SIZE);
	kbd_state_set_level(apply->state, kbd_u32(&apply->msg->attr[KBD_A_LEVEL]));
	begin_entries(apply->state);
	apply->state->goals.heal = apply->state->level >= KBD_GOALS_LEVEL;
	apply->state->touched.brokers = true;
}

/*
 * Have the log of committed offsets compacted, as in Kafka (level 2). Before, its leaders write it
 * anew. Return: false if nothing changed.
 */
static bool compact_offsets(const struct kbd_state *state, struct kbd_topic *topic)
{
	return state->level >= 2 && !strcmp(topic->name, OFFSETS_TOPIC) &&
	       !kbd_topic_config(topic, "cleanup.policy") &&
	       kbd_topic_set_config(topic, "cleanup.policy", "compact");
}

/*
 * Level 0 did not remember the leader epochs of deleted topics. But no command raised that of a
 * partition by more than two, so all of them are below twice the number of commands.
 */
static void apply_upgrade(struct apply *apply)
{
	u32 level = kbd_u32(&apply->msg->attr[KBD_A_LEVEL]);
	struct kbd_state *state = apply->state;

	struct kbd_topic *offsets = kbd_topic_find(state, OFFSETS_TOPIC);

	if (!state->level && level)
		state->epoch_floor = state->index < EPOCH_FLOOR_MAX / 2 ? 2 * state->index :
									  EPOCH_FLOOR_MAX;
	if (level > state->level)
		kbd_state_set_level(state, level);
	begin_entries(state);
	if (offsets && compact_offsets(state, offsets))
		touched_topic(apply, offsets);
	apply->result->epoch = state->level;
}

/**
 * struct registration - the data in a broker's registration
 * @id: node.id
 * @directory: directory.id
 * @incarnation: random number of this start
 * @cluster: cluster.id
 * @clean: the broker was stopped cleanly when its epoch was @previous
 * @previous: the highest broker epoch that it has had, or -1
 * @peer: its addresses and rack
 */
struct registration {
	s32 id;
	const u8 *directory;
	const u8 *incarnation;
	const u8 *cluster;
	bool clean;
	s64 previous;
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
};

static bool registration_read(struct apply *apply, struct registration *reg)
{
	struct kbd_attr cluster[KBROKER_A_CLUSTER_MAX + 1], attr[KBD_A_END];

	kbd_open(&apply->msg->attr[KBD_A_BROKER], attr, KBD_A_END);
	kbd_open(&attr[KBD_A_CLUSTER], cluster, KBROKER_A_CLUSTER_MAX + 1);
	kbd_open(&attr[KBD_A_PEER], reg->peer, KBROKER_A_PEER_MAX + 1);
	reg->id = kbd_u32(&reg->peer[KBROKER_A_PEER_ID]);
	reg->directory = cluster[KBROKER_A_CLUSTER_DIRECTORY_ID].data;
	reg->incarnation = cluster[KBROKER_A_CLUSTER_INCARNATION].data;
	reg->cluster = cluster[KBROKER_A_CLUSTER_CLUSTER_ID].data;
	reg->clean = kbd_u8(&cluster[KBROKER_A_CLUSTER_CLEAN]);
	reg->previous = cluster[KBROKER_A_CLUSTER_PREVIOUS_EPOCH].data ?
			(s64)kbd_u64(&cluster[KBROKER_A_CLUSTER_PREVIOUS_EPOCH]) : -1;
	return reg->peer[KBROKER_A_PEER_ID].data && reg->id >= 0 && reg->directory &&
	       reg->incarnation && reg->cluster;
}

/* Store the addresses and the rack, which may have changed. */
static void registration_endpoints(struct apply *apply, const struct registration *reg,
				   struct kbd_broker *broker, struct kbd_member *member)
{
	struct kbd_member old = *member;
	struct kbd_broker was = *broker;

	snprintf(member->address, sizeof(member->address), "%s",
		 kbd_text(&reg->peer[KBROKER_A_PEER_ADDRESS]));
	member->port = kbd_u16(&reg->peer[KBROKER_A_PEER_PORT]);
	snprintf(member->host, sizeof(member->host), "%s",
		 kbd_text(&reg->peer[KBROKER_A_PEER_ADVERTISED_HOST]));
	member->host_port = kbd_u16(&reg->peer[KBROKER_A_PEER_ADVERTISED_PORT]);
	snprintf(broker->rack, sizeof(broker->rack), "%s",
		 kbd_text(&reg->peer[KBROKER_A_PEER_RACK]));
	if (strcmp(old.address, member->address) || old.port != member->port ||
	    strcmp(old.host, member->host) || old.host_port != member->host_port ||
	    strcmp(was.rack, broker->rack))
		apply->state->touched.brokers = true;
}

static void apply_register(struct apply *apply)
{
	struct kbd_state *state = apply->state;
	struct kbd_broker *broker;
	struct kbd_member *member;
	struct registration reg;
	enum trust trust = TRUST;

	if (!registration_read(apply, &reg))
		return refuse(apply, EINVAL, "the broker's registration lacks an id");
	if (memcmp(reg.cluster, state->cluster_id, KBD_UUID_SIZE))
		return refuse(apply, EXDEV, "broker %d belongs to another cluster", reg.id);
	if (kbd_goals_departed(state, reg.id))
		return refuse(apply, EIDRM, "node %d has left the cluster: stop it, or let it join again", reg.id);
	if (state->recovering && reg.previous >= state->next_epoch && reg.previous < BROKER_EPOCH_MAX)
		state->next_epoch = reg.previous + 1;
	/* The broker may have topics that this old state lacks, and would delete them. */
	if (reg.previous >= state->next_epoch)
		return refuse(apply, ESTALE,
			      "broker %d had epoch %lld, which the cluster's daemons never assigned: their log may be an old copy, see OLD COPIES in kbrokerd(8)",
			      reg.id, (long long)reg.previous);
	broker = kbd_broker_find(&state->brokers, reg.id);
	member = kbd_member_find(state, reg.id);
	if (broker && !memcmp(member->incarnation, reg.incarnation, KBD_UUID_SIZE) &&
	    !memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE)) {
		/* The broker is still running; only its daemon was restarted. */
		registration_endpoints(apply, &reg, broker, member);
		apply->result->epoch = broker->epoch;
		return;
	}
	if (broker && !broker->fenced &&
	    memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE))
		return refuse(apply, EEXIST,
			      "another broker with id %d is active, with a different directory", reg.id);
	if (!broker) {
		if (state->brokers.count == KBD_BROKERS_MAX)
			return refuse(apply, ENOSPC, "a cluster can have at most %d brokers",
				      KBD_BROKERS_MAX);
		member = kbd_state_add_broker(state, reg.id);
		broker = kbd_broker_find(&state->brokers, reg.id);
		if (state->goals.heal && state->topics)
			broker->flags = KBD_NODE_IS_NEW;
	} else if (memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE)) {
		trust = TRUST_NOT;
	} else if (!reg.clean || reg.previous != broker->epoch) {
		trust = TRUST_SYNCED;
	}
	memcpy(broker->directory_id, reg.directory, KBD_UUID_SIZE);
	memcpy(member->incarnation, reg.incarnation, KBD_UUID_SIZE);
	broker->epoch = state->next_epoch++;
	/*
	 * This ends its leaderships (M5). The broker is unfenced after a heartbeat that shows that
	 * its daemon has applied this registration.
	 */
	broker->fenced = true;
	broker->stopping = false;
	member->registered = state->index;
	registration_endpoints(apply, &reg, broker, member);
	state->touched.brokers = true;
	apply->result->epoch = broker->epoch;
	update_broker(apply, reg.id, trust);
	update_deleted(state, reg.id, trust);
}

static void apply_sessions(struct apply *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1];
	s32 changed[KBD_BROKERS_MAX];
	unsigned int count = 0, i;
	struct kbd_broker *broker;
	size_t pos = 0;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_PEER)
			continue;
		kbd_open(&attr, peer, KBROKER_A_PEER_MAX + 1);
		broker = kbd_broker_find(&apply->state->brokers,
					 kbd_u32(&peer[KBROKER_A_PEER_ID]));
		if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]) ||
		    broker->fenced == !!kbd_u8(&peer[KBROKER_A_PEER_FENCED]) ||
		    count == KBD_BROKERS_MAX)
			continue;
		broker->fenced = !broker->fenced;
		/* A node that healing has replaced comes back as a newcomer. */
		if (broker->flags & KBD_NODE_IS_REPLACED)
			broker->flags = (broker->flags & ~KBD_NODE_IS_REPLACED) | KBD_NODE_IS_NEW;
		changed[count++] = broker->id;
	}
	/* Only now, so that no broker is elected that the same command fences. */
	for (i = 0; i < count; i++)
		update_broker(apply, changed[i], TRUST);
	apply->state->touched.brokers = count;
}

void kbd_apply_remove(struct kbd_state *state, s32 id)
{
	update_deleted(state, id, TRUST_NOT);
	kbd_state_del_broker(state, id);
	state->touched.brokers = true;
	kbd_recover_try_end(state);
}

static void apply_remove(struct apply *apply)
{
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_broker *broker;
	s32 id;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	broker = kbd_broker_find(&apply->state->brokers, id);
	if (!peer[KBROKER_A_PEER_ID].data || !broker)
		return refuse(apply, ENOENT, "broker %d does not exist", id);
	if (!broker->fenced)
		return refuse(apply, EBUSY, "broker %d is still active: stop it first", id);
	if (kbd_member_find(apply->state, id)->replicas.count)
		return refuse(apply, EBUSY, "broker %d still has replicas of %u partitions: reassign them first",
			      id, kbd_member_find(apply->state, id)->replicas.count);
	kbd_apply_remove(apply->state, id);
}

/* ---- recovery from an old copy (level 4) ---- */

static void apply_recover(struct apply *apply)
{
	struct kbd_state *state = apply->state;
	unsigned int i;

	if (state->level < KBD_RECOVER_LEVEL)
		return refuse(apply, EOPNOTSUPP, "%s", kbd_level_low);
	if (state->recovering && state->brokers.count)
		return refuse(apply, EALREADY,
			      "the recovery has begun, and waits for broker %d: start it, or restart it if it is running",
			      kbd_recover_awaited(state));
	for (i = 0; i < state->brokers.count; i++)
		if (!state->brokers.broker[i].fenced)
			return refuse(apply, EBUSY, "broker %d is still active: stop all brokers first",
				      state->brokers.broker[i].id);
	kbd_recover_begin(state);
}

static void apply_found(struct apply *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1];
	const struct kbd_message *msg = apply->msg;
	struct kbd_state *state = apply->state;
	const struct kbd_attr end = { 0 };
	const struct kbd_broker *broker;
	size_t pos = 0;

	kbd_open(&msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (!state->recovering || !broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return refuse(apply, ESTALE, "the controller does not wait for this report");
	if (state->found.len + msg->len > KBD_FOUND_BYTES_MAX)
		return refuse(apply, E2BIG, "the brokers have reported too many topics");
	while (kbd_each(msg->body, msg->len, &pos, &attr))
		if (attr.type == KBD_A_TOPIC && !kbd_recover_is_valid(&attr))
			return refuse(apply, EINVAL, "broker %d has reported a malformed topic", broker->id);
	for (pos = 0; kbd_each(msg->body, msg->len, &pos, &attr);)
		if (attr.type == KBD_A_TOPIC)
			kbd_state_add_found(state, broker->id, broker->epoch, &attr);
	if (!kbd_u8(&msg->attr[KBD_A_LAST]))
		return;
	kbd_state_add_found(state, broker->id, broker->epoch, &end);
	kbd_recover_try_end(state);
}

/* ---- topics ---- */

static bool name_is_legal(const char *name)
{
	static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

	return *name && !name[strspn(name, legal)] && strcmp(name, ".") && strcmp(name, "..");
}

/* Find the topic of a request with @attr. Return: NULL if there is none; the request is refused then. */
static struct kbd_topic *request_topic(struct apply *apply, const struct kbd_attr *attr)
{
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const struct kbd_attr *id = &attr[KBROKER_A_REQUEST_TOPIC_ID];
	struct kbd_topic *topic = *name ? kbd_topic_find(apply->state, name) :
			id->data ? kbd_topic_by_id(apply->state, id->data) : NULL;

	if (!topic || (id->data && memcmp(topic->id, id->data, KBD_UUID_SIZE))) {
		refuse(apply, ENOENT, "topic '%.100s' does not exist", name);
		return NULL;
	}
	return topic;
}

static bool config_is_legal(struct apply *apply, const char *name, const char *value)
{
	char *end;

	if (!*name) {
		refuse(apply, EINVAL, "a config lacks a name");
		return false;
	}
	if (!strcmp(name, "min.insync.replicas") &&
	    (!strtoul(value, &end, 10) || *end || *value == '-')) {
		refuse(apply, EINVAL, "min.insync.replicas must be at least 1");
		return false;
	}
	return true;
}

/* Check and count the configs of a request. Return: -1 if it was refused. */
static int configs_check(struct apply *apply)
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

static void configs_set(struct apply *apply, struct kbd_topic *topic)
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

static void owner_set(struct apply *apply, struct kbd_topic *topic)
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

/* Number of brokers that can get new partitions */
static unsigned int usable(const struct kbd_brokers *brokers)
{
	struct kbd_order order;

	kbd_place_order(brokers, &order);
	return order.count;
}

/* Make the first partitions of different topics start at different brokers, the same on every daemon. */
static unsigned int place_start(const u8 *id)
{
	return kbd_get_be32(id) % 65536;
}

/*
 * Choose the replicas of @count new partitions from number @first on, and store them in
 * @part; the state does not change. Return: false if the request was refused.
 */
static bool partitions_make(struct apply *apply, struct kbd_partition *part, u32 first,
			    u32 count, unsigned int factor, const u8 *id)
{
	const struct kbd_attr *assignment = &apply->msg->attr[KBROKER_A_REQUEST_ASSIGNMENT];
	const struct kbd_brokers *brokers = &apply->state->brokers;
	enum kbd_refusal refusal;
	struct kbd_set replicas;
	struct kbd_order order;
	size_t pos = 0;
	u32 i;

	kbd_place_order(brokers, &order);
	for (i = 0; i < count; i++) {
		if (!assignment->data)
			refusal = kbd_place(brokers, &order, place_start(id), first + i, factor,
					    &replicas);
		else
			refusal = assignment_next(assignment, &pos, &replicas) ? KBD_OK : KBD_INVALID;
		if (refusal == KBD_TOO_FEW) {
			refuse(apply, ENOLINK, "replication factor %u is larger than the number of active brokers, %u",
			       factor, usable(brokers));
			return false;
		}
		if (refusal == KBD_OK && !all_known(apply, &replicas, &part[i].replicas))
			return false;
		if (refusal == KBD_OK)
			refusal = kbd_partition_init(&part[i], brokers, &replicas, 1);
		if (refusal != KBD_OK) {
			refuse_decision(apply, refusal);
			return false;
		}
		part[i].leader_epoch = apply->state->epoch_floor;
		if (assignment->data && apply->state->level >= KBD_GOALS_LEVEL)
			part[i].flags = KBD_PART_PINNED;
	}
	if (assignment->data && pos != assignment->len) {
		refuse(apply, EINVAL, "the replica assignment must list brokers for %u partitions", count);
		return false;
	}
	return true;
}

static void partitions_add(struct apply *apply, struct kbd_topic *topic,
			   const struct kbd_partition *part, u32 count)
{
	const struct kbd_set none = { 0 };
	u32 first = topic->partitions, i;

	kbd_topic_grow(apply->state, topic, first + count);
	memcpy(&topic->partition[first], part, count * sizeof(*part));
	kbd_topic_derive(topic, first);
	for (i = 0; i < count; i++)
		touched(apply, topic, first + i, &none);
	touched_topic(apply, topic);
}

static unsigned int default_factor(const struct kbd_brokers *brokers)
{
	unsigned int count = usable(brokers);

	return count < 3 ? count : 3;
}

/* Number of partitions in an assignment; 0 if there is none */
static u32 assignment_count(const struct kbd_attr *assignment, unsigned int *factor)
{
	struct kbd_set replicas;
	size_t pos = 0;
	u32 count = 0;

	if (!assignment->data)
		return 0;
	while (pos < assignment->len && assignment_next(assignment, &pos, &replicas)) {
		*factor = replicas.count;
		count++;
	}
	return count;
}

static bool room_for(struct apply *apply, u32 count, u32 already)
{
	if (count > KBROKER_TOPIC_PARTITIONS_MAX - already) {
		refuse(apply, EINVAL, "a topic can have at most %d partitions",
		       KBROKER_TOPIC_PARTITIONS_MAX);
		return false;
	}
	if (count > KBD_PARTITIONS_MAX - apply->state->partitions) {
		refuse(apply, ENOSPC, "a cluster can have at most %d partitions", KBD_PARTITIONS_MAX);
		return false;
	}
	return true;
}

static void apply_topic_new(struct apply *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const u8 *id = attr[KBROKER_A_REQUEST_TOPIC_ID].data;
	unsigned int factor = kbd_u16(&attr[KBROKER_A_REQUEST_REPLICATION_FACTOR]);
	u32 count = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITIONS]);
	u32 assigned = assignment_count(&attr[KBROKER_A_REQUEST_ASSIGNMENT], &factor);
	unsigned int staying = kbd_goals_staying(apply->state, KBD_NO_BROKER);
	int configs = configs_check(apply);
	struct kbd_partition *part;
	struct kbd_topic *topic;
	char majority[12];

	if (configs < 0)
		return;
	if (!name_is_legal(name))
		return refuse(apply, EROFS, "'%.100s' is not a valid topic name", name);
	if (!id)
		return refuse(apply, EINVAL, "the topic's id is missing");
	topic = kbd_topic_by_id(apply->state, id);
	/* The same request was carried out before, but its answer was lost. */
	if ((topic && !strcmp(topic->name, name)) || kbd_deleted_find(apply->state, name, id))
		return;
	if (topic || kbd_topic_find(apply->state, name))
		return refuse(apply, EEXIST, "topic '%.100s' already exists", name);
	/* leave room for min.insync.replicas */
	if (configs >= KBD_CONFIGS_MAX)
		return refuse(apply, EINVAL, "a topic can have at most %d configs", KBD_CONFIGS_MAX);
	if (assigned)
		count = assigned;
	if (!count)
		count = 1;
	if (!factor)
		factor = default_factor(&apply->state->brokers);
	/* The kernel, which asks for these, also counts brokers that are leaving. */
	if (kbd_topic_is_internal(name) && staying < apply->state->brokers.count && factor > staying)
		factor = staying;
	if (!room_for(apply, count, 0))
		return;
	part = calloc(count, sizeof(*part));
	if (!part)
		abort();
	if (partitions_make(apply, part, 0, count, factor, id)) {
		topic = kbd_state_add_topic(apply->state, name, id);
		topic->factor = factor;
		owner_set(apply, topic);
		configs_set(apply, topic);
		/* Store it as a config of the topic, so that kernels and clients see it. */
		if (kbd_default_minimum(factor) > 1 && !kbd_topic_config(topic, "min.insync.replicas")) {
			snprintf(majority, sizeof(majority), "%u", kbd_default_minimum(factor));
			kbd_topic_set_config(topic, "min.insync.replicas", majority);
		}
		compact_offsets(apply->state, topic);
		partitions_add(apply, topic, part, count);
	}
	free(part);
}

static void apply_topic_set(struct apply *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	u32 count = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITIONS]), had;
	struct kbd_topic *topic = request_topic(apply, attr);
	int configs = configs_check(apply);
	struct kbd_partition *part = NULL;

	if (!topic || configs < 0)
		return;
	had = topic->partitions;
	if (configs > (int)(KBD_CONFIGS_MAX - topic->configs) && configs)
		return refuse(apply, EINVAL, "a topic can have at most %d configs", KBD_CONFIGS_MAX);
	if (count && count < had)
		return refuse(apply, EINVAL, "topic '%.100s' has %u partitions, and their number cannot be reduced",
			      topic->name, had);
	if (count > had) {
		if (!room_for(apply, count - had, had))
			return;
		part = calloc(count - had, sizeof(*part));
		if (!part)
			abort();
		if (!partitions_make(apply, part, had, count - had, topic->factor, topic->id)) {
			free(part);
			return;
		}
	}
	owner_set(apply, topic);
	configs_set(apply, topic);
	if (configs)
		kbd_apply_configs(apply->state, topic);
	if (part)
		partitions_add(apply, topic, part, count - had);
	free(part);
	touched_topic(apply, topic);
}

/* Let no later topic of this name have a leader epoch that @topic had (level 1). */
static void raise_floor(struct kbd_state *state, const struct kbd_topic *topic)
{
	u32 i;

	for (i = 0; state->level >= 1 && i < topic->partitions; i++)
		if (topic->partition[i].leader_epoch >= state->epoch_floor)
			state->epoch_floor = topic->partition[i].leader_epoch + 1;
}

/* The records of deleted topics named @name are to be removed. Return: false if there are none. */
static bool purge(struct apply *apply, const char *name, const u8 *id)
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
		touched_topic(apply, deleted->topic);
		some = true;
	}
	return some;
}

static void apply_topic_del(struct apply *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	const char *name = kbd_text(&attr[KBROKER_A_REQUEST_TOPIC]);
	const u8 *id = attr[KBROKER_A_REQUEST_TOPIC_ID].data;
	bool now = kbd_u8(&attr[KBROKER_A_REQUEST_NOW]);
	struct kbd_topic *topic;

	/* The topic was deleted before, but the answer was lost. */
	if (id && !kbd_topic_by_id(apply->state, id)) {
		if (now)
			purge(apply, name, id);
		return;
	}
	if (now && !id && !kbd_topic_find(apply->state, name) && purge(apply, name, NULL))
		return;
	topic = request_topic(apply, attr);
	if (!topic)
		return;
	raise_floor(apply->state, topic);
	touched_topic(apply, topic);
	if (apply->state->level >= 1)
		kbd_state_keep_topic(apply->state, topic, now);
	else
		kbd_state_del_topic(apply->state, topic);
}

/*
 * Remove replicas that a reassignment was adding and that were not in sync (level 2). Once it is over, nothing
 * would tell their brokers that older logs of theirs do not belong to these replicas.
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
static bool partitions_restore(struct apply *apply, const struct kbd_deleted *deleted,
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
		refuse(apply, EHOSTUNREACH, "all brokers that had partition %u of topic '%.100s' have left the cluster",
		       number, topic->name);
		return false;
	}
	return true;
}

static void apply_topic_undel(struct apply *apply)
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
	/* The same request was carried out before, but its answer was lost. */
	if (topic && !strcmp(topic->name, as))
		return;
	deleted = kbd_deleted_find(state, name, id);
	if (!deleted && id)
		return refuse(apply, ENOENT,
			      "no broker has kept the records of a deleted topic '%.60s', as far as the controller knows; see OLD COPIES in kbrokerd(8)",
			      name);
	if (!deleted || deleted->purge)
		return refuse(apply, ENOENT, "no broker has kept the records of a deleted topic '%.100s'", name);
	if (!name_is_legal(as))
		return refuse(apply, EROFS, "'%.100s' is not a valid topic name", as);
	if (kbd_topic_find(state, as))
		return refuse(apply, EEXIST, "topic '%.100s' already exists", as);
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
			touched(apply, topic, i, &none);
		touched_topic(apply, topic);
	}
	free(part);
}

/* A broker reports deleted topics of which it has no records. */
static void apply_forget(struct apply *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1], topic[KBROKER_A_TOPIC_MAX + 1];
	struct kbd_state *state = apply->state;
	const struct kbd_broker *broker;
	size_t pos = 0;
	unsigned int i;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return refuse(apply, ESTALE, "the broker has registered again in the meantime");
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

/* A broker's listeners (level 6). They stay when it restarts, until it reports others. */
static void apply_listen(struct apply *apply)
{
	const struct kbd_attr *list = &apply->msg->attr[KBD_A_LISTENERS];
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_state *state = apply->state;
	const struct kbd_broker *broker;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (state->level < KBD_LISTENERS_LEVEL)
		return refuse(apply, EOPNOTSUPP, "%s", kbd_level_low);
	if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return refuse(apply, ESTALE, "the broker has registered again in the meantime");
	if (list->len > KBD_LISTENERS_BYTES)
		return refuse(apply, E2BIG, "broker %d reports too many listeners", broker->id);
	kbd_buf_set(&kbd_member_find(state, broker->id)->listeners, list->data, list->len);
}

/* Change the configs that all brokers have by default (level 1). */
static void apply_broker_set(struct apply *apply)
{
	struct kbd_topic *defaults = &apply->state->defaults;
	int configs = configs_check(apply);

	if (configs < 0)
		return;
	if (apply->state->level < 1)
		return refuse(apply, EOPNOTSUPP, "%s", kbd_level_low);
	if (configs > (int)(KBD_CONFIGS_MAX - defaults->configs))
		return refuse(apply, EINVAL, "a cluster can have at most %d configs for all brokers",
			      KBD_CONFIGS_MAX);
	configs_set(apply, defaults);
}

/*
 * Change entries that only the kernels understand (level 3): all of them, or none. A request whose
 * answer was lost comes again, and must not undo what others have changed since.
 */
static void apply_entries(struct apply *apply)
{
	struct kbd_attr attr, entry[KBROKER_A_ENTRY_MAX + 1];
	u64 base = kbd_u64(&apply->msg->attr[KBROKER_A_REQUEST_ENTRIES]);
	struct kbd_entries *entries = &apply->state->entries;
	unsigned int named = 0;
	const char *value;
	size_t pos = 0;

	if (apply->state->level < KBD_ENTRIES_LEVEL)
		return refuse(apply, EOPNOTSUPP, "%s", kbd_level_low);
	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBROKER_A_REQUEST_ENTRY)
			continue;
		kbd_open(&attr, entry, KBROKER_A_ENTRY_MAX + 1);
		if (!entry[KBROKER_A_ENTRY_NAME].data)
			return refuse(apply, EINVAL, "an entry has no name");
		value = (const char *)entry[KBROKER_A_ENTRY_VALUE].data;
		if (kbd_entries_has_changed(entries, kbd_text(&entry[KBROKER_A_ENTRY_NAME]), value, base))
			return refuse(apply, ESTALE, "somebody else has changed this in the meantime; try again");
		named += !!value;
	}
	if (named > KBD_ENTRIES_MAX - entries->count)
		return refuse(apply, E2BIG, "the cluster has %u users, ACLs and quotas, and can have at most %d",
			      entries->count, KBD_ENTRIES_MAX);
	for (pos = 0; kbd_each(apply->msg->body, apply->msg->len, &pos, &attr);) {
		if (attr.type != KBROKER_A_REQUEST_ENTRY)
			continue;
		kbd_open(&attr, entry, KBROKER_A_ENTRY_MAX + 1);
		kbd_entries_set(entries, kbd_text(&entry[KBROKER_A_ENTRY_NAME]),
				(const char *)entry[KBROKER_A_ENTRY_VALUE].data, apply->state->index);
	}
	entries->index = apply->state->index;
}

/* ---- requests of the kernel ---- */

static bool isr_change_read(struct apply *apply, const struct kbd_attr *attr,
			    struct kbd_isr_change *change)
{
	const struct kbd_attr *epochs = &attr[KBROKER_A_REQUEST_ISR_EPOCHS];
	unsigned int i;

	change->leader_epoch = kbd_u32(&attr[KBROKER_A_REQUEST_LEADER_EPOCH]);
	change->partition_epoch = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITION_EPOCH]);
	if (!kbd_ids(&attr[KBROKER_A_REQUEST_ISR], &change->isr) ||
	    (epochs->data && epochs->len != 8 * change->isr.count)) {
		refuse_decision(apply, KBD_INVALID);
		return false;
	}
	for (i = 0; i < change->isr.count; i++)
		change->epochs[i] = epochs->data ? (s64)kbd_get_be64(epochs->data + 8 * i) : -1;
	return true;
}

static enum kbd_refusal lose(struct apply *apply, struct kbd_partition *part,
			     const struct kbd_isr_change *change)
{
	const struct kbd_loss loss = {
		.id = change->leader,
		.broker_epoch = change->broker_epoch,
		.partition_epoch = change->partition_epoch,
	};

	return kbd_partition_lose(part, &apply->state->brokers, &loss);
}

/* Change the in-sync set of the partition in @attr. */
static void apply_isr(struct apply *apply, const struct kbd_attr *attr, struct kbd_isr_change *change)
{
	u32 number = kbd_u32(&attr[KBROKER_A_REQUEST_PARTITION]);
	struct kbd_topic *topic = request_topic(apply, attr);
	enum kbd_refusal refusal;
	struct kbd_set before;

	if (!topic)
		return;
	if (number >= topic->partitions)
		return refuse(apply, ENOENT, "topic '%.100s' has no partition %u", topic->name,
			      number);
	if (!isr_change_read(apply, attr, change))
		return;
	before = topic->partition[number].replicas;
	if (kbd_u8(&attr[KBROKER_A_REQUEST_LOST])) {
		refusal = lose(apply, &topic->partition[number], change);
		if (refusal == KBD_INELIGIBLE)
			return refuse(apply, ENOLINK, KBD_WHY_LOST);
		if (refusal == KBD_OK)
			apply->state->touched.lost = change->leader;
	} else {
		refusal = kbd_partition_change_isr(&topic->partition[number],
						   &apply->state->brokers, change);
	}
	/* KBD_INELIGIBLE has raised the partition epoch */
	if (refusal == KBD_OK || refusal == KBD_INELIGIBLE)
		touched(apply, topic, number, &before);
	refuse_decision(apply, refusal);
}

bool kbd_apply_lost(const struct kbd_state *state, const struct kbd_message *msg,
		    struct kbd_ref *ref, s32 *id)
{
	struct kbd_result result;
	struct apply apply = { .state = (struct kbd_state *)state, .msg = msg, .result = &result };
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_isr_change change = { 0 };
	struct kbd_partition part;

	if (!kbd_u8(&msg->attr[KBROKER_A_REQUEST_LOST]) || !msg->attr[KBD_A_PEER].data ||
	    kbd_u8(&msg->attr[KBROKER_A_REQUEST_KIND]) != KBROKER_REQUEST_KIND_ISR)
		return false;
	ref->topic = request_topic(&apply, msg->attr);
	ref->partition = kbd_u32(&msg->attr[KBROKER_A_REQUEST_PARTITION]);
	if (!ref->topic || ref->partition >= ref->topic->partitions)
		return false;
	kbd_open(&msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	*id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	change.leader = *id;
	change.broker_epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	change.partition_epoch = kbd_u32(&msg->attr[KBROKER_A_REQUEST_PARTITION_EPOCH]);
	/* try it on a copy */
	part = ref->topic->partition[ref->partition];
	return lose(&apply, &part, &change) == KBD_INELIGIBLE;
}

/* The same for several partitions (level 2): that costs the Raft log one entry. */
static void apply_isrs(struct apply *apply)
{
	struct kbd_attr attr, peer[KBROKER_A_PEER_MAX + 1], item[KBROKER_A_REQUEST_MAX + 1];
	struct kbd_isr_change change = { 0 };
	const struct kbd_broker *broker;
	size_t pos = 0;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	change.leader = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	change.broker_epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	broker = kbd_broker_find(&apply->state->brokers, change.leader);
	if (!broker || broker->epoch != change.broker_epoch)
		return refuse(apply, ESTALE, "the broker has registered again in the meantime");
	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_ISR)
			continue;
		kbd_open(&attr, item, KBROKER_A_REQUEST_MAX + 1);
		apply_isr(apply, item, &change);
	}
	/* The leader of a partition whose change was refused gets the partition's present state. */
	apply->result->err = 0;
	*apply->result->text = '\0';
}

static void apply_leave(struct apply *apply, struct kbd_broker *broker)
{
	broker->stopping = true;
	apply->state->touched.brokers = true;
	update_broker(apply, broker->id, TRUST);
}

static void apply_request(struct apply *apply)
{
	const struct kbd_attr *attr = apply->msg->attr;
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1] = { 0 };
	u8 kind = kbd_u8(&attr[KBROKER_A_REQUEST_KIND]);
	struct kbd_isr_change change = { 0 };
	struct kbd_broker *broker;

	if (attr[KBD_A_PEER].data)
		kbd_open(&attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	change.leader = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	change.broker_epoch = kbd_u64(&peer[KBROKER_A_PEER_EPOCH]);
	broker = attr[KBD_A_PEER].data ?
		 kbd_broker_find(&apply->state->brokers, change.leader) : NULL;
	if (attr[KBD_A_PEER].data && (!broker || broker->epoch != change.broker_epoch))
		return refuse(apply, ESTALE, "broker %d has registered again in the meantime", change.leader);
	if (apply->state->recovering && kind != KBROKER_REQUEST_KIND_LEAVE)
		return refuse(apply, EAGAIN, "the cluster is being recovered; try again later");
	switch (kind) {
	case KBROKER_REQUEST_KIND_TOPIC_NEW:
		return apply_topic_new(apply);
	case KBROKER_REQUEST_KIND_TOPIC_SET:
		return apply_topic_set(apply);
	case KBROKER_REQUEST_KIND_TOPIC_DEL:
		return apply_topic_del(apply);
	case KBROKER_REQUEST_KIND_BROKER_SET:
		return apply_broker_set(apply);
	case KBROKER_REQUEST_KIND_ENTRIES:
		return apply_entries(apply);
	case KBROKER_REQUEST_KIND_TOPIC_UNDEL:
		if (apply->state->level >= 1)
			return apply_topic_undel(apply);
	}
	/* Only brokers may send the other requests. */
	if (!broker)
		return refuse(apply, EINVAL, "only a broker may send this request");
	if (kind == KBROKER_REQUEST_KIND_ISR)
		return apply_isr(apply, attr, &change);
	if (kind == KBROKER_REQUEST_KIND_LEAVE)
		return apply_leave(apply, broker);
	refuse(apply, EINVAL, "unknown request kind %u", kind);
}

/* ---- leaders and replicas ---- */

/* Find the partition that a nest names. Return: NULL if there is none; the command is refused then. */
static struct kbd_topic *replica_partition(struct apply *apply, const struct kbd_attr *replica,
					   u32 *number)
{
	const char *name = kbd_text(&replica[KBROKER_A_REPLICA_TOPIC]);
	const u8 *id = replica[KBROKER_A_REPLICA_TOPIC_ID].data;
	struct kbd_topic *topic = id ? kbd_topic_by_id(apply->state, id) :
				  kbd_topic_find(apply->state, name);

	*number = kbd_u32(&replica[KBROKER_A_REPLICA_PARTITION]);
	if (topic && *number < topic->partitions)
		return topic;
	if (topic)
		refuse(apply, ENOENT, "topic '%.100s' has no partition %u", topic->name, *number);
	else
		refuse(apply, ENOENT, "topic '%.100s' does not exist", name);
	return NULL;
}

static void elect(struct apply *apply, struct kbd_topic *topic, u32 number, bool unclean)
{
	struct kbd_partition *part = &topic->partition[number];
	struct kbd_brokers *brokers = &apply->state->brokers;
	struct kbd_set before = part->replicas;
	bool allowed = part->unclean;
	s32 preferred;

	if (unclean) {
		part->unclean = true;
		update(apply, topic, number);
		part->unclean = allowed;
		return;
	}
	preferred = kbd_partition_preferred(part, brokers);
	if (preferred != KBD_NO_BROKER &&
	    kbd_partition_move_leader(part, brokers, part->leader, preferred) == KBD_OK)
		touched(apply, topic, number, &before);
}

void kbd_apply_preferred(struct kbd_state *state, const struct kbd_ref *ref)
{
	elect(&(struct apply) { .state = state }, ref->topic, ref->partition, false);
}

/* Refuse the command if a partition that it named did not get the leader that it asked for. */
static void check_elected(struct apply *apply, const struct kbd_partition *part, bool unclean)
{
	if (kbd_partition_waits(part, &apply->state->brokers))
		refuse(apply, EAGAIN,
		       "the controller waits for the logs of other replicas: start their brokers, or try again later");
	else if (part->leader == KBD_NO_BROKER)
		refuse(apply, EHOSTUNREACH, "no active broker has a replica%s",
		       unclean ? "" : " with all committed records");
	else if (!unclean && part->target.count)
		refuse(apply, EBUSY, "the partition is being reassigned");
	else if (!unclean && part->leader != part->replicas.id[0])
		refuse(apply, EHOSTUNREACH, "the preferred leader, broker %d, is %s", part->replicas.id[0],
		       kbd_goals_flags(apply->state, part->replicas.id[0]) & KBD_NODE_IS_MAINTAINED ?
		       "in maintenance" : "not active or not in sync");
}

static void apply_elect(struct apply *apply)
{
	bool unclean = kbd_u8(&apply->msg->attr[KBD_A_UNCLEAN]);
	struct kbd_attr attr, replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_topic *topic;
	unsigned int i;
	size_t pos = 0;
	u32 number;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_REPLICA)
			continue;
		kbd_open(&attr, replica, KBROKER_A_REPLICA_MAX + 1);
		topic = replica_partition(apply, replica, &number);
		if (!topic)
			continue;
		elect(apply, topic, number, unclean);
		check_elected(apply, &topic->partition[number], unclean);
	}
	if (apply->msg->attr[KBD_A_REPLICA].data)
		return;
	/* No partition is named: elect for all. An unclean election must name them, since it loses records. */
	if (unclean)
		return refuse(apply, EINVAL, "name the partitions: an unclean election can lose records");
	for (i = 0; i < apply->state->topics; i++)
		for (number = 0; number < apply->state->by_name[i]->partitions; number++)
			elect(apply, apply->state->by_name[i], number, false);
}

/* The logs that were compared count only while the leader epoch and the chosen broker's epoch last. */
static void appoint(struct apply *apply, const struct kbd_attr *nest)
{
	struct kbd_attr attr[KBD_A_END], replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_brokers *brokers = &apply->state->brokers;
	const struct kbd_broker *broker;
	struct kbd_partition *part;
	struct kbd_topic *topic;
	struct kbd_set before;
	u32 number;

	kbd_open(nest, attr, KBD_A_END);
	kbd_open(&attr[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
	topic = replica_partition(apply, replica, &number);
	broker = kbd_broker_find(brokers, kbd_u32(&replica[KBROKER_A_REPLICA_LEADER]));
	if (!topic || !broker || broker->epoch != (s64)kbd_u64(&attr[KBD_A_EPOCH]))
		return;
	part = &topic->partition[number];
	before = part->replicas;
	if (part->leader_epoch == (s32)kbd_u32(&replica[KBROKER_A_REPLICA_LEADER_EPOCH]) &&
	    kbd_partition_appoint(part, brokers, broker->id, kbd_u8(&attr[KBD_A_UNCLEAN])))
		touched(apply, topic, number, &before);
}

static void apply_appoint(struct apply *apply)
{
	struct kbd_attr attr;
	size_t pos = 0;

	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr))
		if (attr.type == KBD_A_PARTITION)
			appoint(apply, &attr);
}

static void apply_reassign(struct apply *apply)
{
	struct kbd_attr replica[KBROKER_A_REPLICA_MAX + 1];
	enum kbd_refusal refusal;
	struct kbd_set target, before;
	struct kbd_topic *topic;
	u32 number;

	kbd_open(&apply->msg->attr[KBD_A_REPLICA], replica, KBROKER_A_REPLICA_MAX + 1);
	topic = replica_partition(apply, replica, &number);
	if (!topic)
		return;
	if (!kbd_ids(&replica[KBROKER_A_REPLICA_REPLICAS], &target))
		return refuse_decision(apply, KBD_INVALID);
	if (!all_known(apply, &target, &topic->partition[number].replicas))
		return;
	before = topic->partition[number].replicas;
	refusal = kbd_partition_reassign(&topic->partition[number], &apply->state->brokers,
					 &target, apply->state->level);
	if (refusal == KBD_OK)
		topic->partition[number].flags = 0;
	if ((refusal == KBD_OK || refusal == KBD_NOTHING) && apply->state->level >= KBD_GOALS_LEVEL) {
		topic->partition[number].flags |= KBD_PART_PINNED;
		topic->partition[number].wanted.count = 0;
	}
	if (refusal == KBD_OK)
		touched(apply, topic, number, &before);
	refuse_decision(apply, refusal);
}

void kbd_apply(struct kbd_state *state, u64 index, const struct kbd_message *msg,
	       struct kbd_result *result)
{
	struct apply apply = { .state = state, .msg = msg, .result = result };

	memset(result, 0, sizeof(*result));
	result->epoch = -1;
	state->index = index;
	state->touched.brokers = false;
	state->touched.topics = false;
	state->touched.refs.count = 0;
	state->touched.lost = KBD_NO_BROKER;
	switch (msg->kind) {
	case KBD_INIT:
		return apply_init(&apply);
	case KBD_REGISTER:
		return apply_register(&apply);
	case KBD_SESSIONS:
		return apply_sessions(&apply);
	case KBD_REQUEST:
		return apply_request(&apply);
	case KBD_ELECT:
		return apply_elect(&apply);
	case KBD_REASSIGN:
		return apply_reassign(&apply);
	case KBD_REMOVE:
		return apply_remove(&apply);
	case KBD_UPGRADE:
		return apply_upgrade(&apply);
	case KBD_FORGET:
		return apply_forget(&apply);
	case KBD_LISTEN:
		return apply_listen(&apply);
	case KBD_ISR:
		return apply_isrs(&apply);
	case KBD_ADOPT:
		return kbd_adopt_begin(state, msg, result);
	case KBD_RECOVER:
		return apply_recover(&apply);
	case KBD_FOUND:
		return apply_found(&apply);
	case KBD_GOAL:
	case KBD_STEP:
		return kbd_goals_apply(state, msg, result);
	case KBD_APPOINT:
		return apply_appoint(&apply);
	default:
		refuse(&apply, EINVAL, "message kind %u is not a command", msg->kind);
	}
}
