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

#include "codec/dead_letter.h"
#include "groups/group_config.h"
#include "kbr_genetlink.h"
#include "netlink/nl.h"
#include "netlink/nl_deferred.h"
#include "ops/group_remote.h"
#include "ops/group_view.h"
#include "share/look.h"

/* KBR_NL_DEFERRED_ATTRS must match the highest attribute of each request that is handed to the worker. */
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
 * struct kbr_nl_view - the state of a dump of groups
 * @start: the position at which each broker's pages begin
 * @name: storage for the group name in @start
 * @asked: the request's attribute with the group name, or NULL
 * @page: the page that is being dumped
 * @looked: for share groups, the partition leaders' responses, which @page reads instead of its own entries
 * @jobs: the dump lists jobs instead of partitions
 * @owner: node.id of the broker whose groups are being dumped; -1: this broker
 * @done: the dump is complete
 * @why: the reason if the dump ended with an error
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
 * struct kbr_nl_view_entry - an entry of a page, to be shown
 * @broker: this broker
 * @owner: node.id of the broker that coordinates the group, -1 standalone
 * @group: the entry in a dump of groups
 * @member: the entry in a dump of members
 * @offset: the entry in a dump of offsets
 * @queue: the entry in a dump of share partitions; with @job only its names are set
 * @run: the entry in a dump of unfinished jobs
 * @job: jobs of @queue
 */
struct kbr_nl_view_entry {
	struct kbr_broker *broker;
	s32 owner;
	union {
		struct kbr_group_view_entry group;
		struct kbr_group_member_view_entry member;
		struct kbr_group_offset_view_entry offset;
		struct kbr_group_queue_view_entry queue;
		struct kbr_share_run run;
	};
	struct kbr_group_job_view_entry job;
};

/* Put a client-supplied string, up to its first NUL. An empty or null string is left out. */
static int kbr_nl_group_put_text(struct sk_buff *skb, int type, const struct kbr_str *text)
{
	struct kbr_str part = *text;

	if (text->len <= 0)
		return 0;
	part.len = strnlen(text->at, min(text->len, KBR_GROUP_TEXT_MAX));
	return kbr_nl_put_str(skb, type, &part);
}

/* Put the names of the broker and of the group. */
static int kbr_nl_group_put_names(struct sk_buff *skb, int broker_type, int name_type,
				  const struct kbr_broker *broker, const struct kbr_str *name)
{
	return nla_put_string(skb, broker_type, broker->name) ?:
	       kbr_nl_group_put_text(skb, name_type, name);
}

/* ---- attributes ---- */

static int kbr_nl_group_fill_view_entry(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_view_entry *show = obj;
	const struct kbr_group_view_entry *entry = &show->group;
	int err;

	err = kbr_nl_group_put_names(skb, KBROKER_A_GROUP_BROKER, KBROKER_A_GROUP_NAME,
				     show->broker, &entry->name) ?:
	      nla_put_u8(skb, KBROKER_A_GROUP_KIND, entry->kind) ?:
	      nla_put_u8(skb, KBROKER_A_GROUP_STATE, entry->state) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_GENERATION, entry->generation) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBERS, entry->members) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_OFFSETS, entry->offsets) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_PROTOCOL_TYPE, &entry->protocol_type) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_PROTOCOL, &entry->protocol) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_LEADER, &entry->leader) ?:
	      kbr_nl_put_u64(skb, KBROKER_A_GROUP_STATE_MS, entry->state_ms) ?:
	      kbr_nl_put_u64(skb, KBROKER_A_GROUP_BYTES, entry->bytes);
	if (!err && show->owner >= 0)
		err = kbr_nl_put_u32(skb, KBROKER_A_GROUP_COORDINATOR, show->owner);
	return err ? -EMSGSIZE : 0;
}

/** kbr_nl_group_fill() - attributes of a struct kbr_nl_group; takes the group's lock */
int kbr_nl_group_fill(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_group *group = obj;
	struct kbr_nl_view_entry show = {
		.broker = group->broker,
		.owner = kbr_cluster_is_member(group->broker) ? READ_ONCE(group->broker->id) : -1,
	};
	int err;

	kbr_group_lock(group->group);
	kbr_group_tell_locked(group->group, &show.group);
	err = kbr_nl_group_fill_view_entry(skb, &show);
	kbr_group_unlock(group->group);
	return err;
}

