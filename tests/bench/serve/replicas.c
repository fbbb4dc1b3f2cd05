// SPDX-License-Identifier: GPL-2.0-only
/*
 * kbroker-replicas FILE ADDRESS NUMBER: node 0, 1 or 2 of the floor of a cluster. ADDRESS is that
 * of node 0, and the others follow it.
 *
 * A node passes each Produce request on to the two others. All three write it to their files, and
 * it is answered when all have synced it. Nothing is validated or indexed, and nothing can be read.
 * A node also answers what "kbroker bench compare --keyed" asks before and after a run. Every topic
 * exists, and its name is its number of partitions.
 */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "codec/batch.h"
#include "codec/proto/proto.h"

#define NODES		3
#define CLIENT_PORT	9092
#define PEER_PORT	9095
#define PARTITIONS_MAX	1000
#define BLOCK		4096
#define FRAME_MAX	(1 << 20)
/* The file is a ring of this size. It holds all requests that the clients have in flight. */
#define RING_BYTES	(32 << 20)
#define WAITING_MAX	1024

/** struct link - a connection whose @buf has unread bytes from @at to @len */
struct link {
	int fd;
	size_t at;
	size_t len;
	uint8_t buf[FRAME_MAX];
};

/** struct answer - a @reply that is sent to @fd when all nodes have its request */
struct answer {
	int fd;
	struct kbr_wire_writer reply;
};

static struct in_addr first;
static int self, file;

/* The arrays of NODES entries have this node first. This lock keeps the requests in one order. */
static pthread_mutex_t order = PTHREAD_MUTEX_INITIALIZER;
static int followers[NODES], leaders[NODES];
static int64_t ends[PARTITIONS_MAX];

/* This lock guards the rest, and is taken after the other one. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t is_staged = PTHREAD_COND_INITIALIZER;
static uint8_t *stage;
static size_t staged;
/* The requests that have come from each node, and those of this node that each one has synced */
static uint64_t received[NODES], synced[NODES];
static struct answer waiting[WAITING_MAX];
static uint64_t answered;

static void send_all(int fd, const void *bytes, size_t len)
{
	if (send(fd, bytes, len, MSG_NOSIGNAL) != (ssize_t)len)
		err(1, "cannot send");
}

static void send_reply(int fd, struct kbr_wire_writer *reply)
{
	if (reply->err)
		errx(1, "cannot build a reply");
	kbr_wire_writer_patch_s32(reply, 0, (int32_t)reply->len - 4);
	send_all(fd, reply->buf, reply->len);
	kbr_wire_writer_free(reply);
}

static struct link *link_alloc(int fd)
{
	struct link *link = malloc(sizeof(*link));

	if (!link || fd < 0)
		err(1, "cannot accept a connection");
	link->fd = fd;
	link->at = 0;
	link->len = 0;
	return link;
}

/* Return the next frame, which begins with its length, or NULL at the end of the connection. */
static const uint8_t *link_read(struct link *link, size_t *len)
{
	for (;;) {
		uint8_t *frame = link->buf + link->at;
		size_t has = link->len - link->at;
		struct kbr_wire_reader r;
		ssize_t got;

		kbr_wire_reader_init(&r, frame, has, false);
		*len = 4 + (size_t)(uint32_t)kbr_get_s32(&r);
		if (*len <= has) {
			link->at += *len;
			return frame;
		}
		if (*len > FRAME_MAX)
			errx(1, "a request is too large");
		if (!has || link->at + *len > FRAME_MAX) {
			memmove(link->buf, frame, has);
			link->at = 0;
			link->len = has;
		}
		got = recv(link->fd, link->buf + link->len, FRAME_MAX - link->len, 0);
		if (got <= 0)
			return NULL;
		link->len += (size_t)got;
	}
}

static void stage_request(int node, const uint8_t *frame, size_t len, const struct answer *answer)
{
	pthread_mutex_lock(&lock);
	if (staged + len > RING_BYTES || received[0] - answered == WAITING_MAX)
		errx(1, "too many requests are in flight");
	if (answer)
		waiting[received[0] % WAITING_MAX] = *answer;
	memcpy(stage + staged, frame, len);
	staged += len;
	received[node]++;
	pthread_mutex_unlock(&lock);
	pthread_cond_signal(&is_staged);
}

static void note_synced(int node, uint64_t count)
{
	pthread_mutex_lock(&lock);
	synced[node] = count;
	while (answered < MIN(synced[0], MIN(synced[1], synced[2]))) {
		struct answer *answer = &waiting[answered++ % WAITING_MAX];

		send_reply(answer->fd, &answer->reply);
	}
	pthread_mutex_unlock(&lock);
}

