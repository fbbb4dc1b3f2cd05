// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A store in a directory: a key is a path in it.
 *
 * An object is written as KEY.RANDOM.part, synced and renamed. A listing shows such files too, so that
 * those of a killed process can be removed. Only the owner has access to what is created here, and
 * symbolic links inside the directory are never followed.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/store/store.h"
#include "backup/store/waits.h"
#include "kbroker.h"

/* The disk writes one piece while the next is copied */
#define WRITE_PIECE	(1 << 20)
/* Backups have fewer levels; a listing ignores deeper ones */
#define DEPTH_MAX	8

#define OPEN_DIR	(O_RDONLY | O_DIRECTORY | O_CLOEXEC)

struct dir_store {
	struct kb_store store;
	int fd;
};

static int root_of(struct kb_store *store)
{
	return ((struct dir_store *)store)->fd;
}

static int fail(struct kb_store *store, int err, const char *verb, const char *key)
{
	return kb_store_fail(err, "cannot %s %s/%s: %s", verb, store->location, key, strerror(-err));
}

/* Ends an operation that has called kb_wait_begin(). */
static int finish(struct kb_store *store, int err, const char *verb, const char *key)
{
	kb_wait_end();
	return err ? fail(store, err, verb, key) : 0;
}

/* Some network file systems cannot sync a directory, and need not. */
static int sync_dir(int fd)
{
	return fsync(fd) && errno != EINVAL ? -errno : 0;
}

static int enter(int parent, const char *name, bool create)
{
	int err, fd = openat(parent, name, OPEN_DIR | O_NOFOLLOW);

	if (fd >= 0 || errno != ENOENT || !create)
		return fd < 0 ? -errno : fd;
	if (mkdirat(parent, name, 0700) && errno != EEXIST)
		return -errno;
	err = sync_dir(parent);
	return err ? err : enter(parent, name, false);
}

/* Opens the directory that has @key, and sets @name to the rest of the key. Returns it, or -errno. */
static int open_parent(struct kb_store *store, const char *key, bool create, const char **name)
{
	int fd = enter(root_of(store), ".", false);
	const char *slash;

	while (fd >= 0 && (slash = strchr(key, '/'))) {
		char *part = kb_asprintf("%.*s", (int)(slash - key), key);
		int next = strcmp(part, "..") ? enter(fd, part, create) : -EINVAL;

		free(part);
		close(fd);
		fd = next;
		key = slash + 1;
	}
	*name = key;
	return fd;
}

static int write_file(int fd, const char *data, size_t len)
{
	size_t done = 0;

	while (done < len) {
		ssize_t n = write(fd, data + done, len - done < WRITE_PIECE ? len - done : WRITE_PIECE);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (done + n < len)
			sync_file_range(fd, done, n, SYNC_FILE_RANGE_WRITE);
		kb_wait_progress();
		done += n;
	}
	if (fsync(fd))
		return -errno;
	/* The page cache is for the broker's logs. */
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return 0;
}

static int put_in(int dir, const char *name, const void *data, size_t len)
{
	uint64_t unique;
	char *part;
	int fd, err;

	if (getrandom(&unique, sizeof(unique), GRND_INSECURE) != sizeof(unique))
		return -errno;
	part = kb_asprintf("%s.%016" PRIx64 ".part", name, unique);
	fd = openat(dir, part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	err = fd < 0 ? -errno : write_file(fd, data, len);
	if (fd >= 0 && close(fd) && !err)
		err = -errno;
	if (!err && renameat(dir, part, dir, name))
		err = -errno;
	if (err && fd >= 0)
		unlinkat(dir, part, 0);
	free(part);
	return err ? err : sync_dir(dir);
}

static int dir_put(struct kb_store *store, const char *key, const void *data, size_t len)
{
	const char *name;
	int dir, err;

	kb_wait_begin();
	dir = open_parent(store, key, true, &name);
	err = dir < 0 ? dir : put_in(dir, name, data, len);
	if (dir >= 0)
		close(dir);
	return finish(store, err, "write", key);
}

static int dir_copy(struct kb_store *store, const char *from, const char *to)
{
	const char *old_name, *new_name = to;
	int old, new, err;

	kb_wait_begin();
	old = open_parent(store, from, false, &old_name);
	new = old < 0 ? old : open_parent(store, to, true, &new_name);
	err = new < 0 ? new : linkat(old, old_name, new, new_name, 0) ? -errno : sync_dir(new);
	if (old >= 0)
		close(old);
	if (new >= 0)
		close(new);
	return finish(store, err, "link", to);
}

/* Opens an object for reading, and sets @size. Returns the file, or -errno. */
static int open_object(struct kb_store *store, const char *key, uint64_t *size)
{
	const char *name;
	int dir = open_parent(store, key, false, &name);
	struct stat st;
	int fd, err;

	if (dir < 0)
		return dir;
	/* O_NONBLOCK: it can be a FIFO */
	fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st)) {
		err = -errno;
	} else {
		err = S_ISREG(st.st_mode) ? 0 : S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
		*size = st.st_size;
	}
	if (err && fd >= 0)
		close(fd);
	close(dir);
	return err ?: fd;
}

/* Lowers @len if the file ends earlier. */
static int read_at(int fd, uint64_t offset, char *buf, size_t *len)
{
	size_t done = 0;

	while (done < *len) {
		ssize_t n = pread(fd, buf + done, *len - done, offset + done);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (!n)
			*len = done;
		done += n;
	}
	return 0;
}

static int dir_get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	uint64_t size = 0;
	int err, fd;

	kb_wait_begin();
	fd = open_object(store, key, &size);
	if (fd < 0)
		return finish(store, fd, "read", key);
	*len = size;
	err = size > room ? -EFBIG : read_at(fd, 0, buf, len);
	close(fd);
	return finish(store, err, "read", key);
}

