/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A request of a connection, from its frame to its response.
 *
 * Handlers run in the work of the request's connection, one at a time for each
 * connection, in process context and without a lock. They never sleep: a
 * request that must wait is parked (KBR_REQUEST_PARKED), and @resume is called
 * when its waiter is woken or its deadline has passed. Responses are sent in
 * the order of the requests.
 */
#ifndef _KBR_SERVER_REQUEST_H
#define _KBR_SERVER_REQUEST_H

#include <linux/ktime.h>
#include <linux/list.h>
#include <linux/types.h>

#include "auth/access.h"
#include "broker/waiter.h"
#include "codec/proto/proto.h"
#include "storage/log.h"

struct kbr_conn;
struct kbr_peer;
struct kbr_request;

/**
 * struct kbr_reply_slice - batches that are sent from the page cache
 * @at: they go before this byte of the reply's buffer
 * @topic: its log stays, because adjacent slices of one topic hold one reference together
 * @slice: mapped until they are sent
 * @ahead: bytes behind them that are read from the disk then, for the next request
 */
struct kbr_reply_slice {
	size_t at;
	struct kbr_topic *topic;
	struct kbr_log_slice slice;
	size_t ahead;
};

enum kbr_request_state {
	KBR_REQUEST_DONE,	/* the reply is complete */
	KBR_REQUEST_NO_REPLY,	/* done, and the client expects no answer (acks=0) */
	KBR_REQUEST_PARKED,	/* wait for @waiter or @deadline, then @resume */
	KBR_REQUEST_CLOSE,	/* send what is before it, then close the connection */
};

/**
 * struct kbr_handler - one API's code
 * @start: first call, with @req->body at the first field of a checked body
 * @resume: later calls, after PARKED; @expired: the deadline has passed, it
 *	must not park again
 * @drop: free @req->priv and put references, whatever state it is in; called
 *	once, also after DONE; may be NULL
 * @lasting: what it does lasts: it is done though the client has gone meanwhile
 * @group: of an API that goes through kbr_group_request_start(), or NULL
 * @looks: it changes nothing: who has gone need not be answered
 */
struct kbr_handler {
	enum kbr_request_state (*start)(struct kbr_request *req);
	enum kbr_request_state (*resume)(struct kbr_request *req, bool expired);
	void (*drop)(struct kbr_request *req);
	bool lasting;
	const struct kbr_group_request_calls *group;
	bool looks;
};

/**
 * struct kbr_request - one request
 * @node: in kbr_conn.requests, oldest first
 * @conn: its connection
 * @header: decoded
 * @handler: its API's
 * @state: what the handler said last
 * @frame: the bytes after the size, contiguous kernel memory that the handler
 *	may change (batches are stamped in place); freed with the request, or
 *	earlier by kbr_request_drop_frame()
 * @frame_len: its length
 * @frame_room: its size for kbr_buffer_cache_free()
 * @body: where the handler reads
 * @reply: what is sent: kbr_response_begin() was called on it
 * @settled: while parked: what the request changes has happened, in order, and
 *	only its answer waits: the next request may begin (a Produce that was
 *	appended). A request that is parked without it holds back all later ones
 * @ordered: with @settled: later ones begin only when it is answered, since they
 *	may ask for what it changes (an OffsetCommit)
 * @in_line: while parked and not @settled: it only waits for its turn among other requests, which
 *	a stop of the broker does not cut short
 * @charged: what its connection's account says that it holds (conn.c)
 * @pinned: bytes of memory beside @frame and @reply that it holds (@priv, what
 *	hangs on it), for the accounts of its connection; kept by the handler
 * @slices: batches between the parts of @reply, by rising @at
 * @slices_count: entries of @slices in use
 * @slices_room: entries of @slices
 * @slices_bytes: their bytes
 * @waiter: what a parked request waits for; its entries are the handler's
 * @deadline: when a parked request must end (ktime_get())
 * @received: when its last byte came (ktime_get())
 * @began: from when on its time is counted: @received, or when the records came that a Fetch
 *	waited for; 0: it is not counted
 * @worked: for how long its handler has run since that was charged, if there are quotas, ns
 * @last: nothing more is read from the connection, though the client has done nothing wrong
 * @refused: why the connection ends with this answer, NULL: it does not
 * @quiet: the handler looks what the client may see or do: refusals are not reported
 * @secret: @frame may have a password, and is wiped
 * @mutated: it has begun to create or delete partitions (quota.c)
 * @priv: the handler's
 */
