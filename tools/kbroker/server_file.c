// SPDX-License-Identifier: GPL-2.0-only
/*
 * Configuration files of brokers, such as Kafka's server.properties.
 *
 * A file's settings become options of "broker start", unless the command line has them.
 * Each line that has no effect is reported with the reason.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon.h"
#include "kbroker.h"
#include "listener.h"
#include "node_tls.h"
#include "server_file.h"

#define FILE_MAX	(1 << 20)
#define RUN_DIR		"/run/kbroker"

enum config_type {
	KB_CONFIG_NUMBER,
	KB_CONFIG_BOOL,
	KB_CONFIG_OTHER,
};

/* what the module takes; made from its tables */
static const struct known {
	const char *name;
	enum config_type type;
} known[] = {
#include "config_names.h"
};

/* settings that are more than a config of the module */
static const char *const own[] = {
	"log.dirs", "log.dir", "node.id", "broker.id", "listeners", "advertised.listeners",
	"listener.security.protocol.map", "controller.listener.names",
	"ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.certificate.chain", "ssl.keystore.key",
	"ssl.truststore.location", "ssl.truststore.type", "ssl.truststore.certificates", "ssl.client.auth",
	"ssl.principal.mapping.rules", "sasl.enabled.mechanisms",
};

#define BY_DAEMON	"kbrokerd controls clusters, see kbroker-cluster(8)"
#define BY_USERS	"'kbroker user' manages the users that clients can authenticate as"
#define NO_TOKENS	"there are no delegation tokens"
#define BY_KERNEL	"the kernel manages threads, queues and buffers"
#define NO_JMX		"there is no JMX; 'kbroker monitor' reports changes"
#define BY_QUOTAS	"'kbroker quota' limits clients, over ten seconds"
#define OLD_ADDRESS	"Kafka has removed it; set listeners"
#define NO_CERTIFICATES	"no listener asks for certificates (ssl.client.auth)"
#define ONE_FORMAT	"record batches always have format version 2"

/* Kafka's settings without an effect; "*" at the end stands for the rest of a name, the first match counts */
static const struct {
	const char *name;
	const char *why;
} ignored[] = {
	{ "process.roles", BY_DAEMON },
	{ "controller.quota.*", BY_QUOTAS },
	{ "controller.*", BY_DAEMON },
	{ "zookeeper.*", BY_DAEMON },
	{ "metadata.*", BY_DAEMON },
	{ "broker.heartbeat.interval.ms", BY_DAEMON },
	{ "broker.session.timeout.ms", BY_DAEMON },
	{ "broker.rack", "'kbroker cluster init' and 'kbroker cluster join' take --rack" },
	{ "controlled.shutdown.enable", "controlled.shutdown.timeout.ms=0 turns it off" },
	{ "inter.broker.protocol.version", ONE_FORMAT },
	{ "log.message.format.version", ONE_FORMAT },
	{ "log.message.downconversion.enable", ONE_FORMAT },
	{ "inter.broker.*", BY_DAEMON },
	{ "auto.leader.rebalance.enable", BY_DAEMON },
	{ "leader.imbalance.*", BY_DAEMON },
	{ "ssl.enabled.protocols", "kbroker offers TLS 1.2 and 1.3" },
	{ "ssl.protocol", "kbroker offers TLS 1.2 and 1.3" },
	{ "ssl.cipher.suites", "kbroker offers AES-GCM and ChaCha20-Poly1305" },
	{ "ssl.key.password", "kbroker needs a key without a password" },
	{ "ssl.keystore.password", "PEM files have no password" },
	{ "ssl.truststore.password", "PEM files have no password" },
	{ "ssl.endpoint.identification.algorithm", "clients have this setting" },
	{ "ssl.*", "GnuTLS makes the handshakes, see kbroker-tlsd(8)" },
	{ "sasl.mechanism.inter.broker.protocol", BY_DAEMON },
	{ "sasl.*", BY_USERS },
	{ "security.inter.broker.protocol", "'kbroker cluster tls' sets whether brokers use TLS with each other" },
	{ "security.*", "GnuTLS makes the handshakes, see kbroker-tlsd(8)" },
	{ "listener.name.*", "all TLS listeners of this file use ssl.*; 'kbroker listener add' adds others" },
	{ "principal.builder.class",
	  "a principal is a user, or what ssl.principal.mapping.rules make of a certificate" },
	{ "password.encoder.*", "kbroker stores no passwords" },
	{ "delegation.token.*", NO_TOKENS },
	{ "transaction*", "kbroker needs no such setting for transactions" },
	{ "remote.*", "there is no tiered storage" },
	{ "log.remote.*", "there is no tiered storage" },
	{ "log.local.*", "there is no tiered storage" },
	{ "compression.*", "batches keep the compression of their producer" },
	{ "log.preallocate", "the broker preallocates segment files where it helps" },
	{ "errors.deadletterqueue.*", "share groups are not supported" },
	{ "group.share.*", "share groups are not supported" },
	{ "share.*", "share groups are not supported" },
	{ "num.network.threads", BY_KERNEL },
	{ "num.io.threads", BY_KERNEL },
	{ "num.replica.*", BY_KERNEL },
	{ "background.threads", BY_KERNEL },
	{ "queued.max.requests", BY_KERNEL },
	{ "socket.*", BY_KERNEL },
	{ "replica.socket.*", BY_KERNEL },
	{ "delete.topic.enable", "topics can always be deleted" },
	{ "metric*", NO_JMX },
	{ "kafka.metrics.*", NO_JMX },
	{ "auto.include.jmx.reporter", NO_JMX },
	{ "quota.*", BY_QUOTAS },
	{ "client.quota.*", BY_QUOTAS },
	{ "port", OLD_ADDRESS },
	{ "host.name", OLD_ADDRESS },
	{ "advertised.port", OLD_ADDRESS },
	{ "advertised.host.name", OLD_ADDRESS },
	{ "offsets.topic.replication.factor", "__consumer_offsets has as many replicas as other new topics" },
};

