// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker broker": start, stop, show and change the broker of this network namespace. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/all_brokers.h"
#include "broker/config_file.h"
#include "broker/former_mount.h"
#include "broker/hidden_files.h"
#include "broker/modprobe.h"
#include "broker/service.h"
#include "broker/start_check.h"
#include "broker/status.h"
#include "clients/listener.h"
#include "clients/tls.h"
#include "common/hosts.h"
#include "configs.h"
#include "device.h"
#include "fitness/fitness.h"
#include "kbroker.h"
#include "keyless.h"
#include "mounts.h"
#include "node/daemon.h"
#include "node/node_tls.h"
#include "node/rights.h"
#include "objects.h"

static const struct kb_opt start_opts[] = {
	{ "dir", 'd', "DIR", "directory of its logs (required, here or in a FILE)" },
	{ "name", 'n', "NAME", "the broker's name, unique in this kernel (default: kbroker)" },
	{ "id", 0, "N", "Kafka's node.id (default: the one stored in the directory, or 1)" },
	{ "mount", 0, "DIR", "where to mount its devices (default: /dev/NAME)" },
	{ "no-mount", 0, NULL, "do not mount its devices" },
	{ "listener", 0, "HOST:PORT",
	  "listen on this address for Kafka clients, with TLS on SSL://HOST:PORT, with users on SASL_SSL://HOST:PORT; NAME= before it names it; repeatable" },
	{ "data-only-listener", 0, "HOST:PORT",
	  "serve only producers and consumers at this one of the listeners; repeatable" },
	KB_OPT_ADVERTISED,
	KB_OPT_LISTENER_USER,
	KB_OPTS_TLS,
	KB_OPT_SASL_MECHANISM,
	KB_OPT_LISTENER_OPTION,
	KB_OPT_OWNER,
	KB_OPT_GROUP,
	KB_OPT_MODE,
	{ "config", 0, "FILE|NAME=VALUE",
	  "take the settings of a file like Kafka's server.properties, or set one (see 'man kbroker-configs'); repeatable",
	  true },
	{ "dry-run", 0, NULL, "print what the command would do, without a FILE, and start nothing" },
	KB_OPT_IGNORE_MOUNT,
	KB_OPT_DAEMON_DIR,
	KB_OPT_NO_WAIT,
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	{ "all", 'a', NULL, "list the brokers of all network namespaces" },
	{ 0 }
};

