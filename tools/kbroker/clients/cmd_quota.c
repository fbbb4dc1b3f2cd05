// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker quota": limits of what Kafka clients, and the processes of cgroups, may use. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "kernel/names.h"
#include "kernel/objects.h"

/* Largest limit, as in the kernel */
#define LIMIT_MAX	(1LL << 53)
/* Fractional limits are sent multiplied by this factor. */
#define FRACTION	1000
/* Where systems have their cgroups of version 2 */
#define CGROUP_DIR	"/sys/fs/cgroup"

#define ENTITY_OPTS \
	{ "user", 0, "NAME", "for this user; ANONYMOUS means unauthenticated clients" }, \
	{ "default-user", 0, NULL, "for each user without a quota of their own" }, \
	{ "client-id", 0, "ID", "for clients with this client.id" }, \
	{ "default-client-id", 0, NULL, "for each client.id without a quota of its own" }, \
	{ "ip", 0, "ADDRESS", "for this IP address" }, \
	{ "default-ip", 0, NULL, "for each IP address without a quota of its own" }, \
	{ "cgroup", 0, "PATH", "for device access from this cgroup and its descendants" }

static const struct kb_opt set_opts[] = {
	ENTITY_OPTS,
	{ "producer-byte-rate", 0, "SIZE", "produce throughput in bytes per second; 0: no limit" },
	{ "consumer-byte-rate", 0, "SIZE", "fetch throughput in bytes per second; 0: no limit" },
	{ "request-percentage", 0, "N",
	  "request processing time as a percentage of one CPU; 0: no limit" },
	{ "connection-creation-rate", 0, "N",
	  "new connections per second, for IP addresses; 0: no limit" },
	{ "controller-mutation-rate", 0, "N",
	  "partitions created or deleted per second; 0: no limit" },
	{ 0 }
};

static const struct kb_opt delete_opts[] = {
	ENTITY_OPTS,
	{ 0 }
};

static const struct {
	const char *name;
	const char *all;
	int attr;
} parts[] = {
	{ "user", "default-user", KBROKER_A_QUOTA_USER },
	{ "client-id", "default-client-id", KBROKER_A_QUOTA_CLIENT_ID },
	{ "ip", "default-ip", KBROKER_A_QUOTA_IP },
	{ "cgroup", NULL, KBROKER_A_QUOTA_CGROUP },
};

static const struct {
	const char *name;
	int attr;
	const char *fraction;	/* it is sent in thousandths: its name in JSON */
} limits[] = {
	{ "producer-byte-rate", KBROKER_A_QUOTA_PRODUCER_BYTE_RATE },
	{ "consumer-byte-rate", KBROKER_A_QUOTA_CONSUMER_BYTE_RATE },
	{ "request-percentage", KBROKER_A_QUOTA_REQUEST_PERCENTAGE, "request_percentage" },
	{ "connection-creation-rate", KBROKER_A_QUOTA_CONNECTION_CREATION_RATE },
	{ "controller-mutation-rate", KBROKER_A_QUOTA_CONTROLLER_MUTATION_RATE, "controller_mutation_rate" },
};

/* ---- list ---- */

static void quota_row(struct kb_table *tab, const struct kb_nl_msg *msg)
{
	struct nlattr *attr;
	char buf[16];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(parts); i++) {
		attr = msg->attrs[parts[i].attr];
		kb_table_cell(tab, "%s", !attr ? "-" : *kb_attr_text(attr) ? kb_attr_text(attr) : "(others)");
	}
	for (i = 0; i < ARRAY_SIZE(limits); i++) {
		attr = msg->attrs[limits[i].attr];
		if (!attr)
			kb_table_cell(tab, "-");
		else if (limits[i].attr == KBROKER_A_QUOTA_REQUEST_PERCENTAGE)
			kb_table_cell(tab, "%g %%", (double)kb_attr_u64(attr) / FRACTION);
		else if (limits[i].fraction)
			kb_table_cell(tab, "%g", (double)kb_attr_u64(attr) / FRACTION);
		else if (limits[i].attr == KBROKER_A_QUOTA_CONNECTION_CREATION_RATE)
			kb_table_cell(tab, "%" PRIu64, kb_attr_u64(attr));
		else
			kb_table_cell(tab, "%s", kb_human_bytes(kb_attr_u64(attr), buf));
	}
}

