// SPDX-License-Identifier: GPL-2.0-or-later
/* Certificates and keys; see creds.h. */
#include <errno.h>
#include <fcntl.h>
#include <gnutls/abstract.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "creds.h"

/* Size limit of a file, in bytes */
#define FILE_MAX	(1 << 20)

static const char crl_head[] = "-----BEGIN X509 CRL-----";

static int refuse(char *why, const char *fmt, const char *path, const char *reason)
{
	snprintf(why, KT_WHY_SIZE, fmt, path, reason);
	return -1;
}

void kt_stamp_take(const char *path, struct kt_stamp *stamp)
{
	struct stat st;

	memset(stamp, 0, sizeof(*stamp));
	if (!path[0] || stat(path, &st))
		return;
	stamp->dev = st.st_dev;
	stamp->ino = st.st_ino;
	stamp->size = st.st_size;
	/* Use ctime, so that a chmod counts as a change too. */
	stamp->ctime = st.st_ctim;
}

void kt_stamps_take(const struct kt_files *files, struct kt_stamp stamps[3])
{
	kt_stamp_take(files->certificate, &stamps[0]);
	kt_stamp_take(files->key, &stamps[1]);
	kt_stamp_take(files->client_ca, &stamps[2]);
}

static void forget(gnutls_datum_t *data)
{
	if (data->data)
		explicit_bzero(data->data, data->size);
	free(data->data);
	data->data = NULL;
}

/* Read a whole file, and add a NUL. A @secret file must not be world-readable. */
static int read_file(const char *path, bool secret, gnutls_datum_t *data, char *why)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t size = 0;
	struct stat st;
	ssize_t n = 1;

	if (fd < 0 || fstat(fd, &st)) {
		refuse(why, "cannot read %s: %s", path, strerror(errno));
		if (fd >= 0)
			close(fd);
		return -1;
	}
	if (secret && st.st_mode & 0004) {
		close(fd);
		return refuse(why,
			      "all users can read the private key in %s: run 'chmod o-rwx' on it%s",
			      path, "");
	}
	data->data = malloc(FILE_MAX + 1);
	while (data->data && n > 0 && size < FILE_MAX) {
		n = read(fd, data->data + size, FILE_MAX - size);
		if (n > 0)
			size += (size_t)n;
	}
	data->size = (unsigned int)size;
	if (!data->data || n) {
		refuse(why, "cannot read %s: %s", path, !data->data ? "out of memory" :
		       n > 0 ? "it is too large" : strerror(errno));
		close(fd);
		forget(data);
		return -1;
	}
	close(fd);
	data->data[size] = '\0';
	data->size = (unsigned int)size;
	return 0;
}

static int check_time(const char *path, time_t from, time_t until, char *why)
{
	time_t now = time(NULL), at = now < from ? from : until;
	char text[KT_DATE_SIZE];

	if (now >= from && now <= until)
		return 0;
	kt_date(at, text);
	return refuse(why, now < from ? "the certificate in %s is not valid before %s: check this machine's clock" :
		      "the certificate in %s expired on %s", path, text);
}

/**
 * struct pair - a certificate with those of its issuers, and its private key
 * @chain: the certificates
 * @count: their number
 * @key: the key
 */
struct pair {
	gnutls_x509_crt_t *chain;
	unsigned int count;
	gnutls_x509_privkey_t key;
};

static void free_pair(struct pair *pair)
{
	while (pair->count)
		gnutls_x509_crt_deinit(pair->chain[--pair->count]);
	gnutls_free(pair->chain);
	gnutls_x509_privkey_deinit(pair->key);
}

#define CONVERT "convert other formats with openssl or keytool, and save the file as UTF-8"

static int no_certificate(const char *path, char *why)
{
	return refuse(why, "there is no certificate in PEM form in %s: %s", path, CONVERT);
}

static int import_chain(struct pair *pair, const char *path, const gnutls_datum_t *data, char *why)
{
	gnutls_x509_crt_t *chain = NULL;
	unsigned int count = 0;

	if (gnutls_x509_crt_list_import2(&chain, &count, data, GNUTLS_X509_FMT_PEM, 0) < 0)
		return no_certificate(path, why);
	pair->chain = chain;
	pair->count = count;
	return count ? 0 : no_certificate(path, why);
}

static int import_key(struct pair *pair, const char *path, const gnutls_datum_t *data, char *why)
{
	int err;

	if (gnutls_x509_privkey_init(&pair->key) < 0)
		return refuse(why, "cannot read %s: %s", path, "out of memory");
	err = gnutls_x509_privkey_import2(pair->key, data, GNUTLS_X509_FMT_PEM, NULL, 0);
	if (err >= 0)
		return 0;
	if (err == GNUTLS_E_DECRYPTION_FAILED || strstr((const char *)data->data, "ENCRYPTED"))
		return refuse(why,
			      "the private key in %s has a password: remove it with 'openssl pkey'%s",
			      path, "");
	return refuse(why, "there is no private key in PEM form in %s: %s", path, CONVERT);
}

static bool is_for_key(gnutls_x509_crt_t certificate, gnutls_x509_privkey_t key)
{
	unsigned char ids[2][64];
	size_t sizes[2] = { sizeof(ids[0]), sizeof(ids[1]) };

	return !gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA256, ids[0], &sizes[0]) &&
	       !gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, ids[1], &sizes[1]) &&
	       !memcmp(ids[0], ids[1], sizes[0]);
}

