// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The steps of an adoption; see adopt.h. The cluster's id in the broker's meta.properties decides:
 * before it is written an interrupted adoption is undone, afterwards it is completed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "broker/modprobe.h"
#include "broker/pausing.h"
#include "clients/tls.h"
#include "clients/tokend.h"
#include "cluster/adopt.h"
#include "kbrokerd/raft/opener.h"
#include "kernel/device.h"
#include "kernel/objects.h"

/* How long a new daemon may take to create the cluster */
#define BEGIN_MS	60000

static const struct timespec step = { 0, KB_STEP_NS };

/** kb_adopt_is_needed() - whether @running is a standalone broker that has something to keep */
bool kb_adopt_is_needed(const struct kb_running *running)
{
	return running->found && !running->member && (running->topics || kb_adopt_dir_has_more(running->dir));
}

/* ---- checks ---- */

static bool asks_for_certificates(const struct kb_restart *broker)
{
	size_t i;

	for (i = 0; i < broker->listener_count; i++)
		if (nla_find(broker->listeners[i].data, (int)broker->listeners[i].len, KBROKER_A_LISTENER_CLIENT_CA))
			return true;
	return !broker->listener_count && kb_adopt_file_asks_for_certificates(broker->name);
}

/* Clients that go on for now may lose their way in at the next boot, or when partitions move to other nodes. */
static void warn_of_clients(struct kb_nl *nl, const struct kb_setup *setup, const struct kb_restart *broker)
{
	static const char name[] = "listeners.require.authentication";
	char *required = kb_config_value(nl, NULL, name), at[KB_HOST_PORT_SIZE];
	bool elsewhere = false;
	struct nlattr *ip;
	size_t i;

	for (i = 0; !elsewhere && i < broker->listener_count; i++) {
		ip = nla_find(broker->listeners[i].data, (int)broker->listeners[i].len, KBROKER_A_LISTENER_ADDRESS);
		elsewhere = strcmp(kb_attr_text(ip), setup->address);
	}
	if (elsewhere)
		kb_warn("give Kafka clients the address %s: after a restart the broker may not listen on its other addresses, such as localhost; see kbroker-cluster(8)",
			kb_host_port(at, sizeof(at), kb_setup_host(setup), setup->port));
	if (!setup->sasl && required && !strcmp(required, "true"))
		kb_warn("new nodes get %s=true, so they refuse unauthenticated Kafka clients; "
			"'kbroker broker alter --all-brokers --config %s=false' allows them",
			name, name);
	free(required);
}

/* Find out all that can be known while the broker serves its clients. */
static int prepare(struct kb_nl *nl, struct kb_setup *setup, struct kb_adoption *adoption, bool missing)
{
	const char *dir = adoption->broker.dir;
	char given[24];
	struct kb_setup daemon = { .port = setup->daemon_port };

	if (kb_restart_prepare(&adoption->broker) || kb_restart_check(&adoption->broker, true))
		return KB_REFUSED;
	kb_read_key(dir, "meta.properties", "directory.id", adoption->id, sizeof(adoption->id));
	kbr_base64_print(setup->token.cluster, KB_UUID_SIZE, given);
	if (kb_opt_has("token") && strcmp(given, adoption->id))
		return kb_fail(EINVAL, "leave it out; or see --cluster-id of 'kbroker serve token'",
			       "--token: this broker's clients already use the cluster id %s",
			       adoption->id);
	if (kb_uuid_parse(adoption->id, setup->token.cluster))
		return kb_fail(ENOENT, "run this where the broker's directory is mounted",
			       "cannot read directory.id in %s/meta.properties", dir);
	if (missing && (kb_adopt_dir_has_users(dir) || asks_for_certificates(&adoption->broker)))
		setup->login = "its broker has users, or asks for certificates";
	memcpy(daemon.address, setup->address, sizeof(daemon.address));
	return kb_setup_check_login(setup) ?: kb_setup_try_listener(&daemon) ?:
	       kb_adopt_check_configs(nl, adoption);
}

/* ---- the broker ---- */

/* Its devices stay mounted, and their programs wait. */
static int stop_broker(struct kb_nl *nl)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_BROKER_DEL, 0);
	uint32_t op = 0;
	int err;

	kb_put_u32(msg, KBROKER_A_BROKER_RETURN_MS, KB_PAUSE_MS);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	return kb_op_result(nl, err, op, NULL, "cannot stop the broker");
}

static void take_state(const struct kb_nl_msg *msg, void *arg)
{
	*(int *)arg = kb_attr_u8(msg->attrs[KBROKER_A_BROKER_STATE]);
}

