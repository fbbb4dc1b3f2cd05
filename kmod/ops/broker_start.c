// SPDX-License-Identifier: GPL-2.0-only
/*
 * The steps of a broker's start, which run on its ordered queue: lock the directory, read the topics, open and recover
 * their logs in parallel, and clean up. metadata/broker_dir.c handles the directory's other files, and broker_stray.c
 * handles directories without a topic.
 */
#include <linux/printk.h>
#include <linux/slab.h>

#include "auth/acl.h"
#include "auth/user.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/expiry.h"
#include "broker/partition.h"
#include "broker/partition_life.h"
#include "broker/replica.h"
#include "broker/server_ops.h"
#include "broker/topic.h"
#include "control/config_set.h"
#include "control/op.h"
#include "groups/group.h"
#include "metadata/broker_dir.h"
#include "metadata/producer_id.h"
#include "ops/broker_start.h"
#include "ops/broker_stop.h"
#include "ops/broker_stray.h"
#include "ops/entry_ops.h"
#include "ops/own_files.h"
#include "ops/start_check.h"
#include "storage/log_gaps.h"
#include "txn/txn.h"

/* ---- callbacks from storage ---- */

static void kbr_start_synced(struct kbr_log *log, int err)
{
	struct kbr_broker *broker = container_of(log->env, struct kbr_broker, env);

	/* The metadata log has no partition to wake: the operation that writes it checks the sync itself. */
	if (log != broker->metadata_log)
		kbr_partition_advance(kbr_partition_of(log), err);
}

static void kbr_start_bad_aborts(struct kbr_log *log, s64 base)
{
	pr_warn_ratelimited("%s: %s: the .txnindex of segment %lld is missing or does not match its checksum; rebuilding it from the log\n",
			    container_of(log->env, struct kbr_broker, env)->name, log->name, base);
}

static int kbr_start_set_aside(struct kbr_log *log, struct kbr_log_rest *rest)
{
	struct kbr_broker *broker = container_of(log->env, struct kbr_broker, env);

	if (log != broker->metadata_log)
		return kbr_trash_copy_rest(kbr_partition_of(log), rest);
	return kbr_metadata_set_aside(broker, rest);
}

static bool kbr_start_make_room(struct kbr_log_env *env, unsigned int room)
{
	return kbr_trash_make_room(container_of(env, struct kbr_broker, env), room);
}

static int kbr_start_announce_journal(struct kbr_log_env *env, bool exists, u32 id)
{
	struct kbr_broker *broker = container_of(env, struct kbr_broker, env);

	return kbr_broker_dir_announce_journal(broker, exists, id);
}

static void kbr_start_bad_journal(struct kbr_log_env *env)
{
	pr_warn_ratelimited("%s: a file of the journal was removed or changed; recreating it\n",
			    container_of(env, struct kbr_broker, env)->name);
}

static const u8 *kbr_start_topic_id(struct kbr_log *log)
{
	struct kbr_broker *broker = container_of(log->env, struct kbr_broker, env);

	return log == broker->metadata_log ? NULL : kbr_partition_of(log)->topic->id;
}

static bool kbr_start_find_topic_id(struct kbr_log_env *env, const char *name, u8 id[16])
{
	const char *dash = strrchr(name, '-') ?: name;
	char text[KBR_PARTITION_NAME_SIZE];
	struct kbr_topic *topic;

	snprintf(text, sizeof(text), "%.*s", (int)(dash - name), name);
	topic = kbr_topic_lookup(container_of(env, struct kbr_broker, env), text);
	if (!topic)
		return false;
	memcpy(id, topic->id, sizeof(topic->id));
	kbr_topic_put(topic);
	return true;
}

static bool kbr_start_is_sole(struct kbr_log *log)
{
	struct kbr_replicas *reps = kbr_partition_of(log)->replicas;
	bool sole;

	if (!reps)
		return true;
	spin_lock(&reps->lock);
	sole = reps->role == KBROKER_REPLICA_ROLE_LEADER && !reps->followers;
	spin_unlock(&reps->lock);
	return sole;
}

