// SPDX-License-Identifier: GPL-2.0-only
/* Applies and stores a broker's metadata entries; see entry_ops.h. */
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/audit.h"
#include "auth/mapping.h"
#include "auth/quota.h"
#include "base/limits.h"
#include "base/tree.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "codec/crc32c.h"
#include "groups/group_config.h"
#include "ops/acl_ops.h"
#include "ops/entry_ops.h"
#include "ops/user_ops.h"
#include "storage/checkpoint.h"

#define KBR_ENTRIES_FILE	".entries"
#define KBR_ENTRIES_VERSION	"2"
/* The version without a checksum, which is still read */
#define KBR_ENTRIES_UNCHECKED	"1"
/* The first two lines: the version, and the checksum of what follows them */
#define KBR_ENTRIES_HEAD	KBR_ENTRIES_VERSION "\n%08x\n"
#define KBR_ENTRIES_HEAD_LEN	(sizeof(KBR_ENTRIES_VERSION) + 9)
#define KBR_ENTRIES_BYTES_MAX	(64 + (size_t)KBR_ENTRIES_MAX * 2 * (KBROKER_ENTRY_MAX + 1))

/**
 * struct kbr_entry_name - an entry that the broker has
 * @node: in kbr_entries.names
 * @round: kbr_entries.round in which the entry was last received
 * @created: see struct kbr_entry
 * @value: the value, kept only by a standalone broker, to rewrite the file
 * @name: the name
 */
struct kbr_entry_name {
	struct rb_node node;
	u32 round;
	u64 created;
	char *value;
	char name[];
};

/*
 * The handlers for each entry kind. @set gets the name without the kind, and a NULL value for a deleted entry. It may
 * modify both strings, and returns 0, -EBADMSG or -ENOMEM. The optional @take puts the changes into effect once the
 * broker has the full set, and returns 0 or -ENOMEM.
 */
static const struct {
	const char *kind;
	int (*set)(struct kbr_broker *broker, char *name, char *value);
	int (*take)(struct kbr_broker *broker);
} kbr_entry_kinds[] = {
	{ KBR_USER_ENTRY, kbr_user_set_entry },
	{ KBR_MAPPING_ENTRY, kbr_mapping_set_entry },
	{ KBR_QUOTA_ENTRY, kbr_quota_set_entry },
	{ KBR_ACL_ENTRY, kbr_acl_set_entry, kbr_acl_take_entries },
	{ KBR_GROUP_ENTRY, kbr_group_config_set_entry },
};

void kbr_entries_init(struct kbr_broker *broker)
{
	mutex_init(&broker->entries->lock);
	broker->entries->names = RB_ROOT;
}

void kbr_entries_free(struct kbr_broker *broker)
{
	struct kbr_entry_name *entry, *next;

	rbtree_postorder_for_each_entry_safe(entry, next, &broker->entries->names, node) {
		kfree(entry->value);
		kfree(entry);
	}
}

/* ---- the tree of names ---- */

static int kbr_entry_order(const void *name, const struct rb_node *node)
{
	return strcmp(name, rb_entry(node, struct kbr_entry_name, node)->name);
}

static bool kbr_entry_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_entry_order(rb_entry(node, struct kbr_entry_name, node)->name, other) < 0;
}

static struct kbr_entry_name *kbr_entries_find(struct kbr_entries *entries, const char *name)
{
	struct rb_node *node = rb_find(name, &entries->names, kbr_entry_order);

	return rb_entry_safe(node, struct kbr_entry_name, node);
}

/* Find or create the entry @name. Return: NULL if out of memory. */
static struct kbr_entry_name *kbr_entries_need(struct kbr_entries *entries, const char *name)
{
	struct kbr_entry_name *entry = kbr_entries_find(entries, name);
	size_t size = strlen(name) + 1;

	if (entry)
		return entry;
	entry = kzalloc(struct_size(entry, name, size), GFP_KERNEL_ACCOUNT);
	if (!entry)
		return NULL;
	memcpy(entry->name, name, size);
	rb_add(&entry->node, &entries->names, kbr_entry_less);
	WRITE_ONCE(entries->count, entries->count + 1);
	return entry;
}

