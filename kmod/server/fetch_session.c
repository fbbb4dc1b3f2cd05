// SPDX-License-Identifier: GPL-2.0-only
/*
 * The cache of fetch sessions; see fetch_session.h. A request finds its session
 * under RCU, and owns it by taking its epoch away. The cache's mutex is needed
 * only to create or close a session, and to change its share of the partitions.
 *
 * If a consumer wants a session and no slot is free, the least recently used
 * session is evicted, provided that it has been idle for KBR_SESSION_IDLE_MS.
 * Otherwise the smallest session that was created at least that long ago is
 * evicted, provided that it has fewer partitions than the new one: large
 * sessions save more. If neither exists, the consumer gets no session and
 * sends full requests.
 *
 * Each link of a follower has a session outside these limits. Without one, every Fetch
 * of a follower would be answered at once, and the leader would learn of a
 * follower's sync one request later.
 */
#include <linux/hashtable.h>
#include <linux/jiffies.h>
#include <linux/mutex.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "base/kunit.h"
#include "server/fetch_session.h"
#include "server/server.h"

/**
 * struct kbr_fetch_cache - the sessions of one server
 * @lock: guards all of it
 * @sessions: consumers'
 * @followers: sessions of followers, one for each link
 * @ids: both by id (RCU)
 * @count: of @sessions
 * @parts: sum of kbr_fetch_session.charged
 */
struct kbr_fetch_cache {
	struct mutex lock;
	struct list_head sessions;
	struct list_head followers;
	DECLARE_HASHTABLE(ids, 8);
	unsigned int count;
	unsigned int parts;
};

static void kbr_fetch_part_free(struct kbr_fetch_part *fp)
{
	kbr_watch_del(&fp->watched);
	kbr_topic_put(fp->topic);
	kfree(fp);
}

/* ---- partitions ---- */

void kbr_fetch_parts_init(struct kbr_fetch_parts *parts)
{
	INIT_LIST_HEAD(&parts->list);
	INIT_LIST_HEAD(&parts->due);
	INIT_LIST_HEAD(&parts->behind);
	parts->tree = RB_ROOT;
	parts->count = 0;
}

void kbr_fetch_parts_free(struct kbr_fetch_parts *parts)
{
	struct kbr_fetch_part *fp, *next;

	list_for_each_entry_safe(fp, next, &parts->list, node) {
		kbr_fetch_part_free(fp);
		cond_resched();
	}
	kbr_fetch_parts_init(parts);
}

static int kbr_fetch_part_order(const struct kbr_fetch_part *fp, const char *name, s32 index)
{
	int order = strcmp(name, fp->name);

	if (order)
		return order;
	return index < fp->index ? -1 : index > fp->index;
}

struct kbr_fetch_part *kbr_fetch_parts_find(const struct kbr_fetch_parts *parts, const char *name,
					    s32 index)
{
	struct rb_node *node = parts->tree.rb_node;

	while (node) {
		struct kbr_fetch_part *fp = rb_entry(node, struct kbr_fetch_part, by_name);
		int order = kbr_fetch_part_order(fp, name, index);

		if (!order)
			return fp;
		node = order < 0 ? node->rb_left : node->rb_right;
	}
	return NULL;
}

void kbr_fetch_parts_add(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp)
{
	struct rb_node **link = &parts->tree.rb_node, *parent = NULL;
	int order;

	while (*link) {
		parent = *link;
		order = kbr_fetch_part_order(rb_entry(parent, struct kbr_fetch_part, by_name),
					     fp->name, fp->index);
		link = order < 0 ? &parent->rb_left : &parent->rb_right;
	}
	rb_link_node(&fp->by_name, parent, link);
	rb_insert_color(&fp->by_name, &parts->tree);
	list_add_tail(&fp->node, &parts->list);
	list_add_tail(&fp->due, &parts->due);
	INIT_LIST_HEAD(&fp->behind);
	fp->slack = S64_MAX;
	parts->paused = false;
	parts->count++;
}

/* All of @from, which has none then, to @to, which has none yet. */
static void kbr_fetch_parts_move(struct kbr_fetch_parts *to, struct kbr_fetch_parts *from)
{
	list_replace(&from->list, &to->list);
	INIT_LIST_HEAD(&to->due);
	list_splice(&from->due, &to->due);
	INIT_LIST_HEAD(&to->behind);
	list_splice(&from->behind, &to->behind);
	to->turn_ms = from->turn_ms;
	to->link = from->link;
	to->tree = from->tree;
	to->count = from->count;
	kbr_fetch_parts_init(from);
}

/* ---- sessions ---- */

static struct kbr_fetch_cache *kbr_fetch_cache_make(struct kbr_server *server)
{
	struct kbr_fetch_cache *cache = READ_ONCE(server->fetch_cache), *other;

