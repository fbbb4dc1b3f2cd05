/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Forwarding local topics to another Kafka: "kbroker mirror --to".
 *
 * Suppose that the forwarder sends offsets 100 to 199, and the connection breaks before the
 * response arrives. It cannot know whether the target has them. Resuming at offset 100 could
 * duplicate them, and resuming at 200 could lose them. No local file can settle that, so the
 * position is stored at the target, in a topic for this source (forward_positions.c). These
 * invariants hold:
 *
 * - Each transaction at the target writes records together with the positions after them. In the
 *   example, the target has either the records and the position 200, or neither.
 * - When the outcome of a transaction is unknown, the link (the sender) drops its client and begins
 *   a new session. That uses the same transactional id, so the target first ends the old
 *   transaction.
 * - A partition sends nothing in a session until it has taken its position from the target. The
 *   local file never overrides a position that the target has.
 *
 * There are two threads. The main one looks at the local broker and publishes the status, whatever
 * the link does. The link's thread talks to the target. Each holds kb_forward.lock, except while it
 * waits. The main thread adds partitions, and may close their devices; only the link's thread
 * removes one.
 */
#ifndef KBROKER_MIRROR_FORWARD_H
#define KBROKER_MIRROR_FORWARD_H

#include <pthread.h>
#include <stdatomic.h>

#include <jansson.h>
#include <kbroker/batch.h>

#include "kbroker-mirror/mirror.h"
#include "kbroker.h"
#include "mirror/status.h"
#include "transfer/catalog.h"

/** struct kb_forward_sample - the target's record before the offset @end has @hash; @end 0: none */
struct kb_forward_sample {
	int64_t end;
	uint32_t hash;
};

/**
 * struct kb_forward_position - how far a partition has been forwarded
 * @offset: the next offset; -1 before the partition was first opened
 * @last: offset of the last forwarded record; -1 none
 * @epoch: its leader epoch
 * @checksum: of that record's timestamp, key and value
 * @machine: hash of the identity of the machine that forwarded it
 * @target: the target's partition, which never changes, so that the order holds; -1 not chosen yet
 * @target_end: the target's partition ends at this offset or later, unless it has lost records
 * @mark_end: all records below this offset of the target's partition are older than @mark_ms; 0 unknown
 * @mark_ms: the timestamp that belongs to @mark_end
 * @target_id: hash of the id of the target's topic; 0 unknown
 * @sample: see forward_identity.c
 * @lost: offsets that were removed before they were forwarded
 * @lost_ms: when the most recent lost offsets were found missing
 */
struct kb_forward_position {
	int64_t offset;
	int64_t last;
	int32_t epoch;
	uint32_t checksum;
	uint32_t machine;
	int32_t target;
	int64_t target_end;
	int64_t mark_end;
	int64_t mark_ms;
	uint32_t target_id;
	struct kb_forward_sample sample;
	int64_t lost;
	int64_t lost_ms;
};

/**
 * struct kb_forward_topic - a local topic that is forwarded
 * @next: the next topic in the list kb_forward.topics
 * @name: its name at the local broker
 * @id: its id at the local broker, which is part of the keys of its positions
 * @target: its name at the target
 * @parts: its partitions
 * @count: number of @parts
 * @gone: it was deleted
 * @is_mirror: its records come from another broker, or a backup
 * @held: it has no retention time, or its retention.hold.groups names this mirror
 * @retention_ms: the age at which records that are not forwarded are removed; -1 if retention removes nothing by time
 * @retention_bytes: its retention.bytes; -1 if retention removes nothing by size
 * @configs: the configs that a mirror copies
 * @target_retention_ms: the age at which the target removes records; -1 never, or unknown
 * @target_stamps: the target gives each record the time of its arrival
 * @has_answer: the target has shown its configs, or has refused to
 * @trusted: at the last check in this session, the target still had the records forwarded to it
 * @target_id: hash of the id that the target has shown last; 0 unknown
 * @identified: the last look at the target has checked the id or a sample
 * @replaced: the target's topic is not the one that got the records
 * @sample_ms: when a sample may be read again
 * @handle: librdkafka's topic in this session, or NULL
 * @stopped: why the target rejects the topic, or NULL
 * @retry_ms: when the target is asked about it again
 * @risk_ms: since when retention threatens to delete records that are not forwarded yet; 0 if it does not
 * @warned_ms: when the last warning about that risk was printed; 0 never
 * @missing_ms: when the last warning was printed about records deleted while the target is unreachable; 0 never
 */
