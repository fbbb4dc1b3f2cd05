// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker cluster address": give this node a new address, and tell its daemon those of others. The command changes
 * only this node's files and listeners, so it needs no majority. The daemons then find each other
 * (kbrokerd/discovery.h).
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "broker/config_file.h"
#include "clients/listener.h"
#include "clients/tls.h"
#include "cluster/commands.h"
#include "cluster/setup.h"
#include "kbrokerd/files.h"
#include "kernel/objects.h"

/* How long the cluster may take to find the node */
#define FOUND_MS	30000
#define NUMBER_SIZE	24

const struct kb_opt kb_cluster_address_opts[] = {
	{ "config", 0, "FILE", "configuration file for a broker that is stopped (default: as for 'cluster start')" },
	{ "no-wait", 0, NULL, "do not wait until the cluster has found the node" },
	{ "take-over", 0, NULL, "let a copy of a node replace the original, which has stopped" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/**
 * struct given - an argument
 * @id: node.id
 * @host: name or IP address
 * @port: port of the daemon, or 0 if it stays
 * @key: @id as text
 * @text: HOST or HOST:PORT, with an IPv6 address in brackets
 */
struct given {
	int64_t id;
	char host[KB_HOST_PORT_SIZE];
	int64_t port;
	char key[NUMBER_SIZE];
	char text[KB_HOST_PORT_SIZE];
};

enum key { LISTEN, ADVERTISED, BROKER_ADDRESS, BROKER_HOST, BROKER_HOST_PORT, KEYS };

static const char *const keys[KEYS] = { "listen", "advertised", "broker.address", "broker.host", "broker.host.port" };

/**
 * struct lines - the lines of daemon.conf that depend on the node's address
 * @value: by enum key; "" if there is none
 */
struct lines {
	char value[KEYS][KBROKER_HOST_MAX + 1];
};

/* ---- arguments ---- */

static int parse_one(const char *arg, struct given *given)
{
	const char *equals = strchr(arg, '=');
	char *id = kb_asprintf("%.*s", (int)strcspn(arg, "="), arg);
	int ret = equals ? kb_arg_s64("ID", id, 0, KBROKER_ID_MAX, &given->id) : KB_OK;

	free(id);
	given->port = 0;
	ret = ret ?: kb_host_parse("HOST", equals ? equals + 1 : arg, given->host, &given->port);
	if (ret != KB_OK)
		return ret;
	snprintf(given->key, sizeof(given->key), "%" PRId64, given->id);
	kb_host_port(given->text, sizeof(given->text), given->host, given->port);
	if (!given->port)
		*strrchr(given->text, ':') = '\0';
	return KB_OK;
}

static int parse(int argc, char **argv, int64_t self, struct given *list)
{
	int i, j;

	for (i = 0; i < argc; i++) {
		if (argc > 1 && !strchr(argv[i], '='))
			return kb_usage("'%s' lacks the id of its node: give one HOST, or ID=HOST for each node",
					argv[i]);
		list[i].id = self;
		if (parse_one(argv[i], &list[i]))
			return KB_USAGE;
		for (j = 0; j < i; j++) {
			if (list[j].id == list[i].id)
				return kb_usage("node %s is given twice", list[i].key);
			if (!strcmp(list[j].text, list[i].text))
				return kb_usage("nodes %s and %s both have the address %s; on one machine, add ports",
						list[j].key, list[i].key, list[i].text);
		}
	}
	return KB_OK;
}

/* ---- files ---- */

static int write_lines(const char *dir, const struct lines *lines)
{
	const char *pairs[2 * KEYS + 1] = { 0 };
	int i;

	for (i = 0; i < KEYS; i++) {
		pairs[2 * i] = keys[i];
		pairs[2 * i + 1] = lines->value[i];
	}
	return kb_daemon_conf_set(dir, "daemon.conf", pairs);
}

/* An address for clients that the operator has chosen, and that is not @old_host, stays. */
static void change_lines(const struct kb_setup *node, const char *old_host, struct lines *lines)
{
	char *host = lines->value[BROKER_HOST], *port = lines->value[BROKER_HOST_PORT];
	const size_t size = sizeof(lines->value[0]);

	kb_host_port(lines->value[LISTEN], size, node->address, node->daemon_port);
	*lines->value[ADVERTISED] = '\0';
	if (node->name[0])
		kb_host_port(lines->value[ADVERTISED], size, node->name, node->daemon_port);
	if (node->witness)
		return;
	strcpy(lines->value[BROKER_ADDRESS], node->address);
	if (*host && strcmp(host, old_host)) {
		kb_remark("Kafka clients are still directed to %s", host);
		return;
	}
	if (!*host && !node->name[0])
		return;
	strcpy(host, kb_setup_host(node));
	if (!atoi(port))
		snprintf(port, size, "%" PRId64, node->port);
}

static int write_given(const char *dir, const struct given *list, int count)
{
	const char **pairs = kb_alloc((2 * count + 1) * sizeof(*pairs));
	int i, ret;

	for (i = 0; i < count; i++) {
		pairs[2 * i] = list[i].key;
		pairs[2 * i + 1] = list[i].text;
	}
	pairs[2 * count] = NULL;
	ret = kb_daemon_conf_set(dir, KBD_ADDRESSES_CONF, pairs);
	free(pairs);
	return ret;
}

static void warn_of_file(const char *broker, const char *old_host)
{
	char listeners[4096], advertised[4096], *item = kb_asprintf(strchr(old_host, ':') ? "/[%s]" : "/%s:", old_host);
	char *file = kb_node_config(broker);

	if (file) {
		kb_server_file_get(file, "listeners", listeners, sizeof(listeners));
		kb_server_file_get(file, "advertised.listeners", advertised, sizeof(advertised));
		if (strstr(listeners, item) || strstr(advertised, item))
			kb_warn("%s has listeners at the old address %s: change them before the broker next starts",
				file, old_host);
	}
	free(file);
	free(item);
}

/* The file asks for SASL at the node's listener only while it has that listener's address. */
static int check_file(const struct kb_setup *node, const char *broker, const char *old_host)
{
	char listeners[4096] = "", protocols[4096] = "", at[KB_HOST_PORT_SIZE];
	char *item = kb_asprintf("/%s", kb_host_port(at, sizeof(at), old_host, node->port));
	char *file = kb_node_config(broker);
	int ret = KB_OK;

	if (file && !kbd_is_wildcard(node->address) && !kb_daemon_conf_read(node->dir).sasl) {
		kb_server_file_get(file, "listeners", listeners, sizeof(listeners));
		kb_server_file_get(file, "listener.security.protocol.map", protocols,
				   sizeof(protocols));
	}
	if (strcasestr(listeners, item) && (strcasestr(listeners, "SASL_") || strcasestr(protocols, "SASL_")))
		ret = kb_fail(EINVAL, "give it the new address there, and repeat the command",
			      "%s has a listener at %s, whose protocol would not apply to the new address", file, at);
	free(file);
	free(item);
	return ret;
}

/* ---- this node ---- */

/* The cluster's authority issues a certificate for any address, but the operator's must fit. */
static int check_certificate(const struct kb_setup *node)
{
	char *lines;

	if (!node->tls.mode || !node->tls.certificate[0])
		return KB_OK;
	if (kb_node_tls_probe(node->dir, KBD_TLS_CONF, NULL, 0, &lines) == KB_OK) {
		free(lines);
		return KB_OK;
	}
	kb_remark("the node keeps its address; put a certificate for the new one into that file, and try again");
	return KB_REFUSED;
}

static int check_host(struct kb_setup *node, const struct given *own, const char *old)
{
	int err;

	node->daemon_port = own->port ?: kbd_port(old);
	if (!node->witness && node->daemon_port == node->port)
		return kb_usage("%s has the port of Kafka clients: leave it out, or give the daemon's port",
				own->text);
	if (kb_setup_take_host(node, own->host))
		return KB_REFUSED;
	/* The daemon may still have its port. */
	err = -kb_try_listen(node->address, node->daemon_port == kbd_port(old) ? 0 : node->daemon_port);
	if (!err)
		return KB_OK;
	return kb_fail(err,
		       err == EADDRNOTAVAIL ? "give this machine the address first, and check the node's id" : NULL,
		       "node %s cannot listen on %s: %s", own->key, own->text, strerror(err));
}

/*
 * Once daemon.conf has the new address, only the mark knows where the listeners were. A command that finds one moves
 * those that its predecessor has left, and then marks the address that daemon.conf has now.
 */
static int mark_move(const struct kb_setup *node, const char *old_ip, const char *old_host)
{
	char ip[KB_HOST_PORT_SIZE], host[KB_HOST_PORT_SIZE];

	kb_read_key(node->dir, KB_MOVING_FILE, "address", ip, sizeof(ip));
	kb_read_key(node->dir, KB_MOVING_FILE, "host", host, sizeof(host));
	if (ip[0] && (kb_listeners_follow(node, ip, host) || kb_listeners_have_port(node)))
		return KB_REFUSED;
	return kb_daemon_conf_set(node->dir, KB_MOVING_FILE,
				  (const char *const[]){ "address", old_ip, "host", old_host, NULL });
}

/* Change the files, and let a daemon and a broker that run follow. */
static int move_node(struct kb_setup *node, const struct given *own, const char *mark)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(node->dir);
	char old[KB_HOST_PORT_SIZE], old_host[KB_HOST_PORT_SIZE];
	const char *broker = conf.broker;
	struct kb_running running = { 0 };
	struct lines before = { 0 }, after;
	int ret;

	kb_daemon_address(node->dir, old);
	kbd_host(old, old_host);
	KB_CONF_COPY(before.value[LISTEN], conf.listen);
	KB_CONF_COPY(before.value[ADVERTISED], conf.advertised);
	KB_CONF_COPY(before.value[BROKER_ADDRESS], conf.address);
	KB_CONF_COPY(before.value[BROKER_HOST], conf.host);
	KB_CONF_COPY(before.value[BROKER_HOST_PORT], conf.host_port);
	node->witness = !broker[0];
	node->port = atoll(conf.port);
	if (!node->witness)
		kb_running_get(broker, &running);
	ret = check_host(node, own, old);
	if (ret == KB_OK && !node->witness && strcmp(old_host, own->host))
		ret = check_file(node, broker, old_host);
	if (ret == KB_OK && running.found)
		ret = mark_move(node, before.value[BROKER_ADDRESS], old_host);
	if (ret != KB_OK)
		return ret;
	after = before;
	change_lines(node, old_host, &after);
	ret = write_lines(node->dir, &after) ?: check_certificate(node);
	if (ret == KB_OK && running.found)
		ret = kb_listeners_follow(node, before.value[BROKER_ADDRESS], old_host);
	if (ret != KB_OK)
		write_lines(node->dir, &before);
	unlink(mark);
	if (ret != KB_OK)
		return ret;
	if (!node->witness && strcmp(old_host, own->host))
		warn_of_file(broker, old_host);
	if (kb_opt_has("take-over"))
		kb_remove_file(node->dir, KBD_DUPLICATE);
	return kb_daemon_pid(node->dir) ? kb_daemon_restart(node->dir) : KB_OK;
}

/* Does the output of "kbrokerd --ask" have the node's daemon at @address, and its broker alive? */
static bool is_back(const struct kb_setup *node, const char *address, const char *out)
{
	char *daemon = kb_asprintf("daemon %" PRId64 " %s ", node->id, address);
	char *broker = kb_asprintf("broker %" PRId64 " ", node->id), ip[64] = "", state[8] = "";
	bool back = strstr(out, daemon);

	sscanf(strstr(out, broker) ?: "", "%*s %*s %63s %*s %7s", ip, state);
	free(broker);
	free(daemon);
	return back && (node->witness || (!strcmp(state, "alive") && (node->name[0] || !strcmp(ip, node->address))));
}

static int check_duplicate(const struct kb_setup *node)
{
	if (!kb_daemon_has(node->dir, KBD_DUPLICATE))
		return KB_OK;
	return kb_fail(EEXIST, "see COPIES OF A NODE and --take-over in kbroker-cluster(8)",
		       "this is a copy of node %" PRId64 ", which has responded at another address",
		       node->id);
}

static int wait_for_cluster(const struct kb_setup *node)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(node->dir);
	char *secret = kb_asprintf("%s/secret", node->dir), *tls = kb_asprintf("%s/" KBD_TLS_CONF, node->dir), *out;
	char address[KB_HOST_PORT_SIZE], *cluster = conf.cluster_id;
	char *const argv[] = { "kbrokerd", "--ask", address, "--cluster-id", cluster, "--secret-file", secret,
			       node->tls.mode ? "--tls-conf" : NULL, tls, NULL };
	struct timespec step = { 0, 3 * KB_STEP_NS };
	int64_t end_ms = kb_mono_ms() + FOUND_MS;
	bool back = false;

	kb_daemon_address(node->dir, address);
	while (!back && !kb_interrupted() && kb_mono_ms() < end_ms && kb_daemon_run(argv, &out) >= 0) {
		back = is_back(node, address, out);
		free(out);
		if (kb_daemon_has(node->dir, KBD_DUPLICATE))
			break;
		if (!back)
			nanosleep(&step, NULL);
	}
	free(tls);
	free(secret);
	if (check_duplicate(node))
		return KB_REFUSED;
	if (back)
		return KB_OK;
	return kb_fail(ETIMEDOUT,
		       "most nodes must run this version and reach that address, and their daemons' logs say why they do not; if they have also moved, run 'kbroker cluster address ID=HOST ID=HOST...' on each node",
		       "node %" PRId64
		       " is running at %s and keeps trying, but the cluster has not found it yet",
		       node->id,
		       address);
}

