// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restoring ACLs, users, quotas and groups. A setting that the broker has already is never changed, except for the
 * state of a queue in an unfinished topic.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/finished.h"
#include "backup/format/pauses.h"
#include "backup/restore/restoring.h"
#include "groups/groups.h"
#include "kernel/objects.h"

/* Returns the settings in @wanted that the broker lacks, or NULL (reported). Frees @wanted. */
static json_t *find_missing(struct kb_restoring *r, enum kb_setting_kind kind, json_t *wanted, bool warn)
{
	json_t *present = json_array_size(wanted) ? kb_settings_load(&r->nl, kind, r->manifest.secrets, NULL) :
			  json_object();
	json_t *missing = present ? json_array() : NULL, *setting;
	size_t i;

	for (i = 0; present && (setting = json_array_get(wanted, i)); i++) {
		char *key = kb_setting_key(kind, setting);
		json_t *there = json_object_get(present, key);

		kb_setting_localize(kind, setting);
		if (!there) {
			json_array_append(missing, setting);
			json_object_set(present, key, setting);
		} else if (warn && !json_equal(there, setting)) {
			kb_warn_hint(kind == KB_SETTING_OFFSET ?
				     "'kbroker group reset-offsets' changes an offset" :
				     "to use the one from the backup, remove the broker's and restore again",
				     "the broker keeps its %s %s, which differs from the backup",
				     kb_setting_type(kind), key);
		}
		free(key);
	}
	json_decref(present);
	json_decref(wanted);
	return missing;
}

/* Frees @wanted. */
static int store_missing(struct kb_restoring *r, enum kb_setting_kind kind, json_t *wanted, bool change)
{
	json_t *missing = find_missing(r, kind, wanted, true), *setting;
	int ret = missing ? KB_OK : KB_REFUSED;
	size_t i;

	for (i = 0; ret == KB_OK && (setting = json_array_get(missing, i)); i++) {
		if (kind == KB_SETTING_USER && (!r->manifest.secrets || kb_restore_leaves_out("passwords"))) {
			char *name = kb_disarm(kb_setting_text(setting, "name"));

			if (!kb_restore_leaves_out("passwords"))
				kb_restore_lacks(r,
						 "user %s: the backup has no passwords; "
						 "'--without passwords' accepts that, and 'kbroker user add' creates the user",
						 name);
			free(name);
			continue;
		}
		ret = !change ? KB_OK : kb_interrupted() ? kb_archive_refuse(-EINTR) :
		      kb_setting_store(&r->nl, kind, setting);
		r->stored[kind]++;
	}
	json_decref(missing);
	return ret;
}

/* ---- access ---- */

bool kb_acl_covers(const json_t *acl, const char *topic)
{
	const char *name = json_string_value(json_object_get(acl, "name"));

	if (!name || json_integer_value(json_object_get(acl, "resource")) != KBROKER_ACL_RESOURCE_TOPIC)
		return false;
	if (json_integer_value(json_object_get(acl, "pattern")) == KBROKER_ACL_PATTERN_PREFIXED)
		return !strncmp(topic, name, strlen(name));
	return !strcmp(name, "*") || !strcmp(name, topic);
}

json_t *kb_acl_for_topic(const json_t *acl, const char *topic)
{
	json_t *own = json_deep_copy(acl);

	json_object_set_new(own, "pattern", json_integer(KBROKER_ACL_PATTERN_LITERAL));
	json_object_set_new(own, "name", json_string(topic));
	return own;
}

/*
 * Each ACL that covered a topic becomes one for its name alone, since a pattern would also change the
 * access to other topics. That is not needed where the broker has the pattern, and it still covers the topic.
 */
static json_t *acls_of_targets(struct kb_restoring *r)
{
	json_t *present = kb_settings_load(&r->nl, KB_SETTING_ACL, false, NULL);
	json_t *wanted = present ? json_array() : NULL, *acl;
	size_t t, i;

	for (t = 0; present && t < r->count; t++) {
		const struct kb_restore_target *target = &r->targets[t];

		json_array_foreach(r->manifest.settings[KB_SETTING_ACL], i, acl) {
			char *key;

			if (!kb_acl_covers(acl, target->saved->topic.name))
				continue;
			key = kb_setting_key(KB_SETTING_ACL, acl);
			if (!json_object_get(present, key) || !kb_acl_covers(acl, target->name))
				json_array_append_new(wanted, kb_acl_for_topic(acl, target->name));
			free(key);
		}
	}
	json_decref(present);
	return wanted;
}

static int store_all(struct kb_restoring *r, enum kb_setting_kind kind, const char *word, bool change)
{
	if (kb_restore_leaves_out(word))
		return KB_OK;
	return store_missing(r, kind, json_incref(r->manifest.settings[kind]), change);
}

