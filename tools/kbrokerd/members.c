// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Adding and removing members of the Raft group. A new daemon does not vote until
 * it has caught up; then the controller makes it a voter, or an observer (voters.h). A daemon that lost its
 * directory joins again with the same id and address: its old member is removed
 * first, because the votes and log entries that it had acknowledged are lost.
 *
 * Each daemon reports its rack, its condition and its highest level to the controller.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon.h"
#include "discovery.h"
#include "generations.h"
#include "kbrokerd/health/certs.h"
#include "kbrokerd/health/probes.h"
#include "kbrokerd/health/reach.h"
#include "kbrokerd/health/retreat.h"
#include "kbrokerd/raft/voters.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/goals.h"
#include "kbrokerd/state/history.h"
#include "kbrokerd/state/state.h"

/* Delay before the next attempt after a member's role change has failed */
#define AGAIN_MS	5000
/* Interval of a daemon's reports, and their lifetime */
#define REPORT_MS	1000
#define REPORTED_MS	5000

/**
 * struct kbd_change - a member that is being added, removed or made a voter
 * @daemon: the daemon
 * @call: the request to answer, or 0
 * @id: the member's node.id
 * @life: random number that identifies the member's directory (raft.h), if the member is to be added
 * @address: its address, or "" if it is not to be added
 */
struct kbd_change {
	struct kbd_daemon *daemon;
	u64 call;
	s32 id;
	u32 life;
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
};

static void finish(struct kbd_change *change, int status, const char *text)
{
	struct kbd_daemon *daemon = change->daemon;

	if (change->call)
		kbd_calls_refuse(daemon, change->call, -status, text);
	daemon->change = NULL;
	free(change);
}

static const char *words(int status)
{
	switch (status) {
	case 0:
		return "";
	case -EREMOTE:
		return "the controller has changed in the meantime; try again";
	case -EBUSY:
		return "another daemon is being added or removed; try again";
	case -EEXIST:
		return "another daemon has the same id or address; to replace that node, join with its --id";
	case -ENOENT:
		return "the cluster has no daemon with this id";
	case -EDEADLK:
		return "the other voters would have no majority: first start or remove the nodes that are down";
	case -ENOSPC:
		return "the disks of most daemons are full";
	case -EHOSTUNREACH:
		return "the daemon does not answer";
	default:
		return strerror(-status);
	}
}

static void added(void *arg, int status)
{
	struct kbd_change *change = arg;

	if (!status) {
		kbd_log("added daemon %d at %s to the cluster", change->id, change->address);
		/* The search for a member to promote starts after this id, so the new member is tried first. */
		change->daemon->promoted = change->id - 1;
		change->daemon->promoted_ms = 0;
	}
	finish(change, status, words(status));
}

static void add(struct kbd_change *change)
{
	int err = kbd_raft_add(change->daemon->raft, change->id, change->life, change->address,
			       added, change);

	if (err)
		finish(change, err, words(err));
}

static void removed(void *arg, int status)
{
	struct kbd_change *change = arg;

	if (!status)
		kbd_log("removed daemon %d from the cluster", change->id);
	if (status || !*change->address)
		finish(change, status, words(status));
	else if (!change->daemon->raft)
		finish(change, -EREMOTE, words(-EREMOTE));
	else
		add(change);
}

/* Whether a majority of the voters other than @id is up. Only that majority can commit the removal of @id. */
static bool is_dispensable(struct kbd_daemon *daemon, s32 id)
{
	unsigned int voters = 0, up = 0, at;
	struct kbd_raft_member member;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		if (member.id == id || member.role != KBD_RAFT_VOTER)
			continue;
		voters++;
		up += member.up;
	}
	return 2 * up > voters;
}

void kbd_members_transfer(struct kbd_daemon *daemon, s32 id)
{
	if (!kbd_raft_transfer(daemon->raft, id))
		kbd_log("transferring the controller role to daemon %d", id);
}

/* Start a leadership transfer to the voter with the most log entries; @any: even a sick one. */
static bool transfer(struct kbd_daemon *daemon, bool any)
{
	struct kbd_raft_member member, best = { .id = -1 };
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++)
		if (member.id != daemon->conf.self.id && member.role == KBD_RAFT_VOTER && member.up &&
		    (any || !kbd_retreat_is_sick(daemon, member.id)) &&
		    (best.id < 0 || member.stored > best.stored))
			best = member;
	if (best.id >= 0)
		kbd_members_transfer(daemon, best.id);
	return best.id >= 0;
}

