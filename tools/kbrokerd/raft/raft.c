// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The replicated log; see raft.h. It uses libraft with its libuv backend.
 *
 * libraft needs entries whose size is a multiple of eight bytes: an entry is stored
 * as its length and its bytes, padded with zeros. The length has eight bytes and is
 * little-endian on every machine, like all numbers that libraft stores and sends.
 */
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <raft/uv.h>

#include "followers.h"
#include "last_snapshot.h"
#include "promise_log.h"
#include "raft.h"
#include "raft_private.h"

/* This file works around bugs of libraft 0.22.1, reads a private field, and relies on its snapshot ownership. */
#if RAFT_VERSION_NUMBER != 2201
#error "kbrokerd needs libraft 0.22.1"
#endif

/* Election timeouts after which a member counts as silent (no response), or as lagging (still lacks an entry) */
#define SILENT_TIMEOUTS	2
#define BEHIND_TIMEOUTS	8
/*
 * A sole voter concludes that its log has diverged once another leader has kept sending for this many election
 * timeouts. A leader that merely lost its majority would have stepped down after one.
 */
#define RIVAL_TIMEOUTS	8
/* A daemon that stands back leaves the others this many election timeouts. */
#define BACK_TIMEOUTS	6
/* With less room in its segments, libraft waits for a full disk and not for one that hangs. */
#define ROOM_KIB	(2 * KBD_RAFT_ENTRY_MAX / 1024)
/* Retry interval for creating the first segment on a full disk */
#define PREPARE_MS	2000

struct waiting {
	struct raft_apply request;
	struct kbd_raft *log;
	struct waiting *next;
	u64 token;
};

struct change {
	struct raft_change request;
	void (*done)(void *arg, int status);
	void *arg;
};

struct kbd_raft {
	struct raft raft;
	struct kbd_promise_log promise_log;
	struct raft_fsm fsm;
	/* the disk and network functions that this file wraps */
	struct raft_io inner;
	/* libraft's message handler, and whether the message being handled has an old term */
	raft_io_recv_cb receive;
	bool old_term;
	/* libraft's tick, its timer, and when that last found a vote on its way to the disk */
	raft_io_tick_cb tick;
	uv_timer_t timer;
	u64 voting_ms;
	/* number of running appends, and when the disk was last idle or ended one */
	unsigned int appends;
	u64 stored_ms;
	/* the commit index in the leader's last message */
	u64 leader_commit;
	bool stands_back;
	/* a snapshot that receive_snapshot() holds back; unused if server_address is NULL */
	struct raft_message early;
	struct raft_snapshot *last_snapshot;
	uv_prepare_t watch;
	struct raft_barrier barrier;
	/* the empty entry of kbd_raft_sync() */
	struct raft_barrier notice;
	struct raft_transfer transfer;
	struct kbd_followers followers;
	const struct kbd_raft_ops *ops;
	void *arg;
	/* entries that this daemon proposed and that are not applied yet, by index */
	struct waiting *waiting, **last;
	unsigned int n_waiting;
	bool barrier_waits;
	bool notice_waits;
	bool transfers;
	/* the log or its snapshot could not be read */
	bool damaged;
	/* followers may not know yet that the last entries are committed */
	bool untold;
	bool elected;
	bool leads;
	/* whether libraft has a segment or will create one by itself; if not, when to retry */
	bool prepared;
	u64 prepare_ms;
	/* the last leader, the time of its last message, and the time of its last entries or heartbeat */
	raft_id followed;
	u64 heard_ms;
	u64 led_ms;
	/* first and last time of the current run of messages from a rival leader; see is_from_rival() */
	u64 rival_ms;
	u64 rival_last_ms;
	unsigned int election_ms;
	void (*stopped)(void *arg);
};

/**
 * struct appending - a pending write of entries to the disk
 * @request: the request to the wrapped append function
 * @log: their log
 * @theirs: the library's request
 * @done: the library's function to call
 */
struct appending {
	struct raft_io_append request;
	struct kbd_raft *log;
	struct raft_io_append *theirs;
	raft_io_append_cb done;
};

static struct kbd_raft *log_of(struct raft_io *io)
{
	return (void *)((char *)io - offsetof(struct kbd_raft, promise_log.io));
}

/* Return a member's current address, which is @address unless the member has moved. */
static const char *locate(const struct kbd_raft *log, raft_id id, const char *address)
{
	return (log->ops->locate ? log->ops->locate(log->arg, kbd_raft_node(id), id >> 32) : NULL) ?: address;
}

static int raft_errno(int error)
{
	switch (error) {
	case 0:
		return 0;
	case RAFT_NOMEM:
		return -ENOMEM;
	case RAFT_NOTLEADER:
	case RAFT_LEADERSHIPLOST:
	case RAFT_SHUTDOWN:
	case RAFT_CANCELED:
		return -EREMOTE;
	case RAFT_BUSY:
	case RAFT_CANTCHANGE:
		return -EBUSY;
	case RAFT_DUPLICATEID:
	case RAFT_DUPLICATEADDRESS:
		return -EEXIST;
	case RAFT_BADID:
	case RAFT_NOTFOUND:
		return -ENOENT;
	case RAFT_BADROLE:
		return -EALREADY;
	case RAFT_NOSPACE:
		return -ENOSPC;
	case RAFT_CORRUPT:
	case RAFT_MALFORMED:
		return -EPROTO;
	case RAFT_NOCONNECTION:
		return -EHOSTUNREACH;
	case RAFT_NAMETOOLONG:
		return -ENAMETOOLONG;
	default:
		return -EIO;
	}
}