void kbr_broker_configure_env(struct kbr_broker *broker)
{
	WRITE_ONCE(broker->env.producer_expiration_ms, broker->config.producer_expiration_ms);
	kbr_log_env_set_files_max(&broker->env, broker->config.files_max);
}

static int kbr_start_env(struct kbr_broker *broker)
{
	int err;

	err = kbr_log_env_init(&broker->env, broker->dir, broker->config.files_max);
	if (err)
		return err;
	err = kbr_log_env_start(&broker->env, broker->name);
	if (err) {
		kbr_log_env_stop(&broker->env);
		return err;
	}
	kbr_broker_configure_env(broker);
	broker->env.synced = kbr_start_synced;
	broker->env.make_room = kbr_start_make_room;
	broker->env.bad_aborts = kbr_start_bad_aborts;
	broker->env.set_aside = kbr_start_set_aside;
	broker->env.announce_journal = kbr_start_announce_journal;
	broker->env.bad_journal = kbr_start_bad_journal;
	broker->env.topic_id = kbr_start_topic_id;
	broker->env.find_topic_id = kbr_start_find_topic_id;
	broker->env.is_sole = kbr_start_is_sole;
	smp_store_release(&broker->env_ready, true);	/* pairs with kbr_nl_broker_fill_syncs() */
	return 0;
}

/* ---- callbacks from the replay of the metadata log ---- */

/*
 * The configs given at this start override the stored ones. A config file repeats its lines at every start, so only a
 * changed value displaces a stored config in finer units (such as ms for hours), which may be the later change.
 */
static int kbr_start_merge_configs(struct kbr_broker *broker, const struct kbr_config_set *kept,
				   struct kbr_refusal *why)
{
	struct kbr_config_set given = broker->static_set, fresh = {}, del = {};
	unsigned int i;
	int err = 0;

	for (i = 0; i < given.count && !err; i++) {
		const char *value = kbr_config_set_get(kept, given.entries[i].name);

		if (!value || strcmp(value, given.entries[i].value))
			err = kbr_config_set_put(&fresh, given.entries[i].name, given.entries[i].value);
	}
	broker->start->has_kept = !fresh.count;
	memset(&broker->static_set, 0, sizeof(given));
	if (!err)
		err = kbr_broker_config_displace(&del, &fresh) ?:
		      kbr_config_set_merge(&broker->static_set, kept, &given, &del, kbr_broker_config_known, why);
	kbr_config_set_free(&given);
	kbr_config_set_free(&fresh);
	kbr_config_set_free(&del);
	return err;
}

static int kbr_start_found_broker(struct kbr_broker *broker, struct kbr_metadata_broker *found,
				  struct kbr_refusal *why)
{
	struct kbr_config_set all;
	int err;

	broker->start->kept = (struct kbr_metadata_broker){ .uid = found->uid, .gid = found->gid, .mode = found->mode };
	if (broker->inherit_uid)
		WRITE_ONCE(broker->uid, make_kuid(&init_user_ns, found->uid));
	if (broker->inherit_gid)
		WRITE_ONCE(broker->gid, make_kgid(&init_user_ns, found->gid));
	if (broker->inherit_mode)
		WRITE_ONCE(broker->mode, found->mode);
	broker->producer_ids->reserved = found->producer_ids;
	down_write(&broker->topics_sem);
	swap(broker->dynamic_set, found->dynamic);
	swap(broker->default_set, found->defaults);
	kbr_config_set_free(&broker->config_set);
	err = kbr_start_merge_configs(broker, &found->configs, why) ?:
	      kbr_broker_config_overlay(&broker->config_set, &broker->static_set, &broker->dynamic_set) ?:
	      kbr_broker_config_overlay(&all, &broker->default_set, &broker->config_set);
	up_write(&broker->topics_sem);
	if (err)
		return err;
	err = kbr_broker_config_apply(&broker->config, &all, why) ?:
	      kbr_broker_check_membership(broker, &broker->config, why);
	kbr_config_set_free(&all);
	if (!err)
		kbr_broker_configure_env(broker);
	return err;
}

int kbr_start_found_topic(struct kbr_broker *broker, struct kbr_topic_record *found,
			  struct kbr_refusal *why)
{
	struct kbr_topic *topic;
	int err;

