// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink requests that wait for another broker or a disk. The netlink core calls handlers with generic netlink's lock
 * held. A waiting handler would block the registration of any family, and all requests queued behind that. So a worker
 * handles these requests and replies in place of the core. The requests of one socket are handled in order.
 *
 * The worker also sends the parts of a dump itself. The core would hold the socket's mutex while
 * a part is made, and a second dump on that socket would wait for it with generic netlink's lock.
 */
#include <linux/file.h>
#include <linux/list.h>
#include <linux/slab.h>
#include <linux/uidgid.h>
#include <linux/wait_bit.h>
#include <linux/workqueue.h>
#include <net/net_namespace.h>
#include <net/sock.h>

#include "base/user_limit.h"
#include "kbr_genetlink.h"
#include "netlink/nl_deferred.h"

/* Limits for queued and for concurrently running requests of all users. Both exceed one user's limit. */
#define KBR_NL_DEFERRED_MAX	1024
#define KBR_NL_DEFERRED_ACTIVE	(4 * KBR_NL_DEFERRED_USER_MAX)
/* Netlink does not notify a module when a reader makes room, so dumps poll. The longest poll interval, jiffies */
#define KBR_NL_DEFERRED_PAUSE_MAX	(HZ / 4)

/**
 * struct kbr_nl_deferred - a request that was handed to the worker
 * @node: in kbr_nl_deferred_jobs
 * @work: handles the request; queued once the request is the first of its socket
 * @sk: a reference to the sender's socket
 * @uid: the socket's owner, against whose limit the request counts
 * @net: the namespace, a reference
 * @skb: the request, a reference
 * @acked: a clone that still begins with the request, which the core pulls off @skb. netlink_ack() of Linux 6.1 warns
 *	about a refused attribute that is outside its skb
 * @nlh: the header
 * @extack: extended ack for the reply
 * @info: for @doit
 * @attrs: storage for @info.attrs
 * @doit: the request's handler; NULL for a dump
 * @dumpit: fills the next part of the dump
 * @done: ends the dump
 * @cb: for @dumpit and @done: a copy of the core's callback state, taken after the dump's start
 * @pause: how long the dump last waited for its reader, jiffies
 */
struct kbr_nl_deferred {
	struct list_head node;
	struct delayed_work work;
	struct sock *sk;
	kuid_t uid;
	struct net *net;
	struct sk_buff *skb;
	struct sk_buff *acked;
	struct nlmsghdr *nlh;
	struct netlink_ext_ack extack;
	struct genl_info info;
	struct nlattr *attrs[KBR_NL_DEFERRED_ATTRS];
	kbr_nl_doit doit;
	kbr_nl_dumpit dumpit;
	kbr_nl_start done;
	struct netlink_callback cb;
	unsigned long pause;
};

static struct workqueue_struct *kbr_nl_deferred_wq;
/* Guards kbr_nl_deferred_jobs; the innermost lock */
static DEFINE_SPINLOCK(kbr_nl_deferred_lock);
static LIST_HEAD(kbr_nl_deferred_jobs);
/* The module is being unloaded (READ_ONCE) */
static bool kbr_nl_deferred_ending;

/* ---- dumps ---- */

/* Send NLMSG_DONE with @result. Always add the extack, because a module cannot test the socket's NETLINK_EXT_ACK. */
static int kbr_nl_deferred_send_end(struct kbr_nl_deferred *job, int result)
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
	nl_dump_check_consistent(&job->cb, nlh);
	nlmsg_end(skb, nlh);
	return genlmsg_unicast(job->net, skb, portid);
}

static size_t kbr_nl_deferred_part_size(const struct kbr_nl_deferred *job)
{
	return max_t(size_t, job->cb.min_dump_alloc, NLMSG_GOODSIZE);
}

/* Send the next part of a dump. Return: 1 if more follows; 0 at the end; -errno if sending failed. */
static int kbr_nl_deferred_send_part(struct kbr_nl_deferred *job)
{
	size_t size = kbr_nl_deferred_part_size(job);
	struct sk_buff *skb = alloc_skb(size, GFP_KERNEL);
	int ret;

	if (!skb)
		return -ENOMEM;
	/* Limit the part to the size of the core's parts, for which readers size their buffers. */
	skb_reserve(skb, skb_tailroom(skb) - size);
	/* A socket filter may read relative to these headers, and older kernels leave setting them to the sender. */
	skb_reset_network_header(skb);
	skb_reset_mac_header(skb);
	ret = job->dumpit(skb, &job->cb);
	if (ret > 0)
		return genlmsg_unicast(job->net, skb, NETLINK_CB(job->skb).portid) ?: 1;
	consume_skb(skb);
	return kbr_nl_deferred_send_end(job, ret);
}