/*
 * Whether a new log would cure this error of a start. libraft has one code for a file that is cut
 * short or unreadable, and for a disk that cannot be written. Only @message names the cause, after
 * a colon; a segment that could not be closed has none.
 */
static bool is_damage(int error, const char *message)
{
	if (error == RAFT_IOERR)
		return !strstr(message, "probe") && !strcasestr(message, "read-only") &&
		       !strcasestr(message, "no space") && !strcasestr(message, "too many") &&
		       strchr(message, ':');
	return error == RAFT_CORRUPT || error == RAFT_MALFORMED;
}

/* The token with which entry @index was proposed, or 0. Search, as applied entries stay listed until a batch ends. */
static u64 token_of(const struct kbd_raft *log, u64 index)
{
	const struct waiting *waiting = log->waiting;

	while (waiting && waiting->request.index < index)
		waiting = waiting->next;
	return waiting && waiting->request.index == index ? waiting->token : 0;
}

/* Exit at once. The files on the disk stay consistent, as after a crash. */
static __attribute__((__noreturn__)) void give_up(struct kbd_raft *log, int rv, const char *details)
{
	char text[512];

	snprintf(text, sizeof(text), "the cluster's log has failed, and the daemon stops: %s (%s)",
		 raft_strerror(rv), details);
	log->ops->log(log->arg, text);
	if (log->ops->failed)
		log->ops->failed(log->arg);
	_exit(1);
}

/* After an error of this function, libraft would free the entries twice. */
static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
	struct kbd_raft *log = fsm->data;
	u64 index = raft_last_applied(&log->raft) + 1, len = 0;

	*result = NULL;
	if (buf->len >= sizeof(len))
		memcpy(&len, buf->base, sizeof(len));
	len = le64toh(len);
	if (buf->len < sizeof(len) || len > buf->len - sizeof(len) ||
	    log->ops->apply(log->arg, index, (const char *)buf->base + sizeof(len), len,
			    token_of(log, index)))
		give_up(log, RAFT_MALFORMED, "an entry cannot be applied");
	log->untold = true;
	return 0;
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned int *n_bufs)
{
	struct kbd_raft *log = fsm->data;

	*bufs = raft_malloc(sizeof(**bufs));
	if (!*bufs)
		return RAFT_NOMEM;
	log->ops->snapshot(log->arg, &(*bufs)->base, &(*bufs)->len);
	*n_bufs = 1;
	return 0;
}

static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
	struct kbd_raft *log = fsm->data;
	int err = log->ops->restore(log->arg, buf->base, buf->len);

	log->damaged = err == -EBADMSG;
	if (err)
		return RAFT_MALFORMED;
	raft_free(buf->base);
	return 0;
}

/* ---- errors of disk and network ---- */

/*
 * Exit on an I/O error. libraft waits for space for a new segment or a snapshot, but cannot survive other errors: it
 * frees entries twice, or merely asserts success, and Debian builds it without assertions.
 */
static int must(struct kbd_raft *log, int rv)
{
	if (rv && !log->stopped)
		give_up(log, rv, log->promise_log.io.errmsg);
	return rv;
}

/*
 * libraft drops the errors of two internal functions, so the linker wraps them (--wrap). The wrappers get no pointer to
 * the log, and use this global; a daemon has only one log.
 */
static struct kbd_raft *the_log;

typedef void (*written_cb)(void *request, int status);
static written_cb their_written;

int __real_UvWriterSubmit(void *writer, void *request, const void *bufs, unsigned int n, size_t at, written_cb done);
int __real_uvSegmentTruncate(void *uv, void *segment, raft_index index);
__typeof__(__real_UvWriterSubmit) __wrap_UvWriterSubmit;
__typeof__(__real_uvSegmentTruncate) __wrap_uvSegmentTruncate;

/* Exit on a write error: libraft would retry with the wrong timer, and mistake that timer's data for the segment. */
static void written(void *request, int status)
{
	if (status && status != RAFT_CANCELED)
		give_up(the_log, status, the_log->promise_log.io.errmsg);
	their_written(request, status);
}

int __wrap_UvWriterSubmit(void *writer, void *request, const void *bufs, unsigned int n, size_t at, written_cb done)
{
	int rv;

	their_written = done;
	rv = __real_UvWriterSubmit(writer, request, bufs, n, at, written);
	if (rv)
		give_up(the_log, rv, the_log->promise_log.io.errmsg);
	return 0;
}

int __real_UvWriterInit(void *writer, uv_loop_t *loop, uv_file fd, bool direct, bool async,
			unsigned int writes, char *errmsg);
__typeof__(__real_UvWriterInit) __wrap_UvWriterInit;

/* Write in the thread pool: on a frozen file system io_submit() blocks in spite of RWF_NOWAIT. */
int __wrap_UvWriterInit(void *writer, uv_loop_t *loop, uv_file fd, bool direct, bool async,
			unsigned int writes, char *errmsg)
{
	(void)async;
	return __real_UvWriterInit(writer, loop, fd, direct, false, writes, errmsg);
}

/* Exit if truncating fails, or libraft would append new entries after the stale ones. This runs in a worker thread. */
int __wrap_uvSegmentTruncate(void *uv, void *segment, raft_index index)
{
	int rv = __real_uvSegmentTruncate(uv, segment, index);

	if (rv)
		give_up(the_log, rv, "cannot truncate a segment");
	return 0;
}

