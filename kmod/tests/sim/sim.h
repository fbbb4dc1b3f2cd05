/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A deterministic simulation of a cluster: real brokers on RAM disks that lose what was not
 * synced, the daemon's real decisions (tools/kbrokerd/state/election.c), and a simulated network,
 * clock and metadata log. One seed determines everything that happens.
 *
 * Real are a broker's logs, recovery, checkpoints, retention, roles, high watermarks and requests
 * to the controller. So are both ends of replication, which exchange their real bytes: the
 * follower's links/fetcher.c, link_part.c and fetch.c, and the leader's server/api/fetch*.c and
 * fetch_session.c. In clusters with transactions (sim_txn.h) so are the coordinators and the
 * handlers of their requests.
 *
 * Simulated are the disks, the clients, time, and the connections: links/link.c, links/greet.c,
 * server/conn.c and server/send.c do not carry any request. Forwarded writes, transaction markers
 * and the calls of queues bypass links/. Of the daemon, only election.c and raft/promise.h are
 * real; its Raft log, its controller's loop and what it tells its kernel are simulated.
 *
 * There are no Kafka consumers, readers at brokers without a replica, device groups, replication
 * throttles or netlink messages. Each topic has one partition.
 *
 * Everything runs in one thread. Once a broker runs, the simulation replaces its syncer: it
 * syncs when the seed says so, and lets other things happen during a sync. It waits for
 * everything that a broker does on a workqueue.
 *
 *	sim_kunit.c		the test cases, and a run of one seed
 *	sim_event.c		the possible events, and how often they happen
 *	sim_client.c		producers, and what was acknowledged to them
 *	sim_check.c		the checks
 *	sim_rest.c		the check that replicas agree without a further write
 *	sim_clean.c		compaction of the last partition, and its checks
 *	sim_controller.c	the controller, and what the daemons tell their kernels
 *	sim_daemon.c		the log that the daemons replicate
 *	sim_member.c		nodes that are drained, die for good and join
 *	sim_net.c		messages on their way
 *	sim_follower.c		the follower's end of a connection (sim_fetch.h)
 *	sim_leader.c		the leader's end
 *	sim_node.c		brokers and their disks
 *	sim_outage.c		outages that damage synced records, and the elections after them
 *	sim_restore.c		nodes that come back from an old copy of their disk
 *	sim_undelete.c		topics that come back, and writes that brokers forward
 *	sim_txn.h		lists the files about transactions
 *	sim_queue.h		and those about queues
 */
#ifndef _KBR_TESTS_SIM_SIM_H
#define _KBR_TESTS_SIM_SIM_H

#include <linux/prandom.h>

#include "../../../tools/kbrokerd/state/election.h"
#include "../../../tools/kbrokerd/raft/promise.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/replica.h"
#include "codec/record.h"
#include "remote/forward.h"
#include "tests/lib/server_test.h"

/* Brokers; partitions, each of a topic of its own; replicas that each has at first */
#define SIM_NODES	4
#define SIM_PARTS	2
#define SIM_REPLICAS	3
/* In a cluster with transactions the only partition of __transaction_state follows the others */
#define SIM_TXN_LOG	SIM_PARTS
/* and in one with queues that of __consumer_offsets */
#define SIM_GROUP_LOG	(SIM_PARTS + 1)
#define SIM_LOGS	(SIM_PARTS + 2)
#define SIM_RECORDS_MAX	1024
#define SIM_EPOCHS_MAX	512
#define SIM_PENDING_MAX	32
#define SIM_MSGS_MAX	64
#define SIM_BUF		(64 << 10)
/* Records that are produced, at most; of a batch; and bytes of one that is tried again */
#define SIM_VALUES_MAX	4096
#define SIM_BATCH_RECORDS	3
#define SIM_BATCH_MAX	1024
/* Keys of a compacted topic */
#define SIM_KEYS	64
/* Files that a broker syncs at once */
#define SIM_FILES_MAX	128
/* Decisions that a daemon which begins anew tells its kernel again; wishes that are asked again */
#define SIM_HISTORY	8
#define SIM_TAKEN	4
/* Daemons that vote, those of the first nodes */
#define SIM_VOTERS	3
/* Writes to the devices of one node that wait for leaders */
#define SIM_FORWARDED_MAX	8
/* sim_replica.returns of a broker that was not told yet */
#define SIM_RETURNS_UNKNOWN	0