static void kbr_entries_forget(struct kbr_entries *entries, struct kbr_entry_name *entry)
{
	rb_erase(&entry->node, &entries->names);
	WRITE_ONCE(entries->count, entries->count - 1);
	kfree(entry->value);
	kfree(entry);
}

/* ---- applying entries ---- */

/* Pass an entry to the handler of its kind, which may modify @value. A NULL @value deletes the entry. */
static int kbr_entry_apply(struct kbr_broker *broker, const char *name, char *value,
			   struct kbr_refusal *why)
{
	char *copy = kstrdup(name, GFP_KERNEL), *rest = copy;
	const char *kind = strsep(&rest, " ");
	unsigned int i;
	int err;

	if (!copy)
		return -ENOMEM;
	for (i = 0; i < ARRAY_SIZE(kbr_entry_kinds); i++)
		if (!strcmp(kind, kbr_entry_kinds[i].kind))
			break;
	if (i == ARRAY_SIZE(kbr_entry_kinds))
		err = kbr_refuse(why, -EOPNOTSUPP, 0,
				 "this module does not support entries of the kind \"%.40s\"", kind);
	else
		err = rest ? kbr_entry_kinds[i].set(broker, rest, value) : -EBADMSG;
	if (!err)
		broker->entries->changed |= BIT(i);
	if (err == -EBADMSG)
		err = kbr_refuse(why, -EINVAL, 0, "an entry of the kind \"%.40s\" is malformed", kind);
	kfree(copy);
	return err;
}

static int kbr_entry_delete(struct kbr_broker *broker, const char *name, struct kbr_refusal *why)
{
	struct kbr_entry_name *entry = kbr_entries_find(broker->entries, name);
	int err;

	if (!entry)
		return 0;
	err = kbr_entry_apply(broker, name, NULL, why);
	if (!err)
		kbr_entries_forget(broker->entries, entry);
	return err;
}

static int kbr_entry_set(struct kbr_broker *broker, const struct kbr_entry *entry,
			 struct kbr_refusal *why)
{
	struct kbr_entry_name *known;
	bool is_new;
	int err = 0;

	if (!entry->value)
		return kbr_entry_delete(broker, entry->name, why);
	known = kbr_entries_need(broker->entries, entry->name);
	if (!known)
		return -ENOMEM;
	is_new = !known->round;
	/* The entry was deleted and recreated. Apply the deletion first, to end what depended on the old entry. */
	if (!is_new && known->created != entry->created)
		err = kbr_entry_apply(broker, entry->name, NULL, why);
	err = err ?: kbr_entry_apply(broker, entry->name, entry->value, why);
	if (err && is_new) {
		kbr_entries_forget(broker->entries, known);
	} else if (!err) {
		known->round = broker->entries->round;
		known->created = entry->created;
	}
	return err;
}

/* ---- changes by the controller ---- */

/* The full set has arrived: delete the entries that were not part of it. */
static int kbr_entries_sweep(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_entries *entries = broker->entries;
	struct rb_node *node = rb_first(&entries->names);
	int err;

	while (node) {
		struct kbr_entry_name *entry = rb_entry(node, struct kbr_entry_name, node);

		node = rb_next(node);
		if (entry->round == entries->round)
			continue;
		err = kbr_entry_apply(broker, entry->name, NULL, why);
		if (err)
			return err;
		kbr_entries_forget(entries, entry);
	}
	return 0;
}

static int kbr_entries_take(struct kbr_broker *broker)
{
	unsigned int i;
	int err;

	for (i = 0; i < ARRAY_SIZE(kbr_entry_kinds); i++) {
		if (!(broker->entries->changed & BIT(i)))
			continue;
		err = kbr_entry_kinds[i].take ? kbr_entry_kinds[i].take(broker) : 0;
		if (err)
			return err;
		broker->entries->changed &= ~BIT(i);
	}
	return 0;
}