struct kbr_request {
	struct list_head node;
	struct kbr_conn *conn;
	struct kbr_request_header header;
	const struct kbr_handler *handler;
	enum kbr_request_state state;
	void *frame;
	size_t frame_len;
	size_t frame_room;
	struct kbr_wire_reader body;
	struct kbr_wire_writer reply;
	bool settled;
	bool ordered;
	bool in_line;
	size_t charged;
	size_t pinned;
	struct kbr_reply_slice *slices;
	unsigned int slices_count;
	unsigned int slices_room;
	size_t slices_bytes;
	struct kbr_waiter waiter;
	ktime_t deadline;
	ktime_t received;
	ktime_t began;
	u64 worked;
	bool last;
	const char *refused;
	bool quiet;
	bool secret;
	bool mutated;
	void *priv;
};

/* What handlers may ask of their connection (conn.c). */
/** kbr_request_broker() - the broker; lives as long as the connection */
struct kbr_broker *kbr_request_broker(const struct kbr_request *req);
/** kbr_request_cred() - whom the client acts as, for kbr_access_check() */
const struct cred *kbr_request_cred(const struct kbr_request *req);
/** kbr_request_holder() - for whom memory counts that outlives the request (base/client_memory.h) */
u16 kbr_request_holder(const struct kbr_request *req);
/** kbr_request_client() - who asks, for the functions of auth/access.h */
struct kbr_client kbr_request_client(const struct kbr_request *req);
/** kbr_request_quiet_client() - likewise, to look what it may do without having asked for it */
static inline struct kbr_client kbr_request_quiet_client(const struct kbr_request *req)
{
	struct kbr_client client = kbr_request_client(req);

	client.quiet = true;
	return client;
}

/** kbr_request_may_admin() - kbr_client_may_admin() */
static inline bool kbr_request_may_admin(const struct kbr_request *req,
					 enum kbr_acl_operation operation)
{
	const struct kbr_client client = kbr_request_client(req);

	return kbr_client_may_admin(&client, operation);
}

/** kbr_request_use_topic() - kbr_client_use_topic() for one bit of @what, from memory if it can be (permit.c) */
int kbr_request_use_topic(const struct kbr_request *req, const struct kbr_topic *topic, unsigned int what);

/** struct kbr_address - where clients reach a broker */
struct kbr_address {
	char host[256];
	u16 port;
};

/**
 * kbr_request_is_futile() - does nobody want the answer any more?
 *
 * For loops over what a client lists: it gives way to others, too. Once it is
 * true no answer is sent, whatever the handler says.
 */
bool kbr_request_is_futile(const struct kbr_request *req);
/**
 * kbr_request_for_each() - the loop over an array of a request; it ends early if the request is futile
 * @left: variable with the number of elements; above 0 afterwards if some were not read
 *
 * Every loop that looks something up or answers for each element is written so. After an early end the
 * reader is within the array: change nothing that depends on the rest. Loops that only decode are
 * bounded by the schema.
 */
#define kbr_request_for_each(req, left) \
	for (typeof(left) *__left = &(left); *__left > 0 && !kbr_request_is_futile(req); (*__left)--)
