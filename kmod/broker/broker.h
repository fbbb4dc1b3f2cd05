/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A broker: a directory, its topics and its workers. Starting and stopping it are operations (control/op.h). A running
 * broker holds references on its file system and on the module.
 *
 * Lifetime: a broker is created under the admin mutex of its namespace and counted with a kref. The tables
 * (kbr_net.broker and the list of names), each topic and the running state hold references. A stop removes the broker
 * from the tables and marks it dead, so that readers get end of file and writers -ENODEV. The stop then waits for
 * workers and I/O sections (SRCU read sections of kbr_broker.io), closes the logs, writes the clean-shutdown marker and
 * drops the last reference. When a network namespace ends, its broker is unlisted and marked dead at once, and the
 * broker's own worker does the rest of the stop.
 */
#ifndef _KBR_BROKER_BROKER_H
#define _KBR_BROKER_BROKER_H

#include <linux/bitmap.h>
#include <linux/kref.h>
#include <linux/rbtree.h>
#include <linux/rwsem.h>
#include <linux/srcu.h>
#include <linux/types.h>
#include <linux/uidgid.h>
#include <linux/workqueue.h>

#include "base/buffer_cache.h"
#include "base/clock.h"
#include "base/expiry_clock.h"
#include "base/latency.h"
#include "base/limits.h"
#include "base/refusal.h"
#include "broker/shortage.h"
#include "broker/tier.h"
#include "broker/trash.h"
#include "control/config.h"
#include "control/net.h"
#include "control/owner.h"
#include "control/throttle.h"
#include "storage/clean_pace.h"
#include "storage/log.h"

/* Size of the bitmap kbr_broker.checkpoints_stale, which is indexed by a hash of the topic name */
#define KBR_STALE_BITS	1024

struct kbr_acls;
struct kbr_calls;
struct kbr_cluster;
struct kbr_fetcher;
struct kbr_forwards;
struct kbr_group_configs;
struct kbr_groups;
struct kbr_listener_params;
struct mem_cgroup;
struct kbr_metadata;
struct kbr_op;
struct kbr_producer_ids;
struct kbr_remotes;
struct kbr_server;
struct kbr_shares;
struct kbr_devgroup_outbox;
struct kbr_start;
struct kbr_txns;
struct kbr_users;
struct kbr_mappings;
struct kbr_entries;
struct kbr_quotas;

/* Longest interval between two runs of the periodic upkeep, which syncs appends that no writer waits for, ms */
#define KBR_UPKEEP_MS_MAX	5000

enum kbr_broker_state {
	KBR_BROKER_STARTING,
	KBR_BROKER_RUNNING,
	KBR_BROKER_STOPPING,
	KBR_BROKER_STOPPED,
	KBR_BROKER_FAILED,
};

/* The free space of a broker's disk: at least 10 %, at least 3 %, or less */
enum kbr_disk_space { KBR_DISK_AMPLE, KBR_DISK_LOW, KBR_DISK_CRITICAL };

