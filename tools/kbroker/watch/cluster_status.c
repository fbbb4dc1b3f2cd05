// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster status": brokers and daemons as the controller knows them. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/json.h"
#include "cli/served.h"
#include "cluster/commands.h"
#include "cluster/health.h"
#include "cluster/listeners_status.h"
#include "cluster/outlook.h"
#include "common/old_nodes.h"
#include "cluster/replica.h"
#include "kernel/device.h"
#include "kernel/objects.h"
#include "watch/watch.h"

const struct kb_opt kb_cluster_status_opts[] = {
	{ "check", 0, NULL, "exit with status 0 only if the cluster is healthy" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

/**
 * struct count - partitions and replicas, counted from the kernel's list
 * @known: the kernel had a list
 * @partitions: partitions of all topics
 * @leaderless: partitions without a leader
 * @behind: partitions with replicas that are not in sync
 * @replicas: replicas of each broker, in the order of @id
 * @leads: leaderships of each broker, likewise
 * @id: brokers
 * @brokers: how many
 */
struct count {
	bool known;
	unsigned int partitions;
	unsigned int leaderless;
	unsigned int behind;
	unsigned int replicas[KBD_BROKERS_MAX];
	unsigned int leads[KBD_BROKERS_MAX];
	uint32_t id[KBD_BROKERS_MAX];
	unsigned int brokers;
};

static void take_replica(const struct kb_nl_msg *msg, void *arg)
{
	int32_t leader = kb_attr_s32(msg->attrs[KBROKER_A_REPLICA_LEADER]);
	struct kb_ids replicas, isr;
	struct count *count = arg;
	unsigned int broker;
	size_t i;

	if (!msg->attrs[KBROKER_A_REPLICA_REPLICAS])
		return;
	kb_ids_read(msg->attrs[KBROKER_A_REPLICA_REPLICAS], &replicas);
	kb_ids_read(msg->attrs[KBROKER_A_REPLICA_ISR], &isr);
	count->partitions++;
	count->leaderless += leader < 0;
	count->behind += msg->attrs[KBROKER_A_REPLICA_ISR] && isr.count < replicas.count;
	for (broker = 0; broker < count->brokers; broker++) {
		int32_t id = (int32_t)count->id[broker];

		count->leads[broker] += leader == id;
		for (i = 0; i < replicas.count; i++)
			count->replicas[broker] += replicas.id[i] == id;
	}
}

/**
 * struct member - a broker, from the controller's answer
 * @peer: attributes of the set peer
 * @stopping: it is shutting down
 */
struct member {
	struct kbd_attr peer[KBROKER_A_PEER_MAX + 1];
	bool stopping;
};

static void open_member(const struct kbd_attr *nest, struct member *member)
{
	struct kbd_attr attrs[KBD_A_END];

	kbd_open(nest, attrs, KBD_A_END);
	kbd_open(&attrs[KBD_A_PEER], member->peer, KBROKER_A_PEER_MAX + 1);
	member->stopping = kbd_u8(&attrs[KBD_A_STOPPING]);
}

static const char *state_of(const struct member *member)
{
	return kbd_u8(&member->peer[KBROKER_A_PEER_FENCED]) ? "fenced" : member->stopping ? "stopping" : "alive";
}

/* @observer: the word for one; the JSON has "spare" */
static const char *role_of(const struct kbd_attr *daemon, const char *observer)
{
	if (kbd_u8(&daemon[KBD_DAEMON_LEADER]))
		return "controller";
	return kbd_u8(&daemon[KBD_DAEMON_VOTER]) ? "voter" : observer;
}

/**
 * struct partition - a partition that is being reassigned, or of which a log was lost
 * @replica: attributes of the set replica
 * @target: the brokers that shall have it
 * @lost: the broker that lost its log; without data the partition is being reassigned
 * @state: state of the lost log
 */
struct partition {
	struct kbd_attr replica[KBROKER_A_REPLICA_MAX + 1];
	struct kbd_attr target;
	struct kbd_attr lost;
	const char *state;
};

static const char *loss_state(const struct partition *part, const struct kbd_attr *last)
{
	struct kbd_set isr;

	if (kbd_u8(last))
		return "waiting";
	kbd_ids(&part->replica[KBROKER_A_REPLICA_ISR], &isr);
	return kbd_set_has(&isr, (s32)kbd_u32(&part->lost)) ? "copied" : "copying";
}

/* The next partition with a lost log, or the next one that is being reassigned */
static bool next_partition(const struct kbd_message *msg, size_t *pos, bool lost, struct partition *part)
{
	struct kbd_attr attr, attrs[KBD_A_END];

	while (kbd_each(msg->body, msg->len, pos, &attr)) {
		if (attr.type != KBD_A_PARTITION)
			continue;
		kbd_open(&attr, attrs, KBD_A_END);
		if (lost != !!attrs[KBD_A_LOST].data)
			continue;
		kbd_open(&attrs[KBD_A_REPLICA], part->replica, KBROKER_A_REPLICA_MAX + 1);
		part->target = attrs[KBD_A_TARGET];
		part->lost = attrs[KBD_A_LOST];
		part->state = lost ? loss_state(part, &attrs[KBD_A_LAST]) : NULL;
		return true;
	}
	return false;
}

/* ---- text ---- */

static void print_brokers(const struct kbd_message *msg, const struct count *count)
{
	static const char *const heads[] = { "BROKER", "ADDRESS", "RACK", "EPOCH", "STATE", "LEADS", "REPLICAS" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	struct member member;
	struct kbd_attr attr;
	unsigned int at = 0;
	size_t pos = 0;

	while (at < count->brokers && kbd_each(msg->body, msg->len, &pos, &attr)) {
		const char *address;
		char at_text[KBROKER_ADDRESS_MAX + 16];

		if (attr.type != KBD_A_BROKER)
			continue;
		open_member(&attr, &member);
		address = kbd_text(&member.peer[KBROKER_A_PEER_ADDRESS]);
		kb_table_cell(tab, "%" PRIu32, kbd_u32(&member.peer[KBROKER_A_PEER_ID]));
		kb_table_cell(tab, "%s", kb_host_port(at_text, sizeof(at_text), address,
						      kbd_u16(&member.peer[KBROKER_A_PEER_PORT])));
		kb_table_cell(tab, "%s", *kbd_text(&member.peer[KBROKER_A_PEER_RACK]) ?
			      kbd_text(&member.peer[KBROKER_A_PEER_RACK]) : "-");
		kb_table_cell(tab, "%" PRIu64, (uint64_t)kbd_u64(&member.peer[KBROKER_A_PEER_EPOCH]));
		kb_table_cell(tab, "%s", state_of(&member));
		kb_table_cell(tab, count->known ? "%u" : "-", count->leads[at]);
		kb_table_cell(tab, count->known ? "%u" : "-", count->replicas[at]);
		at++;
	}
	kb_table_print(tab);
}

static void print_daemons(const struct kbd_message *msg, const struct kb_health *health)
{
	static const char *const heads[] = { "DAEMON", "ADDRESS", "ROLE", "SILENT", "LAG" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads) - (health->known ? 0 : 2));
	struct kbd_attr attr, daemon[KBD_DAEMON_END];
	struct kb_health_daemon seen;
	char span[24];
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_DAEMON)
			continue;
		kbd_open(&attr, daemon, KBD_DAEMON_END);
		kb_table_cell(tab, "%" PRIu32, kbd_u32(&daemon[KBD_DAEMON_ID]));
		kb_table_cell(tab, "%s", kbd_text(&daemon[KBD_DAEMON_ADDRESS]));
		kb_table_cell(tab, "%s", role_of(daemon, "observer"));
		if (kb_health_daemon(health, (int32_t)kbd_u32(&daemon[KBD_DAEMON_ID]), &seen)) {
			kb_table_cell(tab, "%s", seen.answers ? "-" : kb_human_span((int64_t)seen.silent_ms, span));
			kb_table_cell(tab, "%" PRIu64, seen.lag);
		} else if (health->known) {
			kb_table_cell(tab, "-");
			kb_table_cell(tab, "-");
		}
	}
	kb_table_print(tab);
}