/** kbr_request_address() - advertised address of the listener, or the one this client connected to */
void kbr_request_address(const struct kbr_request *req, struct kbr_address *address);
/** kbr_peer_address() - the advertised address of another broker, for the client of @req */
void kbr_peer_address(const struct kbr_request *req, const struct kbr_peer *peer, struct kbr_address *address);
/** kbr_request_fetch_max() - most bytes of records that the quota allows; 0: not even one batch (quota.c) */
s64 kbr_request_fetch_max(struct kbr_request *req);
/** kbr_request_check_mutation() - may its client create or delete partitions now? 0, or a code and @why (quota.c) */
s16 kbr_request_check_mutation(struct kbr_request *req, struct kbr_refusal *why);
/** kbr_request_charge_mutation() - it has begun to create or delete @partitions (quota.c) */
void kbr_request_charge_mutation(struct kbr_request *req, u32 partitions);
/** kbr_request_client_host() - the client's address as groups tell it: "/192.0.2.1" */
void kbr_request_client_host(const struct kbr_request *req, char *text, size_t size);
/** kbr_request_set_software() - ApiVersions v3+: the client's name and version, for "connection list" */
void kbr_request_set_software(struct kbr_request *req, const struct kbr_str *name,
			      const struct kbr_str *version);
/**
 * kbr_request_peer() - the broker of our cluster that this connection has proved to be
 * @epoch: out: its broker epoch
 *
 * Return: node.id, -1: it is an ordinary client's.
 */
s32 kbr_request_peer(const struct kbr_request *req, s64 *epoch);
/** kbr_request_may_use_api() - does its listener serve the API @key to its client? */
bool kbr_request_may_use_api(const struct kbr_request *req, s16 key);
/** kbr_request_close_after() - close the connection after the response; count it as malformed and log @why */
void kbr_request_close_after(struct kbr_request *req, const char *why);
/** kbr_request_drop_frame() - free the frame early: nothing in it is needed while parked */
void kbr_request_drop_frame(struct kbr_request *req);
/**
 * kbr_request_park() - initialise @req->waiter with @entries and set the deadline
 * @timeout_ms: from now; at most KBR_REQUEST_TIMEOUT_MS_MAX
 */
void kbr_request_park(struct kbr_request *req, struct kbr_waiter_entry *entries, s64 timeout_ms);

/* request.c */
/**
 * kbr_request_topic() - the topic of that name, if the client may do @what with it
 * @what: KBR_MAY_CONSUME, KBR_MAY_PRODUCE, KBR_MAY_LOOK
 * @err: 0; -ENOENT there is none; -EACCES; -EROFS produce to an internal one
 *
 * Return: a reference, NULL if @err is set.
 */
struct kbr_topic *kbr_request_topic(struct kbr_request *req, const struct kbr_str *name,
				    unsigned int what, int *err);

/**
 * struct kbr_topic_key - how a client names a topic: in newer versions by its id
 * @name: its name, unless @by_id
 * @by_id: by @id alone
 * @id: UUID
 */
struct kbr_topic_key {
	struct kbr_str name;
	bool by_id;
	u8 id[16];
};

/** kbr_get_topic_key() - @since: first version with ids instead of names */
void kbr_get_topic_key(struct kbr_request *req, struct kbr_wire_reader *r, s16 since,
		       struct kbr_topic_key *key);
/** kbr_put_topic_key() - as it was read */
void kbr_put_topic_key(struct kbr_wire_writer *w, const struct kbr_topic_key *key);
/** kbr_request_topic_by_key() - as kbr_request_topic(); -EIDRM: there is none with that id */
struct kbr_topic *kbr_request_topic_by_key(struct kbr_request *req,
					   const struct kbr_topic_key *key, unsigned int what,
					   int *err);
/**
 * kbr_request_check_identity() - read the tagged fields of a partition
 * @topic: what has the name here, or NULL
 *
 * Return: 0; -ENOENT: another broker means another topic of that name: it was
 * deleted and created again, and one of the two brokers is late.
 */
int kbr_request_check_identity(struct kbr_request *req, const struct kbr_topic *topic);
/**
 * kbr_request_add_slice() - batches that go where @req->reply ends now
 * @topic: theirs; the request keeps it
 * @slice: taken over, also on error
 *
 * Return: 0 or -ENOMEM.
 */
int kbr_request_add_slice(struct kbr_request *req, struct kbr_topic *topic,
			  struct kbr_log_slice *slice);
/** kbr_request_drop_slices() - give all of them back: they were sent, or never will be */
void kbr_request_drop_slices(struct kbr_request *req);

