// SPDX-License-Identifier: GPL-2.0-only
/* The brokers of a simulated cluster and their disks; see sim.h. */
#include <linux/workqueue.h>

#include "base/clock.h"
#include "base/expiry_clock.h"
#include "broker/partition_life.h"
#include "broker/trash.h"
#include "control/config_set.h"
#include "metadata/producer_id.h"
#include "ops/cluster_join.h"
#include "ops/topic_alter.h"
#include "ops/topic_create.h"
#include "ops/topic_delete.h"
#include "storage/log_internal.h"
#include "tests/sim/sim_txn.h"

static const u8 sim_cluster_id[16] = "a simulated one";

/* The topics, and the directories of their logs */
static const char * const sim_topics[SIM_LOGS] = { "t0", "t1", KBR_TXN_TOPIC, KBR_OFFSETS_TOPIC };
static const char * const sim_dirs[SIM_LOGS] = { "t0-0/", "t1-0/", KBR_TXN_TOPIC "-0/", KBR_OFFSETS_TOPIC "-0/" };
/* Where a topic's id says which of its name it is */
#define SIM_ID_NTH	15
/* Most syncs in a row of a follower that catches up, which needs one for each turn */
#define SIM_CATCH_UP_SYNCS	16

/* Cases run one after the other: the one that runs, for disks to find their node. */
static struct sim *sim_current;

/* ---- disks ---- */

static int sim_sync_many(struct kbr_dir *dir, struct kbr_file **files, int *errs, unsigned int n)
{
	struct sim *s = sim_current;
	unsigned int i = 0;
	bool first;
	int err;

	while (!s->node[i].tb || s->node[i].tb->dir != dir)
		i++;
	if (s->node[i].aborted && s->bug == SIM_BUG_ABORTED) {
		memset(errs, 0, n * sizeof(*errs));
		return 0;
	}
	if (!s->node[i].yields)
		return s->node[i].real_sync_many(dir, files, errs, n);
	s->node[i].yields = false;
	/* What is written meanwhile may or may not be part of it. */
	first = sim_below(s, 2);
	if (first)
		sim_meanwhile(s, i);
	if (s->bug == SIM_BUG_UNFLUSHED && sim_below(s, 2)) {
		memset(errs, 0, n * sizeof(*errs));
		err = 0;
	} else {
		err = s->node[i].real_sync_many(dir, files, errs, n);
	}
	if (!first)
		sim_meanwhile(s, i);
	return err;
}

static void sim_node_hook(struct sim_node *node)
{
	if (node->tb->ops.sync_many == sim_sync_many)
		return;
	node->real_sync_many = node->tb->ops.sync_many;
	node->tb->ops.sync_many = sim_sync_many;
}

/* ---- life ---- */

void sim_node_init(struct sim *s, unsigned int i)
{
	static const char * const names[SIM_NODES] = { "sim1", "sim2", "sim3", "sim4" };
	struct sim_node *node = &s->node[i];
	int err;

	sim_current = s;
	node->tb = kbr_test_init(s->test);
	node->tb->name = names[i];
	node->tb->id = i + 1;
	node->life = -1;
	node->joined = -1;
	node->linked = true;
	err = kbr_config_set_put(&node->tb->configs, "replica.lag.time.max.ms", "1000") ?:
	      kbr_config_set_put(&node->tb->configs, "log.retention.check.interval.ms", "100");
	/* Compaction runs when the seed says so. The order in which files are created decides what a crash leaves. */
	if (!err)
		err = kbr_config_set_put(&node->tb->configs, "log.cleaner.enable", "false") ?:
		      kbr_config_set_put(&node->tb->configs, "num.recovery.threads.per.data.dir", "1");
	if ((s->habits.compact || s->habits.txns) && !err)
		err = kbr_config_set_put(&node->tb->configs,
					 "log.flush.offset.checkpoint.interval.ms", "10") ?:
		      kbr_config_set_put(&node->tb->configs, "log.cleaner.backoff.ms", "10");
	if (s->bug == SIM_BUG_DELETED && !err)
		err = kbr_config_set_put(&node->tb->configs, "deleted.topic.retention.ms", "0");
	sim_expect(s, !err, "a broker's configs", i, err, 0);
}