	if (found->replication_factor != 1 && !kbr_cluster_is_member(broker))
		return kbr_refuse(why, -EBADMSG, 0,
				  "%s-0 has topic %s with %u replicas, but this broker is not in a cluster",
				  KBR_METADATA_TOPIC, found->name, found->replication_factor);
	topic = kbr_topic_alloc(broker, found, why);
	if (IS_ERR(topic))
		return PTR_ERR(topic);
	down_write(&broker->topics_sem);
	err = kbr_topic_insert_locked(topic);
	up_write(&broker->topics_sem);
	if (err)
		kbr_topic_put(topic);
	return err;
}

static int kbr_start_found_deletion(struct kbr_broker *broker, const char *name, const u8 id[16])
{
	size_t size = strlen(name) + 1;
	struct kbr_deleted *deleted = kmalloc(struct_size(deleted, name, size), GFP_KERNEL);

	if (!deleted)
		return -ENOMEM;
	memcpy(deleted->id, id, sizeof(deleted->id));
	memcpy(deleted->name, name, size);
	list_add_tail(&deleted->node, &broker->start->deleted);
	return 0;
}

static const struct kbr_metadata_visitor kbr_start_visitor = {
	.broker = kbr_start_found_broker,
	.topic = kbr_start_found_topic,
	.deleted = kbr_start_found_deletion,
	.lost = kbr_start_guess_topics,
};

/* ---- partitions, in parallel ---- */

struct kbr_start_worker {
	struct work_struct work;
	struct kbr_broker *broker;
};

static void kbr_start_open_one(struct kbr_start *start, struct kbr_partition *part)
{
	const char *topic = part->topic->name;
	char name[KBR_PARTITION_NAME_SIZE];
	struct kbr_log_report report;
	s64 cleaned, floor;
	bool swept;
	u8 id[16];
	int err;

	kbr_partition_name(part, name);
	/* A job that deletes old files takes partition.metadata first. Retention restores it. */
	swept = !start->clean &&
		kbr_log_read_topic_id(part->topic->broker->dir, name, id) == -ENOENT;
	err = kbr_partition_open(part, start->clean,
				 kbr_offset_table_find(start->recovery, topic, part->index),
				 kbr_offset_table_find(start->starts, topic, part->index),
				 kbr_offset_table_find(start->hws, topic, part->index), &report);
	floor = kbr_offset_table_floor(start->starts, topic, part->index);
	if (floor >= 0)
		kbr_log_tier_open(&part->log, floor);
	if (err || report.damaged_offset >= 0) {
		kbr_journal_keep_for(&part->topic->broker->env.journal, name, part->topic->id,
				     &report.journal);
		/* The next start takes this log for known, though none has looked for its gaps. */
		if (part->topic->config.log.compact && !part->replicas &&
		    !kbr_offset_table_is_summed(start->recovery))
			kbr_log_mark_gaps(part->topic->broker->dir, name);
	}
	if (!kbr_partition_is_lost(part))
		kbr_start_check_segments(part, &report, swept);
	if (err || kbr_partition_is_lost(part)) {
		atomic_inc(&start->failed);
		return;
	}
	if (part->replicas && kbr_offset_table_lacks(start->hws, topic, part->index))
		WRITE_ONCE(part->replicas->absent, false);
	cleaned = kbr_offset_table_find(start->cleaned, topic, part->index);
	if (cleaned && kbr_partition_opened(part))
		kbr_log_set_cleaned(&part->log, cleaned);
	atomic64_add(report.scanned_bytes, &start->scanned_bytes);
	atomic64_add(report.cut_bytes, &start->cut_bytes);
}

static void kbr_start_worker(struct work_struct *work)
{
	struct kbr_start_worker *worker = container_of(work, struct kbr_start_worker, work);
	struct kbr_broker *broker = worker->broker;
	struct kbr_start *start = broker->start;
	unsigned int at;

	while (!READ_ONCE(broker->give_up)) {
		at = atomic_inc_return(&start->next) - 1;
		if (at >= start->count)
			break;
		kbr_start_open_one(start, start->parts[at]);
		kbr_op_progress(start->op, atomic_inc_return(&start->done), start->count);
		cond_resched();
	}
}