static void step_down(struct kbd_daemon *daemon)
{
	if (!transfer(daemon, false))
		transfer(daemon, true);
}

bool kbd_members_retreat(struct kbd_daemon *daemon)
{
	return is_dispensable(daemon, daemon->conf.self.id) && transfer(daemon, false);
}

static void remove_member(struct kbd_change *change)
{
	int err = is_dispensable(change->daemon, change->id) ?
		  kbd_raft_remove(change->daemon->raft, change->id, removed, change) : -EDEADLK;

	if (err)
		finish(change, err, words(err));
}

bool kbd_members_find(struct kbd_daemon *daemon, s32 id, struct kbd_raft_member *member)
{
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, member); at++)
		if (member->id == id)
			return true;
	return false;
}

static struct kbd_change *change_new(struct kbd_daemon *daemon, u64 call, s32 id)
{
	struct kbd_change *change = calloc(1, sizeof(*change));

	if (!change)
		abort();
	change->daemon = daemon;
	change->call = call;
	change->id = id;
	daemon->change = change;
	return change;
}

bool kbd_members_is_adding(const struct kbd_daemon *daemon)
{
	return daemon->change && *daemon->change->address;
}

/* Refuse @call and return true if node @id cannot join at @address. */
static bool refuse_address(struct kbd_daemon *daemon, u64 call, s32 id, const char *address)
{
	char text[KBD_WHY_SIZE] = "";
	struct kbd_raft_member member;
	unsigned int at;

	for (at = 0; !*text && kbd_raft_member(daemon->raft, at, &member); at++) {
		bool same = !strcmp(member.address, address);

		if (member.id != id && same)
			snprintf(text, sizeof(text),
				 "node %d has this address; to replace it, join with --id %d",
				 member.id, member.id);
		else if (member.id == id && id == daemon->conf.self.id)
			snprintf(text, sizeof(text), "%s", words(-EEXIST));
		else if (member.id == id && !same && !kbd_discovery_is_given(daemon->discovery, &member, address))
			snprintf(text, sizeof(text),
				 "node %d is at %.50s; if it has moved here, run 'kbroker cluster address %d=HOST' on the other nodes, and join again",
				 id, member.address, id);
	}
	if (*text)
		kbd_calls_refuse(daemon, call, EEXIST, text);
	return *text;
}

/*
 * libraft refuses an address that the log still records for a member that has moved away. Leading zeros in the port
 * make the string unique. The daemons then discover the normal spelling like any new address.
 */
static void set_address(struct kbd_change *change, const char *address)
{
	char *port = strrchr(strcpy(change->address, address), ':') + 1;
	struct kbd_raft_member member;
	unsigned int at = 0;

	while (strlen(change->address) < KBD_DAEMON_ADDRESS_MAX &&
	       kbd_raft_member(change->daemon->raft, at++, &member)) {
		if (member.id == change->id || strcmp(member.joined_at, change->address))
			continue;
		memmove(port + 1, port, strlen(port) + 1);
		*port = '0';
		at = 0;
	}
}

void kbd_members_join(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg)
{
	struct kbd_attr cluster[KBROKER_A_CLUSTER_MAX + 1], attrs[KBD_DAEMON_END];
	const struct kbd_attr *id = &cluster[KBROKER_A_CLUSTER_CLUSTER_ID];
	const struct kbd_departed *departed;
	struct kbd_raft_member member;
	struct kbd_change *change;
	const char *address;
	u32 number, life;
	bool there;

	kbd_open(&msg->attr[KBD_A_CLUSTER], cluster, KBROKER_A_CLUSTER_MAX + 1);
	kbd_open(&msg->attr[KBD_A_DAEMON], attrs, KBD_DAEMON_END);
	address = kbd_text(&attrs[KBD_DAEMON_ADDRESS]);
	number = kbd_u32(&attrs[KBD_DAEMON_ID]);
	life = kbd_u32(&attrs[KBD_DAEMON_LIFE]);
	if (!id->data || !attrs[KBD_DAEMON_ID].data || number > KBROKER_ID_MAX || !kbd_is_address(address)) {
		kbd_calls_refuse(daemon, call, EINVAL,
				 "the request to join lacks the cluster's id, or the daemon's id or address");
		return;
	}
	if (memcmp(id->data, daemon->conf.self.cluster, id->len)) {
		kbd_calls_refuse(daemon, call, EINVAL, "the daemon has the id of another cluster");
		return;
	}
	if (kbd_u64(&msg->attr[KBD_A_EPOCH]) < daemon->level.raising ||
	    kbd_u64(&msg->attr[KBD_A_EPOCH]) < kbd_controller_state(daemon->ctl)->level) {
		kbd_calls_refuse(daemon, call, EINVAL,
				 "this node has an older version of kbroker than the cluster: install the version of the other nodes");
		return;
	}
	departed = kbd_goals_departed(kbd_controller_state(daemon->ctl), number);
	if (daemon->change || (departed && (departed->flags & KBD_NODE_IS_LEAVING))) {
		kbd_calls_refuse(daemon, call, EBUSY, words(-EBUSY));
		return;
	}
	if (refuse_address(daemon, call, number, address))
		return;
	there = kbd_members_find(daemon, number, &member);
	/* The daemon was already added and the response was lost, so report success again. */
	if (there && life && member.life == life) {
		kbd_calls_refuse(daemon, call, 0, NULL);
		return;
	}
	change = change_new(daemon, call, number);
	change->life = life;
	set_address(change, address);
	if (there)
		remove_member(change);
	else
		add(change);
}

