// SPDX-License-Identifier: GPL-2.0-or-later
/* The schedule and the results of a node's probes; see probes.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/helper.h"
#include "common/probe/probe.h"
#include "common/token_health.h"
#include "kbrokerd/controller/access.h"
#include "kbrokerd/daemon.h"
#include "kbrokerd/health/echo.h"
#include "kbrokerd/health/probes.h"
#include "kbrokerd/health/reach.h"
#include "kbrokerd/kernel.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/goals.h"
#include "kbrokerd/state/state.h"

/* Pauses between two tries: of the disk, over the network, and after one that has failed */
#define DISK_MS		2000
#define NETWORK_MS	10000
#define AGAIN_MS	1000
/* A try of the disk that takes longer is repeated as soon as a failed one. */
#define SLOW_US		250000
/* Of a longer gap between two ticks only this much counts: the machine may have been paused. */
#define GAP_MAX_MS	500
/* A failure is logged when this many tries in a row have failed. */
#define LOGGED_TRIES	3
/* A fault may come and go, so the short pause stays until this many tries have succeeded. */
#define WARY_TRIES	5

/* A node tries its two neighbours in the order of the brokers, and each of the others in turn. */
enum { NEXT, PREVIOUS, ROVING, PEERS };

/**
 * struct pace - when something is tried
 * @running: a try has begun and not ended
 * @wanted: another try is due at once
 * @overdue: the running try was already noted as failed
 * @began_ms: when the last try began
 * @next_ms: when the next one is due
 */
struct pace {
	bool running;
	bool wanted;
	bool overdue;
	u64 began_ms;
	u64 next_ms;
};

/**
 * struct record - the results of a probe
 * @probe: the results without their ages; its kind is 0 if the record is unused
 * @since_ms: when the first try with the present result began
 * @wary: tries that still have to succeed after a failure
 * @round: the helper's round in which it was last tried
 * @plain_port: the port of a listener without TLS whose last try got a response, or 0
 */
struct record {
	struct kbd_probe probe;
	u64 since_ms;
	unsigned int wary;
	u32 round;
	u16 plain_port;
};

/**
 * struct helper - a helper process
 * @fd: its socket
 * @round: number of the last round that it was asked for
 * @pace: the pace of its rounds
 */
struct helper {
	int fd;
	u32 round;
	struct pace pace;
};

/**
 * struct peer - another node that is being probed
 * @epoch: its broker's epoch
 * @echo: the running try, or NULL
 * @pace: the pace of the tries
 * @record: their results
 */
struct peer {
	s64 epoch;
	struct kbd_echo *echo;
	struct pace pace;
	struct record record;
};

/**
 * struct kbd_probes - the probes of a node
 * @daemon: the daemon
 * @active: the broker is being probed
 * @incarnation: the start of the broker to which the results belong
 * @ticked_ms: the loop's time at the last tick
 * @now_ms: the clock of all other times here, which leaves out long gaps between ticks
 * @busy_until_ms: until when the tries of kbd_probes_again() are awaited, or 0
 * @news: a result has changed
 * @has_seen_dir: the helper has seen the directory that this start of the broker uses
 * @turn: selects the ROVING peer
 * @disk_helper: tries the disk
 * @client_helper: tries the listeners
 * @disk: the results of the disk
 * @listener: the results of the listeners
 * @peer: the other nodes
 * @token_pace: when the state of kbroker-tokend is read
 * @tokens: whether tokens can be checked
 * @keys: whether the provider's keys arrive
 * @keys_fine_ms: when the last fetch of the keys was last known not to have failed
 */
struct kbd_probes {
	struct kbd_daemon *daemon;
	bool active;
	u8 incarnation[KBD_UUID_SIZE];
	u64 ticked_ms;
	u64 now_ms;
	u64 busy_until_ms;
	bool news;
	bool has_seen_dir;
	unsigned int turn;
	struct helper disk_helper;
	struct helper client_helper;
	struct record disk;
	struct record listener[KT_PROBE_LISTENERS];
	struct peer peer[PEERS];
	struct pace token_pace;
	struct record tokens;
	struct record keys;
	u64 keys_fine_ms;
};