/** kb_config_is_file() - whether a value of --config is a FILE, not NAME=VALUE */
bool kb_config_is_file(const char *text)
{
	return text[0] == '/' || text[0] == '.' || !strchr(text, '=');
}

/* errors are about this line from now on */
static void set_where(struct kb_server_file *file, unsigned int line)
{
	free(file->where);
	file->where = line ? kb_asprintf("%s line %u: ", file->path, line) : NULL;
	kb.where = file->where;
}

static void ignore(struct kb_server_file *file, const struct kb_property *prop, const char *why)
{
	set_where(file, prop->line);
	/* It may be a line of a private key that was pasted into the file. */
	if (!strchr(prop->name, '.') && prop->name[strspn(prop->name, "abcdefghijklmnopqrstuvwxyz_")])
		kb_remark("this line has no effect: it is no setting");
	else
		kb_remark("%s has no effect: %s", prop->name, why);
	set_where(file, 0);
}

/* a comma-separated list; @next returns what follows the item. NULL at its end */
static char *take_item(const char *text, const char **next)
{
	size_t len;

	text += strspn(text, ", \t");
	len = strcspn(text, ",");
	*next = text + len;
	while (len && isspace((unsigned char)text[len - 1]))
		len--;
	return len ? kb_asprintf("%.*s", (int)len, text) : NULL;
}

/* ---- configs ---- */

static const struct known *find_known(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (!strcmp(known[i].name, name))
			return &known[i];
	return NULL;
}

static bool matches(const char *pattern, const char *name)
{
	size_t len = strcspn(pattern, "*");

	return pattern[len] ? !strncmp(pattern, name, len) : !strcmp(pattern, name);
}

static void ignore_unknown(struct kb_server_file *file, const struct kb_property *prop)
{
	const char *words[ARRAY_SIZE(known) + ARRAY_SIZE(own)], *guess;
	char *why;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(ignored); i++)
		if (matches(ignored[i].name, prop->name)) {
			ignore(file, prop, ignored[i].why);
			return;
		}
	for (i = 0; i < ARRAY_SIZE(known); i++)
		words[i] = known[i].name;
	memcpy(words + i, own, sizeof(own));
	guess = strlen(prop->name) < 64 ? kb_guess(prop->name, words, ARRAY_SIZE(words)) : NULL;
	why = guess ? kb_asprintf("kbroker has no such config (did you mean %s?)", guess) :
	      kb_strdup("kbroker has no such config");
	ignore(file, prop, why);
	free(why);
}

