// SPDX-License-Identifier: GPL-2.0-only
/* Passwords that wait for the TLS daemon; see hasher.h. */
#include <linux/anon_inodes.h>
#include <linux/fs.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/kref.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/uaccess.h>
#include <linux/wait.h>
#include <net/ipv6.h>

#include "auth/hasher.h"
#include "base/limits.h"
#include "broker/waiter.h"
#include "kbr_unaligned.h"

/* How long a broker's stop waits for the daemon to close the file, ms */
#define KBR_HASHER_CLOSE_MS	2000

/**
 * struct kbr_hasher - a broker's queue of passwords to hash
 * @ref: the server and the open file hold one reference each
 * @lock: guards all that follows
 * @waiting: jobs that the daemon has not read yet, by rank and then oldest first
 * @taken: jobs that the daemon has read
 * @count: number of jobs in both lists
 * @last_id: id of the newest job
 * @round: rank of the job that was read last
 * @open: the file is open
 * @stopped: the broker is stopping
 * @wait: wait queue for readers and for kbr_hasher_stop()
 */
struct kbr_hasher {
	struct kref ref;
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

struct kbr_hasher *kbr_hasher_alloc(void)
{
	struct kbr_hasher *hasher = kzalloc(sizeof(*hasher), GFP_KERNEL);

	if (!hasher)
		return NULL;
	kref_init(&hasher->ref);
	spin_lock_init(&hasher->lock);
	INIT_LIST_HEAD(&hasher->waiting);
	INIT_LIST_HEAD(&hasher->taken);
	init_waitqueue_head(&hasher->wait);
	return hasher;
}

static void kbr_hasher_free(struct kref *ref)
{
	kfree(container_of(ref, struct kbr_hasher, ref));
}

void kbr_hasher_put(struct kbr_hasher *hasher)
{
	kref_put(&hasher->ref, kbr_hasher_free);
}

void kbr_hasher_stop(struct kbr_hasher *hasher)
{
	spin_lock(&hasher->lock);
	WRITE_ONCE(hasher->stopped, true);
	spin_unlock(&hasher->lock);
	wake_up_all(&hasher->wait);
	wait_event_timeout(hasher->wait, !READ_ONCE(hasher->open), msecs_to_jiffies(KBR_HASHER_CLOSE_MS));
}

/* ---- the clients' side ---- */

/* Identify an IPv6 client by its /64 prefix, because one host can usually use every address in it. */
static u64 kbr_hash_origin(const struct sockaddr_storage *peer)
{
	const struct in6_addr *in6 = &((const struct sockaddr_in6 *)peer)->sin6_addr;

	if (peer->ss_family == AF_INET)
		return ntohl(((const struct sockaddr_in *)peer)->sin_addr.s_addr);
	return ipv6_addr_v4mapped(in6) ? ntohl(in6->s6_addr32[3]) : get_unaligned_be64(in6);
}

static void kbr_hash_remove_locked(struct kbr_hasher *hasher, struct kbr_hash *hash, int err)
{
	lockdep_assert_held(&hasher->lock);
	list_del(&hash->node);
	hasher->count--;
	hash->err = err;
}

/* Queue round robin by client address, so that a few hosts can neither delay the others nor fill the queue. */
static bool kbr_hasher_queue_locked(struct kbr_hasher *hasher, struct kbr_hash *hash)
{
	struct kbr_hash *other;
	unsigned int same = 0;

	lockdep_assert_held(&hasher->lock);
	hash->rank = hasher->round + 1;
	list_for_each_entry(other, &hasher->waiting, node) {
		if (other->origin != hash->origin)
			continue;
		hash->rank = other->rank + 1;
		same++;
	}
	if (same >= KBR_HASHES_HOST_MAX)
		return false;
	if (hasher->count >= KBR_HASHES_MAX) {
		other = list_last_entry(&hasher->waiting, struct kbr_hash, node);
		if (list_empty(&hasher->waiting) || other->rank <= hash->rank)
			return false;
		kbr_hash_remove_locked(hasher, other, -EUSERS);
		kbr_waiter_kick(other->waiter);
	}
	list_for_each_entry_reverse(other, &hasher->waiting, node)
		if (other->rank <= hash->rank)
			break;
	list_add(&hash->node, &other->node);
	hasher->count++;
	return true;
}

int kbr_hash_start(struct kbr_hasher *hasher, struct kbr_hash *hash, struct kbroker_hash_job *job,
		   const struct sockaddr_storage *peer, struct kbr_waiter *waiter)
{
	hash->origin = kbr_hash_origin(peer);
	hash->waiter = waiter;
	hash->err = -EINPROGRESS;
	spin_lock(&hasher->lock);
	if (!kbr_hasher_queue_locked(hasher, hash)) {
		spin_unlock(&hasher->lock);
		kfree_sensitive(job);
		return -EUSERS;
	}
	job->id = ++hasher->last_id;
	hash->result.id = job->id;
	hash->job = job;
	spin_unlock(&hasher->lock);
	wake_up(&hasher->wait);
	return 0;
}

int kbr_hash_result(struct kbr_hasher *hasher, const struct kbr_hash *hash)
{
	int err;

	spin_lock(&hasher->lock);
	err = hash->err;
	spin_unlock(&hasher->lock);
	return err;
}

void kbr_hash_end(struct kbr_hasher *hasher, struct kbr_hash *hash)
{
	spin_lock(&hasher->lock);
	if (hash->err == -EINPROGRESS)
		kbr_hash_remove_locked(hasher, hash, -ECANCELED);
	spin_unlock(&hasher->lock);
	kfree_sensitive(hash->job);
	hash->job = NULL;
}

/* ---- the daemon's side ---- */

struct kbroker_hash_job *kbr_hasher_take(struct kbr_hasher *hasher)
{
	struct kbroker_hash_job *job = NULL;
	struct kbr_hash *hash;