/* ---- paces and results ---- */

static bool is_due(const struct kbd_probes *probes, const struct pace *pace)
{
	return !pace->running && (pace->wanted || probes->now_ms >= pace->next_ms);
}

static void begin(const struct kbd_probes *probes, struct pace *pace)
{
	*pace = (struct pace){ .running = true, .began_ms = probes->now_ms };
}

static void rest(const struct kbd_probes *probes, struct pace *pace, unsigned int ms)
{
	pace->running = false;
	pace->next_ms = probes->now_ms + ms;
}

static bool fails(const struct record *record)
{
	return record->probe.result == KBD_PROBE_FAILED;
}

static void note(struct kbd_probes *probes, struct record *record, const struct pace *pace,
		 const struct kt_try *try)
{
	bool failed = try->outcome == KT_TRY_FAILED || try->outcome == KT_TRY_HIDDEN;
	u8 result = failed ? KBD_PROBE_FAILED : KBD_PROBE_OK;
	struct kbd_probe *probe = &record->probe;
	const char *kind = kbd_probe_kind_name(probe->kind);

	if (result != probe->result) {
		if (fails(record) && probe->tries >= LOGGED_TRIES)
			kbd_log("the probe of %s %s succeeds again", kind, probe->name);
		probes->news |= failed || fails(record);
		probe->result = result;
		probe->tries = 0;
		record->since_ms = pace->began_ms;
	}
	probe->tries++;
	probe->latency_us = try->latency_us;
	snprintf(probe->name, sizeof(probe->name), "%.*s", KBD_PROBE_NAME_MAX, try->name);
	snprintf(probe->error, sizeof(probe->error), "%.*s", KBD_PROBE_ERROR_MAX,
		 failed || try->outcome == KT_TRY_SKIPPED ? try->why : "");
	record->wary = failed ? WARY_TRIES : record->wary - !!record->wary;
	record->round = try->round;
	record->plain_port = try->outcome == KT_TRY_OK ? try->plain_port : 0;
	if (failed && probe->tries == LOGGED_TRIES)
		kbd_log("the probe of %s %s fails: %s", kind, probe->name, probe->error);
}

/* ---- the helper processes ---- */

static void serve(const char *broker, int (*probe)(const struct kt_round *round))
{
	struct kt_round round = { .broker = broker, .fd = STDIN_FILENO };

	while (TEMP_FAILURE_RETRY(read(round.fd, &round.number, sizeof(round.number))) > 0)
		kt_round_run(&round, probe);
}

static void serve_disk(const void *broker)
{
	serve(broker, kt_probe_disk);
}

/* A helper has no log. A try for which a system call was refused fails with ENOSYS. */
static void stay_silent(const char *line)
{
	(void)line;
}

static void serve_listeners(const void *broker)
{
	struct kt_sandbox sandbox = { .report = stay_silent };

	if (!kt_sandbox_enter(&sandbox))
		serve(broker, kt_probe_listeners);
}