static int kbr_entries_check_turn(struct kbr_broker *broker, const struct kbr_entries_change *change,
				  struct kbr_refusal *why)
{
	const struct kbr_entries *entries = broker->entries;

	if (change->incarnation &&
	    memcmp(change->incarnation, broker->incarnation, sizeof(broker->incarnation)))
		return kbr_refuse(why, -ESTALE, KBROKER_A_ENTRY_LIST_INCARNATION,
				  "broker %s has been restarted since this request was made", broker->name);
	if (!change->restart && !entries->sending && !entries->index)
		return kbr_refuse(why, -ESTALE, 0, "broker %s needs all entries first", broker->name);
	return 0;
}

static int kbr_entries_set_locked(struct kbr_broker *broker, const struct kbr_entries_change *change,
				  struct kbr_refusal *why)
{
	struct kbr_entries *entries = broker->entries;
	unsigned int i;
	int err = 0;

	lockdep_assert_held(&entries->lock);
	if (change->restart) {
		entries->round++;
		entries->sending = true;
		entries->index = 0;
	}
	for (i = 0; !err && i < change->list.count; i++)
		err = kbr_entry_set(broker, &change->list.entry[i], why);
	if (!err && change->index && entries->sending)
		err = kbr_entries_sweep(broker, why);
	if (!err && change->index)
		err = kbr_entries_take(broker);
	if (err) {
		/* This batch is incomplete, so refuse later batches until the full set is sent again. */
		entries->sending = false;
		entries->index = 0;
	} else if (change->index) {
		entries->sending = false;
		entries->index = change->index;
		smp_store_release(&entries->complete, true);	/* pairs with kbr_entries_known() */
		kbr_group_configs_complete(broker);
		kbr_audit_loaded(broker);
	}
	return err;
}

int kbr_entries_set(struct kbr_broker *broker, const struct kbr_entries_change *change,
		    struct kbr_refusal *why)
{
	int err;

	if (!kbr_cluster_is_member(broker))
		return kbr_refuse(why, -EINVAL, 0, "broker %s is not in a cluster", broker->name);
	mutex_lock(&broker->entries->lock);
	err = kbr_entries_check_turn(broker, change, why) ?:
	      kbr_entries_set_locked(broker, change, why);
	mutex_unlock(&broker->entries->lock);
	return err;
}

u64 kbr_entries_index(struct kbr_broker *broker)
{
	u64 index;

	mutex_lock(&broker->entries->lock);
	index = broker->entries->index;
	mutex_unlock(&broker->entries->lock);
	return index;
}

bool kbr_entries_known(struct kbr_broker *broker)
{
	/* pairs with the release in kbr_entries_set_locked() */
	return !kbr_cluster_is_member(broker) || smp_load_acquire(&broker->entries->complete);
}

/* ---- checks before a change ---- */

int kbr_entries_check(struct kbr_broker *broker, struct kbr_refusal *why)
{
	if (!kbr_cluster_is_member(broker) || kbr_entries_index(broker))
		return 0;
	return kbr_refuse(why, -EAGAIN, 0,
			  "broker %s is still getting the cluster's users, ACLs and quotas from the controller; try again",
			  broker->name);
}

const char *kbr_entries_next(struct kbr_broker *broker, const char *name)
{
	struct rb_node *next = kbr_rb_after(name, &broker->entries->names, kbr_entry_order);

	lockdep_assert_held(&broker->entries->lock);
	return next ? rb_entry(next, struct kbr_entry_name, node)->name : NULL;
}

unsigned int kbr_entries_count(struct kbr_broker *broker)
{
	return READ_ONCE(broker->entries->count);
}

/* ---- a standalone broker ---- */

/* Set @entry, and keep its value for the file. */
static int kbr_entry_keep(struct kbr_broker *broker, const struct kbr_entry *entry,
			  struct kbr_refusal *why)
{
	char *value = entry->value ? kstrdup(entry->value, GFP_KERNEL_ACCOUNT) : NULL;
	struct kbr_entry_name *known;
	int err;

