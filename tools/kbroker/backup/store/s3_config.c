// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings of an S3 store; see s3_config.h. Each setting comes from the first source that
 * has it, but the three parts of the credentials always from one source.
 *
 * No message quotes a value, or a line of a file: a secret may have been put in the wrong place.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/store/s3_config.h"
#include "backup/store/s3_text.h"
#include "common/text.h"
#include "host/mounts.h"
#include "kbroker.h"

#define FILE_BYTES_MAX		(1 << 20)
#define VALUE_BYTES_MAX		8192
#define PREFIX_BYTES_MAX	512
/* The name of systemd's credential */
#define CREDENTIAL		"s3"

#define LOWER_AND_DIGITS	"abcdefghijklmnopqrstuvwxyz0123456789"
#define NAME_CHARACTERS		"ABCDEFGHIJKLMNOPQRSTUVWXYZ" LOWER_AND_DIGITS "._-"

#define HINT_CREDENTIALS \
	"put access_key_id and secret_access_key into a file, and name it with --s3-config; see 'man kbroker-backup'"

#define NAMES_MAX		5

/* The credentials come first. */
enum setting { KEY_ID, SECRET, TOKEN, ENDPOINT, REGION, CA_BUNDLE, STYLE, ATTEMPTS, STALL, SERVICES, SETTINGS };

static const struct {
	const char *names[NAMES_MAX];
	const char *variables[2];
} settings[SETTINGS] = {
	[KEY_ID] = { { "access_key_id", "access_key" }, { "AWS_ACCESS_KEY_ID" } },
	[SECRET] = { { "secret_access_key", "secret_key" }, { "AWS_SECRET_ACCESS_KEY" } },
	[TOKEN] = { { "session_token" }, { "AWS_SESSION_TOKEN" } },
	[ENDPOINT] = { { "endpoint_url", "endpoint", "endpoint_url_s3", "host_base", "url" },
		       { "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL" } },
	[REGION] = { { "region", "default_region" }, { "AWS_REGION", "AWS_DEFAULT_REGION" } },
	[CA_BUNDLE] = { { "ca_bundle" }, { "AWS_CA_BUNDLE" } },
	[STYLE] = { { "addressing_style" } },
	[ATTEMPTS] = { { "max_attempts" }, { "AWS_MAX_ATTEMPTS" } },
	[STALL] = { { "stall_seconds" } },
	[SERVICES] = { { "services" } },
};

/**
 * struct values - the settings of one source, or of all
 * @text: each value, or NULL
 * @origin: the source of each one, for messages
 */
struct values {
	char *text[SETTINGS];
	char *origin[SETTINGS];
};

/**
 * struct reading - one pass over a file
 * @path: the file
 * @section: the section that counts, besides the lines before the first one
 * @values: result
 * @found: the file has settings in that section
 * @first: the first section that has settings, or NULL
 * @several: another one has settings, too
 * @check: warn of names that are not known
 * @empty_endpoint: number of a line that names an endpoint without a value, or 0
 */
struct reading {
	const char *path;
	const char *section;
	struct values *values;
	bool found;
	char *first;
	bool several;
	bool check;
	unsigned int empty_endpoint;
};

static void forget(char *text)
{
	if (text)
		explicit_bzero(text, strlen(text));
	free(text);
}

static void release_values(struct values *v)
{
	int i;

	for (i = 0; i < SETTINGS; i++) {
		forget(v->text[i]);
		free(v->origin[i]);
	}
	memset(v, 0, sizeof(*v));
}

static void set_value(struct values *v, int i, const char *text, const char *origin)
{
	forget(v->text[i]);
	free(v->origin[i]);
	v->text[i] = kb_strdup(text);
	v->origin[i] = kb_strdup(origin);
}

/* Add what @all lacks, and release @one. */
static void merge(struct values *all, struct values *one)
{
	bool credentials = !all->text[KEY_ID] && !all->text[SECRET] && (one->text[KEY_ID] || one->text[SECRET]);
	int i;

	for (i = 0; i < SETTINGS; i++)
		if (one->text[i] && (i <= TOKEN ? credentials : !all->text[i]))
			set_value(all, i, one->text[i], one->origin[i]);
	release_values(one);
}

