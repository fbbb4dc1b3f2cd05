// SPDX-License-Identifier: GPL-2.0-or-later
/* This node's kbrokerd; see daemon.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/keyvalue.h"
#include "kbrokerd/net/rpc.h"
#include "kbrokerd/net/tls_files.h"
#include "kernel/device.h"
#include "node/daemon.h"

/* How long to wait for an answer; a daemon that can't reach the controller says so after five seconds */
#define ANSWER_S	90
/* Requests that a change of the controller may interrupt; the daemon holds each until there is a new one */
#define TRIES		5
#define PAUSE_US	100000
#define OUT_MAX		(1 << 27)

#define HINT_MAJORITY \
	"a majority of the cluster's daemons must be running: check the other nodes; " \
	"if their addresses have changed, see 'kbroker cluster address'; " \
	KB_HINT_RESCUE
#define HINT_RENEW	"renew the files, also on the other nodes; no restart is needed"

char *kb_daemon_dir_of(const char *broker)
{
	return kb_asprintf("%s/%s", KBD_DIR, broker);
}

char *kb_daemon_dir(void)
{
	const char *dir = kb_opt_known("daemon-dir") ? kb_opt_get("daemon-dir") : NULL;

	return dir ? kb_strdup(dir) : kb_daemon_dir_of(kb_broker_name());
}

void kb_remove_file(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);

	unlink(path);
	free(path);
}

/** struct wanted - a @key, and the @size bytes that get its @value; a NULL @key ends a list */
struct wanted {
	const char *key;
	char *value;
	size_t size;
};

/** struct reading - the keys that are @wanted from the file @path */
struct reading {
	const struct wanted *wanted;
	const char *path;
};

static int take_line(void *arg, const struct kt_keyvalue *line)
{
	static atomic_bool warned;
	const struct reading *reading = arg;

	if (line->flaw && !atomic_exchange(&warned, true))
		kb_warn("%s:%u: the line %s", reading->path, line->number, line->flaw);
	for (const struct wanted *each = reading->wanted; line->value && each->key; each++)
		if (!strcmp(line->key, each->key))
			snprintf(each->value, each->size, "%s", line->value);
	return 0;
}

/* The last line of a key counts. The value of a missing key is left as it is. */
static void read_daemon_conf(const char *dir, const struct wanted *wanted)
{
	char *path = kb_asprintf("%s/daemon.conf", dir);
	FILE *file = fopen(path, "re");

	if (file) {
		kt_keyvalue_read(file, take_line, &(struct reading){ wanted, path });
		fclose(file);
	}
	free(path);
}

void kb_read_key(const char *dir, const char *name, const char *key, char *value, size_t size)
{
	char *path = kb_asprintf("%s/%s", dir, name), *found = kt_keyvalue_get(path, key);

	snprintf(value, size, "%s", found ?: "");
	free(found);
	free(path);
}

struct kb_daemon_conf kb_daemon_conf_read(const char *dir)
{
	char sasl[4] = "", tls[4] = "", data_only[4] = "", witness[16] = "";
	char join[2] = "", bootstrap[2] = "";
	struct kb_daemon_conf conf = { 0 };
	const struct wanted wanted[] = {
		{ "node.id", conf.node_id, sizeof(conf.node_id) },
		{ "cluster.id", conf.cluster_id, sizeof(conf.cluster_id) },
		{ "listen", conf.listen, sizeof(conf.listen) },
		{ "advertised", conf.advertised, sizeof(conf.advertised) },
		{ "broker", conf.broker, sizeof(conf.broker) },
		{ "broker.dir", conf.dir, sizeof(conf.dir) },
		{ "broker.address", conf.address, sizeof(conf.address) },
		{ "broker.port", conf.port, sizeof(conf.port) },
		{ "broker.host", conf.host, sizeof(conf.host) },
		{ "broker.host.port", conf.host_port, sizeof(conf.host_port) },
		{ "broker.user", conf.user, sizeof(conf.user) },
		{ "broker.sasl", sasl, sizeof(sasl) },
		{ "broker.tls", tls, sizeof(tls) },
		{ "broker.data.only", data_only, sizeof(data_only) },
		{ "witness", witness, sizeof(witness) },
		{ "join", join, sizeof(join) },
		{ "bootstrap", bootstrap, sizeof(bootstrap) },
		{ 0 }
	};