/* One synced write takes all that has come during the one before. */
static void *write_rounds(void *spare)
{
	uint64_t counts[NODES], told[NODES] = { 0 };
	size_t at = 0, len;
	uint8_t *round;
	int node;

	for (;; at += len, spare = round) {
		pthread_mutex_lock(&lock);
		while (!staged)
			pthread_cond_wait(&is_staged, &lock);
		round = stage;
		len = roundup(staged, BLOCK);
		stage = spare;
		staged = 0;
		memcpy(counts, received, sizeof(counts));
		pthread_mutex_unlock(&lock);

		if (at + len > RING_BYTES)
			at = 0;
		if (pwrite(file, round, len, (off_t)at) != (ssize_t)len)
			err(1, "cannot write the file");
		for (node = 1; node < NODES; node++)
			if (counts[node] > told[node])
				send_all(leaders[node], &counts[node], sizeof(counts[node]));
		memcpy(told, counts, sizeof(told));
		note_synced(0, counts[0]);
	}
	return NULL;
}

static void *follow(void *leader)
{
	struct link *link = link_alloc(*(int *)leader);
	const uint8_t *frame;
	size_t len;

	while ((frame = link_read(link, &len)))
		stage_request((int)((int *)leader - leaders), frame, len, NULL);
	errx(1, "a leader has ended");
}

static void *read_reports(void *follower)
{
	uint64_t count;

	while (recv(*(int *)follower, &count, sizeof(count), MSG_WAITALL) == sizeof(count))
		note_synced((int)((int *)follower - followers), count);
	errx(1, "a follower has ended");
}

static struct sockaddr_in address_of(int node, uint16_t port)
{
	return (struct sockaddr_in){ AF_INET, htons(port), { htonl(ntohl(first.s_addr) + node) } };
}

static void put_all_nodes(struct kbr_wire_writer *w)
{
	int node;

	kbr_put_count(w, NODES);
	for (node = 0; node < NODES; node++)
		kbr_put_s32(w, node);
}

/* The request has at most one topic. Copy the number of topics and that name to the reply. */
static int copy_topic(struct kbr_wire_reader *r, struct kbr_wire_writer *w, bool has_error)
{
	int32_t count = kbr_get_count(r);
	struct kbr_str name;
	char text[8];

	kbr_put_count(w, count);
	if (!count)
		return 0;
	name = kbr_get_string(r);
	if (count > 1 || kbr_str_copy(&name, text, sizeof(text)) || atoi(text) < 1 ||
	    atoi(text) > PARTITIONS_MAX)
		errx(1, "a topic's name must be its number of partitions");
	if (has_error)
		kbr_put_s16(w, 0);
	kbr_put_string(w, text);
	return atoi(text);
}

/* Version 4 */
static void put_metadata(struct kbr_wire_reader *r, struct kbr_wire_writer *w)
{
	char host[INET_ADDRSTRLEN];
	int i, partitions;

	kbr_put_s32(w, 0);
	kbr_put_count(w, NODES);
	for (i = 0; i < NODES; i++) {
		struct sockaddr_in node = address_of(i, CLIENT_PORT);

		kbr_put_s32(w, i);
		kbr_put_string(w, inet_ntop(AF_INET, &node.sin_addr, host, sizeof(host)));
		kbr_put_s32(w, CLIENT_PORT);
		kbr_put_string(w, NULL);
	}
	kbr_put_string(w, NULL);
	kbr_put_s32(w, 0);
	partitions = copy_topic(r, w, true);
	if (!partitions)
		return;
	kbr_put_bool(w, false);
	kbr_put_count(w, partitions);
	for (i = 0; i < partitions; i++) {
		kbr_put_s16(w, 0);
		kbr_put_s32(w, i);
		kbr_put_s32(w, i % NODES);
		put_all_nodes(w);
		put_all_nodes(w);
	}
}

/* The replies of Produce 7 and ListOffsets 1 differ only in what follows a partition's error. */
static void put_offsets(struct kbr_wire_reader *r, struct kbr_wire_writer *w, bool produces)
{
	int32_t partitions = copy_topic(r, w, false), count = kbr_get_count(r), partition;
	struct kbr_batch batch;
	struct kbr_str records;

	kbr_put_count(w, count);
	while (count-- > 0) {
		partition = kbr_get_s32(r);
		if (partition < 0 || partition >= partitions)
			errx(1, "there is no partition %d", partition);
		kbr_put_s32(w, partition);
		kbr_put_s16(w, 0);
		if (!produces) {
			kbr_put_s64(w, kbr_get_s64(r));
			kbr_put_s64(w, ends[partition]);
			continue;
		}
		records = kbr_get_nullable_bytes(r);
		if (records.len <= 0 || kbr_batch_decode(&batch, records.at, (size_t)records.len))
			errx(1, "a batch is malformed");
		kbr_put_s64(w, ends[partition]);
		kbr_put_s64(w, -1);
		kbr_put_s64(w, 0);
		ends[partition] += batch.records_count;
	}
}

