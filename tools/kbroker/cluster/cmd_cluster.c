// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker cluster": the table of its commands, and the short ones among them.
 * "show" and "set" are about the broker's membership as the kernel knows it. "set"
 * changes by hand what kbrokerd maintains, for tests and for repairs.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster/commands.h"
#include "common/old_nodes.h"
#include "kbrokerd/files.h"
#include "kernel/objects.h"
#include "node/daemon.h"
#include "node/node_tls.h"

static const struct kb_opt set_opts[] = {
	{ "cluster-id", 0, "UUID", "the cluster to join; this cannot be undone" },
	{ "secret-file", 0, "FILE", "file with the secret by which the cluster's brokers authenticate each other" },
	{ "broker-epoch", 0, "N", "epoch of the broker's registration, which never decreases" },
	{ "fenced", 0, "yes|no", "whether the controller has fenced the broker" },
	{ "controller", 0, "ID", "node.id of the controller, -1 if unknown" },
	{ "metadata-offset", 0, "N",
	  "offset up to which the broker has applied the cluster's metadata" },
	{ "rack", 0, "NAME", "the broker's rack" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

/* ---- show ---- */

static void show_text(const struct kb_nl_msg *msg)
{
	const char *rack = kb_attr_text(msg->attrs[KBROKER_A_CLUSTER_RACK]);
	char uuid[24];

	kb_field("broker", "%s", kb_attr_text(msg->attrs[KBROKER_A_CLUSTER_BROKER]));
	kb_field("id", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_ID]));
	kb_field("state", "%s", kb_attr_word(kb_cluster_attrs, msg, KBROKER_A_CLUSTER_STATE));
	kb_field("directory id", "%s", kb_uuid_text(msg->attrs[KBROKER_A_CLUSTER_DIRECTORY_ID], uuid));
	kb_field("incarnation", "%s", kb_uuid_text(msg->attrs[KBROKER_A_CLUSTER_INCARNATION], uuid));
	kb_field("stopped cleanly before", "%s",
		 kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_CLEAN]) ? "yes" : "no");
	if (!msg->attrs[KBROKER_A_CLUSTER_CLUSTER_ID])
		return;
	kb_field("cluster id", "%s", kb_uuid_text(msg->attrs[KBROKER_A_CLUSTER_CLUSTER_ID], uuid));
	kb_field("broker epoch", "%" PRId64, kb_attr_s64(msg->attrs[KBROKER_A_CLUSTER_BROKER_EPOCH]));
	kb_field("previous epoch", "%" PRId64,
		 kb_attr_s64(msg->attrs[KBROKER_A_CLUSTER_PREVIOUS_EPOCH]));
	kb_field("daemon", "%s", kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DAEMON]) ? "yes" : "no");
	kb_field("disk full", "%s", kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DISK_FULL]) ? "yes" : "no");
	if (kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_LACKS_TOPICS]))
		kb_field("topics", "some may be missing; the daemon's log says why");
	if (kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_WITHDRAWN]))
		kb_field("withdrawn", "%s; 'kbroker cluster status' says why",
			 kb_attr_word(kb_cluster_attrs, msg, KBROKER_A_CLUSTER_WITHDRAWN));
	kb_field("TLS", "%s", kb_node_tls_mode(kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_TLS])));
	kb_field("controller", "%" PRId32, kb_attr_s32(msg->attrs[KBROKER_A_CLUSTER_CONTROLLER]));
	kb_field("metadata offset", "%" PRIu64,
		 kb_attr_u64(msg->attrs[KBROKER_A_CLUSTER_METADATA_OFFSET]));
	if (rack[0])
		kb_field("rack", "%s", rack);
	kb_field("open requests", "%" PRIu32, kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_REQUESTS]));
	kb_field("forwarded batches", "%" PRIu64 ", sent again %" PRIu64 ", failed %" PRIu64,
		 kb_attr_u64(msg->attrs[KBROKER_A_CLUSTER_FORWARDED]),
		 kb_attr_u64(msg->attrs[KBROKER_A_CLUSTER_FORWARD_RETRIES]),
		 kb_attr_u64(msg->attrs[KBROKER_A_CLUSTER_FORWARD_FAILED]));
}

