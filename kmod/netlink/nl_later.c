// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink: requests that wait for another broker. The core calls handlers with
 * generic netlink's lock held. If one of them waited, so would the registration of any
 * family, and all requests behind that. So a worker handles these requests and replies
 * in place of the core. Requests of one socket are handled in order.
 */
#include <linux/file.h>
#include <linux/list.h>
#include <linux/slab.h>
#include <linux/uidgid.h>
#include <linux/workqueue.h>
#include <net/net_namespace.h>
#include <net/sock.h>

#include "base/kunit.h"
#include "kbr_genetlink.h"
#include "netlink/nl_later.h"

/* Requests of all users, and handled at the same time: more than one user may have */
#define KBR_NL_LATER_MAX	1024
#define KBR_NL_LATER_ACTIVE	(4 * KBR_NL_LATER_USER_MAX)

/**
 * struct kbr_nl_later_dump - what the core keeps for a dump
 * @info: where the dump's functions look for the attributes
 * @attrs: likewise
 * @done: the dump's own
 */
struct kbr_nl_later_dump {
	struct genl_dumpit_info info;
	struct nlattr *attrs[KBR_NL_LATER_ATTRS];
	int (*done)(struct netlink_callback *cb);
};

/**
 * struct kbr_nl_later - a request that was handed over
 * @node: in kbr_nl_later_jobs
 * @work: handles it; queued when it is the first of its socket
 * @sk: the socket that it came from, a reference
 * @uid: that socket's owner
 * @net: its namespace, a reference
 * @skb: the request, a reference
 * @acked: a clone that still begins with the request. The core pulls that off @skb, and
 *	netlink_ack() of Linux 6.1 warns of a refused attribute that is not in its skb
 * @nlh: its header
 * @extack: of the answer
 * @info: for @doit
 * @attrs: of @info
 * @doit: handles it, or NULL:
 * @start: begins the dump
 * @dumpit: goes on with it
 * @dump: for the core; NULL once that has it
 */
struct kbr_nl_later {
	struct list_head node;
	struct work_struct work;
	struct sock *sk;
	kuid_t uid;
	struct net *net;
	struct sk_buff *skb;
	struct sk_buff *acked;
	struct nlmsghdr *nlh;
	struct netlink_ext_ack extack;
	struct genl_info info;
	struct nlattr *attrs[KBR_NL_LATER_ATTRS];
	kbr_nl_doit doit;
	kbr_nl_start start;
	kbr_nl_dumpit dumpit;
	struct kbr_nl_later_dump *dump;
};

static struct workqueue_struct *kbr_nl_later_wq;
/* Guards the list; innermost */
static DEFINE_SPINLOCK(kbr_nl_later_lock);
static LIST_HEAD(kbr_nl_later_jobs);

/* ---- the worker ---- */

/* Ask the dump for a part that has no room: -EMSGSIZE if it has an object, otherwise what it ends with. */
static int kbr_nl_later_probe(struct kbr_nl_later *job, struct netlink_callback *cb)
{
	struct sk_buff *skb = alloc_skb(0, GFP_KERNEL);
	int err;

	if (!skb)
		return -ENOMEM;
	skb_reserve(skb, skb_tailroom(skb));
	cb->extack = &job->extack;
	err = job->dumpit(skb, cb);
	cb->extack = NULL;
	consume_skb(skb);
	return err;
}

/* NLMSG_DONE with @result. The reason is always added: a module cannot see NETLINK_EXT_ACK. 0 or -errno. */
static int kbr_nl_later_send_end(struct kbr_nl_later *job, int result)
{
	const char *why = result ? job->extack._msg : NULL;
	const void *bad = result ? job->extack.bad_attr : NULL;
	struct sk_buff *skb = nlmsg_new(NLMSG_DEFAULT_SIZE, GFP_KERNEL);
	u32 portid = NETLINK_CB(job->skb).portid;
	struct nlmsghdr *nlh;

	if (!skb)
		return -ENOMEM;
	nlh = nlmsg_put(skb, portid, job->nlh->nlmsg_seq, NLMSG_DONE, sizeof(result),
			NLM_F_MULTI | (why || bad ? NLM_F_ACK_TLVS : 0));
	if (!nlh || (why && nla_put_string(skb, NLMSGERR_ATTR_MSG, why)) ||
	    (bad && nla_put_u32(skb, NLMSGERR_ATTR_OFFS, bad - (void *)job->nlh))) {
		nlmsg_free(skb);
		return -EMSGSIZE;
	}
	memcpy(nlmsg_data(nlh), &result, sizeof(result));
	nlmsg_end(skb, nlh);
	return genlmsg_unicast(job->net, skb, portid);
}

