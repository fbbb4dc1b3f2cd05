// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show consumer groups, their members and their
 * committed offsets, and the jobs of share groups. Members and the holders of
 * jobs are shown with CAP_NET_ADMIN only.
 *
 * A worker handles these requests, because they may wait: for a disk, or in a
 * cluster up to KBR_GROUP_VIEW_MS for each page of another broker's groups.
 */
#include <linux/slab.h>
#include <linux/string.h>
#include <net/sock.h>

#include "base/kunit.h"
#include "codec/dead_letter.h"
#include "groups/share_config.h"
#include "groups/share_store.h"
#include "kbr_genetlink.h"
#include "netlink/nl.h"
#include "netlink/nl_deferred.h"
#include "ops/group_remote.h"
#include "ops/group_view.h"
#include "share/look.h"

/* The largest attribute of each request that is handed to a worker */
static_assert(KBROKER_A_GROUP_NAME + 1 == KBR_NL_DEFERRED_ATTRS);
static_assert(KBROKER_A_GROUP_MEMBER_GROUP + 1 == KBR_NL_DEFERRED_ATTRS);
static_assert(KBROKER_A_GROUP_OFFSET_GROUP + 1 == KBR_NL_DEFERRED_ATTRS);
static_assert((int)KBR_GROUP_NONE == (int)KBROKER_GROUP_KIND_NONE);
static_assert((int)KBR_GROUP_CLASSIC == (int)KBROKER_GROUP_KIND_CLASSIC);
static_assert((int)KBR_GROUP_DEVICE == (int)KBROKER_GROUP_KIND_DEVICE);
static_assert((int)KBR_GROUP_CONSUMER == (int)KBROKER_GROUP_KIND_CONSUMER);
static_assert((int)KBR_GROUP_SHARE == (int)KBROKER_GROUP_KIND_SHARE);
static_assert((int)KBR_GROUP_EMPTY == (int)KBROKER_GROUP_STATE_EMPTY);
static_assert((int)KBR_GROUP_PREPARING_REBALANCE == (int)KBROKER_GROUP_STATE_PREPARING_REBALANCE);
static_assert((int)KBR_GROUP_COMPLETING_REBALANCE == (int)KBROKER_GROUP_STATE_COMPLETING_REBALANCE);
static_assert((int)KBR_GROUP_STABLE == (int)KBROKER_GROUP_STATE_STABLE);
static_assert((int)KBR_GROUP_DEAD == (int)KBROKER_GROUP_STATE_DEAD);
static_assert((int)KBR_GROUP_ASSIGNING == (int)KBROKER_GROUP_STATE_ASSIGNING);
static_assert((int)KBR_GROUP_RECONCILING == (int)KBROKER_GROUP_STATE_RECONCILING);

/**
 * struct kbr_nl_view - where a dump of groups is
 * @start: where each broker's groups begin
 * @name: text of @start
 * @asked: the request's attribute that has it, NULL none
 * @page: what is being shown
 * @looked: of share groups: the answers of their leaders, which @page reads instead of its own entries
 * @jobs: these are jobs
 * @owner: node.id of the broker whose groups are, -1: this one's
 * @done: nothing is left
 * @why: why it ended with an error
 */
struct kbr_nl_view {
	struct kbr_group_place start;
	char name[KBR_GROUP_NAME_MAX + 1];
	const struct nlattr *asked;
	struct kbr_group_page page;
	struct kbr_wire_writer looked;
	bool jobs;
	s32 owner;
	bool done;
	struct kbr_refusal why;
};

/**
 * struct kbr_nl_told - an entry of a page, to be shown
 * @broker: who shows it
 * @owner: node.id of the broker that coordinates the group, -1 standalone
 * @group: the entry, or
 * @member: likewise, or
 * @offset: likewise, or
 * @queue: likewise; with @job only its names
 * @job: jobs of @queue
 */