static void appended(struct raft_io_append *request, int status)
{
	struct appending *appending = request->data;

	appending->log->appends--;
	appending->log->stored_ms = uv_now(appending->log->promise_log.loop);
	appending->done(appending->theirs, must(appending->log, status));
	free(appending);
}

static int append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
		  unsigned int n, raft_io_append_cb done)
{
	struct appending *appending = malloc(sizeof(*appending));
	struct kbd_raft *log = log_of(io);
	int rv;

	if (!appending)
		return must(log, RAFT_NOMEM);
	*appending = (struct appending) { .request.data = appending, .log = log, .theirs = request, .done = done };
	log->prepared = true;
	if (!log->appends++)
		log->stored_ms = uv_now(log->promise_log.loop);
	rv = log->inner.append(io, &appending->request, entries, n, appended);
	if (rv)
		free(appending);
	return must(log, rv);
}

static int truncate_log(struct raft_io *io, raft_index index)
{
	return must(log_of(io), log_of(io)->inner.truncate(io, index));
}

static int set_term(struct raft_io *io, raft_term term)
{
	return must(log_of(io), log_of(io)->inner.set_term(io, term));
}

static int set_vote(struct raft_io *io, raft_id id)
{
	return must(log_of(io), log_of(io)->inner.set_vote(io, id));
}

static int put_snapshot(struct raft_io *io, unsigned int trailing,
			struct raft_io_snapshot_put *request, const struct raft_snapshot *snapshot,
			raft_io_snapshot_put_cb done)
{
	struct kbd_raft *log = log_of(io);
	int rv;

	request = kbd_last_snapshot_wrap(&log->last_snapshot, snapshot, request, done);
	rv = log->inner.snapshot_put(io, trailing, request, snapshot, request->cb);
	if (rv)
		free(request);
	return rv;
}

/* @done only sends the snapshot and frees it, so it may be called at once. */
static int get_snapshot(struct raft_io *io, struct raft_io_snapshot_get *request,
			raft_io_snapshot_get_cb done)
{
	struct raft_snapshot *copy = NULL;

	kbd_last_snapshot_set(&copy, log_of(io)->last_snapshot);
	if (!copy)
		give_up(log_of(io), RAFT_NOTFOUND, "there is no snapshot to send");
	done(request, copy, 0);
	return 0;
}

/*
 * libraft 0.22 leaves last_log_index uninitialized when it rejects an old term. If the sender leads again by then, it
 * may mistake the value for entries that this daemon has stored.
 *
 * libraft also answers a pre-vote with the candidate's own term. A candidate whose term is too old would be refused for
 * ever, even if no other member has the log to be elected.
 */
static int send_message(struct raft_io *io, struct raft_io_send *request, const struct raft_message *message,
			raft_io_send_cb done)
{
	struct kbd_raft *log = log_of(io);
	struct raft_message copy = *message;

	if (log->stands_back && copy.type == RAFT_REQUEST_VOTE && copy.request_vote.pre_vote &&
	    uv_now(log->promise_log.loop) - log->led_ms < BACK_TIMEOUTS * log->election_ms) {
		done(request, RAFT_CANCELED);
		return 0;
	}
	copy.server_address = locate(log, copy.server_id, copy.server_address);
	if (log->old_term && copy.type == RAFT_APPEND_ENTRIES_RESULT)
		copy.append_entries_result.last_log_index = 0;
	if (copy.type == RAFT_REQUEST_VOTE_RESULT && copy.request_vote_result.pre_vote &&
	    copy.request_vote_result.term < raft_current_term(&log->raft))
		copy.request_vote_result.term = raft_current_term(&log->raft);
	return must(log, log->inner.send(io, request, &copy, done));
}

/* ---- the only voter ---- */

static bool votes_alone(const struct raft_configuration *members, raft_id self)
{
	unsigned int voters = 0, i;
	bool votes = false;

	for (i = 0; i < members->n; i++) {
		voters += members->servers[i].role == RAFT_VOTER;
		votes |= members->servers[i].role == RAFT_VOTER && members->servers[i].id == self;
	}
	return votes && voters == 1;
}

/*
 * libraft 0.22 lets the only voter lead without a new term. A leader sends entries before it has stored them, so after
 * a crash it could write others with the same index and term, and no member would notice the difference.
 */
static int load(struct raft_io *io, raft_term *term, raft_id *voted_for, struct raft_snapshot **snapshot,
		raft_index *start_index, struct raft_entry *entries[], size_t *n_entries)
{
	struct kbd_raft *log = log_of(io);
	struct raft_configuration members;
	bool alone;
	int rv;

	rv = log->inner.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
	/* A crash can leave open segments that end before the snapshot. The first load closes them, so retry. */
	if (rv == RAFT_CORRUPT && !log->promise_log.outdated)
		rv = log->inner.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
	log->damaged = is_damage(rv, io->errmsg) && !log->promise_log.outdated;
	if (rv)
		return rv;
	kbd_last_snapshot_set(&log->last_snapshot, *snapshot);
	if (kbd_loaded_members(*entries, *n_entries, &members)) {
		alone = votes_alone(&members, log->raft.id);
		raft_configuration_close(&members);
	} else {
		alone = *snapshot && votes_alone(&(*snapshot)->configuration, log->raft.id);
	}
	if (!alone)
		return 0;
	*voted_for = log->raft.id;
	return set_term(io, ++*term) ?: set_vote(io, *voted_for);
}

