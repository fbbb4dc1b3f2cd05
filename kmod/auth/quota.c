// SPDX-License-Identifier: GPL-2.0-only
/* Stores the quotas of a broker and counts what its clients use; see quota.h. */
#include <linux/ktime.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/audit.h"
#include "auth/quota.h"
#include "base/tree.h"

/* The quotas of the entity @text, in kbr_quotas.rules */
struct kbr_quota_rule {
	struct rb_node node;
	struct kbr_quota_limits limits;
	char text[];
};

/**
 * struct kbr_quota_account - the usage of an entity
 * @node: in kbr_quotas.accounts
 * @idle: in kbr_quotas.idle, if @users is 0
 * @users: references from connections, one for each kind (kbr_quotas.lock)
 * @limit: by kind: the limit with which @paid was computed (kbr_quotas.lock)
 * @paid: by kind: the time at which the usage is paid off (auth/rate.h)
 * @text: the entity as text, with the client's actual names in place of defaults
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

/* A rule for Kafka clients has changed: adjust the count by @more, and make connections look up their quotas again. */
static void kbr_quotas_changed(struct kbr_quotas *quotas, int more)
{
	u32 next = quotas->generation + 1;

	WRITE_ONCE(quotas->count, quotas->count + more);
	WRITE_ONCE(quotas->generation, next ?: 1);
}

/* Create or update the rule for the entity @text. @cgroup is its path if the entity is a cgroup, else "". */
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
	if (*cgroup && kbr_cgroup_quota_set(&quotas->cgroups, cgroup, limits)) {
		kfree(new);
		return -ENOMEM;
	}
	kbr_quotas_changed(quotas, new && !*cgroup);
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
	kbr_quotas_changed(quotas, *cgroup ? 0 : -1);
}

/* Do @limits (NULL: none) differ from those of the entity @text? A cluster also resends unchanged entries. */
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

bool kbr_quota_find(struct kbr_broker *broker, const char *text, struct kbr_quota_limits *limits)
{
	const struct kbr_quota_rule *rule;

	mutex_lock(&broker->quotas->lock);
	rule = kbr_quotas_find(broker->quotas, text);
	if (rule)
		*limits = rule->limits;
	mutex_unlock(&broker->quotas->lock);
	return rule;
}

bool kbr_quota_next(struct kbr_broker *broker, char text[KBR_QUOTA_TEXT_MAX + 1],
		    struct kbr_quota_limits *limits)
{
	struct kbr_quotas *quotas = broker->quotas;
	const struct kbr_quota_rule *next;

	mutex_lock(&quotas->lock);
	next = rb_entry_safe(kbr_rb_after(text, &quotas->rules, kbr_quota_rule_order), struct kbr_quota_rule, node);
	if (next) {
		strscpy(text, next->text, KBR_QUOTA_TEXT_MAX + 1);
		*limits = next->limits;
	}
	mutex_unlock(&quotas->lock);
	return next;
}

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

/* For each new account, check two idle ones. Free them if they are paid off, or if too many are idle. */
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

/* Find or create the account of the entity @text, and take a reference. Return: NULL if out of memory. */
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
 * struct kbr_quota_step - one level in the precedence order of quotas
 * @parts: the parts that the rule's entity has
 * @named: the parts that carry the client's own name; the other parts are defaults
 */
struct kbr_quota_step {
	u8 parts;
	u8 named;
};

#define KBR_QUOTA_U	BIT(KBR_QUOTA_USER)
#define KBR_QUOTA_C	BIT(KBR_QUOTA_CLIENT)
#define KBR_QUOTA_I	BIT(KBR_QUOTA_IP)

/* Kafka's precedence order: for each kind, the first rule with a limit applies. */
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

/* Format the entity that has only the @parts of @who. Parts outside @named become defaults. */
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

/* Scratch space for a quota lookup; @some is a part of the client's entity. */
struct kbr_quota_search {
	struct kbr_quota_entity some;
	char text[KBR_QUOTA_TEXT_MAX + 1];
};

/* Attach an account for each of @limits whose kind @shares has none for yet. Return: false if out of memory. */
static bool kbr_quota_take_rule(struct kbr_quotas *quotas, const struct kbr_quota_entity *who, u8 parts,
				const struct kbr_quota_limits *limits, struct kbr_quota_search *search,
				struct kbr_quota_shares *shares)
{
	struct kbr_quota_account *account;
	unsigned int kind;

	/* A default quota gives each client its own account, so the account is keyed by the client's names. */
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
		/* The limit has changed, so reset the usage. */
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

void kbr_quota_release(struct kbr_broker *broker, struct kbr_quota_shares *shares)
{
	if (!shares->generation)
		return;
	mutex_lock(&broker->quotas->lock);
	kbr_quotas_give_back(broker->quotas, shares);
	mutex_unlock(&broker->quotas->lock);
}

/* @always: charge @amount even if the client has to wait for it. */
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

u32 kbr_quota_try(struct kbr_quota_shares *shares, enum kbr_quota_kind kind, u64 amount)
{
	return kbr_quota_use(shares, kind, amount, false);
}
