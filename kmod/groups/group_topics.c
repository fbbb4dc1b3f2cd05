// SPDX-License-Identifier: GPL-2.0-only
/*
 * Topics that the members of a consumer group subscribe to, by name or by regular expressions, and the target
 * assignments that the group's assignor computes from these subscriptions.
 */
#include <linux/bsearch.h>
#include <linux/overflow.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "broker/mode.h"
#include "codec/regex.h"
#include "groups/group_devices.h"
#include "groups/group_internal.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_topics.h"

/* Minimum time between two matches of an expression, in ms, so that a burst of new topics costs one match */
#define KBR_CONSUMER_REGEX_MS	10000
/* To find members with identical subscriptions, each subscription is compared with this many recent ones. */
#define KBR_CONSUMER_ALIKE	8
/* Limit on the total size of the topic names that one expression matches, in bytes */
#define KBR_CONSUMER_FOUND_MAX	(64u << 20)
/* Limit on distinct expressions per group, because each one is matched against all topics */
#define KBR_CONSUMER_REGEXES_MAX	100

/* ---- names ---- */

static int kbr_consumer_name_cmp(const void *a, const void *b)
{
	return kbr_str_cmp(a, b);
}

struct kbr_consumer_names *kbr_consumer_names_make(struct kbr_group *group, const struct kbr_str *names,
						   u32 count, size_t granted)
{
	struct kbr_consumer_names *made;
	u32 i, kept = 0;
	size_t bytes;
	char *text;

	if (count > KBR_BROKER_TOPICS_MAX)
		return NULL;
	bytes = struct_size(made, at, count);
	for (i = 0; i < count; i++)
		bytes += names[i].len + 1;
	made = kbr_group_mem_alloc(group, bytes, granted);
	if (!made)
		return NULL;
	memcpy(made->at, names, count * sizeof(*names));
	sort(made->at, count, sizeof(*names), kbr_consumer_name_cmp, NULL);
	text = (char *)&made->at[count];
	for (i = 0; i < count; i++) {
		struct kbr_str name = made->at[i];

		if (kept && !kbr_str_cmp(&made->at[kept - 1], &name))
			continue;
		made->at[kept++] = (struct kbr_str) { .at = text, .len = name.len };
		memcpy(text, name.at, name.len);
		text[name.len] = '\0';
		text += name.len + 1;
	}
	made->count = kept;
	return made;
}

struct kbr_consumer_names *kbr_consumer_names_get(struct kbr_group *group, struct kbr_wire_reader *r,
						  u32 count, size_t granted)
{
	struct kbr_consumer_names *made;
	struct kbr_str *names;
	u32 i;

	if (count > KBR_BROKER_TOPICS_MAX)
		return NULL;
	names = kvmalloc_array(max(count, 1U), sizeof(*names), GFP_KERNEL_ACCOUNT);
	if (!names)
		return NULL;
	for (i = 0; i < count; i++)
		names[i] = kbr_get_string(r);
	made = kbr_consumer_names_make(group, names, r->bad ? 0 : count, granted);
	kvfree(names);
	return made;
}

bool kbr_consumer_names_same(const struct kbr_consumer_names *a, const struct kbr_consumer_names *b)
{
	u32 i, count = a ? a->count : 0;

	if (a == b || count != (b ? b->count : 0))
		return a == b;
	for (i = 0; i < count; i++)
		if (!kbr_group_str_same(&a->at[i], &b->at[i]))
			return false;
	return true;
}

bool kbr_consumer_names_have(const struct kbr_consumer_names *names, const struct kbr_str *name)
{
	return names &&
	       bsearch(name, names->at, names->count, sizeof(*name), kbr_consumer_name_cmp);
}

/* ---- regular expressions ---- */

struct kbr_consumer_regex *kbr_consumer_regex_find(const struct kbr_consumer *consumer,
						   const struct kbr_str *text)
{
	struct kbr_consumer_regex *regex;

	if (text->len <= 0)
		return NULL;
	list_for_each_entry(regex, &consumer->regexes, node)
		if (kbr_group_str_same(&regex->text, text))
			return regex;
	return NULL;
}