/**
 * struct kbr_broker - one broker
 * @ref: the namespace's table, the running state, each topic and each pending work item hold a reference
 * @node: in the module's list of brokers (kbr_brokers_lock)
 * @knet: its namespace; a reference
 * @net_gone: the network namespace has been destroyed
 * @name: "kbroker", also the directory below /dev and the mount's source
 * @dir_path: path of the data directory, as the user gave it
 * @dir: the open data directory; NULL after the stop (operations only)
 * @minors_dir: directory of the file that records used minor numbers; released with @dir
 * @device: device number of @dir's file system
 * @fstype: type of its file system
 * @inherit_uid: the start request named no owner, so the stored one applies
 * @inherit_gid: the start request named no group, so the stored one applies
 * @inherit_mode: the start request named no mode, so the stored one applies
 * @start: temporary state while the broker starts; otherwise NULL
 * @lock_file: its ".lock", locked while it runs
 * @id: node.id
 * @directory_id: directory.id of meta.properties; the start sets it under @topics_sem
 * @uid: owner of /dev/<name> and default owner of topics (READ_ONCE)
 * @gid: group of /dev/<name> and default group of topics (READ_ONCE)
 * @mode: default mode of the topics' device nodes, such as 0660 (READ_ONCE)
 * @state: enum kbr_broker_state (kbr_broker_state(); changed under the admin mutex)
 * @dead: no new I/O (READ_ONCE; set before synchronize_srcu(&io))
 * @give_up: the start that is in progress must be cancelled (READ_ONCE)
 * @clean: the previous shutdown was clean (set by the start)
 * @io: SRCU that keeps logs open; a read section is called an I/O section, and never spans a wait for records or acks
 * @config: effective configs; altered field by field while in use
 * @static_set: configs set at a start or over netlink (@topics_sem)
 * @dynamic_set: configs set by Kafka clients, which override @static_set (@topics_sem)
 * @config_set: @static_set and @dynamic_set merged (@topics_sem)
 * @default_set: configs set for all brokers of the cluster, which @config_set overrides (@topics_sem)
 * @env: state that all logs share
 * @env_ready: @env and its syncer exist
 * @topics: by name, sorted (@topics_sem)
 * @topics_by_id: the same by UUID (@topics_sem)
 * @topics_sem: see locking.rst; never held across disk I/O
 * @topics_count: number of topics
 * @partitions_count: partitions of all topics
 * @trash: files of deleted topics and replicas
 * @tier: reads of remote storage
 * @metadata: the log of topics and configs, with its buffers
 * @metadata_log: the log itself, NULL while it is not open
 * @ops_wq: ordered workqueue for the admin operations, such as start, topic changes and stop
 * @work_wq: workqueue for @upkeep, log recovery, the scrub (a background check for damage) and log repair
 * @stop: work item that stops the broker
 * @drain: work item that waits for held jobs and for the writes of devices before a planned stop
 * @draining: a planned stop has begun, so queues hand out no job that it would take back (READ_ONCE)
 * @writes_held: a planned stop waits for the writes of devices, so new ones wait (READ_ONCE)
 * @return_ms: the stop is a pause of at most this time; 0: it is a plain stop (admin mutex)
 * @series: kbr_pause.series at its start
 * @stop_op: the operation of @stop, or NULL; while @state is RUNNING, the stop waits for @drain, or for the controller
 *	to answer its request to leave (admin mutex)
 * @crash: the stop simulates a crash (admin mutex, then @stop)
 * @release: work item that frees the broker, on the module's own workqueue
 * @upkeep: periodic work: retention, checkpoints, file cache, scrub; only it writes the members marked "(upkeep)"
 * @held: deletes the expired records that no group needs; not in @upkeep, as it waits for brokers
 * @losses: adjusts transactions and groups to logs that have lost records (ops/losses.c)
 * @own_files: restores removed files, on @ops_wq (ops/own_files.c)
 * @own_files_seen: a bit for each of these files that has existed (@ops_wq)
 * @own_files_lost: the last attempt to restore them has failed (@ops_wq)
 * @checkpoint: writes the checkpoint files; separate from @upkeep, because that takes long with many partitions
 * @checkpoint_lock: held while the checkpoint files are written; nests only inside operations
 * @meta_version: the version in meta.properties, for restoring that file (@checkpoint_lock)
 * @meta_journal: its journal.id, or 0 (@checkpoint_lock)
 * @checkpoints_due: a checkpointed offset has changed
 * @checkpoints_unknown: the contents of the checkpoint files are unknown: a write failed, or the last shutdown was
 *	unclean (READ_ONCE, WRITE_ONCE)
 * @checkpoints_stale: hashes of the topics for which the files may still list a deleted log; see
 *	kbr_broker_refresh_checkpoints()
 * @checkpointed_ms: when @checkpoint was last queued (upkeep)
 * @epoch_highest: highest leader epoch of a partition, standalone; see broker_checkpoint.c
 * @epoch_saved: the value of @epoch_highest that is on disk (@checkpoint_lock)
 * @retained_ms: when retention last ran (upkeep)
 * @expiry: the clock for retention, which distrusts jumps of the wall clock (upkeep)
 * @jumps_unsaved: the copy of @env.jumps on the disk is out of date (upkeep)
 * @peer_clock_ms: the earliest wall clock that other brokers have reported since the last upkeep, minus the time since
 *	boot; S64_MAX: none
 * @compare_until_ms: time since boot after which the other brokers' clocks are ignored
 * @scrub_ms: when the scrub last ran (upkeep)
 * @scrub_topic: topic that is being scrubbed
 * @scrub_index: partition that is being scrubbed
 * @expiry_ms: the time by which records expire, as of the last upkeep (READ_ONCE; upkeep)
 * @latest_ms: as @expiry_ms, but the later of the two possible times after a clock jump (READ_ONCE; upkeep)
 * @cleaner: compaction
 * @cleaner_topic: topic that is being compacted, "" none (@cleaner)
 * @cleaner_index: partition that is being compacted (@cleaner)
 * @move_throttle: enforces kbr_replica_state.move_rate: [0] for fetching, [1] for sending
 * @cleaner_throttle: log.cleaner.io.max.bytes.per.second
 * @cleaner_pace: slows compaction down in favour of writers (@cleaner)
 * @memcg: memory cgroup of the process that started the broker; compaction is charged to it
 * @compacts: a log was compacted, so the cleaner checkpoint is written, too (READ_ONCE, WRITE_ONCE)
 * @reserve: size of the file that holds back space for a full disk (disk_reserve.h); 0 if there is none
 * @repairing: some partitions wait for the repair of their log after a failed sync (upkeep)
 * @small_reserve: see &kbr_broker_params
 * @lacked_space: an append has got -ENOSPC since the last round of upkeep (READ_ONCE)
 * @found_full: this round of upkeep has found the disk full (upkeep)
 * @withdrawn: enum kbroker_withdrawn (READ_ONCE)
 * @disk_space: enum kbr_disk_space in the last round (upkeep; READ_ONCE)
 * @disk_full: the last round found the disk full: the controller should prefer other leaders
 *	(READ_ONCE)
 * @unsynced_wait: writers that wait for @env.unsynced_bytes or @forwards->bytes to
 *	fall, or for a leader
 * @throttled: writers may be sleeping on @unsynced_wait (READ_ONCE; see kbr_broker_has_room())
 * @producer_ids: ids for idempotent Kafka producers; this and the members up to @acls are allocated with the broker
 *	(ops/broker_parts.c)
 * @forwards: device writes that wait for leaders on other brokers
 * @remotes: reads that device readers request from leaders on other brokers
 * @devgroup_outbox: messages to other brokers about consumer groups whose members are open /dev files
 * @calls: requests to other brokers whose responses a local caller waits for
 * @shares: the queues of share groups that are in use here (share/queue.h)
 * @group_configs: the configs of groups (groups/group_config.h)
 * @users: users that clients can authenticate as
 * @mappings: principals that act as Unix users (auth/mapping.h)
 * @entries: users, ACLs, quotas and the like as stored name-value pairs (ops/entry_ops.h)
 * @quotas: how much clients may use (auth/quota.h)
 * @acls: access control lists
 * @lost_records: acknowledged records that were lost to failed syncs
 * @shortages: the memory limits that clients have reached
 * @handles: open devices
 * @writers: devices that are open for writing
 * @handles_changes: counts opens and closes, for dumps of open devices
 * @started_ms: wall clock of the start
 * @listeners: listener settings from the start request, kept until the listeners are created
 * @listeners_count: entries of @listeners
 * @server: its listeners and connections; NULL: it never had one (server/server.c)
 * @buffer_cache: memory for the frames of connections and links; @upkeep frees the cached buffers
 * @latency: latency of client requests that concern no single topic, by Kafka API key
 * @fetcher: its links to other brokers; NULL: it has needed none yet (links/fetcher.c)
 * @groups: its consumer groups; NULL until the start has created them
 * @txns: its transactional ids; NULL until the start has created them
 * @incarnation: UUID of this start
 * @previous_epoch: broker epoch when it last stopped cleanly, -1 none or not known
 * @stored_epoch: last broker epoch that is on the disk, -1 none; operations write it (READ_ONCE)
 * @cluster: its cluster membership; NULL if it is standalone (see cluster.h)
 */