int kb_restore_access(struct kb_restoring *r, bool change)
{
	json_t *acls;

	if (r->whole)
		return store_all(r, KB_SETTING_ACL, "acls", change) ?:
		       store_all(r, KB_SETTING_MAPPING, "users", change) ?:
		       store_all(r, KB_SETTING_USER, "users", change) ?:
		       store_all(r, KB_SETTING_QUOTA, "quotas", change);
	if (kb_restore_leaves_out("acls"))
		return KB_OK;
	acls = acls_of_targets(r);
	return acls ? store_missing(r, KB_SETTING_ACL, acls, change) : KB_REFUSED;
}

static int check_id(const json_t *id, bool group)
{
	json_t *here = kb_value_from_id(kb_value_local_id(id, group), group);
	char *then = kb_setting_text(id, "name"), *now = kb_setting_text(here, "name");
	int ret = KB_OK;

	if (then && now && !kb_value_has_local_name(id, group))
		ret = kb_fail(ENOENT, group ? "create it with groupadd, with any numeric id" :
			      "create it with useradd, with any numeric id",
			      "this machine has no %s %s, and restoring its numeric id would give its access to %s",
			      group ?
			      "group" : "user", kb_disarm(then), kb_disarm(now));
	json_decref(here);
	free(then);
	free(now);
	return ret;
}

int kb_restore_check_owners(const struct kb_restoring *r)
{
	bool mapped = r->whole && !kb_restore_leaves_out("users");
	const json_t *mappings = mapped ? r->manifest.settings[KB_SETTING_MAPPING] : NULL;
	json_t *mapping, *group;
	size_t i, g;

	for (i = 0; i < r->count; i++)
		if (r->targets[i].state == KB_TARGET_NEW &&
		    (check_id(r->targets[i].saved->owner, false) || check_id(r->targets[i].saved->group, true)))
			return KB_REFUSED;
	json_array_foreach(mappings, i, mapping) {
		if (check_id(json_object_get(mapping, "user"), false) ||
		    check_id(json_object_get(mapping, "group"), true))
			return KB_REFUSED;
		json_array_foreach(json_object_get(mapping, "groups"), g, group)
			if (check_id(group, true))
				return KB_REFUSED;
	}
	return KB_OK;
}

/* ---- groups ---- */

static int compare_saved(const void *name, const void *target)
{
	return strcmp(name, ((const struct kb_restore_target *)target)->saved->topic.name);
}

const struct kb_restore_target *kb_restore_target_of(const struct kb_restoring *r, const json_t *saved)
{
	const char *topic = json_string_value(json_object_get(saved, "topic")) ?: "";
	int64_t partition = json_integer_value(json_object_get(saved, "partition"));
	const struct kb_restore_target *target;

	if (kb_restore_leaves_out("offsets") || !r->count)
		return NULL;
	target = bsearch(topic, r->targets, r->count, sizeof(*target), compare_saved);
	return target && !target->incomplete && partition < target->saved->topic.partitions ? target : NULL;
}

enum { UNFINISHED = 1, PRESENT = 2 };

/* The offsets in the topics of these @states: under their new names, and not beyond their ends */
static json_t *offsets_of_targets(const struct kb_restoring *r, enum kb_setting_kind kind, int states)
{
	json_t *wanted = json_array(), *saved;
	size_t i;

	json_array_foreach(r->manifest.settings[kind], i, saved) {
		const struct kb_restore_target *target = kb_restore_target_of(r, saved);
		int64_t partition = json_integer_value(json_object_get(saved, "partition"));
		json_t *setting;

		if (!target || !(states & (kb_target_unfinished(target) ? UNFINISHED : PRESENT)))
			continue;
		setting = json_copy(saved);
		json_object_del(setting, KB_FINISHED);
		json_object_del(setting, KB_PAUSES);
		json_object_set_new(setting, "topic", json_string(target->name));
		if (json_integer_value(json_object_get(saved, "offset")) > target->ends[partition])
			json_object_set_new(setting, "offset", json_integer(target->ends[partition]));
		json_array_append_new(wanted, setting);
	}
	return wanted;
}

static bool same_group(const json_t *a, const json_t *b)
{
	return json_equal(json_object_get(a, "group"), json_object_get(b, "group"));
}

/*
 * Returns the offsets to set in the topics of these @states, or NULL (reported). A worker that
 * opens an unfinished topic begins at its first record. Such a state cannot be told from that of an
 * interrupted run, so both are replaced.
 */
static json_t *offsets_to_set(struct kb_restoring *r, enum kb_setting_kind kind, int states, bool warn)
{
	json_t *wanted = offsets_of_targets(r, kind, states);

	return kind == KB_SETTING_QUEUE && states == UNFINISHED ? wanted : find_missing(r, kind, wanted, warn);
}

