// SPDX-License-Identifier: GPL-2.0-or-later
/* The assessment of a cluster's health; see health.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "access.h"
#include "finding.h"
#include "health.h"
#include "kbrokerd/state/goals.h"
#include "sickness.h"

/* The default replication factor of a topic, if the cluster has at least this many brokers */
#define USUAL_FACTOR	3
#define PARTITION_SIZE	(KBROKER_TOPIC_NAME_MAX + 16)
#define START		"kbroker cluster start"
#define DIVERGED \
	"Node %d has diverged from the cluster. See RESTORED NODES in kbroker-cluster(8)."
#define UNREACHED \
	"The controller cannot connect to broker %d at %s port %u: %s. " \
	"If the broker lacks that listener, stop it first."
#define GIVE_UP \
	" To discard the records that only %s, run 'kbroker cluster elect --unclean --all'."
#define UNCLEAN		" An unclean election discards the missing records."
#define UNCLEAN_ALL	" With --all instead of a partition, the command elects all their leaders."
#define LOST_LOG \
	"Partition %s has lost a log, and no active broker has all of its records. " \
	"If no other replica has them, 'kbroker repair' saves the intact ones. " \
	"See LOST LOGS in kbroker-cluster(8)."

/**
 * struct some - the partitions that have a certain problem
 * @count: their number
 * @first: the first such partition, as an example for the message
 */
struct some {
	u32 count;
	struct kbd_ref first;
};

/**
 * struct tally - a cluster's partitions, counted by problem
 * @leaderless: partitions without a leader, but with a replica that has all committed records
 * @last_in_sync: the inactive brokers that are eligible in these
 * @vacant: an unclean election can give one of them a leader
 * @orphans: leaderless partitions without such a replica
 * @read_only: partitions with a leader, but too few in-sync replicas for writes
 * @behind: partitions with an out-of-sync replica, other than one that a move adds
 * @few_replicas: partitions of user topics with fewer replicas than usual
 * @few_racks: partitions that could be spread over more racks
 * @may_fail: brokers that may fail before a partition refuses writes
 */
struct tally {
	struct some leaderless;
	struct kbd_set last_in_sync;
	bool vacant;
	struct some orphans;
	struct some read_only;
	struct some behind;
	struct some few_replicas;
	struct some few_racks;
	u32 may_fail;
};

/* Append a finding. @node is KBD_NO_BROKER unless @command has to run on that node. */
#define report(buf, kind, node, command, ...) \
	kbd_finding_put(buf, &(struct kbd_finding) { kind, node, command }, __VA_ARGS__)

/* ---- daemons ---- */

static void put_daemon(struct kbd_buf *buf, const struct kbd_health_daemon *daemon)
{
	size_t nest = kbd_nest(buf, KBD_A_DAEMON);

	kbd_put_u32(buf, KBD_DAEMON_ID, daemon->id);
	kbd_put_u8(buf, KBD_DAEMON_VOTER, daemon->voter);
	kbd_put_u8(buf, KBD_DAEMON_LEADER, daemon->leader);
	kbd_put_u8(buf, KBD_DAEMON_UP, daemon->up);
	kbd_put_u8(buf, KBD_DAEMON_ANSWERS, daemon->answers);
	kbd_put_u64(buf, KBD_DAEMON_SILENT, daemon->silent_ms);
	kbd_put_u64(buf, KBD_DAEMON_LAG, daemon->lag);
	kbd_nest_end(buf, nest);
	if (daemon->diverged)
		report(buf, KBD_FOUND_DIVERGED, daemon->id, NULL, DIVERGED, daemon->id);
	else if (!daemon->answers && !daemon->reports)
		report(buf, KBD_FOUND_DAEMON_SILENT, daemon->id, START,
		       "The daemon of node %d does not answer. Start it. If it runs, check its port, and run 'kbroker cluster status' there. If the node is permanently lost, run 'kbroker cluster leave --id %d'.",
		       daemon->id, daemon->id);
	else if (!daemon->up)
		report(buf, KBD_FOUND_DAEMON_BEHIND, daemon->id, NULL,
		       "The daemon of node %d does not keep up with the cluster's log. If this persists, its disk may be full or failing.",
		       daemon->id);
}