static const struct kb_opt stop_opts[] = {
	{ "all", 'a', NULL, "stop the brokers of all network namespaces" },
	{ "now", 0, NULL, "stop without waiting for workers' jobs, or for leaderships to move" },
	{ "crash", 0, NULL, "stop as in a crash, without syncing anything" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

static const struct kb_opt describe_opts[] = {
	{ "configs", 0, NULL, "show all configs, including those left at their defaults" },
	{ 0 }
};

static const struct kb_opt alter_opts[] = {
	KB_OPT_OWNER,
	KB_OPT_GROUP,
	KB_OPT_MODE,
	KB_OPT_CONFIG,
	KB_OPT_DELETE_CONFIG,
	{ "all-brokers", 0, NULL, "change the configs for all brokers of the cluster" },
	KB_OPT_DAEMON_DIR,
	KB_OPT_NO_WAIT,
	{ 0 }
};

/* resolve --dir into *@real, to be freed; KB_OK, KB_USAGE or KB_REFUSED (reported) */
static int start_dir(char **real)
{
	const char *dir = kb_opt_get("dir");
	struct stat st;
	char *hint;
	int err;

	if (!dir)
		return kb_usage("--dir is missing: give the directory for the broker's logs");
	*real = realpath(dir, NULL);
	err = *real && !stat(*real, &st) ? 0 : errno;
	if (!err && S_ISDIR(st.st_mode))
		return KB_OK;
	free(*real);
	*real = NULL;
	if (err == ENOENT && dir[0] == '/' && kb_former_mount_check(dir))
		return KB_REFUSED;
	if (err == ENOENT) {
		hint = strstr(dir, " #") ? kb_strdup("a comment needs a line of its own") :
		       kb_asprintf("'mkdir -p %s' creates it", dir);
		kb_fail(err, hint, "cannot start the broker: directory %s does not exist", dir);
		free(hint);
		return KB_REFUSED;
	}
	err = err ? err : ENOTDIR;
	return kb_fail(err, NULL, "cannot start the broker: cannot use directory %s: %s", dir, strerror(err));
}

static const char *start_name(void)
{
	return kb_opt_get("name") ? kb_opt_get("name") : kb_broker_name();
}

static int check_name(const char *name)
{
	static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";

	if (!name[0] || strlen(name) > KBROKER_BROKER_NAME_MAX || name[strspn(name, allowed)] ||
	    name[0] == '.')
		return kb_usage("'%s' is not a valid broker name: use 1 to %d letters, digits, '.', '_' and '-'",
				name, KBROKER_BROKER_NAME_MAX);
	return KB_OK;
}

static const char *start_hint(int err)
{
	switch (-err) {
	case EEXIST:
		return "a network namespace has one broker: 'kbroker broker list --all' lists them";
	case EBUSY:
		return "'kbroker broker list --all' lists the running brokers";
	case EROFS:
		return "the directory's file system is mounted read-only";
	default:
		return NULL;
	}
}

#define DISK_HINT \
	"mount the right disk; if it was lost, run 'kbroker cluster stop', remove %s, and add --id %s to the command that 'kbroker cluster token' prints on another node; without another node, begin again with 'kbroker cluster init', and restore a backup"

/* Commands would act on one node and stop the broker of another. */
static int check_node_id(const char *name, const char *daemon, const char *dir)
{
	char ours[16], theirs[16];

	kb_read_key(daemon, "daemon.conf", "node.id", ours, sizeof(ours));
	kb_read_key(dir, "meta.properties", "node.id", theirs, sizeof(theirs));
	if (!ours[0] || !theirs[0] || atoi(ours) == atoi(theirs))
		return KB_OK;
	return kb_fail(EXDEV, "mount this node's own disk, and give that one back to its node",
		       "cannot start broker %s: this is node %s (see %s), but %s has the logs of node %s", name, ours,
		       daemon, dir, theirs);
}

static int check_meta(const char *name, const char *daemon, const char *dir, const char *cluster)
{
	char ours[64];

	kb_read_key(daemon, "daemon.conf", "cluster.id", ours, sizeof(ours));
	if (!ours[0] || !strcmp(ours, cluster))
		return KB_OK;
	return kb_fail(EBADMSG, "mount the right disk; if this is it, run 'kbroker repair'",
		       "cannot start broker %s: %s/meta.properties lacks this node's cluster.id %s",
		       name, dir, ours);
}

/* The line that the commands write last comes after those that protect the node's listener. */
static int check_daemon_conf(const char *name, const char *daemon)
{
	char *path = kb_asprintf("%s/daemon.conf", daemon), join[2], bootstrap[2], line[64];
	FILE *file = fopen(path, "re");
	bool by_hand = file && fgets(line, sizeof(line), file) && strncmp(line, "# written by", 12);

	if (file)
		fclose(file);
	free(path);
	kb_read_key(daemon, "daemon.conf", "join", join, sizeof(join));
	kb_read_key(daemon, "daemon.conf", "bootstrap", bootstrap, sizeof(bootstrap));
	if (by_hand || join[0] || bootstrap[0])
		return KB_OK;
	return kb_fail(EBADMSG, "it may be cut short, and lack broker.sasl, too; see kbrokerd(8)",
		       "cannot start broker %s: %s/daemon.conf has neither join nor bootstrap",
		       name, daemon);
}

/*
 * If this machine is a node of a cluster, but the broker's directory does not say
 * so, its disk was lost or is not mounted. A broker started there would be
 * standalone, at the address where the cluster expects its member.
 */
static int check_cluster(const char *name, const char *daemon, const char *dir)
{
	char cluster[64], id[16], *hint;

	kb_read_key(dir, "meta.properties", "cluster.id", cluster, sizeof(cluster));
	if (!daemon)
		return KB_OK;
	if (cluster[0])
		return check_node_id(name, daemon, dir) ?: check_daemon_conf(name, daemon) ?:
		       check_meta(name, daemon, dir, cluster);
	if (kb_adopt_is_unfinished(daemon))
		return kb_fail(EBUSY, "run it again: it starts the broker, with all its topics",
			       "cannot start broker %s: 'kbroker cluster init' has not finished", name);
	kb_read_key(daemon, "daemon.conf", "node.id", id, sizeof(id));
	hint = kb_asprintf(DISK_HINT, daemon, id);
	kb_fail(ENOTEMPTY, hint,
		"cannot start broker %s: this node belongs to a cluster (see %s), but %s does not contain its broker's data",
		name, daemon, dir);
	if (kb_daemon_has(dir, "__cluster_metadata-0"))
		kb_remark("if only its meta.properties is damaged, 'kbroker repair' restores that");
	free(hint);
	return KB_REFUSED;
}

/*
 * A member of a cluster listens again on the address that the other nodes know,
 * which daemon.conf has: without that they could not replicate from it. Listeners
 * of a configuration file come beside it. @advertised: the command line has an address
 * that clients are told. @file may name the listener, advertise it, and ask for users.
 */
static void listen_as_member(const char *daemon, bool advertised, const struct kb_server_file *file)
{
	static char listener[KBROKER_LISTENER_NAME_MAX + KBROKER_HOST_MAX + 40];
	static char public[KBROKER_HOST_MAX + 16], user[64];
	char host[KBROKER_HOST_MAX + 1], port[8], sasl[4], data_only[4];
	const char *protocol;
	size_t used;
	bool users;

	kb_read_key(daemon, "daemon.conf", "broker.address", host, sizeof(host));
	kb_read_key(daemon, "daemon.conf", "broker.port", port, sizeof(port));
	if (!host[0])
		return;
	kb_read_key(daemon, "daemon.conf", "broker.sasl", sasl, sizeof(sasl));
	users = file->sasl || atoi(sasl);
	if (kb_node_listens_with_tls(daemon))
		protocol = users ? "SASL_SSL://" : "SSL://";
	else
		protocol = users ? "SASL_PLAINTEXT://" : "";
	used = snprintf(listener, sizeof(listener), "%s%s", file->first_name, protocol);
	kb_host_port(listener + used, sizeof(listener) - used, host, atoi(port));
	kb_read_key(daemon, "daemon.conf", "broker.host", host, sizeof(host));
	kb_read_key(daemon, "daemon.conf", "broker.host.port", port, sizeof(port));
	snprintf(public, sizeof(public), "%s", file->first_public);
	if (host[0] && !public[0])
		kb_host_port(public, sizeof(public), host, atoi(port));
	if (public[0] && !advertised)
		kb_opt_set_first("advertised-listener", public);
	/* The nth --advertised-listener belongs to the nth --listener. */
	if (public[0] || advertised)
		kb_opt_set_first("listener", listener);
	else
		kb_opt_set("listener", listener);
	kb_read_key(daemon, "daemon.conf", "broker.data.only", data_only, sizeof(data_only));
	if (atoi(data_only))
		kb_opt_set("data-only-listener", listener);
	kb_read_key(daemon, "daemon.conf", "broker.user", user, sizeof(user));
	if (user[0] && !kb_opt_has("listener-user"))
		kb_opt_set("listener-user", user);
}

/* --dry-run: the same command without a file */
static int print_start(void)
{
	const struct kb_opt *opt;
	struct kb_json js;
	const char *val;
	size_t i;

	kb_json_init(&js, stdout, true);
	if (kb.json)
		kb_json_object(&js, NULL);
	else
		fputs("kbroker broker start", stdout);
	for (opt = start_opts; opt->name; opt++) {
		if (!kb_opt_has(opt->name) || !strcmp(opt->name, "dry-run"))
			continue;
		if (kb.json)
			kb_json_array(&js, opt->name);
		else if (!opt->arg)
			printf(" \\\n  --%s", opt->name);
		for (i = 0; (val = kb_opt_nth(opt->name, i)); i++) {
			if (!strcmp(opt->name, "config") && kb_config_is_file(val))
				continue;
			if (kb.json) {
				kb_json_string(&js, NULL, val);
				continue;
			}
			printf(" \\\n  --%s", opt->name);
			kb_print_word(val);
		}
		if (kb.json)
			kb_json_array_end(&js);
	}
	if (kb.json) {
		kb_json_object_end(&js);
		kb_json_finish(&js);
	} else {
		putchar('\n');
	}
	return kb_out_check();
}

/* false: none has a name */
static bool drop_names(struct kb_listeners *listeners)
{
	bool named = false;
	size_t i;

	for (i = 0; i < listeners->count; i++) {
		named |= listeners->list[i].name[0] != '\0';
		listeners->list[i].name[0] = '\0';
	}
	return named;
}

static int request_start(struct kb_nl *nl, const char *dir, const char *name, int64_t id,
			 struct kb_listeners *listeners, uint32_t *op)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_BROKER_NEW, 0);
	struct nlattr *nest;
	size_t i;
	int ret;

	kb_put_text(msg, KBROKER_A_BROKER_NAME, name);
	kb_put_text(msg, KBROKER_A_BROKER_DIR, dir);
	if (id >= 0)
		kb_put_u32(msg, KBROKER_A_BROKER_ID, (uint32_t)id);
	kb_put_access(msg, KBROKER_A_BROKER_UID, KBROKER_A_BROKER_GID, KBROKER_A_BROKER_MODE);
	kb_put_configs(msg, KBROKER_A_BROKER_CONFIG);
	for (i = 0; i < listeners->count; i++) {
		nest = kb_put_nest(msg, KBROKER_A_BROKER_LISTENER);
		kb_listener_put(msg, listeners, i);
		nla_nest_end(msg, nest);
	}
	ret = kb_nl_call(nl, msg, kb_op_take_id, op);
	if (!ret)
		return KB_OK;
	/* An older module knows no names, and has no use for them. */
	if (ret == -EINVAL && strstr(nl->message, "Unknown attribute") && drop_names(listeners))
		return request_start(nl, dir, name, id, listeners, op);
	return kb_nl_refused(nl, ret, start_hint(ret), "cannot start broker %s", name);
}

