// SPDX-License-Identifier: GPL-2.0-only
/*
 * The replicated log where libraft goes wrong: when its functions for disk and network fail, and when
 * it rejects an old term. Each case is a process with a cluster of one node, which may exit.
 *
 *	faults_test DIRECTORY
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <raft/uv.h>

#include "kbrokerd/raft/raft.h"

/* Exit status after the log has said that it gives up */
#define GAVE_UP		42
#define DEADLINE_S	60

static enum { WORKS, FAILS_AT_ONCE, FAILS_LATER } disk;
static struct raft_io real, *io;
static raft_io_recv_cb receive;
static struct raft_message sent;
static struct kbd_raft *raft;
static bool leads, applied, is_too_new;
static uv_loop_t loop;
static char directory[256];
static bool promises;
static _Atomic bool term_hangs;

/* ---- the library's functions for disk and network ---- */

static raft_io_append_cb appended;

static void append_fails(struct raft_io_append *request, int status)
{
	(void)status;
	appended(request, RAFT_IOERR);
	_exit(0);
}

static int append(struct raft_io *self, struct raft_io_append *request, const struct raft_entry entries[],
		  unsigned int n, raft_io_append_cb cb)
{
	if (disk == FAILS_AT_ONCE)
		return RAFT_IOERR;
	appended = cb;
	return real.append(self, request, entries, n, disk == FAILS_LATER ? append_fails : cb);
}

static int set_term(struct raft_io *self, raft_term term)
{
	while (term_hangs)
		usleep(1000);
	return real.set_term(self, term);
}

static int start(struct raft_io *self, unsigned int ms, raft_io_tick_cb tick, raft_io_recv_cb cb)
{
	receive = cb;
	return real.start(self, ms, tick, cb);
}

static int keep_message(struct raft_io *self, struct raft_io_send *request, const struct raft_message *message,
			raft_io_send_cb cb)
{
	(void)self;
	(void)request;
	(void)cb;
	sent = *message;
	return 0;
}

__typeof__(raft_uv_init) __real_raft_uv_init, __wrap_raft_uv_init;

int __wrap_raft_uv_init(struct raft_io *self, struct uv_loop_s *uv, const char *dir,
			struct raft_uv_transport *transport)
{
	int rv = __real_raft_uv_init(self, uv, dir, transport);

	io = self;
	real = *self;
	io->append = append;
	io->start = start;
	io->set_term = set_term;
	io->send = keep_message;
	return rv;
}

/* ---- the node ---- */

static int apply(void *arg, u64 index, const void *entry, size_t len, u64 token)
{
	(void)arg;
	(void)index;
	(void)entry;
	(void)len;
	(void)token;
	applied = true;
	return is_too_new ? -EPROTO : 0;
}

static void lead(void *arg, bool now)
{
	(void)arg;
	leads = now;
}

static void log_line(void *arg, const char *text)
{
	(void)arg;
	printf("# %s\n", text);
	_exit(GAVE_UP);
}

static void begin(const char *dir)
{
	static const struct kbd_raft_ops ops = { .apply = apply, .lead = lead, .log = log_line };
	static struct raft_uv_transport transport = { .version = 1 };
	const struct kbd_raft_options options = {
		.dir = dir, .address = "127.0.0.1:0", .bootstrap = true,
		.promises = promises ? dir : NULL,
	};
	char error[512];

	alarm(DEADLINE_S);
	if (mkdir(dir, 0700) ||
	    (promises && mknodat(open(dir, O_PATH), "daemon.conf", S_IFREG | 0600, 0)))
		_exit(2);
	if (uv_loop_init(&loop) || raft_uv_tcp_init(&transport, &loop) ||
	    kbd_raft_start(&loop, &transport, &options, &ops, NULL, &raft, error, sizeof(error)))
		_exit(2);
}

static void await_lead(void)
{
	while (!leads)
		uv_run(&loop, UV_RUN_ONCE);
}

static void store_entry(void)
{
	applied = false;
	kbd_raft_propose(raft, "entry", 5, 1);
	while (!applied)
		uv_run(&loop, UV_RUN_ONCE);
}

/* ---- cases ---- */

static void entry_fails(void)
{
	await_lead();
	disk = FAILS_AT_ONCE;
	kbd_raft_propose(raft, "entry", 5, 1);
}

static void entry_is_too_new(void)
{
	await_lead();
	is_too_new = true;
	store_entry();
}

static void barrier_fails(void)
{
	disk = FAILS_AT_ONCE;
	await_lead();
}

static void entry_fails_later(void)
{
	await_lead();
	disk = FAILS_LATER;
	store_entry();
}

/* From now on the kernel refuses all writes to files. */
static void break_disk(void)
{
	static const struct rlimit nothing;

	signal(SIGXFSZ, SIG_IGN);
	setrlimit(RLIMIT_FSIZE, &nothing);
	raft_uv_set_disk_retry(io, 10);
}

static void write_fails(void)
{
	await_lead();
	store_entry();
	break_disk();
	store_entry();
}

/* The entry that is to stay is written to a new segment. */
static void cut_fails(void)
{
	await_lead();
	store_entry();
	break_disk();
	io->truncate(io, 3);
	uv_run(&loop, UV_RUN_DEFAULT);
}

/* Terms and votes go to two files in turn. Only one that exists can be written on a full disk. */
static void founder_has_files(void)
{
	if (chdir(directory) || access("metadata1", F_OK) || access("metadata2", F_OK))
		_exit(1);
}