bool kbr_consumer_regex_fits_locked(const struct kbr_consumer *consumer, const struct kbr_str *text)
{
	const struct kbr_consumer_regex *regex;
	unsigned int count = 0;

	list_for_each_entry(regex, &consumer->regexes, node)
		count++;
	return text->len <= 0 || count < KBR_CONSUMER_REGEXES_MAX ||
	       kbr_consumer_regex_find(consumer, text);
}

struct kbr_consumer_regex *kbr_consumer_regex_add_locked(struct kbr_group *group,
							 const struct kbr_str *text)
{
	struct kbr_consumer_regex *regex = kbr_group_mem_alloc(group, sizeof(*regex), KBR_GROUP_GRANTED);

	if (!regex)
		return NULL;
	if (!kbr_group_str_dup(group, &regex->text, text)) {
		kbr_group_mem_free(regex);
		return NULL;
	}
	list_add_tail(&regex->node, &group->consumer->regexes);
	return regex;
}

void kbr_consumer_regex_free(struct kbr_group *group, struct kbr_consumer_regex *regex)
{
	kbr_consumer_live(group, &regex->slot, 0);
	kbr_group_mem_free(regex->names);
	list_del(&regex->node);
	kbr_group_mem_free(regex->text.at);
	kbr_group_mem_free(regex);
}

void kbr_consumer_found_free(struct list_head *found)
{
	struct kbr_consumer_found *item, *next;

	list_for_each_entry_safe(item, next, found, node) {
		kbr_group_mem_free(item->names);
		kbr_group_mem_free(item->text.at);
		kbr_group_mem_free(item);
	}
	INIT_LIST_HEAD(found);
}

/* Queue the expression @text for matching. @old is its previous result, or NULL. */
static bool kbr_consumer_found_add(struct kbr_group *group, struct list_head *found,
				   const struct kbr_str *text, const struct kbr_consumer_names *old)
{
	struct kbr_consumer_found *item = kbr_group_mem_alloc(group, sizeof(*item), KBR_GROUP_GRANTED);

	if (!item)
		return false;
	if (!kbr_group_str_dup(group, &item->text, text)) {
		kbr_group_mem_free(item);
		return false;
	}
	item->granted = kbr_group_mem_size(old);
	list_add_tail(&item->node, found);
	return true;
}

/* List in @found the regular expressions to match: that of @beat if it is new, and with @all the outdated ones. */
static bool kbr_consumer_list_stale_locked(struct kbr_group *group, const struct kbr_consumer_beat *beat,
					   s64 now, bool all, struct list_head *found)
{
	const struct kbr_str *text = &beat->regex;
	int topics = atomic_read(&group->groups->topics);
	struct kbr_consumer_regex *regex, *own;
	bool ok = true, known = false;

	if (group->kind == KBR_GROUP_CONSUMER) {
		own = kbr_consumer_regex_find(group->consumer, text);
		known = own && own->names && !own->over;
		if (text->len > 0 && !known)
			ok = kbr_consumer_found_add(group, found, text, own ? own->names : NULL);
		list_for_each_entry(regex, &group->consumer->regexes, node) {
			if (!ok || !all || regex->over || (regex == own && !known) ||
			    now - regex->found_ms < KBR_CONSUMER_REGEX_MS ||
			    (regex->topics == topics && regex->access == beat->access))
				continue;
			/*
			 * Keep other heartbeats from repeating the match, unless the sender is new and may be
			 * refused.
			 */
			if (kbr_group_member_find(&group->members, &beat->member_id))
				regex->found_ms = now;
			ok = kbr_consumer_found_add(group, found, &regex->text, regex->names);
		}
	} else if (text->len > 0) {
		ok = kbr_consumer_found_add(group, found, text, NULL);
	}
	return ok;
}

/* Store in @item the readable topics that match @regex, if they fit. Returns 0, -ENOMEM or -ENODEV. */
static int kbr_consumer_match(struct kbr_group *group, struct kbr_regex *regex,
			      const struct kbr_consumer_beat *beat, struct kbr_consumer_found *item)
{
	struct kbr_broker *broker = group->groups->broker;
	struct kbr_wire_writer matched;
	struct kbr_wire_reader r;
	struct kbr_topic *topic;
	u32 count = 0;

	kbr_wire_writer_init(&matched, KBR_CONSUMER_FOUND_MAX, false);
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic)) {
		if (kbr_regex_match(regex, topic->name, strlen(topic->name)) &&
		    beat->may_use(beat->ctx, topic, KBR_MAY_LOOK)) {
			kbr_put_string(&matched, topic->name);
			count++;
		}
		cond_resched();
		if (kbr_groups_stopped(group->groups)) {
			kbr_topic_put(topic);
			matched.err = -ENODEV;
			break;
		}
	}
	if (!matched.err) {
		kbr_wire_reader_init(&r, matched.buf, matched.len, false);
		item->names = kbr_consumer_names_get(group, &r, count, item->granted);
	}
	kbr_wire_writer_free(&matched);
	return matched.err;
}