static void drop_message(struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries) {
		raft_free(message->append_entries.entries[0].batch);
		raft_free(message->append_entries.entries);
	} else if (message->type == RAFT_INSTALL_SNAPSHOT) {
		raft_configuration_close(&message->install_snapshot.conf);
		raft_free(message->install_snapshot.data.base);
	}
}

/*
 * No other daemon can be elected while this daemon is the only voter. If another daemon leads anyway, either that
 * daemon was removed and will step down, or this log is an old copy. libraft would mix both histories, so it must not
 * see that leader or its term. Return: true if @message is to be dropped.
 */
static bool is_from_rival(struct kbd_raft *log, const struct raft_message *message)
{
	raft_term term = raft_current_term(&log->raft);
	u64 now = uv_now(log->promise_log.loop);

	if (!log->elected || !votes_alone(&log->raft.configuration, log->raft.id))
		return false;
	if (message->type == RAFT_APPEND_ENTRIES_RESULT)
		return message->append_entries_result.term > term;
	if (message->type != RAFT_APPEND_ENTRIES && message->type != RAFT_INSTALL_SNAPSHOT)
		return false;
	if (now - log->rival_last_ms > SILENT_TIMEOUTS * log->election_ms)
		log->rival_ms = now;
	log->rival_last_ms = now;
	if (now - log->rival_ms >= RIVAL_TIMEOUTS * log->election_ms)
		log->ops->superseded(log->arg, message->server_address);
	return true;
}

/* ---- messages from other daemons ---- */

static void beat(struct kbd_raft *log)
{
	if (log->ops->beat)
		log->ops->beat(log->arg);
}

/* Pass entries or a snapshot to libraft. It rejects an old term synchronously, so send_message() sees @old_term. */
static void pass_on(struct kbd_raft *log, struct raft_message *message)
{
	raft_term term = message->type == RAFT_APPEND_ENTRIES ? message->append_entries.term :
			 message->install_snapshot.term;

	log->old_term = term < raft_current_term(&log->raft);
	log->receive(&log->promise_log.io, message);
	log->old_term = false;
}

/* Handle the first @n entries of @message as a message of their own, and remove them from it. */
static void receive_first(struct kbd_raft *log, struct raft_message *message, unsigned int n)
{
	struct raft_append_entries *rest = &message->append_entries;
	struct raft_entry *entries = raft_malloc(n * sizeof(*entries));
	struct raft_message first = *message;
	char *batch, *at;
	size_t len = 0;
	unsigned int i;

	for (i = 0; i < n; i++)
		len += rest->entries[i].buf.len;
	batch = raft_malloc(len);
	if (!entries || !batch)
		abort();
	for (i = 0, at = batch; i < n; i++) {
		entries[i] = rest->entries[i];
		entries[i].batch = batch;
		entries[i].buf.base = memcpy(at, rest->entries[i].buf.base, entries[i].buf.len);
		at += entries[i].buf.len;
	}
	first.append_entries.entries = entries;
	first.append_entries.n_entries = n;
	rest->prev_log_index += n;
	rest->prev_log_term = entries[n - 1].term;
	rest->n_entries -= n;
	memmove(rest->entries, rest->entries + n, rest->n_entries * sizeof(*rest->entries));
	pass_on(log, &first);
}

/*
 * If a change of the members is not the first entry of a message, libraft 0.22 remembers
 * the index of the first entry instead (replicationAppend()) and never notices that the
 * change is committed. As a leader, such a daemon could not change the members any more.
 * So split messages to make each change the first entry.
 */
static void receive_entries(struct kbd_raft *log, struct raft_message *message)
{
	const struct raft_append_entries *entries = &message->append_entries;
	unsigned int i;

	log->leader_commit = entries->leader_commit;
	beat(log);
	for (i = 1; i < entries->n_entries; i++) {
		if (entries->entries[i].type != RAFT_CHANGE)
			continue;
		receive_first(log, message, i);
		i = 0;
	}
	pass_on(log, message);
}

static void drop_early(struct kbd_raft *log)
{
	if (!log->early.server_address)
		return;
	drop_message(&log->early);
	free((char *)log->early.server_address);
	log->early.server_address = NULL;
}

/*
 * libraft 0.22 crashes if it receives a snapshot while it takes one itself, because takeSnapshotCb() clears data that
 * is still needed. So hold the message back until the local snapshot is complete.
 */
static void receive_snapshot(struct kbd_raft *log, struct raft_message *message)
{
	if (!log->raft.legacy.snapshot_taking) {
		pass_on(log, message);
		return;
	}
	drop_early(log);
	log->early = *message;
	log->early.server_address = strdup(message->server_address);
	if (!log->early.server_address)
		abort();
}

/* A member that rejects an entry that it has acknowledged has lost part of its log, so resend that part. */
static void receive_result(struct kbd_raft *log, struct raft_message *message)
{
	const struct raft_append_entries_result result = message->append_entries_result;
	raft_id id = message->server_id;
	raft_index stored;

	log->receive(&log->promise_log.io, message);
	if (log->stopped || result.term != raft_current_term(&log->raft) || raft_match_index(&log->raft, id, &stored))
		return;
	if (result.rejected && result.rejected <= stored) {
		kbd_raft_forget_progress(&log->raft, id);
		stored = 0;
	}
	kbd_followers_hear(&log->followers, id, stored, raft_last_index(&log->raft), uv_now(log->promise_log.loop));
}

