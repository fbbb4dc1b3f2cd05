// SPDX-License-Identifier: GPL-2.0-only
/*
 * The probe; see probe.h. It is written for the fuzzer's kernel, which has one processor and no preemption.
 *
 * KCOV's own buffer records one task, but nearly all that a request causes happens in workers and timers.
 * So the calls that KCOV's instrumentation makes come here, and are counted in one table for all tasks.
 */
#include <linux/debugfs.h>
#include <linux/delay.h>
#include <linux/hash.h>
#include <linux/kasan-checks.h>
#include <linux/module.h>
#include <linux/prandom.h>
#include <linux/sched/stat.h>
#include <linux/slab.h>
#include <linux/uaccess.h>
#include <linux/unaligned.h>
#include <linux/uuid.h>
#include <linux/vmalloc.h>
#include <net/net_namespace.h>

#include "codec/wire.h"
#include "control/net.h"
#include "groups/group_internal.h"
#include "server/server.h"
#include "share/queue.h"
#include "txn/txn_internal.h"
#include "probe.h"

/* The module does not come back from a step that runs so many blocks: no input gets near it. */
#define PROBE_BLOCKS_MAX	(1ULL << 28)
/* One in so many blocks is remembered; it is a prime, so that no loop keeps step. */
#define PROBE_SAMPLE		65521
#define PROBE_TABLE_BITS	21
#define PROBE_TABLE_SIZE	(1UL << PROBE_TABLE_BITS)

/* Declares the function that the module's calls of @name reach, and the real one. */
#define PROBE_WRAP(type, name, ...) \
	type __real_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

struct probe_mark {
	unsigned long start;
	const char *name;
};

struct probe_allocation {
	const void *address;
	unsigned long caller;
	u32 size;
	u32 account;
};

static u16 probe_counters[PROBE_COUNTERS];
static u8 probe_reached[PROBE_COUNTERS];
static struct probe_status probe_status;
static u64 probe_blocks_end = U64_MAX, probe_next_sample = PROBE_SAMPLE;
static unsigned long probe_samples[16];
static s64 probe_total;
static u32 probe_partitions;
static struct probe_fault probe_faults[PROBE_FAULTS];
/* By address, with linear probing */
static struct probe_allocation *probe_table;
static struct probe_range {
	unsigned long start, end;
} probe_code[PROBE_ACCOUNTS];
/* The place that allocates the buffers of replies */
static unsigned long probe_writer;
/* Coordinators, also those of brokers that have stopped but are still in use; some are freed */
static void *probe_coordinators[PROBE_ACCOUNTS][32];
static struct rnd_state probe_random;
static struct dentry *probe_file;

/* ---- blocks ---- */

void __wrap___sanitizer_cov_trace_pc(void);
void notrace __wrap___sanitizer_cov_trace_pc(void)
{
	/* A call takes five bytes. */
	u16 *counter = &probe_counters[(_RET_IP_ - (unsigned long)probe_counters) / 4 % PROBE_COUNTERS];

	*counter += *counter != U16_MAX;
	if (likely(++probe_status.blocks < probe_next_sample))
		return;
	probe_samples[probe_next_sample / PROBE_SAMPLE % ARRAY_SIZE(probe_samples)] = _RET_IP_;
	probe_next_sample += PROBE_SAMPLE;
	if (probe_status.blocks >= probe_blocks_end) {
		dump_stack();
		panic("BUG: the module does not come to an end");
	}
}

/* libFuzzer keeps an input for each of these values, and few inputs run in a second: so there are few. */
static u8 probe_grade(u16 count)
{
	return !count ? 0 : count < 32 ? 1 : count < 2048 ? 8 : count < U16_MAX ? 32 : 128;
}

static ssize_t probe_read(struct file *file, char __user *to, size_t len, loff_t *pos)
{
	unsigned int i, k;

	if (len != sizeof(probe_reached))
		return -EINVAL;
	memset(probe_reached, 0, sizeof(probe_reached));
	for (i = 0; i < PROBE_COUNTERS; i += 4) {
		if (!get_unaligned((u64 *)&probe_counters[i]))
			continue;
		for (k = i; k < i + 4; k++) {
			probe_reached[k] = probe_grade(probe_counters[k]);
			probe_counters[k] = 0;
		}
	}
	return copy_to_user(to, probe_reached, len) ? -EFAULT : len;
}