/* A command that was interrupted may have begun to start or to stop it. */
static int start_broker(struct kb_nl *nl, const struct kb_restart *broker)
{
	int state;

	for (;; nanosleep(&step, NULL)) {
		state = KBROKER_BROKER_STATE_STOPPED;
		kb_nl_call(nl, kb_request(nl, KBROKER_CMD_BROKER_GET, 0), take_state, &state);
		if (state >= KBROKER_BROKER_STATE_STOPPED)
			return kb_restart_start(broker);
		if (state == KBROKER_BROKER_STATE_RUNNING)
			break;
	}
	kb_tls_settle(nl);
	kb_tokend_start();
	return kb_restart_mount(broker);
}

/* ---- the steps ---- */

/* The directory is new, and so may its parents be. Without it a member's topics would be out of reach. */
static int sync_daemon_dir(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int ret = fd < 0 || syncfs(fd) ? kb_fail_errno(errno, "cannot sync %s", dir) : KB_OK;

	if (fd >= 0)
		close(fd);
	return ret;
}

/* Wait for the first entry of the daemon's log, which sets the cluster's level. */
static int wait_begun(void)
{
	int64_t end = kb_mono_ms() + BEGIN_MS;
	struct kbd_buf request = { 0 };
	struct kb_answer answer;
	uint64_t level;

	for (; kb_mono_ms() < end; nanosleep(&step, NULL)) {
		kbd_begin(&request, KBD_STATUS);
		if (kb_daemon_ask(&request, &answer, KB_ADOPT_FAILS))
			return KB_REFUSED;
		level = kbd_u64(&answer.msg.attr[KBD_A_EPOCH]);
		kb_answer_free(&answer);
		if (level)
			return KB_OK;
	}
	return kb_fail(ETIMEDOUT, "check the disk of its directory", KB_ADOPT_FAILS ": the daemon writes no log");
}

/* Lock the journal. Return: a descriptor that programs inherit, or -1 with errno. */
static int lock_journal(const char *dir)
{
	char *path = kb_asprintf("%s/" KB_ADOPT_JOURNAL, dir);
	int fd = open(path, O_RDONLY);

	free(path);
	if (fd < 0 || !flock(fd, LOCK_EX | LOCK_NB))
		return fd;
	close(fd);
	return -1;
}

/* The daemon inherits the journal's lock, which shows that it exists before it has written its pid. */
static int start_daemon(const char *dir)
{
	int lock = lock_journal(dir), ret = kb_daemon_start(dir);

	if (lock >= 0)
		close(lock);
	return ret;
}

/* A command that was killed may have left a daemon that is still starting. */
static int stop_daemon(const char *dir)
{
	int64_t end = kb_mono_ms() + BEGIN_MS;
	int lock;

	while ((lock = lock_journal(dir)) < 0 && errno == EWOULDBLOCK && !kb_daemon_pid(dir) && kb_mono_ms() < end)
		nanosleep(&step, NULL);
	if (lock >= 0)
		close(lock);
	return kb_daemon_pid(dir) ? kb_daemon_stop(dir) : KB_OK;
}

/* The daemon starts after the stop: it would try to make the running broker a member. */
static int hand_over(struct kb_nl *nl, struct kb_setup *setup, const struct kb_adoption *adoption)
{
	struct kbd_buf defaults = { 0 }, adopt = { 0 };
	int ret;

	/* With the notes of an earlier attempt's daemon, this one would take its log for an old copy. */
	kb_remove_file(adoption->broker.dir, KBD_PROMISE_LOG_FILE);
	ret = kb_setup_write_conf(setup) ?: kb_setup_check_certificate(setup) ?: sync_daemon_dir(setup->dir) ?:
	      kb_adopt_move_policies(nl, adoption) ?: kb_adopt_read_configs(nl, adoption, &defaults, &adopt) ?:
	      stop_broker(nl) ?: start_daemon(setup->dir) ?: wait_begun() ?:
	      kb_adopt_dir_hand_over(adoption, setup->id, &defaults, &adopt);
	kbd_buf_free(&defaults);
	kbd_buf_free(&adopt);
	return ret;
}

