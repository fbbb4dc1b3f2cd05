// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The commands that change the replicated state. They use no clock, no random numbers and no I/O, so that every daemon
 * gets the same result. apply_topics.c and apply_leaders.c have the commands for topics and partitions; election.c
 * chooses leaders and replicas.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "adopt.h"
#include "apply.h"
#include "goals.h"
#include "recover.h"

/* Cap on epoch_floor (the first leader epoch of new partitions) at an upgrade; higher epochs are left for elections */
#define EPOCH_FLOOR_MAX	(1 << 30)
/* Highest broker epoch that a recovery accepts */
#define BROKER_EPOCH_MAX	(1LL << 34)
#define OFFSETS_TOPIC	"__consumer_offsets"

void kbd_refuse(struct kbd_applying *apply, int err, const char *fmt, ...)
{
	va_list ap;

	apply->result->err = err;
	va_start(ap, fmt);
	vsnprintf(apply->result->text, sizeof(apply->result->text), fmt, ap);
	va_end(ap);
}

void kbd_refuse_decision(struct kbd_applying *apply, enum kbd_refusal refusal)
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
		kbd_refuse(apply, why[refusal].err, "%s", why[refusal].text);
}

/*
 * Refuse the command if a broker in @replicas is not registered, or is leaving and not in @had.
 * Return: false if refused.
 */
bool kbd_all_known(struct kbd_applying *apply, const struct kbd_set *replicas, const struct kbd_set *had)
{
	int i;

	for (i = 0; i < replicas->count; i++) {
		if ((kbd_goals_flags(apply->state, replicas->id[i]) & KBD_NODE_IS_LEAVING) &&
		    !kbd_set_has(had, replicas->id[i])) {
			kbd_refuse(apply, EHOSTUNREACH, "broker %d is leaving: choose another one", replicas->id[i]);
			return false;
		}
		if (kbd_member_find(apply->state, replicas->id[i]))
			continue;
		kbd_refuse(apply, EHOSTUNREACH, "broker %d does not exist", replicas->id[i]);
		return false;
	}
	return true;
}

/* ---- partitions ---- */

/* Record which topic the command creates, deletes or alters. A command affects at most one topic. */
void kbd_touched_topic(struct kbd_applying *apply, const struct kbd_topic *topic)
{
	apply->state->touched.topics = true;
	memcpy(apply->state->touched.topic, topic->id, KBD_UUID_SIZE);
}

void kbd_update(struct kbd_applying *apply, struct kbd_topic *topic, u32 number)
{
	struct kbd_partition *part = &topic->partition[number];
	struct kbd_set before = part->replicas;

	if (kbd_partition_update(part, &apply->state->brokers))
		kbd_state_touch(apply->state, topic, number, &before);
}

/*
 * Update partition @number after its topic's configs changed. @min_isr is the previous min.insync.replicas. From level
 * 1 on brokers receive that value with the partition state, so a change needs a new partition epoch.
 */
static void update_configs(struct kbd_applying *apply, struct kbd_topic *topic, u32 number, u8 min_isr)
{
	struct kbd_partition *part = &topic->partition[number];
	s32 epoch = part->partition_epoch;

	kbd_update(apply, topic, number);
	if (apply->state->level < 1 || part->min_isr == min_isr || part->partition_epoch != epoch)
		return;
	part->partition_epoch++;
	kbd_state_touch(apply->state, topic, number, &part->replicas);
}

void kbd_apply_configs(struct kbd_state *state, struct kbd_topic *topic)
{
	struct kbd_applying apply = { .state = state };
	u8 min_isr = topic->partition[0].min_isr;
	u32 i;

	kbd_topic_derive(topic, 0);
	for (i = 0; i < topic->partitions; i++)
		update_configs(&apply, topic, i, min_isr);
	kbd_touched_topic(&apply, topic);
}

/**
 * enum trust - which records a restarted broker still has
 * @TRUST: all records
 * @TRUST_SYNCED: only records that were synced to disk and are undamaged, because the broker stopped uncleanly
 * @TRUST_OLD: only older records, because its directory is an old copy
 * @TRUST_NOT: no records, because the broker has a new directory
 */
enum trust {
	TRUST,
	TRUST_SYNCED,
	TRUST_OLD,
	TRUST_NOT,
};