/** kb_config_given() - whether an option sets the config @name */
bool kb_config_given(const char *name)
{
	size_t len = strlen(name), i;
	const char *text;

	for (i = 0; (text = kb_opt_nth("config", i)); i++)
		if (!strncmp(text, name, len) && text[len] == '=')
			return true;
	return false;
}

static int check_value(const struct known *config, const char *value)
{
	const char *digits = value + (value[0] == '-');

	if (!value[0])
		return kb_fail(EINVAL, NULL, "%s has no value", config->name);
	if (config->type == KB_CONFIG_NUMBER && (!digits[0] || digits[strspn(digits, "0123456789")]))
		return kb_fail(EINVAL, strchr(value, '#') ? "a comment needs a line of its own" : NULL,
			       "%s must be a whole number, not '%s'", config->name, value);
	if (config->type == KB_CONFIG_BOOL && strcmp(value, "true") && strcmp(value, "false"))
		return kb_fail(EINVAL, strchr(value, '#') ? "a comment needs a line of its own" : NULL,
			       "%s must be true or false, not '%s'", config->name, value);
	return KB_OK;
}

static int take_config(struct kb_server_file *file, const struct kb_property *prop, const struct known *config)
{
	const char *value = prop->value;

	if (!value[0] && (!strcmp(prop->name, "authorizer.class.name") || !strcmp(prop->name, "super.users"))) {
		ignore(file, prop, "it is empty");
		return KB_OK;
	}
	if (!strcasecmp(value, "true"))
		value = "true";
	else if (!strcasecmp(value, "false"))
		value = "false";
	if (check_value(config, value))
		return KB_REFUSED;
	if (!kb_config_given(prop->name))
		kb_opt_set("config", kb_asprintf("%s=%s", prop->name, value));
	return KB_OK;
}

/* ---- directory and id ---- */

static int take_dir(struct kb_server_file *file, const struct kb_property *prop)
{
	const char *next;
	char *dir, *more;

	if (!strcmp(prop->name, "log.dir") && kb_properties_find(&file->props, "log.dirs")) {
		ignore(file, prop, "log.dirs is set, too");
		return KB_OK;
	}
	dir = take_item(prop->value, &next);
	more = take_item(next, &next);
	if (!dir || more) {
		free(dir);
		free(more);
		return kb_fail(EINVAL, "combine the disks, for example with LVM",
			       "%s must name one directory: a broker has only one", prop->name);
	}
	if (kb_opt_has("dir")) {
		free(dir);
		return KB_OK;
	}
	kb_opt_set("dir", dir);
	file->dir_line = prop->line;
	return KB_OK;
}

static int take_id(struct kb_server_file *file, const struct kb_property *prop)
{
	int64_t id;

	if (!strcmp(prop->name, "broker.id") && kb_properties_find(&file->props, "node.id")) {
		ignore(file, prop, "node.id is set, too");
		return KB_OK;
	}
	if (!strcmp(prop->value, "-1")) {
		ignore(file, prop, "the broker keeps the id that its directory has");
		return KB_OK;
	}
	if (kb_arg_s64(prop->name, prop->value, 0, INT32_MAX, &id))
		return KB_USAGE;
	if (!kb_opt_has("id"))
		kb_opt_set("id", prop->value);
	return KB_OK;
}

/* ---- listeners ---- */

/* what @item, "KEY SEPARATOR VALUE" with or without blanks, has for @key; NULL: it is about another key */
static const char *value_of(const char *item, const char *key, const char *separator)
{
	if (strncasecmp(item, key, strlen(key)))
		return NULL;
	item += strlen(key);
	item += strspn(item, " \t");
	if (strncmp(item, separator, strlen(separator)))
		return NULL;
	item += strlen(separator);
	return item + strspn(item, " \t");
}

/* the value of @key in a setting such as "CONTROLLER:PLAINTEXT,EXTERNAL:SSL"; NULL without it */
static char *mapped(const struct kb_server_file *file, const char *setting, const char *key, const char *separator)
{
	const struct kb_property *prop = kb_properties_find(&file->props, setting);
	const char *next = prop ? prop->value : "";
	const char *value;
	char *item;

	while ((item = take_item(next, &next))) {
		value = value_of(item, key, separator);
		if (value)
			return memmove(item, value, strlen(value) + 1);
		free(item);
	}
	return NULL;
}

