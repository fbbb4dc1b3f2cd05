// SPDX-License-Identifier: GPL-2.0-only
/*
 * The daemons' replicated log: three nodes in one process, over loopback.
 *
 *	raft_test DIRECTORY
 */
#include <arpa/inet.h>
#include <errno.h>
#include <ftw.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <raft/uv.h>

#include "kbrokerd/raft/raft.h"

#define NODES		3
#define DEADLINE_MS	60000
#define SNAPSHOT	16

/* What the entries come to: any difference in content or order shows */
struct state {
	u64 count;
	u64 sum;
};

struct node {
	struct raft_uv_transport transport;
	struct kbd_raft *log;
	struct state state;
	u64 index;
	u64 tokens;
	u64 stopped_ms;
	unsigned int restored;
	s32 id;
	u32 life;
	bool leads;
	bool fresh;
	unsigned int named;
	char dir[256];
	char promises[256];
	char address[32];
};

static struct node nodes[NODES];
static uv_loop_t loop;
static const char *top;
static u64 proposed;
static int failures;
/* 0: the default */
static unsigned int election_ms;

#define expect(cond) ((cond) ? 1 : (printf("# %d: %s\n", __LINE__, #cond), failures++, 0))

static int apply(void *arg, u64 index, const void *entry, size_t len, u64 token)
{
	struct node *node = arg;
	u64 value;

	expect(index > node->index);
	node->index = index;
	/* lengths differ, to see that none is rounded */
	expect(len >= sizeof(value));
	memcpy(&value, entry, sizeof(value));
	expect(len == sizeof(value) + value % 11);
	expect(!token || token == value + 1);
	node->tokens += !!token;
	node->state.count++;
	node->state.sum = node->state.sum * 31 + value;
	return 0;
}

static void snapshot(void *arg, void **data, size_t *len)
{
	struct node *node = arg;

	*data = malloc(sizeof(node->state));
	*len = sizeof(node->state);
	memcpy(*data, &node->state, sizeof(node->state));
}

static int restore(void *arg, const void *data, size_t len)
{
	struct node *node = arg;

	if (!expect(len == sizeof(node->state)))
		return -EPROTO;
	memcpy(&node->state, data, len);
	node->restored++;
	return 0;
}

static void lead(void *arg, bool leads)
{
	struct node *node = arg;

	expect(node->leads != leads);
	node->leads = leads;
}

static void silent(void *arg, s32 id, u64 silent_ms)
{
	struct node *node = arg;

	expect(node->leads);
	expect(id != node->id && silent_ms >= KBD_RAFT_ELECTION_MS && silent_ms < DEADLINE_MS);
	/* All of the silence counts, also the random part of the election timeout. */
	for (node = nodes; node < nodes + NODES; node++)
		if (node->id == id && !node->log && node->stopped_ms)
			expect(silent_ms >= uv_now(&loop) - node->stopped_ms);
}

static void old_member(void *arg, const char *address)
{
	struct node *node = arg;

	expect(strcmp(address, node->address));
	node->named++;
}

static void log_line(void *arg, const char *text)
{
	(void)arg;
	printf("# %s\n", text);
	failures++;
}

static const struct kbd_raft_ops ops = {
	.apply = apply,
	.snapshot = snapshot,
	.restore = restore,
	.lead = lead,
	.silent = silent,
	.member = old_member,
	.log = log_line,
};

static void tick(uv_timer_t *timer)
{
	(void)timer;
}

static struct node *leader(void)
{
	struct node *node;

	for (node = nodes; node < nodes + NODES; node++)
		if (node->log && node->leads)
			return node;
	return NULL;
}

/* All that run and are members have applied the same @want entries */
static bool all_have(u64 want)
{
	struct node *node, *first = leader();

	if (!first)
		return false;
	for (node = nodes; node < nodes + NODES; node++)
		if (node->log && (node->state.count != want || node->state.sum != first->state.sum))
			return false;
	return true;
}