/* Bugs that are planted, to see that they are found */
enum sim_bug {
	SIM_BUG_NONE,
	SIM_BUG_UNSYNCED,	/* a follower says that it has synced all that it has */
	SIM_BUG_TRUNCATE,	/* a follower cuts its log at its high watermark, not by epochs */
	SIM_BUG_STALE_EPOCH,	/* what a broker was in an older life is believed of its present one */
	SIM_BUG_ISR_ALONE,	/* a leader changes the in-sync set without the controller */
	SIM_BUG_NAME,		/* a leader answers for any topic that has the name */
	SIM_BUG_READDED,	/* a replica may be in sync while it still has to delete its log */
	SIM_BUG_CONFIG,		/* only a config, which brokers may refuse, has the minimum in sync */
	SIM_BUG_CLOCK,		/* records expire by a clock that has just jumped */
	SIM_BUG_ABORTED,	/* syncs succeed although the file system was aborted */
	SIM_BUG_UNFLUSHED,	/* a sync succeeds without a flush of the disk's cache */
	SIM_BUG_DELETED,	/* a topic's records go at once when daemons, maybe with an old log, delete it */
	SIM_BUG_FULL,		/* a leader whose disk is full goes on leading */
	SIM_BUG_COPY,		/* a daemon whose directory is an old copy votes */
	SIM_BUG_UNCOMPARED,	/* after an outage the first eligible replica leads, however short its log is */
	SIM_BUG_TOMBSTONES,	/* tombstones expire though a replica was not compacted up to them */
	SIM_BUG_UNHEARD,	/* they do if it has not fetched since the leader changed */
	SIM_BUG_UNDECIDED,	/* a coordinator writes markers before its decision is committed */
	SIM_BUG_UNMARKED,	/* a leader answers for markers that are not committed */
	SIM_BUG_UNVERIFIED,	/* a batch begins a transaction whatever its coordinator says */
	SIM_BUG_UNLOADED,	/* a new coordinator loads its log before it knows what is committed */
	SIM_BUG_ABORTS,		/* a restart forgets which transactions were aborted */
	SIM_BUG_PRODUCER,	/* a broker forwards to a topic that came back under the producer id that it had */
	SIM_BUG_UNOWED,		/* a topic that comes back never gets the markers that it has missed */
	SIM_BUG_UNSTORED,	/* a coordinator answers for the state of a queue that is not committed */
	SIM_BUG_UNFINISHED,	/* a leader loads the next offset of a queue without the unfinished jobs */
	SIM_BUG_UNORDERED,	/* a broker that has started again does not know that keys are in order */
	SIM_BUG_KEY_FREED,	/* the next job of a key does not wait until the end of the one before is on disk */
	SIM_BUG_PAGES,		/* a leader loads the head of a queue's state without its pages */
	SIM_BUG_LONE_LOG,	/* one log leads after a timeout, though it may be an old copy */
	SIM_BUG_OLD_KEYS,	/* an old copy keeps records whose tombstones have expired */
};

/* Rare things that may happen */
enum sim_trouble {
	SIM_TROUBLE_NET,	/* links are cut, or work again */
	SIM_TROUBLE_DAEMONS,	/* the controller stalls or changes; a daemon begins anew */
	SIM_TROUBLE_TIME,	/* nothing happens for a while */
	SIM_TROUBLE_LIFE,	/* a broker stops, loses power or comes back */
	SIM_TROUBLE_LIFE_TOO,	/* twice as often */
	SIM_TROUBLE_SYNC,	/* a sync fails */
	SIM_TROUBLE_DAMAGE,	/* a log is damaged */
	SIM_TROUBLE_REFUSE,	/* a disk takes no writes */
	SIM_TROUBLE_DELETE,	/* a client deletes records */
	SIM_TROUBLE_REASSIGN,	/* a partition gets other replicas, or those that it had */
	SIM_TROUBLE_BALANCE,	/* preferred replicas lead again */
	SIM_TROUBLE_RENEW,	/* a topic is deleted, and another one gets its name */
	SIM_TROUBLE_ALTER,	/* min.insync.replicas changes */
	SIM_TROUBLE_CLOCK,	/* a clock becomes wrong, or right again */
	SIM_TROUBLE_ABORT,	/* a file system is aborted: nothing more is stored before a restart */
	SIM_TROUBLES,
};

enum sim_msg_kind {
	SIM_FETCH,	/* follower to leader */
	SIM_ANSWER,	/* and back */
	SIM_STATE,	/* the controller tells a broker what is */
	SIM_WISH,	/* a broker asks for another in-sync set */
};

/**
 * struct sim_asked - what the checks keep of a partition in a Fetch and its response
 * @leader_epoch: in which the follower fetches
 * @offset: the end of its log
 * @start: the start of its log
 * @answered: the response has the partition
 * @diverges: it says that the logs differ
 * @code: its error
 */
struct sim_asked {
	s32 leader_epoch;
	s64 offset;
	s64 start;
	bool answered;
	bool diverges;
	s16 code;
};

/**
 * struct sim_fetch_counts - the Fetch requests of a run
 * @all: that were sent
 * @incremental: within a session
 * @spread: on another link than the first to their leader
 * @parked: that waited at the leader
 */
struct sim_fetch_counts {
	unsigned int all;
	unsigned int incremental;
	unsigned int spread;
	unsigned int parked;
};

/**
 * struct sim_state - what the controller has decided, at one place of its log
 * @part: the partitions
 * @nth: which of the topics of its name each belongs to, 1 the first
 * @returns: as &sim_part.returns
 * @epoch: broker epochs
 * @fenced: who has no session
 */
struct sim_state {
	struct kbd_partition part[SIM_LOGS];
	u32 nth[SIM_LOGS];
	u32 returns[SIM_LOGS];
	s64 epoch[SIM_NODES];
	bool fenced[SIM_NODES];
};

