// SPDX-License-Identifier: GPL-2.0-only
/* Implements struct kbr_fetcher_ops, through which lower layers follow partitions and reach peers; see fetcher.h. */
#include <linux/init.h>
#include <linux/rculist.h>
#include <linux/slab.h>

#include "control/fetcher_ops.h"
#include "links/fetcher.h"
#include "links/init.h"

/* The most fetch links per leader if num.replica.fetchers is not set */
#define KBR_FETCH_LINKS_CHOSEN	4U

/* Serialises creating a fetcher and detaching it from its broker; outer to kbr_fetcher.lock */
static DEFINE_MUTEX(kbr_fetchers_lock);

/* ---- links ---- */

static struct kbr_link *kbr_fetcher_find_link(struct kbr_fetcher *fetcher,
					      const struct kbr_link_ops *ops, s32 peer)
{
	struct kbr_link *link;

	lockdep_assert_held(&fetcher->lock);
	list_for_each_entry(link, &fetcher->links, node)
		if (link->peer == peer && link->ops == ops && !link->number)
			return link;
	return NULL;
}

/* ---- several links to a leader ---- */

static void kbr_link_follow(struct kbr_link *link, struct kbr_partition *part)
{
	kbr_link_add(link, part);
	set_bit(KBR_LINK_NEWS, &link->flags);
	kbr_link_kick(link);
}

/*
 * Choose the link for @part. The partitions of a topic are often busy together, so they are assigned round-robin. A
 * topic's first partition gets the least loaded link, so a lone partition keeps its connection.
 */
static struct kbr_link *kbr_spread_pick(struct kbr_spread *spread, const struct kbr_partition *part)
{
	unsigned int i;

	if (part->topic == spread->topic && part->index > spread->index) {
		spread->turn = (spread->turn + 1) % spread->count;
	} else {
		for (spread->turn = 0, i = 1; i < spread->count; i++)
			if (spread->link[i]->count < spread->link[spread->turn]->count)
				spread->turn = i;
	}
	spread->topic = part->topic;
	spread->index = part->index;
	return spread->link[spread->turn];
}

/* Create the missing fetch links to the leader of @first, up to @count. Returns false on failure. */
static bool kbr_spread_grow(struct kbr_link *first, unsigned int count)
{
	struct kbr_fetcher *fetcher = first->fetcher;
	struct kbr_link *link;
	unsigned int i;

	mutex_lock(&fetcher->lock);
	for (i = 0; i < count && !fetcher->dead; i++) {
		if (first->spread.link[i])
			continue;
		link = kbr_link_create(fetcher, first->ops, first->peer);
		if (!link)
			break;
		link->first = first;
		link->number = i;
		first->spread.link[i] = link;
		list_add_tail_rcu(&link->node, &fetcher->links);
	}
	mutex_unlock(&fetcher->lock);
	return i == count;
}

/* Redistribute all partitions over @count links, round-robin. */
static void kbr_spread_deal(struct kbr_spread *spread, unsigned int count)
{
	unsigned int had[KBR_FETCH_LINKS_MAX] = {}, links = spread->count, turn = 0, i;
	struct kbr_partition *part;
	struct kbr_link *link;

	for (i = 0; i < links; i++)
		had[i] = spread->link[i]->count;
	WRITE_ONCE(spread->count, count);
	for (i = 0; i < links; i++) {
		link = spread->link[i];
		/* Move only the link's original partitions; newly assigned partitions are at the end of its list. */
		while (had[i]--) {
			mutex_lock(&link->lock);
			part = list_first_entry(&link->parts, struct kbr_link_part, node)->part;
			mutex_unlock(&link->lock);
			kbr_link_remove(link, part);
			kbr_link_follow(spread->link[turn++ % count], part);
			cond_resched();
		}
		/* A new session makes the leader drop the sessions of links that are no longer used. */
		set_bit(KBR_LINK_RESET, &link->flags);
		kbr_link_kick(link);
	}
}

