// SPDX-License-Identifier: GPL-2.0-or-later
/* The certificates that a TLS endpoint depends on; see trust.h. */
#include <gnutls/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "trust.h"

/* An authority remembers its latest clients, for this long. */
#define CLIENTS_MAX	16
#define CLIENT_S	(30 * 86400)
#define SUBJECT_SIZE	128
/* RFC 5280 marks a certificate without an end by the last second of the year 9999. */
#define NO_END		253402300799

/**
 * struct client - a client that has shown a certificate
 * @id: hash of its subject
 * @at: time of its last handshake; 0 for a free entry
 */
struct client {
	unsigned char id[32];
	time_t at;
};

/**
 * struct kt_authority - a trusted certificate
 * @crt: the certificate
 * @expiry: its dates and name
 * @revocations: its newest revocation list; the name is empty if there is none
 * @issues_own: it is in the endpoint's own chain
 * @clients: clients whose last certificate depended on it
 */
struct kt_authority {
	gnutls_x509_crt_t crt;
	struct kt_expiry expiry;
	struct kt_expiry revocations;
	bool issues_own;
	struct client clients[CLIENTS_MAX];
};

/** struct chain - @count certificates in @crt */
struct chain {
	gnutls_x509_crt_t crt[KT_CHAIN_MAX];
	unsigned int count;
};

static time_t end_of(gnutls_x509_crt_t crt)
{
	time_t end = gnutls_x509_crt_get_expiration_time(crt);

	return end < 0 ? NO_END : end;
}

/* Copy and free a name. A stranger chooses these bytes, and they reach the log. */
static const char *take_name(gnutls_datum_t dn, char text[SUBJECT_SIZE])
{
	unsigned int i;

	for (i = 0; i < dn.size && i < SUBJECT_SIZE - 1; i++)
		text[i] = dn.data[i] >= ' ' && dn.data[i] <= '~' ? (char)dn.data[i] : '?';
	text[i] = '\0';
	gnutls_free(dn.data);
	return text;
}

static const char *subject_of(gnutls_x509_crt_t crt, char text[SUBJECT_SIZE])
{
	gnutls_datum_t dn = { 0 };

	*text = '\0';
	return gnutls_x509_crt_get_dn3(crt, &dn, 0) ? text : take_name(dn, text);
}

static struct kt_expiry expiry_of(gnutls_x509_crt_t crt, enum kt_expiry_kind kind, const char *path)
{
	struct kt_expiry item = {
		.from = gnutls_x509_crt_get_activation_time(crt),
		.until = end_of(crt),
		.kind = kind,
	};
	char subject[SUBJECT_SIZE];

	snprintf(item.name, sizeof(item.name), "%s '%s'%s%.200s",
		 kind == KT_EXPIRY_OWN ? "certificate" :
		 kind == KT_EXPIRY_REVOCATIONS ? "revocation list of" : "authority",
		 subject_of(crt, subject), *path ? " in " : "", path);
	return item;
}

/* ---- chains ---- */

static bool has(const struct chain *chain, gnutls_x509_crt_t crt)
{
	unsigned int i;

	for (i = 0; i < chain->count; i++)
		if (gnutls_x509_crt_equals(chain->crt[i], crt))
			return true;
	return false;
}

static bool is_root(gnutls_x509_crt_t crt)
{
	return gnutls_x509_crt_check_issuer(crt, crt);
}

/* Make @candidate the @best issuer of the end of @path if it is one, and lasts longer. */
static void consider(const struct chain *path, gnutls_x509_crt_t candidate, gnutls_x509_crt_t *best)
{
	if (gnutls_x509_crt_check_issuer(path->crt[path->count - 1], candidate) &&
	    !has(path, candidate) && (!*best || end_of(candidate) > end_of(*best)))
		*best = candidate;
}

