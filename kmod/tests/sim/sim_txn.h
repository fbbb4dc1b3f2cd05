/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Transactions in a simulated cluster; see sim.h.
 *
 * Real are the coordinators, on a replicated and compacted __transaction_state, their messages
 * to other brokers, and the server's handlers of all requests. The coordinators' works are
 * queued on a workqueue that never runs them: the simulation calls them when the seed says so.
 *
 * Simulated are the producers, the readers, and the connections that requests travel on.
 *
 *	sim_txn.c	the events
 *	sim_call.c	requests on their way, and in a handler
 *	sim_coord.c	runs the coordinators, and carries their messages
 *	sim_writer.c	transactional producers
 *	sim_reader.c	readers of committed records, and the checks
 */
#ifndef _KBR_TESTS_SIM_SIM_TXN_H
#define _KBR_TESTS_SIM_SIM_TXN_H

#include <linux/workqueue.h>

#include "tests/lib/server_test.h"
#include "tests/sim/sim.h"

#define SIM_WRITERS	3
#define SIM_TXNS_MAX	256
#define SIM_CALLS_MAX	48
/* Requests between brokers: markers, and questions */
#define SIM_OUTBOXES	2

/**
 * struct sim_call - a request, from its sender to its handler and back
 * @tr: the request; NULL: this entry is free
 * @to: node
 * @from: node; SIM_NODES: a producer sends it
 * @part: Produce: its partition
 * @nth: Produce: which of the topics of that name it means; else 0
 * @started: its handler has it
 * @lingers: it may still arrive after its sender has stopped waiting for it
 * @late: it does not move before this event
 * @expires: when its handler must answer
 * @end: called once, with the answer or with NULL if there is none; NULL: nobody waits any more
 * @owner: for @end
 */
struct sim_call {
	struct kbr_test_request *tr;
	unsigned int to;
	unsigned int from;
	unsigned int part;
	u32 nth;
	bool started;
	bool lingers;
	unsigned int late;
	s64 expires;
	void (*end)(struct sim *s, void *owner, struct kbr_wire_reader *answer);
	void *owner;
};

/**
 * struct sim_outbox - a broker's connection to another one, for one kind of messages
 * @key: API of the messages
 * @sent: messages that wait for their answer
 * @call: has them, or NULL
 */
struct sim_outbox {
	s16 key;
	struct list_head sent;
	struct sim_call *call;
};

/**
 * struct sim_reader - reads the committed records of one replica
 * @pos: where it stands
 * @last: of each producer: the value that it was given last
 */
struct sim_reader {
	struct kbr_log_pos pos;
	u32 last[SIM_WRITERS];
};

/**
 * struct sim_txn_node - a broker's side of transactions
 * @clients: the connection that producers' requests come by
 * @peers: likewise, those of other brokers
 * @outbox: to each other node
 * @reader: of each partition
 */
struct sim_txn_node {
	struct kbr_test_server clients;
	struct kbr_test_server peers;
	struct sim_outbox outbox[SIM_NODES][SIM_OUTBOXES];
	struct sim_reader reader[SIM_PARTS];
};

enum sim_writer_step {
	SIM_WRITER_INIT,
	SIM_WRITER_IDLE,
	SIM_WRITER_ADD,
	SIM_WRITER_PRODUCE,
	SIM_WRITER_END,
};

/**
 * struct sim_writer - a transactional producer, with one request at a time
 * @id: its transactional id
 * @v2: it speaks transaction.version 2
 * @step: which request is next
 * @call: that request, while it waits for the answer
 * @asleep: it does nothing until then
 * @owes: it goes on when all is calm, until it has committed a transaction
 * @producer_id: what InitProducerId or EndTxn gave it
 * @epoch: likewise
 * @sequence: of its next batch in each partition
 * @added: partitions that the coordinator knows of
 * @txn: its open transaction, or NULL
 * @left: batches of it that are still to be made
 * @commit: how it is to end
 * @part: partition of @batch
 * @nth: which of the topics of that name
 * @batch: what it is writing, @len bytes
 * @len: of @batch
 * @first: value of its first record
 * @count: its records
 */
struct sim_writer {
	char id[8];
	bool v2;
	enum sim_writer_step step;
	struct sim_call *call;
	s64 asleep;
	bool owes;
	s64 producer_id;
	s16 epoch;
	s32 sequence[SIM_PARTS];
	bool added[SIM_PARTS];
	struct sim_txn *txn;
	unsigned int left;
	bool commit;
	unsigned int part;
	u32 nth;
	u8 batch[SIM_BATCH_MAX];
	size_t len;
	u32 first;
	unsigned int count;
};

/**
 * struct sim_txn - what is known of a transaction
 * @writer: number of its producer
 * @asked: that has asked to commit it
 * @committed: that was told that it is committed
 * @aborted: that has given it up without asking, or was told that it is aborted
 * @shown: a reader was given a record of it
 * @hidden: a reader was told to leave one out
 */
struct sim_txn {
	unsigned int writer;
	bool asked;
	bool committed;
	bool aborted;
	bool shown;
	bool hidden;
};

