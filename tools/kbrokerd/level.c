// SPDX-License-Identifier: GPL-2.0-or-later
/* Raises the cluster's level; see level.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "common/old_nodes.h"
#include "daemon.h"
#include "kbrokerd/controller/finding.h"
#include "kbrokerd/health/retreat.h"
#include "kbrokerd/state/state.h"
#include "kernel.h"

/* A member that has not answered the controller for this long is down, and blocks no raise. */
#define DOWN_MS		5000
/* Time for the members' reports, before the controller hands over and the log names old nodes */
#define SETTLE_MS	2000
#define LIST_SIZE	64
#define HOUR_MS		3600000
/* The risks of a cluster below KBD_LEVEL */
#define RISKS \
	"retention can delete records that are unread or have just arrived, and jobs can be dropped"

static void list_add(char list[LIST_SIZE], s32 id)
{
	size_t len = strlen(list);

	if (len + sizeof(", 2147483647, ...") <= LIST_SIZE)
		snprintf(list + len, LIST_SIZE - len, "%s%d", len ? ", " : "", id);
	else if (list[len - 1] != '.')
		snprintf(list + len, LIST_SIZE - len, ", ...");
}

/* The module's level is unknown while the broker is stopped. Its session checks it later. */
u32 kbd_level_supported(const struct kbd_daemon *daemon)
{
	struct kbd_kernel kernel;

	if (!daemon->session)
		return KBD_LEVEL;
	if (kbd_kernel_look(daemon->kernel, &kernel))
		return KBD_LEVEL_MIN;
	if (kernel.level < KBD_LEVEL_MIN)
		return 0;
	return kernel.level < KBD_MODULE_LEVEL ? kernel.level : KBD_LEVEL;
}

static bool supports(struct kbd_daemon *daemon, s32 id, u32 level)
{
	const struct kbd_report *from = kbd_members_report(daemon, id);

	if (id == daemon->conf.self.id)
		return kbd_level_supported(daemon) >= level;
	return from && from->level >= level;
}

static void put_upgrade(struct kbd_daemon *daemon, struct kbd_buf *buf, u32 level)
{
	daemon->level.raising = level;
	kbd_begin(buf, KBD_UPGRADE);
	kbd_put_u32(buf, KBD_A_LEVEL, level);
}

static void propose_upgrade(struct kbd_daemon *daemon, u32 level)
{
	struct kbd_buf buf = { 0 };

	kbd_log("raising the cluster's level from %u to %u",
		kbd_controller_state(daemon->ctl)->level, level);
	put_upgrade(daemon, &buf, level);
	kbd_raft_propose(daemon->raft, buf.data, buf.len, ~0ULL);
	kbd_buf_free(&buf);
}

/* ---- up to the highest level ---- */

/**
 * struct obstacles - the reasons why the level does not rise to KBD_LEVEL yet
 * @old: the members that do not support it, or are not running
 * @pinned: the members on which the level is pinned, or was when they last reported
 * @wait_ms: the longest wait of the rest
 */
struct obstacles {
	char old[LIST_SIZE];
	char pinned[LIST_SIZE];
	u32 wait_ms;
};

static u32 wait_of(struct kbd_daemon *daemon, s32 id)
{
	const struct kbd_report *from = kbd_members_last_report(daemon, id);

	if (id == daemon->conf.self.id)
		return kbd_level_wait_left(daemon->level.wait);
	return from ? from->level_wait_ms : KBD_LEVEL_WAIT_MS;
}

static struct obstacles find_obstacles(struct kbd_daemon *daemon)
{
	struct obstacles found = { 0 };
	struct kbd_raft_member member;
	unsigned int at;
	u32 wait_ms;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		if (!supports(daemon, member.id, KBD_LEVEL))
			list_add(found.old, member.id);
		wait_ms = wait_of(daemon, member.id);
		if (wait_ms == KBD_LEVEL_WAIT_PINNED)
			list_add(found.pinned, member.id);
		else
			found.wait_ms = MAX(found.wait_ms, wait_ms);
	}
	return found;
}

bool kbd_level_can_rise(const struct kbd_daemon *daemon)
{
	return kbd_daemon_is_usable(daemon) && kbd_controller_state(daemon->ctl)->level < KBD_LEVEL;
}