/* Restrict the restarted broker @id from leading @part, as it may lack records. Return: true if @part changed. */
static bool distrust(const struct kbd_state *state, struct kbd_partition *part, s32 id, enum trust trust)
{
	return kbd_partition_forget(part, id, trust >= TRUST_OLD) ||
	       (state->level >= KBD_COMPARE_LEVEL && kbd_partition_doubt(part, id));
}

/*
 * Update the partitions of broker @id after it has changed. The end of a reassignment
 * removes partitions from the broker's list, so loop over a copy.
 */
static void update_broker(struct kbd_applying *apply, s32 id, enum trust trust)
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
			kbd_state_touch(apply->state, list[i].topic, list[i].partition, &before);
	}
	free(list);
}

/* Like update_broker(), for deleted topics: a broker that lost their records must not be in sync after an undelete. */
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
	update_broker(&(struct kbd_applying) { .state = state }, id, TRUST);
}

/* Give the list of users, ACLs and quotas a nonzero version, so that kernels know it is complete even if empty. */
static void begin_entries(struct kbd_state *state)
{
	if (state->level >= KBD_ENTRIES_LEVEL && !state->entries.index)
		state->entries.index = state->index;
}

static void apply_init(struct kbd_applying *apply)
{
	struct kbd_attr attr[KBROKER_A_CLUSTER_MAX + 1];
	static const u8 none[KBD_UUID_SIZE];

	kbd_open(&apply->msg->attr[KBD_A_CLUSTER], attr, KBROKER_A_CLUSTER_MAX + 1);
	if (!attr[KBROKER_A_CLUSTER_CLUSTER_ID].data)
		return kbd_refuse(apply, EINVAL, "the cluster id is missing");
	if (memcmp(apply->state->cluster_id, none, KBD_UUID_SIZE))
		return kbd_refuse(apply, EEXIST, "the cluster already has an id");
	memcpy(apply->state->cluster_id, attr[KBROKER_A_CLUSTER_CLUSTER_ID].data, KBD_UUID_SIZE);
	kbd_state_set_level(apply->state, kbd_u32(&apply->msg->attr[KBD_A_LEVEL]));
	begin_entries(apply->state);
	apply->state->goals.heal = apply->state->level >= KBD_GOALS_LEVEL;
	apply->state->touched.brokers = true;
}

/*
 * From level 2 on, make __consumer_offsets a compacted topic, as in Kafka. Below that level its leaders rewrite the log
 * themselves. Return: false if nothing changed.
 */
bool kbd_compact_offsets(const struct kbd_state *state, struct kbd_topic *topic)
{
	return state->level >= 2 && !strcmp(topic->name, OFFSETS_TOPIC) &&
	       !kbd_topic_config(topic, "cleanup.policy") &&
	       kbd_topic_set_config(topic, "cleanup.policy", "compact");
}

/*
 * Level 0 does not remember the leader epochs of deleted topics. No command raises a leader epoch by more than two, so
 * twice the number of commands is a safe epoch_floor when the cluster leaves level 0.
 */
static void apply_upgrade(struct kbd_applying *apply)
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
	if (offsets && kbd_compact_offsets(state, offsets))
		kbd_touched_topic(apply, offsets);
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
 * @outdated: its daemon has found that the directory is an old copy (generations.h)
 * @peer: its addresses and rack
 */
struct registration {
	s32 id;
	const u8 *directory;
	const u8 *incarnation;
	const u8 *cluster;
	bool clean;
	s64 previous;
	bool outdated;
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
};

static bool registration_read(struct kbd_applying *apply, struct registration *reg)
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
	reg->outdated = kbd_u8(&apply->msg->attr[KBD_A_OUTDATED]);
	return reg->peer[KBROKER_A_PEER_ID].data && reg->id >= 0 && reg->directory &&
	       reg->incarnation && reg->cluster;
}

bool kbd_apply_is_restart(struct kbd_state *state, const struct kbd_message *msg)
{
	struct kbd_applying applying = { .msg = msg };
	const struct kbd_broker *broker;
	struct registration reg;

	if (!registration_read(&applying, &reg))
		return false;
	broker = kbd_broker_find(&state->brokers, reg.id);
	return broker && !broker->fenced &&
	       !memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE) &&
	       memcmp(kbd_member_find(state, reg.id)->incarnation, reg.incarnation, KBD_UUID_SIZE);
}

