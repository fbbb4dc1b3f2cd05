// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The option --hold; see hold.h.
 *
 * A request replaces the whole list, so two commands that read it at the same time would drop each
 * other's group. The commands of one machine therefore take turns. A command on another node can
 * still overwrite the list, so in a cluster each one watches its entry, and adds it again.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "groups/hold.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

#define RUN_DIR		"/run/kbroker"
/* The entry must outlast the requests that other nodes have based on the list without it. */
#define WATCH_MS	2000
#define WATCH_STEP_MS	100
/* In each round of competing requests one group stays, and the list has room for this many. */
#define ROUNDS_MAX	KBR_HOLD_GROUPS_MAX

#define FAILURE		"cannot hold topic %s for group %s"

/* Returns the descriptor that holds the lock, or -1 if this user cannot take it. */
static int take_turn(void)
{
	int fd;

	mkdir(RUN_DIR, 0755);
	fd = open(RUN_DIR "/hold.lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0 || !flock(fd, LOCK_EX))
		return fd;
	close(fd);
	return -1;
}

static void take_member(const struct kb_nl_msg *msg, void *arg)
{
	*(bool *)arg = msg->attrs[KBROKER_A_BROKER_CLUSTER_ID];
}

static bool may_be_member(struct kb_nl *nl)
{
	bool member = true;

	kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_member, &member);
	return member;
}

/* *@missing is NULL if the topic names @group, and otherwise the list with it, to be freed. */
static int read_list(struct kb_nl *nl, const char *topic, const char *group, char **missing)
{
	char *groups;
	int err = kb_config_ask(nl, topic, KB_CONFIG_HOLD_GROUPS, &groups);

	*missing = NULL;
	if (!err && !kb_hold_names(groups, group))
		*missing = kb_asprintf("%s%s%s", groups ?: "", groups && *groups ? "," : "", group);
	free(groups);
	return err ? kb_nl_refused(nl, err, NULL, FAILURE, topic, group) : KB_OK;
}

static int write_list(struct kb_nl *nl, const char *topic, const char *group, const char *list)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_TOPIC_SET, 0);
	struct nlattr *nest;
	char *hint = NULL;
	uint32_t op = 0;
	int err;

	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic);
	nest = kb_put_nest(msg, KBROKER_A_TOPIC_CONFIG);
	kb_put_text(msg, KBROKER_A_CONFIG_NAME, KB_CONFIG_HOLD_GROUPS);
	kb_put_text(msg, KBROKER_A_CONFIG_VALUE, list);
	nla_nest_end(msg, nest);
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	if (err == -EPERM && geteuid())
		hint = kb_asprintf("%s; run it once as root, or have root add %s to its %s",
				   "--hold alters the topic", group, KB_CONFIG_HOLD_GROUPS);
	err = kb_op_result(nl, err, op, hint, FAILURE, topic, group);
	free(hint);
	return err;
}

/* *@alone tells whether no other command with --hold can have overwritten the result. */
static int add_in_turn(struct kb_nl *nl, const char *topic, const char *group, bool *alone)
{
	int lock = take_turn();
	char *list;
	int ret = read_list(nl, topic, group, &list);

	if (list)
		ret = write_list(nl, topic, group, list);
	free(list);
	if (lock >= 0)
		close(lock);
	*alone = lock >= 0 && !may_be_member(nl);
	return ret;
}

/* *@named tells whether the topic has named @group for all of the next @ms. */
static int watch(struct kb_nl *nl, const char *topic, const char *group, int ms, bool *named)
{
	int64_t end_ms = kb_mono_ms() + ms;
	char *list;
	int ret;

	for (;;) {
		ret = read_list(nl, topic, group, &list);
		*named = !list;
		free(list);
		if (ret || !*named || kb_mono_ms() >= end_ms)
			return ret;
		poll(NULL, 0, WATCH_STEP_MS);
	}
}

static void tell_limit(struct kb_nl *nl, const char *topic, const char *group, bool added)
{
	struct kb_retention retention;
	char span[24];

	kb_retention_load(nl, topic, &retention);
	kb_retention_warn_futile(&retention, topic);
	if (added && kb_retention_ms(&retention, group) > retention.ms)
		kb_remark("topic %s now keeps the records that group %s has not finished for %s",
			  topic, group, kb_human_span(retention.held_ms, span));
	else if (added)
		kb_remark("added group %s to %s of topic %s", group, KB_CONFIG_HOLD_GROUPS, topic);
	free(retention.groups);
}

static int add(struct kb_nl *nl, const char *topic, const char *group)
{
	bool named, alone;
	int rounds, ret = watch(nl, topic, group, 0, &named);

	for (rounds = 0; !ret && !named; rounds++) {
		if (rounds == ROUNDS_MAX)
			return kb_fail(EAGAIN, NULL, FAILURE ": another program keeps changing %s",
				       topic, group, KB_CONFIG_HOLD_GROUPS);
		ret = add_in_turn(nl, topic, group, &alone) ?:
		      watch(nl, topic, group, alone ? 0 : WATCH_MS, &named);
	}
	if (!ret)
		tell_limit(nl, topic, group, rounds);
	return ret;
}

int kb_hold_add(const char *topic, const char *group)
{
	struct kb_nl nl;
	int ret;

	if (strchr(group, ','))
		return kb_usage("--hold needs a group without a comma in its name");
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = add(&nl, topic, group);
	kb_nl_close(&nl);
	return ret;
}
