// SPDX-License-Identifier: GPL-2.0-only
/* Stores the quotas of a broker and counts what its clients use; see quota.h. */
#include <linux/ktime.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/audit.h"
#include "auth/quota.h"
#include "base/kunit.h"

/**
 * struct kbr_quota_rule - quotas of an entity
 * @node: in kbr_quotas.rules
 * @limits: limits
 * @text: the entity
 */
struct kbr_quota_rule {
	struct rb_node node;
	struct kbr_quota_limits limits;
	char text[];
};

/**
 * struct kbr_quota_account - what an entity has used
 * @node: in kbr_quotas.accounts
 * @idle: in kbr_quotas.idle, if @users is 0
 * @users: connections that use it, once for each kind (kbr_quotas.lock)
 * @limit: by kind: with which limit @paid was made (kbr_quotas.lock)
 * @paid: by kind: when all that was used is paid for (ktime_get_ns())
 * @text: the entity, with the names of a client
 */
struct kbr_quota_account {
	struct rb_node node;
	struct list_head idle;
	unsigned int users;
	u64 limit[KBR_QUOTA_KINDS];
	atomic64_t paid[KBR_QUOTA_KINDS];
	char text[];
};

void kbr_quotas_init(struct kbr_broker *broker)
{
	struct kbr_quotas *quotas = broker->quotas;

	kbr_cgroup_quotas_init(&quotas->cgroups);
	mutex_init(&quotas->lock);
	quotas->rules = RB_ROOT;
	quotas->accounts = RB_ROOT;
	INIT_LIST_HEAD(&quotas->idle);
	quotas->generation = 1;
}

void kbr_quotas_free(struct kbr_broker *broker)
{
	struct kbr_quota_account *account, *next_account;
	struct kbr_quota_rule *rule, *next_rule;

	rbtree_postorder_for_each_entry_safe(rule, next_rule, &broker->quotas->rules, node)
		kfree(rule);
	rbtree_postorder_for_each_entry_safe(account, next_account, &broker->quotas->accounts, node)
		kfree(account);
	kbr_cgroup_quotas_free(&broker->quotas->cgroups);
}

/* ---- rules ---- */

static int kbr_quota_rule_order(const void *text, const struct rb_node *node)
{
	return strcmp(text, rb_entry(node, struct kbr_quota_rule, node)->text);
}

static bool kbr_quota_rule_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_quota_rule_order(rb_entry(node, struct kbr_quota_rule, node)->text, other) < 0;
}

static struct kbr_quota_rule *kbr_quotas_find(struct kbr_quotas *quotas, const char *text)
{
	struct rb_node *node = rb_find(text, &quotas->rules, kbr_quota_rule_order);

	lockdep_assert_held(&quotas->lock);
	return rb_entry_safe(node, struct kbr_quota_rule, node);
}

/* There are @more rules for Kafka clients, or one has changed. */
static void kbr_quotas_changed(struct kbr_quotas *quotas, int more)
{
	u32 next = quotas->generation + 1;

	WRITE_ONCE(quotas->count, quotas->count + more);
	WRITE_ONCE(quotas->generation, next ?: 1);
}

/* @cgroup: the path, if @text is a cgroup; else "" */
static int kbr_quotas_put(struct kbr_quotas *quotas, const char *text, const char *cgroup,
			  const struct kbr_quota_limits *limits)
{
	struct kbr_quota_rule *rule = kbr_quotas_find(quotas, text), *new = NULL;
	size_t size = strlen(text) + 1;

	if (!rule) {
		new = kmalloc(struct_size(new, text, size), GFP_KERNEL_ACCOUNT);
		if (!new)
			return -ENOMEM;
		memcpy(new->text, text, size);
		rule = new;
	}
	if (!*cgroup) {
		kbr_quotas_changed(quotas, !!new);
	} else if (kbr_cgroup_quota_set(&quotas->cgroups, cgroup, limits)) {
		kfree(new);
		return -ENOMEM;
	}
	if (new)
		rb_add(&new->node, &quotas->rules, kbr_quota_rule_less);
	rule->limits = *limits;
	return 0;
}

