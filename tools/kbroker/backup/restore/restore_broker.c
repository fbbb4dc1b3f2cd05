// SPDX-License-Identifier: GPL-2.0-or-later
/* This file restores the broker's configs, and refuses a restore that would give clients more access. */
#include <errno.h>
#include <fnmatch.h>
#include <string.h>

#include "backup/restore/restoring.h"
#include "kernel/objects.h"

#define EVERYONE	"allow.everyone.if.no.acl.found"

/* These depend on the machine, or on the number of brokers. */
static const char *const local_configs[] = {
	"*.memory.max.bytes", "*.throttled.rate", "*.replication.factor", "min.insync.replicas", "*.log.num.partitions",
	"offsets.topic.num.partitions", "num.recovery.threads.per.data.dir", "log.cleaner.dedupe.buffer.size",
	"log.segment.files.max", "log.unsynced.bytes.max", "num.replica.fetchers", "queued.max.request.bytes",
};

static bool is_local(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(local_configs); i++)
		if (!fnmatch(local_configs[i], name, 0))
			return true;
	return false;
}

static const char *value_of(const struct kb_config_list *configs, const char *name)
{
	const struct kb_config *config = kb_config_list_find(configs, name);

	return config ? config->value : "";
}

/* The configs also govern the topics that are not restored. */
static bool has_other_topics(const struct kb_restoring *r)
{
	size_t own = 0, there = 0, i;

	for (i = 0; i < r->count; i++)
		own += r->targets[i].state != KB_TARGET_NEW;
	for (i = 0; i < r->catalog.count; i++)
		there += !r->catalog.list[i].internal;
	return there > own;
}

static void choose_configs(struct kb_restoring *r)
{
	const struct kb_config_list *saved = &r->manifest.broker_configs;
	bool shared = has_other_topics(r);
	size_t i;

	for (i = 0; i < saved->count; i++) {
		const struct kb_config *then = &saved->list[i];
		const struct kb_config *now = kb_config_list_find(&r->broker_info.configs, then->name);

		/* An authorizer without ACLs would shut all clients out. */
		if (!now || !strcmp(now->value, then->value) ||
		    (!strcmp(then->name, KB_AUTHORIZER) && kb_restore_leaves_out("acls")))
			continue;
		/* Only "kbroker tier own" makes a broker the owner of a tier. */
		if (!strcmp(then->name, KB_CONFIG_TIER_TOKEN))
			continue;
		if (now->is_default && !shared && !is_local(then->name))
			kb_config_list_put(&r->configs, then->name, then->value, false);
		else
			kb_remark("the broker keeps %s=%s; the backed-up broker had %s", then->name,
				  now->value, kb_disarm(then->value));
	}
}

static const char *find_widening(const struct kb_restoring *r)
{
	const struct kb_config_list *then = &r->manifest.broker_configs, *now = &r->broker_info.configs;

	if (!*value_of(then, KB_AUTHORIZER))
		return NULL;
	if (!*value_of(now, KB_AUTHORIZER) && !*value_of(&r->configs, KB_AUTHORIZER))
		return "ACLs protected the topics of the backup, but this broker has no " KB_AUTHORIZER;
	if (!strcmp(value_of(now, EVERYONE), "true") && strcmp(value_of(then, EVERYONE), "true"))
		return "topics without ACLs were closed to clients, but this broker has " EVERYONE "=true";
	return NULL;
}

int kb_restore_plan_broker(struct kb_restoring *r)
{
	bool accepted = kb_restore_leaves_out("configs");
	const char *widening;

	if (r->whole && !accepted)
		choose_configs(r);
	widening = r->count && !kb_restore_leaves_out("acls") ? find_widening(r) : NULL;
	if (widening && !accepted)
		return kb_fail(EPERM,
			       "set that config as 'kbroker backup list --backup ID' shows it, or accept this with '--without configs'",
			       "%s", widening);
	if (widening)
		kb_warn_hint("set the configs as 'kbroker backup list --backup ID' shows them",
			     "clients get more access than they had: %s", widening);
	return KB_OK;
}

int kb_restore_broker(struct kb_restoring *r)
{
	struct nl_msg *msg;
	uint32_t op = 0;
	size_t i;
	int ret;

	if (!r->configs.count)
		return KB_OK;
	msg = kb_request(&r->nl, KBROKER_CMD_BROKER_SET, 0);
	for (i = 0; i < r->configs.count; i++) {
		struct nlattr *nest = kb_put_nest(msg, r->broker_info.clustered ? KBROKER_A_BROKER_DEFAULT :
						  KBROKER_A_BROKER_CONFIG);

		kb_put_text(msg, KBROKER_A_CONFIG_NAME, r->configs.list[i].name);
		kb_put_text(msg, KBROKER_A_CONFIG_VALUE, r->configs.list[i].value);
		nla_nest_end(msg, nest);
	}
	ret = kb_nl_call(&r->nl, msg, kb_op_take_id, &op);
	return kb_op_result(&r->nl, ret, op, "set them with 'kbroker broker alter', and add '--without configs'",
			    "cannot restore the broker's configs");
}
