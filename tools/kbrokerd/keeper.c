// SPDX-License-Identifier: GPL-2.0-or-later
/* Notes the daemon's promises outside its directory; see keeper.h. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "keeper.h"
#include "opener.h"

/*
 * The file has a line for the entries and one for the votes. Each fills a sector, so a power
 * cut during a write leaves the old line or the new one, and both may be written at once.
 */
#define LINE_SIZE	512

enum line {
	LINE_STORED,
	LINE_VOTED,
	LINES,
};

static const char *const names[LINES] = { "stored", "voted" };

/**
 * struct kbd_stored - entries or a snapshot that the library has handed over
 * @keeper: the keeper
 * @next: the next one that waits until it is noted
 * @append: request to the disk, for entries
 * @put: the same for a snapshot
 * @request: the library's own request
 * @appended: the library's function to call, for entries
 * @put_done: the same for a snapshot
 * @index: the last entry
 */
struct kbd_stored {
	struct kbd_keeper *keeper;
	struct kbd_stored *next;
	struct raft_io_append append;
	struct raft_io_snapshot_put put;
	void *request;
	raft_io_append_cb appended;
	raft_io_snapshot_put_cb put_done;
	u64 index;
};

static struct kbd_keeper *keeper_of(struct raft_io *io)
{
	return (void *)((char *)io - offsetof(struct kbd_keeper, io));
}

/* ---- the file ---- */

/*
 * Write a line and wait for the disk. The file is not kept open, so that its file system can be unmounted.
 * Return: 0 or a negative errno.
 */
static int write_line(const struct kbd_keeper *keeper, enum line line, u64 term, u64 what)
{
	int file = kbd_opener_open(keeper->dir, true), err = 0, len;
	char text[LINE_SIZE];

	if (file < 0)
		return file;
	len = snprintf(text, sizeof(text), "%s %s %u %llu %llu", names[line], keeper->owner, keeper->life,
		       term, what);
	memset(text + len, ' ', LINE_SIZE - 1 - len);
	text[LINE_SIZE - 1] = '\n';
	errno = EIO;
	if (pwrite(file, text, LINE_SIZE, line * LINE_SIZE) != LINE_SIZE || fdatasync(file))
		err = -errno;
	close(file);
	return err;
}

/* Read a line that belongs to this daemon. Return: false if there is none. */
static bool read_line(const struct kbd_keeper *keeper, int file, enum line line, u32 *life, u64 *term,
		      u64 *what)
{
	char text[LINE_SIZE + 1] = "", name[8], owner[sizeof(keeper->owner)];

	return pread(file, text, LINE_SIZE, line * LINE_SIZE) == LINE_SIZE &&
	       sscanf(text, "%7s %63s %u %llu %llu", name, owner, life, term, what) == 5 &&
	       !strcmp(name, names[line]) && !strcmp(owner, keeper->owner);
}

/* Read what this daemon has promised, in whatever life. Return: false if nothing is known. */
static bool read_file(const struct kbd_keeper *keeper, u32 *life, struct kbd_promise *made)
{
	int file = kbd_opener_open(keeper->dir, false);
	u64 term[LINES] = { 0 };
	bool stored, voted;

	memset(made, 0, sizeof(*made));
	if (file < 0)
		return false;
	voted = read_line(keeper, file, LINE_VOTED, life, &term[LINE_VOTED], &made->vote);
	stored = read_line(keeper, file, LINE_STORED, life, &term[LINE_STORED], &made->index);
	close(file);
	made->term = term[LINE_STORED] > term[LINE_VOTED] ? term[LINE_STORED] : term[LINE_VOTED];
	if (term[LINE_STORED] < made->term)
		made->index = 0;
	if (term[LINE_VOTED] < made->term)
		made->vote = 0;
	return stored || voted;
}

/* Without its file the daemon goes on: the disk of the broker's logs may be broken. */
static void written(struct kbd_keeper *keeper, int err)
{
	char text[512];

	if (err && !keeper->failed) {
		snprintf(text, sizeof(text),
			 "cannot write %.300s/.kbrokerd: %s; an old copy of this daemon's directory will not be noticed",
			 keeper->dir, strerror(-err));
		keeper->ops->log(keeper->arg, text);
	}
	keeper->failed = err;
}