/*
 * The core must not end a dump in the worker. It sends NLMSG_DONE before it notes the end, so a reader
 * that is quick tries to continue the dump, and its socket gets EINVAL. A dump without objects
 * therefore ends here, before the core runs it. One with objects ends in its reader's recvmsg().
 */
static int kbr_nl_later_start(struct netlink_callback *cb)
{
	struct kbr_nl_later *job = cb->data;
	int err;

	cb->data = &job->dump->info;
	err = job->start(cb);
	if (err)
		return err;
	err = kbr_nl_later_probe(job, cb);
	if (err == -EMSGSIZE) {
		job->dump = NULL;	/* kbr_nl_later_done() frees it */
		return 0;
	}
	err = kbr_nl_later_send_end(job, err);
	/* It may point into what the dump frees now. */
	job->extack._msg = NULL;
	job->dump->done(cb);
	return err ?: -EINTR;
}

static int kbr_nl_later_done(struct netlink_callback *cb)
{
	struct kbr_nl_later_dump *dump = container_of(cb->data, struct kbr_nl_later_dump, info);
	int ret = dump->done(cb);

	kfree(dump);
	return ret;
}

static int kbr_nl_later_run_dump(struct kbr_nl_later *job)
{
	struct netlink_dump_control control = {
		.start = kbr_nl_later_start,
		.dump = job->dumpit,
		.done = kbr_nl_later_done,
		.data = job,
		.module = THIS_MODULE,
	};

	return netlink_dump_start(job->net->genl_sock, job->skb, job->nlh, &control);
}

static void kbr_nl_later_free(struct kbr_nl_later *job)
{
	kfree(job->dump);
	/* First: only the original knows how to free a large request. */
	consume_skb(job->acked);
	/* It is charged to the namespace's own socket. */
	consume_skb(job->skb);
	sock_put(job->sk);
	put_net(job->net);
	kfree(job);
}

/* The next of the same socket may go. */
static void kbr_nl_later_end(struct kbr_nl_later *job)
{
	struct kbr_nl_later *next;

	spin_lock(&kbr_nl_later_lock);
	list_del(&job->node);
	list_for_each_entry(next, &kbr_nl_later_jobs, node) {
		if (next->sk != job->sk)
			continue;
		queue_work(kbr_nl_later_wq, &next->work);
		break;
	}
	spin_unlock(&kbr_nl_later_lock);
	kbr_nl_later_free(job);
}

/*
 * Keep the socket open: a dump that began while it is being closed would have no
 * end. False: it is closed. @file: for fput(), NULL: the kernel's own has none.
 */
static bool kbr_nl_later_hold(struct sock *sk, struct file **file)
{
	bool open;

	read_lock_bh(&sk->sk_callback_lock);
	open = sk->sk_socket;
	*file = open ? sk->sk_socket->file : NULL;
	if (*file)
		open = kbr_compat_get_file(*file);
	read_unlock_bh(&sk->sk_callback_lock);
	return open;
}

static void kbr_nl_later_work(struct work_struct *work)
{
	struct kbr_nl_later *job = container_of(work, struct kbr_nl_later, work);
	struct file *file;
	int err;

	if (!kbr_nl_later_hold(job->sk, &file)) {
		kbr_nl_later_end(job);
		return;
	}
	err = job->doit ? job->doit(job->skb, &job->info) : kbr_nl_later_run_dump(job);
	/* As the core does it: -EINTR is a dump that has begun. */
	if (err != -EINTR && (err || (job->nlh->nlmsg_flags & NLM_F_ACK)))
		netlink_ack(job->acked, job->nlh, err, &job->extack);
	kbr_nl_later_end(job);
	if (file)
		fput(file);
}

/* ---- handing over ---- */