static int sim_node_join(struct sim *s, struct sim_node *node)
{
	struct kbr_cluster_change join = { .has_id = true, .epoch = -1 };
	u32 op = 0;
	int err;

	memcpy(join.id, sim_cluster_id, sizeof(join.id));
	err = kbr_cluster_set(node->broker, &join, &op, &node->tb->why);
	return err || !op ? err : kbr_test_wait_op(node->tb, 0, op);
}

static int sim_node_put_compact(struct kbr_config_set *set)
{
	return kbr_config_set_put(set, "cleanup.policy", "compact") ?:
	       kbr_config_set_put(set, "delete.retention.ms", "20") ?:
	       kbr_config_set_put(set, "min.cleanable.dirty.ratio", "0") ?:
	       kbr_config_set_put(set, "max.compaction.lag.ms", "100");
}

/* Segments end by age, and go when their time is over. */
static int sim_node_put_configs(const struct sim_habits *habits, unsigned int p, u8 min_isr,
				struct kbr_config_set *set)
{
	bool own = p >= SIM_PARTS;
	const struct {
		const char *name;
		s64 value;
	} configs[] = {
		{ "min.insync.replicas", min_isr },
		{ "segment.ms", habits->segment_ms },
		{ "file.delete.delay.ms", 100 },
		{ "retention.ms", own ? -1 : habits->retention_ms },
		{ "retention.bytes", own ? -1 : habits->retention_bytes },
	};
	char text[24];
	unsigned int n;
	int err = 0;

	for (n = 0; n < ARRAY_SIZE(configs) && !err; n++) {
		snprintf(text, sizeof(text), "%lld", configs[n].value);
		err = kbr_config_set_put(set, configs[n].name, text);
	}
	return err ?: kbr_config_set_put(set, "flush.policy", habits->async && !own ? "async" : "sync");
}

static int sim_node_create_topic(struct sim *s, struct sim_node *node, unsigned int p, u32 nth,
				 u8 min_isr, bool back)
{
	u8 id[16] = { 't', p, [SIM_ID_NTH] = nth };
	struct kbr_topic_params params = {
		.name = sim_topics[p],
		.partitions = 1,
		.replication_factor = SIM_REPLICAS,
		.id = id,
		.internal = p >= SIM_PARTS,
		.undeleted = back,
	};
	u32 op = 0;
	int err;

	err = sim_node_put_configs(&s->habits, p, min_isr, &params.configs);
	if ((sim_is_compacted(s, p) || p >= SIM_PARTS) && !err)
		err = sim_node_put_compact(&params.configs);
	if (!err)
		err = kbr_topic_create(node->broker, &params, &op, &node->tb->why);
	kbr_config_set_free(&params.configs);
	return kbr_test_wait_op(node->tb, err, op);
}

static bool sim_node_find_topic(struct sim_node *node, unsigned int p)
{
	struct sim_replica *rep = &node->replica[p];

	rep->topic = kbr_test_topic(node->tb, sim_topics[p]);
	if (!rep->topic)
		return false;
	rep->nth = rep->topic->id[SIM_ID_NTH];
	rep->part = kbr_topic_partition(rep->topic, 0);
	return true;
}

/* From here on nothing is synced by itself. */
static void sim_node_still(struct sim_node *node)
{
	unsigned int p;

	for (p = 0; p < SIM_LOGS; p++)
		if (node->replica[p].topic && READ_ONCE(node->replica[p].part->opened))
			kbr_log_wait_syncs(&node->replica[p].part->log);
	flush_work(&node->broker->env.journal.work);
	node->broker->env.syncer = NULL;
}