#define until(cond) do {							\
	u64 _end = uv_now(&loop) + DEADLINE_MS;					\
										\
	while (!(cond)) {							\
		if (uv_now(&loop) > _end) {					\
			printf("# %d: never: %s\n", __LINE__, #cond);	\
			printf("Bail out! the log stands still\n");		\
			exit(1);						\
		}								\
		uv_run(&loop, UV_RUN_ONCE);					\
	}									\
} while (0)

/*
 * What a node says to @to goes through here: it may come late, when the node is long
 * gone. Of several connections the last.
 */
static struct {
	const char *to;
	uv_tcp_t listener;
	uv_tcp_t from;
	int out;
	bool hold;
	size_t len;
	char held[1 << 16];
	char address[32];
} late;

static int (*tcp_connect)(struct raft_uv_transport *transport, struct raft_uv_connect *request,
			  raft_id id, const char *address, raft_uv_connect_cb cb);

static int connect_late(struct raft_uv_transport *transport, struct raft_uv_connect *request,
			raft_id id, const char *address, raft_uv_connect_cb cb)
{
	return tcp_connect(transport, request, id,
			   late.to && !strcmp(address, late.to) ? late.address : address, cb);
}

static void late_pass_on(void)
{
	expect(write(late.out, late.held, late.len) == (ssize_t)late.len);
	late.len = 0;
}

static void late_alloc(uv_handle_t *from, size_t size, uv_buf_t *buf)
{
	(void)from;
	(void)size;
	*buf = uv_buf_init(late.held + late.len, sizeof(late.held) - late.len);
}

static void late_read(uv_stream_t *from, ssize_t len, const uv_buf_t *buf)
{
	(void)buf;
	if (len < 0) {
		uv_close((uv_handle_t *)from, NULL);
		return;
	}
	late.len += len;
	if (!late.hold)
		late_pass_on();
}

static struct sockaddr_in to_sockaddr(const char *address)
{
	struct sockaddr_in at = { .sin_family = AF_INET };

	at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (address)
		at.sin_port = htons(atoi(strchr(address, ':') + 1));
	return at;
}

static void late_accept(uv_stream_t *listener, int status)
{
	struct sockaddr_in to = to_sockaddr(late.to);

	if (late.out >= 0)
		close(late.out);
	uv_tcp_init(&loop, &late.from);
	late.out = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	expect(!status && !uv_accept(listener, (uv_stream_t *)&late.from) &&
	       !connect(late.out, (struct sockaddr *)&to, sizeof(to)) &&
	       !uv_read_start((uv_stream_t *)&late.from, late_alloc, late_read));
}

static void late_begin(const char *to)
{
	struct sockaddr_in at = to_sockaddr(NULL);
	int len = sizeof(at);

	late.to = to;
	late.out = -1;
	uv_tcp_init(&loop, &late.listener);
	expect(!uv_tcp_bind(&late.listener, (struct sockaddr *)&at, 0) &&
	       !uv_listen((uv_stream_t *)&late.listener, 1, late_accept) &&
	       !uv_tcp_getsockname(&late.listener, (struct sockaddr *)&at, &len));
	snprintf(late.address, sizeof(late.address), "127.0.0.1:%d", ntohs(at.sin_port));
}

/* What was held back arrives, and was read when this returns. */
static void late_end(void)
{
	char byte;

	expect(late.len);
	late_pass_on();
	shutdown(late.out, SHUT_WR);
	until(recv(late.out, &byte, 1, MSG_DONTWAIT) == 0);
	close(late.out);
	uv_close((uv_handle_t *)&late.listener, NULL);
	late.to = NULL;
}

static int try_start(struct node *node, bool bootstrap)
{
	struct kbd_raft_options options = {
		.dir = node->dir, .id = node->id, .life = node->life, .address = node->address,
		.election_ms = election_ms, .snapshot_entries = SNAPSHOT, .bootstrap = bootstrap,
		.promises = node->promises, .cluster = "test", .fresh = node->fresh,
	};
	char error[512] = "";
	int err;

	memset(&node->state, 0, sizeof(node->state));
	node->index = 0;
	node->tokens = 0;
	node->restored = 0;
	node->leads = false;
	mkdir(node->dir, 0700);
	memset(&node->transport, 0, sizeof(node->transport));
	node->transport.version = 1;
	raft_uv_tcp_init(&node->transport, &loop);
	tcp_connect = node->transport.connect;
	node->transport.connect = connect_late;
	err = kbd_raft_start(&loop, &node->transport, &options, &ops, node, &node->log, error,
			     sizeof(error));
	if (err && err != -ESTALE) {
		printf("Bail out! %s\n", error);
		exit(1);
	}
	return err;
}