/* Whether this controller was elected so recently that some members may not have responded yet */
static bool is_new(struct kbd_daemon *daemon)
{
	return uv_now(&daemon->loop) - daemon->leads_ms < (daemon->conf.election_ms ?: KBD_RAFT_ELECTION_MS);
}

/* Find the member that a request names. If there is none, refuse the request and return false. */
static bool find_named(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg,
		       struct kbd_raft_member *member)
{
	struct kbd_attr attrs[KBD_DAEMON_END];

	kbd_open(&msg->attr[KBD_A_DAEMON], attrs, KBD_DAEMON_END);
	if (attrs[KBD_DAEMON_ID].data && kbd_members_find(daemon, kbd_u32(&attrs[KBD_DAEMON_ID]), member))
		return true;
	kbd_calls_refuse(daemon, call, ENOENT, words(-ENOENT));
	return false;
}

bool kbd_members_leave(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg)
{
	struct kbd_raft_member member, second;

	if (!find_named(daemon, call, msg, &member))
		return true;
	if (!kbd_raft_member(daemon->raft, 1, &second)) {
		kbd_calls_refuse(daemon, call, EBUSY, "the last daemon of a cluster cannot leave it");
	} else if (daemon->change) {
		kbd_calls_refuse(daemon, call, EBUSY, words(-EBUSY));
	} else if (!is_dispensable(daemon, member.id)) {
		if (is_new(daemon))
			return false;
		kbd_calls_refuse(daemon, call, EDEADLK, words(-EDEADLK));
	} else if (member.id != daemon->conf.self.id) {
		remove_member(change_new(daemon, call, member.id));
	} else {
		step_down(daemon);
		return false;
	}
	return true;
}

bool kbd_members_hand_over(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg)
{
	struct kbd_raft_member member;

	if (!find_named(daemon, call, msg, &member))
		return true;
	/* The new controller answers the request. */
	if (member.id == daemon->conf.self.id) {
		kbd_calls_refuse(daemon, call, 0, NULL);
	} else if (member.role != KBD_RAFT_VOTER) {
		kbd_calls_refuse(daemon, call, EINVAL, "that node is an observer: choose a voter");
	} else if (!member.up) {
		if (is_new(daemon))
			return false;
		kbd_calls_refuse(daemon, call, EHOSTUNREACH, "that node's daemon does not answer, or lags behind");
	} else {
		kbd_members_transfer(daemon, member.id);
		return false;
	}
	return true;
}

void kbd_members_put(struct kbd_daemon *daemon, struct kbd_buf *buf)
{
	struct kbd_raft_member member;
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		size_t nest = kbd_nest(buf, KBD_A_DAEMON);

		kbd_put_u32(buf, KBD_DAEMON_ID, member.id);
		kbd_put_text(buf, KBD_DAEMON_ADDRESS, member.address);
		kbd_put_u8(buf, KBD_DAEMON_VOTER, member.role == KBD_RAFT_VOTER);
		kbd_put_u8(buf, KBD_DAEMON_LEADER, member.id == daemon->conf.self.id);
		kbd_nest_end(buf, nest);
	}
}

/* ---- reports ---- */

static const struct kbd_condition *own_condition(struct kbd_daemon *daemon)
{
	static struct kbd_condition own;

	own.count = 0;
	kbd_probes_condition(daemon->probes, &own);
	return &own;
}

