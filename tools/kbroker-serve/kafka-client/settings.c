// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The client's settings, with the names of Java's clients or of librdkafka. They may be secret, so
 * they come from variables, of which the later ones win:
 *
 *	KAFKA_CLIENT_FILE	the name of a file of properties
 *	KAFKA_CLIENT_TEXT	its contents, if it is a pipe that the script has read
 *	KAFKA_CLIENT_SETTING_N	NAME=VALUE, with N from 0
 */
#include <ctype.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/properties.h"
#include "client.h"
#include "common/file.h"

#define FILE_MAX	(1 << 20)

/* These are read by name, here or in login.c and stores.c. */
#define TRANSLATED	"@(sasl.jaas.config|sasl.mechanism?(s)|ssl.key.password|" \
			"ssl.truststore.@(location|password|type|certificates)|" \
			"ssl.keystore.@(location|password|type|key|certificate.chain)|" \
			"ssl.endpoint.identification.algorithm|default.api.timeout.ms|" \
			"max.block.ms|bootstrap.servers|metadata.broker.list)"
/* The tools pass bytes on, and librdkafka has its own names for the rest. */
#define JAVA_ONLY	"@(@(key|value).?(de)serializer|client.dns.lookup|max.poll.records)"

static struct kb_properties props;
static rd_kafka_conf_t *base;

static bool matches(const char *pattern, const char *name)
{
	return !fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD);
}

/** kc_setting() - the user's value for @name, or NULL if there is none or it is empty */
const char *kc_setting(const char *name)
{
	const struct kb_property *prop = kb_properties_find(&props, name);

	return prop && prop->value[0] ? prop->value : NULL;
}

void kc_set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
	char why[512];

	if (rd_kafka_conf_set(conf, name, value, why, sizeof(why)) != RD_KAFKA_CONF_OK)
		kc_fail("cannot use %s: %s", name, why);
}

static void read_file(const char *path)
{
	const char *text = getenv("KAFKA_CLIENT_TEXT"), *why;
	size_t size = text ? strlen(text) : 0;

	text = text ?: kt_file_read(path, FILE_MAX, &size);
	if (!text)
		kc_fail("cannot read %s: %m", path);
	why = kb_properties_parse(&props, text, size);
	if (why)
		kc_fail("%s:%u: %s", path, props.bad_line, why);
}

static void read_variables(void)
{
	char variable[48], *name, *value;
	int i;

	for (i = 0; ; i++) {
		snprintf(variable, sizeof(variable), "KAFKA_CLIENT_SETTING_%d", i);
		if (!getenv(variable))
			return;
		value = kc_allocated(strdup(getenv(variable)));
		name = strsep(&value, "=");
		props.list = kc_allocated(reallocarray(props.list, props.count + 1,
						       sizeof(*props.list)));
		props.list[props.count++] = (struct kb_property){ name, value ?: "" };
	}
}

/* A line that is no setting may be the rest of a password. */
static void warn_unused(const struct kb_property *prop, const char *why)
{
	if (!prop->line || (prop->value[0] && matches("+([a-z])+(.+([a-z0-9_-]))", prop->name)))
		kc_warn("%s is not used, because %s", prop->name, why);
	else
		kc_warn("line %u of %s is not used, because %s", prop->line,
			getenv("KAFKA_CLIENT_FILE"), why);
}

/* Return: NULL, or why the setting has no effect. */
static const char *apply(const struct kb_property *prop, bool has_tls, bool has_sasl)
{
	const char *name = prop->name, *value = prop->value[0] ? prop->value : NULL;
	char why[512];
	size_t size;

	if (!has_tls && matches("ssl.*", name))
		return value ? "security.protocol is neither SSL nor SASL_SSL" : NULL;
	if (!has_sasl && matches("sasl.*", name))
		return value ? "security.protocol is neither SASL_PLAINTEXT nor SASL_SSL" : NULL;
	if (matches(TRANSLATED, name) || matches(JAVA_ONLY, name))
		return NULL;
	if (!value)
		return rd_kafka_conf_get(base, name, NULL, &size) ? "it has no value" : NULL;
	if (matches("org.apache.kafka.*", value))
		return "it names a Java class";
	switch (rd_kafka_conf_set(base, name, value, why, sizeof(why))) {
	case RD_KAFKA_CONF_OK:
		return NULL;
	case RD_KAFKA_CONF_INVALID:
		/* librdkafka knows some of Java's names only to refuse them. */
		if (!strstr(why, "Java"))
			kc_fail("cannot use %s: %s", name, why);
		break;
	default:
		break;
	}
	return "librdkafka has no such setting";
}