/* Would the socket be at most half full with another part? Its allocation may be rounded up to twice its size. */
static bool kbr_nl_deferred_has_room(const struct kbr_nl_deferred *job)
{
	return sk_rmem_alloc_get(job->sk) + SKB_TRUESIZE(2 * kbr_nl_deferred_part_size(job)) <=
	       READ_ONCE(job->sk->sk_rcvbuf) / 2;
}

/* Send as many parts as the socket has room for. Returns as kbr_nl_deferred_send_part(). */
static int kbr_nl_deferred_run_dump(struct kbr_nl_deferred *job)
{
	int ret;

	if (READ_ONCE(kbr_nl_deferred_ending))
		return kbr_nl_deferred_send_end(job, -ESHUTDOWN);
	/* Wait for an empty socket, which is sure to accept a part even if it is small or events have overrun it. */
	if (sk_rmem_alloc_get(job->sk))
		return 1;
	job->pause = 0;
	do {
		ret = kbr_nl_deferred_send_part(job);
		cond_resched();
	} while (ret > 0 && kbr_nl_deferred_has_room(job) && !READ_ONCE(kbr_nl_deferred_ending));
	return ret;
}

/* ---- the worker ---- */

static void kbr_nl_deferred_free(struct kbr_nl_deferred *job)
{
	if (job->done)
		job->done(&job->cb);
	/* Free the clone first: only the original skb knows how to free a large request. */
	consume_skb(job->acked);
	/* The request is charged to the namespace's kernel socket, so free it before put_net(). */
	consume_skb(job->skb);
	sock_put(job->sk);
	put_net(job->net);
	kfree(job);
}

/* Finish @job, and start the next request of the same socket. */
static void kbr_nl_deferred_end(struct kbr_nl_deferred *job)
{
	struct kbr_nl_deferred *next;

	spin_lock(&kbr_nl_deferred_lock);
	list_del(&job->node);
	list_for_each_entry(next, &kbr_nl_deferred_jobs, node) {
		if (next->sk != job->sk)
			continue;
		queue_delayed_work(kbr_nl_deferred_wq, &next->work, 0);
		break;
	}
	spin_unlock(&kbr_nl_deferred_lock);
	smp_mb();	/* pairs with the one in prepare_to_wait() of kbr_nl_deferred_exit() */
	wake_up_var(&kbr_nl_deferred_jobs);
	kbr_nl_deferred_free(job);
}

/*
 * Keep the socket open, so that no other socket can take its port and receive the reply. Return: false if it is already
 * closed. *@file is for fput(), and NULL for a kernel socket.
 */
static bool kbr_nl_deferred_hold(struct sock *sk, struct file **file)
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

static void kbr_nl_deferred_work(struct work_struct *work)
{
	struct kbr_nl_deferred *job = container_of(to_delayed_work(work), struct kbr_nl_deferred, work);
	struct file *file;
	int ret;

	if (!kbr_nl_deferred_hold(job->sk, &file)) {
		kbr_nl_deferred_end(job);
		return;
	}
	ret = job->doit ? job->doit(job->skb, &job->info) : kbr_nl_deferred_run_dump(job);
	if (ret < 0 || (job->doit && (job->nlh->nlmsg_flags & NLM_F_ACK)))
		netlink_ack(job->acked, job->nlh, ret, &job->extack);
	if (ret > 0) {
		job->pause = min_t(unsigned long, 2 * job->pause ?: 1, KBR_NL_DEFERRED_PAUSE_MAX);
		queue_delayed_work(kbr_nl_deferred_wq, &job->work, job->pause);
	} else {
		kbr_nl_deferred_end(job);
	}
	if (file)
		fput(file);
}

/* ---- handing over ---- */