static s16 kbr_consumer_match_all(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				  struct list_head *found, const char **why)
{
	struct kbr_consumer_found *item;
	struct kbr_regex *regex;
	int err;

	list_for_each_entry(item, found, node) {
		item->topics = atomic_read(&group->groups->topics);
		item->access = beat->access;
		regex = kbr_regex_compile(&item->text, why);
		/* Another broker accepted this expression, but it does not compile here. Let it match nothing. */
		if (!regex && *why && !kbr_group_str_same(&item->text, &beat->regex)) {
			*why = NULL;
			item->names = kbr_consumer_names_make(group, &item->text, 0, KBR_GROUP_GRANTED);
			if (!item->names)
				return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
			continue;
		}
		if (!regex)
			return *why ? KBR_KAFKA_INVALID_REGULAR_EXPRESSION :
				      KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		err = kbr_consumer_match(group, regex, beat, item);
		kbr_regex_free(regex);
		if (err)
			return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	}
	return 0;
}

s16 kbr_consumer_resolve(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			 struct list_head *found, const char **why)
{
	atomic_t *matching = &group->groups->matching[READ_ONCE(group->holder)];
	bool turn, listed;
	s16 code = 0;

	mutex_lock(&group->lock);
	/* Limit concurrent matches per client, since each one occupies a listener worker, possibly for long. */
	turn = atomic_add_unless(matching, 1, KBR_CONSUMER_MATCHING_MAX);
	listed = kbr_consumer_list_stale_locked(group, beat, now, turn, found);
	mutex_unlock(&group->lock);
	if (!listed)
		code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	else if (turn)
		code = kbr_consumer_match_all(group, beat, found, why);
	else if (!list_empty(found))
		code = KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (turn)
		atomic_dec(matching);
	return code;
}

/* Sync the list of expressions with the members' subscriptions. The next heartbeat matches a new entry. */
static void kbr_consumer_regexes_check(struct kbr_group *group, s64 now)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex;
	struct kbr_group_member *member;

	list_for_each_entry(regex, &consumer->regexes, node)
		regex->used = false;
	list_for_each_entry(member, &group->members, node) {
		if (!member->consumer->regex.len)
			continue;
		regex = kbr_consumer_regex_find(consumer, &member->consumer->regex);
		if (!regex) {
			regex = kbr_consumer_regex_add_locked(group, &member->consumer->regex);
			if (!regex)
				continue;
			regex->topics = atomic_read(&group->groups->topics) - 1;
			regex->found_ms = now - KBR_CONSUMER_REGEX_MS;
		}
		regex->used = true;
	}
	list_for_each_entry(regex, &consumer->regexes, node) {
		if (regex->over != regex->used)
			continue;
		regex->over = !regex->used;
		kbr_consumer_mark_locked(group, &regex->slot);
	}
}

bool kbr_consumer_regexes_update_locked(struct kbr_group *group, struct list_head *found, s64 now)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex;
	struct kbr_consumer_found *item;
	bool changed = false;

	list_for_each_entry(item, found, node) {
		regex = kbr_consumer_regex_find(consumer, &item->text);
		if (!regex)
			regex = kbr_consumer_regex_add_locked(group, &item->text);
		if (!regex)
			continue;
		regex->topics = item->topics;
		regex->access = item->access;
		regex->found_ms = now;
		/* If the result did not fit in memory, keep the old topics and match again later. */
		regex->no_room = !item->names;
		if (regex->no_room) {
			regex->topics--;
			continue;
		}
		if (regex->slot.stored && kbr_consumer_names_same(regex->names, item->names))
			continue;
		swap(regex->names, item->names);
		kbr_consumer_mark_locked(group, &regex->slot);
		changed = true;
	}
	/* Free the replaced results now, so that they do not count against the memory for the new targets. */
	kbr_consumer_found_free(found);
	kbr_consumer_regexes_check(group, now);
	return changed;
}

