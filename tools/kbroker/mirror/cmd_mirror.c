// SPDX-License-Identifier: GPL-2.0-or-later
/* kbroker mirror: copy topics from or to another Kafka. */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/served.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "kernel/hold.h"
#include "kernel/objects.h"
#include "program.h"
#include "status.h"
#include "transfer/catalog.h"

#define HINT_LIST "'kbroker mirror list' lists the mirrors"

static const struct kb_opt mirror_opts[] = {
	{ "from", 0, "HOST:PORT", "bootstrap servers of the source cluster, separated by commas" },
	{ "to", 0, "HOST:PORT", "bootstrap servers of the cluster to forward local topics to" },
	{ "name", 0, "NAME", "name of the mirror (default: derived from the first HOST)" },
	{ "client-config", 0, "FILE",
	  "librdkafka or Java client properties, such as TLS and SASL settings" },
	{ "exclude", 0, "PATTERN", "exclude these topics; repeatable" },
	{ "groups", 0, "PATTERN", "with --from: copy the offsets of these groups (default: all); can be repeated" },
	{ "rate", 0, "SIZE", "throttle to this many bytes per second" },
	{ "compression", 0, "none|gzip|snappy|lz4|zstd",
	  "with --from: codec of the local batches (default: the topic's, or none)" },
	{ "prefix", 0, "TEXT", "with --to: prefix for topic names on the target" },
	{ "id", 0, "ID", "with --to: identifier of this source at the target" },
	{ "resend", 0, NULL, "with --to: resend a partition whose records the target has lost" },
	{ "save", 0, NULL,
	  "save the mirror for the kbroker-mirror@NAME service instead of running it" },
	{ "check", 0, NULL, "compare this broker with the source instead of running the mirror" },
	{ "samples", 0, "N", "with --check: compare this many samples of each partition (default: all records)" },
	{ "acls", 0, NULL, "only copy the source's ACLs and quotas; with --check, compare them" },
	{ "quotas", 0, "FILE", "with --acls: read quotas from this kafka-configs.sh output" },
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	{ "partitions", 0, NULL, "print a row for each partition" },
	{ 0 }
};

static const struct kb_opt promote_opts[] = {
	{ "accept", 0, "PATTERN", "promote even if these topics differ; can be repeated" },
	{ "force", 0, NULL, "promote without waiting, for example when the source is gone" },
	{ "timeout", 0, "TIME", "stop waiting after this time" },
	{ 0 }
};

static int save(const struct kb_mirror *mirror)
{
	char *path = kb_mirror_conf_path(mirror->name);
	bool existed = !access(path, F_OK);
	int ret = kb_mirror_check(mirror) ?: kb_mirror_save(mirror, path);

	if (!ret && kb_is_served())
		kb_remark("saved %s until the broker stops; 'kbroker mirror run %s' runs it", path,
			  mirror->name);
	else if (!ret)
		kb_remark("saved %s; 'systemctl %s kbroker-mirror@%s' runs it", path,
			  existed ? "restart" : "enable --now", mirror->name);
	if (!ret && kb.netns)
		kb_remark("--netns is not saved: set NetworkNamespacePath= in the service");
	free(path);
	return ret;
}

/* --name alone stands for the saved definition, or else for the one with which the mirror last ran. */
static int load_named(struct kb_mirror *mirror, const char *name, int argc)
{
	char *path = kb_mirror_conf_path(name);
	int ret = kb_mirror_check_name(name);

	if (!ret && (argc || kb_mirror_has_options()))
		ret = kb_usage("without --from, --name uses that mirror's definition; "
			       "other options cannot change it");
	if (!ret && access(path, F_OK)) {
		free(path);
		path = kb_mirror_state_path(name, "conf");
	}
	if (!ret && access(path, F_OK))
		ret = kb_fail(ENOENT, HINT_LIST, "there is no mirror '%s'", name);
	ret = ret ?: kb_mirror_load(mirror, name, path);
	free(path);
	return ret;
}