/* the NAME of a listener NAME://HOST:PORT, to be freed */
static char *name_of(const char *listener)
{
	return kb_asprintf("%.*s", (int)strcspn(listener, ": \t"), listener);
}

static bool is_controllers(const struct kb_server_file *file, const char *name)
{
	const struct kb_property *prop = kb_properties_find(&file->props, "controller.listener.names");
	const char *next = prop ? prop->value : "";
	bool found = false;
	char *item;

	while (!found && (item = take_item(next, &next))) {
		found = !strcasecmp(item, name);
		free(item);
	}
	return found;
}

/* why a listener with TLS cannot be had; NULL: it can */
static const char *lacks_for_tls(const struct kb_server_file *file)
{
	const struct kb_property *type = kb_properties_find(&file->props, "ssl.keystore.type");
	const struct kb_property *store = kb_properties_find(&file->props, "ssl.keystore.location");

	if (kb_opt_has("certificate"))
		return NULL;
	if (!store)
		store = kb_properties_find(&file->props, "ssl.keystore.certificate.chain");
	if (!store || !store->value[0])
		return kb_node_has_certificate(file->daemon) ? NULL : "ssl.keystore.location is not set";
	if (type && strcasecmp(type->value, "PEM"))
		return "ssl.keystore.type must be PEM; 'openssl pkcs12 -nodes' converts a PKCS#12 file";
	/* Kafka takes the text itself, too */
	return store->value[0] == '-' ? "ssl.keystore.certificate.chain must be the path of a file" : NULL;
}

/* which mechanisms sasl.enabled.mechanisms has, as kbroker_sasl_mechanism; all without it */
static unsigned int enabled_mechanisms(const struct kb_server_file *file)
{
	const struct kb_property *prop = kb_properties_find(&file->props, "sasl.enabled.mechanisms");
	const char *next = prop ? prop->value : "";
	unsigned int set = prop ? 0 : KB_MECHANISMS_ALL;
	char *item;

	while ((item = take_item(next, &next))) {
		set |= kb_mechanism_parse(item);
		free(item);
	}
	return set;
}

/* why a listener with the protocol @as cannot be had; NULL: it can */
static const char *lacks_for(const struct kb_server_file *file, const char *as)
{
	bool sasl = !strncasecmp(as, "SASL_", 5);

	if (sasl)
		as += 5;
	if (strcasecmp(as, "PLAINTEXT") && strcasecmp(as, "SSL"))
		return "the supported protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL";
	if (sasl && !enabled_mechanisms(file))
		return "sasl.enabled.mechanisms has none of SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN";
	if (sasl && enabled_mechanisms(file) == KBROKER_SASL_MECHANISM_PLAIN && strcasecmp(as, "SSL"))
		return "PLAIN sends the password, so it needs SASL_SSL";
	return strcasecmp(as, "SSL") ? NULL : lacks_for_tls(file);
}

/* how a listener with the protocol @as, which can be had, begins on the command line */
static const char *prefix_of(const char *as)
{
	bool sasl = !strncasecmp(as, "SASL_", 5);

	if (!strcasecmp(sasl ? as + 5 : as, "SSL"))
		return sasl ? "SASL_SSL://" : "SSL://";
	return sasl ? "SASL_PLAINTEXT://" : "";
}

/* Does the cluster expect this broker where it would listen on @text, [HOST][:PORT]? */
static bool is_clusters(const struct kb_server_file *file, const char *text)
{
	char address[KBROKER_HOST_MAX + 1], port[8], host[KBROKER_HOST_MAX + 1];
	const char *colon = strrchr(text, ':');

	if (!file->daemon)
		return false;
	kb_read_key(file->daemon, "daemon.conf", "broker.address", address, sizeof(address));
	kb_read_key(file->daemon, "daemon.conf", "broker.port", port, sizeof(port));
	if (colon && strchr(colon, ']'))
		colon = NULL;
	if (strcmp(colon ? colon + 1 : "9092", port))
		return false;
	text += *text == '[';
	snprintf(host, sizeof(host), "%.*s", (int)(colon ? colon - text : (long)strlen(text)), text);
	host[strcspn(host, "]")] = '\0';
	return !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::") || !strcmp(host, address);
}