static const char *variable(const char *name)
{
	const char *value = name ? getenv(name) : NULL;

	return value && *value ? value : NULL;
}

static void read_environment(struct values *all)
{
	struct values one = { 0 };
	const char *value;
	int i, j;

	for (i = 0; i < SETTINGS; i++)
		for (j = 0; j < 2 && !one.text[i]; j++) {
			value = variable(settings[i].variables[j]);
			if (value) {
				char *copy = kb_strdup(value);
				size_t len = strlen(copy);

				set_value(&one, i, kt_text_trim(copy, len, len + 1), "the environment");
				forget(copy);
			}
		}
	merge(all, &one);
}

static void take_line(void *arg, const struct kb_ini_line *line)
{
	const char *known[NAMES_MAX * SETTINGS], *meant;
	struct reading *r = arg;
	size_t count = 0;
	int i, j;

	if (line->section[0]) {
		if (!r->first)
			r->first = kb_strdup(line->section);
		r->several |= strcmp(r->first, line->section) != 0;
		if (strcmp(line->section, r->section))
			return;
		r->found = true;
	}
	for (i = 0; i < SETTINGS; i++)
		for (j = 0; j < NAMES_MAX && settings[i].names[j]; j++) {
			if (!strcmp(line->name, settings[i].names[j])) {
				if (*line->value)
					set_value(r->values, i, line->value, r->path);
				else if (i == ENDPOINT)
					r->empty_endpoint = line->number;
				return;
			}
			known[count++] = settings[i].names[j];
		}
	/* These say nothing about the store: rclone's kind of remote, and what AWS's own command prints. */
	if (!r->check || !*line->value || !strcmp(line->name, "type") || !strcmp(line->name, "output"))
		return;
	meant = kb_guess(line->name, known, count);
	if (meant)
		kb_warn("line %u of %s is ignored: its name resembles %s", line->number, r->path, meant);
	else
		kb_warn("line %u of %s is ignored: kbroker has no such setting", line->number, r->path);
}

static int parse(struct reading *r, const char *text, size_t len)
{
	char *copy = kb_alloc(len + 1);
	unsigned int line;
	const char *why;

	memcpy(copy, text, len);
	why = kb_s3_ini_parse(copy, len, take_line, r, &line);
	explicit_bzero(copy, len);
	free(copy);
	if (!why && r->check && r->empty_endpoint)
		return kb_fail(EINVAL, "name the server, or remove the line to use Amazon's",
			       "%s, line %u: the endpoint is empty", r->path, r->empty_endpoint);
	return why ? kb_fail(EINVAL, NULL, "%s, line %u: %s", r->path, line, why) : KB_OK;
}

/**
 * struct search - the search for settings
 * @values: the settings found so far
 * @profile: the profile that the environment names, or NULL
 * @profile_found: a file has it
 */
struct search {
	struct values values;
	const char *profile;
	bool profile_found;
};

/* @own: the file is meant for kbroker, so its only section counts whatever its name */
static int read_text(struct search *s, const char *text, size_t len, bool own, struct reading *r)
{
	struct values *one = r->values;
	char *services;
	int ret;

	r->section = s->profile ? s->profile : "default";
	r->check = own;
	ret = parse(r, text, len);
	s->profile_found |= r->found;
	if (ret == KB_OK && own && r->first && !r->found) {
		if (r->several || s->profile)
			return kb_fail(ENOENT, "the variable AWS_PROFILE chooses one of its sections",
				       "%s has no profile %s", r->path, r->section);
		r->section = r->first;
		ret = parse(r, text, len);
	}
	if (ret != KB_OK || !one->text[SERVICES])
		return ret;
	services = kb_asprintf("services %s", one->text[SERVICES]);
	r->section = services;
	r->check = false;
	ret = parse(r, text, len);
	free(services);
	return ret;
}

/* The file can be a pipe. Return: its length, up to FILE_BYTES_MAX + 1, or a negative errno */
static ssize_t load(const char *path, char *text, struct stat *st)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t len = 0, n;

	if (fd < 0)
		return -errno;
	n = fstat(fd, st) ? -1 : 1;
	while (n > 0 && len <= FILE_BYTES_MAX) {
		n = read(fd, text + len, (size_t)(FILE_BYTES_MAX + 1 - len));
		len += n;
	}
	if (n < 0)
		len = -errno;
	close(fd);
	return len;
}

