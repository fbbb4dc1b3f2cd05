// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The HTTP server of the probes; see probe_server.h. A connection serves one request. When all
 * places are taken, the oldest connection makes room, so that idle ones cannot keep a probe out.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "host/loader.h"
#include "kbroker-serve/base/confine.h"
#include "kbroker.h"
#include "probe_server.h"

#define CONNECTIONS_MAX		128
#define CONNECTION_BYTES	((size_t)16 * 1024)
#define CONNECTION_MS		10000
/* All requests share a verdict for so long. */
#define SHARED_MS		700
/* Requests wait for a new one as long as "kbroker serve ready" does, but leave room for others. */
#define WAIT_MS			5000
#define WAITING_MAX		(CONNECTIONS_MAX / 2)
#define STEP_MS			100

/**
 * struct client - the place of a connection
 * @conn: the library's connection, or NULL if the place is free
 * @fd: its socket
 * @since_ms: when it was accepted
 * @waits: it is suspended until a verdict comes
 * @has_waited: it has been suspended
 */
struct client {
	struct MHD_Connection *conn;
	int fd;
	int64_t since_ms;
	bool waits;
	bool has_waited;
};

#define POINTER(name)	__typeof__(name)(*(name))
#define CALL(name)	{ #name, offsetof(struct library, name) }

static struct library {
	POINTER(MHD_start_daemon);
	POINTER(MHD_get_daemon_info);
	POINTER(MHD_get_timeout);
	POINTER(MHD_run);
	POINTER(MHD_add_connection);
	POINTER(MHD_get_connection_info);
	POINTER(MHD_suspend_connection);
	POINTER(MHD_resume_connection);
	POINTER(MHD_create_response_from_buffer);
	POINTER(MHD_add_response_header);
	POINTER(MHD_queue_response);
	POINTER(MHD_destroy_response);
} lib;

static struct client clients[CONNECTIONS_MAX];
static size_t client_count, waiting;
static struct ks_probe_news news = { KS_PROBE_STARTING };
static int channel;
/* When the question that is still open was asked, or 0 */
static int64_t asked_ms;

int ks_probe_server_load(void)
{
	static const struct kb_library_call calls[] = {
		CALL(MHD_start_daemon), CALL(MHD_get_daemon_info), CALL(MHD_get_timeout),
		CALL(MHD_run), CALL(MHD_add_connection), CALL(MHD_get_connection_info),
		CALL(MHD_suspend_connection), CALL(MHD_resume_connection),
		CALL(MHD_create_response_from_buffer), CALL(MHD_add_response_header),
		CALL(MHD_queue_response), CALL(MHD_destroy_response), { 0 }
	};
	static const struct kb_library microhttpd = {
		.files = { "libmicrohttpd.so.12" },
		.need = "--probe-port needs libmicrohttpd",
		.hint = "'apt install libmicrohttpd12' installs it",
		.calls = calls,
	};

	return kb_library_load(&microhttpd, &lib);
}

/* ---- requests ---- */

static enum MHD_Result reply(struct MHD_Connection *conn, unsigned int status, const char *word)
{
	char line[sizeof(news.word) + 1];
	int len = snprintf(line, sizeof(line), "%s\n", word);
	struct MHD_Response *response;
	enum MHD_Result ret;

	response = lib.MHD_create_response_from_buffer(len, line, MHD_RESPMEM_MUST_COPY);
	if (!response)
		return MHD_NO;
	lib.MHD_add_response_header(response, "Content-Type", "text/plain; charset=utf-8");
	lib.MHD_add_response_header(response, "Cache-Control", "no-store");
	lib.MHD_add_response_header(response, "Connection", "close");
	if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
		lib.MHD_add_response_header(response, "Allow", "GET, HEAD");
	ret = lib.MHD_queue_response(conn, status, response);
	lib.MHD_destroy_response(response);
	return ret;
}

static enum MHD_Result judge(struct MHD_Connection *conn, bool is_well, const char *word)
{
	return reply(conn, is_well ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE, word);
}

static struct client *place_of(const struct MHD_Connection *conn)
{
	for (struct client *each = clients; each < clients + CONNECTIONS_MAX; each++)
		if (each->conn == conn)
			return each;
	abort();
}

static bool is_overdue(void)
{
	return asked_ms && kb_mono_ms() - asked_ms >= WAIT_MS;
}

static enum MHD_Result answer_readiness(struct MHD_Connection *conn)
{
	struct client *client = place_of(conn);
	int64_t now = kb_mono_ms();

	if (news.phase != KS_PROBE_RUNNING)
		return judge(conn, false,
			     news.phase == KS_PROBE_STARTING ? "starting" : "stopping");
	if (!asked_ms && !client->has_waited && now - news.answered_ms >= SHARED_MS) {
		asked_ms = now;
		send(channel, "?", 1, MSG_DONTWAIT);
	}
	if (is_overdue())
		return judge(conn, false, "silent");
	if (!asked_ms || client->has_waited || waiting == WAITING_MAX)
		return judge(conn, news.is_ready, news.answered_ms ? news.word : "starting");
	client->waits = true;
	client->has_waited = true;
	waiting++;
	lib.MHD_suspend_connection(conn);
	return MHD_YES;
}