	if (cache)
		return cache;
	cache = kzalloc(sizeof(*cache), GFP_KERNEL);
	if (!cache)
		return NULL;
	mutex_init(&cache->lock);
	INIT_LIST_HEAD(&cache->sessions);
	INIT_LIST_HEAD(&cache->followers);
	hash_init(cache->ids);
	other = cmpxchg(&server->fetch_cache, NULL, cache);
	if (other)
		kfree(cache);
	return other ?: cache;
}

/* Under RCU, or with the cache's lock. */
static struct kbr_fetch_session *kbr_fetch_session_find(struct kbr_fetch_cache *cache, s32 id)
{
	struct kbr_fetch_session *session;

	hash_for_each_possible_rcu(cache->ids, session, by_id, id, lockdep_is_held(&cache->lock))
		if (session->id == id)
			return session;
	return NULL;
}

static void kbr_fetch_session_free(struct kref *ref)
{
	struct kbr_fetch_session *session = container_of(ref, struct kbr_fetch_session, ref);

	kbr_fetch_parts_free(&session->parts);
	kfree_rcu(session, rcu);
}

static void kbr_fetch_session_put(struct kbr_fetch_session *session)
{
	kref_put(&session->ref, kbr_fetch_session_free);
}

/* Let @count partitions count for a consumer's session. False: the cache has no room, or has dropped it. */
static bool kbr_fetch_session_charge_locked(struct kbr_fetch_session *session, unsigned int count)
{
	struct kbr_fetch_cache *cache = session->cache;
	unsigned int parts = cache->parts - session->charged + count;

	lockdep_assert_held(&cache->lock);
	if (!hash_hashed(&session->by_id) || parts > KBR_SESSION_PARTITIONS_MAX)
		return false;
	cache->parts = parts;
	WRITE_ONCE(session->charged, count);
	return true;
}

static bool kbr_fetch_session_charge(struct kbr_fetch_session *session, unsigned int count)
{
	bool done;

	mutex_lock(&session->cache->lock);
	done = kbr_fetch_session_charge_locked(session, count);
	mutex_unlock(&session->cache->lock);
	session->charged_at = jiffies;
	return done;
}

/* Nobody finds it any more; a request that uses it goes on. It goes to @gone. */
static void kbr_fetch_session_unhash_locked(struct kbr_fetch_session *session,
					    struct list_head *gone)
{
	kbr_fetch_session_charge_locked(session, 0);
	list_move_tail(&session->node, gone);
	hash_del_rcu(&session->by_id);
	session->cache->count -= session->replica < 0;
}

/* The cache's references. Without the lock: a large session takes long to free. */
static void kbr_fetch_sessions_put(struct list_head *gone)
{
	struct kbr_fetch_session *session, *next;

	list_for_each_entry_safe(session, next, gone, node)
		kbr_fetch_session_put(session);
}

struct kbr_fetch_session *kbr_fetch_session_begin(struct kbr_server *server, s32 id, s32 epoch)
{
	struct kbr_fetch_cache *cache = READ_ONCE(server->fetch_cache);
	struct kbr_fetch_session *session;

	rcu_read_lock();
	session = cache ? kbr_fetch_session_find(cache, id) : NULL;
	if (session && !kref_get_unless_zero(&session->ref))
		session = NULL;
	rcu_read_unlock();
	if (!session)
		return ERR_PTR(-EBADF);
	if (!epoch || cmpxchg_acquire(&session->epoch, epoch, 0) != epoch) {
		kbr_fetch_session_put(session);
		return ERR_PTR(-EBADFD);
	}
	session->next_epoch = epoch == S32_MAX ? 1 : epoch + 1;
	WRITE_ONCE(session->used, jiffies);
	return session;
}
KBR_EXPORT_IF_KUNIT(kbr_fetch_session_begin);

void kbr_fetch_session_end(struct kbr_fetch_session *session)
{
	/* Java's consumer drops a partition while it has records of it, and soon adds it again. */
	if (session->parts.count < READ_ONCE(session->charged) && time_after(jiffies, session->charged_at + HZ))
		kbr_fetch_session_charge(session, session->parts.count);
	/* Pairs with the acquire in kbr_fetch_session_begin(): the next request sees the contents. */
	smp_store_release(&session->epoch, session->next_epoch);
	kbr_fetch_session_put(session);
}
KBR_EXPORT_IF_KUNIT(kbr_fetch_session_end);

void kbr_fetch_session_close(struct kbr_server *server, s32 id)
{
	struct kbr_fetch_cache *cache = READ_ONCE(server->fetch_cache);
	struct kbr_fetch_session *session;
	LIST_HEAD(gone);

	if (!cache)
		return;
	mutex_lock(&cache->lock);
	session = kbr_fetch_session_find(cache, id);
	if (session)
		kbr_fetch_session_unhash_locked(session, &gone);
	mutex_unlock(&cache->lock);
	kbr_fetch_sessions_put(&gone);
}
KBR_EXPORT_IF_KUNIT(kbr_fetch_session_close);

