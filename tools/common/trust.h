/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which certificates and revocation lists a TLS endpoint depends on, and until when. This only
 * serves messages: GnuTLS alone decides whom a handshake accepts.
 */
#ifndef KBROKER_COMMON_TRUST_H
#define KBROKER_COMMON_TRUST_H

#include <gnutls/x509.h>

#include "expiry.h"

/* Limit of certificates in a chain; GnuTLS sorts no more than this. */
#define KT_CHAIN_MAX	16
#define KT_BLAME_SIZE	144

struct kt_authority;

/**
 * struct kt_trust - the dependencies of an endpoint; all zeros at first
 * @authorities: the authorities that it trusts
 * @count: their number
 * @own: its certificate, the authorities above it, and the required revocation lists
 */
struct kt_trust {
	struct kt_authority *authorities;
	unsigned int count;
	struct kt_expiries own;
};

/** kt_trust_add() - note an authority from the file @path; @trust takes over @crt */
void kt_trust_add(struct kt_trust *trust, gnutls_x509_crt_t crt, const char *path);
/** kt_trust_add_pem() - note the authorities and revocation lists in the text of the file @path */
void kt_trust_add_pem(struct kt_trust *trust, const gnutls_datum_t *pem, const char *path);
/** kt_trust_require_lists() - note revocation lists whose issuers need not be known */
void kt_trust_require_lists(struct kt_trust *trust, const gnutls_datum_t *pem, const char *path);
/** kt_trust_set_own() - note the endpoint's chain, its own certificate first; call this last */
void kt_trust_set_own(struct kt_trust *trust, const gnutls_x509_crt_t *chain, unsigned int count,
		      const char *path);
/** kt_trust_inherit() - take over what @old has learned about clients */
void kt_trust_inherit(struct kt_trust *trust, const struct kt_trust *old);
void kt_trust_free(struct kt_trust *trust);

/** kt_trust_note_client() - remember the authorities of @session's peer, which must be genuine */
void kt_trust_note_client(struct kt_trust *trust, gnutls_session_t session);

/**
 * kt_trust_list() - append the endpoint's chain, the authorities in use and their revocation lists
 * @strangers: the peers do not report their own chains, as nodes do. Then the authority that lasts
 *	longest is in use, and so are those of recent clients.
 */
void kt_trust_list(const struct kt_trust *trust, bool strangers, const char *holder,
		   struct kt_expiries *all);

/**
 * kt_trust_blame() - find out whether an authority limits the validity of a chain
 * @blame: gets "depends on the CA 'CN=Example', which expired on ...", or ""
 *
 * Return: the earliest end in the chain.
 */
time_t kt_trust_blame(const struct kt_trust *trust, const gnutls_x509_crt_t *chain,
		      unsigned int count, char blame[KT_BLAME_SIZE]);
/** kt_trust_blame_peer() - kt_trust_blame() for the peer of @session; 0 without a certificate */
time_t kt_trust_blame_peer(const struct kt_trust *trust, gnutls_session_t session,
			   char blame[KT_BLAME_SIZE]);

#endif /* KBROKER_COMMON_TRUST_H */
