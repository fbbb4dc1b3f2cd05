// SPDX-License-Identifier: GPL-2.0-or-later
/* The replicated log as files; see stored.h. */
#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "promise_log.h"
#include "raft.h"
#include "raft_private.h"
#include "stored.h"

/* Directory for the temporary copy of a log. A flock() on the daemon's directory protects it. */
#define SCRATCH		"raft.copy"
/* Timeout for writing a snapshot, because on a full disk libraft would retry forever */
#define WRITE_MS	30000

static int fail(const char *verb, const char *name, const char *why)
{
	char dir[PATH_MAX];

	fprintf(stderr, "cannot %s %s/%s: %s\n", verb, getcwd(dir, sizeof(dir)) ?: ".", name, why);
	return -1;
}

/* ---- files ---- */

int kbd_stored_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int err = fd < 0 || fsync(fd) ? fail("sync", path, strerror(errno)) : 0;

	if (fd >= 0)
		close(fd);
	return err;
}

/* Call @each for the regular files in directory @name, until it fails with errno set. */
static int each_file(const char *name, const char *verb, int (*each)(int dir, const char *file))
{
	DIR *dir = opendir(name);
	struct dirent *entry;
	struct stat st;
	int err = 0;

	if (!dir)
		return fail(verb, name, strerror(errno));
	while (!err) {
		errno = 0;
		entry = readdir(dir);
		if (!entry) {
			err = errno;
			break;
		}
		/* Ignore ENOENT, because a running daemon may have removed the file. */
		if (fstatat(dirfd(dir), entry->d_name, &st, 0) ||
		    (S_ISREG(st.st_mode) && each(dirfd(dir), entry->d_name)))
			err = errno == ENOENT ? 0 : errno;
	}
	closedir(dir);
	return err ? fail(verb, name, strerror(err)) : 0;
}

static int remove_file(int dir, const char *file)
{
	return unlinkat(dir, file, 0);
}

int kbd_stored_empty(const char *name)
{
	if (mkdir(name, 0700) && errno != EEXIST)
		return fail("create", name, strerror(errno));
	return each_file(name, "empty", remove_file) ?: kbd_stored_sync(name);
}

static int copy_file(int dir, const char *file)
{
	int from = openat(dir, file, O_RDONLY | O_CLOEXEC), to, err;
	char path[sizeof(SCRATCH) + NAME_MAX + 1];
	ssize_t done = -1;

	if (from < 0)
		return -1;
	snprintf(path, sizeof(path), SCRATCH "/%s", file);
	to = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	while (to >= 0 && (done = sendfile(to, from, NULL, 1 << 30)) > 0)
		;
	err = done || fsync(to) ? errno : 0;
	if (to >= 0)
		close(to);
	close(from);
	errno = err;
	return err;
}

static void scratch_end(int lock)
{
	if (!access(SCRATCH, F_OK) && !kbd_stored_empty(SCRATCH))
		rmdir(SCRATCH);
	close(lock);
}

