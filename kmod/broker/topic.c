// SPDX-License-Identifier: GPL-2.0-only
/*
 * Topics as objects: names, references, the table, their partitions. Creating,
 * altering and deleting them is in ops/topic_*.c.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/tree.h"
#include "broker/devnode.h"
#include "broker/handle.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/topic.h"
#include "codec/dead_letter.h"
#include "control/config_set.h"

int kbr_topic_name_check(const char *name, struct kbr_refusal *why)
{
	size_t len = strnlen(name, KBR_TOPIC_NAME_MAX + 1);
	size_t i;

	if (!len)
		return kbr_refuse(why, -EINVAL, 0, "a topic name must not be empty");
	if (len > KBR_TOPIC_NAME_MAX)
		return kbr_refuse(why, -EINVAL, 0, "a topic name must not be longer than %d characters",
				  KBR_TOPIC_NAME_MAX);
	if (!strcmp(name, ".") || !strcmp(name, ".."))
		return kbr_refuse(why, -EINVAL, 0, "a topic cannot be named \"%s\"", name);
	for (i = 0; i < len; i++) {
		char c = name[i];

		if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		    c == '.' || c == '_' || c == '-')
			continue;
		return kbr_refuse(why, -EINVAL, 0,
				  "a topic name can only have letters, digits, \".\", \"_\" and \"-\"; character %zu is not allowed",
				  i + 1);
	}
	if (!strcmp(name, KBR_METADATA_TOPIC))
		return kbr_refuse(why, -EINVAL, 0, "topic %s is reserved for the broker", name);
	return 0;
}

bool kbr_topic_name_internal(const char *name)
{
	static const char * const names[] = {
		KBR_OFFSETS_TOPIC, "__share_group_state", KBR_TXN_TOPIC,
	};

	return match_string(names, ARRAY_SIZE(names), name) >= 0;
}

int kbr_topic_configure(struct kbr_topic_config *config, const char *name,
			const struct kbr_broker_config *broker, const struct kbr_config_set *set,
			struct kbr_refusal *why)
{
	int err = kbr_topic_config_apply(config, broker, set, why);

	if (!strcmp(name, KBR_OFFSETS_TOPIC))
		config->log.compact = true;
	/* Dead letters expire only if their own topic says so. */
	if ((config->dead_source || str_has_prefix(name, KBR_DEAD_PREFIX)) &&
	    !kbr_config_set_get(set, "retention.ms")) {
		config->log.retention_ms = -1;
		if (!kbr_config_set_get(set, "retention.bytes"))
			config->log.retention_bytes = -1;
	}
	return err;
}

int kbr_topic_check_name_free(const char *name, struct kbr_refusal *why)
{
	if (!kbr_topic_name_internal(name))
		return 0;
	return kbr_refuse(why, -EINVAL, 0, "topic name %s is reserved for the broker", name);
}

static void kbr_topic_release(struct kref *ref)
{
	struct kbr_topic *topic = container_of(ref, struct kbr_topic, ref);
	struct kbr_partition_array *array = rcu_dereference_protected(topic->partitions, true);
	unsigned int i;

	WARN_ON_ONCE(!xa_empty(&topic->handles));
	for (i = 0; array && i < array->count; i++)
		kbr_partition_free(array->part[i]);
	kvfree(array);
	for (i = 0; i < ARRAY_SIZE(topic->latency); i++)
		kbr_latency_free(&topic->latency[i]);
	kbr_config_set_free(&topic->config_set);
	kbr_broker_put(topic->broker);
	kfree(topic->hold.group);
	kfree(topic->hold.overtaken);
	kfree(topic->name);
	kfree(topic);
}

void kbr_topic_get(struct kbr_topic *topic)
{
	kref_get(&topic->ref);
}

/* May sleep: the last reference frees the partitions and drops the broker. */
void kbr_topic_put(struct kbr_topic *topic)
{
	if (topic)
		kref_put(&topic->ref, kbr_topic_release);
}

struct kbr_topic *kbr_topic_alloc(struct kbr_broker *broker, struct kbr_topic_record *found,
				  struct kbr_refusal *why)
{
	struct kbr_partition_array *array;
	struct kbr_topic *topic;
	unsigned int i;

	topic = kzalloc(sizeof(*topic), GFP_KERNEL);
	if (!topic)
		return ERR_PTR(-ENOMEM);
	kref_init(&topic->ref);
	kbr_broker_get(broker);
	topic->broker = broker;
	memcpy(topic->id, found->id, sizeof(topic->id));
	topic->uid = make_kuid(&init_user_ns, found->uid);
	topic->gid = make_kgid(&init_user_ns, found->gid);
	topic->mode = found->mode;
	topic->replication_factor = found->replication_factor;
	topic->internal = kbr_topic_name_internal(found->name);
	topic->state = KBR_TOPIC_CREATING;
	init_waitqueue_head(&topic->wait);
	xa_init_flags(&topic->handles, XA_FLAGS_ALLOC);
	kbr_user_limit_init(&topic->opens);
	spin_lock_init(&topic->handles_lock);