/* Warn if the loss of one rack would cost the Raft majority. Nodes without a rack are not checked. */
static void judge_votes(struct kbd_buf *buf, const struct kbd_health_facts *facts, u32 voters)
{
	const struct kbd_health_daemon *daemon, *other, *end = facts->daemon + facts->daemons;
	u32 votes, elsewhere;

	for (daemon = facts->daemon; daemon < end; daemon++) {
		votes = 0;
		elsewhere = 0;
		for (other = facts->daemon; other < end; other++) {
			votes += other->voter && !strcmp(other->rack, daemon->rack);
			elsewhere += *other->rack && strcmp(other->rack, daemon->rack);
		}
		if (!*daemon->rack || !elsewhere || votes < 2 || 2 * (voters - votes) > voters)
			continue;
		report(buf, KBD_FOUND_VOTES_IN_RACK, KBD_NO_BROKER, NULL,
		       "Rack %s has %u of %u votes, so the cluster has no controller if that rack fails. Add nodes or witnesses in other racks.",
		       daemon->rack, votes, voters);
		return;
	}
}

static void judge_copies(struct kbd_buf *buf, const struct kbd_health_facts *facts)
{
	const struct kbd_health_daemon *daemon;

	for (daemon = facts->daemon; daemon < facts->daemon + facts->daemons; daemon++)
		if (daemon->copy)
			report(buf, KBD_FOUND_COPY, daemon->id, NULL,
			       "A copy of node %d at %s was refused. Stop it there. %s", daemon->id,
			       daemon->copy, "See COPIES OF A NODE in kbroker-cluster(8).");
}

/* ---- brokers ---- */

static bool is_unreached(const struct kbd_state *state, const struct kbd_health_facts *facts, unsigned int at)
{
	return facts->unreached[at] || (state->brokers.broker[at].flags & KBD_NODE_IS_UNREACHED);
}

static bool has_bad_link(const struct kbd_health_facts *facts, unsigned int at)
{
	return kbd_chart_evidence(&facts->verdicts->chart[at], KBD_LINK_FAILS, facts->thorough);
}

/* Report that broker @at does not get through to a peer, unless another finding explains that. */
static void judge_connections(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_health_facts *facts,
			      unsigned int at)
{
	const struct kbd_probe *probe = &facts->verdicts->chart[at].signs.peer;
	const struct kbd_broker *from = &state->brokers.broker[at];
	bool probed = kbd_probe_keeps_failing(probe);
	int to = kbd_broker_place(state, probed ? probe->id : facts->cut_from[at]);
	struct kbd_finding finding = { KBD_FOUND_BROKERS_CUT, from->id };

	if (to < 0 || from->fenced || state->brokers.broker[to].fenced || state->brokers.broker[to].stopping ||
	    is_unreached(state, facts, to) || has_bad_link(facts, at) || has_bad_link(facts, to))
		return;
	if (probed) {
		finding.probe = kbd_probe_kind_name(probe->kind);
		finding.error = probe->error;
	}
	kbd_finding_put(buf, &finding,
			"Broker %d cannot reach broker %d at %s, so it cannot copy its logs: %s.",
			from->id, state->brokers.broker[to].id, state->member[to]->address,
			probed ? probe->error : "its connections fail");
}

static void report_unreached(struct kbd_buf *buf, const struct kbd_state *state,
			     const struct kbd_health_facts *facts, unsigned int at)
{
	struct kbd_finding finding = {
		KBD_FOUND_BROKER_UNREACHED, state->brokers.broker[at].id, START
	};
	const char *error = facts->unreached[at] ?: "an earlier attempt failed";

	finding.probe = kbd_probe_kind_name(KBD_PROBE_PEER);
	finding.error = error;
	kbd_finding_put(buf, &finding, UNREACHED, finding.node, state->member[at]->address,
			state->member[at]->port, error);
}

/* A daemon whose log is stuck ends its broker's session by itself. */
static bool stays_away(const struct kbd_health_daemon *daemon)
{
	return daemon->diverged || (daemon->reports && !daemon->up);
}

