// SPDX-License-Identifier: GPL-2.0-or-later
/* Handshakes; see handshake.h. */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/kbroker_netlink.h>

#include "common/clock.h"
#include "common/ktls.h"
#include "handshake.h"
#include "kernel.h"

/* Limits of concurrent handshakes, in total and per IPv4 address or IPv6 /64, and the timeout of one handshake */
#define HANDSHAKES_MAX		1024
#define HANDSHAKES_HOST_MAX	256
#define HANDSHAKE_MS		10000
/* Time that a refused client gets to read the alert */
#define FAREWELL_MS		1000
/* Limit of reads from a refused client per event, so that other clients do not starve */
#define DRAIN_TURNS		16U
/* Size limit of a handshake message in bytes; the largest message is a certificate chain. */
#define MESSAGE_MAX		(64 * 1024)

/**
 * struct handshake - a client's connection until it is handed to the kernel
 * @source: its socket
 * @prev: the next older handshake
 * @next: the next newer handshake
 * @listener: its listener
 * @creds: reference to the credentials in use
 * @session: the GnuTLS session; NULL until the first byte arrives
 * @peer: the client's address
 * @until_ms: deadline
 * @writes: the handshake waits until the socket is writable
 * @refused: an alert was sent, and the client gets time to read it
 * @alert: alert number if the last read looks like an unencrypted fatal alert; else 0
 * @status: verification errors of the client's certificate
 * @missing: the client has sent no certificate
 * @subject: subject of the client's certificate, or ""
 * @is_long: the subject does not fit into @subject
 * @name: principal name that the listener's rules derive from @subject, or ""
 * @nameless: why the rules give no name, or NULL
 */
struct handshake {
	struct kt_source source;
	struct handshake *prev;
	struct handshake *next;
	struct kt_listener *listener;
	struct kt_creds *creds;
	gnutls_session_t session;
	struct sockaddr_storage peer;
	int64_t until_ms;
	bool writes;
	bool refused;
	gnutls_alert_description_t alert;
	unsigned int status;
	bool missing;
	bool is_long;
	char subject[KBROKER_SUBJECT_MAX + 1];
	char name[KBROKER_SUBJECT_MAX + 1];
	const char *nameless;
};

/* All handshakes, oldest first. A refused handshake keeps its position, but has an earlier deadline. */
static struct handshake *first, *last;
static unsigned int count;
static gnutls_priority_t priorities;

int kt_handshakes_init(void)
{
	const char *at;
	int err = gnutls_priority_init(&priorities, KT_PRIORITIES, &at);

	if (err >= 0)
		return 0;
	kt_log("GnuTLS does not support the ciphers that the kernel supports: %s",
	       gnutls_strerror(err));
	return -1;
}

static void end(struct handshake *hs)
{
	if (hs->prev)
		hs->prev->next = hs->next;
	else
		first = hs->next;
	if (hs->next)
		hs->next->prev = hs->prev;
	else
		last = hs->prev;
	count--;
	kt_loop_forget(&hs->source);
	if (hs->session)
		gnutls_deinit(hs->session);
	close(hs->source.fd);
	kt_creds_put(hs->creds);
	free(hs);
}

/* ---- refusals ---- */

static void log_refusal(const struct handshake *hs, const char *why)
{
	char peer[64];

	kt_log_client("%s: refused %s: %s%s%s", hs->listener->name, kt_address_text(&hs->peer, peer, sizeof(peer)), why,
		      hs->nameless ? ": " : "", hs->nameless ? hs->subject : "");
}

