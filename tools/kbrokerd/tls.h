/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a node uses TLS with the others, and with which certificate: what tls.conf says, kept
 * up to date while the daemon runs. handshake.h uses it for connections.
 */
#ifndef _KBROKERD_TLS_H
#define _KBROKERD_TLS_H

#include "conf.h"
#include "tlsd/creds.h"

/**
 * struct kbd_tls - a node's TLS
 * @conf: the settings in use
 * @creds: certificate, key and authorities; NULL: TLS is off, or they cannot be used
 * @conf_stamp: of tls.conf when it was read
 * @tried: stamps of the files of @conf when they were read
 * @issued: when the cluster's authority last issued a certificate, or 0
 * @again: the last try to get or to save a certificate has failed
 * @started: kbd_tls_refresh() was called before
 * @said: what was logged last about that
 */
struct kbd_tls {
	struct kbd_tls_conf conf;
	struct kt_creds *creds;
	struct kt_stamp conf_stamp;
	struct kt_stamp tried[3];
	time_t issued;
	bool again;
	bool started;
	char said[KT_WHY_SIZE];
};

/**
 * kbd_tls_load() - get a certificate, but write no file
 * @tls: all zeros but for its settings
 * @conf: the node; one that has not joined yet needs only the cluster's id and secret
 *
 * Return: 0, or -1 with a sentence in @why.
 */
int kbd_tls_load(struct kbd_tls *tls, const struct kbd_conf *conf, char why[KT_WHY_SIZE]);

/** kbd_tls_is_outdated() - has tls.conf changed since it was read? */
bool kbd_tls_is_outdated(const struct kbd_tls *tls, const struct kbd_conf *conf);

/**
 * kbd_tls_refresh() - follow changes of the files, and renew the certificate when that is due
 * @tls: all zeros at the first call
 *
 * For the daemon, about once a second. Logs what changes after the first call, and what cannot be used: the
 * earlier settings or certificate stay then.
 *
 * Return: 0, or -1 if tls.conf has become malformed, or is missing although the node needs it.
 */
int kbd_tls_refresh(struct kbd_tls *tls, const struct kbd_conf *conf);

#endif /* _KBROKERD_TLS_H */