static int compare(struct kb_mirror *mirror, int argc, char **argv)
{
	struct kb_mirror_compare how = { kb_opt_has("check"), 0, kb_opt_has("acls"), kb_opt_get("quotas") };
	const char *option = how.check ? "check" : "acls";
	int ret = kb_opt_s64("samples", 1, 1000000, &how.samples);

	if (!ret && kb_opt_has("save"))
		ret = kb_usage("--save and --%s cannot be used together", option);
	if (!ret && kb_opt_has("name") && !kb_opt_has("from") && !kb_opt_has("to"))
		ret = load_named(mirror, kb_opt_get("name"), argc);
	else if (!ret)
		ret = kb_mirror_from_options(mirror, argc, argv);
	if (!ret && mirror->forwards)
		ret = kb_usage("--%s needs a mirror with --from", option);
	return ret ?: kb_mirror_compare(mirror, &how);
}

static int cmd_mirror(int argc, char **argv)
{
	struct kb_mirror mirror = { 0 };
	int ret;

	if (kb_opt_has("samples") && !kb_opt_has("check"))
		return kb_usage("--samples needs --check");
	if (kb_opt_has("quotas") && !kb_opt_has("acls"))
		return kb_usage("--quotas needs --acls");
	if (kb_opt_has("check") || kb_opt_has("acls"))
		ret = compare(&mirror, argc, argv);
	else
		ret = kb_mirror_from_options(&mirror, argc, argv) ?:
		      kb_opt_has("save") ? save(&mirror) : kb_mirror_run(&mirror);
	kb_mirror_free(&mirror);
	return ret;
}

static int cmd_run(int argc, char **argv)
{
	const char *slash = strrchr(argv[0], '/');
	char *name = kb_strdup(slash ? slash + 1 : argv[0]), *dot = strrchr(name, '.');
	char *path = slash ? kb_strdup(argv[0]) : kb_mirror_conf_path(name);
	struct kb_mirror mirror = { 0 };
	int ret;

	(void)argc;
	if (slash && dot && !strcmp(dot, ".conf"))
		*dot = '\0';
	ret = kb_mirror_check_name(name);
	if (!ret && !slash && access(path, F_OK) && errno == ENOENT)
		ret = kb_fail(ENOENT, HINT_LIST ", and --save saves one", "no mirror '%s' is saved: %s does not exist",
			      name, path);
	ret = ret ?: kb_mirror_load(&mirror, name, path) ?: kb_mirror_run(&mirror);
	kb_mirror_free(&mirror);
	free(path);
	free(name);
	return ret;
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(((const struct kb_mirror_status *)a)->name, ((const struct kb_mirror_status *)b)->name);
}

static int cmd_list(int argc, char **argv)
{
	struct kb_mirrors running, all;
	struct kb_mirror *saved;
	glob_t files = { 0 };
	size_t i;
	int ret;

	(void)argc;
	(void)argv;
	kb_mirrors_read(kb_broker_name(), &running);
	glob(KB_MIRROR_CONF_DIR "/*.conf", 0, NULL, &files);
	saved = kb_alloc(files.gl_pathc * sizeof(*saved));
	all.list = kb_alloc((running.count + files.gl_pathc) * sizeof(*all.list));
	for (all.count = 0; all.count < running.count; all.count++)
		all.list[all.count] = running.list[all.count];
	for (i = 0; i < files.gl_pathc; i++)
		if (kb_mirror_load_saved(&saved[i], files.gl_pathv[i]) && !kb_mirrors_find(&running, saved[i].name))
			all.list[all.count++] = (struct kb_mirror_status) {
				.name = saved[i].name,
				.direction = saved[i].forwards ? KB_MIRROR_TO : KB_MIRROR_FROM,
				.peer = kb_disarm(saved[i].servers),
				.state = KB_MIRROR_ENDED,
			};
	qsort(all.list, all.count, sizeof(*all.list), compare_names);
	ret = kb_mirrors_print(&all, kb_opt_has("partitions"));
	for (i = 0; i < files.gl_pathc; i++)
		kb_mirror_free(&saved[i]);
	free(saved);
	free(all.list);
	globfree(&files);
	kb_mirrors_free(&running);
	return ret;
}