struct kb_forward_topic {
	struct kb_forward_topic *next;
	char *name;
	uint8_t id[16];
	char *target;
	struct kb_forward_part **parts;
	int32_t count;
	bool gone;
	bool is_mirror;
	bool held;
	int64_t retention_ms;
	int64_t retention_bytes;
	struct kb_config_list configs;
	int64_t target_retention_ms;
	bool target_stamps;
	bool has_answer;
	bool trusted;
	uint32_t target_id;
	bool identified;
	bool replaced;
	int64_t sample_ms;
	rd_kafka_topic_t *handle;
	char *stopped;
	int64_t retry_ms;
	int64_t risk_ms;
	int64_t warned_ms;
	int64_t missing_ms;
};

/**
 * struct kb_forward_part - a partition of a forwarded topic
 * @topic: the local topic that it belongs to
 * @index: its partition number in the local topic
 * @key: the record key under which the target stores this partition's position
 * @done: the committed position; before the first session, the one in the local file
 * @sent: the position including the records of the open transaction
 * @released: the offset below which the local retention need not wait for the mirror; -1 unknown
 * @resumed: @done has been compared with the target's position in this session
 * @fd: the partition's open device, positioned at @sent; -1 while closed
 * @unopened: the last try to open it has failed
 * @verified: the local log was checked to still match @sent; cleared when the leader changes or @fd is closed
 * @ready: it may have records to read
 * @leader_epoch: of the local partition
 * @start: its log start; -1 unknown
 * @end: its last stable offset; -1 unknown
 * @caught_up_ms: the last wall-clock time at which nothing was left to send; 0 if there was none
 * @caught_up_end: @end at that time
 * @lag_ms: age of the record at @sent; -1 unknown
 * @lag_bytes: bytes from @sent to the end; -1 unknown
 * @at_risk: number of unforwarded offsets that retention will remove soon
 * @reported: losses below this offset have been reported
 * @records: its records in the open transaction
 * @first_ms: timestamp of the first of them
 * @target_end: the end of its partition at the target is known to be at least this
 * @delivered: a record that the target has stored, of the last transaction that had one
 * @newest: the same of a committed one, since the position was read from the target
 * @shrunk: the target has stored one of its records below @target_end
 * @suspect_end: the target refused an unidentified record below this offset; smaller transactions isolate it
 * @suspect_max: the most records per transaction until @suspect_end is reached; 0 if no record was refused
 * @stopped: why it is not forwarded, or NULL
 * @retry_ms: when it is tried again
 * @pause_ms: the last pause before such a retry
 */
struct kb_forward_part {
	struct kb_forward_topic *topic;
	int32_t index;
	char *key;
	struct kb_forward_position done;
	struct kb_forward_position sent;
	int64_t released;
	bool resumed;
	int fd;
	bool unopened;
	bool verified;
	bool ready;
	int32_t leader_epoch;
	int64_t start;
	int64_t end;
	int64_t caught_up_ms;
	int64_t caught_up_end;
	int64_t lag_ms;
	int64_t lag_bytes;
	int64_t at_risk;
	int64_t reported;
	int64_t records;
	int64_t first_ms;
	int64_t target_end;
	struct kb_forward_sample delivered;
	struct kb_forward_sample newest;
	bool shrunk;
	int64_t suspect_end;
	int64_t suspect_max;
	char *stopped;
	int64_t retry_ms;
	int64_t pause_ms;
};