static void take_cluster(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_json js;

	(void)arg;
	if (!kb.json) {
		show_text(msg);
		return;
	}
	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_attrs_json(&js, kb_cluster_attrs, msg);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int cmd_show(int argc, char **argv)
{
	struct kb_nl nl;
	int ret;

	(void)argc;
	(void)argv;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_nl_call(&nl, kb_request(&nl, KBROKER_CMD_CLUSTER_GET, 0), take_cluster, NULL);
	ret = ret ? kb_nl_refused(&nl, ret, NULL, "cannot show the broker's membership") : kb_out_check();
	kb_nl_close(&nl);
	return ret;
}

/* ---- set ---- */

struct change {
	unsigned char cluster[16];
	unsigned char secret[KBROKER_SECRET_MAX + 1];
	ssize_t secret_len;
	int64_t epoch;
	int64_t controller;
	int64_t offset;
};

static int read_secret(const char *path, struct change *c)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	c->secret_len = fd < 0 ? -1 : read(fd, c->secret, sizeof(c->secret));
	if (c->secret_len < 0)
		kb_fail(errno, NULL, "--secret-file: cannot read %s: %s", path, strerror(errno));
	if (fd >= 0)
		close(fd);
	if (c->secret_len < 0)
		return KB_REFUSED;
	if (c->secret_len < KBROKER_SECRET_MIN || c->secret_len > KBROKER_SECRET_MAX)
		return kb_fail(EINVAL, NULL, "--secret-file: %s must have %d to %d bytes", path,
			       KBROKER_SECRET_MIN, KBROKER_SECRET_MAX);
	return KB_OK;
}

static int read_change(struct change *c)
{
	const char *secret = kb_opt_get("secret-file");
	int ret = kb_opt_uuid("cluster-id", c->cluster);

	if (ret == KB_OK)
		ret = kb_check_rack();
	if (ret == KB_OK)
		ret = kb_opt_s64("broker-epoch", 0, INT64_MAX, &c->epoch);
	if (ret == KB_OK)
		ret = kb_opt_s64("controller", -1, INT32_MAX, &c->controller);
	if (ret == KB_OK)
		ret = kb_opt_s64("metadata-offset", 0, INT64_MAX, &c->offset);
	if (ret == KB_OK && secret)
		ret = read_secret(secret, c);
	return ret;
}

static void put_change(struct nl_msg *msg, const struct change *c)
{
	const char *fenced = kb_opt_get("fenced");

	if (kb_opt_has("cluster-id"))
		kb_put_bytes(msg, KBROKER_A_CLUSTER_CLUSTER_ID, c->cluster, sizeof(c->cluster));
	if (c->secret_len)
		kb_put_bytes(msg, KBROKER_A_CLUSTER_SECRET, c->secret, c->secret_len);
	if (kb_opt_has("broker-epoch"))
		kb_put_u64(msg, KBROKER_A_CLUSTER_BROKER_EPOCH, (uint64_t)c->epoch);
	if (fenced)
		kb_put_u8(msg, KBROKER_A_CLUSTER_FENCED, !strcmp(fenced, "yes"));
	if (kb_opt_has("controller"))
		kb_put_u32(msg, KBROKER_A_CLUSTER_CONTROLLER, (uint32_t)c->controller);
	if (kb_opt_has("metadata-offset"))
		kb_put_u64(msg, KBROKER_A_CLUSTER_METADATA_OFFSET, (uint64_t)c->offset);
	if (kb_opt_has("rack"))
		kb_put_text(msg, KBROKER_A_CLUSTER_RACK, kb_opt_get("rack"));
}

static int cmd_set(int argc, char **argv)
{
	struct change change = { 0 };
	uint32_t op = 0;
	struct nl_msg *msg;
	struct kb_nl nl;
	int ret;

	(void)argc;
	(void)argv;
	ret = read_change(&change);
	if (ret != KB_OK)
		return ret;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_request(&nl, KBROKER_CMD_CLUSTER_SET, 0);
	put_change(msg, &change);
	explicit_bzero(&change, sizeof(change));
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	ret = kb_op_result(&nl, ret, op, NULL, "cannot set the broker's membership");
	kb_nl_close(&nl);
	return ret;
}

/* ---- upgrade ---- */

static const struct kb_opt upgrade_opts[] = {
	{ "pin", 0, NULL, "keep the current level until this command is run without --pin" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/* Return: false also if the cluster does not answer, which a pin does not need. */
static bool has_highest_level(void)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	bool has;

	kbd_begin(&buf, KBD_STATUS);
	has = !kb_daemon_try(&buf, &answer) && kbd_u64(&answer.msg.attr[KBD_A_EPOCH]) >= KBD_LEVEL;
	kb_answer_free(&answer);
	kbd_buf_free(&buf);
	return has;
}

static int pin_level(const char *dir)
{
	const char *temporary = KBD_LEVEL_PINNED ".new";

	if (kb_daemon_check(dir) || kb_daemon_file_write(dir, temporary, "pinned\n") ||
	    kb_daemon_file_rename(dir, temporary, KBD_LEVEL_PINNED))
		return KB_REFUSED;
	if (has_highest_level()) {
		kb_remove_file(dir, KBD_LEVEL_PINNED);
		return kb_fail(EALREADY, NULL, "cannot pin the level: it is already %d", KBD_LEVEL);
	}
	kb_note("the cluster keeps its level until you run this command without --pin");
	return KB_OK;
}

static int cmd_upgrade(int argc, char **argv)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	uint64_t level;
	int ret;

	(void)argc;
	(void)argv;
	if (kb_opt_has("pin")) {
		char *dir = kb_daemon_dir();

		ret = pin_level(dir);
		free(dir);
		return ret;
	}
	kbd_begin(&buf, KBD_UPGRADE);
	ret = kb_daemon_ask(&buf, &answer, "cannot upgrade the cluster");
	if (ret != KB_OK)
		return ret;
	level = kbd_u64(&answer.msg.attr[KBD_A_EPOCH]);
	kb_answer_free(&answer);
	/* An older controller raises the level only as far as it can. */
	if (level < KBD_LEVEL)
		return kb_fail(EOPNOTSUPP, level < KBD_LEVEL_MIN ? KBD_FULL_STOP : NULL,
			       "the cluster stays at level %" PRIu64 ": %s", level,
			       "its controller has an older version");
	kb_note("the cluster is at level %" PRIu64, level);
	return KB_OK;
}