static void take_request(int fd, const uint8_t *frame, size_t len)
{
	struct answer answer = { fd };
	struct kbr_wire_writer *w = &answer.reply;
	struct kbr_wire_reader r;
	int16_t key;

	kbr_wire_reader_init(&r, frame + 4, len - 4, false);
	kbr_wire_writer_init(w, FRAME_MAX, false);
	key = kbr_get_s16(&r);
	kbr_get_s16(&r);
	kbr_put_s32(w, 0);
	kbr_put_s32(w, kbr_get_s32(&r));
	kbr_get_nullable_string(&r);
	if (key == KBR_API_PRODUCE) {
		send_all(followers[1], frame, len);
		send_all(followers[2], frame, len);
		kbr_get_nullable_string(&r);
		kbr_get_s16(&r);
		kbr_get_s32(&r);
		put_offsets(&r, w, true);
		kbr_put_s32(w, 0);
		stage_request(0, frame, len, &answer);
		return;
	}
	if (key == KBR_API_METADATA) {
		put_metadata(&r, w);
	} else if (key == KBR_API_LIST_OFFSETS) {
		kbr_get_s32(&r);
		put_offsets(&r, w, false);
	} else {
		errx(1, "requests with key %d are not supported", key);
	}
	send_reply(fd, w);
}

static void *serve(void *client)
{
	struct link *link = client;
	const uint8_t *frame;
	size_t len;

	while ((frame = link_read(link, &len))) {
		pthread_mutex_lock(&order);
		take_request(link->fd, frame, len);
		pthread_mutex_unlock(&order);
	}
	close(link->fd);
	free(link);
	return NULL;
}

static void start_thread(void *(*function)(void *), void *argument)
{
	pthread_t thread;

	if (pthread_create(&thread, NULL, function, argument))
		errx(1, "cannot start a thread");
	pthread_detach(thread);
}

/* Accepted connections inherit the option. */
static int new_socket(void)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;

	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)))
		err(1, "cannot create a socket");
	return fd;
}

static int listen_at(uint16_t port)
{
	struct sockaddr_in address = address_of(self, port);
	int fd = new_socket();

	if (bind(fd, &address, sizeof(address)) || listen(fd, SOMAXCONN))
		err(1, "cannot listen at port %d", port);
	return fd;
}

static void join(void)
{
	int listener = listen_at(PEER_PORT), node;

	for (node = 1; node < NODES; node++) {
		struct sockaddr_in address = address_of((self + node) % NODES, PEER_PORT);

		followers[node] = new_socket();
		while (connect(followers[node], &address, sizeof(address)))
			usleep(10000);
		start_thread(read_reports, &followers[node]);
	}
	for (node = 1; node < NODES; node++) {
		leaders[node] = accept(listener, NULL, NULL);
		start_thread(follow, &leaders[node]);
	}
}

static void *ring_alloc(void)
{
	void *ring = aligned_alloc(BLOCK, RING_BYTES);

	if (!ring)
		err(1, "cannot allocate a buffer");
	return memset(ring, 1, RING_BYTES);
}

int main(int argc, char **argv)
{
	int listener;

	if (argc != 4 || !inet_aton(argv[2], &first))
		errx(2, "usage: kbroker-replicas FILE ADDRESS NUMBER");
	self = atoi(argv[3]);
	stage = ring_alloc();
	/* The blocks are written in advance, so a sync has no metadata to write. */
	file = open(argv[1], O_WRONLY | O_CREAT | O_DSYNC, 0600);
	if (file >= 0 && fcntl(file, F_SETFL, O_DIRECT))
		warn("%s is written through the page cache", argv[1]);
	if (file < 0 || write(file, stage, RING_BYTES) != RING_BYTES)
		err(1, "cannot write %s", argv[1]);
	start_thread(write_rounds, ring_alloc());
	join();
	listener = listen_at(CLIENT_PORT);
	for (;;)
		start_thread(serve, link_alloc(accept(listener, NULL, NULL)));
}