static int kbr_nl_group_fill_client(struct sk_buff *skb, const struct kbr_group_member_view_entry *entry)
{
	return kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_ID, &entry->id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_INSTANCE_ID, &entry->instance_id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_CLIENT_ID, &entry->client_id) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_GROUP_MEMBER_HOST, &entry->client_host) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_SESSION_TIMEOUT_MS,
			      entry->session_timeout_ms) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_REBALANCE_TIMEOUT_MS,
			      entry->rebalance_timeout_ms) ?:
	       (entry->assignment.len ? nla_put(skb, KBROKER_A_GROUP_MEMBER_ASSIGNMENT,
						entry->assignment.len, entry->assignment.at) : 0);
}

static int kbr_nl_group_fill_device(struct sk_buff *skb, const struct kbr_group_member_view_entry *entry)
{
	char id[TASK_COMM_LEN + 32], comm[TASK_COMM_LEN], topic[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_wire_reader list = entry->list;
	u32 i;

	if (kbr_str_copy(&entry->comm, comm, sizeof(comm)) ||
	    kbr_str_copy(&entry->topic, topic, sizeof(topic)))
		return 0;	/* skip a malformed entry: no process or topic has such a name */
	snprintf(id, sizeof(id), "%s-%d-%u", comm, entry->pid, entry->nth);
	if (nla_put_string(skb, KBROKER_A_GROUP_MEMBER_ID, id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_PID, entry->pid) ||
	    nla_put_string(skb, KBROKER_A_GROUP_MEMBER_COMM, comm) ||
	    (entry->node >= 0 && kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_NODE, entry->node)) ||
	    nla_put_string(skb, KBROKER_A_GROUP_MEMBER_TOPIC, topic))
		return -EMSGSIZE;
	for (i = 0; i < entry->count; i++)
		if (kbr_nl_put_u32(skb, KBROKER_A_GROUP_MEMBER_PARTITION, kbr_get_s32(&list)))
			return -EMSGSIZE;
	return 0;
}

static int kbr_nl_group_fill_member(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_view_entry *show = obj;
	const struct kbr_group_member_view_entry *entry = &show->member;

	if (kbr_nl_group_put_names(skb, KBROKER_A_GROUP_MEMBER_BROKER, KBROKER_A_GROUP_MEMBER_GROUP,
				   show->broker, &entry->group))
		return -EMSGSIZE;
	return (entry->device ? kbr_nl_group_fill_device(skb, entry) :
			       kbr_nl_group_fill_client(skb, entry)) ? -EMSGSIZE : 0;
}

/*
 * If the coordinator does not know the whole lag, take it from the local log. Only this adds a
 * lower bound of the lag in time, so user space can recognize one by this broker's local start.
 */
static void kbr_nl_group_place(const struct kbr_nl_view_entry *show, struct kbr_group_offset_view_entry *entry)
{
	char name[KBR_TOPIC_NAME_MAX + 1];

	if ((!entry->placed || entry->lag_ms < 0) &&
	    !kbr_str_copy(&entry->topic, name, sizeof(name)))
		kbr_group_tell_place(show->broker, name, entry, true);
}

static int kbr_nl_group_fill_offset(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_view_entry *show = obj;
	struct kbr_group_offset_view_entry *entry = &show->offset;
	int err;

	kbr_nl_group_place(show, entry);
	err = kbr_nl_group_put_names(skb, KBROKER_A_GROUP_OFFSET_BROKER, KBROKER_A_GROUP_OFFSET_GROUP,
				     show->broker, &entry->group) ?:
	      kbr_nl_group_put_text(skb, KBROKER_A_GROUP_OFFSET_TOPIC, &entry->topic) ?:
	      kbr_nl_put_u32(skb, KBROKER_A_GROUP_OFFSET_PARTITION, entry->partition);
	if (!err && entry->offset >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_OFFSET, entry->offset) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_COMMIT_MS, entry->commit_ms);
	if (!err && entry->offset >= 0 && entry->expire_ms >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_EXPIRE_MS, entry->expire_ms);
	if (!err && entry->placed)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_POSITION, entry->from) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LOG_START, entry->start) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_HIGH_WATERMARK, entry->end) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_RECORDS, entry->lag) ?:
		      kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_BYTES, entry->lag_bytes);
	/* Records below the high watermark that do not count as lag are held back from readers. */
	if (!err && entry->placed && entry->end - entry->from > entry->lag)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_HELD_RECORDS,
				     entry->end - entry->from - entry->lag);
	if (!err && entry->placed && entry->lag_ms >= 0)
		err = kbr_nl_put_u64(skb, KBROKER_A_GROUP_OFFSET_LAG_MS, entry->lag_ms);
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
	struct kbr_nl_view_entry show = { .broker = kbr_nl_broker(info) };
	struct kbr_group_page page = {};
	struct kbr_refusal why = {};
	int err;

	err = kbr_group_page_get(show.broker, -1, &place, &page, &why);
	if (!err && !page.left)
		err = kbr_refuse(&why, -ENOENT, 0, "the group does not exist");
	if (!err) {
		kbr_group_get_view_entry(&page.r, &show.group);
		show.owner = page.owner;
		err = kbr_nl_reply(info, kbr_nl_group_fill_view_entry, &show);
	} else {
		err = kbr_nl_refused(info, err, &why, name, 0);
	}
	kbr_group_page_free(&page);
	return err;
}

