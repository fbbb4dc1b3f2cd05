// SPDX-License-Identifier: GPL-2.0-or-later
/* The dates of a mirror's certificates; see certs.h. librdkafka reports files that are unusable. */
#include <gnutls/pkcs12.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "certs.h"
#include "common/trust.h"
#include "kbroker.h"

/* Any thread may create a client, so @lock guards these variables. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char *store_path, *store_password;
static struct kt_trust trust;
static bool has_news;

/** struct crts - @count certificates in @list */
struct crts {
	gnutls_x509_crt_t *list;
	size_t count;
};

/* Return: a copy of a setting, which is empty if it is not set. */
static char *setting(const rd_kafka_conf_t *conf, const char *name)
{
	size_t size = 0;
	char *value;

	if (rd_kafka_conf_get(conf, name, NULL, &size) != RD_KAFKA_CONF_OK)
		return kb_strdup("");
	value = kb_alloc(size + 1);
	rd_kafka_conf_get(conf, name, value, &size);
	return value;
}

/* A pipe can be read only once, and librdkafka needs it. */
static bool load(const char *path, gnutls_datum_t *data)
{
	struct stat st;

	return !stat(path, &st) && S_ISREG(st.st_mode) && !gnutls_load_file(path, data);
}

static void take_bag(gnutls_pkcs12_bag_t bag, const char *password, struct crts *crts)
{
	gnutls_x509_crt_t crt;
	gnutls_datum_t der;
	int i;

	if (gnutls_pkcs12_bag_get_type(bag, 0) == GNUTLS_BAG_ENCRYPTED &&
	    gnutls_pkcs12_bag_decrypt(bag, password))
		return;
	for (i = 0; i < gnutls_pkcs12_bag_get_count(bag); i++) {
		if (gnutls_pkcs12_bag_get_type(bag, i) != GNUTLS_BAG_CERTIFICATE ||
		    gnutls_pkcs12_bag_get_data(bag, i, &der) || gnutls_x509_crt_init(&crt))
			continue;
		if (gnutls_x509_crt_import(crt, &der, GNUTLS_X509_FMT_DER)) {
			gnutls_x509_crt_deinit(crt);
			continue;
		}
		crts->list = kb_realloc(crts->list, (crts->count + 1) * sizeof(crt));
		crts->list[crts->count++] = crt;
	}
}

static void read_pkcs12(const char *path, const char *password, struct crts *crts)
{
	gnutls_pkcs12_t store = NULL;
	gnutls_pkcs12_bag_t bag;
	gnutls_datum_t data;
	int at, err;

	if (!load(path, &data))
		return;
	err = gnutls_pkcs12_init(&store) ?:
	      gnutls_pkcs12_import(store, &data, GNUTLS_X509_FMT_DER, 0);
	for (at = 0; !err && !gnutls_pkcs12_bag_init(&bag); at++) {
		err = gnutls_pkcs12_get_bag(store, at, bag);
		if (!err)
			take_bag(bag, password, crts);
		gnutls_pkcs12_bag_deinit(bag);
	}
	gnutls_pkcs12_deinit(store);
	gnutls_free(data.data);
}

static void take_authorities(const gnutls_datum_t *pem, const char *place)
{
	kt_trust_add_pem(&trust, pem, place);
}

static void take_lists(const gnutls_datum_t *pem, const char *place)
{
	kt_trust_require_lists(&trust, pem, place);
}

static void take_own(const gnutls_datum_t *pem, const char *place)
{
	gnutls_x509_crt_t *chain;
	unsigned int count;

	if (gnutls_x509_crt_list_import2(&chain, &count, pem, GNUTLS_X509_FMT_PEM, 0) < 0)
		return;
	kt_trust_set_own(&trust, chain, count, place);
	while (count)
		gnutls_x509_crt_deinit(chain[--count]);
	gnutls_free(chain);
}

/* The setting @name has PEM text if it ends with ".pem", and otherwise the path of such text. */
static void read_pem(const rd_kafka_conf_t *conf, const char *name,
		     void (*take)(const gnutls_datum_t *pem, const char *place))
{
	char *value = setting(conf, name);
	gnutls_datum_t pem = { (unsigned char *)value, strlen(value) };

	if (*value && strstr(name, ".pem")) {
		take(&pem, "the client's settings");
	} else if (load(value, &pem)) {
		take(&pem, value);
		gnutls_free(pem.data);
	}
	free(value);
}

static void read_trust_store(void)
{
	struct crts crts = { 0 };

	if (store_path)
		read_pkcs12(store_path, store_password, &crts);
	while (crts.count)
		kt_trust_add(&trust, crts.list[--crts.count], store_path);
	free(crts.list);
}

static void read_key_store(const rd_kafka_conf_t *conf)
{
	char *password = setting(conf, "ssl.keystore.password");
	char *path = setting(conf, "ssl.keystore.location");
	struct crts crts = { 0 };
	gnutls_x509_crt_t first;
	size_t i;

	read_pkcs12(path, password, &crts);
	/* A store has no order, so move a certificate that is no authority to the front. */
	for (i = 1; i < crts.count && gnutls_x509_crt_get_ca_status(crts.list[0], NULL) > 0; i++) {
		first = crts.list[0];
		crts.list[0] = crts.list[i];
		crts.list[i] = first;
	}
	kt_trust_set_own(&trust, crts.list, crts.count, path);
	while (crts.count)
		gnutls_x509_crt_deinit(crts.list[--crts.count]);
	free(crts.list);
	free(password);
	free(path);
}

void kb_certs_note_store(const char *path, const char *password)
{
	pthread_mutex_lock(&lock);
	free(store_path);
	free(store_password);
	store_path = kb_strdup(path);
	store_password = kb_strdup(password);
	pthread_mutex_unlock(&lock);
}

void kb_certs_note(const rd_kafka_conf_t *conf)
{
	char *protocol = setting(conf, "security.protocol");

	pthread_mutex_lock(&lock);
	kt_trust_free(&trust);
	if (strcasestr(protocol, "ssl")) {
		read_trust_store();
		read_pem(conf, "ssl.ca.location", take_authorities);
		read_pem(conf, "ssl.ca.pem", take_authorities);
		read_pem(conf, "ssl.crl.location", take_lists);
		read_pem(conf, "ssl.certificate.location", take_own);
		read_pem(conf, "ssl.certificate.pem", take_own);
		read_key_store(conf);
	}
	has_news = true;
	pthread_mutex_unlock(&lock);
	free(protocol);
}

void kb_certs_publish(struct kb_mirror_publisher *publisher, const char *mirror)
{
	struct kt_expiries all = { 0 };
	char holder[KT_HOLDER_SIZE];

	snprintf(holder, sizeof(holder), KT_HOLDER_MIRROR "%s", mirror);
	pthread_mutex_lock(&lock);
	if (has_news) {
		kt_trust_list(&trust, true, holder, &all);
		has_news = kb_mirror_status_expiries(publisher, &all) != 0;
	}
	pthread_mutex_unlock(&lock);
	kt_expiries_free(&all);
}