struct kbr_nl_told {
	struct kbr_broker *broker;
	s32 owner;
	union {
		struct kbr_group_told group;
		struct kbr_group_member_told member;
		struct kbr_group_offset_told offset;
		struct kbr_group_queue_told queue;
	};
	struct kbr_group_job_told job;
};

/* A text of a client, up to its first NUL; nothing where there is none. */
static int kbr_nl_group_put_text(struct sk_buff *skb, int type, const struct kbr_str *text)
{
	struct kbr_str part = *text;

	if (text->len <= 0)
		return 0;
	part.len = strnlen(text->at, min(text->len, KBR_GROUP_TEXT_MAX));
	return kbr_nl_put_str(skb, type, &part);
}

/* Which broker, and which group. */
static int kbr_nl_group_put_names(struct sk_buff *skb, int broker_type, int name_type,
				  const struct kbr_broker *broker, const struct kbr_str *name)
{
	return nla_put_string(skb, broker_type, broker->name) ?:
	       kbr_nl_group_put_text(skb, name_type, name);
}

/* ---- attributes ---- */

static int kbr_nl_group_fill_told(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_told *show = obj;
	const struct kbr_group_told *told = &show->group;
	int err;

	err = kbr_nl_group_put_names(skb, KBROKER_A_GROUP_BROKER, KBROKER_A_GROUP_NAME,
				     show->broker, &told->name) ?:
	      nla_put_u8(skb, KBROKER_A_GROUP_KIND, told->kind) ?:
	      nla_put_u8(skb, KBROKER_A_GROUP_STATE, told->state) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_GENERATION, told->generation) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBERS, told->members) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_OFFSETS, told->offsets) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_PROTOCOL_TYPE, &told->protocol_type) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_PROTOCOL, &told->protocol) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_LEADER, &told->leader) ?:
	      kbr_nl_put_u64(skb, KBROKER_A_GROUP_STATE_MS, told->state_ms) ?:
	      kbr_nl_put_u64(skb, KBROKER_A_GROUP_BYTES, told->bytes);
	if (!err && show->owner >= 0)
		err = kbr_nl_put_u32(skb, KBROKER_A_GROUP_COORDINATOR, show->owner);
	return err ? -EMSGSIZE : 0;
}

/** kbr_nl_group_fill() - attributes of a struct kbr_nl_group; takes the group's lock */
int kbr_nl_group_fill(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_group *group = obj;
	struct kbr_nl_told show = {
		.broker = group->broker,
		.owner = kbr_cluster_is_member(group->broker) ? READ_ONCE(group->broker->id) : -1,
	};
	int err;

	kbr_group_lock(group->group);
	kbr_group_tell_locked(group->group, &show.group);
	err = kbr_nl_group_fill_told(skb, &show);
	kbr_group_unlock(group->group);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_nl_group_fill);

static int kbr_nl_group_fill_client(struct sk_buff *skb, const struct kbr_group_member_told *told)
{
	return kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_ID, &told->id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_INSTANCE_ID, &told->instance_id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_CLIENT_ID, &told->client_id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_HOST, &told->client_host) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_SESSION_TIMEOUT_MS,
			      told->session_timeout_ms) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_REBALANCE_TIMEOUT_MS,
			      told->rebalance_timeout_ms) ?:
	       (told->assignment.len ? nla_put(skb, KBROKER_A_GROUP_MEMBER_ASSIGNMENT,
					       told->assignment.len, told->assignment.at) : 0);
}