/* Stop the broker of a start that has failed, so that its listeners do not stay open. */
static void undo_start(struct kb_nl *nl, const char *name)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_BROKER_DEL, 0);
	uint32_t op = 0;
	int err;

	kb_put_text(msg, KBROKER_A_BROKER_NAME, name);
	nla_put_flag(msg, KBROKER_A_BROKER_NOW);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	kb_op_result(nl, err, op, NULL, "cannot stop broker %s again", name);
}

/* where the start mounts the devices, to be freed; NULL: nowhere */
static char *mount_point(const char *name)
{
	if (kb_opt_has("no-mount") || kb_opt_has("no-wait"))
		return NULL;
	return kb_opt_has("mount") ? kb_strdup(kb_opt_get("mount")) : kb_asprintf("/dev/%s", name);
}

static int mount_devices(struct kb_nl *nl, const char *name)
{
	char *path = mount_point(name);
	int ret;

	if (!path)
		return KB_OK;
	ret = kb_mount(name, path);
	if (ret == KB_OK)
		kb_note("broker %s is running; its devices are in %s", name, path);
	else
		undo_start(nl, name);
	free(path);
	return ret;
}

static void explain_address(const char *daemon)
{
	char address[KBROKER_ADDRESS_MAX + 1];

	kb_read_key(daemon, "daemon.conf", "broker.address", address, sizeof(address));
	if (kb_try_listen(address, 0) == -EADDRNOTAVAIL)
		kb_remark(KBD_HINT_MOVED);
}

