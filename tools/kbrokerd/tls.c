// SPDX-License-Identifier: GPL-2.0-or-later
/* A node's settings and certificate for TLS; see tls.h. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/ktls.h"
#include "common/replace.h"
#include "daemon.h"
#include "files.h"
#include "kbrokerd/net/authority.h"
#include "kbrokerd/net/handshake.h"
#include "kbrokerd/net/tls_files.h"
#include "marker.h"
#include "tls.h"

/* The cluster's authority issues a new certificate at this interval. */
#define RENEW_S		(7 * KBD_DAY_S)
#define PATH_SIZE	256

static struct kt_files files_of(struct kbd_tls_conf *conf)
{
	return (struct kt_files) {
		.certificate = conf->certificate,
		.key = *conf->key ? conf->key : conf->certificate,
		.client_ca = conf->ca,
	};
}

/* Replace a file atomically, as other processes may read it. No fsync is needed: each start writes it again. */
static int save(const char *dir, const char *name, const gnutls_datum_t *data, char *why)
{
	char path[PATH_SIZE];
	FILE *file;
	int err;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	file = kt_replace_begin(path, 0600);
	if (file) {
		/* A buffer would leave a copy of the private key in freed memory. */
		setvbuf(file, NULL, _IONBF, 0);
		fwrite(data->data, 1, data->size, file);
	}
	err = kt_replace_end(file, path, true, KT_SYNC_NONE);
	if (err)
		snprintf(why, KT_WHY_SIZE, "cannot write %s: %s", path, strerror(err));
	return err ? -1 : 0;
}

static void stamp_saved(const struct kbd_conf *conf, struct kt_stamp stamps[2])
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "%s/" KBD_TLS_NODE, conf->dir);
	kt_stamp_take(path, &stamps[0]);
	snprintf(path, sizeof(path), "%s/" KBD_TLS_AUTHORITY, conf->dir);
	kt_stamp_take(path, &stamps[1]);
}

/* Issue a certificate from the cluster's authority. If saving it for kbroker-tlsd fails, @why is set too. */
static struct kt_creds *issue(struct kbd_tls *tls, const struct kbd_conf *conf, bool saves, char *why)
{
	char address[KBD_DAEMON_ADDRESS_MAX + 1], machine[HOST_NAME_MAX + 1] = "";
	const char *const names[] = { kbd_host(conf->self.address, address),
				      kbd_is_wildcard(conf->endpoint.address) ? "" : conf->endpoint.address,
				      conf->endpoint.host, machine, NULL };
	struct kt_files files = files_of(&tls->conf);
	struct kt_creds *creds = NULL;
	struct kbd_issued issued;
	int err;

	gethostname(machine, sizeof(machine) - 1);
	err = kbd_authority_issue(conf->self.cluster, conf->secret, conf->self.id, names, time(NULL), &issued);
	if (err)
		snprintf(why, KT_WHY_SIZE, "cannot create a certificate: %s", gnutls_strerror(err));
	else
		creds = kt_creds_make(&issued.node, &issued.authority, &files, why);
	if (creds && saves && !save(conf->dir, KBD_TLS_AUTHORITY, &issued.authority, why))
		save(conf->dir, KBD_TLS_NODE, &issued.node, why);
	if (saves)
		stamp_saved(conf, tls->saved);
	kbd_issued_forget(&issued);
	tls->issued = time(NULL);
	return creds;
}

/* Load the operator's certificate. Return: NULL if it is unusable or other nodes would reject it. */
static struct kt_creds *read_own(struct kbd_tls *tls, const struct kbd_conf *conf, char *why)
{
	struct kt_files files = files_of(&tls->conf);
	struct kt_creds *creds = kt_creds_load(&files, why);
	char address[KBD_DAEMON_ADDRESS_MAX + 1], fault[KBD_FAULT_SIZE];

	if (!creds || !kbd_handshake_check_own(creds, kbd_host(conf->self.address, address), fault))
		return creds;
	snprintf(why, KT_WHY_SIZE, "the certificate in %.200s %s", files.certificate, fault);
	kt_creds_put(creds);
	return NULL;
}

/* Return: 0, or -1 with a message in @why. New credentials that could not be saved are used, but also give -1. */
static int get_creds(struct kbd_tls *tls, const struct kbd_conf *conf, bool saves, char *why)
{
	struct kt_files files = files_of(&tls->conf);
	bool own = *files.certificate;
	struct kt_creds *creds;

	*why = '\0';
	kt_stamps_take(&files, tls->tried);
	if (!tls->creds && kt_ktls_check()) {
		snprintf(why, KT_WHY_SIZE,
			 "this kernel cannot encrypt connections: it has no tls module (CONFIG_TLS)");
		return -1;
	}
	creds = own ? read_own(tls, conf, why) : issue(tls, conf, saves, why);
	if (!creds)
		return -1;
	kt_creds_put(tls->creds);
	tls->creds = creds;
	return *why ? -1 : 0;
}

