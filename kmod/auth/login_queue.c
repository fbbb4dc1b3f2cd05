// SPDX-License-Identifier: GPL-2.0-only
/* Logins that wait for a daemon; see login_queue.h. */
#include <linux/anon_inodes.h>
#include <linux/fs.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/kref.h>
#include <linux/module.h>
#include <linux/poll.h>
#include <linux/slab.h>
#include <linux/uaccess.h>
#include <linux/wait.h>
#include <net/ipv6.h>

#include "auth/login_queue.h"
#include "base/limits.h"
#include "broker/waiter.h"
#include "kbr_unaligned.h"

/* How long a broker's stop waits for the daemon to close the file, ms */
#define KBR_LOGIN_QUEUE_CLOSE_MS	2000

/**
 * struct kbr_login_queue - a broker's queue of logins for one daemon
 * @ref: the server and the open file hold one reference each
 * @read_size: size of the daemon's buffer, which is that of the largest job
 * @result_size: size of a result
 * @lock: guards all that follows
 * @waiting: jobs that the daemon has not read yet, by rank and then oldest first
 * @taken: jobs that the daemon has read
 * @count: number of jobs in both lists
 * @last_id: id of the newest job
 * @round: rank of the job that was read last
 * @open: the file is open
 * @stopped: the broker is stopping
 * @wait: wait queue for readers and for kbr_login_queue_stop()
 */
struct kbr_login_queue {
	struct kref ref;
	size_t read_size;
	size_t result_size;
	spinlock_t lock;
	struct list_head waiting;
	struct list_head taken;
	unsigned int count;
	u64 last_id;
	u64 round;
	bool open;
	bool stopped;
	wait_queue_head_t wait;
};

struct kbr_login_queue *kbr_login_queue_alloc(size_t read_size, size_t result_size)
{
	struct kbr_login_queue *queue = kzalloc(sizeof(*queue), GFP_KERNEL);

	if (!queue)
		return NULL;
	kref_init(&queue->ref);
	queue->read_size = read_size;
	queue->result_size = result_size;
	spin_lock_init(&queue->lock);
	INIT_LIST_HEAD(&queue->waiting);
	INIT_LIST_HEAD(&queue->taken);
	init_waitqueue_head(&queue->wait);
	return queue;
}

static void kbr_login_queue_free(struct kref *ref)
{
	kfree(container_of(ref, struct kbr_login_queue, ref));
}

void kbr_login_queue_put(struct kbr_login_queue *queue)
{
	if (queue)
		kref_put(&queue->ref, kbr_login_queue_free);
}

void kbr_login_queue_stop(struct kbr_login_queue *queue)
{
	spin_lock(&queue->lock);
	WRITE_ONCE(queue->stopped, true);
	spin_unlock(&queue->lock);
	wake_up_all(&queue->wait);
	wait_event_timeout(queue->wait, !READ_ONCE(queue->open),
			   msecs_to_jiffies(KBR_LOGIN_QUEUE_CLOSE_MS));
}

/* ---- the clients' side ---- */

/* Identify an IPv6 client by its /64 prefix, because one host can usually use every address in it. */
static u64 kbr_login_origin(const struct sockaddr_storage *peer)
{
	const struct in6_addr *in6 = &((const struct sockaddr_in6 *)peer)->sin6_addr;

	if (peer->ss_family == AF_INET)
		return ntohl(((const struct sockaddr_in *)peer)->sin_addr.s_addr);
	return ipv6_addr_v4mapped(in6) ? ntohl(in6->s6_addr32[3]) : get_unaligned_be64(in6);
}

static void kbr_login_remove_locked(struct kbr_login_queue *queue, struct kbr_login *login, int err)
{
	lockdep_assert_held(&queue->lock);
	list_del(&login->node);
	queue->count--;
	login->err = err;
}

/* Queue round robin by client address, so that a few hosts can neither delay the others nor fill the queue. */
static bool kbr_login_insert_locked(struct kbr_login_queue *queue, struct kbr_login *login)
{
	struct kbr_login *other;
	unsigned int same = 0;

	lockdep_assert_held(&queue->lock);
	login->rank = queue->round + 1;
	list_for_each_entry(other, &queue->waiting, node) {
		if (other->origin != login->origin)
			continue;
		login->rank = other->rank + 1;
		same++;
	}
	if (same >= KBR_LOGINS_HOST_MAX)
		return false;
	if (queue->count >= KBR_LOGINS_MAX) {
		other = list_last_entry(&queue->waiting, struct kbr_login, node);
		if (list_empty(&queue->waiting) || other->rank <= login->rank)
			return false;
		kbr_login_remove_locked(queue, other, -EUSERS);
		kbr_waiter_kick(other->waiter);
	}
	list_for_each_entry_reverse(other, &queue->waiting, node)
		if (other->rank <= login->rank)
			break;
	list_add(&login->node, &other->node);
	queue->count++;
	return true;
}

int kbr_login_start(struct kbr_login_queue *queue, struct kbr_login *login,
		    const struct sockaddr_storage *peer, struct kbr_waiter *waiter)
{
	login->origin = kbr_login_origin(peer);
	login->waiter = waiter;
	login->err = -EINPROGRESS;
	spin_lock(&queue->lock);
	if (!kbr_login_insert_locked(queue, login)) {
		spin_unlock(&queue->lock);
		kvfree_sensitive(login->job, login->job_size);
		return -EUSERS;
	}
	login->id = ++queue->last_id;
	memcpy(login->job, &login->id, sizeof(login->id));
	spin_unlock(&queue->lock);
	wake_up(&queue->wait);
	return 0;
}