static int is_member(const struct kb_adoption *adoption, bool *member)
{
	char cluster[24], directory[24];

	kb_read_key(adoption->broker.dir, "meta.properties", "directory.id", directory, sizeof(directory));
	kb_read_key(adoption->broker.dir, "meta.properties", "cluster.id", cluster, sizeof(cluster));
	*member = cluster[0];
	if (!strcmp(directory, adoption->id))
		return KB_OK;
	return kb_fail(ENOENT, "mount the broker's disk, and run 'kbroker cluster init' again",
		       KB_ADOPT_FAILS ": %s does not contain the broker's data", adoption->broker.dir);
}

static int undo(struct kb_nl *nl, const char *daemon, const struct kb_adoption *adoption)
{
	int ret = stop_daemon(daemon);

	ret = ret ?: start_broker(nl, &adoption->broker) ?: kb_adopt_restore_policies(nl, adoption);
	if (ret == KB_OK)
		kb_daemon_dir_remove(daemon, true);
	return ret;
}

static int complete_member(struct kb_nl *nl, struct kb_setup *setup, const struct kb_adoption *adoption)
{
	int ret = kb_daemon_pid(setup->dir) ? KB_OK : kb_daemon_start(setup->dir);
	bool missing = true;

	ret = ret ?: start_broker(nl, &adoption->broker) ?: kb_setup_wait_member(setup) ?:
	      kb_setup_find_listener(setup, &missing);
	ret = ret ?: kb_setup_finish_listener(setup, missing);
	ret = ret ?: kb_adopt_dir_tidy(adoption->broker.dir);
	if (ret == KB_OK) {
		kb_remove_file(setup->dir, KB_ADOPT_JOURNAL);
		warn_of_clients(nl, setup, &adoption->broker);
	}
	return ret;
}

/**
 * kb_adopt() - create a cluster that has all that the running broker has
 * @setup: the node, with its secret in its directory; gets the cluster's id
 * @missing: the broker has no listener for the other nodes yet
 *
 * After a failure the broker runs standalone again, unless kb_adopt_is_unfinished().
 */
int kb_adopt(struct kb_setup *setup, bool missing)
{
	struct kb_adoption adoption = { 0 };
	struct kb_nl nl;
	bool member;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = prepare(&nl, setup, &adoption, missing) ?: kb_adopt_journal_write(setup->dir, &adoption);
	if (ret == KB_OK) {
		ret = hand_over(&nl, setup, &adoption);
		if (ret == KB_OK)
			ret = complete_member(&nl, setup, &adoption);
		else if (is_member(&adoption, &member) == KB_OK && !member)
			undo(&nl, setup->dir, &adoption);
	}
	if (kb_adopt_is_unfinished(setup->dir))
		kb_remark("nothing is lost: run the same command again to continue");
	kb_adoption_free(&adoption);
	kb_nl_close(&nl);
	return ret;
}

/* The options of the command that was interrupted count. */
static int resume_member(struct kb_nl *nl, struct kb_setup *setup, const struct kb_adoption *adoption)
{
	struct kb_daemon_conf conf = kb_daemon_conf_read(setup->dir);

	setup->id = atoll(conf.node_id);
	setup->port = atoll(conf.port);
	setup->sasl = conf.sasl;
	setup->listener_tls = conf.tls;
	KB_CONF_COPY(setup->name, conf.advertised);
	setup->name[strcspn(setup->name, ":")] = '\0';
	KB_CONF_COPY(setup->address, conf.address);
	KB_CONF_COPY(setup->user, conf.user);
	kb_node_tls_read(setup->dir, &setup->tls);
	return complete_member(nl, setup, adoption);
}

/**
 * kb_adopt_resume() - complete or undo an adoption that was interrupted, if there is one
 * @setup: has the daemon's directory; if @complete, it gets the node's settings
 * @complete: set if the cluster exists
 */
int kb_adopt_resume(struct kb_setup *setup, bool *complete)
{
	struct kb_adoption adoption = { 0 };
	struct kb_nl nl;
	int ret;

	if (!kb_adopt_is_unfinished(setup->dir))
		return KB_OK;
	ret = kb_adopt_journal_read(setup->dir, &adoption) ?: is_member(&adoption, complete) ?: kb_modprobe() ?:
	      kb_nl_open(&nl);
	if (ret == KB_OK) {
		kb_remark("resuming an interrupted 'cluster init'");
		if (*complete)
			ret = resume_member(&nl, setup, &adoption);
		else if (kb_daemon_conf_read(setup->dir).cluster_id[0])
			ret = undo(&nl, setup->dir, &adoption);
		else
			kb_daemon_dir_remove(setup->dir, true);	/* It has not touched the broker. */
		kb_nl_close(&nl);
	}
	kb_adoption_free(&adoption);
	return ret;
}