static void start(struct node *node, bool bootstrap)
{
	expect(!try_start(node, bootstrap));
	node->fresh = false;
}

static void stopped(void *arg)
{
	struct node *node = arg;

	raft_uv_tcp_close(&node->transport);
	node->log = NULL;
}

static void stop(struct node *node)
{
	unsigned int i;

	node->stopped_ms = 0;
	kbd_raft_stop(node->log, stopped);
	until(!node->log);
	/* The others read its last messages. */
	for (i = 0; i < 100; i++)
		uv_run(&loop, UV_RUN_NOWAIT);
	node->stopped_ms = uv_now(&loop);
}

static bool propose_to(struct node *node, u64 value)
{
	char entry[sizeof(value) + 11] = "";

	memcpy(entry, &value, sizeof(value));
	return expect(!kbd_raft_propose(node->log, entry, sizeof(value) + value % 11, value + 1));
}

static void propose(unsigned int n)
{
	struct node *node;

	while (n) {
		until(leader());
		node = leader();
		if (!propose_to(node, proposed))
			return;
		/* a leader that comes after has applied the entry, or it is gone for good */
		until(node->state.count > proposed || !node->leads);
		until(leader());
		if (leader()->state.count > proposed) {
			proposed++;
			n--;
		}
	}
}

static int change_status;

static void change_done(void *arg, int status)
{
	(void)arg;
	change_status = status;
}

static int finished(int rv)
{
	if (rv)
		return rv;
	until(change_status != 1);
	return change_status;
}

enum what { ADD, VOTE, REMOVE };

/* A slow machine may lose its leader meanwhile: then again, and it may be done by now */
static int change(struct node *node, enum what what, int done_already)
{
	bool again = false;
	int rv;

	for (;; again = true) {
		until(leader());
		change_status = 1;
		if (what == ADD)
			rv = kbd_raft_add(leader()->log, node->id, node->life, node->address,
					  change_done, NULL);
		else if (what == VOTE)
			rv = kbd_raft_assign(leader()->log, node->id, KBD_RAFT_VOTER, change_done, NULL);
		else
			rv = kbd_raft_remove(leader()->log, node->id, change_done, NULL);
		rv = finished(rv);
		if (rv == done_already && again)
			return 0;
		if (rv != -EREMOTE && rv != -EBUSY)
			return rv;
		uv_run(&loop, UV_RUN_ONCE);
	}
}

static int add(struct node *node)
{
	return change(node, ADD, -EEXIST) ?: change(node, VOTE, -EALREADY);
}

static struct node *follower(void)
{
	struct node *node = nodes;

	until(leader());
	while (node == leader())
		node++;
	return node;
}

/* Is the entry of @value, which is below 11, in a segment, with its length in eight little-endian bytes? */
static bool is_stored(const struct node *node, u64 value)
{
	u8 entry[2 * sizeof(value)] = { sizeof(value) + value }, bytes[4096];
	char pattern[300];
	bool found = false;
	size_t i, len;
	glob_t names;
	FILE *file;

	memcpy(entry + sizeof(value), &value, sizeof(value));
	snprintf(pattern, sizeof(pattern), "%s/open-*", node->dir);
	if (glob(pattern, 0, NULL, &names))
		return false;
	for (i = 0; i < names.gl_pathc && !found; i++) {
		file = fopen(names.gl_pathv[i], "r");
		if (!file)
			continue;
		len = fread(bytes, 1, sizeof(bytes), file);
		found = memmem(bytes, len, entry, sizeof(entry));
		fclose(file);
	}
	globfree(&names);
	return found;
}

static void begins(void)
{
	start(&nodes[0], true);
	until(nodes[0].leads);
	propose(5);
	expect(nodes[0].tokens == 5);
	expect(is_stored(&nodes[0], 3));
	/* and those that are committed together */
	while (proposed < 105 && propose_to(&nodes[0], proposed))
		proposed++;
	until(nodes[0].state.count == proposed);
	expect(nodes[0].tokens == 105);
}