static int cmd_promote(int argc, char **argv)
{
	int64_t timeout_ms = 0;
	int ret = kb_opt_ms("timeout", 1, INT64_MAX, &timeout_ms), i;

	for (i = 0; !ret && i < argc; i++)
		ret = kb_check_pattern(argv[i]);
	for (i = 0; !ret && kb_opt_nth("accept", i); i++)
		ret = kb_check_pattern(kb_opt_nth("accept", i));
	return ret ?: kb_mirror_promote(argc, argv, timeout_ms);
}

static int remove_file(char *path, bool *found)
{
	int ret = KB_OK;

	if (!unlink(path))
		*found = true;
	else if (errno != ENOENT)
		ret = kb_fail(errno, NULL, "cannot remove %s: %s", path, strerror(errno));
	free(path);
	return ret;
}

static bool has_forwarded(const char *name)
{
	char *path = kb_mirror_state_path(name, "positions");
	bool found = !access(path, F_OK);

	free(path);
	return found;
}

/* The group of a forwarding mirror would keep its records for ever. */
static int delete_positions(const char *name)
{
	char *group = kb_asprintf(KB_HOLD_MIRROR "%s", name);
	char *hint = kb_asprintf("once the broker runs, use 'kbroker group delete %s'", group);
	struct kb_nl nl;
	int ret = kb_nl_connect(&nl);
	struct nl_msg *msg;
	uint32_t op = 0;

	if (ret) {
		ret = kb_fail(-ret, hint, "deleted mirror %s, but not its positions", name);
	} else {
		msg = kb_request(&nl, KBROKER_CMD_GROUP_DEL, 0);
		kb_put_text(msg, KBROKER_A_GROUP_NAME, group);
		ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
		ret = ret == -ENOENT ? KB_OK :
		      kb_op_result(&nl, ret, op, hint, "deleted mirror %s, but not its positions",
				   name);
		kb_nl_close(&nl);
	}
	free(hint);
	free(group);
	return ret;
}

static int cmd_delete(int argc, char **argv)
{
	static const char *const suffixes[] = {
		"conf", "groups", "kept", "lock", "positions", "promoted", "source", "topics",
	};
	struct kb_mirror_publisher *publisher;
	int ret = kb_mirror_check_name(argv[0]), err;
	struct kb_mirrors mirrors;
	bool found, forwarded;
	size_t i;

	(void)argc;
	if (ret)
		return ret;
	kb_mirrors_read(kb_broker_name(), &mirrors);
	found = kb_mirrors_find(&mirrors, argv[0]);
	kb_mirrors_free(&mirrors);
	err = kb_mirror_status_open(&publisher, kb_broker_name(), argv[0]);
	if (err == -EBUSY)
		return kb_fail(err, kb_is_served() ? "stop its process first" :
			       "stop it first, for example with 'systemctl disable --now kbroker-mirror@NAME'",
			       "the mirror %s is running", argv[0]);
	if (err)
		return kb_fail(err, err == -EACCES ? "run this as root" : NULL, "cannot delete the mirror %s: %s",
			       argv[0], strerror(-err));
	forwarded = has_forwarded(argv[0]);
	ret = remove_file(kb_mirror_conf_path(argv[0]), &found);
	for (i = 0; !ret && i < ARRAY_SIZE(suffixes); i++)
		ret = remove_file(kb_mirror_state_path(argv[0], suffixes[i]), &found);
	if (!ret && forwarded)
		ret = delete_positions(argv[0]);
	kb_mirror_status_close(publisher, true);
	return ret || found ? ret : kb_fail(ENOENT, HINT_LIST, "there is no mirror '%s'", argv[0]);
}

const struct kb_cmd kb_cmds_mirror[] = {
	{ NULL, "[TOPIC...]",
	  "replicate topics from another Kafka cluster with their offsets, or forward to it",
	  mirror_opts, cmd_mirror },
	{ "run", "NAME", "run a saved mirror, as its service does", NULL, cmd_run },
	{ "list", NULL, "list this machine's mirrors with their lag", list_opts, cmd_list },
	{ "promote", "[TOPIC...]",
	  "cut over: wait for mirrored topics to catch up, then make them writable",
	  promote_opts, cmd_promote },
	{ "delete", "NAME", "delete a stopped mirror, and keep its topics", NULL, cmd_delete },
	{ 0 }
};