/**
 * struct kb_forward - the forwarder
 * @mirror: its definition
 * @lock: guards everything here
 * @ending: the link thread, which sends to the target, must exit or has exited
 * @denied: the forwarder may not open the devices, and exits
 * @nl: connection to the local broker
 * @cluster_id: of the local broker; "" until it has run
 * @in_cluster: the local broker is in a cluster, so other machines may have forwarded the same partitions
 * @running: the local broker is running
 * @machine: hash of this machine's identity
 * @topics: head of the list of forwarded topics
 * @configs_ms: when their configs were read
 * @hints: the positions cached in a local file, by key; used until the target's positions have been read
 * @saved_ms: when the local file was written
 * @group: the local consumer group that has the positions in the topics that are held
 * @by_position: that group holds the records of topics without a retention time
 * @pruned: that group has no positions in other topics
 * @pruned_ms: when that was last checked
 * @released_ms: when the positions were last committed
 * @released_hash: hash of these positions; 0 if the commit has failed
 * @losses: the lines not yet written to the loss file, or NULL
 * @epoll: wakes the link when a device has records
 * @reader: reads @buf
 * @buf: batches of one read
 * @buf_size: bytes allocated for @buf
 * @state: the state of the connection to the target
 * @error: why the link is down, or NULL
 * @warned_ms: when @error was last printed
 * @sessions: sessions that have read the positions
 * @shares_id: another process has used the same transactional id at the target
 * @records: forwarded by this process
 * @bytes: size of the keys, values and headers of those records
 */
struct kb_forward {
	const struct kb_mirror *mirror;
	pthread_mutex_t lock;
	bool ending;
	bool denied;
	struct kb_nl nl;
	char cluster_id[KB_CLUSTER_ID_SIZE];
	bool in_cluster;
	bool running;
	uint32_t machine;
	struct kb_forward_topic *topics;
	int64_t configs_ms;
	json_t *hints;
	int64_t saved_ms;
	char *group;
	bool by_position;
	bool pruned;
	int64_t pruned_ms;
	int64_t released_ms;
	uint64_t released_hash;
	char *losses;
	int epoll;
	struct kbroker_reader *reader;
	void *buf;
	size_t buf_size;
	enum kb_mirror_state state;
	char *error;
	int64_t warned_ms;
	unsigned int sessions;
	bool shares_id;
	int64_t records;
	int64_t bytes;
};

/* The warning about a persistent problem is repeated at this interval. */
#define KB_FORWARD_REPEAT_MS	(3600 * 1000)

/* The transactional id is this prefix plus the source's id. The positions topic is named "__" plus that id. */
#define KB_FORWARD_ID_PREFIX	"kbroker-mirror-"

/* Has the open transaction at the target changed this partition's forwarding position? */
static inline bool kb_forward_has_moved(const struct kb_forward_part *part)
{
	return part->records || part->sent.offset != part->done.offset || part->sent.last != part->done.last ||
	       part->sent.mark_end != part->done.mark_end ||
	       part->sent.target_id != part->done.target_id ||
	       part->sent.sample.end != part->done.sample.end;
}

/* Returns how many offsets the local log deleted before they were forwarded, and the forwarder has yet to skip. */
static inline int64_t kb_forward_missing(const struct kb_forward_part *part)
{
	return part->sent.offset >= 0 && part->start > part->sent.offset ? part->start - part->sent.offset : 0;
}

#define kb_forward_each_topic(topic, fwd) \
	for (typeof(&*(fwd)->topics) topic = (fwd)->topics; topic; topic = (topic)->next)

/* forward_file.c: the state on the local disk */
void kb_forward_position_from_json(struct kb_forward_position *position, const json_t *json);
json_t *kb_forward_position_json(const struct kb_forward_part *part, const struct kb_forward_position *position);
void kb_forward_load_hints(struct kb_forward *fwd);
void kb_forward_save_hints(struct kb_forward *fwd);
void kb_forward_report_loss(struct kb_forward *fwd, struct kb_forward_part *part, int64_t first, int64_t end,
			    const char *cause);

/* forward_hold.c: the positions that the local retention waits for */
void kb_forward_release(struct kb_forward *fwd, bool last);

/* forward_read.c: reading a partition */
void kb_forward_stop(struct kb_forward_part *part, int64_t pause_ms, const char *fmt, ...) kb_printf(3, 4);
void kb_forward_unstop(struct kb_forward_part *part);
int kb_forward_open(struct kb_forward *fwd, struct kb_forward_part *part);
void kb_forward_close(struct kb_forward_part *part);
int64_t kb_forward_offset_of_time(const struct kb_forward_part *part, int64_t time_ms);
void kb_forward_rewind(struct kb_forward_part *part);
/* A callback that accepts a record, or returns false if it has no room. */
typedef bool kb_forward_taker(void *arg, struct kb_forward_part *part, const struct kbroker_message *record);
bool kb_forward_read(struct kb_forward *fwd, struct kb_forward_part *part, kb_forward_taker *take, void *arg);