/* Another member may have an entry of the old term that this one sent, but did not store. */
static void new_term(void)
{
	await_lead();
	if (raft_current_term((struct raft *)raft) < 2)
		_exit(1);
}

static int change_status = 1;

static void change_done(void *arg, int status)
{
	(void)arg;
	change_status = status;
}

/* Return: the last entry, which member 1 is to acknowledge. */
static raft_index add_spare(void)
{
	await_lead();
	kbd_raft_add(raft, 1, 0, "127.0.0.1:1", change_done, NULL);
	while (change_status == 1)
		uv_run(&loop, UV_RUN_ONCE);
	change_status = 1;
	return raft_last_index((struct raft *)raft);
}

/* The member has all entries. From now on the leader takes its own disk for full. */
static void acknowledge(raft_index index)
{
	struct raft_message message = {
		.type = RAFT_APPEND_ENTRIES_RESULT, .server_id = kbd_raft_id(1, 0), .server_address = "127.0.0.1:1",
		/* The feature says that it reports its free space, which is none. */
		.append_entries_result = {
			.term = raft_current_term((struct raft *)raft), .last_log_index = index, .features = 1,
		},
	};

	raft_set_capacity_threshold((struct raft *)raft, USHRT_MAX);
	receive(io, &message);
}

/* The library would call the request that was freed when the leadership ends. */
static void change_refused(void)
{
	acknowledge(add_spare());
	if (kbd_raft_assign(raft, 1, KBD_RAFT_VOTER, change_done, NULL) != -ENOSPC ||
	    ((struct raft *)raft)->legacy.change)
		_exit(1);
}

static void change_refused_later(void)
{
	raft_index index = add_spare();

	if (kbd_raft_assign(raft, 1, KBD_RAFT_VOTER, change_done, NULL))
		_exit(2);
	acknowledge(index);
	uv_run(&loop, UV_RUN_NOWAIT);
	if (change_status != -ENOSPC)
		_exit(1);
}

/* What the library does not initialize is not zero by chance. */
static __attribute__((__noinline__, __no_sanitize_address__)) void soil_stack(void)
{
	volatile char stack[16384];
	size_t i;

	for (i = 0; i < sizeof(stack); i++)
		stack[i] = 0x55;
}

/* The sender may lead again by now, and would take the index for what this node has stored. */
static void rejects_old_term(void)
{
	struct raft_message message = { .server_id = 9, .server_address = "127.0.0.1:0" };
	int i;

	/* The only voter would not answer at all. */
	add_spare();
	((struct raft *)raft)->configuration.servers[1].role = RAFT_VOTER;
	for (i = 0; i < 2; i++) {
		message.type = i ? RAFT_INSTALL_SNAPSHOT : RAFT_APPEND_ENTRIES;
		sent.type = 0;
		soil_stack();
		receive(io, &message);
		if (sent.type != RAFT_APPEND_ENTRIES_RESULT || sent.append_entries_result.last_log_index) {
			printf("# last_log_index %llx\n", sent.append_entries_result.last_log_index);
			_exit(1);
		}
	}
}

static void vote_hangs(void)
{
	struct raft_message request = {
		.type = RAFT_REQUEST_VOTE, .server_id = 2, .server_address = "127.0.0.1:1",
		.request_vote = {
			.version = 2, .term = 9, .candidate_id = 2, .last_log_index = 9,
			.last_log_term = 8, .disrupt_leader = true,
		},
	};

	await_lead();
	term_hangs = true;
	receive(io, &request);
	while (leads)
		uv_run(&loop, UV_RUN_ONCE);
	if (sent.type)
		_exit(1);
	term_hangs = false;
	while (!sent.type)
		uv_run(&loop, UV_RUN_ONCE);
	if (sent.type != RAFT_REQUEST_VOTE_RESULT || !sent.request_vote_result.vote_granted)
		_exit(1);
}

static const struct {
	const char *name;
	void (*run)(void);
	int status;
} cases[] = {
	{ "the daemon gives up if the disk refuses an entry", entry_fails, GAVE_UP },
	{ "or the empty entry of a new leader", barrier_fails, GAVE_UP },
	{ "or fails later", entry_fails_later, GAVE_UP },
	{ "or a write to a segment fails", write_fails, GAVE_UP },
	{ "or a segment cannot be cut", cut_fails, GAVE_UP },
	{ "or an entry cannot be applied", entry_is_too_new, GAVE_UP },
	{ "the first daemon needs no new file for its next term", founder_has_files, 0 },
	{ "the only voter leads in a new term", new_term, 0 },
	{ "a change of the members that is refused is forgotten", change_refused, 0 },
	{ "one that is refused after its catch-up ends", change_refused_later, 0 },
	{ "the rejection of an old term claims no entries", rejects_old_term, 0 },
	{ "a vote waits for the disk, and the loop does not", vote_hangs, 0 },
};

int main(int argc, char **argv)
{
	unsigned int i, n = sizeof(cases) / sizeof(cases[0]);
	int status, failed = 0;
	bool good;

	if (argc != 2)
		return 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	printf("TAP version 13\n1..%u\n", n);
	for (i = 0; i < n; i++) {
		snprintf(directory, sizeof(directory), "%s/%u", argv[1], i);
		if (!fork()) {
			promises = cases[i].run == vote_hangs;
			begin(directory);
			cases[i].run();
			_exit(0);
		}
		good = wait(&status) > 0 && WIFEXITED(status) && WEXITSTATUS(status) == cases[i].status;
		printf("%sok %u - %s\n", good ? "" : "not ", i + 1, cases[i].name);
		failed |= !good;
	}
	return failed;
}