static int read_file(struct search *s, const char *path, bool own)
{
	char *text = kb_alloc(2 * FILE_BYTES_MAX);
	struct values one = { 0 };
	struct reading r = { .path = path, .values = &one };
	struct stat st = { 0 };
	ssize_t len = load(path, text, &st);
	int ret = KB_OK;

	if (len > FILE_BYTES_MAX)
		ret = kb_fail(EFBIG, NULL, "%s has more than 1 MiB: it is not a file with the settings of S3", path);
	else if (len >= 0)
		ret = read_text(s, text, kt_text_decode(text, (size_t)len, 2 * FILE_BYTES_MAX), own, &r);
	else if (own || (len != -ENOENT && len != -ENOTDIR && len != -EACCES))
		ret = kb_fail((int)-len, NULL, "cannot read %s: %s", path, strerror((int)-len));
	if (ret == KB_OK && one.text[SECRET] && S_ISREG(st.st_mode) && st.st_mode & 0004)
		kb_warn("every user of this machine can read the secret key in %s: change its mode with 'chmod 600'",
			path);
	merge(&s->values, &one);
	if (len > 0)
		explicit_bzero(text, (size_t)(len + len / 2));
	free(text);
	free(r.first);
	return ret;
}

static int read_aws_file(struct search *s, const char *path_variable, const char *name)
{
	const char *home = variable("HOME");
	const struct passwd *user;
	char *path;
	int ret;

	if (variable(path_variable))
		return read_file(s, variable(path_variable), false);
	user = home ? NULL : getpwuid(geteuid());
	if (!home && !user)
		return KB_OK;
	path = kb_asprintf("%s/.aws/%s", home ? home : user->pw_dir, name);
	ret = read_file(s, path, false);
	free(path);
	return ret;
}