	read_daemon_conf(dir, wanted);
	conf.sasl = atoi(sasl);
	conf.tls = atoi(tls);
	conf.data_only = atoi(data_only);
	conf.witness = atoi(witness);
	conf.has_join = join[0];
	conf.has_bootstrap = bootstrap[0];
	return conf;
}

char *kb_daemon_of(const char *broker)
{
	const char *given = kb_opt_get("daemon-dir");
	char *daemon = given ? kb_strdup(given) : kb_daemon_dir_of(broker);

	if (broker[0] && !strcmp(kb_daemon_conf_read(daemon).broker, broker))
		return daemon;
	free(daemon);
	return NULL;
}

bool kb_daemon_has(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	bool there = !access(path, F_OK);

	free(path);
	return there;
}

/* ---- requests ---- */

int kb_daemon_check(const char *dir)
{
	char *path = kb_asprintf("%s/daemon.conf", dir);
	int err = access(path, R_OK) ? errno : 0, ret = KB_OK;

	if (err == ENOENT)
		ret = kb_fail(err, "'kbroker cluster init' creates a cluster, 'kbroker cluster join' joins one",
			      "this machine is not a node of a cluster: %s does not exist", path);
	else if (err)
		ret = kb_fail(err, err == EACCES ? "run this as root" : NULL, "cannot read %s: %s", path,
			      strerror(err));
	free(path);
	return ret;
}

/* Return: a socket or a negative errno. */
static int connect_to(const char *dir, int seconds)
{
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	struct timeval limit = { .tv_sec = seconds };
	int fd, err;

	if ((size_t)snprintf(at.sun_path, sizeof(at.sun_path), "%s/%s", dir, KBD_SOCKET) >=
	    sizeof(at.sun_path))
		return -ENAMETOOLONG;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	/* The limit for sending also holds for connecting to a daemon that accepts nobody. */
	err = fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) ||
	      setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) ||
	      connect(fd, (struct sockaddr *)&at, sizeof(at)) ? errno : 0;
	if (!err)
		return fd;
	if (fd >= 0)
		close(fd);
	return -err;
}

static int open_socket(const char *dir)
{
	int fd = connect_to(dir, ANSWER_S), err = -fd;

	if (fd >= 0)
		return fd;
	if (err == ENOENT && kb_daemon_check(dir) != KB_OK)
		return -1;
	if (err == ENOENT && kb_daemon_pid(dir))
		kb_fail(err, "unless it is just starting or stopping, restart it",
			"the daemon of %s is running, but its socket is missing", dir);
	else if (err == ENOENT || err == ECONNREFUSED)
		kb_fail(err, "'kbroker cluster start' starts it", "the daemon of %s is not running", dir);
	else if (err == ENAMETOOLONG)
		kb_fail(err, NULL, "the path of the daemon's directory is too long: %s", dir);
	else
		kb_fail(err, err == EACCES ? "run this as root" : NULL, "cannot connect to the daemon of %s: %s",
			dir, strerror(err));
	return -1;
}

static int send_all(int fd, const unsigned char *data, size_t len)
{
	while (len) {
		ssize_t n = send(fd, data, len, MSG_NOSIGNAL);

		if (n < 0)
			return -errno;
		data += n;
		len -= (size_t)n;
	}
	return 0;
}

static int receive_all(int fd, unsigned char *data, size_t len)
{
	while (len) {
		ssize_t n = recv(fd, data, len, 0);

		if (n <= 0)
			return n < 0 ? (errno == EAGAIN ? -ETIMEDOUT : -errno) : -ECONNRESET;
		data += n;
		len -= (size_t)n;
	}
	return 0;
}

static int malformed(char *why)
{
	snprintf(why, KBD_WHY_SIZE,
		 "the daemon's answer is malformed: kbroker and kbrokerd may have different versions");
	return -EPROTO;
}

