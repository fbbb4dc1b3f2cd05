// SPDX-License-Identifier: GPL-2.0-or-later
/* A daemon's configuration; see conf.h. */
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/base64.h"
#include "common/keyvalue.h"
#include "common/text.h"
#include "conf.h"
#include "kbrokerd/net/tls_files.h"
#include "kbrokerd/raft/raft.h"

__attribute__((format(printf, 3, 4)))
static int refuse(char *why, int err, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(why, KBD_WHY_CONF, fmt, ap);
	va_end(ap);
	return err;
}

static bool number(const char *value, unsigned long max, unsigned long *result)
{
	char *end;

	errno = 0;
	*result = strtoul(value, &end, 10);
	return isdigit((unsigned char)*value) && !*end && !errno && *result <= max;
}

/* Parse a timeout of at least @min ms, or 0 for the default. */
static bool time_ms(const char *value, unsigned long min, unsigned int *result)
{
	unsigned long n;

	if (!number(value, 600000, &n) || (n && n < min))
		return false;
	*result = n;
	return true;
}

static bool text(const char *value, char *to, size_t size)
{
	return (size_t)snprintf(to, size, "%s", value) < size;
}

static bool address(const char *value, char *to)
{
	return text(value, to, KBD_DAEMON_ADDRESS_MAX + 1) && kbd_is_address(value);
}

static bool take_tls(void *arg, const char *key, const char *value, bool *known)
{
	static const char *const modes[] = KBD_TLS_MODES;
	struct kbd_tls_conf *conf = arg;

	if (!strcmp(key, "certificate"))
		return text(value, conf->certificate, sizeof(conf->certificate));
	if (!strcmp(key, "key"))
		return text(value, conf->key, sizeof(conf->key));
	if (!strcmp(key, "ca"))
		return text(value, conf->ca, sizeof(conf->ca));
	if (strcmp(key, "mode")) {
		*known = false;
		return true;
	}
	for (conf->mode = 0; conf->mode <= KBROKER_CLUSTER_TLS_REQUIRED; conf->mode++)
		if (!strcasecmp(value, modes[conf->mode]))
			return true;
	return false;
}

static bool take_node(void *arg, const char *key, const char *value, bool *known)
{
	struct kbd_conf *conf = arg;
	struct kbd_endpoint *at = &conf->endpoint;
	unsigned long n = 0;
	bool fits;

	if (!strcmp(key, "cluster.id"))
		return !kbr_uuid_parse(value, conf->self.cluster);
	if (!strcmp(key, "broker"))
		return text(value, conf->broker, sizeof(conf->broker));
	if (!strcmp(key, "listen"))
		return address(value, conf->listen) && !kbd_address(value, &(struct sockaddr_storage){ 0 });
	if (!strcmp(key, "advertised"))
		return address(value, conf->self.address);
	if (!strcmp(key, "join"))
		return address(value, conf->join);
	if (!strcmp(key, "broker.address"))
		return text(value, at->address, sizeof(at->address));
	if (!strcmp(key, "broker.host"))
		return text(value, at->host, sizeof(at->host));
	if (!strcmp(key, "rack"))
		return text(value, at->rack, sizeof(at->rack));
	if (!strcmp(key, "broker.dir"))
		return text(value, conf->broker_dir, sizeof(conf->broker_dir));
	/* Only "kbroker broker start" uses these keys. */
	if (!strcmp(key, "broker.user") || !strcmp(key, "broker.sasl") || !strcmp(key, "broker.data.only"))
		return true;
	if (!strcmp(key, "node.id")) {
		fits = number(value, KBROKER_ID_MAX, &n);
		conf->self.id = n;
	} else if (!strcmp(key, "broker.port")) {
		fits = number(value, 65535, &n);
		at->port = n;
	} else if (!strcmp(key, "broker.host.port")) {
		fits = number(value, 65535, &n);
		at->host_port = n;
	} else if (!strcmp(key, "session.timeout.ms")) {
		fits = time_ms(value, 2 * KBD_HEARTBEAT_MS, &conf->session_ms);
	} else if (!strcmp(key, "election.timeout.ms")) {
		fits = time_ms(value, KBD_RAFT_HEARTBEAT_MS, &conf->election_ms);
	} else if (!strcmp(key, "log.wait.ms")) {
		fits = time_ms(value, 1000, &conf->log_wait_ms);
	} else if (!strcmp(key, "broker.tls")) {
		fits = number(value, 1, &n);
		conf->self.clients_tls = n;
	} else if (!strcmp(key, "nat")) {
		fits = number(value, 1, &n);
		conf->nat = n;
	} else if (!strcmp(key, "level")) {
		/* Stored files may have this key, which has no effect. */
		fits = true;
	} else if (!strcmp(key, "bootstrap") || !strcmp(key, "witness")) {
		fits = number(value, 1, &n);
		if (*key == 'b')
			conf->bootstrap = n;
	} else {
		*known = false;
		return true;
	}
	return fits;
}

/** struct source - @take and @conf get the lines of @path; @why gets an error message */
struct source {
	kbd_taker take;
	void *conf;
	const char *path;
	char *why;
};

