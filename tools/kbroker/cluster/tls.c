// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster tls": show which nodes use TLS with each other, and change it for this one. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/json.h"
#include "cluster/commands.h"
#include "cluster/setup.h"
#include "kernel/objects.h"
#include "node/node_tls.h"

#define NEW_CONF	KBD_TLS_CONF ".new"
/* How long the daemon may take to follow a change */
#define CHANGE_MS	30000
#define NODES_MAX	(2 * KBROKER_BROKERS_MAX)

const struct kb_opt kb_cluster_tls_opts[] = {
	KB_OPTS_NODE_TLS,
	{ "reset", 0, NULL,
	  "stop using your own certificate files; the cluster issues the certificate" },
	{ "force", 0, NULL, "change the mode even if other nodes become unreachable" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/**
 * struct node - a daemon, and what a connection to it has shown
 * @id: node.id
 * @mode: name of its mode, or "unreachable"
 * @expires_s: when its certificate expires, 0: not known
 * @clients: the transport of its Kafka clients: "tls", "plaintext" or "-"
 * @why: why there was no connection, or none with TLS; may be ""
 */
struct node {
	uint32_t id;
	char mode[16];
	long long expires_s;
	char clients[16];
	char why[256];
};

/**
 * struct nodes - daemons of the cluster
 * @count: their number
 * @addresses: of each, malloc()ed
 * @list: the rest
 */
struct nodes {
	size_t count;
	char *addresses[NODES_MAX];
	struct node list[NODES_MAX];
};

static void free_nodes(struct nodes *nodes)
{
	while (nodes->count)
		free(nodes->addresses[--nodes->count]);
	free(nodes);
}

/* All but the one with the id @except. KB_OK or KB_REFUSED (reported) */
static int list_nodes(struct nodes *nodes, int64_t except, const char *what)
{
	struct kbd_attr attr, daemon[KBD_DAEMON_END];
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	size_t pos = 0;

	kbd_begin(&buf, KBD_STATUS);
	if (kb_daemon_ask(&buf, &answer, what) != KB_OK)
		return KB_REFUSED;
	while (nodes->count < NODES_MAX && kbd_each(answer.msg.body, answer.msg.len, &pos, &attr)) {
		if (attr.type != KBD_A_DAEMON)
			continue;
		kbd_open(&attr, daemon, KBD_DAEMON_END);
		nodes->list[nodes->count].id = kbd_u32(&daemon[KBD_DAEMON_ID]);
		if (nodes->list[nodes->count].id != except)
			nodes->addresses[nodes->count++] = kb_strdup(kbd_text(&daemon[KBD_DAEMON_ADDRESS]));
	}
	kb_answer_free(&answer);
	return KB_OK;
}

/* Connect to each with the settings in the file @name; see kb_node_tls_probe(). */
static int probe(const char *dir, const char *name, struct nodes *nodes)
{
	char *lines, *line, *next;
	size_t i;

	if (kb_node_tls_probe(dir, name, nodes->addresses, nodes->count, &lines) != KB_OK)
		return KB_REFUSED;
	for (i = 0, next = lines; i < nodes->count; i++) {
		struct node *node = &nodes->list[i];

		line = strsep(&next, "\n");
		node->why[0] = '\0';
		if (!line || sscanf(line, "%*s %15s %lld %15s %255[^\n]", node->mode, &node->expires_s, node->clients,
				    node->why) < 3)
			*node = (struct node){ .id = node->id, .mode = "unreachable", .clients = "-" };
	}
	free(lines);
	return KB_OK;
}

/* ---- show ---- */

static void show_json(const struct nodes *nodes)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (i = 0; i < nodes->count; i++) {
		const struct node *node = &nodes->list[i];

		kb_json_object(&js, NULL);
		kb_json_u64(&js, "id", node->id);
		kb_json_string(&js, "address", nodes->addresses[i]);
		kb_json_string(&js, "tls", node->mode);
		if (strcmp(node->clients, "-"))
			kb_json_string(&js, "clients", node->clients);
		if (node->expires_s)
			kb_json_s64(&js, "valid_until_ms", node->expires_s * 1000);
		if (node->why[0])
			kb_json_string(&js, "message", node->why);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_finish(&js);
}

static void show_text(const struct nodes *nodes)
{
	static const char *const heads[] = { ">NODE", "ADDRESS", "TLS", "CLIENTS", "VALID-UNTIL", "MESSAGE" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	char until[40];
	size_t i;

	for (i = 0; i < nodes->count; i++) {
		const struct node *node = &nodes->list[i];

		kb_table_cell(tab, "%" PRIu32, node->id);
		kb_table_cell(tab, "%s", nodes->addresses[i]);
		kb_table_cell(tab, "%s", node->mode);
		kb_table_cell(tab, "%s", node->clients);
		kb_table_cell(tab, "%s", node->expires_s ? kb_human_time(node->expires_s * 1000, until) : "-");
		kb_table_cell(tab, "%s", node->why[0] ? node->why : "-");
	}
	kb_table_print(tab);
}

static int show(const char *dir, struct nodes *nodes)
{
	const struct kb_opt *opt;
	int ret;

	for (opt = kb_cluster_tls_opts; opt->name; opt++)
		if (kb_opt_has(opt->name) && strcmp(opt->name, "daemon-dir"))
			return kb_usage("--%s needs a mode: off, optional or required", opt->name);
	ret = kb_daemon_check(dir) ?: list_nodes(nodes, -1, "cannot list the cluster's nodes") ?:
	      probe(dir, NULL, nodes);
	if (ret != KB_OK)
		return ret;
	if (kb.json)
		show_json(nodes);
	else
		show_text(nodes);
	return kb_out_check();
}

/* ---- change ---- */

static void get_broker(const char *dir, struct kb_running *running)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(dir);

	memset(running, 0, sizeof(*running));
	if (conf.broker[0])
		kb_running_get(conf.broker, running);
}

static int check_node(const char *dir, const struct kb_node_tls *tls)
{
	if (kb_node_listens_with_tls(dir) && tls->mode != KBROKER_CLUSTER_TLS_REQUIRED)
		return kb_fail(EINVAL, NULL,
			       "this node needs TLS: brokers without it could not use its listener, which has TLS");
	return KB_OK;
}

/* Would this node reach all others with the new settings? They then reach it, too. */
static int check_others(const char *dir, const struct kb_node_tls *tls, struct nodes *nodes)
{
	const char *hint = tls->mode == KBROKER_CLUSTER_TLS_OPTIONAL ? "--force changes it anyway" :
			   "run 'kbroker cluster tls optional' on all nodes first; --force changes it anyway";
	int own = atoi(kb_daemon_conf_read(dir).node_id);
	size_t i;

	if (!kb_opt_has("force") &&
	    list_nodes(nodes, own,
		       "cannot check the other nodes (--force skips the check)") != KB_OK)
		return KB_REFUSED;
	if (probe(dir, NEW_CONF, nodes) != KB_OK)
		return KB_REFUSED;
	for (i = 0; i < nodes->count; i++)
		if (!strcmp(nodes->list[i].mode, "unreachable"))
			return kb_fail(EHOSTUNREACH, hint, "this node would not reach node %" PRIu32 " at %s: %s",
				       nodes->list[i].id, nodes->addresses[i], nodes->list[i].why);
	return KB_OK;
}

/* The daemon looks at its settings when somebody connects, and then tells its broker. */
static int wait_for_change(const char *dir, uint8_t mode)
{
	struct nodes *self = kb_alloc(sizeof(*self));
	struct timespec step = { 0, KB_STEP_NS };
	int64_t end_ms = kb_mono_ms() + CHANGE_MS;
	char address[KB_HOST_PORT_SIZE];
	struct kb_running running;
	int ret = KB_OK;

	kb_daemon_address(dir, address);
	self->count = 1;
	self->addresses[0] = kb_strdup(address);
	while (kb_daemon_pid(dir)) {
		ret = probe(dir, mode == KBROKER_CLUSTER_TLS_OFF ? KBD_TLS_CONF : NULL, self);
		get_broker(dir, &running);
		if (ret != KB_OK || (!strcmp(self->list[0].mode, kb_node_tls_mode(mode)) &&
				     (!running.member || running.tls == mode)))
			break;
		if (kb_mono_ms() > end_ms) {
			ret = kb_fail(ETIMEDOUT, "its log may say why",
				      "the daemon of %s has not applied the change", dir);
			break;
		}
		nanosleep(&step, NULL);
	}
	free_nodes(self);
	return ret;
}

static int change(const char *dir, const char *mode, struct nodes *nodes)
{
	struct kb_node_tls tls = { 0 }, before;
	char *path;
	int ret;

	kb_node_tls_read(dir, &before);
	if (!kb_opt_has("reset"))
		tls = before;
	if (!kb_node_tls_parse_mode(mode, &tls.mode))
		return kb_usage("the mode must be off, optional or required, not '%s'", mode);
	ret = kb_node_tls_take_options(&tls) ?: kb_daemon_check(dir) ?: check_node(dir, &tls);
	if (ret != KB_OK)
		return ret;
	ret = kb_node_tls_write(dir, NEW_CONF, &tls) ?: check_others(dir, &tls, nodes) ?:
	      kb_daemon_file_rename(dir, NEW_CONF, KBD_TLS_CONF);
	path = kb_asprintf("%s/" NEW_CONF, dir);
	unlink(path);
	free(path);
	ret = ret ?: wait_for_change(dir, tls.mode);
	if (ret != KB_OK)
		return ret;
	kb_note("TLS between this node and the others is %s", kb_node_tls_mode(tls.mode));
	if (before.mode && (strcmp(before.certificate, tls.certificate) || strcmp(before.key, tls.key)))
		kb_remark("listeners keep the node's earlier certificate until the broker is stopped and started");
	return KB_OK;
}

/** kb_cluster_tls() - "cluster tls [MODE]" */
int kb_cluster_tls(int argc, char **argv)
{
	struct nodes *nodes = kb_alloc(sizeof(*nodes));
	char *dir = kb_daemon_dir();
	int ret;

	nodes->count = 0;
	ret = argc ? change(dir, argv[0], nodes) : show(dir, nodes);
	free_nodes(nodes);
	free(dir);
	return ret;
}