static void quota_json(struct kb_json *js, const struct kb_nl_msg *msg)
{
	size_t i;

	kb_attrs_json(js, kb_quota_attrs, msg);
	for (i = 0; i < ARRAY_SIZE(limits); i++)
		if (limits[i].fraction && msg->attrs[limits[i].attr])
			kb_json_double(js, limits[i].fraction,
				       (double)kb_attr_u64(msg->attrs[limits[i].attr]) / FRACTION);
}

static int cmd_list(int argc, char **argv)
{
	static const char *const heads[] = {
		"USER", "CLIENT-ID", "IP", "CGROUP", ">PRODUCE/S", ">CONSUME/S", ">REQUESTS", ">CONNECTIONS/S",
		">MUTATIONS/S"
	};
	static const struct kb_list quotas = { heads, ARRAY_SIZE(heads), quota_row, quota_json, kb_quota_attrs,
		.of_broker = true };

	(void)argc;
	(void)argv;
	return kb_list_command(KBROKER_CMD_QUOTA_GET, &quotas, "quotas");
}

/* ---- set and delete ---- */

/* --cgroup as a path from the root of all cgroups; people copy it from /proc/PID/cgroup, or give the directory */
static int get_cgroup(char path[KBROKER_QUOTA_NAME_MAX + 1])
{
	const char *text = kb_opt_get("cgroup");
	size_t len, dir = strlen(CGROUP_DIR);

	while (isspace((unsigned char)*text))
		text++;
	for (len = strlen(text); len && isspace((unsigned char)text[len - 1]); len--)
		;
	if (!len)
		return kb_usage("--cgroup: give a path such as /system.slice/cron.service");
	if (strncmp(text, CGROUP_DIR, dir) || (len > dir && text[dir] != '/'))
		dir = strncmp(text, "0::", 3) ? 0 : 3;
	text += dir;
	len -= dir;
	if (snprintf(path, KBROKER_QUOTA_NAME_MAX + 1, "%s%.*s", *text == '/' ? "" : "/", (int)len, text) >
	    KBROKER_QUOTA_NAME_MAX)
		return kb_usage("--cgroup: a path can have at most %d bytes",
				KBROKER_QUOTA_NAME_MAX);
	return KB_OK;
}

/* A mistake in the path would go unnoticed. */
static void note_missing_cgroup(void)
{
	char path[sizeof(CGROUP_DIR) + KBROKER_QUOTA_NAME_MAX] = CGROUP_DIR, *name = path + strlen(CGROUP_DIR);

	if (get_cgroup(name) == KB_OK && !access(CGROUP_DIR "/cgroup.controllers", F_OK) && access(path, F_OK))
		kb_note("There is no cgroup %s now; the quota applies once it exists. 'systemd-cgls' lists them.",
			kb_disarm(name));
}

static int put_cgroup(struct nl_msg *msg, bool others)
{
	char path[KBROKER_QUOTA_NAME_MAX + 1];
	int ret = others ? kb_usage("a quota is for a cgroup or for Kafka clients, not for both") : get_cgroup(path);

	if (ret == KB_OK)
		kb_put_text(msg, KBROKER_A_QUOTA_CGROUP, path);
	return ret;
}

static int put_entity(struct nl_msg *msg)
{
	bool some = false;
	size_t i;

	for (i = 0; parts[i].all; i++) {
		const char *name = kb_opt_get(parts[i].name);

		if (name && kb_opt_has(parts[i].all))
			return kb_usage("--%s and --%s cannot be used together",
					parts[i].name, parts[i].all);
		if (!name && !kb_opt_has(parts[i].all))
			continue;
		if (name && (!*name || strlen(name) > KBROKER_QUOTA_NAME_MAX))
			return kb_usage("--%s: a name must have 1 to %d bytes",
					parts[i].name, KBROKER_QUOTA_NAME_MAX);
		if (some && parts[i].attr == KBROKER_A_QUOTA_IP)
			return kb_usage("a quota is for an IP address, or for a user and a client id, not for both");
		kb_put_text(msg, parts[i].attr, name ? name : "");
		some = true;
	}
	if (kb_opt_has("cgroup"))
		return put_cgroup(msg, some);
	return some ? KB_OK : kb_usage("the quota has no subject: give --user, --client-id, --ip or --cgroup");
}