static void grows(void)
{
	start(&nodes[1], false);
	start(&nodes[2], false);
	expect(!add(&nodes[1]));
	expect(!add(&nodes[2]));
	expect(add(&nodes[2]) == -EEXIST);
	propose(5);
	until(all_have(proposed));
	/* each entry's is told to one at most */
	expect(nodes[0].tokens + nodes[1].tokens + nodes[2].tokens <= proposed);
}

static void refuses(void)
{
	static const char big[KBD_RAFT_ENTRY_MAX + 1];

	until(leader());
	expect(kbd_raft_propose(follower()->log, big, 1, 1) == -EREMOTE);
	expect(kbd_raft_propose(leader()->log, big, sizeof(big), 1) == -EMSGSIZE);
}

static void loses_leader(void)
{
	struct node *old;

	until(leader());
	old = leader();
	stop(old);
	until(leader());
	expect(leader() != old);
	propose(5);
	until(all_have(proposed));
	start(old, false);
	until(all_have(proposed));
}

static void catches_up_by_snapshot(void)
{
	struct node *node = follower();

	stop(node);
	propose(4 * SNAPSHOT);
	start(node, false);
	/* not by its own */
	node->restored = 0;
	until(all_have(proposed));
	expect(node->restored);
}

static void sends_lost_snapshot(void)
{
	struct node *node = follower();
	char command[600];

	stop(node);
	propose(4 * SNAPSHOT);
	until(leader() && !((struct raft *)leader()->log)->legacy.snapshot_taking);
	snprintf(command, sizeof(command),
		 "cd '%s' && mkdir ../aside && mv snapshot-*[0-9] ../aside", leader()->dir);
	expect(!system(command));
	snprintf(command, sizeof(command), "cd '%s' && mv ../aside/* .", leader()->dir);
	start(node, false);
	node->restored = 0;
	until(all_have(proposed));
	expect(node->restored);
	expect(!system(command));
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)type;
	(void)ftw;
	return remove(path);
}

/* struct kbd_raft begins with the library's. */
static const struct raft *library(const struct node *node)
{
	return (const void *)node->log;
}

/* Up to which entry the leader believes that a node has them */
static u64 believed(const struct node *node)
{
	raft_index index = 0;

	expect(!raft_match_index(library(leader()), kbd_raft_id(node->id, node->life), &index));
	return index;
}

/* One that got a change of the members behind other entries could change nothing when it led. */
static void hears_of_changes(void)
{
	struct node *node = follower(), guest = { .id = NODES, .address = "127.0.0.1:1" };

	stop(node);
	propose(1);
	expect(!change(&guest, ADD, -EEXIST));
	propose(1);
	start(node, false);
	until(all_have(proposed));
	propose(1);
	until(all_have(proposed));
	expect(!library(node)->configuration_uncommitted_index);
	expect(library(node)->configuration_committed.n == NODES + 1);
	expect(library(node)->configuration_committed_index ==
	       library(leader())->configuration_committed_index);
	expect(!change(&guest, REMOVE, -ENOENT));
}

/* The leader hears what a node had stored only when the node has lost it. */
static void loses_disk(void)
{
	struct node *node = follower();

	stop(node);
	late_begin(leader()->address);
	start(node, false);
	until(all_have(proposed));
	late.hold = true;
	propose(1);
	until(all_have(proposed));
	stop(node);
	expect(!nftw(node->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS));
	expect(!change(node, REMOVE, -ENOENT));
	node->life++;
	node->fresh = true;
	expect(!change(node, ADD, -EEXIST));
	late_end();
	expect(!believed(node));
	start(node, false);
	expect(!change(node, VOTE, -EALREADY));
	until(all_have(proposed));
	propose(1);
	until(all_have(proposed));
}

static void copy(const char *from, const char *to)
{
	char command[600];

	nftw(to, remove_one, 16, FTW_DEPTH | FTW_PHYS);
	snprintf(command, sizeof(command), "cp -a '%s' '%s'", from, to);
	expect(!system(command));
}

