// SPDX-License-Identifier: GPL-2.0-or-later
/* Creating, filling and removing the daemon's directory; kbrokerd(8) describes it. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/adopt.h"
#include "cluster/unfinished.h"
#include "common/keyvalue.h"
#include "kbrokerd/files.h"
#include "kbrokerd/raft/opener.h"
#include "kbrokerd/raft/rescue_files.h"
#include "kernel/device.h"

#define NEW_SECRET	"secret.new"

/* Files of a daemon's directory, in the order in which they are removed */
static const char *const names[] = { "daemon.conf", "secret", "pid", "socket", "log", "joined", "raft",
				     NEW_SECRET, KBD_TLS_CONF, KBD_TLS_NODE, KBD_TLS_AUTHORITY,
				     KB_MOVING_FILE, KBD_DUPLICATE, KBD_TLS_REQUIRED,
				     KBD_ADDRESSES, KBD_ADDRESSES_CONF, KBD_RESERVE, KBD_OUTDATED, KBD_DIVERGED,
				     KBD_PROMISE_LOG_FILE, KBD_RESCUE_ORDER, "daemon.conf.new", KB_ADOPT_JOURNAL,
				     KBD_GENERATION_FILE, KB_UNFINISHED, KBD_LEFT, KBD_LEVEL_AGE,
				     KBD_LEVEL_PINNED };

/* Also takes copies that somebody has kept, like "log.1" */
static bool is_daemons(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (!strncmp(name, names[i], strlen(names[i])))
			return true;
	return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, "lost+found");
}

/* Protects the files in a directory that was named by mistake. */
static int check_dir(const char *path)
{
	DIR *dir = opendir(path);
	struct dirent *entry;
	int ret = KB_OK;

	while (dir && ret == KB_OK && (entry = readdir(dir)))
		if (!is_daemons(entry->d_name))
			ret = kb_fail(EEXIST, "give an empty directory with --daemon-dir",
				      "%s is not a daemon's directory: it contains %s", path, entry->d_name);
	if (dir)
		closedir(dir);
	return ret;
}

/**
 * kb_daemon_dir_make() - create a daemon's directory, which only root can open
 * @path: its path; missing parents are created. An existing directory must be
 *	empty or a daemon's
 *
 * Return: KB_OK, KB_USAGE for an empty path, or KB_REFUSED with nothing changed
 * (reported).
 */
int kb_daemon_dir_make(const char *path)
{
	char *copy, *at;
	int err = 0;

	if (!path[0])
		return kb_usage("--daemon-dir is empty");
	if (check_dir(path) != KB_OK)
		return KB_REFUSED;
	copy = kb_strdup(path);
	for (at = strchr(copy + 1, '/'); !err && at; at = strchr(at + 1, '/')) {
		*at = '\0';
		if (mkdir(copy, 0755) && errno != EEXIST)
			err = errno;
		*at = '/';
	}
	if (!err && mkdir(copy, 0700) && errno != EEXIST)
		err = errno;
	if (!err && chmod(copy, 0700))
		err = errno;
	free(copy);
	return err ? kb_fail(err, geteuid() ? "run this as root" : NULL, "cannot create directory %s: %s", path,
			     strerror(err)) : KB_OK;
}

/**
 * kb_daemon_address() - where other daemons reach a daemon
 * @dir: its directory
 * @address: gets "HOST:PORT", or "" if the directory is none of a daemon
 */
void kb_daemon_address(const char *dir, char address[KB_HOST_PORT_SIZE])
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(dir);
	const char *known = conf.advertised[0] ? conf.advertised : conf.listen;

	snprintf(address, KB_HOST_PORT_SIZE, "%.*s", KB_HOST_PORT_SIZE - 1, known);
}

static bool has_key(const char *line, const char *const pairs[])
{
	char *copy = kb_strdup(line);
	const char *key = kt_keyvalue_split(copy).key;

	while (*pairs && strcmp(*pairs, key))
		pairs += 2;
	free(copy);
	return *pairs;
}