static int take_line(void *arg, const struct kt_keyvalue *line)
{
	const struct source *from = arg;
	const char *path = from->path, *key = line->key;
	unsigned int at = line->number;
	char *why = from->why;
	bool known = true;

	if (line->flaw)
		return refuse(why, -EINVAL, "%s:%u: the line %s", path, at, line->flaw);
	if (!line->value && (!*key || *key == '#'))
		return 0;
	if (!line->value)
		return refuse(why, -EINVAL, "%s:%u: '%s' is not a line KEY=VALUE", path, at, key);
	if (!from->take(from->conf, key, line->value, &known))
		return refuse(why, -EINVAL, "%s:%u: invalid value for %s: '%s'", path, at, key,
			      line->value);
	if (!known)
		return refuse(why, -EINVAL, "%s:%u: unknown key '%s'", path, at, key);
	return 0;
}

/* Pass each line of @file to @take, and close the file. */
static int take_lines(kbd_taker take, void *conf, FILE *file, const char *path, char *why)
{
	int err = kt_keyvalue_read(file, take_line, &(struct source){ take, conf, path, why });

	if (!err && (ferror(file) || !feof(file)))
		err = refuse(why, -EIO, "cannot read %s: %s", path, strerror(errno));
	fclose(file);
	return err;
}

int kbd_conf_read_lines(kbd_taker take, void *arg, const char *path, char *why)
{
	FILE *file = fopen(path, "re");

	if (file)
		return take_lines(take, arg, file, path, why);
	return errno == ENOENT ? 0 : refuse(why, -errno, "cannot read %s: %s", path, strerror(errno));
}

int kbd_conf_read_tls(struct kbd_tls_conf *conf, const char *path, char *why)
{
	FILE *file = fopen(path, "re");
	int err;

	memset(conf, 0, sizeof(*conf));
	if (!file)
		return errno == ENOENT ? 0 : refuse(why, -errno, "cannot read %s: %s", path, strerror(errno));
	/* Require a mode, so that a truncated file cannot switch TLS off. */
	conf->mode = UINT8_MAX;
	err = take_lines(take_tls, conf, file, path, why);
	if (!err && conf->mode == UINT8_MAX)
		err = refuse(why, -EINVAL, "%s: mode is missing", path);
	if (!err && (*conf->certificate ? !*conf->ca : *conf->key))
		err = refuse(why, -EINVAL, "%s: %s is missing", path, *conf->certificate ? "ca" : "certificate");
	return err;
}

bool kbd_conf_read_life(const char *dir, u32 *life)
{
	char path[256];
	FILE *file;

	snprintf(path, sizeof(path), "%s/" KBD_JOINED, dir);
	file = fopen(path, "re");
	if (!file || fscanf(file, "%u", life) != 1)
		*life = 0;
	if (!file)
		return false;
	fclose(file);
	return true;
}

static int take_defaults(struct kbd_conf *conf, char *why)
{
	static const char name[] = "KBROKERD_DEFAULTS";
	char words[1024], *rest = words;
	int err = 0;

	if (!text(getenv(name) ?: "", words, sizeof(words)))
		return refuse(why, -EINVAL, "%s is too long", name);
	for (unsigned int at = 1; rest && !err; at++) {
		struct kt_keyvalue word = kt_keyvalue_split(strsep(&rest, KT_SPACES));

		word.number = at;
		err = take_line(&(struct source){ take_node, conf, name, why }, &word);
	}
	return err;
}

int kbd_conf_read(struct kbd_conf *conf, const char *dir, char *why)
{
	static const u8 none[sizeof(conf->self.cluster)];
	char path[256];
	FILE *file;
	int err;

	memset(conf, 0, sizeof(*conf));
	conf->self.id = -1;
	if (!text(dir, conf->dir, sizeof(conf->dir)))
		return refuse(why, -ENAMETOOLONG, "the path of the directory is too long");
	err = take_defaults(conf, why);
	if (err)
		return err;
	snprintf(path, sizeof(path), "%s/daemon.conf", dir);
	file = fopen(path, "re");
	if (!file)
		return refuse(why, -errno, "cannot read %s: %s; 'kbroker cluster init' creates it", path,
			      strerror(errno));
	err = take_lines(take_node, conf, file, path, why);
	if (err)
		return err;
	if (conf->self.id < 0)
		return refuse(why, -EINVAL, "%s: node.id is missing", path);
	if (!memcmp(conf->self.cluster, none, sizeof(none)))
		return refuse(why, -EINVAL, "%s: cluster.id is missing", path);
	if (!*conf->listen)
		return refuse(why, -EINVAL, "%s: listen is missing", path);
	if (!*conf->self.address)
		strcpy(conf->self.address, conf->listen);
	if (*conf->broker && (!*conf->endpoint.address || !conf->endpoint.port))
		return refuse(why, -EINVAL, "%s: broker.address and broker.port are missing", path);
	snprintf(path, sizeof(path), "%s/secret", dir);
	err = kbd_secret_read(path, conf->secret, why, KBD_WHY_CONF);
	if (err)
		return err;
	if (kbd_link_key(conf->secret, sizeof(conf->secret), conf->self.key))
		return refuse(why, -EIO, "cannot derive a key from the secret");
	return 0;
}