static int refuse_group(enum kb_setting_kind kind, const char *name)
{
	if (kind == KB_SETTING_QUEUE)
		return kb_fail(EBUSY, "stop its workers and run this again, or restore with '--without offsets'",
			       "cannot restore the jobs of queue %s: it has workers", name);
	return kb_fail(EBUSY, "stop its consumers, or restore with '--without offsets'",
		       "cannot restore the offsets of group %s: it has members", name);
}

static int refuse_members(struct kb_restoring *r, enum kb_setting_kind kind, const json_t *missing)
{
	struct kb_groups groups;
	json_t *setting;
	size_t i;
	int ret;

	if (!json_array_size(missing))
		return KB_OK;
	ret = kb_groups_load(&r->nl, NULL, false, &groups);
	if (ret)
		return kb_nl_refused(&r->nl, ret, NULL, "cannot list the groups");
	json_array_foreach(missing, i, setting) {
		char *name = kb_setting_text(setting, "group");
		const struct kb_group *group = kb_group_find(&groups, name);

		if (group && group->members_count && !same_group(setting, json_array_get(missing, i - 1)))
			ret = refuse_group(kind, kb_disarm(name));
		free(name);
	}
	kb_groups_free(&groups);
	return ret;
}

static int check_kind(struct kb_restoring *r, enum kb_setting_kind kind, int states)
{
	json_t *missing = offsets_to_set(r, kind, states, false);
	int ret = missing ? refuse_members(r, kind, missing) : KB_REFUSED;

	json_decref(missing);
	return ret;
}

int kb_restore_check_groups(struct kb_restoring *r)
{
	return check_kind(r, KB_SETTING_OFFSET, UNFINISHED | PRESENT) ?: check_kind(r, KB_SETTING_QUEUE, UNFINISHED) ?:
	       check_kind(r, KB_SETTING_QUEUE, PRESENT);
}

/* One request: the offsets of one group from *@at on */
static int commit_some(struct kb_restoring *r, const json_t *missing, size_t *at, bool share)
{
	const json_t *first = json_array_get(missing, *at), *setting = first;
	char *group = kb_setting_text(first, "group");
	struct nl_msg *msg = kb_group_change_request(&r->nl, KBROKER_CMD_GROUP_OFFSET_SET, group, share);
	uint32_t op = 0;
	int count, ret;

	for (count = 0; count < KB_GROUP_OFFSETS_STEP && same_group(first, setting); count++) {
		int64_t offset = json_integer_value(json_object_get(setting, "offset"));

		kb_group_put_offset(msg, json_string_value(json_object_get(setting, "topic")),
				    json_integer_value(json_object_get(setting, "partition")), &offset);
		setting = json_array_get(missing, ++*at);
	}
	ret = kb_nl_call(&r->nl, msg, kb_op_take_id, &op);
	ret = kb_op_result(&r->nl, ret, op, share ? "stop its workers and run this again, or add '--without offsets'" :
			   "stop its consumers and run this again, or add '--without offsets'",
			   "cannot restore the offsets of group %s", kb_disarm(group));
	free(group);
	return ret;
}

/* In a topic that is present, groups have usually moved on, which needs no warning. */
static int commit_all(struct kb_restoring *r, enum kb_setting_kind kind, int state, bool change)
{
	json_t *missing = offsets_to_set(r, kind, state, state == UNFINISHED);
	int ret = missing ? KB_OK : KB_REFUSED;
	size_t at = 0;

	r->stored[kind] += json_array_size(missing);
	while (change && ret == KB_OK && at < json_array_size(missing))
		ret = commit_some(r, missing, &at, kind == KB_SETTING_QUEUE);
	json_decref(missing);
	return ret;
}

/* Returns the configs of all groups, or only of the queues that work on the restored topics. */
static json_t *wanted_group_configs(const struct kb_restoring *r)
{
	json_t *queues = offsets_of_targets(r, KB_SETTING_QUEUE, UNFINISHED | PRESENT);
	json_t *wanted = json_array(), *setting;
	size_t i, q;

	json_array_foreach(r->manifest.settings[KB_SETTING_GROUP_CONFIG], i, setting) {
		for (q = 0; q < json_array_size(queues) && !same_group(setting, json_array_get(queues, q)); q++)
			;
		if (r->whole || q < json_array_size(queues))
			json_array_append(wanted, setting);
	}
	json_decref(queues);
	return wanted;
}

int kb_restore_groups(struct kb_restoring *r, bool change)
{
	return store_missing(r, KB_SETTING_GROUP_CONFIG, wanted_group_configs(r), change) ?:
	       commit_all(r, KB_SETTING_OFFSET, UNFINISHED, change) ?:
	       commit_all(r, KB_SETTING_OFFSET, PRESENT, change) ?:
	       commit_all(r, KB_SETTING_QUEUE, UNFINISHED, change) ?:
	       commit_all(r, KB_SETTING_QUEUE, PRESENT, change) ?: change ? kb_restore_queues(r) : KB_OK;
}