/**
 * kb_daemon_conf_set() - change lines KEY=VALUE of a file, all or none, and keep the others
 * @dir: the daemon's directory
 * @name: the file, which may be missing
 * @pairs: keys and values in turn, up to a NULL; the value "" removes the key
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_daemon_conf_set(const char *dir, const char *name, const char *const pairs[])
{
	char *path = kb_asprintf("%s/%s", dir, name), *new = kb_asprintf("%s.new", name), *line = NULL, *text = NULL;
	size_t room = 0, len;
	FILE *out = open_memstream(&text, &len), *in = fopen(path, "re");
	int err = in || errno == ENOENT ? 0 : errno, ret;

	if (!out)
		abort();
	while (in && getline(&line, &room, in) >= 0)
		if (!has_key(line, pairs))
			fprintf(out, "%s%s", line, strchr(line, '\n') ? "" : "\n");
	if (in) {
		err = feof(in) ? 0 : errno;
		fclose(in);
	}
	for (; *pairs; pairs += 2)
		if (*pairs[1])
			fprintf(out, "%s=%s\n", pairs[0], pairs[1]);
	if (fclose(out))
		err = errno;
	ret = err ? kb_fail(err, NULL, "cannot read %s: %s", path, strerror(err)) :
	      kb_daemon_file_write(dir, new, text) ?: kb_daemon_file_rename(dir, new, name);
	free(text);
	free(line);
	free(new);
	free(path);
	return ret;
}

/**
 * kb_setup_write_secret() - write the cluster's secret to the daemon's directory, or replace it
 * @setup: has both
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_setup_write_secret(const struct kb_setup *setup)
{
	return kb_setup_write_secret_as(setup, "secret");
}

/** kb_setup_write_secret_as() - the same to the file @name there */
int kb_setup_write_secret_as(const struct kb_setup *setup, const char *name)
{
	char text[2 * KBD_SECRET_SIZE + 2];
	unsigned int i;
	int ret;

	for (i = 0; i < KBD_SECRET_SIZE; i++)
		snprintf(text + 2 * i, 3, "%02x", setup->token.secret[i]);
	strcat(text, "\n");
	ret = kb_daemon_file_write(setup->dir, NEW_SECRET, text) ?:
	      kb_daemon_file_rename(setup->dir, NEW_SECRET, name);
	explicit_bzero(text, sizeof(text));
	return ret;
}

/* The lines about the broker; it is running, so its directory is known. */
static char *broker_conf(const struct kb_setup *setup)
{
	struct kb_running running;

	if (setup->witness)
		return kb_asprintf("witness=1\n%s%s", setup->sasl ? "broker.sasl=1\n" : "",
				   setup->listener_tls ? "broker.tls=1\n" : "");
	kb_running_get(kb_broker_name(), &running);
	return kb_asprintf("broker=%s\nbroker.dir=%s\nbroker.address=%s\nbroker.port=%" PRId64 "\n%s%s%s%s%s%s",
			   kb_broker_name(), running.dir, setup->address, setup->port,
			   setup->user[0] ? "broker.user=" : "", setup->user, setup->user[0] ? "\n" : "",
			   setup->sasl ? "broker.sasl=1\n" : "", setup->listener_tls ? "broker.tls=1\n" : "",
			   setup->data_only ? "broker.data.only=1\n" : "");
}

/* The lines about what other daemons and clients connect to, if that is not where the node listens */
static char *host_conf(const struct kb_setup *setup)
{
	const char *host = setup->host[0] || setup->witness ? setup->host : setup->name;
	char *clients = !*host ? kb_strdup("") : kb_asprintf("broker.host=%s\nbroker.host.port=%" PRId64 "\n", host,
							     setup->host[0] ? setup->host_port : setup->port), *both;

	if (!setup->name[0])
		return clients;
	both = kb_asprintf("%sadvertised=%s:%" PRId64 "\n", clients, setup->name, setup->daemon_port);
	free(clients);
	return both;
}

/**
 * kb_setup_write_conf() - write daemon.conf to the daemon's directory
 * @setup: complete setup, with a running broker
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_setup_write_conf(const struct kb_setup *setup)
{
	char daemon[KB_HOST_PORT_SIZE], cluster[24], *broker = broker_conf(setup), *host, *text;
	int ret;

	kb_host_port(daemon, sizeof(daemon), setup->address, setup->daemon_port);
	kbr_base64_print(setup->token.cluster, KB_UUID_SIZE, cluster);
	host = host_conf(setup);
	text = kb_asprintf("# written by \"kbroker cluster\"; see kbrokerd(8)\ncluster.id=%s\nnode.id=%" PRId64
			   "\nlisten=%s\n%s%s%s%s%s%s%s%s", cluster, setup->id, daemon, broker, host,
			   kb_opt_get("rack") ? "rack=" : "", kb_opt_get("rack") ? kb_opt_get("rack") : "",
			   kb_opt_get("rack") ? "\n" : "", setup->member[0] ? "join=" : "bootstrap=1",
			   setup->member, "\n");
	ret = kb_daemon_file_write(setup->dir, "daemon.conf.new", text) ?:
	      kb_daemon_file_rename(setup->dir, "daemon.conf.new", "daemon.conf");
	free(text);
	free(host);
	free(broker);
	return ret;
}

/** kb_daemon_log_remove() - remove the files of the replicated log in the daemon's directory @dir */
void kb_daemon_log_remove(const char *dir)
{
	char *path = kb_asprintf("%s/raft", dir);
	DIR *raft = opendir(path);
	struct dirent *entry;

	free(path);
	while (raft && (entry = readdir(raft)))
		unlinkat(dirfd(raft), entry->d_name, 0);
	if (raft)
		closedir(raft);
}

/**
 * kb_daemon_dir_remove() - remove a daemon's directory
 * @dir: directory of a daemon that is not running
 * @log: remove the replicated log as well; without it the log stays, if there is one
 */
void kb_daemon_dir_remove(const char *dir, bool log)
{
	char *path;
	size_t i;

	if (log)
		kb_daemon_log_remove(dir);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		path = kb_asprintf("%s/%s", dir, names[i]);
		if (unlink(path))
			rmdir(path);
		free(path);
	}
	rmdir(dir);
}