	spin_lock(&hasher->lock);
	hash = list_first_entry_or_null(&hasher->waiting, struct kbr_hash, node);
	if (hash) {
		list_move_tail(&hash->node, &hasher->taken);
		hasher->round = hash->rank;
		swap(job, hash->job);
	}
	spin_unlock(&hasher->lock);
	return job;
}

static ssize_t kbr_hasher_read(struct file *file, char __user *buf, size_t size, loff_t *pos)
{
	struct kbr_hasher *hasher = file->private_data;
	struct kbroker_hash_job *job = NULL;
	ssize_t ret;

	if (size != sizeof(*job))
		return -EINVAL;
	ret = wait_event_interruptible(hasher->wait,
				       READ_ONCE(hasher->stopped) || (job = kbr_hasher_take(hasher)));
	if (!job)
		return ret;
	ret = copy_to_user(buf, job, size) ? -EFAULT : size;
	kfree_sensitive(job);
	return ret;
}

static int kbr_hasher_deliver(struct kbr_hasher *hasher, const struct kbroker_hash_result *result)
{
	struct kbr_hash *hash;
	int err = -ENOENT;

	spin_lock(&hasher->lock);
	list_for_each_entry(hash, &hasher->taken, node) {
		if (hash->result.id != result->id)
			continue;
		hash->result = *result;
		kbr_hash_remove_locked(hasher, hash, 0);
		kbr_waiter_kick(hash->waiter);
		err = 0;
		break;
	}
	spin_unlock(&hasher->lock);
	return err;
}

static ssize_t kbr_hasher_write(struct file *file, const char __user *buf, size_t size, loff_t *pos)
{
	struct kbroker_hash_result result;
	int err;

	if (size != sizeof(result))
		return -EINVAL;
	err = copy_from_user(&result, buf, size) ? -EFAULT : kbr_hasher_deliver(file->private_data, &result);
	memzero_explicit(&result, sizeof(result));
	return err ?: (ssize_t)size;
}

/* Fail the jobs that the daemon has read. Unread jobs stay queued for the next daemon. */
static void kbr_hasher_close(struct kbr_hasher *hasher)
{
	struct kbr_hash *hash, *next;

	spin_lock(&hasher->lock);
	list_for_each_entry_safe(hash, next, &hasher->taken, node) {
		kbr_hash_remove_locked(hasher, hash, -EPIPE);
		kbr_waiter_kick(hash->waiter);
	}
	WRITE_ONCE(hasher->open, false);
	spin_unlock(&hasher->lock);
	wake_up_all(&hasher->wait);
	kbr_hasher_put(hasher);
}

static int kbr_hasher_release(struct inode *inode, struct file *file)
{
	kbr_hasher_close(file->private_data);
	return 0;
}

static const struct file_operations kbr_hasher_fops = {
	.owner = THIS_MODULE,
	.read = kbr_hasher_read,
	.write = kbr_hasher_write,
	.release = kbr_hasher_release,
};

struct file *kbr_hasher_open(struct kbr_hasher *hasher)
{
	struct file *file;
	int err;

	spin_lock(&hasher->lock);
	err = hasher->stopped ? -ENODEV : hasher->open ? -EBUSY : 0;
	if (!err)
		WRITE_ONCE(hasher->open, true);
	spin_unlock(&hasher->lock);
	if (err)
		return ERR_PTR(err);
	kref_get(&hasher->ref);
	file = anon_inode_getfile("[kbroker-hasher]", &kbr_hasher_fops, hasher, O_RDWR);
	if (IS_ERR(file))
		kbr_hasher_close(hasher);
	return file;
}