static int kbr_nl_group_fill_device(struct sk_buff *skb, const struct kbr_group_member_told *told)
{
	char id[TASK_COMM_LEN + 32], comm[TASK_COMM_LEN], topic[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_wire_reader list = told->list;
	u32 i;

	if (kbr_str_copy(&told->comm, comm, sizeof(comm)) ||
	    kbr_str_copy(&told->topic, topic, sizeof(topic)))
		return 0;	/* no name that a process, or a topic, can have */
	snprintf(id, sizeof(id), "%s-%d-%u", comm, told->pid, told->nth);
	if (nla_put_string(skb, KBROKER_A_GROUP_MEMBER_ID, id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_PID, told->pid) ||
	    nla_put_string(skb, KBROKER_A_GROUP_MEMBER_COMM, comm) ||
	    (told->node >= 0 && kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_NODE, told->node)) ||
	    nla_put_string(skb, KBROKER_A_GROUP_MEMBER_TOPIC, topic))
		return -EMSGSIZE;
	for (i = 0; i < told->count; i++)
		if (kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_PARTITION, kbr_get_s32(&list)))
			return -EMSGSIZE;
	return 0;
}

static int kbr_nl_group_fill_member(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_told *show = obj;
	const struct kbr_group_member_told *told = &show->member;

	if (kbr_nl_group_put_names(skb, KBROKER_A_GROUP_MEMBER_BROKER, KBROKER_A_GROUP_MEMBER_GROUP,
				   show->broker, &told->group))
		return -EMSGSIZE;
	return (told->device ? kbr_nl_group_fill_device(skb, told) :
			       kbr_nl_group_fill_client(skb, told)) ? -EMSGSIZE : 0;
}

/* What the coordinator could not tell, since it has no log of the partition, this broker may. */
static void kbr_nl_group_place(const struct kbr_nl_told *show, struct kbr_group_offset_told *told)
{
	char name[KBR_TOPIC_NAME_MAX + 1];

	if (!told->placed && !kbr_str_copy(&told->topic, name, sizeof(name)))
		kbr_group_tell_place(show->broker, name, told);
}

static int kbr_nl_group_fill_offset(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_told *show = obj;
	struct kbr_group_offset_told *told = &show->offset;
	int err;

	kbr_nl_group_place(show, told);
	err = kbr_nl_group_put_names(skb, KBROKER_A_GROUP_OFFSET_BROKER, KBROKER_A_GROUP_OFFSET_GROUP,
				     show->broker, &told->group) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_OFFSET_TOPIC, &told->topic) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_OFFSET_PARTITION, told->partition);
	if (!err && told->offset >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_OFFSET, told->offset) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_COMMIT_MS, told->commit_ms);
	if (!err && told->offset >= 0 && told->expire_ms >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_EXPIRE_MS, told->expire_ms);
	if (!err && told->placed)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_POSITION, told->from) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LOG_START, told->start) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_HIGH_WATERMARK, told->end) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_RECORDS, told->lag) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_BYTES, told->lag_bytes);
	/* What is below the high watermark and not in the lag is held back. */
	if (!err && told->placed && told->end - told->from > told->lag)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_HELD_RECORDS,
				     told->end - told->from - told->lag);
	if (!err && told->placed && told->lag_ms >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_MS, told->lag_ms);
	return err ? -EMSGSIZE : 0;
}

/* ---- one group ---- */

static int kbr_nl_group_get(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *name = info->attrs[KBROKER_A_GROUP_NAME];
	struct kbr_group_place place = {
		.group = { nla_data(name), strlen(nla_data(name)) },
		.one = true,
		.topic.at = "",
		.partition = -1,
	};
	struct kbr_nl_told show = { .broker = kbr_nl_broker(info) };
	struct kbr_group_page page = {};
	struct kbr_refusal why = {};
	int err;

	err = kbr_group_page_get(show.broker, -1, &place, &page, &why);
	if (!err && !page.left)
		err = kbr_refuse(&why, -ENOENT, 0, "the group does not exist");
	if (!err) {
		kbr_group_get_told(&page.r, &show.group);
		show.owner = page.owner;
		err = kbr_nl_reply(info, kbr_nl_group_fill_told, &show);
	} else {
		err = kbr_nl_refused(info, err, &why, name, 0);
	}
	kbr_group_page_free(&page);
	return err;
}