static void count_failed(const struct kb_nl_msg *msg, void *arg)
{
	*(unsigned int *)arg += kb_attr_u8(msg->attrs[KBROKER_A_PARTITION_STATE]) == KBROKER_PARTITION_STATE_FAILED;
}

static void warn_of_failed(struct kb_nl *nl)
{
	unsigned int count = 0;

	kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP), count_failed, &count);
	if (!count)
		return;
	kb_warn("%u %s failed; 'kbroker partition list' shows which, and the kernel log says why",
		count, count == 1 ? "partition has" : "partitions have");
	kb_remark("if a log is damaged, stop the broker and run 'kbroker repair DIR'");
}

static void take_name(const struct kb_nl_msg *msg, void *arg)
{
	char *name = arg;

	snprintf(name, KBROKER_BROKER_NAME_MAX + 1, "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
}

/* name of the broker of this namespace; "" if there is none */
static int running_name(struct kb_nl *nl, char name[KBROKER_BROKER_NAME_MAX + 1])
{
	name[0] = '\0';
	return kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_name, name);
}

/* The last steps of a start must not fail after the first ones have written to @dir. */
static int check_last_steps(const char *name, const char *dir, const struct kb_listeners *listeners)
{
	char running[KBROKER_BROKER_NAME_MAX + 1] = "", *path;
	struct kb_nl nl;
	int ret;

	if (!kb_nl_connect(&nl)) {
		running_name(&nl, running);
		kb_nl_close(&nl);
	}
	/* The kernel refuses a second broker at once, which says more than that the first one has the port. */
	if (running[0])
		return KB_OK;
	path = mount_point(name);
	ret = kb_start_check_listeners(name, dir, listeners) ?: (path ? kb_mount_check(name, path) : KB_OK);
	free(path);
	return ret;
}