/**
 * struct sim_daemon - a daemon that votes
 * @log: its directory: term, vote and last entry
 * @copy: an old copy of that; term 0: none
 * @promised: what it noted on its broker's disk; term 0: that disk is a new one
 * @forgot: it lacks entries that it had stored
 * @out: it found that its directory was an old copy, and has not joined again yet
 */
struct sim_daemon {
	struct kbd_promise log;
	struct kbd_promise copy;
	struct kbd_promise promised;
	bool forgot;
	bool out;
};

/**
 * struct sim_wish - what a broker asks of the controller
 * @from: node
 * @life: its broker epoch
 * @part: partition
 * @nth: which of the topics of its name it means
 * @isr: what it wants
 */
struct sim_wish {
	unsigned int from;
	s64 life;
	unsigned int part;
	u32 nth;
	struct kbr_isr_wish isr;
};

/**
 * struct sim_msg - under way
 * @node: in sim.msgs
 * @kind: what it is
 * @from: node (index) that it comes from; STATE, WISH: that it is about
 * @to: node that it goes to; likewise
 * @life: FETCH, ANSWER: broker epoch of the follower; STATE: of @to
 * @late: it does not come before this event
 * @conn: FETCH, ANSWER: its connection; else NULL
 * @number: FETCH, ANSWER: how many frames @conn has carried before in this direction
 * @frame: FETCH, ANSWER: the bytes
 * @len: of @frame
 * @asked: ANSWER: its partitions
 * @state: STATE
 * @wish: WISH
 */
struct sim_msg {
	struct list_head node;
	enum sim_msg_kind kind;
	unsigned int from;
	unsigned int to;
	s64 life;
	unsigned int late;
	struct sim_conn *conn;
	unsigned int number;
	u8 *frame;
	size_t len;
	struct sim_asked asked[SIM_LOGS];
	struct sim_state state;
	struct sim_wish wish;
};

/**
 * struct sim_replica - a broker's side of a partition
 * @topic: reference while the broker runs
 * @nth: which of the topics of that name it is
 * @returns: the &sim_part.returns that it was told last, or SIM_RETURNS_UNKNOWN
 * @part: its partition
 * @lost: its log is damaged, and the controller does not know yet
 * @hw: high watermark that was seen, of this log in this life
 * @recopied: its restored log was emptied in this life, which has lowered @hw
 * @open: a device that was opened when the broker started, and reads
 * @own_start: the last log start that it did not get from its present leader
 * @left: no log was here when the power went: what is left of an older one, and what was
 *	promised of that, may not fit together until the daemon says that it is to go
 * @start: where its log began then
 * @gap: where it begins since, if its first segment was not synced and is gone; as a
 *	follower it begins before that again
 */
struct sim_replica {
	struct kbr_topic *topic;
	u32 nth;
	u32 returns;
	struct kbr_partition *part;
	bool lost;
	bool left;
	s64 start;
	s64 gap;
	s64 hw;
	bool recopied;
	struct kbr_log_pos open;
	s64 own_start;
};

/**
 * struct sim_copy - an earlier state of a node
 * @dir: its disk, or NULL
 * @left: &sim_replica.left at that time
 * @start: &sim_replica.start at that time
 */
struct sim_copy {
	struct kbr_dir *dir;
	bool left[SIM_LOGS];
	s64 start[SIM_LOGS];
};

/**
 * struct sim_node - a broker with its daemon
 * @tb: the broker and its disk
 * @real_sync_many: of the disk
 * @up: it runs
 * @linked: its daemon reaches the controller
 * @lost: it may lack what it had, and the controller does not know yet: its disk was
 *	replaced by an empty one, or it lost power with records that are not synced (async)
 * @outdated: its daemon knows that its disk is an old copy, and has not registered that
 * @demoted: it has registered that, and has not caught up since; the daemon stores this on disk
 * @copy: may replace its disk
 * @refuses: its disk takes no writes, until a sync
 * @aborted: its file system stores nothing more, until it is mounted again
 * @fails: @aborted: the calls that fail
 * @syncing: a sync of its logs is under way
 * @yields: other things may happen when the disk syncs next
 * @clock_error: its wall clock is wrong by so many ms
 * @files: what is synced
 * @errs: with what result
 * @image: it lost power during that: what the disk is then
 * @broker: reference while it runs
 * @syncer: its own, which rests
 * @replica: its partitions
 * @fetcher: of @broker, which owns it
 * @fetcher_wq: its own workqueue, which rests
 * @server: answers its followers
 * @life: broker epoch of this start, -1 not registered yet
 * @since: place of that registration in the controller's log
 * @joined: life in which it was told its epoch, -1 none
 * @starts: how often its broker has started
 */