	if (entry->value && !value)
		return -ENOMEM;
	err = kbr_entry_set(broker, entry, why);
	if (err || !value) {
		kfree(value);
		return err;
	}
	known = kbr_entries_need(broker->entries, entry->name);
	kfree(known->value);
	known->value = value;
	return 0;
}

/* Format the version and checksum lines for the file @text, whose @len bytes include the space for them. */
static void kbr_entries_print_head(const char *text, size_t len, char head[KBR_ENTRIES_HEAD_LEN + 1])
{
	snprintf(head, KBR_ENTRIES_HEAD_LEN + 1, KBR_ENTRIES_HEAD,
		 kbr_crc32c(0, text + KBR_ENTRIES_HEAD_LEN, len - KBR_ENTRIES_HEAD_LEN));
}

/* Verify the header of the file and advance @text past it. Return: the number of header lines, or -errno. */
static int kbr_entries_skip_head(char **text, size_t len, struct kbr_refusal *why)
{
	size_t digits = strspn(*text, "0123456789");
	char head[KBR_ENTRIES_HEAD_LEN + 1];

	/* A NUL byte would hide the entries after it from the parser. */
	if (!digits || (*text)[digits] != '\n' || memchr(*text, 0, len))
		goto damaged;
	if (str_has_prefix(*text, KBR_ENTRIES_UNCHECKED "\n")) {
		*text += digits + 1;
		return 1;
	}
	if (!str_has_prefix(*text, KBR_ENTRIES_VERSION "\n"))
		return kbr_refuse(why, -EPROTONOSUPPORT, 0,
				  KBR_ENTRIES_FILE " was written by a newer version of kbroker");
	if (len < KBR_ENTRIES_HEAD_LEN)
		goto damaged;
	kbr_entries_print_head(*text, len, head);
	if (memcmp(*text, head, KBR_ENTRIES_HEAD_LEN))
		goto damaged;
	*text += KBR_ENTRIES_HEAD_LEN;
	return 2;

damaged:
	return kbr_refuse(why, -EBADMSG, 0,
			  KBR_ENTRIES_FILE
			  " is corrupt: restore it, or see kbroker-repair(8)");
}

static int kbr_entries_parse(struct kbr_broker *broker, char *text, size_t len, struct kbr_refusal *why)
{
	int number = kbr_entries_skip_head(&text, len, why), err = 0;
	char *line;

	if (number < 0)
		return number;
	while (!err && (line = strsep(&text, "\n"))) {
		struct kbr_entry entry = { .name = strsep(&line, "\t"), .value = line };

		number++;
		if (!*entry.name && !line)
			continue;
		/* A line without a final newline was truncated. */
		err = line && text ? kbr_entry_keep(broker, &entry, why) : -EINVAL;
		cond_resched();
	}
	if (err == -EINVAL || err == -EOPNOTSUPP)
		return kbr_refuse(why, err, 0, "line %d of " KBR_ENTRIES_FILE
				  " is malformed: restore the file, or see kbroker-repair(8)",
				  number);
	return err;
}

static int kbr_entries_read(struct kbr_broker *broker, struct kbr_refusal *why)
{
	size_t len;
	char *text;
	int err;

	err = kbr_checkpoint_read(broker->dir, KBR_ENTRIES_FILE, KBR_ENTRIES_BYTES_MAX, &text, &len);
	if (err == -ENOENT)
		return 0;
	if (err)
		return kbr_refuse(why, err, 0, "cannot read " KBR_ENTRIES_FILE);
	mutex_lock(&broker->entries->lock);
	err = kbr_entries_parse(broker, text, len, why);
	mutex_unlock(&broker->entries->lock);
	kvfree(text);
	return err;
}

int kbr_entries_load(struct kbr_broker *broker, struct kbr_refusal *why)
{
	int err;

	if (kbr_cluster_is_member(broker))
		return 0;
	broker->entries->round = 1;
	err = kbr_entries_read(broker, why);
	kbr_audit_loaded(broker);
	return err;
}