/* ---- recover ---- */

static const struct kb_opt recover_opts[] = {
	{ "force", 0, NULL, "confirm that the controller discards its topic metadata" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

static int cmd_recover(int argc, char **argv)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	int ret;

	(void)argc;
	(void)argv;
	if (!kb_opt_has("force"))
		return kb_fail(EINVAL, "read OLD COPIES in kbrokerd(8), then add --force",
			       "the controller would forget all topics, which cannot be undone");
	kbd_begin(&buf, KBD_RECOVER);
	ret = kb_daemon_ask(&buf, &answer, "cannot recover the cluster");
	if (ret != KB_OK)
		return ret;
	kb_note("the recovery has started: now run 'kbroker cluster start' on all nodes");
	kb_answer_free(&answer);
	return KB_OK;
}

const struct kb_cmd kb_cmds_cluster[] = {
	{ "init", NULL, "create a cluster with this machine as its first node",
	  kb_cluster_init_opts, kb_cluster_init, .refused = KB_SERVED_SINGLE | KB_SERVED_MEMBER },
	{ "join", "HOST", "add this machine to an existing cluster",
	  kb_cluster_join_opts, kb_cluster_join, .refused = KB_SERVED_SINGLE | KB_SERVED_MEMBER },
	{ "status", NULL, "show the nodes, cluster health and remaining fault tolerance",
	  kb_cluster_status_opts,
	  kb_cluster_status },
	{ "token", NULL, "print the join command for another machine", kb_cluster_daemon_opts,
	  kb_cluster_token },
	{ "address", "HOST...",
	  "change this node's address or host name, or several nodes' with ID=HOST",
	  kb_cluster_address_opts, kb_cluster_address, .refused = KB_SERVED_NODES },
	{ "rekey", NULL, "rotate the cluster token on a stopped node",
	  kb_cluster_rekey_opts, kb_cluster_rekey },
	{ "start", NULL, "start this node's daemon and broker, as after a boot", kb_cluster_start_opts,
	  kb_cluster_start },
	{ "stop", NULL, "stop this node's daemon", kb_cluster_daemon_opts, kb_cluster_stop },
	{ "leave", NULL, "decommission a node: move its replicas away and remove it",
	  kb_cluster_leave_opts,
	  kb_cluster_leave, .refused = KB_SERVED_NODES },
	{ "rebalance", NULL, "balance replicas, disk usage and leaders across the brokers",
	  kb_cluster_rebalance_opts,
	  kb_cluster_rebalance },
	{ "heal", "[on|off]",
	  "turn automatic rebalancing and re-replication on or off, or show the setting",
	  kb_cluster_heal_opts, kb_cluster_heal },
	{ "maintenance", "on|off",
	  "prepare a node for downtime: move its leaders away and do not replace it",
	  kb_cluster_maintenance_opts, kb_cluster_maintenance },
	{ "handover", NULL, "transfer the controller role to another voter",
	  kb_cluster_handover_opts, kb_cluster_handover },
	{ "reassign", "TOPIC/PARTITION...", "reassign partitions to other brokers",
	  kb_cluster_reassign_opts, kb_cluster_reassign },
	{ "elect", "[TOPIC/PARTITION...]", "run a preferred leader election", kb_cluster_elect_opts,
	  kb_cluster_elect },
	{ "tls", "[MODE]",
	  "show which nodes use TLS, or set this node's mode: off, optional or required",
	  kb_cluster_tls_opts, kb_cluster_tls },
	{ "upgrade", NULL, "finalize a rolling upgrade: enable the new version's features",
	  upgrade_opts, cmd_upgrade },
	{ "recover", NULL,
	  "rebuild topic metadata from the brokers after restoring an old metadata log",
	  recover_opts, cmd_recover },
	{ "rescue", NULL,
	  "form a new quorum from the surviving nodes after the majority is permanently lost",
	  kb_cluster_rescue_opts, kb_cluster_rescue, .refused = KB_SERVED_NODES | KB_SERVED_IDLE },
	{ "show", NULL, "show the broker's own view of its cluster membership", NULL, cmd_show },
	{ "set", NULL,
	  "manually set the membership state that the daemon normally sends to the broker",
	  set_opts, cmd_set, .refused = KB_SERVED_SINGLE },
	{ 0 }
};