int kbr_login_result(struct kbr_login_queue *queue, const struct kbr_login *login)
{
	int err;

	spin_lock(&queue->lock);
	err = login->err;
	spin_unlock(&queue->lock);
	return err;
}

void kbr_login_end(struct kbr_login_queue *queue, struct kbr_login *login)
{
	spin_lock(&queue->lock);
	if (login->err == -EINPROGRESS)
		kbr_login_remove_locked(queue, login, -ECANCELED);
	spin_unlock(&queue->lock);
	kvfree_sensitive(login->job, login->job_size);
	login->job = NULL;
}

/* ---- the daemon's side ---- */

void *kbr_login_queue_take(struct kbr_login_queue *queue, size_t *size)
{
	struct kbr_login *login;
	void *job = NULL;

	spin_lock(&queue->lock);
	login = list_first_entry_or_null(&queue->waiting, struct kbr_login, node);
	if (login) {
		list_move_tail(&login->node, &queue->taken);
		queue->round = login->rank;
		*size = login->job_size;
		swap(job, login->job);
	}
	spin_unlock(&queue->lock);
	return job;
}

static ssize_t kbr_login_queue_read(struct file *file, char __user *buf, size_t size, loff_t *pos)
{
	struct kbr_login_queue *queue = file->private_data;
	void *job = NULL;
	ssize_t ret;

	if (size != queue->read_size)
		return -EINVAL;
	ret = wait_event_interruptible(queue->wait, READ_ONCE(queue->stopped) ||
				       (job = kbr_login_queue_take(queue, &size)) ||
				       (file->f_flags & O_NONBLOCK));
	if (!job)
		return ret || READ_ONCE(queue->stopped) ? ret : -EAGAIN;
	ret = copy_to_user(buf, job, size) ? -EFAULT : size;
	kvfree_sensitive(job, size);
	return ret;
}

static __poll_t kbr_login_queue_poll(struct file *file, poll_table *table)
{
	struct kbr_login_queue *queue = file->private_data;
	__poll_t ready = EPOLLOUT | EPOLLWRNORM;

	poll_wait(file, &queue->wait, table);
	spin_lock(&queue->lock);
	if (queue->stopped || !list_empty(&queue->waiting))
		ready |= EPOLLIN | EPOLLRDNORM;
	spin_unlock(&queue->lock);
	return ready;
}

int kbr_login_queue_deliver(struct kbr_login_queue *queue, const void *result)
{
	struct kbr_login *login;
	int err = -ENOENT;

	spin_lock(&queue->lock);
	list_for_each_entry(login, &queue->taken, node) {
		if (memcmp(&login->id, result, sizeof(login->id)))
			continue;
		memcpy(login->result, result, queue->result_size);
		kbr_login_remove_locked(queue, login, 0);
		kbr_waiter_kick(login->waiter);
		err = 0;
		break;
	}
	spin_unlock(&queue->lock);
	return err;
}

static ssize_t kbr_login_queue_write(struct file *file, const char __user *buf, size_t size,
				     loff_t *pos)
{
	struct kbr_login_queue *queue = file->private_data;
	void *result;
	int err;

	if (size != queue->result_size)
		return -EINVAL;
	result = kmalloc(size, GFP_KERNEL);
	if (!result)
		return -ENOMEM;
	err = copy_from_user(result, buf, size) ? -EFAULT : kbr_login_queue_deliver(queue, result);
	kfree_sensitive(result);
	return err ?: (ssize_t)size;
}

/* Fail the jobs that the daemon has read. Unread jobs stay queued for the next daemon. */
static void kbr_login_queue_close(struct kbr_login_queue *queue)
{
	struct kbr_login *login, *next;

	spin_lock(&queue->lock);
	list_for_each_entry_safe(login, next, &queue->taken, node) {
		kbr_login_remove_locked(queue, login, -EPIPE);
		kbr_waiter_kick(login->waiter);
	}
	WRITE_ONCE(queue->open, false);
	spin_unlock(&queue->lock);
	wake_up_all(&queue->wait);
	kbr_login_queue_put(queue);
}

static int kbr_login_queue_release(struct inode *inode, struct file *file)
{
	kbr_login_queue_close(file->private_data);
	return 0;
}

static const struct file_operations kbr_login_queue_fops = {
	.owner = THIS_MODULE,
	.read = kbr_login_queue_read,
	.write = kbr_login_queue_write,
	.poll = kbr_login_queue_poll,
	.release = kbr_login_queue_release,
};

struct file *kbr_login_queue_open(struct kbr_login_queue *queue)
{
	struct file *file;
	int err;

	spin_lock(&queue->lock);
	err = queue->stopped ? -ENODEV : queue->open ? -EBUSY : 0;
	if (!err)
		WRITE_ONCE(queue->open, true);
	spin_unlock(&queue->lock);
	if (err)
		return ERR_PTR(err);
	kref_get(&queue->ref);
	file = anon_inode_getfile("[kbroker-logins]", &kbr_login_queue_fops, queue, O_RDWR);
	if (IS_ERR(file))
		kbr_login_queue_close(queue);
	return file;
}