/* In a worker: the references that the core had for the request are dropped. */
static int kbr_nl_group_get_deferred(struct sk_buff *skb, struct genl_info *info)
{
	int err = kbr_nl_pre_doit(NULL, skb, info);

	if (err)
		return err;
	err = kbr_nl_group_get(skb, info);
	kbr_nl_post_doit(NULL, skb, info);
	return err;
}

/** kbroker_nl_group_get_doit() - show one group */
int kbroker_nl_group_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_deferred_do(skb, info, kbr_nl_group_get_deferred);
}

/* ---- dumps ---- */

/** kbr_nl_view_free() - at the end of a dump; NULL is fine */
void kbr_nl_view_free(struct kbr_nl_view *view)
{
	if (!view)
		return;
	kbr_group_page_free(&view->page);
	kbr_wire_writer_free(&view->looked);
	kfree(view);
}

/* What a dump of groups, of their members or of their offsets begins with. */
static int kbr_nl_view_start(struct netlink_callback *cb, u8 kind)
{
	const struct kbr_nl_target *target = kbr_nl_target_of(kbr_nl_dump_cmd(cb));
	struct nlattr *name = kbr_compat_dump_attrs(cb)[target->group];
	struct netlink_ext_ack *extack;
	struct kbr_nl_view *view;
	struct kbr_nl_dump *dump;
	int err;

	err = kbroker_nl_dump_start(cb);
	if (err)
		return err;
	dump = kbr_nl_dump_of(cb);
	view = kzalloc(sizeof(*view), GFP_KERNEL);
	extack = kzalloc(sizeof(*extack), GFP_KERNEL);
	dump->view = view;
	if (!view || !extack) {
		kfree(extack);
		kbroker_nl_dump_done(cb);
		return -ENOMEM;
	}
	view->owner = -1;
	view->asked = name;
	view->start = (struct kbr_group_place){
		.kind = kind, .group.len = -1, .topic.at = "", .partition = -1,
	};
	if (!dump->error && name) {
		if (!dump->broker) {
			NL_SET_ERR_MSG(extack, "no broker is running in this network namespace");
			dump->error = -ENODEV;
		} else {
			dump->error = kbr_nl_check_text(name, extack);
		}
		dump->why = extack->_msg;
		dump->bad = extack->bad_attr;
		view->start.one = true;
		view->start.group.at = view->name;
		view->start.group.len = nla_strscpy(view->name, name, sizeof(view->name));
	}
	view->done = !dump->broker;
	kfree(extack);
	return 0;
}

static int kbr_nl_view_look(struct kbr_broker *broker, struct kbr_nl_view *view)
{
	int count;

	kbr_wire_writer_free(&view->looked);
	/* KBR_GROUP_QUEUES_MAX and KBR_GROUP_JOBS_MAX bound it. */
	kbr_wire_writer_init(&view->looked, INT_MAX, false);
	count = kbr_share_look(broker, &view->page.r, view->page.left, view->jobs, &view->looked);
	kbr_wire_reader_init(&view->page.r, view->looked.buf, view->looked.len, false);
	view->page.left = max(count, 0);
	return min(count, 0);
}

/* The next page, of this broker or of the next one; or nothing is left. 0 or -errno. */
static int kbr_nl_view_turn(struct kbr_nl_dump *dump, struct kbr_nl_view *view)
{
	struct kbr_group_place *from = &view->start;
	bool goes_on = view->page.buf && view->page.more;
	int err;

	if (goes_on) {
		from = &view->page.next;
	} else if (view->page.buf) {
		view->owner = view->start.one ? -1 :
			      kbr_group_next_coordinator(dump->broker, view->owner);
		view->done = view->owner < 0;
		if (view->done)
			return 0;
	}
	err = kbr_group_page_get(dump->broker, view->owner, from, &view->page, &view->why);
	if (!err && view->start.kind == KBR_GROUP_VIEW_QUEUES)
		err = kbr_nl_view_look(dump->broker, view);
	/* It was deleted while it was shown. */
	if (err == -ENOENT && goes_on) {
		view->done = true;
		err = 0;
	}
	return err;
}

