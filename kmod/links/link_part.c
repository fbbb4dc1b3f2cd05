// SPDX-License-Identifier: GPL-2.0-only
/*
 * The partitions that a link fetches. There may be tens of thousands, most of them idle, so a Fetch checks only the
 * partitions in the "news" list: those that were written or synced, or that the controller has changed.
 *
 * When a partition is no longer followed, the next Fetch lists it as forgotten, and the leader removes it from the
 * fetch session. If there are too many such partitions, the link starts a new session instead.
 */
#include <linux/rcupdate.h>
#include <linux/slab.h>

#include "links/fetcher.h"

/* With more forgotten partitions than this, the link starts a new session instead of listing them. */
#define KBR_LINK_GONE_MAX	1024

/* ---- partitions that the leader is to forget ---- */

/* A partition in kbr_link.gone: it is no longer fetched, but still in the leader's session. */
struct kbr_link_gone {
	struct list_head node;
	s32 index;
	char topic[];
};

void kbr_link_drop_gone(struct kbr_link *link)
{
	struct kbr_link_gone *gone, *next;

	list_for_each_entry_safe(gone, next, &link->gone, node)
		kfree(gone);
	INIT_LIST_HEAD(&link->gone);
	link->gone_count = 0;
}

static void kbr_link_note_gone(struct kbr_link *link, const struct kbr_partition *part)
{
	size_t size = strlen(part->topic->name) + 1;
	struct kbr_link_gone *gone = NULL;

	lockdep_assert_held(&link->lock);
	if (link->gone_count < KBR_LINK_GONE_MAX)
		gone = kmalloc(struct_size(gone, topic, size), GFP_KERNEL);
	if (!gone) {
		kbr_link_drop_gone(link);
		set_bit(KBR_LINK_RESET, &link->flags);
		return;
	}
	memcpy(gone->topic, part->topic->name, size);
	gone->index = (s32)part->index;
	list_add_tail(&gone->node, &link->gone);
	link->gone_count++;
}

void kbr_link_keep_gone(struct kbr_link *link, const struct kbr_partition *part)
{
	struct kbr_link_gone *gone;

	lockdep_assert_held(&link->lock);
	list_for_each_entry(gone, &link->gone, node) {
		if (gone->index != (s32)part->index || strcmp(gone->topic, part->topic->name))
			continue;
		list_del(&gone->node);
		kfree(gone);
		link->gone_count--;
		return;
	}
}

void kbr_link_put_forgotten(struct kbr_link *link)
{
	struct kbr_wire_writer *w = &link->out;
	struct kbr_link_gone *gone;

	lockdep_assert_held(&link->lock);
	kbr_put_count(w, (s32)link->gone_count);
	list_for_each_entry(gone, &link->gone, node) {
		kbr_put_string(w, gone->topic);
		kbr_put_count(w, 1);
		kbr_put_s32(w, gone->index);
		kbr_put_tags(w);
	}
	kbr_link_drop_gone(link);
}

/* Have the next Fetch remove @lp from the leader's session. */
static void kbr_link_unlist(struct kbr_link_part *lp)
{
	if (!lp->in_session)
		return;
	lp->in_session = false;
	lp->link->listed--;
	kbr_link_note_gone(lp->link, lp->part);
}

/* ---- changed partitions ---- */

void kbr_link_part_news(struct kbr_link_part *lp)
{
	struct kbr_link *link = lp->link;

	spin_lock(&link->news_lock);
	if (!lp->removed && list_empty(&lp->news))
		list_add_tail(&lp->news, &link->news);
	spin_unlock(&link->news_lock);
}

struct kbr_link_part *kbr_link_take_news(struct kbr_link *link)
{
	struct kbr_link_part *lp;

	lockdep_assert_held(&link->lock);
	spin_lock(&link->news_lock);
	lp = list_first_entry_or_null(&link->news, struct kbr_link_part, news);
	if (lp)
		list_del_init(&lp->news);
	spin_unlock(&link->news_lock);
	return lp;
}

void kbr_link_part_wait(struct kbr_link_part *lp, unsigned int ms)
{
	lockdep_assert_held(&lp->link->lock);
	kbr_backoff_wait(&lp->backoff, ms);
	if (list_empty(&lp->waiting))
		list_add_tail(&lp->waiting, &lp->link->waiting);
	kbr_link_unlist(lp);
}

void kbr_link_wake_parts(struct kbr_link *link)
{
	struct kbr_link_part *lp, *next;

	lockdep_assert_held(&link->lock);
	list_for_each_entry_safe(lp, next, &link->waiting, waiting) {
		if (kbr_backoff_holds(&lp->backoff))
			continue;
		lp->backoff.waits = false;
		list_del_init(&lp->waiting);
		kbr_link_part_news(lp);
	}
}

/* ---- follow and unfollow ---- */

struct kbr_link_part *kbr_link_find_locked(struct kbr_link *link, const struct kbr_partition *part)
{
	struct kbr_link_part *lp;

	lockdep_assert_held(&link->lock);
	if (!part->replicas)
		return NULL;
	/* The entry may belong to another link, which can free it concurrently; hence RCU. */
	rcu_read_lock();
	lp = rcu_dereference(part->replicas->fetched);
	if (lp && lp->link != link)
		lp = NULL;
	rcu_read_unlock();
	return lp;
}

struct kbr_link_part *kbr_link_add(struct kbr_link *link, struct kbr_partition *part)
{
	struct kbr_link_part *lp = kzalloc(sizeof(*lp), GFP_KERNEL | __GFP_NOFAIL);

	lp->link = link;
	lp->part = part;
	INIT_LIST_HEAD(&lp->news);
	INIT_LIST_HEAD(&lp->waiting);
	mutex_lock(&link->lock);
	list_add_tail(&lp->node, &link->parts);
	WRITE_ONCE(link->count, link->count + 1);
	kbr_link_part_news(lp);
	rcu_assign_pointer(part->replicas->fetched, lp);
	mutex_unlock(&link->lock);
	return lp;
}

static void kbr_link_part_free(struct kbr_link_part *lp)
{
	struct kbr_link *link = lp->link;

	rcu_assign_pointer(lp->part->replicas->fetched, NULL);
	spin_lock(&link->news_lock);
	lp->removed = true;
	list_del(&lp->news);
	spin_unlock(&link->news_lock);
	list_del(&lp->waiting);
	list_del(&lp->node);
	kfree_rcu(lp, rcu);
}

void kbr_link_remove(struct kbr_link *link, struct kbr_partition *part)
{
	struct kbr_link_part *lp;

	mutex_lock(&link->lock);
	lp = kbr_link_find_locked(link, part);
	if (lp) {
		kbr_link_unlist(lp);
		WRITE_ONCE(link->count, link->count - 1);
		kbr_link_part_free(lp);
	}
	mutex_unlock(&link->lock);
}

void kbr_link_remove_all(struct kbr_link *link)
{
	struct kbr_link_part *lp, *next;

	list_for_each_entry_safe(lp, next, &link->parts, node)
		kbr_link_part_free(lp);
	kbr_link_drop_gone(link);
}