/* The remedy for a level that is too low for this version, or NULL */
static const char *level_remedy(const struct kbd_message *msg)
{
	bool rises = !strcmp(kbd_text(&msg->attr[KBD_A_MESSAGE]), KBD_LEVEL_RISES);

	return rises || kbd_u64(&msg->attr[KBD_A_EPOCH]) >= KBD_LEVEL_MIN ? NULL : KBD_LEVEL_REMEDY;
}

static void print_level(const struct kbd_message *msg)
{
	uint64_t level = kbd_u64(&msg->attr[KBD_A_EPOCH]);

	printf("\ncluster level %" PRIu64, level);
	if (level_remedy(msg))
		printf(", which is too low for this version: %s", level_remedy(msg));
	else if (level >= KBD_LEVEL_MIN && level < KBD_LEVEL)
		printf(": when all nodes have this version of kbroker, run '%s'",
		       kb_is_served() ? "kbroker-serve cluster upgrade" : "kbroker cluster upgrade");
	printf("\n");
}

static void print_moves(const struct kbd_message *msg)
{
	static const char *const heads[] = { "REASSIGNED", "PARTITION", "TO", "REPLICAS", "ISR" };
	struct kb_table *tab = NULL;
	char ids[KB_IDS_TEXT];
	struct partition part;
	size_t pos = 0;

	while (next_partition(msg, &pos, false, &part)) {
		if (!tab)
			tab = kb_table_new(heads, ARRAY_SIZE(heads));
		kb_table_cell(tab, "%s", kbd_text(&part.replica[KBROKER_A_REPLICA_TOPIC]));
		kb_table_cell(tab, "%" PRIu32, kbd_u32(&part.replica[KBROKER_A_REPLICA_PARTITION]));
		kb_table_cell(tab, "%s", kb_brokers_text(&part.target, ids));
		kb_table_cell(tab, "%s", kb_brokers_text(&part.replica[KBROKER_A_REPLICA_REPLICAS], ids));
		kb_table_cell(tab, "%s", kb_brokers_text(&part.replica[KBROKER_A_REPLICA_ISR], ids));
	}
	if (tab) {
		printf("\n");
		kb_table_print(tab);
	}
}