static int start_checked(const char *name, const char *daemon, struct kb_server_file *file,
			 struct kb_attempt *attempt)
{
	bool as_member = daemon && !kb_opt_has("listener"), advertised = kb_opt_has("advertised-listener");
	struct kb_listeners listeners;
	struct kb_dir_state before;
	int64_t id = -1;
	uint32_t op = 0;
	char *dir = NULL, *what;
	struct kb_nl nl;
	int ret;

	ret = kb_server_file_load(file, daemon);
	if (ret == KB_OK)
		ret = kb_opt_s64("id", 0, KBROKER_ID_MAX, &id);
	if (ret == KB_OK)
		ret = kb_check_access();
	if (ret == KB_OK)
		ret = kb_check_configs();
	if (ret != KB_OK)
		return ret;
	if (as_member)
		listen_as_member(daemon, advertised, file);
	if (!kb_opt_has("certificate") && kb_listeners_have_tls() && kb_node_has_certificate(daemon))
		kb_node_lend_certificate(daemon);
	if (kb_opt_has("dry-run"))
		return kb_advertised_check() ?: print_start();
	ret = kb_listeners_of_start(&listeners);
	if (ret == KB_OK) {
		ret = start_dir(&dir) ?: check_cluster(name, daemon, dir);
		ret = ret ?: kb_former_mount_check(dir);
		/* Somebody may have mounted a new disk in order to restore the logs. */
		if (ret == KB_OK && attempt->retry)
			ret = kb_former_mount_check_logs(dir);
		attempt->at_logs = ret != KB_OK && !(dir && kb_former_mount_is_absent(dir));
	}
	if (ret == KB_OK) {
		ret = check_last_steps(name, dir, &listeners);
		if (ret != KB_OK && as_member)
			explain_address(daemon);
	}
	if (ret == KB_OK)
		ret = kb_modprobe();
	if (ret == KB_OK)
		ret = kb_nl_open(&nl);
	if (ret != KB_OK) {
		free(dir);
		return ret;
	}
	kb_hidden_warn(dir);
	kb_dir_state_read(dir, &before);
	ret = request_start(&nl, dir, name, id, &listeners, &op);
	attempt->op = op;
	attempt->at_logs = true;
	if (ret == KB_OK) {
		what = kb_asprintf("cannot start broker %s", name);
		ret = kb_op_finish(&nl, op, what);
		free(what);
	}
	if (ret != KB_OK && as_member)
		explain_address(daemon);
	if (ret == KB_OK)
		ret = mount_devices(&nl, name);
	if (ret != KB_OK && op)
		kb_dir_state_report(dir, &before);
	if (ret == KB_OK && !kb_opt_has("no-wait")) {
		kb_tls_settle(&nl);
		kb_listeners_warn(&nl, &listeners);
		/* A cluster copies them from other replicas. */
		if (!daemon) {
			warn_of_failed(&nl);
			kb_start_warn_of_strays(dir);
		}
	}
	if (ret == KB_OK) {
		kb_former_mount_note(dir);
		kb_server_file_note(file, name);
		kb_configs_warn_broker(&nl, file->path);
		kb_fit_warn(dir, !kb_opt_has("no-wait"));
	}
	kb_nl_close(&nl);
	free(dir);
	return ret;
}

static int start_here(struct kb_attempt *attempt)
{
	const char *name = start_name();
	struct kb_server_file file;
	char *daemon;
	int ret = check_name(name);

	if (ret != KB_OK)
		return ret;
	daemon = kb_daemon_of(name);
	ret = start_checked(name, daemon, &file, attempt);
	kb_server_file_free(&file);
	free(daemon);
	return ret;
}

static int cmd_start(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	return kb_service_start(start_here);
}

/* stop the broker of the namespace that this process is in */
static int stop_one(void)
{
	char name[KBROKER_BROKER_NAME_MAX + 1];
	uint32_t op = 0;
	const char *hint = NULL;
	struct nl_msg *msg;
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	running_name(&nl, name);
	if (kb.broker)
		snprintf(name, sizeof(name), "%s", kb.broker);
	msg = kb_request(&nl, KBROKER_CMD_BROKER_DEL, 0);
	if (kb_opt_has("now"))
		nla_put_flag(msg, KBROKER_A_BROKER_NOW);
	if (kb_opt_has("crash"))
		nla_put_flag(msg, KBROKER_A_BROKER_CRASH);
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	if (ret == -EALREADY && !kb_opt_has("now"))
		hint = "--now stops it at once";
	else if (ret == -ENOENT || ret == -ENODEV)
		hint = "'kbroker broker list --all' lists the brokers of all network namespaces";
	if (ret)
		ret = kb_nl_refused(&nl, ret, hint, "cannot stop the broker");
	else
		ret = kb_op_finish(&nl, op, "the broker did not stop cleanly");
	if (ret == KB_OK && !kb_opt_has("no-wait") && name[0]) {
		ret = kb_unmount_all(name);
		kb_note("broker %s has stopped", name);
	}
	kb_nl_close(&nl);
	return ret;
}