struct kbr_broker {
	struct kref ref;
	struct list_head node;
	struct kbr_net *knet;
	bool net_gone;
	char name[KBR_BROKER_NAME_MAX + 1];
	char *dir_path;
	struct kbr_dir *dir;
	struct kbr_dir *minors_dir;
	dev_t device;
	char fstype[32];
	bool inherit_uid;
	bool inherit_gid;
	bool inherit_mode;
	struct kbr_start *start;
	struct kbr_file *lock_file;
	s32 id;
	u8 directory_id[16];
	kuid_t uid;
	kgid_t gid;
	umode_t mode;
	enum kbr_broker_state state;
	bool dead;
	bool give_up;
	bool clean;
	struct srcu_struct io;
	struct kbr_broker_config config;
	struct kbr_config_set static_set;
	struct kbr_config_set dynamic_set;
	struct kbr_config_set config_set;
	struct kbr_config_set default_set;
	struct kbr_log_env env;
	bool env_ready;
	struct rb_root topics;
	struct rb_root topics_by_id;
	struct rw_semaphore topics_sem;
	unsigned int topics_count;
	unsigned int partitions_count;
	struct kbr_trash trash;
	struct kbr_tier tier;
	struct kbr_metadata *metadata;
	struct kbr_log *metadata_log;
	struct workqueue_struct *ops_wq;
	struct workqueue_struct *work_wq;
	struct work_struct stop;
	struct work_struct drain;
	bool draining;
	bool writes_held;
	u32 return_ms;
	unsigned long series;
	struct kbr_op *stop_op;
	bool crash;
	struct work_struct release;
	struct delayed_work upkeep;
	struct work_struct held;
	struct work_struct losses;
	struct work_struct own_files;
	u32 own_files_seen;
	bool own_files_lost;
	struct work_struct checkpoint;
	struct mutex checkpoint_lock;
	s32 meta_version;
	u32 meta_journal;
	atomic_t checkpoints_due;
	bool checkpoints_unknown;
	DECLARE_BITMAP(checkpoints_stale, KBR_STALE_BITS);
	s64 checkpointed_ms;
	s64 retained_ms;
	atomic_t epoch_highest;
	s32 epoch_saved;
	struct kbr_expiry_clock expiry;
	bool jumps_unsaved;
	atomic64_t peer_clock_ms;
	s64 compare_until_ms;
	s64 scrub_ms;
	char scrub_topic[KBR_TOPIC_NAME_MAX + 1];
	u32 scrub_index;
	s64 expiry_ms;
	s64 latest_ms;
	struct delayed_work cleaner;
	char cleaner_topic[KBR_TOPIC_NAME_MAX + 1];
	u32 cleaner_index;
	struct kbr_throttle cleaner_throttle;
	struct kbr_clean_pace cleaner_pace;
	struct mem_cgroup *memcg;
	bool compacts;
	u32 reserve;
	bool repairing;
	bool small_reserve;
	bool lacked_space;
	bool found_full;
	u8 withdrawn;
	u8 disk_space;
	bool disk_full;
	wait_queue_head_t unsynced_wait;
	bool throttled;
	struct kbr_throttle leader_throttle;
	struct kbr_throttle follower_throttle;
	struct kbr_throttle move_throttle[2];
	struct kbr_producer_ids *producer_ids;
	struct kbr_forwards *forwards;
	struct kbr_remotes *remotes;
	struct kbr_devgroup_outbox *devgroup_outbox;
	struct kbr_calls *calls;
	struct kbr_shares *shares;
	struct kbr_group_configs *group_configs;
	struct kbr_users *users;
	struct kbr_mappings *mappings;
	struct kbr_entries *entries;
	struct kbr_quotas *quotas;
	struct kbr_acls *acls;
	atomic64_t lost_records;
	struct kbr_shortage shortages[KBR_SHORTAGE_KINDS];
	atomic_t handles;
	atomic_t writers;
	atomic_t handles_changes;
	s64 started_ms;
	struct kbr_listener_params *listeners;
	unsigned int listeners_count;
	struct kbr_server *server;
	struct kbr_buffer_cache __percpu *buffer_cache;
	struct kbr_latency latency[KBR_API_KEYS];
	struct kbr_fetcher __rcu *fetcher;
	struct kbr_groups *groups;
	struct kbr_txns *txns;
	u8 incarnation[16];
	s64 previous_epoch;
	s64 stored_epoch;
	struct kbr_cluster *cluster;
};

