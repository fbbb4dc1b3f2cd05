// SPDX-License-Identifier: GPL-2.0-only
/*
 * The cache of fetch sessions; see fetch_session.h. A request finds its session under RCU, and takes ownership by
 * setting the session's epoch to 0. The cache's mutex is needed only to create or close a session, and to change the
 * number of partitions charged to it.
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
#include <linux/random.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/replica_throttle.h"
#include "server/fetch_session.h"
#include "server/server.h"

/**
 * struct kbr_fetch_cache - the sessions of one server
 * @lock: protects all other fields
 * @sessions: sessions of consumers
 * @followers: sessions of followers, one for each link
 * @ids: all sessions by id (RCU)
 * @count: length of @sessions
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

/* Move all partitions of @from to the empty @to, and leave @from empty. */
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

/* ---- turns ---- */

/*
 * Partitions on which a follower lacks committed records catch up in "turns": a few partitions get records, and the
 * others wait until the follower has synced those. So however long the backlog is, the records that producers are
 * waiting for compete with only one turn for the connection and the follower's disk.
 *
 * Turns alone might be slower than a partition's producers. So a partition waits only while its lag is within an
 * allowance (kbr_fetch_part.slack), and each turn lowers that allowance. The lag thus shrinks with every turn.
 */

/* Most lagging partitions that catch up together (a "turn"); each costs the follower a file sync */
#define KBR_TURN_PARTITIONS	32
/* Longest wait for a follower to sync one round of catch-up records, which it may have dropped, ms */
#define KBR_TURN_MS		500

static bool kbr_fetch_can_wait(struct kbr_fetch_part *fp)
{
	s64 hw, lag;

	if (!fp->part || fp->noted || fp->diverges || fp->synced < 0 ||
	    fp->offset < kbr_log_start(&fp->part->log))
		return false;
	hw = kbr_partition_hw(fp->part);
	lag = hw - fp->offset;
	fp->slack = lag <= 0 && fp->synced >= hw ? S64_MAX : min(fp->slack, 2 * lag);
	return lag > 0 && lag <= fp->slack;
}

s64 kbr_fetch_turn_plan(struct kbr_fetch_parts *parts, s32 replica)
{
	s64 left_ms = parts->turn_ms + KBR_TURN_MS - kbr_clock_mono_ms();
	struct list_head *last = &parts->due;
	struct kbr_fetch_part *fp;
	unsigned int count = 0;
	/* A throttled follower briefly removes partitions from its session; their catch-up round stays in progress. */
	bool busy = parts->paused && left_ms > 0;

	list_for_each_entry(fp, &parts->due, due) {
		if (fp->synced >= fp->turn_end || left_ms <= 0)
			fp->turn_end = 0;
		busy |= fp->turn_end > 0;
		fp->turn = false;
		if (!kbr_fetch_can_wait(fp))
			list_del_init(&fp->behind);
		else if (list_empty(&fp->behind))
			list_add_tail(&fp->behind, &parts->behind);
	}
	if (busy)
		return left_ms;
	list_for_each_entry(fp, &parts->behind, behind) {
		/* Move the partition to the front of the response, where even a batch above the size limits fits. */
		list_move(&fp->due, last);
		last = &fp->due;
		fp->turn = true;
		if (!kbr_replica_throttle_ms(fp->part, replica, true) && ++count == KBR_TURN_PARTITIONS)
			break;
	}
	return S64_MAX;
}

void kbr_fetch_turn_taken(struct kbr_fetch_parts *parts, struct kbr_fetch_part *fp, s64 end)
{
	list_del_init(&fp->behind);
	fp->slack -= end - fp->offset;
	fp->turn_end = end;
	parts->paused = false;
	parts->turn_ms = kbr_clock_mono_ms();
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

/* The caller holds the RCU read lock or the cache's lock. */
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

/* Set the session's share of the cache's partition limit to @count. Return: false if over the limit or evicted. */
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

/* Remove the session from the cache, and move it to the list @gone. A request that is using it continues. */
static void kbr_fetch_session_unhash_locked(struct kbr_fetch_session *session,
					    struct list_head *gone)
{
	kbr_fetch_session_charge_locked(session, 0);
	list_move_tail(&session->node, gone);
	hash_del_rcu(&session->by_id);
	session->cache->count -= session->replica < 0;
}

/* Put the cache's references to the sessions in @gone. Do not hold the lock: a large session takes long to free. */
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

void kbr_fetch_session_end(struct kbr_fetch_session *session)
{
	/* Give unused partition slots back at most once a second: Java's consumer keeps re-adding partitions. */
	if (session->parts.count < READ_ONCE(session->charged) && time_after(jiffies, session->charged_at + HZ))
		kbr_fetch_session_charge(session, session->parts.count);
	/* Pairs with the acquire in kbr_fetch_session_begin(): the next request sees the contents. */
	smp_store_release(&session->epoch, session->next_epoch);
	kbr_fetch_session_put(session);
}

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

/* Evict the longest idle session, or else the smallest old one below @count partitions. Return: false if none. */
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

/* A follower's connection ("link") opens a session: drop the link's old session, and those of removed links. */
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
	/* No partition is watched yet, so make the next request check all of them. */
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
