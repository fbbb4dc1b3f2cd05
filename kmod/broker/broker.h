/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A broker: a directory, its topics and its workers. Starting and stopping it
 * are operations. A running broker holds references on its file system and on
 * the module.
 *
 * Lifetime: created under the admin mutex of its namespace and counted with a
 * kref. The tables (kbr_net.broker and the list of names) hold one reference,
 * and so do each topic and the running state. A stop removes the broker from
 * the tables and marks it dead, so that readers get end of file and writers
 * -ENODEV. It waits for I/O sections (@io) and workers, closes the logs,
 * writes the marker of a clean stop and drops the last reference. When a
 * network namespace ends, the first two steps run at once and the broker's own
 * worker does the rest.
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
#include "broker/trash.h"
#include "control/config.h"
#include "control/net.h"
#include "control/owner.h"
#include "control/throttle.h"
#include "storage/clean_pace.h"
#include "storage/log.h"

/* Bits for the names of topics of which logs were deleted, see kbr_broker.checkpoints_stale */
#define KBR_STALE_BITS	1024

struct kbr_acls;
struct kbr_calls;
struct kbr_cluster;
struct kbr_fetcher;
struct kbr_forwards;
struct kbr_groups;
struct kbr_listener_params;
struct mem_cgroup;
struct kbr_metadata;
struct kbr_op;
struct kbr_producer_ids;
struct kbr_remotes;
struct kbr_server;
struct kbr_share_configs;
struct kbr_shares;
struct kbr_devgroup_outbox;
struct kbr_start;
struct kbr_topic;
struct kbr_txns;
struct kbr_users;
struct kbr_mappings;
struct kbr_entries;
struct kbr_quotas;

/* Longest pause between two runs of upkeep, which syncs what nobody waits for, ms */
#define KBR_UPKEEP_MS_MAX	5000

enum kbr_broker_state {
	KBR_BROKER_STARTING,
	KBR_BROKER_RUNNING,
	KBR_BROKER_STOPPING,
	KBR_BROKER_STOPPED,
	KBR_BROKER_FAILED,
};