static void set_tls(void)
{
	const char *name = "ssl.endpoint.identification.algorithm";
	const struct kb_property *prop = kb_properties_find(&props, name);

	kc_set(base, name, !prop ? "https" : prop->value[0] ? prop->value : "none");
	kc_set_stores(base);
}

static void set_sasl(void)
{
	const char *given = kc_setting("sasl.mechanism") ?: kc_setting("sasl.mechanisms");
	const char *entry = kc_setting("sasl.jaas.config");
	char *mechanism = kc_format("%s", given ?: "missing"), *letter;

	if (!matches("@(PLAIN|SCRAM-SHA-@(256|512))", mechanism))
		kc_fail("sasl.mechanism is %s, but must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
			mechanism);
	for (letter = mechanism; *letter; letter++)
		*letter = (char)toupper(*letter);
	kc_set(base, "sasl.mechanism", mechanism);
	free(mechanism);
	if (!entry && kc_setting("sasl.username") && kc_setting("sasl.password"))
		return;
	entry = entry ?: kc_jaas_from_file();
	if (!entry)
		kc_fail("the login needs sasl.jaas.config, or sasl.username and sasl.password");
	kc_set_login(base, entry);
}

/* The scripts have checked their own list. That of a file may have Java's "PROTOCOL://". */
static void set_servers(void)
{
	char *list, *mark;

	if (!kc.servers[0]) {
		if (!kc_setting("bootstrap.servers"))
			kc_fail("give -b, or a file with bootstrap.servers");
		list = kc_format("%s", kc_setting("bootstrap.servers"));
		while ((mark = strstr(list, "://"))) {
			char *begin = mark;

			while (begin > list && begin[-1] != ',')
				begin--;
			memmove(begin, mark + 3, strlen(mark + 3) + 1);
		}
		kc.servers = list;
	}
	kc_set(base, "bootstrap.servers", kc.servers);
}

static void drop_log(const rd_kafka_t *client, int level, const char *facility, const char *text)
{
}

void kc_settings_load(void)
{
	const char *path = getenv("KAFKA_CLIENT_FILE"), *protocol, *name, *why;
	bool has_tls, has_sasl;
	size_t i;

	if (path)
		read_file(path);
	read_variables();
	protocol = kc_setting("security.protocol") ?: "PLAINTEXT";
	has_tls = matches("*SSL", protocol);
	has_sasl = matches("SASL_*", protocol);

	base = rd_kafka_conf_new();
	kc_set(base, "security.protocol", protocol);
	kc_set(base, "client.id", "kbroker-serve-tools");
	kc_set(base, "reconnect.backoff.max.ms", "1000");
	/* An address that drops packets must not use up all of the time. */
	kc_set(base, "socket.connection.setup.timeout.ms", "10000");
	kc_set(base, "socket.nagle.disable", "true");
	for (i = 0; i < props.count; i++) {
		if (kb_properties_find(&props, props.list[i].name) != &props.list[i])
			continue;
		why = apply(&props.list[i], has_tls, has_sasl);
		if (why && kc.warns)
			warn_unused(&props.list[i], why);
	}
	if (has_tls)
		set_tls();
	if (has_sasl)
		set_sasl();
	set_servers();
	name = kc_setting("max.block.ms") ? "max.block.ms" : "default.api.timeout.ms";
	if (kc_setting(name))
		kc.patience_ms = (int)kc_number(name, kc_setting(name), 0, INT_MAX);
	if (!kc_setting("debug"))
		rd_kafka_conf_set_log_cb(base, drop_log);
	rd_kafka_conf_set_error_cb(base, kc_note_error);
}

/** kc_conf() - a copy of the settings, for a new client */
rd_kafka_conf_t *kc_conf(void)
{
	return rd_kafka_conf_dup(base);
}
