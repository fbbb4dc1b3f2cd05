// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker web": where it listens and what it says at its start. server.c does the rest. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/json.h"
#include "common/hosts.h"
#include "host/loader.h"
#include "kbroker.h"
#include "web/library.h"
#include "web/web.h"

static const struct kb_opt web_opts[] = {
	{ "listen", 'l', "ADDRESS[:PORT]", "where to listen (default: 127.0.0.1:9308, this machine only)" },
	{ "token-file", 0, "FILE", "file with the token, created if it does not exist (default: a new token)" },
	{ "metrics", 0, "local|token|open",
	  "who may read /metrics without the token: programs on this machine (default), nobody, everybody" },
	{ 0 }
};

#define HOST_MAX 256
#define CALL(name) { #name, offsetof(struct kb_web_library, name) }

static const struct kb_library_call calls[] = {
	CALL(MHD_start_daemon),
	CALL(MHD_stop_daemon),
	CALL(MHD_create_response_from_buffer),
	CALL(MHD_create_response_from_callback),
	CALL(MHD_add_response_header),
	CALL(MHD_queue_response),
	CALL(MHD_destroy_response),
	CALL(MHD_lookup_connection_value),
	CALL(MHD_get_connection_info),
	{ 0 }
};

/* KB_OK or KB_REFUSED (reported) */
static int load_library(struct kb_web_library *library)
{
	static const struct kb_library microhttpd = {
		.files = { "libmicrohttpd.so.12" },
		.need = "the web page needs libmicrohttpd",
		.hint = "'apt install libmicrohttpd12' installs it",
		.calls = calls,
	};

	return kb_library_load(&microhttpd, library);
}

static int not_an_address(const char *text)
{
	return kb_usage("--listen: '%s' is not an address like 127.0.0.1, 127.0.0.1:9308, [::1]:9308 or 9308", text);
}

/* "ADDRESS:PORT" in the forms that people type; what is missing is loopback and 9308 */
static int split(const char *text, char host[HOST_MAX], char port[8])
{
	struct kbd_address_parts parts;
	long number = KB_WEB_PORT;

	if (*text && !text[strspn(text, "0123456789")])
		parts = (struct kbd_address_parts){ .host = "", .port = text };
	else if (!kbd_address_split(text, &parts) || parts.len >= HOST_MAX)
		return not_an_address(text);
	if (parts.port) {
		number = strtol(parts.port, NULL, 10);
		if (!*parts.port || parts.port[strspn(parts.port, "0123456789")] || number > 65535)
			return not_an_address(text);
	}
	snprintf(host, HOST_MAX, "%.*s", (int)parts.len, parts.host);
	if (!*host)
		strcpy(host, "127.0.0.1");
	else if (!strcmp(host, "*"))
		strcpy(host, "0.0.0.0");
	snprintf(port, 8, "%u", (uint16_t)number);
	return KB_OK;
}

static int cannot_listen(const char *text, int err)
{
	const char *hint = NULL;

	if (err == EADDRINUSE)
		hint = "another program listens there: --listen 127.0.0.1:0 picks a free port";
	else if (err == EADDRNOTAVAIL)
		hint = "'ip address' lists the addresses of this machine";
	else if (err == EACCES)
		hint = "only root can use ports below 1024";
	return kb_fail(err, hint, "cannot listen on %s: %s", text, strerror(err));
}

/* the address that is used: IPv4 if a name has both */
static int listen_at(const char *text, int *fd)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found, *at, *best;
	char host[HOST_MAX], port[8];
	int ret, err, on = 1;

	ret = split(text, host, port);
	if (ret != KB_OK)
		return ret;
	err = getaddrinfo(host, port, &hints, &found);
	if (err)
		return kb_usage("--listen: cannot resolve '%s': %s", host, gai_strerror(err));
	for (at = found, best = found; at; at = at->ai_next)
		if (at->ai_family == AF_INET) {
			best = at;
			break;
		}
	*fd = socket(best->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	err = *fd < 0 ? errno : 0;
	if (!err) {
		setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
		if (bind(*fd, best->ai_addr, best->ai_addrlen) || listen(*fd, SOMAXCONN))
			err = errno;
	}
	freeaddrinfo(found);
	if (err && *fd >= 0)
		close(*fd);
	return err ? cannot_listen(text, err) : KB_OK;
}