static void kbr_start_collect(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	unsigned int i;

	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		for (i = 0; (part = kbr_topic_partition(topic, i)); i++)
			start->parts[start->count++] = part;
}

static int kbr_start_open_partitions(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	struct kbr_start_worker *workers;
	unsigned int i, threads;

	if (!broker->partitions_count)
		return 0;
	start->parts = kvmalloc_array(broker->partitions_count, sizeof(*start->parts), GFP_KERNEL);
	if (!start->parts)
		return -ENOMEM;
	kbr_start_collect(broker);
	threads = min(broker->config.recovery_threads, start->count);
	workers = kcalloc(threads, sizeof(*workers), GFP_KERNEL);
	if (!workers)
		return -ENOMEM;
	kbr_op_progress(start->op, 0, start->count);
	/* One sync covers the files of all logs. If it fails, each log syncs its own. */
	broker->env.presynced = !start->clean && !kbr_dir_sync_all(broker->dir);
	for (i = 0; i < threads; i++) {
		workers[i].broker = broker;
		INIT_WORK(&workers[i].work, kbr_start_worker);
		queue_work(broker->work_wq, &workers[i].work);
	}
	for (i = 0; i < threads; i++)
		flush_work(&workers[i].work);
	/* This sync covers only rebuilt files, which the next start could rebuild again. */
	if (broker->env.presynced)
		kbr_dir_sync_all(broker->dir);
	broker->env.presynced = false;
	kfree(workers);
	return READ_ONCE(broker->give_up) ? -ECANCELED : 0;
}

/* ---- the sequence of a start ---- */

bool kbr_broker_directory_id(struct kbr_broker *broker, u8 id[16])
{
	down_read(&broker->topics_sem);
	memcpy(id, broker->directory_id, sizeof(broker->directory_id));
	up_read(&broker->topics_sem);
	return memchr_inv(id, 0, sizeof(broker->directory_id));
}

int kbr_broker_check_membership(struct kbr_broker *broker, const struct kbr_broker_config *config,
				struct kbr_refusal *why)
{
	if (kbr_cluster_is_member(broker))
		return kbr_cluster_check_config(config, why);
	if (config->default_replication_factor == 1)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "default.replication.factor must be 1, since this broker is not in a cluster");
}

static int kbr_start_read_offsets(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	int err;

	err = kbr_start_read_table(broker, KBR_RECOVERY_CHECKPOINT, &start->recovery);
	if (!err)
		err = kbr_start_read_table(broker, KBR_START_CHECKPOINT, &start->starts);
	if (!err)
		err = kbr_start_read_table(broker, KBR_CLEANER_CHECKPOINT, &start->cleaned);
	/* The file may list logs that are gone, so it is written again even if nothing is compacted. */
	if (!err)
		WRITE_ONCE(broker->compacts, !kbr_offset_table_is_empty(start->cleaned));
	if (!err && kbr_cluster_is_member(broker))
		err = kbr_start_read_table(broker, KBR_HW_CHECKPOINT, &start->hws);
	else if (!err)
		err = kbr_broker_load_epoch(broker);
	return err;
}