/* The answer follows the headers, so the library never reads a body. */
static enum MHD_Result on_request(void *unused, struct MHD_Connection *conn, const char *url,
				  const char *method, const char *version, const char *data,
				  size_t *data_len, void **state)
{
	bool is_alive = news.phase != KS_PROBE_RUNNING || kb_mono_ms() < news.alive_until_ms;

	if (*data_len)
		return MHD_NO;
	if (strcmp(method, "GET") && strcmp(method, "HEAD"))
		return reply(conn, MHD_HTTP_METHOD_NOT_ALLOWED, "use GET or HEAD");
	if (!strcmp(url, "/livez"))
		return judge(conn, is_alive, is_alive ? "alive" : "silent");
	if (!strcmp(url, "/readyz"))
		return answer_readiness(conn);
	return reply(conn, MHD_HTTP_NOT_FOUND, "use /livez or /readyz");
}

static void resume_all(void)
{
	for (struct client *each = clients; waiting; each++) {
		if (!each->waits)
			continue;
		each->waits = false;
		waiting--;
		lib.MHD_resume_connection(each->conn);
	}
}

static bool take_news(void)
{
	int64_t before = news.answered_ms;

	if (recv(channel, &news, sizeof(news), 0) != sizeof(news))
		return false;
	if (news.answered_ms != before || news.phase != KS_PROBE_RUNNING) {
		asked_ms = 0;
		resume_all();
	}
	return true;
}

/* ---- connections ---- */

static void on_connection(void *unused, struct MHD_Connection *conn, void **state,
			  enum MHD_ConnectionNotificationCode code)
{
	int fd;

	if (code != MHD_CONNECTION_NOTIFY_STARTED) {
		place_of(conn)->conn = NULL;
		client_count--;
		return;
	}
	fd = lib.MHD_get_connection_info(conn, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	*place_of(NULL) = (struct client){ conn, fd, kb_mono_ms() };
	client_count++;
}

/* The library closes a connection when it finds its socket shut down. */
static void drop_old_clients(void)
{
	struct client *oldest = NULL;
	int64_t now = kb_mono_ms();

	for (struct client *each = clients; each < clients + CONNECTIONS_MAX; each++) {
		if (!each->conn || each->waits)
			continue;
		if (now - each->since_ms >= CONNECTION_MS)
			shutdown(each->fd, SHUT_RDWR);
		if (!oldest || each->since_ms < oldest->since_ms)
			oldest = each;
	}
	if (client_count == CONNECTIONS_MAX)
		shutdown(oldest->fd, SHUT_RDWR);
}

static void admit(struct MHD_Daemon *daemon, int listener)
{
	struct sockaddr_storage from;
	socklen_t len = sizeof(from);
	int fd = accept4(listener, (struct sockaddr *)&from, &len, SOCK_NONBLOCK);

	if (fd >= 0)
		lib.MHD_add_connection(daemon, fd, (struct sockaddr *)&from, len);
	else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS)
		poll(NULL, 0, STEP_MS);
}

/* ---- the process ---- */

static int time_to_wait(struct MHD_Daemon *daemon)
{
	MHD_UNSIGNED_LONG_LONG ms;

	if (lib.MHD_get_timeout(daemon, &ms) == MHD_YES)
		return MIN(ms, STEP_MS);
	return client_count ? STEP_MS : -1;
}

static struct MHD_Daemon *start(void)
{
	struct MHD_Daemon *daemon;

	daemon = lib.MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET |
				      MHD_ALLOW_SUSPEND_RESUME | MHD_USE_SUPPRESS_DATE_NO_CLOCK,
				      0, NULL, NULL, on_request, NULL,
				      MHD_OPTION_NOTIFY_CONNECTION, on_connection, NULL,
				      MHD_OPTION_CONNECTION_LIMIT, (unsigned int)CONNECTIONS_MAX,
				      MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES,
				      MHD_OPTION_END);
	if (!daemon)
		errx(1, "libmicrohttpd cannot start a server");
	ks_confine_probes();
	/* Standard input is /dev/null, which takes the place of the user's terminal or log. */
	for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
		close(fd);
		fcntl(STDIN_FILENO, F_DUPFD, fd);
	}
	send(channel, "!", 1, 0);
	return daemon;
}

void ks_probe_server_run(const struct ks_forwards *sockets, int launcher)
{
	struct pollfd fds[2 + KS_ADDRESSES_MAX] = { { launcher, POLLIN }, { -1, POLLIN } };
	struct pollfd *listeners = fds + 2;
	struct MHD_Daemon *daemon;

	channel = launcher;
	daemon = start();
	fds[1].fd = lib.MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
	for (size_t i = 0; i < sockets->count; i++)
		listeners[i] = (struct pollfd){ sockets->list[i].fd, POLLIN };
	for (;;) {
		poll(fds, 2 + sockets->count, time_to_wait(daemon));
		if (fds[0].revents && !take_news())
			return;
		/* The news that a stop has begun must not wait behind older ones. */
		if (fds[0].revents && poll(fds, 1, 0) > 0)
			continue;
		if (is_overdue())
			resume_all();
		drop_old_clients();
		for (size_t i = 0; i < sockets->count && client_count < CONNECTIONS_MAX; i++)
			if (listeners[i].revents)
				admit(daemon, listeners[i].fd);
		lib.MHD_run(daemon);
	}
}