struct sim_node {
	struct kbr_test_broker *tb;
	int (*real_sync_many)(struct kbr_dir *dir, struct kbr_file **files, int *errs,
			      unsigned int n);
	bool up;
	bool linked;
	bool lost;
	bool outdated;
	bool demoted;
	struct sim_copy copy;
	bool refuses;
	bool aborted;
	u32 fails;
	bool syncing;
	bool yields;
	s64 clock_error;
	struct kbr_file *files[SIM_FILES_MAX];
	int errs[SIM_FILES_MAX];
	struct kbr_dir *image;
	struct kbr_broker *broker;
	struct kbr_syncer *syncer;
	struct sim_replica replica[SIM_LOGS];
	struct kbr_fetcher *fetcher;
	struct workqueue_struct *fetcher_wq;
	struct kbr_test_server server;
	s64 life;
	unsigned int since;
	s64 joined;
	unsigned int starts;
};

/**
 * struct sim_pending - a batch whose producer waits
 * @at: node
 * @part: partition
 * @nth: which of the topics of its name took it
 * @life: of the node
 * @base: first offset
 * @last: last offset
 * @failures: as kbr_produce.failures
 * @hash: of the batch
 */
struct sim_pending {
	unsigned int at;
	unsigned int part;
	u32 nth;
	s64 life;
	s64 base;
	s64 last;
	u32 failures;
	u32 hash;
};

/**
 * struct sim_persistent - an idempotent producer, which tries again until it is acknowledged
 * @batch: what it has to say, @len bytes, as its client made it
 * @len: 0: nothing
 * @first: value of its first record
 * @count: records
 * @sequence: of the first
 * @leader_epoch: that some node took it in, -1 none
 * @waits: some node took it
 * @sent: which, and where
 */
struct sim_persistent {
	u8 batch[SIM_BATCH_MAX];
	size_t len;
	u32 first;
	unsigned int count;
	s32 sequence;
	s32 leader_epoch;
	bool waits;
	struct sim_pending sent;
};

/**
 * struct sim_forwarded - a write to a device whose broker forwards it
 * @forwarded: what becomes of it, a reference
 * @part: partition
 * @nth: which of the topics of its name
 * @first: value of its first record
 */
struct sim_forwarded {
	struct kbr_forwarded *forwarded;
	unsigned int part;
	u32 nth;
	u32 first;
};

/**
 * struct sim_way - how one node forwards to another
 * @route: has one batch at most
 * @sent: where the other node has appended that
 */
struct sim_way {
	struct kbr_forward_route route;
	struct sim_pending sent;
};

/**
 * struct sim_forwarder - the devices of a node that runs
 * @write: that have not ended
 * @writes: entries of @write
 * @way: to each node
 * @producer_id: of the last batch that was sent; 0: none
 */
struct sim_forwarder {
	struct sim_forwarded write[SIM_FORWARDED_MAX];
	unsigned int writes;
	struct sim_way way[SIM_NODES];
	s64 producer_id;
};

/**
 * struct sim_record - what is known of an offset
 * @hash: of the batch that a reader saw there, or a producer was promised; 0: of none
 * @acked: it was acknowledged
 * @timestamp: largest of that batch
 * @key: in a compacted topic: its key
 * @dead: likewise: it deletes the key
 * @value: in a cluster with transactions: what was read or promised there; 0: nothing
 */
struct sim_record {
	u32 hash;
	bool acked;
	s64 timestamp;
	u8 key;
	bool dead;
	u32 value;
};

/**
 * struct sim_part - a partition of the present topic of a name
 * @nth: how many topics had the name
 * @returns: how often a topic of the name came back, and one more
 * @decided: what the controller decided
 * @before: its replicas before the last reassignment
 * @record: by offset
 * @leader: by leader epoch: who led, -1 nobody
 * @persistent: a producer that tries again
 * @promised: by value: offset that it was acknowledged at, and one more; 0 it was not
 * @asked: records below were to be deleted, by a client's request
 * @start: where the shortest log began
 * @tails: how far brokers have said that their logs go
 * @tails_epoch: the leader epoch in which they did
 */
struct sim_part {
	u32 nth;
	u32 returns;
	struct kbd_partition decided;
	struct kbd_set before;
	struct sim_record record[SIM_RECORDS_MAX];
	s32 leader[SIM_EPOCHS_MAX];
	struct sim_persistent persistent;
	s64 promised[SIM_VALUES_MAX];
	s64 asked;
	s64 start;
	struct kbd_tails tails;
	s32 tails_epoch;
};

/**
 * struct sim_habits - what is drawn for a cluster: what is rare among all is common in some
 * @min_isr: min.insync.replicas; 1: it is altered between 1 and 2
 * @async: flush.policy=async
 * @segment_ms: segment.ms
 * @retention_ms: retention.ms, -1 none
 * @retention_bytes: retention.bytes, -1 none
 * @trouble: so many events of a hundred are faults
 * @often: half of them are this; SIM_TROUBLES: none is more frequent
 * @loss: one message of so many is lost
 * @lateness: one message of so many is late
 * @disk_loss: one disk of so many is lost with its broker's power
 * @fetch_wait_ms: replica.fetch.wait.max.ms
 * @links: a follower has up to so many links to a leader
 * @together: all partitions begin with the same replicas, and so share fetch sessions
 * @hasty: brokers come back at once, often with another disk, and wishes come late
 * @eager: the first replica leads as soon as it is in sync
 * @orderly: a kernel works through what it is told in order, and may be late with all of
 *	it; else it may be told an older state after a newer one
 * @slow: a kernel takes long to remove a log, and hears of nothing else meanwhile
 * @reuses_epochs: a leader epoch can come again with a topic's name or with a replica. The
 *	controller prevents that, which would hide the planted bugs in the second safeguard
 * @compact: the last partition is compacted
 * @outages: several brokers lose power at once, and one of them synced records
 * @restores: nodes come back from old copies of their disks
 * @txns: there are transactions
 * @undeletes: topics are deleted and brought back, and brokers forward the writes of devices
 * @members: nodes leave and join
 * @settled: no topic is created again, and no replica is reassigned
 */
