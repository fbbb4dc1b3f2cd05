// SPDX-License-Identifier: GPL-2.0-or-later
/* A daemon's test connections to the brokers; see reach.h. */
#include <stdlib.h>

#include "kbrokerd/daemon.h"
#include "kbrokerd/health/probes.h"
#include "kbrokerd/health/reach.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/state.h"

/* Retry interval of a failing probe, and the time after which the broker counts as unreachable */
#define AGAIN_MS	500
#define FAILING_MS	3000
/* Limit of probes started per tick, because with TLS each costs a handshake */
#define BEGIN_MAX	8

/**
 * struct attempt - a probe's TCP connection attempt
 * @tcp: the connection; the first member, so that freeing the handle frees the whole struct
 * @request: libuv's connect request
 * @target: its broker, or NULL if the result no longer matters
 */
struct attempt {
	uv_tcp_t tcp;
	uv_connect_t request;
	struct target *target;
};

/**
 * struct target - an active broker to probe
 * @id: node.id
 * @epoch: its broker epoch
 * @result: the outcome of the probes so far
 * @error: why the last attempt has failed
 * @due: kbd_reach_again() waits for the next result
 * @tried_ms: when the last attempt began
 * @failing_ms: when the first of the attempts that have failed in a row began
 * @attempt: the running attempt to connect to the broker, or NULL
 * @link: the running attempt to connect to the broker's daemon, or NULL
 * @daemon: this daemon
 */
struct target {
	s32 id;
	s64 epoch;
	enum kbd_reach_result result;
	char error[KBD_PROBE_ERROR_MAX + 1];
	bool due;
	u64 tried_ms;
	u64 failing_ms;
	struct attempt *attempt;
	struct kbd_link *link;
	struct kbd_daemon *daemon;
};

/**
 * struct kbd_reach - the probes of one daemon
 * @daemon: the daemon
 * @leads: this daemon was the controller at the last tick. A new controller acts only on fresh results
 * @probe: number of the last round of probes that the controller has requested
 * @probed: number of the last completed round
 * @target: the brokers, in the order of kbd_state.brokers. A broker whose index changes is probed again
 */
struct kbd_reach {
	struct kbd_daemon *daemon;
	bool leads;
	u64 probe;
	u64 probed;
	struct target target[KBD_BROKERS_MAX];
};

static void abandon(struct target *target)
{
	if (target->link)
		kbd_link_cancel(target->link);
	if (!target->attempt)
		return;
	target->attempt->target = NULL;
	uv_close((uv_handle_t *)&target->attempt->tcp, (uv_close_cb)free);
	target->attempt = NULL;
}

/* @error is NULL if the broker was reached. */
static void finish(struct target *target, const char *error, u64 now_ms)
{
	snprintf(target->error, sizeof(target->error), "%.*s", KBD_PROBE_ERROR_MAX, error ?: "");
	abandon(target);
	target->due = false;
	if (target->result < KBD_REACH_FAILING)
		target->failing_ms = target->tried_ms;
	if (!error)
		target->result = KBD_REACH_YES;
	else
		target->result = now_ms - target->failing_ms >= FAILING_MS ? KBD_REACH_NO : KBD_REACH_FAILING;
}

static void connected(uv_connect_t *request, int status)
{
	struct attempt *attempt = request->data;

	/* A broker at a limit of connections accepts, and resets at once. */
	if (status == UV_ECONNRESET)
		status = 0;
	if (attempt->target)
		finish(attempt->target, status ? uv_strerror(status) : NULL,
		       uv_now(attempt->tcp.loop));
}

static void linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct target *target = arg;
	const char *error = status ? peer->why : NULL;

	target->link = NULL;
	if (tcp)
		uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
	if (!status && peer->id != target->id)
		error = "another node has its address";
	if (status != -ECANCELED)
		finish(target, error, uv_now(&target->daemon->loop));
}

static void attempt_daemon(struct kbd_daemon *daemon, struct target *target, const struct kbd_member *member)
{
	struct kbd_raft_member other;

	if (daemon->leads || target->id == daemon->conf.self.id || !kbd_members_find(daemon, target->id, &other)) {
		finish(target, member->listeners.len ? NULL : "it has no listener",
		       target->tried_ms);
		return;
	}
	target->link = kbd_link_connect(&daemon->loop, &daemon->conf.self, other.address, KBD_FOR_REQUESTS, linked,
					target);
	if (!target->link)
		finish(target, "there is no route to it", target->tried_ms);
}

static void attempt(struct kbd_daemon *daemon, struct target *target, const struct kbd_member *member)
{
	u64 now_ms = uv_now(&daemon->loop);
	struct sockaddr_storage at;
	struct attempt *new;
	int err;

	target->tried_ms = now_ms;
	if (uv_ip4_addr(member->address, member->port, (struct sockaddr_in *)&at) &&
	    uv_ip6_addr(member->address, member->port, (struct sockaddr_in6 *)&at)) {
		finish(target, NULL, now_ms);
		return;
	}
	if (daemon->conf.self.tls == KBROKER_CLUSTER_TLS_REQUIRED) {
		attempt_daemon(daemon, target, member);
		return;
	}
	new = malloc(sizeof(*new));
	if (!new || uv_tcp_init(&daemon->loop, &new->tcp))
		abort();
	new->request.data = new;
	new->target = target;
	target->attempt = new;
	err = uv_tcp_connect(&new->request, &new->tcp, (struct sockaddr *)&at, connected);
	if (err)
		finish(target, uv_strerror(err), now_ms);
}

