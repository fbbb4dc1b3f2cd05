// SPDX-License-Identifier: GPL-2.0-or-later
/* The data directory; see directory.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file.h"
#include "common/text.h"
#include "directory.h"
#include "kbroker.h"
#include "volume.h"

/* The processes of a killed launcher need a moment to end. */
#define LOCK_WAIT_MS	2000
/* A launcher that was started at the same moment as its client has no socket yet. */
#define SOCKET_WAIT_MS	2000
#define ELSEWHERE	"kbroker-serve-socket."

/* ---- paths ---- */

/* Creates the directories above @path, and syncs them if @durable. Returns 0 or an errno. */
static int make_parents(const char *path, bool durable)
{
	char *copy = kb_strdup(path), *above;
	int err = 0, fd;

	for (char *slash = copy; !err && (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		if (mkdir(copy, 0700)) {
			err = errno == EEXIST ? 0 : errno;
			continue;
		}
		if (!durable)
			continue;
		above = kb_asprintf("%s/..", copy);
		fd = open(above, O_RDONLY | O_CLOEXEC);
		if (fd >= 0 && fsync(fd))
			err = errno;
		close(fd);
		free(above);
	}
	free(copy);
	return err;
}

/* ---- the launcher ---- */

static bool has_file(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	bool found = !access(path, F_OK);

	free(path);
	return found;
}

/* Returns the number in the file "nodes", or 0. */
static int stored_nodes(const char *dir)
{
	size_t size;
	char *path = kb_asprintf("%s/nodes", dir), *text = kt_file_read(path, 64, &size);
	int nodes = text ? atoi(kt_text_trim(text, size)) : 0;

	free(text);
	free(path);
	return nodes >= 1 && nodes <= KS_NODES_MAX ? nodes : 0;
}

int ks_directory_choose(struct ks_plan *plan)
{
	const char *path = kb_opt_get("data") ?: ks_variable(KS_DATA_VARIABLE);
	int asked = plan->nodes;

	plan->nodes = asked ?: 1;
	if (plan->temporary)
		return KB_OK;
	if (path && !*path)
		return kb_usage("--data needs the name of a directory");
	if (ks_volume_choose(&path))
		return KB_REFUSED;
	plan->data = kb_full_path(path ?: ks_default_path(plan->nodes));
	ks_volume_publish(plan->data);
	if (has_file(plan->data, "meta.properties"))
		return kb_fail(EINVAL, "use another --data; a backup can move the records",
			       "%s has the logs of a loaded module, or of Kafka", plan->data);
	if (!has_file(plan->data, "disk"))
		return KB_OK;
	plan->nodes = stored_nodes(plan->data);
	if (!plan->nodes)
		return kb_fail(EINVAL, "if this directory is a copy, repeat the copy; "
			       "or, if the disk is kbroker's, write its number of nodes there",
			       "%s has a disk, but its file 'nodes' is missing or unreadable",
			       plan->data);
	if (asked && asked != plan->nodes)
		return kb_fail(EINVAL, "use that number, or another directory with --data",
			       "%s has the data of --nodes %d", plan->data, plan->nodes);
	return KB_OK;
}

static void remove_socket(int dir)
{
	uid_t user;
	char *path = ks_socket_elsewhere(dir, &user);
	int other = path ? open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
	struct stat st;

	if (!fstat(other, &st) && st.st_uid == geteuid() && strstr(path, "/" ELSEWHERE)) {
		unlinkat(other, "socket", 0);
		rmdir(path);
	}
	close(other);
	free(path);
	unlinkat(dir, "socket", 0);
}

static void remove_temporary(const char *path, int dir)
{
	static const char *const names[] = { KS_LOG, KS_OLD_LOG, "lock" };

	remove_socket(dir);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		unlinkat(dir, names[i], 0);
	rmdir(path);
}

/* A killed launcher leaves a few small files. It had its lock before it made its socket. */
static void sweep(const char *base)
{
	char *pattern = kb_asprintf("%s/" KS_TEMPORARY "*/socket", base), *path;
	glob_t found = { 0 };
	struct stat st;
	int dir, lock;

	glob(pattern, GLOB_NOSORT, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		path = dirname(found.gl_pathv[i]);
		dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (!fstat(dir, &st) && st.st_uid == geteuid()) {
			lock = openat(dir, "lock", O_WRONLY | O_CLOEXEC);
			if (!flock(lock, LOCK_EX | LOCK_NB))
				remove_temporary(path, dir);
			close(lock);
		}
		close(dir);
	}
	globfree(&found);
	free(pattern);
}

/* Returns 0 or an errno. */
static int create(struct ks_plan *plan)
{
	const char *base = ks_variable("TMPDIR") ?: "/tmp";

	if (!plan->temporary)
		return make_parents(kb_asprintf("%s/", plan->data), true);
	sweep(base);
	plan->data = kb_asprintf("%s/" KS_TEMPORARY "XXXXXX", kb_full_path(base));
	return mkdtemp(plan->data) ? 0 : errno;
}

static int cannot_use(const struct ks_plan *plan, int err)
{
	const char *hint = plan->temporary ? "set TMPDIR to another directory" :
					     "choose another directory with --data";

	return kb_fail(err, err == ENOSPC || err == EDQUOT ? "free some space on the host" : hint,
		       "cannot use the directory %s: %s", plan->data, strerror(err));
}

static int in_use(const struct ks_plan *plan)
{
	return kb_fail(EBUSY, "a second broker needs its own --data and --port",
		       "kbroker is already running: another process uses %s", plan->data);
}

static int lock(const struct ks_plan *plan, struct ks_directory *dir)
{
	int64_t deadline = kb_mono_ms() + LOCK_WAIT_MS;
	int other;

	dir->lock = openat(dir->fd, "lock", O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	while (dir->lock < 0 || flock(dir->lock, LOCK_EX | LOCK_NB)) {
		if (errno != EWOULDBLOCK)
			return cannot_use(plan, errno);
		if (kb_mono_ms() > deadline)
			return in_use(plan);
		usleep(10000);
	}
	/* Somebody may have removed the lock of a running broker. Its socket must stay. */
	while ((other = ks_socket_connect(plan->data)) >= 0) {
		close(other);
		if (kb_mono_ms() > deadline)
			return in_use(plan);
		usleep(200000);
	}
	return KB_OK;
}

/* Returns 0 or an errno. */
static int bind_in(int fd, int dir)
{
	struct sockaddr_un at = ks_socket_address(dir);

	return bind(fd, &at, sizeof(at)) ? errno : 0;
}

/* Binds the socket in a new private directory below @base, and notes where that is. */
static bool bind_below(const char *base, const struct ks_directory *dir)
{
	char *path = kb_asprintf("%s/" ELSEWHERE "XXXXXX", kb_full_path(base));
	int other, note;
	bool bound;

	if (!mkdtemp(path))
		return false;
	other = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	note = openat(dir->fd, "socket", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	bound = dprintf(note, "%u %s", geteuid(), path) > 0 && !bind_in(dir->sessions, other);
	close(note);
	close(other);
	if (!bound) {
		unlinkat(dir->fd, "socket", 0);
		rmdir(path);
	}
	free(path);
	return bound;
}

/* Network shares and the folders of other systems cannot hold a socket. */
static int bind_socket(const struct ks_plan *plan, const struct ks_directory *dir)
{
	int err = bind_in(dir->sessions, dir->fd);

	if (err != EOPNOTSUPP && err != EPERM && err != EINVAL && err != ENOSYS && err != EIO)
		return err ? cannot_use(plan, err) : KB_OK;
	/* A container with a read-only root can still write to /dev/shm. */
	if (bind_below(ks_variable("TMPDIR") ?: "/tmp", dir) || bind_below("/dev/shm", dir))
		return KB_OK;
	return kb_fail(err, "set TMPDIR to a local directory that this user can write",
		       "%s cannot hold a socket, and neither can TMPDIR or /dev/shm", plan->data);
}

static void make_link(const struct ks_plan *plan, struct ks_directory *dir, int port)
{
	char *path = ks_link_path(port);

	if (!make_parents(path, false) && (!unlink(path) || errno == ENOENT) &&
	    !symlink(plan->data, path))
		dir->link = path;
	else
		free(path);
}

/* Clients can wait for a start, but a broker that has the port already must keep its link. */
static void link_early(const struct ks_plan *plan, struct ks_directory *dir)
{
	int port = plan->listener_count ? plan->listeners[0].end.port : 0;
	char *path = ks_link_path(port);
	int other = port ? ks_socket_connect(path) : -1;

	if (port && other < 0)
		make_link(plan, dir, port);
	close(other);
	free(path);
}

int ks_directory_open(struct ks_plan *plan, struct ks_directory *dir)
{
	int err = create(plan);

	dir->fd = err ? -1 : open(plan->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir->fd < 0)
		return cannot_use(plan, err ?: errno);
	if (lock(plan, dir))
		return KB_REFUSED;
	remove_socket(dir->fd);
	/* The file gets the mode of the socket. */
	dir->sessions = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (dir->sessions < 0 || fchmod(dir->sessions, 0600))
		return cannot_use(plan, errno);
	if (bind_socket(plan, dir))
		return KB_REFUSED;
	if (listen(dir->sessions, SOMAXCONN))
		return cannot_use(plan, errno);
	link_early(plan, dir);
	return KB_OK;
}

void ks_directory_link(const struct ks_plan *plan, struct ks_directory *dir)
{
	if (plan->listener_count && plan->listeners[0].end.port)
		make_link(plan, dir, plan->listeners[0].ports[0]);
}

void ks_directory_close(const struct ks_plan *plan, struct ks_directory *dir)
{
	char target[PATH_MAX] = "";

	/* Another start may have got the port, and with it the link. */
	if (dir->link && readlink(dir->link, target, sizeof(target) - 1) > 0 &&
	    !strcmp(target, plan->data))
		unlink(dir->link);
	remove_socket(dir->fd);
	if (plan->temporary)
		remove_temporary(plan->data, dir->fd);
}

/* ---- its clients ---- */

/* *@path gets the directory, unless it is the usual one or that of a port. */
static int try_connect(int port, const char **path)
{
	*path = kb_opt_get("data");
	if (!*path && kb_opt_has("port"))
		return ks_socket_connect(ks_link_path(port));
	*path = *path ?: ks_variable(KS_DATA_VARIABLE) ?: ks_volume_find();
	if (!*path)
		return ks_socket_connect_usual();
	return ks_socket_connect(ks_volume_data(ks_expand_home(*path)));
}

bool ks_directory_has_broker(void)
{
	const char *path;
	int fd = try_connect(atoi(kb_opt_get("port") ?: ""), &path);

	return fd >= 0 && !close(fd);
}

int ks_directory_connect(void)
{
	int64_t port = KB_PORT_DEFAULT, deadline = kb_mono_ms() + SOCKET_WAIT_MS;
	const char *path;
	int fd;

	if (kb_opt_s64("port", 1, UINT16_MAX, &port))
		return -1;
	while ((fd = try_connect(port, &path)) < 0 &&
	       (!path || errno == ENOENT || errno == ECONNREFUSED) && kb_mono_ms() < deadline)
		usleep(20000);
	if (fd >= 0)
		return fd;
	if (!path)
		kb_fail(ENOENT, "select another with --data or --port; the service needs root",
			"no broker of this user is running on port %d", (int)port);
	else if (errno == ENOENT || errno == ECONNREFUSED)
		kb_fail(errno, NULL, "no broker is running in %s", path);
	else
		kb_fail(errno, "run this as the broker's user or as root",
			"cannot reach the broker in %s: %s", path, strerror(errno));
	return -1;
}