/* 0; -EBUSY too many wait. */
static int kbr_nl_later_queue(struct kbr_nl_later *job)
{
	unsigned int all = 0, users = 0;
	struct kbr_nl_later *other;
	bool first = true;
	int err = 0;

	spin_lock(&kbr_nl_later_lock);
	list_for_each_entry(other, &kbr_nl_later_jobs, node) {
		all++;
		users += uid_eq(other->uid, job->uid);
		first &= other->sk != job->sk;
	}
	if (all >= KBR_NL_LATER_MAX || users >= KBR_NL_LATER_USER_MAX) {
		err = -EBUSY;
	} else {
		list_add_tail(&job->node, &kbr_nl_later_jobs);
		if (first)
			queue_work(kbr_nl_later_wq, &job->work);
	}
	spin_unlock(&kbr_nl_later_lock);
	return err;
}

static struct kbr_nl_later *kbr_nl_later_new(struct sk_buff *skb, const struct nlmsghdr *nlh)
{
	struct kbr_nl_later *job = kzalloc(sizeof(*job), GFP_KERNEL_ACCOUNT);

	if (!job)
		return NULL;
	job->acked = skb_clone(skb, GFP_KERNEL);
	if (!job->acked) {
		kfree(job);
		return NULL;
	}
	job->acked->sk = skb->sk;
	INIT_WORK(&job->work, kbr_nl_later_work);
	job->sk = NETLINK_CB(skb).sk;
	sock_hold(job->sk);
	job->uid = kbr_compat_sock_uid(job->sk);
	job->net = get_net(sock_net(skb->sk));
	job->skb = skb_get(skb);
	job->nlh = (struct nlmsghdr *)nlh;
	return job;
}

/* Hand it over. Returns what the core takes for "there is nothing to acknowledge". */
static int kbr_nl_later_submit(struct kbr_nl_later *job, struct netlink_ext_ack *extack)
{
	int err = kbr_nl_later_queue(job);

	if (!err)
		return -EINTR;
	kbr_nl_later_free(job);
	NL_SET_ERR_MSG(extack, "too many requests are waiting for other brokers; try again");
	return err;
}

int kbr_nl_later_do(struct sk_buff *skb, struct genl_info *info, kbr_nl_doit doit)
{
	struct kbr_nl_later *job = kbr_nl_later_new(skb, info->nlhdr);

	if (!job)
		return -ENOMEM;
	job->doit = doit;
	job->info = *info;
	job->info.attrs = job->attrs;
	job->info.extack = &job->extack;
	/* The core drops those references when this returns. */
	memset(job->info.user_ptr, 0, sizeof(job->info.user_ptr));
	memcpy(job->attrs, info->attrs, sizeof(job->attrs));
	return kbr_nl_later_submit(job, info->extack);
}
KBR_EXPORT_IF_KUNIT(kbr_nl_later_do);

int kbr_nl_later_dump(struct netlink_callback *cb, kbr_nl_start start, kbr_nl_dumpit dumpit,
		      kbr_nl_start done)
{
	struct kbr_nl_later *job = kbr_nl_later_new(cb->skb, cb->nlh);

	if (!job)
		return -ENOMEM;
	job->start = start;
	job->dumpit = dumpit;
	job->dump = kzalloc(sizeof(*job->dump), GFP_KERNEL_ACCOUNT);
	if (!job->dump) {
		kbr_nl_later_free(job);
		return -ENOMEM;
	}
	job->dump->done = done;
	memcpy(job->dump->attrs, kbr_compat_dump_attrs(cb), sizeof(job->dump->attrs));
	kbr_compat_set_dump_attrs(&job->dump->info, job->dump->attrs);
	return kbr_nl_later_submit(job, cb->extack);
}
KBR_EXPORT_IF_KUNIT(kbr_nl_later_dump);

/* ---- the module ---- */

int __init kbr_nl_later_init(void)
{
	kbr_nl_later_wq = alloc_workqueue("kbr-netlink", WQ_UNBOUND, KBR_NL_LATER_ACTIVE);
	return kbr_nl_later_wq ? 0 : -ENOMEM;
}

void kbr_nl_later_exit(void)
{
	destroy_workqueue(kbr_nl_later_wq);
}