static void receive(struct raft_io *io, struct raft_message *message)
{
	struct kbd_raft *log = log_of(io);
	u64 now = uv_now(log->promise_log.loop);

	if (message->server_id == log->followed) {
		log->heard_ms = now;
		if (message->type == RAFT_APPEND_ENTRIES || message->type == RAFT_INSTALL_SNAPSHOT)
			log->led_ms = now;
	}
	if (is_from_rival(log, message))
		drop_message(message);
	else if (message->type == RAFT_APPEND_ENTRIES)
		receive_entries(log, message);
	else if (message->type == RAFT_INSTALL_SNAPSHOT)
		receive_snapshot(log, message);
	else if (message->type == RAFT_APPEND_ENTRIES_RESULT)
		receive_result(log, message);
	else if (message->type == RAFT_REQUEST_VOTE)
		kbd_raft_receive_vote_request(&log->raft, log->receive, message,
					      now - log->led_ms >= log->election_ms);
	else
		log->receive(io, message);
}

static void receive_early(struct kbd_raft *log)
{
	struct raft_message message = log->early;

	if (!message.server_address || log->raft.legacy.snapshot_taking)
		return;
	log->early.server_address = NULL;
	pass_on(log, &message);
	free((char *)message.server_address);
}

/* A candidate's time counts from when its requests leave, or a slow disk would never let them. */
static void ticked(uv_timer_t *timer)
{
	struct kbd_raft *log = timer->data;
	u64 now = uv_now(timer->loop);

	if (log->promise_log.backlog.holds)
		log->voting_ms = now;
	if (raft_state(&log->raft) != RAFT_CANDIDATE || now - log->voting_ms >= log->election_ms)
		log->tick(&log->promise_log.io);
	if (raft_state(&log->raft) == RAFT_LEADER)
		beat(log);
}

/* A follower needs no tick before its election timeout, which each heartbeat moves. */
static void set_timer(struct kbd_raft *log)
{
	u64 interval = uv_timer_get_repeat(&log->timer), now = uv_now(log->timer.loop), due;

	if (raft_state(&log->raft) == RAFT_FOLLOWER) {
		due = raft_timeout(&log->raft);
		uv_timer_start(&log->timer, ticked, due > now ? due - now : 0, interval);
	} else if (uv_timer_get_due_in(&log->timer) > interval) {
		uv_timer_again(&log->timer);
	}
}

/* With an interval of 0, the library's own timer does not repeat. */
static int listen_first(struct raft_io *io, unsigned int ms, raft_io_tick_cb tick,
			raft_io_recv_cb theirs)
{
	struct kbd_raft *log = log_of(io);

	log->receive = theirs;
	log->tick = tick;
	log->promise_log.running = true;
	uv_timer_start(&log->timer, ticked, ms, ms);
	return log->inner.start(io, 0, NULL, receive);
}

static void wrap_io(struct kbd_raft *log)
{
	struct raft_io *io = &log->promise_log.io;

	the_log = log;
	log->inner = *io;
	io->load = load;
	io->start = listen_first;
	io->append = append;
	io->truncate = truncate_log;
	io->set_term = set_term;
	io->set_vote = set_vote;
	io->snapshot_put = put_snapshot;
	io->snapshot_get = get_snapshot;
	io->send = send_message;
}

/* ---- leadership ---- */

static void barrier_passed(struct raft_barrier *request, int status)
{
	struct kbd_raft *log = request->data;
	u64 silent_ms = uv_now(log->watch.loop) - log->heard_ms;

	log->barrier_waits = false;
	if (status || !log->elected || log->stopped)
		return;
	log->leads = true;
	log->ops->lead(log->arg, true);
	if (log->followed && log->followed != log->raft.id && silent_ms >= log->election_ms)
		log->ops->silent(log->arg, kbd_raft_node(log->followed), silent_ms);
}

static void notice_committed(struct raft_barrier *request, int status)
{
	struct kbd_raft *log = request->data;

	(void)status;
	log->notice_waits = false;
}

int kbd_raft_sync(struct kbd_raft *log)
{
	int rv;

	if (!log->leads || log->stopped)
		return -EREMOTE;
	if (log->notice_waits)
		return 0;
	log->notice.data = log;
	rv = raft_barrier(&log->raft, &log->notice, notice_committed);
	log->notice_waits = !rv;
	return raft_errno(rv);
}

/*
 * Followers learn from the next message that an entry is committed. Without other entries
 * that would be a heartbeat, up to two intervals later, while partitions wait for a leader.
 * So append an empty entry at once.
 */
static void tell_committed(struct kbd_raft *log)
{
	if (!log->untold || log->notice_waits ||
	    raft_last_index(&log->raft) != raft_commit_index(&log->raft))
		return;
	log->untold = false;
	if (log->raft.configuration.n > 1)
		kbd_raft_sync(log);
}

/* Track the leader's own disk like a follower's, because the others can commit without it. */
static void watch_own_disk(struct kbd_raft *log)
{
	raft_index stored;

	if (!raft_match_index(&log->raft, log->raft.id, &stored))
		kbd_followers_hear(&log->followers, log->raft.id, stored, raft_last_index(&log->raft),
				   uv_now(log->promise_log.loop));
}

static void watch_room(struct kbd_raft *log)
{
	u64 now = uv_now(log->watch.loop);

	if (log->prepared || now < log->prepare_ms)
		return;
	log->prepared = kbd_raft_prepare_segments(&log->promise_log.io);
	if (!log->prepared && !log->prepare_ms)
		log->ops->log(log->arg,
			      "the disk is too full for the cluster's log: this daemon waits until 8 MiB are free");
	log->prepare_ms = now + PREPARE_MS;
}