/* Handlers: api_<name>.c */
extern const struct kbr_handler kbr_handle_produce;
extern const struct kbr_handler kbr_handle_fetch;
extern const struct kbr_handler kbr_handle_share_fetch;
extern const struct kbr_handler kbr_handle_list_offsets;
extern const struct kbr_handler kbr_handle_metadata;
extern const struct kbr_handler kbr_handle_find_coordinator;
extern const struct kbr_handler kbr_handle_join_group;
extern const struct kbr_handler kbr_handle_sync_group;
extern const struct kbr_handler kbr_handle_heartbeat;
extern const struct kbr_handler kbr_handle_leave_group;
extern const struct kbr_handler kbr_handle_describe_groups;
extern const struct kbr_handler kbr_handle_list_groups;
extern const struct kbr_handler kbr_handle_delete_groups;
extern const struct kbr_handler kbr_handle_offset_commit;
extern const struct kbr_handler kbr_handle_offset_fetch;
extern const struct kbr_handler kbr_handle_offset_delete;
extern const struct kbr_handler kbr_handle_txn_offset_commit;
extern const struct kbr_handler kbr_handle_sasl_handshake;
extern const struct kbr_handler kbr_handle_sasl_authenticate;
/* Not of an API: a message of SASL without Kafka's headers */
extern const struct kbr_handler kbr_handle_sasl_token;
extern const struct kbr_handler kbr_handle_describe_quotas;
extern const struct kbr_handler kbr_handle_alter_quotas;
extern const struct kbr_handler kbr_handle_describe_users;
extern const struct kbr_handler kbr_handle_alter_users;
extern const struct kbr_handler kbr_handle_api_versions;
extern const struct kbr_handler kbr_handle_create_topics;
extern const struct kbr_handler kbr_handle_delete_topics;
extern const struct kbr_handler kbr_handle_delete_records;
extern const struct kbr_handler kbr_handle_init_producer_id;
extern const struct kbr_handler kbr_handle_offset_for_leader_epoch;
extern const struct kbr_handler kbr_handle_add_partitions_to_txn;
/* It hands those requests over to this one that are not a producer's */
extern const struct kbr_handler kbr_handle_txn_peer;
extern const struct kbr_handler kbr_handle_add_offsets_to_txn;
extern const struct kbr_handler kbr_handle_end_txn;
extern const struct kbr_handler kbr_handle_write_txn_markers;
extern const struct kbr_handler kbr_handle_describe_transactions;
extern const struct kbr_handler kbr_handle_list_transactions;
extern const struct kbr_handler kbr_handle_describe_configs;
extern const struct kbr_handler kbr_handle_alter_configs;
extern const struct kbr_handler kbr_handle_create_partitions;
extern const struct kbr_handler kbr_handle_incremental_alter_configs;
extern const struct kbr_handler kbr_handle_describe_cluster;
extern const struct kbr_handler kbr_handle_describe_quorum;
extern const struct kbr_handler kbr_handle_update_features;
extern const struct kbr_handler kbr_handle_describe_acls;
extern const struct kbr_handler kbr_handle_change_acls;
extern const struct kbr_handler kbr_handle_elect_leaders;
extern const struct kbr_handler kbr_handle_alter_reassignments;
extern const struct kbr_handler kbr_handle_list_reassignments;
extern const struct kbr_handler kbr_handle_alter_replica_log_dirs;
extern const struct kbr_handler kbr_handle_describe_log_dirs;
extern const struct kbr_handler kbr_handle_describe_producers;
extern const struct kbr_handler kbr_handle_consumer_heartbeat;
extern const struct kbr_handler kbr_handle_consumer_describe;
extern const struct kbr_handler kbr_handle_describe_share_offsets;
extern const struct kbr_handler kbr_handle_change_share_offsets;
extern const struct kbr_handler kbr_handle_list_config_resources;
extern const struct kbr_handler kbr_handle_describe_topic_partitions;
extern const struct kbr_handler kbr_handle_devgroup;
extern const struct kbr_handler kbr_handle_group_view;
extern const struct kbr_handler kbr_handle_share_calls;

/** kbr_handler_find() - handler of an API key (server.c) */
const struct kbr_handler *kbr_handler_find(s16 key);

#endif /* _KBR_SERVER_REQUEST_H */
