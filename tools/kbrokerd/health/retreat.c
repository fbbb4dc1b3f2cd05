// SPDX-License-Identifier: GPL-2.0-or-later
/* A sick node steps back; see retreat.h. */
#include "kbrokerd/daemon.h"
#include "kbrokerd/health/probes.h"
#include "kbrokerd/health/retreat.h"
#include "kbrokerd/kernel.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/state.h"

/* A try that has waited for this long counts like a failed one. */
#define OVERDUE_MS	1000
/* The disk of the cluster's log hangs if it has stored nothing for this long. */
#define HANG_MS		8000
/* No entry can be proposed during a handover, so one that fails is not repeated at once. */
#define HANDOVER_MS	5000
/* The controller has judged a link that has failed for this long, or it never will. */
#define VERDICT_MS	20000
/* A try of the links is fresh for this long. */
#define FRESH_MS	3000

static bool withdrawn;
static _Atomic bool has_others;
static u64 handed_ms, tried_ms;

static u32 verdict_on(struct kbd_daemon *daemon, s32 id)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	int at = kbd_broker_place(state, id);

	return at < 0 ? 0 : state->brokers.broker[at].flags & KBD_NODE_VERDICT;
}

bool kbd_retreat_is_sick(struct kbd_daemon *daemon, s32 id)
{
	return verdict_on(daemon, id);
}

/* Whether this node has probes of that @kind, and each is overdue or began to fail @within_ms */
static bool all_fail(struct kbd_daemon *daemon, enum kbd_probe_kind kind, u64 within_ms)
{
	const struct kbd_condition *own = kbd_members_condition(daemon, daemon->conf.self.id);
	const struct kbd_probe *probe;
	bool some = false;

	for (probe = own->probe; probe < own->probe + own->count; probe++) {
		if (probe->kind != kind)
			continue;
		if (probe->result == KBD_PROBE_FAILED ? probe->for_ms > within_ms :
							probe->waiting_ms < OVERDUE_MS)
			return false;
		some = true;
	}
	return some;
}

/* The controller sends only a few entries to a daemon that stores none. */
static bool misses_decisions(struct kbd_daemon *daemon)
{
	return daemon->raft && kbd_raft_stalled_ms(daemon->raft) >= HANG_MS &&
	       kbd_raft_is_behind(daemon->raft);
}

bool kbd_retreat_needs_fence(struct kbd_daemon *daemon)
{
	return misses_decisions(daemon) &&
	       !(verdict_on(daemon, daemon->conf.self.id) & KBD_NODE_IS_FAILED);
}

bool kbd_retreat_doubts_link(void *arg)
{
	struct kbd_daemon *daemon = arg;
	u64 now_ms = uv_now(&daemon->loop);

	/* With two brokers nothing shows whose fault it is. */
	if (kbd_controller_state(daemon->ctl)->brokers.count < 3)
		return false;
	if (now_ms - tried_ms >= FRESH_MS) {
		tried_ms = now_ms;
		kbd_probes_again(daemon->probes);
	}
	return kbd_probes_busy(daemon->probes) || all_fail(daemon, KBD_PROBE_PEER, VERDICT_MS);
}

/* A daemon that catches up passes old verdicts, so its own probes have to agree at first. */
static bool should_withdraw(struct kbd_daemon *daemon, u32 verdict)
{
	if (misses_decisions(daemon))
		return true;
	if ((verdict & KBD_NODE_IS_FAILED) &&
	    (withdrawn || all_fail(daemon, KBD_PROBE_DISK, U64_MAX)))
		return true;
	return (verdict & KBD_NODE_IS_SLOW) && all_fail(daemon, KBD_PROBE_PEER, U64_MAX);
}

static void withdraw_broker(struct kbd_daemon *daemon, u32 verdict)
{
	bool before = withdrawn;

	if (daemon->diverged) {
		kbd_kernel_withdraw(daemon->kernel, KBROKER_WITHDRAWN_OUTCAST);
		return;
	}
	withdrawn = should_withdraw(daemon, verdict);
	kbd_kernel_withdraw(daemon->kernel,
			    withdrawn ? KBROKER_WITHDRAWN_SICK : KBROKER_WITHDRAWN_NO);
	if (withdrawn != before)
		kbd_log(withdrawn ?
				    "this node is unhealthy: its broker redirects clients to other brokers" :
				    "the broker no longer redirects its clients");
}

bool kbd_retreat_has_others(void)
{
	return has_others;
}

void kbd_retreat_tick(struct kbd_daemon *daemon)
{
	u32 verdict = verdict_on(daemon, daemon->conf.self.id);
	u64 now_ms = uv_now(&daemon->loop);
	bool unfit;

	has_others = kbd_controller_state(daemon->ctl)->brokers.count > 1;
	if (daemon->kernel)
		withdraw_broker(daemon, verdict);
	if (!daemon->raft)
		return;
	/* The controller needs no listener for clients. */
	unfit = (verdict & (KBD_NODE_IS_FAILED | KBD_NODE_IS_SLOW)) ||
		kbd_raft_stalled_ms(daemon->raft) >= HANG_MS;
	kbd_raft_stand_back(daemon->raft, unfit);
	if (unfit && kbd_daemon_leads(daemon) && now_ms - handed_ms >= HANDOVER_MS &&
	    kbd_members_retreat(daemon))
		handed_ms = now_ms;
}
