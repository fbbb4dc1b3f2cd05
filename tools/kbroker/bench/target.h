/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The interface of a "bench compare" target: the devices, or a cluster that speaks Kafka's protocol. */
#ifndef KBROKER_TOOL_BENCH_TARGET_H
#define KBROKER_TOOL_BENCH_TARGET_H

#include <sys/types.h>

#include "bench/meter.h"
#include "bench/stream.h"
#include "kbroker.h"
#include "kernel/device.h"

/* The most bytes that a consumer asks for at once */
#define KB_BENCH_READ_BYTES (1 << 20)
/* The lead-in may produce this part of a run's bytes, and by default takes that of its time. */
#define KB_LEAD_IN_PARTS 5

/**
 * struct kb_load - the clients' workload and its topic
 * @consume: the clients read the topic repeatedly; else they produce
 * @keyed: the records have keys, and each client produces to all partitions
 * @tail: a consumer follows these clients, and a record counts when it has also been read
 * @jitter: at a fixed rate, each keyed record is due at a random time, and is sent immediately
 * @pipe: on the devices, one client writes lines to the name for pipes
 * @keep: the topic may exist already, and is not deleted
 * @marks: kb_load_mark() prints
 * @durable: a record is acknowledged only once it is on disk
 * @clients: number of clients
 * @threads: number of threads that run the clients, unless the target needs a thread for each client
 * @in_flight: requests of a client that wait for their replies
 * @rate: records a second of all clients together; 0: as many as possible
 * @lead_in_ms: how long the load runs before the measurement
 * @duration_ms: a run ends after this time at the latest
 * @max_bytes: a run also ends when it has produced this many bytes
 * @value_bytes: size of a record's value
 * @batch_bytes: the most bytes of a batch, though it has at least one record
 * @batch: the batch of each request; with @keyed, its records are spread over the partitions
 * @batch_len: its bytes
 * @batch_records: its records
 * @topic: name of the topic
 * @partitions: its partitions
 * @replicas: its replication factor
 */
struct kb_load {
	bool consume;
	bool keyed;
	bool tail;
	bool jitter;
	bool pipe;
	bool keep;
	bool marks;
	bool durable;
	int64_t clients;
	int64_t threads;
	int64_t in_flight;
	int64_t rate;
	int64_t lead_in_ms;
	int64_t duration_ms;
	int64_t max_bytes;
	int64_t value_bytes;
	int64_t batch_bytes;
	const void *batch;
	size_t batch_len;
	uint32_t batch_records;
	char topic[KB_TOPIC_NAME_MAX + 1];
	int64_t partitions;
	int64_t replicas;
};

/* The number of records that take @bytes in full batches; at least one */
uint64_t kb_load_records_in(const struct kb_load *load, int64_t bytes);
/* Tell a profiler that the measured time has reached its "begin" or "end". */
void kb_load_mark(const struct kb_load *load, const char *word);

/**
 * struct kb_client - a connection, or an open device
 * @load: its workload
 * @partition: its partition
 * @fd: its descriptor, or -1
 * @tls: the TLS session of @fd, or NULL
 * @request: the repeated request, or a read buffer; the target allocates it, the caller frees it
 * @request_len: size of @request
 * @offset: where a consumer reads next
 * @answered: requests that are complete
 * @records: records that were acknowledged or read
 * @failure: why it has stopped, or ""
 */
struct kb_client {
	const struct kb_load *load;
	int32_t partition;
	int fd;
	struct kb_stream_tls *tls;
	uint8_t *request;
	size_t request_len;
	int64_t offset;
	uint64_t answered;
	uint64_t records;
	char failure[200];
};

struct kb_target;

/**
 * struct kb_target_ops - a kind of target; it has either @take or @call
 * @create: create the load's topic, and wait until it takes records. KB_OK or KB_REFUSED (reported)
 * @remove: delete the topic. Returns like @create
 * @open: give a client its @fd and @request. Returns like @create
 * @take: for sockets: parse the first response received, add it to the client's counters and return its length; 0 if
 *	it is incomplete; -1 from kb_client_fail() on an error
 * @call: for blocking targets: make one request and add it to the client's counters; 0, or -1 from kb_client_fail()
 * @keyed: optional: run a keyed load. Returns like @create
 */
struct kb_target_ops {
	int (*create)(struct kb_target *target, const struct kb_load *load);
	int (*remove)(struct kb_target *target, const struct kb_load *load);
	int (*open)(struct kb_target *target, struct kb_client *client);
	ssize_t (*take)(struct kb_client *client, const uint8_t *bytes, size_t len);
	int (*call)(struct kb_client *client);
	int (*keyed)(struct kb_target *target, const struct kb_load *load, struct kb_run *run);
};

/**
 * struct kb_target - a system under test
 * @name: as the user wrote it
 * @ops: its kind
 * @data: private data of @ops in one allocation, which the caller frees; or NULL
 * @created: this command has created the topic, and so knows its flush policy
 */
struct kb_target {
	const char *name;
	const struct kb_target_ops *ops;
	void *data;
	bool created;
};

#define KB_OPT_BENCH_CA \
	{ "ca", 0, "FILE", "PEM file with the CA certificates for SSL:// (default: the system's)" }

extern const struct kb_target_ops kb_target_devices;
/* Sets up @target for the cluster whose address is @target->name. Returns KB_OK, KB_USAGE or KB_REFUSED (reported). */
int kb_target_kafka(struct kb_target *target);

/* Check that an existing topic has the load's shape. Returns KB_OK or KB_REFUSED (reported). */
int kb_target_check_topic(const struct kb_target *target, const struct kb_load *load,
			  int64_t partitions, int64_t replicas);

/* Sets @client->failure, and returns -1. */
int kb_client_fail(struct kb_client *client, const char *fmt, ...) kb_printf(2, 3);
/* Count the records of a consumer's whole batches, and move its offset past them. */
void kb_client_count(struct kb_client *client, const uint8_t *batches, size_t len);

#endif /* KBROKER_TOOL_BENCH_TARGET_H */