/* ---- subscriptions ---- */

static const struct kbr_consumer_names *kbr_consumer_matched(const struct kbr_group *group,
							     const struct kbr_group_member *member)
{
	struct kbr_consumer_regex *regex;

	regex = kbr_consumer_regex_find(group->consumer, &member->consumer->regex);
	return regex ? regex->names : NULL;
}

static void kbr_consumer_names_each(const struct kbr_consumer_names *names, kbr_group_topic_fn fn,
				    void *ctx)
{
	u32 i;

	for (i = 0; names && i < names->count; i++) {
		fn(ctx, &names->at[i]);
		cond_resched();
	}
}

void kbr_consumer_each_topic_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx)
{
	const struct kbr_group_member *member;
	struct kbr_consumer_regex *regex;

	list_for_each_entry(regex, &group->consumer->regexes, node)
		regex->used = false;
	list_for_each_entry(member, &group->members, node) {
		kbr_consumer_names_each(member->consumer->names, fn, ctx);
		/* Several members may use the same expression, so visit its topics only once. */
		regex = kbr_consumer_regex_find(group->consumer, &member->consumer->regex);
		if (regex && !regex->used) {
			regex->used = true;
			kbr_consumer_names_each(regex->names, fn, ctx);
		}
	}
}

/* ---- plans ---- */

/**
 * struct kbr_consumer_hit - a topic in a subscription
 * @id: UUID
 * @count: number of partitions
 * @list: index of the subscription
 */
struct kbr_consumer_hit {
	u8 id[16];
	u32 count;
	u32 list;
};

/**
 * struct kbr_consumer_plan - input for the assignor, and the mapping from its indexes to members
 * @assign: for the assignor
 * @members: the group's members, sorted by instance id or member id
 * @count: number of @members
 * @whose: maps each member of @assign to an index in @members; a member of weight n appears n times
 * @alike: for each distinct subscription, a member that has it
 * @hits: the topics of all distinct subscriptions
 * @hits_count: number of @hits
 * @topics: backing array for the topic indexes of all subscriptions
 * @hash: hash of all topic ids and partition counts
 * @charged: bytes that are charged as member memory while the plan exists
 */
struct kbr_consumer_plan {
	struct kbr_assign assign;
	struct kbr_group_member **members;
	u32 count;
	u32 *whose;
	struct kbr_group_member **alike;
	struct kbr_consumer_hit *hits;
	u32 hits_count;
	u32 *topics;
	u64 hash;
	size_t charged;
};

static void kbr_consumer_plan_free(struct kbr_group *group, struct kbr_consumer_plan *plan)
{
	kbr_group_member_account(group, -(ssize_t)plan->charged);
	kvfree(plan->assign.topics);
	kvfree(plan->assign.lists);
	kvfree(plan->assign.members);
	kvfree(plan->assign.owners);
	kvfree(plan->members);
	kvfree(plan->whose);
	kvfree(plan->alike);
	kvfree(plan->hits);
	kvfree(plan->topics);
}

/* Sort static members by instance id, so that they keep their position when their member id changes. */
static int kbr_consumer_member_cmp(const void *a, const void *b)
{
	const struct kbr_group_member *x = *(const struct kbr_group_member **)a;
	const struct kbr_group_member *y = *(const struct kbr_group_member **)b;

	return kbr_str_cmp(x->instance_id.len >= 0 ? &x->instance_id : &x->id,
				 y->instance_id.len >= 0 ? &y->instance_id : &y->id);
}

static bool kbr_consumer_is_alike(const struct kbr_group_member *a, const struct kbr_group_member *b)
{
	return kbr_group_str_same(&a->consumer->regex, &b->consumer->regex) &&
	       kbr_consumer_names_same(a->consumer->names, b->consumer->names);
}