static void sim_node_begin(struct sim *s, unsigned int i, unsigned int p)
{
	struct sim_replica *rep = &s->node[i].replica[p];
	struct kbr_partition *part = rep->part;
	bool opened = READ_ONCE(part->opened);

	rep->returns = SIM_RETURNS_UNKNOWN;
	rep->hw = 0;
	rep->open = (struct kbr_log_pos) { .offset = 0 };
	rep->gap = opened && kbr_log_start(&part->log) > rep->start ? kbr_log_start(&part->log) : 0;
	sim_trace(s, "start", sim_at(i, p), opened ? kbr_log_end(&part->log) : -1,
		  opened ? kbr_partition_hw(part) : -1);
	sim_expect(s, rep->left || READ_ONCE(part->state) != KBR_PARTITION_FAILED,
		   "a partition fails after a start", sim_at(i, p), part->error, part->damaged);
}

/* Nothing of ours holds it any more. */
static void sim_node_drop(struct sim_node *node)
{
	unsigned int p;

	for (p = 0; p < SIM_LOGS; p++) {
		kbr_topic_put(node->replica[p].topic);
		node->replica[p].topic = NULL;
	}
	kbr_broker_put(node->broker);
	node->broker = NULL;
}

/* That work waits for other brokers, which only the simulation's one thread can run. */
static void sim_node_skip_losses(struct work_struct *work)
{
}

void sim_node_start(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];
	struct kbr_cluster_info info;
	unsigned int p;
	int err;

	sim_node_hook(node);
	kbr_clock_set_error(node->clock_error);
	err = kbr_test_start(node->tb);
	/* Upkeep must not see the clock change, or its timer would decide whether there is a checkpoint. */
	if (!err) {
		node->broker = kbr_test_get(node->tb);
		cancel_delayed_work_sync(&node->broker->upkeep);
		INIT_WORK(&node->broker->losses, sim_node_skip_losses);
	}
	kbr_clock_set_error(0);
	if (!sim_expect(s, !err, "a broker does not start", i, err, 0))
		return;
	/* The seed alone decides a run, so its producer ids are not random. */
	atomic64_set(&node->broker->producer_ids->last, ((s64)i << 48) + ((s64)node->starts++ << 28));
	kbr_cluster_describe(node->broker, &info);
	if (info.state == KBR_CLUSTER_STANDALONE)
		err = sim_node_join(s, node);
	for (p = 0; p < s->logs && !err; p++) {
		/* Its daemon would tell it of those that it lacks. */
		if (!sim_node_find_topic(node, p))
			err = sim_node_create_topic(s, node, p, s->part[p].nth,
						    s->part[p].decided.min_isr, false);
		if (!err && !node->replica[p].topic && !sim_node_find_topic(node, p))
			err = -ENOENT;
	}
	if (err) {
		sim_node_drop(node);
		sim_expect(s, false, "a broker does not come back", i, err, 0);
		return;
	}
	flush_work(&node->broker->checkpoint);
	node->syncer = node->broker->env.syncer;
	/* Every second broker preallocates at once. */
	if (i % 2)
		node->broker->env.prealloc_appends = 1;
	node->broker->env.journal.create_syncs = UINT_MAX;
	node->broker->env.journal.join_syncs = 0;
	node->broker->env.journal.file_max = 8 * max_t(u32, PAGE_SIZE, KBR_JOURNAL_BLOCK_MIN);
	sim_node_still(node);
	node->up = true;
	node->life = -1;
	node->joined = -1;
	sim_follower_start(s, i);
	sim_leader_start(s, i);
	for (p = 0; p < s->logs; p++)
		sim_node_begin(s, i, p);
	sim_forward_start(s, i);
	if (s->txns)
		sim_txn_node_start(s, i);
}

