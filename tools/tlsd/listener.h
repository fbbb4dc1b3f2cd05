/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A TLS listener of the broker: its socket, and the credentials that its handshakes use. */
#ifndef KBROKER_TLSD_LISTENER_H
#define KBROKER_TLSD_LISTENER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "common/creds.h"
#include "common/log.h"
#include "loop.h"
#include "principal.h"

/**
 * struct kt_listener - a listener with TLS
 * @next: next in the list
 * @source: its socket
 * @id: its id in the kernel
 * @seen: the kernel's latest dump listed this listener
 * @told: the kernel knows the listener's current state
 * @address: where it listens
 * @name: @address as text
 * @files: its certificate and key
 * @client_auth: KBROKER_CLIENT_AUTH_*
 * @sasl: its mechanisms, KBROKER_SASL_MECHANISM_*
 * @rules_text: its rules for principals, or ""
 * @rules: @rules_text compiled; NULL if there are no rules or they are invalid
 * @creds: the loaded credentials; NULL until the files are usable
 * @valid_until: the earliest end in the chain of @creds, or 0
 * @tried: metadata of @files at the last attempt to load them, to detect changes
 * @kept: why the files could not be loaded at the last attempt, or ""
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
	time_t valid_until;
	struct kt_stamp tried[3];
	char kept[KT_WHY_SIZE];
	char why[KT_WHY_SIZE];
};

/** kt_address_text() - format an address as "192.0.2.1:9093" or "[2001:db8::1]:9093" */
const char *kt_address_text(const struct sockaddr_storage *address, char *text, size_t size);

/**
 * kt_listener_refresh() - reload changed or rejected files, and open the socket if it is closed
 * @force: reload the files even if they are unchanged
 *
 * If the new files are unusable, an open listener keeps its credentials. Call this again later to retry.
 */
void kt_listener_refresh(struct kt_listener *listener, bool force);
/** kt_listener_list_expiries() - append all that the listener depends on; sets @valid_until */
void kt_listener_list_expiries(struct kt_listener *listener, struct kt_expiries *all);
/** kt_listener_free() - close and free a listener whose handshakes have all ended */
void kt_listener_free(struct kt_listener *listener);

#endif /* KBROKER_TLSD_LISTENER_H */
