// SPDX-License-Identifier: GPL-2.0-or-later
/* The socket of a running kbroker-serve; see serve_socket.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/serve_socket.h"
#include "kbroker.h"

#define USUAL_PORT	9092

/* ---- paths ---- */

const char *ks_variable(const char *name)
{
	const char *value = getenv(name);

	return value && *value ? value : NULL;
}

static const char *home(void)
{
	struct passwd *user;

	if (ks_variable("HOME"))
		return ks_variable("HOME");
	user = getpwuid(geteuid());
	return user ? user->pw_dir : "/nonexistent";
}

const char *ks_expand_home(const char *path)
{
	return strncmp(path, "~/", 2) ? path : kb_asprintf("%s%s", home(), path + 1);
}

static char *own_path(const char *variable, const char *usual, const char *rest)
{
	const char *base = ks_variable(variable);

	return kb_asprintf("%s%s/kbroker/serve%s", base ?: home(), base ? "" : usual, rest);
}

char *ks_default_path(int nodes)
{
	char size[16];

	snprintf(size, sizeof(size), "-%d", nodes);
	return own_path("XDG_DATA_HOME", "/.local/share", nodes > 1 ? size : "");
}

char *ks_link_path(int port)
{
	char name[24];

	snprintf(name, sizeof(name), "/%d.data", port);
	return own_path("XDG_CACHE_HOME", "/.cache", name);
}

/* ---- connections ---- */

/* The directory's own path may be too long for the address of a socket. */
struct sockaddr_un ks_socket_address(int dir)
{
	struct sockaddr_un at = { AF_UNIX };

	snprintf(at.sun_path, sizeof(at.sun_path), "/proc/self/fd/%d/socket", dir);
	return at;
}

char *ks_socket_elsewhere(int dir, uid_t *user)
{
	int fd = openat(dir, "socket", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC), start = 0;
	char text[PATH_MAX + 16] = "";
	bool has_text = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0;

	if (fd >= 0)
		close(fd);
	if (!has_text || sscanf(text, "%u %n", user, &start) != 1 || text[start] != '/')
		return NULL;
	return kb_strdup(text + start);
}

/* Returns 0 or an errno. */
static int connect_in(int fd, const char *path, bool follow)
{
	int dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC), err;
	struct sockaddr_un at = ks_socket_address(dir);
	socklen_t len = sizeof(struct ucred);
	struct ucred peer;
	char *elsewhere;
	uid_t user;

	if (dir < 0)
		return errno;
	elsewhere = follow ? ks_socket_elsewhere(dir, &user) : NULL;
	if (elsewhere)
		err = connect_in(fd, elsewhere, false);
	else
		err = connect(fd, (struct sockaddr *)&at, sizeof(at)) ? errno : 0;
	/* After the broker's end, another user may have created a directory of that name. */
	if (elsewhere && !err &&
	    (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) || peer.uid != user))
		err = ECONNREFUSED;
	free(elsewhere);
	close(dir);
	return err;
}

static int connect_with(const char *path, int flags)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	int err = fd < 0 ? errno : connect_in(fd, path, true);

	if (err && fd >= 0)
		close(fd);
	errno = err;
	return err ? -1 : fd;
}

int ks_socket_connect(const char *path)
{
	return connect_with(path, 0);
}

static int connect_usual(int flags)
{
	char *link = ks_link_path(USUAL_PORT), *own = ks_default_path(1);
	int fd = connect_with(link, flags);

	if (fd < 0)
		fd = connect_with(own, flags);
	free(link);
	free(own);
	return fd < 0 ? connect_with(KS_SERVICE_DATA, flags) : fd;
}

int ks_socket_connect_usual(void)
{
	return connect_usual(0);
}

/* ---- the hint ---- */

static bool is_connected(int fd)
{
	return fd >= 0 && !close(fd);
}

/* Returns the port of one of this user's brokers, or 0. */
static int running_port(void)
{
	char *pattern = own_path("XDG_CACHE_HOME", "/.cache", "/*.data");
	glob_t found = { 0 };
	int port = 0;

	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; !port && i < found.gl_pathc; i++)
		if (is_connected(connect_with(found.gl_pathv[i], SOCK_NONBLOCK)))
			port = atoi(strrchr(found.gl_pathv[i], '/') + 1);
	globfree(&found);
	free(pattern);
	return port;
}

const char *kb_serve_hint(void)
{
	static _Thread_local char hint[160];
	const char *data = ks_variable(KS_DATA_VARIABLE);
	char choice[24] = "";
	int port;

	if (!is_connected(data ? connect_with(data, SOCK_NONBLOCK) : connect_usual(SOCK_NONBLOCK))) {
		port = running_port();
		if (!port)
			return NULL;
		snprintf(choice, sizeof(choice), " --port %d", port);
	}
	snprintf(hint, sizeof(hint), "%s; to use its broker, type 'kbroker-serve%s' in place of %s",
		 "kbroker-serve is running", choice, "'kbroker'");
	return hint;
}