/* Store the addresses and the rack, which may have changed. */
static void registration_endpoints(struct kbd_applying *apply, const struct registration *reg,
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

static void apply_register(struct kbd_applying *apply)
{
	static const u8 none[KBD_UUID_SIZE];
	struct kbd_state *state = apply->state;
	struct kbd_broker *broker;
	struct kbd_member *member;
	struct registration reg;
	enum trust trust = TRUST;
	bool running;

	if (!registration_read(apply, &reg))
		return kbd_refuse(apply, EINVAL, "the broker's registration lacks an id");
	if (memcmp(reg.cluster, state->cluster_id, KBD_UUID_SIZE))
		return kbd_refuse(apply, EXDEV, memcmp(state->cluster_id, none, KBD_UUID_SIZE) ?
				  "broker %d belongs to another cluster" :
				  "broker %d must wait: the cluster is still being created",
				  reg.id);
	if (kbd_goals_departed(state, reg.id))
		return kbd_refuse(apply, EIDRM,
				  "node %d has left the cluster: stop it, or join it to the cluster again",
				  reg.id);
	if (state->recovering && reg.previous >= state->next_epoch && reg.previous < BROKER_EPOCH_MAX)
		state->next_epoch = reg.previous + 1;
	/* An epoch that was never assigned means that this state is outdated. The broker would lose newer topics. */
	if (reg.previous >= state->next_epoch)
		return kbd_refuse(apply, ESTALE,
				  "broker %d had epoch %lld, which the cluster's daemons never assigned: their log may be an old copy, see OLD COPIES in kbrokerd(8)",
				  reg.id, (long long)reg.previous);
	broker = kbd_broker_find(&state->brokers, reg.id);
	member = kbd_member_find(state, reg.id);
	/* A machine that continues from a snapshot of its memory has the same incarnation. */
	running = broker && !memcmp(member->incarnation, reg.incarnation, KBD_UUID_SIZE) &&
		  !memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE);
	if (running && !reg.outdated) {
		/* The broker is still running; only its daemon was restarted. */
		registration_endpoints(apply, &reg, broker, member);
		apply->result->epoch = broker->epoch;
		return;
	}
	if (broker && !broker->fenced &&
	    memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE))
		return kbd_refuse(apply, EEXIST,
				  "another broker with id %d is active, with a different directory", reg.id);
	if (!broker) {
		if (state->brokers.count == KBD_BROKERS_MAX)
			return kbd_refuse(apply, ENOSPC, "a cluster can have at most %d brokers",
					  KBD_BROKERS_MAX);
		member = kbd_state_add_broker(state, reg.id);
		broker = kbd_broker_find(&state->brokers, reg.id);
		if (state->goals.heal && state->topics)
			broker->flags = KBD_NODE_IS_NEW;
	} else if (memcmp(broker->directory_id, reg.directory, KBD_UUID_SIZE)) {
		trust = TRUST_NOT;
	} else if (running || !reg.clean || reg.previous != broker->epoch) {
		/* A clean stop in the broker's last epoch proves that no later state exists. */
		trust = reg.outdated ? TRUST_OLD : TRUST_SYNCED;
	}
	memcpy(broker->directory_id, reg.directory, KBD_UUID_SIZE);
	memcpy(member->incarnation, reg.incarnation, KBD_UUID_SIZE);
	broker->epoch = state->next_epoch++;
	/*
	 * Fencing ends the broker's leaderships (H5). The broker is unfenced once a heartbeat shows that its daemon has
	 * applied this registration.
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

static void apply_sessions(struct kbd_applying *apply)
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
		kbd_goals_take_back(broker);
		changed[count++] = broker->id;
	}
	/* Elect leaders only after all flags are set, so that no broker is elected that this command fences. */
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

static void apply_remove(struct kbd_applying *apply)
{
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_broker *broker;
	s32 id;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	broker = kbd_broker_find(&apply->state->brokers, id);
	if (!peer[KBROKER_A_PEER_ID].data || !broker)
		return kbd_refuse(apply, ENOENT, "broker %d does not exist", id);
	if (!broker->fenced)
		return kbd_refuse(apply, EBUSY, "broker %d is still active: stop it first", id);
	if (kbd_member_find(apply->state, id)->replicas.count)
		return kbd_refuse(apply, EBUSY, "broker %d still has replicas of %u partitions: reassign them first",
				  id, kbd_member_find(apply->state, id)->replicas.count);
	kbd_apply_remove(apply->state, id);
	/* Cancel the operator's moves that name the removed broker: they could never complete. */
	if (apply->state->level >= KBD_SAFE_MOVES_LEVEL)
		kbd_goals_sweep(apply->state);
}

/* ---- recovery from an old copy (level 4) ---- */