/* a number such as 50 or 12.5, in thousandths */
static int get_fraction(const char *name, int64_t *val)
{
	bool percent = !strcmp(name, "request-percentage");
	const char *text = kb_opt_get(name);
	char *rest;
	double number = strtod(text, &rest);
	bool none = rest == text;

	while (isspace((unsigned char)*rest) || (percent && *rest == '%'))
		rest++;
	if (none || *rest || !(number >= 0 && number <= 1e9))
		return kb_usage("--%s: '%s' is not a %s such as 12.5", name, text, percent ? "percentage" : "number");
	*val = llround(number * FRACTION);
	if (number > 0 && !*val)
		return kb_usage("--%s: %s is less than 0.001", name, text);
	return KB_OK;
}

static int put_limits(struct nl_msg *msg)
{
	int ret = KB_OK;
	bool some = false;
	size_t i;

	for (i = 0; ret == KB_OK && i < ARRAY_SIZE(limits); i++) {
		const char *text = kb_opt_get(limits[i].name);
		int64_t val = 0;

		if (!text)
			continue;
		ret = limits[i].fraction ? get_fraction(limits[i].name, &val) :
		      limits[i].attr == KBROKER_A_QUOTA_CONNECTION_CREATION_RATE ?
		      kb_opt_s64(limits[i].name, 0, LIMIT_MAX, &val) :
		      kb_opt_size(limits[i].name, 0, LIMIT_MAX, &val);
		kb_put_u64(msg, limits[i].attr, (uint64_t)val);
		some = true;
	}
	if (ret == KB_OK && !some)
		ret = kb_usage("no limit was given; 'kbroker quota set --help' lists them");
	return ret;
}

static int put_none(struct nl_msg *msg)
{
	bool ip = kb_opt_has("ip") || kb_opt_has("default-ip");
	size_t i;

	for (i = 0; i < ARRAY_SIZE(limits); i++) {
		if (limits[i].fraction && kb_opt_has("cgroup"))
			continue;
		if (limits[i].attr == KBROKER_A_QUOTA_CONNECTION_CREATION_RATE ? ip : !ip)
			kb_put_u64(msg, limits[i].attr, 0);
	}
	return KB_OK;
}

static int change(int (*put)(struct nl_msg *msg))
{
	struct nl_msg *msg;
	uint32_t op = 0;
	struct kb_nl nl;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	msg = kb_request(&nl, KBROKER_CMD_QUOTA_SET, 0);
	ret = put_entity(msg);
	if (ret == KB_OK)
		ret = put(msg);
	if (ret == KB_OK) {
		ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
		ret = kb_op_result(&nl, ret, op, ret == -ENOENT ? "'kbroker quota list' lists the quotas" : NULL,
				   "cannot change the quota");
	} else {
		nlmsg_free(msg);
	}
	kb_nl_close(&nl);
	return ret;
}

static void warn_names(void)
{
	const char *name;
	char *why;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(parts); i++) {
		name = kb_opt_get(parts[i].name);
		if (!name || parts[i].attr == KBROKER_A_QUOTA_IP)
			continue;
		if (parts[i].all && (!strcmp(name, "*") || !strcmp(name, "<default>"))) {
			why = kb_asprintf("it is treated as a literal name; use --%s for all",
					  parts[i].all);
			kb_warn_unmatched(parts[i].name, name, why);
			free(why);
		} else if (parts[i].attr == KBROKER_A_QUOTA_USER) {
			kb_warn_user(parts[i].name, name);
		} else if (parts[i].all || strpbrk(name, "*?,")) {
			kb_warn_name(parts[i].name, name);
		}
	}
}

static int cmd_set(int argc, char **argv)
{
	int ret = change(put_limits);

	(void)argc;
	(void)argv;
	if (ret == KB_OK)
		warn_names();
	if (ret == KB_OK && kb_opt_has("cgroup"))
		note_missing_cgroup();
	return ret;
}

static int cmd_delete(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	return change(put_none);
}

const struct kb_cmd kb_cmds_quota[] = {
	{ "list", NULL, "list the quotas", NULL, cmd_list },
	{ "set", NULL, "set quotas for a user, client id, IP address or cgroup",
	  set_opts, cmd_set },
	{ "delete", NULL, "delete all quotas for a user, client id, IP address or cgroup",
	  delete_opts, cmd_delete },
	{ 0 }
};