int kbd_tls_load(struct kbd_tls *tls, const struct kbd_conf *conf, char why[KT_WHY_SIZE])
{
	return tls->conf.mode == KBROKER_CLUSTER_TLS_OFF ? 0 : get_creds(tls, conf, false, why);
}

static void stamp_conf(const struct kbd_conf *conf, char path[PATH_SIZE], struct kt_stamp *stamp)
{
	snprintf(path, PATH_SIZE, "%s/" KBD_TLS_CONF, conf->dir);
	kt_stamp_take(path, stamp);
}

bool kbd_tls_is_outdated(const struct kbd_tls *tls, const struct kbd_conf *conf)
{
	struct kt_stamp stamp;
	char path[PATH_SIZE];

	stamp_conf(conf, path, &stamp);
	return memcmp(&stamp, &tls->conf_stamp, sizeof(stamp));
}

static int read_conf(struct kbd_tls *tls, const struct kbd_conf *node)
{
	static const char *const modes[] = KBD_TLS_MODES;
	char path[PATH_SIZE], why[KBD_WHY_CONF];
	struct kbd_tls_conf conf;

	stamp_conf(node, path, &tls->conf_stamp);
	if (kbd_conf_read_tls(&conf, path, why)) {
		kbd_log("%s", why);
		return -1;
	}
	if (access(path, F_OK) && (tls->conf.mode || node->self.clients_tls ||
				   kbd_marker_is_set(node->dir, KBD_TLS_REQUIRED))) {
		kbd_log("%s is missing: 'kbroker cluster tls' writes it", path);
		return -1;
	}
	if (tls->started && conf.mode != tls->conf.mode)
		kbd_log("TLS between nodes is %s", modes[conf.mode]);
	if (conf.mode == KBROKER_CLUSTER_TLS_REQUIRED)
		kbd_marker_set(node->dir, KBD_TLS_REQUIRED, "the daemon needs " KBD_TLS_CONF);
	else
		kbd_marker_clear(node->dir, KBD_TLS_REQUIRED);
	tls->conf = conf;
	tls->again = true;
	return 0;
}

/* Whether the certificate is due for renewal, which includes a clock that was set back */
static bool is_old(time_t issued)
{
	time_t now = time(NULL);

	return now > issued + RENEW_S || now < issued - RENEW_S;
}

/* Renew the saved certificate even if the node no longer uses it, because Kafka listeners still may. */
static void renew_leftover(struct kbd_tls *tls, const struct kbd_conf *conf)
{
	char path[PATH_SIZE], why[KT_WHY_SIZE] = "";

	if ((tls->conf.mode && !*tls->conf.certificate) || !is_old(tls->issued))
		return;
	tls->issued = time(NULL);
	snprintf(path, sizeof(path), "%s/" KBD_TLS_NODE, conf->dir);
	if (!access(path, F_OK))
		kt_creds_put(issue(tls, conf, true, why));
	if (*why)
		kbd_log("cannot renew the certificate in %s: %s", path, why);
}

static bool is_due(struct kbd_tls *tls, const struct kbd_conf *conf)
{
	struct kt_files files = files_of(&tls->conf);
	struct kt_stamp stamps[3];

	kt_stamps_take(&files, stamps);
	if (tls->again || memcmp(stamps, tls->tried, sizeof(stamps)))
		return true;
	if (*files.certificate)
		return false;
	stamp_saved(conf, stamps);
	return is_old(tls->issued) || memcmp(stamps, tls->saved, sizeof(tls->saved));
}

int kbd_tls_refresh(struct kbd_tls *tls, const struct kbd_conf *conf)
{
	int err = !tls->started || kbd_tls_is_outdated(tls, conf) ? read_conf(tls, conf) : 0;
	bool started = tls->started;
	char why[KT_WHY_SIZE], until[KT_DATE_SIZE];

	tls->started = true;
	renew_leftover(tls, conf);
	if (tls->conf.mode == KBROKER_CLUSTER_TLS_OFF) {
		kt_creds_put(tls->creds);
		tls->creds = NULL;
		return err;
	}
	if (!is_due(tls, conf))
		return err;
	tls->again = get_creds(tls, conf, true, why);
	if (!tls->again && started) {
		kt_date(tls->creds->valid_until, until);
		kbd_log("new connections use a certificate that is valid until %s", until);
	} else if (tls->again && strcmp(why, tls->said)) {
		kbd_log("%s: %s", tls->creds ? "cannot renew the certificate" : "cannot use TLS", why);
	}
	strcpy(tls->said, why);
	return err;
}