/* Is there an entry to be shown? 1, 0 or -errno, which is noted for the dump's end. */
static int kbr_nl_view_next(struct kbr_nl_dump *dump)
{
	struct kbr_nl_view *view = dump->view;
	int err = 0;

	while (!err && !view->done && !view->page.left) {
		err = kbr_nl_view_turn(dump, view);
		cond_resched();
	}
	if (!err)
		return !view->done;
	dump->error = err;
	dump->why = view->why.text[0] ? view->why.text : NULL;
	dump->bad = err == -ENOENT ? view->asked : NULL;
	return err;
}

typedef void (*kbr_nl_view_get)(struct kbr_wire_reader *r, struct kbr_nl_told *show);

static int kbr_nl_view_dump(struct sk_buff *skb, struct netlink_callback *cb,
			    kbr_nl_view_get get, kbr_nl_fill fill)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_view *view = dump->view;
	struct kbr_nl_told show = { .broker = dump->broker };
	struct kbr_wire_reader r;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && (err = kbr_nl_view_next(dump)) > 0) {
		r = view->page.r;
		get(&r, &show);
		show.owner = view->page.owner;
		err = kbr_nl_dump_put(skb, cb, fill, &show);
		if (err)
			break;
		view->page.r = r;
		view->page.left--;
	}
	if (dump->error)
		err = kbr_nl_dump_begin(cb, dump);
	return skb->len ?: err;
}

/* A worker sends the dump: it may wait for other brokers, or for a group whose holder writes to a file. */
static int kbr_nl_view_begin(struct netlink_callback *cb, kbr_nl_start start, kbr_nl_dumpit dumpit)
{
	return kbr_nl_deferred_dump(cb, start, dumpit, kbroker_nl_dump_done);
}

static int kbr_nl_group_start(struct netlink_callback *cb)
{
	return kbr_nl_view_start(cb, KBR_GROUP_VIEW_GROUPS);
}

/** kbroker_nl_group_dump_start() - begin a dump of groups */
int kbroker_nl_group_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_group_start, kbroker_nl_group_get_dumpit);
}

static void kbr_nl_view_get_group(struct kbr_wire_reader *r, struct kbr_nl_told *show)
{
	kbr_group_get_told(r, &show->group);
}

/** kbroker_nl_group_get_dumpit() - groups, broker by broker, in the order of their names */
int kbroker_nl_group_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_group, kbr_nl_group_fill_told);
}

static int kbr_nl_group_member_start(struct netlink_callback *cb)
{
	return kbr_nl_view_start(cb, KBR_GROUP_VIEW_MEMBERS);
}

/** kbroker_nl_group_member_dump_start() - begin a dump of members */
int kbroker_nl_group_member_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_group_member_start, kbroker_nl_group_member_get_dumpit);
}

static void kbr_nl_view_get_member(struct kbr_wire_reader *r, struct kbr_nl_told *show)
{
	kbr_group_get_member(r, &show->member);
}

/** kbroker_nl_group_member_get_dumpit() - members, group by group */
int kbroker_nl_group_member_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_member, kbr_nl_group_fill_member);
}

static int kbr_nl_group_offset_start(struct netlink_callback *cb)
{
	return kbr_nl_view_start(cb, KBR_GROUP_VIEW_OFFSETS);
}

/** kbroker_nl_group_offset_dump_start() - begin a dump of offsets */
int kbroker_nl_group_offset_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_group_offset_start, kbroker_nl_group_offset_get_dumpit);
}

static void kbr_nl_view_get_offset(struct kbr_wire_reader *r, struct kbr_nl_told *show)
{
	kbr_group_get_offset(r, &show->offset);
}

/** kbroker_nl_group_offset_get_dumpit() - offsets, group by group, by topic and partition */
int kbroker_nl_group_offset_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_offset, kbr_nl_group_fill_offset);
}

/* ---- share groups ---- */

