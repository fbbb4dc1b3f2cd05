// SPDX-License-Identifier: GPL-2.0-or-later
/* Sockets with or without TLS; see stream.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/gnutls.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/stream.h"
#include "host/loader.h"
#include "kbroker.h"

#define MEMBER(name)	typeof(gnutls_##name)(*(name))
#define CALL(name)	{ "gnutls_" #name, offsetof(struct gnutls_calls, name) }

static struct gnutls_calls {
	MEMBER(certificate_allocate_credentials);
	MEMBER(certificate_set_x509_system_trust);
	MEMBER(certificate_set_x509_trust_file);
	MEMBER(credentials_set);
	MEMBER(deinit);
	MEMBER(error_is_fatal);
	MEMBER(handshake);
	MEMBER(init);
	MEMBER(record_check_pending);
	MEMBER(record_recv);
	MEMBER(record_send);
	MEMBER(server_name_set);
	MEMBER(session_get_verify_cert_status);
	MEMBER(session_set_verify_cert);
	MEMBER(set_default_priority);
	MEMBER(strerror);
	MEMBER(transport_set_int2);
} gnutls;

static const struct kb_library_call calls[] = {
	CALL(certificate_allocate_credentials),
	CALL(certificate_set_x509_system_trust),
	CALL(certificate_set_x509_trust_file),
	CALL(credentials_set),
	CALL(deinit),
	CALL(error_is_fatal),
	CALL(handshake),
	CALL(init),
	CALL(record_check_pending),
	CALL(record_recv),
	CALL(record_send),
	CALL(server_name_set),
	CALL(session_get_verify_cert_status),
	CALL(session_set_verify_cert),
	CALL(set_default_priority),
	CALL(strerror),
	CALL(transport_set_int2),
	{ 0 }
};

static const struct kb_library libgnutls = {
	.files = { "libgnutls.so.30" },
	.need = "TLS needs GnuTLS",
	.hint = "'apt install libgnutls30' installs it",
	.calls = calls,
};

/** struct kb_stream_tls - a @session, and the name of its @host, which GnuTLS does not copy */
struct kb_stream_tls {
	gnutls_session_t session;
	char *host;
};

static gnutls_certificate_credentials_t trusted;

int kb_stream_trust(const char *path)
{
	if (trusted)
		return KB_OK;
	if (kb_library_load(&libgnutls, &gnutls))
		return KB_REFUSED;
	if (gnutls.certificate_allocate_credentials(&trusted))
		abort();
	if (!path)
		gnutls.certificate_set_x509_system_trust(trusted);
	else if (access(path, R_OK))
		return kb_fail(errno, NULL, "cannot read %s: %s", path, strerror(errno));
	else if (gnutls.certificate_set_x509_trust_file(trusted, path, GNUTLS_X509_FMT_PEM) <= 0)
		return kb_fail(EINVAL, NULL, "%s has no certificate in PEM format", path);
	return KB_OK;
}

/* GnuTLS also returns after a message without data, such as a ticket. Clear errno first. */
static bool goes_on(ssize_t ret)
{
	return ret < 0 && !gnutls.error_is_fatal((int)ret) && errno != EAGAIN;
}

static int handshake_failed(const struct kb_stream_tls *tls, int err)
{
	unsigned int status = gnutls.session_get_verify_cert_status(tls->session);

	if (err != GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR)
		return kb_fail(EPROTO, "leave out SSL:// for a listener without TLS",
			       "the TLS handshake with %s failed: %s", tls->host,
			       gnutls.strerror(err == GNUTLS_E_AGAIN ? GNUTLS_E_TIMEDOUT : err));
	if (status & GNUTLS_CERT_SIGNER_NOT_FOUND)
		return kb_fail(EKEYREJECTED, "give the CA certificate file with --ca",
			       "the certificate of %s was issued by an unknown CA", tls->host);
	return kb_fail(EKEYREJECTED, NULL, "the certificate of %s %s", tls->host,
		       status & GNUTLS_CERT_UNEXPECTED_OWNER ? "is for another host" :
		       status & GNUTLS_CERT_EXPIRED ? "has expired" : "is not valid");
}

int kb_stream_secure(int fd, const char *host, struct kb_stream_tls **tls)
{
	gnutls_session_t session;
	struct in_addr number;
	int ret;

	ret = gnutls.init(&session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL);
	if (ret)
		return kb_fail(0, NULL, "cannot begin a TLS session: %s", gnutls.strerror(ret));
	*tls = kb_alloc(sizeof(**tls));
	**tls = (struct kb_stream_tls){ session, kb_strdup(host) };
	gnutls.set_default_priority(session);
	gnutls.credentials_set(session, GNUTLS_CRD_CERTIFICATE, trusted);
	gnutls.session_set_verify_cert(session, (*tls)->host, 0);
	if (!strchr(host, ':') && !inet_aton(host, &number))
		gnutls.server_name_set(session, GNUTLS_NAME_DNS, host, strlen(host));
	gnutls.transport_set_int2(session, fd, fd);
	do {
		errno = 0;
		ret = gnutls.handshake(session);
	} while (goes_on(ret));
	return ret ? handshake_failed(*tls, ret) : KB_OK;
}

void kb_stream_close(int fd, struct kb_stream_tls *tls)
{
	if (tls) {
		gnutls.deinit(tls->session);
		free(tls->host);
		free(tls);
	}
	if (fd >= 0)
		close(fd);
}

/* Turn a result of GnuTLS into that of a system call. */
static ssize_t with_errno(ssize_t ret)
{
	if (ret >= 0)
		return ret;
	if (ret != GNUTLS_E_AGAIN && ret != GNUTLS_E_PUSH_ERROR && ret != GNUTLS_E_PULL_ERROR)
		errno = EPROTO;
	return -1;
}

ssize_t kb_stream_send(int fd, struct kb_stream_tls *tls, const void *bytes, size_t len)
{
	ssize_t ret;

	if (!tls)
		return send(fd, bytes, len, MSG_NOSIGNAL);
	do {
		errno = 0;
		ret = gnutls.record_send(tls->session, bytes, len);
	} while (goes_on(ret));
	return with_errno(ret);
}

ssize_t kb_stream_receive(int fd, struct kb_stream_tls *tls, void *bytes, size_t len)
{
	ssize_t ret;

	if (!tls)
		return recv(fd, bytes, len, 0);
	do {
		errno = 0;
		ret = gnutls.record_recv(tls->session, bytes, len);
	} while (goes_on(ret));
	return ret == GNUTLS_E_PREMATURE_TERMINATION ? 0 : with_errno(ret);
}

bool kb_stream_pending(struct kb_stream_tls *tls)
{
	return tls && gnutls.record_check_pending(tls->session);
}