/* It can stop, and its syncer is its own again. */
static void sim_node_leave(struct sim *s, struct sim_node *node)
{
	if (s->txns)
		sim_txn_node_leave(s, node - s->node);
	sim_forward_leave(s, node - s->node);
	sim_follower_leave(s, node - s->node);
	sim_leader_leave(s, node - s->node);
	node->broker->env.syncer = node->syncer;
	sim_node_drop(node);
	node->up = false;
}

static void sim_node_bury(struct sim *s, struct sim_node *node)
{
	node->aborted = false;
	node->fails = 0;
	sim_node_heal(node);
	sim_node_leave(s, node);
	kbr_test_try_stop(node->tb);
	kbr_test_set_disk(node->tb, node->image);
	node->image = NULL;
}

void sim_node_crash(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];
	u64 seed = sim_below(s, 3) ? 1 + sim_below(s, U32_MAX) : 0;
	unsigned int p;

	for (p = 0; p < s->logs; p++) {
		struct sim_replica *rep = &node->replica[p];

		rep->left = !READ_ONCE(rep->part->opened);
		rep->start = rep->left ? 0 : kbr_log_start(&rep->part->log);
		sim_trace(s, "crash", sim_at(i, p), kbr_log_synced(&rep->part->log),
			  kbr_log_end(&rep->part->log));
	}
	if (s->txns)
		s->txns->counts.cuts += sim_coord_commits(s);
	node->lost |= s->habits.async;
	node->image = kbr_ram_crash(node->tb->dir, seed);
	KUNIT_ASSERT_NOT_NULL(s->test, node->image);
	node->up = false;
	/* It is in the middle of a sync: sim_node_sync() goes on. */
	if (!node->syncing)
		sim_node_bury(s, node);
}

void sim_node_stop(struct sim *s, unsigned int i)
{
	unsigned int p;

	/* What was not stored before is gone with the mount. */
	if (s->node[i].aborted)
		return sim_node_crash(s, i);
	sim_trace(s, "stop", i, 0, 0);
	for (p = 0; p < s->logs; p++) {
		s->node[i].replica[p].left = false;
		s->node[i].replica[p].start = S64_MAX;
	}
	sim_node_heal(&s->node[i]);
	sim_node_leave(s, &s->node[i]);
	kbr_clock_set_error(s->node[i].clock_error);
	kbr_test_try_stop(s->node[i].tb);
	kbr_clock_set_error(0);
}

void sim_node_replace_disk(struct sim *s, unsigned int i)
{
	sim_trace(s, "lose disk", i, 0, 0);
	kbr_test_set_disk(s->node[i].tb, kbr_ram_create(1));
	s->node[i].lost = true;
	if (i < SIM_VOTERS)
		s->daemon[i].promised = (struct kbd_promise) {};
}

void sim_node_free(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];

	if (node->broker)
		sim_node_leave(s, node);
	sim_restore_drop(node);
	kbr_test_exit(node->tb);
	kunit_kfree(s->test, node->tb);
	node->tb = NULL;
}

void sim_node_damage(struct sim *s, unsigned int i, unsigned int p)
{
	struct sim_replica *rep = &s->node[i].replica[p];

	sim_trace(s, "damage", sim_at(i, p), kbr_log_end(&rep->part->log), 0);
	kbr_partition_fail(rep->part, -EBADMSG, kbr_log_start(&rep->part->log));
	rep->lost = true;
}

void sim_node_refuse(struct sim *s, unsigned int i)
{
	int err = sim_below(s, 2) ? -ENOSPC : -EIO;
	unsigned int p = sim_below(s, s->logs);

	sim_trace(s, "refuse", sim_at(i, p), err, 0);
	kbr_ram_fail(s->node[i].tb->dir, KBR_RAM_WRITE, 0, 1 + sim_below(s, 4), err, sim_dirs[p]);
	s->node[i].refuses = true;
}