/* Whether another finding says why broker @at is fenced, and a start would not help */
static bool is_explained(const struct kbd_health_facts *facts, unsigned int at)
{
	const struct kbd_chart *chart = &facts->verdicts->chart[at];
	unsigned int i;

	for (i = 0; i < facts->daemons; i++)
		if (facts->daemon[i].id == chart->id && stays_away(&facts->daemon[i]))
			return true;
	return kbd_chart_evidence(chart, KBD_DISK_FAILS, false) ||
	       kbd_chart_evidence(chart, KBD_DISK_HANGS, false);
}

static void judge_broker(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_health_facts *facts,
			 unsigned int at)
{
	const struct kbd_broker *broker = &state->brokers.broker[at];
	s32 id = broker->id;

	if (broker->fenced && state->rescuing)
		report(buf, KBD_FOUND_BROKER_DOWN, id, NULL,
		       "The rescue is waiting for broker %d. On that node, run the command that the rescue printed. If the node is permanently lost, run 'kbroker cluster leave --id %d'.",
		       id, id);
	else if (broker->fenced && is_explained(facts, at))
		report(buf, KBD_FOUND_BROKER_DOWN, id, NULL, "Broker %d is not active.", id);
	else if (broker->fenced || broker->stopping)
		report(buf, KBD_FOUND_BROKER_DOWN, id, START,
		       "Broker %d is %s. Start it. If the node is permanently lost, run 'kbroker cluster leave --id %d'.",
		       id, broker->fenced ? "not active" : "stopping", id);
	else if (is_unreached(state, facts, at) && !state->recovering)
		report_unreached(buf, state, facts, at);
	judge_connections(buf, state, facts, at);
	if (!broker->fenced && facts->full[at])
		report(buf, KBD_FOUND_BROKER_FULL, id, NULL,
		       "The disk of broker %d is full. Free some space, delete a topic, or lower its retention.", id);
	if (!broker->fenced && facts->refusing[at])
		report(buf, KBD_FOUND_BROKER_REFUSES, id, NULL,
		       "Broker %d cannot apply a change, such as a new topic. Its disk may be full: its daemon's log has the cause.",
		       id);
}

/* ---- partitions ---- */

static void add(struct some *some, const struct kbd_ref *ref)
{
	if (!some->count++)
		some->first = *ref;
}

/* Set @rack[i] to the index of the first broker in broker i's rack. Return: number of racks with a staying broker. */
static unsigned int number_racks(const struct kbd_brokers *brokers, u16 *rack)
{
	bool counted[KBD_BROKERS_MAX] = { 0 };
	unsigned int racks = 0, i;

	for (i = 0; i < brokers->count; i++) {
		for (rack[i] = 0; strcmp(brokers->broker[rack[i]].rack, brokers->broker[i].rack);)
			rack[i]++;
		if (brokers->broker[i].flags & (KBD_NODE_IS_LEAVING | KBD_NODE_IS_REPLACED))
			continue;
		racks += !counted[rack[i]];
		counted[rack[i]] = true;
	}
	return racks;
}

static unsigned int count_racks(const struct kbd_state *state, const u16 *rack, const struct kbd_set *replicas)
{
	struct kbd_set racks = { 0 };
	int at, i;

	for (i = 0; i < replicas->count; i++) {
		at = kbd_broker_place(state, replicas->id[i]);
		if (at >= 0)
			kbd_set_add(&racks, rack[at]);
	}
	return racks.count;
}

/* A replica that is not in sync, other than one that a move adds; or KBD_NO_BROKER */
static s32 find_behind(const struct kbd_partition *part)
{
	const struct kbd_set *replicas = part->target.count ? &part->from : &part->replicas;
	int i;

	for (i = 0; i < replicas->count; i++)
		if (!kbd_set_has(&part->isr, replicas->id[i]))
			return replicas->id[i];
	return KBD_NO_BROKER;
}

static unsigned int least(unsigned int a, unsigned int b)
{
	return a < b ? a : b;
}