/* Return: 0; -EBUSY too many requests are queued. */
static int kbr_nl_deferred_queue(struct kbr_nl_deferred *job)
{
	unsigned int all = 0, users = 0;
	struct kbr_nl_deferred *other;
	bool first = true;
	int err = 0;

	spin_lock(&kbr_nl_deferred_lock);
	list_for_each_entry(other, &kbr_nl_deferred_jobs, node) {
		all++;
		users += uid_eq(other->uid, job->uid);
		first &= other->sk != job->sk;
	}
	/* Root is exempt from the total limit: unread dumps stay queued, and must not lock the administrator out. */
	if ((all >= KBR_NL_DEFERRED_MAX && !uid_eq(job->uid, GLOBAL_ROOT_UID)) || users >= KBR_NL_DEFERRED_USER_MAX) {
		err = -EBUSY;
	} else {
		list_add_tail(&job->node, &kbr_nl_deferred_jobs);
		if (first)
			queue_delayed_work(kbr_nl_deferred_wq, &job->work, 0);
	}
	spin_unlock(&kbr_nl_deferred_lock);
	return err;
}

static struct kbr_nl_deferred *kbr_nl_deferred_new(struct sk_buff *skb, const struct nlmsghdr *nlh)
{
	struct kbr_nl_deferred *job = kzalloc(sizeof(*job), GFP_KERNEL_ACCOUNT);

	if (!job)
		return NULL;
	job->acked = skb_clone(skb, GFP_KERNEL);
	if (!job->acked) {
		kfree(job);
		return NULL;
	}
	job->acked->sk = skb->sk;
	INIT_DELAYED_WORK(&job->work, kbr_nl_deferred_work);
	job->sk = NETLINK_CB(skb).sk;
	sock_hold(job->sk);
	job->uid = kbr_user_charged(kbr_compat_sock_uid(job->sk));
	job->net = get_net(sock_net(skb->sk));
	job->skb = skb_get(skb);
	job->nlh = (struct nlmsghdr *)nlh;
	return job;
}

/* Queue @job. On success return -EINTR, which tells the netlink core not to send an acknowledgement. */
static int kbr_nl_deferred_submit(struct kbr_nl_deferred *job, struct netlink_ext_ack *extack)
{
	int err = kbr_nl_deferred_queue(job);

	if (!err)
		return -EINTR;
	kbr_nl_deferred_free(job);
	NL_SET_ERR_MSG(extack, "too many requests are waiting for other brokers or a disk; try again");
	return err;
}

int kbr_nl_deferred_do(struct sk_buff *skb, struct genl_info *info, kbr_nl_doit doit)
{
	struct kbr_nl_deferred *job = kbr_nl_deferred_new(skb, info->nlhdr);

	if (!job)
		return -ENOMEM;
	job->doit = doit;
	job->info = *info;
	job->info.attrs = job->attrs;
	job->info.extack = &job->extack;
	/* The core drops the references in user_ptr[] when the handler returns. */
	memset(job->info.user_ptr, 0, sizeof(job->info.user_ptr));
	memcpy(job->attrs, info->attrs, sizeof(job->attrs));
	return kbr_nl_deferred_submit(job, info->extack);
}

int kbr_nl_deferred_dump(struct netlink_callback *cb, kbr_nl_start start, kbr_nl_dumpit dumpit,
			 kbr_nl_start done)
{
	struct kbr_nl_deferred *job;
	int err = start(cb);

	if (err)
		return err;
	job = kbr_nl_deferred_new(cb->skb, cb->nlh);
	if (!job) {
		done(cb);
		return -ENOMEM;
	}
	job->dumpit = dumpit;
	job->done = done;
	job->cb = *cb;
	/* The core frees its extack and data when the start callback returns. */
	job->cb.extack = &job->extack;
	job->cb.data = NULL;
	return kbr_nl_deferred_submit(job, cb->extack);
}

/* ---- the module ---- */

int __init kbr_nl_deferred_init(void)
{
	kbr_nl_deferred_wq = alloc_workqueue("kbr-netlink", WQ_UNBOUND, KBR_NL_DEFERRED_ACTIVE);
	return kbr_nl_deferred_wq ? 0 : -ENOMEM;
}

void kbr_nl_deferred_exit(void)
{
	WRITE_ONCE(kbr_nl_deferred_ending, true);
	wait_var_event(&kbr_nl_deferred_jobs, list_empty(&kbr_nl_deferred_jobs));
	destroy_workqueue(kbr_nl_deferred_wq);
}
