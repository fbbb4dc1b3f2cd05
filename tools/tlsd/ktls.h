/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gives the keys of a finished handshake to the kernel, which from then on encrypts and decrypts. */
#ifndef KBROKER_TLSD_KTLS_H
#define KBROKER_TLSD_KTLS_H

#include <gnutls/gnutls.h>

/* The versions and ciphers of TLS that all supported kernels know, as GnuTLS names them */
#define KT_PRIORITIES \
	"NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-CIPHER-ALL:+AES-256-GCM:+AES-128-GCM:+CHACHA20-POLY1305:" \
	"-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:%SERVER_PRECEDENCE"

/* How a record of a handshake begins, and one with an alert */
#define KT_RECORD_HANDSHAKE	0x16
#define KT_RECORD_ALERT		0x15

/** kt_ktls_cipher() - the version of TLS and the cipher of a session, as the module shows them */
void kt_ktls_cipher(gnutls_session_t session, char *text, size_t size);

/**
 * kt_ktls_check() - can this kernel encrypt connections?
 *
 * Loads its module tls, which needs CAP_NET_ADMIN. Return: 0 or a negative errno; -ENOENT: it cannot.
 */
int kt_ktls_check(void);

/**
 * kt_ktls_prepare() - keep a server's session from promising what the kernel does not do
 *
 * The kernel sends records of up to 16 KiB, so a request for smaller ones is not granted.
 *
 * Return: 0 or an error of GnuTLS.
 */
int kt_ktls_prepare(gnutls_session_t session);

/**
 * kt_ktls_start() - let the kernel encrypt and decrypt a connection
 * @fd: its socket
 * @session: its session, whose handshake is done; useless afterwards
 *
 * Return: 0 or a negative errno.
 */
int kt_ktls_start(int fd, gnutls_session_t session);

#endif /* KBROKER_TLSD_KTLS_H */