/* Return the number of fetch links for this leader. By default, all leaders together get one link per CPU. */
static unsigned int kbr_spread_wanted(const struct kbr_link *link)
{
	struct kbr_broker *broker = link->fetcher->broker;
	unsigned int count = READ_ONCE(broker->config.replica_fetchers);

	if (!count)
		count = min(num_online_cpus() / (max(kbr_cluster_peers(broker), 2U) - 1), KBR_FETCH_LINKS_CHOSEN);
	return max(min_t(unsigned int, count, link->allowed), 1U);
}

void kbr_fetcher_spread(struct kbr_link *link)
{
	struct kbr_spread *spread = &link->first->spread;
	unsigned int count = kbr_spread_wanted(link);

	if (likely(count == READ_ONCE(spread->count)))
		return;
	mutex_lock(&link->fetcher->spread_lock);
	if (count != spread->count && kbr_spread_grow(link->first, count))
		kbr_spread_deal(spread, count);
	mutex_unlock(&link->fetcher->spread_lock);
}

/* ---- fetchers ---- */

static void kbr_fetcher_release(struct kref *ref)
{
	struct kbr_fetcher *fetcher = container_of(ref, struct kbr_fetcher, ref);

	mutex_destroy(&fetcher->lock);
	mutex_destroy(&fetcher->spread_lock);
	kfree_rcu(fetcher, rcu);
}

static void kbr_fetcher_put(struct kbr_fetcher *fetcher)
{
	kref_put(&fetcher->ref, kbr_fetcher_release);
}

struct kbr_fetcher *kbr_fetcher_create(struct kbr_broker *broker)
{
	struct kbr_fetcher *fetcher = kzalloc(sizeof(*fetcher), GFP_KERNEL);

	if (!fetcher)
		return NULL;
	fetcher->wq = alloc_workqueue("kbr-fetcher/%s", WQ_UNBOUND, 0, broker->name);
	if (!fetcher->wq) {
		kfree(fetcher);
		return NULL;
	}
	kref_init(&fetcher->ref);
	fetcher->broker = broker;
	mutex_init(&fetcher->spread_lock);
	mutex_init(&fetcher->lock);
	INIT_LIST_HEAD(&fetcher->links);
	return fetcher;
}

/* Get a reference on the broker's fetcher, creating it if @make. Returns NULL if there is none or it has stopped. */
static struct kbr_fetcher *kbr_fetcher_get(struct kbr_broker *broker, bool make)
{
	struct kbr_fetcher *fetcher;

	mutex_lock(&kbr_fetchers_lock);
	fetcher = rcu_dereference_protected(broker->fetcher, lockdep_is_held(&kbr_fetchers_lock));
	if (!fetcher && make) {
		fetcher = kbr_fetcher_create(broker);
		rcu_assign_pointer(broker->fetcher, fetcher);
	}
	if (!IS_ERR_OR_NULL(fetcher))
		kref_get(&fetcher->ref);
	else
		fetcher = NULL;
	mutex_unlock(&kbr_fetchers_lock);
	return fetcher;
}

/* ---- hooks ---- */

static void kbr_fetcher_unfollow(struct kbr_partition *part)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_get(part->topic->broker, false);
	struct kbr_link_part *lp;
	struct kbr_link *link;

	if (!fetcher)
		return;
	/*
	 * @link stays valid: links are freed only by the broker's stop, which is serialised with this operation.
	 * Avoid fetcher->lock: a link's lock is held during disk I/O, and namespace exit waits for fetcher->lock.
	 */
	mutex_lock(&fetcher->spread_lock);
	lp = rcu_dereference_protected(part->replicas->fetched, lockdep_is_held(&fetcher->spread_lock));
	if (lp) {
		link = lp->link;
		kbr_link_remove(link, part);
		kbr_link_kick(link);
	}
	mutex_unlock(&fetcher->spread_lock);
	kbr_fetcher_put(fetcher);
}