/**
 * struct kbr_broker_params - parameters of "broker start"
 * @name: name of the broker and of its directory below /dev, usually "kbroker"
 * @dir: absolute path of the data directory
 * @minors_dir: directory of the file of used minor numbers; set by kbr_broker_start(); the broker owns it on success
 * @id: node.id; -1: take it from meta.properties, or use 1
 * @uid: owner
 * @gid: group
 * @mode: default mode of topics
 * @default_uid: the request named no owner, so a stored owner takes precedence over @uid
 * @default_gid: the same for @gid
 * @default_mode: the same for @mode
 * @small_reserve: the reserve has no part for groups, which is costly on the RAM disks of tests
 * @configs: broker configs; on success the broker takes ownership, and this member is zeroed
 * @listeners: where it listens; copied
 * @listeners_count: entries of @listeners
 */
struct kbr_broker_params {
	const char *name;
	const char *dir;
	struct kbr_dir *minors_dir;
	s32 id;
	kuid_t uid;
	kgid_t gid;
	umode_t mode;
	bool default_uid;
	bool default_gid;
	bool default_mode;
	bool small_reserve;
	struct kbr_config_set configs;
	const struct kbr_listener_params *listeners;
	unsigned int listeners_count;
};

/** kbr_broker_get_in() - the broker of @knet with a reference, or NULL */
struct kbr_broker *kbr_broker_get_in(struct kbr_net *knet);
/** kbr_broker_lookup() - find a running broker by name, in any namespace; returns a reference or NULL */
struct kbr_broker *kbr_broker_lookup(const char *name);
/** kbr_broker_next() - get the next broker by name after @after ("": the first), in any namespace or state; or NULL */
struct kbr_broker *kbr_broker_next(const char *after);
void kbr_broker_get(struct kbr_broker *broker);
void kbr_broker_put(struct kbr_broker *broker);
/**
 * kbr_broker_has_room() - are the unsynced bytes below their limit, so that writers may append?
 *
 * If this returns false, kbr_broker_room_made() wakes @broker->unsynced_wait when there is room. The caller must check
 * again after it has joined that wait queue.
 */
