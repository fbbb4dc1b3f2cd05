// SPDX-License-Identifier: GPL-2.0-or-later
/* Records the daemon's promises outside its directory; see promise_log.h. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "opener.h"
#include "promise_log.h"

/*
 * The file has a line for the entries and one for the votes. Each fills a sector, so a power
 * cut during a write leaves the old line or the new one, and both may be written at once.
 * The line of the votes ends with @inherited, but a stored line may lack that field.
 */
#define LINE_SIZE	512

enum line {
	LINE_STORED,
	LINE_VOTED,
	LINES,
};

_Static_assert(LINES * LINE_SIZE == KBD_PROMISE_LOG_SIZE, "generations follow the promises");

static const char *const names[LINES] = { "stored", "voted" };

/**
 * struct kbd_stored - a libraft request to store entries or a snapshot
 * @promise_log: the promise log
 * @next: the next request that waits to be recorded in the file
 * @append: request to the disk, for entries
 * @put: request to the disk, for a snapshot
 * @request: the library's own request
 * @appended: the library's function to call, for entries
 * @put_done: the library's function to call, for a snapshot
 * @index: index of the last entry
 * @cuts: number of truncations before the request
 */
struct kbd_stored {
	struct kbd_promise_log *promise_log;
	struct kbd_stored *next;
	struct raft_io_append append;
	struct raft_io_snapshot_put put;
	void *request;
	raft_io_append_cb appended;
	raft_io_snapshot_put_cb put_done;
	u64 index;
	unsigned int cuts;
};

static struct kbd_promise_log *promise_log_of(struct raft_io *io)
{
	return (void *)((char *)io - offsetof(struct kbd_promise_log, io));
}

/* ---- the file ---- */

/*
 * Write a line and wait for the disk. The file is not kept open, so that its file system can be unmounted.
 * Return: 0 or a negative errno.
 */
static int write_line(const struct kbd_promise_log *promise_log, enum line line, u64 term, u64 what)
{
	int file = kbd_opener_open(promise_log->dir, true), err = 0, len;
	char text[LINE_SIZE];

	if (file < 0)
		return file;
	len = snprintf(text, sizeof(text), "%s %s %u %llu %llu", names[line], promise_log->owner, promise_log->life,
		       term, what);
	if (line == LINE_VOTED)
		len += snprintf(text + len, sizeof(text) - len, " %llu",
				promise_log->noting_inherited);
	memset(text + len, ' ', LINE_SIZE - 1 - len);
	text[LINE_SIZE - 1] = '\n';
	errno = EIO;
	if (pwrite(file, text, LINE_SIZE, line * LINE_SIZE) != LINE_SIZE || fdatasync(file))
		err = -errno;
	close(file);
	return err;
}

/* Read a line that belongs to this daemon. Return: false if there is none. */
static bool read_line(const struct kbd_promise_log *promise_log, int file, enum line line, u32 *life, u64 *term,
		      u64 *what, u64 *more)
{
	char text[LINE_SIZE + 1] = "", name[8], owner[sizeof(promise_log->owner)];

	return pread(file, text, LINE_SIZE, line * LINE_SIZE) == LINE_SIZE &&
	       sscanf(text, "%7s %63s %u %llu %llu %llu", name, owner, life, term, what,
		      more) >= 5 &&
	       !strcmp(name, names[line]) && !strcmp(owner, promise_log->owner);
}

/* Read this node's recorded vote and last entry; *@life may be that of an earlier directory. False if none. */
static bool read_file(const struct kbd_promise_log *promise_log, u32 *life, struct kbd_promise *made)
{
	int file = kbd_opener_open(promise_log->dir, false);
	u64 term[LINES] = { 0 }, inherited = 0, unused;
	bool stored, voted;

	memset(made, 0, sizeof(*made));
	if (file < 0)
		return false;
	voted = read_line(promise_log, file, LINE_VOTED, life, &term[LINE_VOTED], &made->vote,
			  &inherited);
	stored = read_line(promise_log, file, LINE_STORED, life, &term[LINE_STORED], &made->index,
			   &unused);
	close(file);
	made->term = term[LINE_STORED] > term[LINE_VOTED] ? term[LINE_STORED] : term[LINE_VOTED];
	if (term[LINE_STORED] < made->term)
		made->index = 0;
	if (term[LINE_VOTED] < made->term)
		made->vote = 0;
	else if (made->index < inherited)
		made->index = inherited;
	return stored || voted;
}

