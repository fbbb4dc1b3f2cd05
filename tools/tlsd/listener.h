/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A TLS listener of the broker: its socket, and the credentials that its handshakes use. */
#ifndef KBROKER_TLSD_LISTENER_H
#define KBROKER_TLSD_LISTENER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "creds.h"
#include "loop.h"
#include "principal.h"

/**
 * struct kt_listener - a listener with TLS
 * @next: of the list
 * @source: its socket
 * @id: its id in the kernel
 * @seen: the last look at the kernel found it
 * @told: the kernel knows how it is
 * @address: where it listens
 * @name: the same as text
 * @files: its certificate and key
 * @client_auth: KBROKER_CLIENT_AUTH_*
 * @sasl: its mechanisms, KBROKER_SASL_MECHANISM_*
 * @rules_text: its rules for principals, or ""
 * @rules: the same, compiled; NULL: it has none, or they are wrong
 * @creds: what the files have; NULL: they could not be used yet
 * @tried: stamps of the files that were tried last
 * @kept: why those could not take the place of @creds, or ""
 * @why: why it is not open, or ""
 */
struct kt_listener {
	struct kt_listener *next;
	struct kt_source source;
	uint32_t id;
	bool seen;
	bool told;
	struct sockaddr_storage address;
	char name[64];
	struct kt_files files;
	uint8_t client_auth;
	uint8_t sasl;
	char *rules_text;
	struct kt_rules *rules;
	struct kt_creds *creds;
	struct kt_stamp tried[3];
	char kept[KT_WHY_SIZE];
	char why[KT_WHY_SIZE];
};

/** kt_address_text() - "192.0.2.1:9093" or "[2001:db8::1]:9093" */
const char *kt_address_text(const struct sockaddr_storage *address, char *text, size_t size);

/**
 * kt_listener_refresh() - read its files if they have changed or were refused, and open its socket if it is closed
 * @force: read them in any case
 *
 * What cannot be used leaves an open listener as it is. Call it again later.
 */
void kt_listener_refresh(struct kt_listener *listener, bool force);
/** kt_listener_free() - close and free it; its handshakes have ended */
void kt_listener_free(struct kt_listener *listener);

#endif /* KBROKER_TLSD_LISTENER_H */