	topic->name = kstrdup(found->name, GFP_KERNEL);
	array = kvzalloc(struct_size(array, part, found->partitions), GFP_KERNEL);
	RCU_INIT_POINTER(topic->partitions, array);
	if (!topic->name || !array)
		goto no_memory;
	for (i = 0; i < found->partitions; i++) {
		array->part[i] = kbr_partition_alloc(topic, i);
		if (!array->part[i])
			goto no_memory;
		array->count++;
	}
	if (kbr_topic_configure(&topic->config, found->name, &broker->config, &found->configs,
				why)) {
		kbr_topic_put(topic);
		return ERR_PTR(-EINVAL);
	}
	topic->config_set = found->configs;
	memset(&found->configs, 0, sizeof(found->configs));
	return topic;

no_memory:
	kbr_topic_put(topic);
	return ERR_PTR(-ENOMEM);
}

static int kbr_topic_name_order(const void *name, const struct rb_node *node)
{
	return strcmp(name, rb_entry(node, struct kbr_topic, node)->name);
}

static int kbr_topic_cmp(struct rb_node *a, const struct rb_node *b)
{
	return kbr_topic_name_order(rb_entry(a, struct kbr_topic, node)->name, b);
}

/* Matches the topics whose names agree with @name up to its first dot or underscore. */
static int kbr_topic_stem_order(const void *name, const struct rb_node *node)
{
	return strncmp(name, rb_entry(node, struct kbr_topic, node)->name, strcspn(name, "._"));
}

static int kbr_topic_id_order(const void *id, const struct rb_node *node)
{
	return memcmp(id, rb_entry(node, struct kbr_topic, by_id)->id, 16);
}

static bool kbr_topic_id_less(struct rb_node *a, const struct rb_node *b)
{
	return kbr_topic_id_order(rb_entry(a, struct kbr_topic, by_id)->id, b) < 0;
}

int kbr_topic_insert_locked(struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;

	lockdep_assert_held_write(&broker->topics_sem);
	if (rb_find_add(&topic->node, &broker->topics, kbr_topic_cmp))
		return -EEXIST;
	rb_add(&topic->by_id, &broker->topics_by_id, kbr_topic_id_less);
	WRITE_ONCE(broker->topics_count, broker->topics_count + 1);
	WRITE_ONCE(broker->partitions_count,
		   broker->partitions_count + kbr_topic_partitions(topic));
	return 0;
}

void kbr_topic_erase_locked(struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;

	lockdep_assert_held_write(&broker->topics_sem);
	rb_erase(&topic->node, &broker->topics);
	rb_erase(&topic->by_id, &broker->topics_by_id);
	WRITE_ONCE(broker->topics_count, broker->topics_count - 1);
	WRITE_ONCE(broker->partitions_count,
		   broker->partitions_count - kbr_topic_partitions(topic));
}

struct kbr_topic *kbr_topic_lookup(struct kbr_broker *broker, const char *name)
{
	struct kbr_topic *topic;

	down_read(&broker->topics_sem);
	topic = rb_entry_safe(rb_find(name, &broker->topics, kbr_topic_name_order), struct kbr_topic, node);
	if (topic)
		kbr_topic_get(topic);
	up_read(&broker->topics_sem);
	return topic;
}

void kbr_topic_condemn(struct kbr_topic *topic)
{
	WRITE_ONCE(topic->condemned, true);
	kbr_topic_wake(topic);
}

struct kbr_topic *kbr_topic_unless_condemned(struct kbr_topic *topic)
{
	/* Pairs with kbr_undelete_condemned(): a producer that gets the topic sees kbr_partition.returned. */
	if (!topic || !smp_load_acquire(&topic->condemned))
		return topic;
	kbr_topic_put(topic);
	return NULL;
}

static bool kbr_topic_names_similar(const char *a, const char *b)
{
	for (; *a && *b; a++, b++)
		if (*a != *b && !(strchr("._", *a) && strchr("._", *b)))
			return false;
	return *a == *b;
}