static int exchange_once(int fd, const struct kbd_buf *request, struct kb_answer *answer, char *why)
{
	unsigned char head[KBD_FRAME_HEADER] = { 0 };
	size_t len = request->len + KBD_FRAME_HEADER - 4;
	unsigned int i;
	int err;

	for (i = 0; i < 4; i++)
		head[i] = (unsigned char)(len >> (24 - 8 * i));
	err = send_all(fd, head, sizeof(head));
	if (!err)
		err = send_all(fd, request->data, request->len);
	if (!err)
		err = receive_all(fd, head, sizeof(head));
	if (err)
		return err;
	len = kbd_get_be32(head);
	if (len < KBD_FRAME_HEADER - 4 + KBD_HEADER_SIZE || len > KBD_FRAME_MAX ||
	    kbd_get_be64(head + 4) || head[12] != KBD_FRAME_ANSWER) {
		return malformed(why);
	}
	len -= KBD_FRAME_HEADER - 4;
	answer->data = kb_alloc(len);
	err = receive_all(fd, answer->data, len);
	if (!err)
		err = kbd_decode(&answer->msg, answer->data, len, why);
	if (!err && answer->msg.kind != KBD_ANSWER)
		err = malformed(why);
	return err;
}

/* A change of leaders may wait for running jobs longer than any request does. */
static int exchange(int fd, const struct kbd_buf *request, struct kb_answer *answer, char *why)
{
	enum kbd_kind kind = request->data[1];
	bool moves = kind == KBD_ELECT || kind == KBD_REASSIGN || kind == KBD_GOAL, said = false;
	int err;

	while (!(err = exchange_once(fd, request, answer, why)) && moves &&
	       kbd_u32(&answer->msg.attr[KBD_A_ERROR]) == EALREADY) {
		if (!said)
			kb_remark("%s", kbd_text(&answer->msg.attr[KBD_A_MESSAGE]));
		said = true;
		kb_answer_free(answer);
	}
	return err;
}

/* Does a second request change nothing if the first one was carried out? */
static bool repeatable(const struct kbd_buf *request)
{
	enum kbd_kind kind = request->data[1];

	return kind == KBD_STATUS || kind == KBD_REASSIGN || kind == KBD_ELECT || kind == KBD_UPGRADE ||
	       kind == KBD_HEALTH || kind == KBD_HANDOVER;
}

int kb_daemon_ask(struct kbd_buf *request, struct kb_answer *answer, const char *what)
{
	char why[KBD_WHY_SIZE] = "", *dir = kb_daemon_dir();
	int tries = repeatable(request) ? TRIES : 1, fd, err = 0;
	uint32_t refused = 0;

	answer->data = NULL;
	while ((fd = open_socket(dir)) >= 0) {
		err = exchange(fd, request, answer, why);
		close(fd);
		refused = err ? 0 : kbd_u32(&answer->msg.attr[KBD_A_ERROR]);
		if (refused != EAGAIN || !--tries)
			break;
		kb_answer_free(answer);
		usleep(PAUSE_US);
	}
	free(dir);
	kbd_buf_free(request);
	if (fd < 0)
		return KB_REFUSED;
	if (err) {
		kb_answer_free(answer);
		return kb_fail(-err, NULL, "%s: %s", what, *why ? why : strerror(-err));
	}
	return refused ? kb_answer_refused(answer, what) : KB_OK;
}

int kb_daemon_try(const struct kbd_buf *request, struct kb_answer *answer)
{
	char *dir = kb_daemon_dir();
	int err = kb_daemon_try_at(dir, ANSWER_S, request, answer);

	free(dir);
	return err;
}

int kb_daemon_try_at(const char *dir, int seconds, const struct kbd_buf *request, struct kb_answer *answer)
{
	int fd = connect_to(dir, seconds), err;
	char why[KBD_WHY_SIZE];

	answer->data = NULL;
	if (fd < 0)
		return fd;
	err = exchange(fd, request, answer, why);
	close(fd);
	return err ?: (int)kbd_u32(&answer->msg.attr[KBD_A_ERROR]);
}

int kb_answer_refused(struct kb_answer *answer, const char *what)
{
	uint32_t refused = kbd_u32(&answer->msg.attr[KBD_A_ERROR]);
	const char *text = kbd_text(&answer->msg.attr[KBD_A_MESSAGE]);

	kb_fail((int)refused,
		!strncmp(text, KBD_TLS_CUT_OFF, strlen(KBD_TLS_CUT_OFF)) ? HINT_RENEW :
		refused == ENOTCONN ? HINT_MAJORITY :
		refused == EPROTO ?
		"the controller runs an older version: see 'kbroker cluster status'" :
		NULL, "%s: %s", what, text);
	kb_answer_free(answer);
	return KB_REFUSED;
}