static int read_sources(struct search *s, const char *file)
{
	const char *dir = variable("CREDENTIALS_DIRECTORY");
	char *path = dir ? kb_asprintf("%s/" CREDENTIAL, dir) : NULL;
	int ret = KB_OK;

	s->profile = variable("AWS_PROFILE") ?: variable("AWS_DEFAULT_PROFILE");
	if (file)
		ret = read_file(s, file, true);
	if (ret == KB_OK && path && !access(path, F_OK))
		ret = read_file(s, path, true);
	free(path);
	/* A file that has a server and its key is complete: other settings are meant for another server. */
	if (ret != KB_OK || (s->values.text[ENDPOINT] && s->values.text[SECRET]))
		return ret;
	read_environment(&s->values);
	ret = read_aws_file(s, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
	if (ret == KB_OK)
		ret = read_aws_file(s, "AWS_CONFIG_FILE", "config");
	if (ret == KB_OK && s->profile && !s->profile_found && !s->values.text[SECRET])
		ret = kb_fail(ENOENT, HINT_CREDENTIALS, "no file has the profile %s, which AWS_PROFILE names",
			      s->profile);
	return ret;
}

static bool consists_of(const char *text, const char *characters)
{
	return !text[strspn(text, characters)];
}

static int read_url(const char *url, struct kb_s3_config *conf)
{
	const char *rest = url + strlen("s3://");
	size_t len = strcspn(rest, "/");
	char *to, *path, *part, *next;
	int ret = KB_OK;

	if (strpbrk(rest, "@?"))
		return kb_usage("a URL cannot have credentials, since all users can read it; use --s3-config");
	conf->bucket = kb_asprintf("%.*s", (int)len, rest);
	if (strchr(conf->bucket, ':'))
		return kb_usage("the URL of S3 is s3://BUCKET/PREFIX; the server belongs in endpoint_url of --s3-config");
	if (!len || len > 255 || !consists_of(conf->bucket, NAME_CHARACTERS) || conf->bucket[0] == '.')
		return kb_usage("the URL of S3 is s3://BUCKET/PREFIX; a bucket's name has letters, digits, '.' and '-'");
	if (strlen(rest + len) > PREFIX_BYTES_MAX || !consists_of(rest + len, KB_S3_KEY_CHARACTERS))
		return kb_usage("the prefix in the URL of S3 can have %d letters, digits, '.', '_', '-' and '/'",
				PREFIX_BYTES_MAX);
	path = kb_strdup(rest + len);
	conf->prefix = kb_alloc(strlen(path) + 2);
	to = conf->prefix;
	for (part = strtok_r(path, "/", &next); part && ret == KB_OK; part = strtok_r(NULL, "/", &next)) {
		if (!strcmp(part, ".") || !strcmp(part, ".."))
			ret = kb_usage("the prefix in the URL of S3 cannot have '.' or '..' between slashes");
		to += sprintf(to, "%s/", part);
	}
	free(path);
	return ret;
}

static int wrong(const struct values *v, enum setting i, const char *rule)
{
	return kb_fail(EINVAL, NULL, "%s in %s %s", settings[i].names[0], v->origin[i], rule);
}

static int take_number(const struct values *v, enum setting i, unsigned int *number)
{
	const char *text = v->text[i];

	if (!text)
		return KB_OK;
	*number = strlen(text) <= 4 && consists_of(text, "0123456789") ? (unsigned int)atoi(text) : 0;
	return *number && *number <= 1000 ? KB_OK : wrong(v, i, "must be a number from 1 to 1000");
}

static int take_credentials(struct values *v, struct kb_s3_config *conf)
{
	const char *at;
	int i;

	if (!v->text[KEY_ID] && !v->text[SECRET])
		return kb_fail(ENOKEY, HINT_CREDENTIALS,
			       "there is no access key for S3; kbroker takes none from roles, single sign-on or programs");
	if (!v->text[SECRET])
		return wrong(v, KEY_ID, "needs a secret_access_key beside it");
	if (!v->text[KEY_ID])
		return wrong(v, SECRET, "needs an access_key_id beside it");
	for (i = KEY_ID; i <= TOKEN; i++)
		for (at = v->text[i]; at && *at; at++)
			if (*at < (i == SECRET ? ' ' : '!') || *at > '~' || at - v->text[i] >= VALUE_BYTES_MAX)
				return wrong(v, i, "is too long, or has a blank or a character beyond ASCII");
	conf->key_id = kb_strdup(v->text[KEY_ID]);
	conf->secret = kb_strdup(v->text[SECRET]);
	conf->token = v->text[TOKEN] ? kb_strdup(v->text[TOKEN]) : NULL;
	conf->origin = kb_strdup(v->origin[KEY_ID]);
	return KB_OK;
}

static bool ends_with(const char *text, const char *end)
{
	return strlen(text) >= strlen(end) && !strcasecmp(text + strlen(text) - strlen(end), end);
}

/**
 * struct server - the parts of an endpoint
 * @tls: its scheme is https
 * @rest: the text after the scheme
 * @host: its name or address, without brackets
 * @numeric: @host is an address
 * @loopback: @host is this machine
 */
struct server {
	bool tls;
	const char *rest;
	char host[256];
	bool numeric;
	bool loopback;
};

static bool parse_endpoint(const char *text, struct server *s)
{
	const char *host, *at;
	struct in6_addr v6;
	struct in_addr v4;
	size_t len;

	s->tls = strncasecmp(text, "http://", 7);
	s->rest = !s->tls ? text + 7 : !strncasecmp(text, "https://", 8) ? text + 8 : text;
	host = s->rest + (*s->rest == '[');
	len = strspn(host, host > s->rest ? "0123456789abcdefABCDEF:." : NAME_CHARACTERS);
	at = host + len;
	if (!len || len >= sizeof(s->host) || (host > s->rest && *at++ != ']'))
		return false;
	if (*at == ':') {
		size_t digits = strspn(at + 1, "0123456789");

		if (!digits || digits > 5 || atoi(at + 1) > 65535)
			return false;
		at += 1 + digits;
	}
	memcpy(s->host, host, len);
	s->host[len] = '\0';
	s->numeric = true;
	if (inet_pton(AF_INET, s->host, &v4) == 1) {
		s->loopback = ntohl(v4.s_addr) >> 24 == 127;
	} else if (inet_pton(AF_INET6, s->host, &v6) == 1) {
		s->loopback = IN6_IS_ADDR_LOOPBACK(&v6);
	} else {
		s->numeric = false;
		s->loopback = !strcasecmp(s->host, "localhost") || ends_with(s->host, ".localhost");
	}
	return !*at || (*at == '/' && consists_of(at, KB_S3_KEY_CHARACTERS));
}

/* Inside kbroker-serve, this name stands for the host's loopback. */
static bool is_on_host(const struct server *s)
{
	static const char name[] = "host.internal";
	size_t len = strcspn(s->rest, ":/");

	return len == strlen(name) && !strncmp(s->rest, name, len) && !access(KB_GUEST_MARK, F_OK);
}

static int take_endpoint(const struct values *v, struct kb_s3_config *conf)
{
	const char *style = v->text[STYLE] ? v->text[STYLE] : "auto", *scheme;
	bool virtual = !strcasecmp(style, "virtual");
	struct server s;
	size_t len;

	if (v->text[ENDPOINT])
		conf->endpoint = kb_strdup(v->text[ENDPOINT]);
	else
		conf->endpoint = kb_asprintf("https://s3.%s.amazonaws.com%s", conf->region,
					     strncmp(conf->region, "cn-", 3) ? "" : ".cn");
	for (len = strlen(conf->endpoint); len && conf->endpoint[len - 1] == '/'; len--)
		conf->endpoint[len - 1] = '\0';
	if (!parse_endpoint(conf->endpoint, &s))
		return wrong(v, ENDPOINT, "must have the form https://HOST or https://HOST:PORT, without credentials");
	/* Amazon's certificates do not cover a bucket that has a dot in its name. */
	if (!strcasecmp(style, "auto"))
		virtual = !v->text[ENDPOINT] && consists_of(conf->bucket, LOWER_AND_DIGITS "-");
	else if (!virtual && strcasecmp(style, "path"))
		return wrong(v, STYLE, "must be auto, path or virtual");
	if (virtual && s.numeric)
		return wrong(v, STYLE, "is virtual, which needs a host name in endpoint_url, not an address");
	scheme = s.tls ? "https" : "http";
	if (virtual)
		conf->url = kb_asprintf("%s://%s.%s", scheme, conf->bucket, s.rest);
	else
		conf->url = kb_asprintf("%s://%s/%s", scheme, s.rest, conf->bucket);
	conf->loopback = s.loopback;
	if (!s.tls && !s.loopback && !is_on_host(&s))
		kb_warn("%s does not use TLS: others on the network can read and change the records",
			conf->endpoint);
	return KB_OK;
}

unsigned int kb_s3_attempts_default = 10;

static int take_values(struct values *v, struct kb_s3_config *conf)
{
	int ret = take_credentials(v, conf);

	conf->region = kb_strdup(v->text[REGION] ? v->text[REGION] : "us-east-1");
	if (ret == KB_OK && (!conf->region[0] || strlen(conf->region) > 32 ||
			     !consists_of(conf->region, NAME_CHARACTERS)))
		ret = wrong(v, REGION, "must be a name like eu-central-1");
	if (ret == KB_OK && v->text[CA_BUNDLE]) {
		conf->ca_bundle = kb_strdup(v->text[CA_BUNDLE]);
		if (access(conf->ca_bundle, R_OK))
			ret = wrong(v, CA_BUNDLE, "is not the path of a file that can be read");
	}
	conf->attempts = kb_s3_attempts_default;
	conf->stall_s = 30;
	if (ret == KB_OK)
		ret = take_number(v, ATTEMPTS, &conf->attempts);
	if (ret == KB_OK)
		ret = take_number(v, STALL, &conf->stall_s);
	return ret == KB_OK ? take_endpoint(v, conf) : ret;
}

int kb_s3_config_read(const char *url, const char *file, struct kb_s3_config *conf)
{
	struct search s = { 0 };
	int ret;

	memset(conf, 0, sizeof(*conf));
	ret = read_url(url, conf);
	if (ret == KB_OK)
		ret = read_sources(&s, file);
	if (ret == KB_OK)
		ret = take_values(&s.values, conf);
	release_values(&s.values);
	return ret;
}

void kb_s3_config_release(struct kb_s3_config *conf)
{
	free(conf->bucket);
	free(conf->prefix);
	free(conf->endpoint);
	free(conf->url);
	free(conf->region);
	forget(conf->key_id);
	forget(conf->secret);
	forget(conf->token);
	free(conf->origin);
	free(conf->ca_bundle);
}