static inline bool kbr_broker_has_room(struct kbr_broker *broker)
{
	if (likely(!kbr_log_env_exceeds(&broker->env, READ_ONCE(broker->config.unsynced_bytes_max))))
		return true;
	WRITE_ONCE(broker->throttled, true);
	smp_mb();	/* pairs with the one in kbr_broker_room_made() */
	return !kbr_log_env_exceeds(&broker->env, READ_ONCE(broker->config.unsynced_bytes_max));
}

/** kbr_broker_room_made() - wake throttled writers after the unsynced bytes fell or their limit rose */
void kbr_broker_room_made(struct kbr_broker *broker);

const char *kbr_broker_state_name(enum kbr_broker_state state);
/** kbr_broker_state() - read the state; a caller that sees RUNNING also sees all that the start has set up */
static inline enum kbr_broker_state kbr_broker_state(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->state);	/* pairs with kbr_broker_start_run() */
}

/** kbr_broker_check_running() - return 0 if @broker is running; otherwise -ENODEV, with the reason in @why */
int kbr_broker_check_running(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_init()/exit() - set up and tear down the module's list of brokers; exit waits until all are freed */
int kbr_broker_init(void);
void kbr_broker_exit(void);

/* For ops/, which starts and stops brokers */

/**
 * kbr_broker_alloc() - allocate an unpublished broker with one reference; NULL without memory
 *
 * The caller must initialize kbr_broker.release, which runs after the last reference is dropped.
 */
struct kbr_broker *kbr_broker_alloc(struct kbr_net *knet, const struct kbr_broker_params *params);
/** kbr_broker_destroy_queues() - in kbr_broker.release: wait for the last workers of @broker */
void kbr_broker_destroy_queues(struct kbr_broker *broker);
/** kbr_broker_free() - the last step of kbr_broker.release */
void kbr_broker_free(struct kbr_broker *broker);
/**
 * kbr_broker_publish() - add @broker to the module's list of brokers, which takes a reference
 *
 * Return: 0; -EEXIST, -EBUSY: another broker of this kernel has its name or its directory;
 * -EAGAIN: the machine is hibernating.
 */
int kbr_broker_publish(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_unlist() - remove @broker from the module's list; the caller inherits the list's reference */
void kbr_broker_unlist(struct kbr_broker *broker);
/** kbr_broker_unpublish() - remove @broker from its namespace and the module's list, and drop both references */
void kbr_broker_unpublish(struct kbr_broker *broker);
/** kbr_broker_put_dirs() - release @broker's directories after a stop or a failed start */
void kbr_broker_put_dirs(struct kbr_broker *broker);
/** kbr_broker_wait_queue() - return the wait queue that is woken when any broker starts or stops */
wait_queue_head_t *kbr_broker_wait_queue(void);
/** kbr_broker_wake_waiters() - wake kbr_broker_wait_queue(); any context */
void kbr_broker_wake_waiters(void);
/** kbr_brokers_wait_stopped() - wait until no broker is listed; returns false after @timeout jiffies */
bool kbr_brokers_wait_stopped(unsigned long timeout);

/**
 * struct kbr_task - the work item that carries out an operation
 * @work: its work item
 * @wq: workqueue to use; NULL: the broker's ordered queue
 * @broker: a reference
 * @op: the asynchronous admin operation (control/op.h); it is completed after @run returns, not by @run
 * @run: does the work; its return value becomes the result of @op
 */
struct kbr_task {
	struct work_struct work;
	struct workqueue_struct *wq;
	struct kbr_broker *broker;
	struct kbr_op *op;
	int (*run)(struct kbr_task *task);
	void (*free)(struct kbr_task *task);
};

/**
 * kbr_broker_queue() - queue @task, whose @run and @free are set, as an operation
 *
 * Context: takes the admin mutex.
 * Return: 0; -ENODEV if the broker is not running; -EBUSY; -ENOMEM. After an error the caller still owns @task.
 */
int kbr_broker_queue(struct kbr_broker *broker, struct kbr_task *task, int kind,
		     const char *object, u32 *op_id, struct kbr_refusal *why);
/** kbr_broker_queue_locked() - kbr_broker_queue() with the admin mutex held, in any state of the broker */
int kbr_broker_queue_locked(struct kbr_broker *broker, struct kbr_task *task, int kind,
			    const char *object, u32 *op_id);
/** kbr_broker_raise() - send a netlink event with the current state of @broker */
void kbr_broker_raise(struct kbr_broker *broker);
void kbr_broker_set_state(struct kbr_broker *broker, enum kbr_broker_state state);

#endif /* _KBR_BROKER_BROKER_H */