static int stop_all(void)
{
	struct kb_pins pins;
	int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), ret = KB_OK, fd;
	struct kb_nl nl;
	size_t i;

	/* without the module there is no broker */
	if (kb_nl_connect(&nl))
		return KB_OK;
	ret = kb_pins_get(&nl, &pins);
	if (ret)
		ret = kb_nl_refused(&nl, ret, NULL, "cannot find the running brokers");
	kb_nl_close(&nl);
	for (i = 0; i < pins.count; i++) {
		const struct kb_pin *p = &pins.list[i];

		/* a broker whose namespace has ended stops by itself */
		if (!p->netns_path)
			continue;
		/* the path of this process's own namespace leads to the one it is in */
		if (own >= 0)
			setns(own, CLONE_NEWNET);
		fd = open(p->netns_path, O_RDONLY | O_CLOEXEC);
		if (fd < 0 || setns(fd, CLONE_NEWNET))
			ret = kb_fail(errno, NULL, "cannot stop broker %s: cannot enter its network namespace: %s",
				      p->name, strerror(errno));
		else if (stop_one())
			ret = KB_REFUSED;
		if (fd >= 0)
			close(fd);
	}
	if (own >= 0)
		close(own);
	kb_pins_release(&pins);
	return ret;
}

static int cmd_stop(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	if (kb_opt_has("all") && kb.broker)
		return kb_usage("--all and --broker cannot be used together");
	return kb_service_stop(kb_opt_has("all") ? stop_all : stop_one);
}

static void broker_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	const char *dir = kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]);
	char *mount = kb_mount_of(dir);
	char device[64];

	kb_table_cell(tab, "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
	kb_table_cell(tab, "%s", kb_attr_word(kb_broker_attrs, msg, KBROKER_A_BROKER_STATE));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_ID]));
	kb_table_cell(tab, "%s", dir);
	kb_table_cell(tab, "%s", mount ? mount : "-");
	kb_table_cell(tab, "%s", kb_device_name(kb_attr_text(msg->attrs[KBROKER_A_BROKER_DEVICE]), device));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_TOPICS]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_PARTITIONS]));
	kb_table_cell(tab, "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_HANDLES]));
	free(mount);
}

static void broker_json(struct kb_json *js, const struct kb_nl_msg *msg)
{
	char *mount = kb_mount_of(kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));

	kb_attrs_json(js, kb_broker_attrs, msg);
	kb_json_string(js, "pinned_mount", mount);
	free(mount);
}

static int print_pins(const struct kb_pins *pins)
{
	static const char *const heads[] = { "BROKER", "STATE", "NETNS", "DIRECTORY", "PINS-DEVICE", ">OPEN" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	size_t i;

	for (i = 0; i < pins->count; i++) {
		const struct kb_pin *p = &pins->list[i];

		kb_table_cell(tab, "%s", p->name);
		kb_table_cell(tab, "%s", p->state);
		kb_table_cell(tab, "%s", p->netns_name ? p->netns_name : p->netns ? "?" : "(ended)");
		kb_table_cell(tab, "%s", p->dir);
		kb_table_cell(tab, "%s", p->device[0] ? p->device : "-");
		kb_table_cell(tab, "%" PRIu32, p->handles);
	}
	return kb_table_print(tab);
}

static int print_pins_json(const struct kb_pins *pins)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (i = 0; i < pins->count; i++) {
		const struct kb_pin *p = &pins->list[i];

		kb_json_object(&js, NULL);
		kb_json_string(&js, "broker", p->name);
		kb_json_string(&js, "state", p->state);
		kb_json_u64(&js, "netns_inode", p->netns);
		kb_json_string(&js, "netns", p->netns_name);
		kb_json_string(&js, "dir", p->dir);
		kb_json_string(&js, "device", p->device);
		kb_json_u64(&js, "handles", p->handles);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

static int list_all(void)
{
	struct kb_pins pins;
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_pins_get(&nl, &pins);
	if (ret)
		ret = kb_nl_refused(&nl, ret, NULL, "cannot list the brokers");
	else
		ret = kb.json ? print_pins_json(&pins) : print_pins(&pins);
	kb_pins_release(&pins);
	kb_nl_close(&nl);
	return ret;
}

static int cmd_list(int argc, char **argv)
{
	static const char *const heads[] = { "BROKER", "STATE", ">ID", "DIRECTORY", "PINS-MOUNT", "DEVICE",
		">TOPICS", ">PARTITIONS", ">OPEN" };
	static const struct kb_list brokers = { heads, ARRAY_SIZE(heads), broker_row, broker_json };
	struct kb_nl nl;
	int ret;

	(void)argc;
	(void)argv;
	if (kb_opt_has("all"))
		return list_all();
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_list_print(&nl, kb_nl_request(&nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), &brokers);
	ret = ret ? kb_nl_refused(&nl, ret, NULL, "cannot list the brokers") : kb_out_check();
	kb_nl_close(&nl);
	return ret;
}

static int print_configs_set(const struct kb_nl_msg *msg, int type, const char *field)
{
	struct nlattr *conf[KBROKER_A_CONFIG_MAX + 1], *attr;
	int rem, n = 0;

	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != type)
			continue;
		kb_attrs_parse(conf, KBROKER_A_CONFIG_MAX, attr);
		kb_field(field, "%s=%s", kb_attr_text(conf[KBROKER_A_CONFIG_NAME]),
			 kb_attr_text(conf[KBROKER_A_CONFIG_VALUE]));
		n++;
	}
	return n;
}