/**
 * struct kbr_broker - one broker
 * @ref: kref: the namespace's table, the running state, each topic, each work
 *	item under way hold one
 * @node: on the module's list of names (its mutex is in broker.c)
 * @knet: its namespace; a reference
 * @net_gone: the namespace ended
 * @name: "kbroker", also the directory below /dev and the mount's source
 * @dir_path: directory as given by whoever started it
 * @dir: that directory; NULL once it stopped (operations only)
 * @minors_dir: for kbr_minors_next(); released with @dir
 * @device: of its file system
 * @fstype: type of its file system
 * @inherit_uid: the start did not name an owner: what was kept applies
 * @inherit_gid: likewise for the group
 * @inherit_mode: likewise for the mode
 * @start: what its start works with; NULL otherwise
 * @lock_file: its ".lock", locked while it runs
 * @id: node.id
 * @directory_id: directory.id of meta.properties; the start sets it under @topics_sem
 * @uid: owner of /dev/<name> and default owner of topics (READ_ONCE)
 * @gid: group, likewise
 * @mode: default mode of topics' nodes (e.g. 0660), likewise
 * @state: enum kbr_broker_state (kbr_broker_state(); changed under the admin mutex)
 * @dead: no new I/O (READ_ONCE; set before synchronize_srcu(&io))
 * @give_up: the start under way is to be given up (READ_ONCE)
 * @clean: it stopped cleanly last time (set by its start)
 * @io: read side held by every partition I/O section; never while waiting
 * @config: effective configs; altered field by field while in use
 * @static_set: those that a start or netlink has set (@topics_sem)
 * @dynamic_set: those that Kafka clients have set, which override @static_set (@topics_sem)
 * @config_set: both together (@topics_sem)
 * @default_set: those set for all brokers of the cluster, which @config_set overrides
 *	(@topics_sem)
 * @env: what the logs share
 * @env_ready: @env and its syncer exist
 * @topics: by name, sorted (@topics_sem)
 * @topics_by_id: the same by UUID (@topics_sem)
 * @topics_sem: see locking.rst; never held over a disk
 * @topics_count: topics
 * @partitions_count: partitions of all topics
 * @trash: files of deleted topics and replicas
 * @metadata: the log of topics and configs, with what belongs to it
 * @metadata_log: the log itself, NULL while it is not open
 * @ops_wq: ordered: start, topic operations, stop run one after the other
 * @work_wq: upkeep, recovery, scrub, repair
 * @stop: the work that ends it
 * @stop_op: the operation of @stop, or NULL; with @state RUNNING it waits for
 *	its request to leave (admin mutex)
 * @crash: it stops as if it had died (admin mutex, then @stop)
 * @release: frees it, on the module's own workqueue
 * @upkeep: periodic: retention, checkpoints, file cache, scrub
 * @checkpoint: writes the checkpoints, apart from @upkeep, since that takes long with many
 *	partitions
 * @checkpoint_lock: held over writing the checkpoint files; inner to nothing
 *	but the operations' order
 * @checkpoints_due: an offset that checkpoints hold has moved
 * @checkpoints_unknown: what the files say is not known: they could not be written, or the last
 *	stop was not a clean one (READ_ONCE, WRITE_ONCE)
 * @checkpoints_stale: topics of which they may list a log that was deleted: a bit for the hash of
 *	each name; see kbr_broker_refresh_checkpoints()
 * @checkpointed_ms: when @checkpoint was last queued (upkeep)
 * @epoch_highest: highest leader epoch of a partition, standalone; see broker_checkpoint.c
 * @epoch_saved: the same as the disk has it (@checkpoint_lock)
 * @retained_ms: when retention last ran (upkeep)
 * @expiry: the time by which records expire (upkeep)
 * @jumps_unsaved: the copy of @env.jumps on the disk is out of date (upkeep)
 * @peer_clock_ms: the earliest wall clock that other brokers have told since the last upkeep,
 *	less the time since boot; S64_MAX: none
 * @compare_until_ms: time since boot from which their clocks no longer count
 * @scrub_ms: when the scrub last ran (upkeep)
 * @scrub_topic: topic that the scrub is in
 * @scrub_index: partition that the scrub is in
 * @expiry_ms: the time by which records expire, as of the last upkeep (READ_ONCE; upkeep)
 * @latest_ms: the same, but the later of the two times while the clock is in doubt (likewise)
 * @cleaner: compaction
 * @cleaner_topic: topic that is being compacted, "" none (@cleaner)
 * @cleaner_index: partition of it (@cleaner)
 * @move_throttle: kbr_replica_state.move_rate, for what it fetches and for what it sends
 * @cleaner_throttle: log.cleaner.io.max.bytes.per.second
 * @cleaner_pace: leaves the disk to writers (@cleaner)
 * @memcg: memory cgroup of the process that started the broker; compaction is charged to it
 * @compacts: a log was compacted: the checkpoint of that is written (READ_ONCE, WRITE_ONCE)
 * @reserve: the reserve file is there
 * @repairing: partitions that wait for their disk to answer again (upkeep)
 * @found_full: this round of upkeep has found the disk full (upkeep)
 * @disk_full: the last round found the disk full: the controller should prefer other leaders
 *	(READ_ONCE)
 * @unsynced_wait: writers that wait for @env.unsynced_bytes or @forwards->bytes to
 *	fall, or for a leader
 * @throttled: there may be some (READ_ONCE; see kbr_broker_has_room())
 * @producer_ids: ids for idempotent producers of the network; allocated with the
 *	broker, as all up to @acls are (ops/broker_parts.c)
 * @forwards: device writes that wait for leaders on other brokers
 * @remotes: what device readers want from leaders on other brokers
 * @devgroup_outbox: messages about device groups to other brokers
 * @calls: requests to other brokers that somebody here waits for
 * @shares: the queues of share groups that are in use here (share/queue.h)
 * @share_configs: the configs of share groups (groups/share_config.h)
 * @users: whom clients can authenticate as
 * @mappings: principals that act as Unix users (auth/mapping.h)
 * @entries: entries of the metadata (ops/entry_ops.h)
 * @quotas: how much clients may use (auth/quota.h)
 * @acls: what clients may do
 * @lost_records: records that failed syncs took after they were acknowledged
 * @handles: open devices
 * @handles_changes: counts opens and closes, for dumps of open devices
 * @started_ms: wall clock of the start
 * @listeners: given to its start, until they are added
 * @listeners_count: how many
 * @server: its listeners and connections; NULL: it never had one (server/server.c)
 * @buffer_cache: memory for the frames of connections and links; upkeep frees what is kept
 * @latency: how long requests of clients took that concern no single topic, by Kafka's API keys
 * @fetcher: its links to other brokers; NULL: it has needed none yet (links/fetcher.c)
 * @groups: its consumer groups; NULL until its start is that far
 * @txns: its transactional ids; likewise
 * @incarnation: UUID of this start
 * @previous_epoch: broker epoch when it last stopped cleanly, -1 none or not known
 * @stored_epoch: last broker epoch that is on the disk, -1 none; operations write it (READ_ONCE)
 * @cluster: its part in a cluster; NULL: it is standalone (see cluster.h)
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
	struct kbr_metadata *metadata;
	struct kbr_log *metadata_log;
	struct workqueue_struct *ops_wq;
	struct workqueue_struct *work_wq;
	struct work_struct stop;
	struct kbr_op *stop_op;
	bool crash;
	struct work_struct release;
	struct delayed_work upkeep;
	struct work_struct checkpoint;
	struct mutex checkpoint_lock;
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
	bool reserve;
	bool repairing;
	bool found_full;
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
	struct kbr_share_configs *share_configs;
	struct kbr_users *users;
	struct kbr_mappings *mappings;
	struct kbr_entries *entries;
	struct kbr_quotas *quotas;
	struct kbr_acls *acls;
	atomic64_t lost_records;
	atomic_t handles;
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
 * struct kbr_broker_params - what "broker start" gives
 * @name: "kbroker" or another
 * @dir: absolute path
 * @minors_dir: set by kbr_broker_start(); taken over on success
 * @id: node.id, -1: what meta.properties says, or 1
 * @uid: owner
 * @gid: group
 * @mode: default mode of topics
 * @default_uid: nobody named an owner: what the broker kept from before goes
 *	before @uid
 * @default_gid: likewise for @gid
 * @default_mode: likewise for @mode
 * @configs: taken over (zeroed) on success
 * @listeners: where it listens; copied
 * @listeners_count: how many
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
	struct kbr_config_set configs;
	const struct kbr_listener_params *listeners;
	unsigned int listeners_count;
};

/** kbr_broker_get_in() - the broker of @knet with a reference, or NULL */
struct kbr_broker *kbr_broker_get_in(struct kbr_net *knet);
/** kbr_broker_lookup() - a running broker by name, any namespace (the file system's view); a reference or NULL */
struct kbr_broker *kbr_broker_lookup(const char *name);
/** kbr_broker_next() - the first by name after @after ("": of all), any namespace and state; a reference or NULL */
struct kbr_broker *kbr_broker_next(const char *after);
void kbr_broker_get(struct kbr_broker *broker);
void kbr_broker_put(struct kbr_broker *broker);
/**
 * kbr_broker_has_room() - may more be appended, or is too much unsynced?
 *
 * If it may not, kbr_broker_room_made() wakes @broker->unsynced_wait when it
 * may: ask again once you are on it.
 */
