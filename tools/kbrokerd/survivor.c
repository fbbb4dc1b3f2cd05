// SPDX-License-Identifier: GPL-2.0-or-later
/* The daemon's part of a rescue; see survivor.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon.h"
#include "discovery.h"
#include "files.h"
#include "kbrokerd/raft/opener.h"
#include "kbrokerd/raft/raft.h"
#include "kbrokerd/raft/rescue_files.h"
#include "kbrokerd/raft/stored.h"
#include "kbrokerd/state/rescue.h"
#include "survivor.h"

/* A daemon counts as silent only after this many connection timeouts, because its machine may just be busy. */
#define TRIES		2
/* Timeout for connecting and the response. A daemon without a controller takes five seconds to report that. */
#define ANSWER_MS	12000

/* ---- kbrokerd --survey: find out what is left of the cluster ---- */

/**
 * struct inquiry - a status query to another daemon
 * @member: the queried daemon
 * @last: index of the last entry of this daemon's log
 * @found: the result as "kbrokerd --survey" prints it, such as "working"
 * @address: address to query
 * @due: @address has not been tried yet, or the connection has timed out
 * @answers: the expected daemon has authenticated itself
 * @conn: the connection while it is open
 */
struct inquiry {
	const struct kbd_stored_member *member;
	u64 last;
	const char *found;
	char address[KBD_DAEMON_ADDRESS_MAX + 1];
	bool due;
	bool answers;
	struct kbd_frames *conn;
};

static void answered(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data, size_t len)
{
	struct inquiry *inquiry = arg;
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	(void)token;
	(void)flags;
	kbd_frames_close(conn);
	/* An undecodable response comes from a later version and is no refusal, so the cluster works. */
	if (kbd_decode(&msg, data, len, why) || !kbd_u32(&msg.attr[KBD_A_ERROR]))
		inquiry->found = "working";
	else if (kbd_u32(&msg.attr[KBD_A_ERROR]) == EILSEQ && inquiry->answers)
		inquiry->found = "outdated";
	else if (kbd_u64(&msg.attr[KBD_A_INDEX]) > inquiry->last)
		inquiry->found = "ahead";
}

static void closed(void *arg, struct kbd_frames *conn, int status)
{
	struct inquiry *inquiry = arg;

	(void)conn;
	(void)status;
	inquiry->conn = NULL;
}

static void linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	static const struct kbd_frames_ops ops = { .frame = answered, .closed = closed };
	struct inquiry *inquiry = arg;
	struct kbd_buf buf = { 0 };

	inquiry->due = status == -ETIMEDOUT;
	if (status == -EACCES || status == -EKEYREJECTED)
		inquiry->found = "foreign";
	if (status)
		return;
	/* Another node may own the address by now. Query it anyway: it can show that the cluster works. */
	inquiry->answers = peer->id == inquiry->member->id;
	/* A different life number means that the daemon has lost the log with which it voted. */
	if (inquiry->answers)
		inquiry->found = peer->life == inquiry->member->life ? "answers" : "outdated";
	inquiry->conn = kbd_frames_new((uv_stream_t *)tcp, &ops, inquiry);
	if (!inquiry->conn)
		return;
	kbd_begin(&buf, KBD_STATUS);
	kbd_frames_send(inquiry->conn, 1, 0, buf.data, buf.len);
	kbd_buf_free(&buf);
}

static void time_is_up(uv_timer_t *timer)
{
	struct inquiry *inquiry;

	for (inquiry = timer->data; inquiry->member; inquiry++)
		if (inquiry->conn)
			kbd_frames_close(inquiry->conn);
}