/* Sort the members, and collect their distinct subscriptions. Returns false on -ENOMEM. */
static bool kbr_consumer_plan_members(struct kbr_group *group, struct kbr_consumer_plan *plan)
{
	struct kbr_assign *assign = &plan->assign;
	u32 count = group->members_count, i, n = 0, last, weights = 0, part;
	struct kbr_group_member *member;

	list_for_each_entry(member, &group->members, node)
		weights += member->consumer->weight;
	plan->members = kvcalloc(count + 1, sizeof(*plan->members), GFP_KERNEL);
	plan->alike = kvcalloc(count + 1, sizeof(*plan->alike), GFP_KERNEL);
	plan->whose = kvcalloc(weights + 1, sizeof(*plan->whose), GFP_KERNEL);
	assign->members = kvcalloc(weights + 1, sizeof(*assign->members), GFP_KERNEL);
	assign->lists = kvcalloc(count + 1, sizeof(*assign->lists), GFP_KERNEL);
	if (!plan->members || !plan->alike || !plan->whose || !assign->members || !assign->lists)
		return false;
	list_for_each_entry(member, &group->members, node)
		plan->members[n++] = member;
	sort(plan->members, count, sizeof(*plan->members), kbr_consumer_member_cmp, NULL);
	plan->count = count;
	for (i = 0; i < count; i++) {
		last = assign->lists_count;
		for (n = last; n > 0 && last - n < KBR_CONSUMER_ALIKE; n--)
			if (kbr_consumer_is_alike(plan->alike[n - 1], plan->members[i]))
				break;
		if (!n || last - n >= KBR_CONSUMER_ALIKE) {
			plan->alike[last] = plan->members[i];
			n = ++assign->lists_count;
		}
		for (part = 0; part < plan->members[i]->consumer->weight; part++) {
			plan->whose[assign->members_count] = i;
			assign->members[assign->members_count++] = n - 1;
		}
	}
	return true;
}

static u32 kbr_consumer_names_count(const struct kbr_consumer_names *names)
{
	return names ? names->count : 0;
}

/* Look up the topics of subscription @list. */
static void kbr_consumer_plan_names(struct kbr_group *group, struct kbr_consumer_plan *plan,
				    u32 list, const struct kbr_consumer_names *names)
{
	struct kbr_consumer_hit *hit;
	struct kbr_topic *topic;
	u32 i;

	for (i = 0; names && i < names->count; i++) {
		if (strlen(names->at[i].at) != names->at[i].len)
			continue;
		topic = kbr_topic_lookup(group->groups->broker, names->at[i].at);
		if (!topic)
			continue;
		hit = &plan->hits[plan->hits_count++];
		memcpy(hit->id, topic->id, sizeof(hit->id));
		hit->count = kbr_topic_partitions(topic);
		hit->list = list;
		kbr_topic_put(topic);
		cond_resched();
	}
}

static int kbr_consumer_hit_cmp(const void *a, const void *b)
{
	const struct kbr_consumer_hit *x = a, *y = b;

	return memcmp(x->id, y->id, sizeof(x->id)) ?: (x->list > y->list) - (x->list < y->list);
}

static u64 kbr_consumer_hash(u64 hash, const void *data, size_t len)
{
	const u8 *at = data;

	/* FNV-1a. The hash is stored in the log, so it must be the same on all machines. */
	while (len--)
		hash = (hash ^ *at++) * 0x100000001b3ULL;
	return hash;
}

/* Charge the plan's arrays for @room topics. Up to 1 MiB is free, so that the assignor can run at the memory limit. */
static bool kbr_consumer_plan_charge(struct kbr_group *group, struct kbr_consumer_plan *plan, size_t room)
{
	size_t bytes = size_mul(room, sizeof(*plan->hits) + sizeof(*plan->topics) + sizeof(*plan->assign.topics));

	if (bytes <= SZ_1M)
		return true;
	if (bytes > INT_MAX || !kbr_group_member_charge(group, bytes))
		return false;
	plan->charged = bytes;
	return true;
}