void kbd_level_put_finding(struct kbd_daemon *daemon, struct kbd_buf *buf)
{
	struct kbd_finding finding = { KBD_FOUND_OLD_LEVEL, KBD_NO_BROKER };
	struct obstacles found;
	char when[KBD_WHY_SIZE];
	unsigned int hours;

	if (!kbd_level_can_rise(daemon))
		return;
	found = find_obstacles(daemon);
	hours = howmany(found.wait_ms, HOUR_MS);
	if (*found.old)
		snprintf(when, sizeof(when),
			 "It stays while these nodes are stopped or have an older version: %s",
			 found.old);
	else if (*found.pinned)
		snprintf(when, sizeof(when), "It is pinned on these nodes: %s", found.pinned);
	else if (hours > 48)
		snprintf(when, sizeof(when), "It rises by itself within %u days",
			 howmany(hours, 24));
	else if (hours > 1)
		snprintf(when, sizeof(when), "It rises by itself within %u hours", hours);
	else
		snprintf(when, sizeof(when), "It rises by itself within an hour");
	finding.command = *found.old ? NULL : "kbroker cluster upgrade";
	kbd_finding_put(buf, &finding, "The cluster's level is %u. Below level %d, %s. %s.",
			kbd_controller_state(daemon->ctl)->level, KBD_LEVEL, RISKS, when);
}

static void raise_if_due(struct kbd_daemon *daemon, u64 now_ms)
{
	struct obstacles found = find_obstacles(daemon);

	daemon->level.is_pinned = *found.pinned;
	if (*found.pinned)
		kbd_level_wait_restart(daemon->level.wait);
	if (!*found.old && !*found.pinned && !found.wait_ms && !kbd_members_is_adding(daemon))
		propose_upgrade(daemon, KBD_LEVEL);
	daemon->level.due_ms = now_ms + SETTLE_MS;
}

void kbd_level_upgrade(struct kbd_daemon *daemon, u64 call)
{
	struct obstacles found = find_obstacles(daemon);
	struct kbd_buf buf = { 0 };
	char text[KBD_WHY_SIZE];

	/* The new member has not reported its level, and would exit at an entry that is too new. */
	if (kbd_members_is_adding(daemon)) {
		kbd_calls_refuse(daemon, call, EBUSY, "another daemon is being added; try again");
		return;
	}
	if (*found.old && kbd_controller_state(daemon->ctl)->level < KBD_LEVEL) {
		snprintf(text, sizeof(text), KBD_OLD_NODES ", or are not running: %s", found.old);
		kbd_calls_refuse(daemon, call, EOPNOTSUPP, text);
		return;
	}
	put_upgrade(daemon, &buf, KBD_LEVEL);
	kbd_controller_rpc(daemon->ctl, call, buf.data, buf.len, uv_now(&daemon->loop));
	kbd_buf_free(&buf);
}

/* ---- below the lowest level ---- */

/**
 * struct census - the members of a cluster whose level is too low, as its controller sees them
 * @old: the running members that do not support KBD_LEVEL_MIN
 * @open: a member may turn out to be old, because the controller has not heard from it yet
 * @successor: one of these that can be the controller, or -1
 * @majority: most voters support that level
 */
struct census {
	char old[LIST_SIZE];
	bool open;
	s32 successor;
	bool majority;
};

/* A current daemon with an old module reports level 0, which no old daemon does. */
static bool can_serve_old(struct kbd_daemon *daemon, const struct kbd_raft_member *member)
{
	const struct kbd_report *from = kbd_members_report(daemon, member->id);

	return member->id != daemon->conf.self.id && member->role == KBD_RAFT_VOTER && member->up &&
	       (!from || from->level);
}

/* A daemon of level 0 sends no reports, so its answers in Raft show that it runs. */
static struct census take_census(struct kbd_daemon *daemon)
{
	struct census census = { .successor = -1 };
	unsigned int voters = 0, ready = 0, at;
	struct kbd_raft_member member;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		bool votes = member.role == KBD_RAFT_VOTER;