void sim_node_heal(struct sim_node *node)
{
	kbr_ram_heal(node->tb->dir);
	node->refuses = node->aborted;
	if (node->fails)
		kbr_ram_fail(node->tb->dir, node->fails, 0, 0, -EIO, NULL);
}

void sim_node_abort(struct sim *s, unsigned int i)
{
	const u32 syncs = KBR_RAM_SYNC | KBR_RAM_SYNC_DIR;
	struct sim_node *node = &s->node[i];

	node->aborted = true;
	/* It may show only when something is to be synced. */
	if (s->bug != SIM_BUG_ABORTED)
		node->fails = sim_below(s, 2) ? syncs : KBR_RAM_CHANGES & ~KBR_RAM_OPEN;
	sim_trace(s, "abort", i, node->fails, 0);
	sim_node_heal(node);
}

void sim_node_fill(struct sim *s, unsigned int i, bool full)
{
	sim_trace(s, "fill", i, full, 0);
	kbr_ram_set_space(s->node[i].tb->dir, full ? 1 : 1 << 30);
}

/* ---- its works ---- */

/* The files of all targets, which may be NULL; @owner: whose they are */
static unsigned int sim_node_collect(struct sim *s, struct sim_node *node, struct kbr_sync_target **targets,
				     unsigned int *owner, int *err)
{
	unsigned int n = 0, p;
	int ret;

	for (p = 0; p < s->logs; p++) {
		owner[p] = n;
		err[p] = 0;
		if (!targets[p])
			continue;
		ret = targets[p]->ops->collect(targets[p], node->files + n, SIM_FILES_MAX - n);
		if (ret < 0)
			err[p] = ret;
		else
			n += ret;
	}
	owner[p] = n;
	sim_expect(s, n < SIM_FILES_MAX, "too many files for one sync", n, 0, 0);
	return n;
}

/* The sync of @p ended, with @err. */
static void sim_node_synced(struct sim *s, unsigned int i, unsigned int p, struct kbr_sync_target *target, int err)
{
	struct sim_replica *rep = &s->node[i].replica[p];
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	bool followed;

	followed = kbr_replica_get(rep->part, &state, &role) &&
		   role == KBROKER_REPLICA_ROLE_FOLLOWER;
	target->ops->done(target, err);
	flush_work(&rep->part->repair);
	sim_trace(s, "sync", sim_at(i, p), err, kbr_log_synced(&rep->part->log));
	/* a follower shows what is committed before its own disk has it, and fetches it again */
	if (err && followed)
		rep->hw = min(rep->hw, kbr_partition_hw(rep->part));
}

/* A round of a syncer, during which other things happen */
static void sim_node_round(struct sim *s, unsigned int i, struct kbr_sync_target **targets)
{
	struct sim_node *node = &s->node[i];
	unsigned int owner[SIM_LOGS + 1], n, p;
	int err[SIM_LOGS];

	n = sim_node_collect(s, node, targets, owner, err);
	for (p = 0; n && !targets[p]; p++)
		;
	node->syncing = true;
	if (n && targets[p]->ops->sync) {
		sim_meanwhile(s, i);
		targets[p]->ops->sync(targets[p], node->errs, n);
		sim_meanwhile(s, i);
	} else if (n) {
		node->yields = true;
		kbr_file_sync_many(node->tb->dir, node->files, node->errs, n);
		node->yields = false;
	}
	node->syncing = false;
	for (p = 0; p < s->logs; p++)
		for (n = owner[p]; n < owner[p + 1] && !err[p]; n++)
			err[p] = node->errs[n];
	sim_node_heal(node);
	for (p = 0; p < s->logs; p++)
		if (targets[p])
			sim_node_synced(s, i, p, targets[p], node->image ? 0 : err[p]);
}

/* The seeds that find the planted bugs were chosen without a journal. */
static bool sim_node_has_journal(const struct sim *s, unsigned int i)
{
	return i && s->bug == SIM_BUG_NONE;
}