/* Number the subscribed topics, fill each subscription's list with these numbers, and compute the hash. */
static int kbr_consumer_plan_topics(struct kbr_group *group, struct kbr_consumer_plan *plan)
{
	struct kbr_assign *assign = &plan->assign;
	struct kbr_assign_topic *topic = NULL;
	struct kbr_assign_list *list;
	size_t room = 0;
	__le32 count;
	u32 i;

	for (i = 0; i < assign->lists_count; i++)
		room += kbr_consumer_names_count(plan->alike[i]->consumer->names) +
			kbr_consumer_names_count(kbr_consumer_matched(group, plan->alike[i]));
	if (!kbr_consumer_plan_charge(group, plan, room))
		return -EDQUOT;
	plan->hits = kvmalloc_array(room + 1, sizeof(*plan->hits), GFP_KERNEL);
	plan->topics = kvmalloc_array(room + 1, sizeof(*plan->topics), GFP_KERNEL);
	assign->topics = kvmalloc_array(room + 1, sizeof(*assign->topics), GFP_KERNEL);
	if (!plan->hits || !plan->topics || !assign->topics)
		return -ENOMEM;
	for (i = 0, room = 0; i < assign->lists_count; i++) {
		struct kbr_group_member *member = plan->alike[i];

		assign->lists[i].topics = plan->topics + plan->hits_count;
		kbr_consumer_plan_names(group, plan, i, member->consumer->names);
		kbr_consumer_plan_names(group, plan, i, kbr_consumer_matched(group, member));
	}
	sort(plan->hits, plan->hits_count, sizeof(*plan->hits), kbr_consumer_hit_cmp, NULL);
	plan->hash = 0xcbf29ce484222325ULL;
	for (i = 0; i < plan->hits_count; i++) {
		const struct kbr_consumer_hit *hit = &plan->hits[i];

		if (!topic || memcmp(topic->id, hit->id, sizeof(hit->id))) {
			topic = &assign->topics[assign->topics_count++];
			memcpy(topic->id, hit->id, sizeof(topic->id));
			topic->count = hit->count;
			topic->first = assign->owners_count;
			assign->owners_count += topic->count;
			count = cpu_to_le32(topic->count);
			plan->hash = kbr_consumer_hash(plan->hash, topic->id, sizeof(topic->id));
			plan->hash = kbr_consumer_hash(plan->hash, &count, sizeof(count));
		}
		list = &assign->lists[hit->list];
		/* Skip a duplicate: a topic can be subscribed both by name and by expression. */
		if (list->count && list->topics[list->count - 1] == assign->topics_count - 1)
			continue;
		list->topics[list->count++] = assign->topics_count - 1;
	}
	return 0;
}

/* Fill in the current owner of each partition from the members' targets. Returns false on -ENOMEM. */
static bool kbr_consumer_plan_owners(struct kbr_consumer_plan *plan)
{
	struct kbr_assign *assign = &plan->assign;
	u32 i, n, topic, first, weight;

	assign->owners = kvmalloc_array(assign->owners_count + 1, sizeof(*assign->owners),
					GFP_KERNEL);
	if (!assign->owners)
		return false;
	memset(assign->owners, 0xff, assign->owners_count * sizeof(*assign->owners));
	for (i = 0, first = 0; i < plan->count; i++, first += weight) {
		const struct kbr_group_parts *target = &plan->members[i]->consumer->target;

		weight = plan->members[i]->consumer->weight;
		/* The target and assign->topics are both sorted by topic id, so merge them in one pass. */
		for (n = 0, topic = 0; weight && n < target->count; n++) {
			const struct kbr_group_part *part = &target->at[n];

			while (topic < assign->topics_count &&
			       memcmp(assign->topics[topic].id, part->topic, sizeof(part->topic)) < 0)
				topic++;
			if (topic == assign->topics_count)
				break;
			if (!memcmp(assign->topics[topic].id, part->topic, sizeof(part->topic)) &&
			    part->partition < assign->topics[topic].count)
				assign->owners[assign->topics[topic].first + part->partition] = first + n % weight;
		}
		cond_resched();
	}
	return true;
}

/* Convert the assignor's result into one sorted partition set per member. Returns NULL on -ENOMEM. */
static struct kbr_group_parts *kbr_consumer_plan_parts(struct kbr_group *group,
						       const struct kbr_consumer_plan *plan)
{
	const struct kbr_assign *assign = &plan->assign;
	struct kbr_group_parts *parts;
	bool ok = true;
	u32 i, n;

	parts = kvcalloc(plan->count + 1, sizeof(*parts), GFP_KERNEL);
	if (!parts)
		return NULL;
	for (i = 0; i < assign->owners_count; i++)
		if (assign->owners[i] != KBR_ASSIGN_NOBODY)
			parts[plan->whose[assign->owners[i]]].count++;
	for (i = 0; i < plan->count; i++) {
		n = ok ? parts[i].count : 0;
		ok &= kbr_group_parts_alloc(group, &parts[i], n);
	}
	for (i = 0; ok && i < assign->topics_count; i++) {
		const struct kbr_assign_topic *topic = &assign->topics[i];

		for (n = 0; n < topic->count; n++) {
			u32 owner = assign->owners[topic->first + n];
			struct kbr_group_part *part;

			if (owner == KBR_ASSIGN_NOBODY)
				continue;
			owner = plan->whose[owner];
			part = &parts[owner].at[parts[owner].count++];
			memcpy(part->topic, topic->id, sizeof(part->topic));
			part->partition = n;
			part->epoch = 0;
		}
	}
	if (ok)
		return parts;
	for (i = 0; i < plan->count; i++)
		kbr_group_parts_free(&parts[i]);
	kvfree(parts);
	return NULL;
}