static void print_lost(const struct kbd_message *msg)
{
	static const char *const heads[] = { "LOST", "PARTITION", "AT", "STATE", "REPLICAS", "ISR",
					     "ELIGIBLE" };
	struct kb_table *tab = NULL;
	bool waiting = false;
	char ids[KB_IDS_TEXT];
	struct partition part;
	size_t pos = 0;

	while (next_partition(msg, &pos, true, &part)) {
		if (!tab)
			tab = kb_table_new(heads, ARRAY_SIZE(heads));
		kb_table_cell(tab, "%s", kbd_text(&part.replica[KBROKER_A_REPLICA_TOPIC]));
		kb_table_cell(tab, "%" PRIu32, kbd_u32(&part.replica[KBROKER_A_REPLICA_PARTITION]));
		kb_table_cell(tab, "%" PRIu32, kbd_u32(&part.lost));
		kb_table_cell(tab, "%s", part.state);
		waiting |= !strcmp(part.state, "waiting");
		kb_table_cell(tab, "%s", kb_brokers_text(&part.replica[KBROKER_A_REPLICA_REPLICAS], ids));
		kb_table_cell(tab, "%s", kb_brokers_text(&part.replica[KBROKER_A_REPLICA_ISR], ids));
		kb_table_cell(tab, "%s", kb_brokers_text(&part.replica[KBROKER_A_REPLICA_ELR], ids));
	}
	if (!tab)
		return;
	printf("\n");
	kb_table_print(tab);
	if (waiting)
		printf("A partition in state 'waiting' has lost a log, and no running broker has all of its committed\n"
		       "records. Start the other brokers that are in sync or eligible. If there are none, see\n"
		       "LOST LOGS in kbroker-cluster(8): 'kbroker repair' saves what is intact.\n");
}

/* ---- JSON ---- */

static void json_brokers(struct kb_json *js, const struct kbd_message *msg, const struct count *count,
			 const struct kb_outlook *outlook)
{
	struct member member;
	struct kbd_attr attr;
	unsigned int at = 0;
	size_t pos = 0;

	kb_json_array(js, "brokers");
	while (at < count->brokers && kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_BROKER)
			continue;
		open_member(&attr, &member);
		kb_json_object(js, NULL);
		kb_json_u64(js, "id", kbd_u32(&member.peer[KBROKER_A_PEER_ID]));
		kb_json_string(js, "address", kbd_text(&member.peer[KBROKER_A_PEER_ADDRESS]));
		kb_json_u64(js, "port", kbd_u16(&member.peer[KBROKER_A_PEER_PORT]));
		kb_json_string(js, "rack", kbd_text(&member.peer[KBROKER_A_PEER_RACK]));
		kb_json_u64(js, "epoch", kbd_u64(&member.peer[KBROKER_A_PEER_EPOCH]));
		kb_json_string(js, "state", state_of(&member));
		if (outlook)
			kb_outlook_json_node(js, outlook, count->id[at]);
		if (count->known) {
			kb_json_u64(js, "leads", count->leads[at]);
			kb_json_u64(js, "replicas", count->replicas[at]);
		}
		kb_json_object_end(js);
		at++;
	}
	kb_json_array_end(js);
}