/* Runs in the worker. The core has dropped the request's references by now, so look the objects up again. */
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

/** kbr_nl_view_free() - free the state of a dump of groups; @view may be NULL */
void kbr_nl_view_free(struct kbr_nl_view *view)
{
	if (!view)
		return;
	kbr_group_page_free(&view->page);
	kbr_wire_writer_free(&view->looked);
	kfree(view);
}

/* Set up the state for a dump of groups in the view @kind. */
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
	/* No limit is needed here: KBR_GROUP_QUEUES_MAX and KBR_GROUP_JOBS_MAX bound the size. */
	kbr_wire_writer_init(&view->looked, INT_MAX, false);
	count = kbr_share_look(broker, &view->page.r, view->page.left, view->jobs, &view->looked);
	kbr_wire_reader_init(&view->page.r, view->looked.buf, view->looked.len, false);
	view->page.left = max(count, 0);
	return min(count, 0);
}

/* Get the next page, from the same coordinator or the next one, or set @view->done. Return: 0 or -errno. */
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
	/* The group was deleted during the dump, which is not an error. */
	if (err == -ENOENT && goes_on) {
		view->done = true;
		err = 0;
	}
	return err;
}

/* Return: 1 if an entry is available; 0 at the end; -errno, which is also saved for the dump's last message. */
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

typedef void (*kbr_nl_view_get)(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show);

static int kbr_nl_view_dump(struct sk_buff *skb, struct netlink_callback *cb,
			    kbr_nl_view_get get, kbr_nl_fill fill)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_view *view = dump->view;
	struct kbr_nl_view_entry show = { .broker = dump->broker };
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

/* Defer the dump: it may wait for other brokers, or for a group lock that is held during a write. */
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

static void kbr_nl_view_get_group(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
{
	kbr_group_get_view_entry(r, &show->group);
}

/** kbroker_nl_group_get_dumpit() - groups, broker by broker, in the order of their names */
int kbroker_nl_group_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_group, kbr_nl_group_fill_view_entry);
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

static void kbr_nl_view_get_member(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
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

static void kbr_nl_view_get_offset(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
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
	dump->view->done = !dump->broker;
	return 0;
}

/** kbroker_nl_queue_dump_start() - begin a dump of the partitions or the jobs of share groups */
int kbroker_nl_queue_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_queue_start, kbr_nl_dump_cmd(cb) == KBROKER_CMD_JOB_GET ?
				 kbroker_nl_job_get_dumpit : kbroker_nl_queue_get_dumpit);
}

/* Put the broker, group, topic and partition. These attributes have the same numbers for queues and jobs. */
static int kbr_nl_queue_put_names(struct sk_buff *skb, const struct kbr_nl_view_entry *show)
{
	static_assert((int)KBROKER_A_QUEUE_PARTITION == (int)KBROKER_A_JOB_PARTITION);

	return kbr_nl_group_put_names(skb, KBROKER_A_QUEUE_BROKER, KBROKER_A_QUEUE_GROUP, show->broker,
				      &show->queue.group) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_QUEUE_TOPIC, &show->queue.topic) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_QUEUE_PARTITION, show->queue.partition);
}

