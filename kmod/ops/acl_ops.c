// SPDX-License-Identifier: GPL-2.0-only
/* Creates and deletes ACLs; see acl_ops.h. */
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "broker/broker.h"
#include "control/op.h"
#include "ops/acl_ops.h"
#include "ops/entry_submit.h"

/*
 * Size limit of the ACL entries in one request to the controller, including the netlink attribute headers of each. The
 * daemon must read the request in one message (KBR_NL_REQUEST_ROOM).
 */
#define KBR_ACL_ENTRIES_BYTES	32768
#define KBR_ACL_ENTRY_HEADERS	20

static int kbr_acl_compare(const void *a, const void *b)
{
	return kbr_acl_order(a, b);
}

/* ---- in a cluster ---- */

/**
 * struct kbr_acl_entries - state while an ACL change is converted to entries
 * @change: the change
 * @list: the entries
 * @bytes: total size of the entries' names and netlink headers
 * @err: error from adding an entry
 * @name: buffer for an entry's name
 */
struct kbr_acl_entries {
	const struct kbr_acl_change *change;
	struct kbr_entry_list *list;
	size_t bytes;
	int err;
	char name[sizeof(KBR_ACL_ENTRY) + KBR_ACL_LINE_MAX + 1];
};

static bool kbr_acl_add_entry(struct kbr_acl_entries *entries, const struct kbr_acl *acl)
{
	memcpy(entries->name, KBR_ACL_ENTRY " ", sizeof(KBR_ACL_ENTRY));
	kbr_acl_print(acl, entries->name + sizeof(KBR_ACL_ENTRY));
	entries->bytes += strlen(entries->name) + KBR_ACL_ENTRY_HEADERS;
	entries->err = entries->bytes > KBR_ACL_ENTRIES_BYTES ? -E2BIG :
		       kbr_entry_list_add(entries->list, entries->name, entries->change->remove ? NULL : "");
	return !entries->err;
}

static bool kbr_acl_collect(const struct kbr_acl *acl, void *arg)
{
	struct kbr_acl_entries *entries = arg;

	return !kbr_acl_matches_any(entries->change->acl, entries->change->count, acl) ||
	       kbr_acl_add_entry(entries, acl);
}

static int kbr_acl_find_entries(struct kbr_broker *broker, struct kbr_acl_entries *entries,
				struct kbr_refusal *why)
{
	const struct kbr_acl_change *change = entries->change;
	u32 i;

	if (change->remove)
		kbr_acl_each(broker, &kbr_acl_any, 0, kbr_acl_collect, entries);
	else if (READ_ONCE(broker->acls->count) + change->count > KBR_ACLS_MAX)
		return kbr_refuse(why, -E2BIG, 0, "a cluster can have at most %d ACLs", KBR_ACLS_MAX);
	for (i = 0; !change->remove && i < change->count && kbr_acl_add_entry(entries, &change->acl[i]); i++)
		;
	if (entries->err == -E2BIG)
		return kbr_refuse(why, -E2BIG, 0,
				  "too many ACLs for one request: %s them in several steps",
				  change->remove ? "delete" : "create");
	return entries->err ?: entries->list->count ? 0 : kbr_refuse(why, -ENOENT, 0, "there is no such ACL");
}

static int kbr_acl_build(struct kbr_broker *broker, void *change, struct kbr_entry_list *list, struct kbr_refusal *why)
{
	struct kbr_acl_entries *entries = kzalloc(sizeof(*entries), GFP_KERNEL);
	int err;

	if (!entries)
		return -ENOMEM;
	entries->change = change;
	entries->list = list;
	err = kbr_acl_find_entries(broker, entries, why);
	kfree(entries);
	return err;
}

int kbr_acl_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	struct kbr_acl acl;

	return kbr_acl_parse(name, &acl) ? 0 : -EBADMSG;
}

int kbr_acl_take_entries(struct kbr_broker *broker)
{
	u32 room = kbr_entries_count(broker), count = 0;
	struct kbr_acl_table *table = NULL;
	const char *name = KBR_ACL_ENTRY " ";
	struct kbr_acl *acls;

	acls = kvmalloc_array(room + 1, sizeof(*acls), GFP_KERNEL);
	while (acls && (name = kbr_entries_next(broker, name)) &&
	       !strncmp(name, KBR_ACL_ENTRY " ", sizeof(KBR_ACL_ENTRY)))
		count += kbr_acl_parse(name + sizeof(KBR_ACL_ENTRY), &acls[count]);
	if (acls) {
		sort(acls, count, sizeof(*acls), kbr_acl_compare, NULL);
		table = kbr_acl_table_build(acls, count);
	}
	kvfree(acls);
	if (!table)
		return -ENOMEM;
	kbr_acls_set(broker, table);
	return 0;
}

/* ---- requests ---- */

/* Validate @acls and copy them into a new change. Normalize the hosts, and drop duplicates among ACLs to create. */
static int kbr_acl_copy(const struct kbr_acl *acls, u32 count, bool remove, struct kbr_acl_change **to,
			struct kbr_refusal *why)
{
	size_t size = struct_size(*to, acl, count);
	char host[KBR_ACL_HOST_MAX + 1], *text;
	struct kbr_acl_change *change;
	struct kbr_acl acl;
	int err = 0;
	u32 i;

	for (i = 0; i < count; i++)
		size += max(acls[i].name.len, 0) + max(acls[i].principal.len, 0) + KBR_ACL_HOST_MAX;
	change = kvmalloc(size, GFP_KERNEL_ACCOUNT);
	if (!change)
		return -ENOMEM;
	change->remove = remove;
	text = (char *)&change->acl[count];
	for (i = 0; i < count && !err; i++) {
		acl = acls[i];
		err = kbr_acl_take(&acl, remove, host, why);
		if (!err)
			text += kbr_acl_keep(&acl, text);
		change->acl[i] = acl;
	}
	if (err) {
		kvfree(change);
		return err;
	}
	if (!remove)
		sort(change->acl, count, sizeof(acl), kbr_acl_compare, NULL);
	for (i = 0, change->count = 0; i < count; i++)
		if (remove || !i || kbr_acl_order(&change->acl[i], &change->acl[change->count - 1]))
			change->acl[change->count++] = change->acl[i];
	*to = change;
	return 0;
}

static int kbr_acl_store(struct kbr_broker *broker, void *change, struct kbr_refusal *why)
{
	return kbr_acl_apply(broker, change, why);
}

static const struct kbr_entries_ops kbr_acl_ops = { .build = kbr_acl_build, .apply = kbr_acl_store };

int kbr_acl_alter(struct kbr_broker *broker, const struct kbr_acl *acls, u32 count, bool remove, u32 *op_id,
		  struct kbr_refusal *why)
{
	struct kbr_acl_change *change;
	int err;

	err = kbr_entries_check(broker, why) ?: kbr_acl_copy(acls, count, remove, &change, why);
	if (err)
		return err;
	return kbr_entries_submit(broker, &kbr_acl_ops, change, remove ? KBR_OP_ACL_DELETE : KBR_OP_ACL_SET,
				  broker->name, op_id, why);
}