static struct kbr_link *kbr_fetcher_need_link(struct kbr_fetcher *fetcher,
					      const struct kbr_link_ops *ops, s32 peer)
{
	struct kbr_link *link;

	lockdep_assert_held(&fetcher->lock);
	if (fetcher->dead)
		return NULL;
	link = kbr_fetcher_find_link(fetcher, ops, peer);
	if (link)
		return link;
	link = kbr_link_create(fetcher, ops, peer);
	if (link)
		list_add_tail_rcu(&link->node, &fetcher->links);
	return link;
}

static void kbr_fetcher_follow(struct kbr_partition *part, s32 leader)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_fetcher *fetcher;
	struct kbr_link *link;

	kbr_fetcher_unfollow(part);
	fetcher = kbr_fetcher_get(broker, true);
	if (!fetcher)
		return;
	mutex_lock(&fetcher->lock);
	link = kbr_fetcher_need_link(fetcher, &kbr_fetch_ops, leader);
	mutex_unlock(&fetcher->lock);
	if (link) {
		mutex_lock(&fetcher->spread_lock);
		kbr_link_follow(kbr_spread_pick(&link->spread, part), part);
		mutex_unlock(&fetcher->spread_lock);
	}
	kbr_fetcher_put(fetcher);
}

static const struct kbr_link_ops *const kbr_link_kinds[KBR_LINK_KINDS] = {
	[KBR_LINK_FOR_WRITES] = &kbr_forward_ops,
	[KBR_LINK_FOR_READS] = &kbr_remote_ops,
	[KBR_LINK_FOR_DEVGROUPS] = &kbr_devgroup_ops,
	[KBR_LINK_FOR_CALLS] = &kbr_call_ops,
	[KBR_LINK_FOR_SLOW_CALLS] = &kbr_slow_call_ops,
	[KBR_LINK_FOR_MARKERS] = &kbr_txn_marker_ops,
	[KBR_LINK_FOR_QUESTIONS] = &kbr_txn_question_ops,
};

/* Wake a link, and create it if necessary. After -ENOMEM, the next wake-up creates it. */
static void kbr_fetcher_use(struct kbr_broker *broker, enum kbr_link_kind kind, s32 peer)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_get(broker, true);
	struct kbr_link *link;

	if (!fetcher)
		return;
	mutex_lock(&fetcher->lock);
	link = kbr_fetcher_need_link(fetcher, kbr_link_kinds[kind], peer);
	if (link)
		kbr_link_kick(link);
	mutex_unlock(&fetcher->lock);
	kbr_fetcher_put(fetcher);
}

static void kbr_fetcher_peer_changed(struct kbr_broker *broker, s32 id)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_get(broker, false);
	struct kbr_link *link;

	if (!fetcher)
		return;
	mutex_lock(&fetcher->lock);
	list_for_each_entry(link, &fetcher->links, node) {
		if (link->peer != id && broker->id != id)
			continue;
		set_bit(KBR_LINK_RECONNECT, &link->flags);
		kbr_link_kick(link);
	}
	mutex_unlock(&fetcher->lock);
	kbr_fetcher_put(fetcher);
}

static int kbr_fetcher_connected(struct kbr_broker *broker, u64 id, struct socket *sock,
				 struct kbr_refusal *why)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_get(broker, false);
	struct kbr_link *link;
	bool taken = false;

	if (!fetcher)
		goto unwanted;
	mutex_lock(&fetcher->lock);
	list_for_each_entry(link, &fetcher->links, node)
		if (id && READ_ONCE(link->wish) == id)
			taken = kbr_link_take_socket(link, id, sock);
	mutex_unlock(&fetcher->lock);
	kbr_fetcher_put(fetcher);
	if (taken)
		return 0;
unwanted:
	return kbr_refuse(why, -ENOENT, 0, "the broker is not waiting for connection %llu", id);
}