/* Record a new leader, whose first message has just arrived. */
static void watch_leader(struct kbd_raft *log)
{
	const char *address;
	raft_id id = 0;

	raft_leader(&log->raft, &id, &address);
	if (id && id != log->followed) {
		log->followed = id;
		log->heard_ms = uv_now(log->watch.loop);
		log->led_ms = log->heard_ms;
	}
}

/* Poll for leadership changes before the loop sleeps, because libraft does not report them. */
static void watch_leadership(uv_prepare_t *watch)
{
	struct kbd_raft *log = watch->data;
	struct raft_change *stuck = kbd_raft_take_stuck_change(&log->raft);
	bool elected;

	if (stuck)
		stuck->cb(stuck, RAFT_NOSPACE);
	receive_early(log);
	watch_room(log);
	set_timer(log);
	elected = raft_state(&log->raft) == RAFT_LEADER;
	if (!elected)
		watch_leader(log);
	if (log->elected && !elected) {
		log->elected = false;
		if (log->leads) {
			log->leads = false;
			log->ops->lead(log->arg, false);
		}
	}
	if (log->leads) {
		watch_own_disk(log);
		tell_committed(log);
	}
	if (!elected || log->leads || log->barrier_waits)
		return;
	if (!log->elected) {
		log->followers.count = 0;
		log->followers.since_ms = uv_now(watch->loop);
	}
	log->elected = true;
	log->barrier.data = log;
	log->barrier_waits = !raft_barrier(&log->raft, &log->barrier, barrier_passed);
}

static void io_closed(struct raft *raft)
{
	struct kbd_raft *log = raft->data;
	void (*stopped)(void *arg) = log->stopped;
	void *arg = log->arg;

	raft_uv_close(&log->promise_log.io);
	drop_early(log);
	kbd_last_snapshot_set(&log->last_snapshot, NULL);
	free(log);
	stopped(arg);
}

static void timer_closed(uv_handle_t *timer)
{
	struct kbd_raft *log = timer->data;

	raft_close(&log->raft, io_closed);
}

static void watch_closed(uv_handle_t *watch)
{
	struct kbd_raft *log = watch->data;

	uv_close((uv_handle_t *)&log->timer, timer_closed);
}

void kbd_raft_stop(struct kbd_raft *log, void (*done)(void *arg))
{
	log->stopped = done;
	uv_timer_stop(&log->timer);
	uv_close((uv_handle_t *)&log->watch, watch_closed);
}

static int begin_cluster(struct kbd_raft *log, const struct kbd_raft_options *options)
{
	struct raft_configuration configuration;
	int rv;

	raft_configuration_init(&configuration);
	rv = raft_configuration_add(&configuration, log->raft.id, options->address, RAFT_VOTER);
	if (!rv)
		rv = raft_bootstrap(&log->raft, &configuration);
	raft_configuration_close(&configuration);
	return rv == RAFT_CANTBOOTSTRAP ? 0 : rv;
}

bool kbd_raft_there(const char *dir)
{
	static const char *const names[] = { "metadata1", "metadata2" };
	char path[256];
	unsigned int i;

	for (i = 0; i < 2; i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, names[i]);
		if (!access(path, F_OK))
			return true;
	}
	return false;
}

static void nothing(void *arg)
{
	(void)arg;
}

static void old_member(void *arg, const char *address)
{
	struct kbd_raft *log = arg;

	log->ops->member(log->arg, address);
}

static void log_line(void *arg, const char *text)
{
	struct kbd_raft *log = arg;

	log->ops->log(log->arg, text);
}

static void write_failed(void *arg, int rv)
{
	struct kbd_raft *log = arg;

	give_up(log, rv, log->promise_log.io.errmsg);
}

static const struct kbd_promise_log_ops promise_log_ops = {
	.fail = write_failed,
	.member = old_member,
	.log = log_line,
};

static void init_promise_log(struct kbd_raft *log, struct uv_loop_s *loop,
			     const struct kbd_raft_options *options)
{
	struct kbd_promise_log *promise_log = &log->promise_log;

	promise_log->loop = loop;
	promise_log->ops = &promise_log_ops;
	promise_log->arg = log;
	promise_log->dir = options->promises;
	snprintf(promise_log->owner, sizeof(promise_log->owner), "%s/%d", options->cluster ?: "", options->id);
	promise_log->self = kbd_raft_id(options->id, options->life);
	promise_log->life = options->life;
	promise_log->fresh = options->fresh;
	kbd_promise_log_init(promise_log);
}

int kbd_raft_start(struct uv_loop_s *loop, struct raft_uv_transport *transport,
		   const struct kbd_raft_options *options, const struct kbd_raft_ops *ops, void *arg,
		   struct kbd_raft **result, char *error, size_t error_size)
{
	unsigned int election_ms = options->election_ms ?: KBD_RAFT_ELECTION_MS, seed;
	struct kbd_raft *log;
	int rv;