/* Make room for a session of @count partitions, by the rules at the head of this file. */
static bool kbr_fetch_cache_evict_locked(struct kbr_fetch_cache *cache, unsigned int count,
					 struct list_head *gone)
{
	unsigned long old = jiffies - msecs_to_jiffies(KBR_SESSION_IDLE_MS), oldest = old;
	struct kbr_fetch_session *session, *victim = NULL, *smallest = NULL;

	lockdep_assert_held(&cache->lock);
	list_for_each_entry(session, &cache->sessions, node) {
		unsigned long used = READ_ONCE(session->used);

		if (time_before(used, oldest)) {
			oldest = used;
			victim = session;
		}
		if (time_before(session->created, old) && session->charged < (smallest ? smallest->charged : count))
			smallest = session;
	}
	victim = victim ?: smallest;
	if (victim)
		kbr_fetch_session_unhash_locked(victim, gone);
	return victim;
}

static bool kbr_fetch_cache_room_locked(struct kbr_fetch_cache *cache, unsigned int slots,
					unsigned int count, struct list_head *gone)
{
	if (!slots || count > KBR_SESSION_PARTITIONS_MAX)
		return false;
	while (cache->count >= slots || cache->parts > KBR_SESSION_PARTITIONS_MAX - count)
		if (!kbr_fetch_cache_evict_locked(cache, count, gone))
			return false;
	return true;
}

/* A link of a follower begins anew: nobody asks for the session that it had, nor for those of links that are gone. */
static void kbr_fetch_cache_drop_follower_locked(struct kbr_fetch_cache *cache, s32 replica,
						 const struct kbr_fetch_parts *parts, struct list_head *gone)
{
	struct kbr_fetch_session *session, *next;

	lockdep_assert_held(&cache->lock);
	list_for_each_entry_safe(session, next, &cache->followers, node)
		if (session->replica == replica &&
		    (session->parts.link == parts->link || session->parts.link >= parts->links))
			kbr_fetch_session_unhash_locked(session, gone);
}

struct kbr_fetch_session *kbr_fetch_session_create(struct kbr_server *server,
						   struct kbr_fetch_parts *parts, s32 replica)
{
	unsigned int slots = READ_ONCE(server->broker->config.fetch_sessions_max);
	struct kbr_fetch_cache *cache = kbr_fetch_cache_make(server);
	struct kbr_fetch_session *session = cache ? kzalloc(sizeof(*session), GFP_KERNEL) : NULL;
	LIST_HEAD(gone);

	if (!session)
		return NULL;
	kref_init(&session->ref);
	kbr_watch_init(&session->watch, replica < 0);
	/* None is watched yet: the next request looks at all. */
	session->looked = kbr_clock_mono_ms() - KBR_SESSION_LOOK_MS;
	session->replica = replica;
	session->next_epoch = 1;
	session->used = jiffies;
	session->created = jiffies;
	session->charged_at = jiffies;
	session->cache = cache;
	mutex_lock(&cache->lock);
	if (replica >= 0) {
		kbr_fetch_cache_drop_follower_locked(cache, replica, parts, &gone);
	} else if (kbr_fetch_cache_room_locked(cache, slots, parts->count, &gone)) {
		session->charged = parts->count;
		cache->parts += parts->count;
		cache->count++;
	} else {
		kfree(session);
		session = NULL;
		goto unlock;
	}
	kbr_fetch_parts_move(&session->parts, parts);
	do {
		session->id = get_random_u32() & S32_MAX;
	} while (!session->id || kbr_fetch_session_find(cache, session->id));
	kref_get(&session->ref);
	list_add_tail(&session->node, replica < 0 ? &cache->sessions : &cache->followers);
	hash_add_rcu(cache->ids, &session->by_id, session->id);
unlock:
	mutex_unlock(&cache->lock);
	kbr_fetch_sessions_put(&gone);
	return session;
}
KBR_EXPORT_IF_KUNIT(kbr_fetch_session_create);

int kbr_fetch_session_add(struct kbr_fetch_session *session, struct kbr_fetch_part *fp)
{
	unsigned int count = session->parts.count + 1;

	if (session->replica < 0 && count > READ_ONCE(session->charged) && !kbr_fetch_session_charge(session, count))
		return -ENOSPC;
	kbr_fetch_parts_add(&session->parts, fp);
	return 0;
}

void kbr_fetch_session_del(struct kbr_fetch_session *session, struct kbr_fetch_part *fp)
{
	rb_erase(&fp->by_name, &session->parts.tree);
	list_del(&fp->node);
	list_del(&fp->due);
	list_del(&fp->behind);
	session->parts.paused |= fp->turn_end > 0;
	session->parts.count--;
	kbr_fetch_part_free(fp);
}

void kbr_fetch_sessions_forget(struct kbr_server *server)
{
	struct kbr_fetch_cache *cache = xchg(&server->fetch_cache, NULL);

	if (!cache)
		return;
	kbr_fetch_sessions_put(&cache->sessions);
	kbr_fetch_sessions_put(&cache->followers);
	kfree(cache);
}
KBR_EXPORT_IF_KUNIT(kbr_fetch_sessions_forget);