static bool kbr_entry_list_has(const struct kbr_entry_list *list, const char *name)
{
	unsigned int i;

	for (i = 0; i < list->count; i++)
		if (!strcmp(list->entry[i].name, name))
			return true;
	return false;
}

/* Rewrite the file with the current entries plus the changes in @list. */
static int kbr_entries_save(struct kbr_broker *broker, const struct kbr_entry_list *list)
{
	size_t size = KBR_ENTRIES_HEAD_LEN + 1;
	char head[KBR_ENTRIES_HEAD_LEN + 1];
	const struct kbr_entry_name *entry;
	struct rb_node *node;
	char *text, *at;
	unsigned int i;
	int err;

	for (node = rb_first(&broker->entries->names); node; node = rb_next(node)) {
		entry = rb_entry(node, struct kbr_entry_name, node);
		size += strlen(entry->name) + strlen(entry->value) + 2;
	}
	for (i = 0; i < list->count; i++)
		if (list->entry[i].value)
			size += strlen(list->entry[i].name) + strlen(list->entry[i].value) + 2;
	text = kvmalloc(size, GFP_KERNEL);
	if (!text)
		return -ENOMEM;
	at = text + KBR_ENTRIES_HEAD_LEN;
	for (node = rb_first(&broker->entries->names); node; node = rb_next(node)) {
		entry = rb_entry(node, struct kbr_entry_name, node);
		if (!kbr_entry_list_has(list, entry->name))
			at += sprintf(at, "%s\t%s\n", entry->name, entry->value);
	}
	for (i = 0; i < list->count; i++)
		if (list->entry[i].value)
			at += sprintf(at, "%s\t%s\n", list->entry[i].name, list->entry[i].value);
	kbr_entries_print_head(text, at - text, head);
	memcpy(text, head, KBR_ENTRIES_HEAD_LEN);
	/* A queue has to be paused on a full disk, too. */
	for (size = round_up(size, SZ_4K);; size *= 2) {
		err = kbr_checkpoint_replace_private(broker->dir, KBR_ENTRIES_FILE, text, at - text);
		if (err != -ENOSPC || !kbr_reserve_lend(broker, size))
			break;
	}
	kvfree(text);
	return err;
}

int kbr_entries_rewrite(struct kbr_broker *broker)
{
	return kbr_entries_save(broker, &(struct kbr_entry_list) {});
}

int kbr_entries_check_room(struct kbr_broker *broker, const struct kbr_entry_list *list,
			   struct kbr_refusal *why)
{
	unsigned int i, more = 0;

	mutex_lock(&broker->entries->lock);
	for (i = 0; i < list->count; i++)
		more += list->entry[i].value && !kbr_entries_find(broker->entries, list->entry[i].name);
	mutex_unlock(&broker->entries->lock);
	if (more && kbr_entries_count(broker) + more > KBR_ENTRIES_MAX)
		return kbr_refuse(why, -E2BIG, 0,
				  "a broker can have at most %d quotas, mappings and groups with configs",
				  KBR_ENTRIES_MAX);
	return 0;
}

int kbr_entries_store(struct kbr_broker *broker, const struct kbr_entry_list *list,
		      struct kbr_refusal *why)
{
	int err = kbr_entries_check_room(broker, list, why);
	unsigned int i;

	if (err)
		return err;
	err = kbr_entries_save(broker, list);
	if (err)
		kbr_refuse(why, err, 0, "cannot write " KBR_ENTRIES_FILE);
	mutex_lock(&broker->entries->lock);
	for (i = 0; !err && i < list->count; i++)
		err = kbr_entry_keep(broker, &list->entry[i], why);
	mutex_unlock(&broker->entries->lock);
	/* The file may already have the change that has failed, which would then take effect at the next start. */
	if (err == -ENOMEM)
		kbr_entries_rewrite(broker);
	return err;
}