/*
 * Add a listener if it is one for clients. Those with an address to advertise come
 * first (@advertised), since the nth --advertised-listener belongs to the nth --listener.
 * A member of a cluster has one already.
 */
static int take_listener(struct kb_server_file *file, const char *text, bool advertised)
{
	const char *sep = strstr(text, "://");
	char *name, *protocol, *public;
	const char *as;
	int ret = KB_OK;

	if (!sep || sep == text)
		return kb_fail(EINVAL, NULL, "'%s' is not a listener like PLAINTEXT://:9092", text);
	name = name_of(text);
	protocol = mapped(file, "listener.security.protocol.map", name, ":");
	public = mapped(file, "advertised.listeners", name, "://");
	as = protocol ? protocol : name;
	if (is_controllers(file, name)) {
		if (!advertised)
			kb_remark("listener %s has no effect: " BY_DAEMON, text);
	} else if (lacks_for(file, as)) {
		if (!advertised)
			kb_remark("listener %s has no effect: %s", text, lacks_for(file, as));
	} else if (file->daemon && !strcasecmp(as, "PLAINTEXT")) {
		if (!advertised)
			kb_remark("listener %s has no effect: %s it listens where its cluster expects it", text,
				  kb_node_listens_with_tls(file->daemon) ? "with TLS" : "without TLS");
	} else if (!kb_listener_is_valid(sep + 3)) {
		ret = kb_fail(EINVAL, NULL, "'%s' is not a listener like PLAINTEXT://:9092", text);
	} else if (is_clusters(file, sep + 3) &&
		   (!strcasecmp(as, "SASL_PLAINTEXT") || kb_node_listens_with_tls(file->daemon))) {
		file->sasl |= !strncasecmp(as, "SASL_", 5);
		if (public && !advertised)
			kb_remark("advertised address %s has no effect: the cluster keeps that of this listener",
				  public);
	} else if (advertised == !!public) {
		kb_opt_set("listener", kb_asprintf("%s%s", prefix_of(as), sep + 3));
		if (public)
			kb_opt_set("advertised-listener", kb_strdup(public));
	}
	free(public);
	free(protocol);
	free(name);
	return ret;
}

static int take_listeners(struct kb_server_file *file, const struct kb_property *prop)
{
	int advertised, ret = KB_OK;
	const char *next;
	char *item;

	if (kb_opt_has("listener"))
		return KB_OK;
	file->listeners_line = prop->line;
	for (advertised = 1; advertised >= 0; advertised--) {
		next = prop->value;
		while (ret == KB_OK && (item = take_item(next, &next))) {
			ret = take_listener(file, item, advertised);
			free(item);
		}
	}
	return ret;
}

/* ---- TLS ---- */

/* the path that the setting @name has becomes the option */
static int take_pem(struct kb_server_file *file, const char *name, const char *option)
{
	const struct kb_property *prop = kb_properties_find(&file->props, name);

	if (!prop || kb_opt_has(option))
		return KB_OK;
	set_where(file, prop->line);
	if (!prop->value[0] || prop->value[0] == '-' || strstr(prop->value, "-----BEGIN"))
		return kb_fail(EINVAL, NULL, "%s must be the path of a PEM file", name);
	kb_opt_set(option, prop->value);
	return KB_OK;
}

static int take_client_auth(struct kb_server_file *file)
{
	static const char *const words[] = { "none", "requested", "required" };
	const struct kb_property *prop = kb_properties_find(&file->props, "ssl.client.auth");
	const struct kb_property *type = kb_properties_find(&file->props, "ssl.truststore.type");
	size_t i;
	int ret;

	/* as in Kafka, whose brokers need a truststore for each other, too */
	if (!prop || !strcasecmp(prop->value, "none") || kb_opt_has("client-auth"))
		return KB_OK;
	for (i = 0; i < ARRAY_SIZE(words) && strcasecmp(prop->value, words[i]); i++)
		;
	set_where(file, prop->line);
	if (i == ARRAY_SIZE(words))
		return kb_fail(EINVAL, NULL, "ssl.client.auth must be none, requested or required, not '%s'",
			       prop->value);
	if (type && strcasecmp(type->value, "PEM")) {
		set_where(file, type->line);
		return kb_fail(EINVAL, "'openssl pkcs12 -nokeys' converts a PKCS#12 file",
			       "ssl.truststore.type must be PEM, not %s", type->value);
	}
	ret = take_pem(file, "ssl.truststore.location", "client-ca");
	if (ret == KB_OK)
		ret = take_pem(file, "ssl.truststore.certificates", "client-ca");
	set_where(file, prop->line);
	if (ret == KB_OK && !kb_opt_has("client-ca"))
		return kb_fail(EINVAL, NULL, "ssl.client.auth=%s needs ssl.truststore.location", prop->value);
	kb_opt_set("client-auth", words[i]);
	return ret;
}