static_assert(KBROKER_DEFAULTS_QUEUE == KBR_SHARE_QUEUE && KBROKER_DEFAULTS_MAY_CREATE == KBR_SHARE_MAY_CREATE);

static int kbr_nl_queue_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_view_entry *show = obj;
	const struct kbr_group_queue_view_entry *entry = &show->queue;
	int i, err = kbr_nl_queue_put_names(skb, show);
	char topic[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_group_config config;

	kbr_group_config_get(show->broker, &entry->group, entry->flags, &config);
	if (!config.dead_topic[0] && !kbr_str_copy(&entry->topic, topic, sizeof(topic)))
		kbr_dead_letter_topic(config.dead_topic, topic, &entry->group);
	if (!err && config.rules.dead_letters)
		err = nla_put_string(skb, KBROKER_A_QUEUE_DEAD_TOPIC, config.dead_topic);
	if (!err && entry->stuck.len)
		err = kbr_nl_put_str(skb, KBROKER_A_QUEUE_DEAD_ERROR, &entry->stuck);
	for (i = 0; i < KBR_FIGURES && !err; i++)
		if (entry->figures[i] >= 0)
			err = kbr_nl_put_u64(skb, KBR_FIGURE_FIRST + i, entry->figures[i]);
	return err ?: kbr_nl_put_u64(skb, KBROKER_A_QUEUE_DEFAULTS,
				     (entry->flags & KBR_SHARE_QUEUE) | KBR_SHARE_MAY_CREATE);
}

static void kbr_nl_view_get_queue(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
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
	const struct kbr_nl_view_entry *show = obj;
	const struct kbr_group_job_view_entry *job = &show->job;

	return kbr_nl_queue_put_names(skb, show) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_JOB_OFFSET, job->offset) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_JOB_COUNT, job->count) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_JOB_DELIVERIES, job->deliveries) ?:
	       kbr_nl_group_put_text(skb, KBROKER_A_JOB_NAME, &job->name) ?:
	       (job->node >= 0 ? kbr_nl_put_u32(skb, KBROKER_A_JOB_PID, job->pid) : 0) ?:
	       (job->node >= 0 && show->owner >= 0 ? kbr_nl_put_u32(skb, KBROKER_A_JOB_NODE, job->node) : 0);
}

static void kbr_nl_view_get_job(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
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

static int kbr_nl_run_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_share_run *run = &((struct kbr_nl_view_entry *)obj)->run;
	int err = kbr_nl_put_u64(skb, KBROKER_A_JOB_OFFSET, run->first);

	static_assert((int)KBR_JOB_UNREAD == (int)KBROKER_JOB_STATE_UNREAD);
	if (err || !run->count)
		return err;
	return kbr_nl_put_u32(skb, KBROKER_A_JOB_COUNT, run->count) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_JOB_DELIVERIES, run->deliveries) ?:
	       nla_put_u8(skb, KBROKER_A_JOB_STATE, run->state) ?:
	       (run->state == KBR_JOB_DELAYED ? kbr_nl_put_u64(skb, KBROKER_A_JOB_DUE_MS, run->due) : 0);
}

static void kbr_nl_view_get_run(struct kbr_wire_reader *r, struct kbr_nl_view_entry *show)
{
	kbr_share_run_read(r, &show->run);
}

/** kbroker_nl_backlog_get_dumpit() - the unfinished jobs of one partition, by offset */
int kbroker_nl_backlog_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	return kbr_nl_view_dump(skb, cb, kbr_nl_view_get_run, kbr_nl_run_fill);
}

static int kbr_nl_backlog_start(struct netlink_callback *cb)
{
	int err = kbr_nl_view_start(cb, KBR_GROUP_VIEW_RUNS);
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);

	if (err || dump->error)
		return err;
	dump->view->start.topic = (struct kbr_str) { dump->topic, strlen(dump->topic) };
	dump->view->start.partition = dump->one_partition;
	if (!dump->view->start.one || dump->one_partition < 0) {
		dump->error = -EINVAL;
		dump->why = "the request needs a group, a topic and a partition";
	}
	return 0;
}

/** kbroker_nl_backlog_dump_start() - begin a dump of unfinished jobs */
int kbroker_nl_backlog_dump_start(struct netlink_callback *cb)
{
	return kbr_nl_view_begin(cb, kbr_nl_backlog_start, kbroker_nl_backlog_get_dumpit);
}