static void count_leaderless(struct tally *tally, const struct kbd_state *state,
			     const struct kbd_ref *ref)
{
	const struct kbd_partition *part = &ref->topic->partition[ref->partition];
	bool absent = false;
	int i;

	add(part->isr.count || part->elr.count ? &tally->leaderless : &tally->orphans, ref);
	for (i = 0; i < part->elr.count; i++) {
		if (kbd_broker_may_lead(&state->brokers, part->elr.id[i]))
			continue;
		kbd_set_add(&tally->last_in_sync, part->elr.id[i]);
		absent = true;
	}
	tally->vacant |= absent && kbd_partition_is_vacant(part, &state->brokers);
}

static void count_partitions(struct tally *tally, const struct kbd_state *state)
{
	unsigned int staying = kbd_goals_staying(state, KBD_NO_BROKER), racks, needed;
	const struct kbd_partition *part;
	const struct kbd_set *replicas;
	struct kbd_walk walk = { 0 };
	u16 rack[KBD_BROKERS_MAX];

	racks = number_racks(&state->brokers, rack);
	tally->may_fail = staying && !state->recovering ? staying - 1 : 0;
	while ((part = kbd_state_walk(state, &walk))) {
		replicas = kbd_goals_replicas(part);
		needed = least(kbd_partition_minimum(part), part->replicas.count) ?: 1;
		tally->may_fail = least(tally->may_fail, part->isr.count > needed ? part->isr.count - needed : 0);
		if (part->leader == KBD_NO_BROKER)
			count_leaderless(tally, state, &walk.ref);
		else if (part->isr.count < needed)
			add(&tally->read_only, &walk.ref);
		if (find_behind(part) != KBD_NO_BROKER)
			add(&tally->behind, &walk.ref);
		if (replicas->count < least(staying, USUAL_FACTOR) && !kbd_topic_is_internal(walk.ref.topic->name))
			add(&tally->few_replicas, &walk.ref);
		if (racks > 1 && count_racks(state, rack, replicas) < least(racks, replicas->count))
			add(&tally->few_racks, &walk.ref);
	}
}

/* A finding about one partition; @name is the room for its name */
static struct kbd_finding about(enum kbd_finding_kind kind, const struct kbd_ref *ref,
				char name[PARTITION_SIZE])
{
	snprintf(name, PARTITION_SIZE, "%s/%u", ref->topic->name, ref->partition);
	return (struct kbd_finding) { kind, KBD_NO_BROKER, .partition = name };
}

/* Report the partitions in @some. @one and @many are the singular and plural predicate of the sentence. */
static void report_some(struct kbd_buf *buf, enum kbd_finding_kind kind, const struct some *some,
			const char *command, const char *one, const char *many, const char *advice)
{
	struct kbd_finding finding;
	char name[PARTITION_SIZE];

	if (!some->count)
		return;
	finding = about(kind, &some->first, name);
	finding.command = command;
	if (some->count == 1)
		kbd_finding_put(buf, &finding, "Partition %s %s.%s", name, one, advice);
	else
		report(buf, kind, KBD_NO_BROKER, command, "%u partitions %s, for example %s.%s",
		       some->count, many, name, advice);
}

static void judge_leaderless(struct kbd_buf *buf, const struct tally *tally)
{
	char ids[KBD_SET_TEXT_SIZE], advice[256] = " The controller is comparing the logs.";
	bool one = tally->last_in_sync.count == 1;
	int len = 0;

	if (tally->last_in_sync.count)
		len = snprintf(advice, sizeof(advice),
			       " Start broker%s %.48s, which %s last in sync.",
			       one ? "" : "s", kbd_set_text(&tally->last_in_sync, ids),
			       one ? "was" : "were");
	if (tally->vacant)
		snprintf(advice + len, sizeof(advice) - len, GIVE_UP, one ? "it has" : "they have");
	report_some(buf, KBD_FOUND_LEADERLESS, &tally->leaderless, NULL, "has no leader",
		    "have no leader", advice);
}