static void kbr_quotas_del(struct kbr_quotas *quotas, const char *text, const char *cgroup)
{
	struct kbr_quota_rule *rule = kbr_quotas_find(quotas, text);

	rb_erase(&rule->node, &quotas->rules);
	kfree(rule);
	if (*cgroup)
		kbr_cgroup_quota_set(&quotas->cgroups, cgroup, NULL);
	else
		kbr_quotas_changed(quotas, -1);
}

/* Has the entity @text other limits than @limits (NULL: none)? A cluster also sends those that are known. */
static bool kbr_quotas_differ(struct kbr_quotas *quotas, const char *text, const struct kbr_quota_limits *limits)
{
	const struct kbr_quota_rule *rule = kbr_quotas_find(quotas, text);

	return rule && limits ? memcmp(&rule->limits, limits, sizeof(*limits)) : rule || limits;
}

int kbr_quota_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	struct kbr_quotas *quotas = broker->quotas;
	struct kbr_quota_limits limits;
	struct kbr_quota_entity *entity;
	unsigned int kind;
	bool differs;
	int err;

	entity = kmalloc(sizeof(*entity), GFP_KERNEL);
	if (!entity)
		return -ENOMEM;
	err = kbr_quota_parse_entity(name, entity);
	if (!err && value)
		err = kbr_quota_parse_limits(value, &limits);
	for (kind = 0; !err && value && kind < KBR_QUOTA_KINDS; kind++)
		if (limits.limit[kind] && !kbr_quota_kind_fits(kind, entity->parts))
			err = -EBADMSG;
	mutex_lock(&quotas->lock);
	differs = !err && kbr_quotas_differ(quotas, name, value ? &limits : NULL);
	if (differs && value)
		err = kbr_quotas_put(quotas, name, entity->name[KBR_QUOTA_CGROUP], &limits);
	else if (differs)
		kbr_quotas_del(quotas, name, entity->name[KBR_QUOTA_CGROUP]);
	mutex_unlock(&quotas->lock);
	if (differs && !err)
		kbr_audit_note_entry(broker, "quota", name, value, !value);
	kfree(entity);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_quota_set_entry);

bool kbr_quota_find(struct kbr_broker *broker, const struct kbr_quota_entity *entity,
		    struct kbr_quota_limits *limits)
{
	char *text = kmalloc(KBR_QUOTA_TEXT_MAX + 1, GFP_KERNEL);
	const struct kbr_quota_rule *rule = NULL;

	if (text && kbr_quota_print_entity(entity, text) > 0) {
		mutex_lock(&broker->quotas->lock);
		rule = kbr_quotas_find(broker->quotas, text);
		if (rule)
			*limits = rule->limits;
		mutex_unlock(&broker->quotas->lock);
	}
	kfree(text);
	return rule;
}
KBR_EXPORT_IF_KUNIT(kbr_quota_find);

bool kbr_quota_next(struct kbr_broker *broker, char text[KBR_QUOTA_TEXT_MAX + 1],
		    struct kbr_quota_limits *limits)
{
	struct kbr_quotas *quotas = broker->quotas;
	const struct kbr_quota_rule *next = NULL;
	struct rb_node *node;

	mutex_lock(&quotas->lock);
	for (node = quotas->rules.rb_node; node;) {
		const struct kbr_quota_rule *rule = rb_entry(node, struct kbr_quota_rule, node);

		if (strcmp(text, rule->text) < 0) {
			next = rule;
			node = node->rb_left;
		} else {
			node = node->rb_right;
		}
	}
	if (next) {
		strscpy(text, next->text, KBR_QUOTA_TEXT_MAX + 1);
		*limits = next->limits;
	}
	mutex_unlock(&quotas->lock);
	return next;
}
KBR_EXPORT_IF_KUNIT(kbr_quota_next);

/* ---- accounts ---- */

static s64 kbr_quota_account_end(const struct kbr_quota_account *account)
{
	s64 end = S64_MIN;
	unsigned int kind;

	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++)
		end = max(end, atomic64_read(&account->paid[kind]));
	return end;
}

static void kbr_quotas_forget(struct kbr_quotas *quotas, struct kbr_quota_account *account)
{
	list_del(&account->idle);
	quotas->idle_count--;
	rb_erase(&account->node, &quotas->accounts);
	kfree(account);
}