struct sim_habits {
	unsigned int min_isr;
	bool async;
	s64 segment_ms;
	s64 retention_ms;
	s64 retention_bytes;
	unsigned int trouble;
	enum sim_trouble often;
	unsigned int loss;
	unsigned int lateness;
	unsigned int disk_loss;
	unsigned int fetch_wait_ms;
	unsigned int links;
	bool together;
	bool hasty;
	bool eager;
	bool orderly;
	bool slow;
	bool reuses_epochs;
	bool compact;
	bool outages;
	bool restores;
	bool txns;
	bool undeletes;
	bool members;
	bool settled;
};

/**
 * struct sim_member_counts - how the nodes of a cluster have changed
 * @drained: nodes that gave up all replicas and left
 * @healed: nodes that died, and whose replicas were made again elsewhere
 * @joined: new nodes that got their replicas
 */
struct sim_member_counts {
	unsigned int drained;
	unsigned int healed;
	unsigned int joined;
};

/**
 * struct sim_member - the node that leaves or joins
 * @node: which one
 * @joins: it is new, and gets replicas; otherwise it gives them up
 * @dead: it does not come back
 * @counts: changes so far
 */
struct sim_member {
	unsigned int node;
	bool joins;
	bool dead;
	struct sim_member_counts counts;
};

/**
 * struct sim - one run
 * @test: the running test
 * @rnd: everything is drawn from here
 * @seed: the seed
 * @bug: planted
 * @help: the bug that habits are drawn for: @bug, or to see that all is well without it
 * @verbose: print all that happens
 * @habits: of this cluster
 * @node: the brokers
 * @part: the partitions
 * @logs: how many of them there are: SIM_PARTS, and one more each for transactions and queues
 * @forwarder: the devices of each node
 * @txns: all about transactions, or NULL
 * @queues: all about queues, or NULL
 * @member: the node that leaves or joins
 * @calm: nothing goes wrong any more
 * @stalled: the controller decides nothing
 * @cut: @cut[a][b]: what a sends does not reach b
 * @now: simulated time, ms
 * @brokers: what the controller knows
 * @incarnation: of the broker that registered last
 * @next_epoch: broker epoch of the next registration
 * @index: of the last decision
 * @history: the last ones, by index
 * @daemon_rnd: what happens to the daemons' log is drawn from here
 * @clean_rnd: keys, and when a broker compacts its logs, are drawn from here
 * @key: of the record that is being made
 * @outage_rnd: outages are drawn from here
 * @rotten: node.id of the broker that has lost synced records and may still be counted on; 0: none
 * @rots: how often one has
 * @restore_rnd: copies and their return are drawn from here
 * @restores: how often a node has come back from a copy
 * @daemon: the daemons that vote
 * @term: of their log
 * @chief: which of them is the controller
 * @late: which of them does not get the latest entries; SIM_VOTERS: none
 * @taken: the last wishes that the controller took
 * @takes: how many it took
 * @msgs: under way
 * @count: of those that are not frames
 * @conns: the connections of followers
 * @fetches: for the report
 * @wq: takes the works that the simulation runs itself, and runs only @plug
 * @plug: waits for @over
 * @over: the run has ended
 * @values: how many records were produced
 * @home: by value: for which topic, see sim_home()
 * @pending: batches whose producers wait
 * @waiting: of them
 * @hash: of all that happened
 * @step: how many events there were
 * @acks: records that were acknowledged
 * @cleaned: passes of compaction that came further than the one before
 * @buf: to read into
 * @what: what went wrong, NULL nothing
 * @stuck: that is only a lack of progress
 * @detail: numbers to go with it
 */