/* The journal takes the logs that it can. The others stay in @targets. */
static void sim_node_journal(struct sim *s, unsigned int i, struct kbr_sync_target **targets)
{
	struct kbr_sync_target *own[SIM_LOGS] = { };
	struct sim_node *node = &s->node[i];
	unsigned int p;

	kbr_journal_tend(&node->broker->env.journal);
	for (p = 0; p < s->logs; p++)
		if (targets[p] && node->replica[p].part->log.journal)
			own[p] = &node->replica[p].part->log.journal->sync;
	sim_node_round(s, i, own);
	for (p = 0; p < s->logs; p++) {
		struct kbr_log *log = &node->replica[p].part->log;

		targets[p] = sim_opened(node, p) && (!own[p] || log->journal->handed_over) ? &log->sync : NULL;
	}
}

void sim_node_sync(struct sim *s, unsigned int i, bool fail)
{
	struct kbr_sync_target *targets[SIM_LOGS];
	struct sim_node *node = &s->node[i];
	unsigned int p;

	if (fail)
		kbr_ram_fail(node->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO,
			     sim_dirs[sim_below(s, s->logs)]);
	for (p = 0; p < s->logs; p++)
		targets[p] = sim_opened(node, p) ? &node->replica[p].part->log.sync : NULL;
	if (!fail && sim_node_has_journal(s, i))
		sim_node_journal(s, i, targets);
	if (!node->image)
		sim_node_round(s, i, targets);
	if (node->image)
		sim_node_bury(s, node);
	else
		sim_follower_run(s, i);
}

/* Return how many records in the working logs of @node are not synced. */
static s64 sim_node_unsynced(const struct sim *s, const struct sim_node *node)
{
	unsigned int p;
	s64 count = 0;

	for (p = 0; p < s->logs; p++) {
		struct kbr_partition *part = node->replica[p].part;

		if (sim_opened(node, p) && kbr_partition_serves(part))
			count += kbr_log_end(&part->log) - kbr_log_synced(&part->log);
	}
	return count;
}

void sim_node_replicate(struct sim *s, unsigned int i)
{
	unsigned int syncs = SIM_CATCH_UP_SYNCS;

	sim_follower_run(s, i);
	sim_net_deliver_all(s);
	while (syncs-- && sim_node_unsynced(s, &s->node[i])) {
		sim_node_sync(s, i, false);
		sim_net_deliver_all(s);
	}
}

/* A checkpoint flushes what the journal has. Beside upkeep, chance would decide which of its appends that includes. */
static void sim_node_upkeep_in_turn(struct kbr_broker *broker)
{
	s64 now_ms = kbr_clock_now_ms(), last_ms = broker->checkpointed_ms;

	broker->checkpointed_ms = now_ms;
	mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	flush_delayed_work(&broker->upkeep);
	cancel_delayed_work_sync(&broker->upkeep);
	if (atomic_read(&broker->checkpoints_due) &&
	    (now_ms < last_ms || now_ms - last_ms >= broker->config.checkpoint_ms))
		queue_work(broker->work_wq, &broker->checkpoint);
	else
		broker->checkpointed_ms = last_ms;
}

void sim_node_upkeep(struct sim *s, unsigned int i)
{
	struct sim_node *node = &s->node[i];
	s64 start[SIM_LOGS];
	unsigned int p;

	for (p = 0; p < s->logs; p++)
		start[p] = kbr_log_start(&node->replica[p].part->log);
	sim_trace(s, "upkeep", i, node->clock_error, 0);
	if (s->bug == SIM_BUG_CLOCK)
		kbr_expiry_clock_init(&node->broker->expiry, s->now + node->clock_error, s->now, 0, 0);
	for (p = 0; p < s->logs && s->bug == SIM_BUG_FULL; p++)
		WRITE_ONCE(node->replica[p].part->replicas->no_room_for, 0);
	kbr_clock_set_error(node->clock_error);
	sim_node_upkeep_in_turn(node->broker);
	flush_work(&node->broker->checkpoint);
	kbr_clock_set_error(0);
	for (p = 0; p < s->logs; p++) {
		struct sim_replica *rep = &node->replica[p];

		flush_work(&rep->part->repair);
		if (kbr_log_start(&rep->part->log) != start[p])
			rep->own_start = kbr_log_start(&rep->part->log);
	}
}

