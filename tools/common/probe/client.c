// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A Kafka client that sends one request, and has no credentials. It cannot know which authorities
 * and names real clients expect, so it checks only the dates of the server's certificate.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <time.h>

#include "common/clock.h"
#include "common/connection.h"
#include "internal.h"

#define API_VERSIONS	18
#define CORRELATION_ID	0x6b
/* A response begins with its length, the correlation id and an error code. */
#define RESPONSE_HEAD	10
#define RESPONSE_MAX	4096

/**
 * struct client - a try's connection
 * @target: the listener
 * @try: gets the outcome
 * @conn: the connection
 * @cancels: this side ends the handshake
 */
struct client {
	const struct kt_target *target;
	struct kt_try *try;
	struct kt_conn conn;
	bool cancels;
};

void kt_probe_request(uint8_t *request, size_t size)
{
	const size_t body = size - 4, id = size - 14;
	/* length, API key, version, correlation id, length of the client id */
	const uint8_t head[] = {
		0, 0, body >> 8, body, 0, API_VERSIONS, 0, 0, 0, 0, 0, CORRELATION_ID, id >> 8, id,
	};

	memset(request, ' ', size);
	memcpy(request, head, sizeof(head));
	memcpy(request + sizeof(head), KT_PROBE_CLIENT, KT_PROBE_REQUEST - sizeof(head));
}

/* A @step has failed if there is a reason @why. Return: whether to go on. */
static bool passes(struct client *client, const char *step, const char *why)
{
	return !why || kt_try_end(client->try, KT_TRY_FAILED, "%s: %s", step, why);
}

static bool dial(struct client *client)
{
	const struct kt_target *target = client->target;
	int err = kt_conn_dial(&client->conn, &target->at);

	if (target->wildcard && (err == ENETUNREACH || err == EADDRNOTAVAIL))
		return kt_try_end(client->try, KT_TRY_SKIPPED, "there is no loopback address");
	return passes(client, target->tls ? "cannot connect to kbroker-tlsd" : "cannot connect",
		      err ? strerror(err) : kt_conn_established(&client->conn));
}

/* ---- the request ---- */

static const char *receive_response(struct kt_conn *conn)
{
	static const uint8_t success[] = { 0, 0, 0, CORRELATION_ID, 0, 0 };
	uint8_t response[RESPONSE_MAX];
	const char *why = kt_conn_receive(conn, response, RESPONSE_HEAD);
	uint32_t len;

	if (why)
		return why;
	memcpy(&len, response, sizeof(len));
	len = ntohl(len) - sizeof(success);
	if (len > sizeof(response) || memcmp(response + sizeof(len), success, sizeof(success)))
		return "the response is not a Kafka response";
	return kt_conn_receive(conn, response, len);
}

static bool exchange(struct client *client)
{
	struct kt_conn *conn = &client->conn;
	uint8_t request[KT_PROBE_REQUEST];
	const char *why;

	kt_probe_request(request, sizeof(request));
	why = kt_conn_send(conn, request, sizeof(request));
	return passes(client, "cannot send a request", why) &&
	       passes(client, "a request failed", receive_response(conn));
}

/* ---- TLS ---- */

static void fail_for_date(struct client *client, const char *fault, time_t date)
{
	char text[40] = "";
	struct tm tm;

	if (gmtime_r(&date, &tm))
		strftime(text, sizeof(text), "%F %R UTC", &tm);
	kt_try_end(client->try, KT_TRY_FAILED, "its certificate %s %s", fault, text);
}

/* GnuTLS calls this when it has the server's certificate. */
static int check_server(gnutls_session_t session)
{
	struct client *client = KT_GNUTLS(session_get_ptr)(session);
	time_t from = KT_GNUTLS(certificate_activation_time_peers)(session);
	time_t until = KT_GNUTLS(certificate_expiration_time_peers)(session);

	if (until != -1 && time(NULL) > until)
		fail_for_date(client, "expired on", until);
	else if (time(NULL) < from)
		fail_for_date(client, "is not valid before", from);
	client->cancels = client->target->handshake_only || client->try->outcome != KT_TRY_OK;
	return client->cancels;
}

/* kbroker-tlsd does not log a cancelled handshake. An early close could reset the alert away. */
static void cancel(struct kt_conn *conn)
{
	char rest[1024];

	KT_GNUTLS(alert_send)(conn->session, GNUTLS_AL_FATAL, GNUTLS_A_USER_CANCELED);
	while (!kt_conn_await(conn, POLLIN) && recv(conn->fd, rest, sizeof(rest), 0) > 0 &&
	       kt_now_us() < conn->until_us)
		;
}

static bool shake_hands(struct client *client)
{
	struct kt_conn *conn = &client->conn;
	const char *why;

	if (!passes(client, "cannot use GnuTLS", kt_conn_use_tls(conn)))
		return false;
	KT_GNUTLS(session_set_ptr)(conn->session, client);
	KT_GNUTLS(session_set_verify_function)(conn->session, check_server);
	why = kt_conn_shake_hands(conn);
	if (!client->cancels)
		return passes(client, "the handshake with kbroker-tlsd failed", why);
	cancel(conn);
	return false;
}

void kt_client_try(const struct kt_target *target, struct kt_try *try)
{
	int64_t began_us = kt_now_us();
	struct client client = { target, try, { KT_PROBE_MS, began_us + KT_PROBE_MS * 1000LL } };

	if (dial(&client)) {
		if (!target->tls)
			exchange(&client);
		else if (shake_hands(&client) && exchange(&client))
			KT_GNUTLS(bye)(client.conn.session, GNUTLS_SHUT_WR);
	}
	kt_conn_close(&client.conn);
	try->latency_us = kt_now_us() - began_us;
}