/* ---- random numbers ---- */

PROBE_WRAP(void, get_random_bytes, void *to, size_t len)
{
	prandom_bytes_state(&probe_random, to, len);
}

PROBE_WRAP(u32, get_random_u32, void)
{
	return prandom_u32_state(&probe_random);
}

PROBE_WRAP(u64, get_random_u64, void)
{
	u64 number;

	prandom_bytes_state(&probe_random, &number, sizeof(number));
	return number;
}

PROBE_WRAP(void, generate_random_uuid, unsigned char uuid[UUID_SIZE])
{
	prandom_bytes_state(&probe_random, uuid, UUID_SIZE);
}

/* ---- faults ---- */

static bool probe_takes(enum probe_fault_kind kind)
{
	struct probe_fault *fault = &probe_faults[kind];

	if (!fault->count)
		return false;
	if (fault->skip) {
		fault->skip--;
		return false;
	}
	fault->count--;
	return true;
}

static bool probe_refuses(gfp_t flags)
{
	return !(flags & __GFP_NOFAIL) && probe_takes(PROBE_ALLOC);
}

/* The simulated clock moves on only when all other tasks sleep. */
static void probe_yield(void)
{
	if (preempt_count() || irqs_disabled() || !task_is_running(current) || single_task_running() ||
	    !probe_takes(PROBE_YIELD))
		return;
	probe_status.napping++;
	usleep_range(2, 3);
	probe_status.napping--;
}

PROBE_WRAP(void, mutex_lock, struct mutex *lock)
{
	probe_yield();
	__real_mutex_lock(lock);
}

PROBE_WRAP(void, mutex_unlock, struct mutex *lock)
{
	__real_mutex_unlock(lock);
	probe_yield();
}

static int probe_disturb_sync(void)
{
	if (probe_takes(PROBE_SLOW))
		msleep(MSEC_PER_SEC);
	return probe_takes(PROBE_SYNC) ? -EIO : 0;
}

PROBE_WRAP(int, vfs_fsync, struct file *file, int datasync)
{
	return probe_disturb_sync() ?: __real_vfs_fsync(file, datasync);
}

/* A direct round of the journal does not call vfs_fsync(). A failed sync can leave its bytes. */
PROBE_WRAP(int, kbr_file_write_synced, struct kbr_file *file, const void *buf, size_t len,
	   loff_t pos)
{
	return __real_kbr_file_write_synced(file, buf, len, pos) ?: probe_disturb_sync();
}

/* ---- memory ---- */

static struct probe_allocation *probe_find(const void *address)
{
	unsigned long i = hash_ptr(address, PROBE_TABLE_BITS);

	while (probe_table[i].address && probe_table[i].address != address)
		i = (i + 1) % PROBE_TABLE_SIZE;
	return &probe_table[i];
}

static void probe_forget(const void *address)
{
	struct probe_allocation *found;
	unsigned long flags, hole, i, home;

	if (!probe_table || ZERO_OR_NULL_PTR(address))
		return;
	local_irq_save(flags);
	found = probe_find(address);
	if (found->address) {
		probe_status.allocations--;
		probe_status.pieces[found->account]--;
		probe_status.held[found->account] -= found->size;
		probe_total -= found->size;
		/* Entries behind it move up, unless that would put them before their own place. */
		hole = found - probe_table;
		for (i = (hole + 1) % PROBE_TABLE_SIZE; probe_table[i].address; i = (i + 1) % PROBE_TABLE_SIZE) {
			home = hash_ptr(probe_table[i].address, PROBE_TABLE_BITS);
			if ((i - home) % PROBE_TABLE_SIZE < (i - hole) % PROBE_TABLE_SIZE)
				continue;
			probe_table[hole] = probe_table[i];
			hole = i;
		}
		probe_table[hole].address = NULL;
	}
	local_irq_restore(flags);
}