/* Called for each new account: forget up to two that owe nothing, and one that does if there are too many. */
static void kbr_quotas_trim(struct kbr_quotas *quotas)
{
	s64 long_ago = ktime_get_ns() - KBR_QUOTA_BURST_NS;
	unsigned int turns = 2;

	while (turns-- && !list_empty(&quotas->idle)) {
		struct kbr_quota_account *account =
			list_first_entry(&quotas->idle, struct kbr_quota_account, idle);

		if (quotas->idle_count <= KBR_QUOTA_IDLE_MAX && kbr_quota_account_end(account) > long_ago)
			list_move_tail(&account->idle, &quotas->idle);
		else
			kbr_quotas_forget(quotas, account);
	}
}

static int kbr_quota_account_order(const void *text, const struct rb_node *node)
{
	return strcmp(text, rb_entry(node, struct kbr_quota_account, node)->text);
}

static bool kbr_quota_account_less(struct rb_node *node, const struct rb_node *other)
{
	return kbr_quota_account_order(rb_entry(node, struct kbr_quota_account, node)->text, other) < 0;
}

/* The account of the entity @text, and one more user of it; NULL without memory */
static struct kbr_quota_account *kbr_quotas_open(struct kbr_quotas *quotas, const char *text)
{
	struct rb_node *node = rb_find(text, &quotas->accounts, kbr_quota_account_order);
	struct kbr_quota_account *account = rb_entry_safe(node, struct kbr_quota_account, node);
	size_t size = strlen(text) + 1;
	unsigned int kind;

	lockdep_assert_held(&quotas->lock);
	if (account) {
		if (!account->users++) {
			list_del_init(&account->idle);
			quotas->idle_count--;
		}
		return account;
	}
	account = kzalloc(struct_size(account, text, size), GFP_KERNEL_ACCOUNT);
	if (!account)
		return NULL;
	memcpy(account->text, text, size);
	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++)
		kbr_rate_forgive(&account->paid[kind]);
	INIT_LIST_HEAD(&account->idle);
	account->users = 1;
	rb_add(&account->node, &quotas->accounts, kbr_quota_account_less);
	kbr_quotas_trim(quotas);
	return account;
}

/* ---- the quotas of a client ---- */

/**
 * struct kbr_quota_step - quotas that may apply to a client
 * @parts: the entity has these
 * @named: with the client's own names; the others are for everybody else
 */
struct kbr_quota_step {
	u8 parts;
	u8 named;
};

#define KBR_QUOTA_U	BIT(KBR_QUOTA_USER)
#define KBR_QUOTA_C	BIT(KBR_QUOTA_CLIENT)
#define KBR_QUOTA_I	BIT(KBR_QUOTA_IP)

/* Kafka's order: the first one with a limit of a kind counts */
static const struct kbr_quota_step kbr_quota_steps[] = {
	{ KBR_QUOTA_U | KBR_QUOTA_C, KBR_QUOTA_U | KBR_QUOTA_C },
	{ KBR_QUOTA_U | KBR_QUOTA_C, KBR_QUOTA_U },
	{ KBR_QUOTA_U, KBR_QUOTA_U },
	{ KBR_QUOTA_U | KBR_QUOTA_C, KBR_QUOTA_C },
	{ KBR_QUOTA_U | KBR_QUOTA_C, 0 },
	{ KBR_QUOTA_U, 0 },
	{ KBR_QUOTA_C, KBR_QUOTA_C },
	{ KBR_QUOTA_C, 0 },
	{ KBR_QUOTA_I, KBR_QUOTA_I },
	{ KBR_QUOTA_I, 0 },
};

/* The text of @who with the parts in @parts alone, of which those in @named have names */
static int kbr_quota_print_some(const struct kbr_quota_entity *who, u8 parts, u8 named,
				struct kbr_quota_entity *some, char text[KBR_QUOTA_TEXT_MAX + 1])
{
	unsigned int part;

	some->parts = parts;
	for (part = 0; part < KBR_QUOTA_PARTS; part++)
		strscpy(some->name[part], named & BIT(part) ? who->name[part] : "",
			sizeof(some->name[part]));
	return kbr_quota_print_entity(some, text);
}

