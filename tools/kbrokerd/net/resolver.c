// SPDX-License-Identifier: GPL-2.0-or-later
/* Resolves host names in another process; see resolver.h. */
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "common/helper.h"
#include "common/sandbox.h"
#include "kbrokerd/state/election.h"
#include "resolver.h"

/* A cached address is resolved again after this time. */
#define FRESH_MS	2000
/* Limit of cached names, which also bounds the threads of the resolver process */
#define NAMES_MAX	(4 * KBD_BROKERS_MAX)

/**
 * struct query - a request to the resolver process, and its response
 * @name: the host name
 * @ip: its address
 * @err: result of kbd_look_up()
 */
struct query {
	char name[KBD_DAEMON_ADDRESS_MAX + 1];
	char ip[INET6_ADDRSTRLEN];
	int err;
};

/**
 * struct name - a cached host name
 * @last: the last result, and the last address
 * @open: a lookup is in progress
 * @asked_ms: when the last lookup began, or 0
 */
struct name {
	struct query last;
	bool open;
	u64 asked_ms;
};

static void (*report)(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
static struct name names[NAMES_MAX];
static unsigned int n_names;
static int channel = -1;

/* ---- the resolver process ---- */

static void *answer(void *arg)
{
	struct query *query = arg;

	query->name[sizeof(query->name) - 1] = '\0';
	query->err = kbd_look_up(query->name, query->ip);
	if (send(STDIN_FILENO, query, sizeof(*query), MSG_NOSIGNAL) < 0)
		_exit(1);
	free(query);
	return NULL;
}

static void serve(const void *arg)
{
	struct query *query;
	pthread_t thread;

	(void)arg;
	if (kt_sandbox_read_only())
		return;
	while ((query = malloc(sizeof(*query))) && read(STDIN_FILENO, query, sizeof(*query)) == sizeof(*query)) {
		/* Use a thread per lookup, so that a slow name does not delay the others. */
		if (pthread_create(&thread, NULL, answer, query))
			answer(query);
		else
			pthread_detach(thread);
	}
}

int kbd_resolver_add(void (*log)(const char *fmt, ...))
{
	report = log;
	channel = kt_helper_add("kbrokerd-names", 0, serve, NULL);
	return channel < 0 ? channel : 0;
}

/* ---- the daemon ---- */

static struct name *find(const char *host)
{
	struct name *name;

	for (name = names; name < names + n_names; name++)
		if (!strcmp(name->last.name, host))
			return name;
	return NULL;
}

/* Add a name, evicting the least recently resolved one from a full cache. Return: NULL if all lookups are pending. */
static struct name *add(const char *host)
{
	struct name *name = n_names < NAMES_MAX ? &names[n_names++] : NULL, *other;

	for (other = names; other < names + n_names; other++)
		if (!other->open && (!name || other->asked_ms < name->asked_ms))
			name = other;
	if (name) {
		memset(name, 0, sizeof(*name));
		strcpy(name->last.name, host);
	}
	return name;
}

static void take_answer(struct query *query)
{
	struct name *name;

	query->name[sizeof(query->name) - 1] = '\0';
	query->ip[sizeof(query->ip) - 1] = '\0';
	name = find(query->name);
	if (!name)
		return;
	if (report && query->err && !name->last.err)
		report("cannot resolve %s: %s%s%s", query->name, gai_strerror(query->err),
		       *name->last.ip ? "; it keeps the address " : "", name->last.ip);
	if (report && !query->err && (name->last.err || strcmp(name->last.ip, query->ip)))
		report("%s has the address %s", query->name, query->ip);
	if (query->err)
		strcpy(query->ip, name->last.ip);
	name->last = *query;
	name->open = false;
}

static void forget_lookups(void)
{
	struct name *name;

	if (report)
		report("kbrokerd-names was killed, and has been restarted");
	for (name = names; name < names + n_names; name++)
		name->open = false;
}

static void take_answers(void)
{
	struct query query;
	ssize_t len;

	while ((len = recv(channel, &query, sizeof(query), MSG_DONTWAIT)) > 0) {
		if (len == sizeof(query))
			take_answer(&query);
		else if (len == KT_HELPER_ANEW)
			forget_lookups();
	}
	/* The socket stays open for kt_helpers_lost(). */
	if (!len)
		channel = -1;
}

static bool is_old(const struct name *name, u64 now_ms)
{
	return !name->asked_ms || now_ms - name->asked_ms >= FRESH_MS;
}

int kbd_resolve(const char *address, uint64_t now_ms, char ip[INET6_ADDRSTRLEN])
{
	char host[KBD_DAEMON_ADDRESS_MAX + 1];
	struct sockaddr_storage parsed;
	struct name *name;

	if (!kbd_address(address, &parsed))
		return uv_ip_name((struct sockaddr *)&parsed, ip, INET6_ADDRSTRLEN);
	if (!kbd_is_address(address))
		return -EINVAL;
	name = find(kbd_host(address, host));
	if (!name || name->open || is_old(name, now_ms))
		take_answers();
	name = name ?: add(host);
	if (!name)
		return -EAGAIN;
	if (!name->open && is_old(name, now_ms)) {
		name->asked_ms = now_ms;
		name->open = send(channel, &name->last, sizeof(name->last), MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
	}
	strcpy(ip, name->last.ip);
	return *ip ? 0 : name->last.err || channel < 0 ? -ENXIO : -EAGAIN;
}