static bool is_valid_now(gnutls_x509_crt_t certificate)
{
	time_t now = time(NULL);

	return now >= gnutls_x509_crt_get_activation_time(certificate) &&
	       now <= gnutls_x509_crt_get_expiration_time(certificate);
}

/* Move the certificate that matches the key to the front, preferring a valid one. GnuTLS sorts the rest. */
static void put_own_first(struct pair *pair)
{
	gnutls_x509_crt_t own;
	unsigned int i;

	for (i = 0; i < pair->count; i++) {
		own = pair->chain[i];
		if (!is_for_key(own, pair->key))
			continue;
		pair->chain[i] = pair->chain[0];
		pair->chain[0] = own;
		if (is_valid_now(own))
			return;
	}
}

static int use_pair(struct kt_creds *creds, const struct kt_files *files, struct pair *pair, char *why)
{
	unsigned int count = pair->count < KT_CHAIN_MAX ? pair->count : KT_CHAIN_MAX;
	int err;

	put_own_first(pair);
	creds->valid_until = gnutls_x509_crt_get_expiration_time(pair->chain[0]);
	err = gnutls_certificate_set_x509_key(creds->gnutls, pair->chain, (int)count, pair->key);
	if (err == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
		return refuse(why, "the private key in %s does not belong to the certificate in %s", files->key,
			      files->certificate);
	if (err < 0)
		return refuse(why, "cannot use the certificate in %s: %s", files->certificate, gnutls_strerror(err));
	return check_time(files->certificate, gnutls_x509_crt_get_activation_time(pair->chain[0]), creds->valid_until,
			  why);
}

/* Load the CA certificates and their revocation lists. */
static int load_authorities(struct kt_creds *creds, const struct kt_files *files, char *why)
{
	gnutls_datum_t data = { 0 };
	int count, err = 0;

	if (!files->client_ca[0])
		return 0;
	if (read_file(files->client_ca, false, &data, why))
		return -1;
	count = gnutls_certificate_set_x509_trust_mem(creds->gnutls, &data, GNUTLS_X509_FMT_PEM);
	if (count <= 0)
		err = no_certificate(files->client_ca, why);
	else if (strstr((const char *)data.data, crl_head) &&
		 gnutls_certificate_set_x509_crl_mem(creds->gnutls, &data, GNUTLS_X509_FMT_PEM) <= 0)
		err = refuse(why, "the revocation list in %s is malformed%s", files->client_ca, "");
	if (!err)
		kt_trust_add_pem(&creds->trust, &data, files->client_ca);
	forget(&data);
	return err;
}

static int use_files(struct kt_creds *creds, const struct kt_files *files, struct pair *pair,
		     char *why)
{
	const struct kt_expiry *first;

	if (use_pair(creds, files, pair, why) || load_authorities(creds, files, why))
		return -1;
	kt_trust_set_own(&creds->trust, pair->chain, pair->count, files->certificate);
	first = kt_expiries_first(&creds->trust.own, "");
	if (first)
		creds->valid_until = first->until;
	return 0;
}

static int load(struct kt_creds *creds, const struct kt_files *files, char *why)
{
	gnutls_datum_t certificate = { 0 }, key = { 0 };
	struct pair pair = { 0 };
	int err;

	if (gnutls_certificate_allocate_credentials(&creds->gnutls) < 0)
		return refuse(why, "cannot read %s: %s", files->certificate, "out of memory");
	err = read_file(files->certificate, false, &certificate, why) ?:
	      import_chain(&pair, files->certificate, &certificate, why) ?:
	      read_file(files->key, true, &key, why) ?:
	      import_key(&pair, files->key, &key, why) ?:
	      use_files(creds, files, &pair, why);
	free_pair(&pair);
	forget(&certificate);
	forget(&key);
	return err;
}

struct kt_creds *kt_creds_load(const struct kt_files *files, char why[KT_WHY_SIZE])
{
	struct kt_creds *creds = calloc(1, sizeof(*creds));

	if (!creds) {
		refuse(why, "cannot read %s: %s", files->certificate, "out of memory");
		return NULL;
	}
	creds->refs = 1;
	kt_stamps_take(files, creds->stamps);
	if (!load(creds, files, why))
		return creds;
	kt_creds_put(creds);
	return NULL;
}

struct kt_creds *kt_creds_make(const gnutls_datum_t *own, const gnutls_datum_t *authority,
			       const struct kt_files *files, char why[KT_WHY_SIZE])
{
	struct kt_creds *creds = calloc(1, sizeof(*creds));
	struct pair pair = { 0 };
	int err;

	if (!creds) {
		refuse(why, "cannot use %s: %s", "the certificate", "out of memory");
		return NULL;
	}
	creds->refs = 1;
	if (gnutls_certificate_allocate_credentials(&creds->gnutls) < 0 ||
	    gnutls_certificate_set_x509_trust_mem(creds->gnutls, authority, GNUTLS_X509_FMT_PEM) <= 0)
		err = refuse(why, "cannot use %s: %s", "the certificate", "out of memory");
	else
		err = import_chain(&pair, files->certificate, own, why) ?: import_key(&pair, files->key, own, why) ?:
		      use_files(creds, files, &pair, why);
	free_pair(&pair);
	if (!err)
		return creds;
	kt_creds_put(creds);
	return NULL;
}

struct kt_creds *kt_creds_get(struct kt_creds *creds)
{
	creds->refs++;
	return creds;
}

void kt_creds_put(struct kt_creds *creds)
{
	if (!creds || --creds->refs)
		return;
	if (creds->gnutls)
		gnutls_certificate_free_credentials(creds->gnutls);
	kt_trust_free(&creds->trust);
	free(creds);
}