/* Describe the fault of a client's certificate: set @alert for the client, and return a message for the log. */
static const char *certificate_fault(const struct handshake *hs, gnutls_alert_description_t *alert)
{
	static const struct {
		unsigned int status;
		gnutls_alert_description_t alert;
		const char *text;
	} faults[] = {
		{ GNUTLS_CERT_REVOKED, GNUTLS_A_CERTIFICATE_REVOKED, "its certificate was revoked" },
		{ GNUTLS_CERT_EXPIRED, GNUTLS_A_CERTIFICATE_EXPIRED, "its certificate has expired" },
		{ GNUTLS_CERT_NOT_ACTIVATED, GNUTLS_A_CERTIFICATE_EXPIRED,
		  "its certificate is not valid yet: compare the clocks of both machines" },
		{ GNUTLS_CERT_REVOCATION_DATA_SUPERSEDED, GNUTLS_A_CERTIFICATE_UNKNOWN,
		  "the CA's revocation list is out of date" },
		{ GNUTLS_CERT_SIGNER_NOT_FOUND, GNUTLS_A_UNKNOWN_CA,
		  "its certificate was not issued by a CA that this listener trusts" },
		{ GNUTLS_CERT_PURPOSE_MISMATCH, GNUTLS_A_UNSUPPORTED_CERTIFICATE,
		  "its certificate is not valid for clients" },
	};
	size_t i;

	if (hs->nameless) {
		*alert = GNUTLS_A_ACCESS_DENIED;
		return hs->nameless;
	}
	if (hs->missing) {
		*alert = gnutls_protocol_get_version(hs->session) == GNUTLS_TLS1_3 ? GNUTLS_A_CERTIFICATE_REQUIRED :
			 GNUTLS_A_HANDSHAKE_FAILURE;
		return "it has sent no certificate";
	}
	for (i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		if (hs->status & faults[i].status) {
			*alert = faults[i].alert;
			return faults[i].text;
		}
	*alert = GNUTLS_A_BAD_CERTIFICATE;
	return hs->is_long ? "the subject of its certificate is too long" : "its certificate is invalid";
}

static void log_certificate(const struct handshake *hs, gnutls_alert_description_t *alert)
{
	char blame[KT_BLAME_SIZE] = "", why[KT_WHY_SIZE];
	const char *fault = certificate_fault(hs, alert);

	if (*alert == GNUTLS_A_CERTIFICATE_EXPIRED)
		kt_trust_blame_peer(&hs->creds->trust, hs->session, blame);
	snprintf(why, sizeof(why), "its certificate %s", blame);
	log_refusal(hs, *blame ? why : fault);
}

/* Whether only dates are wrong with the client's chain. A forged one must not raise an alarm. */
static bool is_genuine(const struct handshake *hs)
{
	unsigned int flags = gnutls_certificate_get_verify_flags(hs->creds->gnutls), status;
	int err;

	gnutls_certificate_set_verify_flags(hs->creds->gnutls,
					    flags | GNUTLS_VERIFY_DISABLE_TIME_CHECKS);
	err = gnutls_certificate_verify_peers2(hs->session, &status);
	gnutls_certificate_set_verify_flags(hs->creds->gnutls, flags);
	return !err && !status;
}

/*
 * Send an alert, and give the client time to read it. Closing a socket with unread input would reset the connection and
 * discard the alert.
 */
static void refuse(struct handshake *hs, gnutls_alert_description_t alert)
{
	int64_t until_ms = kt_now_ms() + FAREWELL_MS;

	gnutls_alert_send(hs->session, GNUTLS_AL_FATAL, alert);
	shutdown(hs->source.fd, SHUT_WR);
	hs->refused = true;
	if (until_ms < hs->until_ms)
		hs->until_ms = until_ms;
	kt_loop_change(&hs->source, false);
}

static void fail(struct handshake *hs, int err)
{
	gnutls_alert_description_t alert;
	char why[160];
	int level;

	/* In TLS 1.3 OpenSSL does not encrypt the alert with which it refuses a certificate. */
	if (err == GNUTLS_E_DECRYPTION_FAILED && hs->alert)
		err = GNUTLS_E_FATAL_ALERT_RECEIVED;
	else if (err == GNUTLS_E_FATAL_ALERT_RECEIVED)
		hs->alert = gnutls_alert_get(hs->session);
	switch (err) {
	case GNUTLS_E_CERTIFICATE_ERROR:
	case GNUTLS_E_CERTIFICATE_REQUIRED:
	case GNUTLS_E_NO_CERTIFICATE_FOUND:
		hs->missing |= err != GNUTLS_E_CERTIFICATE_ERROR;
		log_certificate(hs, &alert);
		refuse(hs, alert);
		return;
	case GNUTLS_E_FATAL_ALERT_RECEIVED:
		snprintf(why, sizeof(why), "it refused the handshake: %s",
			 gnutls_alert_get_name(hs->alert) ?: "an unknown alert");
		/* A probe cancels the handshake once it has seen the certificate. */
		if (hs->alert != GNUTLS_A_USER_CANCELED)
			log_refusal(hs, why);
		end(hs);
		return;
	case GNUTLS_E_PREMATURE_TERMINATION:
	case GNUTLS_E_PULL_ERROR:
	case GNUTLS_E_PUSH_ERROR:
		log_refusal(hs, "it has closed the connection during the handshake");
		end(hs);
		return;
	case GNUTLS_E_UNSUPPORTED_VERSION_PACKET:
		log_refusal(hs, "it does not support TLS 1.2");
		break;
	case GNUTLS_E_NO_CIPHER_SUITES:
		log_refusal(hs, "it supports none of this listener's ciphers, or not the type of its key");
		break;
	default:
		log_refusal(hs, gnutls_strerror(err));
	}
	alert = (gnutls_alert_description_t)gnutls_error_to_alert(err, &level);
	refuse(hs, alert);
}

/* ---- the client's certificate ---- */

static int take_subject(struct handshake *hs)
{
	unsigned int certificates;
	const gnutls_datum_t *data = gnutls_certificate_get_peers(hs->session, &certificates);
	gnutls_datum_t name = { 0 };
	gnutls_x509_crt_t crt;
	int err;

	if (gnutls_x509_crt_init(&crt) < 0)
		return -1;
	err = gnutls_x509_crt_import(crt, &data[0], GNUTLS_X509_FMT_DER);
	if (err >= 0)
		err = gnutls_x509_crt_get_dn3(crt, &name, 0);
	gnutls_x509_crt_deinit(crt);
	/* A certificate may have only alternative names and no subject. */
	if (err == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE)
		return 0;
	if (err < 0)
		return -1;
	/* Refuse instead of truncating: a truncated subject could match another client's. */
	hs->is_long = name.size >= sizeof(hs->subject) || memchr(name.data, 0, name.size);
	if (!hs->is_long)
		memcpy(hs->subject, name.data, name.size);
	gnutls_free(name.data);
	return hs->is_long ? -1 : 0;
}

/* Called by GnuTLS during a handshake that has asked for a certificate. */
static int check_client(gnutls_session_t session)
{
	gnutls_typed_vdata_st purpose = {
		.type = GNUTLS_DT_KEY_PURPOSE_OID,
		.data = (unsigned char *)GNUTLS_KP_TLS_WWW_CLIENT,
	};
	struct handshake *hs = gnutls_session_get_ptr(session);
	unsigned int certificates = 0;

	if (!gnutls_certificate_get_peers(session, &certificates) || !certificates) {
		hs->missing = hs->listener->client_auth == KBROKER_CLIENT_AUTH_REQUIRED;
		return hs->missing;
	}
	if (gnutls_certificate_verify_peers(session, &purpose, 1, &hs->status) < 0)
		return 1;
	if (!hs->status || (hs->status & GNUTLS_CERT_EXPIRED && is_genuine(hs)))
		kt_trust_note_client(&hs->listener->creds->trust, session);
	if (hs->status || take_subject(hs))
		return 1;
	/* With SASL the principal is the SASL user, so the rules do not apply. */
	if (hs->listener->rules && !hs->listener->sasl)
		hs->nameless = kt_rules_apply(hs->listener->rules, hs->subject, hs->name);
	return !!hs->nameless;
}

/* ---- progress ---- */

/* Read for GnuTLS, and note plaintext alerts: GnuTLS reads a record's body separately, and an alert's is two bytes. */
static ssize_t pull(gnutls_transport_ptr_t arg, void *data, size_t size)
{
	struct handshake *hs = arg;
	const unsigned char *bytes = data;
	ssize_t n = recv(hs->source.fd, data, size, 0);

	if (n > 0)
		hs->alert = n == 2 && bytes[0] == GNUTLS_AL_FATAL ? bytes[1] : 0;
	return n;
}

static int begin_session(struct handshake *hs)
{
	int err = gnutls_init(&hs->session, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS);

	if (err < 0)
		return err;
	gnutls_session_set_ptr(hs->session, hs);
	gnutls_transport_set_ptr2(hs->session, hs, (gnutls_transport_ptr_t)(intptr_t)hs->source.fd);
	gnutls_transport_set_pull_function(hs->session, pull);
	gnutls_handshake_set_max_packet_length(hs->session, MESSAGE_MAX);
	err = kt_ktls_prepare(hs->session) ?: gnutls_priority_set(hs->session, priorities);
	if (err >= 0)
		err = gnutls_credentials_set(hs->session, GNUTLS_CRD_CERTIFICATE, hs->creds->gnutls);
	if (hs->listener->client_auth != KBROKER_CLIENT_AUTH_NONE) {
		gnutls_certificate_server_set_request(hs->session,
						      hs->listener->client_auth == KBROKER_CLIENT_AUTH_REQUIRED ?
						      GNUTLS_CERT_REQUIRE : GNUTLS_CERT_REQUEST);
		gnutls_session_set_verify_function(hs->session, check_client);
	}
	return err;
}

static void hand_over(struct handshake *hs)
{
	char why[KT_WHY_SIZE], cipher[KBROKER_CONFIG_NAME_MAX + 1];
	int err;

	kt_ktls_cipher(hs->session, cipher, sizeof(cipher));
	err = kt_ktls_start(hs->source.fd, hs->session);
	if (err == -ENOTCONN)
		snprintf(why, sizeof(why), "it has closed the connection right after the handshake");
	else if (err)
		snprintf(why, sizeof(why), "the kernel cannot encrypt this connection: %s", strerror(-err));
	else
		err = kt_kernel_serve(hs->listener, hs->source.fd, cipher, hs->subject, hs->name, why);
	if (err)
		log_refusal(hs, why);
	end(hs);
}

/* Start the session if the client's first byte is TLS. Return: false if nothing has arrived or @hs was freed. */
static bool greet(struct handshake *hs)
{
	unsigned char byte;
	ssize_t n = recv(hs->source.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
	int err;

	if (n < 0 && errno == EAGAIN)
		return false;
	if (n <= 0) {
		/* Do not log this: port scanners and load balancers connect and close all the time. */
		end(hs);
		return false;
	}
	if (byte != KT_RECORD_HANDSHAKE) {
		log_refusal(hs, "it does not use TLS: set security.protocol=SSL at the client");
		end(hs);
		return false;
	}
	err = begin_session(hs);
	if (err >= 0)
		return true;
	log_refusal(hs, gnutls_strerror(err));
	end(hs);
	return false;
}

static void drain(struct handshake *hs)
{
	unsigned int turns = DRAIN_TURNS;
	char buf[4096];
	ssize_t n;

	do {
		n = recv(hs->source.fd, buf, sizeof(buf), MSG_DONTWAIT);
	} while (n > 0 && --turns);
	if (!n || (n < 0 && errno != EAGAIN))
		end(hs);
}

static void advance(struct kt_source *source)
{
	struct handshake *hs = (struct handshake *)source;
	bool writes;
	int err;

	if (hs->refused) {
		drain(hs);
		return;
	}
	if (!hs->session && !greet(hs))
		return;
	do {
		err = gnutls_handshake(hs->session);
	} while (err == GNUTLS_E_INTERRUPTED || err == GNUTLS_E_WARNING_ALERT_RECEIVED);
	if (err >= 0) {
		hand_over(hs);
	} else if (err != GNUTLS_E_AGAIN) {
		fail(hs, err);
	} else {
		writes = gnutls_record_get_direction(hs->session);
		if (writes != hs->writes)
			kt_loop_change(&hs->source, writes);
		hs->writes = writes;
	}
}

/* ---- bounds ---- */

/* Compare only the /64 prefix of IPv6 addresses, because one host can usually use the whole network. */
static bool same_host(const struct sockaddr_storage *a, const struct sockaddr_storage *b)
{
	if (a->ss_family != b->ss_family)
		return false;
	if (a->ss_family == AF_INET)
		return ((const struct sockaddr_in *)a)->sin_addr.s_addr ==
		       ((const struct sockaddr_in *)b)->sin_addr.s_addr;
	return !memcmp(&((const struct sockaddr_in6 *)a)->sin6_addr, &((const struct sockaddr_in6 *)b)->sin6_addr, 8);
}

static void make_room(const struct sockaddr_storage *peer)
{
	struct handshake *hs, *oldest = NULL;
	unsigned int of_host = 0;

	for (hs = first; hs; hs = hs->next) {
		if (!same_host(&hs->peer, peer))
			continue;
		if (!oldest)
			oldest = hs;
		of_host++;
	}
	if (of_host < HANDSHAKES_HOST_MAX)
		oldest = count < HANDSHAKES_MAX ? NULL : first;
	if (!oldest)
		return;
	log_refusal(oldest, "there are too many handshakes");
	end(oldest);
}

void kt_handshake_start(struct kt_listener *listener, int fd, const struct sockaddr_storage *peer)
{
	struct handshake *hs;

	make_room(peer);
	hs = calloc(1, sizeof(*hs));
	if (!hs) {
		close(fd);
		return;
	}
	hs->source.fd = fd;
	hs->source.ready = advance;
	hs->listener = listener;
	hs->creds = kt_creds_get(listener->creds);
	hs->peer = *peer;
	hs->until_ms = kt_now_ms() + HANDSHAKE_MS;
	hs->prev = last;
	if (last)
		last->next = hs;
	else
		first = hs;
	last = hs;
	count++;
	if (kt_loop_watch(&hs->source, false))
		end(hs);
}

int kt_handshakes_expire(void)
{
	int64_t now_ms = kt_now_ms(), soonest_ms = INT64_MAX;
	struct handshake *hs, *next;

	for (hs = first; hs; hs = next) {
		next = hs->next;
		if (hs->until_ms > now_ms) {
			if (hs->until_ms < soonest_ms)
				soonest_ms = hs->until_ms;
			continue;
		}
		if (!hs->refused)
			log_refusal(hs, "its handshake took too long");
		end(hs);
	}
	return soonest_ms == INT64_MAX ? -1 : (int)(soonest_ms - now_ms);
}

void kt_handshakes_drop(const struct kt_listener *listener)
{
	struct handshake *hs, *next;

	for (hs = first; hs; hs = next) {
		next = hs->next;
		if (hs->listener == listener)
			end(hs);
	}
}