static void send_round(struct helper *helper)
{
	helper->round++;
	send(helper->fd, &helper->round, sizeof(helper->round), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void ask(struct kbd_probes *probes, struct helper *helper)
{
	if (!is_due(probes, &helper->pace))
		return;
	send_round(helper);
	begin(probes, &helper->pace);
}

/* Get the next message of the running round. Return: false if there is none yet. */
static bool hear(struct kbd_probes *probes, struct helper *helper, struct kt_try *try)
{
	while (helper->pace.running) {
		ssize_t len = recv(helper->fd, try, sizeof(*try), MSG_DONTWAIT);

		if (len <= 0)
			break;
		/* The listeners' time runs on, so that a helper that keeps dying is reported. */
		if (len == KT_HELPER_ANEW && helper != &probes->disk_helper)
			send_round(helper);
		else if (len == KT_HELPER_ANEW)
			rest(probes, &helper->pace, 0);
		else if (try->round == helper->round)
			return true;
	}
	return false;
}

/* ---- the disk ---- */

/*
 * A directory that this daemon has never seen is no fault of the disk, since the daemon may have
 * other mounts than the broker. But a restart of the daemon must not cure a failed disk.
 */
static void note_disk(struct kbd_probes *probes, struct kt_try *try)
{
	const struct kbd_daemon *daemon = probes->daemon;
	u32 flags = kbd_goals_flags(kbd_controller_state(daemon->ctl), daemon->conf.self.id);

	probes->has_seen_dir |= try->outcome != KT_TRY_HIDDEN;
	if (!probes->has_seen_dir && !(flags & KBD_NODE_IS_FAILED)) {
		if (!probes->disk.probe.tries)
			kbd_log("this daemon cannot probe the disk of %s: %s", try->name, try->why);
		try->outcome = KT_TRY_SKIPPED;
	}
	note(probes, &probes->disk, &probes->disk_helper.pace, try);
}

static void end_disk(struct kbd_probes *probes, struct kt_try *end)
{
	struct pace *pace = &probes->disk_helper.pace;
	struct record *disk = &probes->disk;

	if (end->broken && !fails(disk)) {
		end->outcome = KT_TRY_SKIPPED;
		strcpy(end->name, disk->probe.name);
		note(probes, disk, pace, end);
	}
	if (*end->why || *disk->probe.error || disk->wary || disk->probe.latency_us > SLOW_US)
		rest(probes, pace, AGAIN_MS);
	else
		rest(probes, pace, DISK_MS);
}

static void tick_disk(struct kbd_probes *probes)
{
	struct kt_try try;

	while (hear(probes, &probes->disk_helper, &try)) {
		if (try.outcome == KT_TRY_END)
			end_disk(probes, &try);
		else
			note_disk(probes, &try);
	}
	ask(probes, &probes->disk_helper);
}

/* ---- the listeners ---- */

static void note_listener(struct kbd_probes *probes, const struct kt_try *try)
{
	struct record *at, *record = NULL;

	for (at = probes->listener; at < probes->listener + KT_PROBE_LISTENERS; at++)
		if (at->probe.kind ? at->probe.id == (s32)try->id : !record)
			record = at;
	/* The end of this round frees the records of deleted listeners. */
	if (!record)
		return;
	record->probe.kind = KBD_PROBE_LISTENER;
	record->probe.id = try->id;
	note(probes, record, &probes->client_helper.pace, try);
}

/* Forget the listeners that the last round has not found. Return: whether to try again soon. */
static bool sweep_listeners(struct kbd_probes *probes)
{
	bool wary = false;
	struct record *at;

	for (at = probes->listener; at < probes->listener + KT_PROBE_LISTENERS; at++) {
		if (at->probe.kind && at->round != probes->client_helper.round) {
			probes->news |= fails(at);
			memset(at, 0, sizeof(*at));
		}
		wary |= at->wary > 0;
	}
	return wary;
}

/* A probe that cannot try counts as a failing listener, with the id 0. It outlasts only @round. */
static void note_untried(struct kbd_probes *probes, u32 round, const char *why)
{
	struct kt_try try = {
		.round = round, .name = "any address",
		.latency_us = (probes->now_ms - probes->client_helper.pace.began_ms) * 1000,
	};

	kt_try_end(&try, KT_TRY_FAILED, "%s", why);
	note_listener(probes, &try);
}

static void tick_listeners(struct kbd_probes *probes)
{
	struct helper *helper = &probes->client_helper;
	struct pace *pace = &helper->pace;
	struct kt_try try;

	while (hear(probes, helper, &try)) {
		if (try.outcome != KT_TRY_END) {
			note_listener(probes, &try);
			continue;
		}
		if (try.broken)
			note_untried(probes, helper->round, try.why);
		rest(probes, pace, sweep_listeners(probes) || *try.why ? AGAIN_MS : NETWORK_MS);
	}
	if (pace->running && !pace->overdue && probes->now_ms - pace->began_ms >= KT_ROUND_MS) {
		pace->overdue = true;
		note_untried(probes, 0, "the process kbrokerd-client does not answer");
	}
	ask(probes, helper);
}

bool kbd_probes_invite(const struct kbd_probes *probes)
{
	const struct record *at;

	for (at = probes->listener; at < probes->listener + KT_PROBE_LISTENERS; at++)
		if (at->plain_port && at->plain_port == probes->daemon->conf.endpoint.port)
			return true;
	return false;
}

/* ---- tokens ---- */

static void note_tokens(struct kbd_probes *probes, struct record *record, enum kbd_probe_kind kind,
			const struct kt_token_health *health)
{
	struct kt_try try = { .name = "for OAUTHBEARER" };

	if (health->trouble == KT_TOKENS_UNUSABLE)
		kt_try_end(&try, KT_TRY_FAILED, "%s", health->why);
	record->probe.kind = kind;
	note(probes, record, &probes->token_pace, &try);
}

static void note_keys(struct kbd_probes *probes, const struct kt_token_health *health)
{
	s64 age_ms = time(NULL) * 1000LL - health->daemon.fetched_ms;

	if (!health->daemon.problem[0])
		probes->keys_fine_ms = probes->now_ms;
	if (!health->lacks_keys && (health->trouble || !health->daemon.keys)) {
		probes->keys = (struct record){ 0 };
		return;
	}
	note_tokens(probes, &probes->keys, KBD_PROBE_KEYS, health);
	/* This wraps around for keys that are older than the daemon, and age() wraps back. */
	probes->keys.since_ms = health->lacks_keys ? probes->keys_fine_ms :
						     probes->now_ms - (age_ms > 0 ? age_ms : 0);
}

static void tick_tokens(struct kbd_probes *probes)
{
	const struct kbd_state *state = kbd_controller_state(probes->daemon->ctl);
	struct kt_token_health health = { 0 };
	bool unguarded;

	if (!is_due(probes, &probes->token_pace))
		return;
	begin(probes, &probes->token_pace);
	if (kbd_access_offers_tokens(state, probes->daemon->conf.self.id, &unguarded))
		kt_token_health_read(&health, unguarded ? KT_TOKENS_NEED_RIGHTS : NULL);
	if (health.daemon.keys || (health.trouble && !health.lacks_keys))
		note_tokens(probes, &probes->tokens, KBD_PROBE_TOKENS, &health);
	else
		probes->tokens = (struct record){ 0 };
	note_keys(probes, &health);
	rest(probes, &probes->token_pace, AGAIN_MS);
}

/* ---- other nodes ---- */

/* List the other active brokers, beginning after this node's. Return: their number. */
static unsigned int list_others(const struct kbd_daemon *daemon, const struct kbd_broker **others)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	unsigned int count = 0, all = state->brokers.count, i;
	int own = kbd_broker_place(state, daemon->conf.self.id);

	for (i = 1; own >= 0 && i < all; i++) {
		others[count] = &state->brokers.broker[(own + i) % all];
		count += !others[count]->fenced;
	}
	return count;
}

/* Let @peer probe @broker, or none if that is NULL. */
static void aim(struct peer *peer, const struct kbd_broker *broker)
{
	struct kbd_probe *probe = &peer->record.probe;

	if (broker && probe->kind && probe->id == broker->id && peer->epoch == broker->epoch)
		return;
	kbd_echo_free(peer->echo);
	memset(peer, 0, sizeof(*peer));
	if (!broker)
		return;
	probe->kind = KBD_PROBE_PEER;
	probe->id = broker->id;
	peer->epoch = broker->epoch;
}

static void want_peers(struct kbd_probes *probes)
{
	struct peer *peer;

	for (peer = probes->peer; peer < probes->peer + PEERS; peer++)
		peer->pace.wanted = peer->record.probe.kind;
}

static void collect(struct kbd_probes *probes, struct peer *peer)
{
	bool late = probes->now_ms - peer->pace.began_ms >= KT_PROBE_MS;
	const struct kt_try *try = kbd_echo_outcome(peer->echo, late);

	if (!try)
		return;
	note(probes, &peer->record, &peer->pace, try);
	kbd_echo_free(peer->echo);
	peer->echo = NULL;
	rest(probes, &peer->pace, peer->record.wary ? AGAIN_MS : NETWORK_MS);
	/* The other paths show at which end the fault is. */
	if (fails(&peer->record) && peer->record.probe.tries == 1)
		want_peers(probes);
}

static void tick_peers(struct kbd_probes *probes)
{
	const struct kbd_broker *others[KBD_BROKERS_MAX];
	unsigned int count = list_others(probes->daemon, others);
	struct peer *peer, *roving = &probes->peer[ROVING];

	for (peer = probes->peer; peer < probes->peer + PEERS; peer++)
		if (peer->echo)
			collect(probes, peer);
	if (roving->record.probe.result == KBD_PROBE_OK && !roving->record.wary &&
	    is_due(probes, &roving->pace))
		probes->turn++;
	aim(&probes->peer[NEXT], count ? others[0] : NULL);
	aim(&probes->peer[PREVIOUS], count > 1 ? others[count - 1] : NULL);
	aim(roving, count > 2 ? others[1 + probes->turn % (count - 2)] : NULL);
	for (peer = probes->peer; peer < probes->peer + PEERS; peer++) {
		if (peer->record.probe.kind && is_due(probes, &peer->pace)) {
			begin(probes, &peer->pace);
			peer->echo = kbd_echo_start(probes->daemon, peer->record.probe.id);
		}
	}
}

/* ---- all probes ---- */

static void forget(struct kbd_probes *probes)
{
	const char *dir = probes->daemon->conf.broker_dir;
	struct kbd_probe *disk = &probes->disk.probe;
	unsigned int i;

	probes->has_seen_dir = false;
	probes->disk_helper.pace = (struct pace){ 0 };
	probes->client_helper.pace = (struct pace){ 0 };
	probes->disk = (struct record){ .probe.kind = KBD_PROBE_DISK, .since_ms = probes->now_ms };
	snprintf(disk->name, sizeof(disk->name), "%.*s", KBD_PROBE_NAME_MAX,
		 *dir ? dir : "the log directory");
	memset(probes->listener, 0, sizeof(probes->listener));
	probes->token_pace = (struct pace){ 0 };
	probes->keys_fine_ms = probes->now_ms;
	for (i = 0; i < PEERS; i++)
		aim(&probes->peer[i], NULL);
	probes->news = true;
}

/* Each start of the broker gets its own results. */
static void follow_broker(struct kbd_probes *probes)
{
	struct kbd_daemon *daemon = probes->daemon;
	struct kbd_kernel kernel = { 0 };
	int err = -ENODEV;

	if (daemon->raft && daemon->kernel && kbd_daemon_is_usable(daemon))
		err = kbd_kernel_look(daemon->kernel, &kernel);
	if (err == -EAGAIN || (err && !probes->active))
		return;
	if (err || !probes->active ||
	    memcmp(probes->incarnation, kernel.incarnation, KBD_UUID_SIZE))
		forget(probes);
	memcpy(probes->incarnation, kernel.incarnation, KBD_UUID_SIZE);
	probes->active = !err;
}

static bool is_pending(const struct pace *pace)
{
	return pace->running || pace->wanted;
}

static bool any_is_pending(const struct kbd_probes *probes)
{
	unsigned int i;

	for (i = 0; i < PEERS; i++)
		if (is_pending(&probes->peer[i].pace))
			return true;
	return is_pending(&probes->disk_helper.pace) || is_pending(&probes->client_helper.pace);
}

void kbd_probes_tick(struct kbd_probes *probes)
{
	u64 gap_ms = uv_now(&probes->daemon->loop) - probes->ticked_ms;

	probes->ticked_ms += gap_ms;
	probes->now_ms += gap_ms < GAP_MAX_MS ? gap_ms : GAP_MAX_MS;
	follow_broker(probes);
	if (probes->active) {
		tick_disk(probes);
		tick_listeners(probes);
		tick_tokens(probes);
		tick_peers(probes);
	}
	if (probes->now_ms >= probes->busy_until_ms || !any_is_pending(probes))
		probes->busy_until_ms = 0;
}

void kbd_probes_again(struct kbd_probes *probes)
{
	if (!probes->active)
		return;
	probes->disk_helper.pace.wanted = true;
	probes->client_helper.pace.wanted = true;
	want_peers(probes);
	kbd_probes_tick(probes);
	probes->busy_until_ms = probes->now_ms + KBD_REACH_MS;
}

bool kbd_probes_busy(const struct kbd_probes *probes)
{
	return probes->busy_until_ms;
}

bool kbd_probes_take_news(struct kbd_probes *probes)
{
	bool news = probes->news;

	probes->news = false;
	return news;
}

static u32 age(const struct kbd_probes *probes, u64 since_ms)
{
	return probes->now_ms - since_ms < UINT32_MAX ? probes->now_ms - since_ms : UINT32_MAX;
}

static void add(const struct kbd_probes *probes, struct kbd_condition *condition,
		const struct record *record, const struct pace *pace, bool awaited)
{
	struct kbd_probe probe;

	if (!record->probe.kind)
		return;
	probe = record->probe;
	probe.for_ms = probe.tries ? age(probes, record->since_ms) : 0;
	probe.waiting_ms = pace->running && awaited ? age(probes, pace->began_ms) : 0;
	kbd_condition_add(condition, &probe);
}

void kbd_probes_condition(const struct kbd_probes *probes, struct kbd_condition *condition)
{
	const struct helper *client = &probes->client_helper;
	const struct kbd_daemon *daemon = probes->daemon;
	const struct record *at;
	unsigned int i;

	if (!probes->active)
		return;
	add(probes, condition, &probes->disk, &probes->disk_helper.pace, true);
	for (i = 0; i < PEERS; i++)
		add(probes, condition, &probes->peer[i].record, &probes->peer[i].pace, true);
	if (daemon->kernel) {
		add(probes, condition, &probes->tokens, &probes->token_pace, false);
		add(probes, condition, &probes->keys, &probes->token_pace, false);
		kbd_kernel_delays(daemon->kernel, uv_now(&daemon->loop), condition);
	}
	for (at = probes->listener; at < probes->listener + KT_PROBE_LISTENERS; at++)
		add(probes, condition, at, &client->pace, at->round != client->round);
}

int kbd_probes_init(struct kbd_daemon *daemon, const char *broker)
{
	struct kbd_probes *probes = calloc(1, sizeof(*probes));
	int disk, client;

	if (!probes)
		abort();
	probes->daemon = daemon;
	daemon->probes = probes;
	if (!*broker)
		return 0;
	disk = kt_helper_add("kbrokerd-disk", KT_CAP(DAC_OVERRIDE), serve_disk, broker);
	client = kt_helper_add("kbrokerd-client", 0, serve_listeners, broker);
	probes->disk_helper.fd = disk;
	probes->client_helper.fd = client;
	return disk < 0 ? disk : client < 0 ? client : 0;
}