/* forward_local.c: the local topics */
void kb_forward_look(struct kb_forward *fwd);
void kb_forward_drop_topics(struct kb_forward *fwd, bool all);

/**
 * struct kb_session - one client of the target, from its start to its first failure
 * @fwd: the forwarder
 * @producer: librdkafka's transactional producer
 * @id: the transactional id, which also names the topic of the positions
 * @timeout_ms: transaction.timeout.ms
 * @positions_topic: the topic that stores the positions
 * @positions: the positions committed in that topic, by key
 * @since_checkpoint: records in that topic since the last checkpoint of all positions
 * @loops: the target is the local broker, or its cluster
 * @reconnected: the client has made a connection since the topics were last looked at
 * @failure: why the session has ended, or ""
 * @trouble: the client's last error since the target last responded, or ""
 * @refusal: the first error of the target about a record of the open transaction
 * @refused: that record's partition; NULL for a position
 * @position_offset: offset of the last delivered record of @positions_topic
 */
struct kb_session {
	struct kb_forward *fwd;
	rd_kafka_t *producer;
	char *id;
	int timeout_ms;
	rd_kafka_topic_t *positions_topic;
	json_t *positions;
	size_t since_checkpoint;
	bool loops;
	atomic_bool reconnected;
	char failure[768];
	char trouble[512];
	rd_kafka_resp_err_t refusal;
	struct kb_forward_part *refused;
	int64_t position_offset;
};

/* forward_session.c: requests to the target. They return false after they have set @session->failure. */
bool kb_session_fail(struct kb_session *session, const char *fmt, ...) kb_printf(2, 3);
bool kb_session_ending(const struct kb_session *session);
void kb_forward_set_state(struct kb_forward *fwd, enum kb_mirror_state state, const char *error);
int kb_session_open(struct kb_session *session, struct kb_forward *fwd, int batch_bytes);
bool kb_session_connect(struct kb_session *session);
void kb_session_close(struct kb_session *session);
bool kb_session_ping(struct kb_session *session);
uint32_t kb_session_topic_id(struct kb_session *session, rd_kafka_topic_t *topic);
bool kb_session_begin(struct kb_session *session);
bool kb_session_commit(struct kb_session *session);
bool kb_session_abort(struct kb_session *session);
rd_kafka_resp_err_t kb_session_configs(struct kb_session *session, const char *topic, struct kb_config_list *configs);
int64_t *kb_session_offsets(struct kb_session *session, const char *topic, int32_t partitions, int64_t time_ms);
bool kb_session_find_topic(struct kb_session *session, rd_kafka_topic_t *topic, int32_t partitions,
			   const struct kb_config_list *configs, int32_t *found, char **problem);

/* forward_target.c: the topics at the target */
bool kb_target_prepare(struct kb_session *session, struct kb_forward_topic *topic);
bool kb_target_would_remove(struct kb_forward_part *part, const struct kbroker_message *record);
bool kb_target_would_restamp(struct kb_forward_part *part, const struct kbroker_message *record);

/* forward_identity.c: whether a topic there is still the same */
struct kb_forward_sample kb_forward_sample_of(const rd_kafka_message_t *message);
bool kb_target_identify(struct kb_session *session, struct kb_forward_topic *topic, int32_t found);
bool kb_target_remember(struct kb_forward_topic *topic);

/* forward_positions.c: the positions at the target */
bool kb_positions_load(struct kb_session *session);
bool kb_positions_write(struct kb_session *session, size_t *bytes);
void kb_positions_committed(struct kb_session *session, struct kb_forward_part *part);
void kb_positions_resume(struct kb_session *session, struct kb_forward_part *part);

/* forward_send.c: the link's thread; returns enum kb_exit */
int kb_forward_link(struct kb_forward *fwd);

#endif /* KBROKER_MIRROR_FORWARD_H */