static void take_mechanisms(struct kb_server_file *file)
{
	unsigned int set = enabled_mechanisms(file);

	if (kb_opt_has("sasl-mechanism") || set == KB_MECHANISMS_ALL)
		return;
	if (set & KBROKER_SASL_MECHANISM_SCRAM_SHA_256)
		kb_opt_set("sasl-mechanism", "scram-sha-256");
	if (set & KBROKER_SASL_MECHANISM_SCRAM_SHA_512)
		kb_opt_set("sasl-mechanism", "scram-sha-512");
	if (set & KBROKER_SASL_MECHANISM_PLAIN)
		kb_opt_set("sasl-mechanism", "plain");
}

static void take_principal_rules(struct kb_server_file *file)
{
	const struct kb_property *prop = kb_properties_find(&file->props, "ssl.principal.mapping.rules");

	if (!prop || !prop->value[0] || !strcasecmp(prop->value, "DEFAULT") || kb_opt_has("principal-rules"))
		return;
	if (kb_opt_has("client-ca"))
		kb_opt_set("principal-rules", prop->value);
	else
		ignore(file, prop, NO_CERTIFICATES);
}

/* the settings of TLS, once the listeners are known */
static int take_tls(struct kb_server_file *file)
{
	int ret = KB_OK;

	if (!kb_listeners_have_tls() && !kb_node_listens_with_tls(file->daemon))
		return KB_OK;
	if (!kb_opt_has("certificate")) {
		ret = take_pem(file, "ssl.keystore.location", "certificate");
		if (ret == KB_OK)
			ret = take_pem(file, "ssl.keystore.certificate.chain", "certificate");
		if (ret == KB_OK)
			ret = take_pem(file, "ssl.keystore.key", "key");
	}
	return ret == KB_OK ? take_client_auth(file) : ret;
}

/*
 * Does @prop ask one listener for certificates of clients, or name them there? To ignore that would let in
 * everybody whom it keeps out.
 */
static bool asks_for_certificates(const struct kb_property *prop)
{
	static const char prefix[] = "listener.name.", auth[] = ".ssl.client.auth", trust[] = ".ssl.truststore.";

	if (strncmp(prop->name, prefix, strlen(prefix)))
		return false;
	return strstr(prop->name, trust) || strstr(prop->name, ".ssl.principal.mapping.rules") ||
	       (strstr(prop->name, auth) && strcasecmp(prop->value, "none"));
}

/* ---- settings that belong to others ---- */

/* each address to advertise needs a listener of its name */
static void check_advertised(struct kb_server_file *file, const struct kb_property *prop)
{
	const char *next = prop->value;
	char *item, *name, *listener;

	set_where(file, prop->line);
	while ((item = take_item(next, &next))) {
		name = name_of(item);
		listener = mapped(file, "listeners", name, "://");
		if (!listener)
			kb_remark("advertised address %s has no effect: listeners has no listener %s", item, name);
		free(listener);
		free(name);
		free(item);
	}
}

static bool has_sasl(const struct kb_server_file *file)
{
	const char *text;
	size_t i;

	for (i = 0; (text = kb_opt_nth("listener", i)); i++)
		if (!strncasecmp(text, "SASL_", 5))
			return true;
	/* a member's own listener is added later */
	return file->daemon;
}

/* why @name, one of own[], is left without a listener to apply to; NULL: it is not */
static const char *lacks_listener(const struct kb_server_file *file, const char *name)
{
	if (matches("ssl.*", name) && !kb_listeners_have_tls() && !kb_node_listens_with_tls(file->daemon))
		return "no listener has TLS";
	if (matches("ssl.truststore.*", name) && !kb_opt_has("client-ca"))
		return NO_CERTIFICATES;
	if (matches("sasl.*", name) && !has_sasl(file))
		return "no listener has SASL";
	if (strstr(name, "listener") && !kb_properties_find(&file->props, "listeners"))
		return "listeners is not set, and unlike Kafka, kbroker has no listener by default";
	return NULL;
}

