/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller's decisions: which broker leads a partition, which replicas are in sync, and which
 * may become leaders.
 *
 * Followers truncate their logs to match the leader's, so a leader that lacks committed records
 * destroys them everywhere. Suppose that a partition has the replicas 1, 2 and 3, and that
 * min.insync.replicas is 2. Broker 3 leaves the ISR at offset 100, and the others commit up to
 * offset 150. Then broker 2 shuts down, and broker 1 loses power. If broker 3 returns first and is
 * elected, 50 acknowledged records are lost. So the partition waits, unless unclean elections are
 * enabled.
 *
 * The high watermark does not rise while the ISR is below its minimum. Brokers 2 and 1 therefore
 * still have all committed records, and become eligible leader replicas (the ELR). Broker 2 may
 * lead as soon as it returns. Broker 1 is doubted, because the recovery of its log after the
 * unclean stop may have truncated committed records. In a clean election it leads only after a
 * comparison of the replicas' logs (kbd_partition_choose()).
 *
 * The other rules are Kafka's, as is the ELR (KIP-966). A clean election picks from the ISR in
 * assignment order. A change of the ISR must name the broker epochs of new members (KIP-903), and
 * the current partition epoch.
 *
 * The code does no I/O, reads no clock and allocates nothing, so that every daemon that applies the
 * same log comes to the same result. It is part of kbrokerd and of the simulation.
 *
 * Each partition keeps these invariants. kbd_partition_check() checks all but the last. The code
 * asserts the last one, and that a leader is in the ISR and not fenced.
 *
 * - Each member of the ISR or the ELR is a replica, and is listed once and in only one of the two.
 * - The leader is in the ISR, and is registered and not fenced. It is shutting down only if no
 *   other member of the ISR could lead.
 * - The ELR is empty while the ISR has min_isr members or more.
 * - The doubted replicas are members of the ELR.
 * - The leader epoch increases with each change of the leader, and the partition epoch with every
 *   change.
 *
 * "H5" to "H9" below refer to the assumptions that tests/static/model/replication.pml lists.
 */
#ifndef _KBROKERD_STATE_ELECTION_H
#define _KBROKERD_STATE_ELECTION_H

#include <linux/types.h>

/* Maximum number of replicas of a partition, including those that a reassignment adds and removes */
#define KBD_REPLICAS_MAX	16
#define KBD_BROKERS_MAX		256
#define KBD_RACK_MAX		63

#define KBD_NO_BROKER		(-1)

/* Flags of a broker */
#define KBD_NODE_IS_LEAVING	0x1	/* the broker is being drained */
#define KBD_NODE_IS_MAINTAINED	0x2	/* the broker is in maintenance */
#define KBD_NODE_IS_REPLACED	0x4	/* down for too long: its replicas are recreated elsewhere */
#define KBD_NODE_IS_NEW		0x8	/* the controller has yet to move replicas to this new broker */
#define KBD_NODE_IS_UNREACHED	0x10	/* level 7: the controller cannot connect to the broker */
#define KBD_NODE_IS_GIVEN_UP	0x20	/* level 7: the operator forces its replacement, even in an outage */
/* Level 8, the verdicts on its probes. 0x100 is KBD_NODE_HAS_LEFT. */
#define KBD_NODE_IS_SICK	0x200	/* it leads only where no healthy broker can */
#define KBD_NODE_IS_SLOW	0x400	/* it is sick, and out of each ISR that can spare it */
#define KBD_NODE_IS_FAILED	0x800	/* it is sick, and its disk has failed or hangs */
#define KBD_NODE_VERDICT	(KBD_NODE_IS_SICK | KBD_NODE_IS_SLOW | KBD_NODE_IS_FAILED)
/* A broker with one of these flags leads only if no other one can. */
#define KBD_NODE_DEMOTED	(KBD_NODE_IS_MAINTAINED | KBD_NODE_IS_UNREACHED | KBD_NODE_IS_SICK)

/* Flags of a partition */
#define KBD_PART_PACED		0x1	/* the controller started the last move; its leader election is pending */
#define KBD_PART_PINNED		0x2	/* the operator has chosen the partition's replicas */

/**
 * struct kbd_broker - a registered broker
 * @id: node.id
 * @epoch: its broker epoch, which increases with each registration in the cluster
 * @directory_id: directory.id
 * @rack: its rack, or ""
 * @fenced: the broker has no session, so it leads no partition and is in no ISR
 * @stopping: it is shutting down, so it does not become leader of any partition
 * @flags: KBD_NODE_IS_*; none below cluster level 6
 */