static void apply_recover(struct kbd_applying *apply)
{
	struct kbd_state *state = apply->state;
	unsigned int i;

	if (state->level < KBD_RECOVER_LEVEL)
		return kbd_refuse(apply, EOPNOTSUPP, KBD_WHY_LEVEL);
	if (state->recovering && state->brokers.count)
		return kbd_refuse(apply, EALREADY,
				  "the recovery has begun, and waits for broker %d: start it, or restart it if it is running",
				  kbd_recover_awaited(state));
	for (i = 0; i < state->brokers.count; i++)
		if (!state->brokers.broker[i].fenced)
			return kbd_refuse(apply, EBUSY, "broker %d is still active: stop all brokers first",
					  state->brokers.broker[i].id);
	kbd_recover_begin(state);
}

static void apply_found(struct kbd_applying *apply)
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
		return kbd_refuse(apply, ESTALE, "the controller is not waiting for this report");
	if (state->found.len + msg->len > KBD_FOUND_BYTES_MAX)
		return kbd_refuse(apply, E2BIG, "the brokers have reported too many topics");
	while (kbd_each(msg->body, msg->len, &pos, &attr))
		if (attr.type == KBD_A_TOPIC && !kbd_recover_is_valid(&attr))
			return kbd_refuse(apply, EINVAL, "broker %d has reported a malformed topic", broker->id);
	for (pos = 0; kbd_each(msg->body, msg->len, &pos, &attr);)
		if (attr.type == KBD_A_TOPIC)
			kbd_state_add_found(state, broker->id, broker->epoch, &attr);
	if (!kbd_u8(&msg->attr[KBD_A_LAST]))
		return;
	kbd_state_add_found(state, broker->id, broker->epoch, &end);
	kbd_recover_try_end(state);
}

/* ---- listeners, configs and entries ---- */

/* Store a broker's listeners (level 6). They survive a restart of the broker, until it reports a new list. */
static void apply_listen(struct kbd_applying *apply)
{
	const struct kbd_attr *list = &apply->msg->attr[KBD_A_LISTENERS];
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_state *state = apply->state;
	const struct kbd_broker *broker;

	kbd_open(&apply->msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker = kbd_broker_find(&state->brokers, kbd_u32(&peer[KBROKER_A_PEER_ID]));
	if (state->level < KBD_LISTENERS_LEVEL)
		return kbd_refuse(apply, EOPNOTSUPP, KBD_WHY_LEVEL);
	if (!broker || broker->epoch != (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]))
		return kbd_refuse(apply, ESTALE, "the broker has registered again in the meantime");
	if (list->len > KBD_LISTENERS_BYTES)
		return kbd_refuse(apply, E2BIG, "broker %d reports too many listeners", broker->id);
	kbd_buf_set(&kbd_member_find(state, broker->id)->listeners, list->data, list->len);
}

/* Change the configs that all brokers have by default (level 1). */
static void apply_broker_set(struct kbd_applying *apply)
{
	struct kbd_topic *defaults = &apply->state->defaults;
	int configs = kbd_configs_check(apply);

	if (configs < 0)
		return;
	if (apply->state->level < 1)
		return kbd_refuse(apply, EOPNOTSUPP, KBD_WHY_LEVEL);
	if (configs > (int)(KBD_CONFIGS_MAX - defaults->configs))
		return kbd_refuse(apply, EINVAL, "a cluster can have at most %d configs for all brokers",
				  KBD_CONFIGS_MAX);
	if (!apply->dry)
		kbd_configs_set(apply, defaults);
}

/*
 * Change metadata entries (users, ACLs, quotas; level 3) atomically. A request is retried if its response was lost, and
 * the retry must not overwrite changes that other requests have made since.
 */
