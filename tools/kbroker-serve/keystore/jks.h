/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads Java's keystores of the type JKS, for which there is no library in C. */
#ifndef KBROKER_SERVE_JKS_H
#define KBROKER_SERVE_JKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/** struct ks_bytes - @size bytes @at some place */
struct ks_bytes {
	const uint8_t *at;
	size_t size;
};

/**
 * enum ks_jks_kind - a part of a store
 * @KS_JKS_KEY: a protected private key, for ks_jks_recover()
 * @KS_JKS_OWN: the certificate of that key
 * @KS_JKS_ISSUER: a further certificate of its chain
 * @KS_JKS_TRUSTED: a certificate that is an entry of its own
 */
enum ks_jks_kind { KS_JKS_KEY, KS_JKS_OWN, KS_JKS_ISSUER, KS_JKS_TRUSTED };

/** ks_jks_is() - whether @store begins like JKS */
bool ks_jks_is(struct ks_bytes store);

/** ks_jks_walk() - @visit each part of @store, and return false as soon as it proves malformed */
bool ks_jks_walk(struct ks_bytes store,
		 void (*visit)(void *arg, enum ks_jks_kind kind, struct ks_bytes part), void *arg);

/** ks_jks_is_intact() - whether the digest at the end of @store fits its contents and @password */
bool ks_jks_is_intact(struct ks_bytes store, const char *password);

/**
 * ks_jks_recover() - decrypt a private key
 * @key: a KS_JKS_KEY
 * @password: its password, in UTF-8
 * @plain: gets the key as PKCS#8, and has room for as many bytes as @key has
 *
 * Return: the size of the result, or 0 if the password is wrong or @key is malformed.
 */
size_t ks_jks_recover(struct ks_bytes key, const char *password, uint8_t *plain);

#endif /* KBROKER_SERVE_JKS_H */