static bool is_trying(const struct target *target)
{
	return target->attempt || target->link;
}

void kbd_reach_tick(struct kbd_reach *reach)
{
	struct kbd_daemon *daemon = reach->daemon;
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	bool tries = daemon->raft && (daemon->leads || daemon->session);
	/* Do not probe a cluster's only broker: it may serve only devices and need no listener. */
	unsigned int count = tries && state->brokers.count > 1 ? state->brokers.count : 0, begun = 0, i;
	u64 now_ms = uv_now(&daemon->loop);

	for (i = 0; i < KBD_BROKERS_MAX; i++) {
		const struct kbd_broker *broker = i < count && !state->brokers.broker[i].fenced ?
						  &state->brokers.broker[i] : NULL;
		struct target *target = &reach->target[i];

		if (!broker || broker->id != target->id || broker->epoch != target->epoch ||
		    daemon->leads != reach->leads) {
			abandon(target);
			*target = (struct target) {
				.id = broker ? broker->id : KBD_NO_BROKER, .epoch = broker ? broker->epoch : -1,
				.due = broker, .daemon = daemon,
			};
		}
		if (is_trying(target) && now_ms - target->tried_ms >= KBD_REACH_MS)
			finish(target, uv_strerror(UV_ETIMEDOUT), now_ms);
		else if (broker && !is_trying(target) &&
			 (target->due || (target->result != KBD_REACH_YES && now_ms - target->tried_ms >= AGAIN_MS)) &&
			 begun++ < BEGIN_MAX)
			attempt(daemon, target, state->member[i]);
	}
	reach->leads = daemon->leads;
	if (!kbd_reach_busy(reach))
		reach->probed = reach->probe;
}

void kbd_reach_again(struct kbd_reach *reach)
{
	struct target *target;

	for (target = reach->target; target < reach->target + KBD_BROKERS_MAX; target++)
		target->due = target->id != KBD_NO_BROKER;
	kbd_probes_again(reach->daemon->probes);
	kbd_reach_tick(reach);
}

bool kbd_reach_busy(const struct kbd_reach *reach)
{
	unsigned int i;

	for (i = 0; i < KBD_BROKERS_MAX; i++)
		if (reach->target[i].due)
			return true;
	return kbd_probes_busy(reach->daemon->probes);
}

void kbd_reach_probe(struct kbd_reach *reach, u64 probe)
{
	if (probe == reach->probe || reach->probed != reach->probe)
		return;
	reach->probe = probe;
	kbd_reach_again(reach);
}

u64 kbd_reach_probed(const struct kbd_reach *reach)
{
	return reach->probed;
}

s32 kbd_reach_failing(const struct kbd_reach *reach)
{
	const struct target *target;

	for (target = reach->target; target < reach->target + KBD_BROKERS_MAX; target++)
		if (target->id != reach->daemon->conf.self.id && target->result >= KBD_REACH_FAILING)
			return target->id;
	return KBD_NO_BROKER;
}

static enum kbd_reach_result result_of(const struct kbd_reach *reach, s32 id)
{
	const struct kbd_state *state = kbd_controller_state(reach->daemon->ctl);
	int at = kbd_broker_place(state, id);

	if (state->brokers.count < 2)
		return KBD_REACH_YES;
	return at >= 0 && reach->target[at].id == id ? reach->target[at].result : KBD_REACH_UNKNOWN;
}

bool kbd_reach_fails(const struct kbd_reach *reach, s32 id)
{
	return result_of(reach, id) >= KBD_REACH_FAILING;
}

/* Whether several remote brokers fail and none is reachable, which points to the controller's own network */
static bool is_blind(const struct kbd_reach *reach)
{
	const struct target *target;
	unsigned int failing = 0;

	for (target = reach->target; target < reach->target + KBD_BROKERS_MAX; target++) {
		if (target->id == reach->daemon->conf.self.id)
			continue;
		if (target->result == KBD_REACH_YES)
			return false;
		failing += target->result >= KBD_REACH_FAILING;
	}
	return failing > 1;
}

enum kbd_reach_result kbd_reach_result(const struct kbd_reach *reach, s32 id)
{
	const struct kbd_state *state = kbd_controller_state(reach->daemon->ctl);
	enum kbd_reach_result result = result_of(reach, id);

	if (result != KBD_REACH_NO || !is_blind(reach))
		return result;
	/* The fault may be local, so declare only a new broker unreachable: it has no leadership to lose. */
	return state->brokers.broker[kbd_broker_place(state, id)].flags & KBD_NODE_IS_NEW ? result : KBD_REACH_FAILING;
}

const char *kbd_reach_error(const struct kbd_reach *reach, s32 id)
{
	const struct kbd_state *state = kbd_controller_state(reach->daemon->ctl);

	return kbd_reach_fails(reach, id) ? reach->target[kbd_broker_place(state, id)].error : "";
}

struct kbd_reach *kbd_reach_new(struct kbd_daemon *daemon)
{
	struct kbd_reach *reach = calloc(1, sizeof(*reach));
	unsigned int i;

	if (!reach)
		abort();
	reach->daemon = daemon;
	for (i = 0; i < KBD_BROKERS_MAX; i++)
		reach->target[i].id = KBD_NO_BROKER;
	return reach;
}