/* Report to the controller every REPORT_MS, and at once if the controller has changed or a probe has completed. */
static void report(struct kbd_daemon *daemon)
{
	const char *address;
	s32 leader = daemon->raft ? kbd_raft_leader(daemon->raft, &address) : -1;
	u64 now = uv_now(&daemon->loop), probed = kbd_reach_probed(daemon->reach);
	s32 unreached = kbd_reach_failing(daemon->reach);
	bool news = kbd_probes_take_news(daemon->probes);
	struct kbd_buf buf = { 0 };
	size_t nest;

	if (leader < 0 || leader == daemon->conf.self.id ||
	    (leader == daemon->reported_to && probed == daemon->reported_probe && !news &&
	     now - daemon->reported_ms < REPORT_MS))
		return;
	daemon->reported_to = leader;
	daemon->reported_ms = now;
	daemon->reported_probe = probed;
	kbd_begin(&buf, KBD_HEARTBEAT);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, daemon->conf.self.id);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, -1);
	kbd_put_text(&buf, KBROKER_A_PEER_RACK, daemon->conf.endpoint.rack);
	kbd_nest_end(&buf, nest);
	kbd_history_put(&buf, kbd_controller_state(daemon->ctl));
	if (probed)
		kbd_put_u64(&buf, KBD_A_PROBE, probed);
	if (unreached != KBD_NO_BROKER)
		kbd_put_u32(&buf, KBD_A_UNREACHED, unreached);
	kbd_condition_put(&buf, own_condition(daemon));
	kbd_certs_put_own(daemon->certs, &buf);
	kbd_generations_put(daemon->generations, &buf);
	kbd_put_u64(&buf, KBD_A_EPOCH, kbd_level_supported(daemon));
	if (kbd_level_can_rise(daemon))
		kbd_put_u32(&buf, KBD_A_LEVEL_WAIT, kbd_level_wait_left(daemon->level.wait));
	kbd_calls_send(daemon, buf.data, buf.len);
	kbd_buf_free(&buf);
}

static struct kbd_report *report_find(struct kbd_daemon *daemon, s32 id)
{
	unsigned int i;

	for (i = 0; i < daemon->n_reports; i++)
		if (daemon->reports[i].id == id)
			return &daemon->reports[i];
	return NULL;
}

const struct kbd_report *kbd_members_last_report(struct kbd_daemon *daemon, s32 id)
{
	return report_find(daemon, id);
}

const struct kbd_report *kbd_members_report(struct kbd_daemon *daemon, s32 id)
{
	const struct kbd_report *from = report_find(daemon, id);

	return from && uv_now(&daemon->loop) - from->at_ms < REPORTED_MS ? from : NULL;
}

const struct kbd_condition *kbd_members_condition(struct kbd_daemon *daemon, s32 id)
{
	const struct kbd_report *from = kbd_members_report(daemon, id);

	if (id == daemon->conf.self.id)
		return own_condition(daemon);
	return from ? from->condition : NULL;
}

const char *kbd_members_rack(struct kbd_daemon *daemon, s32 id)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	const struct kbd_report *from = report_find(daemon, id);
	int at = kbd_broker_place(state, id);

	if (id == daemon->conf.self.id)
		return daemon->conf.endpoint.rack;
	return at >= 0 ? state->brokers.broker[at].rack : from ? from->rack : "";
}

