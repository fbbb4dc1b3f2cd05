// SPDX-License-Identifier: GPL-2.0-or-later
/* Collects the facts from which health.c judges the cluster; see checkup.h. */
#include <errno.h>
#include <stdlib.h>

#include "kbrokerd/controller/health.h"
#include "kbrokerd/controller/verdict.h"
#include "kbrokerd/daemon.h"
#include "kbrokerd/discovery.h"
#include "kbrokerd/health/certs.h"
#include "kbrokerd/health/checkup.h"
#include "kbrokerd/health/reach.h"
#include "kbrokerd/outcast.h"

/* A thorough checkup waits this many election timeouts for the members to store its empty Raft entry. */
#define WAIT_TIMEOUTS	12
/* Additional ticks for another daemon to receive the request to probe the brokers, and to report the result */
#define PROBE_TICKS	10
/* A checkup waits at most this long for late or slow tries to prove a sickness. */
#define SUSPICION_MS	7000
/* A daemon that is silent in Raft still runs if it has sent a heartbeat so much later. */
#define OUTLIVES_MS	500
#define HEARD_MS	1500

/**
 * struct kbd_checkup - a KBD_HEALTH request that waits for its checks
 * @next: the next older checkup
 * @asked: a request waits; otherwise the controller itself wants fresh tries
 * @call: id of the request
 * @index: index of the empty Raft entry that has to be committed, and stored by all members
 * @stalled: errno of the failure to append that entry, or 0
 * @since_ms: arrival time of the request
 */
struct kbd_checkup {
	struct kbd_checkup *next;
	bool asked;
	u64 call;
	u64 index;
	int stalled;
	u64 since_ms;
};

static bool still_reports(struct kbd_daemon *daemon, const struct kbd_raft_member *member)
{
	const struct kbd_report *from = kbd_members_report(daemon, member->id);
	u64 age_ms = from ? uv_now(&daemon->loop) - from->at_ms : HEARD_MS;

	return age_ms < HEARD_MS && age_ms + OUTLIVES_MS < member->silent_ms;
}

static void answer(struct kbd_daemon *daemon, const struct kbd_checkup *checkup)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	static struct kbd_health_daemon daemons[KBD_REPORTS_MAX];
	struct kbd_health_facts facts = { .daemon = daemons, .stalled = checkup->stalled };
	struct kbd_raft_member member;
	struct kbd_buf buf = { 0 };
	unsigned int i;

	while (facts.daemons < KBD_REPORTS_MAX && kbd_raft_member(daemon->raft, facts.daemons, &member))
		daemons[facts.daemons++] = (struct kbd_health_daemon) {
			.id = member.id,
			.rack = kbd_members_rack(daemon, member.id),
			.voter = member.role == KBD_RAFT_VOTER,
			.leader = member.id == daemon->conf.self.id,
			.answers = member.answers,
			.reports = still_reports(daemon, &member),
			.up = member.up && member.stored >= checkup->index,
			.silent_ms = member.silent_ms,
			.lag = kbd_raft_last(daemon->raft) - member.stored,
			.diverged = kbd_outcast_is_diverged(daemon, member.id),
			.copy = kbd_discovery_copy(daemon->discovery, member.id),
		};
	if (!facts.stalled && kbd_raft_committed(daemon->raft) < checkup->index)
		facts.stalled = ETIMEDOUT;
	for (i = 0; i < state->brokers.count; i++) {
		s32 id = state->brokers.broker[i].id;
		const struct kbd_report *from = id == daemon->conf.self.id ? NULL : kbd_members_report(daemon, id);

		if (kbd_reach_fails(daemon->reach, id))
			facts.unreached[i] = kbd_reach_error(daemon->reach, id);
		facts.cut_from[i] = from ? from->unreached : KBD_NO_BROKER;
	}
	facts.thorough = checkup->index;
	kbd_controller_facts(daemon->ctl, &facts, uv_now(&daemon->loop));
	kbd_begin(&buf, KBD_ANSWER);
	kbd_put_u32(&buf, KBD_A_ERROR, 0);
	kbd_certs_put_all(daemon->certs, &buf);
	kbd_health_put(&buf, state, &facts);
	kbd_level_put_finding(daemon, &buf);
	kbd_calls_reply(daemon, checkup->call, buf.data, buf.len);
	kbd_buf_free(&buf);
}