static int kbr_start_replay_journal(struct kbr_broker *broker, struct kbr_journal_start *known)
{
	struct kbr_journal_report report;
	unsigned int count, i;
	int err;

	known->clean = broker->start->clean;
	known->standalone = !kbr_cluster_is_member(broker);
	err = kbr_journal_replay(&broker->env.journal, known, &report);
	/* Each attempt reads the whole journal, so twice as many deleted topics go for the next. */
	for (count = 1; report.err == -ENOSPC; count *= 2) {
		for (i = 0; i < count && kbr_trash_make_room(broker, broker->env.room); i++)
			;
		if (!i)
			break;
		err = kbr_journal_replay(&broker->env.journal, known, &report);
	}
	/* The disk is full: shrink the reserve, which may be enough for the replay, and retry. */
	if (report.err == -ENOSPC && kbr_reserve_ease_replay(broker))
		err = kbr_journal_replay(&broker->env.journal, known, &report);
	if (report.err)
		pr_err("%s: cannot replay the journal (%d); %s, and restart the broker\n",
		       broker->name, report.err, report.err == -ENOSPC ? "free space" : "fix it");
	if (report.damaged)
		pr_err("%s: the journal is corrupt or missing\n", broker->name);
	if (report.stale)
		pr_warn("%s: %u marker files of the journal are from a different copy of the directory; not replayed\n",
			broker->name, report.stale);
	if (report.torn)
		pr_warn("%s: the journal's last write, for %u logs, is incomplete or corrupt\n",
			broker->name, report.torn);
	if (report.logs && !report.err)
		pr_info("%s: replayed the journal: wrote %llu bytes to the segments of %u logs\n", broker->name,
			report.bytes, report.logs);
	/* No clean stop leaves anything to replay, so its mark is of another time. */
	if (report.logs && known->clean) {
		broker->start->clean = false;
		broker->previous_epoch = -1;
		WRITE_ONCE(broker->clean, false);
		WRITE_ONCE(broker->checkpoints_unknown, true);
	}
	return err;
}

/* Allocate the topics' device minors and mark the topics active, so that lookups find them. */
static int kbr_start_publish_topics(struct kbr_broker *broker)
{
	struct kbr_topic *topic;
	int err = 0;

	for (topic = kbr_topic_next(broker, NULL); topic && !err;
	     topic = kbr_topic_walk_next(broker, topic)) {
		err = kbr_topic_alloc_minors(topic, kbr_topic_array(topic), 0);
		if (!err)
			WRITE_ONCE(topic->state, KBR_TOPIC_ACTIVE);
	}
	kbr_topic_put(topic);
	return err;
}

/* Keep the owner, mode and configs of this start for the next. */
static int kbr_start_keep_broker(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	struct kbr_metadata_broker own;

	kbr_metadata_of_broker(broker, &own);
	if (!start->has_kept || own.uid != start->kept.uid || own.gid != start->kept.gid ||
	    own.mode != start->kept.mode)
		return kbr_metadata_put_broker(broker, &own);
	kbr_metadata_copy_broker(broker, &own);
	return 0;
}

static int kbr_start_steps(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_start *start = broker->start;
	struct kbr_journal_start journal = { };
	s64 recovery_point, log_start, replayed, synced = 0;
	bool fresh = false;
	int err;

	err = kbr_broker_dir_check(broker, broker->id, &fresh, &journal, why);
	if (!err)
		err = kbr_broker_check_membership(broker, &broker->config, why);
	if (!err)
		err = kbr_broker_dir_lock(broker, why);
	if (!err)
		err = kbr_broker_dir_check_hidden(broker, why);
	if (!err && fresh)
		err = kbr_broker_dir_claim(broker, why);
	if (!err)
		err = kbr_broker_dir_take_marker(broker, &start->clean);
	if (!err)
		err = kbr_start_env(broker);
	if (!err)
		err = kbr_start_read_offsets(broker);
	if (err)
		return err;
	kbr_broker_dir_load_epoch(broker);
	kbr_expiry_start(broker);
	WRITE_ONCE(broker->clean, start->clean);
	/* Only a clean stop leaves checkpoint files that are known to be current. */
	WRITE_ONCE(broker->checkpoints_unknown, !start->clean);
	kbr_start_delete_leftovers(broker);
	recovery_point = kbr_offset_table_find(start->recovery, KBR_METADATA_TOPIC, 0);
	log_start = kbr_offset_table_find(start->starts, KBR_METADATA_TOPIC, 0);
	/* Beside a checkpoint without a checksum, the copy of the broker's record may be old. */
	if (kbr_cluster_is_member(broker) && kbr_offset_table_is_summed(start->hws))
		synced = kbr_offset_table_find(start->hws, KBR_METADATA_TOPIC, 0);
	err = kbr_metadata_open(broker, start->clean, recovery_point, log_start, synced,
				&kbr_start_visitor, why);
	if (!err && !fresh)
		err = kbr_start_check_topics(broker, why);
	if (!err)
		err = kbr_start_find_trash(broker) ?: kbr_start_replay_journal(broker, &journal);
	if (!err)
		err = kbr_start_open_partitions(broker);
	if (!err)
		err = kbr_start_tidy(broker);
	if (err)
		return err;
	kbr_journal_settle(&broker->env.journal);
	/* Create the reserve file only after recovery, whose files have priority for the disk space. */
	kbr_reserve_make(broker);
	replayed = kbr_log_end(broker->metadata_log);
	err = kbr_broker_save_epoch(broker);
	if (!err || err == -ENOSPC)
		err = kbr_start_keep_broker(broker);
	/* Start even on a full disk, so that the existing records can be read. */
	if (err == -ENOSPC)
		err = 0;
	if (err)
		return kbr_refuse(why, err, 0, "cannot write to %s-0", KBR_METADATA_TOPIC);
	atomic_set(&broker->checkpoints_due, 1);
	err = kbr_start_publish_topics(broker);
	if (!err)
		err = kbr_groups_start(broker);
	if (!err)
		err = kbr_txns_start(broker);
	if (!err)
		err = kbr_users_load(broker, why) ?: kbr_acls_load(broker, why) ?:
		      kbr_entries_load(broker, why) ?: kbr_start_check_rights(broker, why);
	if (!err)
		err = kbr_broker_add_listeners(broker, why);
	if (!err && !kbr_cluster_is_member(broker) &&
	    kbr_log_end(broker->metadata_log) > replayed) {
		/* Save a clock jump first, since the next start trusts the checkpoints' time. */
		kbr_expiry_now_ms(broker);
		kbr_metadata_seal(broker);
	}
	return err;
}