bool kbr_topic_find_similar(struct kbr_broker *broker, const char *name, char *similar)
{
	struct kbr_topic *topic;
	struct rb_node *node;
	bool found = false;

	if (!strpbrk(name, "._"))
		return false;
	down_read(&broker->topics_sem);
	rb_for_each(node, name, &broker->topics, kbr_topic_stem_order) {
		topic = rb_entry(node, struct kbr_topic, node);
		found = strcmp(topic->name, name) && kbr_topic_names_similar(topic->name, name);
		if (found) {
			strscpy(similar, topic->name, KBR_TOPIC_NAME_MAX + 1);
			break;
		}
	}
	up_read(&broker->topics_sem);
	return found;
}

struct kbr_topic *kbr_topic_lookup_id(struct kbr_broker *broker, const u8 id[16])
{
	struct kbr_topic *topic;

	down_read(&broker->topics_sem);
	topic = rb_entry_safe(rb_find(id, &broker->topics_by_id, kbr_topic_id_order), struct kbr_topic, by_id);
	if (topic)
		kbr_topic_get(topic);
	up_read(&broker->topics_sem);
	return topic;
}

struct kbr_topic *kbr_topic_next(struct kbr_broker *broker, const char *after)
{
	struct kbr_topic *topic;

	down_read(&broker->topics_sem);
	topic = rb_entry_safe(kbr_rb_after(after ?: "", &broker->topics, kbr_topic_name_order), struct kbr_topic, node);
	if (topic)
		kbr_topic_get(topic);
	up_read(&broker->topics_sem);
	return topic;
}

struct kbr_topic *kbr_topic_walk_next(struct kbr_broker *broker, struct kbr_topic *topic)
{
	struct kbr_topic *next = kbr_topic_next(broker, topic->name);

	kbr_topic_put(topic);
	return next;
}

/* Return the partition array without RCU. The caller must run on the broker's ops_wq, or @topic be unpublished. */
struct kbr_partition_array *kbr_topic_array(struct kbr_topic *topic)
{
	return rcu_dereference_protected(topic->partitions, true);
}

unsigned int kbr_topic_partitions(struct kbr_topic *topic)
{
	unsigned int count;

	rcu_read_lock();
	count = rcu_dereference(topic->partitions)->count;
	rcu_read_unlock();
	return count;
}

struct kbr_partition *kbr_topic_partition(struct kbr_topic *topic, unsigned int index)
{
	struct kbr_partition *part = NULL;
	struct kbr_partition_array *array;

	rcu_read_lock();
	array = rcu_dereference(topic->partitions);
	if (index < array->count)
		part = array->part[index];
	rcu_read_unlock();
	return part;
}

struct kbr_partition *kbr_topic_pick(struct kbr_topic *topic)
{
	unsigned int turn = atomic_inc_return(&topic->next_partition) - 1;
	struct kbr_partition_array *array;
	struct kbr_partition *part;

	rcu_read_lock();
	array = rcu_dereference(topic->partitions);
	part = array->part[turn % array->count];
	rcu_read_unlock();
	return part;
}

int kbr_topic_check_id(const struct kbr_topic *topic, const u8 id[16])
{
	return memcmp(id, topic->id, sizeof(topic->id)) ? -ENOENT : 0;
}

bool kbr_topic_gone(const struct kbr_topic *topic)
{
	return READ_ONCE(topic->state) >= KBR_TOPIC_DELETING || READ_ONCE(topic->broker->dead);
}

int kbr_topic_alloc_minors(struct kbr_topic *topic, struct kbr_partition_array *array,
			   unsigned int from)
{
	unsigned int i;
	int err;

	if (!topic->has_all_minor) {
		err = kbr_devnode_alloc_all(topic);
		if (err)
			return err;
		topic->has_all_minor = true;
	}
	for (i = from; i < array->count; i++) {
		err = kbr_devnode_alloc_partition(array->part[i]);
		if (err)
			return err;
		array->part[i]->has_minor = true;
	}
	return 0;
}

void kbr_topic_free_minors(struct kbr_topic *topic)
{
	struct kbr_partition_array *array = kbr_topic_array(topic);
	unsigned int i;

	if (topic->has_all_minor)
		kbr_devnode_free(topic->all_minor);
	topic->has_all_minor = false;
	for (i = 0; i < array->count; i++) {
		if (array->part[i]->has_minor)
			kbr_devnode_free(array->part[i]->minor);
		array->part[i]->has_minor = false;
	}
}

void kbr_topic_wake(struct kbr_topic *topic)
{
	struct kbr_partition *part;
	unsigned int i;

	for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
		kbr_partition_wake(part);
	wake_up_all(&topic->wait);
	kbr_handles_wake(topic);
}

void kbr_topics_wake(struct kbr_broker *broker)
{
	struct kbr_topic *topic;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		kbr_topic_wake(topic);
	wake_up_all(&broker->unsynced_wait);
}