/* Have the next Fetch tell the leader up to which offset @part is now on disk. Not from interrupt context. */
static void kbr_fetcher_synced(struct kbr_partition *part)
{
	struct kbr_fetcher *fetcher;
	struct kbr_link_part *lp;

	rcu_read_lock();
	/* While the fetcher is published, kbr_fetcher_stop() has not begun to free its links. */
	fetcher = rcu_dereference(part->topic->broker->fetcher);
	lp = IS_ERR_OR_NULL(fetcher) ? NULL : rcu_dereference(part->replicas->fetched);
	if (lp) {
		kbr_link_part_news(lp);
		set_bit(KBR_LINK_NEWS, &lp->link->flags);
		kbr_link_kick(lp->link);
	}
	rcu_read_unlock();
}

static void kbr_fetcher_kill(struct kbr_fetcher *fetcher)
{
	struct kbr_link *link;

	mutex_lock(&fetcher->lock);
	WRITE_ONCE(fetcher->dead, true);
	list_for_each_entry(link, &fetcher->links, node)
		kbr_link_abort(link);
	mutex_unlock(&fetcher->lock);
}

/* Close all sockets and forbid new ones. Returns the broker's fetcher with a reference, or NULL. */
static struct kbr_fetcher *kbr_fetcher_retire(struct kbr_broker *broker)
{
	struct kbr_fetcher *fetcher;

	/* Keep a racing caller from creating a fetcher now, because its sockets would outlive the namespace. */
	mutex_lock(&kbr_fetchers_lock);
	if (!rcu_access_pointer(broker->fetcher))
		rcu_assign_pointer(broker->fetcher, ERR_PTR(-ESHUTDOWN));
	mutex_unlock(&kbr_fetchers_lock);
	fetcher = kbr_fetcher_get(broker, false);
	if (fetcher)
		kbr_fetcher_kill(fetcher);
	return fetcher;
}

static void kbr_fetcher_abort(struct kbr_broker *broker)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_retire(broker);

	if (fetcher)
		kbr_fetcher_put(fetcher);
}

/*
 * The order matters. First kill the fetcher, so that no link is added or connects. Only then unpublish it, because
 * a namespace that exits meanwhile must still find the sockets. Next wait for lockless callers and for a link that
 * is redistributing partitions. Finally free the links, which waits for their work, with each leader's first link
 * last. An operation that holds a reference may still run afterwards, but finds no link.
 */
static void kbr_fetcher_stop(struct kbr_broker *broker)
{
	struct kbr_fetcher *fetcher = kbr_fetcher_retire(broker);
	struct kbr_link *link, *next;
	LIST_HEAD(links);

	if (!fetcher)
		return;
	mutex_lock(&kbr_fetchers_lock);
	rcu_assign_pointer(broker->fetcher, ERR_PTR(-ESHUTDOWN));
	mutex_unlock(&kbr_fetchers_lock);
	synchronize_rcu();
	mutex_lock(&fetcher->spread_lock);
	mutex_lock(&fetcher->lock);
	list_splice_init(&fetcher->links, &links);
	mutex_unlock(&fetcher->lock);
	mutex_unlock(&fetcher->spread_lock);
	list_for_each_entry_safe_reverse(link, next, &links, node)
		kbr_link_free(link);
	destroy_workqueue(fetcher->wq);
	/* Drop this function's reference and the broker's. */
	kbr_fetcher_put(fetcher);
	kbr_fetcher_put(fetcher);
}

static const struct kbr_fetcher_ops kbr_fetcher_functions = {
	.follow = kbr_fetcher_follow,
	.unfollow = kbr_fetcher_unfollow,
	.wake = kbr_fetcher_use,
	.peer_changed = kbr_fetcher_peer_changed,
	.connected = kbr_fetcher_connected,
	.synced = kbr_fetcher_synced,
	.abort = kbr_fetcher_abort,
	.stop = kbr_fetcher_stop,
};

void __init kbr_fetcher_init(void)
{
	kbr_fetcher_register(&kbr_fetcher_functions);
}
