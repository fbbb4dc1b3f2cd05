// SPDX-License-Identifier: GPL-2.0-only
/*
 * The work that follows a loss of records, by damage, an unclean election or a rescue. A leader
 * ends the transactions that no coordinator will end (txn/txn_orphan.c). The other brokers learn
 * where a rescue has cut the log, for the groups that they coordinate (groups/group_truncation.c).
 *
 * Both calls have the topic's name in place of a group's, and begin with the partition (s32) and
 * the leader epoch that the answering broker must have (s32). KBR_SHARE_OP_RESCUED returns an
 * offset (s64). KBR_SHARE_OP_ORPHAN goes on with the partition of __transaction_state (s32) and the
 * producer's id (s64) and epoch (s16), and returns only an error.
 */
#include <linux/mm.h>
#include <linux/srcu.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/partition_read.h"
#include "broker/partition_txn.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "ops/losses.h"
#include "share/call.h"
#include "txn/txn_orphan.h"

int kbr_losses_serve(struct kbr_share_served *call)
{
	struct kbr_txn_inquiry ask = { .topic_id = call->topic_id };
	struct kbr_partition *part;
	struct kbr_topic *topic;
	s64 end = -1;
	s32 found;

	ask.partition = kbr_get_s32(&call->args);
	ask.epoch = kbr_get_s32(&call->args);
	if (call->op == KBR_SHARE_OP_ORPHAN) {
		ask.index = kbr_get_s32(&call->args);
		ask.producer_id = kbr_get_s64(&call->args);
		ask.producer_epoch = kbr_get_s16(&call->args);
		return call->args.bad ? -EPROTO : kbr_txns_inquire(call->broker, &ask);
	}
	topic = kbr_topic_lookup_id(call->broker, call->topic_id);
	part = topic && !call->args.bad ? kbr_topic_partition(topic, ask.partition) : NULL;
	if (part && kbr_partition_state(part) == KBR_PARTITION_LEADER &&
	    kbr_partition_leader_epoch(part) == ask.epoch)
		kbr_partition_epoch_end(part, ask.epoch - KBR_RESCUE_EPOCHS, &found, &end);
	kbr_topic_put(topic);
	kbr_put_s64(call->answer, end);
	return end < 0 ? -EAGAIN : 0;
}

/* Ask the leader of @to about @part: about the transaction of @view, or else about its rescue. */
static int kbr_losses_ask(struct kbr_partition *to, struct kbr_partition *part,
			  const struct kbr_producer_view *view)
{
	const struct kbr_str name = { .at = part->topic->name, .len = strlen(part->topic->name) };
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_replica_state state = { .leader = READ_ONCE(broker->id) };
	struct kbr_share_call *call;
	s64 end;
	int err;

	if (to->replicas && (!kbr_replica_get(to, &state, NULL) || state.leader < 0))
		return -EAGAIN;
	call = kbr_share_call_new(view ? KBR_SHARE_OP_ORPHAN : KBR_SHARE_OP_RESCUED, &name,
				  part->topic->id);
	if (!call)
		return -ENOMEM;
	kbr_put_s32(&call->body, part->index);
	kbr_put_s32(&call->body, state.leader_epoch);
	if (view) {
		kbr_put_s32(&call->body, to->index);
		kbr_put_s64(&call->body, view->id);
		kbr_put_s16(&call->body, view->epoch);
	}
	err = kbr_share_call_send(broker, state.leader, call) ?: kbr_share_call_wait(call);
	end = err || view ? -1 : kbr_get_s64(&call->answer);
	if (end >= 0 && !call->answer.bad)
		WRITE_ONCE(part->replicas->rescued_end, end);
	kbr_share_call_put(call);
	return err;
}

