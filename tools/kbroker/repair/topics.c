// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The records that a repair appends to a damaged metadata log. A lost record may have taken rights
 * away or raised the retention, so each one in doubt is replaced by the most careful settings.
 */
#include <stdlib.h>

#include <linux/kbroker_netlink.h>

#include "log/array.h"
#include "repair/repair.h"
#include "tier/index.h"

#define PRIVATE_MODE	0600
#define AUTHORIZER	"org.apache.kafka.metadata.authorizer.StandardAuthorizer"

/**
 * struct change - a record that is being made
 * @r: the repair
 * @plan: that of the metadata log
 * @subject: for the plan's lines
 * @entry: the record's contents, with an array of configs of its own
 */
struct change {
	struct kb_repair *r;
	struct kb_log_plan *plan;
	char *subject;
	struct kb_metadata_entry entry;
};

static void begin(struct change *c, const struct kb_metadata_entry *from)
{
	size_t i;

	c->subject = from->name[0] ? kb_asprintf("topic %s", from->name) : kb_strdup("broker");
	c->entry = *from;
	c->entry.configs = NULL;
	c->entry.count = 0;
	for (i = 0; i < from->count; i++)
		*kb_push(c->entry.configs, c->entry.count) = from->configs[i];
}

static void append(struct change *c)
{
	size_t len;
	char *value = kb_metadata_encode(&c->entry, &len);

	kb_plan_append(c->plan, (struct kbr_record){ .value = (u8 *)value, .value_len = len });
	free(c->entry.configs);
	free(c->subject);
	free(value);
}

/* @value NULL deletes the config. */
static void set(struct change *c, const char *name, const char *value)
{
	struct kb_metadata_entry *entry = &c->entry;
	const char *was = kb_metadata_config(entry, name);
	uint16_t attr = entry->name[0] ? KBROKER_A_TOPIC_CONFIG : KBROKER_A_BROKER_CONFIG;
	size_t i, kept = 0;

	if (was && value ? !strcmp(was, value) : was == value)
		return;
	for (i = 0; i < entry->count; i++)
		if (strcmp(entry->configs[i].name, name))
			entry->configs[kept++] = entry->configs[i];
	entry->count = kept;
	if (value) {
		*kb_push(entry->configs, entry->count) =
			(struct kb_metadata_config){ attr, name, value };
		kb_repair_will(c->r, c->subject, "set %s=%s%s%s", name, value,
			       was ? " instead of " : "", was ?: "");
	} else {
		kb_repair_will(c->r, c->subject, "delete the config %s=%s", name, was);
	}
}

static void make_private(struct change *c)
{
	struct kb_metadata_entry *entry = &c->entry;

	if (!entry->uid && !entry->gid && entry->mode == PRIVATE_MODE)
		return;
	if (entry->value)
		kb_repair_will(c->r, c->subject, "%s instead of %u:%u and %04o, since %s",
			       "set the owner to root and the mode to 0600", entry->uid, entry->gid,
			       entry->mode, "its last change may be lost");
	else
		kb_repair_will(c->r, c->subject,
			       "set the owner to root and the mode to 0600, since its settings are lost");
	entry->uid = 0;
	entry->gid = 0;
	entry->mode = PRIVATE_MODE;
}

static bool is_internal(const char *name)
{
	return !strcmp(name, KB_GROUPS_TOPIC) || !strcmp(name, KB_TXN_TOPIC);
}

/* Does the topic @name have a tiered log? With NULL, any topic counts. */
static bool has_tier(const struct kb_brokerdir *inv, const char *name)
{
	size_t i;

	for (i = 0; i < inv->count; i++)
		if (inv->logs[i].tiered && (!name || !strcmp(inv->logs[i].topic, name)))
			return true;
	return false;
}

static void secure_topic(struct change *c)
{
	bool internal = is_internal(c->entry.name);

	make_private(c);
	set(c, "retention.ms", "-1");
	set(c, "retention.bytes", "-1");
	/* Otherwise the records in the remote storage would be deleted. */
	if (has_tier(&c->r->inv, c->entry.name))
		set(c, KB_CONFIG_TIER_ENABLE, "true");
	if (c->entry.value)
		return;
	set(c, "cleanup.policy", internal ? "compact" : "delete");
	if (internal) {
		set(c, "segment.bytes", "104857600");
		set(c, "flush.policy", "sync");
	}
}

static void secure_broker(struct change *c)
{
	const struct kb_brokerdir *inv = &c->r->inv;
	bool guarded = inv->member;
	int i;

	c->entry.type = KB_RECORD_BROKER;
	make_private(c);
	set(c, "log.retention.ms", "-1");
	set(c, "log.retention.bytes", "-1");
	set(c, "allow.everyone.if.no.acl.found", NULL);
	set(c, "super.users", NULL);
	if (has_tier(inv, NULL) && !kb_metadata_config(&c->entry, KB_CONFIG_TIER_LOCATION))
		kb_repair_will(c->r, c->subject, "run without a remote storage; set %s again",
			       KB_CONFIG_TIER_LOCATION);
	for (i = KB_RIGHTS_ACLS; i <= KB_RIGHTS_USERS; i++)
		guarded |= inv->rights[i] || kb_file_exists(inv->path, kb_rights_files[i]);
	if (guarded)
		set(c, "authorizer.class.name", AUTHORIZER);
	kb_repair_will(c->r, c->subject, "%s; check that, and listeners.require.authentication",
		       *(kb_metadata_config(&c->entry, "authorizer.class.name") ?: "") ?
		       "refuse Kafka clients that no ACL allows" : "run without ACLs");
}

static bool is_revised(const struct kb_brokerdir *inv, const char *name)
{
	size_t i;

	for (i = 0; i < inv->revised_count; i++)
		if (!strcmp(inv->revised[i].name, name))
			return true;
	return false;
}

/** kb_plan_topics() - fill the appendix of the metadata log's @plan */
void kb_plan_topics(struct kb_repair *r, struct kb_log_plan *plan)
{
	const struct kb_brokerdir *inv = &r->inv;
	const struct kb_metadata_entry *entry;
	struct change c = { r, plan };
	size_t i;

	for (i = 0; i < inv->metadata.count; i++) {
		entry = &inv->metadata.entries[i];
		if (!entry->doubtful || entry->type == KB_RECORD_DELETION ||
		    is_internal(entry->name) || is_revised(inv, entry->name))
			continue;
		begin(&c, entry);
		if (entry->name[0])
			secure_topic(&c);
		else
			secure_broker(&c);
		append(&c);
	}
	for (i = 0; i < inv->revised_count; i++) {
		entry = &inv->revised[i];
		begin(&c, entry);
		if (entry->type == KB_RECORD_DELETION) {
			kb_repair_will(r, c.subject, "record that it was deleted");
		} else {
			kb_repair_will(r, c.subject, "record it with %u partition%s",
				       entry->partitions, entry->partitions == 1 ? "" : "s");
			secure_topic(&c);
		}
		append(&c);
	}
}