static void judge_partitions(struct kbd_buf *buf, const struct kbd_state *state, const struct tally *tally)
{
	char command[KBD_FINDING_TEXT_MAX + 1] = "", advice[KBD_WHY_SIZE] = "";
	const struct kbd_ref *behind = &tally->behind.first;

	judge_leaderless(buf, tally);
	if (tally->orphans.count)
		snprintf(command, sizeof(command), "kbroker cluster elect --unclean -- %s/%u",
			 tally->orphans.first.topic->name, tally->orphans.first.partition);
	report_some(buf, KBD_FOUND_ORPHANS, &tally->orphans, command,
		    "has no replica with all committed records",
		    "have no replica with all committed records",
		    tally->orphans.count == 1 ? UNCLEAN : UNCLEAN UNCLEAN_ALL);
	report_some(buf, KBD_FOUND_READ_ONLY, &tally->read_only, NULL,
		    "refuses writes with acks=all", "refuse writes with acks=all",
		    " Too few replicas are in sync.");
	if (tally->behind.count)
		snprintf(advice, sizeof(advice),
			 " Its ISR lacks broker %d. If this persists, run 'kbroker broker status' there.",
			 find_behind(&behind->topic->partition[behind->partition]));
	report_some(buf, KBD_FOUND_BEHIND, &tally->behind, NULL,
		    "has a replica that is not in sync", "have replicas that are not in sync",
		    advice);
	if (tally->few_replicas.count)
		snprintf(command, sizeof(command), "kbroker topic alter --replication-factor %u -- %s",
			 least(kbd_goals_staying(state, KBD_NO_BROKER), USUAL_FACTOR),
			 tally->few_replicas.first.topic->name);
	report_some(buf, KBD_FOUND_FEW_REPLICAS, &tally->few_replicas, command,
		    "has fewer replicas than usual", "have fewer replicas than usual", "");
	report_some(buf, KBD_FOUND_FEW_RACKS, &tally->few_racks,
		    "kbroker cluster rebalance", "could be in more racks",
		    "could be in more racks", "");
}

/* ---- the whole cluster ---- */

static void judge_controller(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_health_facts *facts)
{
	struct kbd_finding lost;
	char name[PARTITION_SIZE];

	if (facts->stalled)
		report(buf, KBD_FOUND_STALLED, KBD_NO_BROKER, NULL, "No change of metadata can be committed: %s.",
		       facts->stalled == ENOSPC ? "the disks of most daemons are full" :
						  "most daemons or their disks do not respond");
	if (state->recovering)
		report(buf, KBD_FOUND_RECOVERING, KBD_NO_BROKER, NULL,
		       "The cluster is being recovered. No partition has a leader until all brokers have started and reported their logs.");
	if (!facts->lost.topic)
		return;
	lost = about(KBD_FOUND_LOST_LOG, &facts->lost, name);
	kbd_finding_put(buf, &lost, LOST_LOG, name);
}

void kbd_health_put(struct kbd_buf *buf, const struct kbd_state *state, const struct kbd_health_facts *facts)
{
	struct tally tally = { 0 };
	u32 voters = 0, up = 0, i;
	size_t nest;

	judge_controller(buf, state, facts);
	kbd_sickness_put(buf, facts->verdicts, facts->thorough);
	for (i = 0; i < facts->daemons; i++) {
		voters += facts->daemon[i].voter;
		up += facts->daemon[i].voter && facts->daemon[i].up;
		put_daemon(buf, &facts->daemon[i]);
	}
	for (i = 0; i < state->brokers.count; i++)
		judge_broker(buf, state, facts, i);
	kbd_access_judge(buf, state);
	count_partitions(&tally, state);
	judge_partitions(buf, state, &tally);
	judge_votes(buf, facts, voters);
	judge_copies(buf, facts);
	nest = kbd_nest(buf, KBD_A_HEALTH);
	kbd_put_u32(buf, KBD_HEALTH_VOTERS, voters);
	kbd_put_u32(buf, KBD_HEALTH_VOTERS_UP, up);
	kbd_put_u32(buf, KBD_HEALTH_VOTERS_MAY_FAIL, up > voters / 2 ? up - voters / 2 - 1 : 0);
	kbd_put_u32(buf, KBD_HEALTH_BROKERS_MAY_FAIL, tally.may_fail);
	kbd_put_u32(buf, KBD_HEALTH_FEW_REPLICAS, tally.few_replicas.count);
	kbd_put_u32(buf, KBD_HEALTH_FEW_RACKS, tally.few_racks.count);
	kbd_nest_end(buf, nest);
}