		voters += votes;
		if (supports(daemon, member.id, KBD_LEVEL_MIN)) {
			ready += votes;
		} else if (member.id == daemon->conf.self.id || member.answers) {
			list_add(census.old, member.id);
			if (can_serve_old(daemon, &member) &&
			    (census.successor < 0 || !kbd_retreat_is_sick(daemon, member.id)))
				census.successor = member.id;
		} else {
			census.open |= member.silent_ms < DOWN_MS;
		}
	}
	census.majority = 2 * ready > voters;
	return census;
}

static bool is_low(const struct kbd_daemon *daemon)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);

	return state->index && !kbd_state_is_usable(state);
}

/* An old controller names nobody, but it registers only old brokers. */
static void list_from_state(struct kbd_daemon *daemon, s32 controller, char list[LIST_SIZE])
{
	const struct kbd_brokers *brokers = &kbd_controller_state(daemon->ctl)->brokers;
	const struct kbd_broker *broker;

	list_add(list, controller);
	for (broker = brokers->broker; broker < brokers->broker + brokers->count; broker++)
		if (!broker->fenced && broker->id != controller &&
		    broker->id != daemon->conf.self.id)
			list_add(list, broker->id);
}

/* Return: false if the level is not too low, or no old node is known. */
static bool name_old(struct kbd_daemon *daemon, char text[KBD_LEVEL_TEXT_SIZE])
{
	struct census census = { 0 };
	const char *address;
	s32 controller;

	if (!daemon->raft || !is_low(daemon))
		return false;
	controller = kbd_raft_leader(daemon->raft, &address);
	if (controller == daemon->conf.self.id)
		census = take_census(daemon);
	else if (controller >= 0 && *daemon->level.told)
		return strcmp(strcpy(text, daemon->level.told), KBD_LEVEL_RISES);
	else if (controller >= 0)
		list_from_state(daemon, controller, census.old);
	snprintf(text, KBD_LEVEL_TEXT_SIZE, KBD_OLD_NODES ": %s", census.old);
	return *census.old;
}

void kbd_level_explain(struct kbd_daemon *daemon, struct kbd_buf *answer)
{
	char text[KBD_LEVEL_TEXT_SIZE];

	if (is_low(daemon))
		kbd_put_text(answer, KBD_A_MESSAGE,
			     name_old(daemon, text) ? text : KBD_LEVEL_RISES);
}

void kbd_level_heard(struct kbd_daemon *daemon, const struct kbd_message *answer)
{
	snprintf(daemon->level.told, sizeof(daemon->level.told), "%s",
		 kbd_u32(&answer->attr[KBD_A_ERROR]) ? "" : kbd_text(&answer->attr[KBD_A_MESSAGE]));
	if (answer->attr[KBD_A_LEVEL_WAIT].data)
		kbd_level_wait_restart(daemon->level.wait);
}

static void raise_or_hand_over(struct kbd_daemon *daemon, u64 now_ms)
{
	struct census census = take_census(daemon);

	if (!*census.old && !census.open && census.majority)
		propose_upgrade(daemon, KBD_LEVEL_MIN);
	else if (census.successor >= 0 && !daemon->level.raising &&
		 now_ms - daemon->leads_ms >= SETTLE_MS)
		kbd_members_transfer(daemon, census.successor);
	else
		return;
	daemon->level.due_ms = now_ms + SETTLE_MS;
}

void kbd_level_tick(struct kbd_daemon *daemon)
{
	struct kbd_level *level = &daemon->level;
	u64 now_ms = uv_now(&daemon->loop);
	char text[KBD_LEVEL_TEXT_SIZE];

	kbd_level_wait_tick(level->wait);
	if (daemon->raft && kbd_daemon_leads(daemon) && now_ms >= level->due_ms) {
		if (is_low(daemon))
			raise_or_hand_over(daemon, now_ms);
		else if (kbd_level_can_rise(daemon))
			raise_if_due(daemon, now_ms);
	}
	if (!name_old(daemon, text)) {
		level->low_ms = 0;
		return;
	}
	level->low_ms = level->low_ms ?: now_ms;
	if (now_ms - level->low_ms < SETTLE_MS || !strcmp(text, level->logged))
		return;
	strcpy(level->logged, text);
	kbd_log("waiting for cluster level %d, because %s", KBD_LEVEL_MIN, text);
	kbd_log(KBD_LEVEL_REMEDY);
}