void kb_answer_free(struct kb_answer *answer)
{
	free(answer->data);
	answer->data = NULL;
}

/* ---- the program ---- */

/* the program beside this one, as in a build directory, else the one in PATH */
static char *program(const char *name)
{
	char self[PATH_MAX], *path, *slash;
	ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);

	if (len > 0) {
		self[len] = '\0';
		slash = strrchr(self, '/');
		path = kb_asprintf("%.*s/%s", (int)(slash - self), self, name);
		if (!access(path, X_OK))
			return path;
		free(path);
	}
	return kb_strdup(name);
}

static char *read_out(int fd)
{
	size_t len = 0, room = 4096;
	char *out = kb_alloc(room);
	ssize_t n;

	while ((n = read(fd, out + len, room - len - 1)) > 0) {
		len += (size_t)n;
		if (len + 1 == room && room < OUT_MAX)
			out = kb_realloc(out, room *= 2);
	}
	out[len] = '\0';
	return out;
}

int kb_daemon_run(char *const argv[], char **out)
{
	posix_spawn_file_actions_t actions;
	int fds[2], status, err;
	char *path = program(argv[0]);
	pid_t pid;

	if (out && pipe2(fds, O_CLOEXEC)) {
		kb_fail(errno, NULL, "cannot create a pipe: %s", strerror(errno));
		free(path);
		return -1;
	}
	posix_spawn_file_actions_init(&actions);
	if (out) {
		posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
		posix_spawn_file_actions_adddup2(&actions, fds[1], STDERR_FILENO);
	}
	err = posix_spawnp(&pid, path, &actions, NULL, argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	free(path);
	if (out) {
		close(fds[1]);
		*out = err ? NULL : read_out(fds[0]);
		close(fds[0]);
	}
	if (err) {
		kb_fail(err,
			err != ENOENT ? NULL : !strcmp(argv[0], "kbrokerd") ?
			"install it: building kbrokerd needs libraft 0.22.1" :
			!strcmp(argv[0], "kbroker-tokend") ?
			"run 'make install' again: it needs the headers of libjose and libcurl" :
			"run 'make install' again: it needs GnuTLS, PCRE2 and libseccomp with their headers",
			"cannot run %s: %s", argv[0], strerror(err));
		return -1;
	}
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

int kb_locked_pid(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), pid = 0;
	char text[16] = "";

	if (fd < 0)
		return 0;
	/* The daemon holds the lock as long as it runs. */
	if (flock(fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK && read(fd, text, sizeof(text) - 1) > 0)
		pid = atoi(text);
	close(fd);
	return pid;
}

int kb_daemon_pid(const char *dir)
{
	char *path = kb_asprintf("%s/pid", dir);
	int pid = kb_locked_pid(path);

	free(path);
	return pid;
}

/**
 * kb_daemon_file_write() - write a file that only root can read, and sync it
 * @dir: the daemon's directory
 * @name: name of the file
 * @text: its contents
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_daemon_file_write(const char *dir, const char *name, const char *text)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), err = 0;
	ssize_t len = (ssize_t)strlen(text), done = fd < 0 ? -1 : write(fd, text, (size_t)len);

	if (done < 0 || (done == len && fsync(fd)))
		err = errno;
	else if (done < len)
		err = ENOSPC;
	if (fd >= 0)
		close(fd);
	if (err)
		kb_fail(err, NULL, "cannot write %s: %s", path, strerror(err));
	free(path);
	return err ? KB_REFUSED : KB_OK;
}

/**
 * kb_daemon_file_rename() - put a file in the place of another one, durably
 * @dir: the daemon's directory
 * @from: name of a file from kb_daemon_file_write()
 * @to: its new name
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_daemon_file_rename(const char *dir, const char *from, const char *to)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), ret = KB_OK;

	if (fd < 0 || renameat(fd, from, fd, to) || fsync(fd))
		ret = kb_fail(errno, NULL, "cannot write %s/%s: %s", dir, to, strerror(errno));
	if (fd >= 0)
		close(fd);
	return ret;
}

/** kb_adopt_is_unfinished() - whether the daemon's directory @daemon has a journal */
bool kb_adopt_is_unfinished(const char *daemon)
{
	char *path = kb_asprintf("%s/" KB_ADOPT_JOURNAL, daemon);
	bool there = !access(path, F_OK);

	free(path);
	return there;
}