/* A verifier takes the root from its own file, and intermediates from the chain that was @sent. */
static gnutls_x509_crt_t find_issuer(const struct kt_trust *trust, const struct chain *path,
				     const gnutls_x509_crt_t *sent, unsigned int count)
{
	gnutls_x509_crt_t trusted = NULL, shown = NULL;
	unsigned int i;

	for (i = 0; i < trust->count; i++)
		consider(path, trust->authorities[i].crt, &trusted);
	if (trusted && is_root(trusted))
		return trusted;
	for (i = 1; i < count; i++)
		consider(path, sent[i], &shown);
	return shown ?: trusted;
}

/* Follow the issuers of @sent[0] as far as they are known. @path owns no certificate. */
static void find_path(const struct kt_trust *trust, const gnutls_x509_crt_t *sent,
		      unsigned int count, struct chain *path)
{
	gnutls_x509_crt_t next = count ? sent[0] : NULL;

	path->count = 0;
	while (next && path->count < KT_CHAIN_MAX) {
		path->crt[path->count++] = next;
		next = is_root(next) ? NULL : find_issuer(trust, path, sent, count);
	}
}

static void import_peer(gnutls_session_t session, struct chain *sent)
{
	unsigned int count = 0;
	const gnutls_datum_t *der = gnutls_certificate_get_peers(session, &count);
	gnutls_x509_crt_t crt;

	sent->count = 0;
	while (der && sent->count < count && sent->count < KT_CHAIN_MAX &&
	       !gnutls_x509_crt_init(&crt)) {
		if (gnutls_x509_crt_import(crt, &der[sent->count], GNUTLS_X509_FMT_DER)) {
			gnutls_x509_crt_deinit(crt);
			return;
		}
		sent->crt[sent->count++] = crt;
	}
}

static void free_chain(struct chain *chain)
{
	while (chain->count)
		gnutls_x509_crt_deinit(chain->crt[--chain->count]);
}

time_t kt_trust_blame(const struct kt_trust *trust, const gnutls_x509_crt_t *chain,
		      unsigned int count, char blame[KT_BLAME_SIZE])
{
	static const char format[] = "depends on the CA '%.64s', which %s %.20s";
	char subject[SUBJECT_SIZE], date[KT_DATE_SIZE];
	gnutls_x509_crt_t first = NULL, early = NULL;
	time_t now = time(NULL);
	struct chain path;
	unsigned int i;

	*blame = '\0';
	find_path(trust, chain, count, &path);
	for (i = 0; i < path.count; i++) {
		if (!first || end_of(path.crt[i]) < end_of(first))
			first = path.crt[i];
		if (!early && gnutls_x509_crt_get_activation_time(path.crt[i]) > now)
			early = path.crt[i];
	}
	if (!first)
		return 0;
	if (early && early != chain[0])
		snprintf(blame, KT_BLAME_SIZE, format, subject_of(early, subject),
			 "is not valid before",
			 kt_date(gnutls_x509_crt_get_activation_time(early), date));
	else if (!early && first != chain[0])
		snprintf(blame, KT_BLAME_SIZE, format, subject_of(first, subject),
			 end_of(first) < now ? "expired on" : "expires on",
			 kt_date(end_of(first), date));
	return end_of(first);
}

time_t kt_trust_blame_peer(const struct kt_trust *trust, gnutls_session_t session,
			   char blame[KT_BLAME_SIZE])
{
	struct chain sent;
	time_t end;

	import_peer(session, &sent);
	end = kt_trust_blame(trust, sent.crt, sent.count, blame);
	free_chain(&sent);
	return end;
}

/* ---- loading ---- */

void kt_trust_add(struct kt_trust *trust, gnutls_x509_crt_t crt, const char *path)
{
	struct kt_authority *list = realloc(trust->authorities, (trust->count + 1) * sizeof(*list));

	if (!list) {
		gnutls_x509_crt_deinit(crt);
		return;
	}
	trust->authorities = list;
	list[trust->count++] = (struct kt_authority){
		.crt = crt,
		.expiry = expiry_of(crt, KT_EXPIRY_TRUSTED, path),
	};
}