/* Query all daemons marked as due, in parallel. */
static void ask_round(const struct kbd_identity *self, struct inquiry *all)
{
	struct inquiry *inquiry;
	unsigned int try;
	uv_timer_t limit;
	uv_loop_t loop;

	if (uv_loop_init(&loop))
		abort();
	uv_timer_init(&loop, &limit);
	limit.data = all;
	uv_unref((uv_handle_t *)&limit);
	for (try = 0; try < TRIES; try++) {
		uv_timer_start(&limit, time_is_up, ANSWER_MS, ANSWER_MS);
		for (inquiry = all; inquiry->member; inquiry++)
			if (inquiry->due)
				kbd_link_connect(&loop, self, inquiry->address, KBD_FOR_REQUESTS, linked, inquiry);
		uv_run(&loop, UV_RUN_DEFAULT);
	}
	uv_close((uv_handle_t *)&limit, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	uv_loop_close(&loop);
}

/*
 * Query the other members at their last known addresses, then at the addresses that the operator gave.
 *
 * Return: an array that ends with an entry whose @member is NULL. The caller frees it.
 */
static struct inquiry *inquire(const struct kbd_daemon *daemon, const struct kbd_stored_log *log)
{
	struct inquiry *all = calloc(log->members + 1, sizeof(*all));
	const struct kbd_identity *self = &daemon->conf.self;
	const char *own = access(KBD_OUTDATED, F_OK) && access(KBD_DIVERGED, F_OK) &&
			  access(KBD_DUPLICATE, F_OK) ? "self" : "outdated";
	char given[sizeof(all->address)];
	unsigned int i;

	if (!all)
		abort();
	for (i = 0; i < log->members; i++) {
		const struct kbd_stored_member *member = &log->member[i];
		bool other = member->id != self->id;

		all[i] = (struct inquiry) { member, log->last, other ? "silent" : own, .due = other };
		strcpy(all[i].address,
		       kbd_discovery_address(daemon->discovery, member->id, member->life) ?: member->address);
	}
	ask_round(self, all);
	for (i = 0; i < log->members; i++) {
		all[i].due = !all[i].answers && strcmp(all[i].found, "working") &&
			     kbd_discovery_given(daemon->discovery, log->member[i].id, all[i].address, given) &&
			     strcmp(given, all[i].address);
		if (all[i].due)
			strcpy(all[i].address, given);
	}
	ask_round(self, all);
	return all;
}

/* Print a line with the ranges of @topic's partitions that have @risk, such as "0-2,5", if there are any. */
static void print_risk(const struct kbd_topic *topic, const struct kbd_survivors *survivors, enum kbd_risk risk)
{
	u32 count = 0, first, end;

	for (first = 0; first < topic->partitions; first = end + 1) {
		for (end = first; end < topic->partitions; end++)
			if (kbd_rescue_risk(&topic->partition[end], survivors) != risk)
				break;
		if (end == first)
			continue;
		if (!count)
			printf("%s %s", risk == KBD_RISK_GONE ? "gone" : "behind", topic->name);
		printf("%c%u", count ? ',' : ' ', first);
		if (end - first > 1)
			printf("-%u", end - 1);
		count += end - first;
	}
	if (count)
		printf(" %u\n", count);
}

static void print_survey(const struct kbd_stored_log *log, const struct inquiry *inquiry,
			 const struct kbd_survivors *survivors)
{
	const struct kbd_state *state = log->state;
	unsigned int i;

	printf("log %llu %u %u %s\n", log->last, state->level, state->partitions,
	       state->rescuing ? "rescuing" : state->recovering ? "recovering" : "settled");
	for (; inquiry->member; inquiry++)
		printf("node %d %s %s %s %s %s\n", inquiry->member->id, inquiry->address,
		       inquiry->member->voter ? "voter" : "observer",
		       kbd_member_find(state, inquiry->member->id) ? "broker" : "witness", inquiry->found,
		       kbd_survivors_has(survivors, inquiry->member->id) ? "survives" : "lost");
	for (i = 0; i < state->topics; i++) {
		print_risk(state->by_name[i], survivors, KBD_RISK_BEHIND);
		print_risk(state->by_name[i], survivors, KBD_RISK_GONE);
	}
}

static int check_members(const struct kbd_stored_log *log, const struct kbd_survivors *survivors)
{
	unsigned int i, at;

	for (i = 0; i < survivors->count; i++) {
		for (at = 0; at < log->members && log->member[at].id != survivors->id[i]; at++)
			;
		if (at < log->members)
			continue;
		fprintf(stderr, "node %d is not a member, as far as this node's log shows\n", survivors->id[i]);
		return 1;
	}
	return 0;
}

int kbd_survivor_survey(const struct kbd_conf *conf, const char *named, int (*confine)(void))
{
	struct kbd_survivors survivors = { .count = 1, .id = { conf->self.id } };
	/* This daemon never runs. It only holds the discovery state with the members' current addresses. */
	static struct kbd_daemon daemon;
	struct inquiry *all, *inquiry;
	struct kbd_stored_log log;
	int status;

	if (named && !kbd_survivors_parse(&survivors, named)) {
		fprintf(stderr, "'%s' is not a list of node ids, such as 1,4\n", named);
		return 2;
	}
	if (kbd_stored_read("raft", &log))
		return 1;
	daemon.conf = *conf;
	kbd_conf_read_life(conf->dir, &daemon.conf.self.life);
	daemon.discovery = kbd_discovery_new(&daemon);
	/* Skip check_members() during a rescue: the new Raft log lacks the nodes that have not rejoined yet. */
	status = (log.state->rescuing ? 0 : check_members(&log, &survivors)) ?: confine();
	if (!status) {
		all = inquire(&daemon, &log);
		for (inquiry = all; !named && inquiry->member; inquiry++)
			if (inquiry->answers)
				kbd_survivors_add(&survivors, inquiry->member->id);
		print_survey(&log, all, &survivors);
		free(all);
	}
	kbd_stored_free(&log);
	return status;
}

/* ---- the order ---- */

static int failed(const char *verb, const char *name)
{
	kbd_log("cannot %s %s: %s", verb, name, strerror(errno));
	return 1;
}

static int remove_if_there(const char *name)
{
	return unlink(name) && errno != ENOENT ? failed("remove", name) : 0;
}

static int read_order(unsigned int *number, struct kbd_survivors *survivors)
{
	FILE *file = fopen(KBD_RESCUE_ORDER, "re");
	char ids[KBD_BROKERS_MAX * 12];
	bool ok;

	if (!file)
		return failed("read", KBD_RESCUE_ORDER);
	ok = fscanf(file, "%u", number) == 1 && fgets(ids, sizeof(ids), file) && kbd_survivors_parse(survivors, ids);
	fclose(file);
	errno = EBADMSG;
	return ok ? 0 : failed("read", KBD_RESCUE_ORDER);
}

/* Build a state in place of a missing log. It has only the survivors' brokers, which will report all topics. */
static void imagine_log(const struct kbd_conf *conf, const struct kbd_survivors *survivors, struct kbd_stored_log *log)
{
	unsigned int i;

	*log = (struct kbd_stored_log) { .state = kbd_state_new() };
	memcpy(log->state->cluster_id, conf->self.cluster, KBD_UUID_SIZE);
	log->state->goals.heal = true;
	for (i = 0; i < survivors->count; i++)
		kbd_state_add_broker(log->state, survivors->id[i]);
}

/* Write the log of a new Raft group with this daemon as its only member, from the state in the old log @kept. */
static int found_group(const struct kbd_conf *conf, const char *kept, const struct kbd_survivors *survivors)
{
	struct kbd_identity self = conf->self;
	struct kbd_stored_log log;
	int err;

	if (!kbd_raft_there(kept))
		imagine_log(conf, survivors, &log);
	else if (kbd_stored_read(kept, &log))
		return 1;
	kbd_conf_read_life(conf->dir, &self.life);
	kbd_rescue_begin(log.state, log.last, survivors);
	err = kbd_stored_empty("raft") ?: kbd_stored_write("raft", log.state, log.term + KBD_RESCUE_EPOCHS, &self);
	kbd_stored_free(&log);
	return err;
}

/*
 * Delete the record of votes and generations in the old Raft group: the operator has accepted the
 * survivors' disks as they are. If that disk is not mounted, the new, higher term overrides it.
 */
static void forget_promises(const struct kbd_conf *conf)
{
	char path[sizeof(conf->broker_dir) + sizeof(KBD_PROMISE_LOG_FILE) + 1];

	snprintf(path, sizeof(path), "%s/" KBD_PROMISE_LOG_FILE, *conf->broker_dir ? conf->broker_dir : ".");
	unlink(path);
}

/* Execute the rescue order. Each step is safe to repeat, because the new log is built from a copy of the old log. */
static int obey(const struct kbd_conf *conf)
{
	struct kbd_survivors survivors = { 0 };
	unsigned int number;
	char kept[64];

	if (read_order(&number, &survivors))
		return 1;
	snprintf(kept, sizeof(kept), KBD_RESCUE_KEPT, number);
	/* Back up the old log once. If it is missing, make an empty backup, or a retry would back up the new log. */
	if (access(kept, F_OK) && (access("raft", F_OK) ? kbd_stored_empty(kept) : kbd_stored_copy("raft", kept)))
		return 1;
	if (kbd_stored_sync("."))
		return 1;
	if (survivors.count ? found_group(conf, kept, &survivors) :
	    kbd_stored_empty("raft") || remove_if_there(KBD_JOINED))
		return 1;
	forget_promises(conf);
	if (remove_if_there(KBD_DIVERGED) || remove_if_there(KBD_DUPLICATE) ||
	    remove_if_there(KBD_GENERATION_FILE) ||
	    remove_if_there(KBD_ADDRESSES) || remove_if_there(KBD_ADDRESSES_CONF))
		return 1;
	if (rename(KBD_RESCUE_SECRET, "secret") && errno != ENOENT)
		return failed("rename", KBD_RESCUE_SECRET);
	return kbd_stored_sync(".") || remove_if_there(KBD_RESCUE_ORDER) || kbd_stored_sync(".");
}

/* A child process does the work: libraft starts threads, and the daemon must have none when it enters its sandbox. */
int kbd_survivor_obey(const struct kbd_conf *conf)
{
	pid_t child;
	int status;

	if (access(KBD_RESCUE_ORDER, F_OK) && errno == ENOENT)
		return 0;
	child = fork();
	if (!child)
		_exit(obey(conf));
	if (child > 0 && waitpid(child, &status, 0) == child && !status)
		return 0;
	kbd_log("the rescue of this node is not complete: remove the cause, and run 'kbroker cluster rescue' again");
	return 1;
}