struct sim {
	struct kunit *test;
	struct rnd_state rnd;
	u64 seed;
	enum sim_bug bug;
	enum sim_bug help;
	bool verbose;
	struct sim_habits habits;
	struct sim_node node[SIM_NODES];
	struct sim_part part[SIM_LOGS];
	unsigned int logs;
	struct sim_forwarder forwarder[SIM_NODES];
	struct sim_txns *txns;
	struct sim_queues *queues;
	struct sim_member member;
	bool calm;
	bool stalled;
	bool cut[SIM_NODES][SIM_NODES];
	s64 now;
	struct kbd_brokers brokers;
	u8 incarnation[SIM_NODES][16];
	s64 next_epoch;
	unsigned int index;
	struct sim_state history[SIM_HISTORY];
	struct rnd_state daemon_rnd;
	struct rnd_state clean_rnd;
	u8 key;
	struct rnd_state outage_rnd;
	s32 rotten;
	unsigned int rots;
	struct rnd_state restore_rnd;
	unsigned int restores;
	struct sim_daemon daemon[SIM_VOTERS];
	u64 term;
	unsigned int chief;
	unsigned int late;
	struct sim_wish taken[SIM_TAKEN];
	unsigned int takes;
	struct list_head msgs;
	unsigned int count;
	struct list_head conns;
	struct sim_fetch_counts fetches;
	struct workqueue_struct *wq;
	struct work_struct plug;
	struct completion over;
	u32 values;
	u32 home[SIM_VALUES_MAX];
	struct sim_pending pending[SIM_PENDING_MAX];
	unsigned int waiting;
	u32 hash;
	unsigned int step;
	unsigned int acks;
	unsigned int cleaned;
	u8 *buf;
	const char *what;
	bool stuck;
	s64 detail[3];
};

/* ---- sim_kunit.c ---- */

/** sim_seed_state() - begin a sequence of random numbers */
void sim_seed_state(struct rnd_state *state, u64 seed);
u32 sim_below(struct sim *s, u32 n);
/** sim_expect() - note the first thing that is wrong */
bool sim_expect(struct sim *s, bool ok, const char *what, s64 a, s64 b, s64 c);
/** sim_expect_progress() - sim_expect() for a failure that loses no record */
bool sim_expect_progress(struct sim *s, bool ok, const char *what, s64 a, s64 b, s64 c);
/** sim_trace() - it happened */
void sim_trace(struct sim *s, const char *what, s64 a, s64 b, s64 c);

/* Node @i and partition @p as one number of sim_trace(): 21 is partition 1 at node 2 */
static inline s64 sim_at(unsigned int i, unsigned int p)
{
	return 10 * i + p;
}

/* The @nth topic of partition @p as one number */
static inline u32 sim_home(u32 nth, unsigned int p)
{
	return nth * SIM_PARTS + p;
}

/* ---- sim_event.c ---- */

/** sim_help_bug() - what a planted bug needs to do harm happens often, and what would hide it does not */
void sim_help_bug(struct sim_habits *habits, enum sim_bug bug);
/** sim_event() - something, but nothing that node @busy can't do while it waits for its disk */
void sim_event(struct sim *s, unsigned int busy);
/** sim_last_event() - in a healthy cluster, a leader goes in the middle of the last writes */
void sim_last_event(struct sim *s);
/** sim_meanwhile() - node @i waits for its disk: other things happen */
void sim_meanwhile(struct sim *s, unsigned int i);
/** sim_recover() - node @i may start again, and its daemon does what is due; no node waits for its disk */
void sim_recover(struct sim *s, unsigned int i);
/** sim_cut_power() - node @i, which does not wait for its disk, loses power if the cluster must survive that */
void sim_cut_power(struct sim *s, unsigned int i);

/* ---- sim_client.c ---- */

/** sim_make_batch() - a batch of @count new values for the topic @home; its length */
size_t sim_make_batch(struct sim *s, u32 home, void *buf, size_t size, unsigned int count);
/** sim_produce() - some records for partition @p at node @i, from somebody who does not try again */
void sim_produce(struct sim *s, unsigned int i, unsigned int p, int acks);
/** sim_persist() - what the persistent producer has to say, to node @i: again, if nobody is known to have it */
void sim_persist(struct sim *s, unsigned int i, unsigned int p);
/** sim_wait_for() - partition @p at node @i took @produced; its producer waits */
struct sim_pending sim_wait_for(const struct sim *s, unsigned int i, unsigned int p,
				const struct kbr_produce *produced);
/** sim_fate() - as kbr_partition_acked(); -ENOTCONN: its producer gets no answer */
int sim_fate(struct sim *s, const struct sim_pending *p);
/** sim_poll() - producers look whether they were acknowledged */
void sim_poll(struct sim *s);

/* ---- sim_check.c ---- */

/**
 * sim_saw() - a reader, or a producer that was promised it (@acked), finds a batch at @base to @last
 * @hash: of the batch
 */
void sim_saw(struct sim *s, unsigned int p, s64 base, s64 last, u32 hash, bool acked);
/** sim_look_at() - a reader of @p that stood at @next was given @len bytes of batches in sim.buf */
void sim_look_at(struct sim *s, unsigned int p, size_t len, s64 next);
/** sim_check() - after each event */
void sim_check(struct sim *s);
/** sim_check_logs() - a new reader at each replica gets all records that are known */
void sim_check_logs(struct sim *s);
/** sim_check_end() - when all is well again */
void sim_check_end(struct sim *s);

/* ---- sim_clean.c: compaction ---- */

/* Is @p compacted in this cluster? */
static inline bool sim_is_compacted(const struct sim *s, unsigned int p)
{
	return s->habits.compact && p == SIM_PARTS - 1;
}