static void kbr_start_free(struct kbr_start *start)
{
	struct kbr_deleted *deleted, *next;

	list_for_each_entry_safe(deleted, next, &start->deleted, node)
		kfree(deleted);
	kbr_offset_table_free(start->recovery);
	kbr_offset_table_free(start->starts);
	kbr_offset_table_free(start->hws);
	kbr_offset_table_free(start->cleaned);
	kvfree(start->parts);
	kfree(start);
}

static void kbr_start_report(struct kbr_broker *broker)
{
	struct kbr_start *start = broker->start;
	u64 scanned = atomic64_read(&start->scanned_bytes);
	u64 cut = atomic64_read(&start->cut_bytes);
	unsigned int failed = atomic_read(&start->failed);

	if (start->clean)
		kbr_refuse(&start->op->why, 0, 0, "%u topics, %u partitions; the previous stop was clean",
			   broker->topics_count, broker->partitions_count);
	else if (!scanned && !cut)
		kbr_refuse(&start->op->why, 0, 0, "%u topics, %u partitions; nothing to recover",
			   broker->topics_count, broker->partitions_count);
	else
		kbr_refuse(&start->op->why, 0, 0,
			   "%u topics, %u partitions; recovery read %llu bytes and removed %llu bytes of incomplete batches",
			   broker->topics_count, broker->partitions_count, scanned, cut);
	pr_info("%s: running in %s: %s\n", broker->name, broker->dir_path, start->op->why.text);
	if (failed)
		pr_err("%s: %u of %u partitions are not usable\n", broker->name, failed,
		       broker->partitions_count);
}

int kbr_broker_bring_up(struct kbr_broker *broker, struct kbr_op *op, struct kbr_refusal *why)
{
	struct kbr_start *start = kzalloc(sizeof(*start), GFP_KERNEL);
	int err;

	if (!start)
		return -ENOMEM;
	INIT_LIST_HEAD(&start->deleted);
	start->op = op;
	broker->start = start;
	err = kbr_start_steps(broker, why);
	if (!err) {
		/* This call notes which files the broker has. */
		kbr_own_files_restore(broker, false);
		kbr_start_report(broker);
	} else {
		kbr_txns_stop(broker);
		kbr_groups_stop(broker);
		kbr_server()->stop(broker, false);
		kbr_broker_take_down(broker, false, NULL);
		/* The failed start appended nothing, so restore the clean shutdown marker. */
		if (start->clean)
			kbr_broker_dir_put_marker(broker, broker->previous_epoch);
	}
	broker->start = NULL;
	kbr_start_free(start);
	return err;
}