/**
 * struct sim_txn_counts - how much a run has tried
 * @committed: transactions that readers were given
 * @aborted: those that they left out
 * @cuts: power cuts between the request for a commit and its last marker
 */
struct sim_txn_counts {
	unsigned int committed;
	unsigned int aborted;
	unsigned int cuts;
};

/**
 * struct sim_txns - the transactions of one run
 * @node: the brokers
 * @call: requests
 * @writer: producers
 * @txn: transactions
 * @begun: entries of @txn in use
 * @of: by value: its transaction, NULL none
 * @counts: for the report
 */
struct sim_txns {
	struct sim_txn_node node[SIM_NODES];
	struct sim_call call[SIM_CALLS_MAX];
	struct sim_writer writer[SIM_WRITERS];
	struct sim_txn txn[SIM_TXNS_MAX];
	unsigned int begun;
	struct sim_txn *of[SIM_VALUES_MAX];
	struct sim_txn_counts counts;
};

/* ---- sim_txn.c ---- */

/** sim_txn_begin() - this cluster has transactions; before any broker starts */
void sim_txn_begin(struct sim *s);
/** sim_txn_end() - all brokers are gone */
struct sim_txn_counts sim_txn_end(struct sim *s);
/** sim_txn_node_start() - broker @i has started, and has its topics */
void sim_txn_node_start(struct sim *s, unsigned int i);
/** sim_txn_node_leave() - broker @i is about to go: its connections end */
void sim_txn_node_leave(struct sim *s, unsigned int i);
/** sim_txn_event() - producers, coordinators and requests go on; @busy as for sim_event() */
void sim_txn_event(struct sim *s, unsigned int busy);
/** sim_txn_calm() - the same without faults, in the turn of node @i */
void sim_txn_calm(struct sim *s, unsigned int i);
/** sim_txn_is_calm() - have all transactions ended, for their producers, coordinators and readers? */
bool sim_txn_is_calm(struct sim *s);

/* ---- sim_call.c ---- */

/**
 * sim_call_new() - a request to node @to, which runs; the caller writes its body and sets @end
 * @from: as sim_call.from
 *
 * Return: NULL if too many are under way.
 */
struct sim_call *sim_call_new(struct sim *s, unsigned int from, unsigned int to, s16 key,
			      s16 version);
/** sim_call_step() - @call, which may be free, gets one step further if it can */
void sim_call_step(struct sim *s, struct sim_call *call);
/** sim_call_forget() - its sender waits no longer and is not told; it may arrive much later */
void sim_call_forget(struct sim *s, struct sim_call *call);
/** sim_call_lose() - its connection ends */
void sim_call_lose(struct sim *s, struct sim_call *call);

/* ---- sim_coord.c ---- */

struct kbr_coord;

/** sim_coord_take_over() - from now on the works of @coord at node @i run only when the simulation calls them */
void sim_coord_take_over(struct sim *s, unsigned int i, struct kbr_coord *coord);
/** sim_coord_run_delayed() - call such a work if it is pending */
void sim_coord_run_delayed(struct delayed_work *dwork);
/** sim_coord_start() - from now on the coordinator of broker @i works only in sim_coord_work() */
void sim_coord_start(struct sim *s, unsigned int i);
/** sim_coord_leave() - broker @i gets no answer to the messages that it has sent */
void sim_coord_leave(struct sim *s, unsigned int i);
/** sim_coord_work() - the coordinator of @i runs its queued works, and sends its messages */
void sim_coord_work(struct sim *s, unsigned int i);
/** sim_coord_commits() - is a coordinator in the middle of a commit? */
bool sim_coord_commits(struct sim *s);
/** sim_coord_is_idle() - has no coordinator a transaction that is open or ending? */
bool sim_coord_is_idle(struct sim *s);

/* ---- sim_writer.c ---- */

void sim_writers_begin(struct sim *s);
/** sim_writer_step() - @w sends its next request, or something happens to it */
void sim_writer_step(struct sim *s, struct sim_writer *w);
/** sim_writer_commit_one() - all is calm: a producer is to commit one more transaction */
void sim_writer_commit_one(struct sim *s);

/* ---- sim_reader.c ---- */

/** sim_reader_open() - the reader of @p at node @i begins at the start of the log */
void sim_reader_open(struct sim *s, unsigned int i, unsigned int p);
/** sim_reader_read() - it reads all that it is given */
void sim_reader_read(struct sim *s, unsigned int i, unsigned int p);
/** sim_reader_check_whole() - in the end: a new one is given all of the log */
void sim_reader_check_whole(struct sim *s, unsigned int i, unsigned int p);
/** sim_reader_expect() - @value was read or promised at @offset of @p */
void sim_reader_expect(struct sim *s, unsigned int p, s64 offset, u32 value);
/** sim_reader_judge() - more is known of @txn: does all of it fit together? */
void sim_reader_judge(struct sim *s, const struct sim_txn *txn);

#endif /* _KBR_TESTS_SIM_SIM_TXN_H */
