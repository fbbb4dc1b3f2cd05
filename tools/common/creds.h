/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A snapshot of the certificate, private key and CA files of a listener or a node. Each handshake holds a reference, so
 * the credentials can be replaced at any time.
 */
#ifndef KBROKER_COMMON_CREDS_H
#define KBROKER_COMMON_CREDS_H

#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <time.h>

#include "trust.h"
#include "why.h"

/**
 * struct kt_files - which files a listener uses
 * @certificate: the server's certificate and those of its issuers
 * @key: its private key; may be the same file
 * @client_ca: authorities of the clients' certificates, and their revocation lists; or ""
 */
struct kt_files {
	char *certificate;
	char *key;
	char *client_ca;
};

/** struct kt_stamp - file metadata for detecting that a file has changed */
struct kt_stamp {
	dev_t dev;
	ino_t ino;
	off_t size;
	struct timespec ctime;
};

/**
 * struct kt_creds - loaded TLS credentials
 * @refs: reference count
 * @gnutls: the credentials for GnuTLS sessions
 * @valid_until: when the certificate expires, or an authority above it
 * @trust: all that expires
 * @stamps: stamps of the files, taken before they were read
 */
struct kt_creds {
	unsigned int refs;
	gnutls_certificate_credentials_t gnutls;
	time_t valid_until;
	struct kt_trust trust;
	struct kt_stamp stamps[3];
};

/**
 * kt_creds_load() - read and check the files
 * @why: receives an error message if the files are unusable
 *
 * Return: the credentials with one reference, or NULL.
 */
struct kt_creds *kt_creds_load(const struct kt_files *files, char why[KT_WHY_SIZE]);
/**
 * kt_creds_make() - like kt_creds_load(), from PEM text in memory
 * @own: the certificate and its key; a NUL follows them
 * @authority: its issuer, which is trusted
 * @files: only @files->client_ca is read, for additional authorities
 */
struct kt_creds *kt_creds_make(const gnutls_datum_t *own, const gnutls_datum_t *authority,
			       const struct kt_files *files, char why[KT_WHY_SIZE]);
struct kt_creds *kt_creds_get(struct kt_creds *creds);
/** kt_creds_put() - drop a reference; @creds may be NULL */
void kt_creds_put(struct kt_creds *creds);
/** kt_stamp_take() - get a file's current stamp; all zeros if the file is missing */
void kt_stamp_take(const char *path, struct kt_stamp *stamp);
/** kt_stamps_take() - get the current stamps of the certificate, key and CA files */
void kt_stamps_take(const struct kt_files *files, struct kt_stamp stamps[3]);

#endif /* KBROKER_COMMON_CREDS_H */