/* ---- the start ---- */

static void name_members(struct kbd_keeper *keeper, const struct raft_configuration *members, raft_id self)
{
	unsigned int i;

	for (i = 0; i < members->n; i++)
		if ((u32)members->servers[i].id != (u32)self)
			keeper->ops->member(keeper->arg, members->servers[i].address);
}

bool kbd_loaded_members(const struct raft_entry *entries, size_t n_entries, struct raft_configuration *members)
{
	while (n_entries && entries[n_entries - 1].type != RAFT_CHANGE)
		n_entries--;
	return n_entries && !raft_configuration_decode(&entries[n_entries - 1].buf, members);
}

/* Name the other members of the last configuration in the log, and free what was loaded. */
static void give_up(struct kbd_keeper *keeper, struct raft_snapshot *snapshot, struct raft_entry *entries,
		    size_t n_entries)
{
	struct raft_configuration members;

	if (kbd_loaded_members(entries, n_entries, &members)) {
		name_members(keeper, &members, keeper->self);
		raft_configuration_close(&members);
	} else if (snapshot) {
		name_members(keeper, &snapshot->configuration, keeper->self);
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

static int load(struct raft_io *io, raft_term *term, raft_id *voted_for, struct raft_snapshot **snapshot,
		raft_index *start_index, struct raft_entry *entries[], size_t *n_entries)
{
	struct kbd_keeper *keeper = keeper_of(io);
	struct kbd_promise known, log;
	u32 life = keeper->life;
	raft_term last;
	int rv;

	rv = keeper->disk.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
	if (rv)
		return rv;
	log = (struct kbd_promise) {
		.term = *term,
		.vote = *voted_for,
		.index = *start_index + *n_entries - 1,
	};
	if (!keeper->fresh && read_file(keeper, &life, &known) &&
	    (life != keeper->life || !kbd_promise_kept(&known, &log))) {
		keeper->outdated = true;
		give_up(keeper, *snapshot, *entries, *n_entries);
		return RAFT_CORRUPT;
	}
	keeper->next = log.index + 1;
	keeper->made = log;
	/* Entries of earlier terms may still be replaced. */
	last = *n_entries ? (*entries)[*n_entries - 1].term : *snapshot ? (*snapshot)->term : 0;
	if (last != log.term)
		keeper->made.index = !keeper->fresh && known.term == log.term ? known.index : 0;
	written(keeper, write_line(keeper, LINE_VOTED, log.term, log.vote) ?:
			write_line(keeper, LINE_STORED, log.term, keeper->made.index));
	return 0;
}

/* ---- votes ---- */

static int set_term(struct raft_io *io, raft_term term)
{
	struct kbd_keeper *keeper = keeper_of(io);
	int rv = keeper->disk.set_term(io, term);

	if (rv)
		return rv;
	keeper->made = (struct kbd_promise) { .term = term };
	written(keeper, write_line(keeper, LINE_VOTED, term, 0));
	return 0;
}

static int set_vote(struct raft_io *io, raft_id id)
{
	struct kbd_keeper *keeper = keeper_of(io);
	int rv = keeper->disk.set_vote(io, id);

	if (rv)
		return rv;
	keeper->made.vote = id;
	written(keeper, write_line(keeper, LINE_VOTED, keeper->made.term, id));
	return 0;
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

static struct kbd_stored *take_first(struct kbd_keeper *keeper)
{
	struct kbd_stored *stored = keeper->first;

	keeper->first = stored->next;
	if (!keeper->first)
		keeper->last = &keeper->first;
	return stored;
}

/* Called in a thread of its own */
static void write_stored(uv_work_t *work)
{
	struct kbd_keeper *keeper = work->data;

	keeper->err = write_line(keeper, LINE_STORED, keeper->noting.term, keeper->noting.index);
}

static void note_stored(struct kbd_keeper *keeper);

static void noted(uv_work_t *work, int status)
{
	struct kbd_keeper *keeper = work->data;

	(void)status;
	keeper->writing = false;
	written(keeper, keeper->err);
	while (!keeper->closed && keeper->covers--)
		tell(take_first(keeper), 0);
	if (keeper->closed)
		keeper->disk.close(&keeper->io, keeper->closed);
	else
		note_stored(keeper);
}

/* Note everything that is stored by now; what comes meanwhile is noted by the next write. */
static void note_stored(struct kbd_keeper *keeper)
{
	struct kbd_stored *stored;

	if (keeper->writing || !keeper->first)
		return;
	keeper->covers = 0;
	for (stored = keeper->first; stored; stored = stored->next)
		keeper->covers++;
	keeper->noting = keeper->made;
	keeper->work.data = keeper;
	keeper->writing = true;
	if (uv_queue_work(keeper->loop, &keeper->work, write_stored, noted))
		abort();
}

static void reached_disk(struct kbd_stored *stored, int status)
{
	struct kbd_keeper *keeper = stored->keeper;

	if (status || keeper->closed) {
		tell(stored, status ? status : RAFT_CANCELED);
		return;
	}
	keeper->made.index = stored->index;
	*keeper->last = stored;
	keeper->last = &stored->next;
	note_stored(keeper);
}

static void entries_stored(struct raft_io_append *request, int status)
{
	reached_disk(request->data, status);
}

static void snapshot_stored(struct raft_io_snapshot_put *request, int status)
{
	reached_disk(request->data, status);
}

static struct kbd_stored *stored_new(struct kbd_keeper *keeper, void *request, u64 index)
{
	struct kbd_stored *stored = calloc(1, sizeof(*stored));

	if (!stored)
		abort();
	stored->keeper = keeper;
	stored->request = request;
	stored->index = index;
	stored->append.data = stored;
	stored->put.data = stored;
	return stored;
}

static int append(struct raft_io *io, struct raft_io_append *request, const struct raft_entry entries[],
		  unsigned int n, raft_io_append_cb cb)
{
	struct kbd_keeper *keeper = keeper_of(io);
	struct kbd_stored *stored = stored_new(keeper, request, keeper->next + n - 1);
	int rv;

	stored->appended = cb;
	rv = keeper->disk.append(io, &stored->append, entries, n, entries_stored);
	if (rv)
		free(stored);
	else
		keeper->next += n;
	return rv;
}

static int truncate_log(struct raft_io *io, raft_index index)
{
	struct kbd_keeper *keeper = keeper_of(io);

	keeper->next = index;
	return keeper->disk.truncate(io, index);
}

/* A snapshot that keeps no entries comes from the leader and replaces the log. */
static int put_snapshot(struct raft_io *io, unsigned int trailing, struct raft_io_snapshot_put *request,
			const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	struct kbd_keeper *keeper = keeper_of(io);
	struct kbd_stored *stored;
	int rv;

	if (trailing)
		return keeper->disk.snapshot_put(io, trailing, request, snapshot, cb);
	stored = stored_new(keeper, request, snapshot->index);
	stored->put_done = cb;
	rv = keeper->disk.snapshot_put(io, trailing, &stored->put, snapshot, snapshot_stored);
	if (rv)
		free(stored);
	else
		keeper->next = snapshot->index + 1;
	return rv;
}

static void close_disk(struct raft_io *io, raft_io_close_cb cb)
{
	struct kbd_keeper *keeper = keeper_of(io);

	keeper->closed = cb;
	while (keeper->first)
		tell(take_first(keeper), RAFT_CANCELED);
	if (!keeper->writing)
		keeper->disk.close(io, cb);
}

void kbd_keeper_init(struct kbd_keeper *keeper)
{
	struct raft_io *io = &keeper->io;

	if (!keeper->dir)
		return;
	keeper->last = &keeper->first;
	keeper->disk = *io;
	io->load = load;
	io->set_term = set_term;
	io->set_vote = set_vote;
	io->append = append;
	io->truncate = truncate_log;
	io->snapshot_put = put_snapshot;
	io->close = close_disk;
}