struct kbd_broker {
	s32 id;
	s64 epoch;
	u8 directory_id[16];
	char rack[KBD_RACK_MAX + 1];
	bool fenced;
	bool stopping;
	u32 flags;
};

/**
 * struct kbd_brokers - all registered brokers, sorted by id
 * @count: number of entries of @broker that are in use
 * @broker: every registered broker, including the fenced ones
 * @note_unclean: record unclean elections in kbd_partition.unclean_epoch, which the brokers receive (level 5)
 */
struct kbd_brokers {
	unsigned int count;
	struct kbd_broker broker[KBD_BROKERS_MAX];
	bool note_unclean;
};

/**
 * struct kbd_set - an ordered list of brokers without duplicates
 * @count: number of brokers
 * @id: their ids
 */
struct kbd_set {
	u8 count;
	s32 id[KBD_REPLICAS_MAX];
};

/**
 * struct kbd_partition - the controller's state of a partition
 * @replicas: brokers with a replica, in order of preference as leader
 * @target: the new replicas during a reassignment; otherwise empty
 * @from: the old replicas during a reassignment; otherwise empty
 * @added: leader epoch in which each replica of @target was added, in the same order; 0 if @from has it,
 *	and below level 2 of the cluster
 * @isr: in-sync replicas
 * @elr: eligible leader replicas: not in sync, but they have all committed records
 * @doubted: members of @elr that stopped uncleanly: their log recovery may have mistaken damage for an incomplete batch
 *	and truncated committed records; empty below cluster level 5
 * @leader: node.id of the leader, or KBD_NO_BROKER
 * @leader_epoch: increases with each change of @leader, and when a replica is added
 * @partition_epoch: increases with each change
 * @unclean_epoch: the last leader epoch that began with an unclean election, or before all replicas had reported their
 *	logs; or 0
 * @min_isr: min.insync.replicas of its topic, at most the number of replicas
 * @keeps_min: during a reassignment, cap @min_isr at the number of replicas in @from (level 6)
 * @async: flush.policy=async: after an unclean stop, a broker may lack records that it
 *	had acknowledged
 * @unclean: unclean.leader.election.enable
 * @flags: KBD_PART_*; none below cluster level 6
 * @wanted: the replicas that the operator's list of moves requests (goals.h), until that move ends; otherwise empty
 */
struct kbd_partition {
	struct kbd_set replicas;
	struct kbd_set target;
	struct kbd_set from;
	s32 added[KBD_REPLICAS_MAX];
	struct kbd_set isr;
	struct kbd_set elr;
	struct kbd_set doubted;
	s32 leader;
	s32 leader_epoch;
	s32 partition_epoch;
	s32 unclean_epoch;
	u8 min_isr;
	bool keeps_min;
	bool async;
	bool unclean;
	u8 flags;
	struct kbd_set wanted;
};

/** enum kbd_refusal - why a change is refused */
enum kbd_refusal {
	KBD_OK,
	KBD_NOT_LEADER,		/* the broker is not the leader */
	KBD_FENCED_EPOCH,	/* the leader epoch or the broker epoch is out of date */
	KBD_STALE,		/* the partition epoch is not the current one */
	KBD_INELIGIBLE,		/* a broker is unknown, fenced, stopping or has registered again */
	KBD_INVALID,		/* the list of replicas is empty or has duplicates */
	KBD_TOO_FEW,		/* there are fewer brokers than replicas */
	KBD_NOTHING,		/* nothing would change */
};

bool kbd_set_has(const struct kbd_set *set, s32 id);
/** kbd_set_add() - append an id; false if the set is full or has it already */
bool kbd_set_add(struct kbd_set *set, s32 id);
/** kbd_set_del() - remove an id; false if the set did not have it */
bool kbd_set_del(struct kbd_set *set, s32 id);
bool kbd_set_equal(const struct kbd_set *a, const struct kbd_set *b);

/** kbd_broker_find() - find a broker by id; NULL if it is not registered */
struct kbd_broker *kbd_broker_find(struct kbd_brokers *brokers, s32 id);
/** kbd_broker_may_lead() - whether a broker is registered and neither fenced nor stopping */
bool kbd_broker_may_lead(const struct kbd_brokers *brokers, s32 id);
/** kbd_broker_stores() - whether a broker may lead, and its disk has not failed */
bool kbd_broker_stores(const struct kbd_brokers *brokers, s32 id);