static void add_revocations(struct kt_trust *trust, gnutls_x509_crl_t crl, const char *path)
{
	time_t until = gnutls_x509_crl_get_next_update(crl);
	unsigned int i;

	if (until < 0)
		until = NO_END;
	for (i = 0; i < trust->count; i++) {
		struct kt_authority *authority = &trust->authorities[i];

		if (until <= authority->revocations.until ||
		    !gnutls_x509_crl_check_issuer(crl, authority->crt))
			continue;
		authority->revocations = expiry_of(authority->crt, KT_EXPIRY_REVOCATIONS, path);
		authority->revocations.from = gnutls_x509_crl_get_this_update(crl);
		authority->revocations.until = until;
	}
}

/* Make the endpoint depend on the newest list of each issuer, known or not. */
static void require_revocations(struct kt_trust *trust, gnutls_x509_crl_t crl, const char *path)
{
	struct kt_expiry item = {
		.from = gnutls_x509_crl_get_this_update(crl),
		.until = gnutls_x509_crl_get_next_update(crl),
		.kind = KT_EXPIRY_REVOCATIONS,
	};
	char issuer[SUBJECT_SIZE];
	gnutls_datum_t dn;
	size_t i;

	if (item.until < 0 || gnutls_x509_crl_get_issuer_dn3(crl, &dn, 0))
		return;
	snprintf(item.name, sizeof(item.name), "revocation list of '%s' in %.200s",
		 take_name(dn, issuer), path);
	for (i = 0; i < trust->own.count; i++) {
		if (strcmp(trust->own.list[i].name, item.name))
			continue;
		if (item.until > trust->own.list[i].until)
			trust->own.list[i] = item;
		return;
	}
	kt_expiries_add(&trust->own, "", &item);
}

static void each_list(struct kt_trust *trust, const gnutls_datum_t *pem, const char *path,
		      void (*take)(struct kt_trust *trust, gnutls_x509_crl_t crl, const char *path))
{
	gnutls_x509_crl_t *crls;
	unsigned int count, i;

	if (gnutls_x509_crl_list_import2(&crls, &count, pem, GNUTLS_X509_FMT_PEM, 0) < 0)
		return;
	for (i = 0; i < count; i++) {
		take(trust, crls[i], path);
		gnutls_x509_crl_deinit(crls[i]);
	}
	gnutls_free(crls);
}

void kt_trust_require_lists(struct kt_trust *trust, const gnutls_datum_t *pem, const char *path)
{
	each_list(trust, pem, path, require_revocations);
}

void kt_trust_add_pem(struct kt_trust *trust, const gnutls_datum_t *pem, const char *path)
{
	gnutls_x509_crt_t *crts;
	unsigned int count, i;

	if (gnutls_x509_crt_list_import2(&crts, &count, pem, GNUTLS_X509_FMT_PEM, 0) >= 0) {
		for (i = 0; i < count; i++)
			kt_trust_add(trust, crts[i], path);
		gnutls_free(crts);
	}
	each_list(trust, pem, path, add_revocations);
}

void kt_trust_set_own(struct kt_trust *trust, const gnutls_x509_crt_t *chain, unsigned int count,
		      const char *path)
{
	struct kt_expiry item;
	struct chain issuers;
	unsigned int i, n;

	find_path(trust, chain, count, &issuers);
	for (i = 0; i < issuers.count; i++) {
		item = expiry_of(issuers.crt[i], i ? KT_EXPIRY_ISSUER : KT_EXPIRY_OWN, path);
		for (n = 0; n < trust->count; n++) {
			struct kt_authority *authority = &trust->authorities[n];

			if (gnutls_x509_crt_equals(authority->crt, issuers.crt[i]))
				authority->issues_own = true;
			if (authority->crt == issuers.crt[i])
				strcpy(item.name, authority->expiry.name);
		}
		kt_expiries_add(&trust->own, "", &item);
	}
}

void kt_trust_free(struct kt_trust *trust)
{
	while (trust->count)
		gnutls_x509_crt_deinit(trust->authorities[--trust->count].crt);
	free(trust->authorities);
	kt_expiries_free(&trust->own);
	*trust = (struct kt_trust){ 0 };
}