/* Check for O_TMPFILE support: libraft needs it for snapshots, and mistakes every failure for a full disk. */
static int check_unnamed_files(void)
{
	int fd = open(".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

	if (fd >= 0)
		close(fd);
	else if (errno == EOPNOTSUPP)
		return fail("write snapshots in", "",
			    "its file system lacks O_TMPFILE; move the directory to ext4 or XFS");
	return 0;
}

/* Copy a log to SCRATCH. Return: a descriptor that holds the lock, to pass to scratch_end(); or -1. */
static int scratch_begin(const char *name)
{
	int lock = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (lock < 0)
		return fail("open", ".", strerror(errno));
	flock(lock, LOCK_EX);
	if (!check_unnamed_files() && !kbd_stored_empty(SCRATCH) && !each_file(name, "copy", copy_file))
		return lock;
	scratch_end(lock);
	return -1;
}

int kbd_stored_copy(const char *name, const char *to)
{
	int lock = scratch_begin(name), err;

	if (lock < 0)
		return -1;
	err = kbd_stored_sync(SCRATCH);
	if (!err && rename(SCRATCH, to))
		err = fail("create", to, strerror(errno));
	scratch_end(lock);
	return err ?: kbd_stored_sync(".");
}

/* ---- the library ---- */

/**
 * struct disk - the library's access to the files of a log
 * @loop: its loop
 * @transport: required, but never listens or connects
 * @io: its functions
 */
struct disk {
	uv_loop_t loop;
	struct raft_uv_transport transport;
	struct raft_io io;
};

/* After an error the process is about to exit, and nothing is freed. */
static int disk_open(struct disk *disk, const char *name)
{
	memset(disk, 0, sizeof(*disk));
	disk->transport.version = 1;
	if (uv_loop_init(&disk->loop) || raft_uv_tcp_init(&disk->transport, &disk->loop))
		return fail("open", name, strerror(ENOMEM));
	kbd_raft_pad_segments(name);
	if (raft_uv_init(&disk->io, &disk->loop, name, &disk->transport) || disk->io.init(&disk->io, 1, ""))
		return fail("open", name, disk->io.errmsg);
	/* With auto recovery, libraft would silently skip damaged segments. */
	raft_uv_set_auto_recovery(&disk->io, false);
	return 0;
}

static void disk_close(struct disk *disk)
{
	disk->io.close(&disk->io, NULL);
	uv_run(&disk->loop, UV_RUN_DEFAULT);
	raft_uv_close(&disk->io);
	raft_uv_tcp_close(&disk->transport);
	uv_loop_close(&disk->loop);
}

static void take_members(struct kbd_stored_log *log, const struct raft_configuration *members)
{
	unsigned int i;

	free(log->member);
	log->members = members->n;
	log->member = calloc(members->n + 1, sizeof(*log->member));
	if (!log->member)
		abort();
	for (i = 0; i < members->n; i++) {
		log->member[i].id = (u32)members->servers[i].id - 1;
		log->member[i].life = members->servers[i].id >> 32;
		log->member[i].voter = members->servers[i].role == RAFT_VOTER;
		snprintf(log->member[i].address, sizeof(log->member[i].address), "%s", members->servers[i].address);
	}
}

/* Apply the entry after @log->last; raft.c describes its bytes. Return: false with the reason in @why. */
static bool take_entry(struct kbd_stored_log *log, const struct raft_entry *entry, char *why)
{
	struct raft_configuration members;
	struct kbd_result result;
	struct kbd_message msg;
	u64 len;

	snprintf(why, KBD_WHY_SIZE, "entry %llu is malformed", ++log->last);
	if (entry->type == RAFT_CHANGE) {
		if (raft_configuration_decode(&entry->buf, &members))
			return false;
		take_members(log, &members);
		raft_configuration_close(&members);
	} else if (entry->type == RAFT_COMMAND) {
		if (entry->buf.len < sizeof(len))
			return false;
		memcpy(&len, entry->buf.base, sizeof(len));
		len = le64toh(len);
		if (len > entry->buf.len - sizeof(len) ||
		    kbd_decode(&msg, (const char *)entry->buf.base + sizeof(len), len, why))
			return false;
		kbd_apply(log->state, log->last, &msg, &result);
	}
	return true;
}

static int load(struct raft_io *io, const char *name, struct kbd_stored_log *log)
{
	struct raft_snapshot *snapshot;
	struct raft_entry *entries;
	char why[KBD_WHY_SIZE];
	raft_index start;
	size_t count, i;
	raft_id vote;
	bool ok;

	/* Try twice: the first load closes segments that a crash left open (see load() in raft.c). */
	if (io->load(io, &log->term, &vote, &snapshot, &start, &entries, &count) &&
	    io->load(io, &log->term, &vote, &snapshot, &start, &entries, &count))
		return fail("read", name, io->errmsg);
	if (snapshot && kbd_snapshot_is_damaged(snapshot->bufs[0].base, snapshot->bufs[0].len)) {
		snprintf(why, KBD_WHY_SIZE, "its snapshot is corrupt");
	} else if (snapshot) {
		log->state = kbd_state_load(snapshot->bufs[0].base, snapshot->bufs[0].len, why);
		log->last = snapshot->index;
		take_members(log, &snapshot->configuration);
	} else {
		log->state = kbd_state_new();
	}
	ok = log->state;
	for (i = 0; ok && i < count; i++)
		if (start + i > log->last)
			ok = take_entry(log, &entries[i], why);
	kbd_loaded_free(snapshot, entries, count);
	return ok ? 0 : fail("read", name, why);
}

/* libraft renames and truncates the segments that it loads, so it gets a copy. */
int kbd_stored_read(const char *name, struct kbd_stored_log *log)
{
	int lock = scratch_begin(name), err;
	struct disk disk;

	memset(log, 0, sizeof(*log));
	if (lock < 0)
		return -1;
	err = disk_open(&disk, SCRATCH);
	if (!err) {
		err = load(&disk.io, name, log);
		disk_close(&disk);
	}
	scratch_end(lock);
	if (err)
		kbd_stored_free(log);
	return err;
}

void kbd_stored_free(struct kbd_stored_log *log)
{
	kbd_state_free(log->state);
	free(log->member);
}

static void snapshot_written(struct raft_io_snapshot_put *request, int status)
{
	*(int *)request->data = status;
}

int kbd_stored_write(const char *name, const struct kbd_state *state, u64 term, const struct kbd_identity *self)
{
	struct raft_snapshot snapshot = { .index = state->index, .term = term, .configuration_index = state->index };
	int status = RAFT_NOSPACE, rv;
	struct raft_io_snapshot_put request = { .data = &status };
	struct kbd_buf buf = { 0 };
	struct raft_buffer bytes;
	struct disk disk;
	u64 end_ms;

	if (disk_open(&disk, name))
		return -1;
	kbd_state_save(state, &buf);
	bytes = (struct raft_buffer) { .base = buf.data, .len = buf.len };
	snapshot.bufs = &bytes;
	snapshot.n_bufs = 1;
	raft_configuration_init(&snapshot.configuration);
	/* Create both of libraft's alternating metadata files now: the disk may be full at the first election. */
	rv = raft_configuration_add(&snapshot.configuration, kbd_raft_id(self->id, self->life), self->address,
				    RAFT_VOTER) ?:
	     disk.io.set_term(&disk.io, term) ?: disk.io.set_vote(&disk.io, 0) ?:
	     disk.io.snapshot_put(&disk.io, 0, &request, &snapshot, snapshot_written);
	end_ms = uv_now(&disk.loop) + WRITE_MS;
	while (uv_run(&disk.loop, UV_RUN_ONCE) && uv_now(&disk.loop) < end_ms)
		;
	rv = rv ?: status;
	disk_close(&disk);
	raft_configuration_close(&snapshot.configuration);
	kbd_buf_free(&buf);
	return rv ? fail("write", name, raft_strerror(rv)) : kbd_stored_sync(name);
}