/** kbd_broker_is_down() - whether healing counts @broker as dead */
static inline bool kbd_broker_is_down(const struct kbd_broker *broker)
{
	return broker->fenced || (broker->flags & KBD_NODE_IS_FAILED);
}

/**
 * kbd_partition_barred() - the replicas that a verdict keeps out of the ISR
 *
 * The leader is told of them, since its writers wait for each replica that it asks to add.
 *
 * Return: a bit for each, in the order of @part->replicas.
 */
u16 kbd_partition_barred(const struct kbd_partition *part, const struct kbd_brokers *brokers);

/**
 * kbd_partition_minimum() - the min.insync.replicas to send to brokers, which cap it at the replica count
 *
 * A partition with fewer replicas than min.insync.replicas, as after the loss of most nodes, stays writable while
 * replicas are added.
 */
u8 kbd_partition_minimum(const struct kbd_partition *part);

/**
 * kbd_partition_init() - set up a new partition
 * @replicas: in order of preference; all that may lead are in sync at first
 *
 * Return: KBD_OK; KBD_INVALID; or KBD_INELIGIBLE if none of them may lead.
 */
enum kbd_refusal kbd_partition_init(struct kbd_partition *part, const struct kbd_brokers *brokers,
				    const struct kbd_set *replicas, u8 min_isr);

/**
 * kbd_partition_update() - adapt a partition to the state of the brokers
 *
 * Removes fenced and sick brokers from the ISR, elects a new leader if necessary, and ends a
 * reassignment whose new replicas are all in sync. Call this for each partition of a
 * broker that has changed, after changes of the partition's configs, and after
 * kbd_partition_forget().
 *
 * Return: true if anything changed.
 */
bool kbd_partition_update(struct kbd_partition *part, const struct kbd_brokers *brokers);

/**
 * kbd_partition_forget() - remove a broker that may have lost records from ISR and ELR (H7)
 * @gone: the broker has a new directory, or an old copy of its own. Otherwise it stopped uncleanly,
 *	which matters only to async partitions, and only if another replica is in the ISR or ELR
 *
 * Call kbd_partition_update() afterwards. Return: true if anything changed.
 */
bool kbd_partition_forget(struct kbd_partition *part, s32 id, bool gone);

/**
 * kbd_partition_doubt() - note an unclean stop of broker @id, which then leads only after a log comparison (H9)
 *
 * Call kbd_partition_update() afterwards. Return: true if anything changed.
 */
bool kbd_partition_doubt(struct kbd_partition *part, s32 id);

/**
 * struct kbd_tail - the end of a log
 * @epoch: leader epoch of its last record; -1 if that is not known
 * @end: log end offset; -1 if the log is lost
 */
struct kbd_tail {
	s32 epoch;
	s64 end;
};

/** kbd_tail_compare() - compare two log ends; positive if @a is more recent than @b, negative if less */
int kbd_tail_compare(const struct kbd_tail *a, const struct kbd_tail *b);

#define KBD_EARLIER_EPOCHS	4

/**
 * struct kbd_log - a broker's report on its log. Below cluster level 7 only @tail is set.
 * @tail: the end of the log
 * @committed: the broker's high watermark, which after a crash is that of its last checkpoint
 * @epochs: number of @earlier
 * @earlier: the end offsets of the leader epochs before @tail's
 */
struct kbd_log {
	struct kbd_tail tail;
	s64 committed;
	unsigned int epochs;
	struct kbd_tail earlier[KBD_EARLIER_EPOCHS];
};

/**
 * struct kbd_tails - the brokers' log reports for a leaderless partition, all from one leader epoch
 * @from: the brokers that have reported
 * @broker_epoch: each broker's epoch at the time of its report, in the order of @from
 * @log: each broker's report, in the order of @from
 */
struct kbd_tails {
	struct kbd_set from;
	s64 broker_epoch[KBD_REPLICAS_MAX];
	struct kbd_log log[KBD_REPLICAS_MAX];
};

/** kbd_tails_set() - note a report, which replaces an earlier one of that broker */
void kbd_tails_set(struct kbd_tails *tails, s32 id, s64 broker_epoch, const struct kbd_log *log);