static inline bool kbr_broker_has_room(struct kbr_broker *broker)
{
	if (likely(!kbr_log_env_exceeds(&broker->env, READ_ONCE(broker->config.unsynced_bytes_max))))
		return true;
	WRITE_ONCE(broker->throttled, true);
	smp_mb();	/* pairs with the one in kbr_broker_room_made() */
	return !kbr_log_env_exceeds(&broker->env, READ_ONCE(broker->config.unsynced_bytes_max));
}

/** kbr_broker_room_made() - unsynced bytes fell, or their limit rose: wake who waits for it */
void kbr_broker_room_made(struct kbr_broker *broker);

const char *kbr_broker_state_name(enum kbr_broker_state state);
/** kbr_broker_state() - a caller that finds it RUNNING sees what the start has set up */
static inline enum kbr_broker_state kbr_broker_state(const struct kbr_broker *broker)
{
	return smp_load_acquire(&broker->state);	/* pairs with kbr_broker_start_run() */
}

/** kbr_broker_check_running() - 0, or -ENODEV with the reason */
int kbr_broker_check_running(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_init()/exit() - the list of brokers; exit waits until no broker exists */
int kbr_broker_init(void);
void kbr_broker_exit(void);

/* For ops/, which starts and stops brokers */

/** kbr_broker_alloc() - a broker that nobody finds yet, with one reference; NULL on -ENOMEM */
struct kbr_broker *kbr_broker_alloc(struct kbr_net *knet, const struct kbr_broker_params *params);
/**
 * kbr_broker_publish() - put it on the list of names, which takes a reference
 *
 * Return: 0; -EEXIST, -EBUSY: another broker of this kernel has its name or its directory;
 * -EAGAIN: the machine is hibernating.
 */
int kbr_broker_publish(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_broker_unlist() - take it off the list of names, whose reference is then the caller's */
void kbr_broker_unlist(struct kbr_broker *broker);
/** kbr_broker_unpublish() - take it off its namespace and the list of names, and drop their references */
void kbr_broker_unpublish(struct kbr_broker *broker);
/** kbr_broker_put_dirs() - release its directories, when it has stopped or failed to start */
void kbr_broker_put_dirs(struct kbr_broker *broker);
/** kbr_broker_wait_queue() - woken when a broker starts or ends */
wait_queue_head_t *kbr_broker_wait_queue(void);
/** kbr_broker_wake_waiters() - wake them; any context */
void kbr_broker_wake_waiters(void);
/** kbr_brokers_wait_stopped() - wait until no broker is on the list of names; false: not within @timeout jiffies */
bool kbr_brokers_wait_stopped(unsigned long timeout);

/**
 * struct kbr_task - a piece of work on a queue of the broker
 * @work: its work item
 * @wq: where it is queued; NULL: the ordered queue
 * @broker: a reference
 * @op: its operation; @run must not end it
 * @run: does it; its return is the operation's end; frees what it holds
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
 * Context: takes the admin mutex. Return: 0; -ENODEV not running, -ENOMEM: then
 * @task is still the caller's.
 */
int kbr_broker_queue(struct kbr_broker *broker, struct kbr_task *task, int kind,
		     const char *object, u32 *op_id, struct kbr_refusal *why);
/** kbr_broker_queue_locked() - the same, with the admin mutex held and whatever the broker's state */
int kbr_broker_queue_locked(struct kbr_broker *broker, struct kbr_task *task, int kind,
			    const char *object, u32 *op_id);
/** kbr_broker_raise() - raise an event that says how it is */
void kbr_broker_raise(struct kbr_broker *broker);
void kbr_broker_set_state(struct kbr_broker *broker, enum kbr_broker_state state);
/** kbr_broker_wake() - wake everybody who sleeps on anything of it */
void kbr_broker_wake(struct kbr_broker *broker);

#endif /* _KBR_BROKER_BROKER_H */