static void apply_entries(struct kbd_applying *apply)
{
	struct kbd_attr attr, entry[KBROKER_A_ENTRY_MAX + 1];
	u64 base = kbd_u64(&apply->msg->attr[KBROKER_A_REQUEST_ENTRIES]);
	struct kbd_entries *entries = &apply->state->entries;
	unsigned int named = 0;
	const char *value;
	size_t pos = 0;

	if (apply->state->level < KBD_ENTRIES_LEVEL)
		return kbd_refuse(apply, EOPNOTSUPP, KBD_WHY_LEVEL);
	while (kbd_each(apply->msg->body, apply->msg->len, &pos, &attr)) {
		if (attr.type != KBROKER_A_REQUEST_ENTRY)
			continue;
		kbd_open(&attr, entry, KBROKER_A_ENTRY_MAX + 1);
		if (!entry[KBROKER_A_ENTRY_NAME].data)
			return kbd_refuse(apply, EINVAL, "an entry has no name");
		value = (const char *)entry[KBROKER_A_ENTRY_VALUE].data;
		if (kbd_entries_has_changed(entries, kbd_text(&entry[KBROKER_A_ENTRY_NAME]), value, base))
			return kbd_refuse(apply, ESTALE,
					  "another request has changed this in the meantime; "
					  "try again");
		named += !!value;
	}
	if (named > KBD_ENTRIES_MAX - entries->count)
		return kbd_refuse(apply, E2BIG, "the cluster has %u users, ACLs and quotas, and can have at most %d",
				  entries->count, KBD_ENTRIES_MAX);
	if (apply->dry)
		return;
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

static void apply_leave(struct kbd_applying *apply, struct kbd_broker *broker)
{
	broker->stopping = true;
	apply->state->touched.brokers = true;
	update_broker(apply, broker->id, TRUST);
}

static void apply_request(struct kbd_applying *apply)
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
		return kbd_refuse(apply, ESTALE, "broker %d has registered again in the meantime", change.leader);
	if (apply->state->recovering && kind != KBROKER_REQUEST_KIND_LEAVE)
		return kbd_refuse(apply, EAGAIN, "the cluster is being recovered; try again later");
	switch (kind) {
	case KBROKER_REQUEST_KIND_TOPIC_NEW:
		return kbd_apply_topic_new(apply);
	case KBROKER_REQUEST_KIND_TOPIC_SET:
		return kbd_apply_topic_set(apply);
	case KBROKER_REQUEST_KIND_TOPIC_DEL:
		return kbd_apply_topic_del(apply);
	case KBROKER_REQUEST_KIND_BROKER_SET:
		return apply_broker_set(apply);
	case KBROKER_REQUEST_KIND_ENTRIES:
		return apply_entries(apply);
	case KBROKER_REQUEST_KIND_TOPIC_UNDEL:
		if (apply->state->level >= 1)
			return kbd_apply_topic_undel(apply);
	}
	/* The remaining kinds of request must come from a broker. */
	if (!broker)
		return kbd_refuse(apply, EINVAL, "only a broker may send this request");
	if (kind == KBROKER_REQUEST_KIND_ISR)
		return kbd_apply_isr(apply, attr, &change);
	if (kind == KBROKER_REQUEST_KIND_LEAVE)
		return apply_leave(apply, broker);
	kbd_refuse(apply, EINVAL, "unknown request kind %u", kind);
}

void kbd_validate(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	struct kbd_applying apply = { .state = state, .msg = msg, .result = result, .dry = true };

	*result = (struct kbd_result) { .epoch = -1 };
	switch (kbd_u8(&msg->attr[KBROKER_A_REQUEST_KIND])) {
	case KBROKER_REQUEST_KIND_TOPIC_NEW:
	case KBROKER_REQUEST_KIND_TOPIC_SET:
	case KBROKER_REQUEST_KIND_BROKER_SET:
	case KBROKER_REQUEST_KIND_ENTRIES:
		return apply_request(&apply);
	default:
		kbd_refuse(&apply, EOPNOTSUPP, "this kind of request cannot be validated");
	}
}

void kbd_apply(struct kbd_state *state, u64 index, const struct kbd_message *msg,
	       struct kbd_result *result)
{
	struct kbd_applying apply = { .state = state, .msg = msg, .result = result };

	memset(result, 0, sizeof(*result));
	result->epoch = -1;
	state->index = index;
	if (state->level >= KBD_HISTORY_LEVEL)
		state->history = kbd_checksum(state->history + (index << 8) + msg->kind, msg->body, msg->len);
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
		return kbd_apply_elect(&apply);
	case KBD_REASSIGN:
		return kbd_apply_reassign(&apply);
	case KBD_REMOVE:
		return apply_remove(&apply);
	case KBD_UPGRADE:
		return apply_upgrade(&apply);
	case KBD_FORGET:
		return kbd_apply_forget(&apply);
	case KBD_LISTEN:
		return apply_listen(&apply);
	case KBD_ISR:
		return kbd_apply_isrs(&apply);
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
		return kbd_apply_appoint(&apply);
	case KBD_GENERATION:
		return;
	default:
		kbd_refuse(&apply, EINVAL, "message kind %u is not a command", msg->kind);
	}
}