static void *probe_note(void *address, size_t size, unsigned long caller)
{
	unsigned int account = PROBE_ACCOUNTS - 1;
	unsigned long flags;

	if (!probe_table || ZERO_OR_NULL_PTR(address) || IS_ERR(address))
		return address;
	while (account && (caller < probe_code[account].start || caller >= probe_code[account].end))
		account--;
	if (caller == probe_writer)
		account = PROBE_SERVER;
	probe_forget(address);
	local_irq_save(flags);
	if (++probe_status.allocations > PROBE_TABLE_SIZE / 4 * 3)
		panic("BUG: the module holds too many allocations");
	*probe_find(address) = (struct probe_allocation) { address, caller, size, account };
	probe_status.pieces[account]++;
	probe_status.held[account] += size;
	probe_total += size;
	probe_status.peak = max(probe_status.peak, probe_total);
	if (caller == probe_writer) {
		probe_status.written = max_t(s64, probe_status.written, size);
		/* A reply of the largest size takes longer than PROBE_BLOCKS_MAX. */
		if (size > SZ_1M && probe_blocks_end != U64_MAX)
			probe_blocks_end += 32 * size;
	}
	local_irq_restore(flags);
	return address;
}

#define PROBE_ALLOCATE(call, size, flags) (probe_refuses(flags) ? NULL : probe_note(__real_##call, size, _RET_IP_))

PROBE_WRAP(void *, __kmalloc_noprof, size_t size, gfp_t flags)
{
	return PROBE_ALLOCATE(__kmalloc_noprof(size, flags), size, flags);
}

PROBE_WRAP(void *, __kmalloc_cache_noprof, struct kmem_cache *cache, gfp_t flags, size_t size)
{
	return PROBE_ALLOCATE(__kmalloc_cache_noprof(cache, flags, size), size, flags);
}

PROBE_WRAP(void *, __kvmalloc_node_noprof, size_t size, unsigned long align, gfp_t flags, int node)
{
	return PROBE_ALLOCATE(__kvmalloc_node_noprof(size, align, flags, node), size, flags);
}

static void probe_count_partition(struct kmem_cache *cache, const void *address, int change)
{
	if (!address || kmem_cache_size(cache) != sizeof(struct kbr_partition))
		return;
	probe_partitions += change;
	probe_status.most_partitions = max(probe_status.most_partitions, probe_partitions);
}

PROBE_WRAP(void *, kmem_cache_alloc_noprof, struct kmem_cache *cache, gfp_t flags)
{
	void *address = PROBE_ALLOCATE(kmem_cache_alloc_noprof(cache, flags), kmem_cache_size(cache), flags);

	probe_count_partition(cache, address, 1);
	return address;
}

PROBE_WRAP(void *, bitmap_zalloc, unsigned int bits, gfp_t flags)
{
	return PROBE_ALLOCATE(bitmap_zalloc(bits, flags), bitmap_size(bits), flags);
}

PROBE_WRAP(char *, kstrdup, const char *text, gfp_t flags)
{
	return text ? PROBE_ALLOCATE(kstrdup(text, flags), strlen(text) + 1, flags) : NULL;
}

PROBE_WRAP(char *, kstrndup, const char *text, size_t max, gfp_t flags)
{
	return text ? PROBE_ALLOCATE(kstrndup(text, max, flags), strnlen(text, max) + 1, flags) : NULL;
}

PROBE_WRAP(char *, kmemdup_nul, const char *text, size_t len, gfp_t flags)
{
	return PROBE_ALLOCATE(kmemdup_nul(text, len, flags), len + 1, flags);
}

PROBE_WRAP(void *, memdup_user, const void __user *from, size_t len)
{
	return PROBE_ALLOCATE(memdup_user(from, len), len, GFP_KERNEL) ?: ERR_PTR(-ENOMEM);
}

PROBE_WRAP(__printf(2, 3) char *, kasprintf, gfp_t flags, const char *format, ...)
{
	va_list args;
	char *text;

	if (probe_refuses(flags))
		return NULL;
	va_start(args, format);
	text = kvasprintf(flags, format, args);
	va_end(args);
	return probe_note(text, text ? strlen(text) + 1 : 0, _RET_IP_);
}

PROBE_WRAP(void *, krealloc_node_align_noprof, const void *old, size_t size, unsigned long align, gfp_t flags, int node)
{
	void *new = probe_refuses(flags) ? NULL : __real_krealloc_node_align_noprof(old, size, align, flags, node);

	if (new)
		probe_forget(old);
	return probe_note(new, size, _RET_IP_);
}

/* Others may free pages and socket buffers, so these only fail. */
PROBE_WRAP(struct page *, alloc_pages_node_noprof, int node, gfp_t flags, unsigned int order)
{
	return probe_refuses(flags) ? NULL : __real_alloc_pages_node_noprof(node, flags, order);
}