/* It is not started; what it had opened is closed. */
static void refuse_start(struct node *node)
{
	u64 end = uv_now(&loop) + 100;

	node->named = 0;
	expect(try_start(node, false) == -ESTALE);
	expect(node->named == NODES - 1);
	while (uv_now(&loop) < end)
		uv_run(&loop, UV_RUN_ONCE);
	raft_uv_tcp_close(&node->transport);
}

/* A copy is as good as the directory until the daemon promises something more. */
static void finds_old_copy(void)
{
	struct node *node = follower();
	char saved[300];

	snprintf(saved, sizeof(saved), "%s.saved", node->dir);
	stop(node);
	copy(node->dir, saved);
	copy(saved, node->dir);
	start(node, false);
	propose(1);
	/* It applies entries before it has stored them. */
	until(leader() && believed(node) == raft_last_index((struct raft *)leader()->log));
	stop(node);
	copy(saved, node->dir);
	refuse_start(node);
	/* nor does it believe a directory of an earlier life */
	expect(!change(node, REMOVE, -ENOENT));
	node->life++;
	node->fresh = true;
	expect(!change(node, ADD, -EEXIST));
	expect(!nftw(node->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS));
	start(node, false);
	expect(!change(node, VOTE, -EALREADY));
	until(all_have(proposed));
	stop(node);
	node->life--;
	refuse_start(node);
	node->life++;
	start(node, false);
	until(all_have(proposed));
}

static void restarts(void)
{
	int i;

	for (i = 0; i < NODES; i++)
		stop(&nodes[i]);
	for (i = 0; i < NODES; i++)
		start(&nodes[i], i == 0);
	until(all_have(proposed));
	propose(1);
	until(all_have(proposed));
}

/* Directory and promises are both from before, so that only the leader can notice. */
static void regains_entries(void)
{
	struct node *node = follower();
	char saved[2][300];

	snprintf(saved[0], sizeof(saved[0]), "%s.saved", node->dir);
	snprintf(saved[1], sizeof(saved[1]), "%s.saved", node->promises);
	stop(node);
	copy(node->dir, saved[0]);
	copy(node->promises, saved[1]);
	start(node, false);
	propose(3);
	until(leader() && believed(node) == raft_last_index((struct raft *)leader()->log));
	stop(node);
	copy(saved[0], node->dir);
	copy(saved[1], node->promises);
	start(node, false);
	until(all_have(proposed));
}

static void hands_over(void)
{
	struct node *node = follower();

	expect(kbd_raft_remove(leader()->log, leader()->id, change_done, NULL) == -EINVAL);
	while (!node->leads) {
		if (leader())
			kbd_raft_transfer(leader()->log, node->id);
		uv_run(&loop, UV_RUN_ONCE);
	}
	propose(1);
	until(all_have(proposed));
}

/* The leader of two needs the vote of a member that has not got the entry which gives it that vote. */
static void votes_unknowingly(void)
{
	struct node *first, *second = follower(), *third = nodes;

	first = leader();
	while (third == first || third == second)
		third++;
	expect(!change(third, REMOVE, -ENOENT));
	stop(third);
	change_status = 1;
	expect(!finished(kbd_raft_assign(first->log, second->id, KBD_RAFT_STANDBY, change_done, NULL)));
	until(believed(second) == raft_last_index((struct raft *)first->log));
	stop(second);
	change_status = 1;
	expect(finished(kbd_raft_assign(first->log, second->id, KBD_RAFT_VOTER, change_done, NULL)) == -EREMOTE);
	until(!first->leads);
	start(second, false);
	start(third, false);
	expect(!add(third));
	until(all_have(proposed));
}

/* A candidate that lost contact has raised its term again and again. The one with the longer log must learn of it. */
static void overtakes_term(void)
{
	struct node *first = leader(), *second = follower(), *third = nodes;

	while (third == first || third == second)
		third++;
	stop(second);
	propose(3);
	until(believed(third) == raft_last_index((struct raft *)first->log));
	stop(third);
	until(!first->leads);
	start(second, false);
	((struct raft *)second->log)->current_term += 5;
	until(first->leads);
	start(third, false);
	until(all_have(proposed));
}

