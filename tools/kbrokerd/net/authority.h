/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster's own certificate authority. Its key is derived from the cluster's secret, so each node issues its own
 * certificate: no key is sent over the network, and a renewal needs no other node. This grants no additional rights,
 * since the secret is already enough to join the cluster.
 */
#ifndef _KBROKERD_NET_AUTHORITY_H
#define _KBROKERD_NET_AUTHORITY_H

#include <gnutls/gnutls.h>
#include <linux/types.h>
#include <time.h>

#include "common/secret.h"

/* A node's certificate is valid from this many days before its issue (for clock skew) until this many after. */
#define KBD_DAYS_BEFORE	30
#define KBD_DAYS_AFTER	90
#define KBD_DAY_S	86400

/**
 * struct kbd_issued - newly issued certificates and key, in PEM form
 * @authority: the authority's certificate, which is the same on all nodes
 * @node: the node's certificate and its private key
 */
struct kbd_issued {
	gnutls_datum_t authority;
	gnutls_datum_t node;
};

/**
 * kbd_authority_issue() - make a new key and a certificate for a node
 * @cluster: UUID of the cluster
 * @secret: its secret
 * @id: node.id, or -1 if it has none yet
 * @names: its IP addresses and host names, up to a NULL; empty ones are left out
 * @issued: result; end it with kbd_issued_forget(), also after an error
 *
 * Return: 0, or an error of GnuTLS.
 */
int kbd_authority_issue(const u8 cluster[16], const u8 secret[KBD_SECRET_SIZE], s32 id,
			const char *const names[], time_t now, struct kbd_issued *issued);
/** kbd_issued_forget() - wipe and free @issued */
void kbd_issued_forget(struct kbd_issued *issued);

#endif /* _KBROKERD_NET_AUTHORITY_H */
