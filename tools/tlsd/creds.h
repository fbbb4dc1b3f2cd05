/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The certificate, the private key and the authorities of a listener or a node, as its files had them
 * at one moment. Handshakes hold a reference, so that new ones can take their place at any time.
 */
#ifndef KBROKER_TLSD_CREDS_H
#define KBROKER_TLSD_CREDS_H

#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <time.h>

#include "log.h"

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

/** struct kt_stamp - tells whether a file has changed */
struct kt_stamp {
	dev_t dev;
	ino_t ino;
	off_t size;
	struct timespec ctime;
};

/**
 * struct kt_creds - what was read
 * @refs: references
 * @gnutls: for sessions
 * @valid_until: when the certificate expires
 * @stamps: of the files, before they were read
 */
struct kt_creds {
	unsigned int refs;
	gnutls_certificate_credentials_t gnutls;
	time_t valid_until;
	struct kt_stamp stamps[3];
};

/**
 * kt_creds_load() - read and check the files
 * @why: gets a sentence if they cannot be used
 *
 * Return: the credentials with one reference, or NULL.
 */
struct kt_creds *kt_creds_load(const struct kt_files *files, char why[KT_WHY_SIZE]);
/**
 * kt_creds_make() - the same from text in PEM form
 * @own: the certificate and its key; a NUL follows them
 * @authority: its issuer, which is trusted
 * @files: only its @client_ca counts, for more authorities
 */
struct kt_creds *kt_creds_make(const gnutls_datum_t *own, const gnutls_datum_t *authority,
			       const struct kt_files *files, char why[KT_WHY_SIZE]);
struct kt_creds *kt_creds_get(struct kt_creds *creds);
/** kt_creds_put() - drop a reference; @creds may be NULL */
void kt_creds_put(struct kt_creds *creds);
/** kt_stamp_take() - the stamp of a file as it is now; all zeros if there is none */
void kt_stamp_take(const char *path, struct kt_stamp *stamp);
/** kt_stamps_take() - the stamps of the files as they are now */
void kt_stamps_take(const struct kt_files *files, struct kt_stamp stamps[3]);

#endif /* KBROKER_TLSD_CREDS_H */