PROBE_WRAP(struct sk_buff *, __alloc_skb, unsigned int size, gfp_t flags, int kind, int node)
{
	return probe_refuses(flags) ? NULL : __real___alloc_skb(size, flags, kind, node);
}

/* KASAN does not see what assembly code reads. */
PROBE_WRAP(u32, crc32c, u32 crc, const void *bytes, size_t len)
{
	__kasan_check_read(bytes, len);
	return __real_crc32c(crc, bytes, len);
}

#define PROBE_FREE(name) \
	PROBE_WRAP(void, name, const void *address) \
	{ \
		probe_forget(address); \
		__real_##name(address); \
	}

PROBE_FREE(kfree)
PROBE_FREE(kfree_sensitive)
PROBE_FREE(kvfree)
PROBE_FREE(bitmap_free)

PROBE_WRAP(void, kvfree_sensitive, const void *address, size_t len)
{
	probe_forget(address);
	__real_kvfree_sensitive(address, len);
}

PROBE_WRAP(void, kvfree_call_rcu, void *head, void *address)
{
	probe_forget(address);
	__real_kvfree_call_rcu(head, address);
}

PROBE_WRAP(void, kmem_cache_free, struct kmem_cache *cache, void *address)
{
	probe_forget(address);
	probe_count_partition(cache, address, -1);
	__real_kmem_cache_free(cache, address);
}

static void probe_show(void)
{
	static struct probe_allocation sums[64];
	const struct probe_allocation *entry;
	unsigned int i, count = 0;

	for (entry = probe_table; entry < probe_table + PROBE_TABLE_SIZE; entry++) {
		if (!entry->address)
			continue;
		for (i = 0; i < count && sums[i].caller != entry->caller; i++)
			;
		if (i == ARRAY_SIZE(sums))
			continue;
		if (i == count)
			sums[count++] = (struct probe_allocation) { .caller = entry->caller };
		sums[i].size += entry->size;
	}
	for (i = 0; i < ARRAY_SIZE(probe_samples) && probe_samples[i]; i++)
		pr_err("ran: %pS\n", (void *)probe_samples[i]);
	for (i = 0; i < count; i++)
		pr_err("held: %u bytes from %pS\n", sums[i].size, (void *)sums[i].caller);
}

/* ---- charges ---- */

static bool probe_is_coordinator(const void *address, enum probe_account account)
{
	const struct probe_allocation *found = probe_find(address);

	return found->address && found->account == account &&
	       found->size == (account == PROBE_GROUPS ? sizeof(struct kbr_groups) : sizeof(struct kbr_txns));
}

static void probe_note_coordinator(void *address, enum probe_account account)
{
	void **known = probe_coordinators[account], **vacant = NULL;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(*probe_coordinators); i++) {
		if (known[i] != address && probe_is_coordinator(known[i], account))
			continue;
		known[i] = NULL;
		vacant = &known[i];
	}
	if (!WARN_ON(!vacant))
		*vacant = address;
}

PROBE_WRAP(int, kbr_groups_start, struct kbr_broker *broker)
{
	int err = __real_kbr_groups_start(broker);

	probe_note_coordinator(broker->groups, PROBE_GROUPS);
	return err;
}

PROBE_WRAP(int, kbr_txns_start, struct kbr_broker *broker)
{
	int err = __real_kbr_txns_start(broker);

	probe_note_coordinator(broker->txns, PROBE_TXN);
	return err;
}

static void probe_add_coordinators(struct probe_status *status)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(*probe_coordinators); i++) {
		struct kbr_groups *groups = probe_coordinators[PROBE_GROUPS][i];
		struct kbr_txns *txns = probe_coordinators[PROBE_TXN][i];

		if (probe_is_coordinator(groups, PROBE_GROUPS)) {
			status->charged[PROBE_GROUPS] += sizeof(*groups) + atomic64_read(&groups->bytes);
			/* Open devices keep the queues of a broker that has stopped. */
			status->charged[PROBE_SHARE] += atomic64_read(&groups->broker->shares->bytes);
		} else {
			probe_coordinators[PROBE_GROUPS][i] = NULL;
		}
		if (probe_is_coordinator(txns, PROBE_TXN))
			status->charged[PROBE_TXN] += sizeof(*txns) + atomic64_read(&txns->bytes);
		else
			probe_coordinators[PROBE_TXN][i] = NULL;
	}
}