/* A write error is only logged, once: the daemon must keep running even if the broker's disk is broken. */
static void written(struct kbd_promise_log *promise_log, int err)
{
	char text[512];

	if (err && !promise_log->failed) {
		snprintf(text, sizeof(text),
			 "cannot write %.300s/.kbrokerd: %s; "
			 "an old copy of this daemon's directory will not be detected",
			 promise_log->dir, strerror(-err));
		promise_log->ops->log(promise_log->arg, text);
	}
	promise_log->failed = err;
}

/* ---- startup ---- */

static void name_members(struct kbd_promise_log *promise_log, const struct raft_configuration *members, raft_id self)
{
	unsigned int i;

	for (i = 0; i < members->n; i++)
		if ((u32)members->servers[i].id != (u32)self)
			promise_log->ops->member(promise_log->arg, members->servers[i].address);
}

bool kbd_loaded_members(const struct raft_entry *entries, size_t n_entries, struct raft_configuration *members)
{
	while (n_entries && entries[n_entries - 1].type != RAFT_CHANGE)
		n_entries--;
	return n_entries && !raft_configuration_decode(&entries[n_entries - 1].buf, members);
}

/* Report the other members of the log's last configuration, for rejoining, and free the loaded log. */
static void give_up(struct kbd_promise_log *promise_log, struct raft_snapshot *snapshot, struct raft_entry *entries,
		    size_t n_entries)
{
	struct raft_configuration members;

	if (kbd_loaded_members(entries, n_entries, &members)) {
		name_members(promise_log, &members, promise_log->self);
		raft_configuration_close(&members);
	} else if (snapshot) {
		name_members(promise_log, &snapshot->configuration, promise_log->self);
	}
	kbd_loaded_free(snapshot, entries, n_entries);
}

void kbd_loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t n_entries)
{
	void *batch = NULL;
	unsigned int n;
	size_t i;

	for (i = 0; i < n_entries; i++) {
		if (entries[i].batch != batch)
			raft_free(entries[i].batch);
		batch = entries[i].batch;
	}
	raft_free(entries);
	if (!snapshot)
		return;
	raft_configuration_close(&snapshot->configuration);
	for (n = 0; n < snapshot->n_bufs; n++)
		raft_free(snapshot->bufs[n].base);
	raft_free(snapshot->bufs);
	raft_free(snapshot);
}

static bool same_entry(const struct raft_entry *a, const struct raft_entry *b)
{
	return a->term == b->term && a->type == b->type && a->buf.len == b->buf.len &&
	       !memcmp(a->buf.base, b->buf.base, a->buf.len);
}

/* The entries of one segment have the same batch. */
static size_t segment_end(const struct raft_entry *entries, size_t n_entries, size_t first)
{
	size_t end = first;

	while (end < n_entries && entries[end].batch == entries[first].batch)
		end++;
	return end;
}

/* Barriers and one request that is sent again and again can fill two segments alike. */
static bool is_varied(const struct raft_entry *entries, size_t n_entries)
{
	const struct raft_entry *entry, *seen = NULL;

	for (entry = entries; entry < entries + n_entries; entry++) {
		if (entry->type == RAFT_BARRIER)
			continue;
		if (seen && !same_entry(seen, entry))
			return true;
		seen = entry;
	}
	return false;
}

/*
 * Whether a segment repeats the beginning of an earlier one. An open segment has no indexes, so
 * libraft appends an old copy of one to the log.
 */
static bool repeats_segment(const struct raft_entry *entries, size_t n_entries)
{
	size_t first, end, old, i;

	for (first = 0; first < n_entries; first = end) {
		end = segment_end(entries, n_entries, first);
		for (old = 0; old < first; old = segment_end(entries, n_entries, old)) {
			for (i = first; i < end; i++)
				if (!same_entry(&entries[i], &entries[old + i - first]))
					break;
			if (i == end && is_varied(entries + first, end - first))
				return true;
		}
	}
	return false;
}

static int load(struct raft_io *io, raft_term *term, raft_id *voted_for, struct raft_snapshot **snapshot,
		raft_index *start_index, struct raft_entry *entries[], size_t *n_entries)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);
	struct kbd_promise known, log;
	u32 life = promise_log->life;
	raft_term last;
	int rv;

	rv = promise_log->disk.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
	if (rv)
		return rv;
	log = (struct kbd_promise) {
		.term = *term,
		.vote = *voted_for,
		.index = *start_index + *n_entries - 1,
	};
	if (!promise_log->fresh && read_file(promise_log, &life, &known) &&
	    (life != promise_log->life || !kbd_promise_kept(&known, &log) ||
	     (known.index && log.index > known.index && repeats_segment(*entries, *n_entries)))) {
		promise_log->outdated = true;
		give_up(promise_log, *snapshot, *entries, *n_entries);
		return RAFT_CORRUPT;
	}
	promise_log->next = log.index + 1;
	promise_log->made = log;
	promise_log->held = log.index;
	promise_log->inherited = log.index;
	promise_log->noting_inherited = log.index;
	promise_log->saved = log;
	/* The entries of the current term stay, but its leader may replace older ones. */
	last = *n_entries ? (*entries)[*n_entries - 1].term : *snapshot ? (*snapshot)->term : 0;
	if (last != log.term)
		promise_log->made.index = 0;
	written(promise_log, write_line(promise_log, LINE_VOTED, log.term, log.vote) ?:
			write_line(promise_log, LINE_STORED, log.term, promise_log->made.index));
	return 0;
}