static void check_dependent(struct kb_server_file *file)
{
	const struct kb_property *prop;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(own); i++) {
		prop = kb_properties_find(&file->props, own[i]);
		/* take_principal_rules() has seen to that one */
		if (!prop || !strcmp(own[i], "ssl.principal.mapping.rules"))
			continue;
		if (lacks_listener(file, own[i]))
			ignore(file, prop, lacks_listener(file, own[i]));
		else if (!strcmp(own[i], "advertised.listeners"))
			check_advertised(file, prop);
	}
}

/* ---- files ---- */

static int take(struct kb_server_file *file, const struct kb_property *prop)
{
	const struct kb_property *last = kb_properties_find(&file->props, prop->name);
	const struct known *config = find_known(prop->name);
	char *why;
	size_t i;

	if (last != prop) {
		why = kb_asprintf("line %u sets it again", last->line);
		ignore(file, prop, why);
		free(why);
		return KB_OK;
	}
	set_where(file, prop->line);
	if (config)
		return take_config(file, prop, config);
	if (!strcmp(prop->name, "log.dirs") || !strcmp(prop->name, "log.dir"))
		return take_dir(file, prop);
	if (!strcmp(prop->name, "node.id") || !strcmp(prop->name, "broker.id"))
		return take_id(file, prop);
	if (!strcmp(prop->name, "listeners"))
		return take_listeners(file, prop);
	if (asks_for_certificates(prop))
		return kb_fail(EINVAL,
			       "all TLS listeners of the file have the same ssl.client.auth, truststore and rules",
			       "%s is not supported", prop->name);
	/* take_listeners() and take_tls() look into the others */
	for (i = 0; i < ARRAY_SIZE(own); i++)
		if (!strcmp(prop->name, own[i]))
			return KB_OK;
	ignore_unknown(file, prop);
	return KB_OK;
}

static int read_file(struct kb_server_file *file)
{
	int fd = open(file->path, O_RDONLY | O_CLOEXEC), err = fd < 0 ? errno : 0;
	char *text = kb_alloc(FILE_MAX + 1);
	const char *why = NULL;
	size_t size = 0;
	ssize_t n = 1;

	while (!err && n && size <= FILE_MAX) {
		n = read(fd, text + size, FILE_MAX + 1 - size);
		if (n < 0)
			err = errno;
		else
			size += (size_t)n;
	}
	if (fd >= 0)
		close(fd);
	if (!err && size > FILE_MAX)
		err = EFBIG;
	if (!err)
		why = kb_properties_parse(&file->props, text, size);
	free(text);
	if (err)
		return kb_fail(err, NULL, "cannot read the configuration file %s: %s", file->path, strerror(err));
	if (why) {
		set_where(file, file->props.bad_line);
		return kb_fail(EINVAL, NULL, "%s", why);
	}
	return KB_OK;
}

/* Does @text name the setting, and not only one whose name begins or ends the same way? */
static bool mentions(const char *text, const char *name)
{
	const char *at = strstr(text, name);

	if (!at || (at > text && at[-1] == '.'))
		return false;
	at += strlen(name);
	return !isalnum((unsigned char)at[at[0] == '.']);
}

/* kb.blame: the line that the error @text is about */
static void blame(void *arg, const char *text)
{
	struct kb_server_file *file = arg;
	const struct kb_property *advertised = kb_properties_find(&file->props, "advertised.listeners");
	unsigned int line = 0;
	size_t i;

	if (file->dir_line && strstr(text, kb_opt_get("dir")))
		line = file->dir_line;
	else if (file->listeners_line && advertised && strstr(text, "--advertised-listener:"))
		line = advertised->line;
	else if (file->listeners_line &&
		 (strstr(text, "listen") || strstr(text, "cannot resolve") || strstr(text, "is not HOST:PORT")))
		line = file->listeners_line;
	for (i = 0; !line && i < file->props.count; i++)
		if (find_known(file->props.list[i].name) && mentions(text, file->props.list[i].name))
			line = kb_properties_find(&file->props, file->props.list[i].name)->line;
	set_where(file, line);
}

