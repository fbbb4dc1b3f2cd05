// SPDX-License-Identifier: GPL-2.0-or-later
/* Whether a broker asks its Kafka clients to log in; see ask_login.h. */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "ask_login.h"
#include "kbrokerd/state/encode.h"

/* Timeout of each step */
#define WAIT_MS		20000

static bool await(int fd, short events)
{
	return poll(&(struct pollfd){ .fd = fd, .events = events }, 1, WAIT_MS) == 1;
}

static bool shake_hands(int fd, gnutls_session_t tls, gnutls_certificate_credentials_t none)
{
	int err;

	if (gnutls_set_default_priority(tls) || gnutls_credentials_set(tls, GNUTLS_CRD_CERTIFICATE, none))
		return false;
	gnutls_transport_set_int(tls, fd);
	do {
		err = gnutls_handshake(tls);
	} while (err == GNUTLS_E_AGAIN && await(fd, gnutls_record_get_direction(tls) ? POLLOUT : POLLIN));
	return !err;
}

/* Send a SaslHandshake, whose response lists the listener's mechanisms. Return: "sasl", "open", or NULL on error. */
static const char *exchange(int fd, gnutls_session_t tls)
{
	/* length, API key, version, correlation id, no client id, an empty mechanism */
	static const u8 request[] = { 0, 0, 0, 12, 0, 17, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0, 0 };
	u8 answer[512];
	size_t len = 0;
	ssize_t n;

	n = tls ? gnutls_record_send(tls, request, sizeof(request)) : write(fd, request, sizeof(request));
	if (n != sizeof(request))
		return NULL;
	while (len < 8 || len - 4 < kbd_get_be32(answer)) {
		if (len == sizeof(answer) || !await(fd, POLLIN))
			return NULL;
		n = tls ? gnutls_record_recv(tls, answer + len, sizeof(answer) - len) :
			  read(fd, answer + len, sizeof(answer) - len);
		if (n > 0)
			len += n;
		else if (n != GNUTLS_E_AGAIN)
			return NULL;
	}
	return memmem(answer, len, "SCRAM-", 6) || memmem(answer, len, "PLAIN", 5) ||
	       memmem(answer, len, "OAUTHBEARER", 11) ? "sasl" : "open";
}

static const char *exchange_tls(int fd)
{
	gnutls_certificate_credentials_t none;
	const char *word = NULL;
	gnutls_session_t tls;

	if (gnutls_certificate_allocate_credentials(&none))
		return NULL;
	if (!gnutls_init(&tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK)) {
		if (shake_hands(fd, tls, none))
			word = exchange(fd, tls);
		gnutls_deinit(tls);
	}
	gnutls_certificate_free_credentials(none);
	return word;
}

int kbd_ask_login(const struct sockaddr_storage *at, bool tls)
{
	int fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	const char *word = NULL;

	if (fd >= 0 && (!connect(fd, (const struct sockaddr *)at, sizeof(*at)) || errno == EINPROGRESS) &&
	    await(fd, POLLOUT))
		word = tls ? exchange_tls(fd) : exchange(fd, NULL);
	if (fd >= 0)
		close(fd);
	if (word)
		puts(word);
	else
		fputs("the listener cannot be reached, or does not answer this client\n", stderr);
	return !word;
}