/* End the transaction of @view, if a coordinator has ended it, or none knows of it. */
static int kbr_losses_end_orphan(struct kbr_partition *part, const struct kbr_producer_view *view,
				 u64 guard)
{
	struct kbr_topic *log = kbr_topic_lookup(part->topic->broker, KBR_TXN_TOPIC);
	struct kbr_txn_marker marker = {
		.producer_id = view->id,
		.producer_epoch = view->epoch,
		.coordinator_epoch = view->coordinator_epoch,
		.guard = guard,
	};
	struct kbr_produce p = { .defer_sync = true };
	int err, answer = log ? -ENOENT : -EAGAIN;
	u32 i;

	for (i = 0; answer == -ENOENT && i < kbr_topic_partitions(log); i++)
		answer = kbr_losses_ask(kbr_topic_partition(log, i), part, view);
	kbr_topic_put(log);
	if (answer != -EALREADY && answer != -ESTALE && answer != -ENOENT)
		return answer;
	marker.commit = answer == -EALREADY;
	err = kbr_partition_end_txn(part, &marker, &p);
	if (err)
		return err;
	kbr_partition_sync_markers(part);
	if (answer == -ENOENT) {
		kbr_partition_txn_lost(part, view->id, view->txn_first, p.last_offset);
		return 0;
	}
	pr_warn("%s: %s-%u: the transaction of producer %lld from offset %lld has lost its end marker; %s it\n",
		part->topic->broker->name, part->topic->name, part->index, view->id,
		view->txn_first, marker.commit ? "committed" : "aborted");
	return 0;
}

static bool kbr_losses_may_be_cut(struct kbr_partition *part, s64 offset)
{
	s32 cut = kbr_partition_leader_epoch(part);

	if (part->replicas && READ_ONCE(part->replicas->state.replicas.count) > 1)
		cut = READ_ONCE(part->replicas->state.unclean_epoch);
	return kbr_partition_epoch_at(part, offset) < cut;
}

/* Get the oldest open transaction, if the log may have been cut since it began or it is overdue. */
static bool kbr_losses_find_suspect(struct kbr_partition *part, struct kbr_txn_range *txn)
{
	struct kbr_broker *broker = part->topic->broker;
	bool open;
	int idx;

	if (likely(!kbr_txn_open_any(&part->log.txns)))
		return false;
	idx = srcu_read_lock(&broker->io);
	open = !kbr_topic_gone(part->topic) && kbr_partition_state(part) == KBR_PARTITION_LEADER &&
	       kbr_txn_open_oldest(&part->log.txns, txn);
	srcu_read_unlock(&broker->io, idx);
	if (!open)
		return false;
	return kbr_losses_may_be_cut(part, txn->first) ||
	       kbr_clock_mono_ms() - txn->opened_ms > READ_ONCE(broker->config.txn_timeout_ms_max);
}

/* Return: -ECONNRESET if a broker has not answered. The next upkeep retries after any error. */
static int kbr_losses_end_orphans(struct kbr_partition *part)
{
	struct kbr_producer_view view;
	struct kbr_txn_range txn;
	int err = -ENOENT;
	void *producers;
	size_t len;
	u64 guard;
	u32 i;

	if (!kbr_losses_find_suspect(part, &txn))
		return -ENOENT;
	/* A batch that arrives from here on may belong to the producer's next transaction. */
	guard = data_race(part->log.txns.changes) + 1;
	if (kbr_partition_producers(part, &producers, &len))
		return -EAGAIN;
	for (i = 0; err != -ECONNRESET && kbr_producer_view(producers, len, i, &view); i++)
		if (view.txn_first == txn.first ||
		    (view.txn_first >= 0 && kbr_losses_may_be_cut(part, view.txn_first)))
			err = kbr_losses_end_orphan(part, &view, guard);
	kvfree(producers);
	return err;
}

static bool kbr_losses_lacks_end(const struct kbr_partition *part)
{
	return !kbr_replica_leads(part) && kbr_partition_leader_epoch(part) >= KBR_RESCUE_EPOCHS &&
	       READ_ONCE(part->replicas->rescued_end) == S64_MAX;
}

void kbr_losses_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, losses);
	struct kbr_partition *part;
	struct kbr_topic *topic;
	int err = 0;
	u32 i;

	/* A broker that does not answer costs seconds, so the rest waits for the next upkeep. */
	for (topic = kbr_topic_next(broker, NULL); topic;
	     topic = kbr_topic_walk_next(broker, topic))
		for (i = 0; err != -ECONNRESET && (part = kbr_topic_partition(topic, i)); i++) {
			err = kbr_losses_lacks_end(part) ? kbr_losses_ask(part, part, NULL) : 0;
			err = err ?: kbr_losses_end_orphans(part);
			cond_resched();
		}
}

void kbr_losses_check(struct kbr_partition *part)
{
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_txn_range txn;
	int idx;

	if (!kbr_losses_lacks_end(part) && !kbr_losses_find_suspect(part, &txn))
		return;
	/* A stop cancels the work after the last I/O section. */
	idx = srcu_read_lock(&broker->io);
	if (!kbr_topic_gone(part->topic))
		queue_work(broker->work_wq, &broker->losses);
	srcu_read_unlock(&broker->io, idx);
}