void kbd_members_heard(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg)
{
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	struct kbd_buf buf = { 0 };
	struct kbd_report *from;
	unsigned int i;
	s32 id;

	kbd_open(&msg->attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	from = report_find(daemon, id);
	if (!from && daemon->n_reports < KBD_REPORTS_MAX) {
		from = &daemon->reports[daemon->n_reports++];
		from->condition = malloc(sizeof(*from->condition));
		if (!from->condition)
			abort();
	} else if (!from) {
		/* The table is full: replace the oldest report. */
		from = &daemon->reports[0];
		for (i = 1; i < KBD_REPORTS_MAX; i++)
			if (daemon->reports[i].at_ms < from->at_ms)
				from = &daemon->reports[i];
	}
	from->id = id;
	from->level = kbd_u64(&msg->attr[KBD_A_EPOCH]);
	from->level_wait_ms = msg->attr[KBD_A_LEVEL_WAIT].data ?
			      kbd_u32(&msg->attr[KBD_A_LEVEL_WAIT]) : KBD_LEVEL_WAIT_MS;
	snprintf(from->rack, sizeof(from->rack), "%s", kbd_text(&peer[KBROKER_A_PEER_RACK]));
	from->probed = kbd_u64(&msg->attr[KBD_A_PROBE]);
	from->unreached = msg->attr[KBD_A_UNREACHED].data ? (s32)kbd_u32(&msg->attr[KBD_A_UNREACHED]) : KBD_NO_BROKER;
	kbd_condition_read(from->condition, &msg->attr[KBD_A_CONDITION]);
	from->at_ms = uv_now(&daemon->loop);
	kbd_certs_heard(daemon->certs, id, msg);
	kbd_generations_heard(daemon->generations, msg);
	kbd_begin(&buf, KBD_ANSWER);
	kbd_put_u32(&buf, KBD_A_ERROR, 0);
	if (msg->attr[KBD_A_GENERATIONS].data)
		kbd_generations_put(daemon->generations, &buf);
	kbd_level_explain(daemon, &buf);
	if (msg->attr[KBD_A_LEVEL_WAIT].data && daemon->level.is_pinned)
		kbd_put_u32(&buf, KBD_A_LEVEL_WAIT, KBD_LEVEL_WAIT_PINNED);
	kbd_calls_reply(daemon, call, buf.data, buf.len);
	kbd_buf_free(&buf);
}

/* ---- nodes that have been drained ---- */

bool kbd_members_has(void *arg, s32 id)
{
	struct kbd_daemon *daemon = arg;
	struct kbd_raft_member member;

	return kbd_members_find(daemon, id, &member) || (daemon->change && daemon->change->id == id);
}

bool kbd_members_dismiss(void *arg, s32 id)
{
	struct kbd_daemon *daemon = arg;

	if (!is_dispensable(daemon, id))
		return is_new(daemon) || !kbd_daemon_leads(daemon);
	if (id == daemon->conf.self.id)
		step_down(daemon);
	else if (!daemon->change)
		remove_member(change_new(daemon, 0, id));
	return true;
}

/* ---- voters ---- */

static void assigned(struct kbd_change *change, int status)
{
	change->daemon->promoted_ms = uv_now(&change->daemon->loop) + (status ? AGAIN_MS : 0);
	finish(change, status, NULL);
}

static void promoted(void *arg, int status)
{
	struct kbd_change *change = arg;

	if (!status)
		kbd_log("daemon %d is now a voter", change->id);
	else if (status != -EREMOTE)
		kbd_log("cannot make daemon %d a voter yet: %s", change->id, words(status));
	assigned(change, status);
}

static void made_observer(void *arg, int status)
{
	struct kbd_change *change = arg;

	if (!status)
		kbd_log("daemon %d is now an observer", change->id);
	assigned(change, status);
}

/* Whether member @id has stopped reporting */
static bool is_silent(struct kbd_daemon *daemon, s32 id)
{
	struct kbd_report *from = report_find(daemon, id);
	u64 now = uv_now(&daemon->loop);

	return id != daemon->conf.self.id && now - daemon->leads_ms > KBD_VOTERS_SILENT_MS &&
	       (!from || now - from->at_ms > KBD_VOTERS_SILENT_MS);
}

/* Return the id of the member whose role has to change next, or -1. */
static s32 next_change(struct kbd_daemon *daemon, enum kbd_raft_role *role)
{
	static struct kbd_voter members[KBD_REPORTS_MAX];
	unsigned int count = 0;
	struct kbd_raft_member member;

	while (count < KBD_REPORTS_MAX && kbd_raft_member(daemon->raft, count, &member))
		members[count++] = (struct kbd_voter) {
			.id = member.id,
			.role = member.role,
			.self = member.id == daemon->conf.self.id,
			.silent = is_silent(daemon, member.id),
			/* Wait two report intervals after an election: reports carry the daemons' racks. */
			.up = member.up && uv_now(&daemon->loop) - daemon->leads_ms >= 2ULL * REPORT_MS,
			.rack = kbd_members_rack(daemon, member.id),
		};
	return kbd_voters_next(members, count, KBD_VOTERS_MAX, daemon->promoted, role);
}

void kbd_members_tick(struct kbd_daemon *daemon)
{
	struct kbd_change *change;
	enum kbd_raft_role role;
	int err;
	s32 id;

	report(daemon);
	if (!daemon->leads || daemon->change || uv_now(&daemon->loop) < daemon->promoted_ms ||
	    !kbd_daemon_is_usable(daemon))
		return;
	id = next_change(daemon, &role);
	if (id < 0)
		return;
	daemon->promoted = id;
	change = change_new(daemon, 0, id);
	err = kbd_raft_assign(daemon->raft, id, role, role == KBD_RAFT_VOTER ? promoted : made_observer, change);
	if (err && role == KBD_RAFT_VOTER)
		promoted(change, err);
	else if (err)
		made_observer(change, err);
}