static int change(struct kb_setup *node, const struct given *list, int count)
{
	char *mark = kb_asprintf("%s/" KB_MOVING_FILE, node->dir);
	const struct given *own = list;
	sigset_t signals, before;
	int ret;

	while (own < list + count && own->id != node->id)
		own++;
	if (own == list + count)
		own = NULL;
	if (kb_opt_has("take-over") && !own)
		return kb_usage("--take-over needs the address of this node");
	if (!kb_opt_has("take-over") && check_duplicate(node))
		return KB_REFUSED;
	kb_node_tls_read(node->dir, &node->tls);
	/* The operator's own connection may end with the old address, which must not leave the node half moved. */
	sigemptyset(&signals);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGPIPE);
	sigprocmask(SIG_BLOCK, &signals, &before);
	ret = own ? move_node(node, own, mark) : KB_OK;
	ret = ret ?: write_given(node->dir, list, count) ?: kb_node_start(node->dir);
	free(mark);
	kb_tls_renew();
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (ret == KB_OK && own && count == 1 && !kb_opt_has("no-wait"))
		ret = wait_for_cluster(node);
	if (ret != KB_OK)
		return ret;
	if (!own)
		kb_note("node %" PRId64
			" keeps its address, and looks for the other nodes at the given addresses",
			node->id);
	else
		kb_note("node %s is running at %s%s", own->key, own->text, count == 1 ? "" :
			"; once the same command has run on each node, 'kbroker cluster status' shows them all");
	return KB_OK;
}

/** kb_cluster_address() - "cluster address [ID=]HOST..." */
int kb_cluster_address(int argc, char **argv)
{
	struct given *list = kb_alloc(argc * sizeof(*list));
	struct kb_setup node = { .dir = kb_daemon_dir() };
	int ret;

	node.id = atoll(kb_daemon_conf_read(node.dir).node_id);
	ret = parse(argc, argv, node.id, list) ?: kb_daemon_check(node.dir) ?: change(&node, list, argc);
	kb_setup_release(&node);
	free(list);
	return ret;
}