/* the page's address for a browser on this machine, or elsewhere if it can be reached from there */
static void page_of(const struct sockaddr_storage *address, char *url, size_t size)
{
	char host[HOST_MAX], port[8], at[HOST_MAX + 16];

	getnameinfo((const struct sockaddr *)address, sizeof(*address), host, sizeof(host), port, sizeof(port),
		    NI_NUMERICHOST | NI_NUMERICSERV);
	if (!strcmp(host, "0.0.0.0") || !strcmp(host, "::"))
		gethostname(host, sizeof(host));
	kb_host_port(at, sizeof(at), host, atoi(port));
	snprintf(url, size, "http://%s/", at);
}

/* Browsers keep one set of cookies for all ports of a host. */
static void name_cookie(struct kb_web_access *access, const char *url)
{
	char host[HOST_MAX] = "";
	uint32_t hash = 2166136261u;
	const char *p;

	gethostname(host, sizeof(host) - 1);
	for (p = host; *p; p++)
		hash = (hash ^ (unsigned char)*p) * 16777619u;
	for (p = url; *p; p++)
		hash = (hash ^ (unsigned char)*p) * 16777619u;
	snprintf(access->cookie, sizeof(access->cookie), "kbroker-%08x", hash);
}

static int say_start(const struct kb_web_access *access, const char *url, const char *file)
{
	struct kb_json js;

	if (kb.json) {
		kb_json_init(&js, stdout, false);
		kb_json_object(&js, NULL);
		kb_json_string(&js, "url", url);
		if (file)
			kb_json_string(&js, "token_file", file);
		else
			kb_json_string(&js, "token", access->token);
		kb_json_object_end(&js);
		kb_json_finish(&js);
	} else if (file) {
		/* Keep the token out of the service's log. */
		printf("%s\nThe token is in %s.\n", url, file);
	} else {
		/* a browser keeps what follows # to itself */
		printf("%s#%s\nToken: %s\n", url, access->token, access->token);
	}
	return kb_out_check();
}

static int cmd_web(int argc, char **argv)
{
	const char *at = kb_opt_get("listen"), *metrics = kb_opt_get("metrics"), *file = kb_opt_get("token-file");
	struct kb_web_access access = { .metrics = KB_WEB_SCRAPERS_LOCAL };
	struct sockaddr_storage address = { 0 };
	socklen_t len = sizeof(address);
	struct kb_web_library lib;
	char url[HOST_MAX + 32];
	int ret, fd = -1;

	(void)argc;
	(void)argv;
	if (metrics && strcmp(metrics, "local"))
		access.metrics = strcmp(metrics, "open") ? KB_WEB_SCRAPERS_TOKEN : KB_WEB_SCRAPERS_OPEN;
	ret = kb_web_token(&access, file);
	if (ret == KB_OK)
		ret = listen_at(at ? at : "127.0.0.1", &fd);
	if (ret != KB_OK)
		return ret;
	ret = load_library(&lib);
	if (ret != KB_OK) {
		close(fd);
		return ret;
	}
	getsockname(fd, (struct sockaddr *)&address, &len);
	access.loopback = kb_web_is_loopback((struct sockaddr *)&address);
	page_of(&address, url, sizeof(url));
	name_cookie(&access, url);
	if (!access.loopback)
		kb_warn_hint("outside a private network, listen on loopback, and use ssh or a proxy with TLS",
			     "other machines can reach %s, and the connection is not encrypted",
			     url);
	ret = say_start(&access, url, file);
	if (ret != KB_OK) {
		close(fd);
		return ret;
	}
	return kb_web_serve(fd, &access, &lib);
}

const struct kb_cmd kb_cmds_web[] = {
	{ NULL, NULL, "serve the web UI and Prometheus metrics", web_opts, cmd_web },
	{ 0 }
};