/* ---- topics ---- */

/* Are the records of the deleted topic @id still on the disk? */
static bool sim_node_keeps(struct sim_node *node, const u8 id[16])
{
	struct kbr_kept kept = {};

	while (kbr_trash_next(node->broker, &kept))
		if (kept.logs && !memcmp(kept.id, id, sizeof(kept.id)))
			return true;
	return false;
}

void sim_node_renew(struct sim *s, unsigned int i, unsigned int p, u32 nth, u8 min_isr)
{
	struct sim_node *node = &s->node[i];
	struct sim_replica *rep = &node->replica[p];
	bool any = sim_opened(node, p) && kbr_log_end(&rep->part->log) > kbr_log_start(&rep->part->log);
	bool back = nth == rep->nth;
	u8 id[16];
	u32 op = 0;
	int err;

	/* What its disk refuses is tried again until it does not. */
	sim_node_heal(node);
	memcpy(id, rep->topic->id, sizeof(id));
	kbr_topic_put(rep->topic);
	*rep = (struct sim_replica) {};
	if (s->txns)
		sim_reader_open(s, i, p);
	/* It waits for its syncer, which writes what it notes. */
	node->broker->env.syncer = node->syncer;
	err = kbr_topic_delete(node->broker, sim_topics[p], id, &op, &node->tb->why);
	err = kbr_test_wait_op(node->tb, err, op);
	/* where checkpoints are written often, a restart may find that a wrong clock is no news */
	any &= !(s->habits.compact || s->txns) || !node->clock_error;
	sim_expect(s, err || !any || sim_node_keeps(node, id), "the records of a deleted topic are gone",
		   sim_at(i, p), nth, 0);
	/* Its coordinator goes on while the topic is away. */
	if (back && s->txns) {
		sim_node_still(node);
		sim_coord_work(s, i);
		node->broker->env.syncer = node->syncer;
	}
	if (!err)
		err = sim_node_create_topic(s, node, p, nth, min_isr, back);
	sim_trace(s, "renew", sim_at(i, p), nth, err);
	KUNIT_ASSERT_EQ(s->test, err, 0);
	KUNIT_ASSERT_TRUE(s->test, sim_node_find_topic(node, p));
	sim_node_still(node);
}

void sim_node_alter(struct sim *s, unsigned int i, unsigned int p, u8 min_isr)
{
	struct sim_node *node = &s->node[i];
	struct kbr_topic_change change = { .partitions = -1, .id = node->replica[p].topic->id };
	bool full = !node->refuses && !sim_below(s, 4);
	char text[4];
	u32 op = 0;
	int err;

	snprintf(text, sizeof(text), "%u", min_isr);
	KUNIT_ASSERT_EQ(s->test, kbr_config_set_put(&change.set, "min.insync.replicas", text), 0);
	if (full)
		kbr_ram_fail(node->tb->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, "__cluster_metadata");
	node->broker->env.syncer = node->syncer;
	err = kbr_topic_alter(node->broker, sim_topics[p], &change, &op, &node->tb->why);
	err = kbr_test_wait_op(node->tb, err, op);
	sim_node_still(node);
	if (full)
		sim_node_heal(node);
	kbr_config_set_free(&change.set);
	sim_trace(s, "alter", sim_at(i, p), min_isr, err);
	sim_expect(s, err == (full ? -ENOSPC : 0) || node->refuses, "a broker refuses a config", sim_at(i, p), err,
		   min_isr);
}