static int kbr_nl_queue_start(struct netlink_callback *cb)
{
	int err = kbr_nl_view_start(cb, KBR_GROUP_VIEW_QUEUES);
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);

	if (err)
		return err;
	dump->view->jobs = kbr_nl_dump_cmd(cb) == KBROKER_CMD_JOB_GET;
	/* An older broker would close the connection at such a question. */
	dump->view->done = !dump->broker || !kbr_share_groups_enabled(dump->broker);
	return 0;
}

/** kbroker_nl_queue_dump_start() - begin a dump of the partitions or the jobs of share groups */
int kbroker_nl_queue_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_queue_start, kbr_nl_dump_cmd(cb) == KBROKER_CMD_JOB_GET ?
				 kbroker_nl_job_get_dumpit : kbroker_nl_queue_get_dumpit);
}

/* Queues and jobs have the same numbers for these. */
static int kbr_nl_queue_put_names(struct sk_buff *skb, const struct kbr_nl_told *show)
{
	static_assert((int)KBROKER_A_QUEUE_PARTITION == (int)KBROKER_A_JOB_PARTITION);

	return kbr_nl_group_put_names(skb, KBROKER_A_QUEUE_BROKER, KBROKER_A_QUEUE_GROUP, show->broker,
				      &show->queue.group) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_QUEUE_TOPIC, &show->queue.topic) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_QUEUE_PARTITION, show->queue.partition);
}

static int kbr_nl_queue_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_told *show = obj;
	const struct kbr_group_queue_told *told = &show->queue;
	int i, err = kbr_nl_queue_put_names(skb, show);
	char topic[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_share_config config;

	kbr_share_config_get(show->broker, &told->group, told->flags, &config);
	if (!config.dead_topic[0] && !kbr_str_copy(&told->topic, topic, sizeof(topic)))
		kbr_dead_letter_topic(config.dead_topic, topic, &told->group);
	if (!err && config.rules.dead_letters)
		err = nla_put_string(skb, KBROKER_A_QUEUE_DEAD_TOPIC, config.dead_topic);
	if (!err && told->stuck.len)
		err = kbr_nl_put_str(skb, KBROKER_A_QUEUE_DEAD_ERROR, &told->stuck);
	for (i = 0; i < KBR_FIGURES && !err; i++)
		if (told->figures[i] >= 0)
			err = kbr_nl_put_u64(skb, KBR_FIGURE_FIRST + i, told->figures[i]);
	return err;
}

static void kbr_nl_view_get_queue(struct kbr_wire_reader *r, struct kbr_nl_told *show)
{
	kbr_group_get_queue(r, &show->queue);
}

/** kbroker_nl_queue_get_dumpit() - partitions of share groups, group by group */
int kbroker_nl_queue_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_queue, kbr_nl_queue_fill);
}

static int kbr_nl_job_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_told *show = obj;
	const struct kbr_group_job_told *job = &show->job;

	return kbr_nl_queue_put_names(skb, show) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_JOB_OFFSET, job->offset) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_JOB_COUNT, job->count) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_JOB_DELIVERIES, job->deliveries) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_JOB_NAME, &job->name) ?:
	       (job->node >= 0 ? kbr_nl_put_u32(skb, KBROKER_A_JOB_PID, job->pid) : 0) ?:
	       (job->node >= 0 && show->owner >= 0 ? kbr_nl_put_u32(skb, KBROKER_A_JOB_NODE, job->node) : 0);
}

static void kbr_nl_view_get_job(struct kbr_wire_reader *r, struct kbr_nl_told *show)
{
	show->queue.group = kbr_get_string(r);
	show->queue.topic = kbr_get_string(r);
	show->queue.partition = kbr_get_s32(r);
	kbr_group_get_job(r, &show->job);
}

/** kbroker_nl_job_get_dumpit() - jobs that are being worked on, partition by partition */
int kbroker_nl_job_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_job, kbr_nl_job_fill);
}