	if (options->id < 0)
		return -EINVAL;
	log = calloc(1, sizeof(*log));
	if (!log)
		return -ENOMEM;
	log->ops = ops;
	log->arg = arg;
	log->last = &log->waiting;
	log->fsm.version = 1;
	log->fsm.data = log;
	log->fsm.apply = fsm_apply;
	log->fsm.snapshot = fsm_snapshot;
	log->fsm.restore = fsm_restore;
	kbd_raft_pad_segments(options->dir);
	rv = raft_uv_init(&log->promise_log.io, loop, options->dir, transport);
	if (rv) {
		snprintf(error, error_size, "%s: %s", options->dir, log->promise_log.io.errmsg);
		free(log);
		return raft_errno(rv);
	}
	/* With auto recovery, libraft would set damaged segments aside and vote as if it never had their entries. */
	raft_uv_set_auto_recovery(&log->promise_log.io, false);
	init_promise_log(log, loop, options);
	wrap_io(log);
	raft_uv_set_connect_retry_delay(&log->promise_log.io, election_ms / 2);
	rv = raft_init(&log->raft, &log->promise_log.io, &log->fsm, kbd_raft_id(options->id, options->life),
		       options->address);
	if (rv) {
		snprintf(error, error_size, "%s", raft_errmsg(&log->raft));
		raft_uv_close(&log->promise_log.io);
		free(log);
		return is_damage(rv, error) ? -EBADMSG : raft_errno(rv);
	}
	log->raft.data = log;
	log->election_ms = election_ms;
	/* The library's seed is the time. Two daemons that start in one millisecond would split every vote. */
	if (getrandom(&seed, sizeof(seed), 0) == sizeof(seed))
		raft_seed(&log->raft, seed);
	raft_set_election_timeout(&log->raft, election_ms);
	raft_set_heartbeat_timeout(&log->raft, election_ms / (KBD_RAFT_ELECTION_MS / KBD_RAFT_HEARTBEAT_MS));
	/* Pre-vote keeps a daemon that was cut off from deposing the leader when it returns. */
	raft_set_pre_vote(&log->raft, true);
	if (options->snapshot_entries) {
		raft_set_snapshot_threshold(&log->raft, options->snapshot_entries);
		raft_set_snapshot_trailing(&log->raft, options->snapshot_entries / 2);
	}
	uv_prepare_init(loop, &log->watch);
	log->watch.data = log;
	uv_timer_init(loop, &log->timer);
	log->timer.data = log;
	rv = options->bootstrap ? begin_cluster(log, options) : 0;
	if (!rv)
		rv = raft_start(&log->raft);
	if (rv) {
		snprintf(error, error_size, "%s: %s", options->dir, raft_errmsg(&log->raft));
		rv = log->promise_log.outdated ? -ESTALE : log->damaged ? -EBADMSG : raft_errno(rv);
		kbd_raft_stop(log, nothing);
		return rv;
	}
	uv_prepare_start(&log->watch, watch_leadership);
	*result = log;
	return 0;
}

/* Callback for a proposed entry: the entry was applied, or was lost because the leadership ended. */
static void applied(struct raft_apply *request, int status, void *result)
{
	struct waiting *waiting = request->data, **at;
	struct kbd_raft *log = waiting->log;

	(void)status;
	(void)result;
	for (at = &log->waiting; *at != waiting; at = &(*at)->next)
		;
	*at = waiting->next;
	if (!*at)
		log->last = at;
	log->n_waiting--;
	free(waiting);
}

int kbd_raft_propose(struct kbd_raft *log, const void *entry, size_t len, u64 token)
{
	struct waiting *waiting;
	struct raft_buffer buf;
	u64 length = htole64(len);
	int rv;

	if (len > KBD_RAFT_ENTRY_MAX)
		return -EMSGSIZE;
	if (!log->leads || log->stopped)
		return -EREMOTE;
	if (log->n_waiting == KBD_RAFT_WAITING_MAX)
		return -EBUSY;
	waiting = calloc(1, sizeof(*waiting));
	buf.len = (sizeof(length) + len + 7) & ~(size_t)7;
	buf.base = raft_calloc(1, buf.len);
	if (!waiting || !buf.base) {
		free(waiting);
		raft_free(buf.base);
		return -ENOMEM;
	}
	memcpy(buf.base, &length, sizeof(length));
	memcpy((char *)buf.base + sizeof(length), entry, len);
	waiting->request.data = waiting;
	waiting->log = log;
	waiting->token = token;
	*log->last = waiting;
	log->last = &waiting->next;
	log->n_waiting++;
	rv = raft_apply(&log->raft, &waiting->request, &buf, 1, applied);
	/* Exit on all errors but these two: libraft may have freed the entry, contrary to its documentation. */
	if (rv != RAFT_NOTLEADER && rv != RAFT_NOSPACE)
		must(log, rv);
	if (rv) {
		applied(&waiting->request, rv, NULL);
		raft_free(buf.base);
	}
	return raft_errno(rv);
}

static void changed(struct raft_change *request, int status)
{
	struct change *change = request->data;

	change->done(change->arg, raft_errno(status));
	free(change);
}

/* Allocate a membership change. Check for leadership here, because libraft does not. */
static int change_new(struct kbd_raft *log, void (*done)(void *arg, int status), void *arg,
		      struct change **result)
{
	struct change *change;

	if (log->stopped || raft_state(&log->raft) != RAFT_LEADER)
		return -EREMOTE;
	change = calloc(1, sizeof(*change));
	if (!change)
		return -ENOMEM;
	change->request.data = change;
	change->done = done;
	change->arg = arg;
	*result = change;
	return 0;
}

/* Convert the result of a membership request. After an error libraft does not call changed(), so free @change here. */
static int change_asked(struct kbd_raft *log, struct change *change, int rv)
{
	if (rv) {
		kbd_raft_forget_change(&log->raft, &change->request);
		free(change);
	}
	return raft_errno(rv);
}