static int dir_get_range(struct kb_store *store, const char *key, uint64_t offset, size_t len,
			 void *buf, uint64_t *size)
{
	size_t got = len;
	int err, fd;

	kb_wait_begin();
	fd = open_object(store, key, size);
	if (fd < 0)
		return finish(store, fd, "read", key);
	err = offset > *size ? -ERANGE : read_at(fd, offset, buf, &got);
	close(fd);
	kb_wait_end();
	if (err == -ERANGE || got < len)
		return kb_store_fail(-ERANGE, "%s/%s is shorter than expected", store->location,
				     key);
	return err ? fail(store, err, "read", key) : 0;
}

static int walk(struct kb_store *store, int fd, const char *prefix, int depth, kb_store_visit visit, void *arg);

static int visit_entry(struct kb_store *store, int dir, const char *prefix, const char *name, int depth,
		       kb_store_visit visit, void *arg)
{
	struct stat st;
	int fd, err = 0;
	char *key;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return errno == ENOENT ? 0 : fail(store, -errno, "list", prefix);
	key = kb_asprintf("%s%s%s", prefix, name, S_ISDIR(st.st_mode) ? "/" : "");
	if (S_ISREG(st.st_mode)) {
		int64_t modified_ms = st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;

		err = visit(arg, key, st.st_size, (struct kb_listed) { modified_ms });
	} else if (S_ISDIR(st.st_mode) && depth < DEPTH_MAX) {
		fd = enter(dir, name, false);
		if (fd >= 0)
			err = walk(store, fd, key, depth + 1, visit, arg);
		else if (fd != -ENOENT)
			err = fail(store, fd, "list", key);
	}
	free(key);
	return err;
}

/* Closes @fd. */
static int walk(struct kb_store *store, int fd, const char *prefix, int depth, kb_store_visit visit, void *arg)
{
	DIR *dir = fdopendir(fd);
	int err = 0;

	if (!dir) {
		err = fail(store, -errno, "list", prefix);
		close(fd);
		return err;
	}
	while (!err) {
		struct dirent *entry;

		kb_wait_progress();
		errno = 0;
		entry = readdir(dir);
		if (!entry) {
			err = errno ? fail(store, -errno, "list", prefix) : 0;
			break;
		}
		if (strcmp(entry->d_name, ".") && strcmp(entry->d_name, ".."))
			err = visit_entry(store, fd, prefix, entry->d_name, depth, visit, arg);
	}
	closedir(dir);
	return err;
}

static int dir_list(struct kb_store *store, const char *prefix, kb_store_visit visit, void *arg)
{
	const char *rest;
	int fd, ret;

	kb_wait_begin();
	fd = open_parent(store, prefix, false, &rest);
	if (fd < 0)
		return finish(store, fd == -ENOENT ? 0 : fd, "list", prefix);
	ret = walk(store, fd, prefix, 0, visit, arg);
	kb_wait_end();
	return ret;
}

/* Top-level directories stay, because other commands may write there at any time. */
static void remove_empty_parents(struct kb_store *store, const char *key)
{
	char *path = kb_strdup(key), *slash;

	while ((slash = strrchr(path, '/')) && slash != strchr(path, '/')) {
		*slash = '\0';
		if (unlinkat(root_of(store), path, AT_REMOVEDIR))
			break;
	}
	free(path);
}

static int dir_remove(struct kb_store *store, const char *key)
{
	const char *name;
	int dir, err;

	kb_wait_begin();
	dir = open_parent(store, key, false, &name);
	err = dir;
	if (dir >= 0) {
		err = unlinkat(dir, name, 0) ? -errno : sync_dir(dir);
		close(dir);
	}
	if (!err)
		remove_empty_parents(store, key);
	return finish(store, err == -ENOENT ? 0 : err, "remove", key);
}

static void dir_close(struct kb_store *store)
{
	close(root_of(store));
	free(store->location);
	free(store);
}

static const struct kb_store_ops dir_ops = {
	.put = dir_put,
	.get = dir_get,
	.list = dir_list,
	.remove = dir_remove,
	.close = dir_close,
	.copy = dir_copy,
	.get_range = dir_get_range,
};

/* Its parent must exist: a missing one is more likely a disk that is not mounted than a wish. */
static int create_root(const char *path)
{
	char *up;
	int parent, err;

	if (mkdir(path, 0700))
		return errno == EEXIST ? 0 : -errno;
	up = kb_asprintf("%s/..", path);
	parent = open(up, OPEN_DIR);
	free(up);
	if (parent < 0)
		return errno == EACCES ? 0 : -errno;
	err = sync_dir(parent);
	close(parent);
	return err;
}

int kb_store_open_dir(const char *path, bool create, struct kb_store **store)
{
	int fd, err = create ? create_root(path) : 0;
	struct dir_store *dir;
	size_t len;

	if (err)
		return kb_fail(err, err == -ENOENT ? "mount or create its parent directory" : NULL,
			       "cannot create %s: %s", path, strerror(-err));
	fd = open(path, OPEN_DIR);
	if (fd < 0)
		return kb_fail(errno, errno == EACCES ?
			       "only their owner can access backups; run the command as root" :
			       errno == ENOENT ? "check that its disk is mounted" : NULL,
			       "cannot open the directory %s: %s", path, strerror(errno));
	for (len = strlen(path); len > 1 && path[len - 1] == '/'; len--)
		;
	dir = kb_alloc(sizeof(*dir));
	dir->store.ops = &dir_ops;
	dir->store.location = kb_asprintf("%.*s", (int)len, path);
	dir->fd = fd;
	*store = &dir->store;
	return KB_OK;
}