/* ---- the file ---- */

static void probe_add_broker(struct probe_status *status, const char *name)
{
	struct kbr_broker *broker = kbr_broker_lookup(name);

	if (!broker)
		return;
	status->running++;
	status->partitions += broker->partitions_count;
	if (broker->server) {
		status->charged[PROBE_SERVER] += atomic64_read(&broker->server->bytes);
		status->charged[PROBE_SERVER] += READ_ONCE(broker->server->share_sessions.bytes.used);
		status->connections += atomic_read(&broker->server->conns_count);
	}
	kbr_broker_put(broker);
}

static long probe_ioctl(struct file *file, unsigned int command, unsigned long arg)
{
	static const char *const brokers[] = PROBE_BROKERS;
	struct probe_status status = probe_status;
	struct probe_fault fault;
	struct net *net;
	unsigned int i;

	switch (command) {
	case PROBE_IOC_STATUS:
		probe_add_coordinators(&status);
		for (i = 0; i < ARRAY_SIZE(brokers); i++)
			probe_add_broker(&status, brokers[i]);
		/* A namespace remembers its last operations. */
		rcu_read_lock();
		for_each_net_rcu(net)
			status.allocations -= kbr_net_of(net)->ops_count;
		rcu_read_unlock();
		status.references = module_refcount(THIS_MODULE);
		probe_status.peak = probe_total;
		probe_status.written = 0;
		probe_status.most_partitions = probe_partitions;
		probe_blocks_end = probe_status.blocks + PROBE_BLOCKS_MAX;
		return copy_to_user((void __user *)arg, &status, sizeof(status)) ? -EFAULT : 0;
	case PROBE_IOC_FAULT:
		if (copy_from_user(&fault, (void __user *)arg, sizeof(fault)) || fault.kind >= PROBE_FAULTS)
			return -EINVAL;
		probe_faults[fault.kind] = fault;
		return 0;
	case PROBE_IOC_SHOW:
		probe_show();
		return 0;
	case PROBE_IOC_RESEED:
		prandom_seed_state(&probe_random, 1);
		return 0;
	default:
		return -ENOTTY;
	}
}

static const struct file_operations probe_operations = {
	.owner = THIS_MODULE,
	.read = probe_read,
	.unlocked_ioctl = probe_ioctl,
};

/* This object is linked last, so its mark ends the list that mark.h has made. */
static const struct probe_mark probe_last_mark __used __section("kbr_probe_marks") __aligned(8);

static bool probe_find_folder(struct probe_range *range, const char *name)
{
	const struct probe_mark *mark = &probe_last_mark;

	OPTIMIZER_HIDE_VAR(mark);
	do
		mark--;
	while (strcmp(mark->name, name));
	*range = (struct probe_range) { mark[0].start, mark[1].start };
	return range->end > range->start;
}

static int probe_find_code(void)
{
	return probe_find_folder(&probe_code[PROBE_GROUPS], "groups") &&
	       probe_find_folder(&probe_code[PROBE_TXN], "txn") &&
	       probe_find_folder(&probe_code[PROBE_SHARE], "share") &&
	       probe_find_folder(&probe_code[PROBE_SERVER], "server") ? 0 : -EINVAL;
}

static void probe_find_writer(void)
{
	struct kbr_wire_writer writer;

	kbr_wire_writer_init(&writer, SZ_4K, false);
	kbr_put_s8(&writer, 0);
	probe_writer = probe_find(writer.buf)->caller;
	kbr_wire_writer_free(&writer);
}

/* The first and the last thing that the module does. */
PROBE_WRAP(int, kbr_offload_init, void)
{
	int err = probe_find_code();

	if (err)
		return err;
	prandom_seed_state(&probe_random, 0);
	probe_table = vcalloc(PROBE_TABLE_SIZE, sizeof(*probe_table));
	if (!probe_table)
		return -ENOMEM;
	probe_find_writer();
	probe_file = debugfs_create_file(kbasename(PROBE_PATH), 0600, NULL, NULL, &probe_operations);
	return __real_kbr_offload_init();
}

PROBE_WRAP(void, kbr_offload_exit, void)
{
	__real_kbr_offload_exit();
	debugfs_remove(probe_file);
	vfree(probe_table);
}