/* ---- votes ---- */

/* Write the term and the vote first, or the file would promise more than the log has. */
static void write_promises(uv_work_t *work)
{
	struct kbd_promise_log *promise_log = work->data;
	const struct kbd_promise *new = &promise_log->noting;
	struct kbd_promise *saved = &promise_log->saved;
	int rv = 0, err = 0;

	if (new->term != saved->term)
		rv = promise_log->disk.set_term(&promise_log->io, new->term);
	if (!rv && new->vote != (new->term == saved->term ? saved->vote : 0))
		rv = promise_log->disk.set_vote(&promise_log->io, new->vote);
	*saved = *new;
	if (!rv && promise_log->noting_vote)
		err = write_line(promise_log, LINE_VOTED, new->term, new->vote);
	if (!rv && promise_log->covers)
		err = write_line(promise_log, LINE_STORED, new->term, new->index) ?: err;
	promise_log->rv = rv;
	promise_log->err = err;
}

/* Copy all that write_promises() needs, because it runs in libuv's thread pool. */
static void prepare_write(struct kbd_promise_log *promise_log)
{
	struct kbd_stored *stored;

	promise_log->covers = 0;
	for (stored = promise_log->first; stored; stored = stored->next)
		promise_log->covers++;
	promise_log->noting = promise_log->made;
	promise_log->noting_inherited = promise_log->inherited;
	promise_log->noting_vote = promise_log->vote_due;
	promise_log->vote_due = false;
	promise_log->work.data = promise_log;
}

static void note_stored(struct kbd_promise_log *promise_log);

static int note_vote(struct kbd_promise_log *promise_log)
{
	promise_log->vote_due = true;
	if (promise_log->running) {
		promise_log->backlog.holds = true;
		note_stored(promise_log);
		return 0;
	}
	prepare_write(promise_log);
	write_promises(&promise_log->work);
	written(promise_log, promise_log->err);
	return promise_log->rv;
}

static int set_term(struct raft_io *io, raft_term term)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);

	promise_log->made = (struct kbd_promise) { .term = term };
	promise_log->inherited = promise_log->held;
	return note_vote(promise_log);
}

static int set_vote(struct raft_io *io, raft_id id)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);

	promise_log->made.vote = id;
	return note_vote(promise_log);
}

static int send_message(struct raft_io *io, struct raft_io_send *request,
			const struct raft_message *message, raft_io_send_cb cb)
{
	struct kbd_io_call call = { .kind = KBD_IO_SEND, .send = request, .message = *message };

	request->cb = cb;
	return kbd_backlog_call(&promise_log_of(io)->backlog, &call);
}

/* ---- entries ---- */

static void tell(struct kbd_stored *stored, int status)
{
	if (stored->appended)
		stored->appended(stored->request, status);
	else
		stored->put_done(stored->request, status);
	free(stored);
}

static struct kbd_stored *take_first(struct kbd_promise_log *promise_log)
{
	struct kbd_stored *stored = promise_log->first;

	promise_log->first = stored->next;
	if (!promise_log->first)
		promise_log->last = &promise_log->first;
	return stored;
}

static void noted(uv_work_t *work, int status)
{
	struct kbd_promise_log *promise_log = work->data;
	int rv = promise_log->rv;

	(void)status;
	if (!rv && !promise_log->vote_due && !promise_log->closed)
		rv = kbd_backlog_release(&promise_log->backlog);
	if (rv && !promise_log->closed)
		promise_log->ops->fail(promise_log->arg, rv);
	written(promise_log, promise_log->err);
	while (!promise_log->closed && promise_log->covers--)
		tell(take_first(promise_log), 0);
	promise_log->writing = false;
	if (promise_log->closed)
		promise_log->disk.close(&promise_log->io, promise_log->closed);
	else
		note_stored(promise_log);
}