static void begin(struct kbd_daemon *daemon, bool asked, u64 call)
{
	struct kbd_checkup *checkup = malloc(sizeof(*checkup));

	if (!checkup)
		abort();
	*checkup = (struct kbd_checkup) {
		.next = daemon->checkups, .asked = asked, .call = call,
		.since_ms = uv_now(&daemon->loop),
	};
	checkup->stalled = -kbd_raft_sync(daemon->raft);
	checkup->index = kbd_raft_last(daemon->raft);
	daemon->checkups = checkup;
	kbd_reach_again(daemon->reach);
}

void kbd_checkup_probe(void *daemon)
{
	((struct kbd_daemon *)daemon)->probes_wanted = true;
}

void kbd_checkup_begin(struct kbd_daemon *daemon, u64 call, const struct kbd_message *msg)
{
	if (!kbd_u8(&msg->attr[KBD_A_THOROUGH])) {
		answer(daemon, &(struct kbd_checkup) { .call = call });
		return;
	}
	begin(daemon, true, call);
}

void kbd_checkup_put_probe(struct kbd_daemon *daemon, struct kbd_buf *buf)
{
	/* The list starts with the newest checkup. */
	if (daemon->checkups)
		kbd_put_u64(buf, KBD_A_PROBE, daemon->checkups->index);
}

/* Whether broker @id is active and its daemon has not yet reported its probe for @checkup */
static bool is_probing(struct kbd_daemon *daemon, s32 id, const struct kbd_checkup *checkup)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	const struct kbd_report *from = kbd_members_report(daemon, id);
	int at = kbd_broker_place(state, id);

	return id != daemon->conf.self.id && at >= 0 && !state->brokers.broker[at].fenced &&
	       (!from || from->probed < checkup->index);
}

static bool has_ended(struct kbd_daemon *daemon, const struct kbd_checkup *checkup)
{
	u64 election_ms = daemon->conf.election_ms ?: KBD_RAFT_ELECTION_MS;
	u64 age_ms = uv_now(&daemon->loop) - checkup->since_ms;
	struct kbd_raft_member member;
	unsigned int at;

	if (checkup->asked && age_ms < SUSPICION_MS &&
	    kbd_verdicts_are_open(kbd_controller_verdicts(daemon->ctl, uv_now(&daemon->loop))))
		return false;
	if (age_ms >= WAIT_TIMEOUTS * election_ms && age_ms > KBD_REACH_MS + PROBE_TICKS * KBD_TICK_MS)
		return true;
	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		/* Also wait for members that a new controller has just contacted, or that were just added. */
		bool awaited = member.answers || member.silent_ms < 2 * election_ms ||
			       (member.role == KBD_RAFT_SPARE && age_ms < 2 * election_ms);

		if (awaited && (!member.up || member.stored < checkup->index || is_probing(daemon, member.id, checkup)))
			return false;
	}
	return kbd_raft_committed(daemon->raft) >= checkup->index && !kbd_reach_busy(daemon->reach);
}

void kbd_checkup_tick(struct kbd_daemon *daemon)
{
	struct kbd_checkup **at = &daemon->checkups, *checkup;

	if (daemon->probes_wanted && kbd_daemon_leads(daemon))
		begin(daemon, false, 0);
	daemon->probes_wanted = false;
	while ((checkup = *at)) {
		if (!kbd_daemon_leads(daemon) || checkup->stalled == EREMOTE) {
			if (checkup->asked)
				kbd_calls_refuse(daemon, checkup->call, EAGAIN,
						 "the controller has changed; try again");
		} else if (has_ended(daemon, checkup)) {
			if (checkup->asked)
				answer(daemon, checkup);
		} else {
			at = &checkup->next;
			continue;
		}
		*at = checkup->next;
		free(checkup);
	}
}