static void print_syncs(const struct kb_nl_msg *msg)
{
	uint64_t rounds = kb_attr_u64(msg->attrs[KBROKER_A_BROKER_SYNC_ROUNDS]);
	uint64_t errors = kb_attr_u64(msg->attrs[KBROKER_A_BROKER_SYNC_ERRORS]);
	char failed[40] = "";

	if (errors)
		snprintf(failed, sizeof(failed), ", %" PRIu64 " failed", errors);
	kb_field("syncs", "%" PRIu64 " for %" PRIu64 " writers, %" PRIu64 " us each%s", rounds,
		 kb_attr_u64(msg->attrs[KBROKER_A_BROKER_SYNC_WRITERS]),
		 rounds ? kb_attr_u64(msg->attrs[KBROKER_A_BROKER_SYNC_USECS]) / rounds : 0, failed);
}

static void broker_text(const struct kb_nl_msg *msg, void *arg)
{
	const char *dir = kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]);
	char user[32], group[32], buf[40], size[16], device[64];
	char *mount = kb_mount_of(dir), *root = kb_device_root();

	(void)arg;
	kb_section("broker %s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
	kb_field("state", "%s", kb_attr_word(kb_broker_attrs, msg, KBROKER_A_BROKER_STATE));
	kb_field("id", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_ID]));
	kb_field("directory", "%s", dir);
	kb_field("directory-id", "%s", kb_uuid_text(msg->attrs[KBROKER_A_BROKER_DIRECTORY_ID], buf));
	if (msg->attrs[KBROKER_A_BROKER_CLUSTER_ID])
		kb_field("cluster-id", "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_CLUSTER_ID]));
	kb_field("file system", "%s on %s, mounted on %s",
		 kb_attr_text(msg->attrs[KBROKER_A_BROKER_FS_TYPE]),
		 kb_device_name(kb_attr_text(msg->attrs[KBROKER_A_BROKER_DEVICE]), device),
		 mount ? mount : "?");
	kb_field("devices", "%s%s", root,
		 kb_mounted(kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]), NULL) ? "" : " (not mounted here)");
	kb_field("access", "%s:%s %04o", kb_user_name(kb_attr_u32(msg->attrs[KBROKER_A_BROKER_UID]), user),
		 kb_group_name(kb_attr_u32(msg->attrs[KBROKER_A_BROKER_GID]), group),
		 kb_attr_u16(msg->attrs[KBROKER_A_BROKER_MODE]));
	kb_field("topics", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_TOPICS]));
	kb_field("partitions", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_PARTITIONS]));
	kb_field("open devices", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_BROKER_HANDLES]));
	kb_field("unsynced", "%s", kb_human_bytes(kb_attr_u64(msg->attrs[KBROKER_A_BROKER_UNSYNCED_BYTES]), size));
	print_syncs(msg);
	kb_field("started", "%s", kb_human_time(kb_attr_s64(msg->attrs[KBROKER_A_BROKER_STARTED_MS]), buf));
	if (!kb_opt_has("configs") &&
	    !(print_configs_set(msg, KBROKER_A_BROKER_CONFIG, "config") +
	      print_configs_set(msg, KBROKER_A_BROKER_DEFAULT, "all brokers")))
		kb_field("configs set", "none");
	free(mount);
	free(root);
}