/* Return the libraft id of node @id, whatever its life number, or 0 if the node is not a member. */
static raft_id member_id(const struct kbd_raft *log, s32 id)
{
	const struct raft_configuration *members = &log->raft.configuration;
	unsigned int i;

	for (i = 0; i < members->n; i++)
		if (kbd_raft_node(members->servers[i].id) == id)
			return members->servers[i].id;
	return 0;
}

int kbd_raft_add(struct kbd_raft *log, s32 id, u32 life, const char *address,
		 void (*done)(void *arg, int status), void *arg)
{
	struct change *change;
	int err = change_new(log, done, arg, &change);

	if (err)
		return err;
	return change_asked(log, change, member_id(log, id) ? RAFT_DUPLICATEID :
			    raft_add(&log->raft, &change->request, kbd_raft_id(id, life), address,
				     changed));
}

int kbd_raft_assign(struct kbd_raft *log, s32 id, enum kbd_raft_role role,
		    void (*done)(void *arg, int status), void *arg)
{
	static const int roles[] = {
		[KBD_RAFT_STANDBY] = RAFT_STANDBY,
		[KBD_RAFT_VOTER] = RAFT_VOTER,
		[KBD_RAFT_SPARE] = RAFT_SPARE,
	};
	const raft_id member = member_id(log, id);
	struct change *change;
	int err = change_new(log, done, arg, &change);

	if (err)
		return err;
	return change_asked(log, change, !member ? RAFT_NOTFOUND :
			    raft_assign(&log->raft, &change->request, member, roles[role], changed));
}

int kbd_raft_remove(struct kbd_raft *log, s32 id, void (*done)(void *arg, int status), void *arg)
{
	const raft_id member = member_id(log, id);
	struct change *change;
	int err = member == log->raft.id ? -EINVAL : change_new(log, done, arg, &change);

	if (err)
		return err;
	return change_asked(log, change, !member ? RAFT_NOTFOUND :
			    raft_remove(&log->raft, &change->request, member, changed));
}

static void transferred(struct raft_transfer *request)
{
	struct kbd_raft *log = request->data;

	log->transfers = false;
}

int kbd_raft_transfer(struct kbd_raft *log, s32 id)
{
	const raft_id member = member_id(log, id);
	int rv;

	if (!log->leads || log->stopped)
		return -EREMOTE;
	if (log->transfers)
		return -EBUSY;
	log->transfer.data = log;
	rv = member ? raft_transfer(&log->raft, &log->transfer, member, transferred) : RAFT_NOTFOUND;
	log->transfers = !rv;
	return raft_errno(rv);
}

bool kbd_raft_waits_for_room(struct kbd_raft *log)
{
	return !log->prepared && log->prepare_ms;
}

u64 kbd_raft_stalled_ms(struct kbd_raft *log)
{
	if (log->promise_log.io.capacity < ROOM_KIB)
		return 0;
	return log->appends ? uv_now(log->promise_log.loop) - log->stored_ms : 0;
}

bool kbd_raft_is_behind(struct kbd_raft *log)
{
	return log->leader_commit > raft_commit_index(&log->raft);
}

void kbd_raft_stand_back(struct kbd_raft *log, bool back)
{
	log->stands_back = back;
}

u64 kbd_raft_last(struct kbd_raft *log)
{
	return raft_last_index(&log->raft);
}

u64 kbd_raft_members_index(struct kbd_raft *log)
{
	return log->raft.configuration_uncommitted_index ?: log->raft.configuration_committed_index ?: 1;
}

u64 kbd_raft_members_committed(struct kbd_raft *log)
{
	return log->raft.configuration_committed_index;
}

bool kbd_raft_votes_alone(struct kbd_raft *log)
{
	return votes_alone(&log->raft.configuration, log->raft.id);
}

u64 kbd_raft_committed(struct kbd_raft *log)
{
	return raft_commit_index(&log->raft);
}

static void describe_progress(struct kbd_raft *log, raft_id id, struct kbd_raft_member *member)
{
	u64 now = uv_now(log->promise_log.loop);
	const struct kbd_follower *follower;
	raft_index stored = 0;

	if (!log->elected || raft_match_index(&log->raft, id, &stored))
		return;
	if (id == log->raft.id)
		watch_own_disk(log);
	follower = kbd_followers_find(&log->followers, id);
	member->stored = stored;
	member->silent_ms = now - (follower ? follower->heard_ms : log->followers.since_ms);
	member->answers = follower && member->silent_ms < SILENT_TIMEOUTS * log->election_ms;
	member->up = member->answers && now - follower->level_ms < BEHIND_TIMEOUTS * log->election_ms;
}

bool kbd_raft_member(struct kbd_raft *log, unsigned int at, struct kbd_raft_member *member)
{
	const struct raft_configuration *members = &log->raft.configuration;

	if (at >= members->n)
		return false;
	*member = (struct kbd_raft_member) { .id = kbd_raft_node(members->servers[at].id) };
	describe_progress(log, members->servers[at].id, member);
	member->life = members->servers[at].id >> 32;
	member->joined_at = members->servers[at].address;
	member->address = locate(log, members->servers[at].id, member->joined_at);
	member->role = members->servers[at].role == RAFT_VOTER ? KBD_RAFT_VOTER :
		       members->servers[at].role == RAFT_STANDBY ? KBD_RAFT_STANDBY : KBD_RAFT_SPARE;
	return true;
}

s32 kbd_raft_leader(struct kbd_raft *log, const char **address)
{
	raft_id id = 0;

	raft_leader(&log->raft, &id, address);
	return id ? kbd_raft_node(id) : -1;
}