void sim_clean_begin(struct sim *s);
/** sim_clean_node() - broker @i compacts its log of @p as far as it can; true: further than before */
bool sim_clean_node(struct sim *s, unsigned int i, unsigned int p);
/** sim_clean_event() - in a cluster with compaction: somebody writes, and a broker compacts its logs */
void sim_clean_event(struct sim *s, unsigned int busy);
/** sim_clean_misses() - in a cluster with compaction: is another broker than @i down, maybe for long? */
bool sim_clean_misses(const struct sim *s, unsigned int i);
/** sim_clean_stays() - does broker @i stay as it is? One that is down often does, while others compact */
bool sim_clean_stays(struct sim *s, unsigned int i);
/** sim_clean_key() - give @rec, which is for a compacted topic, a key; it may delete it */
void sim_clean_key(struct sim *s, struct kbr_record *rec);
/**
 * sim_clean_saw() - a reader of @p that stood at @next finds @len bytes of batches in sim.buf
 *
 * In the place of sim_saw() for a compacted topic, whose batches change: records do not.
 */
void sim_clean_saw(struct sim *s, unsigned int p, size_t len, s64 next);
/** sim_clean_check() - in the end: the log of @p at @i has the newest record of each key */
void sim_clean_check(struct sim *s, unsigned int i, unsigned int p);

/* ---- sim_member.c ---- */

/** sim_member_event() - in a cluster whose nodes change: moves begin, or a node dies or is replaced; none syncs */
void sim_member_event(struct sim *s);

/* ---- sim_outage.c ---- */

void sim_outage_begin(struct sim *s);
/** sim_outage_event() - there may be an outage; no node waits for its disk */
void sim_outage_event(struct sim *s);
/** sim_outage_report() - the daemon of @i says how far its logs go; true: that has led to an election */
bool sim_outage_report(struct sim *s, unsigned int i);

/* ---- sim_restore.c ---- */

void sim_restore_begin(struct sim *s);
/** sim_restore_event() - a disk may be copied or restored; no node waits for its disk */
void sim_restore_event(struct sim *s);
/** sim_restore_drop() - free the copy of @node, if it has one */
void sim_restore_drop(struct sim_node *node);

/* ---- sim_undelete.c ---- */

/** sim_undelete_event() - in a cluster with undeletes: a topic may come back, and brokers forward writes */
void sim_undelete_event(struct sim *s);
/** sim_undelete_tell() - node @i, which has the topic of @p in @state, hears whether that came back */
void sim_undelete_tell(struct sim *s, unsigned int i, unsigned int p, const struct sim_state *state);
/** sim_forward_start() - the broker of node @i has started; sim_forward_leave() - it is about to stop */
void sim_forward_start(struct sim *s, unsigned int i);
void sim_forward_leave(struct sim *s, unsigned int i);

/* ---- sim_node.c: brokers and disks ---- */

/** sim_node_init() - a broker with an empty disk that does not run */
void sim_node_init(struct sim *s, unsigned int i);
void sim_node_free(struct sim *s, unsigned int i);
void sim_node_start(struct sim *s, unsigned int i);
/** sim_node_crash() - its power is cut; during a sync, too */
void sim_node_crash(struct sim *s, unsigned int i);
/** sim_node_stop() - cleanly */
void sim_node_stop(struct sim *s, unsigned int i);
/** sim_node_replace_disk() - of one that does not run, by an empty one */
void sim_node_replace_disk(struct sim *s, unsigned int i);
/** sim_node_sync() - what was appended is synced; @fail: that of a partition fails, and its log is repaired */
void sim_node_sync(struct sim *s, unsigned int i, bool fail);
/** sim_node_replicate() - it fetches and syncs until it gets no more; only without faults */
void sim_node_replicate(struct sim *s, unsigned int i);
/** sim_node_damage() - its log of @p turns out to be damaged: it is to be given up, and copied anew */
void sim_node_damage(struct sim *s, unsigned int i, unsigned int p);
/** sim_node_abort() - its file system is aborted */
void sim_node_abort(struct sim *s, unsigned int i);
/** sim_node_fill() - its disk is full, or has room again */
void sim_node_fill(struct sim *s, unsigned int i, bool full);
/** sim_node_refuse() - the disk takes no write for a while; sim_node_heal() - it does again */
void sim_node_refuse(struct sim *s, unsigned int i);
void sim_node_heal(struct sim_node *node);
/** sim_node_upkeep() - the broker's periodic work, once */
void sim_node_upkeep(struct sim *s, unsigned int i);
/** sim_node_renew() - it is told that its topic of @p is deleted, and that the @nth of that name exists, or is back */
void sim_node_renew(struct sim *s, unsigned int i, unsigned int p, u32 nth, u8 min_isr);
/** sim_node_alter() - it is told another min.insync.replicas of @p; its disk may have no room to note it */
void sim_node_alter(struct sim *s, unsigned int i, unsigned int p, u8 min_isr);

/** sim_opened() - has @node a log of partition @p? */
static inline bool sim_opened(const struct sim_node *node, unsigned int p)
{
	return node->up && READ_ONCE(node->replica[p].part->opened);
}