/* Give each member its new target. */
static int kbr_consumer_plan_install(struct kbr_group *group, const struct kbr_consumer_plan *plan)
{
	struct kbr_consumer_member *ext;
	struct kbr_group_parts *parts;
	ssize_t bytes = 0;
	u32 i;

	for (i = 0; i < plan->assign.owners_count; i++)
		if (plan->assign.owners[i] != KBR_ASSIGN_NOBODY)
			bytes += sizeof(*parts->at);
	for (i = 0; i < plan->count; i++)
		bytes -= kbr_group_parts_bytes(&plan->members[i]->consumer->target);
	if (!kbr_group_members_may_grow(group, bytes))
		return -EDQUOT;
	parts = kbr_consumer_plan_parts(group, plan);
	if (!parts)
		return -ENOMEM;
	for (i = 0; i < plan->count; i++) {
		ext = plan->members[i]->consumer;
		if (!kbr_group_parts_same(&parts[i], &ext->target)) {
			swap(parts[i], ext->target);
			kbr_consumer_mark_locked(group, &ext->target_slot);
		}
		kbr_group_parts_free(&parts[i]);
	}
	kvfree(parts);
	return 0;
}

/* ---- targets ---- */

const struct kbr_assignor *kbr_consumer_choose_assignor(const struct kbr_group *group)
{
	u32 offered = READ_ONCE(group->groups->broker->config.consumer_assignors);
	const struct kbr_assignor *assignor, *best = kbr_assignor_default(offered);
	const struct kbr_group_member *member;
	unsigned int votes, most = 0;

	for (assignor = kbr_assignors; assignor->name; assignor++) {
		votes = 0;
		list_for_each_entry(member, &group->members, node)
			votes += kbr_str_equal(&member->consumer->assignor, assignor->name);
		if (votes > most) {
			most = votes;
			best = assignor;
		}
	}
	return best;
}

static int kbr_consumer_plan_run(struct kbr_group *group, struct kbr_consumer_plan *plan)
{
	struct kbr_consumer *consumer = group->consumer;
	int err;

	if (!kbr_consumer_plan_owners(plan))
		return -ENOMEM;
	consumer->assignor = kbr_consumer_choose_assignor(group);
	err = consumer->assignor->run(&plan->assign);
	if (!err)
		err = kbr_consumer_plan_install(group, plan);
	if (err)
		return err;
	consumer->target_epoch = consumer->epoch;
	kbr_consumer_mark_locked(group, &consumer->target_slot);
	kbr_devsets_wake_locked(group);
	return 0;
}

int kbr_consumer_retarget_locked(struct kbr_group *group, bool changed)
{
	int topics = atomic_read(&group->groups->topics);
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_plan plan = {};
	int err;

	if (!changed && consumer->topics == topics && consumer->epoch == consumer->target_epoch)
		return 0;
	/* Raise the epoch first, so that the next call retries if anything below fails. */
	if (changed) {
		consumer->epoch++;
		kbr_consumer_mark_locked(group, &consumer->epoch_slot);
	}
	err = kbr_consumer_plan_members(group, &plan) ? kbr_consumer_plan_topics(group, &plan) : -ENOMEM;
	if (err)
		goto out;
	if (plan.hash != consumer->hash) {
		if (consumer->epoch == consumer->target_epoch)
			consumer->epoch++;
		consumer->hash = plan.hash;
		kbr_consumer_mark_locked(group, &consumer->epoch_slot);
	}
	consumer->topics = topics;
	if (consumer->epoch != consumer->target_epoch)
		err = kbr_consumer_plan_run(group, &plan);
out:
	kbr_consumer_plan_free(group, &plan);
	return err;
}
