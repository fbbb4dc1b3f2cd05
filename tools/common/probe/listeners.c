// SPDX-License-Identifier: GPL-2.0-or-later
/* The probe of the listeners: which are tried, and which failures count; see probe.h. */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/hosts.h"
#include "internal.h"

/* The probes leave at least this many connections to clients. */
#define SPARE_CONNECTIONS	8
#define CROWDED			"the broker is near its connection limit"

/**
 * struct listener - a listener and its try
 * @round: the round
 * @target: how it is reached
 * @refused: connections that it had refused at a limit before the try
 * @is_listed: the kernel still has it after the try
 * @has_refused: it has refused a connection at a limit during the try
 * @has_thread: @thread was started
 * @thread: makes the try
 * @try: the outcome
 */
struct listener {
	const struct kt_round *round;
	struct kt_target target;
	uint64_t refused;
	bool is_listed;
	bool has_refused;
	bool has_thread;
	pthread_t thread;
	struct kt_try try;
};

/**
 * struct survey - the broker's listeners
 * @count: their number
 * @connections: their open connections
 * @limit: max.connections
 * @host_limit: max.connections.per.ip
 * @listener: the listeners
 */
struct survey {
	unsigned int count;
	uint64_t connections;
	uint64_t limit;
	uint64_t host_limit;
	struct listener listener[KT_PROBE_LISTENERS];
};

static void take_address(struct listener *listener, const char *ip, uint16_t port)
{
	bool v6 = strchr(ip, ':');
	const char *format = v6 ? "[%s]:%u" : "%s:%u";
	char text[sizeof(listener->try.name)];

	snprintf(listener->try.name, sizeof(listener->try.name), format, ip, port);
	listener->target.wildcard = kbd_is_wildcard(ip);
	if (listener->target.wildcard)
		ip = v6 ? "::1" : "127.0.0.1";
	snprintf(text, sizeof(text), format, ip, port);
	kbd_address(text, &listener->target.at);
}

static void take_listener(const struct kb_nl_msg *msg, void *arg)
{
	uint16_t port = kb_attr_u16(msg->attrs[KBROKER_A_LISTENER_PORT]);
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_LISTENER_STATE]);
	uint8_t auth = kb_attr_u8(msg->attrs[KBROKER_A_LISTENER_CLIENT_AUTH]);
	bool tls = msg->attrs[KBROKER_A_LISTENER_CERTIFICATE];
	struct survey *survey = arg;
	struct listener *listener;

	if (survey->count == KT_PROBE_LISTENERS)
		return;
	survey->connections += kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_CONNECTIONS]);
	listener = &survey->listener[survey->count++];
	*listener = (struct listener) {
		.target = { .tls = tls, .handshake_only = auth == KBROKER_CLIENT_AUTH_REQUIRED },
		.refused = kb_attr_u64(msg->attrs[KBROKER_A_LISTENER_REFUSED]),
		.try.id = kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_ID]),
		.try.plain_port = tls ? 0 : port,
	};
	take_address(listener, kb_attr_text(msg->attrs[KBROKER_A_LISTENER_ADDRESS]), port);
	/* Another program may have the port of a closed listener, so do not connect to it. */
	if (state == KBROKER_LISTENER_STATE_WAITING)
		kt_try_end(&listener->try, KT_TRY_FAILED,
			   "kbroker-tlsd is not running, or has not opened it");
	else if (state != KBROKER_LISTENER_STATE_OPEN)
		kt_try_end(&listener->try, KT_TRY_FAILED, "kbroker-tlsd cannot open it: %s",
			   kb_attr_text(msg->attrs[KBROKER_A_LISTENER_MESSAGE]));
}

static void take_limit(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]);
	const char *value = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_VALUE]);
	struct survey *survey = arg;

	if (!strcmp(name, "max.connections"))
		survey->limit = strtoull(value, NULL, 10);
	else if (!strcmp(name, "max.connections.per.ip"))
		survey->host_limit = strtoull(value, NULL, 10);
}

static void take_again(const struct kb_nl_msg *msg, void *arg)
{
	uint64_t refused = kb_attr_u64(msg->attrs[KBROKER_A_LISTENER_REFUSED]);
	struct listener *listener = arg;

	if (kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_ID]) != listener->try.id)
		return;
	listener->is_listed = true;
	listener->has_refused = refused != listener->refused;
}

/* A failure does not count if the listener has gone, or has reached a limit, during the try. */
static void review_failure(struct listener *listener)
{
	const struct kt_round *round = listener->round;
	struct kb_nl nl;
	int err = kb_nl_connect(&nl) ?: kt_round_broker(round, &nl, NULL) ?:
		  kt_round_dump(round, &nl, KBROKER_CMD_LISTENER_GET, take_again, listener);

	kb_nl_close(&nl);
	if (err == -ENODEV || (!err && !listener->is_listed))
		kt_try_end(&listener->try, KT_TRY_SKIPPED, "the listener was removed");
	else if (listener->has_refused && !listener->target.handshake_only)
		kt_try_end(&listener->try, KT_TRY_SKIPPED, CROWDED);
}

static void *try_listener(void *arg)
{
	struct listener *listener = arg;

	if (listener->try.outcome == KT_TRY_OK)
		kt_client_try(&listener->target, &listener->try);
	if (listener->try.outcome == KT_TRY_FAILED)
		review_failure(listener);
	kt_round_report(listener->round, &listener->try);
	return NULL;
}

static void try_all(const struct kt_round *round, struct survey *survey)
{
	uint64_t room = survey->count + SPARE_CONNECTIONS;
	bool crowded = survey->connections + room > survey->limit || room > survey->host_limit;
	struct listener *at, *end = survey->listener + survey->count;

	for (at = survey->listener; at < end; at++) {
		at->round = round;
		/* The kernel does not count a connection before the end of its TLS handshake. */
		at->target.handshake_only |= crowded;
		if (crowded && !at->target.tls)
			kt_try_end(&at->try, KT_TRY_SKIPPED, CROWDED);
		if (at + 1 < end)
			at->has_thread = !pthread_create(&at->thread, NULL, try_listener, at);
		if (!at->has_thread)
			try_listener(at);
	}
	for (at = survey->listener; at < end; at++)
		if (at->has_thread)
			pthread_join(at->thread, NULL);
}

int kt_probe_listeners(const struct kt_round *round)
{
	struct survey survey = { .limit = UINT64_MAX, .host_limit = UINT64_MAX };
	struct kb_nl nl;
	int err = kb_nl_connect(&nl) ?: kt_round_broker(round, &nl, NULL) ?:
		  kt_round_dump(round, &nl, KBROKER_CMD_CONFIG_GET, take_limit, &survey) ?:
		  kt_round_dump(round, &nl, KBROKER_CMD_LISTENER_GET, take_listener, &survey);

	kb_nl_close(&nl);
	if (!err)
		try_all(round, &survey);
	return err;
}