/** kbd_partition_waits() - whether @part is leaderless and awaits a log comparison: a replica in @doubted is up */
bool kbd_partition_waits(const struct kbd_partition *part, const struct kbd_brokers *brokers);

/**
 * kbd_partition_choose() - choose the leader of a partition that awaits a log comparison
 * @awaited: set to the replicas whose reports are missing: eligible ones, or any if only one is eligible
 * @unclean: set to whether the result may lack committed records that another replica has
 *
 * Return: the best leader as far as @tails show.
 */
s32 kbd_partition_choose(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			 const struct kbd_tails *tails, struct kbd_set *awaited, bool *unclean);

/**
 * kbd_partition_needs() - the eligible replicas without which a comparison of logs must not end
 * @needed: set to those that have not reported; empty if the comparison may end by a timeout
 *
 * A disk that was restored from a snapshot can look exactly like one that has lost power. So one
 * such log is never trusted alone while another eligible replica may still return. Two logs are,
 * because either has all committed records if only the other one was restored. A broker that the
 * operator has given up is not needed.
 */
void kbd_partition_needs(const struct kbd_partition *part, const struct kbd_brokers *brokers,
			 const struct kbd_tails *tails, struct kbd_set *needed);

/** kbd_partition_is_vacant() - whether @part is leaderless, although a replica is up */
bool kbd_partition_is_vacant(const struct kbd_partition *part, const struct kbd_brokers *brokers);

/**
 * kbd_partition_choose_unclean() - choose the leader of an unclean election
 * @awaited: set to the active replicas whose reports are missing; empty if there is no choice
 *
 * Return: the broker with the best log in @tails, or KBD_NO_BROKER if none is readable.
 */
s32 kbd_partition_choose_unclean(const struct kbd_partition *part,
				 const struct kbd_brokers *brokers, const struct kbd_tails *tails,
				 struct kbd_set *awaited);

/**
 * kbd_partition_force() - make broker @id the leader of a leaderless partition, eligible or not
 *
 * Return: false if the partition has a leader, or the broker cannot lead.
 */
bool kbd_partition_force(struct kbd_partition *part, const struct kbd_brokers *brokers, s32 id);

/**
 * kbd_partition_appoint() - let the broker lead that kbd_partition_choose() has returned
 *
 * Return: false if the partition no longer waits, or the broker cannot lead.
 */
bool kbd_partition_appoint(struct kbd_partition *part, const struct kbd_brokers *brokers, s32 id, bool unclean);

/**
 * kbd_partition_restore() - restore a partition of a deleted topic
 * @part: its state at the deletion; the caller removes brokers without its records from ISR and ELR
 * @epoch: its leader epoch; higher than any that it had
 *
 * Brokers that have left the cluster lose their replicas, and a reassignment ends. All replicas that were in the ISR or
 * ELR have the committed records, so any of them may lead unless it is doubted. If none is active, the partition waits
 * for one.
 *
 * Return: KBD_OK; KBD_INELIGIBLE if no broker with a replica is registered.
 */
enum kbd_refusal kbd_partition_restore(struct kbd_partition *part, const struct kbd_brokers *brokers,
				       s32 epoch);

/**
 * struct kbd_isr_change - a leader's request to change the ISR
 * @leader: node.id of the leader
 * @broker_epoch: its broker epoch
 * @leader_epoch: its leader epoch
 * @partition_epoch: the partition epoch that it knows
 * @isr: the new ISR. A leader that leaves itself out resigns
 * @epochs: broker epoch of each member; -1 if the leader does not know it, which is allowed
 *	for members of the present ISR
 */
struct kbd_isr_change {
	s32 leader;
	s64 broker_epoch;
	s32 leader_epoch;
	s32 partition_epoch;
	struct kbd_set isr;
	s64 epochs[KBD_REPLICAS_MAX];
};

/**
 * kbd_partition_change_isr() - carry out the change, or return why not (H6)
 *
 * With KBD_INELIGIBLE the partition epoch increases although the ISR stays the same. The
 * leader must wait for all replicas that it asked for until it sees a new partition epoch,
 * because its request might still be carried out.
 */
enum kbd_refusal kbd_partition_change_isr(struct kbd_partition *part,
					  const struct kbd_brokers *brokers,
					  const struct kbd_isr_change *change);

/**
 * struct kbd_loss - an active broker's report that it lost its log of a partition
 * @id: node.id of the broker
 * @broker_epoch: its broker epoch
 * @partition_epoch: the partition epoch that it knows
 */