/**
 * struct kbr_quota_search - room for a search
 * @some: part of the client's entity
 * @text: its text
 */
struct kbr_quota_search {
	struct kbr_quota_entity some;
	char text[KBR_QUOTA_TEXT_MAX + 1];
};

/* false: without memory */
static bool kbr_quota_take_rule(struct kbr_quotas *quotas, const struct kbr_quota_entity *who, u8 parts,
				const struct kbr_quota_limits *limits, struct kbr_quota_search *search,
				struct kbr_quota_shares *shares)
{
	struct kbr_quota_account *account;
	unsigned int kind;

	/* Each client that a quota for everybody else applies to has an account of its own. */
	if (kbr_quota_print_some(who, parts, parts, &search->some, search->text) < 0)
		return true;
	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++) {
		if (!limits->limit[kind] || shares->account[kind])
			continue;
		account = kbr_quotas_open(quotas, search->text);
		if (!account)
			return false;
		shares->account[kind] = account;
		shares->limit[kind] = limits->limit[kind];
		if (account->limit[kind] == limits->limit[kind])
			continue;
		/* What was used at another rate is forgiven. */
		account->limit[kind] = limits->limit[kind];
		kbr_rate_forgive(&account->paid[kind]);
	}
	return true;
}

static void kbr_quotas_give_back(struct kbr_quotas *quotas, struct kbr_quota_shares *shares)
{
	unsigned int kind;

	lockdep_assert_held(&quotas->lock);
	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++) {
		struct kbr_quota_account *account = shares->account[kind];

		shares->account[kind] = NULL;
		if (account && !--account->users) {
			list_add_tail(&account->idle, &quotas->idle);
			quotas->idle_count++;
		}
	}
	shares->generation = 0;
	shares->fetched = false;
}

void kbr_quota_look_up(struct kbr_broker *broker, const struct kbr_quota_entity *who,
		       struct kbr_quota_shares *shares)
{
	struct kbr_quotas *quotas = broker->quotas;
	struct kbr_quota_search *search;
	unsigned int i;
	bool found;

	if (shares->generation == READ_ONCE(quotas->generation))
		return;
	search = kmalloc(sizeof(*search), GFP_KERNEL);
	mutex_lock(&quotas->lock);
	kbr_quotas_give_back(quotas, shares);
	for (i = 0, found = search; found && i < ARRAY_SIZE(kbr_quota_steps); i++) {
		const struct kbr_quota_step *step = &kbr_quota_steps[i];
		const struct kbr_quota_rule *rule;

		if ((step->parts & who->parts) != step->parts ||
		    kbr_quota_print_some(who, step->parts, step->named, &search->some, search->text) < 0)
			continue;
		rule = kbr_quotas_find(quotas, search->text);
		if (rule)
			found = kbr_quota_take_rule(quotas, who, step->parts, &rule->limits, search,
						    shares);
	}
	if (found)
		shares->generation = quotas->generation;
	else
		kbr_quotas_give_back(quotas, shares);
	mutex_unlock(&quotas->lock);
	kfree(search);
}
KBR_EXPORT_IF_KUNIT(kbr_quota_look_up);

void kbr_quota_release(struct kbr_broker *broker, struct kbr_quota_shares *shares)
{
	if (!shares->generation)
		return;
	mutex_lock(&broker->quotas->lock);
	kbr_quotas_give_back(broker->quotas, shares);
	mutex_unlock(&broker->quotas->lock);
}
KBR_EXPORT_IF_KUNIT(kbr_quota_release);

/* @always: also what has to be waited for */
static u32 kbr_quota_use(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount, bool always)
{
	struct kbr_quota_account *account = shares->account[kind];

	if (!account)
		return 0;
	return kbr_rate_charge(&account->paid[kind], kbr_rate_cost(kind, amount, shares->limit[kind]), always);
}

u32 kbr_quota_charge(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount)
{
	return kbr_quota_use(shares, kind, amount, true);
}
KBR_EXPORT_IF_KUNIT(kbr_quota_charge);

u32 kbr_quota_try(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount)
{
	return kbr_quota_use(shares, kind, amount, false);
}
KBR_EXPORT_IF_KUNIT(kbr_quota_try);