/** sim_is_current() - is the topic of @p at node @i the one that exists? */
static inline bool sim_is_current(const struct sim *s, unsigned int i, unsigned int p)
{
	return s->node[i].replica[p].nth == s->part[p].nth;
}

/** sim_deletes() - must the broker with @rep delete its topic of @p to follow @state? */
static inline bool sim_deletes(const struct sim_replica *rep, const struct sim_state *state, unsigned int p)
{
	return state->nth[p] != rep->nth ||
	       (rep->returns != SIM_RETURNS_UNKNOWN && rep->returns != state->returns[p]);
}

/** sim_leads() - does @node think that it leads @p? */
static inline bool sim_leads(const struct sim_node *node, unsigned int p)
{
	return sim_opened(node, p) &&
	       READ_ONCE(node->replica[p].part->state) == KBR_PARTITION_LEADER;
}

/* ---- sim_controller.c: the daemons ---- */

/** sim_decide() - decide what follows from a change, for all partitions; each daemon tells its kernel */
void sim_decide(struct sim *s);
/** sim_begin_parts() - the topics are created */
void sim_begin_parts(struct sim *s);
/** sim_register() - the daemon of @i registers its start */
void sim_register(struct sim *s, unsigned int i);
/** sim_heartbeat() - the daemon of @i says that its broker lives, and knows of it */
void sim_heartbeat(struct sim *s, unsigned int i);
/** sim_expire() - the session of @i ends */
void sim_expire(struct sim *s, unsigned int i);
/** sim_stopping() - @i is about to stop: leadership moves away */
void sim_stopping(struct sim *s, unsigned int i);
/** sim_balance() - leaderships go back to the first replicas */
void sim_balance(struct sim *s);
/** sim_reassign() - partition @p is to have other replicas, or those that it had */
void sim_reassign(struct sim *s, unsigned int p);
/** sim_renew() - the topic of @p is deleted, and another one created with its name */
void sim_renew(struct sim *s, unsigned int p);
/** sim_alter() - the topic of @p gets another min.insync.replicas */
void sim_alter(struct sim *s, unsigned int p, u8 min_isr);
/** sim_lose_leader() - another daemon becomes the controller: what was asked last is asked again */
void sim_lose_leader(struct sim *s);
/** sim_replay() - the daemon of @i begins anew, and tells its kernel again what was decided */
void sim_replay(struct sim *s, unsigned int i);
/** sim_tell() - the daemon tells its kernel what the controller said */
void sim_tell(struct sim *s, const struct sim_msg *msg);
/** sim_take_wish() - a broker wants another in-sync set */
void sim_take_wish(struct sim *s, const struct sim_wish *wish);
/** sim_counts() - is node @i counted as one that has all that was committed of @p? */
bool sim_counts(const struct sim *s, unsigned int i, unsigned int p);
/** sim_may_lose() - would the cluster still have all that was committed without what @i has? */
bool sim_may_lose(const struct sim *s, unsigned int i);

/* ---- sim_daemon.c: the log that the daemons replicate ---- */

void sim_daemons_begin(struct sim *s);
/** sim_daemons_decided() - there is a new decision, which has to reach most of them */
void sim_daemons_decided(struct sim *s);
/** sim_daemons_event() - something may happen to the daemons or their directories */
void sim_daemons_event(struct sim *s);

/* ---- sim_follower.c and sim_leader.c: the two ends of a Fetch ---- */

void sim_follower_start(struct sim *s, unsigned int i);
void sim_follower_leave(struct sim *s, unsigned int i);
/** sim_follower_run() - the links of node @i connect, time out and send what is due */
void sim_follower_run(struct sim *s, unsigned int i);
/** sim_follower_hang_up() - node @i closes the connections on which it fetches */
void sim_follower_hang_up(struct sim *s, unsigned int i);
/** sim_follower_spread() - draw num.replica.fetchers for node @i */
void sim_follower_spread(struct sim *s, unsigned int i);
void sim_leader_start(struct sim *s, unsigned int i);
void sim_leader_leave(struct sim *s, unsigned int i);

/* ---- sim_rest.c ---- */

/** sim_rest_check() - all brokers run and know their roles: the replicas must come to agree */
void sim_rest_check(struct sim *s);

/* ---- sim_net.c: what is under way ---- */

/** sim_net_ask() - the daemon of @i looks what its kernel asks for */
void sim_net_ask(struct sim *s, unsigned int i);
void sim_net_wish(struct sim *s, const struct sim_wish *wish);
/** sim_net_push() - the daemon of @i tells its kernel what was decided at @index */
void sim_net_push(struct sim *s, unsigned int i, unsigned int index);
/** sim_net_deliver() - one message, if any can come; @chaos: any of them, and it may be lost or come again */
bool sim_net_deliver(struct sim *s, bool chaos);
/** sim_net_deliver_all() - all messages that can come, and those that they cause */
void sim_net_deliver_all(struct sim *s);
/** sim_net_catch_up() - the kernel of @i hears all that is under way to it */
void sim_net_catch_up(struct sim *s, unsigned int i);
void sim_net_drop_all(struct sim *s);

#endif /* _KBR_TESTS_SIM_SIM_H */