struct kbd_loss {
	s32 id;
	s64 broker_epoch;
	s32 partition_epoch;
};

/**
 * kbd_partition_lose() - handle a lost log: remove its broker from ISR and ELR, or return why not
 *
 * The leader epoch increases even if the leader stays the same, to invalidate all information about the lost log. The
 * broker may create a new log once it sees that epoch.
 *
 * Return: KBD_OK; KBD_INELIGIBLE if no other broker has all committed records and can
 * lead; KBD_INVALID if the broker has no replica; KBD_FENCED_EPOCH; KBD_STALE.
 */
enum kbd_refusal kbd_partition_lose(struct kbd_partition *part, const struct kbd_brokers *brokers,
				    const struct kbd_loss *loss);

/**
 * kbd_partition_move_leader() - replace the leader by another broker that is in sync
 * @from: the present leader
 * @to: the new leader, or KBD_NO_BROKER for the first one that can lead
 *
 * Return: KBD_OK; KBD_NOTHING; or KBD_INELIGIBLE if no other broker can lead.
 */
enum kbd_refusal kbd_partition_move_leader(struct kbd_partition *part,
					   const struct kbd_brokers *brokers, s32 from, s32 to);

/** kbd_partition_preferred() - the preferred leader; KBD_NO_BROKER if it already leads or cannot lead */
s32 kbd_partition_preferred(const struct kbd_partition *part, const struct kbd_brokers *brokers);

/**
 * kbd_partition_reassign() - move a partition to the brokers in @target
 *
 * The brokers in @target become replicas at once, and the old ones are removed when all of @target are in sync. A new
 * target during a reassignment replaces the previous one; the original replicas as target cancel the reassignment.
 *
 * @level: cluster level (state.h). From level 1 on, adding a replica begins a new leader epoch: the broker may still
 *	have an older log of the partition, and its reports about that log must not count. From level 2 on, @part->added
 *	records that epoch.
 */
enum kbd_refusal kbd_partition_reassign(struct kbd_partition *part,
					const struct kbd_brokers *brokers,
					const struct kbd_set *target, u32 level);

/**
 * kbd_partition_added() - in which leader epoch a reassignment has added broker @id
 *
 * Return: -1 if no reassignment in progress adds the broker; 0 if the reassignment began below level 2.
 */
s32 kbd_partition_added(const struct kbd_partition *part, s32 id);

/**
 * struct kbd_order - brokers that may get replicas
 * @count: number of brokers
 * @at: their indexes in &struct kbd_brokers: the first of each rack, then the second of each,
 *	and so on
 */
struct kbd_order {
	unsigned int count;
	u16 at[KBD_BROKERS_MAX];
};

/** kbd_place_order() - list the active brokers that are not leaving, for kbd_place() */
void kbd_place_order(const struct kbd_brokers *brokers, struct kbd_order *order);
/** kbd_place_spare() - take sick brokers out of @order, as long as @replication_factor remain */
void kbd_place_spare(const struct kbd_brokers *brokers, struct kbd_order *order,
		     unsigned int replication_factor);
/**
 * kbd_place_fill() - add fenced and stopping brokers to @order, until it has @replication_factor
 * @start: as for kbd_place()
 *
 * Each partition then has all brokers of @order, so an active one leads it. An empty @order stays
 * empty, and leaving brokers are never added.
 */
void kbd_place_fill(const struct kbd_brokers *brokers, struct kbd_order *order, unsigned int start,
		    unsigned int replication_factor);

/**
 * kbd_place() - choose the replicas of partition @index of a topic
 * @order: from kbd_place_order()
 * @start: any number, but the same one for all partitions of a topic
 * @replicas: set to the result
 *
 * Successive partitions get successive brokers as leaders. Their followers are in other
 * racks as far as possible.
 *
 * Return: KBD_OK or KBD_TOO_FEW.
 */
enum kbd_refusal kbd_place(const struct kbd_brokers *brokers, const struct kbd_order *order,
			   unsigned int start, unsigned int index, unsigned int replication_factor,
			   struct kbd_set *replicas);

/** kbd_partition_check() - check the invariants at the top of this file; returns the violated one, or NULL */
const char *kbd_partition_check(const struct kbd_partition *part,
				const struct kbd_brokers *brokers);

#endif /* _KBROKERD_STATE_ELECTION_H */