static void json_daemons(struct kb_json *js, const struct kbd_message *msg, const struct kb_health *health)
{
	struct kbd_attr attr, daemon[KBD_DAEMON_END];
	struct kb_health_daemon seen;
	size_t pos = 0;

	kb_json_array(js, "daemons");
	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_DAEMON)
			continue;
		kbd_open(&attr, daemon, KBD_DAEMON_END);
		kb_json_object(js, NULL);
		kb_json_u64(js, "id", kbd_u32(&daemon[KBD_DAEMON_ID]));
		kb_json_string(js, "address", kbd_text(&daemon[KBD_DAEMON_ADDRESS]));
		kb_json_string(js, "role", role_of(daemon, "spare"));
		if (kb_health_daemon(health, (int32_t)kbd_u32(&daemon[KBD_DAEMON_ID]), &seen)) {
			kb_json_bool(js, "up", seen.up);
			kb_json_u64(js, "silent_ms", seen.silent_ms);
			kb_json_u64(js, "lag", seen.lag);
		}
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_moves(struct kb_json *js, const struct kbd_message *msg)
{
	struct partition part;
	size_t pos = 0;

	kb_json_array(js, "reassigned");
	while (next_partition(msg, &pos, false, &part)) {
		kb_json_object(js, NULL);
		kb_json_string(js, "topic", kbd_text(&part.replica[KBROKER_A_REPLICA_TOPIC]));
		kb_json_u64(js, "partition", kbd_u32(&part.replica[KBROKER_A_REPLICA_PARTITION]));
		kb_brokers_json(js, "to", &part.target);
		kb_brokers_json(js, "replicas", &part.replica[KBROKER_A_REPLICA_REPLICAS]);
		kb_brokers_json(js, "isr", &part.replica[KBROKER_A_REPLICA_ISR]);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_lost(struct kb_json *js, const struct kbd_message *msg)
{
	struct partition part;
	size_t pos = 0;

	kb_json_array(js, "lost");
	while (next_partition(msg, &pos, true, &part)) {
		kb_json_object(js, NULL);
		kb_json_string(js, "topic", kbd_text(&part.replica[KBROKER_A_REPLICA_TOPIC]));
		kb_json_u64(js, "partition", kbd_u32(&part.replica[KBROKER_A_REPLICA_PARTITION]));
		kb_json_u64(js, "broker", kbd_u32(&part.lost));
		kb_json_string(js, "state", part.state);
		kb_brokers_json(js, "replicas", &part.replica[KBROKER_A_REPLICA_REPLICAS]);
		kb_brokers_json(js, "isr", &part.replica[KBROKER_A_REPLICA_ISR]);
		kb_brokers_json(js, "eligible", &part.replica[KBROKER_A_REPLICA_ELR]);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_warnings(struct kb_json *js, const struct kb_notices *all)
{
	size_t i;

	kb_json_array(js, "warnings");
	for (i = 0; i < all->count; i++) {
		if (!kb_notice_is(&all->list[i], KB_KIND_LISTENER_MISSING) &&
		    !kb_notice_is(&all->list[i], KB_KIND_INTERNAL_TOPIC))
			continue;
		kb_json_object(js, NULL);
		kb_json_string(js, "text", all->list[i].text);
		kb_json_string(js, "command", all->list[i].command);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void show_json(const struct kbd_message *msg, const struct count *count, const struct kb_outlook *outlook,
		      const struct kb_health *health, const struct kb_notices *notices)
{
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	json_brokers(&js, msg, count, outlook);
	json_daemons(&js, msg, health);
	if (health->known)
		kb_health_json(&js, health);
	kb_status_json_listeners(&js, msg);
	kb_json_u64(&js, "level", kbd_u64(&msg->attr[KBD_A_EPOCH]));
	if (outlook) {
		kb_outlook_json_healing(&js, "healing", outlook);
		kb_outlook_json_work(&js, "rebalance", outlook);
	}
	json_moves(&js, msg);
	json_lost(&js, msg);
	if (msg->attr[KBD_A_MESSAGE].data)
		kb_json_string(&js, "waiting", kbd_text(&msg->attr[KBD_A_MESSAGE]));
	if (count->known) {
		kb_json_object(&js, "partitions");
		kb_json_u64(&js, "count", count->partitions);
		kb_json_u64(&js, "leaderless", count->leaderless);
		kb_json_u64(&js, "under_replicated", count->behind);
		kb_json_object_end(&js);
		json_warnings(&js, notices);
	}
	kb_notices_json(&js, notices);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int ask_status(struct kb_answer *answer)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_STATUS);
	return kb_daemon_ask(&buf, answer, "cannot show the cluster");
}

/* These follow the error on standard error, because scripts take any output for a status. */
static void show_own_findings(void)
{
	struct kb_watch watch = { 0 };
	struct kb_json js;

	kb_watch_judge_cluster(&watch, &(struct kb_health){ 0 }, &(struct kb_answer){ 0 });
	/* Only the controller knows whether this node should have a broker. */
	if (!watch.now.cluster.member)
		kb_notices_free(&watch.notices);
	if (!kb.json) {
		kb_notices_print_errors(&watch.notices);
	} else if (watch.notices.count) {
		kb_json_init(&js, stderr, false);
		kb_json_object(&js, NULL);
		kb_notices_json(&js, &watch.notices);
		kb_json_object_end(&js);
		kb_json_finish(&js);
	}
	kb_watch_free(&watch);
}

static enum kb_piped piped(const struct kb_notice *notice, const void *arg)
{
	(void)arg;
	return notice->of_controller || kb_notice_is(notice, KB_KIND_INTERNAL_TOPIC) ?
	       KB_PIPED_ALL : KB_PIPED_NOTHING;
}

/* --check */
static int judge(const struct kbd_message *msg, const struct kb_health *health, size_t problems)
{
	char *dir = kb_daemon_dir();
	int id = atoi(kb_daemon_conf_read(dir).node_id);
	struct kb_health_daemon self;

	free(dir);
	if (!health->known)
		return kb_fail(EOPNOTSUPP, level_remedy(msg),
			       "no broker can run in a cluster below level %d", KBD_LEVEL_MIN);
	if (!kb_health_daemon(health, id, &self))
		return kb_fail(EIDRM, "'kbroker cluster leave' stops it",
			       "this node is no longer a member of the cluster");
	if (problems)
		return kb_fail(EAGAIN, NULL, "the cluster has %zu problem%s", problems,
			       KB_PLURAL(problems));
	return KB_OK;
}

int kb_cluster_status(int argc, char **argv)
{
	struct count *count = kb_alloc(sizeof(*count));
	struct kb_outlook outlook = { 0 };
	struct kb_health health = { 0 };
	struct kb_watch watch = { 0 };
	struct kb_answer answer;
	struct member member;
	struct kbd_attr attr;
	bool has_outlook;
	size_t pos = 0;
	int ret;

	(void)argc;
	(void)argv;
	memset(count, 0, sizeof(*count));
	ret = ask_status(&answer);
	/* Below that level, the daemons serve no broker, and some may not know the requests. */
	if (ret == KB_OK && kbd_u64(&answer.msg.attr[KBD_A_EPOCH]) >= KBD_LEVEL_MIN) {
		/* The checks take time, and the tables should show the cluster that they have judged. */
		kb_answer_free(&answer);
		ret = kb_health_get(&health, "cannot check the cluster") ?: kb_status_get(&answer);
	}
	if (ret != KB_OK) {
		show_own_findings();
		kb_health_free(&health);
		free(count);
		return ret;
	}
	while (kbd_each(answer.msg.body, answer.msg.len, &pos, &attr)) {
		if (attr.type != KBD_A_BROKER || count->brokers == KBD_BROKERS_MAX)
			continue;
		open_member(&attr, &member);
		count->id[count->brokers++] = kbd_u32(&member.peer[KBROKER_A_PEER_ID]);
	}
	/* A broker that is not registered knows no replicas. */
	count->known = health.known && kb_replicas_each(take_replica, count);
	has_outlook = health.known && !kb_outlook_try(&outlook);
	kb_watch_judge_cluster(&watch, &health, &answer);
	if (kb.json) {
		show_json(&answer.msg, count, has_outlook ? &outlook : NULL, &health,
			  &watch.notices);
	} else {
		print_brokers(&answer.msg, count);
		printf("\n");
		print_daemons(&answer.msg, &health);
		kb_status_print_listeners(&answer.msg);
		print_level(&answer.msg);
		if (has_outlook) {
			kb_outlook_print_healing(&outlook);
			kb_outlook_print_work(&outlook);
		}
		if (count->known)
			printf("\n%u partition%s, %u without a leader, %u under-replicated\n", count->partitions,
			       count->partitions == 1 ? "" : "s",
			       count->leaderless, count->behind);
		if (answer.msg.attr[KBD_A_MESSAGE].data)
			printf("%s\n", kbd_text(&answer.msg.attr[KBD_A_MESSAGE]));
		if (health.known)
			kb_health_print(&health);
		kb_notices_print(&watch.notices, piped, NULL);
		print_moves(&answer.msg);
		print_lost(&answer.msg);
	}
	ret = kb_out_check();
	if (ret == KB_OK && kb_opt_has("check"))
		ret = judge(&answer.msg, &health, kb_notices_problems(&watch.notices, -1));
	kb_outlook_free(&outlook);
	kb_watch_free(&watch);
	free(count);
	return ret;
}