/* Record all promises so far in one job. Those that are made meanwhile wait for the next one. */
static void note_stored(struct kbd_promise_log *promise_log)
{
	if (promise_log->writing || (!promise_log->first && !promise_log->vote_due))
		return;
	prepare_write(promise_log);
	promise_log->writing = true;
	if (uv_queue_work(promise_log->loop, &promise_log->work, write_promises, noted))
		abort();
}

static void reached_disk(struct kbd_stored *stored, int status)
{
	struct kbd_promise_log *promise_log = stored->promise_log;

	if (status || promise_log->closed) {
		tell(stored, status ? status : RAFT_CANCELED);
		return;
	}
	promise_log->made.index = stored->index;
	if (stored->cuts == promise_log->cuts)
		promise_log->held = stored->index;
	*promise_log->last = stored;
	promise_log->last = &stored->next;
	note_stored(promise_log);
}

static void entries_stored(struct raft_io_append *request, int status)
{
	reached_disk(request->data, status);
}

static void snapshot_stored(struct raft_io_snapshot_put *request, int status)
{
	reached_disk(request->data, status);
}

static struct kbd_stored *stored_new(struct kbd_promise_log *promise_log, void *request, u64 index)
{
	struct kbd_stored *stored = calloc(1, sizeof(*stored));

	if (!stored)
		abort();
	stored->promise_log = promise_log;
	stored->request = request;
	stored->index = index;
	stored->cuts = promise_log->cuts;
	stored->append.data = stored;
	stored->append.cb = entries_stored;
	stored->put.data = stored;
	stored->put.cb = snapshot_stored;
	return stored;
}

static int append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
		  unsigned int n, raft_io_append_cb cb)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);
	struct kbd_stored *stored = stored_new(promise_log, request, promise_log->next + n - 1);
	struct kbd_io_call call = { .kind = KBD_IO_APPEND, .data = entries, .count = n };
	int rv;

	stored->appended = cb;
	call.append = &stored->append;
	rv = kbd_backlog_call(&promise_log->backlog, &call);
	if (rv)
		free(stored);
	else
		promise_log->next += n;
	return rv;
}

/* The leader replaces the entries after @last. Withdraw their promise before they are removed. */
static void cut(struct kbd_promise_log *promise_log, u64 last)
{
	promise_log->cuts++;
	if (promise_log->held > last)
		promise_log->held = last;
	if (promise_log->inherited <= last)
		return;
	promise_log->inherited = last;
	note_vote(promise_log);
}

static int truncate_log(struct raft_io *io, raft_index index)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);
	struct kbd_io_call call = { .kind = KBD_IO_TRUNCATE, .index = index };

	cut(promise_log, index - 1);
	promise_log->next = index;
	return kbd_backlog_call(&promise_log->backlog, &call);
}

/* A snapshot without trailing entries comes from the leader and replaces the log: record it like an append. */
static int put_snapshot(struct raft_io *io, unsigned int trailing, struct raft_io_snapshot_put *request,
			const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);
	struct kbd_io_call call = { .kind = KBD_IO_PUT, .data = snapshot, .count = trailing };
	struct kbd_stored *stored;
	int rv;

	if (trailing) {
		request->cb = cb;
		call.put = request;
		return kbd_backlog_call(&promise_log->backlog, &call);
	}
	cut(promise_log, snapshot->index);
	stored = stored_new(promise_log, request, snapshot->index);
	stored->put_done = cb;
	call.put = &stored->put;
	rv = kbd_backlog_call(&promise_log->backlog, &call);
	if (rv)
		free(stored);
	else
		promise_log->next = snapshot->index + 1;
	return rv;
}

static void close_disk(struct raft_io *io, raft_io_close_cb cb)
{
	struct kbd_promise_log *promise_log = promise_log_of(io);

	promise_log->closed = cb;
	while (promise_log->first)
		tell(take_first(promise_log), RAFT_CANCELED);
	kbd_backlog_cancel(&promise_log->backlog);
	if (!promise_log->writing)
		promise_log->disk.close(io, cb);
}

void kbd_promise_log_init(struct kbd_promise_log *promise_log)
{
	struct raft_io *io = &promise_log->io;

	if (!promise_log->dir)
		return;
	promise_log->last = &promise_log->first;
	promise_log->disk = *io;
	promise_log->backlog = (struct kbd_backlog) { .io = io, .real = &promise_log->disk };
	io->send = send_message;
	io->load = load;
	io->set_term = set_term;
	io->set_vote = set_vote;
	io->append = append;
	io->truncate = truncate_log;
	io->snapshot_put = put_snapshot;
	io->close = close_disk;
}