/* ---- authorities in use ---- */

static bool has_same_key(gnutls_x509_crt_t a, gnutls_x509_crt_t b)
{
	unsigned char ids[2][32];
	size_t size = sizeof(ids[0]);

	return !gnutls_x509_crt_get_key_id(a, GNUTLS_KEYID_USE_SHA256, ids[0], &size) &&
	       !gnutls_x509_crt_get_key_id(b, GNUTLS_KEYID_USE_SHA256, ids[1], &size) &&
	       !memcmp(ids[0], ids[1], size);
}

/* An authority that has expired stays in use if it had a client shortly before. */
static bool has_clients(const struct kt_authority *authority)
{
	time_t now = time(NULL), end = authority->expiry.until;
	const struct client *client;

	for (client = authority->clients; client < authority->clients + CLIENTS_MAX; client++)
		if (client->at && client->at + CLIENT_S > (now < end ? now : end))
			return true;
	return false;
}

/* Find the authority that lasts longest: of all, or of the renewals of @like. */
static struct kt_authority *find_longest(const struct kt_trust *trust,
					 const struct kt_authority *like)
{
	struct kt_authority *best = NULL;
	unsigned int i;

	for (i = 0; i < trust->count; i++) {
		struct kt_authority *each = &trust->authorities[i];

		if (like && (strcmp(each->expiry.name, like->expiry.name) ||
			     !has_same_key(each->crt, like->crt)))
			continue;
		if (!best || each->expiry.until > best->expiry.until)
			best = each;
	}
	return best;
}

void kt_trust_inherit(struct kt_trust *trust, const struct kt_trust *old)
{
	struct kt_authority *heir;
	unsigned int i;

	for (i = 0; i < old->count; i++) {
		const struct kt_authority *before = &old->authorities[i];

		heir = has_clients(before) ? find_longest(trust, before) : NULL;
		if (heir)
			memcpy(heir->clients, before->clients, sizeof(heir->clients));
	}
}

/* A client that has changed to another authority no longer counts for this one. */
static void note_client(struct kt_authority *authority, const struct client *client, bool uses)
{
	struct client *each, *oldest = authority->clients;

	for (each = authority->clients; each < authority->clients + CLIENTS_MAX; each++) {
		if (!memcmp(each->id, client->id, sizeof(each->id)))
			each->at = 0;
		if (each->at < oldest->at)
			oldest = each;
	}
	if (uses)
		*oldest = *client;
}

void kt_trust_note_client(struct kt_trust *trust, gnutls_session_t session)
{
	struct client client = { .at = time(NULL) };
	struct chain sent, path;
	gnutls_datum_t subject;
	unsigned int i;

	import_peer(session, &sent);
	if (sent.count && end_of(sent.crt[0]) >= client.at &&
	    !gnutls_x509_crt_get_raw_dn(sent.crt[0], &subject)) {
		gnutls_hash_fast(GNUTLS_DIG_SHA256, subject.data, subject.size, client.id);
		gnutls_free(subject.data);
		find_path(trust, sent.crt, sent.count, &path);
		for (i = 0; i < trust->count; i++)
			note_client(&trust->authorities[i], &client,
				    has(&path, trust->authorities[i].crt));
	}
	free_chain(&sent);
}

void kt_trust_list(const struct kt_trust *trust, bool strangers, const char *holder,
		   struct kt_expiries *all)
{
	const struct kt_authority *longest = find_longest(trust, NULL);
	size_t i;

	for (i = 0; i < trust->own.count; i++)
		kt_expiries_add(all, holder, &trust->own.list[i]);
	for (i = 0; i < trust->count; i++) {
		const struct kt_authority *authority = &trust->authorities[i];
		bool used = strangers && (authority == longest || has_clients(authority));

		if (used)
			kt_expiries_add(all, holder, &authority->expiry);
		if ((used || authority->issues_own) && *authority->revocations.name)
			kt_expiries_add(all, holder, &authority->revocations);
	}
}