/* opens the JSON document, which is left out if the kernel refuses the request */
static void describe_json(const struct kb_nl_msg *msg, void *arg)
{
	kb_json_object(arg, NULL);
	broker_json(arg, msg);
}

static int cmd_describe(int argc, char **argv)
{
	struct kb_json js;
	struct kb_nl nl;
	int ret;

	(void)argc;
	(void)argv;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	kb_json_init(&js, stdout, true);
	ret = kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_BROKER_GET, 0), kb.json ? describe_json : broker_text, &js);
	if (ret) {
		ret = kb_nl_refused(&nl, ret, NULL, "cannot describe the broker");
		goto out;
	}
	if (kb_opt_has("configs"))
		ret = kb.json ? kb_configs_json(&nl, &js, NULL) : kb_configs_print(&nl, NULL);
	if (kb.json) {
		kb_json_object_end(&js);
		kb_json_finish(&js);
	}
out:
	kb_nl_close(&nl);
	return ret == KB_OK ? kb_out_check() : ret;
}

/* say which changes the broker's configuration file does not have */
static void compare_file(struct kb_nl *nl)
{
	char name[KBROKER_BROKER_NAME_MAX + 1], *config, *value;
	struct kb_server_file file = { 0 };
	const char *text;
	size_t i;

	if (running_name(nl, name) || kb_server_file_of(&file, name) != KB_OK) {
		kb_server_file_free(&file);
		return;
	}
	for (i = 0; (text = kb_opt_nth("config", i)); i++) {
		config = kb_strdup(text);
		value = strchr(config, '=');
		*value++ = '\0';
		kb_server_file_compare(&file, config, value);
		free(config);
	}
	for (i = 0; (text = kb_opt_nth("delete-config", i)); i++)
		kb_server_file_compare(&file, text, NULL);
	kb_server_file_free(&file);
}

static int cmd_alter(int argc, char **argv)
{
	uint32_t op = 0;
	struct nl_msg *msg;
	struct kb_nl nl;
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_check_access();
	if (ret == KB_OK)
		ret = kb_check_configs();
	if (ret != KB_OK)
		return ret;
	if (!kb_opt_has("owner") && !kb_opt_has("group") && !kb_opt_has("mode") && !kb_opt_has("config") &&
	    !kb_opt_has("delete-config"))
		return kb_usage("nothing to change: give --owner, --group, --mode, --config or --delete-config");
	if (kb_opt_has("all-brokers") && (kb_opt_has("owner") || kb_opt_has("group") || kb_opt_has("mode")))
		return kb_usage("--all-brokers changes configs only, not --owner, --group or --mode");
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_request(&nl, KBROKER_CMD_BROKER_SET, 0);
	kb_put_access(msg, KBROKER_A_BROKER_UID, KBROKER_A_BROKER_GID, KBROKER_A_BROKER_MODE);
	kb_put_configs(msg, kb_opt_has("all-brokers") ? KBROKER_A_BROKER_DEFAULT : KBROKER_A_BROKER_CONFIG);
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	ret = kb_op_result(&nl, ret, op, NULL, "cannot alter the broker");
	if (ret == KB_OK && kb_opt_has("all-brokers") && kb_rights_in_configs())
		kb_rights_confirm(&nl);
	if (ret == KB_OK && !kb_opt_has("all-brokers"))
		compare_file(&nl);
	if (ret == KB_OK)
		kb_keyless_warn(&nl, NULL);
	if (ret == KB_OK)
		kb_configs_warn_broker(&nl, NULL);
	kb_nl_close(&nl);
	return ret;
}

const struct kb_cmd kb_cmds_broker[] = {
	{ "start", NULL, "load the module, start a broker and mount its devices", start_opts, cmd_start },
	{ "stop", NULL, "stop the broker cleanly", stop_opts, cmd_stop },
	{ "list", NULL, "list the broker of this network namespace, and the mount it keeps busy", list_opts, cmd_list },
	{ "describe", NULL, "show the broker in detail", describe_opts, cmd_describe },
	{ "status", NULL, "try the broker's disk and listeners", kb_broker_status_opts,
	  kb_broker_status },
	{ "alter", NULL, "change the broker's owner, group, mode and configs", alter_opts, cmd_alter },
	{ 0 }
};