/* With heartbeats that are far between: a follower does not wait for one. */
static void tells_at_once(void)
{
	u64 best_ms = DEADLINE_MS, began;
	int i;

	for (i = 0; i < NODES; i++)
		stop(&nodes[i]);
	election_ms = 1000;
	for (i = 0; i < NODES; i++)
		start(&nodes[i], i == 0);
	until(all_have(proposed));
	for (i = 0; i < 5; i++) {
		propose(1);
		began = uv_now(&loop);
		until(all_have(proposed));
		if (uv_now(&loop) - began < best_ms)
			best_ms = uv_now(&loop) - began;
	}
	expect(best_ms < election_ms / (KBD_RAFT_ELECTION_MS / KBD_RAFT_HEARTBEAT_MS) / 2);
}

static const struct {
	const char *name;
	void (*run)(void);
} cases[] = {
	{ "one node begins a cluster", begins },
	{ "others are added and come to have what it has", grows },
	{ "followers and entries too large are refused", refuses },
	{ "another leads when the leader is gone", loses_leader },
	{ "one that was away for long gets a snapshot", catches_up_by_snapshot },
	{ "also from a leader whose files of it are gone", sends_lost_snapshot },
	{ "a change of the members among other entries", hears_of_changes },
	{ "one that lost its disk is added anew; what it said before comes late", loses_disk },
	{ "an old copy of a log is found", finds_old_copy },
	{ "a member that has lost acknowledged entries gets them again", regains_entries },
	{ "the leader hands over, and does not remove itself", hands_over },
	{ "a member votes although it does not know that it may", votes_unknowingly },
	{ "a member with a later term and a shorter log does not prevent an election", overtakes_term },
	{ "all keep what they had over a restart", restarts },
	{ "followers learn at once what is committed", tells_at_once },
};

/* A directory that looks like that of a broker's logs */
static void make_logs(struct node *node)
{
	char path[300];
	FILE *file;

	snprintf(node->promises, sizeof(node->promises), "%s/logs%d", top, node->id);
	snprintf(path, sizeof(path), "%s/meta.properties", node->promises);
	expect(!mkdir(node->promises, 0700));
	file = fopen(path, "w");
	expect(file && !fclose(file));
}

/* Ports that are free, all held until the last is known */
static void choose_addresses(void)
{
	struct sockaddr_in address;
	socklen_t len;
	int fd[NODES], i;

	for (i = 0; i < NODES; i++) {
		address = (struct sockaddr_in){ .sin_family = AF_INET };
		address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		len = sizeof(address);
		fd[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd[i] < 0 || bind(fd[i], (struct sockaddr *)&address, len) ||
		    getsockname(fd[i], (struct sockaddr *)&address, &len)) {
			printf("Bail out! no port: %s\n", strerror(errno));
			exit(1);
		}
		nodes[i].id = i;
		snprintf(nodes[i].dir, sizeof(nodes[i].dir), "%s/%d", top, i);
		make_logs(&nodes[i]);
		snprintf(nodes[i].address, sizeof(nodes[i].address), "127.0.0.1:%d",
			 ntohs(address.sin_port));
	}
	for (i = 0; i < NODES; i++)
		close(fd[i]);
}

int main(int argc, char **argv)
{
	unsigned int i, n = sizeof(cases) / sizeof(cases[0]);
	uv_timer_t timer;
	int before, failed = 0;

	if (argc != 2)
		return 2;
	top = argv[1];
	setvbuf(stdout, NULL, _IOLBF, 0);
	signal(SIGPIPE, SIG_IGN);
	uv_loop_init(&loop);
	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, tick, 10, 10);
	choose_addresses();
	printf("TAP version 13\n1..%u\n", n);
	for (i = 0; i < n; i++) {
		before = failures;
		cases[i].run();
		printf("%sok %u - %s\n", failures == before ? "" : "not ", i + 1, cases[i].name);
		failed |= failures != before;
	}
	for (i = 0; i < NODES; i++)
		stop(&nodes[i]);
	uv_close((uv_handle_t *)&timer, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	expect(!uv_loop_close(&loop));
	return failed;
}
