/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's TLS mode and certificate for connections to other nodes. The settings come from tls.conf, and are reloaded
 * while the daemon runs. handshake.h uses them for connections.
 */
#ifndef _KBROKERD_TLS_H
#define _KBROKERD_TLS_H

#include "common/creds.h"
#include "conf.h"

/**
 * struct kbd_tls - a node's TLS settings and credentials
 * @conf: the settings in use
 * @creds: certificate, key and authorities; NULL: TLS is off, or they cannot be used
 * @conf_stamp: file metadata of tls.conf when it was read, to detect changes
 * @tried: the same for the files that @conf names
 * @saved: the same for the two files that the daemon writes
 * @issued: when the cluster's authority last issued a certificate, or 0
 * @again: the last try to get or to save a certificate has failed
 * @started: kbd_tls_refresh() was called before
 * @said: why that try has failed, or ""
 */
struct kbd_tls {
	struct kbd_tls_conf conf;
	struct kt_creds *creds;
	struct kt_stamp conf_stamp;
	struct kt_stamp tried[3];
	struct kt_stamp saved[2];
	time_t issued;
	bool again;
	bool started;
	char said[KT_WHY_SIZE];
};

/**
 * kbd_tls_load() - get a certificate, but write no file
 * @tls: zeroed, except for @tls->conf
 * @conf: the node's configuration; a node that has not joined yet needs only the cluster's id and secret
 *
 * Return: 0, or -1 with a sentence in @why.
 */
int kbd_tls_load(struct kbd_tls *tls, const struct kbd_conf *conf, char why[KT_WHY_SIZE]);

/** kbd_tls_is_outdated() - has tls.conf changed since it was read? */
bool kbd_tls_is_outdated(const struct kbd_tls *tls, const struct kbd_conf *conf);

/**
 * kbd_tls_refresh() - reload changed files, and renew the certificate when that is due
 * @tls: all zeros at the first call
 *
 * The daemon calls this about once a second. Changes after the first call are logged. Unusable files are logged too,
 * and the earlier settings or certificate stay in use.
 *
 * Return: 0, or -1 if tls.conf has become malformed, or is missing although the node needs it.
 */
int kbd_tls_refresh(struct kbd_tls *tls, const struct kbd_conf *conf);

#endif /* _KBROKERD_TLS_H */