/**
 * kb_server_file_load() - turn the file of --config into options
 * @file: result, to be freed after an error, too
 * @daemon: directory of the daemon if this broker belongs to a cluster, or NULL
 *
 * Until it is freed, errors that are about one of its lines begin with that line's number.
 * Return: KB_OK, also without a file, or KB_USAGE or KB_REFUSED (reported).
 */
int kb_server_file_load(struct kb_server_file *file, const char *daemon)
{
	const char *text, *path = NULL;
	int ret = KB_OK;
	size_t i;

	memset(file, 0, sizeof(*file));
	file->daemon = daemon;
	for (i = 0; (text = kb_opt_nth("config", i)); i++) {
		if (!kb_config_is_file(text))
			continue;
		if (path)
			return kb_usage("--config: only one of %s and %s can be the broker's file", path, text);
		path = text;
	}
	if (!path)
		return KB_OK;
	file->path = realpath(path, NULL);
	if (!file->path)
		file->path = kb_strdup(path);
	ret = read_file(file);
	for (i = 0; ret == KB_OK && i < file->props.count; i++)
		ret = take(file, &file->props.list[i]);
	if (ret == KB_OK)
		take_mechanisms(file);
	if (ret == KB_OK)
		ret = take_tls(file);
	if (ret == KB_OK) {
		take_principal_rules(file);
		check_dependent(file);
	}
	set_where(file, 0);
	kb.blame = blame;
	kb.blame_arg = file;
	return ret;
}

void kb_server_file_free(struct kb_server_file *file)
{
	if (kb.blame_arg == file)
		kb.blame = NULL;
	set_where(file, 0);
	kb_properties_free(&file->props);
	free(file->path);
	memset(file, 0, sizeof(*file));
}

/* ---- the file of a running broker ---- */

/**
 * kb_server_file_note() - keep the path for "broker alter" while the broker runs
 * @file: file
 * @broker: the broker's name
 */
void kb_server_file_note(const struct kb_server_file *file, const char *broker)
{
	char *path = kb_asprintf(RUN_DIR "/%s.conf", broker);

	unlink(path);
	/* without it "alter" says nothing about the file */
	if (file->path && (!mkdir(RUN_DIR, 0755) || errno == EEXIST) && symlink(file->path, path))
		kb_remark("cannot create %s: %s", path, strerror(errno));
	free(path);
}

/**
 * kb_server_file_of() - read the file with which a running broker was started
 * @file: result, to be freed
 * @broker: the broker's name
 *
 * Return: KB_OK, or KB_REFUSED without a file, or if it is wrong by now (reported).
 */
int kb_server_file_of(struct kb_server_file *file, const char *broker)
{
	char *path = kb_asprintf(RUN_DIR "/%s.conf", broker);
	int ret;

	memset(file, 0, sizeof(*file));
	file->path = realpath(path, NULL);
	free(path);
	ret = file->path ? read_file(file) : KB_REFUSED;
	set_where(file, 0);
	return ret;
}

/** kb_server_file_is_true() - whether the file @path exists and turns the config @name on */
bool kb_server_file_is_true(const char *path, const char *name)
{
	struct kb_server_file file = { .path = kb_strdup(path) };
	const struct kb_property *prop = NULL;
	bool on;

	if (!access(path, R_OK) && read_file(&file) == KB_OK)
		prop = kb_properties_find(&file.props, name);
	on = prop && !strcasecmp(prop->value, "true");
	kb_server_file_free(&file);
	return on;
}

/**
 * kb_server_file_compare() - say if a change of the running broker is not in its file
 * @file: file
 * @name: config
 * @value: its new value; NULL: it was reset
 */
void kb_server_file_compare(const struct kb_server_file *file, const char *name, const char *value)
{
	const struct kb_property *prop = kb_properties_find(&file->props, name);
	char number[24];

	if (prop && (!value || strcasecmp(prop->value, kb_config_plain(name, value, number))))
		kb_warn("%s sets %s=%s, which returns with the next start: change it there, too", file->path,
			name, prop->value);
	else if (!prop && value)
		kb_remark("%s does not have this change; the broker's directory keeps %s=%s", file->path, name, value);
}
